"""The replication status of secondary servers, for STATUS, the HTTP API and alarms."""

from collections import Counter
from itertools import islice
from math import inf
from typing import Annotated, Final

from msgspec import Meta, Struct

from dns_node.transfers.notify_schedule import NotifyScheduler, Secondary, ServerQueue
from dns_node.wire.names import name_text

BEHIND_S_MAX: Final = 900
"""Time after which a secondary server with outdated zones raises an alarm."""
ZONES_SHOWN: Final = 50
SERVERS_SHOWN: Final = 64

_CHARACTERS_MAX: Final = 600
_Text = Annotated[str, Meta(max_length=_CHARACTERS_MAX)]
_Number = Annotated[int, Meta(ge=0, le=2**53)]


class SecondaryZone(Struct, frozen=True):
    """One zone on a secondary server: the *serial* that the server last reported (null if unknown),
    and the serial that it should have (*wanted*)."""

    zone: _Text
    serial: _Number | None
    wanted: _Number


class SecondaryState(Struct, frozen=True):
    """The status of the secondary *server* (address and port), which *node* notifies of changes.

    *zones* is the number of zones that it should have, and *behind* the number that are out of
    date.  *behind_since_ms* is the Unix time when the first of these fell behind.  *unchecked* is
    the number whose serial is not known yet, because the server or the leader is new.  The server
    is up to date only if *behind* and *unchecked* are 0.  *serials* lists a sample of the zones:
    the outdated ones first, then the most recently changed.  *is_listed* is true if the server is
    in `transfers.notify`, and false if it was found through NS records.
    """

    server: _Text
    node: _Text = ""
    is_listed: bool = True
    zones: _Number = 0
    behind: _Number = 0
    behind_since_ms: _Number | None = None
    last_error: _Text = ""
    serials: Annotated[list[SecondaryZone], Meta(max_length=ZONES_SHOWN)] = []
    unchecked: _Number = 0

    def lag_s(self, now_ms: int) -> int:
        """Return the number of seconds that the server has been behind; 0 if it is up to date."""
        since_ms = self.behind_since_ms
        return 0 if since_ms is None else max(0, now_ms - since_ms) // 1000


def describe_states(
    notices: NotifyScheduler, node: str, unix_offset_s: float = 0.0
) -> list[SecondaryState]:
    """Return the replication status of up to `SERVERS_SHOWN` secondary servers in *notices*,
    starting with those that have been behind longest.  Adding *unix_offset_s* to a time of the
    scheduler gives Unix time."""
    found = notices.servers
    views = Counter(shown for shown, _ in {(show_server(one), one.view_name) for one in found})
    since_s = {one: next(iter(queue.behind.values()), inf) for one, queue in found.items()}
    first = sorted(found, key=lambda s: (not found[s].behind, not s.is_listed, since_s[s], s))
    states = []
    for server in first[:SERVERS_SHOWN]:
        name = show_server(server)
        if server.view_name and views[name] > 1:  # One server has several views, with a key each.
            name += f" view {server.view_name}"
        states.append(_describe(name, server, found[server], node, unix_offset_s))
    return sorted(states, key=lambda state: (not state.behind, not state.is_listed, state.server))


def _describe(
    name: str, server: Secondary, queue: ServerQueue, node: str, unix_offset_s: float
) -> SecondaryState:
    behind = {apex: queue.states[apex] for apex in islice(queue.behind, ZONES_SHOWN)}
    shown = dict(behind)
    for states in (queue.states, queue.settled):
        shown |= islice(reversed(states.items()), ZONES_SHOWN)
    since_s = next(iter(queue.behind.values()), None)
    errors = (f"{name_text(at)} {one.error}" for at, one in (behind or shown).items() if one.error)
    return SecondaryState(
        name,
        node,
        server.is_listed,
        queue.zones,
        len(queue.behind),
        None if since_s is None else max(0, int((since_s + unix_offset_s) * 1000)),
        next(errors, "")[:_CHARACTERS_MAX],
        [
            SecondaryZone(name_text(apex)[:_CHARACTERS_MAX], copy.serial, copy.wanted)
            for apex, copy in islice(shown.items(), ZONES_SHOWN)
        ],
        queue.unchecked,
    )


def show_server(server: Secondary) -> str:
    """Return the address and port of *server*."""
    host = f"[{server.address}]" if ":" in server.address else server.address
    return f"{host}:{server.port}"


def describe_delay(state: SecondaryState, now_ms: int) -> str:
    """Return the alarm text if the server has been behind for `BEHIND_S_MAX` or longer, else ''."""
    lag_s = state.lag_s(now_ms)
    if lag_s < BEHIND_S_MAX:
        return ""
    why = state.last_error or "it was notified, and has not transferred them"
    return (
        f"the secondary server {state.server} is {lag_s // 60} minutes behind with {state.behind} "
        f"of {state.zones} zones: {why}."
    )
