"""Tells how a pause, a list or a single name affects the own rules of views and devices."""

from collections.abc import Collection, Iterable
from typing import Final

from dns_node.config.block_lists import KEEP_OWN_RULES, has_list
from dns_node.config.views_section import Group, ViewSection
from dns_node.diagnostics.messages import Hint, Message
from dns_node.features.blocking.draft import Draft
from dns_node.features.blocking.service_domains import ServiceDomains
from dns_node.resolver.feeds.name_entries import (
    covering_names,
    current_entries,
    overlap,
    parse_entry,
    texts_for,
)
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

NAMES_NOTED: Final = 5
_FOR_ONE_DEVICE: Final = "For one device only, name just that device: device=NAME alone."


def note_pause(draft: Draft, *, keeps_own_rules: bool) -> None:
    """Name the views and devices whose rules a pause lifts, and those whose rules stay."""
    affected = [
        each
        for each in draft.higher
        if each.blocked_services
        or _own_lists(draft, each)
        or current_entries(each.blocked_names, draft.now_s)
    ]
    draft.note_overriding(() if keeps_own_rules else affected)
    _note_own_rules(draft, affected, are_kept=keeps_own_rules)
    if labels := draft.labels(each for each in draft.higher if each.schedule):
        text = "the schedules of these clients stay in force: {views}"
        draft.notes.append(Message.note("schedules_stay", text, views=labels))


def note_exception(draft: Draft, names: Collection[WireName], *, keeps_own_rules: bool) -> None:
    """Name the views and devices whose schedules, services or lists may block the *names*."""
    domains = ServiceDomains(draft.directory, draft.policy)

    def may_block(group: Group) -> bool:
        periods = group.schedule
        if _own_lists(draft, group) or any(each.block_all or each.block_lists for each in periods):
            return True
        services = set(group.blocked_services).union(*(each.blocked_services for each in periods))
        scheduled = [parse_entry(text).name for each in periods for text in each.blocked_names]
        return any(
            any(domains.may_overlap(each, name) for each in services)
            or any(overlap(each, name) for each in scheduled)
            for name in names
        )

    affected = list(filter(may_block, draft.higher))
    draft.note_overriding(() if keeps_own_rules else affected)
    if affected and keeps_own_rules and (plain := _find_plain_exception(draft, names)):
        text = "the exception for {name} still overrides the rules of {clients}"
        message = Message.warning(
            "own_rules_lifted", text, name=plain, clients=draft.labels(affected)
        )
        draft.notes.append(message.replace(fallback="another exception overrides some rules"))
    else:
        _note_own_rules(draft, affected, are_kept=keeps_own_rules)


def note_allow_list(draft: Draft) -> None:
    """Record that the target gets an allow list, which wins over the block lists of any layer."""
    affected = (each for each in draft.higher if _own_lists(draft, each))
    draft.note_overriding(affected, _FOR_ONE_DEVICE)


def note_list_switches(draft: Draft, enabled: Collection[str], disabled: Collection[str]) -> None:
    """Record whose rules are lifted by the lists that are switched on and off."""
    allow_lists = [rule.value for rule in draft.layers.allow_lists]
    if any(has_list(allow_lists, each) for each in enabled):
        affected = (each for each in draft.higher if _own_lists(draft, each))
        hint = "For one device only, write LIST add LIST allow device=NAME alone."
        if draft.is_common:
            hint = f"Remove the list instead. {hint}"
        draft.note_overriding(affected, hint)
        draft.note_lifting(hint)

    def loses_list(group: Group) -> bool:
        scheduled = (each for period in group.schedule for each in period.block_lists)
        return any(has_list(disabled, each) for each in (*_own_lists(draft, group), *scheduled))

    if draft.is_common:  # Only this switch reaches the lists of higher layers.
        draft.note_overriding(filter(loses_list, draft.higher), _FOR_ONE_DEVICE)
    elif not all(has_list(allow_lists, each) for each in disabled):
        draft.note_lifting()


def _find_plain_exception(draft: Draft, names: Iterable[WireName]) -> str | None:
    """Return an exception without keep-own-rules that covers any of *names* after the edit."""
    covering = [each for name in names for each in covering_names(name)]
    for section in draft.layers.sections.values():
        for text in texts_for(section.allowed_names, covering):
            entry = parse_entry(text)
            if entry.keeps_own_rules or entry.until_s <= draft.now_s:
                continue
            if section is not draft.target or text in draft.get("allowed_names"):
                return entry.label
    return None


def _own_lists(draft: Draft, group: Group) -> list[str]:
    chosen = group.block_lists_by_key.get("block_lists", ())
    own = [each for each in chosen if not has_list(draft.policy.block_lists, each)]
    return [*own, *group.extra_block_lists]


def _note_own_rules(draft: Draft, groups: Iterable[Group], *, are_kept: bool) -> None:
    if not (labels := draft.labels(groups)):
        return
    if are_kept:
        text = "these clients keep their own rules: {clients}"
        message = Message.note("own_rules_kept", text, clients=labels)
        draft.notes.append(message.replace(fallback="views and devices keep their own rules"))
        return
    hint = Hint(f". To keep those, repeat the command with {KEEP_OWN_RULES}", page=".")
    if draft.other_clients:  # The warning about the shared view has the remedy.
        hint = Hint("", page=".")
    text = "this also overrides the rules of {clients}"
    message = Message.warning("own_rules_lifted", text, hint, clients=labels)
    draft.notes.append(message.replace(fallback="this also overrides the rules of some clients"))


def warn_of_precedence(
    draft: Draft, group: Group, effect: str, own: set[WireName], names: Iterable[WireName]
) -> None:
    """Warn if the *own* names of *group*, which take precedence, cover any of *names*."""
    covered = [
        name_text(name)[:-1] for name in names if own and own.intersection(covering_names(name))
    ]
    if not covered:
        return
    if isinstance(group, ViewSection):
        kind, label = "view", group.name
    else:
        kind, label = "device", draft.locator.name_of(group.device)
    draft.notes.append(
        Message.warning(
            f"{kind}_overrides",
            "the {kind:word} {view} still {effect:public} {names:public}, because its own names "
            "take precedence. Repeat this for that {kind:word}.",
            kind=kind,
            view=label,
            effect=effect,
            names=", ".join(covered[:NAMES_NOTED]),
        )
    )
