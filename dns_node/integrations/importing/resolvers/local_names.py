"""Converts a resolver's local records and domains into the setting `local_names`. No I/O."""

from collections.abc import Container, Iterator, Mapping
from functools import cache
from ipaddress import ip_address
from typing import Any, Final

from publicsuffixlist import PublicSuffixList

from dns_node.config.local_names import ABSENT, DEFAULT_TTL_S, PASS
from dns_node.config.recursion import TTL_S_MAX
from dns_node.features.local_names.alias_check import check_alias
from dns_node.integrations.importing.model.differences import Gap
from dns_node.integrations.importing.resolvers.hosts import LOOPBACK_NAMES_MAX
from dns_node.integrations.importing.resolvers.other_resolver import (
    WILDCARD,
    OtherResolver,
    Records,
)
from dns_node.resolver.policy.list_rules import BLOCK, EXEMPT, keys_for
from dns_node.resolver.policy.rpz_rules import Action, ActionKind, Trigger
from dns_node.wire.names import ROOT, ancestors, labels, name_text, parent, parse_name
from dns_node.wire.rdata import rdata_text, type_text
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import AAAA, CNAME, PTR, A

_BUILT_IN: Final = frozenset(
    map(parse_name, ("localhost", "127.in-addr.arpa", ip_address("::1").reverse_pointer))
)
"""Domains that are never forwarded anyway, and whose built-in records must stay."""
_PFBLOCKER_ADDRESS: Final = ip_address("10.10.10.1")
_WHERE: Final = "Local names"

Entry = dict[str, Any]


def compose_entry(name: WireName, kind: str, value: str = "") -> Entry:
    """Return an entry of the setting."""
    entry = {"name": name_text(name).removesuffix("."), "type": kind}
    return entry | {"value": value} if value else entry


def compose_local_names(found: OtherResolver) -> list[Entry]:
    """Return the local names of *found*. Its empty public domains become common rules."""
    records = _without_conflicts(found)
    if everything := records.pop(WILDCARD + ROOT, None):
        _redirect_all(found, everything)
    _block_sinkholed(found, records)
    used = {each for name in records for each in ancestors(name)}
    kinds: dict[WireName, str] = {}
    for domain in _local_domains(found, used):
        kinds[WILDCARD + domain] = ABSENT
        if domain not in used or parent(domain) != ROOT:
            kinds[domain] = ABSENT
        if _is_leaky(domain, records):
            what = "record types that this name or its wildcard lacks are asked upstream."
            found.leave(name_text(domain), what, "To keep all questions local, make it a zone.")
    kinds = dict.fromkeys(_exceptions(found, records, kinds), PASS) | kinds
    others = (compose_entry(name, kind) for name, kind in kinds.items() if name not in records)
    return [*_record_entries(records), *others]


def compose_view_names(view: str, records: Mapping[WireName, Records]) -> list[Entry]:
    """Return the local names of *view*. A name without *records* becomes an exception."""
    exceptions = (compose_entry(name, PASS) for name, node in records.items() if not node)
    return [entry | {"view": view} for entry in (*_record_entries(records), *exceptions)]


def check_aliases(found: OtherResolver, entries: list[Entry]) -> None:
    """Report the aliases among *entries* of which LOCAL add would warn."""
    names = {f"{entry['name']}." for entry in entries}
    for entry in entries:
        if entry["type"] == "CNAME":
            for warning in check_alias(entry["name"], entry["value"], names):
                found.leave(_WHERE, f"{warning.text}.")


def _redirect_all(found: OtherResolver, node: Records) -> None:
    """Add a rule that answers all names with *node*. That blocks the Internet, as a portal does."""
    found.common_rules.actions[bytes((Trigger.QNAME,)) + WILDCARD + ROOT] = _answer_with(node)
    found.leave(_WHERE, "the address for all names becomes a blocking rule, which a pause lifts.")


def _answer_with(node: Records) -> Action:
    rrsets = tuple(RRset(kind, min(data.values()), tuple(data)) for kind, data in node.items())
    return Action(ActionKind.DATA, min(rrset.ttl_s for rrset in rrsets), rrsets)


def _block_sinkholed(found: OtherResolver, records: dict[WireName, Records]) -> None:
    """Replace the *records* that are really a block list with rules: those that give one address
    to many unrelated public domains. The rules keep the address, unless it is a known sinkhole."""
    owners: dict[bytes, list[WireName]] = {}
    for name, node in records.items():
        if node.keys() <= {A, AAAA} and is_public(name):
            for rdata in (*node.get(A, ()), *node.get(AAAA, ())):
                owners.setdefault(rdata, []).append(name)
    for rdata, names in owners.items():
        if len({_suffixes().privatesuffix(name_text(n)) for n in names}) <= LOOPBACK_NAMES_MAX:
            continue
        address = ip_address(rdata)
        is_sinkhole = address.is_loopback or address.is_unspecified or address == _PFBLOCKER_ADDRESS
        records.pop(parse_name(address.reverse_pointer), None)
        for name in filter(records.__contains__, names):
            node = records.pop(name)
            action = BLOCK if is_sinkhole else _answer_with(node)
            found.common_rules.actions.setdefault(bytes((Trigger.QNAME,)) + name, action)


def _exceptions(
    found: OtherResolver, records: Mapping[WireName, Records], absent: Container[WireName]
) -> Iterator[WireName]:
    """Yield the names to which the wildcards of wider domains, among *records* and the *absent*
    names, must not apply. On the old server, a route or a blocked name goes before them."""
    for suffix, route in found.routes.items():
        # A route with servers lifts an NXDOMAIN entry by itself.
        is_closed = not route["servers"] and _is_covered(suffix, absent)
        if is_closed or _is_covered(suffix, records):
            yield from (suffix, WILDCARD + suffix)
            if suffix in records or WILDCARD + suffix in records:
                what = "the name has local records, so a wider wildcard goes before its route."
                found.leave(name_text(suffix), what)
    for key, action in found.common_rules.actions.items():
        if key[0] != Trigger.QNAME:
            continue
        if key[1:] in records and action == BLOCK:
            found.leave(
                name_text(key[1:]),
                "the name is blocked, but its local records go first.",
                gap=Gap.BLOCKS_LESS,
            )
        elif _is_covered(key[1:], records):
            yield key[1:]
    yield from (name for name in found.exempt if _is_covered(name, records))


def _is_leaky(domain: WireName, records: Mapping[WireName, Records]) -> bool:
    """Return whether records displace an NXDOMAIN entry that the local *domain* needs."""
    nodes = [records[name] for name in (domain, WILDCARD + domain) if name in records]
    return any(is_public(domain) or node.keys().isdisjoint((A, AAAA, CNAME)) for node in nodes)


def _is_covered(name: WireName, owners: Container[WireName]) -> bool:
    return any(WILDCARD + each in owners for each in list(ancestors(name))[1:])


def _record_entries(records: Mapping[WireName, Records]) -> Iterator[Entry]:
    """Yield an entry for each record, except for the PTR records that the node derives itself."""
    derived = {
        (name, rdata): reverse
        for name, node in records.items()
        for rdata in (*node.get(A, ()), *node.get(AAAA, ()))
        for reverse in [parse_name(ip_address(rdata).reverse_pointer)]
        if list(records.get(reverse, {}).get(PTR, ())) == [name]
    }
    implied = {(reverse, PTR) for reverse in derived.values()}
    for name, node in records.items():
        for rrtype, rdatas in node.items():
            for rdata in rdatas if (name, rrtype) not in implied else ():
                entry = compose_entry(name, type_text(rrtype), rdata_text(rrtype, rdata))
                if (ttl_s := min(*rdatas.values(), TTL_S_MAX)) != DEFAULT_TTL_S:
                    entry["ttl_s"] = ttl_s
                is_host = rrtype in (A, AAAA) and not name.startswith(WILDCARD)
                if is_host and (name, rdata) not in derived:
                    entry["reverse"] = False
                yield entry


def _without_conflicts(found: OtherResolver) -> dict[WireName, Records]:
    """Return the records of *found*, with at most one CNAME a name, and none beside other data."""
    records = {}
    for name, node in found.records.items():
        if CNAME in node and (len(node) > 1 or len(node[CNAME]) > 1):
            what = f"a CNAME of {name_text(name)} is left out: it must stand alone."
            found.leave(_WHERE, what, is_loss=True)
            others = {rrtype: rdatas for rrtype, rdatas in node.items() if rrtype != CNAME}
            node = others or {CNAME: dict([next(iter(node[CNAME].items()))])}
        records[name] = node
    return records


def _local_domains(found: OtherResolver, used: Container[WireName]) -> list[WireName]:
    """Return the local domains that are private or *used* by local names, and block the others:
    most of these come from block lists. The routes in a blocked domain are exempt."""
    domains, rules = [], found.common_rules
    for name in sorted(found.local_domains - found.routes.keys() - _BUILT_IN):
        if name != ROOT and (name in used or not is_public(name)):
            domains.append(name)
        else:
            rules.block(name, has_below=True)
    for suffix in found.routes:
        wildcards = (bytes((Trigger.QNAME,)) + WILDCARD + each for each in ancestors(suffix))
        if suffix != ROOT and any(key in rules.actions for key in list(wildcards)[1:]):
            for key in keys_for(suffix, has_below=True):
                rules.actions.setdefault(key, EXEMPT)
    return domains


def is_public(name: WireName) -> bool:
    """Return whether *name* is below a top-level domain of the Internet, except arpa and onion."""
    top = labels(name)[-1].decode("latin-1")
    is_listed = _suffixes().publicsuffix(top, False) is not None
    return top == "example" or (is_listed and top not in ("arpa", "onion"))


@cache
def _suffixes() -> PublicSuffixList:
    return PublicSuffixList()
