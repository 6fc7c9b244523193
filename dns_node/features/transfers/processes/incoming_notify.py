"""Authorizes incoming NOTIFY messages (RFC 1996) and forwards them to the node.

Messages for the same zone are coalesced, so a flood reaches neither the node nor the primaries.
"""

import asyncio
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Final

import msgspec

from dns_node.cluster.operations.needs import plain
from dns_node.features.transfers.processes.copy_list import (
    FILE,
    ListedSecondaryZone,
    SecondaryZoneList,
)
from dns_node.features.transfers.processes.handover import DIRECTORY
from dns_node.features.transfers.processes.messages import ExchangeOutcome
from dns_node.service.access.refusals import explain_expiry
from dns_node.service.access.rules import Need
from dns_node.service.requests.request import Actor
from dns_node.system.world import Clock
from dns_node.wire.codes import NOERROR, NOTAUTH, REFUSED
from dns_node.wire.edns_codes import PROHIBITED
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrset import WireName

GATHER_S: Final = 0.1
TOGETHER_MAX: Final = 200
"""Maximum number of zones in one message to the node."""

NOT_COPIED: Final = ExchangeOutcome(NOTAUTH, "the zone is not copied here")

Tell = Callable[[dict[str, str]], None]
"""Callback that reports notified zones to the node, as a map from zone name to the sender's
address."""


class NotifyReceiver:
    """Accepts NOTIFY messages for the secondary zones of the node in *data_directory*."""

    def __init__(self, data_directory: Path, tell: Tell, clock: Clock):
        self._path, self._tell = data_directory / DIRECTORY / FILE, tell
        self._clock = clock
        self._stamp = 0
        self._zones: dict[WireName, ListedSecondaryZone] = {}
        self._waiting: dict[str, str] = {}

    def take(self, apex: WireName, actor: Actor) -> ExchangeOutcome:
        """Handle a NOTIFY from *actor* for the zone at *apex*, and return the outcome."""
        self._follow()
        copy = self._zones.get(apex)
        if copy is None:
            return NOT_COPIED
        now_ms = int(self._clock.time() * 1000)
        may = partial(self._may, copy, actor, apex)
        if not may(now_ms):
            why = f"this is no primary of the zone here{explain_expiry(actor.rules, now_ms, may)}"
            return ExchangeOutcome(REFUSED, why, PROHIBITED)
        if not self._waiting:
            asyncio.get_running_loop().call_later(GATHER_S, self._pass_on)
        self._waiting[name_text(apex)] = actor.address
        return ExchangeOutcome(NOERROR)

    def _may(self, copy: ListedSecondaryZone, actor: Actor, apex: WireName, now_ms: int) -> bool:
        if any(host == actor.address for host, _, _ in copy.primaries):
            return True
        if actor.account is not None and actor.name == copy.key:
            return True
        return actor.may(Need("notify", plain(apex)), now_ms)

    def _pass_on(self) -> None:
        waiting, self._waiting = list(self._waiting.items()), {}
        for at in range(0, len(waiting), TOGETHER_MAX):
            self._tell(dict(waiting[at : at + TOGETHER_MAX]))

    def _follow(self) -> None:
        try:
            stamp = self._path.stat().st_mtime_ns
            if stamp != self._stamp:
                found = msgspec.json.decode(self._path.read_bytes(), type=SecondaryZoneList)
                self._zones = {parse_name(one.zone): one for one in found.zones}
                self._stamp = stamp
        except (OSError, ValueError):
            self._zones, self._stamp = {}, 0
