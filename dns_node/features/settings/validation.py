"""Semantic validation of settings.

Each setting's shape (its type and range) covers most checks.  This module adds those that need more
context, and validates every change of a setting, from any interface, including UNDO.
"""

from collections.abc import Iterator, Mapping
from dataclasses import replace

from dns_node.cluster.operations.settings import changed_settings
from dns_node.config.cluster_settings import parse_setting, value_schema
from dns_node.config.ineffective import find_caused_warnings, find_ineffective, find_new_warnings
from dns_node.config.schema import Settings
from dns_node.config.setting_changes import describe_path
from dns_node.config.shared_settings import LIVE, in_force
from dns_node.config.typed_values import first_problems
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Hint, Message, Severity
from dns_node.diagnostics.stored_messages import Reason
from dns_node.features.accounts.openid.people import rules_of
from dns_node.features.configuration.acceptance import find_unusable_settings
from dns_node.service.access.rule_warnings import find_late_denials, find_rule_warnings
from dns_node.service.changes.validation import (
    AcceptedChange,
    Occasion,
    PendingChange,
    Stage,
    guard,
    warning,
)


def find_warnings(settings: Settings, shared: Mapping[str, str]) -> list[Problem]:
    """Return a warning for each of the effective *settings* that has no effect. *shared* holds the
    cluster-wide values among them, as JSON by setting name."""
    return [*find_ineffective(settings, shared), *find_ineffective_rules(settings)]


def find_ineffective_rules(settings: Settings) -> list[Problem]:
    """Return a warning for each part of an access rule in `transfers.rules` or `openid.groups` that
    can never match."""
    groups = settings.openid.groups
    return [
        *find_rule_warnings(settings.transfers.rules, "transfers.rules"),
        *find_late_denials(settings.transfers.rules, "transfers.rules"),
        *(
            one
            for name in groups
            for one in find_late_denials(rules_of([name], groups), "openid.groups")
        ),
        *find_rule_warnings(rules_of(groups, groups), "openid.groups"),
    ]


@guard(Stage.NOT_SMALL, order=10)
def check_settings(change: PendingChange) -> None:
    """Raise InputError with all problems if *change* sets a value that can't be used."""
    snapshot, operations, settings = change.snapshot, change.edits.operations, change.settings
    changed = {
        name: value
        for name, value in changed_settings(operations).items()
        if name in LIVE and value is not None
    }
    if not changed:
        return
    problems: list[Problem] = []
    for name, value in changed.items():
        try:
            parse_setting(LIVE[name], value)
        except InputError as error:
            problems += error.problems
        else:
            problems += find_new_warnings(name, snapshot.setting(name), value)
            if (needed := value_schema(LIVE[name], value)) > (schema := snapshot.meta().schema):
                problems.append(Problem("", Reason.TOO_NEW.message(needed, schema)))
    if not problems:
        # Ignore the overrides in this node's file, because other nodes may not have them.
        shared = replace(settings, given=())
        stored = {name: text for name in changed if (text := snapshot.setting(name)) is not None}
        before, after = in_force(shared, stored), in_force(shared, changed)
        known = find_ineffective_rules(before)
        problems = find_unusable_settings(after)
        problems += (each for each in find_ineffective_rules(after) if each not in known)
    if problems:
        raise InputError(first_problems(problems))


@warning(Occasion.SETTINGS_CHANGED, order=20)
def warn_of_ineffective_settings(change: AcceptedChange) -> Iterator[Message]:
    """Yield the settings that have no effect because of *change*."""
    previous = {each.key: each.before for each in change.history.settings} if change.history else {}
    for each in find_caused_warnings(change.settings, dict(change.snapshot.settings()), previous):
        on_page = f"{describe_path(each.where) or each.where}: {each.for_page()}"
        fallback = (
            f"{each.where.partition('.')[0]}: part of this setting does not have the intended "
            "effect. Ask somebody who may read the settings to check it."
        )
        message = Message.private(Hint(str(each), on_page), fallback)
        yield message.replace(code="ineffective_setting", severity=Severity.WARNING)
