"""The sections of a reply, and their conversion to wire form.

The wire form is specified exactly, so that another implementation can produce the same octets:

- Sections are written in the order answer, authority, additional, with OPT last.  The records of an
  RRset are in the order of `RRset.rdatas`, followed by their RRSIGs if DO is set.
- If a required RRset does not fit, TC is set and the reply holds only the question and OPT, because
  the client will retry over TCP and has no use for a partial answer.  An optional RRset in the
  additional section that does not fit is omitted entirely, and the next one is tried.
- Names are compressed as described in `wire.compression`.  The question keeps its original case.
- Rdata is written in its stored letter case.  So is the owner name, unless it is a suffix of the
  question name or the RRset comes from a wildcard.
- Later records of an RRset and its RRSIGs use a pointer to the first owner name, if that starts
  below offset 0x4000 and is not the root.  These pointers don't count towards the pointer limit.
  If the first owner name was itself only a pointer, that pointer is repeated.
- An omitted RRset leaves no compression targets and does not affect any count.
"""

import struct
from typing import Final

import msgspec

from dns_node.wire.codes import NOERROR
from dns_node.wire.compression import COMPRESSED_NAMES, NameWriter
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import RRSIG

ANSWER: Final = 0
AUTHORITY: Final = 1
ADDITIONAL: Final = 2

_pack_fields: Final = struct.Struct("!HHI").pack
_pack_fields_and_length: Final = struct.Struct("!HHIH").pack


class Entry(msgspec.Struct, frozen=True, gc=False):
    """One RRset of a section.  *ttl_s* replaces the RRset's.  An RRset that is not
    required may be left out where space is short."""

    owner: WireName
    rrset: RRset
    ttl_s: int
    is_required: bool


def _no_entries() -> tuple[list[Entry], list[Entry], list[Entry]]:
    return [], [], []


class Sections(msgspec.Struct, eq=False, gc=False):
    """The sections of an answer, filled by `lookup`; `compose` fits them into a message."""

    rcode: int = NOERROR
    error: int | None = None
    """The code of an extended error (RFC 8914)."""
    is_authoritative: bool = True
    entries: tuple[list[Entry], list[Entry], list[Entry]] = msgspec.field(
        default_factory=_no_entries
    )
    """The RRsets of the answer, authority and additional sections."""
    subject: WireName | None = None
    """The name under which `rate_limit` counts the reply: the question name, or the zone apex for
    names that an attacker can make up at will; None outside our zones."""
    onward: WireName | None = None
    """The name that still has to be resolved recursively, if the client is allowed that."""
    aliases: int = 0
    is_withheld: bool = False
    """The question is for an internal zone that the client may not read."""
    depends_on_view: bool = False
    """Clients in another view may get a different answer."""
    depends_on_location: bool = False
    """Clients in another location may get a different answer."""
    is_personal: bool = False
    """Another query in the same view may get a different answer."""
    sources: list[WireName] = []
    """The names whose records decide the answer, unless a change is structural (`changed_names`).
    The apex of a zone stands for all of its names, and the root for all zones."""
    _held: set[tuple[WireName, int]] = set()

    def put(
        self,
        section: int,
        owner: WireName,
        rrset: RRset,
        *,
        ttl_s: int | None = None,
        is_required: bool = True,
    ) -> None:
        """Append an RRset to a section, unless one of the sections holds it already."""
        key = (owner, rrset.rrtype)
        if key not in self._held:
            self._held.add(key)
            ttl_s = rrset.ttl_s if ttl_s is None else ttl_s
            self.entries[section].append(Entry(owner, rrset, ttl_s, is_required))


def failure(rcode: int, error: int) -> Sections:
    """Return an answer without records, with *rcode* and the extended *error*."""
    return Sections(rcode, error, is_authoritative=False)


class ReplyWriter(NameWriter):
    """Writes RRsets into a DNS reply of at most *size_octets_max*, not counting its OPT record."""

    __slots__ = ("_size_octets_max", "counts", "has_omitted")

    def __init__(self, question: bytes, qname: WireName, size_octets_max: int):
        NameWriter.__init__(self, question, qname)
        self._size_octets_max = size_octets_max
        self.counts = [0, 0, 0]
        self.has_omitted = False

    def add(self, section: int, entry: Entry, with_signatures: bool, rrclass: int = 1) -> bool:
        """Write the RRset; returns False, and has written nothing, when it does not fit."""
        octets, rrset = self.octets, entry.rrset
        start, pointers_left = len(octets), self._pointers_left
        owner, spelled = entry.owner, rrset.spelled_owner
        if spelled and spelled.lower() == owner and not self._qname.endswith(owner):
            owner = spelled
        rdatas = rrset.spelled_rdatas or rrset.rdatas
        number, rrtype, ttl_s, size_octets_max = (
            len(rdatas),
            rrset.rrtype,
            entry.ttl_s,
            self._size_octets_max,
        )
        if with_signatures and rrset.signatures:
            rdatas += rrset.signatures
        plan, pointer = COMPRESSED_NAMES.get(rrtype), b""
        for rdata in rdatas:
            if not number:
                rrtype, plan = RRSIG, None
            number -= 1
            if pointer:
                octets += pointer
            else:
                pointer = self.write_name(owner)
            if plan is None:
                octets += _pack_fields_and_length(rrtype, rrclass, ttl_s, len(rdata))
                octets += rdata
            else:
                octets += _pack_fields(rrtype, rrclass, ttl_s)
                self.write_rdata(rdata, *plan)
            if len(octets) > size_octets_max:
                self._undo(start, pointers_left)
                return False
        self.counts[section] += len(rdatas)
        return True

    def finish(self, message_id: int, flags: int, opt: bytes) -> bytes:
        """Return the whole message; *opt* is an OPT record or empty."""
        octets = self.octets
        answers, authorities, additionals = self.counts
        octets[0:12] = (
            message_id << 80
            | flags << 64
            | 1 << 48
            | answers << 32
            | authorities << 16
            | additionals + (1 if opt else 0)
        ).to_bytes(12, "big")
        octets += opt
        return bytes(octets)

    def _undo(self, size_octets: int, pointers_left: int) -> None:
        del self.octets[size_octets:]
        self._offsets = {name: at for name, at in self._offsets.items() if at < size_octets}
        self._pointers_left, self.has_omitted = pointers_left, True


def compose(
    question: bytes,
    qname: WireName,
    sections: Sections,
    size_octets_max: int,
    with_signatures: bool,
    rrclass: int = 1,
) -> tuple[ReplyWriter, bool]:
    """Write *sections* into a `ReplyWriter`; return it and whether the reply was truncated.

    *size_octets_max* must already exclude the OPT record.  `ReplyWriter.finish` adds the header and
    the OPT.
    """
    message = ReplyWriter(question, qname, size_octets_max)
    for section in ANSWER, AUTHORITY, ADDITIONAL:
        for entry in sections.entries[section]:
            if not message.add(section, entry, with_signatures, rrclass) and entry.is_required:
                return ReplyWriter(question, qname, size_octets_max), True
    return message, False
