"""Sends zone files from ``ctl`` to a node that can't open them, for example in a sandbox.

The node asks with ``{"send": NAME, "octets_max": …}``. For each file, ``ctl`` sends any number of
``{"data": BASE64}``, and then ``{"file": PATH, "is_named": …, "error": …}``. ``{}`` ends the list.
With ``"only": [PATH, …]``, all other files are listed without their data. For a pattern,
``{"path": …, "omission": …}`` reports each path that was left out, or searched (``null``).

``ctl`` often has more rights than the node. So it sends only files that the user's line names, and
those that they include from their own directory.
"""

import base64
import os
import re
import stat
from collections import deque
from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

from dns_node.diagnostics.utf8 import TextStream
from dns_node.system.file_patterns import FileSearch, Omission, is_pattern

CHUNK_OCTETS: Final = 192 << 10
_NOT_TRUSTED: Final = Omission(
    "unreadable", "the node can't reach it, and ctl does not send what the node's user controls"
)
_INCLUDE: Final = re.compile(
    r'(?:^|\r)[ \t]*\$INCLUDE[ \t]+(?:"([^"\r\n\0]+)"|([^\s;\0]+))',
    re.ASCII | re.IGNORECASE | re.MULTILINE,
)


def file_messages(
    line: str, name: str, octets_max: int, node_uid: int, only: Iterable[str] | None = None
) -> Iterator[dict[str, Any]]:
    """Yield the answer to a node that asks for the files *name* while it runs *line*."""
    if _is_named(line, name):
        search = FileSearch(_describe)
        named = _expand(name, search)
        wanted = None if only is None else set(only)
        yield from _contents(named, wanted, octets_max, node_uid)
        if search.searched or search.omitted:
            yield from _search_results(search, named, node_uid)
    yield {}


def _search_results(
    search: FileSearch, named: list[str], node_uid: int
) -> Iterator[dict[str, Any]]:
    """Yield the results of *search*, without any name from below a path that the node controls."""
    found = {**dict.fromkeys(search.searched), **search.omitted}
    results = {
        path: omission for path, omission in found.items() if not _controlled_part(path, node_uid)
    }
    for path in (*named, *found):
        if part := _controlled_part(path, node_uid):
            results[part] = _NOT_TRUSTED
    for path, omission in results.items():
        yield {"path": path, "omission": omission}


def _contents(
    named: list[str], wanted: set[str] | None, octets_max: int, node_uid: int
) -> Iterator[dict[str, Any]]:
    """Yield the messages for the *named* files and their includes, with the data of the *wanted*
    ones (None: all)."""
    waiting = deque((path, os.path.dirname(path)) for path in named)
    named_paths, seen, octets_left = set(named), set(named), octets_max
    while waiting:
        path, folder = waiting.popleft()
        if _controlled_part(path, node_uid):
            continue
        end = {"file": path, "is_named": path in named_paths, "error": ""}
        is_wanted = wanted is None or path in wanted
        try:
            octets = _read(path, octets_left if is_wanted else octets_max)
        except OSError as error:
            yield end | {"error": _describe(error)}
            continue
        if is_wanted:
            octets_left -= len(octets)
            for start in range(0, len(octets), CHUNK_OCTETS):
                yield {"data": base64.b64encode(octets[start : start + CHUNK_OCTETS]).decode()}
        yield end
        for included in set(_includes(path, octets, folder)) - seen:
            seen.add(included)
            waiting.append((included, folder))


def _is_named(line: str, name: str) -> bool:
    verb = r"(?i:\b(?:(?:re)?load|import)\b)"
    return bool(re.search(rf"""{verb}.*[\s:"']{re.escape(name)}(?:[\s"';]|$)""", line))


def _describe(error: OSError) -> str:
    return error.strerror or str(error)


def _expand(name: str, search: FileSearch) -> list[str]:
    path = os.path.abspath(os.path.expanduser(name))
    if os.path.lexists(path) or not is_pattern(path):
        return [path]
    found = search.expand(path, lambda folder, _: ((each, None) for each in os.listdir(folder)))
    return sorted({each for each, _ in found})


def _controlled_part(path: str, node_uid: int) -> str:
    """Return the first folder or link in *path* through which the node's user could redirect it to
    somebody else's file, or ''."""
    if node_uid in (0, os.geteuid()):
        return ""
    part = ""
    for name in path.split("/"):
        part = os.path.join(part or "/", name)
        with suppress(OSError):
            status = os.lstat(part)
            if status.st_uid == node_uid and not stat.S_ISREG(status.st_mode):
                return part
    return ""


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
    text = TextStream("replace").decode(octets)
    if not re.search(r"(?i)\$include", text):  # This is much faster than `_INCLUDE`.
        return
    for quoted, plain in _INCLUDE.findall(text):
        included = os.path.normpath(os.path.join(os.path.dirname(path), quoted or plain))
        if Path(os.path.realpath(included)).is_relative_to(os.path.realpath(folder)):
            yield included
