"""Adds and ends the temporary rules for services, lists and switches.

As with names, a new rule replaces only those that would end before it or with it, and the others
apply again afterwards. So a lasting rule replaces all temporary ones.
"""

from collections.abc import Callable
from math import ceil, inf
from typing import Any

from dns_node.config.schedules import compose_instant
from dns_node.config.temporary_rules import (
    TEMPORARY_RULES,
    TemporaryRule,
    by_precedence,
    subject_of,
    temporary_rule,
)
from dns_node.diagnostics.messages import Hint, Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.blocking.catalog import CATALOG
from dns_node.features.blocking.draft import Draft, setting_of
from dns_node.features.blocking.edits.refusals import about_target, read_value
from dns_node.service.actions.errors import ActionError

_SHAPE = temporary_rule()


def end_s(draft: Draft, duration_s: int | None) -> float:
    """Return the Unix time at which a new rule ends; infinity without a duration."""
    return inf if duration_s is None else ceil(draft.now_s) + duration_s


def add_temporary(
    draft: Draft,
    duration_s: int,
    kind: str,
    value: str | None = None,
    *,
    enabled: bool,
    is_lasting: bool = False,
) -> None:
    """Turn something on or off for *duration_s*. *is_lasting* says that the target's lasting rules
    have the same effect. Raises InputError."""
    item: dict[str, Any] = {"kind": kind, "value": value} if value else {"kind": kind}
    item |= {"enabled": enabled, "until": compose_instant(end_s(draft, duration_s))}
    new = read_value(_SHAPE, item)
    _drop(draft, lambda each: each.subject == new.subject and each.until_s <= new.until_s)
    items = draft.get(TEMPORARY_RULES) or []
    rules = [read_value(_SHAPE, each) for each in items]
    longer = by_precedence(each for each in rules if each.subject == new.subject)
    if is_lasting and all(each.enabled == enabled for each in longer):
        text = "{effect:public} permanently, and that stays so"
        draft.notes.append(Message.warning("already_permanent", text, effect=new.effect))
    elif longer and longer[-1].enabled == enabled:
        text = "{effect:public} until {until} already; to shorten that, cancel the rule first"
        until = longer[-1].until
        draft.notes.append(Message.warning("lasts_longer", text, effect=new.effect, until=until))
    else:
        items = [*items, item]
    draft.set(TEMPORARY_RULES, items or None)


def end_temporary(draft: Draft, kind: str, value: str | None = None) -> bool:
    """Remove the target's temporary rules for one thing; return whether any turned it on."""
    subject = subject_of(kind, value)
    return any(each.enabled for each in _drop(draft, lambda each: each.subject == subject))


def cancel(draft: Draft, word: str) -> None:
    """End the temporary rules for the service, list, domain or switch *word*. Raises ActionError if
    there are none."""
    urls = (each.url for each in CATALOG if each.id == word.lower())
    values = {subject_of("", each)[1] for each in (word, *urls)}
    switch = word.lower().replace("-", "_")

    def is_meant(rule: TemporaryRule) -> bool:
        kind, value = rule.subject
        return value in values if value else switch in (kind, kind.removesuffix("_youtube"))

    if not _drop(draft, is_meant):
        what = about_target(draft, "There is no such temporary rule for")
        hint = Hint("BLOCKING shows them. For a name, use BLOCK remove or ALLOW remove.")
        raise ActionError.of(Code.NOT_FOUND, what, hint)


def _drop(draft: Draft, is_meant: Callable[[TemporaryRule], bool]) -> list[TemporaryRule]:
    """Remove the chosen rules, and return them. Rules that have ended are removed too."""
    if not draft.target.temporary_rules or draft.is_in_file(
        setting_of(draft.target, TEMPORARY_RULES)
    ):
        return []
    items = draft.get(TEMPORARY_RULES) or []
    pairs = ((read_value(_SHAPE, item), item) for item in items)
    current = [(rule, item) for rule, item in pairs if rule.until_s > draft.now_s]
    kept = [item for rule, item in current if not is_meant(rule)]
    if kept != items:
        draft.set(TEMPORARY_RULES, kept or None)
    return [rule for rule, _ in current if is_meant(rule)]
