"""``--found-or-join``: a node with an empty data directory finds out whether its cluster exists.

Where volumes are replaced without anybody watching, a majority of empty voters proves nothing: the
voter that is down may have the data. So the voters found a cluster only if all of them are
connected and empty, and no other node, such as an edge, claims to be in one. A node that the
cluster turns away joins it with the token in a file. That file alone decides nothing, because it
may have outlived its cluster.
"""

import os
from collections.abc import Awaitable, Callable, Mapping
from typing import Any, Final

from twisted.logger import Logger

from dns_node.cluster.members.founding_secret import parse_founding_secret
from dns_node.cluster.members.hello import Peer
from dns_node.cluster.members.join_options import JOIN
from dns_node.config.secret_input import SecretSpec, find_secret
from dns_node.diagnostics.errors import InputError

SECRET: Final = SecretSpec("founding secret", "--found-or-join", "")
QUIET_S: Final = 10.0
"""How long founding waits after a sign of an earlier cluster. Its members dial every 2 seconds."""

log = Logger(namespace="dns_node.cluster")


class FoundOrJoin:
    """Decides when a node may found a cluster, and lets it join an existing one.

    *secret_file* holds the founding secret. *join_file* holds ``HOST:PORT/TOKEN``, and may appear
    or change at any time. Neither file is written, and whoever provides them sets their modes.
    """

    def __init__(self, clock: Any, secret_file: str, join_file: str):
        self._clock, self._secret_file, self._join_file = clock, secret_file, join_file
        self._hold_until_s = clock.seconds() + (QUIET_S if os.path.exists(join_file) else 0.0)
        self._hold_reason = "Looking for members of an earlier cluster."
        self._is_joining = False
        self._join_problem = ""

    def read_secret(self) -> bytes:
        """Return the founding secret. Raises InputError if it is missing or malformed."""
        text = find_secret(SECRET, self._secret_file, {})
        return parse_founding_secret(text or "", self._secret_file)

    def note_peer(self, peer: Peer) -> None:
        """Put off founding if *peer* claims to be in a cluster. An empty node can't verify that."""
        if peer.cluster_uuid:
            self._hold_until_s = self._clock.seconds() + QUIET_S
            self._hold_reason = (
                f"Node {peer.node} has the data of a cluster, so no new one is founded. If no "
                "voter has that data, restore a backup, or stop that node to begin without data."
            )

    def obstacle(self, missing: Mapping[str, str]) -> str:
        """Return why no cluster may be founded now, or '' if one may. *missing* maps the configured
        voters that are not connected to their addresses."""
        if self._clock.seconds() < self._hold_until_s:
            return self._hold_reason
        if missing:
            nodes = ", ".join(f"{node} ({location})" for node, location in missing.items())
            return f"Waiting to join a cluster, or to found one with all voters. Missing: {nodes}."
        return ""

    async def join(self, join: Callable[[str, str], Awaitable[None]]) -> None:
        """Call *join(address, token)* with what the file holds now, unless a call is in progress.
        A failure is only logged: the cluster will turn the node away again, which is the time for
        the next attempt."""
        if self._is_joining:
            return
        self._is_joining = True
        try:
            member, _, token = (find_secret(JOIN, self._join_file, {}) or "").partition("/")
            await join(member, token)
        except InputError as error:
            if str(error) != self._join_problem:
                self._join_problem = str(error)
                log.warn("could not join the cluster, will retry: {why}", why=self._join_problem)
        finally:
            self._is_joining = False
