"""A script of record changes, for a node's console and for nsupdate."""

import subprocess
import uuid
from typing import NamedTuple


class Line(NamedTuple):
    """Adds or removes one address of *name*."""

    is_added: bool
    name: str


def make_lines(zone: str, count: int) -> list[Line]:
    """Return *count* changes of new names. Of every three, two add a record and one removes one."""
    lines: list[Line] = []
    while len(lines) < count:
        suffix = f"{uuid.uuid4().hex[:12]}.{zone}"
        lines += [Line(True, f"a{suffix}"), Line(True, f"b{suffix}"), Line(False, f"a{suffix}")]
    return lines[:count]


def console_text(lines: list[Line]) -> str:
    """Return *lines* as input for the console."""
    return "".join(
        f"{'ADD:' if line.is_added else 'REMOVE:'} {line.name} A 192.0.2.1\n" for line in lines
    )


def run_nsupdate(port: int, zone: str, lines: list[Line]) -> None:
    """Send each of *lines* as an update of its own. Raises CalledProcessError if one fails."""
    text = f"server 127.0.0.1 {port}\nzone {zone}\n"
    for line in lines:
        text += f"{'add' if line.is_added else 'delete'} {line.name} 300 A 192.0.2.1\nsend\n"
    subprocess.run(["nsupdate"], input=text, text=True, check=True)
