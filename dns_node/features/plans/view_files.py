"""The file of a view in a folder, which has only the view's differences from one zone.

It is a master file with the view's own records, and with ``$HIDE NAME [TYPE]`` for what the view
hides. A copy of the whole zone would have to be edited with every change of the base zone.
"""

from collections.abc import Iterator

from dns_node.dns.zone.check import ZoneLimits, check_node
from dns_node.dns.zone.contents import ZoneBuilder, ZoneContents
from dns_node.dns.zone.differences import hidden_types, own_records, with_hidden
from dns_node.dns.zone.master_file import MasterFileReader
from dns_node.dns.zone.nodes import PlainNodes
from dns_node.dns.zone.nsec_chain import OF_SIGNER
from dns_node.dns.zone.reading_limits import ReadBudget
from dns_node.dns.zone.zone_name import ZoneNaming
from dns_node.dns.zone.zone_text import LineFormat
from dns_node.wire.names import ParseError, is_subdomain, name_text, parse_name
from dns_node.wire.rdata import parse_type, type_text
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.rrtypes import ALIAS, ANY, SOA

HIDE = "$HIDE"


def view_lines(owner: WireName, node: Node, form: LineFormat) -> Iterator[str]:
    """Yield the lines for the differences *node* of a view at *owner*."""
    for rrtype in sorted(hidden_types(node)):
        yield f"{HIDE} {name_text(owner)}" + ("" if rrtype == ANY else f" {type_text(rrtype)}")
    for _, rrset in sorted(own_records(node).items()):
        yield from form.lines(owner, rrset, "")


def read_view_file(
    path: str, text: str, folder: str, limits: ZoneLimits, allowance: ReadBudget
) -> ZoneContents:
    """Return the differences in *text*, the file at *path* in *folder*. Their zone is the file's
    first origin. Raises InputError with all errors."""
    reader = _ViewReader(path, text, folder, allowance)
    reader.read(path, text)
    reader.problems.raise_if_any()
    apex, nodes = reader.zone(), reader.draft.finish()
    for owner, node in nodes.items():
        for finding in check_node(owner, node, owner == apex, limits):
            if not finding.is_warning:
                place = reader.draft.place_of(owner, finding.rrtype) or 0
                reader.problems.add(reader.draft.where(place), finding.text)
    reader.problems.raise_if_any()
    marked = {o: with_hidden(nodes.get(o, {}), types) for o, types in reader.hidden.items()}
    return ZoneContents(apex, PlainNodes({**nodes, **marked}), reader.draft.warnings)


class _ViewReader(MasterFileReader):
    """Reads the file of a view. `hidden` has the types that it hides, by name."""

    def __init__(self, path: str, text: str, folder: str, allowance: ReadBudget):
        naming = ZoneNaming(path, text, None, lambda zone: False)
        super().__init__(ZoneBuilder(), (folder, None), naming, allowance, keeps_lua=False)
        self.hidden: dict[WireName, set[int]] = {}
        self._zone = b""

    def zone(self) -> WireName:
        """Return the first origin of the file; raises InputError if nothing states one."""
        if not self._zone:
            self.find_origin(1)
            assert self.state.origin is not None
            self._zone = self.state.origin.lower()
        return self._zone

    def directive(self, line: str, place: int) -> None:
        word, *fields = line.split()
        if word.upper() != HIDE:
            super().directive(line, place)
            if word.upper() == "$ORIGIN":
                self.zone()
            return
        if len(fields) not in (1, 2):
            raise ParseError(f"{HIDE} takes a name and an optional type, such as {HIDE} www AAAA")
        owner = parse_name(fields[0], self.state.origin or self.zone()).lower()
        rrtype = parse_type(fields[1]) if fields[1:] else ANY
        self._check(owner, rrtype)
        self.hidden.setdefault(owner, set()).add(rrtype)

    def add(self, owner: bytes, rrtype: int, ttl_s: int, rdata: bytes, place: int) -> None:
        self._check(owner.lower(), rrtype)
        super().add(owner, rrtype, ttl_s, rdata, place)

    def _check(self, owner: WireName, rrtype: int) -> None:
        if not is_subdomain(owner, self.zone()):
            raise ParseError(f"{name_text(owner)} is not in the zone {name_text(self.zone())}")
        if rrtype in (SOA, ALIAS) or rrtype in OF_SIGNER:
            raise ParseError(
                f"a view has no {type_text(rrtype)} records of its own. Its file has only what "
                "differs from the base zone."
            )
