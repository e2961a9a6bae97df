# Pins a newer lldb than that of Debian, from conda-forge.
channels: [conda-forge]
dependencies: [lldb=21.1.8]
