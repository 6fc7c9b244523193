"""An editable copy of the stored rules of accounts, `openid.groups` and `transfers.rules`."""

import json
from collections.abc import Iterator
from enum import StrEnum
from typing import Final, NamedTuple

from msgspec import structs

from dns_node.cluster.operations.conditions import AccountIs, Precondition, SettingIs
from dns_node.cluster.operations.needs import Need
from dns_node.cluster.operations.secrets import PutAccount
from dns_node.cluster.operations.settings import PutSetting
from dns_node.config.shared_settings import is_in_file, read_shared
from dns_node.features.accounts.openid.people import rules_of
from dns_node.features.references.draft import READ_SETTINGS, ReferenceDraft
from dns_node.service.access.read_filter import newcomer_name
from dns_node.service.access.rules import NO_RIGHT, Rule
from dns_node.store.rows import StoreSnapshot

_Rules = tuple[str, ...]


class HolderKind(StrEnum):
    """The places that store rules. The last two values are the names of settings."""

    ACCOUNT = "account"
    GROUP = "openid.groups"
    CLIENTS = "transfers.rules"


_SETTINGS: Final = HolderKind.GROUP, HolderKind.CLIENTS


class Holder(NamedTuple):
    """One list of rules. *identity* tells an account from a later one with the same *name*."""

    kind: HolderKind
    name: str = ""
    identity: str = ""

    @property
    def label(self) -> str:
        """The holder's name in messages."""
        if self.kind is HolderKind.ACCOUNT:
            return f"the account {self.name}"
        return f"the setting {self.kind}"

    @property
    def need(self) -> Need:
        """The right to see the holder's rules."""
        return Need("accounts") if self.kind is HolderKind.ACCOUNT else READ_SETTINGS

    def grantee(self, rule: Rule) -> str:
        """Return who gets *rule*, as written in `Tenures.newcomers`."""
        if self.kind is HolderKind.ACCOUNT:
            return newcomer_name(self.name)
        networks = rule.networks.texts if rule.networks and not self.name else ()
        return " ".join((self.kind, self.name, *networks))


def stored_rules(snapshot: StoreSnapshot, holder: Holder) -> _Rules:
    """Return the rules that *holder* has in *snapshot*."""
    if holder.kind is HolderKind.ACCOUNT:
        row = snapshot.account(holder.name)
        return row.rules if row else ()
    return _in_setting(holder.kind, snapshot.setting(holder.kind)).get(holder, ())


def _in_setting(kind: HolderKind, stored: str | None) -> dict[Holder, _Rules]:
    value = read_shared(kind.value, stored)
    if kind is HolderKind.CLIENTS:
        return {Holder(kind): tuple(value)}
    return {Holder(kind, group): rules_of([group], value) for group in value}


class RuleHolders:
    """The *rules* of each holder after the change of *draft*. With *is_complete* false, only the
    accounts that the change writes are included."""

    def __init__(self, draft: ReferenceDraft, *, is_complete: bool = True):
        self._draft, change = draft, draft.change
        puts = (each for each in change.edits.operations if isinstance(each, PutAccount))
        rows = dict(change.snapshot.accounts() if is_complete else ())
        written = {each.name: each.account for each in puts}
        self._accounts = {name: row for name, row in {**rows, **written}.items() if row}
        self.rules = {
            Holder(HolderKind.ACCOUNT, name, row.identity): row.rules
            for name, row in self._accounts.items()
        }
        for kind in _SETTINGS:
            self.rules |= _in_setting(kind, draft.stored(kind))
        self._before = dict(self.rules)

    def in_file(self) -> dict[Holder, _Rules]:
        """Return the rules that come from this node's configuration file, and can't be edited."""
        kinds = (kind for kind in _SETTINGS if is_in_file(self._draft.change.settings, kind))
        texts = {kind: json.dumps(self._draft.value(kind), default=dict) for kind in kinds}
        return {h: rules for k, text in texts.items() for h, rules in _in_setting(k, text).items()}

    def put(self, holder: Holder, rules: _Rules) -> None:
        """Replace the rules of *holder*. An account or a group must keep at least one rule."""
        rules = tuple(each for each in rules if each != NO_RIGHT)
        self.rules[holder] = rules if rules or holder.kind is HolderKind.CLIENTS else (NO_RIGHT,)

    def writes(self) -> Iterator[tuple[PutAccount | PutSetting, Precondition]]:
        """Yield the operations that store the edited rules, each with its precondition."""
        snapshot = self._draft.change.snapshot
        edited = {h: rules for h, rules in self.rules.items() if rules != self._before[h]}
        values: dict[str, object] = {}
        for (kind, name, _), rules in edited.items():
            if kind is HolderKind.ACCOUNT:
                row = structs.replace(self._accounts[name], rules=rules)
                yield PutAccount(name, row), AccountIs(name, snapshot.account(name))
            elif kind is HolderKind.CLIENTS:
                values[kind.value] = rules
        if groups := {h.name: rules for h, rules in edited.items() if h.kind is HolderKind.GROUP}:
            values[HolderKind.GROUP.value] = self._draft.json_value(HolderKind.GROUP) | groups
        for name, value in values.items():
            text = json.dumps(value, separators=(",", ":"))
            yield PutSetting(name, text), SettingIs(name, snapshot.setting(name))
