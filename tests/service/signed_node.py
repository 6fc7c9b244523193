"""A node that signs zones, with a clock and a parent zone that tests set."""

import asyncio
import subprocess
import time

from twisted.internet.defer import ensureDeferred

from dns_node.cluster.operations.zone_files import Import
from dns_node.dns.zone.snapshot import SourceKey
from dns_node.dns.zone.zone_text import zone_file_lines
from dns_node.features.dnssec import commands as signing_orders
from dns_node.features.dnssec.signal_updates import SignalPublisher
from dns_node.features.dnssec.signing_state import describe_signing
from dns_node.service.changes.replicated_store import ReplicatedStore
from dns_node.service.keys.parent_ds import ParentDs
from dns_node.service.reading import rrsets_of
from dns_node.service.reports.answer import Done
from dns_node.service.requests.request import Actor, Edits, Options
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rdata import parse_type
from tests.cluster.operations.keyrings import first_keyring
from tests.interfaces.fake_node import ME, VALIDATION, FakeNode, ask, session_at
from tests.service.background import run_tasks, signer_tasks

HOUR_S, DAY_S = 3600, 86_400
VERIFIERS = ("dnssec-verify", "ldns-verify-zone", "kzonecheck")


def other_node(node, replica=None):
    """Return the write path of another node, which has the same store as *node*, and the same
    *replica* unless one is given.  It takes over the lead, so all earlier locks are lost."""
    store = ReplicatedStore(
        replica or node.replica,
        lambda: node.machine,
        lambda: node.settings,
        VALIDATION,
        world=node.world,
        reactor=node.reactor,
    )
    store.keys = node.store.keys
    return store


def compete(node, monkeypatch, is_rivalled, rival, *, lost_locks=0):
    """Start the edit *rival(number)* ahead of each command that *is_rivalled*; the first
    *lost_locks* times a new leader decides it.  Return the list that gets their Deferreds."""
    propose, rivals = node.replica.propose, []

    async def propose_after_rival(command, *arguments, **options):
        if command.interface != "rival" and is_rivalled(command):
            store = other_node(node) if len(rivals) < lost_locks else node.store
            rivals.append(
                ensureDeferred(store.change(Actor("rival"), Edits((rival(len(rivals)),))))
            )
        return await propose(command, *arguments, **options)

    monkeypatch.setattr(node.replica, "propose", propose_after_rival)
    return rivals


def are_done(answers):
    """Return whether all Deferreds in *answers* have made a change."""
    return all(isinstance(each.result, Done) and each.result.has_changed for each in answers)


class SignedNode(FakeNode):
    """Its time begins five days ago, so that other programs find its signatures valid.  *parents*
    has what the parent's servers say about a zone; by default, that it has no DS record."""

    def __init__(self, folder, monkeypatch, **more):
        super().__init__(folder, **more)
        self._folder = folder
        self.now_s = int(time.time()) - 5 * DAY_S
        self.replica.progress.now_ms = lambda: self.now_s * 1000
        self.store.keys = lambda: first_keyring()[1]
        self.parents: dict[str, ParentDs] = {}
        self._console = session_at(self)
        self.restart_tasks()

        async def ask_parent(api, apex):
            return self.parents.get(name_text(apex).removesuffix("."), ParentDs())

        monkeypatch.setattr(signing_orders, "ask_about_ds", ask_parent)

    def restart_tasks(self):
        """Start the signer's tasks without any memory, as a new leader does."""
        self.tasks = [*signer_tasks(self, self.seconds), SignalPublisher(self)]

    def seconds(self):
        """Return the time of the monotonic clock."""
        return self.now_s

    def say(self, line):
        """Return the reply to a *line* of the console."""
        return ask(self._console, line)

    def refuses(self, line):
        """Return whether the console refuses *line*, and nothing changes."""
        before = self.store.shared_snapshot().revision()
        return self.say(line).exit_status == 1 and self.store.shared_snapshot().revision() == before

    def do(self, *lines):
        """Have *lines* of the console carried out; return what the last one prints."""
        for line in lines:
            reply = self.say(line)
            assert reply.exit_status == 0, (line, reply.lines)
        return reply.lines

    def wait(self, seconds=0):
        """Let *seconds* pass, and the leader do all that is due."""
        self.now_s += seconds
        run_tasks(self, *self.tasks)

    def publish_ds(self, zone, ttl_s=HOUR_S):
        """Have the parent follow the CDS records of *zone*."""
        records = frozenset(self.rdatas(zone, "CDS"))
        self.parents[zone] = ParentDs(records, records, ttl_s)

    def state(self, zone):
        """Return how *zone* is signed."""
        with self.store.snapshot() as snapshot:
            return describe_signing(snapshot, parse_name(zone), self.store.keys(), self.now_s)

    def nodes(self, zone):
        """Return the contents of *zone*."""
        with self.store.snapshot() as snapshot:
            return {
                o: dict(node) for o, node in snapshot.walk(snapshot.zone(parse_name(zone)).zone_id)
            }

    def rdatas(self, name, rrtype):
        """Return the data of the records of *rrtype* at *name*."""
        owner = parse_name(name)
        with self.store.snapshot() as snapshot:
            node = snapshot.node(snapshot.enclosing_zone(owner)[1].zone_id, owner) or {}
            return node[parse_type(rrtype)].rdatas if parse_type(rrtype) in node else ()

    def text(self, zone):
        """Return *zone* as a file."""
        rrsets = [(o, each) for o, node in self.nodes(zone).items() for each in rrsets_of(node)]
        return "".join(f"{line}\n" for line in zone_file_lines(parse_name(zone), rrsets))

    def verify(self, zone, programs=VERIFIERS):
        """Have *programs* check *zone*."""
        path = self._folder / "zone"
        path.write_text(self.text(zone))
        options = {
            "dnssec-verify": ["-z", "-o", zone],
            "kzonecheck": ["-o", zone, "--dnssec", "on"],
        }
        for program in programs:
            command = [program, *options.get(program, ())]
            done = subprocess.run([*command, path], capture_output=True, text=True, check=False)
            assert done.returncode == 0, (command, done.stdout, done.stderr)

    def load(self, zone, nodes, mode="replace"):
        """Make *nodes* the contents of *zone*, as a file does."""
        rows = tuple((owner, rrset) for owner, node in nodes.items() for rrset in node.values())
        load = Import(SourceKey("0", "/file", parse_name(zone)), mode, rows, (), b"")
        answer = asyncio.run(self.store.change(ME, Edits((load,)), Options(is_forced=True)))
        assert isinstance(answer, Done), answer
