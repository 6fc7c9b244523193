"""Replace a store that is too damaged to run a replica on, with a snapshot of another voter.

The voters and their keys come from ``node.json``. The journal stays, and with it term and vote.
"""

from collections.abc import Callable, Mapping
from contextlib import closing, suppress
from pathlib import Path
from typing import Any

from dns_node.cluster.members.hello import Peer, PeerRefusal
from dns_node.cluster.members.identity import NodeIdentity
from dns_node.cluster.members.link_sockets import LinkCredentials
from dns_node.cluster.members.membership import find_locations
from dns_node.cluster.members.peer_links import LinkCallbacks, PeerLinks
from dns_node.cluster.members.side_channel import ChannelClosedError, SideChannel
from dns_node.cluster.members.snapshot import SnapshotReceiver
from dns_node.cluster.members.snapshot_messages import SnapshotManifest
from dns_node.cluster.operations.members import VOTING
from dns_node.cluster.replication.journal_disk import JournalDamageError, JournalDisk, PutMeta
from dns_node.cluster.replication.journal_repair import JOURNAL
from dns_node.store import generation, retention
from dns_node.store.layout import STORE_SCHEMA
from dns_node.system.world import World


class StoreRescue:
    """Fetches a store into *directory*, for the member with *identity* and *key* at *raft_loc*.
    *configured* maps the ids in the configuration to 'host:port'."""

    def __init__(
        self,
        world: World,
        reactor: Any,
        directory: Path,
        identity: NodeIdentity,
        key: LinkCredentials,
        raft_loc: str,
        configured: Mapping[str, str],
        reserve_mib: Callable[[], int],
    ):
        self._directory, self._rng = directory, world.rng
        self.voters = {
            each.node: each
            for each in identity.members
            if each.role in VOTING and each.node != identity.node
        }
        """The other voters."""
        self._locations = find_locations(self.voters, configured)
        hello = {
            "node": identity.node,
            "cluster_uuid": identity.cluster_uuid,
            "reads": STORE_SCHEMA,
        }
        callbacks = LinkCallbacks(
            on_connected=_ignore,
            on_disconnected=_ignore,
            on_hello=_ignore,
            on_frame=_ignore,
            on_partial_frame=_ignore,
            on_request=_ignore,
            on_refused=_ignore,
            admit=self._admit,
            is_needed=lambda peer: True,
        )
        self.links = PeerLinks(reactor, raft_loc, lambda: hello, key, callbacks, world.rng)
        self.receiver = SnapshotReceiver(
            reactor,
            directory / "snapshot-in",
            self._open_channel,
            self._first_index,
            lambda: identity.cluster_uuid,
            self._install,
            name=f"node {identity.node}",
            reserve_mib=reserve_mib,
        )

    async def attempt(self) -> bool:
        """Ask each voter once; return whether the store was replaced."""
        self.links.start_timers()
        for node in self.voters:
            if await self.receiver.take(node):
                return True
        return False

    def _admit(self, peer: Peer, kind: str) -> PeerRefusal | None:
        voter = self.voters.get(peer.node)
        if voter is None or voter.fingerprint != peer.fingerprint:
            return PeerRefusal("busy", "this node is repairing its store, and can't verify the key")
        return None

    async def _open_channel(self, node: str) -> SideChannel:
        failure = ChannelClosedError(f"the address of node {node} is unknown")
        for location in self._locations.get(node, ()):
            try:
                return await self.links.request("snapshot", location, node)
            except ChannelClosedError as error:
                failure = error
        raise failure

    def _open_journal(self) -> closing[JournalDisk]:
        return closing(JournalDisk(self._directory / JOURNAL, self._rng))

    def _first_index(self) -> int:
        """Return the first index in the log, which can continue from any later snapshot."""
        with suppress(JournalDamageError), self._open_journal() as disk:
            return next((index for index, *_ in disk.scan()), 0)
        return 0

    async def _install(self, copy: Path, manifest: SnapshotManifest) -> None:
        # A damaged journal is repaired at the next start, from the new store.
        with suppress(JournalDamageError), self._open_journal() as disk:
            disk.write([PutMeta(b"announced", sorted(manifest.voters))])
        retention.keep_damaged(self._directory)
        generation.adopt(self._directory, copy)


def _ignore(*_: object) -> None:
    """Do nothing: these links carry no Raft traffic."""
