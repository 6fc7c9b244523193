"""This node as a cluster member: wires up the peer links, replica, membership and snapshots."""

from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import closing
from functools import partial
from pathlib import Path
from random import Random
from typing import Any

from twisted.internet.defer import Deferred, DeferredLock, ensureDeferred, succeed
from twisted.logger import Logger
from twisted.python.failure import Failure

from dns_node.cluster.members.found_or_join import FoundOrJoin
from dns_node.cluster.members.founding_secret import (
    forget_founding_secret,
    founding_path,
    open_founding_secret,
)
from dns_node.cluster.members.hello import KINDS, Peer, PeerRefusal
from dns_node.cluster.members.identity import follow_store, open_identity, record_cluster
from dns_node.cluster.members.join import join
from dns_node.cluster.members.key_exchange import KeyExchange
from dns_node.cluster.members.leader_exchange import LeaderExchange
from dns_node.cluster.members.member_changes import MemberChanges
from dns_node.cluster.members.membership_driver import KIND, MembershipDriver
from dns_node.cluster.members.new_cluster_keys import new_cluster_uuid
from dns_node.cluster.members.node_key import open_key
from dns_node.cluster.members.peer_links import LinkCallbacks, PeerLinks
from dns_node.cluster.members.question_exchange import Answer, QuestionExchange
from dns_node.cluster.members.side_channel import ChannelClosedError, SideChannel
from dns_node.cluster.members.snapshot import SnapshotReceiver, SnapshotSender
from dns_node.cluster.members.snapshot_messages import SnapshotManifest
from dns_node.cluster.members.statistics_exchange import StatisticsExchange
from dns_node.cluster.operations.command import OPERATION_ID_OCTETS
from dns_node.cluster.operations.cost import cost_octets
from dns_node.cluster.operations.members import VOTING
from dns_node.cluster.operations.rights import find_missing_right
from dns_node.cluster.replication.cluster_log import ClusterLog
from dns_node.cluster.replication.executor import Executor
from dns_node.cluster.replication.housekeeping import ReplicaSettings
from dns_node.cluster.replication.journal_check import find_fatal_damage
from dns_node.cluster.replication.journal_repair import JOURNAL
from dns_node.cluster.replication.proposer import StoreQueries
from dns_node.cluster.replication.replica import Replica
from dns_node.cluster.replication.store_machine import StoreMachine
from dns_node.config.own_keys import OwnKeys
from dns_node.diagnostics.errors import DamageError, StoreError
from dns_node.store.lmdb_snapshot import Tables
from dns_node.store.reader import LmdbReader, describe_copy
from dns_node.store.rows import Member
from dns_node.store.space import RESERVE_MIB, space_at
from dns_node.store.writer import StoreWriter
from dns_node.system.threads import run_in_pool, run_in_thread
from dns_node.system.world import World

OLD_GENERATION_S = 30.0
"""Delay before a store that a snapshot has replaced is deleted. All readers have switched to the
new store by then."""
FOLLOW_S = 2.0
"""Maximum time for which applying entries pauses while the workers open a new store."""

REFUSED_S = 10.0
"""Time for which a node is not asked again after its snapshot has failed, unless the connection was
the cause."""

REJECTION_COUNTERS = (
    "bad_frames", "bad_octets", "handshakes_refused", "no_hello", "refused_",
    "strangers_pushed_out", "tls_failed", "unbound_frames",
)  # fmt: skip
"""Prefixes of the counters that count rejected traffic."""

log = Logger(namespace="dns_node.cluster")


class LocalMember:
    """Owns all components of this node that communicate with other nodes.

    *configured* maps the ids in the configuration to 'host:port'. *roles* maps them to ``voter``
    (the default), ``learner`` or ``edge``, and includes this node even if it is joining.
    *raft_listen* is the address to listen on, if it differs from *raft_loc*.

    *on_generation(done)* is called when a snapshot has replaced the store; it must make the workers
    reopen the store and then call *done*. *has_local_cluster()* returns whether another node on
    this machine belongs to a cluster. *snapshot_rate_octets_s()* returns the rate limit for sending
    snapshots (0: none).

    The node's key is in *data_directory*. Until the cluster exists, the founding secret is next to
    that directory, unless *found_or_join* provides it. The constructor raises InputError or
    StoreError with a hint, before any port is opened.
    """

    def __init__(
        self,
        reactor: Any,
        node: str,
        data_directory: Path,
        raft_loc: str,
        configured: Mapping[str, str],
        settings: ReplicaSettings,
        on_generation: Callable[[Callable[[], None]], None],
        new_executor: Callable[[str], Executor],
        roles: Mapping[str, str] | None = None,
        raft_listen: str = "",
        *,
        world: World,
        has_local_cluster: Callable[[], bool],
        snapshot_rate_octets_s: Callable[[], int],
        found_or_join: FoundOrJoin | None = None,
    ):
        self._world, self._reactor, self._directory = world, reactor, data_directory
        self._node, self._raft_loc, self._on_generation = node, raft_loc, on_generation
        roles = roles or {}
        self._founders = {n: at for n, at in configured.items() if roles.get(n, "voter") == "voter"}
        self.machine: StoreMachine | None = None
        self._writer: StoreWriter | None = None
        """The store writer. It outlives the state machine, so that reads continue while replication
        is stopped."""
        self.has_opened_store = False
        self.reserve_mib = RESERVE_MIB
        """The disk space that snapshots leave free."""
        self._avoided_until_s: dict[str, float] = {}
        """When each voter whose snapshot has failed may be asked again."""
        self._generations = DeferredLock()
        """Held while a generation of the store is installed, or old ones are deleted."""
        self._forgetting: Any = None
        self._loss_listeners: list[Callable[[int, int], Awaitable[None]]] = []
        self._is_calm, self._is_mute, self._is_compacting = True, False, False
        self._checksums: dict[str, int] = {}
        self._limits: tuple[str, ...] = ()
        self._own_keys = OwnKeys()
        self.identity = open_identity(data_directory, node)
        self.key = open_key(data_directory, world.rng)
        self.replica = self._build_replica(settings, new_executor)
        self.links = self._build_links(raft_listen)
        self._founding = founding_path(data_directory)
        self._found_or_join = None if self.identity.cluster_uuid else found_or_join
        if len(configured) > 1 and not self.identity.cluster_uuid:
            self.links.hello_exchange.founding_secret = self._read_founding()
        new_id = partial(world.rng.randbytes, OPERATION_ID_OCTETS)
        self.log = ClusterLog(self.replica, self._snapshot, new_id)
        self.log.tell(self.identity.members)
        self.keys = self._key_exchange()
        self.members = MembershipDriver(
            reactor,
            node,
            self.key.fingerprint,
            configured,
            self.links,
            self.log,
            lambda: new_cluster_uuid(world.rng),
            self.identity.cluster_uuid,
            self.identity.members,
            roles,
            voters_keys=self.keys.voters_keys,
            on_cluster=self._record_cluster,
            on_founded=self._forget_founding,
            may_cluster_exist=lambda: has_local_cluster() or bool(self.founding_obstacle()),
            last_index=lambda: self.replica.journal.last_index,
        )
        self.replica.followers.append(self.members.ticker)
        self.replica.applied.add_listener(self._note_applied)
        self.replica.storage.changed.add_listener(self._check_membership)
        self._sender, self._receiver = self._transfers(snapshot_rate_octets_s)
        self.leading = self._leader_exchange()
        self.changes = MemberChanges(
            reactor, world.rng, node, self.links, self.log, self.keys.voters_keys
        )
        self._services: dict[str, Callable[[SideChannel], Awaitable[None]]] = {
            "snapshot": self._sender.serve,
            "join": self.members.join_service.serve_join,
            "key": self.keys.serve,
            "lead": self.leading.serve,
        }
        """The handler for each kind of side connection."""

    # Subscriptions, to be made before `start`

    def serve_questions(self, kind: str, answer: Answer) -> QuestionExchange:
        """Register *answer(node, question)* as the handler for members' requests of *kind*. Return
        the exchange through which this node sends its own requests of that kind."""
        assert kind in KINDS, "other members would refuse the connection"
        exchange = QuestionExchange(partial(self._open_channel, kind), self._is_member, answer)
        self._serve(kind, exchange.serve)
        return exchange

    def serve_statistics(self, compose: Callable[[], bytes]) -> StatisticsExchange:
        """Register *compose()* as the source of the statistics sent to other members. Return the
        exchange through which this node requests their statistics."""
        kind = "statistics"
        exchange = StatisticsExchange(partial(self._open_channel, kind), self._is_member, compose)
        self._serve(kind, exchange.serve)
        return exchange

    def _serve(self, kind: str, serve: Callable[[SideChannel], Awaitable[None]]) -> None:
        assert kind not in self._services, f"side connections of kind {kind} are served already"
        self._services[kind] = serve

    def add_loss_listener(self, listener: Callable[[int, int], Awaitable[None]]) -> None:
        """Register *listener(first, last)*, which is awaited before the store is replaced by a
        snapshot that lacks the revisions *first* to *last*. If the listener raises, the snapshot is
        not installed."""
        self._loss_listeners.append(listener)

    # Starting and stopping

    def open(self, *, has_crashed: bool = False) -> None:
        """Open journal and store without sending anything yet. If the last process *has_crashed*,
        the journal is suspected. Raises DamageError if the store is unusable, and StoreError."""
        try:
            if has_crashed:
                with closing(self._open_machine(self._directory)) as machine:
                    journal = self._directory / JOURNAL
                    self.replica.journal_damage = find_fatal_damage(journal, machine.applied())
            self.replica.start()
            self._read_membership()
            with self._store().writer.reader() as snapshot:
                self.identity = follow_store(
                    self._directory, self.identity, snapshot.cluster_uuid()
                )
        except BaseException:
            self.replica.stop()
            self._close_store()
            self.machine = None
            raise

    def _read_membership(self) -> None:
        """Read the rows that connections to other nodes depend on. Raises DamageError."""
        with self._store().writer.reader() as snapshot:
            for read in (snapshot.meta, snapshot.members, snapshot.tokens, snapshot.keyring):
                read()

    def _note_applied(self, index: int, revision: int) -> None:
        if self.machine is not None:
            changes = self.machine.writer.tables.recent_changes
            self.replica.activity.note_applied(changes.last(revision))

    def _check_membership(self) -> None:
        try:
            if self._store().damage():
                self._read_membership()
        except DamageError as error:
            self.replica.store_unusable.emit(error)

    async def record_members(self) -> None:
        """Copy the member table to ``node.json``, for `store_rescue`. Raises InputError."""
        members = tuple(each for each in self.log.members().values() if each.role in VOTING)
        known = tuple(each for each in self.identity.members if each.role in VOTING)
        if members and self.identity.cluster_uuid and members != known:
            everybody = tuple(self.log.members().values())
            await run_in_pool(
                self._reactor, self._record_cluster, self.identity.cluster_uuid, everybody
            )

    def start(self) -> Deferred[None]:
        """Start participating in the cluster, and listen if other nodes may connect.

        If the address is in use, the Deferred fails with InputError. A node that already belongs to
        a cluster starts anyway and keeps retrying the port.
        """
        if (choice := self._found_or_join) is not None:
            self.members.is_joining = True  # Even a single voter has to listen for its edges.
            self.members.turned_away.add_listener(lambda: ensureDeferred(choice.join(self.join)))
        listening = self.links.start() if self.members.needs_port() else succeed(None)
        if self.identity.cluster_uuid:
            listening.addErrback(self.members.port_refused)
        return listening.addCallback(lambda _: self.members.start())

    async def join(self, seed: str, token: str) -> None:
        """Join the cluster of the member at *seed*, unless this node is in a cluster already.
        Raises InputError with the cluster's reasons."""
        if self.identity.cluster_uuid:
            return
        self.members.is_joining = True
        await self.links.start()
        self.members.enter(await join(self._reactor, self.links, seed, token))
        if not self.links.hello_exchange.founding_secret:
            self._delete_founding()  # An earlier start without a token has created one.

    async def join_again(self, seed: str, token: str) -> None:
        """Rejoin the cluster through the member at *seed*, after the cluster has removed this node.
        Raises InputError with the cluster's reasons."""
        welcome = await join(self._reactor, self.links, seed, token)
        self._record_cluster(welcome.cluster_uuid, welcome.members)
        self.members.is_removed, self.members.locations = False, {}

    async def stop(self) -> None:
        """Stop participating in the cluster, and finish pending writes."""
        self.members.stop()
        self._sender.stop()
        if self._forgetting is not None and self._forgetting.active():
            self._forgetting.cancel()
        await self.links.stop()
        self.replica.stop()
        self._close_store()

    @property
    def founding_file(self) -> Path | None:
        """The path of the founding secret, which must be copied to founders on other machines; None
        unless this node is founding a cluster."""
        is_used = self.links.hello_exchange.founding_secret and self._found_or_join is None
        return self._founding if is_used else None

    def founding_obstacle(self) -> str:
        """Return why a node that may either found or join a cluster founds none now, or ''."""
        if self._found_or_join is None or self.log.is_formed():
            return ""
        return self._found_or_join.obstacle(self.missing_voters())

    def snapshot_progress(self) -> str:
        """Return a phrase that describes the snapshot transfer to this node; '' if none runs."""
        progress = self._receiver.progress
        return "" if progress is None else progress.describe()

    def snapshot_failure(self) -> str:
        """Return why the last snapshot transfers to this node failed, or ''."""
        return self._receiver.failure

    def is_denied_snapshot(self) -> bool:
        """Return whether this node reaches voters and asks for a snapshot, but gets none."""
        until_s = max(self._avoided_until_s.values(), default=float("-inf"))
        return self._reactor.seconds() < until_s + REFUSED_S

    def missing_voters(self) -> dict[str, str]:
        """Return the voters that are not connected, and their raft addresses."""
        here = {self._node, *self.links.peers()}
        return {node: at for node, at in self._voters().items() if node not in here}

    def is_majority_connected(self) -> bool:
        """Return whether enough voters are connected to elect a leader."""
        return len(self.missing_voters()) * 2 < len(self._voters())

    def _voters(self) -> dict[str, str]:
        members = self.log.members().values()
        voters = {each.node: each.raft_loc for each in members if each.role == "voter"}
        return voters or self._founders

    def missing(self) -> dict[str, tuple[str, ...]]:
        """Return the members that should be connected but are not, each mapped to the addresses
        that this node dials for it."""
        here = {self._node, *self.links.peers()}
        return {node: at for node, at in self.members.locations.items() if node not in here}

    def announce_calm(self, *, is_calm: bool) -> None:
        """Announce to the peers whether this node is free of alarms that they should display."""
        if is_calm != self._is_calm:
            self._is_calm = is_calm
            self.links.send_hello()

    def announce_mute(self, *, is_mute: bool) -> None:
        """Announce to the peers whether all workers of this node are hung or keep crashing."""
        if is_mute != self._is_mute:
            self._is_mute = is_mute
            self.links.send_hello()

    def announce_compacting(self, *, is_compacting: bool) -> None:
        """Announce to the peers whether this node is compacting its store."""
        self._is_compacting = is_compacting
        self.links.send_hello()

    def announce_settings(self, checksums: dict[str, int]) -> None:
        """Announce to the peers the *checksums* of the configuration keys that must be equal on all
        members."""
        if checksums != self._checksums:
            self._checksums = checksums
            self.links.send_hello()

    def announce_limits(self, own: tuple[str, ...], needed: Sequence[str]) -> None:
        """Announce which keys that keep clients out this node's *own* configuration sets. It
        refuses clients with the *needed* ones, for which the cluster has no value."""
        self.members.join_service.needed_limits = needed
        if own != self._limits:
            self._limits = own
            self.links.send_hello()

    def announce_own_keys(self, own_keys: OwnKeys) -> None:
        """Announce which cluster-wide settings this node's own configuration overrides."""
        if own_keys != self._own_keys:
            self._own_keys = own_keys
            self.links.send_hello()

    def keys_of_peers(self) -> dict[str, OwnKeys]:
        """Return the settings that each connected peer overrides, by its id."""
        return {node: peer.own_keys for node, peer in self.links.peers().items()}

    def find_differing(self, key: str) -> list[str]:
        """Return the connected peers whose own configuration gives *key* another value."""
        peers, own = self.links.peers().values(), self._checksums.get(key)
        return sorted(p.node for p in peers if key in p.limits and dict(p.settings).get(key) != own)

    def is_mute(self, node: str) -> bool:
        """Return whether *node* (this node or a connected peer) reports that it answers no DNS
        queries."""
        if node == self._node:
            return self._is_mute
        peer = self.links.peers().get(node)
        return peer is not None and peer.is_mute

    def kept_out(self) -> dict[str, int]:
        """Return the number of times that traffic on the raft port was refused, cut off or dropped,
        keyed by reason. Reasons that never occurred are left out."""
        counts = self.links.counts + self.replica.faults.counts
        return {
            name: n for name, n in sorted(counts.items()) if name.startswith(REJECTION_COUNTERS)
        }

    # Wiring.  The parts refer to each other, so a lambda stands for a part that is built later.

    def _build_replica(
        self, settings: ReplicaSettings, new_executor: Callable[[str], Executor]
    ) -> Replica:
        return Replica(
            self._world,
            self._node,
            self._directory,
            lambda node, octets: self.links.send(node, octets),
            self._reactor,
            self._open_machine,
            settings,
            Random(self._world.rng.getrandbits(64)).random,  # Each heartbeat needs one.
            new_executor,
            store=StoreQueries(
                schema=lambda: self._store().schema,
                missing_right=lambda command: find_missing_right(self._snapshot(), command),
                cost_octets=lambda command, size: cost_octets(self._snapshot(), command, size),
            ),
            on_behind=self._want_snapshot,
            on_frame=self._framed,
            on_expel=lambda node, why: self.links.refuse(node, "misconduct", why),
            exclusion=self._exclusion,
        )

    def _exclusion(self) -> str:
        """Return why the other members refuse this machine, or ''."""
        if self.members.is_removed:
            return "this node was removed from the cluster"
        return self.links.clones.own_refusal()

    def _build_links(self, listen_at: str) -> PeerLinks:
        callbacks = LinkCallbacks(
            on_connected=self.replica.peer_connected,
            on_disconnected=self.replica.peer_disconnected,
            on_hello=self.replica.peer_changed,
            on_frame=self.replica.frame_received,
            on_partial_frame=self.replica.frame_arriving,
            on_request=self._requested,
            on_refused=lambda fingerprint, refusal: self.members.refused(fingerprint, refusal),
            admit=self._admit,
            is_needed=lambda peer: self._role_of(peer) in VOTING,  # Edges can be numerous.
        )
        return PeerLinks(
            self._reactor,
            self._raft_loc,
            self._hello,
            self.key,
            callbacks,
            self._world.rng,
            listen_at,
        )

    def _admit(self, peer: Peer, kind: str) -> PeerRefusal | None:
        if self._found_or_join is not None:
            self._found_or_join.note_peer(peer)
        return self.members.join_service.admit(peer, kind)

    def _transfers(
        self, rate_octets_s: Callable[[], int]
    ) -> tuple[SnapshotSender, SnapshotReceiver]:
        sender = SnapshotSender(
            self._reactor,
            self._world.rng,
            self._directory / "snapshot-out",
            self._copy,
            self._voters_at,
            self._is_member,
            self.pin_log,
            rate_octets_s,
        )
        receiver = SnapshotReceiver(
            self._reactor,
            self._directory / "snapshot-in",
            lambda node: self._open_channel("snapshot", node),
            # A store that has diverged from the leader's accepts a snapshot at any index.
            lambda: 0 if self.replica.is_forked else self._store().snapshot_index_min() - 1,
            lambda: self.members.cluster_uuid,
            self._install,
            self._snapshot_failed,
            f"node {self._node}",
            lambda: self.reserve_mib,
        )
        return sender, receiver

    def _hello(self) -> dict[str, Any]:
        formed = self.replica.is_formed
        return {
            "node": self._node,
            "raft_loc": self.links.location,
            "term": self.replica.status().term if formed else 0,
            "calm": self._is_calm,
            "mute": self._is_mute,
            "compacting": self._is_compacting,
            "settings": self._checksums,
            "limits": self._limits,
            "own_keys": self._own_keys,
            **self.members.hello_fields(),
        }

    async def _requested(self, kind: str, channel: SideChannel) -> None:
        if serve := self._services.get(kind):
            await serve(channel)
        else:
            channel.close()

    def _key_exchange(self) -> KeyExchange:
        return KeyExchange(
            self._directory,
            lambda: {n: m.role for n, m in self.log.members().items() if n != self._node},
            lambda other: self._open_channel("key", other),
            self.role_of,
            self.log.keyring,
            partial(run_in_thread, self._world, self._reactor),
        )

    def _leader_exchange(self) -> LeaderExchange:
        return LeaderExchange(
            self._reactor,
            self._node,
            lambda other: self._open_channel("lead", other),
            self.role_of,
            self.links,
            self.log,
            self.replica.transfer_leadership,
            self.replica.storage.unfit_nodes,
        )

    def role_of(self, channel: SideChannel) -> str | None:
        """Return the role of the peer of *channel* in this node's member table, None for an unknown
        peer."""
        return self._role_of(channel.peer)

    def _is_member(self, channel: SideChannel) -> bool:
        return self.role_of(channel) is not None

    def _role_of(self, peer: Peer) -> str | None:
        fingerprint, role = self.replica.members.get(peer.node, ("", ""))
        return role if fingerprint == peer.fingerprint != "" else None

    def _framed(self, node: str, kind: str, body: bytes) -> None:
        if kind == KIND:
            self.members.frame_received(node, body)

    def _open_machine(self, directory: Path) -> StoreMachine:
        if self._writer is None or not self._writer.resume():
            self._close_store()
            self._writer = StoreWriter(directory)
            self.has_opened_store = True
        self.machine = StoreMachine(
            directory, lambda work: self._reactor.callLater(0, work), self._writer
        )
        return self.machine

    def _close_store(self) -> None:
        writer, self._writer = self._writer, None
        if writer is not None:
            writer.close()

    def _store(self) -> StoreMachine:
        if self.machine is None:
            raise StoreError("the store is closed.")
        return self.machine

    def _snapshot(self) -> LmdbReader:
        return self._store().shared_snapshot()

    def _record_cluster(self, cluster_uuid: str, members: tuple[Member, ...]) -> None:
        self.identity = record_cluster(self._directory, self.identity, cluster_uuid, members)

    def _read_founding(self) -> bytes:
        if self._found_or_join is not None:
            return self._found_or_join.read_secret()
        return open_founding_secret(self._founding, self._world.rng)

    def _forget_founding(self) -> None:
        if self.links.hello_exchange.founding_secret:
            self.links.hello_exchange.founding_secret = b""
            self._delete_founding()

    def _delete_founding(self) -> None:
        if why := forget_founding_secret(self._founding):
            log.warn("{why}", why=why)

    # Snapshots

    def _copy(self, directory: Path) -> tuple[int, int, str]:
        reserve_octets = space_at(directory).reserve_octets(self.reserve_mib)
        self._store().writer.copy(self._world, directory, reserve_octets)
        return describe_copy(directory)

    def _want_snapshot(self, node: str) -> None:
        """Fetch a snapshot from *node*, or from another voter if that node's has failed."""
        now_s = self._reactor.seconds()
        others = filter(self.replica.permissions.is_voter, self.links.peers())
        # A forked store accepts a snapshot at any index, so only the leader's will do.
        for source in (node,) if self.replica.is_forked else (node, *others):
            if self._avoided_until_s.get(source, now_s) <= now_s:
                self._receiver.want(source)
                return
        self.replica.monitor.note_failed_snapshot(node)

    def _snapshot_failed(self, node: str, error: Exception) -> None:
        self.replica.monitor.note_failed_snapshot(self.replica.monitor.source or node)
        if not isinstance(error, ChannelClosedError):
            self._avoided_until_s[node] = self._reactor.seconds() + REFUSED_S

    def _voters_at(self, index: int) -> frozenset[str]:
        if self.replica.status().role == "stopped":
            raise ChannelClosedError("replication has stopped here")
        return self.replica.voters_at(index)

    def pin_log(self) -> Callable[[], None]:
        """Keep the log from the applied entry on, until the returned function is called."""
        name = f"snapshot {self._world.rng.randbytes(16).hex()}"
        self.replica.pin(name, self.replica.status().applied_index)
        return lambda: self.replica.pin(name, None)

    async def _open_channel(self, kind: str, node: str) -> SideChannel:
        location = self.members.location(node)
        if not location:
            raise ChannelClosedError(f"the address of node {node} is unknown")
        return await self.links.request(kind, location, node)

    async def _install(self, directory: Path, manifest: SnapshotManifest) -> None:
        machine, is_forked = self._store(), self.replica.is_forked
        if lost := machine.find_lost(directory, is_forked):
            for listener in self._loss_listeners:
                await listener(*lost)
        swap = machine.install(directory, is_forked)

        def swap_and_show() -> tuple[int, int]:
            found = swap()
            self._show_generation()
            return found

        async with self._generations:
            await self.replica.install(swap_and_show, frozenset(manifest.voters))
        self._avoided_until_s.clear()
        self.retire_old_stores()

    async def install_compacted(self, copy: Path, original: Tables) -> bool:
        """Replace the store with *copy*, an audited copy of *original* that was made after
        `pin_log`. Return False if the store has changed too much since. Raises StoreError."""
        if not self.replica.is_formed or self.replica.failure:
            return False
        machine, journal = self._store(), self.replica.journal
        ended: Deferred[bool] = Deferred()

        def swap() -> None:
            result: bool | Failure = False
            try:
                result = machine.writer.tables is original and machine.catch_up(copy, journal)
            except StoreError:
                result = Failure()  # Only the copy is affected, so replication goes on.
            else:
                if result:
                    try:
                        machine.writer.install(copy)
                    finally:
                        self._show_generation()  # Even a failure may have switched CURRENT.
            finally:
                self._reactor.callFromThread(ended.callback, result)

        async with self._generations:
            if machine is not self.machine or self.replica.failure:
                return False
            self.replica.applier.run(swap)
            if not await ended:
                return False
        self.retire_old_stores()
        return machine.writer.tables is not original

    def _show_generation(self) -> None:
        """Block the store's thread until the workers have opened the new store, so that no change
        is acknowledged before they can see it."""
        has_followed = self._world.new_event()
        self._reactor.callFromThread(self._on_generation, has_followed.set)
        has_followed.wait(FOLLOW_S)

    def retire_old_stores(self) -> None:
        """Get rid of the earlier generations soon. Call this when the store has been audited."""
        if self._forgetting is not None and self._forgetting.active():
            self._forgetting.cancel()
        self._forgetting = self._reactor.callLater(OLD_GENERATION_S, self._forget_old)

    def _forget_old(self) -> None:
        if not self.replica.is_formed:
            self._forgetting = self._reactor.callLater(OLD_GENERATION_S, self._forget_old)
        else:
            # That may take long, so the store's thread would count as hanging.
            remove = self._store().writer.remove_old_generations
            removing = self._generations.run(run_in_pool, self._reactor, remove)
            removing.addErrback(lambda failure: log.failure("an old store was kept", failure))
