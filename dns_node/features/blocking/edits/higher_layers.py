"""Tells how a pause, a list or a single name affects the own rules of views and devices."""

from collections.abc import Collection, Iterable, Iterator
from typing import Final

from dns_node.config.block_lists import has_list
from dns_node.config.temporary_rules import subject_of, turned_on
from dns_node.config.views_section import Group, ViewSection
from dns_node.diagnostics.messages import Message
from dns_node.features.blocking.draft import Draft
from dns_node.features.blocking.service_domains import ServiceDomains
from dns_node.resolver.feeds.layers import Section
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


def note_pause(draft: Draft, *, keeps_own_rules: bool) -> None:
    """Name the views and devices whose rules a pause lifts, and those whose rules stay."""
    affected = [
        each
        for each in draft.higher
        if own_services(draft, each)
        or _own_lists(draft, each)
        or current_entries(each.blocked_names, draft.now_s)
    ]
    _note_own_rules(draft, affected, are_kept=keeps_own_rules)
    if labels := draft.labels(each for each in draft.higher if each.schedule):
        text = "the schedules of these clients stay in force: {views}"
        message = Message.note("schedules_stay", text, views=labels)
        draft.notes.append(message.replace(fallback="schedules stay in force"))


def note_exception(draft: Draft, names: Collection[WireName], *, keeps_own_rules: bool) -> None:
    """Name the views and devices whose schedules, services or lists may block the *names*."""
    domains = ServiceDomains(draft.directory, draft.policy)

    def may_block(group: Group) -> bool:
        periods = group.schedule
        if _own_lists(draft, group) or any(each.block_all or each.block_lists for each in periods):
            return True
        services = own_services(draft, group).union(*(each.blocked_services for each in periods))
        scheduled = [parse_entry(text).name for each in periods for text in each.blocked_names]
        return any(
            any(domains.may_overlap(each, name) for each in services)
            or any(overlap(each, name) for each in scheduled)
            for name in names
        )

    affected = list(filter(may_block, draft.higher))
    if affected and keeps_own_rules and (lifting := _find_lifting_exception(draft, names)):
        text = "the exception for {name} still overrides the rules of {clients}"
        message = Message.warning(
            "own_rules_lifted", text, name=lifting, clients=draft.labels(affected)
        )
        draft.notes.append(message.replace(fallback="another exception overrides some rules"))
    else:
        _note_own_rules(draft, affected, are_kept=keeps_own_rules)


def note_overriding(draft: Draft, groups: Iterable[Group]) -> None:
    """Record that the edit lifts own rules of the higher *groups*, which a terminal confirms."""
    if labels := draft.labels(groups):
        text = "this would also override the rules of {clients}."
        draft.side_effect = Message.warning("would_lift_own_rules", text, clients=labels)


def note_disabled_lists(draft: Draft, entries: Collection[str]) -> None:
    """Name the views and devices that have subscribed to the lists that are switched off for all
    clients. They lose a list only if the cluster does not use it for everybody."""

    def users(lists: Collection[str]) -> Iterator[Group]:
        for group in draft.higher:
            scheduled = (each for period in group.schedule for each in period.block_lists)
            if any(has_list(lists, each) for each in (*_own_lists(draft, group), *scheduled)):
                yield group

    common = [each for each in entries if draft.policy.has_common_list(each)]
    _note_own_rules(draft, list(users(common)), are_kept=True)
    note_overriding(draft, users([each for each in entries if each not in common]))


def _find_lifting_exception(draft: Draft, names: Iterable[WireName]) -> str | None:
    """Return an exception with lift-own-rules that covers any of *names* after the edit."""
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
    return [*own, *group.extra_block_lists, *_turned_on(draft, group, "block_list")]


def own_services(draft: Draft, group: Group) -> set[str]:
    """Return the services that *group* blocks at all hours, for good or temporarily."""
    return {*group.blocked_services, *_turned_on(draft, group, "service")}


def _turned_on(draft: Draft, group: Group, kind: str) -> tuple[str, ...]:
    return turned_on((each for each in group.temporary_rules if each.until_s > draft.now_s), kind)


def choice_of(draft: Draft, group: Section, kind: str, value: str | None = None) -> bool | None:
    """Return whether a temporary rule of *group* turns something on or off now; None if none."""
    subject = subject_of(kind, value)
    rules = (each for each in reversed(group.temporary_rules) if each.until_s > draft.now_s)
    return next((each.enabled for each in rules if each.subject == subject), None)


def _note_own_rules(draft: Draft, groups: Collection[Group], *, are_kept: bool) -> None:
    if not (labels := draft.labels(groups)):
        return
    if are_kept:
        text = "these clients keep their own rules: {clients}"
        message = Message.note("own_rules_kept", text, clients=labels)
        draft.notes.append(message.replace(fallback="views and devices keep their own rules"))
        return
    note_overriding(draft, groups)
    text = "this also overrides the rules of {clients}"
    message = Message.warning("own_rules_lifted", text, clients=labels)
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
