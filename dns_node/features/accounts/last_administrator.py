"""Keeps a user of the web page from locking all administrators out of it.

Tokens and the shell are exempt: a cluster that only programs manage needs no person.
"""

import sys
from collections.abc import Mapping
from typing import Final

from dns_node.cluster.operations.conditions import RightsAre
from dns_node.cluster.operations.secrets import PutAccount
from dns_node.cluster.operations.settings import PutSetting, changed_settings
from dns_node.config.shared_settings import effective_value
from dns_node.diagnostics.errors import Problem
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.accounts.accounts import is_provider_account
from dns_node.features.accounts.openid.people import rules_of
from dns_node.service.access.rules import Need, known_rules
from dns_node.service.changes.validation import PendingChange, Stage, guard, only_for
from dns_node.service.reports.answer import Refused
from dns_node.service.requests.request import Actor
from dns_node.store.rows import AccountRow

_PROVIDER, _GROUPS = "openid.provider", "openid.groups"
_AFTER_ALL_EXPIRIES_MS: Final = sys.maxsize
_LOCKED_OUT: Final = Problem(
    "",
    "This would leave no administrator who can log in.",
    "First, another administrator needs a password, and rights without an end date.",
)


@guard(Stage.EVERY_CHANGE)
@only_for(PutAccount, PutSetting)
def keep_an_administrator(change: PendingChange) -> Refused | RightsAre | None:
    """Refuse a session's change after which no person can manage accounts, now or in future."""
    actor, operations = change.actor, change.edits.operations
    written = {each.name: each.account for each in operations if isinstance(each, PutAccount)}
    settings = changed_settings(operations)
    if not (written or settings.keys() & {_PROVIDER, _GROUPS}) or not _is_by_session(change):
        return None
    before = dict(change.snapshot.accounts())
    after = {name: row for name, row in {**before, **written}.items() if row is not None}
    condition = None
    for at_ms in (change.now_ms, _AFTER_ALL_EXPIRIES_MS):
        remaining = _administrators(change, after, settings, at_ms)
        lost = _administrators(change, before, {}, at_ms) - remaining
        if not any(name == actor.name or _can_log_in(before[name]) for name in lost):
            continue
        people = sorted(name for name in remaining & before.keys() if _can_log_in(after[name]))
        if not people:
            return Refused(Code.CONFLICT, (_LOCKED_OUT,))
        # Two administrators may step down at the same time.
        condition = RightsAre(people[0], before[people[0]].identity, before[people[0]].rules)
    return condition


def _is_by_session(change: PendingChange) -> bool:
    actor = change.actor
    if actor.interface != "http" or actor.account is None:
        return False
    row = change.snapshot.account(actor.name)
    return row is not None and actor.proof == row.password


def _can_log_in(row: AccountRow) -> bool:
    return bool(row.password) or is_provider_account(row)


def _administrators(
    change: PendingChange,
    accounts: Mapping[str, AccountRow],
    settings: Mapping[str, str | None],
    at_ms: int,
) -> set[str]:
    """Return the *accounts* that may manage accounts at *at_ms*, from the address of the change's
    author. *settings* replace the stored ones."""

    def may_manage(rules: tuple[str, ...]) -> bool:
        actor = Actor("http", "", known_rules(rules), change.actor.address)
        return actor.may(Need("accounts"), at_ms)

    provider, groups = (
        effective_value(change.settings, name, settings.get(name, change.snapshot.setting(name)))
        for name in (_PROVIDER, _GROUPS)
    )
    # People get the rules of their groups again at each login.
    has_group = provider and any(may_manage(rules_of([each], groups)) for each in groups)
    return {
        name
        for name, row in accounts.items()
        if may_manage(row.rules) and (has_group or not is_provider_account(row))
    }
