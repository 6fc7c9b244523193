"""The API of the running node for interfaces and features: its store, members, workers and
status."""

from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any

from msgspec import structs

from dns_node import __version__
from dns_node.cluster.members.local_member import LocalMember
from dns_node.cluster.operations.join_tokens import TokenLimits, token_key
from dns_node.cluster.operations.members import PutToken
from dns_node.cluster.replication.status import ReplicaStatus
from dns_node.config.cluster_settings import QUIET
from dns_node.config.launch import Launch
from dns_node.config.schema import Settings
from dns_node.config.setting_origin import Overrides
from dns_node.control.worker_requests import WorkerRequest
from dns_node.diagnostics.errors import StoreError
from dns_node.diagnostics.refusal_codes import Code
from dns_node.service.access.refusals import Refusals
from dns_node.service.alarms import KEYS_LOST, REMOVAL, Alarms
from dns_node.service.changes.known_domains import KnownDomains
from dns_node.service.changes.replicated_store import ReplicatedStore
from dns_node.service.changes.validation import Validation
from dns_node.service.jobs import Jobs
from dns_node.service.local_journal import LocalJournal
from dns_node.service.reports.answer import (
    TOKEN_ALREADY_SHOWN,
    Answer,
    Done,
    JoinToken,
    Refused,
    answer_to,
)
from dns_node.service.requests.host import Host
from dns_node.service.requests.request import Actor, Edits, Options
from dns_node.service.status import (
    MemberStatus,
    NodeStatus,
    describe_copying,
    describe_lag,
    describe_store,
    find_members,
    is_behind,
)
from dns_node.service.workers import Workers
from dns_node.store.zone_totals import count_zones
from dns_node.system.world import World
from dns_node.transports.source_addresses import Sources

NO_LEADER_YET = (
    "This node has no leader at the moment: changes wait for one; DNS is still answered. "
    "Check again in a few seconds."
)
NO_CLUSTER_YET = "this node does not know its cluster yet"
QUIET_TEXT = (
    "QUIET: this cluster was restored from a backup, or told to be quiet. It sends nothing to "
    "other servers: no NOTIFY, no zones to backends, no alarms to a webhook. If it replaces the "
    f"old cluster, run on any node: SETTINGS {QUIET.name} false"
)
NO_KEY = "this node does not have the cluster key; make the token on a voter (see MEMBER list)"


class NodeApi:
    """The node's API for interfaces and features. Use it on the reactor's thread only.

    `store` reads and changes the replicated data; the other members concern this node, the cluster
    membership and the workers. *host* describes this node's machine. *waiting()* returns why the
    node is not ready yet, or ''. *reported()* returns the `NodeStatus` fields that features supply.
    """

    def __init__(
        self,
        launch: Launch,
        member: LocalMember,
        workers: Workers,
        validation: Validation,
        *,
        world: World,
        reactor: Any,
        host: Host,
        waiting: Callable[[], str],
        reported: Callable[[], Mapping[str, Any]],
    ):
        self.launch, self.waiting = launch, waiting
        self.world, self.reactor, self.clock, self.rng = world, reactor, world.clock, world.rng
        self.sources = Sources.of_node(launch.node)
        self._member, self._workers, self._reported = member, workers, reported
        self._replica, self._members = member.replica, member.changes
        domains = KnownDomains(self.ask_workers, self.clock.monotonic)
        self.store = ReplicatedStore(
            member.replica,
            lambda: member.machine,
            lambda: self.settings,
            validation,
            world=world,
            reactor=reactor,
            keys=lambda: member.keys.keys,
            awaits_keys=self.awaits_keys,
            find_known=domains.find,
            try_routes=domains.try_routes,
            is_mute=member.is_mute,
            host=host,
            overrides=self.overrides,
        )
        self.alarms, self.jobs = Alarms(self.clock), Jobs(self.clock, self.rng)
        self.local_journal = LocalJournal(launch.node.data_dir, reactor)
        self.refusals = Refusals(self.clock.monotonic)
        self.helper_actors: dict[int, Actor] = {}
        """The client for whom a helper process works, by process id. The helper's commands on the
        control socket have that client's name and rights."""
        self.start_index = 0
        """The cluster's last log index at the time this node became ready."""
        self._began_s = self.clock.monotonic()
        self._quiet_reason = NO_CLUSTER_YET

    @property
    def node_id(self) -> str:
        """This node's configured id."""
        return self.launch.node.id

    @property
    def settings(self) -> Settings:
        """The settings in force."""
        return self.launch.settings

    def quiet_reason(self) -> str:
        """Return why this node must not send NOTIFY messages, zones or alarms to servers outside
        the cluster, or '' if it may. It must not before it has joined a cluster, or while the
        setting ``quiet`` is on."""
        with suppress(StoreError), self.store.snapshot() as snapshot:
            if not snapshot.cluster_uuid():
                self._quiet_reason = NO_CLUSTER_YET
            else:
                self._quiet_reason = QUIET_TEXT if snapshot.setting(QUIET.name) == "true" else ""
        return self._quiet_reason

    def awaits_keys(self) -> bool:
        """Return whether this node is a voter that is still waiting to receive the voters' key.
        Raises StoreError while the store is closed."""
        with self.store.snapshot() as snapshot:
            keyring, member = snapshot.keyring(), snapshot.member(self.node_id)
        if member is None or member.role != "voter" or self.alarms.is_on(KEYS_LOST):
            return False
        keys = self.store.keys()
        return keyring is None or keyring.voters not in keys

    async def ask_workers(
        self, request: WorkerRequest, timeout_s: float = 3.0, only: int | None = None
    ) -> dict[int, dict[str, Any]]:
        """Send *request* to this node's workers, or *only* to one; return the replies by worker
        number. Workers that do not reply in time are omitted."""
        return await self._workers.ask(self.reactor, request, timeout_s, only)

    # Members

    async def make_join_token(
        self, limits: TokenLimits, actor: Actor, options: Options
    ) -> JoinToken | Answer:
        """Create a join token with *limits*. Refused if the same operation id already created
        one. A dry run returns `Done` instead of a token."""
        if not options.is_dry_run and (why := await self._members.open_port()):
            return Refused.because(Code.CONFLICT, why)
        token = await self._members.new_token()
        if not token:
            return Refused.because(Code.CONFLICT, NO_KEY)
        expires_at_ms = self.store.now_ms() + limits.ttl_s * 1000 if limits.ttl_s else 0
        put = PutToken(
            token_key(token), expires_at_ms, limits.is_reusable, limits.role, limits.networks
        )
        options = structs.replace(options, reason=options.reason or "join token")
        answer = await self.store.change(actor, Edits((put,)), options)
        if not isinstance(answer, Done) or options.is_dry_run:
            return answer
        with self.store.snapshot() as snapshot:
            if options.operation and snapshot.token(put.token) is None:
                return Refused.because(Code.CONFLICT, f"{TOKEN_ALREADY_SHOWN}.")
        return JoinToken(token, expires_at_ms, str(self.launch.node.raft_loc), answer.revision)

    async def reserve_member(self, node: str, raft_loc: str, token: str, actor: Actor) -> Answer:
        """Reserve membership for *node* at *raft_loc*, to be claimed with the join *token*."""
        return answer_to(await self._members.reserve(node, raft_loc, token, str(actor)))

    async def release_member(self, node: str, token: str, actor: Actor) -> Answer:
        """Remove *node* from the cluster, provided that it joined with the join token *token*."""
        return answer_to(await self._members.release(node, token, str(actor)))

    def check_removal(self, node: str) -> str:
        """Return why *node* can't be taken out of the cluster now, or '' if it can."""
        return self._members.check_removal(node)

    async def remove_member(self, node: str, actor: Actor) -> Answer:
        """Take *node* out of the cluster."""
        return answer_to(await self._members.remove(node, str(actor)))

    def overrides(self) -> Overrides:
        """Return the settings that this node and its connected peers override."""
        return Overrides(self.launch, self._member.keys_of_peers())

    def find_differing(self, key: str) -> list[str]:
        """Return the connected nodes whose own configuration gives *key* another value."""
        return self._member.find_differing(key)

    def unfit_nodes(self) -> dict[str, str]:
        """Return the nodes whose storage is unfit, each with the cause in words."""
        return self._replica.storage.unfit_nodes()

    async def move_leader(self, node: str) -> str:
        """Transfer leadership to the voter *node* ('' for any other); return an error message or
        ''. Raises UnconfirmedTransferError if the outcome is unknown."""
        return await self._member.leading.move(node)

    # Status

    def status(self) -> NodeStatus:
        """Return the state of this node, its workers and the cluster."""
        replica = self._replica.status()
        store, store_problem = None, ""
        try:
            with self.store.snapshot() as snapshot:
                store = describe_store(snapshot)
        except StoreError as error:
            store_problem = str(error)
        return NodeStatus(
            self.node_id,
            __version__,
            replica,
            int(self.clock.monotonic() - self._began_s),
            tuple(self._warnings(replica)),
            store,
            store_problem,
            kept_out=self._member.kept_out(),
            data_path=self._workers.data_path,
            counters=self._workers.totals(),
            workers=self._workers.status(),
            refused=self.refusals.counts,
            **self._reported(),
        )

    def is_answering(self) -> bool:
        """Return whether a worker of this node answers DNS."""
        return self._workers.is_any_answering()

    def find_obstacle(self) -> str:
        """Return a sentence explaining why this node would reject a change now; '' if it would
        accept one."""
        try:
            with self.store.snapshot() as snapshot:
                is_formed, is_member = bool(snapshot.cluster_uuid()), snapshot.member(self.node_id)
        except StoreError as error:
            return str(error)
        if not is_formed:
            return self.waiting() or "The cluster has not formed yet."
        if is_member is None:
            return "This node is not a member of the cluster any more."
        return self._replica.status().obstacle

    def lacks_majority(self) -> bool:
        """Return whether this node is a working member that reaches neither a leader nor a majority
        of the voters."""
        if not self._replica.proposer.is_cut_off or self.alarms.is_on(REMOVAL):
            return False
        with suppress(StoreError):
            return self.store.shared_snapshot().member(self.node_id) is not None
        return False

    def members(self) -> tuple[MemberStatus, ...]:
        """Return the members of the cluster, as far as this node knows them."""
        return find_members(self._replica.status())

    def counters(self) -> dict[str, int]:
        """Return the counters of all workers together (`dns_node.diagnostics.metrics`)."""
        return self._workers.totals()

    def _warnings(self, replica: ReplicaStatus) -> list[str]:
        """Return the alarms or else the transient warnings, and the progress of a snapshot."""
        warnings = self.alarms.texts() or self._transient_warnings(replica)
        progress = self._member.snapshot_progress()
        if progress and describe_copying(progress) not in warnings:
            warnings.append(describe_copying(progress))
        return warnings

    def _transient_warnings(self, replica: ReplicaStatus) -> list[str]:
        """Return status messages for transient conditions that are not alarms, such as catching
        up."""
        if waiting := self.waiting():
            return [waiting]
        if is_behind(replica, self.start_index):
            return [str(describe_lag(replica.lag))]
        return [] if replica.leader else [NO_LEADER_YET]

    def count_zones(self) -> int:
        """Return how many zones are served."""
        with self.store.snapshot() as snapshot:
            return count_zones(snapshot).zones
