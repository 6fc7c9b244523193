"""Merges the search results of several nodes into pages that have each query exactly once."""

import heapq
import re
from collections.abc import Iterator, Mapping
from typing import Final

from msgspec import Struct

from dns_node.diagnostics.refusal_codes import Code
from dns_node.query_log.query_filter import LoggedQuery
from dns_node.query_log.query_search import Found
from dns_node.service.actions.errors import ActionError

Cursor = dict[str, str | None]
"""The nodes that have more to search, each with its position; None is the end of its log."""

_CURSOR_PART: Final = re.compile(r"(?:([A-Za-z0-9._-]{1,64}):)?([0-9]{1,10}-[0-9]{1,18})?")


class SearchedNode(Struct):
    """A node that was asked. Its log begins at *oldest*. If *problem* is set, its queries are
    missing from the result."""

    id: str
    problem: str = ""
    oldest: str | None = None


class Page(Struct):
    """*queries*, newest first. If there may be more, the search has *reached* that time and
    continues at the cursor *next*."""

    queries: list[LoggedQuery]
    nodes: list[SearchedNode]
    reached: str | None = None
    next: str | None = None


def parse_cursor(text: str, own_node: str) -> Cursor:
    """Return the cursor that a `Page.next` describes; a position alone is one of *own_node*. Raises
    ActionError."""
    cursor: Cursor = {}
    for part in text.split(","):
        found = _CURSOR_PART.fullmatch(part)
        if not part or not found:
            hint = "Pass the value of `next` from the previous reply."
            raise ActionError.of(Code.INVALID, "`after` is not a position in the log.", hint)
        cursor[found[1] or own_node] = found[2]
    return cursor


def merge_results(answers: Mapping[str, Found | str], cursor: Cursor, limit: int) -> Page:
    """Return a page of up to *limit* queries from *answers*, which has the result or the problem of
    each node that was searched from *cursor*."""
    results = {node: found for node, found in answers.items() if isinstance(found, Found)}
    nodes = [
        SearchedNode(node, one) if isinstance(one, str) else SearchedNode(node, oldest=one.oldest)
        for node, one in answers.items()
    ]
    page = Page([], nodes)
    taken = dict.fromkeys(results, 0)
    streams = (_entries(node, found) for node, found in results.items())
    for time, node, query in heapq.merge(*streams, key=lambda entry: entry[0], reverse=True):
        page.reached = time
        if query is None or len(page.queries) == limit:
            break
        page.queries.append(query)
        taken[node] += 1
    page.queries.sort(key=lambda query: query.time, reverse=True)
    rest: Cursor = {}
    for node, found in results.items():
        if position := (*found.positions, found.next)[taken[node]]:
            rest[node] = position
    if not rest:
        page.reached = None
        return page
    # A node with a problem is asked again, so that every page names it for as long as it fails.
    rest |= {node: cursor[node] for node in answers if node not in results}
    page.next = ",".join(f"{node}:{position or ''}" for node, position in rest.items())
    return page


def _entries(node: str, found: Found) -> Iterator[tuple[str, str, LoggedQuery | None]]:
    """Yield (time, node, query) for each query. A search that stopped early ends with None for the
    query: older queries of other nodes have to wait until this node has searched that far."""
    for query in found.queries:
        query.node = node
        yield query.time, node, query
    if found.next:
        yield found.reached or "~", node, None
