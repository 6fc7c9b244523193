"""Passes the rules that UNDO brings back through the actions that add such rules.

An action runs on the settings as UNDO would leave them. If it would remove an entry there, then
that entry contradicts the restored rule.
"""

from collections.abc import Iterator
from contextlib import suppress
from functools import partial
from itertools import islice, permutations
from math import ceil, inf
from typing import Final

from dns_node.cluster.operations.settings import changed_settings
from dns_node.cluster.operations.undo_settings import SettingsUndo
from dns_node.config.device_rules import DeviceRules
from dns_node.config.shared_settings import in_force
from dns_node.config.views_section import ViewSection
from dns_node.diagnostics.errors import InputError, Problem, StoreError
from dns_node.diagnostics.messages import Message, Severity
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.blocking import requests
from dns_node.features.blocking.draft import Draft, setting_of
from dns_node.features.blocking.edits import lists, names, schedules, services
from dns_node.features.blocking.edits.higher_layers import note_pause
from dns_node.features.blocking.edits.refusals import ALLOWED, BLOCKED
from dns_node.resolver.feeds.layers import Section, future_s, pause_keeps_own_rules
from dns_node.resolver.feeds.name_entries import current_entries, current_texts
from dns_node.service.access.rules import Need
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import ChangeOptions
from dns_node.service.actions.results import options_of, submit
from dns_node.service.changes.locked_changes import not_made
from dns_node.service.reports.answer import Answer, Done, Refused
from dns_node.service.requests.request import Undo
from dns_node.store.item_edits import WITH_IDS
from dns_node.store.lmdb_snapshot import LmdbSnapshot

LAYERS_CHECKED_MAX: Final = 100
_CONTRADICTED: Final = "rule_contradicted"


async def submit_undo(call: Call, request: Undo) -> Answer:
    """Undo a revision, unless a permanent rule contradicts one that would return."""
    store, warnings = call.api.store, []
    try:
        row = store.shared_snapshot().history(request.revision)
        if (row is None or row.settings) and call.may(Need("settings")):
            await store.catch_up()
            check = partial(_check, call, request.revision, store.now_ms())
            warnings = await store.plan(call.actor.name, check)
    except StoreError as error:
        return not_made(error)
    options = options_of(call, call.query if isinstance(call.query, ChangeOptions) else None)
    conflict = next((each for each in warnings if each.code == _CONTRADICTED), None)
    if conflict and not options.is_forced:
        problem = Problem("", conflict.replace(severity=Severity.ERROR), "Remove that entry first.")
        return store.readable(call.actor, Refused(Code.CONFLICT, (problem,)))
    answer = await submit(call, request)
    if isinstance(answer, Done) and warnings:
        return store.readable(call.actor, answer.with_notes(*warnings))
    return answer


def _check(call: Call, revision: int, now_ms: int, snapshot: LmdbSnapshot) -> list[Message]:
    """Return the warnings about the rules that an UNDO of *revision* would bring back."""
    row, warnings = snapshot.history(revision), list[Message]()
    # The write path reports why a revision can't be undone.
    with suppress(InputError):
        if row is None or revision == snapshot.revision() or any(map(row.item_edits, WITH_IDS)):
            return []
        pending = changed_settings(put for put, _ in SettingsUndo(snapshot, row).parts())
        before = in_force(call.api.settings, dict(snapshot.settings()))
        groups = {each.path: each for each in before.groups}
        common = Draft(call, snapshot, requests.ClientOptions(), now_ms, pending)
        warnings += _check_layer(common, before.recursion.policy)
        changed = (each for each in common.settings.groups if each != groups.get(each.path))
        for group in islice(changed, LAYERS_CHECKED_MAX):
            if isinstance(group, ViewSection):
                clients = requests.ClientOptions(view=group.name)
            else:
                clients = requests.ClientOptions(device=group.device)
            with suppress(ActionError):  # Rules may name a device that this node does not know.
                draft = Draft(call, snapshot, clients, now_ms, pending)
                warnings += _check_layer(draft, groups.get(group.path, DeviceRules("")))
    return warnings


def _check_layer(draft: Draft, old: Section) -> Iterator[Message]:
    if draft.target == old:
        return
    entries = {
        key: set(current_texts(tuple(draft.get(key) or ()), draft.now_s))
        - set(_restored(draft, old, key))
        for pair in ((ALLOWED, BLOCKED), (services.SERVICES, services.EXEMPT))
        for key, opposite in permutations(pair)
        if _restored(draft, old, opposite)
        if getattr(draft.target, key, ()) and not draft.is_in_file(setting_of(draft.target, key))
    }
    # A whole list may have had entries that the actions don't take. They return as they were.
    with suppress(ActionError, InputError):
        _add_again(draft, old)
    yield from draft.obstacles
    yield from (each for each in draft.notes if each.severity is Severity.WARNING)
    for key in entries:
        if dropped := sorted(entries[key].difference(draft.get(key) or ())):
            yield Message.warning(
                "rule_contradicted_for_now" if " until " in dropped[0] else _CONTRADICTED,
                "the {key:public} of {clients} have {entry}, which contradicts the restored rule.",
                key=key.replace("_", " "),
                clients=draft.label(),
                entry=dropped[0],
            )


def _restored(draft: Draft, old: Section, key: str) -> list[str]:
    return sorted(set(getattr(draft.target, key, None) or ()) - set(getattr(old, key, None) or ()))


def _add_again(draft: Draft, old: Section) -> None:
    """Run the actions that add the rules which the target of *draft* has, and *old* lacks."""
    restored = partial(_restored, draft, old)
    for key, add in ((BLOCKED, names.block), (ALLOWED, names.allow)):
        alike: dict[tuple[float, bool], list[str]] = {}
        for entry in current_entries(tuple(restored(key)), draft.now_s):
            keeps_own_rules = entry.keeps_own_rules or key == BLOCKED
            alike.setdefault((entry.until_s, keeps_own_rules), []).append(entry.label)
        for (until_s, keeps_own_rules), labels in alike.items():
            duration_s = None if until_s == inf else int(until_s) - ceil(draft.now_s)
            add(draft, requests.NameRule(labels, duration_s, keeps_own_rules))
    if added := restored(services.SERVICES):
        services.change_services(draft, requests.ServiceChange(add=added))
    if blocked := set(restored(services.EXEMPT)) & set(draft.target.blocked_services):
        services.change_services(draft, requests.ServiceChange(remove=sorted(blocked)))
    for key in ("block_lists", "extra_block_lists", "allow_lists"):
        for each in restored(key):
            lists.warn_if_disabled(draft, each)
    for period in getattr(draft.target, "schedule", ()):
        if period not in getattr(old, "schedule", ()):
            schedules.warn_of_period(draft, period)
    until = draft.target.paused_until
    if until != old.paused_until and future_s(until, draft.now_s):
        note_pause(draft, keeps_own_rules=pause_keeps_own_rules(draft.target))
