"""Whole members in one process: real sockets, real disks, real raft; no workers."""

import shutil
import tempfile
from functools import partial
from pathlib import Path

from twisted.internet import reactor

from dns_node.cluster.members.local_member import LocalMember
from dns_node.cluster.operations.command import Applied, Command
from dns_node.cluster.operations.join_tokens import token_key
from dns_node.cluster.operations.key_values import PutKey
from dns_node.cluster.operations.members import PutToken
from dns_node.cluster.replication.executor import ThreadExecutor
from dns_node.cluster.replication.housekeeping import ReplicaSettings
from tests.cluster.members.links import DEADLINE_S, LinkCase, coroutine, free_locations, until
from tests.cluster.operations.keyrings import first_keyring, first_keys
from tests.worlds import WORLD

NOW_MS = 1_800_000_000_000


def common_leader(members):
    """Return the id of the leader if all *members* name the same one, otherwise None."""
    leaders = {member.replica.status().leader for member in members}
    return leaders.pop() if len(leaders) == 1 else None


class MemberCase(LinkCase):
    """A test with some members, which are stopped at its end."""

    def setUp(self):
        """Create a directory for the data directories."""
        self.place = Path(tempfile.mkdtemp(prefix="dns-node-members-"))
        self.addCleanup(shutil.rmtree, self.place, True)
        self.commands = 0
        self.told = []
        self.running = []

    async def start(self, node, configured, raft_loc=None, roles=None, found_or_join=None):
        """Start a member."""
        member = LocalMember(
            reactor,
            node,
            self.place / node,
            raft_loc or configured[node],
            configured,
            ReplicaSettings(),
            lambda done: done(),
            partial(ThreadExecutor, world=WORLD),
            roles=roles,
            has_local_cluster=lambda: False,
            snapshot_rate_octets_s=lambda: 0,
            found_or_join=found_or_join,
            world=WORLD,
        )
        member.members.removed.add_listener(self.told.append)
        member.open()
        self.running.append(member)
        self.addCleanup(self.stop, member)
        await member.start()
        return member

    @coroutine
    async def stop(self, member):
        """Stop a member once."""
        if member in self.running:
            self.running.remove(member)
            await member.stop()
            for call in reactor.getDelayedCalls():
                if call.func == member._forget_old:
                    call.cancel()

    async def form(self, count):
        """Return *count* members that have formed a cluster, and their configuration."""
        locations = free_locations(count)
        configured = {str(number): location for number, location in enumerate(locations)}
        members = [await self.start(node, configured) for node in configured]
        await self.settled(members)
        return members, configured

    async def settled(self, members):
        """Wait until each of *members* is a voter, reaches all others and has the same leader."""
        nodes = {member.replica.node for member in members}

        def is_settled():
            return common_leader(members) in nodes and all(
                {n for n, (u, role) in m.replica.members.items() if u and role == "voter"} == nodes
                and m.replica.is_formed
                and m.members.cluster_uuid
                and m.replica.journal.voters() == nodes
                and m.replica.status().reachable == len(nodes)
                and nodes <= {m.replica.node, *m.links.peers()}
                for m in members
            )

        await until(is_settled, "the members did not settle")

    async def propose(self, member, *operations, **rest):
        """Return the outcome of a command. A stall of the process can start an election at any
        time, so it waits for a leader."""
        await until(lambda: member.replica.status().leader, "there is no leader")
        self.commands += 1
        identifier = self.commands.to_bytes(16, "big")
        command = Command(identifier, NOW_MS, "test", "test", operations, **rest)
        return await member.replica.propose(command, DEADLINE_S)

    async def put(self, member, value):
        """Set the key that `all_have` checks."""
        outcome = await self.propose(member, PutKey("key", value))
        assert isinstance(outcome, Applied), outcome

    async def all_have(self, members, value):
        """Wait until every store has *value*."""

        def has(member):
            snapshot = member.machine.snapshot()
            # The results of the store's thread arrive in the reactor a moment later.
            is_told = member.replica.status().revision == snapshot.revision()
            return is_told and snapshot.value("key") == value

        await until(lambda: all(has(member) for member in members))

    async def token(self, member, *limits):
        """Return a valid join token with *limits* (as in `PutToken`); by then every running member
        has the cluster's keys."""
        keyring, keys = first_keyring()
        if member.log.keyring() is None:
            assert isinstance(await self.propose(member, first_keys()), Applied)
        for each in self.running:
            await each.keys.keep(*keys.values())
        await until(lambda: member.log.keyring() == keyring)
        token = await member.changes.new_token()
        later_ms = member.replica.progress.now_ms() + 3_600_000
        made = PutToken(token_key(token), later_ms, *limits)
        assert isinstance(await self.propose(member, made), Applied)
        # A joiner is sent on to the leader, whose store may be behind that of *member*.
        inside = [each for each in self.running if each.log.cluster_uuid()]
        await until(lambda: all(made.token in each.log.tokens() for each in inside))
        await member.links.start()
        return token
