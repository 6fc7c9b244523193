"""Authorizes incoming NOTIFY messages (RFC 1996) and leaves them for the copying process.

A NOTIFY is written to a table before it is acknowledged, so no restart loses it. The table has one
row for each zone, so a flood reaches neither the node nor the primaries.
"""

from functools import partial
from pathlib import Path
from typing import Final

from dns_node.cluster.operations.needs import plain
from dns_node.features.transfers.processes.copy_list import ListedSecondaryZone, parse_listed
from dns_node.features.transfers.processes.messages import ExchangeOutcome
from dns_node.features.transfers.processes.zone_tables import LISTED, NOTIFIED, ZoneTable
from dns_node.service.access.refusals import explain_expiry
from dns_node.service.access.rules import Need
from dns_node.service.requests.request import Actor
from dns_node.system.world import Clock
from dns_node.wire.codes import NOERROR, NOTAUTH, REFUSED
from dns_node.wire.edns_codes import PROHIBITED
from dns_node.wire.rrset import WireName

NOT_COPIED: Final = ExchangeOutcome(NOTAUTH, "the zone is not copied here")


class NotifyReceiver:
    """Accepts NOTIFY messages for the secondary zones of the node in *data_directory*."""

    def __init__(self, data_directory: Path, clock: Clock):
        self._listed = ZoneTable(data_directory, LISTED)
        self._notified = ZoneTable(data_directory, NOTIFIED)
        self._clock = clock

    def take(self, apex: WireName, actor: Actor) -> ExchangeOutcome:
        """Handle a NOTIFY from *actor* for the zone at *apex*, and return the outcome. Raises
        OSError if it can't be remembered."""
        if not (found := self._listed.get([apex])):
            return NOT_COPIED
        copy = parse_listed(found[apex])
        now_ms = int(self._clock.time() * 1000)
        may = partial(self._may, copy, actor, apex)
        if not may(now_ms):
            why = f"this is no primary of the zone here{explain_expiry(actor.rules, now_ms, may)}"
            return ExchangeOutcome(REFUSED, why, PROHIBITED)
        self._notified.put({apex: actor.address.encode()})
        return ExchangeOutcome(NOERROR)

    def _may(self, copy: ListedSecondaryZone, actor: Actor, apex: WireName, now_ms: int) -> bool:
        if any(host == actor.address for host, _, _ in copy.primaries):
            return True
        if actor.account is not None and actor.name == copy.key:
            return True
        return actor.may(Need("notify", plain(apex)), now_ms)
