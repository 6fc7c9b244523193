"""The API action that samples live DNS queries or searches the query log."""

import ipaddress
from datetime import datetime
from typing import Annotated, Final

import dns.rcode
import msgspec
from msgspec import Meta, Struct
from twisted.internet.threads import deferToThread

from dns_node.config.typed_values import for_node
from dns_node.config.views_section import all_block_lists
from dns_node.diagnostics.refusal_codes import Code
from dns_node.resolver.service.policy_settings import list_name
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.transports.query_filter import BLOCKED, LoggedQuery, QueryFilter
from dns_node.transports.query_search import NoFile, Search, search_log
from dns_node.transports.worker_requests import SampleQueries

SAMPLED_S: Final = 1.0
TIMEOUT_S: Final = 4.0

_RCODES: Final = [dns.rcode.to_text(dns.rcode.Rcode.make(number)) for number in range(11)]
_FAILURES: Final = {
    "SERVFAIL": "The node could not find an answer",
    "REFUSED": "The node refused to answer this client",
    "FORMERR": "The query was malformed",
    "NOTIMP": "The node does not support this kind of query",
}


class Query(Struct):
    """An answered query, with its time (RFC 3339) and client. *name* and *type* are null if it was
    malformed. *view* is the view that answered it, or null. *blocked_by* is the policy zone that
    replaced the answer, named as in `/v1/resolver/policy`. *reason* is a sentence that explains the
    answer."""

    time: str
    client: str
    transport: str
    name: str | None
    type: str | None
    rcode: str
    answers: int
    view: str | None = None
    blocked_by: str | None = None
    reason: str = ""


class Queries(Struct):
    """Queries that this *node* answered, newest first. *oldest* is the time at which the query log
    files begin. If a search of the log is incomplete, *reached* is the time it has searched back
    to; repeat the request with *next* as `after` to continue."""

    queries: list[Query]
    node: str = ""
    oldest: str | None = None
    reached: str | None = None
    next: str | None = None


class Filter(QueryFilter, frozen=True, forbid_unknown_fields=True):
    """Filters queries by *view*, *client* (an address or a network), a substring of the *name*, or
    *result* (`blocked`, or an rcode such as `nxdomain`). With *stored*, *since*, *until* (RFC 3339)
    or *after*, the query log files are searched instead of sampling live queries."""

    name: Annotated[str, Meta(max_length=1024)] | None = None
    stored: bool = False
    since: str | None = None
    until: str | None = None
    after: Annotated[str, Meta(pattern="^[0-9]{1,10}-[0-9]{1,18}$")] | None = None


@action("GET /v1/queries", Queries, right=Need("read"), query=Filter, is_survey=True)
async def list_queries(call: Call) -> Queries:
    """Sample this node's live queries for one second, or search its query log."""
    given: Filter = call.query
    name = (given.name or "").strip().lower() or None
    wanted = QueryFilter(_network(given.client), name, _result(given.result), given.view)
    if given.stored or given.since or given.until or given.after:
        since, until = _time(given.since), _time(given.until)
        return await _search(call, Search(call.api.node_id, wanted, since, until, given.after))
    request = SampleQueries(**msgspec.structs.asdict(wanted), seconds=SAMPLED_S)
    replies = await call.api.ask_workers(request, TIMEOUT_S)
    if not replies:
        raise ActionError.of(Code.UNAVAILABLE, "No worker has replied.")
    rows = [msgspec.convert(row, LoggedQuery) for one in replies.values() for row in one["queries"]]
    rows.sort(key=lambda row: row.time, reverse=True)
    return Queries(_with_reasons(call, rows), call.api.node_id)


async def _search(call: Call, search: Search) -> Queries:
    # Like the caches, the log files reveal past client queries, so the same right applies.
    call.require(Need("resolver"))
    path = call.api.settings.logging.query_log
    hint = "To search past queries, set logging.query_log to a file in its configuration."
    if not path:
        raise ActionError.of(Code.CONFLICT, f"Node {search.node} keeps no past queries.", hint)
    try:
        found = await deferToThread(search_log, for_node(path, call.api.node_id), search)
    except (NoFile, OSError) as error:
        what = f"Node {search.node} can't read its query log: {error}."
        raise ActionError.of(Code.CONFLICT, what, hint) from None
    queries = _with_reasons(call, found.queries)
    return Queries(queries, search.node, found.oldest, found.reached, found.next)


def _with_reasons(call: Call, rows: list[LoggedQuery]) -> list[Query]:
    settings = call.api.settings
    urls = all_block_lists(settings.recursion, settings.views) if call.may(Need("resolver")) else ()
    lists = {list_name(url): url for url in urls}
    return [
        Query(
            row.time, row.client, row.transport, row.name, row.type, row.rcode, row.answers,
            row.view, row.blocked_by, _reason(row, lists),
        )
        for row in rows
    ]  # fmt: skip


def failure_text(rcode: str, extended_error: str | None) -> str:
    """Return a sentence that says why a query got *rcode* instead of an answer."""
    what = _FAILURES.get(rcode, f"The node answered {rcode}")
    return f"{what}: {extended_error.rstrip('.')}." if extended_error else f"{what}."


def _reason(row: LoggedQuery, lists: dict[str, str]) -> str:
    if row.blocked_by:
        return f"Blocked by the list {lists.get(row.blocked_by, row.blocked_by).rstrip('.')}."
    if row.rcode not in ("NOERROR", "NXDOMAIN"):
        return failure_text(row.rcode, row.extended_error)
    if row.rcode == "NXDOMAIN":
        what = "The name does not exist"
    elif row.answers:
        what = f"The client got {row.answers} record{'s' * (row.answers > 1)}"
    else:
        what = f"The answer had no {row.type} records"
    if row.authoritative:
        return f"{what}, according to the node's own data."
    # A reply without records and without the flag may also be a referral, or be truncated.
    is_resolved = row.authoritative is False and (row.answers or row.rcode == "NXDOMAIN")
    return f"{what}, according to the resolver." if is_resolved else f"{what}."


def _network(text: str | None) -> str | None:
    try:
        return str(ipaddress.ip_network(text.strip(), strict=False)) if text else None
    except ValueError:
        hint = "Enter an address like 192.0.2.7, or a network like 192.0.2.0/24."
        raise ActionError.of(
            Code.INVALID, "The client is not an address or a network.", hint
        ) from None


def _result(text: str | None) -> str | None:
    if not text:
        return None
    if text.lower() == BLOCKED:
        return BLOCKED
    if text.upper() not in _RCODES:
        hint = f"Use {BLOCKED}, or one of {', '.join(_RCODES).lower()}."
        raise ActionError.of(Code.INVALID, "There is no such result.", hint)
    return text.upper()


def _time(text: str | None) -> datetime | None:
    if not text:
        return None
    try:
        time = datetime.fromisoformat(text)
        if time.tzinfo and 1900 < time.year < 9000:
            return time
    except ValueError:
        pass
    raise ActionError.of(
        Code.INVALID, f"{text[:40]} is not a time.", "Write it like 2027-01-31T18:00:00Z."
    )
