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

from typing import Final

import msgspec

from dns_node.wire.codes import NOERROR
from dns_node.wire.compression import COMPRESSED_NAMES, POINTER_OFFSET_MAX, NameWriter
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import RRSIG

ANSWER: Final = 0
AUTHORITY: Final = 1
ADDITIONAL: Final = 2


class Entry(msgspec.Struct, frozen=True, gc=False):
    """One RRset of a section.  *ttl_s* replaces the RRset's.  An RRset that is not
    required may be left out where space is short."""

    owner: WireName
    rrset: RRset
    ttl_s: int
    is_required: bool


class Sections:
    """The sections of an answer, filled by `lookup`; `compose` fits them into a message.

    *entries* holds the RRsets of the answer, authority and additional sections.  *subject* is the
    name under which `rate_limit` counts the reply: the question name, or the zone apex for names
    that an attacker can make up at will; None outside our zones.  *onward* is the name that still
    has to be resolved recursively, if the client is allowed that.  *depends_on_view* and
    *depends_on_location* mean that clients in another view or location may get a different answer.
    *is_withheld* means that the question is for an internal zone that the client may not read.
    """

    __slots__ = (
        "_held", "aliases", "depends_on_location", "depends_on_view", "entries", "is_authoritative",
        "is_withheld", "onward", "rcode", "subject",
    )  # fmt: skip

    def __init__(self) -> None:
        self.rcode = NOERROR
        self.is_authoritative = True
        self.is_withheld = False
        self.aliases = 0
        self.depends_on_view = self.depends_on_location = False
        self.subject: WireName | None = None
        self.onward: WireName | None = None
        self.entries: tuple[list[Entry], list[Entry], list[Entry]] = ([], [], [])
        self._held: set[tuple[WireName, int]] = set()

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


class ReplyWriter(NameWriter):
    """Writes RRsets into a DNS reply of at most *size_octets_max*, not counting its OPT record."""

    __slots__ = ("_counts", "_qname", "_size_octets_max")

    def __init__(self, question: bytes, qname: WireName, size_octets_max: int):
        super().__init__(question, qname)
        self._qname, self._size_octets_max = qname, size_octets_max
        self._counts = [0, 0, 0]

    def add(self, section: int, entry: Entry, with_signatures: bool, rrclass: int = 1) -> bool:
        """Write the RRset; returns False, and has written nothing, when it does not fit."""
        octets, rrset = self.octets, entry.rrset
        mark = len(octets), len(self._written), self._pointers_left
        repeated = b""
        owner, spelled = entry.owner, rrset.spelled_owner
        if spelled and spelled.lower() == owner and not self._qname.endswith(owner):
            owner = spelled
        groups = [(rrset.rrtype, rrset.spelled_rdatas or rrset.rdatas)]
        if with_signatures and rrset.signatures:
            groups.append((RRSIG, rrset.signatures))
        number = 0
        for rrtype, rdatas in groups:
            fixed = rrtype << 48 | rrclass << 32 | entry.ttl_s
            fixed_octets = fixed.to_bytes(8, "big")
            plan = COMPRESSED_NAMES.get(rrtype)
            for rdata in rdatas:
                if repeated:
                    octets += repeated
                else:
                    repeated = self._write_owner(owner)
                octets += fixed_octets
                if plan is None:
                    octets += len(rdata).to_bytes(2, "big")
                    octets += rdata
                else:
                    self.write_rdata(rdata, *plan)
                if len(octets) > self._size_octets_max:
                    self._undo(*mark)
                    return False
            number += len(rdatas)
        self._counts[section] += number
        return True

    def finish(self, message_id: int, flags: int, opt: bytes) -> bytes:
        """Return the whole message; *opt* is an OPT record or empty."""
        octets = self.octets
        answers, authorities, additionals = self._counts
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

    def _undo(self, size: int, added: int, pointers_left: int) -> None:
        del self.octets[size:]
        for suffix in self._written[added:]:
            del self._offsets[suffix]
        del self._written[added:]
        self._pointers_left = pointers_left

    def _write_owner(self, name: bytes) -> bytes:
        """Write the owner name.  Return the pointer that later records of the RRset use instead, or
        empty if there is none."""
        start = len(self.octets)
        self.write_name(name)
        if len(self.octets) == start + 2 and name[0]:
            return bytes(self.octets[start:])
        if name[0] and start <= POINTER_OFFSET_MAX:
            return (0xC000 | start).to_bytes(2, "big")
        return b""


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
    for number, entries in enumerate(sections.entries):
        for entry in entries:
            if not message.add(number, entry, with_signatures, rrclass) and entry.is_required:
                return ReplyWriter(question, qname, size_octets_max), True
    return message, False
