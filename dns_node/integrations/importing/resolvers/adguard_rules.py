"""Converts those custom rules of AdGuard Home that would mean less in a policy zone. No I/O.

Rewrites outlast a pause there, so they become local names. Exceptions lift blocked services there,
so they become allowed names. All other rules stay in the policy zone.
"""

import re
from collections.abc import Collection, Iterable, Iterator
from contextlib import suppress
from dataclasses import replace
from ipaddress import ip_network
from typing import Final

from msgspec import structs

from dns_node.integrations.importing.model.clients import Addresses
from dns_node.integrations.importing.model.differences import Gap
from dns_node.integrations.importing.resolvers.other_resolver import (
    TTL_S,
    WILDCARD,
    ClientGroup,
    Filters,
    OtherResolver,
    Records,
    find_group,
    is_address,
    matching_owners,
)
from dns_node.resolver.policy.ad_filters import read_filter
from dns_node.resolver.policy.filters import (
    Choice,
    FilterLine,
    Query,
    choose_rule,
    parse_network,
)
from dns_node.resolver.policy.list_rules import EXEMPT, LeftOut
from dns_node.resolver.policy.rpz_rules import RuleKey, Trigger
from dns_node.resolver.policy.wide_rules import is_top_level_domain
from dns_node.wire.names import ROOT, name_text, parse_name
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import CNAME, A

_WHERE: Final = "Rules"
_DOMAIN_RULE: Final = re.compile(r"(@@)?\|\|([\w.-]+)\^")
_OPEN_REWRITE: Final = re.compile(r"^((?:@@)?\|\|?[\w.-]*\w)(?=\$.*dnsrewrite)")
"""The start of a rewrite whose name lacks the closing ``^``. It is meant as a whole name."""
_SHORT_ALIAS: Final = re.compile(
    r"(\|\|?)([\w.-]+)\^?\|?\$dnsrewrite=(?:NOERROR;CNAME;)?([\w-]*[a-z][\w-]*)"
)
"""A rewrite to a name without a dot, which the parser of lists refuses."""
_WORD_START: Final = re.compile(
    r"^((?:@@)?(?:\|\|?|(?:\|\|)?\*?\.)[a-zA-Z]+)(?=$|\$(?!.*dnsrewrite))"
)
"""The start of a label, as in ``||youtube`` or ``*.youtube``. The parser of lists would take it
for a top-level domain."""
_TOO_SHORT: Final = re.compile(
    r"(@@)?(?![!#]|\w{0,2}$)[^$]{0,2}(?:\$(?!.*(?:client|ctag|denyallow|dnstype)=).*)?"
)
"""A rule that AdGuard Home ignores, because it has a very short pattern and no condition."""
_SINKS: Final = ("0.0.0.0", "::", "127.0.0.1", "::1")


def convert_rules(found: OtherResolver, filters: Filters) -> None:
    """Move rules from the lines of *filters* to their places in *found*, which already has its
    clients, services and table of rewrites. Report the rules that mean less here."""
    lines = (line for line in filters.rules.lines if _check_length(found, line))
    filters.rules.lines = [_WORD_START.sub(r"\1*", line) for line in lines]
    _Converter(found, filters).convert()


def _check_length(found: OtherResolver, line: str) -> bool:
    """Report *line* if AdGuard Home ignores it as too short, and return whether to keep it. Only
    ``*`` is a clear wish to block everything; the others may be stray characters."""
    if not _TOO_SHORT.fullmatch(line):
        return True
    is_kept = line.partition("$")[0] == "*"
    effect = "Here it applies to ALL names." if is_kept else "It is left out."
    found.leave(_WHERE, f"AdGuard Home ignores the rule {line} as too short.", effect)
    return is_kept


class _Converter:
    def __init__(self, found: OtherResolver, filters: Filters):
        self._found = found
        self._filters = filters
        self._rules = dict(_parse(filters.rules.lines))
        self._moved: set[str] = set()
        self._cancelled = {each.identity for each in self._rules.values() if each.is_badfilter}
        self._by_owner: dict[WireName, list[str]] = {}
        for line, rule in self._rules.items():
            for owner in _owners(rule.keys):
                self._by_owner.setdefault(owner, []).append(line)

    def convert(self) -> None:
        found = self._found
        rewrites = dict(self._list_rewrites())
        exceptions = dict(self._list_exceptions())
        for rule in (*rewrites.values(), *exceptions.values()):
            if rule.filter.action.rrsets or rule.filter.action == EXEMPT:
                self._add_groups(rule.filter.clients)
        self._convert_rewrites(rewrites)
        for line, rule in exceptions.items():
            self._convert_exception(line, rule)
        rewritten = set(found.records)
        lines = [line for line in self._filters.rules.lines if line not in self._moved]
        self._filters.rules.lines = []
        for line in lines:
            with found.reading(_WHERE, f"the rule {line[:200]}", gap=Gap.BLOCKS_LESS):
                self._convert_other(line, rewritten)

    def _matching(self, owner: WireName) -> list[str]:
        """Return the lines that name *owner* or a domain above it, the closest first."""
        return [line for each in matching_owners(owner) for line in self._by_owner.get(each, ())]

    def _add_groups(self, clients: Choice) -> None:
        """Give each address and network in *clients* a group, which can then become a view."""
        groups = self._found.groups
        for network in filter(None, map(parse_network, (*clients.included, *clients.excluded))):
            if any(ip_network(each) == network for group in groups for each in _places(group)):
                continue
            outer = find_group(groups, str(network)) or ClientGroup("")
            group = replace(outer, name=f"net-{network}", networks=[str(network)], devices=[])
            groups.append(replace(group, records={}, allowed_names=[], is_implied=True))

    def _list_rewrites(self) -> Iterator[tuple[str, FilterLine]]:
        """Yield the ``$dnsrewrite`` rules that decide local names; report those that can't."""
        for line, rule in self._rules.items():
            if rule.filter.rewrite is None or rule.identity in self._cancelled:
                continue
            owners = _owners(rule.keys)
            is_usable = bool(owners) and not rule.filter.views
            if rule.filter.action == EXEMPT:
                if not is_usable:
                    self._found.leave(_WHERE, f"{line} does not apply to local names.")
            elif is_usable and WILDCARD + ROOT not in owners and rule.filter.action.rrsets:
                self._moved.add(line)
            else:
                self._found.leave(line, "this rewrite stays a blocking rule, which a pause lifts.")
                is_usable = is_usable and not rule.filter.action.rrsets
            if is_usable:
                yield line, rule

    def _convert_rewrites(self, rewrites: dict[str, FilterLine]) -> None:
        found = self._found
        owners = list(found.exempt)
        for line, rule in rewrites.items():
            owners += _owners(rule.keys)
            for domain in map(parse_name, rule.filter.spared):
                owners += (domain, WILDCARD + domain)
            if line in self._moved:
                self._check_rewrite(line, rule)
        order = {line: number for number, line in enumerate(rewrites)}
        table = {*found.records, *_owners(found.common_rules.actions)}
        for owner in [each for each in dict.fromkeys(owners) if not self._is_in(table, each)]:
            lines = sorted(order.keys() & self._matching(owner), key=order.__getitem__)
            rules = [rewrites[line] for line in lines]
            common = _records(owner, rules, ClientGroup(""))
            if common:
                found.records[owner] = common
            else:
                found.exempt.append(owner)
            if any(rule.filter.clients for rule in rules):
                for group in found.groups:
                    group.records[owner] = _records(owner, rules, group)
        for group in found.groups:
            group.records = _differences(group.records, found.records)

    def _is_in(self, owners: Collection[WireName], name: WireName) -> bool:
        """Return whether one of *owners* matches *name*, and no exception is closer."""
        for each in matching_owners(name):
            if each in owners:
                return True
            if each in self._found.exempt:
                break
        return False

    def _check_rewrite(self, line: str, rule: FilterLine) -> None:
        if rule.filter.types:
            what = "dnstype is ignored: a local address or alias hides all public addresses."
            self._found.leave(line, what)
        if not self._is_for_whole_groups(rule.filter.clients):
            self._moved.discard(line)
            what = "for some clients, this rewrite stays a blocking rule, which a pause lifts."
            self._found.leave(line, what, "Add a local name to their view.")
        elif rule.filter.clients:
            self._filters.client_lines.append(line)

    def _is_for_whole_groups(self, clients: Choice) -> bool:
        """Return whether *clients* are all known, and no group has only some of them."""
        groups = self._found.groups
        for text in (*clients.included, *clients.excluded):
            if parse_network(text) is None:
                if all(group.client != text for group in groups):
                    return False
            elif any(group.devices and not _places(group) for group in groups):
                return False
        return all(len(_verdicts(clients, group)) == 1 for group in groups)

    def _list_exceptions(self) -> Iterator[tuple[str, FilterLine]]:
        """Yield the exceptions, if there is a service that they may lift."""
        found = self._found
        if not found.services and not any(group.services for group in found.groups):
            return
        if self._filters.allow_lists:
            what = "allow lists don't lift blocked services."
            found.leave("Lists", what, "Use ALLOW add for the names that you need.")
        strong = [
            rule
            for line, rule in self._rules.items()
            if rule.filter.action != EXEMPT
            and not rule.filter.is_standard
            and line not in self._moved
        ]
        for line, rule in self._rules.items():
            is_exception = rule.filter.action == EXEMPT and rule.filter.rewrite is None
            if not is_exception or rule.identity in self._cancelled:
                continue
            if self._is_like_allowed_name(rule, strong):
                yield line, rule
            else:
                self._report_exception(line)

    def _is_like_allowed_name(self, rule: FilterLine, strong: Iterable[FilterLine]) -> bool:
        """Return whether the exception *rule* covers a whole domain, and none of the *strong*
        rules overrides it."""
        own = rule.filter
        owners = _owners(rule.keys)
        if not owners or not owners[-1].startswith(WILDCARD) or WILDCARD + ROOT in owners:
            return False
        if own.types or own.views or own.spared or (own.clients and not own.clients.included):
            return False
        stronger = _owners(self._found.common_rules.actions)
        for other in strong:
            if other.filter.rank > own.rank or other.filter.rewrite is not None:
                stronger += _owners(other.keys) or [WILDCARD + ROOT]
        return not any(
            owner in matching_owners(other) or other in matching_owners(owner)
            for owner in owners
            for other in stronger
        )

    def _convert_exception(self, line: str, rule: FilterLine) -> None:
        found = self._found
        clients = rule.filter.clients
        name = name_text(_owners(rule.keys)[0]).removesuffix(".")
        if not found.check_name(line, name) or not self._is_for_whole_groups(clients):
            self._report_exception(line)
            return
        self._moved.add(line)
        if not clients and found.filters is self._filters:
            found.allowed_names.append(name)
            return
        self._filters.client_lines.append(line)
        for group in found.groups:
            is_filtered = (group.filters or found.filters) is self._filters
            if is_filtered and all(_verdicts(clients, group)):
                group.allowed_names.append(name)

    def _report_exception(self, line: str) -> None:
        what = f"{line} lifts lists, but no blocked service."
        self._found.leave(_WHERE, what, "If it is meant for a service, use ALLOW add.")

    def _convert_other(self, line: str, rewritten: Collection[WireName]) -> None:
        found = self._found
        rules = self._filters.rules
        address, *words = line.partition("#")[0].split() or [""]
        domain = _DOMAIN_RULE.fullmatch(line)
        if domain and not is_address(domain[2]) and not is_top_level_domain(domain[2]):
            found.check_name(line, domain[2])
        if words and is_address(address) and address not in _SINKS:
            for name in map(parse_name, words):
                if self._is_in(rewritten, name):
                    found.leave(_WHERE, f"{line} is overridden by a rewrite of {name_text(name)}")
                elif not self._is_overridden(name):
                    found.add_host([name], address)
        elif alias := _SHORT_ALIAS.fullmatch(line):
            found.add_record(parse_name(alias[2]), CNAME, alias[3])
            if alias[1] == "||":
                found.add_record(parse_name(f"*.{alias[2]}"), CNAME, alias[3])
        else:
            rules.lines.append(line)
            if line in self._rules:
                self._check_modifiers(line, self._rules[line])

    def _is_overridden(self, host: WireName) -> bool:
        """Return whether a rule for all clients matches *host*. Any rule goes before a line in the
        syntax of hosts files."""
        for line in self._matching(host):
            rule = self._rules[line]
            if rule.filter.rewrite is not None or rule.identity in self._cancelled:
                continue
            if not rule.filter.is_conditional:
                self._found.leave(_WHERE, f"{line} overrides the address of {name_text(host)}")
                return True
            self._found.leave(
                _WHERE,
                f"{line} does not apply to the local name {name_text(host)}",
                gap=None if rule.filter.action == EXEMPT else Gap.BLOCKS_LESS,
            )
        return False

    def _check_modifiers(self, line: str, rule: FilterLine) -> None:
        """Report the modifiers of the rule *line* that mean less here."""
        found = self._found
        if rule.is_badfilter:
            what = f"{line} cancels only your own rules, not those of subscribed lists."
            found.leave(_WHERE, what, "Allow the name instead.")
        if rule.filter.views:
            what = f"clients have no tags, so {line} takes a tag for the name of a view."
            found.leave(
                _WHERE,
                what,
                "Put the clients into a view with that name.",
                gap=_gap_without(rule, is_included=bool(rule.filter.views.included)),
            )
        for name in (*rule.filter.clients.included, *rule.filter.clients.excluded):
            gap = _gap_without(rule, is_included=name in rule.filter.clients.included)
            is_device = any(each.name.casefold() == name.casefold() for each in found.devices)
            if any(group.client == name and group.networks for group in found.groups):
                what = f"{line} names the client {name}, whose networks have no name here."
                found.leave(_WHERE, what, "Write the networks in the rule.", gap=gap)
            elif not is_device and parse_network(name) is None:
                what = f"{line} names the client {name}, which is not a device here."
                found.leave(_WHERE, what, "Add it to the setting devices.", gap=gap)


def _gap_without(rule: FilterLine, *, is_included: bool) -> Gap | None:
    """Return the gap if a client that *rule* includes, or else excludes, is not recognized."""
    is_blocking = rule.filter.action != EXEMPT
    return Gap.BLOCKS_LESS if is_blocking == is_included else None


def _parse(lines: Iterable[str]) -> Iterator[tuple[str, FilterLine]]:
    """Yield the *lines* that are valid filter rules. The policy zone reports the invalid ones."""
    for line in lines:
        if not line.startswith(("!", "#")) and not {"|", "^", "$", "@"}.isdisjoint(line):
            with suppress(LeftOut):
                yield line, read_filter(_OPEN_REWRITE.sub(r"\1^", line))


def _owners(keys: Iterable[RuleKey]) -> list[WireName]:
    """Return the names and wildcards among the *keys* of rules."""
    return [key[1:] for key in keys if key[0] == Trigger.QNAME]


def _places(group: ClientGroup) -> list[str]:
    return [*group.networks, *group.device_addresses]


def _verdicts(clients: Choice, group: ClientGroup) -> set[bool]:
    """Return whether a rule for *clients* applies, for each address and network of *group*."""

    def applies_at(place: Addresses) -> bool:
        def matches(text: str) -> bool:
            if network := parse_network(text):
                return bool(place) and place <= Addresses.of(str(network))
            return text == group.client

        return clients.admits(matches)

    return {applies_at(Addresses.of(each)) for each in _places(group)} or {applies_at(Addresses())}


def _records(owner: WireName, rules: Iterable[FilterLine], group: ClientGroup) -> Records:
    """Return the records that the matching *rules* give to the clients of *group* at *owner*."""
    filters = [
        structs.replace(rule.filter, clients=Choice())
        for rule in rules
        if all(_verdicts(rule.filter.clients, group))
    ]
    records: Records = {}
    for rrtype in sorted({rrset.rrtype for each in filters for rrset in each.action.rrsets}):
        query = Query(owner, A if rrtype == CNAME else rrtype, False, None)
        if chosen := choose_rule(filters, query, None):
            for rrset in chosen[1].rrsets:
                records[rrset.rrtype] = dict.fromkeys(rrset.rdatas, TTL_S)
    return {CNAME: records[CNAME]} if CNAME in records else records


def _differences(
    own: dict[WireName, Records], common: dict[WireName, Records]
) -> dict[WireName, Records]:
    """Return the names in *own* that a view needs on top of the *common* names. These include the
    exceptions from its own wildcards."""
    differing = {name for name, records in own.items() if records != common.get(name, {})}
    return {
        name: records
        for name, records in own.items()
        if name in differing or not (records or differing.isdisjoint(matching_owners(name)))
    }
