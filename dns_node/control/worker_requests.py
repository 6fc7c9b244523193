"""The requests that the node sends to its workers over their control channels.

On the channel, a request is a JSON object whose ``verb`` names its type.  Flushes and negative
trust anchors are stored in that form too, so tags and field names must not change.  Domain names
are absolute, in text form.
"""

from typing import Literal

from msgspec import Struct, field

from dns_node.config.recursion import RouteSection
from dns_node.query_log.query_filter import QueryFilter


class _Request(Struct, frozen=True, tag_field="verb", omit_defaults=True):
    """Base class of the requests to workers. In JSON, the field ``verb`` names the request type."""


class FlushCache(_Request, frozen=True, tag="flush"):
    """Asks a worker to flush its caches. *what* selects the entries: all, those at *name*, the
    subtree at *name*, or those of one *type*. *at_ms* is the cluster time of the flush."""

    what: Literal["all", "name", "subtree", "type"]
    name: str = ""
    type: int | None = None
    at_ms: int | None = None


class ManageCache(_Request, frozen=True, tag="cache"):
    """Report the sizes of the caches, write them to a file, or load them from it."""

    what: Literal["show", "dump", "load"]


class ManageAnchors(_Request, frozen=True, tag="nta"):
    """Asks a worker to list its negative trust anchors, to add one at *name* that expires at
    *until_s*, or to remove the one at *name*."""

    what: Literal["list", "add", "remove"]
    name: str = ""
    until_s: float | None = None


class Explain(_Request, frozen=True, tag="why"):
    """Explain how a question is answered for the client at *address*, for a client in *view*, or
    for a *device*. With *is_fresh*, cached data is not used."""

    name: str
    type: int
    is_fresh: bool
    address: str | None = field(default=None, name="from")
    view: str | None = None
    device: str | None = None


class FindHostName(_Request, frozen=True, tag="host"):
    """Find the name of the client at *address* by a reverse lookup."""

    address: str


class AnswerQuery(_Request, frozen=True, tag="answer"):
    """Answer *query*, a message in hexadecimal, as for a client that is in no view. A name in a
    private zone is resolved only if it *is_published*."""

    query: str
    is_published: bool = False


class CheckExistence(_Request, frozen=True, tag="exists"):
    """Asks a worker whether *name* exists, as the clients of its resolver would see it. The answer
    is due within *timeout_s*."""

    name: str
    timeout_s: float = field(name="patience_s")


class TryRoute(_Request, frozen=True, tag="try route"):
    """Asks a worker for the `RouteResult` of *route* for the clients of *view*, within *timeout_s*.
    With *is_only_validation*, its servers are not asked if unsigned answers would be accepted."""

    route: RouteSection
    timeout_s: float
    view: str = ""
    is_only_validation: bool = False


class RouteResult(Struct, frozen=True):
    """Whether a name in the route's domain *is_answered*, whether the route *fails_validation*, and
    the *reason* for a failure, if known. *is_bogus*: an answer has failed already. *is_hidden*: one
    of our zones answers in place of the route. *lacks_keys*: the keys for validating could not be
    fetched, as when the node is offline."""

    is_answered: bool = False
    fails_validation: bool = False
    reason: str = ""
    is_bogus: bool = False
    is_hidden: bool = False
    lacks_keys: bool = False


class ListPolicyZones(_Request, frozen=True, tag="policy"):
    """Report the policy zones in use."""


class ListUpstreams(_Request, frozen=True, tag="upstreams"):
    """Asks a worker for statistics on the upstream servers that its resolver has queried most."""


class ListLostServers(_Request, frozen=True, tag="lost servers"):
    """Asks a worker which sets of upstream servers its resolver finds failing, and which trust
    anchors are revoked."""


class TakeTop(_Request, frozen=True, tag="top"):
    """Asks a worker for its most frequent clients and names since the previous `TakeTop`
    request."""


class TakeRefused(_Request, frozen=True, tag="refused"):
    """Asks a worker for the clients that it has refused since the previous `TakeRefused`."""


class CheckLogs(_Request, frozen=True, tag="logs"):
    """Asks a worker to try its query logs, and to report why any of them can't be written."""


class SampleQueries(QueryFilter, frozen=True, tag_field="verb", tag="sample"):
    """Asks a worker to watch its queries for *seconds*, and to report a sample of those that match
    the inherited filter fields."""

    seconds: float = 1.0


ResolverRequest = (
    FlushCache
    | ManageCache
    | ManageAnchors
    | Explain
    | AnswerQuery
    | FindHostName
    | CheckExistence
    | TryRoute
    | ListPolicyZones
    | ListUpstreams
    | ListLostServers
)
WorkerRequest = ResolverRequest | TakeTop | TakeRefused | CheckLogs | SampleQueries
