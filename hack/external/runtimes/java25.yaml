# Pins runtimes for the tests of stack traces, from conda-forge.
channels: [conda-forge]
dependencies: [openjdk=25.0.2]
