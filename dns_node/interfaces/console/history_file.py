"""The file that keeps typed console lines between sessions, one per line and without secrets."""

import contextlib
import os
from collections.abc import Iterable
from pathlib import Path
from typing import Final

from dns_node.interfaces.console.secret_lines import may_hold_secret
from dns_node.store.private_files import atomic_write

NAME: Final = "console-history"
LINES_MAX: Final = 1000


def read_history(path: str | None) -> list[str]:
    """Return the lines stored at *path*, oldest first; none if the file can't be read."""
    try:
        text = Path(path).read_text("utf-8", "replace") if path else ""
    except OSError:
        return []
    return _worth_keeping(text.split("\n"))


def append_history(path: str | None, text: str) -> None:
    """Add the lines of *text* to the file at *path*, which only its owner may read. Never raises.

    If any line may hold a secret, none is stored, because the value may be on the next line.
    """
    if not path or may_hold_secret(text):
        return
    lines = _worth_keeping([*read_history(path), *text.split("\n")])
    with (
        contextlib.suppress(OSError),
        atomic_write(Path(path), sync="nothing", is_shared=True) as file,
    ):
        file.write("".join(f"{line}\n" for line in lines).encode(errors="replace"))
        if os.geteuid() == 0:  # Root's `ctl` must not take the file away from the node's user.
            os.fchown(file.fileno(), Path(path).parent.stat().st_uid, -1)


def _worth_keeping(lines: Iterable[str]) -> list[str]:
    return [line for line in lines if line.strip() and not may_hold_secret(line)][-LINES_MAX:]
