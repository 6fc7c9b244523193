"""Shares cache entries through Redis: fetches them on a local cache miss, and publishes new ones.

The driver of a resolution performs the fetch in response to a `Recall` action
(`resolver.question`). Nothing is shared without a shared cache.
"""

from hashlib import blake2b

import msgspec

from dns_node.resolver.cache.negative_answers import WHOLE_NAME
from dns_node.resolver.cache.rrset_entry import RRsetEntry, RRsetKey, key_of
from dns_node.resolver.iterator.resolution_state import ResolutionState, Subtask
from dns_node.resolver.iterator.resolver_state import ResolverState
from dns_node.resolver.question import Question, Recall, Security
from dns_node.resolver.settings import ResolverSettings
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import CNAME

GROUP_OCTETS = 8


def recall(state: ResolutionState, question: Question) -> Subtask[bool]:
    """Load the entries that other workers have for *question* into the cache. Return whether the
    other workers were asked."""
    resolver, qname = state.resolver, question.qname
    if not _is_shareable(resolver, qname, state.now_s, state.validates):
        return False
    types = dict.fromkeys((question.qtype, CNAME, WHOLE_NAME))
    state.actions.append(Recall(tuple(key_of(qname, rrtype) for rrtype in types), resolver.group))
    state.is_recalling = True
    yield
    return True


def note_learnt(resolver: ResolverState, keys: list[RRsetKey]) -> None:
    """Queue the *keys* of entries that were just received from servers for `take_learnt`."""
    for key in keys:
        resolver.cache.note_learnt(key)


def take_learnt(resolver: ResolverState, now_s: float) -> list[RRsetEntry]:
    """Return the entries that *resolver* has received from servers since the last call, omitting
    those that can't be shared."""
    return [
        entry
        for entry in resolver.cache.dump(now_s, resolver.cache.take_learnt())
        if _is_shareable(resolver, entry.owner, now_s, entry.security is not Security.INDETERMINATE)
    ]


def _is_shareable(
    resolver: ResolverState, owner: WireName, now_s: float, is_validated: bool
) -> bool:
    """Return whether data for *owner* can be shared with other resolvers. If validation is on, the
    data must be validated and not covered by a negative trust anchor."""
    validator = resolver.validator
    if validator is None:
        return True
    return is_validated and validator.negative_anchors.closest(owner, now_s) is None


def group_of(settings: ResolverSettings, partition: bytes = b"") -> bytes:
    """Return the ID of the resolver's cache-sharing group, a digest of its settings.

    Resolvers may share cache entries only if they query the same servers, use the same trust
    anchors and TTL limits, and see the same *partition* of our own zones.
    """
    cache = settings.cache
    common = (
        settings.mode, settings.upstreams, settings.routes, settings.hints, settings.validates,
        settings.trust_anchors, settings.accepts_sha1, settings.falls_back,
        cache.ttl_min_s, cache.ttl_max_s, cache.negative_ttl_max_s, *settings.reserve_upstreams,
    )  # fmt: skip
    return blake2b(msgspec.msgpack.encode(common) + partition, digest_size=GROUP_OCTETS).digest()
