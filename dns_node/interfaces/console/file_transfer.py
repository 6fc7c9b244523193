"""Sends zone files from ``ctl`` to a node that can't open them, for example in a sandbox.

The node asks with ``{"send": NAME, "octets_max": …}``. For each file, ``ctl`` sends any number of
``{"data": BASE64}``, and then ``{"file": PATH, "is_named": …, "error": …}``. ``{}`` ends the list.

``ctl`` often has more rights than the node. So it sends only files that the user's line names, and
those that they include from their own directory.
"""

import base64
import glob
import os
import re
import stat
from collections import deque
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

CHUNK_OCTETS: Final = 192 << 10
_INCLUDE: Final = re.compile(
    rb'(?:^|\r|\A\xef\xbb\xbf)[ \t]*\$INCLUDE[ \t]+(?:"([^"\r\n\0]+)"|([^\s;\0]+))',
    re.IGNORECASE | re.MULTILINE,
)


def file_messages(line: str, name: str, octets_max: int, node_uid: int) -> Iterator[dict[str, Any]]:
    """Yield the answer to a node that asks for the files *name* while it runs *line*."""
    named = _expand(name) if _is_named(line, name) else []
    waiting = deque((path, os.path.dirname(path)) for path in named)
    named_paths, seen = set(named), set(named)
    while waiting:
        path, folder = waiting.popleft()
        if _is_controlled_by_node(path, node_uid):
            continue
        end = {"file": path, "is_named": path in named_paths, "error": ""}
        try:
            octets = _read(path, octets_max)
        except OSError as error:
            yield end | {"error": error.strerror or str(error)}
            continue
        octets_max -= len(octets)
        for start in range(0, len(octets), CHUNK_OCTETS):
            yield {"data": base64.b64encode(octets[start : start + CHUNK_OCTETS]).decode()}
        yield end
        for included in set(_includes(path, octets, folder)) - seen:
            seen.add(included)
            waiting.append((included, folder))
    yield {}


def _is_named(line: str, name: str) -> bool:
    verb = r"(?i:\b(?:(?:re)?load|import)\b)"
    return bool(re.search(rf"""{verb}.*[\s:"']{re.escape(name)}(?:[\s"';]|$)""", line))


def _expand(name: str) -> list[str]:
    path = os.path.abspath(os.path.expanduser(name))
    if os.path.lexists(path) or glob.escape(path) == path:
        return [path]
    return sorted(glob.glob(path, recursive=True))


def _is_controlled_by_node(path: str, node_uid: int) -> bool:
    """Return whether the node's user could have made *path* a link to somebody else's file."""
    if node_uid in (0, os.geteuid()):
        return False
    parts = [Path(path)] if os.path.islink(path) else []
    parts += filter(os.path.lexists, Path(path).parents)
    return any(part.lstat().st_uid == node_uid for part in parts)


def _read(path: str, octets_max: int) -> bytes:
    status = os.stat(path)
    if not stat.S_ISREG(status.st_mode):
        raise OSError("this is not a zone file")
    if status.st_size > octets_max:
        raise OSError("the files to send are larger than limits.zone_file_mib")
    with open(path, "rb") as file:
        return file.read(status.st_size)


def _includes(path: str, octets: bytes, folder: str) -> Iterator[str]:
    """Yield the files in or below *folder* that the file at *path*, with *octets*, includes."""
    if b"$include" not in octets.lower():  # This is much faster than the regular expression.
        return
    for quoted, plain in _INCLUDE.findall(octets):
        name = os.fsdecode(quoted or plain)
        included = os.path.normpath(os.path.join(os.path.dirname(path), name))
        if Path(os.path.realpath(included)).is_relative_to(os.path.realpath(folder)):
            yield included
