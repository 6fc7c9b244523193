"""Determines who may query, resolve, transfer, update and notify according to ``named.conf``."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from dns_node.integrations.importing.bind.match_lists import Estimate, MatchLists
from dns_node.integrations.importing.bind.named_clients import Reach
from dns_node.integrations.importing.bind.named_syntax import Statement
from dns_node.integrations.importing.bind.update_policy import read_update_policy
from dns_node.integrations.importing.bind.update_principals import KERBEROS_OPTIONS
from dns_node.integrations.importing.model.clients import EVERYBODY, NOBODY, Addresses
from dns_node.integrations.importing.model.configuration import ConfiguredZone, Grant
from dns_node.integrations.importing.model.grant_networks import restricted
from dns_node.wire.names import name_text

_NO: Final = ("no", "false", "0")
_RESOLVING: Final = ("allow-recursion", "allow-query-cache", "allow-query")
"""The options that control access to recursion. A client must pass all that are set."""


@dataclass(frozen=True, slots=True)
class Access:
    """The access control of a view or zone. *options* are the statements in force there, including
    inherited ones, and *reach* tells which requests get the view."""

    options: Mapping[str, Statement]
    reach: Reach
    lists: MatchLists

    def querying(self, key: str = "") -> Addresses:
        """Return the addresses from which a client of the view may query with *key*."""
        if not self._is_on_all_addresses("allow-query-on"):
            return NOBODY
        return self._allowed("allow-query", key) - self.blackholed()

    def resolving(self, where: str, key: str = "") -> Addresses:
        """Return the addresses from which a client of the view at *where* may use recursion."""
        if "recursion" in self.options and self.options["recursion"].value.lower() in _NO:
            return NOBODY
        if not all(map(self._is_on_all_addresses, ("allow-recursion-on", "allow-query-cache-on"))):
            return NOBODY
        found = self.querying(key)
        if self.options.keys().isdisjoint(_RESOLVING):
            return found & self.lists.resolved_by_default(where)
        for option in _RESOLVING:
            found &= self._allowed(option, key)
        return found

    def reaching(self, key: str = "") -> Addresses:
        """Return the addresses from which requests with *key* get the view."""
        return self.reach.get(key, self.reach[""]) - self.blackholed()

    def grants(self, zone: ConfiguredZone, keys: Sequence[str]) -> Iterator[Grant]:
        """Yield the rights that the view's clients have to *zone*. *keys* are all TSIG keys."""
        for grant in self._stated_grants(zone, keys):
            addresses = self.reaching(grant.key)
            if grant.verb == "update":
                # BIND refuses updates from clients that may not query.
                addresses &= self._allowed("allow-query", grant.key)
            yield from restricted(grant, addresses)

    def _stated_grants(self, zone: ConfiguredZone, keys: Sequence[str]) -> Iterator[Grant]:
        yield from self._list_grants("transfer")
        if zone.primaries:
            yield from self._list_grants("notify")
        elif policy := self.options.get("update-policy"):
            yield from read_update_policy(
                policy, name_text(zone.apex)[:-1], keys, self.lists.leave,
                has_kerberos=not self.options.keys().isdisjoint(KERBEROS_OPTIONS),
            )  # fmt: skip
        else:
            yield from self._list_grants("update")

    def _list_grants(self, verb: str) -> Iterator[Grant]:
        """Yield the grants in ``allow-VERB``: for unsigned requests, for the keys that the list
        names, and for those that lead to the view."""
        stated = self.options.get(f"allow-{verb}")
        if stated is None:
            return
        words = [word.lower() for word in stated.words[1:]]
        conditions = dict(zip(words[::2], words[1::2], strict=False))
        transport = conditions.pop("transport", "tcp")
        standard_port = {"tcp": "53", "tls": "853"}.get(transport)
        if not standard_port or len(words) % 2 or conditions not in ({}, {"port": standard_port}):
            what = f"{' '.join(stated.words)} has no counterpart, so nobody gets this right."
            self.lists.leave(stated.where, what)
            return
        leading = (key for key, each in self.reach.items() if not each <= self.reach[""])
        for key in dict.fromkeys(("", *self.lists.keys(stated.items), *leading)):
            if allowed := self.lists.allowed(stated.items, key):
                networks = () if allowed == EVERYBODY else self.lists.spell(allowed, stated.items)
                yield Grant(verb, tuple(networks), key, needs_tls=transport == "tls")

    def _allowed(self, option: str, key: str) -> Addresses:
        stated = self.options.get(option)
        return self.lists.allowed(stated.items, key) if stated else EVERYBODY

    def unwanted(self) -> Addresses:
        """Return the blackholed addresses if the server still answers the public. Ignoring these
        addresses, such as unused ranges, does not make a zone private."""
        addresses = self.blackholed()
        return addresses if (EVERYBODY - addresses).is_public else NOBODY

    def blackholed(self) -> Addresses:
        """Return the addresses whose requests the server may drop without a reply."""
        stated = self.options.get("blackhole")
        return self.lists.allowed(stated.items, estimate=Estimate.MOST) if stated else NOBODY

    def _is_on_all_addresses(self, option: str) -> bool:
        stated = self.options.get(option)
        if stated is None or self.lists.has_all_destinations(stated.items):
            return True
        what = "has no counterpart, so nobody gets this right. Restrict it by client instead."
        self.lists.leave(stated.where, f"{option} {what}")
        return False
