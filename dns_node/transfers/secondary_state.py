"""The replication status of secondary servers, for STATUS, the HTTP API and alarms."""

from collections import Counter
from itertools import islice
from typing import Annotated, Final

from msgspec import Meta, Struct

from dns_node.transfers.notify_schedule import NotifyScheduler, NotifyState, Secondary
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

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
    date.  *behind_since_ms* is the Unix time when the first of these fell behind.  *serials* lists
    a sample of the zones: the outdated ones first, then the most recently changed.  *is_listed* is
    true if the server is in `transfers.notify`, and false if it was found through NS records.
    """

    server: _Text
    node: _Text = ""
    is_listed: bool = True
    zones: _Number = 0
    behind: _Number = 0
    behind_since_ms: _Number | None = None
    last_error: _Text = ""
    serials: Annotated[list[SecondaryZone], Meta(max_length=ZONES_SHOWN)] = []

    def lag_s(self, now_ms: int) -> int:
        """Return the number of seconds that the server has been behind; 0 if it is up to date."""
        since_ms = self.behind_since_ms
        return 0 if since_ms is None else max(0, now_ms - since_ms) // 1000


def describe_states(
    notices: NotifyScheduler, node: str, unix_offset_s: float = 0.0
) -> list[SecondaryState]:
    """Return the replication status of up to `SERVERS_SHOWN` secondary servers in *notices*,
    starting with those that are behind.  Adding *unix_offset_s* to a time of the scheduler gives
    Unix time."""
    found: dict[Secondary, dict[WireName, NotifyState]] = {}
    for apex, copies in notices.zones.items():
        for server, copy in copies.items():
            found.setdefault(server, {})[apex] = copy
    views = Counter(shown for shown, _ in {(show_server(one), one.view_name) for one in found})
    states = []
    for server, zones in found.items():
        name = show_server(server)
        if server.view_name and views[name] > 1:  # One server has several views, with a key each.
            name += f" view {server.view_name}"
        states.append(_describe(name, server, zones, node, unix_offset_s))
    states.sort(key=lambda state: (not state.behind, not state.is_listed, state.server))
    return states[:SERVERS_SHOWN]


def _describe(
    name: str,
    server: Secondary,
    copies: dict[WireName, NotifyState],
    node: str,
    unix_offset_s: float,
) -> SecondaryState:
    behind = {apex: copy for apex, copy in copies.items() if copy.behind_since_s is not None}
    since_s = min((copy.behind_since_s or 0.0 for copy in behind.values()), default=None)
    errors = [
        f"{name_text(apex)} {copy.error}" for apex, copy in (behind or copies).items() if copy.error
    ]
    shown = behind | dict(islice(reversed(copies.items()), ZONES_SHOWN))
    return SecondaryState(
        name,
        node,
        server.is_listed,
        len(copies),
        len(behind),
        None if since_s is None else max(0, int((since_s + unix_offset_s) * 1000)),
        errors[-1][:_CHARACTERS_MAX] if errors else "",
        [
            SecondaryZone(name_text(apex)[:_CHARACTERS_MAX], copy.serial, copy.wanted)
            for apex, copy in list(shown.items())[:ZONES_SHOWN]
        ],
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
