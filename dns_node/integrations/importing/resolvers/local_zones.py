"""Arranges a resolver's local names in zones, so that they hide as little else as possible.

A local domain becomes one zone. Any other name becomes a zone of its own, as with ``name-only``.
Where that would hide a whole public domain, or put a CNAME at an apex, the name becomes a rule with
local data in a policy zone, which matches nothing but this name.
"""

from collections.abc import Iterator, Mapping, Set
from functools import cache
from typing import Final

from publicsuffixlist import PublicSuffixList

from dns_node.integrations.importing.resolvers.other_resolver import (
    WILDCARD,
    OtherResolver,
    Records,
    Rules,
    reverse_suffixes,
)
from dns_node.resolver.policy.name_lists import compose_list
from dns_node.resolver.policy.rpz_rules import (
    Action,
    ActionKind,
    SkippedRules,
    Trigger,
    compose_rules,
)
from dns_node.wire.names import ROOT, ancestors, labels, name_text, parent, parse_name
from dns_node.wire.rdata import rdata_text, type_text
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import CNAME

ALIASES_MAX: Final = 10
_START: Final = "@ 60 SOA localhost. nobody.invalid. 1 3600 1200 604800 60\n@ 60 NS localhost.\n"
_PRIVATE_REVERSE: Final = frozenset(
    suffix
    for network in ("10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10")
    for suffix in reverse_suffixes(network)
)
_WHERE: Final = "Local names"


def compose_local_zones(found: OtherResolver, taken: Set[WireName]) -> dict[WireName, str]:
    """Return the zone file for each zone with local names of *found*. Names and domains that can't
    be in a zone are added to its common rules. The zones in *taken* came from other imports, and
    are avoided where possible."""
    records = _without_conflicts(found)
    domains = _local_domains(found, records)
    zones: dict[WireName, dict[WireName, Records]] = {apex: {} for apex in domains - taken}
    for name in sorted(records, key=len):
        apex = _find_apex(found, zones, name)
        if apex is None:
            apex = _choose_apex(found, records, name, taken)
        data = _follow(records, name) if name == apex else records[name]
        if apex is None or (name == apex and CNAME in data):
            _add_rule(found, name, _follow(records, name))
        else:
            zones.setdefault(apex, {})[name] = data
    for apex in zones.keys() - domains:
        if _is_public(apex) and WILDCARD + apex not in records:
            what = "a local name in a public domain also hides the public names below that name."
            found.leave(name_text(apex), what, "If you need one of them, add a route for it.")
    for key in found.common_rules.actions:
        is_block = found.common_rules.actions[key].kind is ActionKind.NXDOMAIN
        apex = _find_apex(found, zones, key[1:]) if is_block and key[0] == Trigger.QNAME else None
        if apex is not None and WILDCARD + apex in records:
            found.leave(
                _WHERE, f"names below the local wildcard *.{name_text(apex)} are never blocked."
            )
    return {
        apex: _START + "".join(_lines(_with_wildcards(apex, zones[apex]))) for apex in sorted(zones)
    }


def _without_conflicts(found: OtherResolver) -> dict[WireName, Records]:
    """Return the records of *found*, with at most one CNAME a name, and none beside other data."""
    records = {}
    for name, node in found.records.items():
        if CNAME in node and (len(node) > 1 or len(node[CNAME]) > 1):
            found.leave(_WHERE, f"a CNAME of {name_text(name)} is left out: it must stand alone.")
            others = {rrtype: rdatas for rrtype, rdatas in node.items() if rrtype != CNAME}
            node = others or {CNAME: dict([next(iter(node[CNAME].items()))])}
        records[name] = node
    return records


def _local_domains(found: OtherResolver, records: Mapping[WireName, Records]) -> set[WireName]:
    """Return the local domains that become zones, and block the others: most of these come from
    block lists. The routes in a blocked domain are exempt."""
    used = {each for name in records for each in ancestors(name)}
    domains, rules = set(), found.common_rules
    for name in sorted(found.local_domains - found.routes.keys()):
        is_private = len(labels(name)) == 1 and not _is_public(name)
        if name != ROOT and (name in used or is_private):
            domains.add(name)
        else:
            rules.block(name, has_below=True)
    for suffix in found.routes:
        wildcards = (bytes((Trigger.QNAME,)) + WILDCARD + each for each in ancestors(suffix))
        if suffix != ROOT and any(key in rules.actions for key in list(wildcards)[1:]):
            rules.allow(suffix, has_below=True)
    return domains


def _find_apex(
    found: OtherResolver, zones: Mapping[WireName, object], name: WireName
) -> WireName | None:
    """Return the apex of the zone among *zones* that answers for *name*, unless a route does."""
    closest = next(
        (each for each in ancestors(name) if each in zones or each in found.routes), None
    )
    return closest if closest in zones else None


def _choose_apex(
    found: OtherResolver, records: Mapping[WireName, Records], name: WireName, taken: Set[WireName]
) -> WireName | None:
    """Return the apex of a new zone for *name*, or None if any zone would hide too much."""
    above = set(ancestors(name))
    if above & _PRIVATE_REVERSE and len(labels(name)) == 6 and above.isdisjoint(found.routes):
        # Nobody else is asked for the names of these addresses.
        return name if parent(name) in taken else parent(name)
    apex = name.removeprefix(WILDCARD)
    if apex == ROOT or apex in found.routes:
        return None
    is_whole = apex in records and WILDCARD + apex in records
    is_domain = _is_public(apex) and _suffixes().privatesuffix(_text(parent(apex))) is None
    has_alias = apex in records and CNAME in _follow(records, apex)
    return None if has_alias or (is_domain and not is_whole) else apex


def _is_public(name: WireName) -> bool:
    """Return whether *name* is below a top-level domain of the Internet, other than arpa."""
    top = labels(name)[-1].decode("latin-1")
    return top == "example" or (top != "arpa" and _suffixes().publicsuffix(top, False) is not None)


def _text(name: WireName) -> str:
    return name_text(name).removesuffix(".")


@cache
def _suffixes() -> PublicSuffixList:
    return PublicSuffixList()


def _follow(records: Mapping[WireName, Records], name: WireName) -> Records:
    """Return the records of *name*; for an alias of a local name, those of its target."""
    node = records[name]
    for _ in range(ALIASES_MAX):
        target = next(iter(node.get(CNAME, ())), None)
        if target is None:
            break
        owners = (target, *(WILDCARD + each for each in list(ancestors(target))[1:]))
        node = next((records[each] for each in owners if each in records), node)
    return node


def _add_rule(found: OtherResolver, name: WireName, node: Records) -> None:
    rrsets = tuple(RRset(kind, min(data.values()), tuple(data)) for kind, data in node.items())
    action = Action(ActionKind.DATA, min(rrset.ttl_s for rrset in rrsets), rrsets)
    found.common_rules.actions[bytes((Trigger.QNAME,)) + name] = action
    what = (
        f"{_text(name)} becomes a rule in {found.name}-common.rpz, which has no effect while "
        "blocking is paused or the name is allowed. Its other record types are not resolved."
    )
    found.leave(_WHERE, what)


def _with_wildcards(apex: WireName, nodes: Mapping[WireName, Records]) -> dict[WireName, Records]:
    """Return *nodes* with each wildcard repeated at and below the names that would hide it in a
    zone (RFC 4592 section 2.2). In a resolver's configuration, they don't."""
    result = dict(nodes)
    between = {each for name in nodes for each in ancestors(name) if len(each) > len(apex)}
    for name in sorted(between, key=len):
        wildcard = result.get(WILDCARD + parent(name))
        if wildcard and not name.startswith(WILDCARD) and len(name) < 254:
            result.setdefault(name, wildcard)
            result.setdefault(WILDCARD + name, wildcard)
    return result


def _lines(nodes: Mapping[WireName, Records]) -> Iterator[str]:
    for name, node in nodes.items():
        for rrtype, rdatas in node.items():
            start = f"{name_text(name)} {min(rdatas.values())} {type_text(rrtype)}"
            yield from (f"{start} {rdata_text(rrtype, rdata)}\n" for rdata in rdatas)


class _ReportedRules(SkippedRules):
    """Reports every skipped rule, since the user wrote each of them."""

    def __init__(self, found: OtherResolver):
        super().__init__()
        self._found = found

    def add(self, rule: str, why: str) -> None:
        self._found.leave("Rules", f"{rule} has no effect: {why}.")


def compose_policy_zone(found: OtherResolver, name: str, rules: Rules) -> str:
    """Return the file of the policy zone *name* with *rules*, or '' if none has an effect."""
    apex, text = parse_name(name), "\n".join(rules.lines)
    listed = "".join(compose_list(apex, [text], _ReportedRules(found))) if text else ""
    owners = {line.partition(" ")[0] for line in listed.splitlines()}
    own = compose_rules(apex, rules.actions.items())
    lines = "".join(each for each in own if each.partition(" ")[0] not in owners) + listed
    return lines and _START + lines
