"""The script that copies the settings to another cluster."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from itertools import batched
from typing import Final

from dns_node.cluster.operations.needs import SIGNING
from dns_node.cluster.operations.note_keys import REFUSALS
from dns_node.cluster.operations.settings import ANCHOR
from dns_node.config.cluster_settings import PRIVATE, RECURSION, shown_value
from dns_node.config.implied_modes import IMPLIED_MODES
from dns_node.config.ineffective import find_caused_harm
from dns_node.config.schema import Settings
from dns_node.config.setting_origin import Overrides
from dns_node.config.shared_settings import LIVE, read_shared
from dns_node.config.unserved_clients import find_refused_networks
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.replies import ScriptOnly, VerbReply
from dns_node.service.known_views import find_visibility
from dns_node.service.reading import SettingState, list_settings
from dns_node.service.requests.sealed_settings import has_stored_passwords
from dns_node.store.domain_sets import read_sets
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.rows import NOTE_PREFIX
from dns_node.wire.names import name_text

DOMAINS_PER_LINE: Final = 1000
_OWN_KEYS: Final = NOTE_PREFIX, SIGNING, REFUSALS


@action(right=Need("read"))
async def export_settings(call: Call[bool]) -> VerbReply:
    """Print the settings as console lines. If the query is false, leave out the defaults."""
    settings, overrides = call.api.settings, call.api.overrides()

    def compose(snapshot: LmdbSnapshot) -> VerbReply:
        states = list_settings(snapshot, settings)
        listed = [each for each in states if call.query or each.stored is not None]
        stored = dict(snapshot.settings())
        listed += _unused_modes(states)
        lines = [_export_line(each, call, overrides, stored) for each in listed]
        lines = lines or ["# All settings have their defaults; SETTINGS all lists them."]
        private = _privacy_lines(snapshot, settings)
        return VerbReply((*private, *lines, *_set_lines(snapshot), *_remarks(snapshot, states)))

    return await call.api.store.plan(call.actor.name, compose)


def setting_line(state: SettingState, call: Call) -> str:
    """Return the console line that gives a setting its stored value, if *call* may see that."""
    if state.setting.name in PRIVATE and state.stored and not call.may(Need("settings")):
        return f"# {state.setting.name} is hidden."
    return f"SETTINGS {state.setting.name} {shown_value(state.setting, state.stored)}"


def _export_line(
    state: SettingState, call: Call, overrides: Overrides, stored: Mapping[str, str]
) -> str:
    """Return the `setting_line` in a form that this cluster does not refuse as ineffective."""
    line, name = setting_line(state, call), state.setting.name
    if name not in LIVE or line.startswith("#"):
        return line
    is_refused = any(overrides.find_conflicts(name, [read_shared(name, state.stored)]))
    if name == RECURSION and find_refused_networks(overrides.launch.settings.access):
        is_refused = True
    if state.stored is not None and find_caused_harm(call.api.settings, stored, {name: None}):
        is_refused = True
    for items_key, mode_key, modes in IMPLIED_MODES:
        if name == items_key and state.stored is not None:
            is_refused |= any(overrides.find_conflicts(mode_key, modes))
        elif name == mode_key and state.stored is None:
            is_refused |= any(overrides.find_conflicts(items_key, [()]))
    if not is_refused:
        return line
    return f"# {line}" if state.stored is None else f"{line} --force"


def _unused_modes(states: Sequence[SettingState]) -> Iterator[SettingState]:
    """Yield the modes that ignore a stored list. They must follow it, since it implies another."""
    by_name = {each.setting.name: each for each in states}
    for items_key, mode_key, modes in IMPLIED_MODES:
        mode = by_name[mode_key]
        if by_name[items_key].stored and read_shared(mode_key, mode.stored) not in modes:
            yield mode


def _privacy_lines(snapshot: LmdbSnapshot, settings: Settings) -> Iterator[str]:
    """Yield the lines that keep the zones private, even if the line for the views fails. A name
    that inherits nothing must come before the names above it."""
    visibility = find_visibility(snapshot, settings)
    own = sorted(visibility.reserved, key=lambda apex: (-len(apex), apex))
    for apex in (*own, *sorted(visibility.private - visibility.reserved)):
        yield ScriptOnly(f"ZONE unpublish {name_text(apex)}")


def _set_lines(snapshot: LmdbSnapshot) -> Iterator[str]:
    sets = defaultdict[str, list[str]](list)
    for name, part in read_sets(snapshot.setting):
        sets[name] += part  # In the order of the rows, so that each line changes only a few.
    for name, domains in sorted(sets.items()):
        yield f"# Domains in the set {name}: {len(domains)}. ROUTE domains {name} lists them."
        for batch in batched(domains, DOMAINS_PER_LINE):
            words = " ".join(f"{each}." for each in sorted(batch))
            yield ScriptOnly(f"ROUTE include {name} {words}")


def _remarks(snapshot: LmdbSnapshot, states: Sequence[SettingState]) -> Iterator[str]:
    keys = (key for key, _ in snapshot.values())
    kinds = {
        "zones and their pools": any(snapshot.zones()),
        "accounts and their TSIG keys": snapshot.accounts(),
        "the passwords of servers and lists": has_stored_passwords(snapshot),
        "the ACME certificate": snapshot.secrets("acme "),
        "negative trust anchors from NTA": any(
            n.startswith(ANCHOR) for n, _ in snapshot.settings()
        ),
        "the key-value store": any(not key.startswith(_OWN_KEYS) for key in keys),
    }
    if stored := [what for what, is_stored in kinds.items() if is_stored]:
        yield f"# Not in this list, but in a backup: {'; '.join(stored)}."
    if names := [each.setting.name for each in states if each.is_in_file]:
        yield f"# Not in this list, but in this node's configuration: {', '.join(names)}."
