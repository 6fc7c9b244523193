"""The parameters and state of one zone file load."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from dns_node.diagnostics.errors import Problem
from dns_node.dns.zone.chunks import clear_in_steps
from dns_node.dns.zone.owner import Owner
from dns_node.dns.zone.sent_files import NOT_SENT, SentFiles
from dns_node.features.zone_files.listing import Listing
from dns_node.features.zone_files.report import Findings
from dns_node.service.jobs import ProgressCallback, ignore_progress
from dns_node.store.reader import LmdbReader
from dns_node.wire.rrset import WireName
from dns_node.wire.soa import is_later

FindForbidden = Callable[[LmdbReader, WireName], Sequence[Problem]]
"""Returns why the user may not load the zone at an apex; nothing if they may."""


@dataclass(frozen=True, slots=True)
class ZonePush:
    """Describes a zone that is pushed by a server or client rather than read from a local file.

    *owner* becomes the zone's owner. *before* is the zone's (zone id, serial) when the data
    arrived, or None if it did not exist; it is used to avoid overwriting a newer version.
    """

    owner: Owner
    before: tuple[int, int] | None

    def is_outdated(self, now: tuple[int, int] | None, serial: int) -> bool:
        """Return whether the zone, whose (zone id, serial) is *now*, has changed since the data
        arrived and has a later serial than the data's *serial*."""
        return now is not None and now != self.before and is_later(now[1], serial)


@dataclass(slots=True)
class LoadRun:
    """The parameters and results of one load.

    - *listing*: the files in the configuration; *managed*: the files of this load.
    - *is_asked*: the user named the file explicitly.
    - *note_progress*: receives the names written and the total names of a large zone.
    - *sending*: set if the zone was pushed by a server.
    - *is_forced*: files may replace zones that have other owners.
    - *sent*: the files that the client has sent.
    - *find_forbidden*: set if the user's rights are limited.
    - *read*: the paths that were read, with their zones.
    - *unchanged*: the paths that were skipped because they are already loaded, with their warnings.
    - *replaced*: the path of the file that replaces each zone, in the mode ``replace``.
    """

    zone_dir: str | None
    mode: str | None
    may_stage: bool
    listing: Listing
    managed: Listing
    is_asked: bool
    note_progress: ProgressCallback = ignore_progress
    sending: ZonePush | None = None
    is_forced: bool = False
    sent: SentFiles = NOT_SENT
    find_forbidden: FindForbidden | None = None
    read: dict[str, tuple[WireName, ...]] = field(default_factory=dict)
    unchanged: dict[str, tuple[Problem, ...] | None] = field(default_factory=dict)
    replaced: dict[WireName, str] = field(default_factory=dict)
    findings: Findings = field(default_factory=Findings)

    def origins(self, path: str, given: str | None = None) -> tuple[str | None, ...]:
        """Return the origins with which to read *path*, as in `Listing.origins`. *given* is the
        origin in the entry that led to *path*."""
        found = self.managed.origins(path)
        if not found and not given and self.is_asked:
            found = self.listing.origins(path)
        return found or (given,)

    def has_seen(self, path: str) -> bool:
        """Return whether this load has read *path* or found it unchanged."""
        return path in self.unchanged or path in self.read

    def forget_files(self) -> None:
        """Clear *read* and *unchanged* in small steps, so that freeing them does not stall other
        threads."""
        clear_in_steps(self.read)
        clear_in_steps(self.unchanged)
