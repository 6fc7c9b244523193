"""Keeps a zone that is created again apart from the keys and the access of its former owner.

Deleting a zone changes neither rules nor keys, so that UNDO has nothing to repair. They are set
aside when the name passes to another tenure (`cluster/operations/tenures.py`), and come back if a
version of their tenure is restored. Rules that were written after the deletion stay, and so do the
rules of the account that makes the change.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import cache, cached_property, partial
from typing import Final

import msgspec

from dns_node.cluster.operations.conditions import Precondition, ZoneIs
from dns_node.cluster.operations.derived import Derived
from dns_node.cluster.operations.needs import plain
from dns_node.cluster.operations.records import find_additions
from dns_node.cluster.operations.secrets import PutAccount
from dns_node.cluster.operations.settings import PutSetting, changed_settings
from dns_node.cluster.operations.tenures import (
    PutTenure,
    grants_key,
    is_deleted,
    read_tenures,
)
from dns_node.cluster.operations.zones import RestoreZone
from dns_node.config.patterns import matches
from dns_node.diagnostics.errors import InputError
from dns_node.diagnostics.messages import warning_line
from dns_node.dns.zone.apex import candidate_apex
from dns_node.features.references.changed_names import find_changed_names
from dns_node.features.references.draft import ReferenceDraft
from dns_node.features.references.rule_holders import Holder, HolderKind, RuleHolders, stored_rules
from dns_node.service.access.rules import Rule, known_rules, plain_pattern, split_clauses
from dns_node.service.changes.domain_guard import find_named
from dns_node.service.changes.validation import PendingChange, only_for, rewrite
from dns_node.service.requests.request import Edits
from dns_node.service.signing.former_keys import exchange_keys
from dns_node.store.history import parse_outline
from dns_node.store.past_zone import search_deleted_zones
from dns_node.store.rows import OF_PROVIDER, DeadZone, StoreSnapshot
from dns_node.store.setting_entries import access_name
from dns_node.wire.names import ParseError, ancestors, parse_name
from dns_node.wire.rrset import WireName

_FILES: Final = "file"
"""The interface of the changes that follow from `zone_files`."""


def named_zones(snapshot: StoreSnapshot, rule: Rule) -> Iterator[WireName]:
    """Yield the zones, present or not, that *rule* grants by their name or by names in them.

    A pattern for zones is meant for future zones too, so it does not count. Neither do the rights
    to send NOTIFY and to change keys, which give no access to records.
    """
    if rule.is_denial or rule.verbs <= {"notify", "keys"}:
        return
    yield from filter(None, (_parse(zone) for zone in rule.zones if "*" not in zone))
    for apex in (apex for name in rule.names for apex in _possible_zones(snapshot, name)):
        if not rule.zones or any(matches(each, plain(apex)) for each in rule.zones):
            yield apex


def _possible_zones(snapshot: StoreSnapshot, name: str) -> Iterator[WireName]:
    """Yield the domains above all names that match the pattern *name*, up to their present zone."""
    _, star, end = plain_pattern(name).rpartition("*")
    domain = _parse(end.partition(".")[2] if star else end)
    for apex in ancestors(domain) if domain else ():
        yield apex
        if snapshot.zone(apex):
            return


def _parse(text: str) -> WireName | None:
    try:
        return parse_name(text) if text else None
    except ParseError:
        return None


def split_grants(
    snapshot: StoreSnapshot, texts: Sequence[str], apex: WireName, is_kept: Callable[[Rule], bool]
) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """Return the rules *texts* without their grants for the zone at *apex*, and these grants as
    rules of their own. Denials stay as they are, and so do the rules that pass *is_kept*."""
    rest: list[str] = []
    grants: list[str] = []
    for text in texts:
        rule = next(iter(known_rules((text,))), None)
        if rule is None or apex not in named_zones(snapshot, rule) or is_kept(rule):
            rest.append(text)
            continue
        clauses, _ = split_clauses(text)
        own = {
            "on": [each for each in clauses.get("on", ()) if plain_pattern(each) == plain(apex)],
            "names": [each for each in rule.names if apex in _possible_zones(snapshot, each)],
        }
        own = {clause: words for clause, words in own.items() if words}
        others = {c: [word for word in clauses[c] if word not in own[c]] for c in own}
        if all(others.values()):  # An empty clause would mean no restriction.
            rest.append(_compose(clauses | others))
        grants.append(_compose(clauses | ({"on": own["on"]} if "on" in own else own)))
    return tuple(rest), tuple(grants)


def _compose(clauses: dict[str, list[str]]) -> str:
    return " ".join(f"{clause} {', '.join(words)}" for clause, words in clauses.items())


class _Revoked(msgspec.Struct, array_like=True):
    """The *grants* that *holder* has lost, and all its rules *before* and *after* that."""

    holder: Holder
    before: tuple[str, ...]
    after: tuple[str, ...]
    grants: tuple[str, ...]


@rewrite
def change_tenures(change: PendingChange) -> Edits:
    """Return the edits, with those that hand over each zone that is created again or restored."""
    edits = change.edits
    if not (arriving := dict(_find_arriving(change))):
        return edits
    if any(isinstance(each, PutTenure) for each in edits.operations):  # A large restore.
        return edits
    return _Handover(change).edits(arriving)


def _find_arriving(change: PendingChange) -> Iterator[tuple[WireName, str | RestoreZone]]:
    """Yield each zone that *change* restores, and each that it creates again, with its origin."""
    snapshot, operations = change.snapshot, change.edits.operations
    for each in find_additions(operations) if change.settings.auto_zones.enabled else ():
        if not each.zone and snapshot.enclosing_zone(each.owner) is None:
            apex = each.owner if change.options.is_name_only else _automatic_apex(each.owner)
            if is_deleted(snapshot, apex):
                yield apex, ""
    yield from ((z.apex, z.origin) for z in find_named(operations) if is_deleted(snapshot, z.apex))
    yield from ((each.apex, each) for each in operations if isinstance(each, RestoreZone))


def _automatic_apex(owner: WireName) -> WireName:
    try:
        return candidate_apex(owner)
    except InputError:
        return owner  # The change is refused later, after its rights have been checked.


class _Handover:
    """Plans how the zones of one *change* pass from one tenure to another."""

    def __init__(self, change: PendingChange):
        self._change, self._snapshot = change, change.snapshot
        self._draft = ReferenceDraft(change)
        self._remarks: list[str] = []

    @cached_property
    def _holders(self) -> RuleHolders:
        return RuleHolders(self._draft)

    @cached_property
    def _naming(self) -> dict[WireName, list[Holder]]:
        """The holders whose rules name each zone."""

        @cache
        def zones_in(texts: tuple[str, ...]) -> set[WireName]:
            return {z for rule in known_rules(texts) for z in named_zones(self._snapshot, rule)}

        found: dict[WireName, list[Holder]] = {}
        for holder, texts in self._holders.rules.items():
            for apex in zones_in(texts):
                found.setdefault(apex, []).append(holder)
        return found

    def edits(self, arriving: dict[WireName, str | RestoreZone]) -> Edits:
        """Return the edits of the change, with a `PutTenure` for each zone that needs one."""
        edits, snapshot = self._change.edits, self._snapshot
        puts = list(filter(None, (self._plan(apex, how) for apex, how in arriving.items())))
        if not puts:
            return edits
        writes = dict(self._holders.writes())
        puts[-1] = msgspec.structs.replace(puts[-1], rules=(*puts[-1].rules, *writes))
        absent: list[Precondition] = [
            ZoneIs(each.apex, None) for each in puts if snapshot.zone(each.apex) is None
        ]
        return replace(
            edits,
            operations=(*edits.operations, Derived(tuple(self._remarks)), *puts),
            preconditions=(*edits.preconditions, *absent, *writes.values()),
        )

    def _plan(self, apex: WireName, how: str | RestoreZone) -> PutTenure | None:
        change, snapshot = self._change, self._snapshot
        known, tenure = read_tenures(snapshot, apex), self._choose_tenure(apex, how)
        if tenure is None:
            return None
        secrets = exchange_keys(snapshot, apex, tenure, change.keys, change.rng)
        if tenure == known.current:
            return PutTenure(apex, tenure, (), (), secrets) if secrets or known.newcomers else None
        grants: list[tuple[int, str | None]] = []
        if revoked := list(self._revoke(apex, {*known.newcomers})):
            grants.append((known.current, msgspec.json.encode(revoked).decode()))
        if stored := snapshot.value(grants_key(apex, tenure)):
            self._grant_again(apex, stored)
            grants.append((tenure, None))
        name, written = access_name(apex), changed_settings(change.edits.operations)
        is_replaced = snapshot.zone(apex) and snapshot.setting(name) and name not in written
        access_list = (PutSetting(name, None),) if is_replaced else ()
        return PutTenure(apex, tenure, rules=access_list, secrets=secrets, grants=tuple(grants))

    def _choose_tenure(self, apex: WireName, how: str | RestoreZone) -> int | None:
        """Return the tenure of the arriving zone; None if the version to restore is gone."""
        snapshot, known = self._snapshot, read_tenures(self._snapshot, apex)
        if isinstance(how, RestoreZone):
            dead = snapshot.dead_zone(how.zone_id)
            return known.at(dead.revision - 1) if dead else None
        return known.current if self._is_listed_again(apex, how) else snapshot.revision() + 1

    def _is_listed_again(self, apex: WireName, origin: str) -> bool:
        """Return whether the zone left `zone_files`, and now returns from the same file."""
        dead = self._deleted.get(apex) if self._change.actor.interface == _FILES else None
        row = dead and self._snapshot.stored_history(dead.revision)
        if not (dead and dead.header and row):
            return False
        return dead.header.origin == origin and parse_outline(row).interface == _FILES

    @cached_property
    def _deleted(self) -> dict[WireName, DeadZone]:
        found = (dead for _, dead in filter(None, search_deleted_zones(self._snapshot)))
        return {each.apex: each for each in sorted(found, key=lambda each: each.revision)}

    def _revoke(self, apex: WireName, newcomers: set[str]) -> Iterator[_Revoked]:
        """Take the zone at *apex* out of the rules that were meant for its former owner."""
        snapshot, holders, zone = self._snapshot, self._holders, plain(apex)
        newcomers |= self._granted_now.get(apex, set())
        for holder in self._naming.get(apex, ()):
            before = holders.rules[holder]
            is_kept = partial(self._is_kept, apex, newcomers, holder)
            rest, grants = split_grants(snapshot, before, apex, is_kept)
            if grants:
                holders.put(holder, rest)
                self._tell(holder, f"{holder.label} has lost its rules for the former zone {zone}")
                yield _Revoked(holder, before, holders.rules[holder], grants)
        for holder, rules in holders.in_file().items():
            if split_grants(snapshot, rules, apex, lambda _: False)[1]:
                what = f"{holder.label} in the configuration file also applies to the new zone"
                self._tell(holder, warning_line(f"{what} {zone}"))

    def _is_kept(self, apex: WireName, newcomers: set[str], holder: Holder, rule: Rule) -> bool:
        """Return whether *rule* of *holder* is meant for the next owner of the zone at *apex*."""
        actor, above = self._change.actor, self._split_from.get(apex)
        if above and (not rule.zones or any(matches(each, above) for each in rule.zones)):
            return True  # The rule follows the records that move here.
        if holder.identity.startswith(OF_PROVIDER):  # Each login copies the rules of the groups.
            groups = (each for each in self._holders.rules if each.kind is HolderKind.GROUP)
            kept = (each for each in groups if self._is_kept(apex, newcomers, each, rule))
            return any(rule.text in self._holders.rules[each] for each in kept)
        if holder.kind is HolderKind.GROUP and (actor.account or "").startswith(OF_PROVIDER):
            is_own = rule in (actor.rules or ())
        else:
            is_own = holder == (HolderKind.ACCOUNT, actor.name, actor.account)
        return is_own or holder.grantee(rule) in newcomers

    @cached_property
    def _granted_now(self) -> dict[WireName, set[str]]:
        return _find_newcomers(self._change)

    @cached_property
    def _split_from(self) -> dict[WireName, str]:
        moves = find_changed_names(self._snapshot, self._change.edits.operations).moves
        return {each.target: plain(each.source) for each in moves if each.is_inherited}

    def _grant_again(self, apex: WireName, stored: str) -> None:
        """Give back the *stored* grants. In rules that were edited since, they come last, so that
        all denials apply to them."""
        holders = self._holders
        for each in msgspec.json.decode(stored, type=list[_Revoked]):
            if (now := holders.rules.get(each.holder, each.before)) != each.before:
                edited = tuple(dict.fromkeys((*now, *each.grants)))
                holders.put(each.holder, each.before if now == each.after else edited)
                self._tell(each.holder, f"{each.holder.label} has its rules for {plain(apex)} back")

    def _tell(self, holder: Holder, text: str) -> None:
        if self._draft.may(holder.need) and text not in self._remarks:
            self._remarks.append(text)


@rewrite
@only_for(PutAccount, PutSetting)
def note_newcomers(change: PendingChange) -> Edits:
    """Return the edits, which also record the new grantees of deleted zones."""
    edits = change.edits
    newcomers = _find_newcomers(change)
    for each in edits.operations:
        if isinstance(each, PutTenure | RestoreZone):
            newcomers.pop(each.apex, None)
    puts = [PutTenure(apex, None, tuple(sorted(newcomers[apex]))) for apex in sorted(newcomers)]
    return replace(edits, operations=(*edits.operations, Derived(), *puts)) if puts else edits


def _find_newcomers(change: PendingChange) -> dict[WireName, set[str]]:
    """Return, for each deleted zone, who gets a first rule for it by *change*."""
    snapshot = change.snapshot

    def grants(holder: Holder, texts: tuple[str, ...]) -> set[tuple[WireName, str]]:
        rules = known_rules(texts)
        return {(apex, holder.grantee(r)) for r in rules for apex in named_zones(snapshot, r)}

    found: dict[WireName, set[str]] = {}
    for holder, after in RuleHolders(ReferenceDraft(change), is_complete=False).rules.items():
        if after != (before := stored_rules(snapshot, holder)):
            for apex, grantee in grants(holder, after) - grants(holder, before):
                if is_deleted(snapshot, apex):
                    found.setdefault(apex, set()).add(grantee)
    return found
