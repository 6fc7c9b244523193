"""The verb QUERIES, which searches the cluster's query log."""

from collections.abc import Iterator
from typing import Final

import msgspec

from dns_node.features.statistics.query_log import Filter, Queries, QueryActions, missing_text
from dns_node.features.statistics.spreadsheet import printable
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.options import bad_line
from dns_node.service.actions.verb import Invocation, Verb, verb
from dns_node.service.actions.words import split_quoted

_KEYS: Final = ("client", "name", "result", "view", "since", "until", "node", "after")


@verb(Verb(
    "QUERIES [KEY=VALUE ...]", "search the query log of all nodes",
    "The keys are client (an address, a network or a device's name), name (any part of it),\n"
    "result (blocked, or an rcode), view, node, since and until (a time like 2027-01-31T18:00Z,\n"
    "or an age like 12h). Put a value with spaces in double quotes.\n"
    "To turn the log on: SETTINGS logging.keep_queries true",
    rank=295, may_lag=True,
))  # fmt: skip
def read_queries(text: str, default_ttl_s: int) -> Invocation:
    """Parse the arguments of QUERIES."""
    given: dict[str, str] = {}
    for word in split_quoted(text):
        key, _, value = word.partition("=")
        if key.lower() not in _KEYS or not value or key.lower() in given:
            raise bad_line(f"write KEY=VALUE, with each key at most once: {', '.join(_KEYS)}.")
        given[key.lower()] = value
    try:
        wanted = msgspec.convert(given | {"stored": True}, Filter)
    except msgspec.ValidationError:
        raise bad_line("the name is too long.") from None
    return Invocation(QueryActions.list_queries, query=wanted, render=_render)


def _render(found: Queries, call: Call) -> Iterator[str]:
    for query in found.queries:
        device = f' "{query.device}"' if query.device else ""
        view = f" (view {query.view})" if query.view else ""
        yield printable(
            f"{query.time[:19]}Z node {query.node} {query.client}{device}{view} "
            f"{query.name or '-'} {query.type or '-'} {query.result}: {query.reason}"
        )
    if not found.queries and not found.next:
        yield "no queries match"
    for node in found.nodes:
        if node.problem:
            yield printable(f"WARNING {missing_text(node.id, node.problem)}")
    if found.next:
        yield f"there may be older queries; to continue, repeat this with after={found.next}"
