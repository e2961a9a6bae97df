# Pins runtimes for the tests of stack traces, from conda-forge. This Python is free-threaded.
channels: [conda-forge]
dependencies: [nodejs=26.10.0, python-freethreading=3.14, python=3.14.7]
