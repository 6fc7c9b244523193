"""Sends zone files from ``ctl`` to a node that can't open them, and writes those of an export.

The node asks with ``{"send": NAME, "octets_max": …}``. For each file, ``ctl`` sends any number of
``{"data": BASE64}``, and then ``{"file": PATH, "is_named": …, "error": …}``. ``{}`` ends the list.
With ``"only": [PATH, …]``, all other files are listed without their data. For a pattern,
``{"path": …, "omission": …}`` reports each path that was left out, or searched (``null``). NAME may
be a list of names.

With ``"is_folder": true``, NAME is a folder of zone files, all paths are relative to it, and the
path ``.`` stands for the folder itself. With ``"write": {PATH: TEXT, …}``, ``ctl`` stores these
files in the folder, and lists its zone files without their data.

``ctl`` often has more rights than the node. So it sends only files that the user's line names, and
those that they include from their own directory. It writes only zone files, and only into the
folder that the line names.
"""

import base64
import os
import re
import stat
from collections import deque
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Any, Final

from dns_node.diagnostics.utf8 import TextStream
from dns_node.system.file_patterns import FileSearch, Omission, is_pattern
from dns_node.system.zone_folders import is_inside, list_folder, write_zone_file

CHUNK_OCTETS: Final = 192 << 10
_NOT_TRUSTED: Final = Omission(
    "unreadable", "the node can't reach it, and ctl does not send what the node's user controls"
)
_INCLUDE: Final = re.compile(
    r'(?:^|\r)[ \t]*\$INCLUDE[ \t]+(?:"([^"\r\n\0]+)"|([^\s;\0]+))',
    re.ASCII | re.IGNORECASE | re.MULTILINE,
)


def answer_node(line: str, wanted: Mapping[str, Any], node_uid: int) -> Iterator[dict[str, Any]]:
    """Yield the answer to the message *wanted* of a node that runs *line*."""
    name, octets_max = wanted["send"], wanted["octets_max"]
    if not wanted.get("is_folder"):
        yield from file_messages(line, name, octets_max, node_uid, wanted.get("only"))
        return
    folder, texts = os.path.abspath(os.path.expanduser(name)), wanted.get("write")
    try:
        if not (_is_named(line, name, "plan|apply") if texts is None else _is_target(line, name)):
            raise OSError("the command does not name this folder")
        _require_trusted(folder, node_uid)
        if texts is None:
            yield from _read_folder(folder, octets_max, node_uid)
        else:
            yield from _write_folder(folder, texts, node_uid)
    except OSError as error:
        where = f"{error.filename.rstrip('/')}: " if error.filename else ""
        yield {"path": ".", "omission": Omission("unreadable", where + _describe(error))}
    yield {}


def file_messages(
    line: str,
    names: str | Sequence[str],
    octets_max: int,
    node_uid: int,
    only: Iterable[str] | None = None,
) -> Iterator[dict[str, Any]]:
    """Yield the answer to a node that asks for the files *names* while it runs *line*."""
    verbs, search = "(?:re)?load|import|apply", FileSearch(_describe)
    # Searching the line for each of many names would take quadratic time.
    words = set(re.split(rf"(?i)\b(?:{verbs})\b|$", line, maxsplit=1)[1].split())
    asked = [names] if isinstance(names, str) else names
    allowed = (name for name in asked if name in words or _is_named(line, name, verbs))
    named = list(dict.fromkeys(path for name in allowed for path in _expand(name, search)))
    yield from _contents(named, None if only is None else set(only), octets_max, node_uid)
    if search.searched or search.omitted:
        yield from _search_results(search, named, node_uid)
    yield {}


def _read_folder(folder: str, octets_max: int, node_uid: int) -> Iterator[dict[str, Any]]:
    """Yield the messages for the zone files in *folder*, and name its other files."""
    listing = list_folder(folder)
    named, skipped = (
        [os.path.join(folder, each) for each in listing.zone_files],
        set(listing.others),
    )
    for path in named:
        _require_trusted(path, node_uid)
    for message in _contents(named, None, octets_max, node_uid, folder):
        if "file" in message:
            message["file"] = message["file"].removeprefix(os.path.join(folder, ""))
            skipped.discard(message["file"])
        yield message
    for path in sorted(skipped):
        yield {"path": path, "omission": Omission("skipped")}


def _write_folder(folder: str, texts: Mapping[str, str], node_uid: int) -> Iterator[dict[str, Any]]:
    """Write *texts* into *folder*, and yield the names of all its zone files."""
    os.makedirs(folder, exist_ok=True)
    for path, text in texts.items():
        _require_trusted(os.path.join(folder, path), node_uid)
        write_zone_file(folder, path, text)
    for path in list_folder(folder).zone_files:
        yield {"file": path, "is_named": True}


def _require_trusted(path: str, node_uid: int) -> None:
    if part := _controlled_part(path, node_uid):
        raise OSError(f"ctl does not use {part}, because the node's user controls it")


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
    named: list[str], wanted: set[str] | None, octets_max: int, node_uid: int, root: str = ""
) -> Iterator[dict[str, Any]]:
    """Yield the messages for the *named* files and their includes, with the data of the *wanted*
    ones (None: all). Includes must be in *root*, or else in the folder of the named file."""
    waiting = deque((path, root or os.path.dirname(path)) for path in named)
    named_paths, seen, octets_left = set(named), set(named), octets_max
    while waiting:
        path, folder = waiting.popleft()
        if _controlled_part(path, node_uid):
            continue
        end = {"file": path, "is_named": path in named_paths, "error": ""}
        is_wanted = wanted is None or path in wanted
        try:
            if root and not is_inside(path, root):
                raise OSError("this link leads out of the folder")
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


def _is_named(line: str, name: str, verbs: str) -> bool:
    pattern = rf"""(?i:\b(?:{verbs})\b).*[\s:="']{re.escape(name)}(?:[\s"';]|$)"""
    return bool(name and re.search(pattern, line))


def _is_target(line: str, folder: str) -> bool:
    """Return whether *line* is an export into *folder*."""
    pattern = rf"""(?i:\W*export\b.*\sall)\s+["']?{re.escape(folder)}["']?(?:\s+--\S+)*[\s;]*"""
    return bool(folder and re.fullmatch(pattern, line))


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
        if is_inside(included, folder):
            yield included
