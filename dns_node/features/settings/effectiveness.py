"""Makes a change of settings take effect, or refuses it unless it is forced.

The hooks examine only what a client asks for. They leave alone UNDO, the node's own changes, and
the edits that other features add, such as rules that follow a renamed zone.
"""

import json
from collections.abc import Iterator, Mapping
from dataclasses import replace

from dns_node.cluster.operations.conditions import SettingIs
from dns_node.cluster.operations.settings import PutSetting, changed_settings
from dns_node.config.cluster_settings import RECURSION, parse_setting, shown_value
from dns_node.config.implied_modes import IMPLIED_MODES, ImpliedMode
from dns_node.config.ineffective import find_caused_harm
from dns_node.config.recursion_checks import ServerList, check_loops
from dns_node.config.setting_origin import Overrides
from dns_node.config.shared_settings import LIVE, effective_value, read_shared
from dns_node.config.unserved_clients import QUERY, find_refused_networks
from dns_node.diagnostics.errors import Problem
from dns_node.diagnostics.messages import Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.service.changes.validation import (
    AcceptedChange,
    Occasion,
    PendingChange,
    Stage,
    guard,
    only_for,
    rewrite,
    warning,
)
from dns_node.service.reports.answer import Refused
from dns_node.service.requests.request import Edits


@rewrite
@only_for(PutSetting)
def follow_with_mode(change: PendingChange) -> Edits:
    """Choose the mode that a list needs when the list gets a new item, and reset that mode when
    the list loses its last item. A change that sets the mode itself stays as it is."""
    edits, asked, stored = change.edits, _requested(change), change.snapshot.setting
    for implied in IMPLIED_MODES:
        items_key, mode_key, modes = implied
        if items_key not in asked or mode_key in asked:
            continue
        mode = read_shared(mode_key, stored(mode_key))
        had_items = bool(stored(items_key))
        if _gains_items(change, implied) and mode not in modes:
            put = PutSetting(mode_key, json.dumps(modes[0]))
        elif had_items and not read_shared(items_key, asked[items_key]) and mode == modes[0]:
            put = PutSetting(mode_key, None)
        else:
            continue
        conditions = (*edits.preconditions, SettingIs(mode_key, stored(mode_key)))
        edits = replace(edits, operations=(*edits.operations, put), preconditions=conditions)
    return edits


@rewrite
@only_for(PutSetting)
def admit_clients(change: PendingChange) -> Edits:
    """Let the new clients of the resolver query, unless the change is forced or names
    `access.query` itself."""
    edits, stored = change.edits, change.snapshot.setting(QUERY)
    if change.options.is_forced or QUERY in _requested(change):
        return edits
    if not (refused := _refused_clients(change)):
        return edits
    value = json.loads(shown_value(LIVE[QUERY], stored))
    items = [value] if isinstance(value, str) else value
    put = PutSetting(QUERY, parse_setting(LIVE[QUERY], json.dumps([*items, *refused])))
    conditions = (*edits.preconditions, SettingIs(QUERY, stored))
    return replace(edits, operations=(*edits.operations, put), preconditions=conditions)


@warning(Occasion.SETTINGS_CHANGED)
def report_admitted_clients(change: AcceptedChange) -> Iterator[Message]:
    """Yield a note if *change* has the edit that `admit_clients` appends."""
    names = [name for name in changed_settings(change.command.operations) if name in LIVE]
    if change.history and names[-1:] == [QUERY] and RECURSION in names:
        yield Message.note("query_follows", "access.query was changed along with access.recursion")


@guard(Stage.NOT_SMALL, order=15)
@only_for(PutSetting)
def refuse_ineffective(change: PendingChange) -> Refused | None:
    """Refuse an unforced change that a node's own configuration or another key would defeat."""
    if change.options.is_forced or not (asked := _requested(change)):
        return None
    problems = [*_find_ignored_lists(change, asked), *_find_loops(change, asked)]
    if change.is_direct and change.may_read():
        stored = dict(change.snapshot.settings())
        changed = changed_settings(change.edits.operations)
        after = {name: text for name, text in (stored | changed).items() if text is not None}
        problems += find_caused_harm(change.settings, after, {e: stored.get(e) for e in changed})
    for network in _refused_clients(change):
        what = f"{network} would get no answers, because {QUERY} lacks it."
        problems.append(Problem(RECURSION, what, "Add it there too."))
    if change.overrides is not None:
        problems += _find_overridden(change, asked, change.overrides)
    return Refused(Code.NEEDS_FORCE, tuple(dict.fromkeys(problems))) if problems else None


def _requested(change: PendingChange) -> dict[str, str | None]:
    """Return the JSON values, by configuration key, that a client asks to store."""
    if not isinstance(change.request, Edits) or change.actor.is_node:
        return {}
    asked = changed_settings(change.request.operations)
    return {name: text for name, text in asked.items() if name in LIVE}


def _gains_items(change: PendingChange, implied: ImpliedMode) -> bool:
    name = implied.items_key
    before = change.snapshot.setting(name)
    after = _requested(change).get(name, before)
    return not set(read_shared(name, after)) <= set(read_shared(name, before))


def _find_overridden(
    change: PendingChange, asked: Mapping[str, str | None], overrides: Overrides
) -> Iterator[Problem]:
    # An edit may store keys again that it has not changed. They count only if there are no others.
    edited = [name for name in asked if asked[name] != change.snapshot.setting(name)]
    for name in edited or asked:
        yield from overrides.find_conflicts(name, [read_shared(name, asked[name])])
    if QUERY not in asked and (query := changed_settings(change.edits.operations).get(QUERY)):
        yield from overrides.find_conflicts(QUERY, [read_shared(QUERY, query)])
    for implied in IMPLIED_MODES:
        if _gains_items(change, implied):
            yield from overrides.find_conflicts(implied.mode_key, implied.modes)
        if implied.mode_key in (edited or asked) and asked[implied.mode_key] is None:
            # Where the cluster has no mode, a node's own list implies one.
            yield from overrides.find_conflicts(implied.items_key, [()])


def _find_ignored_lists(
    change: PendingChange, asked: Mapping[str, str | None]
) -> Iterator[Problem]:
    for implied in IMPLIED_MODES:
        if implied.mode_key in asked and _gains_items(change, implied):
            mode = read_shared(implied.mode_key, asked[implied.mode_key])
            if mode not in implied.modes:
                what = f"are not used in the mode {mode}."
                yield Problem(implied.items_key, what, f"Leave out {implied.mode_key}.")


def _refused_clients(change: PendingChange) -> list[str]:
    """Return the networks that *change* adds to `access.recursion`, and `access.query` refuses."""
    if RECURSION not in (asked := _requested(change)):
        return []
    settings, stored = change.settings, change.snapshot.setting
    query = changed_settings(change.edits.operations).get(QUERY, stored(QUERY))
    before = set(read_shared(RECURSION, stored(RECURSION)))
    added = tuple(each for each in read_shared(RECURSION, asked[RECURSION]) if each not in before)
    query = effective_value(settings, QUERY, query)
    return find_refused_networks(replace(settings.access, query=query, recursion=added))


def _find_loops(change: PendingChange, asked: Mapping[str, str | None]) -> Iterator[Problem]:
    for name in sorted(asked.keys() & {"recursion.upstreams", "recursion.reserve_upstreams"}):
        before = read_shared(name, change.snapshot.setting(name))
        added = tuple(each for each in read_shared(name, asked[name]) if each not in before)
        servers = ServerList(name, added, change.settings.recursion.upstream_transport, False)
        yield from check_loops(servers, change.settings.nodes)
