# The packages of conda-forge for the scenarios.
channels: [conda-forge]
dependencies: [dotnet-sdk=8.0.408, nodejs=20.20.2, openjdk=25.0.2, traefik=3.7.1, valkey-server=9.1.0]
