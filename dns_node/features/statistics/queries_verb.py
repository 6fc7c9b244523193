"""The verb QUERIES, which searches the cluster's query log."""

from collections.abc import Iterator
from typing import Annotated, Final

from dns_node.features.statistics.query_log import (
    NAME_LENGTH_MAX,
    Filter,
    Queries,
    Query,
    QueryActions,
    missing_text,
)
from dns_node.features.statistics.spreadsheet import printable
from dns_node.service.actions.arguments import View, owner_names
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.grammar import Completing, Kind, form
from dns_node.service.actions.options import bad_line
from dns_node.service.actions.times import PastTime
from dns_node.service.actions.verb import Invocation, Topic, Verb

_RESULTS: Final = ("blocked", "noerror", "nxdomain", "servfail", "refused")
_SOURCES: Final = {
    "zone": "a zone",
    "local": "a local name",
    "cache": "the cache",
    "upstream": "an upstream",
}


def _node_ids(context: Completing) -> list[str]:
    return [member.node for member in context.api.members()]


def _device_names(context: Completing) -> list[str]:
    return [device.name for device in context.api.settings.devices]


Client = Annotated[str, Kind("ADDRESS")]
Device = Annotated[str, Kind("NAME", complete=_device_names)]
NamePart = Annotated[str, Kind("TEXT", complete=owner_names)]
Result = Annotated[str, Kind("RESULT", complete=lambda _: _RESULTS)]
Node = Annotated[str, Kind("ID", complete=_node_ids)]
Cursor = Annotated[str, Kind("CURSOR")]

QUERIES: Final = Verb(
    "QUERIES",
    "search the query log of all nodes",
    "The client is an address or a network. Any part of a name matches. The result is blocked, or "
    "an rcode. A time is like 12h, yesterday, 14:30 or 2027-01-31T18:00Z.\n\n"
    "The log is kept only if the setting logging.keep_queries is true.",
    rank=295,
    topic=Topic.RESOLVER,
    may_lag=True,
)


@form(
    QUERIES,
    "",
    "list the matching queries, newest first",
    example="QUERIES result=blocked since=1h",
    also=("list",),
)
def search_queries(
    *,
    client: Client | None = None,
    device: Device | None = None,
    name: NamePart | None = None,
    result: Result | None = None,
    view: View | None = None,
    since: PastTime | None = None,
    until: PastTime | None = None,
    node: Node | None = None,
    after: Cursor | None = None,
) -> Invocation:
    if "" in (client, device, name, result, since, until, node, after):
        raise bad_line("a value is missing after an equals sign.")
    if client and device:
        raise bad_line("give only one of client= and device=.")
    if name and len(name) > NAME_LENGTH_MAX:
        raise bad_line("the name is too long.")
    wanted = Filter(client or device, name, result, view, True, since, until, node, after)
    return Invocation(QueryActions.list_queries, query=wanted, render=_render)


def _render(found: Queries, call: Call) -> Iterator[str]:
    for query in found.queries:
        device = f' "{query.device}"' if query.device else ""
        view = f" (view {query.view})" if query.view else ""
        yield printable(
            f"{query.time[:19]}Z node {query.node} {query.client or '-'}{device}{view} "
            f"{query.name or '-'} {query.type or '-'} {query.result}: {query.reason}"
            f"{_details(query)}"
        )
    if not found.queries and not found.next:
        yield "no queries match" + "; only blocked queries are logged" * found.privacy.only_blocked
    for node in found.nodes:
        if node.problem:
            yield printable(f"WARNING {missing_text(node.id, node.problem)}")
    if found.next:
        yield f"there may be older queries; to continue, repeat this with after={found.next}"


def _details(query: Query) -> str:
    """Return the records of the answer, their source and the time taken, if they are known."""
    source = query.upstream or _SOURCES.get(query.source or "")
    parts = [", ".join(query.answer or ()), f"from {source}" if source else ""]
    if query.duration_us is not None:
        parts.append(
            f"{query.duration_us / 1000:.1f} ms" if query.duration_us >= 100 else "at once"
        )
    return f" [{'; '.join(filter(None, parts))}]" if any(parts) else ""
