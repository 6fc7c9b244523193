"""Blocks and allows single names.

A name may have several entries, of which the one that ends first decides. So a new entry replaces
only those that would end before it or with it, and the others apply again afterwards.
"""

from collections.abc import Mapping
from math import inf
from typing import Final

from dns_node.config.block_lists import blocked_name
from dns_node.config.cluster_settings import check_size
from dns_node.config.device_rules import DeviceRules
from dns_node.config.schedules import compose_instant
from dns_node.diagnostics.messages import Hint, Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.blocking import requests
from dns_node.features.blocking.draft import Draft, setting_of
from dns_node.features.blocking.edits.higher_layers import (
    NAMES_NOTED,
    note_exception,
    note_overriding,
    warn_of_precedence,
)
from dns_node.features.blocking.edits.refusals import (
    ALLOWED,
    BLOCKED,
    FILE_SUFFIXES,
    missing,
    read_value,
    require,
)
from dns_node.features.blocking.edits.temporary import cancel, end_s
from dns_node.features.blocking.name_checks import check_name
from dns_node.features.blocking.obstacles import OBSTACLE_TEXTS, Obstacles
from dns_node.resolver.feeds.layers import (
    Section,
)
from dns_node.resolver.feeds.name_entries import (
    Entry,
    current_entries,
    current_texts,
    parse_entry,
    texts_for,
)
from dns_node.service.actions.errors import ActionError
from dns_node.wire.names import ROOT
from dns_node.wire.rrset import WireName

_EVERYTHING: Final = frozenset((ROOT, b"\1*" + ROOT))


def block(draft: Draft, wanted: requests.NameRule) -> None:
    """Block names. On request, a permanent block for all clients also removes the exceptions of
    views and devices for the same names."""
    names = _add_names(draft, BLOCKED, ALLOWED, wanted)
    if draft.is_common and not _EVERYTHING.isdisjoint(names):
        hint = Hint("To choose the clients, add device=NAME or view=NAME.", page="")
        text = "this cuts all clients off from the Internet."
        draft.obstacles.append(Message.warning("blocks_everybody", text, hint))
    is_removing = draft.is_common and wanted.duration_s is None and not wanted.keep_own_rules
    overridden = []
    for group in [each for each in draft.higher if each.allowed_names]:
        allowed = _current_names(group.allowed_names, draft.now_s)
        may_remove = is_removing and not draft.is_in_file(setting_of(group))
        if may_remove and _drop_names(draft, group, ALLOWED, names, inf):
            text = "{clients} no longer has an exception for this"
            draft.notes.append(
                Message.note("exception_removed", text, clients=draft.labels([group]))
            )
            allowed -= names.keys()
            overridden.append(group)
        warn_of_precedence(draft, group, "allows", allowed, names)
    note_overriding(draft, overridden)
    if draft.layers.paused_by(max(draft.layers.sections)) is not None:
        draft.notes.append(
            Message.warning(
                "blocking_paused", "blocking is paused, so this takes effect after the pause"
            )
        )
    obstacles = Obstacles(draft.snapshot, draft.settings, draft.layers.view, draft.directory)
    found = {text: obstacles.for_name(name) for name, text in names.items()}
    for obstacle in dict.fromkeys(filter(None, found.values())):
        answered = tuple(text for text in found if found[text] == obstacle)
        draft.obstacles.append(
            Message.warning(
                obstacle,
                "{reason:public}, and they include {names:public}",
                reason=OBSTACLE_TEXTS[obstacle],
                names=answered[:NAMES_NOTED],
            )
        )


def allow(draft: Draft, wanted: requests.NameRule) -> None:
    """Exempt names from blocking. An exception lifts nothing that a higher layer blocks by name."""
    names = _add_names(draft, ALLOWED, BLOCKED, wanted)
    for group in draft.higher:
        blocked = _current_names(group.blocked_names, draft.now_s)
        warn_of_precedence(draft, group, "blocks", blocked, names)
    note_exception(draft, names, keeps_own_rules=wanted.keep_own_rules)


def remove_names(draft: Draft, wanted: requests.NameRemoval) -> None:
    """Remove entries from the blocked and the allowed names, and end temporary rules."""
    given = wanted.blocked or wanted.allowed or wanted.temporary
    require(given, "Give the blocked or allowed names to remove.")
    for word in dict.fromkeys(wanted.temporary):
        cancel(draft, word)
    for key, texts in ((BLOCKED, wanted.blocked), (ALLOWED, wanted.allowed)):
        if texts:
            _remove(draft, key, texts, wanted.until)


def _remove(draft: Draft, key: str, texts: list[str], until: str | None) -> None:
    names = {parse_entry(text).name: text for text in texts}
    if key == BLOCKED and requests.ALL in texts:
        names |= dict.fromkeys(_EVERYTHING, requests.ALL)
    kept, found = [], set()
    for text in draft.get(key) or ():
        entry = parse_entry(text)
        if entry.name in names and until in (None, _end_text(entry)):
            found.add(names[entry.name])
        else:
            kept.append(text)
    for text in names.values():
        if text not in found:
            raise missing(draft, key, text[:260])
    draft.set(key, kept or None)


def _end_text(entry: Entry) -> str:
    return "never" if entry.until_s == inf else compose_instant(entry.until_s)


def _add_names(
    draft: Draft, key: str, opposite: str, wanted: requests.NameRule
) -> dict[WireName, str]:
    """Add the *wanted* names to the list *key*, and return them with their texts. Entries that have
    ended are removed."""
    check_size(setting_of(draft.target, key), sum(map(len, set(wanted.names))))
    names = dict(_read_name(draft, key, text.strip(), wanted.replaces) for text in wanted.names)
    require(wanted.replaces or not wanted.replaces_until, "replaces_until needs replaces.")
    if wanted.replaces is not None:
        _remove(draft, key, [wanted.replaces], wanted.replaces_until)
    until_s = end_s(draft, wanted.duration_s)
    has_dropped = _drop_names(draft, draft.target, opposite, names, until_s)
    others = current_entries(texts_for(getattr(draft.target, opposite), names), until_s)
    contested = {each.name for each in others}
    keeps = key == BLOCKED or wanted.keep_own_rules or isinstance(draft.target, DeviceRules)
    added = {name: Entry(name, label, until_s, keeps) for name, label in names.items()}
    current = current_texts(tuple(draft.get(key) or ()), draft.now_s)
    replaced = set()
    for text in texts_for(current, names):
        entry = parse_entry(text)
        is_sufficient = entry.keeps_own_rules == keeps and entry.name not in contested
        if is_sufficient and entry.until_s >= until_s:
            if isinstance(wanted, requests.NewNames) and not has_dropped:
                what = Message.quoting(
                    "The {names:public} of {clients} already have {entry}.",
                    "The {names:public} already have this name.",
                    names=key.replace("_", " "),
                    clients=draft.label(),
                    entry=text,
                )
                hint = "To shorten its time, remove it first." if wanted.duration_s else ""
                raise ActionError.of(Code.CONFLICT, what, hint)
            added.pop(entry.name, None)
        elif entry.until_s <= until_s:
            replaced.add(text)
    kept = [text for text in current if text not in replaced]
    draft.set(key, [*kept, *map(str, added.values())])
    return names


def _read_name(draft: Draft, key: str, text: str, replaced: str | None) -> tuple[WireName, str]:
    """Return the name *text* and its stored spelling. Raises InputError."""
    if key == BLOCKED and text.lower() == requests.ALL:
        text = "."
    if text not in ("*", replaced):
        check_name(text)
    read_value(blocked_name(), text)
    if text.lower().endswith(FILE_SUFFIXES):
        draft.obstacles.append(
            Message.warning(
                "taken_as_name",
                "{text:public} looks like a file, not a domain name.",
                Hint(
                    "For the names in a file, write: LIST add "
                    f"file:///PATH/{text}{' allow' if key == ALLOWED else ''}",
                    page="For the names in a file, add it as a list.",
                ),
                text=text,
            )
        )
    return parse_entry(text).name, text.lower().removesuffix(".") or "."


def _drop_names(
    draft: Draft, section: Section, key: str, names: Mapping[WireName, str], until_s: float
) -> bool:
    """Remove the entries for *names* that end by *until_s*; return whether any was in force."""

    def is_covered(entry: Entry) -> bool:
        return entry.name in names and entry.until_s <= until_s

    if section is draft.target and not draft.is_in_file(setting_of(section, key)):
        draft.get(key)  # This makes the list a precondition of the change.
    if not any(
        map(is_covered, current_entries(texts_for(getattr(section, key), names), draft.now_s))
    ):
        return False
    own = draft.get(key, section) or ()  # A view may only have inherited the entries.
    kept = [text for text in own if not is_covered(parse_entry(text))]
    draft.set(key, kept or None, section)
    return len(kept) < len(own)


def _current_names(texts: tuple[str, ...], now_s: float) -> set[WireName]:
    return {each.name for each in current_entries(texts, now_s)}
