"""Notices that none of the servers answers on which all else depends: the root servers, the
forwarders, those of a route.

A question without an answer only raises a doubt: its domain may be broken.  Then the servers are
probed in the background (`root_probe`).  If none replies, the set is lost until one does.
"""

import math
from collections.abc import Iterable, Iterator
from datetime import UTC, datetime
from typing import Final

import msgspec

from dns_node.dns.wire.names import ROOT, name_text
from dns_node.dns.wire.rrset import WireName
from dns_node.resolver.delegation import Delegation

EVERY_S: Final = 2.0
"""The probe interval while questions go unanswered …"""
AFTER_REPLY_S: Final = 10.0
"""… the least interval after a reply …"""
IDLE_EVERY_S: Final = 30.0
"""… and the one when nobody has asked for `IDLE_S`."""
IDLE_S: Final = 60.0
SHOWN_MAX: Final = 3
FORGOTTEN_S: Final = 900.0
"""When nobody has asked for this long, nobody misses the servers."""


class LostServers(msgspec.Struct, frozen=True):
    """Servers that have not answered since *since_s* (Unix time), and how many questions had no
    answer since.  *route* is the suffix of their route, '' for those that all other names need;
    *are_forwarders*: these are resolvers and not root servers.  *view* names the view whose own
    routes or upstreams they are."""

    route: str
    are_forwarders: bool
    servers: tuple[str, ...]
    since_s: float
    unanswered: int
    view: str = ""

    def __str__(self) -> str:
        if self.route:
            who = f"server of the route for {self.route}"
        elif self.are_forwarders:
            who = "upstream" if self.view else "resolver in recursion.upstreams"
        else:
            who = "root server"
        who += f" of the view {self.view}" * bool(self.view)
        names = ", ".join(self.servers[:SHOWN_MAX])
        if len(self.servers) > SHOWN_MAX:
            names += f" and {len(self.servers) - SHOWN_MAX} more"
        since = datetime.fromtimestamp(int(self.since_s), UTC).replace(tzinfo=None)
        return f"no {who} ({names}) has answered since {since} UTC"


class ServerSet:
    """The servers of *delegation*, as one worker sees them.  *is_root*: they are the root servers,
    which `outage.Outage` has probed first."""

    __slots__ = (
        "_asked_s", "_is_looking", "_next_look_s", "delegation", "is_lost", "is_root", "since_s",
        "unanswered",
    )  # fmt: skip

    def __init__(self, delegation: Delegation, *, is_root: bool = False):
        self.delegation, self.is_root = delegation, is_root
        self.is_lost = self._is_looking = False
        self.unanswered = 0
        self.since_s = self._asked_s = self._next_look_s = -math.inf

    def note_question(self, now_s: float) -> None:
        """Record a question without an answer."""
        self.unanswered += 1
        self._asked_s = now_s

    def is_due(self, now_s: float) -> bool:
        """Return whether to probe the servers now."""
        if self._is_looking or now_s < self._next_look_s:
            return False
        return self.is_lost if self.is_root else self.unanswered > 0

    def begin_look(self) -> None:
        """Record that a probe has started."""
        self._is_looking = True

    def end_look(self, now_s: float, *, has_reply: bool | None) -> None:
        """Record the result of a probe; None: it was inconclusive."""
        self._is_looking = False
        if has_reply or now_s > self._asked_s + FORGOTTEN_S:
            self.is_lost, self.unanswered = False, 0
            self._next_look_s = now_s + AFTER_REPLY_S
            return
        if has_reply is False and not self.is_lost:
            # Earlier questions may have failed for other reasons.
            self.is_lost, self.since_s, self.unanswered = True, now_s, 1
        is_idle = now_s > self._asked_s + IDLE_S
        self._next_look_s = now_s + (IDLE_EVERY_S if is_idle else EVERY_S)


class ServerSets:
    """All sets of one worker.  *root* are the root servers, None when names are not resolved from
    the root down."""

    def __init__(self, root: Delegation | None, configured: Iterable[Delegation]):
        self.root = None if root is None else ServerSet(root, is_root=True)
        self._configured = {each.apex: ServerSet(each) for each in configured}

    def __iter__(self) -> Iterator[ServerSet]:
        if self.root is not None:
            yield self.root
        yield from self._configured.values()

    def note_question(self, route: WireName, now_s: float, *, needs_root: bool) -> None:
        """Record that the servers of *route* had no answer to a question; *needs_root*: it was also
        asked from the root down, without an answer."""
        found = self._configured.get(route)
        if found is not None:
            found.note_question(now_s)
        if self.root is not None and needs_root:
            self.root.note_question(now_s)

    def find_lost(self) -> Iterator[LostServers]:
        """Yield the sets that are lost now."""
        for each in self:
            if each.is_lost:
                delegation = each.delegation
                yield LostServers(
                    "" if delegation.apex == ROOT else name_text(delegation.apex)[:-1],
                    delegation.is_forwarder,
                    tuple(known.server.address for known in delegation.servers),
                    each.since_s,
                    each.unanswered,
                )
