# Copyright The coredump authors.
# SPDX-License-Identifier: Apache-2.0

# This script does not ask rustc for its directory, because rustup can then start a download.

import glob
import os
import shutil
import sys

import gdb


def toolchains():
    """Returns the directories in which Rust can be installed, the preferred one first."""
    home = os.environ.get('RUSTUP_HOME') or os.path.expanduser('~/.rustup')
    found = glob.glob(os.path.join(glob.escape(home), 'toolchains', '*'))
    found.sort(key=lambda path: (os.path.basename(path).startswith('stable'), path), reverse=True)
    wrapper = shutil.which('rust-gdb')
    if wrapper:
        found.append(os.path.dirname(os.path.dirname(os.path.realpath(wrapper))))
    return found


for toolchain in toolchains():
    printers = os.path.join(toolchain, 'lib', 'rustlib', 'etc')
    if os.path.isfile(os.path.join(printers, 'gdb_lookup.py')):
        sys.path.insert(0, printers)
        import gdb_lookup
        gdb_lookup.register_printers(gdb)
        break
