"""Nodes with stores, keys and duties of their own, on one log; only the network is not there."""

import asyncio
from contextlib import contextmanager
from types import SimpleNamespace

from dns_node.cluster.members.key_exchange import KeyExchange
from dns_node.cluster.members.side_channel import ChannelClosedError
from dns_node.cluster.operations.command import Unknown
from dns_node.cluster.operations.members import FormCluster, PutMember
from dns_node.features.members.cluster_keys import ClusterKeyManager
from dns_node.features.serving.cookie_secrets import CookieSecretManager, rewrites
from dns_node.service.reports.answer import Done, answer_to
from dns_node.service.requests.request import NO_OPTIONS
from dns_node.store.rows import Member
from tests.cluster.operations.commands import Store
from tests.worlds import WORLD

NOW_S = 1_795_219_200


class Line:
    """Both ends of a side connection from *asking* to *asked*."""

    def __init__(self, asking, asked):
        self.peer = SimpleNamespace(node=asking.node_id, fingerprint=asking.fingerprint)
        self._asked, self._request, self._reply = asked, b"", None

    async def send(self, octets):
        if self._request:
            self._reply = octets
        else:
            self._request = octets

    async def receive(self, timeout_s=0):
        """The request at the node that is asked, then the reply at the one that asks."""
        if self._asked is None:
            return self._request
        asked, self._asked = self._asked, None
        await asked.exchange.serve(self)
        if self._reply is None:
            raise ChannelClosedError("aborted")
        return self._reply

    def close(self):
        """Nothing is to be closed."""

    abort = close


class Node:
    """One node: what its duties ask of it, and the duties."""

    def __init__(self, cluster, folder, node_id, fingerprint=""):
        self.cluster, self.node_id = cluster, node_id
        self.fingerprint = fingerprint or f"key of {node_id}"
        self.directory = folder / f"{node_id}-{self.fingerprint}"
        self.directory.mkdir()
        self.store = Store(self.directory)
        self.is_up, self.is_lost = True, False
        self.put = []
        self.begin()

    def begin(self):
        """Start, or start again, with what is on the disk."""
        self.exchange = KeyExchange(
            self.directory, self._others, self._open, self._role_of, self._keyring
        )
        self.keys = ClusterKeyManager(
            self.node_id,
            self,
            self.exchange,
            self._is_leading,
            rewrites(self.now_ms, rng=WORLD.rng),
            rng=WORLD.rng,
        )
        self.cookies = CookieSecretManager(
            self.node_id,
            self,
            self.exchange,
            self.put.append,
            self._is_leading,
            lambda: 30,
            rng=WORLD.rng,
        )

    def _is_leading(self):
        return self.cluster.leader is self

    def _others(self):
        return {m.node: m.role for m in self.store.reader.members() if m.node != self.node_id}

    def _role_of(self, line):
        member = self.store.reader.member(line.peer.node)
        is_it = member is not None and member.fingerprint == line.peer.fingerprint
        return member.role if is_it else None

    def _keyring(self):
        return self.store.reader.keyring()

    async def _open(self, node_id):
        other = self.cluster.nodes.get(node_id)
        if other is None or not other.is_up:
            raise ChannelClosedError("not there")
        return Line(self, other)

    # What `ReplicatedStore` has.

    def now_ms(self):
        return int(self.cluster.now_s * 1000)

    @contextmanager
    def snapshot(self):
        yield self.store.reader

    async def change(self, actor, edits, options=NO_OPTIONS):
        if options.is_dry_run:
            return Done(0, has_changed=True)
        return self.cluster.propose(self, edits.operations, edits.preconditions)

    def step(self):
        """What the node does every second."""
        self.store.replay(self.cluster.log)

        async def steps():
            return await self.keys.step() and await self.cookies.step() is None

        return asyncio.run(steps())

    def secret(self):
        """The secrets of cookies that its workers have."""
        return self.put[-1]


class Cluster:
    """Nodes on one log, whose leader the test says."""

    def __init__(self, folder, roles):
        self.folder, self.now_s, self.log, self.proposals = folder, float(NOW_S), [], []
        self.nodes = {node_id: Node(self, folder, node_id) for node_id in roles}
        self.leader = next(iter(self.nodes.values()))
        self.do(FormCluster("cluster", tuple(self.member(*each) for each in roles.items())))

    def member(self, node_id, role, fingerprint=None):
        """The row of a node."""
        found = self.nodes[node_id].fingerprint if fingerprint is None else fingerprint
        return Member(node_id, found, role, f"127.0.0.1:432{node_id}")

    def do(self, *operations, preconditions=()):
        """Commit one command; only the leader applies it at once."""
        outcome = self.leader.store.do(
            *operations, preconditions=preconditions, proposed_at_ms=int(self.now_s * 1000)
        )
        self.log = self.leader.store.log
        return outcome

    def propose(self, node, operations, preconditions=()):
        """Commit what *node* proposes, which it has applied when it is answered."""
        self.proposals.append(operations)
        outcome = self.do(*operations, preconditions=preconditions)
        node.store.replay(self.log)
        return answer_to(Unknown(b"", "lost") if node.is_lost else outcome)

    def set_role(self, node_id, role):
        """Change the role of a member."""
        return self.do(PutMember(self.member(node_id, role)))

    def lead(self, node_id):
        """Let another node lead, which has the whole log."""
        self.nodes[node_id].store.replay(self.log)
        self.leader = self.nodes[node_id]

    def step(self, times=3):
        """Let some seconds pass at every node that is up."""
        for _ in range(times):
            self.now_s += 1
            for node in self.nodes.values():
                if node.is_up:
                    node.step()

    def close(self):
        """Close the stores."""
        for node in self.nodes.values():
            node.store.close()
