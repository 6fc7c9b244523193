"""Carry out the decisions of `membership`: form the cluster, welcome, register, promote and remove
members."""

from collections.abc import Callable, Iterable, Mapping
from typing import Any

from msgspec.structs import replace
from twisted.internet.defer import Deferred
from twisted.logger import Logger

from dns_node.cluster.event import Event
from dns_node.cluster.members import clones
from dns_node.cluster.members.catch_up import CatchUp
from dns_node.cluster.members.hello import Peer, PeerRefusal
from dns_node.cluster.members.join_reply import Welcome, compose_join_reply, parse_join_reply
from dns_node.cluster.members.join_service import REMOVED, JoinService
from dns_node.cluster.members.membership import (
    AddVoter,
    BeginCluster,
    DropRow,
    HandOver,
    MembershipState,
    MembershipStep,
    PutRow,
    RemoveVoter,
    UpgradeSchema,
    find_founder,
    find_locations,
    find_step,
    find_unwelcomed,
    may_form,
)
from dns_node.cluster.members.peer_links import PeerLinks
from dns_node.cluster.operations.command import Applied
from dns_node.cluster.operations.members import (
    VOTING,
    DropMember,
    FormCluster,
    PutMember,
    RaiseSchema,
)
from dns_node.cluster.replication.cluster_log import ClusterLog
from dns_node.cluster.replication.ticker import Ticker, until_next
from dns_node.diagnostics.errors import WireError
from dns_node.store.layout import STORE_SCHEMA
from dns_node.store.rows import Member

STEP_S = 0.25
AWAKE_S = 3.0
"""After the cluster or a connection changes, steps run every `STEP_S` for this duration."""
RESTING_S = 10.0
WELCOME_EVERY_S = 1.0
FOUNDER_S = 2.0
"""Time after which a voter registers a founder that the leader has not registered. The leader may
not have the founding secret."""
REJECTION_HOLD_S = 10.0
"""Time for which a founder refrains from forming a cluster after an existing cluster has refused
it."""
DISCOVERY_S = 3.0
"""How long a founder looks for an existing cluster while some founders can't be reached."""
FAILING_S = 2.0
"""Time for which a step must keep failing before that is logged. A leader that has just been
elected often refuses the first attempt."""
KIND = "welcome"

log = Logger(namespace="dns_node.members.membership")


class MembershipDriver:
    """Runs this node's part of membership management.

    Call `frame_received` for frames of kind ``welcome``, and `refused` when a peer refuses this
    node. The `join_service` admits peers and serves side connections of kind ``join``;
    *voters_keys* is passed on to it.

    *fingerprint* identifies this node's key. *welcomed* is the member list from a welcome received
    before a restart. *on_cluster(uuid, members)* is called when the cluster is first known, and
    must record it durably before it returns. *on_founded()* is called once all founders have
    joined. *may_cluster_exist()* returns whether the cluster may exist although no peer says so;
    this node then founds none. *last_index()* returns the index of the last entry in this node's
    log.
    """

    def __init__(
        self,
        reactor: Any,
        node: str,
        fingerprint: str,
        configured: Mapping[str, str],
        links: PeerLinks,
        cluster_log: ClusterLog,
        new_uuid: Callable[[], str],
        cluster_uuid: str = "",
        welcomed: tuple[Member, ...] = (),
        roles: Mapping[str, str] | None = None,
        *,
        voters_keys: Callable[[], Iterable[bytes]],
        on_cluster: Callable[[str, tuple[Member, ...]], None],
        on_founded: Callable[[], None],
        may_cluster_exist: Callable[[], bool],
        last_index: Callable[[], int],
    ) -> None:
        self.cluster_uuid = cluster_uuid
        self.is_removed = False
        self.is_joining = False
        self._on_cluster, self._on_founded = on_cluster, on_founded
        self._may_cluster_exist = may_cluster_exist
        self.removed: Event[[str]] = Event()
        """Emitted, with a text for the user, when the cluster reports that this node is no
        longer a member."""
        self.turned_away: Event[[]] = Event()
        """Emitted when an existing cluster refuses this new node as unknown."""
        self._reactor = reactor
        self._node = node
        self._configured, self._roles = dict(configured), dict(roles or {})
        self.join_service = JoinService(
            node, fingerprint, cluster_log, self._table, links.peers, self._roles, voters_keys
        )
        self._founders = {
            each: raft_loc for each, raft_loc in configured.items() if self._role(each) == "voter"
        }
        self._links = links
        self._log = cluster_log
        self._new_uuid = new_uuid
        self._fingerprint = fingerprint
        self._welcomed = {each.node: each for each in welcomed}
        self._began_s = reactor.seconds()
        self._rejected_at_s = self._founder_since_s = float("-inf")
        self._former_first_s = self._former_last_s = float("-inf")
        self._refused_s: dict[str, float] = {}
        self._refused_as_clone_s: dict[str, float] = {}
        self.port_problem = self._fault = ""
        self._catch_up = CatchUp()
        self._last_index = last_index
        self._welcome_at_s: dict[str, float] = {}
        self._is_busy = False
        self._failed: MembershipStep | None = None
        self._warn_at_s = float("inf")
        self.locations: dict[str, tuple[str, ...]] = {}
        """The addresses of the members that this node should be connected to."""
        self.ticker = Ticker(reactor, self.step, self._idle_delay_s, STEP_S, AWAKE_S)
        """Runs `step`. Wake it when the members, the leader or a connection has changed."""

    def start(self) -> None:
        """Start to maintain the membership."""
        self.ticker.start()
        self.step()

    def stop(self) -> None:
        """Stop maintaining the membership."""
        self.ticker.stop()

    def hello_fields(self) -> dict[str, Any]:
        """Return the values for the membership fields of this node's `Hello`, by field name: the
        cluster uuid, the role, whether the node has no log yet (``virgin``), the schema of its
        store, and the newest schema that it can read."""
        member = self._table().get(self._node)
        role = self._role(self._node)
        if member is not None and member.role != "learner":
            role = member.role
        elif role == "voter" and (member is not None or self._node not in self._configured):
            role = "joiner"  # no vote yet, and wants one
        return {
            "cluster_uuid": self.cluster_uuid,
            "role": role,
            "virgin": not self._log.is_formed(),
            "schema": self._log.schema() if self._log.cluster_uuid() else 0,
            "reads": STORE_SCHEMA,
        }

    def step(self) -> None:
        """Run one round of membership maintenance: dial and recheck peers, form the cluster, and
        update its members. Errors are logged, and the next step tries again."""
        if self.is_removed:
            return
        try:
            self._learn_cluster(self._log.cluster_uuid())
            self._dial()
            self._maintain_port()
            for peer in list(self._links.peers().values()):
                if refusal := self.join_service.admit(peer, "raft"):
                    self._links.refuse(peer.node, refusal.code, refusal.text)
            for channel in self._links.channels():
                # A join connection is checked only once, because joining consumes its token.
                if channel.kind != "join" and self.join_service.admit(channel.peer, channel.kind):
                    channel.abort()
            if not self._log.is_formed():
                self._try_to_form()
                return
            self._welcome_founders()
            if self._log.is_leading():
                self._lead()
            else:
                self._catch_up.clear()
                self._bind_founder()
            self._fault = ""
        except Exception as error:
            if repr(error) != self._fault:
                self._fault = repr(error)
                log.failure("membership update failed")

    def frame_received(self, node: str, body: bytes) -> None:
        """Handle a `Welcome` in which the leader *node* tells this node that it is a member. A
        welcome meant for another node is ignored."""
        try:
            welcome = parse_join_reply(body)
        except WireError as error:
            log.warn("node {node} sent {error}", node=node, error=error)
            return
        if isinstance(welcome, Welcome):
            self.enter(welcome)

    def enter(self, welcome: Welcome) -> bool:
        """Start following the log of the cluster that sent *welcome*. Return False if this node is
        already in a cluster, or if the welcome is meant for another data directory."""
        member = {each.node: each for each in welcome.members}.get(self._node)
        is_ours = member is not None and member.fingerprint == self._fingerprint
        if not is_ours or self.cluster_uuid not in ("", welcome.cluster_uuid):
            return False
        if self._log.is_formed():
            # The node stopped before it had the member table, so it needs the peers' addresses.
            if not self._log.members():
                self._welcomed = {each.node: each for each in welcome.members}
                self._dial()
            return False
        log.info("joined cluster {uuid}", uuid=welcome.cluster_uuid)
        self._welcomed = {each.node: each for each in welcome.members}
        self._learn_cluster(welcome.cluster_uuid)
        self._log.form(frozenset(welcome.voters), welcome.members)
        self._links.send_hello()
        self._dial()
        return True

    def refused(self, fingerprint: str, refusal: PeerRefusal) -> None:
        """Handle a refusal from the peer whose key has *fingerprint*."""
        now_s = self._reactor.seconds()
        if refusal.code == clones.REFUSAL_CODE:
            self._refused_as_clone(fingerprint, refusal.text, now_s)
        if refusal.code in ("unknown", "former") and not self._log.is_formed():
            self._rejected_at_s = now_s
            self.turned_away.emit()
        if refusal.code not in ("unknown", "removed", "former") or self.is_removed:
            return
        self._refused_s[fingerprint] = now_s
        is_certain = refusal.code == "removed"
        is_certain |= refusal.code == "former" and self._note_former(fingerprint, now_s)
        if is_certain and self._is_refused_by_voters(self._refused_s, now_s):
            self.is_removed = True
            self._links.set_peers({})
            self.removed.emit(REMOVED.format(node=self._node))

    def _note_former(self, fingerprint: str, now_s: float) -> bool:
        """Note a ``former`` refusal. Return whether members have repeated it for too long to be
        unaware of a new node. A node that was away may not know the leader, who says it at once."""
        if all(member.fingerprint != fingerprint for member in self._table().values()):
            return False
        if self._log.leader() is not None or now_s - self._former_last_s > REJECTION_HOLD_S:
            self._former_first_s = now_s
        self._former_last_s = now_s
        return now_s - self._former_first_s >= REJECTION_HOLD_S

    def _refused_as_clone(self, fingerprint: str, text: str, now_s: float) -> None:
        if all(member.fingerprint != fingerprint for member in self._table().values()):
            return
        self._refused_as_clone_s[fingerprint] = now_s
        if self._is_refused_by_voters(self._refused_as_clone_s, now_s):
            self._links.stand_by()
        self._links.clones.note_own_refusal(text)

    def _is_refused_by_voters(self, refused_s: Mapping[str, float], now_s: float) -> bool:
        """Return whether at least half of the other known voters have recently refused this node. A
        single voter may be wrong, or may itself have been removed. *refused_s* has the time of the
        last refusal for each fingerprint."""
        voters = [
            member.fingerprint
            for member in self._table().values()
            if member.role in VOTING and member.node != self._node
        ]
        since_s = now_s - REJECTION_HOLD_S
        refusing = sum(refused_s.get(key, float("-inf")) >= since_s for key in voters)
        return 0 < len(voters) <= refusing * 2

    def location(self, node: str) -> str:
        """Return where *node* listens ('host:port'), '' when unknown."""
        peer = self._links.peers().get(node)
        if peer is not None and peer.raft_loc:
            return peer.raft_loc
        return self.locations.get(node, ("",))[0]

    # Internal

    def _idle_delay_s(self, now_s: float) -> float:
        is_trying = self._is_busy or self._failed or self._fault or self.port_problem
        return 0.0 if is_trying or self._catch_up.is_any_close else until_next(now_s, RESTING_S)

    def _table(self) -> Mapping[str, Member]:
        return self._log.members() or self._welcomed

    def _role(self, node: str) -> str:
        return self._roles.get(node, "voter")

    def _dial(self) -> None:
        table = self._table()
        wanted = find_locations(table, self._configured)
        if self._role(self._node) == "edge":
            # Edges don't connect to each other: there may be many, and they exchange no data.
            edges = {node for node, member in table.items() if member.role == "edge"}
            edges |= {node for node, role in self._roles.items() if role == "edge"}
            wanted = {node: at for node, at in wanted.items() if node not in edges}
        if wanted != self.locations:
            self.locations = wanted
            self._links.set_peers(wanted)

    def _learn_cluster(self, cluster_uuid: str) -> None:
        if cluster_uuid and cluster_uuid != self.cluster_uuid:
            self._on_cluster(cluster_uuid, tuple(self._table().values()))
            self.cluster_uuid = cluster_uuid
            self._links.send_hello()

    def _try_to_form(self) -> None:
        peers, now_s = self._links.peers(), self._reactor.seconds()
        if self.cluster_uuid or now_s - self._rejected_at_s < REJECTION_HOLD_S:
            return
        is_one_missing = len(peers.keys() | {self._node}) < len(self._founders)
        if is_one_missing and now_s - self._began_s < DISCOVERY_S:
            return
        if may_form(self._node, self._founders, peers) and not self._may_cluster_exist():
            self._log.form(frozenset(self._founders))
            self._links.send_hello()

    def _welcome_founders(self) -> None:
        members, peers = self._log.members(), self._links.peers()
        now_s = self._reactor.seconds()
        for node in find_unwelcomed(members, peers):
            if now_s - self._welcome_at_s.get(node, float("-inf")) >= WELCOME_EVERY_S:
                self._welcome_at_s[node] = now_s
                self._log.send(node, KIND, compose_join_reply(self.join_service.welcome()))
        if members and all(self._knows_others(member, peers) for member in members.values()):
            self._on_founded()

    def _knows_others(self, member: Member, peers: Mapping[str, Peer]) -> bool:
        """Return whether *member* knows the other members' keys, and so no longer needs the shared
        secret with which the cluster was bootstrapped."""
        if member.node == self._node or member.token:
            return True
        if member.role == self._role(self._node) == "edge":
            return bool(member.fingerprint)  # Edges never connect to each other.
        peer = peers.get(member.node)
        return peer is not None and peer.cluster_uuid == self.cluster_uuid != ""

    def _bind_founder(self) -> None:
        """On a voter, add the key of a connected founder to the member table if the leader has not
        done so in time."""
        founder = find_founder(self._log.members(), self._links.peers())
        if founder is None or self._node not in self._log.voters():
            self._founder_since_s = self._reactor.seconds()
        elif self._reactor.seconds() - self._founder_since_s > FOUNDER_S and not self._is_busy:
            self._make_soon(PutRow(founder))

    def _maintain_port(self) -> None:
        """Keep the port open while other nodes may connect; a cluster of one needs no port."""
        is_needed, is_open = self.needs_port(), self._links.is_listening
        if is_needed and not is_open:
            self._links.start().addErrback(self.port_refused)
            return
        self.port_problem = ""
        if is_open and not is_needed:
            self._links.close_port()

    def port_refused(self, failure: Any) -> None:
        """Record that the port could not be opened. The node keeps running and retries four times a
        second."""
        self.port_problem = f"{failure.getErrorMessage()} It is tried again."

    def needs_port(self) -> bool:
        """Return whether other nodes may want to connect to this one."""
        return (
            self.is_joining
            or len(self._configured) > 1
            or len(self._table()) > 1
            or bool(self._log.tokens())
        )

    def _lead(self) -> None:
        situation = MembershipState(
            self._node,
            self.cluster_uuid,
            self._configured,
            self._log.members(),
            self._log.voters(),
            self._links.peers(),
            self._find_caught_up(),
            self._roles,
            self._log.schema(),
            STORE_SCHEMA,
            self._links.location,
        )
        if not self._is_busy and (change := find_step(situation)) is not None:
            self._make_soon(change)

    def _make_soon(self, change: MembershipStep) -> None:
        self._is_busy = True
        Deferred.fromCoroutine(self._make(change)).addBoth(self._made, change)

    def _find_caught_up(self) -> frozenset[str]:
        lags = {
            node: lag
            for node, member in self._log.members().items()
            if member.role == "learner" and (lag := self._log.lag(node)) is not None
        }
        return self._catch_up.observe(lags, self._last_index(), self._reactor.seconds())

    async def _make(self, change: MembershipStep) -> Any:
        match change:
            case BeginCluster(members, schema):
                own = [m if m.node != self._node else self._own(m) for m in members]
                formed = FormCluster(self._new_uuid(), tuple(own))
                return await self._log.propose((formed, RaiseSchema(schema)))
            case PutRow(member):
                return await self._log.propose((PutMember(member),))
            case DropRow(node):
                return await self._log.propose((DropMember(node),))
            case AddVoter(node):
                return await self._log.change_voter(node, True)
            case RemoveVoter(node):
                return await self._log.change_voter(node, False)
            case UpgradeSchema(schema):
                return await self._log.propose((RaiseSchema(schema),))
            case HandOver():
                return "" if self._log.transfer_leadership() else "no other node can lead"

    def _own(self, member: Member) -> Member:
        return replace(member, fingerprint=self._fingerprint)

    def _made(self, result: Any, change: MembershipStep) -> None:
        self._is_busy = False
        if isinstance(result, Applied) or result == "":
            self._failed = None
            log.debug("membership: {change}", change=change)
        elif self._failed != change:
            self._failed = change
            self._warn_at_s = self._reactor.seconds() + FAILING_S
        elif self._reactor.seconds() >= self._warn_at_s:
            self._warn_at_s = float("inf")  # Each step tries again; log it once.
            log.warn("membership: {change} failed, will retry: {why}", change=change, why=result)
