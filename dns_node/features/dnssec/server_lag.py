"""Tracks the servers that a zone's next key step has to wait for.

The wait of a step assumes that every server has published the previous step from its beginning. So
no step is taken while a server is behind, and the wait is suspended if one gets the step late.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final

from dns_node.features.transfers.processes.exchange_control import ServerSerial
from dns_node.service.keys.zone_keys import EARLY, ENDING, MARGIN_S, ZoneKeys
from dns_node.store.history import parse_outline
from dns_node.store.reader import LmdbReader
from dns_node.wire.rrset import WireName
from dns_node.wire.soa import is_later

LATE_MS: Final = MARGIN_S * 1000 // 2
"""A server that lacks a step for longer than this has used up its share of the wait's margin."""


@dataclass(frozen=True, slots=True)
class Lag:
    """The servers that are behind with a zone whose keys are at *step*.

    *members* and *secondaries* lack the *serial*, as they have in the last *checks* checks, the
    first of them at *since_s* (monotonic). *has_spread* means that all servers were seen to have
    the step. *is_late* means that one has lacked it for too long.
    """

    step: object
    serial: int
    members: tuple[str, ...] = ()
    secondaries: tuple[str, ...] = ()
    checks: int = 0
    since_s: float = 0.0
    has_spread: bool = False
    is_late: bool = False

    def list_secondaries(self, keys: ZoneKeys, now_ms: int) -> tuple[str, ...]:
        """Return the `secondaries`, unless they have hardly had time to get the step of *keys*."""
        return self.secondaries if self.checks > 1 or now_ms - keys.since_ms > LATE_MS else ()


def depends_on_servers(keys: ZoneKeys) -> bool:
    """Return whether the next step for *keys* is safe only if all servers have the current one."""
    is_rolling = keys.is_rolling and not keys.is_custom and keys.delegation != ENDING
    return is_rolling or keys.delegation == EARLY


def find_step_serials(
    snapshot: LmdbReader, since_ms: Mapping[WireName, int]
) -> dict[WireName, int]:
    """Return the serial with which each zone published the step that it took at *since_ms*, or the
    oldest later one that the history still has."""
    serials, first_ms = {}, min(since_ms.values())
    for row in map(parse_outline, snapshot.stored_histories()):
        if row.at_ms < first_ms:
            break
        for zone in row.zones:
            if zone.apex in since_ms and row.at_ms >= since_ms[zone.apex]:
                serials[zone.apex] = zone.serial_after
    return serials


def is_any_before(answers: Sequence[ServerSerial], serial: int) -> bool:
    """Return whether a server has answered with an older serial than *serial*."""
    return any(each.serial is not None and is_later(serial, each.serial) for each in answers)


def follow_servers(
    before: Lag | None,
    keys: ZoneKeys,
    serial: int,
    members: Sequence[str],
    answers: Sequence[ServerSerial],
    *,
    step_serial: int | None,
    now_s: float,
    now_ms: int,
) -> Lag:
    """Return the lag of a zone after a check. The zone had *keys* and *serial* when the secondary
    servers gave their *answers*; *members* are those that are silent or far behind. *step_serial*
    is the result of `find_step_serials`, if any."""
    step = tuple((key.pair.dnskey, key.state) for key in keys.keys), keys.delegation == EARLY
    lag = before if before is not None and before.step == step else Lag(step, serial)
    if not lag.checks:  # Otherwise no server could ever catch up with a busy zone.
        lag = replace(lag, serial=serial, since_s=now_s)
    secondaries = tuple(dict.fromkeys(each.server for each in answers if _is_behind(each, lag)))
    lag = replace(lag, members=tuple(members), secondaries=secondaries)
    if members or secondaries:
        # A single check may have come just after a change of the zone.
        lacks_step = bool(lag.checks) or (
            step_serial is not None and is_any_before(answers, step_serial)
        )
        is_late = lacks_step and not lag.has_spread and now_ms - keys.since_ms > LATE_MS
        return replace(lag, checks=lag.checks + 1, is_late=is_late)
    return replace(lag, checks=0, has_spread=True, is_late=False)


def describe_behind(secondaries: Sequence[str]) -> str:
    """Return a clause that says which *secondaries* are behind."""
    if len(secondaries) == 1:
        return f"the secondary server {secondaries[0]} is behind"
    return f"the secondary servers {', '.join(secondaries)} are behind"


def _is_behind(answer: ServerSerial, lag: Lag) -> bool:
    if answer.serial is not None:
        return is_later(lag.serial, answer.serial)
    # An address from the NS records may be one of our own, or one that this node can't reach.
    return not answer.is_refused and (answer.is_listed or answer.server in lag.secondaries)
