"""The progress of a question that falls back from the native core to Python.

Python starts the question again on the shared caches, and skips the steps that the core has
finished. Where it would send a query that the core has already sent, it uses that query and its
reply, so that a fallback causes no further traffic.
"""

import math

import msgspec

from dns_node.resolver.budget import Spent
from dns_node.resolver.iterator.lookup_result import LookupResult
from dns_node.resolver.question import Ask, ExtendedError, Question, Replied
from dns_node.resolver.upstreams.delegation import Delegation
from dns_node.resolver.upstreams.name_servers import NameServer
from dns_node.wire.rrset import WireName


class Exchange(msgspec.Struct):
    """A query of *kind* that was made at *sent_s* and times out at *until_s*, and its *reply* if
    one has arrived. If the core made it, the timeout of *ask* is the time that remains.

    *hedge_s*: the time at which another server is asked too. *is_early*: the query was sent ahead
    of the step that needs it (`ask_zone`).
    """

    name_server: NameServer
    question: Question
    ask: Ask
    kind: int
    sent_s: float
    until_s: float
    hedge_s: float = math.inf
    is_early: bool = False
    reply: Replied | None = None


class Descent(msgspec.Struct, frozen=True):
    """A position on the way down to the zone that answers *question*.

    The servers of *delegation* are asked about *name*; None means that it is not chosen yet.
    *minimises*: names are still minimised. *is_referred*: the delegation is from a referral of this
    descent, rather than from the cache.
    """

    question: Question
    delegation: Delegation
    name: WireName | None
    minimises: bool
    is_referred: bool


class Handover(msgspec.Struct):
    """The state of a resolution that the core could not finish.

    - *reason*: one of `diagnostics.metrics.FALLBACK_REASONS`.
    - *exchanges*: the queries of the unfinished steps. *descents*: the positions of those steps.
    - *background*: the queries that no step is waiting for.
    - *lookups*: the address and key lookups that were in progress.
    - *aliases*: the results for the names of the alias chain before the current name.
    - *errors*, *minimised*: as in `ResolutionState`.
    - *address_lookups*: the zone and the name of each name server that was looked up.
    - *validation_s*: the time at which the unfinished validation began, if there is one.
    """

    reason: str
    spent: Spent
    exchanges: list[Exchange]
    background: list[Exchange]
    lookups: tuple[Question, ...]
    aliases: dict[Question, LookupResult]
    descents: list[Descent]
    errors: tuple[ExtendedError, ...]
    minimised: int
    address_lookups: list[tuple[WireName, WireName]]
    validation_s: float | None

    def take_descent(self, question: Question) -> Descent | None:
        """Remove and return the core's position for *question*, if it has one."""
        for at, descent in enumerate(self.descents):
            if descent.question == question:
                return self.descents.pop(at)
        return None

    def take_validation_s(self, now_s: float) -> float:
        """Return the time for a validation: the core's for the first one, and then *now_s*."""
        began_s, self.validation_s = self.validation_s, None
        return now_s if began_s is None else began_s
