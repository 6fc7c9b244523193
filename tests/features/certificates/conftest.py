"""A node with one zone and a clock that tests move, and an authority for it."""

import asyncio
import json
import math
import time

import pytest
from twisted.internet.defer import ensureDeferred

from dns_node.features.certificates.renewal import Renewal
from dns_node.features.certificates.schedule import DAY_S
from dns_node.features.certificates.state import read_state
from dns_node.system.world import World
from dns_node.wire.names import name_text
from dns_node.wire.rrtypes import TXT
from tests.cluster.operations.keyrings import first_keyring
from tests.features.certificates.authority import Authority
from tests.interfaces.fake_node import FakeNode, ask, session_at
from tests.needs import need

NAME = "dns.example.com"
LIFETIME_S = int(90 * DAY_S)


async def _result_of(done):
    return await done


class InlineWorld(World):
    """Runs the work of `run_in_thread` at once. Other threads are real."""

    def start_thread(self, name, work):
        return work() if name == "blocking-work" else super().start_thread(name, work)


class Node(FakeNode):
    """A node that has the cluster keys. Its clock is *ahead_s* ahead, and sleeping moves it."""

    def __init__(self, folder, **settings):
        super().__init__(folder, data_dir=str(folder), **settings)
        self.store.keys().update(first_keyring()[1])
        self.world, self.ahead_s, self.is_leading = InlineWorld(), 0.0, True
        self.replica.progress.now_ms = lambda: int(self.now_s() * 1000)

    def now_s(self):
        return time.time() + self.ahead_s

    def move_to(self, time_s):
        """Make *time_s* due. It is rounded up, because the store's clock rounds down."""
        self.ahead_s = math.ceil(time_s) - time.time()

    def say(self, line):
        return ask(session_at(self), line)

    def do(self, *lines):
        """Type *lines*, which must succeed; return the reply to the last one."""
        for line in lines:
            reply = self.say(line)
            assert reply.exit_status == 0, reply
        return reply.lines

    def step(self, sleep=None):
        """Run one step as a leader that has just been elected, and so knows only the store.
        *sleep* is called with the length of each pause; by default, the clock moves on."""
        done = ensureDeferred(Renewal(self, lambda: self.is_leading).step())
        while calls := self.reactor.getDelayedCalls():
            pause_s = calls[0].getTime() - self.reactor.seconds()
            (sleep or self._sleep)(pause_s)
            self.reactor.advance(pause_s)
        asyncio.run(_result_of(done))
        return self.state()

    def _sleep(self, seconds):
        self.ahead_s += seconds

    def state(self):
        with self.store.snapshot() as snapshot:
            return read_state(snapshot, self.store.keys())

    def revision(self):
        with self.store.snapshot() as snapshot:
            return snapshot.revision()

    def texts(self):
        """Return the TXT records of all zones by (apex, owner)."""
        with self.store.snapshot() as snapshot:
            return {
                (name_text(apex), name_text(owner)): node[TXT]
                for apex, header in snapshot.zones()
                for owner, node in snapshot.walk(header.zone_id)
                if TXT in node
            }

    def make_private(self, zone):
        view = {"name": "lan", "networks": ["10.0.0.0/8"], "zones": [zone]}
        self.do(f"SETTINGS views {json.dumps([view])}")


@pytest.fixture
def node(tmp_path, no_threads):
    made = Node(tmp_path)
    made.do(f"ADD: {NAME} A 192.0.2.1")
    yield made
    made.close()


@pytest.fixture(scope="module")
def running_authority(tmp_path_factory):
    need("pebble")
    made = Authority(tmp_path_factory.mktemp("authority"), LIFETIME_S)
    yield made
    made.stop()


@pytest.fixture
def authority(running_authority, monkeypatch):
    monkeypatch.setenv("SSL_CERT_FILE", running_authority.trusted)
    running_authority.requests.clear()
    running_authority.hooks.clear()
    running_authority.rewrites.clear()
    return running_authority
