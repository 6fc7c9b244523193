"""The node's side of `file_transfer`: asks ``ctl`` for the zone files that the node can't read."""

import glob
import json
import os
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from typing import Any

import msgspec
from twisted.internet.defer import DeferredQueue

from dns_node.dns.zone.sent_files import SentFiles
from dns_node.system.file_patterns import Omission
from dns_node.system.threads import run_in_pool


class _Message(msgspec.Struct, gc=False):
    """A message of `file_transfer`."""

    data: bytes = b""
    file: str = ""
    is_named: bool = False
    error: str = ""
    path: str = ""
    omission: Omission | None = None


async def fetch_unreadable(
    reactor: Any,
    write: Callable[[bytes], object],
    lines: DeferredQueue[bytes],
    name: str,
    octets_max: int,
) -> SentFiles:
    """Ask the client which files *name* stands for, and then for those that the node can't read.

    The node can't find this out alone, because a sandbox hides files without an error. Raises
    ValueError or msgspec.ValidationError if the client's *lines* are malformed.
    """

    async def ask(only: list[str]) -> list[_Message]:
        write(f"{json.dumps({'send': name, 'octets_max': octets_max, 'only': only})}\n".encode())
        messages = []
        while fields := json.loads(await lines.get()):
            messages.append(msgspec.convert(fields, _Message))
        return messages

    messages = await ask([])
    if wanted := await run_in_pool(reactor, _choose, name, messages):
        messages = await ask(wanted)
    return await run_in_pool(reactor, _assemble, messages, set(wanted))


def _choose(name: str, messages: Sequence[_Message]) -> list[str]:
    """Return the files to ask for. If all named files come from the client, so do the includes."""
    files = [each.file for each in messages if each.file]
    named: Iterable[str] = (each.file for each in messages if each.is_named)
    if name.startswith("~"):  # The node may have another home directory than the client.
        named = glob.iglob(os.path.expanduser(name), recursive=True)
    if not any(os.access(path, os.R_OK) for path in named):
        return files
    return [path for path in files if not os.access(path, os.R_OK)]


def _assemble(messages: Sequence[_Message], wanted: set[str]) -> SentFiles:
    sizes: dict[str, int] = {}
    contents: dict[str, bytes | str] = {}
    chunks: list[bytes] = []
    for message in messages:
        chunks.append(message.data)
        if message.file in wanted:
            contents[os.path.realpath(message.file)] = message.error or b"".join(chunks)
            if message.is_named:
                sizes[message.file] = sum(map(len, chunks))
        if message.file:
            chunks.clear()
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
