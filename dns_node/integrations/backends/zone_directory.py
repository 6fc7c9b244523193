"""The directory with the zone files for one nameserver backend.

It holds ``zones/NAME.zone``, the file ``zones.conf``, which the server's configuration includes,
and ``written.log``, which records what was written and what the server has acknowledged. Each log
line is a JSON list with the name of a zone, its version and the checksum of its file. The last line
for a zone wins, and a line with only the name marks a deletion. The line with an empty name holds
the uuid of the writing cluster, so that a new, empty cluster can't delete the zones of an old one.
"""

import re
from collections.abc import Callable, Collection, Iterable, Mapping
from contextlib import suppress
from hashlib import sha256
from pathlib import Path
from typing import Final

import msgspec

from dns_node.integrations.backends.ledger import UNKNOWN
from dns_node.integrations.backends.target import TargetError
from dns_node.integrations.backends.zone_copy import ZoneCopy, compose_zone_file
from dns_node.store.private_files import atomic_write

INCLUDED: Final = "zones.conf"
LOG: Final = "written.log"
_LINES_MIN: Final = 10_000
"""The log is compacted when it has more lines than both this number and twice the number of
zones."""
_ODD: Final = re.compile(r"[^a-z0-9._-]")
_NAME_OCTETS_MAX: Final = 200


class WrittenZone(msgspec.Struct, frozen=True):
    """The *version* of a zone that the server has acknowledged, and the *checksum* of its file."""

    version: str
    checksum: str


def compose_log(written: Mapping[str, WrittenZone], names: Iterable[str]) -> bytes:
    """Return the log lines for the zones *names*; a zone that is not in *written* gets a deletion
    line."""
    lines = (
        [name, written[name].version, written[name].checksum] if name in written else [name]
        for name in names
    )
    return b"".join(msgspec.json.encode(line) + b"\n" for line in lines)


def parse_log(octets: bytes) -> dict[str, WrittenZone]:
    """Parse the log into {zone name: `WrittenZone`}, skipping lines that a crash has truncated."""
    written = {}
    for line in octets.splitlines():
        try:
            name, *rest = _line_decoder.decode(line)
        except msgspec.MsgspecError, ValueError:
            continue
        if len(rest) == 2:
            written[name] = WrittenZone(*rest)
        else:
            written.pop(name, None)
    return written


_line_decoder = msgspec.json.Decoder(list[str])


def file_name(zone: str) -> str:
    """Return the file name for *zone*, escaped so that it can't point outside the directory."""
    # Escape with "=", because NSD expands sequences that begin with "%".
    plain = zone.removesuffix(".").lower()
    safe = _ODD.sub(lambda odd: f"={ord(odd[0]):02x}", plain)
    if not safe or safe.startswith(".") or len(safe) > _NAME_OCTETS_MAX:
        safe = f"={sha256(plain.encode()).hexdigest()}"
    return f"{safe}.zone"


class ZoneDirectory:
    """Manages the zone files, zone list and log in *path*. *stanza(zone, file)* returns the
    server's configuration text for a zone; *cluster* is the uuid of the writing cluster."""

    def __init__(self, path: Path, stanza: Callable[[str, Path], str], cluster: str):
        self.path, self._stanza, self._cluster = path, stanza, cluster
        self.written: dict[str, WrittenZone] = {}
        self._lines = 0

    def open(self) -> None:
        """Create the directory if necessary, and load its log; raises TargetError."""
        self.written = {}
        try:
            for directory in (self.path, self.path / "zones"):
                directory.mkdir(parents=True, exist_ok=True)
                directory.chmod(0o755)  # The server runs as another user.
            with suppress(FileNotFoundError):
                self.written = parse_log((self.path / LOG).read_bytes())
            self._check_owner(self.written.pop("", None))
            self._rewrite_log()
            if not (self.path / INCLUDED).exists():
                self._replace(self.path / INCLUDED, b"")
        except OSError as error:
            raise _unwritable(error) from None

    def _check_owner(self, owner: WrittenZone | None) -> None:
        if owner is not None and owner.version != self._cluster:
            raise TargetError(
                f"{self.path} belongs to the cluster {owner.version}. To take it "
                f"over, delete {self.path / LOG}."
            )

    def file_of(self, zone: str) -> Path:
        """Return the path of the file for *zone*."""
        return self.path / "zones" / file_name(zone)

    def put(self, copies: Iterable[ZoneCopy]) -> None:
        """Write a zone file for each of *copies*, and log the zones as not yet acknowledged by the
        server. Raises TargetError if writing fails."""
        files = {copy.name: compose_zone_file(copy) for copy in copies}
        for name, octets in files.items():
            self.written[name] = WrittenZone(UNKNOWN, sha256(octets).hexdigest())
        # Log first, so that after a crash the files don't appear to have been changed externally.
        self.save(files)
        try:
            for name, octets in files.items():
                self._replace(self.file_of(name), octets)
        except OSError as error:
            raise _unwritable(error) from None

    def forget(self, names: Iterable[str]) -> None:
        """Remove the zones *names* from the zone list in memory. Their files stay until `clean`
        deletes them."""
        for name in names:
            self.written.pop(name, None)

    def clean(self, names: Iterable[str]) -> None:
        """Delete the files of zones that the server does not read any more."""
        for name in names:
            with suppress(OSError):
                self.file_of(name).unlink()

    def acknowledge(self, copy: ZoneCopy) -> None:
        """Record in memory that the server has loaded this version of the zone."""
        self.written[copy.name] = WrittenZone(copy.version, self.written[copy.name].checksum)

    def save(self, names: Collection[str]) -> None:
        """Append the current state of the zones *names* to the log; raises TargetError."""
        self._lines += len(names)
        try:
            if self._lines > max(_LINES_MIN, 2 * len(self.written)):
                self._rewrite_log()
                return
            with (self.path / LOG).open("ab") as file:
                file.write(compose_log(self.written, names))
        except OSError as error:
            raise _unwritable(error) from None

    def _rewrite_log(self) -> None:
        written = {"": WrittenZone(self._cluster, "")} | self.written
        self._replace(self.path / LOG, compose_log(written, written))
        self._lines = len(self.written)

    def include(self) -> bool:
        """Write the zone list that the server's configuration includes; return whether it has
        changed. Raises TargetError."""
        octets, path = self._compose_included(), self.path / INCLUDED
        try:
            if path.exists() and path.read_bytes() == octets:
                return False
            self._replace(path, octets)
        except OSError as error:
            raise _unwritable(error) from None
        return True

    def _compose_included(self) -> bytes:
        lines = (self._stanza(name, self.file_of(name)) for name in sorted(self.written))
        return "".join(lines).encode()

    def find_damaged(self) -> list[str]:
        """Return the zones whose files somebody else has changed or deleted."""
        return [
            name
            for name, zone in self.written.items()
            if zone.version != UNKNOWN and self._checksum(name) != zone.checksum
        ]

    def _checksum(self, name: str) -> str:
        try:
            return sha256(self.file_of(name).read_bytes()).hexdigest()
        except OSError:
            return ""

    def _replace(self, path: Path, octets: bytes) -> None:
        # No fsync: `find_damaged` detects damage from a power failure like any other.
        with atomic_write(path, sync="nothing", mode=0o644) as file:
            file.write(octets)


def _unwritable(error: OSError) -> TargetError:
    reason = (error.strerror or str(error)).lower()
    return TargetError(f"{error.filename} can't be written: {reason}.")
