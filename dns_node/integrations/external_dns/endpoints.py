"""Converts between ExternalDNS endpoints and RRsets.

ExternalDNS compares records as text, so the form matters: names have no final dot, and targets are
formatted by `compose_target`.
"""

import re
from collections.abc import Iterable, Iterator
from typing import Final

import msgspec

from dns_node.cluster.operations.records import Remove, Replace
from dns_node.dns.zone.record_line import TTL_S_MAX
from dns_node.service.requests.mass_removal import Record, count_lost
from dns_node.wire.names import ParseError, name_text, spell_name
from dns_node.wire.rdata import parse_type, rdata_text, spell_rdata, type_text
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import CNAME, DNAME, MX, NS, PTR
from dns_node.wire.rrtypes import TYPES as ALL_TYPES
from dns_node.wire.spelling import fold_rdata

TYPES: Final = frozenset(code for code, known in ALL_TYPES.items() if known.in_external_dns)
"""The record types that ExternalDNS supports."""
_WITHOUT_DOT: Final = frozenset((CNAME, DNAME, MX, NS, PTR))
_OWNER_ID: Final = re.compile(r'external-dns/owner=([^,"]*)')


class EndpointJson(msgspec.Struct, omit_defaults=True, rename="camel"):
    """One RRset in the format of ExternalDNS. Its other fields are ignored."""

    dns_name: str = ""
    targets: list[str] | None = None
    record_type: str = ""
    record_ttl: int = msgspec.field(default=0, name="recordTTL")
    labels: dict[str, str] | None = None


class ChangesJson(msgspec.Struct, rename="camel"):
    """The changes that ExternalDNS requests."""

    create: list[EndpointJson] | None = None
    update_old: list[EndpointJson] | None = None
    update_new: list[EndpointJson] | None = None
    delete: list[EndpointJson] | None = None
    # Older releases write the names with a capital letter.
    older_create: list[EndpointJson] | None = msgspec.field(default=None, name="Create")
    older_update_old: list[EndpointJson] | None = msgspec.field(default=None, name="UpdateOld")
    older_update_new: list[EndpointJson] | None = msgspec.field(default=None, name="UpdateNew")
    older_delete: list[EndpointJson] | None = msgspec.field(default=None, name="Delete")

    def __post_init__(self) -> None:
        self.create = self.create or self.older_create
        self.update_old = self.update_old or self.older_update_old
        self.update_new = self.update_new or self.older_update_new
        self.delete = self.delete or self.older_delete


class NameChange(msgspec.Struct, frozen=True):
    """The *operations* for one owner name, which are applied all or nothing. *is_removal* says
    whether they remove records without replacing them."""

    owner: WireName
    operations: tuple[Replace | Remove, ...]
    is_removal: bool


class DomainFilter(msgspec.Struct, omit_defaults=True):
    """The domains in which ExternalDNS may publish names; an empty list means all domains."""

    include: list[str] = []


def describe_rrset(owner: WireName, rrset: RRset) -> EndpointJson:
    """Convert an RRset to an endpoint. The name is in lower case, as ExternalDNS expects."""
    targets = [compose_target(rrset.rrtype, rdata) for rdata in rrset.written_rdatas]
    name = name_text(owner).removesuffix(".")
    return EndpointJson(name, targets, type_text(rrset.rrtype), rrset.ttl_s, {})


def compose_target(rrtype: int, rdata: bytes) -> str:
    """Return *rdata* as ExternalDNS writes it."""
    text = rdata_text(rrtype, rdata)
    is_dotted = rrtype in _WITHOUT_DOT and not text.endswith(" .")
    return text.removesuffix(".") if is_dotted else text


def parse_endpoint(endpoint: EndpointJson) -> tuple[bytes, int, tuple[bytes, ...]]:
    """Return the owner, type and rdatas of an endpoint, preserving letter case. Raises ParseError
    if it is malformed."""
    owner, rrtype = spell_name(endpoint.dns_name), parse_type(endpoint.record_type)
    return owner, rrtype, tuple(spell_rdata(rrtype, text) for text in endpoint.targets or ())


def adjust(endpoint: EndpointJson) -> EndpointJson:
    """Normalize *endpoint* to the form in which it will be read back, so that ExternalDNS does not
    keep updating it. A malformed endpoint is returned unchanged, and refused when it is written."""
    try:
        _, rrtype, rdatas = parse_endpoint(endpoint)
    except ParseError:
        return endpoint
    distinct = {fold_rdata(rrtype, rdata): rdata for rdata in rdatas}
    targets = [compose_target(rrtype, rdata) for rdata in distinct.values()]
    return msgspec.structs.replace(endpoint, targets=targets)


def read_changes(changes: ChangesJson) -> tuple[list[NameChange], list[str]]:
    """Return the operations grouped by owner name, and an error message for each name that was
    skipped because of a malformed endpoint."""
    names: dict[str, dict[str, list[EndpointJson]]] = {}
    for field in ("create", "update_old", "update_new", "delete"):
        for endpoint in getattr(changes, field) or ():
            name = endpoint.dns_name.lower().removesuffix(".")
            names.setdefault(name, {}).setdefault(field, []).append(endpoint)
    found, faults = [], []
    for lists in names.values():
        try:
            if operations := tuple(operations_for(part := ChangesJson(**lists))):
                old = _records(part.delete, part.update_old)
                lost = count_lost(old, _records(part.create, part.update_new))
                found.append(NameChange(operations[0].owner, operations, lost > 0))
        except ParseError as error:
            faults.append(str(error))
    return found, faults


def _records(*lists: Iterable[EndpointJson] | None) -> Iterator[Record]:
    for endpoints in lists:
        for (owner, rrtype, rdatas), _ in _parsed(endpoints):
            yield from ((owner.lower(), rrtype, rdata) for rdata in rdatas)


def find_owner_id(changes: ChangesJson) -> str:
    """Return the ``--txt-owner-id`` of the instance that has sent *changes*; '' if it has none."""
    lists = changes.create, changes.update_new, changes.delete
    targets = (text for some in lists for each in some or () for text in each.targets or ())
    return next((found[1] for found in map(_OWNER_ID.search, targets) if found), "")


def operations_for(changes: ChangesJson) -> Iterator[Replace | Remove]:
    """Yield the store operations for *changes*. Raises ParseError for a malformed endpoint.

    A deletion removes only the records that ExternalDNS lists, not the whole RRset.
    """
    written = [*_parsed(changes.create), *_parsed(changes.update_new)]
    kept = {(owner.lower(), rrtype) for (owner, rrtype, _), _ in written}
    for (owner, rrtype, rdatas), _ in [*_parsed(changes.delete), *_parsed(changes.update_old)]:
        if (owner.lower(), rrtype) not in kept:
            yield Remove(owner.lower(), rrtype, tuple(fold_rdata(rrtype, each) for each in rdatas))
    for (owner, rrtype, rdatas), endpoint in written:
        ttl_s = endpoint.record_ttl
        if not 0 <= ttl_s <= TTL_S_MAX:
            raise ParseError(f"{endpoint.dns_name}: the TTL {ttl_s} is not from 0 to {TTL_S_MAX}")
        yield Replace.of(owner, rrtype, ttl_s or None, rdatas)


def _parsed(
    endpoints: Iterable[EndpointJson] | None,
) -> Iterator[tuple[tuple[bytes, int, tuple[bytes, ...]], EndpointJson]]:
    for endpoint in endpoints or ():
        try:
            yield parse_endpoint(endpoint), endpoint
        except ParseError as error:
            where = f"{endpoint.dns_name[:300]} {endpoint.record_type[:40]}"
            raise ParseError(f"{where}: {error}") from None
