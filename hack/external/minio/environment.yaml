# Pins the MinIO server for the tests and its client mc, from conda-forge.
channels: [conda-forge]
dependencies: [minio-server=2025.01.20.14.49.07, minio-client=2025.08.13.08.35.41]
