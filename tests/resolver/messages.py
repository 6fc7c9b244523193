"""Replies for the message cache, and workers that answer from it."""

import dns.flags
import dns.message
import dns.rrset

from dns_node.cli.resolver_process import NoZones
from dns_node.diagnostics.metrics import Counters
from dns_node.dns.answer.access import ANYONE
from dns_node.dns.answer.client import Client
from dns_node.dns.answer.settings import AnswerSettings
from dns_node.resolver.cache.invalidations import Invalidations
from dns_node.resolver.cache.message_cache import PREFETCH, MessageKey, TableMessages
from dns_node.resolver.cache.native_message_cache import NativeMessageCache
from dns_node.store.generation import current_generation, generation_path
from dns_node.transports.answering import Answering
from dns_node.wire.transport import UDP
from tests.resolver.flushing import flush
from tests.transports.worker_process import fill
from tests.worlds import SetClock

ADDRESS = "192.0.2.1"


class PythonWorker:
    """A worker without zones, whose message *cache* is its reply table."""

    def __init__(self, size_octets_max, prefetch=PREFETCH, settings=None):
        self._clock, self._invalidations = SetClock(), Invalidations()
        self._answering = answering = Answering(Counters(), _fail, clock=self._clock)
        answering.configure(settings or AnswerSettings(recursion=ANYONE))
        answering.reader, answering.recursion = NoZones(), self
        answering.replies.size_octets_max = size_octets_max
        self.cache = TableMessages(answering.replies, self._invalidations)
        self.cache.prefetch, self.renew_entry = prefetch, self.cache.renew

    def scope_of(self, _client):
        return 0

    def flush(self, what, name):
        flush(self._invalidations, what, name)
        self._answering.doubt_replies()

    def answer(self, query, now_s, transport=UDP, port=5):
        """Return the cached reply to *query*, or None."""
        self._clock.now_s = now_s
        self._answering.begin()
        reply = self._answering.answer(query, Client(ADDRESS, port, transport), (ADDRESS, 53))
        self._answering.end()
        return reply if isinstance(reply, bytes) else None


class NativeWorker:
    """The same with the native core, whose empty store is in *folder*."""

    def __init__(self, folder, size_octets_max, prefetch=PREFETCH):
        from tests.model.native import native

        fill(folder)
        self._core, self._invalidations = native.Core(), Invalidations()
        self._core.open(generation_path(folder, current_generation(folder)))
        self._core.renew()
        self._core.configure(b'{"identity": {"server_id": null}}', [])
        self.cache = NativeMessageCache(
            self._core, ANYONE, size_octets_max, 0, prefetch, self._invalidations
        )

    def flush(self, what, name):
        flush(self._invalidations, what, name)

    def answer(self, query, now_s, transport=UDP, port=5):
        """Return the cached reply to *query*, or None."""
        return self._core.respond(query, ADDRESS, port, transport.name, now_s) or None


def _fail(what, error):
    raise AssertionError(what) from error


def reply_to(key: MessageKey, ttls_s: tuple[int, ...] = (60,), additional: int = 0) -> bytes:
    """Return a reply without OPT to the question of *key*: an address with each of *ttls_s*, and
    *additional* more in the additional section."""
    name = dns.name.from_wire(key.qname, 0)[0]
    query = dns.message.make_query(name, key.qtype, key.qclass, flags=dns.flags.RD)
    reply = dns.message.make_response(query)
    reply.flags |= dns.flags.RA | dns.flags.AD
    for number, ttl_s in enumerate(ttls_s):
        owner = name if not number else dns.name.from_text(f"n{number}", name)
        reply.answer.append(dns.rrset.from_text(owner, ttl_s, 1, 1, f"192.0.2.{number % 250}"))
    for number in range(additional):
        owner = dns.name.from_text(f"more{number}", name)
        reply.additional.append(dns.rrset.from_text(owner, 300, 1, 1, "192.0.2.1"))
    return reply.to_wire(max_size=65535)


def ask(
    key: MessageKey, message_id: int = 7, flags: int = 0x0100, spelt: bytes | None = None
) -> bytes:
    """Return the octets of a query for *key*, its name spelt as *spelt*."""
    name = key.qname if spelt is None else spelt
    assert name.lower() == key.qname
    question = name + key.qtype.to_bytes(2, "big") + key.qclass.to_bytes(2, "big")
    flags |= 0x10 if key.is_cd else 0
    head = message_id << 80 | flags << 64 | 1 << 48 | (1 if key.is_do else 0)
    opt = b"\0\0\x29\x04\xd0\0\0\x80\0\0\0" if key.is_do else b""
    return head.to_bytes(12, "big") + question + opt
