"""The progress of a question that falls back from the native core to Python.

Python starts the question again on the shared caches. Where it would send a query that the core
has already sent, it uses that query and its reply, so that a fallback causes no further traffic.
"""

import msgspec

from dns_node.resolver.budget import Spent
from dns_node.resolver.question import Ask, Question, Replied
from dns_node.resolver.upstreams.name_servers import NameServer


class Exchange(msgspec.Struct, frozen=True):
    """A query that the core made at *sent_s*, and its *reply* if one has arrived. The timeout of
    *ask* is the time that remains."""

    name_server: NameServer
    question: Question
    ask: Ask
    sent_s: float
    reply: Replied | None


class Handover(msgspec.Struct, frozen=True):
    """The state of a resolution that the core could not finish.

    *reason* is one of `diagnostics.metrics.FALLBACK_REASONS`. *lookups* are the address and key
    lookups that were in progress.
    """

    reason: str
    spent: Spent
    exchanges: list[Exchange]
    lookups: tuple[Question, ...]
