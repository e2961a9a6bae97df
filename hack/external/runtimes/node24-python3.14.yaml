# Pins runtimes for the tests of stack traces, from conda-forge.
channels: [conda-forge]
dependencies: [nodejs=24.16.0, python=3.14.8]
