"""The parsed contents of a zone file, and the builder that collects and validates its records."""

import os
import re
import stat
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.utf8 import not_text
from dns_node.dns.zone.check import DEFAULT_LIMITS, ZoneFinding, ZoneLimits, check_zone
from dns_node.dns.zone.chunks import decode, search
from dns_node.dns.zone.comment_lines import Comments
from dns_node.dns.zone.logical_lines import LineParseError, LogicalLines
from dns_node.dns.zone.nodes import PlainNodes, ZoneNodes
from dns_node.dns.zone.reading_limits import ReadBudget
from dns_node.system.systemd_service import describe_file_error
from dns_node.wire.names import name_text
from dns_node.wire.rdata import covered_type, type_text
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import RRSIG, SOA
from dns_node.wire.spelling import spelled_rrset

PROBLEMS_MAX = 1000
WARNINGS_MAX = 1000
_LINE_BITS = 40
_NOT_UTF_8 = re.compile("[\udc80-\udcff]")
_CR_OR_SKIPPED = re.compile(r'\r|\\.|;[^\r\n]*|"(?:[^"\\\n]|\\.)*+"?')
ZERO_OCTET = "unexpected zero octet: this is not text"


@dataclass(frozen=True, slots=True)
class LuaRecord:
    """A PowerDNS LUA record, which computes answers.  *text* is the answer type and the quoted
    script."""

    where: str
    owner: WireName
    ttl_s: int
    text: str


@dataclass(frozen=True, slots=True)
class DisabledRRset:
    """Records that another server stores but does not serve, in master file syntax."""

    name: str
    type: str
    ttl_s: int
    records: tuple[str, ...]


@dataclass(slots=True)
class ZoneContents:
    """The records of one zone in a file: apex, RRsets by owner and type, and warnings.

    *has_serial* says whether the file states the SOA's serial. *lua_records* holds the file's
    PowerDNS LUA records, but only if the reader was asked to keep them.
    """

    origin: WireName
    nodes: ZoneNodes
    warnings: list[Problem] = field(default_factory=list)
    has_serial: bool = False
    comments: Comments = field(default_factory=dict)
    """The record comments, filled in only for a file that a user asked to load."""
    lua_records: tuple[LuaRecord, ...] = ()
    disabled: tuple[DisabledRRset, ...] = ()
    """The disabled records, filled in only by the importer."""
    notes: dict[str, str] = field(default_factory=dict)
    """The comments with their authors and records, by note key; filled in only by the importer."""
    warned: set[tuple[WireName, int]] = field(default_factory=set, compare=False)
    """The owner and type of each RRset for which the zone check has added a warning."""


@dataclass(slots=True)
class Inherited:
    """The parser state that a line inherits from earlier lines.  An included file does not change
    the state of the including file.  Names keep their original case."""

    origin: bytes | None
    owner: bytes | None = None
    default_ttl_s: int | None = None
    last_ttl_s: int | None = None


def read_text(path: str, allowance: ReadBudget | None = None) -> str:
    """Return the text of the file at *path*; octets that are not UTF-8 become lone surrogates (see
    `utf8`).

    Raises InputError when the file can't be read, is not a regular file, is not text, or exceeds
    the *allowance*.
    """
    try:
        text = decode(read_octets(path, allowance))
    except UnicodeDecodeError:
        raise not_text(path) from None
    if "\0" in text[:2]:  # A later zero is an error of its line, or part of a comment.
        raise not_text(path)
    return normalize_line_ends(text)


def read_octets(path: str, allowance: ReadBudget | None = None) -> bytes:
    """Return the contents of the file at *path*; raises InputError like `read_text`."""
    if allowance is not None and (sent := allowance.sent.find(path)) is not None:
        allowance.take_file(path, len(sent))
        return sent
    try:
        # O_NONBLOCK: opening a named pipe must not wait for a writer.
        descriptor = os.open(path, os.O_RDONLY | os.O_NONBLOCK | os.O_CLOEXEC)
        with os.fdopen(descriptor, "rb") as file:
            status = os.fstat(descriptor)
            if not stat.S_ISREG(status.st_mode):
                raise InputError([Problem(path, "this is not a zone file")])
            if allowance is not None:
                allowance.take_file(path, status.st_size)
            # Read no more than the allowance was charged for: the file may be growing.
            return file.read(status.st_size)
    except OSError as error:
        reason = describe_file_error(error)
        raise InputError([Problem(path, f"cannot read it: {reason}.")]) from None


def normalize_line_ends(text: str) -> str:
    """Return *text* with LF in place of CRLF and CR.  If any lines end with LF, a CR within a
    quoted string is data."""
    if "\r" not in text:
        return text
    text = text.replace("\r\n", "\n")
    if "\r" not in text or "\n" not in text.rstrip():
        return text.replace("\r", "\n")
    return _CR_OR_SKIPPED.sub(lambda found: "\n" if found[0] == "\r" else found[0], text)


def find_invalid_utf8(text: str) -> tuple[int, int] | None:
    """Return the line and the value of the first octet of *text* that is not UTF-8."""
    found = None if text.isascii() else search(_NOT_UTF_8, text)
    if found is None:
        return None
    return text.count("\n", 0, found.start()) + 1, ord(found[0]) - 0xDC00


def warn(warnings: list[Problem], where: str, text: str) -> None:
    """Append *text* about the place *where* to *warnings*, up to `WARNINGS_MAX`."""
    if len(warnings) < WARNINGS_MAX:
        warnings.append(Problem(where, text))
    elif len(warnings) == WARNINGS_MAX:
        warnings.append(
            Problem("", f"there may be more: the first {WARNINGS_MAX} warnings are shown")
        )


class Problems:
    """The errors in a file so far, each with ``file:line``; at most `PROBLEMS_MAX`."""

    def __init__(self) -> None:
        self.found: list[Problem] = []

    @property
    def are_too_many(self) -> bool:
        """Whether the error limit is reached, so that reading should stop."""
        return len(self.found) >= PROBLEMS_MAX

    def add(self, where: str, what: str) -> None:
        """Add one error."""
        if not self.are_too_many:
            self.found.append(Problem(where, what))

    def raise_if_any(self) -> None:
        """Raise one InputError with all errors, if there are any."""
        if self.are_too_many:
            self.found.append(Problem("", f"there may be more: the first {PROBLEMS_MAX} are shown"))
        if self.found:
            raise InputError(self.found)


class ZoneBuilder:
    """Collects the records of a zone file, with the place of each RRset's first record.

    A *place* is one integer that combines the line number and the file number (see `start_file`),
    so that a million records don't need a million extra objects.
    """

    def __init__(self) -> None:
        self.files: list[str] = []
        # For each RRset: TTL, place, spelled owner, then the spelled rdatas in the order of the
        # file.
        self.nodes: dict[WireName, dict[int, list[int | bytes]]] = {}
        self.signatures: dict[tuple[WireName, int], tuple[int, list[bytes]]] = {}
        self.warnings: list[Problem] = []
        self.minimum_s: int | None = None
        """The MINIMUM of the first SOA."""

    def lines(
        self, text: str, base: int, state: Inherited, allowance: ReadBudget
    ) -> Iterator[tuple[int, str | LineParseError]]:
        """Yield the records and directives of *text* that the caller must parse.  This
        implementation yields all of them; a subclass may consume some itself."""
        return iter(LogicalLines(text))

    def start_file(self, path: str) -> int:
        """Register the file at *path*, and return a number to add to its line numbers. Each sum is
        a *place*, which identifies both the file and the line."""
        self.files.append(path)
        return (len(self.files) - 1) << _LINE_BITS

    def where(self, place: int) -> str:
        """Format the encoded source position *place* as ``file:line``."""
        return f"{self.files[place >> _LINE_BITS]}:{place & ((1 << _LINE_BITS) - 1)}"

    def add(self, spelled: bytes, rrtype: int, ttl_s: int, rdata: bytes, place: int) -> None:
        """Add one record, with its owner *spelled* and its *rdata* in their original case.  If the
        TTLs in an RRset differ, use the lowest and warn (RFC 2181 section 5.2)."""
        owner = spelled if spelled.islower() else spelled.lower()
        node = self.nodes.get(owner)
        if rrtype == RRSIG:
            key = (owner, covered_type(rdata))
            self.signatures.setdefault(key, (place, []))[1].append(rdata)
            return
        if node is None:
            self.nodes[owner] = {rrtype: [ttl_s, place, spelled, rdata]}
            return
        entry = node.get(rrtype)
        if entry is None:
            node[rrtype] = [ttl_s, place, spelled, rdata]
            return
        entry.append(rdata)
        if entry[0] != ttl_s:
            lower = min(int(entry[0]), ttl_s)
            entry[0] = lower
            self.warn_of_ttls(owner, rrtype, lower, place)

    def warn_of_ttls(self, owner: WireName, rrtype: int, ttl_s: int, place: int) -> None:
        """Warn that the records of an RRset had different TTLs and were all set to *ttl_s*."""
        what = f"{name_text(owner)} {type_text(rrtype)} has records of different TTLs"
        self.warn(place, f"{what}; all get {ttl_s} (RFC 2181 section 5.2).")

    def warn_of_signature(self, owner: WireName, rrtype: int, place: int) -> None:
        """Warn of a signature that covers no records."""
        text = f"{name_text(owner)} RRSIG covers {type_text(rrtype)}, which does not exist"
        self.warn(place, f"{text}; it is left out.")

    def soa_owners(self) -> list[WireName]:
        """Return the owners of SOA records, in the order of the file."""
        return [owner for owner, node in self.nodes.items() if SOA in node]

    def place_of(self, owner: WireName, rrtype: int) -> int | None:
        """Return the encoded file and line of an RRset's first record (see `start_file`)."""
        entry = self.nodes.get(owner, {}).get(rrtype)
        return int(entry[1]) if entry else None

    def warn(self, place: int, text: str) -> None:
        """Add a warning about the record at *place*."""
        warn(self.warnings, self.where(place), text)

    def finish(self) -> ZoneNodes:
        """Return all RRsets, with the signatures that cover them; nothing can be added any more."""
        return self.rrsets(self.nodes)

    def suspects(self, origin: WireName, limits: ZoneLimits) -> list[WireName] | None:
        """Return the owners that `check_zone` needs to check, or None to check all of them."""
        return None

    def rrsets(self, owners: Iterable[WireName]) -> PlainNodes:
        """Return the RRsets of *owners*, with the signatures that cover them."""
        nodes: dict[WireName, dict[int, RRset]] = {}
        for owner in owners:
            nodes[owner] = {
                rrtype: spelled_rrset(spelled, rrtype, ttl_s, rdatas)  # type: ignore[arg-type]
                for rrtype, (ttl_s, _, spelled, *rdatas) in self.nodes[owner].items()
            }
        for (owner, rrtype), (place, rdatas) in self.signatures.items():
            rrset = nodes.get(owner, {}).get(rrtype)
            if rrset is None:
                self.warn_of_signature(owner, rrtype, place)
                continue
            nodes[owner][rrtype] = rrset.with_signatures(tuple(sorted(set(rdatas))))
        return PlainNodes(nodes)

    def evaluate(
        self, contents: ZoneContents, problems: Problems, *, is_legacy: bool,
        limits: ZoneLimits = DEFAULT_LIMITS,
    ) -> None:  # fmt: skip
        """Validate the whole zone; add warnings to *contents* and errors to *problems*."""
        outside: list[WireName] = []
        suspects = self.suspects(contents.origin, limits)
        for finding in check_zone(contents.origin, contents.nodes, limits, suspects):
            if problems.are_too_many:
                return
            if finding.is_outside:
                outside.append(finding.owner)
                text = f"{finding.text}; it is left out."
                warn(contents.warnings, self._place_of(finding), text)
            elif (
                finding.is_warning
                or (is_legacy and finding.is_cname_clash)
                or (limits.is_lenient and finding.is_servable)
            ):
                warn(contents.warnings, self._place_of(finding), finding.text)
                if len(contents.warnings) <= WARNINGS_MAX:
                    contents.warned.add((finding.owner, finding.rrtype))
            elif finding.is_cname_clash and finding.owner == contents.origin:
                hint = "At the apex, write ALIAS in place of CNAME."
                problems.add(self._place_of(finding), f"{finding.text} {hint}")
            else:
                problems.add(self._place_of(finding), finding.text)
        for owner in outside:
            del contents.nodes[owner]

    def _place_of(self, finding: ZoneFinding) -> str:
        place = self.place_of(finding.owner, finding.rrtype)
        return self.files[0] if place is None else self.where(place)
