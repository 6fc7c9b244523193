"""The API actions that search and export the query log, and sample live DNS queries."""

import codecs
import contextlib
import ipaddress
from collections.abc import AsyncGenerator
from operator import attrgetter
from typing import Annotated, Final
from urllib.parse import urlsplit

import dns.rcode
import msgspec
from msgspec import Meta, Struct

from dns_node.config.devices_section import Devices, Sender
from dns_node.config.views_section import all_block_lists
from dns_node.control.worker_requests import SampleQueries
from dns_node.diagnostics.messages import Hint
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.devices.names import DeviceNames
from dns_node.features.devices.seen_addresses import SeenAddresses
from dns_node.features.statistics.cluster_log import NO_LOG, ClusterLog
from dns_node.features.statistics.log_pages import Cursor, Page, SearchedNode, parse_cursor
from dns_node.features.statistics.spreadsheet import compose_csv
from dns_node.features.statistics.traffic import TrafficStatistics
from dns_node.query_log.events import Source
from dns_node.query_log.logged_answer import readable_record
from dns_node.query_log.privacy import LogPrivacy
from dns_node.query_log.query_filter import BLOCKED, REDIRECTING_ZONE, LoggedQuery, QueryFilter
from dns_node.query_log.query_search import Search
from dns_node.resolver.feeds.generated_zones import describe_zone
from dns_node.resolver.feeds.policy_settings import list_name
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call, Stream, Text, WithHeaders
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.times import read_period
from dns_node.wire.names import ParseError, name_text, parse_name

SAMPLED_S: Final = 1.0
TIMEOUT_S: Final = 4.0
EXPORTED_AT_ONCE: Final = 1000
IDENTIFIERS_MAX: Final = 1000
"""Maximum number of addresses, MAC addresses and ids that one filter for devices stands for."""

_RIGHTS: Final = Need("read"), Need("resolver")
"""Like the caches, the log and the sample reveal what clients have asked for."""
_COLUMNS: Final = (
    "time", "node", "client", "device", "mac", "view", "transport", "name", "type", "result",
    "rcode", "answers", "blocked_by", "reason", "answer", "source", "upstream", "duration_us",
)  # fmt: skip
_get_columns: Final = attrgetter(*_COLUMNS)
NAME_LENGTH_MAX: Final = 1024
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
    answer, *node* the node that gave it, and *result* is `blocked` or the rcode.

    With `logging.without_clients`, *client* is empty, and nothing else identifies it.

    *device* is the client's present name, and *is_named* says that it comes from the setting
    `devices`. *mac* is the MAC address that a listed router has added, and *device_id* the listed
    id that the client has sent, or for a roaming device, its hash.

    *answer* has the type and data of the first records. *source* is `zone`, `local`, `cache`,
    `upstream` or `blocked`, or null after an error. *upstream* is the server that answered, and
    *duration_us* how long the client waited for the resolver. These four are null if an older
    release logged the query."""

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
    node: str = ""
    result: str = ""
    device: str | None = None
    is_named: bool = False
    mac: str | None = None
    device_id: str | None = None
    answer: list[str] | None = None
    source: str | None = None
    upstream: str | None = None
    duration_us: int | None = None


class Queries(Struct):
    """Queries, newest first, as collected by *node*. For a search of the log, *nodes* lists all
    nodes that were asked, and *oldest* is the time at which their logs begin. If the search is
    incomplete, *reached* is the time it has searched back to; repeat the request with *next* as
    `after` to continue. *is_kept* is the value of `logging.keep_queries` on *node*, and
    *privacy* says what is left out of every query log."""

    queries: list[Query]
    node: str = ""
    oldest: str | None = None
    reached: str | None = None
    next: str | None = None
    nodes: list[SearchedNode] = []
    is_kept: bool = False
    privacy: LogPrivacy = LogPrivacy()


class Filter(Struct, frozen=True, forbid_unknown_fields=True):
    """Filters queries by *view*, *client* (an address, a network, a MAC address, or any part of a
    device's name), a substring of the *name*, or *result* (`blocked`, or an rcode such as
    `nxdomain`). With *stored*, *since*, *until*, *node* or *after*, the query log is searched
    instead of sampling live queries. A time is in the format of RFC 3339, an age such as `12h`, or
    as people write it, such as `yesterday 14:00`."""

    client: str | None = None
    name: Annotated[str, Meta(max_length=NAME_LENGTH_MAX)] | None = None
    result: str | None = None
    view: str | None = None
    stored: bool = False
    since: str | None = None
    until: str | None = None
    node: str | None = None
    after: str | None = None


class QueryActions:
    """The actions that show the queries of clients."""

    def __init__(
        self, log: ClusterLog, names: DeviceNames, traffic: TrafficStatistics, seen: SeenAddresses
    ):
        self._log, self._names, self._traffic = log, names, traffic
        self._seen = seen

    @action(
        "GET /v1/queries", Queries, right=lambda _: _RIGHTS, query=Filter, is_survey=True,
        may_lag=True,
    )  # fmt: skip
    async def list_queries(self, call: Call[Filter]) -> Queries:
        """Search the query log of all nodes, or sample this node's live queries for one second."""
        given = call.query
        if given.stored or given.since or given.until or given.node or given.after:
            return await self._search_until_found(call, await self._read_search(call))
        wanted = await self._read_filter(call)
        request = SampleQueries(**msgspec.structs.asdict(wanted), seconds=SAMPLED_S)
        replies = await call.api.ask_workers(request, TIMEOUT_S)
        if not replies:
            raise ActionError.of(Code.UNAVAILABLE, "No worker has replied.")
        rows = [
            msgspec.convert(row | {"node": call.api.node_id}, LoggedQuery)
            for reply in replies.values()
            for row in reply["queries"]
        ]
        rows.sort(key=lambda row: row.time, reverse=True)
        logging = call.api.settings.logging
        return Queries(
            await self._describe(call, wanted, rows), call.api.node_id,
            is_kept=logging.keep_queries, privacy=LogPrivacy.of(logging),
        )  # fmt: skip

    @action(
        "GET /v1/queries/csv",
        Text,
        right=lambda _: _RIGHTS,
        query=Filter,
        content="text/csv",
        is_survey=True,
        may_lag=True,
    )
    async def export_queries(self, call: Call[Filter]) -> WithHeaders:
        """Export all matching queries of the log as CSV. A node that could not be searched gets a
        row of its own, with the result `MISSING`."""
        search = msgspec.structs.replace(await self._read_search(call), limit=EXPORTED_AT_ONCE)
        first = await self._search(call, search, call.query.after)
        stream = Stream(self._export(call, search, first), "text/csv; charset=utf-8")
        return WithHeaders(stream, (("Content-Disposition", 'attachment; filename="queries.csv"'),))

    async def _export(
        self, call: Call[Filter], search: Search, found: Queries
    ) -> AsyncGenerator[bytes]:
        yield codecs.BOM_UTF8 + compose_csv([_COLUMNS])
        missing: dict[str, str] = {}
        while True:
            if found.queries:
                yield compose_csv(map(_cells, found.queries))
            missing |= {node.id: node.problem for node in found.nodes if node.problem}
            if found.next is None:
                break
            page = await self._log.continue_search(search, found.next)
            found = await self._present(call, search, page)
        for node, problem in missing.items():
            row = {"node": node, "result": "MISSING", "reason": missing_text(node, problem)}
            yield compose_csv([[row.get(column) for column in _COLUMNS]])

    async def _read_filter(self, call: Call[Filter]) -> QueryFilter:
        given = call.query
        name = _name_part(given.name or "") or None
        result, client = _result(given.result), (given.client or "").strip()
        privacy = LogPrivacy.of(call.api.settings.logging)
        if privacy.without_clients and (client or given.view):
            what = "The nodes don't record who asked, so there is no search by client or view."
            raise _refuse_as_private(what, "logging.without_clients")
        if privacy.only_blocked:
            if result not in (None, BLOCKED):
                what = "The nodes record only blocked queries, so there are no other results."
                raise _refuse_as_private(what, "logging.only_blocked")
            result = BLOCKED
        network = _network(client)
        identifiers = await self._find_identifiers(call, client) if client and not network else None
        return QueryFilter(network, name, result, given.view, identifiers)

    async def _find_identifiers(self, call: Call, text: str) -> frozenset[str]:
        """Return the identifiers of the devices that *text* names. Raises ActionError."""
        devices = Devices(call.api.settings.devices)
        if not devices.named(text):
            # The name of a client is known only once its address has been looked up.
            await self._names.find(call, await self._traffic.frequent_clients())
        found = self._names.search(call, text)
        if not found:
            what = f'"{text[:64]}" is not an address, a network or the name of a known device.'
            hint = "Enter an address like 192.0.2.7, a network like 192.0.2.0/24, or a name."
            raise ActionError.of(Code.INVALID, what, hint)
        if len(found) > IDENTIFIERS_MAX:
            what = f'Too many devices have "{text[:64]}" in their names.'
            raise ActionError.of(Code.INVALID, what, "Enter more of the name.")
        macs = self._seen.macs_of(devices)
        return found | {address for address, mac in macs.items() if mac in found}

    async def _read_search(self, call: Call[Filter]) -> Search:
        since, until = read_period(call, call.query.since, call.query.until)
        return Search("", await self._read_filter(call), since, until)

    async def _search_until_found(self, call: Call[Filter], search: Search) -> Queries:
        """Return the first page that has queries, or an empty one at the end of the logs."""
        found = await self._search(call, search, call.query.after)
        nodes = {node.id: node for node in found.nodes}
        after = None
        while not found.queries and found.next and found.next != after:
            after = found.next
            page = await self._log.continue_search(search, after)
            # A later page leaves out the nodes that have been searched to the end.
            nodes |= {node.id: node for node in page.nodes}
            page.nodes = list(nodes.values())
            found = await self._present(call, search, page)
        return found

    async def _search(self, call: Call[Filter], search: Search, after: str | None) -> Queries:
        own, node = call.api.node_id, call.query.node
        cursor: Cursor = dict.fromkeys([own, *(member.node for member in call.api.members())])
        if node is not None and node not in cursor:
            raise ActionError.of(Code.NOT_FOUND, f"There is no node {node[:64]!r} in this cluster.")
        if after:
            cursor = parse_cursor(after, node or own)
        page = await self._log.search(search, {node: cursor.get(node)} if node else cursor)
        problems = {one.id: one.problem for one in page.nodes}
        if not after and own in problems and all(problems.values()):
            what = " ".join(missing_text(*problem) for problem in problems.items())
            hint = Hint(
                "To turn the query log on, write: SETTINGS logging.keep_queries true",
                page="Turn the query log on first.",
            )
            raise ActionError.of(Code.CONFLICT, what, hint if problems[own] == NO_LOG else "")
        return await self._present(call, search, page)

    async def _present(self, call: Call[Filter], search: Search, page: Page) -> Queries:
        own = call.api.node_id
        is_local = call.query.node == own or all(one.node == own for one in call.api.members())
        if is_local and page.next:
            # Programs that were written for the log of a single node may check this form.
            page.next = page.next.removeprefix(f"{own}:")
        return Queries(
            await self._describe(call, search.wanted, page.queries), call.api.node_id,
            min((node.oldest for node in page.nodes if node.oldest), default=None), page.reached,
            page.next, page.nodes, call.api.settings.logging.keep_queries,
            LogPrivacy.of(call.api.settings.logging),
        )  # fmt: skip

    async def _describe(
        self, call: Call, wanted: QueryFilter, rows: list[LoggedQuery]
    ) -> list[Query]:
        settings = call.api.settings
        devices = Devices(settings.devices)
        macs = self._seen.macs_of(devices)
        rows = [row for row in rows if not _is_of_other_device(row, wanted, devices, macs)]
        senders = [
            Sender(row.client, row.mac or macs.get(row.client, ""), row.device_id) for row in rows
        ]
        names = await self._names.find(call, senders)
        may_see_all = call.read_filter().may_read_all
        urls = all_block_lists(settings.recursion, settings.groups) if may_see_all else ()
        lists = {list_name(url): url for url in urls}
        return [
            Query(
                row.time, row.client, row.transport, row.name, row.type, row.rcode, row.answers,
                row.view, row.blocked_by, _reason(row, lists), row.node, row.result,
                names.get(sender), bool(devices.find(sender)), row.mac or None,
                devices.as_listed(row.device_id) or None, _answer(row, may_see_all), row.source,
                row.upstream if may_see_all else None, row.duration_us,
            )
            for row, sender in zip(rows, senders, strict=True)
        ]  # fmt: skip


def _refuse_as_private(what: str, setting: str) -> ActionError:
    hint = Hint(
        f"Leave out that filter. To record more from now on, write: SETTINGS {setting} false",
        page="Leave out that filter.",
    )
    return ActionError.of(Code.INVALID, what, hint)


def _cells(query: Query) -> list[object]:
    """Return the row of *query* in an export."""
    cells = list(_get_columns(query))
    cells[_COLUMNS.index("answer")] = ", ".join(query.answer or ())
    return cells


def _answer(row: LoggedQuery, may_see_cache: bool) -> list[str] | None:
    """Return the records of *row* for an account that may read all zones."""
    if row.answer is None or not (may_see_cache or row.source == Source.ZONE):
        return None
    return list(map(readable_record, row.answer))


def _is_of_other_device(
    row: LoggedQuery, wanted: QueryFilter, devices: Devices, macs: dict[str, str]
) -> bool:
    """Return whether *row* has the address of a wanted device, but the MAC address or id of
    another. That happens behind a router, and when an address is given to a new device. *macs* has
    the addresses at which devices were only seen."""
    if wanted.identifiers is None or not wanted.identifiers.isdisjoint((row.mac, row.device_id)):
        return False
    if row.mac and macs.get(row.client) in wanted.identifiers:
        return True
    listed = devices.listed_identifier(row.sender)
    return bool(listed) and listed not in wanted.identifiers


def missing_text(node: str, problem: str) -> str:
    """Return a sentence that says why the queries of *node* are not in a result."""
    return f"Node {node} was not searched: {problem.rstrip('.')}."


def failure_text(rcode: str, extended_error: str | None) -> str:
    """Return a sentence that says why a query got *rcode* instead of an answer."""
    what = _FAILURES.get(rcode, f"The node answered {rcode}")
    return f"{what}: {extended_error.rstrip('.')}." if extended_error else f"{what}."


def _reason(row: LoggedQuery, lists: dict[str, str]) -> str:
    if row.blocked_by == REDIRECTING_ZONE:
        return "Safe search sent the client to the filtering servers of this site."
    if words := describe_zone(row.blocked_by or ""):
        return f"Blocked by {words}."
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
    if row.authoritative or row.source == Source.LOCAL:
        return f"{what}, according to the node's own data."
    # A reply without records and without the flag may also be a referral, or be truncated.
    is_resolved = row.authoritative is False and (row.answers or row.rcode == "NXDOMAIN")
    return f"{what}, according to the resolver." if is_resolved else f"{what}."


def _network(text: str) -> str | None:
    try:
        return str(ipaddress.ip_network(text, strict=False))
    except ValueError:
        return None


def _result(text: str | None) -> str | None:
    if not text:
        return None
    if text.lower() == BLOCKED:
        return BLOCKED
    if text.upper() not in _RCODES:
        hint = f"Use {BLOCKED}, or one of {', '.join(_RCODES).lower()}."
        raise ActionError.of(Code.INVALID, "There is no such result.", hint)
    return text.upper()


def _name_part(text: str) -> str:
    """Return the text to look for in names. People also paste web addresses, and write
    international names in Unicode."""
    text = text.strip().lower()
    with contextlib.suppress(ValueError):
        text = urlsplit(text).hostname or text if "://" in text else text
    with contextlib.suppress(ParseError):
        return text if text.isascii() else name_text(parse_name(text)).rstrip(".")
    return text
