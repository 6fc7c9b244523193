"""Response policy zones: finds the rules of one zone that match a question, a name or an
address."""

from collections.abc import Iterable, Iterator
from typing import Final

import msgspec

from dns_node.resolver.policy.decision import PolicyRequest, ZoneServers
from dns_node.resolver.policy.filters import Filter, Query, choose_rule
from dns_node.resolver.policy.rpz_rules import Action, ActionKind, RuleKey, Trigger, address_key
from dns_node.resolver.policy.rpz_table import FILTERS, Table
from dns_node.wire.edns_codes import FORGED_ANSWER
from dns_node.wire.names import ROOT, ancestors, canonical_key
from dns_node.wire.netblock import address_octets
from dns_node.wire.rrset import RRset, WireName

TTL_MAX_S: Final = 300
"""The longest TTL of a rewritten answer, unless configured otherwise."""


class BlockedAnswer(msgspec.Struct, frozen=True, array_like=True):
    """The answer for a blocked name: the one of *rrsets* that has the query's type, or else an
    empty answer with *rcode*."""

    rcode: int
    rrsets: tuple[RRset, ...] = ()


class PolicyZone:
    """One policy zone.

    *override* replaces the actions of its rules (None: as given); with *is_applied* false, matches
    are only counted.  *table* is None until the zone is loaded, and may be replaced at any time.
    *blocked_answer*, if set, is given in place of NXDOMAIN.
    """

    def __init__(
        self,
        apex: WireName,
        table: Table | None = None,
        *,
        override: Action | None = None,
        is_applied: bool = True,
        ttl_max_s: int = TTL_MAX_S,
    ):
        self.apex, self.table, self.override = apex, table, override
        self.is_applied, self.ttl_max_s = is_applied, ttl_max_s
        self.blocked_answer: BlockedAnswer | None = None
        self.is_question_only = False
        """Whether the rules for names ignore the targets of aliases."""
        self.keeps_higher_layers = False
        """Whether an exception leaves the zones of higher layers in force."""
        self.data_error = FORGED_ANSWER
        """The extended error of answers with a rule's own data. It decides whether they count as
        blocked."""

    def may_need_answer(self) -> bool:
        """Return whether the zone has response IP, NSDNAME or NSIP rules, which can only be matched
        after resolution."""
        table = self.table
        return table is not None and (table.has_addresses or table.has_servers)


class Hit(msgspec.Struct, frozen=True, gc=False):
    """A rule that matched the name at *position* in the alias chain."""

    zone: PolicyZone
    key: RuleKey
    action: Action
    position: int = 0


def make_hit(zone: PolicyZone, key: RuleKey, action: Action, position: int) -> Hit:
    """Return a `Hit` for the rule *key* of *zone*. If the zone has an override action, that
    replaces the rule's own *action*."""
    return Hit(zone, key, zone.override or action, position)


def matches_of_question(
    zone: PolicyZone, request: PolicyRequest, position: int, name: WireName
) -> Iterator[Hit]:
    """Yield the matching client IP rule, then the matching rule for *name*, where they exist."""
    table = zone.table
    if table is None:
        return
    if table.has_clients and position == 0 and request.client is not None:
        address = address_octets(request.client.real_address)
        if by_client := find_address(table, Trigger.CLIENT_IP, (address,)):
            yield make_hit(zone, *by_client, position)
    if zone.is_question_only and (position or request.is_alias):
        return
    if by_name := _find_question(table, request, position, name):
        yield make_hit(zone, *by_name, position)


def _find_question(
    table: Table, request: PolicyRequest, position: int, name: WireName
) -> tuple[RuleKey, Action] | None:
    """Return the rule for the query name *name*. PASSTHRU pattern rules come first, then QNAME
    rules, then the other pattern rules. Filters compete with that rule by their rank."""
    found = find_name(table, Trigger.QNAME, name) if table.has_names else None
    keys = table.find_patterns(name) if table.has_patterns else []
    for key in keys:
        action = table.find(key) if key[0] == Trigger.PATTERN else None
        if action is not None and (found is None or action.kind is ActionKind.PASSTHRU):
            found = key, action
    if table.has_filters and (filters := _find_filters(table, name, keys)):
        query = Query(name, request.question.qtype, position > 0, request.client)
        return choose_rule(filters, query, found)
    return found


def _find_filters(table: Table, name: WireName, pattern_keys: list[RuleKey]) -> list[Filter]:
    """Return the filters for *name*, whatever their conditions: the closest first."""
    first = FILTERS + bytes((Trigger.QNAME,))
    keys = [first + name, *(first + b"\1*" + above for above in ancestors(name)[1:])]
    keys += [key for key in pattern_keys if key[0] == Trigger.FILTER]
    return [each for key in keys for each in table.find_filters(key)]


def has_client_filter(table: Table, name: WireName) -> bool:
    """Return whether a filter for *name* applies to some clients only."""
    keys = table.find_patterns(name) if table.has_patterns else []
    return any(each.is_personal for each in _find_filters(table, name, keys))


def matches_of_servers(
    zone: PolicyZone, servers: tuple[ZoneServers, ...], position: int
) -> list[Hit]:
    """Return the NSDNAME rule and then the NSIP rule that match *servers*, where they exist."""
    table, hits = zone.table, []
    if table is None:
        return []
    if table.has_servers:
        names = {name for each in servers for name in each.names}
        by_name = [
            (_closeness(found[0]), canonical_key(name), found)
            for name in names
            if (found := find_name(table, Trigger.NSDNAME, name))
        ]
        if by_name:
            hits.append(make_hit(zone, *min(by_name)[2], position))
    addresses = {address for each in servers for address in each.addresses}
    if by_address := find_address(table, Trigger.NSIP, addresses):
        hits.append(make_hit(zone, *by_address, position))
    return hits


def _closeness(key: RuleKey) -> tuple[int, bool]:
    """Return a sort key that puts the most specific name rule first: more labels first, then exact
    names before wildcards."""
    name = key[1:]
    return -len(canonical_key(name)), name[:2] == b"\x01*"


def find_name(table: Table, trigger: Trigger, name: WireName) -> tuple[RuleKey, Action] | None:
    """Return the rule that matches *name* exactly, or else the closest wildcard rule above it, or
    None."""
    first = bytes((trigger,))
    key = first + name
    action = table.find(key)
    if action is not None:
        return key, action
    if name == ROOT:
        return None
    first += b"\x01*"
    for above in ancestors(name[name[0] + 1 :]):
        key = first + above
        action = table.find(key)
        if action is not None:
            return key, action
    return None


def find_address(
    table: Table, trigger: Trigger, addresses: Iterable[bytes]
) -> tuple[RuleKey, Action] | None:
    """Return the rule with the longest prefix that matches any of *addresses*, or None. On a tie,
    the smallest address wins."""
    best: tuple[int, bytes, RuleKey, Action] | None = None
    for address in addresses:
        bits, number = 8 * len(address), int.from_bytes(address, "big")
        for length in table.lengths(trigger, address):
            shift = bits - length
            network = (number >> shift << shift).to_bytes(len(address), "big")
            key = address_key(trigger, length, network)
            action = table.find(key)
            if action is None:
                continue
            # Prefixes of IPv4 addresses count as those of the mapped IPv6 addresses.
            precedence = (bits - 128 - length, address.rjust(16, b"\0"))
            if best is None or precedence < best[:2]:
                best = (*precedence, key, action)
            break
    return None if best is None else best[2:]
