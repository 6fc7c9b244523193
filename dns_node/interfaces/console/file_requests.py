"""The node's side of `file_transfer`: asks ``ctl`` for zone files, or has it write them."""

import glob
import json
import os
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from typing import Any, Final

import msgspec
from twisted.internet.defer import DeferredQueue

from dns_node.dns.zone.sent_files import FileRequest, SentFiles
from dns_node.system.file_patterns import Omission
from dns_node.system.threads import run_in_pool

_NAMES_OCTETS_MAX: Final = 128 << 20
"""Room for the names in one answer of a client: enough for half a million files."""


class _Message(msgspec.Struct, gc=False):
    """A message of `file_transfer`."""

    data: bytes = b""
    file: str = ""
    is_named: bool = False
    error: str = ""
    path: str = ""
    omission: Omission | None = None


async def fetch_files(
    reactor: Any, write: Callable[[bytes], object], lines: DeferredQueue[bytes], wanted: FileRequest
) -> SentFiles:
    """Ask the client for the *wanted* files. Unless it is to send all, it is first asked which
    files the names stand for, and then for those that the node can't read.

    The node can't find this out alone, because a sandbox hides files without an error. Raises
    ValueError or msgspec.ValidationError if the client's *lines* are malformed or too long.
    """
    request = {
        "send": wanted.names[0] if len(wanted.names) == 1 else list(wanted.names),
        "octets_max": wanted.octets_max,
        "is_folder": wanted.is_folder,
        "write": wanted.to_write,
    }

    async def ask(only: list[str] | None) -> list[_Message]:
        write(f"{json.dumps(request | {'only': only})}\n".encode())
        messages: list[_Message] = []
        octets_left = wanted.octets_max * 4 // 3 + _NAMES_OCTETS_MAX
        while fields := json.loads(line := await lines.get()):
            if (octets_left := octets_left - len(line)) < 0:
                raise ValueError("the client has sent more than it was asked for")
            messages.append(msgspec.convert(fields, _Message))
        return messages

    if wanted.is_exclusive:
        return await run_in_pool(reactor, _assemble, await ask(None), None)
    messages = await ask([])
    if paths := await run_in_pool(reactor, _choose, wanted.names[0], messages):
        messages = await ask(paths)
    return await run_in_pool(reactor, _assemble, messages, set(paths))


def _choose(name: str, messages: Sequence[_Message]) -> list[str]:
    """Return the files to ask for. If all named files come from the client, so do the includes."""
    files = [each.file for each in messages if each.file]
    named: Iterable[str] = (each.file for each in messages if each.is_named)
    if name.startswith("~"):  # The node may have another home directory than the client.
        named = glob.iglob(os.path.expanduser(name), recursive=True)
    if not any(os.access(path, os.R_OK) for path in named):
        return files
    return [path for path in files if not os.access(path, os.R_OK)]


def _assemble(messages: Sequence[_Message], wanted: set[str] | None) -> SentFiles:
    """Return the *wanted* files in *messages*. None stands for all, and for no others."""
    resolve = SentFiles(is_exclusive=wanted is None).resolve
    sizes: dict[str, int] = {}
    contents: dict[str, bytes | str] = {}
    chunks: list[bytes] = []
    for message in messages:
        chunks.append(message.data)
        if message.file and (wanted is None or message.file in wanted):
            contents[resolve(message.file)] = message.error or b"".join(chunks)
            if message.is_named:
                sizes[message.file] = sum(map(len, chunks))
        if message.file:
            chunks.clear()
    if wanted is None:
        left_out = {each.path: each.omission for each in messages if each.omission}
        return SentFiles(sizes, contents, omitted=left_out, is_exclusive=True)
    searched = {each.path for each in messages if each.path and each.omission is None}
    omitted: dict[str, Omission] = {}
    for message in messages:
        if message.omission is None:
            continue
        if message.omission.kind == "skipped" or not os.access(message.path, os.R_OK):
            omitted[message.path] = message.omission
        else:  # The node has to find this path itself, or report the folder that prevents that.
            searched.difference_update(map(str, Path(message.path).parents))
    readable = [each.file for each in messages if each.is_named and each.file not in wanted]
    return SentFiles(sizes, contents, searched, omitted, readable)
