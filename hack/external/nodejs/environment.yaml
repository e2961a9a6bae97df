# Pins Node.js for machines that lack it, or that have an older one, from conda-forge.
channels: [conda-forge]
dependencies: [nodejs=26.10.0]
