"""Authorizes incoming NOTIFY messages (RFC 1996) and leaves them for the copying process.

A NOTIFY is written to a table before it is acknowledged, so no restart loses it. The table has one
row for each zone, so a flood reaches neither the node nor the primaries.
"""

from functools import partial
from pathlib import Path
from typing import Final

from dns_node.cluster.operations.needs import plain
from dns_node.config.secondary_section import SecondarySection
from dns_node.dns.zone.owner import Secondary
from dns_node.features.transfers.processes.messages import ExchangeOutcome
from dns_node.features.transfers.processes.zone_tables import NOTIFIED, STATES, ZoneTable
from dns_node.features.transfers.secondary_entries import SecondaryEntries
from dns_node.service.access.refusals import explain_expiry
from dns_node.service.access.rules import Need
from dns_node.service.requests.request import Actor
from dns_node.store.shared_store import SharedStore
from dns_node.system.world import Clock
from dns_node.transfers.secondary_zone_state import parse_state
from dns_node.wire.codes import NOERROR, NOTAUTH, REFUSED
from dns_node.wire.edns_codes import PROHIBITED
from dns_node.wire.key_names import canonical_key_name
from dns_node.wire.names import parse_name
from dns_node.wire.rrset import WireName

NOT_COPIED: Final = ExchangeOutcome(NOTAUTH, "the zone is not copied here")


class NotifyReceiver:
    """Accepts NOTIFY messages for the secondary zones of the node in *data_directory*."""

    def __init__(self, data_directory: Path, store: SharedStore, clock: Clock):
        self.entries, self._store = SecondaryEntries(), store
        self._states = ZoneTable(data_directory, STATES)
        self._notified = ZoneTable(data_directory, NOTIFIED)
        self._clock = clock

    def take(self, apex: WireName, actor: Actor) -> ExchangeOutcome:
        """Handle a NOTIFY from *actor* for the zone at *apex*, and return the outcome. Raises
        OSError if it can't be remembered."""
        if (entry := self._find_entry(apex)) is None:
            return NOT_COPIED
        now_ms = int(self._clock.time() * 1000)
        may = partial(self._may, entry, actor, apex)
        if not may(now_ms):
            why = f"this is no primary of the zone here{explain_expiry(actor.rules, now_ms, may)}"
            return ExchangeOutcome(REFUSED, why, PROHIBITED)
        self._notified.put({apex: actor.address.encode()})
        return ExchangeOutcome(NOERROR)

    def _find_entry(self, apex: WireName) -> SecondarySection | None:
        with self._store.snapshot() as snapshot:
            source = self.entries.source(snapshot, apex)
            state = None if source else parse_state(self._states.get([apex]).get(apex, b""))
            if state and state.catalog:  # A member whose first transfer has not succeeded yet.
                source = self.entries.source(snapshot, apex, Secondary(parse_name(state.catalog)))
        return source.entry if source else None

    def _may(self, entry: SecondarySection, actor: Actor, apex: WireName, now_ms: int) -> bool:
        if any(each.host == actor.address for each in entry.primaries):
            return True
        if actor.account is not None and actor.name == canonical_key_name(entry.key or ""):
            return True
        return actor.may(Need("notify", plain(apex)), now_ms)
