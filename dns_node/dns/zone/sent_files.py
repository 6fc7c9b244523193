"""Zone files that a client has sent, because the node can't open them itself."""

import os
from collections.abc import Awaitable, Callable, Collection, Mapping
from dataclasses import dataclass, field
from typing import Final

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.system.file_patterns import Omission


@dataclass(frozen=True, slots=True)
class SentFiles:
    """The *sizes* of the files that the user has named, by path. *contents* also has the included
    files, by real path; a text in place of the octets says why the file was not sent.
    *searched* and *omitted* are the results of the client's `FileSearch`, and *readable* are the
    matches that were not sent because the node can open them."""

    sizes: Mapping[str, int] = field(default_factory=dict)
    contents: Mapping[str, bytes | str] = field(default_factory=dict)
    searched: Collection[str] = ()
    omitted: Mapping[str, Omission] = field(default_factory=dict)
    readable: Collection[str] = ()

    def find(self, path: str) -> bytes | None:
        """Return the octets sent for *path*, or None. Raises InputError if sending them failed."""
        found = self.contents.get(os.path.realpath(path)) if self.contents else None
        if isinstance(found, str):
            raise InputError([Problem(path, f"cannot read it: {found}.")])
        return found


NOT_SENT: Final = SentFiles()

FetchFiles = Callable[[str, int], Awaitable[SentFiles]]
"""Asks the client for the files with a name or pattern that the node can't read, up to a total
number of octets."""
