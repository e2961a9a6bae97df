# Pins runtimes for the tests of stack traces, from conda-forge.
channels: [conda-forge]
dependencies: [python=3.15.1]
