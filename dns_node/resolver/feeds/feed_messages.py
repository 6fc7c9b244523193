"""The messages between the node (`policy_process`) and the feed process (`policy_feed`)."""

from typing import Final

import msgspec

EXIT_NO_MEMORY: Final = 12
"""The exit status of a feed process after a failed allocation."""


class Refresh(msgspec.Struct, frozen=True):
    """Asks to verify the table of the feed *name*, and to load its source if that has changed.

    Unless *is_due*, a list on the web is not checked before its time. *age_s* is the time since the
    last successful refresh, or None if there was none with the current settings.
    """

    name: str
    is_due: bool
    age_s: float | None


class Compiling(msgspec.Struct, frozen=True, tag=True):
    """The feed *name* begins to build its table, which is what takes memory."""

    name: str


class Refreshed(msgspec.Struct, frozen=True, tag=True):
    """The reply to `Refresh`, with the `file_checksum` of the feed's file. The next refresh is due
    in *wait_s* or, if that is None, when the source changes."""

    name: str
    wait_s: float | None
    has_failed: bool
    checksum: int | None


class LookUpHost(msgspec.Struct, frozen=True, tag=True):
    """Asks the node to look up *host* with its own resolver. The reply repeats *number*."""

    number: int
    host: str


class HostAddresses(msgspec.Struct, frozen=True, tag=True):
    """The reply to `LookUpHost`. *addresses* is empty if the lookup has failed."""

    number: int
    addresses: list[str]
