"""The message cache interface, and cache lookups in Python where the native core makes none."""

from typing import NamedTuple, Protocol

from dns_node.dns.answer.edns import compose_opt
from dns_node.dns.answer.query import Query
from dns_node.dns.answer.respond import IDENTITY_SIZE_OCTETS_MAX, AnswerSettings, Recurse, Reply
from dns_node.resolver.cache.invalidations import Invalidations
from dns_node.resolver.cache.message_cache import MessageCache, MessageKey, Prefetch
from dns_node.resolver.cache.native_message_cache import NativeMessageCache
from dns_node.wire.codes import CD, RD
from dns_node.wire.edns import UDP_SIZE_OCTETS, Edns
from dns_node.wire.rrset import WireName


class Messages(Protocol):
    """The interface of the cache of complete replies, implemented in Python and in Rust."""

    prefetch: Prefetch

    def __len__(self) -> int:
        """Return the number of cached replies."""
        ...

    @property
    def size_octets(self) -> int:
        """The size of all replies together."""
        ...

    def put(
        self,
        key: MessageKey,
        message: bytes,
        ttl_s: int,
        now_s: float,
        error: int | None = None,
        tag: int = 0,
        has_fixed_ttls: bool = False,
    ) -> bool:
        """Keep a reply, see `MessageCache.put`."""
        ...

    def flush_name(self, qname: WireName) -> int:
        """Forget all replies about *qname*; return how many there were."""
        ...

    def flush_all(self) -> int:
        """Remove all replies; return their number."""
        ...

    def sweep(self, now_s: float, slots_max: int) -> int:
        """Scan the next *slots_max* cache slots and remove expired replies; return their number."""
        ...

    def take_uses(self) -> list[int]:
        """Return how often the native core has sent cached replies since the last call, indexed by
        their tag."""
        ...

    def take_due(self) -> list[MessageKey]:
        """Return the keys of the replies that became due for prefetch since the last call."""
        ...


class PythonMessages(MessageCache):
    """The Python message cache, extended to record which replies are due for prefetch."""

    def __init__(self, size_octets_max: int, invalidations: Invalidations | None = None):
        super().__init__(size_octets_max, invalidations=invalidations)
        self.due: list[MessageKey] = []

    def take_uses(self) -> list[int]:
        """Return no uses: the pipeline counts those of this cache as they happen."""
        return []

    def take_due(self) -> list[MessageKey]:
        """Return the keys of the replies that became due for prefetch since the last call."""
        due, self.due = self.due, []
        return due


class CachedReply(NamedTuple):
    """A *reply* from the message cache, with its extended *error*. *tag* is the tag under which the
    caller must count the use, or 0."""

    reply: Reply
    error: int | None
    tag: int


def message_key(query: Query, scope: int) -> MessageKey:
    """Return the key of the reply to *query* for the clients of *scope*."""
    is_do = query.edns is not None and query.edns.is_do
    return MessageKey(query.qname, query.qtype, query.qclass, is_do, bool(query.flags & CD), scope)


def find_cached_reply(
    messages: Messages, recurse: Recurse, settings: AnswerSettings, now_s: float, scope: int = 0
) -> CachedReply | None:
    """Look up the query *recurse* in the partition *scope* of the message cache; return None on a
    miss."""
    query = recurse.query
    key = message_key(query, scope)
    size_octets_max = recurse.client.reply_size_limit(query.edns)
    octets, error, tag = None, None, 0
    if isinstance(messages, NativeMessageCache):
        error = messages.error_of(key)
        opt = _compose_opt(recurse, settings, error)
        octets = messages.reply(key, query, opt, size_octets_max, now_s)
    elif isinstance(messages, PythonMessages) and (found := messages.find(key, now_s)):
        if found.is_due:
            messages.due.append(key)
        error, tag = found.entry.error, found.entry.tag
        octets = found.compose(query, _compose_opt(recurse, settings, error), size_octets_max)
    if octets is None:
        return None
    reply = Reply(octets, has_cookie=bool(recurse.cookie), has_good_cookie=recurse.has_good_cookie)
    return CachedReply(reply, error, tag)


def _compose_opt(recurse: Recurse, settings: AnswerSettings, error: int | None) -> bytes:
    if recurse.query.edns is None:
        return b""
    idle_s = settings.config.limits.tcp_idle_s
    return compose_opt(
        recurse.query.edns,
        0,
        nsid=settings.identity[:IDENTITY_SIZE_OCTETS_MAX],
        cookie=recurse.cookie,
        idle_timeout_s=idle_s if recurse.client.transport.has_keepalive else 0,
        error=error,
    )


def query_of(key: MessageKey) -> Query:
    """Return a query whose reply the cache would hold under *key*."""
    question = key.qname + key.qtype.to_bytes(2, "big") + key.qclass.to_bytes(2, "big")
    edns = Edns(UDP_SIZE_OCTETS, 0, True, {}) if key.is_do else None
    flags = RD | (CD if key.is_cd else 0)
    return Query(0, flags, 0, question, key.qname, key.qtype, key.qclass, edns, 0)
