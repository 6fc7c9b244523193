"""References to zones and devices in the rules of accounts, settings and access lists."""

from collections.abc import Callable, Container, Iterator, Mapping
from dataclasses import dataclass
from functools import partial
from itertools import product
from typing import Final

from msgspec import structs

from dns_node.cluster.operations.conditions import AccountIs, SettingIs
from dns_node.cluster.operations.needs import Need, is_denial, plain
from dns_node.cluster.operations.secrets import PutAccount
from dns_node.cluster.operations.settings import PutSetting
from dns_node.cluster.operations.zones import RestoreZone
from dns_node.diagnostics.errors import Problem
from dns_node.diagnostics.stored_messages import Note
from dns_node.features.accounts.accounts import RULES_OCTETS_MAX
from dns_node.features.accounts.openid.people import rules_of
from dns_node.features.references.changed_names import ChangedNames, NameKind, Renames, ZoneMove
from dns_node.features.references.draft import READ_SETTINGS, ReferenceDraft
from dns_node.features.references.rule_moves import allows_more, follow_move, is_widened
from dns_node.service.access.rules import NO_RIGHT, Rule, known_rules, with_renamed_devices
from dns_node.service.access.zone_access import listed_clients, zone_rules
from dns_node.store.rows import AccountRow
from dns_node.store.setting_entries import access_name

_TRANSFER_RULES: Final = "transfers.rules"
_GROUPS: Final = "openid.groups"

_RuleLists = Mapping[str, tuple[str, ...]]
"""Lists of rules by group. A holder without groups has one list, under ''."""


@dataclass(frozen=True, slots=True)
class _RuleHolder:
    """An account or setting with rules. Reading it takes the right *need*. *put* stores other
    rules, and returns whether it could."""

    label: str
    need: Need
    lists: _RuleLists
    put: Callable[[_RuleLists], bool]


def follow_in_rules(draft: ReferenceDraft, changed: ChangedNames) -> None:
    """Make access rules follow splits, merges and devices, and report the rules that stay
    behind."""
    deleted, now_ms = changed.gone[NameKind.ZONE], draft.change.now_ms
    devices = changed.gone[NameKind.DEVICE]
    for holder in _find_holders(draft, changed) if changed.moves or deleted or devices else ():
        lists: _RuleLists = {
            key: _follow_devices(old, devices) for key, old in holder.lists.items()
        }
        has_devices, followed = lists != holder.lists, []
        for move in changed.moves:
            if (after := _follow(lists, move, now_ms)) != lists:
                lists = after
                followed.append(move)
        if lists != holder.lists and not holder.put(lists):
            lists, followed = holder.lists, []
        if has_devices and lists == holder.lists:
            draft.warn(holder.need, f"the rules of {holder.label} keep the device's former name")
        elif has_devices:
            draft.tell(holder.need, f"the right of {holder.label} to pause follows the device")
        for move in followed:
            draft.tell(holder.need, _describe_following(holder, move))
        for rules in _combine(lists, now_ms):
            for move in changed.moves:
                _report_move(draft, holder, rules, move)
            for zone in (zone for rule in rules for zone in rule.zones if zone in deleted):
                draft.tell(holder.need, Note.RULE_LEFT.line(holder.label, zone))
    for move in changed.moves:
        if move.is_split:
            _copy_access_list(draft, move)
        else:
            for holder, rules in _in_access_lists(draft, move):
                _report_move(draft, holder, rules, move)


def _follow_devices(texts: tuple[str, ...], renames: Renames) -> tuple[str, ...]:
    """Return the rules *texts* with the new names of devices, and without deleted ones."""
    after = {rule.text: with_renamed_devices(rule, renames) for rule in known_rules(texts)}
    kept = tuple(filter(None, (after.get(text, text) for text in texts)))
    return kept if kept or not texts else (NO_RIGHT,)


def _copy_access_list(draft: ReferenceDraft, move: ZoneMove) -> None:
    """Give an inherited zone the access list of its parent, or report that it has none."""
    name, value = access_name(move.target), draft.stored(access_name(move.source))
    if value is None or draft.stored(name) is not None:
        return
    subject = f"the grants and NOTIFY targets in the PowerDNS metadata of {plain(move.source)}"
    left = f"{subject} don't cover {move.child}. If it needs them, set its own metadata."
    # A restored zone gets back the list that it had, even if that was empty.
    is_restored = any(isinstance(each, RestoreZone) for each in draft.change.edits.operations)
    unchanged = SettingIs(access_name(move.source), value)
    if not move.is_inherited or is_restored:
        draft.tell(READ_SETTINGS, left)
    elif draft.add(unchanged, PutSetting(name, value)):
        hint = "Secondary servers and DNS UPDATE clients must now use that zone for its names."
        draft.tell(READ_SETTINGS, f"{subject} were copied to {move.child}. {hint}")
    else:
        draft.warn(READ_SETTINGS, left)


def _in_access_lists(
    draft: ReferenceDraft, move: ZoneMove
) -> Iterator[tuple[_RuleHolder, list[Rule]]]:
    """Yield the rules of each client in the access lists of the two zones."""
    snapshot, zones = draft.change.snapshot, (move.source, move.target)
    for key in sorted({key for apex in zones for key in listed_clients(snapshot, apex)}):
        label = f"{f'the key {key}' if key else 'an address'} in the PowerDNS metadata"
        if rules := [rule for apex in zones for rule in zone_rules(snapshot, apex, key)]:
            yield _RuleHolder(label, READ_SETTINGS, {}, lambda _: False), rules


def _follow(lists: _RuleLists, move: ZoneMove, now_ms: int) -> _RuleLists:
    is_due = move.is_inherited or move.has_records
    if is_due or (move.is_split and _is_any_widened(lists, move, now_ms)):
        return {key: tuple(follow_move(text, move) for text in lists[key]) for key in lists}
    return lists


def _describe_following(holder: _RuleHolder, move: ZoneMove) -> str:
    if not move.is_split:
        return Note.RULES_DROPPED.line(holder.label, plain(move.target), move.child)
    which = "rules" if move.is_inherited else "deny rules"
    return Note.RULES_EXTENDED.line(which, holder.label, plain(move.source), move.child)


def _report_move(
    draft: ReferenceDraft, holder: _RuleHolder, rules: list[Rule], move: ZoneMove
) -> None:
    source, target = plain(move.source), plain(move.target)
    if not move.is_split:
        if allows_more(rules, move.target, move.source, move.child):
            text = Note.RULES_APPLY.line(holder.label, target, source)
            draft.tell(holder.need, text)
    elif allows_more(rules, move.source, move.target, move.child):
        report = draft.warn if move.is_inherited else draft.tell
        report(
            holder.need,
            Note.RIGHTS_LEFT.line(holder.label, source, target),
        )
    elif move.is_inherited:
        grants = (each for each in rules if target in each.zones and not each.is_denial)
        verbs = {verb for each in grants for verb in each.verbs}
        if "transfer" in verbs:
            draft.tell(holder.need, f"add {target} to secondary servers that don't use a catalog")
        if "update" in verbs:
            draft.tell(
                holder.need, f"DNS UPDATE clients must now use the zone {target} for its names"
            )


def find_widened_rules(draft: ReferenceDraft, changed: ChangedNames) -> Iterator[Problem]:
    """Yield a problem for each account or setting that would allow more after the change."""
    for holder, move in _find_widened(draft, changed):
        if draft.may(holder.need):
            what = (
                f"the names of {move.child} would pass from the zone {plain(move.source)} to "
                f"{plain(move.target)}, where the rules of {holder.label} allow more."
            )
            yield Problem(
                "", what, "First make these rules the same for both zones, or remove them."
            )
        else:
            what = f"this would give somebody more access to the names of {move.child}."
            yield Problem("", what, "Ask an administrator to make the change.")


def _find_widened(
    draft: ReferenceDraft, changed: ChangedNames
) -> Iterator[tuple[_RuleHolder, ZoneMove]]:
    for holder, move in product(_find_holders(draft, changed), changed.moves):
        if _is_any_widened(holder.lists, move, draft.change.now_ms):
            yield holder, move
    for move in changed.moves:
        for holder, rules in _in_access_lists(draft, move) if move.has_records else ():
            if is_widened(rules, move):
                yield holder, move


def _is_any_widened(lists: _RuleLists, move: ZoneMove, now_ms: int) -> bool:
    return any(is_widened(rules, move) for rules in _combine(lists, now_ms))


def _combine(lists: _RuleLists, now_ms: int) -> Iterator[list[Rule]]:
    """Yield the unexpired rules of each group, alone and after those of each group with a denial,
    because a person can be in both."""
    denying = [texts for texts in lists.values() if any(map(is_denial, texts))]
    for first, second in product([(), *denying], lists.values()):
        rules = known_rules(first + second)
        if first != second and any(each.zones for each in rules):
            yield [each for each in rules if each.until_ms is None or now_ms < each.until_ms]


def _find_holders(draft: ReferenceDraft, changed: ChangedNames) -> Iterator[_RuleHolder]:
    """Yield everything with rules that *changed* may concern, as it is after the change."""
    operations, deleted = draft.change.edits.operations, changed.gone.get(NameKind.ZONE, {})
    devices = changed.gone.get(NameKind.DEVICE, {})
    written = {each.name: each.account for each in operations if isinstance(each, PutAccount)}
    for name, stored in draft.change.snapshot.accounts():
        row = written.get(name, stored)
        if row and (changed.moves or _names_any(row.rules, deleted, devices)):
            put = partial(_put_account, draft, AccountIs(name, stored), row)
            yield _RuleHolder(f"the account {name}", Need("accounts"), {"": row.rules}, put)
    yield _RuleHolder(
        f"the setting {_TRANSFER_RULES}",
        READ_SETTINGS,
        {"": draft.value(_TRANSFER_RULES)},
        lambda lists: draft.put_setting(_TRANSFER_RULES, lists[""]),
    )
    roles = draft.value(_GROUPS)
    groups = {name: rules_of([name], roles) for name in roles}
    put = partial(_put_groups, draft, groups)
    yield _RuleHolder(f"the setting {_GROUPS}", READ_SETTINGS, groups, put)


def _names_any(rules: tuple[str, ...], zones: Container[str], devices: Container[str]) -> bool:
    return any(
        any(zone in zones for zone in rule.zones) or any(name in devices for name in rule.devices)
        for rule in known_rules(rules)
    )


def _put_account(
    draft: ReferenceDraft, unchanged: AccountIs, row: AccountRow, lists: _RuleLists
) -> bool:
    put = PutAccount(unchanged.name, structs.replace(row, rules=lists[""]))
    return len("".join(lists[""]).encode()) <= RULES_OCTETS_MAX and draft.add(unchanged, put)


def _put_groups(draft: ReferenceDraft, before: _RuleLists, after: _RuleLists) -> bool:
    changed = {name: rules for name, rules in after.items() if rules != before[name]}
    return draft.put_setting(_GROUPS, draft.json_value(_GROUPS) | changed)
