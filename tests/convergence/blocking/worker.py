"""A worker of one node, with the real identification of clients, policies and message cache.

It has no sockets. Its RRset cache holds the whole simulated Internet, so it never asks a server.
"""

import tempfile
import time
from contextlib import suppress
from functools import cache, lru_cache
from pathlib import Path
from select import select

import dns.edns
import dns.message
import dns.rcode
import msgspec
from twisted.internet.testing import MemoryReactorClock

from dns_node.config.child_arguments import worker_settings
from dns_node.config.worker_settings import WorkerSettings
from dns_node.diagnostics.metrics import Counters
from dns_node.dns.answer.neighbours import Neighbours
from dns_node.dns.answer.respond import Client, answer_settings
from dns_node.resolver.cache.credibility import Credibility
from dns_node.resolver.feeds.feeds import FeedContext
from dns_node.resolver.feeds.policy_feed import make_list_feed
from dns_node.resolver.feeds.policy_settings import feed_zones
from dns_node.resolver.feeds.policy_tables import policy_directory, remove_unused_tables, table_path
from dns_node.resolver.pipeline.worker_resolver import Resolving
from dns_node.store.reader import LmdbReader
from dns_node.transports.answering import Answering, HeldQuery
from dns_node.transports.native import NativeReader
from dns_node.transports.native_core import NoNativeError, load_core, make_core
from dns_node.wire.transport import TCP
from tests.convergence.blocking import world
from tests.convergence.blocking.oracle import BLOCKED
from tests.convergence.node import Node
from tests.dns.answer.dict_view import zone_from_text
from tests.resolver.policy.outcomes import owned
from tests.transports.worker_process import fill
from tests.worlds import WORLD

INTERNET = (
    *(owned(f"{name}. 86400 CNAME {target}.") for name, target in world.ALIASES.items()),
    *(
        owned(f"{name}. 86400 {rrtype} {address}")
        for name in (*world.HOSTS, world.SAFE_SEARCH)
        for rrtype, address in world.PUBLIC_ADDRESSES.items()
    ),
)
ZONE_FILE = f"""
@ SOA . . 1 2 3 4 60
@ A {world.OWN_ADDRESSES["A"]}
@ AAAA {world.OWN_ADDRESSES["AAAA"]}
{world.OWN_ALIAS}. CNAME {world.OWN_TARGET}.
"""
LOCAL = "127.0.0.1", 53
Answers = dict[tuple[world.Sender, str, str], frozenset[str]]


@cache
def _query(name: str, rrtype: str) -> bytes:
    return dns.message.make_query(name, rrtype, use_edns=0, id=1).to_wire()


@lru_cache(maxsize=4096)
def _read(octets: bytes | None = None) -> frozenset[str]:
    """Return a reply in the oracle's terms."""
    if octets is None:
        return frozenset(["no reply"])
    reply = dns.message.from_wire(octets)
    errors = [each.code for each in reply.extended_errors()]
    if reply.rcode() == dns.rcode.NXDOMAIN and dns.edns.EDECode.BLOCKED in errors:
        return BLOCKED
    if reply.rcode() != dns.rcode.NOERROR:
        return frozenset([dns.rcode.to_text(reply.rcode())])
    return frozenset(str(each).removesuffix(".") for rrset in reply.answer for each in rrset)


def _fail(_text: str, error: BaseException) -> None:
    raise error


class Worker:
    """Follows the settings of *node*, and keeps the tables of its lists in *data_dir*.

    Node 1 answers with the native core, if that is built. LMDB lets a process open a store only
    once, so each worker has its own store with the household's zone, which never changes.
    """

    def __init__(self, node: Node, data_dir: Path):
        self._node = node
        self._directory = policy_directory(data_dir)
        self._context = FeedContext(WORLD, self._directory)
        self._clock = MemoryReactorClock()
        self._clock.advance(time.time())
        self._answering = Answering(Counters(), _fail, clock=WORLD.clock)
        if node.node_id == "1":
            with suppress(NoNativeError):
                self._answering.native = make_core(load_core())
        store = Path(tempfile.mkdtemp(dir=data_dir.parent))
        fill(store, zone_from_text(f"{world.OWN_ZONE}.", ZONE_FILE, 1))
        core = self._answering.native
        self._answering.reader = NativeReader(core, store) if core else LmdbReader(store)
        self._resolving = Resolving(self._answering, self._clock, data_dir, world=WORLD)
        self._launch = self._feeds = None

    def answers(self) -> Answers:
        """Return what each client gets for each question, once the worker's timers have run."""
        self._clock.advance(time.time() - self._clock.seconds())
        for resolver in self._resolving.pipelines.resolvers:
            for rrset in INTERNET:
                resolver.cache.put(rrset, Credibility.AUTHORITATIVE, time.time())
        return {
            (sender, *question): self._ask(sender, _query(*question))
            for sender in world.SENDERS
            for question in world.QUESTIONS
        }

    def follow_settings(self) -> None:
        """Take the node's settings if they have changed, and load the lists that they name."""
        if self._launch is self._node.launch:
            return
        self._launch = self._node.launch
        config = msgspec.convert(worker_settings(self._launch), WorkerSettings)
        settings = answer_settings(config)
        self._answering.configure(settings)
        if config.has_macs:
            self._answering.use_neighbours(Neighbours(world.NETWORKS.values()), None)
            self._answering.update_neighbours(world.NEIGHBOURS)
        self._resolving.apply(settings.recursion, config.recursion)
        entries = feed_zones(config.recursion, groups=config.groups)
        if entries != self._feeds:
            self._feeds = entries
            feeds = [make_list_feed(self._context, each, {}) for each in entries]
            kept = {table_path(self._directory, each.apex) for each in feeds}
            remove_unused_tables(self._directory, kept)
            for feed in feeds:
                feed.turn()

    def close(self) -> None:
        """Stop the resolver, and close the store."""
        self._resolving.give_up()
        self._resolving.datagrams.close()
        self._answering.reader.close()

    def _ask(self, sender: world.Sender, query: bytes) -> frozenset[str]:
        client, replies = Client(sender.address, 5300, TCP, claimed_id=sender.id), []
        if self._answering.native is not None:
            framed = len(query).to_bytes(2) + query
            _, _, reply, _, tickets = self._answering.serve_stream(framed, client, LOCAL, 1, 1)
            if reply:
                return _read(reply[2:])
            if tickets:
                self._answering.await_ticket(tickets[0][1], client, LOCAL, replies.append)
                while not replies and (ready := select(self._clock.getReaders(), [], [], 10)[0]):
                    ready[0].doRead()
                return _read(*replies)
        self._answering.answer_held([HeldQuery(query, client, LOCAL, replies.append)])
        return _read(*replies)
