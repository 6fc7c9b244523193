"""Runs a command at a terminal, and types a passphrase whenever it asks for one.

python -m tests.end_to_end.pages.terminal COMMAND...
"""

import os
import pty
import sys


def answer(terminal: int) -> bytes:
    """Return what the command has printed."""
    printed = os.read(terminal, 4096)
    if printed.endswith(b"assphrase: "):
        os.write(terminal, b"correct horse battery staple\n")
    return printed


if __name__ == "__main__":
    # What the reader types next is not for this command.
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    sys.exit(os.waitstatus_to_exitcode(pty.spawn(sys.argv[1:], answer)))
