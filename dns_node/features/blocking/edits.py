"""How pauses, names, lists, services, schedules and safe search change the settings.

Each public function edits a `Draft` for one view, or with the view name None, for all clients. It
raises InputError for an invalid value, and ActionError if the change can't be made.
"""

from collections.abc import Iterable, Mapping
from contextlib import suppress
from math import ceil, inf
from typing import Any, Final

import msgspec

from dns_node.config.block_lists import (
    allow_list,
    block_list,
    blocked_name,
    is_zone,
    parse_allowed_name,
    service_id,
)
from dns_node.config.cluster_settings import VIEWS
from dns_node.config.list_passwords import hide_password
from dns_node.config.schedules import Period, compose_instant, period
from dns_node.config.typed_values import ParseContext, Shape
from dns_node.config.views_section import ViewSection
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Hint, Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.diagnostics.suggestions import did_you_mean
from dns_node.features.blocking import requests
from dns_node.features.blocking.catalog import list_entry, list_label
from dns_node.features.blocking.draft import POLICY, Draft
from dns_node.resolver.feeds.blocking_times import (
    bedtime_lifted_until_s,
    next_bedtime_s,
    pause_end_s,
)
from dns_node.resolver.feeds.generated_zones import parse_entries, without_wildcard
from dns_node.resolver.feeds.policy_settings import services_source
from dns_node.resolver.feeds.policy_tables import read_state
from dns_node.resolver.feeds.services import stored_services
from dns_node.service.actions.errors import ActionError
from dns_node.wire.names import ancestors, name_text, parse_name
from dns_node.wire.rrset import WireName

ALLOWED: Final = "allowed_names"
BLOCKED: Final = "blocked_names"
SERVICES: Final = "blocked_services"
DISABLED: Final = "disabled_lists"
NAMES_NOTED: Final = 5
_FILE_SUFFIXES: Final = (".txt", ".list", ".lst", ".hosts", ".conf", ".csv", ".json")
"""Endings of list files that are not top-level domains."""
_NEEDS_VIEW: Final = "A schedule is for a device or a view. Add device=NAME or view=NAME."
_MISSING: Final = {
    BLOCKED: ("blocked names", "BLOCK list shows them by view. If a list blocks it, use ALLOW."),
    ALLOWED: ("allowed names", "ALLOW list shows them by view."),
    "block_lists": ("block lists", "LIST shows them by view."),
    "allow_lists": ("allow lists", "LIST shows them by view."),
    "schedule": ("periods", "BLOCKING shows them."),
}
"""For each key, the name of its items, and the hint for an item that is not there."""
_OPPOSITE: Final = {
    BLOCKED: ALLOWED,
    ALLOWED: BLOCKED,
    "block_lists": "allow_lists",
    "allow_lists": "block_lists",
}
_REMOVAL: Final = {
    BLOCKED: "BLOCK remove {}",
    ALLOWED: "ALLOW remove {}",
    "block_lists": "LIST remove {}",
    "allow_lists": "LIST remove {} allow",
}


def pause(draft: Draft, view_name: str | None, wanted: requests.BlockingPause) -> None:
    """Pause blocking, in place of any earlier pause."""
    until = compose_instant(ceil(draft.now_s) + wanted.duration_s)
    draft.set(view_name, "paused_until", until)
    draft.notes.append(
        Message.note("paused", "blocking resumes by itself at {until:word}", until=until)
    )
    if view_name is None and (names := _names_of(view for view in draft.views if view.schedule)):
        draft.notes.append(
            Message.note(
                "schedules_stay", "the schedules of these views stay in force: {views}", views=names
            )
        )


def give_more_time(draft: Draft, view_name: str | None, wanted: requests.MoreTime) -> None:
    """Put off the current bedtime, or else the next one. All other blocking stays in force."""
    if view_name is None:
        raise ActionError.of(Code.INVALID, _NEEDS_VIEW)
    start_s = next_bedtime_s(draft.policy, draft.view(view_name), draft.now_s)
    if start_s is None:
        hint = Hint(
            "BLOCKING pause lifts lists, names and services.",
            page="A pause lifts lists, names and services.",
        )
        raise ActionError.of(Code.CONFLICT, "There is no bedtime to put off.", hint)
    until = compose_instant(ceil(start_s) + wanted.duration_s)
    draft.set(view_name, "bedtime_lifted_until", until)
    draft.notes.append(
        Message.note(
            "bedtime_lifted",
            "no bedtime until {until:word}; all other blocking stays in force",
            until=until,
        )
    )


def resume(draft: Draft, view_name: str | None, _body: None) -> None:
    """End a pause, and the extra time before a bedtime."""
    if view_name is not None and bedtime_lifted_until_s(draft.view(view_name), draft.now_s):
        draft.set(view_name, "bedtime_lifted_until", None)
    elif draft.get(view_name, "paused_until") is None:
        draft.notes.append(
            Message.note(
                "no_pause",
                "note: there is no pause for {clients:public}",
                clients=_clients(view_name),
            ).replace(is_detail=True)
        )
    draft.set(view_name, "paused_until", None)
    if view_name is not None:
        if pause_end_s(draft.policy, draft.now_s):
            draft.notes.append(Message.warning("common_pause", "the pause for all clients goes on"))
    elif names := _names_of(view for view in draft.views if pause_end_s(view, draft.now_s)):
        draft.notes.append(
            Message.warning("views_paused", "the pauses of these views go on: {views}", views=names)
        )


def block(draft: Draft, view_name: str | None, wanted: requests.NameRule) -> None:
    """Block names, and remove the exceptions for the same names. A permanent block for all clients
    also removes those of the views."""
    names = _add_names(draft, view_name, BLOCKED, wanted)
    _drop_names(draft, view_name, ALLOWED, names)
    if view_name is None:
        is_removing = wanted.duration_s is None and not draft.is_in_file(VIEWS)
        for view in draft.views:
            allowed = _current_names(view.allowed_names, draft.now_s)
            if is_removing and _drop_names(draft, view.name, ALLOWED, names):
                draft.notes.append(
                    Message.note(
                        "exception_removed",
                        "the view {view:word} no longer has an exception for this",
                        view=view.name,
                    )
                )
                allowed -= names.keys()
            _warn_of_view(draft, view, "allows", allowed, names)
    sections = (draft.policy, *(() if view_name is None else (draft.view(view_name),)))
    if any(pause_end_s(section, draft.now_s) for section in sections):
        draft.notes.append(
            Message.warning(
                "blocking_paused", "blocking is paused, so this takes effect after the pause"
            )
        )
    own = [text for name, text in names.items() if draft.snapshot.enclosing_zone(name)]
    if own:
        draft.notes.append(
            Message.warning(
                "own_zone",
                "the cluster's own zones are not subject to blocking, and they have {names:public}",
                names=tuple(own[:NAMES_NOTED]),
            )
        )


def allow(draft: Draft, view_name: str | None, wanted: requests.NameRule) -> None:
    """Exempt names from blocking. A block of the same name is removed, unless the exception is
    temporary. An exception for all clients lifts nothing that a view blocks by name."""
    names = _add_names(draft, view_name, ALLOWED, wanted)
    if wanted.duration_s is None:
        _drop_names(draft, view_name, BLOCKED, names)
    for view in draft.views if view_name is None else ():
        _warn_of_view(draft, view, "blocks", _current_names(view.blocked_names, draft.now_s), names)


def remove_names(draft: Draft, view_name: str | None, wanted: requests.NameRemoval) -> None:
    """Remove entries from the blocked and the allowed names."""
    _require(wanted.blocked or wanted.allowed, "Give the blocked or allowed names to remove.")
    for key, texts in ((BLOCKED, wanted.blocked), (ALLOWED, wanted.allowed)):
        if not texts:
            continue
        entries = draft.get(view_name, key) or ()
        present = {_parse_entry(entry)[0] for entry in entries}
        for text in texts:
            if _parse_entry(text)[0] not in present:
                raise _missing(draft, view_name, key, text[:260])
        gone = {_parse_entry(text)[0] for text in texts}
        kept = [entry for entry in entries if _parse_entry(entry)[0] not in gone]
        draft.set(view_name, key, kept or None)


def _add_names(
    draft: Draft, view_name: str | None, key: str, wanted: requests.NameRule
) -> dict[WireName, str]:
    """Add the *wanted* names to the list *key*, and return them with their texts. An entry that
    lasts longer is kept, and entries that have ended are removed."""
    names = {}
    for text in map(str.strip, wanted.names):
        if len(text.split()) > 1:
            hint = "Give each name by itself."
            raise InputError([Problem("", f'"{text[:80]}" is not a name.', hint)])
        _read(blocked_name(), text)
        if text.lower().endswith(_FILE_SUFFIXES):
            draft.notes.append(
                Message.warning(
                    "taken_as_name",
                    "{text:public} is taken as a domain name.",
                    Hint(
                        "For the names in a file, write: LIST add "
                        f"file:///PATH/{text}{' allow' if key == ALLOWED else ''}",
                        page="For the names in a file, add it as a list.",
                    ),
                    text=text,
                )
            )
        names[parse_allowed_name(text)[0]] = text.lower().removesuffix(".") or "."
    until_s = inf if wanted.duration_s is None else ceil(draft.now_s) + wanted.duration_s
    suffix = "" if until_s == inf else f" until {compose_instant(until_s)}"
    kept, missing = [], dict(names)
    for entry in draft.get(view_name, key) or ():
        name, end_s = _parse_entry(entry)
        if end_s > draft.now_s and (name not in names or end_s >= until_s):
            if name in names and isinstance(wanted, requests.NewNames):
                what = f"The {key.replace('_', ' ')} of {_clients(view_name)} already have {entry}."
                hint = "To shorten its time, remove it first." if wanted.duration_s else ""
                raise ActionError.of(Code.CONFLICT, what, hint)
            kept.append(entry)
            missing.pop(name, None)
    draft.set(view_name, key, kept + [text + suffix for text in missing.values()])
    return names


def _drop_names(
    draft: Draft, view_name: str | None, key: str, names: Mapping[WireName, str]
) -> bool:
    """Remove the entries for *names* from the list *key*; return whether there were any."""
    # The file matters only if it has one of the names; reading the setting is then refused.
    is_fixed = view_name is None and draft.is_in_file(f"{POLICY}.{key}")
    if is_fixed and _current_names(getattr(draft.policy, key), draft.now_s).isdisjoint(names):
        return False
    entries = draft.get(view_name, key) or ()
    kept = [entry for entry in entries if _parse_entry(entry)[0] not in names]
    if len(kept) < len(entries):
        draft.set(view_name, key, kept or None)
    return len(kept) < len(entries)


def _parse_entry(entry: str) -> tuple[WireName, float]:
    """Return the name and the expiry of a stored *entry*. An invalid one stands for itself."""
    with suppress(ValueError):
        return parse_allowed_name(entry)
    return entry.encode(errors="replace"), inf


def _current_names(entries: tuple[str, ...], now_s: float) -> set[WireName]:
    return {name for name, until_s in parse_entries(entries) if until_s > now_s}


def _warn_of_view(
    draft: Draft, view: ViewSection, effect: str, own: set[WireName], names: Iterable[WireName]
) -> None:
    """Warn if the *own* names of *view*, which take precedence, cover any of *names*."""
    parents = {without_wildcard(name) for name in own}
    covered = [
        name_text(name)[:-1]
        for name in names
        if name in own or not parents.isdisjoint(set(ancestors(name)) - {name})
    ]
    if covered:
        draft.notes.append(
            Message.warning(
                "view_overrides",
                "the view {view} still {effect:public} {names:public}, because its own names take "
                "precedence. Repeat this for that view.",
                view=view.name,
                effect=effect,
                names=", ".join(covered[:NAMES_NOTED]),
            )
        )


def change_lists(draft: Draft, view_name: str | None, wanted: requests.ListChange) -> None:
    """Add, remove and switch lists. A view gets block lists in addition to those that it has."""
    given = wanted.add or wanted.remove or wanted.enable or wanted.disable
    _require(given, "Give the lists to add, remove, enable or disable.")
    keys, shape = ["block_lists"], block_list()
    if wanted.is_allow_list:
        keys, shape = ["allow_lists"], allow_list()
    elif view_name is not None:
        keys.insert(0, "extra_block_lists")
    for entry in map(list_entry, wanted.remove):
        if not _drop_list(draft, view_name, keys, entry):
            raise _missing(draft, view_name, keys[0], _read(shape, entry))
        _forget_switch(draft, view_name, entry)
    for entry in map(list_entry, wanted.add):
        if isinstance(wanted, requests.NewLists):
            _read(shape, entry)
            _check_new_list(draft, view_name, keys, entry)
        _add_list(draft, view_name, keys, entry, shape)
        _warn_if_disabled(draft, view_name, entry)
    for entries, is_on in ((wanted.enable, True), (wanted.disable, False)):
        for entry in map(list_entry, entries):
            _switch_list(draft, view_name, _read(block_list(), entry), is_on=is_on)
    names = _names_of(view for view in draft.views if view.block_lists is not None)
    if names and wanted.add and view_name is None and not wanted.is_allow_list:
        draft.notes.append(
            Message.warning(
                "views_have_lists",
                "these views have lists of their own, and don't use it: {views}. Repeat this for "
                "each view that should.",
                views=names,
            )
        )


def _has_list(entries: Iterable[str], entry: str) -> bool:
    return any(is_same_list(entry, each) for each in entries)


def _subscriptions(draft: Draft, view_name: str | None) -> list[str]:
    """Return the lists that the switches of a view, or of all clients, applied to before the edit.
    A list occurs once for each use."""
    views = draft.views if view_name is None else (draft.view(view_name),)
    has_common = view_name is None or views[0].block_lists is None
    entries = [*draft.policy.allow_lists, *(draft.policy.block_lists if has_common else ())]
    for view in views:
        entries += sum(view.block_lists_by_key.values(), view.allow_lists)
    return entries


def _switch_list(draft: Draft, view_name: str | None, entry: str, *, is_on: bool) -> None:
    disabled = draft.get(view_name, DISABLED) or ()
    if not _has_list((*disabled, *_subscriptions(draft, view_name)), entry):
        raise _missing(draft, view_name, "block_lists", entry)
    if not is_on:
        _add_list(draft, view_name, [DISABLED], entry, block_list())
        return
    if view_name is not None and _has_list(draft.policy.disabled_lists, entry):
        what = f"{list_label(entry)} is switched off for all clients."
        raise ActionError.of(Code.CONFLICT, what, "Enable it without naming a view or a device.")
    draft.set(
        view_name, DISABLED, [each for each in disabled if not is_same_list(entry, each)] or None
    )


def _forget_switch(draft: Draft, view_name: str | None, entry: str) -> None:
    """Remove the switch of a list that is being removed, unless the list has another use."""
    section = draft.policy if view_name is None else draft.view(view_name)
    uses = sum(is_same_list(entry, each) for each in _subscriptions(draft, view_name))
    if uses == 1 and _has_list(section.disabled_lists, entry):
        _drop_list(draft, view_name, [DISABLED], entry)


def _warn_if_disabled(draft: Draft, view_name: str | None, entry: str) -> None:
    own = () if view_name is None else draft.view(view_name).disabled_lists
    if _has_list((*draft.policy.disabled_lists, *own), entry):
        label = list_label(hide_password(entry))
        draft.notes.append(
            Message.warning(
                "list_disabled",
                "{label:public} is switched off",
                Hint("; LIST enable switches it on"),
                label=label,
            )
        )


def _check_new_list(draft: Draft, view_name: str | None, keys: list[str], entry: str) -> None:
    """Raise ActionError if *entry* is an unknown zone, or is in use and brings no password."""
    present = (each for key in keys for each in draft.get(view_name, key) or ())
    if hide_password(entry) == entry and any(is_same_list(entry, each) for each in present):
        what = f"{list_label(entry)} is already in use for {_clients(view_name)}."
        raise ActionError.of(Code.CONFLICT, what)
    if is_zone(entry):
        apex, external = parse_name(entry), {parse_name(zone.name) for zone in draft.policy.zones}
        if apex not in external and draft.snapshot.zone(apex) is None:
            what = f"{entry} is neither a URL nor a zone of this cluster."
            hint: str | Hint = Hint(
                f"To block this domain, write BLOCK add {entry}",
                page="To block this domain, add it to the blocked names.",
            )
            if entry.lower().endswith(_FILE_SUFFIXES):
                hint = f"For a file on every node, write file:///PATH/{entry}"
            raise ActionError.of(Code.NOT_FOUND, what, hint)


def _add_list(
    draft: Draft, view_name: str | None, keys: list[str], entry: str, shape: Shape
) -> None:
    """Put *entry* in place of an equal one in any of *keys*, so that its password can change, or
    else at the end of the first key."""
    _read(shape, entry)
    for key in keys:
        entries = draft.get(view_name, key) or ()
        if any(is_same_list(entry, each) for each in entries):
            replaced = [entry if is_same_list(entry, each) else each for each in entries]
            draft.set(view_name, key, replaced)
            return
    draft.set(view_name, keys[0], [*(draft.get(view_name, keys[0]) or ()), entry])


def _drop_list(draft: Draft, view_name: str | None, keys: list[str], entry: str) -> bool:
    """Remove *entry* from all *keys*; return whether any of them had it."""
    was_there = False
    for key in keys:
        entries = draft.get(view_name, key) or ()
        kept = [each for each in entries if not is_same_list(entry, each)]
        if len(kept) < len(entries):
            # Without `block_lists`, a view would begin to follow the lists of the cluster.
            draft.set(view_name, key, kept if kept or key == "block_lists" else None)
            was_there = True
    return was_there


def is_same_list(one: str, other: str) -> bool:
    """Return whether two entries name the same zone, or the same URL with any password."""
    if is_zone(one):
        return one.lower().rstrip(".") == other.lower().rstrip(".")
    return hide_password(one) == hide_password(other)


def change_services(draft: Draft, view_name: str | None, wanted: requests.ServiceChange) -> None:
    """Block and unblock services. Those of a view add to those of all clients."""
    _require(wanted.add or wanted.remove, "Give the services to add or to remove.")
    ids = [each.lower() for each in draft.get(view_name, SERVICES) or ()]
    removed = [_read(service_id(), text) for text in wanted.remove]
    for each in removed:
        if each not in ids:
            what = f"{each} is not among the blocked services of {_clients(view_name)}."
            raise ActionError.of(Code.NOT_FOUND, what, Hint("SERVICE list shows them by view."))
        if view_name is not None and each in draft.policy.blocked_services:
            draft.notes.append(
                Message.warning(
                    "service_still_blocked",
                    "{service:word} is still blocked for all clients",
                    service=each,
                )
            )
    ids = [each for each in ids if each not in removed] + _read_services(draft, wanted.add)
    draft.set(view_name, SERVICES, list(dict.fromkeys(ids)) or None)


def _read_services(draft: Draft, texts: list[str]) -> list[str]:
    """Return the ids in *texts*, which must be in the definitions if this node has loaded them."""
    if not (ids := [_read(service_id(), text) for text in texts]):
        return ids
    source = parse_name(services_source(draft.policy)[0])
    if not (known := stored_services(draft.directory, source)):
        has_failed = read_state(draft.directory, source)[1] is not None
        state = "could not be loaded" if has_failed else "are not loaded yet"
        draft.notes.append(
            Message.warning(
                "services_unchecked",
                "the definitions of services {state:public}, so these ids are not checked: "
                "{ids:public}. Blocking begins when the definitions arrive; a failed download or "
                "an unknown service raises an alarm.",
                state=state,
                ids=", ".join(ids),
            )
        )
    elif unknown := [each for each in ids if each not in known]:
        hint = did_you_mean(unknown[0], known) or Hint("SERVICE catalog lists the ids.")
        raise ActionError.of(Code.NOT_FOUND, f"There is no service {unknown[0]}.", hint)
    return ids


def change_schedule(draft: Draft, view_name: str | None, wanted: requests.ScheduleChange) -> None:
    """Add and remove periods of a view's schedule."""
    _require(view_name, _NEEDS_VIEW)
    _require(wanted.add or wanted.remove, "Give the periods to add or to remove.")
    periods = [(_read(period(), each), each) for each in draft.get(view_name, "schedule") or ()]
    for pattern in wanted.remove:
        found = [each for each, _ in periods if _matches(each, pattern)]
        if not found:
            raise _missing(draft, view_name, "schedule", f"{pattern.start[:9]}-{pattern.end[:9]}")
        exact = [each for each in found if _blocked_kinds(each) == _blocked_kinds(pattern)]
        periods = [pair for pair in periods if pair[0] not in (exact or found)]
    for added in wanted.add:
        _require(
            added.block_all
            != any((added.block_lists, added.blocked_names, added.blocked_services)),
            "A period blocks either all names, or some lists, names and services.",
        )
        value = {key: each for key, each in msgspec.to_builtins(added).items() if each}
        if added.block_lists:
            value["block_lists"] = list(map(list_entry, added.block_lists))
        if added.blocked_services:
            value[SERVICES] = _read_services(draft, added.blocked_services)
        new = _read(period(), value)
        _warn_of_period(draft, view_name, new)
        periods = [*(pair for pair in periods if pair[0] != new), (new, value)]
    draft.set(view_name, "schedule", [value for _, value in periods] or None)
    if wanted.time_zone is not None:
        draft.set(None, "time_zone", wanted.time_zone)
    elif wanted.add and draft.policy.time_zone is None:
        draft.notes.append(
            Message.warning(
                "times_in_utc",
                "the times are in UTC.",
                Hint(
                    f"For local time, set {POLICY}.time_zone, for example to Europe/Oslo.",
                    page="For local time, choose a time zone.",
                ),
            )
        )


def _warn_of_period(draft: Draft, view_name: str | None, new: Period) -> None:
    """Warn of the lists and names that the period *new* can't block."""
    for entry in new.block_lists:
        _warn_if_disabled(draft, view_name, entry)
        if is_zone(entry) and draft.snapshot.zone(_parse_entry(entry)[0]) is None:
            draft.notes.append(
                Message.note(
                    "taken_as_list",
                    "{entry:public} is taken for a list.",
                    Hint(f"For a domain, write name={entry}"),
                    entry=entry,
                )
            )
    entries = (*draft.policy.allowed_names, *(draft.get(view_name, ALLOWED) or ()))
    allowed = _current_names(entries, draft.now_s)
    for entry in new.blocked_names:
        if not allowed.isdisjoint(ancestors(_parse_entry(entry)[0])):
            draft.notes.append(
                Message.warning(
                    "exception_overrides",
                    "an exception keeps {entry:public} allowed",
                    Hint("; see ALLOW list"),
                    entry=entry,
                )
            )


def _blocked_kinds(one: Period | requests.SchedulePeriod) -> list[bool]:
    kinds = (one.block_all, one.block_lists, one.blocked_names, one.blocked_services)
    return list(map(bool, kinds))


def _matches(stored: Period, pattern: requests.SchedulePeriod) -> bool:
    lists = {hide_password(list_entry(entry)) for entry in pattern.block_lists}
    names = set(map(_parse_entry, pattern.blocked_names))
    return (
        (stored.start, stored.end) == (pattern.start.zfill(5), pattern.end.zfill(5))
        and set(pattern.days) in (set(), set(stored.days))
        and lists in (set(), set(stored.block_lists))
        and names in (set(), set(map(_parse_entry, stored.blocked_names)))
        and set(map(str.lower, pattern.blocked_services)) in (set(), set(stored.blocked_services))
        and stored.block_all >= pattern.block_all
    )


def set_safe_search(draft: Draft, view_name: str | None, wanted: requests.SafeSearch) -> None:
    """Turn safe search on or off, or restore its default."""
    draft.set(view_name, "safe_search", wanted.enabled)
    if wanted.youtube is not None or (wanted.enabled is None and view_name is not None):
        draft.set(view_name, "safe_search_youtube", wanted.youtube)
    others = (view for view in draft.views if view.safe_search == (not wanted.enabled))
    if view_name is None and (names := _names_of(others)):
        draft.notes.append(
            Message.note(
                "views_keep_choice", "these views keep their own choice: {views}", views=names
            )
        )


def _read(shape: Shape, value: Any) -> Any:
    """Return the parsed *value*. Raises InputError."""
    reading = ParseContext("/")
    found = shape.read(value, "", reading)
    if reading.problems:
        raise InputError([Problem("", each.what, each.hint) for each in reading.problems])
    return found


def _require(given: object, what: str) -> None:
    if not given:
        raise ActionError.of(Code.INVALID, what)


def _missing(draft: Draft, view_name: str | None, key: str, item: str) -> ActionError:
    noun, listing = _MISSING[key.removeprefix("extra_")]
    hint: str | Hint = Hint(listing)
    what = f"{list_label(item)} is not among the {noun} of {_clients(view_name)}."
    if key != "schedule" and draft.may_read:
        hint = _locate(draft, view_name, key.removeprefix("extra_"), item) or hint
    return ActionError.of(Code.NOT_FOUND, what, hint)


def _locate(draft: Draft, view_name: str | None, key: str, item: str) -> str | Hint:
    """Return a hint that says where *item* is, or which entry of *key* resembles it; or ''."""
    for kind in (key, _OPPOSITE[key]):
        for place in (view_name, None, *(view.name for view in draft.views)):
            if any(is_same_list(item, each) for each in _entries(draft, place, kind)):
                line = _REMOVAL[kind].format(hide_password(item)) + f" view={place}" * bool(place)
                where = f"the {_MISSING[kind][0]} of {_clients(place)}"
                return Hint(
                    f"It is among {where}; {line} removes it there.", page=f"It is among {where}."
                )
    entries = _entries(draft, view_name, key)
    urls = [each for each in entries if "://" in each and item.rstrip(".") in each]
    return f"Did you mean {urls[0]}?" if len(urls) == 1 else did_you_mean(item, entries)


def _entries(draft: Draft, view_name: str | None, key: str) -> list[str]:
    """Return the names or lists of *key* before the edit, without their times and passwords."""
    section = draft.policy if view_name is None else draft.view(view_name)
    entries = (*(getattr(section, key) or ()), *getattr(section, f"extra_{key}", ()))
    return [hide_password(each.partition(" ")[0]) for each in entries]


def _clients(view_name: str | None) -> str:
    return "all clients" if view_name is None else f"the view {view_name}"


def _names_of(views: Iterable[ViewSection]) -> str:
    return ", ".join(view.name for view in views)
