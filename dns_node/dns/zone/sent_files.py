"""Zone files that a client has sent, because the node can't or may not open them itself."""

import os
from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.system.file_patterns import Omission


@dataclass(frozen=True, slots=True)
class SentFiles:
    """The *sizes* of the files that the user has named, by path. *contents* also has the included
    files, by `resolve`; a text in place of the octets says why the file was not sent.
    *searched* and *omitted* are the results of the client's `FileSearch`, and *readable* are the
    matches that were not sent because the node can open them. If *is_exclusive*, no other file
    exists for the reader, and nothing on the node's disk may be looked at."""

    sizes: Mapping[str, int] = field(default_factory=dict)
    contents: Mapping[str, bytes | str] = field(default_factory=dict)
    searched: Collection[str] = ()
    omitted: Mapping[str, Omission] = field(default_factory=dict)
    readable: Collection[str] = ()
    is_exclusive: bool = False

    def resolve(self, path: str) -> str:
        """Return the absolute path that identifies the file at *path*."""
        if self.is_exclusive:
            return os.path.normpath(f"/{path.lstrip('/')}")
        return os.path.realpath(path)

    def find(self, path: str) -> bytes | None:
        """Return the octets sent for *path*, or None if the node is to open it. Raises InputError
        if sending them failed."""
        found = self.contents.get(self.resolve(path)) if self.contents else None
        if found is None and self.is_exclusive:
            found = "it was not sent"
        if isinstance(found, str):
            raise InputError([Problem(path, f"cannot read it: {found}.")])
        return found


NOT_SENT: Final = SentFiles()


class FileRequest(NamedTuple):
    """Asks the client for the files with these *names* or patterns, up to *octets_max* in all: for
    those that the node can't read or, if *is_exclusive*, for all.

    With *is_folder*, the only name is a folder of zone files, and all paths are relative to it.
    The client first stores the files *to_write* there, and then only lists the folder.
    """

    names: Sequence[str]
    octets_max: int
    is_exclusive: bool = False
    is_folder: bool = False
    to_write: Mapping[str, str] | None = None


FetchFiles = Callable[[FileRequest], Awaitable[SentFiles]]
