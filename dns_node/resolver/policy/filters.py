"""Filters: the rules of ad blockers and Pi-hole that have a rank or conditions, which the standard
rules of a policy zone can't express. Decides between the filters for one name."""

import ipaddress
import re
from collections.abc import Callable, Sequence
from enum import IntEnum
from functools import lru_cache
from typing import Final, NamedTuple

import msgspec

from dns_node.resolver.policy.list_rules import BLOCK, EXEMPT, TTL_S
from dns_node.resolver.policy.rpz_rules import Action, ActionKind, RuleKey, filter_rule
from dns_node.wire.names import name_text
from dns_node.wire.netblock import address_octets
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import CNAME
lazy from dns_node.dns.answer.client import Client

NODATA: Final = Action(ActionKind.NODATA, TTL_S)

Network = ipaddress.IPv4Network | ipaddress.IPv6Network


class Rank(IntEnum):
    """The priority of a filter. A higher rank wins, even over a rule for a more specific name."""

    PLAIN = 1
    EXCEPTION = 2
    IMPORTANT = 3
    IMPORTANT_EXCEPTION = 4


class Query(NamedTuple):
    """A query, as filters see it. With *is_alias*, *name* is the target of a CNAME."""

    name: WireName
    qtype: int
    is_alias: bool
    client: Client | None


class Choice(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """A condition: none of *excluded* must match, and one of *included*, if there are any."""

    included: tuple[str, ...] = ()
    excluded: tuple[str, ...] = ()

    def __bool__(self) -> bool:
        return bool(self.included or self.excluded)

    def admits(self, matches: Callable[[str], bool]) -> bool:
        """Return whether the condition holds, given the test for one value."""
        if any(map(matches, self.excluded)):
            return False
        return not self.included or any(map(matches, self.included))


class Filter(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """The action and the conditions of one *line* of a list.

    - *types*: record types, as numbers. With *sees_aliases*, the target of an alias counts as a
      query for CNAME, as in AdGuard.
    - *clients*: addresses, networks and names of devices. *views*: names of views.
    - *spared*: domains that the filter leaves alone (``$denyallow``).
    - *rewrite*: the value of ``$dnsrewrite`` in a standard form. An exception with '' lifts all.
    - *is_inverted*: the filter is for the names that its expression does not match.
    """

    line: str
    action: Action = BLOCK
    rank: Rank = Rank.PLAIN
    types: Choice = Choice()
    sees_aliases: bool = False
    clients: Choice = Choice()
    views: Choice = Choice()
    spared: tuple[str, ...] = ()
    rewrite: str | None = None
    is_inverted: bool = False

    @property
    def is_personal(self) -> bool:
        """Whether the filter applies to some clients only."""
        return bool(self.clients or self.views)

    @property
    def depends_on_type(self) -> bool:
        """Whether the filter applies to some record types only. Sparing aliases does not count."""
        return bool(self.types) and self.types != Choice((), (str(CNAME),))

    @property
    def is_conditional(self) -> bool:
        """Whether it takes more than a matching name for the filter to apply."""
        return bool(self.types or self.spared) or self.is_personal or self.is_inverted

    @property
    def is_standard(self) -> bool:
        """Whether a standard rule of a policy zone can have the same action and rank."""
        is_simple = self.action in (BLOCK, EXEMPT) and self.rewrite is None
        return is_simple and self.rank <= Rank.EXCEPTION

    def applies(self, query: Query) -> bool:
        """Return whether the conditions hold for *query*."""
        qtype = CNAME if query.is_alias and self.sees_aliases else query.qtype
        view = query.client.view_name.lower().replace("-", "_") if query.client else ""
        return (
            self.types.admits(str(qtype).__eq__)
            and self.views.admits(view.__eq__)
            and self.clients.admits(lambda text: _is_client(text, query.client))
            and not (self.spared and _is_among(query.name, self.spared))
        )


class FilterLine(NamedTuple):
    """A parsed line: the *keys* of the names that it matches, and its *filter*. With *is_badfilter*
    it only cancels the lines that have the same *identity*. With *is_short*, its pattern has so few
    characters that it matches many unrelated names."""

    keys: tuple[RuleKey, ...]
    filter: Filter
    identity: str
    is_badfilter: bool = False
    is_short: bool = False


@lru_cache(maxsize=4096)
def parse_network(text: str) -> Network | None:
    """Return the address or network *text*, or None if it is something else."""
    try:
        return ipaddress.ip_network(text, strict=False)
    except ValueError:
        return None


def _is_client(text: str, client: Client | None) -> bool:
    if client is None:
        return False
    if (network := parse_network(text)) is None:
        return text.casefold() == client.device.casefold()
    return ipaddress.ip_address(address_octets(client.real_address)) in network


def _is_among(name: WireName, domains: tuple[str, ...]) -> bool:
    """Return whether *name* is at or below one of *domains*. ``shop.*`` stands for ``shop.com``,
    ``shop.co.uk`` and the like."""
    text = "." + name_text(name)[:-1]
    stem = re.sub(r"(\.(com?|net|org)(?=\.\w\w$))?\.[^.]+$", ".*", text)
    return any(text.endswith("." + each) or stem.endswith("." + each) for each in domains)


def choose_rule(
    filters: Sequence[Filter], query: Query, standard: tuple[RuleKey, Action] | None
) -> tuple[RuleKey, Action] | None:
    """Return the rule that decides *query*: one of the *filters* for its name, or the *standard*
    rule for it. Rewrites come first, then the highest rank."""
    applying = [each for each in filters if each.applies(query)]
    found = _choose_rewrite([each for each in applying if each.rewrite is not None], query.name)
    if found is None:
        others = (each for each in applying if each.rewrite is None)
        best = max(others, key=lambda each: each.rank, default=None)
        found = standard
        if best is not None and best.rank > _rank_of(standard):
            found = filter_rule(best.line)[0], best.action
    if found and found[1].kind is ActionKind.NXDOMAIN and any(f.depends_on_type for f in filters):
        return found[0], NODATA  # NXDOMAIN would deny the other types too (RFC 8020).
    return found


def _rank_of(rule: tuple[RuleKey, Action] | None) -> int:
    if rule is None:
        return 0
    return Rank.EXCEPTION if rule[1].kind is ActionKind.PASSTHRU else Rank.PLAIN


def _choose_rewrite(filters: list[Filter], name: WireName) -> tuple[RuleKey, Action] | None:
    """Return the rule that the ``$dnsrewrite`` *filters* add up to: an alias, else a block, else
    the records of all of them."""
    exceptions = [each for each in filters if each.action == EXEMPT]
    rewrites = [
        each
        for each in filters
        if each.action != EXEMPT
        and not any(
            one.rank > each.rank and one.rewrite in ("", each.rewrite) for one in exceptions
        )
    ]
    for each in rewrites:
        if each.action.rrsets and (rrset := each.action.rrsets[0]).rrtype == CNAME:
            return None if rrset.rdatas[0] == name else (filter_rule(each.line)[0], each.action)
    rdatas: dict[int, dict[bytes, None]] = {}
    for each in rewrites:
        if each.action == BLOCK:
            return filter_rule(each.line)[0], BLOCK
        for rrset in each.action.rrsets:
            rdatas.setdefault(rrset.rrtype, {}).update(dict.fromkeys(rrset.rdatas))
    if not rewrites:
        return None
    rrsets = tuple(RRset(rrtype, TTL_S, tuple(found)) for rrtype, found in rdatas.items())
    action = Action(ActionKind.DATA, TTL_S, rrsets) if rrsets else NODATA
    return filter_rule(rewrites[0].line)[0], action
