"""Tells whether this node can accept Kerberos, and raises an alarm if it should but can't."""

from contextlib import suppress
from typing import Final

from dns_node.diagnostics.errors import StoreError
from dns_node.features.kerberos.acceptor import load_library
from dns_node.features.kerberos.grants import principal_accounts
from dns_node.features.kerberos.keytab import KerberosError, ServiceKey, read_keytab
from dns_node.features.kerberos.negotiation import NegotiationState
from dns_node.service.alarms import AlarmKind, Place, Subject, alarm_check
from dns_node.service.node import NodeApi

SUBJECT: Final = AlarmKind("kerberos", place=Place("accounts")).about()


class KerberosService:
    """The state of Kerberos on this node. The exchange process negotiates, and reports `state`."""

    def __init__(self, api: NodeApi):
        self._api = api
        self._state = NegotiationState()
        self._has_rules, self._revision = False, -1

    @property
    def state(self) -> NegotiationState:
        """The last report of the exchange process."""
        return self._state if self.keytab else NegotiationState()

    def take(self, state: NegotiationState) -> None:
        """Record a report of the exchange process."""
        self._state = state

    @property
    def keytab(self) -> str:
        """The path of the keytab in use, or ''. Edges take no signed updates, and use none."""
        path = self._api.settings.kerberos.keytab_of(self._api.node_id)
        return "" if not path or self.is_edge() else path

    def is_edge(self) -> bool:
        """Return whether this node is an edge."""
        with suppress(StoreError), self._api.store.snapshot() as snapshot:
            if member := snapshot.member(self._api.node_id):
                return member.role == "edge"
        return self._api.launch.node.role == "edge"

    def check(self) -> tuple[list[ServiceKey], str]:
        """Return the keys in the keytab, and why updates with Kerberos fail ('' if they don't)."""
        refused = "updates with Kerberos are refused"
        if not (path := self.keytab):
            if self._are_rules_stored() and not self.is_edge():
                what = "accounts have rules for principals, but this node has no keytab"
                return [], f"{refused}: {what}. Set kerberos.keytab in its configuration file."
            return [], ""
        try:
            keys = read_keytab(path)
        except KerberosError as error:
            return [], f"{refused}: the keytab {path} can't be used, because {error}."
        try:
            load_library()
        except KerberosError as error:
            return keys, f"{refused}: {error}."
        if mismatch := self._state.mismatch:
            hint = f"Check the clocks, and that {path} has the current key of the service."
            return keys, f"the last Kerberos ticket was refused: {mismatch}. {hint}"
        return keys, ""

    def _are_rules_stored(self) -> bool:
        with suppress(StoreError), self._api.store.snapshot() as snapshot:
            if (revision := snapshot.last_change()) != self._revision:
                self._has_rules = any(principal_accounts(snapshot))
                self._revision = revision
        return self._has_rules

    @alarm_check(may_begin=lambda self: self.keytab)
    def problems(self) -> dict[Subject, str]:
        """Return why updates with Kerberos fail, by the subject of the alarm."""
        return {SUBJECT: self.check()[1]}
