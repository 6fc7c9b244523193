"""Asks for confirmation when ``ctl COMMAND`` was typed into an interactive shell."""

import os
from pathlib import Path
from typing import Final

lazy from dns_node.interfaces.console.plain_reader import LineReader

_WRAPPERS: Final = (b"sudo", b"doas")


def is_typed_command() -> bool:
    """Return whether this process is the foreground job of the terminal on standard input.

    A script passes its terminal on to its commands, but only an interactive shell makes each
    command the leader of a process group. sudo may make a group even inside a script, so the
    position of sudo itself decides. A session leader has a terminal of its own, which scripts
    also get from ``ssh -t`` and ``docker exec -t``.
    """
    try:
        if os.tcgetpgrp(0) != os.getpgrp():
            return False
        command, parent = os.getpid(), os.getppid()
        while (grandparent := _parent_of_wrapper(parent)) is not None:
            command, parent = parent, grandparent
        return os.getpgid(command) == command != os.getsid(command)
    except OSError:
        return False


def _parent_of_wrapper(pid: int) -> int | None:
    """Return the parent of the process *pid*; None unless *pid* is one of `_WRAPPERS`."""
    try:
        head, _, fields = Path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")
    except OSError:
        return None
    return int(fields.split()[1]) if head.partition(b"(")[2] in _WRAPPERS else None


def confirm_in_shell() -> bool:
    """Return whether the user wants the change that the node has just warned of."""
    return LineReader(lambda _: ()).confirm_change()
