"""Finds where the TXT records of DNS-01 challenges belong (RFC 8555 section 8.4)."""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import takewhile
from typing import Final, NamedTuple

from dns_node.cluster.operations.needs import plain, secret_name
from dns_node.cluster.operations.records import Add, Remove
from dns_node.config.acme_section import AcmeSection
from dns_node.config.schema import Settings
from dns_node.config.shared_settings import effective_value
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Message
from dns_node.dns.answer.visibility import PUBLIC
from dns_node.dns.zone.differences import merge
from dns_node.dns.zone.owner import Cluster, File, Panel, Secondary, describe_owner, owner_of
from dns_node.dns.zone.signed import is_signed
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.features.certificates.state import Challenge
from dns_node.service.access.rules import Need, Rule, known_rules
from dns_node.service.access.zone_access import listed_clients, zone_rules
from dns_node.service.known_views import find_visibility, view_overlays
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import ancestors, parent, parse_name
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import CNAME, DNAME, NS, TXT

TTL_S: Final = 1
"""The TTL of challenge records. The next order must not meet a cached record of this one."""
ALIASES_MAX: Final = 8
NAME_OCTETS_MAX: Final = 255


class Place(NamedTuple):
    """The name *owner* in the zone at *apex*."""

    apex: WireName
    owner: WireName


class _UnusableError(Exception):
    """No record can be published at a name; the text says why."""


class _ElsewhereError(_UnusableError):
    """Other servers decide what is published at a name."""


class ChallengePlaces:
    """The places for the challenges of the names in *section*, according to *snapshot*."""

    def __init__(self, snapshot: LmdbSnapshot, settings: Settings, section: AcmeSection):
        self._snapshot, self._section = snapshot, section
        self._visibility = find_visibility(snapshot, settings)
        rules = effective_value(settings, "transfers.rules", snapshot.setting("transfers.rules"))
        self._keyless_rules = known_rules(rules)

    def find(self, name: str) -> list[Place]:
        """Return where the challenge for *name* belongs, after following CNAME and DNAME records.
        Raises InputError if the cluster can't publish it.

        The challenge of a name in a private zone stays private. It is also published for everybody
        only if the operator has put a CNAME record for it into the public zone above.
        """
        start = _challenge_name(name)
        try:
            places = [self._follow_or_use_alias(start)]
            public = self._visibility.zones_for(self._snapshot, PUBLIC).enclosing_zone(start)
            if public and self._visibility.closest_private(start):
                node = self._snapshot.node(public[1].zone_id, start) or {}
                if CNAME in node:
                    places.append(self._follow(node[CNAME].rdatas[0].lower()))
                    self._require_trusted(_update(public[0], start, CNAME), places[-1])
        except _UnusableError as error:
            what = Message.quoting(
                "the cluster can't prove that it controls {name}: {why}.",
                "the cluster can't prove that it controls all names of the certificate. Their "
                "_acme-challenge names must lead to zones that it can change.",
                name=name,
                why=str(error),
            )
            hint = (
                f"Host the zone here, or point a CNAME record at {plain(start)} to a name in one "
                "of your zones, and give that name as the alias."
            )
            hint = hint if isinstance(error, _ElsewhereError) else ""
            raise InputError([Problem("", what, Message.private(hint) if hint else "")]) from None
        return list(dict.fromkeys(places))

    def find_warnings(self) -> Iterator[str]:
        """Yield what may prevent the validation of a name, or disturb its clients."""
        for name in dict.fromkeys(each.removeprefix("*.") for each in self._section.ordered_names):
            try:
                places = self.find(name)
            except InputError as error:
                yield from map(str, error.problems)
                continue
            if not any(self._visibility.is_visible(place.apex) for place in places):
                yield (
                    f"the challenge for {name} is in the private zone {plain(places[0].apex)}, "
                    "where a public authority can't see it. For such an authority, add a CNAME "
                    f"record at {plain(_challenge_name(name))} to the public zone."
                )
            for place in places:
                yield from self._find_differing_views(place)
                yield from self._find_hidden_wildcard(place)

    def _follow_or_use_alias(self, start: WireName) -> Place:
        try:
            return self._follow(start)
        except _ElsewhereError:
            if self._section.alias is None:
                raise
            return self._follow(parse_name(self._section.alias))

    def _follow(self, name: WireName) -> Place:
        redirections: list[Need] = []
        for _ in range(ALIASES_MAX):
            found = self._snapshot.enclosing_zone(name)
            private = self._visibility.closest_private(name)
            if private and (found is None or len(private) > len(found[0])):
                raise _UnusableError(f"the private zone {plain(private)} does not exist yet")
            if found is None:
                raise _ElsewhereError(f"{plain(name)} is in no zone of this cluster")
            if (target := self._find_target(name, *found)) is None:
                _require_writable(self._snapshot, *found)
                for each in redirections:
                    self._require_trusted(each, Place(found[0], name))
                return Place(found[0], name)
            name, redirection = target
            redirections.append(redirection)
        raise _UnusableError(f"the aliases at {plain(name)} form a loop or too long a chain")

    def _require_trusted(self, redirection: Need, place: Place) -> None:
        """Refuse a *redirection* with which somebody could have the cluster write to another
        zone, where they may not write. The operator vouches for the alias."""
        writing, alias = _update(*place, TXT), self._section.alias
        if redirection.zone == writing.zone:
            return
        if alias is not None and parse_name(alias) in ancestors(place.owner):
            return
        if who := next(self._find_outsiders(redirection, place), None):
            raise _UnusableError(
                f"{redirection.name} leads to {writing.name} in another zone, and {who} may "
                "change the first name but not the second. If this is intended, set "
                f"acme.alias to {writing.name}"
            )

    def _find_outsiders(self, redirection: Need, place: Place) -> Iterator[str]:
        """Describe those who can change *redirection*, but may not write at *place*."""
        headers = map(self._snapshot.zone, (parse_name(redirection.zone or "."), place.apex))
        source, target = (header and owner_of(header) for header in headers)
        if isinstance(source, Secondary):
            yield "a primary server"
        if isinstance(source, Panel) and not (source.username and source == target):
            yield "a DirectAdmin user"
        for who, rules in self._find_rule_holders(parse_name(redirection.zone or "."), place.apex):
            if _could(rules, redirection) and not _could(rules, _update(*place, TXT)):
                yield who

    def _find_rule_holders(
        self, source: WireName, target: WireName
    ) -> Iterator[tuple[str, Sequence[Rule]]]:
        for key in listed_clients(self._snapshot, source):
            # The addresses in the lists of two zones may be those of different clients.
            in_target = zone_rules(self._snapshot, target, key) if key else ()
            yield "a client in its metadata", zone_rules(self._snapshot, source, key) + in_target
        for _, account in self._snapshot.accounts():
            yield "an account", known_rules(account.rules)
        # Rules for different networks are for different clients.
        pairs = [
            (each.networks.texts if each.networks else None, each) for each in self._keyless_rules
        ]
        for client in {networks for networks, _ in pairs}:
            own = [rule for networks, rule in pairs if networks in (None, client)]
            yield "a client in transfers.rules", [replace(rule, networks=None) for rule in own]

    def _find_target(
        self, name: WireName, apex: WireName, header: ZoneHeader
    ) -> tuple[WireName, Need] | None:
        """Return the name to which the zone at *apex* redirects *name*, and the right that it
        takes to change this; None if the zone does not redirect it."""
        for each in reversed(list(takewhile(lambda one: len(one) >= len(apex), ancestors(name)))):
            node = self._snapshot.node(header.zone_id, each) or {}
            if NS in node and each != apex:
                raise _ElsewhereError(f"{plain(each)} is delegated to other servers")
            if DNAME in node and each != name:
                target = name[: -len(each)] + node[DNAME].rdatas[0].lower()
                if len(target) > NAME_OCTETS_MAX:
                    raise _UnusableError(f"the DNAME at {plain(each)} makes the name too long")
                return target, _update(apex, each, DNAME)
            if CNAME in node and each == name:
                return node[CNAME].rdatas[0].lower(), _update(apex, each, CNAME)
        return None

    def _find_differing_views(self, place: Place) -> Iterator[str]:
        header = self._snapshot.zone(place.apex)
        base = {TXT: RRset(TXT, TTL_S, (b"\0",))}
        for overlay in view_overlays(header) if header else ():
            own = self._snapshot.node(overlay.zone_id, place.owner) or {}
            if merge(base, own).get(TXT) != base[TXT]:
                yield (
                    f"the view {overlay.name} replaces or hides the records at "
                    f"{plain(place.owner)}, so an authority among its clients can't see the "
                    "challenge."
                )

    def _find_hidden_wildcard(self, place: Place) -> Iterator[str]:
        """Warn if the challenge brings the name above it into existence, so that a wildcard stops
        matching that name (RFC 4592 section 2.2.2)."""
        header = self._snapshot.zone(place.apex)
        if header is None or place.owner == place.apex:
            return
        host = parent(place.owner)
        for each in takewhile(lambda one: len(one) >= len(place.apex), ancestors(host)):
            if each != host and self._snapshot.node(header.zone_id, b"\x01*" + each):
                yield (
                    f"{plain(host)} has no records of its own, and *.{plain(each)} does not match "
                    "it while a challenge is published below it. Add its addresses to the zone."
                )
                return
            if self._snapshot.node(header.zone_id, each):
                return


def additions(challenges: Iterable[Challenge]) -> Iterator[Add]:
    """Yield the operations that publish *challenges*. Other TXT records at their names stay."""
    for each in challenges:
        yield Add(each.owner, TXT, None, (each.rdata,), TTL_S, zone=each.apex)


def removals(snapshot: StoreSnapshot, challenges: Iterable[Challenge]) -> Iterator[Remove]:
    """Yield the operations that remove *challenges*, except from zones that have been deleted or
    handed over to other servers since."""
    for each in challenges:
        if header := snapshot.zone(each.apex):
            with suppress(_ElsewhereError):
                _require_writable(snapshot, each.apex, header)
                yield Remove(each.owner, TXT, (each.rdata,), each.apex)


def _update(apex: WireName, owner: WireName, rrtype: int) -> Need:
    return Need("update", plain(apex), plain(owner), rrtype)


def _could(rules: Sequence[Rule], need: Need) -> bool:
    """Return whether *rules* grant *need* to some client, through some interface, at some time."""
    for rule in rules:
        always = replace(rule, networks=None, until_ms=None, interfaces=(), principals=())
        if always.allows(need, "", 0):
            return True
        if rule == always and rule.denies(need, "", 0):
            return False
    return False


def _challenge_name(name: str) -> WireName:
    return parse_name(f"_acme-challenge.{name.removeprefix('*.')}.")


def _require_writable(snapshot: StoreSnapshot, apex: WireName, header: ZoneHeader) -> None:
    if not isinstance(owner := owner_of(header), Cluster | File | Panel):
        raise _ElsewhereError(f"the zone {plain(apex)} belongs to {describe_owner(owner)}")
    has_keys = snapshot.secret(secret_name(apex)) is not None
    if is_signed(snapshot.node(header.zone_id, apex)) and not has_keys:
        raise _ElsewhereError(f"the zone {plain(apex)} is signed elsewhere")
