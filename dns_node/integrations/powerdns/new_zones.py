"""Parses a PowerDNS API request for a new zone, and builds the zone's records."""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any, Final

from msgspec import ValidationError, convert
from msgspec.structs import replace as with_members

from dns_node.cluster.operations.note_keys import split_variant
from dns_node.diagnostics.decoding_errors import describe_decoding_error
from dns_node.diagnostics.errors import first_problems
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.check import check_node
from dns_node.dns.zone.record_template import ZoneTemplate
from dns_node.integrations.powerdns.notes import ZoneNote
from dns_node.integrations.powerdns.rrsets import RRsetEdit, parse_canonical, text_in
from dns_node.integrations.powerdns.secondaries import KEY_IDS, SECONDARY_KINDS
from dns_node.integrations.powerdns.support import check_fields
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import ProblemItem
from dns_node.service.requests.rights import PROBLEMS_MAX
from dns_node.service.slices import Slices
from dns_node.wire.names import ParseError, name_text, parse_name
from dns_node.wire.rdata import type_text
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import NS, SOA
from dns_node.wire.spelling import spelled_rrset

KINDS: Final = {
    "native": "Native", "master": "Master", "primary": "Master", "producer": "Producer",
    "slave": "Slave", "secondary": "Slave", "consumer": "Consumer",
}  # fmt: skip
_TYPES: Final[Mapping[str, Any]] = {
    **dict.fromkeys(("kind", "account", "catalog", "soa_edit", "soa_edit_api", "nsec3param"), str),
    **dict.fromkeys(("masters", "master_tsig_key_ids", KEY_IDS, "nameservers"), list[str]),
    **dict.fromkeys(("dnssec", "api_rectify"), bool),
    "rrsets": list,
    "zone": str,
}
_TEXT_MAX: Final = 255


def read_fields(body: Any) -> dict[str, Any]:
    """Return the members of the zone document *body* that are not null, with the kind under its
    standard name. Raises ActionError for an unknown kind or a value of the wrong type."""
    members = body if isinstance(body, dict) else {}
    fields = {name: value for name, value in members.items() if value is not None}
    if fields.get("api_rectify") in ("0", "1"):  # Ansible sends the value of the metadata.
        fields["api_rectify"] = fields["api_rectify"] == "1"
    for name in sorted(_TYPES.keys() & fields.keys()):
        try:
            convert(fields[name], _TYPES[name])
        except ValidationError as error:
            if fields.pop(name):
                why = describe_decoding_error(error)
                raise ActionError.of(Code.INVALID, f"Key '{name}': {why}") from None
    if kind := fields.pop("kind", ""):
        if kind.lower() not in KINDS:
            raise ActionError.of(Code.INVALID, "The kind can be Native, Master, Slave or Consumer")
        fields["kind"] = KINDS[kind.lower()]
    return fields


def check_supported(fields: Mapping[str, Any], own_catalog: str | None) -> None:
    """Raise ActionError if one of a zone's *fields* is refused. They may name *own_catalog*, the
    catalog of the cluster."""
    others = dict(fields)
    with suppress(ParseError):
        if own_catalog and parse_name(fields.get("catalog", ".")) == parse_name(own_catalog):
            others.pop("catalog", None)
    check_fields("Zone", others)


def check_primary(fields: Mapping[str, Any]) -> None:
    """Raise ActionError if the *fields* of a primary zone or a variant ask for transfers."""
    if fields.get("kind") in SECONDARY_KINDS:
        raise ActionError.of(Code.INVALID, "A variant can't be a secondary zone")
    if fields.get(KEY_IDS):
        raise ActionError.of(Code.INVALID, f"Only a secondary zone can have '{KEY_IDS}'")


class ZoneBody:
    """The parsed body of a request to create a zone: its JSON *members*, the *apex*, the
    *view_name* if it is a variant, and the unparsed *rrsets* or *zone_text*. Raises ActionError if
    the body is invalid."""

    def __init__(self, body: Any, own_catalog: str | None):
        self.members: Mapping[str, Any] = read_fields(body)
        check_supported(self.members, own_catalog)
        try:
            name, self.view_name = split_variant(text_in(body, "name"))
            self.apex = parse_canonical(name)
            text_in(body, "kind")
            self._servers = tuple(map(_server, self._list("nameservers")))
        except ParseError as error:
            raise ActionError.of(Code.INVALID, str(error)) from None
        self.rrsets = self._list("rrsets")
        self.is_secondary = self.members.get("kind") in SECONDARY_KINDS and not self.view_name
        if not self.is_secondary:
            check_primary(self.members)
        self.zone_text: str = self.members.get("zone", "")
        if self.zone_text and self.rrsets:
            raise ActionError.of(Code.INVALID, "You cannot give rrsets AND zone data as text")
        if self.zone_text and (self.is_secondary or self.view_name):
            raise ActionError.of(Code.INVALID, "A secondary zone or a variant can't have 'zone'.")
        if self._servers and any(map(self._is_apex_ns, self.rrsets)):
            what = "Nameservers list MUST NOT be mixed with zone-level NS in rrsets"
            raise ActionError.of(Code.INVALID, what)

    def _list(self, name: str) -> list[Any]:
        found = self.members.get(name)
        return found if isinstance(found, list) else []

    def _is_apex_ns(self, rrset: Any) -> bool:
        if not isinstance(rrset, dict) or str(rrset.get("type")).upper() != "NS":
            return False
        return str(rrset.get("name")).lower() == name_text(self.apex)

    def find_servers(self, edits: Sequence[RRsetEdit]) -> tuple[str, ...]:
        """Return the name servers from the request's `nameservers`, or else from the apex NS RRset
        in *edits*."""
        listed = (
            name_text(rdata)
            for edit in edits
            if (edit.owner, edit.rrtype) == (self.apex, NS)
            for rdata in edit.rdatas or ()
        )
        return self._servers or tuple(listed)


def _server(given: Any) -> str:
    if not isinstance(given, str) or not given.endswith("."):
        raise ParseError(f"Nameserver is not canonical: '{str(given)[:300]}'")
    parse_canonical(given)
    return given


def note_of(members: Mapping[str, Any], before: ZoneNote | None = None) -> ZoneNote:
    """Return a zone's PowerDNS attributes, such as its kind and account: those in *before*, updated
    with the *members* from `read_fields`. Only the settings say that a zone is secondary."""
    note = before or ZoneNote()
    for name in ("account", "catalog", "soa_edit", "soa_edit_api"):
        if isinstance(members.get(name), str):
            note = with_members(note, **{name: members[name][:_TEXT_MAX]})
    if isinstance(members.get("masters"), list):
        masters = tuple(str(each)[:_TEXT_MAX] for each in members["masters"][:100])
        note = with_members(note, masters=masters)
    if isinstance(members.get("api_rectify"), bool):
        note = with_members(note, api_rectify=members["api_rectify"])
    if note.soa_edit_api == "default":  # octoDNS writes this, and DNSControl can't read it.
        note = with_members(note, soa_edit_api="DEFAULT")
    if members.get("kind") in ("Native", "Master"):
        note = with_members(note, kind=members["kind"])
    return note


def rrset_of(edit: RRsetEdit) -> RRset:
    """Return the RRset of the enabled records in *edit*, in the letter case of the request."""
    owner, rdatas = edit.written_owner or edit.owner, edit.written_rdatas or edit.rdatas or ()
    return spelled_rrset(owner, edit.rrtype, edit.ttl_s, rdatas)


async def compose_contents(
    reactor: Any, apex: WireName, edits: Sequence[RRsetEdit], template: ZoneTemplate
) -> tuple[tuple[WireName, RRset], ...]:
    """Return the (owner, RRset) pairs of a new zone: the RRsets in *edits*, plus SOA and NS from
    *template* if they are missing. Raises ActionError if a CNAME shares its name with other
    records."""
    nodes: dict[WireName, dict[int, RRset]] = {apex: {}}
    slices = Slices(reactor)
    for edit in edits:
        await slices.rest()
        if edit.rdatas:
            nodes.setdefault(edit.owner, {})[edit.rrtype] = rrset_of(edit)
    nodes[apex].setdefault(SOA, template.soa)
    nodes[apex].setdefault(NS, template.ns)
    problems = []
    for owner, node in nodes.items():
        await slices.rest()
        for finding in check_node(owner, node, owner == apex):
            if finding.is_cname_clash:
                where = f"RRset {name_text(owner)} IN {type_text(finding.rrtype)}"
                problems.append(f"{where}: Conflicts with another RRset: {finding.text}")
    if problems:
        items = [ProblemItem(each) for each in problems]
        raise ActionError(Code.INVALID, *first_problems(items, PROBLEMS_MAX))
    return tuple((owner, rrset) for owner, node in nodes.items() for rrset in node.values())
