"""The PowerDNS API endpoints for server information and search, and stubs for features that
dns-node lacks, such as autoprimaries."""

import re
from collections.abc import Iterator
from functools import partial
from typing import Annotated, Any, Final, Literal

from msgspec import Meta, Struct

from dns_node.cluster.operations.needs import plain
from dns_node.cluster.operations.note_keys import variant_text
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.records.search import RowFilter, select_zones
from dns_node.integrations.powerdns import replies
from dns_node.integrations.powerdns.description import build_description
from dns_node.integrations.powerdns.lookup import (
    AnyQuery,
    find_zone,
    search_rrsets,
    search_variants,
)
from dns_node.integrations.powerdns.support import REFUSED, Row, requests
from dns_node.interfaces.http.router import HttpReply
from dns_node.service.access.rules import Need
from dns_node.service.actions.endpoint import Call, Endpoint
from dns_node.service.actions.errors import ActionError
from dns_node.service.slices import in_slices
from dns_node.store.reader import LmdbReader

VERSION: Final = "5.1.0-dnsnode"
"""The reported version. Clients parse the three numbers to decide which PowerDNS features to
use."""
_SERVER: Final = "/api/v1/servers/localhost"
_ABOUT: Final = {
    "autoprimaries_url": f"{_SERVER}/autoprimaries{{/autoprimary}}",
    "config_url": f"{_SERVER}/config{{/config_setting}}",
    "daemon_type": "authoritative",
    "id": "localhost",
    "type": "Server",
    "url": _SERVER,
    "version": VERSION,
    "zones_url": f"{_SERVER}/zones{{/zone}}",
}
_SETTINGS: Final = {
    "default-soa-edit": "", "enable-lua-records": "no", "expand-alias": "no", "launch": "dns-node",
    "views": "yes",
}  # fmt: skip
"""The PowerDNS settings that clients are known to read."""
_LITERAL: Final = re.compile(r'[^*?"\s\x80-\U0010ffff]+')
"""Matches the ASCII words between the wildcards of a glob."""
_IN_ESCAPE: Final = re.compile(r"^(?:0[0-3][0-9].*|[0-9]{1,3}(?=[a-z][^:]*$))")
r"""Matches the start of a word that may lie in an escape such as ``\032``, whose digits are not
among the stored octets."""


class SearchQuery(Struct):
    """Search parameters. In *q*, ``*`` matches any characters and ``?`` matches one."""

    q: Annotated[str, Meta(max_length=255)] = ""
    max: Annotated[int, Meta(ge=1, le=10_000)] = 100
    object_type: Literal["all", "zone", "record", "comment"] = "all"


class StatisticsQuery(Struct):
    """Selects one *statistic* by name; empty for all."""

    statistic: str = ""


async def list_versions(call: Call) -> HttpReply:
    """List the versions of this interface."""
    return replies.reply([{"url": "/api/v1", "version": 1}])


async def describe_version(call: Call) -> HttpReply:
    """Return the URL template for servers."""
    return replies.reply([{"api_features": [], "server_url": "/api/v1/servers{/server}"}])


async def describe_api(call: Call) -> HttpReply:
    """Return the Swagger document of this interface."""
    return replies.reply(build_description(VERSION))


async def list_servers(call: Call) -> HttpReply:
    """List the servers; there is only `localhost`."""
    return replies.reply([_ABOUT])


async def describe_server(call: Call) -> HttpReply:
    """Return the server's version and the URLs of its resources."""
    return replies.reply(_ABOUT)


async def list_settings(call: Call) -> HttpReply:
    """List the few PowerDNS settings that clients read."""
    return replies.reply([_setting(name) for name in _SETTINGS])


async def show_setting(call: Call) -> HttpReply:
    """Return one PowerDNS setting."""
    if call.path["name"] not in _SETTINGS:
        raise ActionError.of(Code.NOT_FOUND, "Not Found")
    return replies.reply(_setting(call.path["name"]))


def _setting(name: str) -> dict[str, str]:
    return {"name": name, "type": "ConfigSetting", "value": _SETTINGS[name]}


async def show_statistics(call: Call[StatisticsQuery]) -> HttpReply:
    """Return the node's uptime and counters."""
    call.require(Need("read"))
    found = {"uptime": call.api.status().uptime_s, **call.api.counters()}
    items = sorted((name.replace("_", "-"), str(value)) for name, value in found.items())
    items = [each for each in items if call.query.statistic in ("", each[0])]
    if not items:
        raise ActionError.of(Code.INVALID, "Unknown statistic name")
    return replies.reply(
        [{"name": name, "type": "StatisticItem", "value": value} for name, value in items]
    )


async def search(call: Call[SearchQuery]) -> HttpReply:
    """Return the zones, records and comments that match. If necessary, all names are scanned,
    because this API can't indicate a partial result."""
    query = call.query
    if not query.q:
        raise ActionError.of(Code.INVALID, "Query q can't be blank")
    pattern, found = compile_pattern(query.q), []
    with call.api.store.snapshot() as snapshot:
        async for each in in_slices(_search(call, snapshot, pattern), call.api.reactor):
            found.append(each)
            if len(found) == query.max:
                break
    return replies.reply(found)


def compile_pattern(text: str) -> re.Pattern[str]:
    """Compile the glob *text*, in which ``*`` matches any characters and ``?`` one. Atomic groups
    match each part once, from left to right, so that many ``*`` can't cause catastrophic
    backtracking."""
    head, *rest = (re.escape(part).replace(r"\?", ".") for part in text.split("*"))
    if not rest:
        return re.compile(head, re.IGNORECASE | re.DOTALL)
    *middles, tail = rest
    found = "".join(f"(?>.*?{part})" for part in middles if part)
    return re.compile(f"{head}{found}.*{tail}", re.IGNORECASE | re.DOTALL)


def prefilter(text: str) -> RowFilter:
    """Return a filter that passes the rows whose name or data may match the glob *text*."""
    words = dict.fromkeys(map(str.lower, _LITERAL.findall(text)))
    return RowFilter(" ".join(_IN_ESCAPE.sub("", word) for word in words))


def _search(
    call: Call[SearchQuery], snapshot: LmdbReader, pattern: re.Pattern[str]
) -> Iterator[dict[str, Any] | None]:
    """Yield the search results, and None now and then, so that the caller can yield to the
    reactor."""
    kind, wanted = call.query.object_type, prefilter(call.query.q)
    zones = select_zones(snapshot, wanted, lambda apex: call.may(Need("read", plain(apex))))
    for variant in search_variants(call, snapshot, zones, partial(_matches, pattern)):
        yield None
        if variant is None or not call.may(Need("read", plain(variant.apex))):
            continue
        shown = variant_text(variant.apex, variant.view_name)
        zone = {"name": shown, "zone_id": replies.compose_id(shown)}
        if kind in ("all", "zone") and _matches(pattern, zone["name"]):
            yield {**zone, "object_type": "zone"}
        for found in (
            search_rrsets(call, snapshot, variant, wanted=wanted) if kind != "zone" else ()
        ):
            yield None
            for each in _search_rrset(replies.describe_rrset(*found), pattern) if found else ():
                if kind in ("all", each["object_type"]):
                    yield {**each, "zone": shown, "zone_id": zone["zone_id"]}


def _search_rrset(rrset: dict[str, Any], pattern: re.Pattern[str]) -> Iterator[dict[str, Any]]:
    """Yield the records and comments of *rrset* whose name or content matches."""
    is_named = _matches(pattern, rrset["name"])
    subject = {"name": rrset["name"], "type": rrset["type"]}
    for record in rrset["records"]:
        if is_named or _matches(pattern, record["content"]):
            yield {**subject, **record, "object_type": "record", "ttl": rrset["ttl"]}
    for comment in rrset["comments"]:
        if is_named or pattern.fullmatch(comment["content"]):
            yield {**subject, "content": comment["content"], "object_type": "comment"}


def _matches(pattern: re.Pattern[str], name: str) -> bool:
    return bool(pattern.fullmatch(name) or pattern.fullmatch(name.removesuffix(".")))


async def flush(call: Call) -> HttpReply:
    """Do nothing: authoritative answers always reflect the current zone data."""
    return replies.reply({"count": 0, "result": "Flushed cache."})


async def list_nothing(call: Call) -> HttpReply:
    """Return an empty list: this API does not manage autoprimaries."""
    return replies.reply([])


async def rectify(call: Call) -> HttpReply:
    """Do nothing: zones never need to be rectified."""
    with call.api.store.snapshot() as snapshot:
        find_zone(call, snapshot)
    return replies.reply({"result": "Rectified"})


async def refuse(row: Row, call: Call) -> HttpReply:
    """Refuse a request, with the reason in its *row* of the table."""
    raise ActionError.of(Code.INVALID, "This request is not supported.", row.difference)


_ZONE: Final = f"{replies.ZONES}/{{zone}}"
ENDPOINTS: Final = (
    *(
        Endpoint(method, path, partial(refuse, row), None, AnyQuery)
        for method, path, row in requests()
        if row.support is REFUSED
    ),
    Endpoint("GET", "/api", list_versions, None, AnyQuery),
    Endpoint("GET", "/api/docs", describe_api, None, AnyQuery),
    Endpoint("GET", "/api/v1", describe_version, None, AnyQuery),
    Endpoint("GET", "/api/v1/servers", list_servers, None, AnyQuery),
    Endpoint("GET", _SERVER, describe_server, None, AnyQuery),
    Endpoint("GET", f"{_SERVER}/config", list_settings, None, AnyQuery),
    Endpoint("GET", f"{_SERVER}/config/{{name}}", show_setting, None, AnyQuery),
    Endpoint("GET", f"{_SERVER}/statistics", show_statistics, None, StatisticsQuery),
    Endpoint("GET", f"{_SERVER}/search-data", search, None, SearchQuery, is_search=True),
    Endpoint("PUT", f"{_SERVER}/cache/flush", flush, None, AnyQuery, may_lag=True),
    Endpoint("GET", f"{_SERVER}/autoprimaries", list_nothing, None, AnyQuery),
    Endpoint("PUT", f"{_ZONE}/rectify", rectify, None, AnyQuery),
)
