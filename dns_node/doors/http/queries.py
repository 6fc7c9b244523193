"""Requests about the queries that clients send."""

from typing import Final

from msgspec import Struct

from dns_node.control.access.rules import Need
from dns_node.doors.http.endpoint import Call, Endpoint
from dns_node.doors.http.problems import HttpError

SAMPLED_S: Final = 1.0
TIMEOUT_S: Final = 4.0


class Query(Struct):
    """An answered query, when (RFC 3339) and by whom; *name* and *type* are null if it was
    malformed.  *view* is the view whose records it got, null for none.  *blocked_by* is the
    policy zone that replaced the answer, as `/v1/resolver/policy` names it."""

    time: str
    client: str
    transport: str
    name: str | None
    type: str | None
    rcode: str
    answers: int
    view: str | None = None
    blocked_by: str | None = None


class Queries(Struct):
    """Some queries of the last second, the newest first."""

    queries: list[Query]


class Filter(Struct, forbid_unknown_fields=True):
    """Only the queries of this *view*."""

    view: str | None = None


async def sample_queries(call: Call) -> Queries:
    """Watch the queries of this node for a second, and return some of them."""
    call.require(Need("read"))
    request = {"verb": "sample", "seconds": SAMPLED_S, "view": call.query.view}
    replies = await call.api.ask_workers(request, TIMEOUT_S)
    if not replies:
        raise HttpError.of(503, "No worker has replied.")
    rows = [row for reply in replies.values() for row in reply["queries"]]
    rows.sort(key=lambda row: str(row["time"]), reverse=True)
    fields = Query.__struct_fields__
    return Queries([Query(**{name: row.get(name) for name in fields}) for row in rows])


ENDPOINTS = (Endpoint("GET", "/v1/queries", sample_queries, Queries, Filter, is_survey=True),)
