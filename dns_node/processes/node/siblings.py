"""Lets a node whose data directory was emptied rejoin automatically through a node on the same
machine.

The cluster admits a new node key only with a join token. Anyone who can open a member's control
socket can create one, so this node requests a token there, just as an operator would.
"""

import io
import os
from collections.abc import Iterable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from twisted.internet.defer import Deferred
from twisted.logger import Logger

from dns_node.cluster.members.identity import has_joined
from dns_node.cluster.members.local_member import LocalMember
from dns_node.cluster.operations.join_tokens import is_token
from dns_node.diagnostics.errors import InputError
from dns_node.interfaces.console.ctl import DONE, run_ctl
from dns_node.system.threads import run_in_pool
from dns_node.system.unix_socket import NAME
from dns_node.system.world import World

log = Logger(namespace="dns_node.cluster")


def is_any_in_cluster(data_dirs: Iterable[str]) -> bool:
    """Return whether a node with one of *data_dirs* belongs to a cluster, even if it is not
    running.  This node then has to join that cluster instead of founding another."""
    for data_dir in data_dirs:
        with suppress(InputError, OSError):
            if has_joined(Path(data_dir)):
                return True
    return False


class Siblings:
    """Obtains a join token from another node on this machine. *places* maps the other configured
    nodes to (data directory, raft address)."""

    def __init__(
        self, member: LocalMember, places: Mapping[str, tuple[str, str]], world: World, reactor: Any
    ) -> None:
        self._world, self._reactor = world, reactor
        self._member, self._places = member, places
        self._is_asking = False

    def ask(self) -> None:
        """Try to join with a token from a sibling node. Called whenever the cluster rejects this
        node as unknown."""
        if not self._is_asking:
            self._is_asking = True
            Deferred.fromCoroutine(self._ask()).addErrback(self._failed).addBoth(self._asked)

    async def _ask(self) -> None:
        for node, (data_dir, raft_loc) in self._places.items():
            token = await run_in_pool(self._reactor, _make_token, self._world, data_dir)
            if token:
                log.info("node {node} on this machine admitted this node", node=node)
                await self._member.join(raft_loc, token)
                return

    def _failed(self, failure: Any) -> None:
        failure.trap(InputError)
        log.warn("{why}", why=failure.getErrorMessage())

    def _asked(self, _: Any) -> None:
        self._is_asking = False


def _make_token(world: World, data_dir: str) -> str:
    """Return a join token of the node on *data_dir*, '' when none runs there or it refuses."""
    try:
        owner = os.lstat(os.path.join(data_dir, NAME)).st_uid
    except OSError:
        return ""
    if owner not in (0, os.geteuid()):
        return ""  # Do not trust a socket owned by another user.
    out = io.StringIO()
    status = run_ctl(data_dir, ["JOIN-TOKEN 5m"], out=out, err=io.StringIO(), world=world)
    token = out.getvalue().partition("\n")[0]
    return token if status == DONE and is_token(token) else ""
