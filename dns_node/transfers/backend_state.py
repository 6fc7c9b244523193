"""The synchronization state of backends, for STATUS, the HTTP API and metrics.

A backend is another nameserver, such as BIND, whose zone files or database we keep up to date.
"""

from typing import Annotated

from msgspec import Meta, Struct

from dns_node.diagnostics.alarm_text import AlarmText

ERROR_CHARACTERS_MAX = 300
BEHIND_S_MAX = 900
"""An alarm is raised when a backend has been out of date for this long."""

_Text = Annotated[str, Meta(max_length=512)]
_Number = Annotated[int, Meta(ge=0, le=2**53)]


class BackendState(Struct, frozen=True):
    """The sync state of the backend *name* of the given *type*, which *node* updates.

    *zones* is its number of zones and *pending* the number that are out of date; both are null
    until the backend has responded. *refused* counts the pending zones that it rejects.
    *behind_since_ms* is when it fell behind (Unix time; null if up to date), and *next_try_ms* the
    time of the next attempt. *written* and *repaired* count zones since the updating process
    started, and *rate* is the speed of the last batch in zones per second.
    """

    name: _Text
    type: _Text
    node: _Text = ""
    zones: _Number | None = None
    pending: _Number | None = None
    refused: _Number = 0
    behind_since_ms: _Number | None = None
    last_error: _Text = ""
    next_try_ms: _Number | None = None
    written: _Number = 0
    repaired: _Number = 0
    rate: Annotated[float, Meta(ge=0, le=2**53)] = 0.0
    error_summary: _Text = ""
    """*last_error* as worded for the web page."""

    def lag_s(self, now_ms: int) -> int:
        """Return the number of seconds for which the backend has been out of date; 0 if it is
        current."""
        since_ms = self.behind_since_ms
        return 0 if since_ms is None else max(0, now_ms - since_ms) // 1000


def describe_delay(state: BackendState, now_ms: int) -> str:
    """Return the alarm text if the backend has been out of date for `BEHIND_S_MAX` or longer, else
    ''."""
    lag_s = state.lag_s(now_ms)
    if lag_s < BEHIND_S_MAX:
        return ""
    error = AlarmText(state.last_error, state.error_summary)
    why = error or "the backend applies changes too slowly."
    how_many = "perhaps all" if state.pending is None else state.pending
    return AlarmText.of(
        f"the backend {state.name} is {lag_s // 60} minutes behind, {how_many} zones are not "
        "up to date: ",
        why,
        " It will catch up as soon as it accepts updates.",
    )
