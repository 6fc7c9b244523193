"""Requests about the resolver, answered by the workers of the receiving node. Cache flushes and
negative trust anchors apply to all nodes."""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from ipaddress import IPv6Address, ip_address
from pathlib import Path
from typing import Annotated, Any, Literal

from msgspec import Meta, Struct, convert, field

from dns_node.cluster.operations.settings import UPDATE_LISTS, PutSetting
from dns_node.config.views_section import all_block_lists
from dns_node.control.worker_requests import (
    Explain,
    FlushCache,
    ListPolicyZones,
    ListUpstreams,
    ManageAnchors,
    ManageCache,
    ResolverRequest,
)
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.resolver.order_rows import Order
from dns_node.features.resolver.orders import ResolverOrders
from dns_node.features.resolver.readable_trace import Trace, filter_trace, truncate
from dns_node.features.statistics.query_log import failure_text
from dns_node.query_log.lines import extended_error_text
from dns_node.resolver.feeds.policy_settings import allow_lists, list_name
from dns_node.resolver.feeds.policy_tables import policy_directory, read_state
from dns_node.resolver.trace import BLOCKED, COST
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import Right, action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import Changed
from dns_node.service.actions.results import Result, options_of, submit
from dns_node.service.reports.answer import Answer
from dns_node.service.requests.request import Edits
from dns_node.wire.edns_codes import NETWORK_ERROR
from dns_node.wire.names import ParseError, name_text, parse_name
from dns_node.wire.rdata import parse_type
from dns_node.wire.soa import is_later

RIGHT = Need("resolver")

NTA_TTL_S = 86_400
NTA_TTL_S_MAX = 604_800
"""Maximum lifetime of a negative trust anchor: one week (RFC 7646 section 2)."""

WHY_TIMEOUT_S = 20.0
CACHE_TIMEOUT_S = 30.0

Replies = Mapping[int, dict[str, Any]]
"""The replies of the workers, by their numbers."""

_NOT_VALID = range(6, 13)
"""The extended errors from DNSSEC Bogus to NSEC Missing (RFC 8914 sections 4.7 to 4.13)."""


class Question(Struct, forbid_unknown_fields=True):
    """The query to explain. *fresh* ignores a cached answer to it. `from` (an address), *view* or
    *device* selects the simulated client; by default the client is in no view."""

    name: str
    type: str = "A"
    fresh: bool = False
    address: str | None = field(default=None, name="from")
    view: str | None = None
    device: str | None = None


class Explanation(Struct):
    """A trace of how the query is answered, one step per line. *view* is the client's view (null
    for none), and *view_reason* explains why. *blocked_by* is the block list (as named in the
    settings) or policy zone that replaces the answer. If the query fails or is refused, *failure*
    gives the reason and *cure* suggests a fix. *block_reason* describes *blocked_by* for people.
    *is_resolved* is true if the resolver looked the name up, so that a block list could apply."""

    lines: list[str]
    view: str | None = None
    view_reason: str | None = None
    blocked_by: str | None = None
    failure: str | None = None
    cure: str | None = None
    block_reason: str | None = None
    is_resolved: bool = False


class Flush(Struct, forbid_unknown_fields=True):
    """Selects the cache entries to remove: everything, one *name*, all names at and below *name*,
    or all records of a *type*."""

    what: Literal["all", "name", "subtree", "type"]
    name: str | None = None
    type: str | None = None


class Flushed(Struct):
    """The number of entries *removed* on this node. *only_here* is null if the flush applies to all
    nodes, and otherwise explains why it does not."""

    removed: int
    only_here: str | None = None


class CacheState(Struct):
    """Sizes and counters of the caches of all workers together, by name."""

    values: dict[str, int]


class Upstream(Struct):
    """A server that the resolver has queried. *paused* is true while it is temporarily skipped for
    not responding. *url* is null unless the server was configured as a URL; *address* may then be
    a host name."""

    address: str
    port: int
    asked: int
    answered: int
    rtt_ms: float | None
    timeouts: int
    paused: bool
    url: str | None = None


class Upstreams(Struct):
    """The servers that were queried most."""

    servers: list[Upstream]


class Anchor(Struct):
    """A negative trust anchor: DNSSEC validation is disabled at and below *name*. *until* is its
    expiry (Unix time), or null if it comes from the configuration."""

    name: str
    until: float | None


class Anchors(Struct):
    """All negative trust anchors (RFC 7646)."""

    anchors: list[Anchor]


class NewAnchor(Struct, forbid_unknown_fields=True):
    """The lifetime of the new negative trust anchor, in seconds."""

    valid_s: Annotated[int, Meta(ge=1, le=NTA_TTL_S_MAX)] = NTA_TTL_S


class PolicyZone(Struct):
    """A response policy zone, with its *serial* (null if never loaded), number of *rules*, and
    *hits* by action. In *entries*, the two rules for a name and for the names below it count once,
    like the line ``||name^`` of a list.

    *url* is the list that it was built from, if any; *is_allow_list* tells its kind.
    *left_out* counts skipped rules, and
    *example* shows one of them with the reason. The zone applies to clients of the listed *views*
    and, if *is_default*, to clients in no view. *devices* counts those whose own rules use it.
    *loaded* is when this node last loaded it (Unix
    time); *problem* explains why updates are failing, and *problem_summary* does so without the URL
    and the keys of settings.
    """

    name: str
    serial: int | None
    rules: int
    hits: dict[str, int]
    url: str | None = None
    left_out: int = 0
    example: str | None = None
    views: list[str] = []
    is_default: bool = True
    devices: int = 0
    loaded: float | None = None
    problem: str | None = None
    problem_summary: str | None = None
    is_allow_list: bool = False
    entries: int = 0


class Policy(Struct):
    """The response policy zones, in order of precedence."""

    zones: list[PolicyZone]


class WorkersError(ActionError):
    """The workers did not reply (`UNAVAILABLE`), or could not carry out the request."""


class RecursionOffError(WorkersError):
    """The request needs the resolver, but recursion is disabled on this node."""


@dataclass(frozen=True, slots=True)
class CacheReport(Result):
    """The sizes and counters of the cache of each worker."""

    replies: Replies

    def totals(self) -> dict[str, int]:
        """Return the sums over all workers."""
        names = self.replies[min(self.replies)]
        return {name: sum(int(reply[name]) for reply in self.replies.values()) for name in names}

    def document(self) -> CacheState:
        """Return the totals."""
        return CacheState({name.replace(" ", "_"): value for name, value in self.totals().items()})


@dataclass(frozen=True, slots=True)
class UpstreamReport(Result):
    """Statistics of the queried servers, merged over all workers and keyed by (address, port,
    URL)."""

    servers: Mapping[tuple[str, int, str | None], dict[str, Any]]

    def document(self) -> Upstreams:
        """Return the list of servers."""
        return Upstreams([
            Upstream(
                address, port, row["asked"], row["answered"], row["rtt_ms"], row["timeouts"],
                row["is_paused"], url,
            )
            for (address, port, url), row in self.servers.items()
        ])  # fmt: skip


@dataclass(frozen=True, slots=True)
class AnchorAdded(Result):
    """A new negative trust anchor. *why_alone* explains why it was not replicated; '' if it was."""

    anchor: Anchor
    why_alone: str

    def document(self) -> Anchor:
        """Return the anchor."""
        return self.anchor


@dataclass(frozen=True, slots=True)
class AnchorRemoved(Result):
    """The result of removing a negative trust anchor. *remaining* has each worker's list of the
    anchors that are left. *why_alone* explains why the removal was not replicated; '' if it was."""

    remaining: Replies
    why_alone: str

    def document(self) -> Anchors:
        """Return the remaining anchors."""
        return _merge_anchors(_checked(self.remaining))


@dataclass(frozen=True, slots=True)
class PolicyReport(Result):
    """The policy *zones* as the workers report them. *urls* maps zone names to list URLs, and
    *allow_lists* has only the allow lists. *directory* holds the download state."""

    zones: list[dict[str, Any]]
    urls: Mapping[str, str]
    directory: Path
    allow_lists: Mapping[str, str]

    def document(self) -> Policy:
        """Return the zones with the state of their downloads."""
        return Policy([
            PolicyZone(
                row["name"],
                row["serial"],
                sum(row["rules"].values()),
                row["hits"],
                self.urls.get(row["name"]),
                row.get("left_out", 0),
                row.get("example") or None,
                row.get("views", []),
                row.get("is_default", True),
                row.get("devices", 0),
                *read_state(self.directory, parse_name(row["name"])),
                row["name"] in self.allow_lists,
                row.get("entries", sum(row["rules"].values())),
            )
            for row in self.zones
        ])  # fmt: skip


def _right_after(validate: Callable[..., object]) -> Right:
    """Return a permission check that first calls *validate* on the request, and then requires the
    right `resolver`. Invalid arguments are thus reported before a missing right."""

    def right(call: Call) -> list[Need]:
        validate(call)
        return [RIGHT]

    return right


def _explain_request(call: Call[Question]) -> Explain:
    question = call.query
    name, rrtype = _name(question.name), _type(question.type)
    if (question.address, question.view, question.device).count(None) < 2:
        raise ActionError.of(
            Code.INVALID, "Give only one of from, view and device: the client decides the view."
        )
    address = None if question.address is None else _address(question.address)
    return Explain(name, rrtype, question.fresh, address, question.view, question.device)


def _flush_request(call: Call[object, Flush]) -> FlushCache:
    wanted = call.body
    given = [key for key in ("name", "type") if getattr(wanted, key) is not None]
    if given != {"all": [], "type": ["type"]}.get(wanted.what, ["name"]):
        what = "name and subtree need only a name, type needs only a type, all needs neither."
        raise ActionError.of(Code.INVALID, what)
    name = "" if wanted.name is None else _name(wanted.name)
    return FlushCache(wanted.what, name, None if wanted.type is None else _type(wanted.type))


def _anchor(call: Call) -> str:
    return name_text(call.name("name"))


@action(
    "GET /v1/resolver/explain",
    Explanation,
    right=_right_after(_explain_request),
    query=Question,
    is_survey=True,
)
async def explain(call: Call[Question]) -> Explanation:
    """Trace how this node answers a DNS query, step by step."""
    replies = await _ask(call, _explain_request(call), WHY_TIMEOUT_S, only=0)
    trace, shown = convert(replies[min(replies)], Trace), call.read_filter()
    if not shown.may_read_all:
        trace = filter_trace(trace, shown, call.api.store.shared_snapshot(), call.api.settings)
    found = Explanation(list(trace.texts()), trace.view, trace.view_reason, trace.blocked_by)
    if trace.failure:
        found.failure, found.cure = _explain_failure(*trace.failure)
    for line in trace.lines:
        if line.code == BLOCKED:
            found.block_reason = line.values["what"]
        elif line.code == COST:
            found.is_resolved = True
    return found


def _explain_failure(rcode: str, errors: list[tuple[int, str]]) -> tuple[str, str]:
    """Return (reason, suggested fix) for a query that failed with *rcode* and the Extended DNS
    Errors *errors*."""
    errors = [(code, truncate(text)) for code, text in errors]
    failure = failure_text(rcode, extended_error_text(*errors[0]) if errors else None)
    if any(code in _NOT_VALID for code, _ in errors):
        return failure, (
            "DNSSEC validation failed. Private names in a public domain need a route with "
            "validation=off. If a public domain has broken signatures, add it to "
            "recursion.negative_trust_anchors. If all names fail, use upstreams that pass "
            "signatures on, or turn off recursion.validation."
        )
    if rcode == "REFUSED":
        return failure, "Check that access.query, access.recursion and the views admit this client."
    if reason := dict(errors).get(NETWORK_ERROR):
        return failure_text(rcode, reason), (
            "That server can be reached, but reports an error. If only this domain fails, the "
            "domain is probably broken. If all names fail, repair that server or choose another."
        )
    return failure, "Check that this node can reach its upstreams, or the servers of the domain."


@action("GET /v1/resolver/cache", CacheState, right=RIGHT, is_survey=True)
async def show_cache(call: Call) -> CacheReport:
    """Return the sizes of the caches."""
    # The console waits for busy workers; the page asks again soon.
    timeout_s = 3.0 if call.actor.interface == "http" else CACHE_TIMEOUT_S
    return CacheReport(await _ask(call, ManageCache("show"), timeout_s))


@action(right=RIGHT)
async def dump_cache(call: Call) -> int:
    """Write the caches to the data directory; return the size of the files in octets."""
    if await _is_dry_run(call):
        return 0
    replies = await _ask(call, ManageCache("dump"), CACHE_TIMEOUT_S)
    return sum(int(reply["octets"]) for reply in replies.values())


@action(right=RIGHT)
async def load_cache(call: Call) -> None:
    """Read the caches from the data directory."""
    if not await _is_dry_run(call):
        await _ask(call, ManageCache("load"), CACHE_TIMEOUT_S)


@action("GET /v1/resolver/upstreams", Upstreams, right=RIGHT, is_survey=True)
async def show_upstreams(call: Call) -> UpstreamReport:
    """List the servers that were queried, with their latency and failures."""
    return UpstreamReport(_merge_servers(await _ask(call, ListUpstreams())))


@action("GET /v1/resolver/negative-trust-anchors", Anchors, right=RIGHT)
async def list_anchors(call: Call) -> Anchors:
    """List the negative trust anchors."""
    return _merge_anchors(await _ask(call, ManageAnchors("list")))


def _merge_anchors(replies: Replies) -> Anchors:
    held = {name: until for reply in replies.values() for name, until in reply["anchors"]}
    return Anchors([Anchor(name, until) for name, until in sorted(held.items())])


@action("GET /v1/resolver/policy", Policy, right=RIGHT, is_survey=True)
async def show_policy(call: Call) -> PolicyReport:
    """List the policy zones with their rule counts and hit counts."""
    replies = await _ask(call, ListPolicyZones())
    settings = call.api.settings
    lists = {list_name(url): url for url in all_block_lists(settings.recursion, settings.groups)}
    directory = policy_directory(Path(call.api.launch.node.data_dir))
    allowing = allow_lists(settings.recursion, settings.groups)
    return PolicyReport(list(_merge_policy_zones(replies)), lists | allowing, directory, allowing)


@action("POST /v1/resolver/policy/update", Changed, right=RIGHT)
async def update_lists(call: Call) -> Answer:
    """Make all nodes check now whether their block lists and allow lists have changed.

    The reply does not wait for the downloads. A node that is down checks when it is back.
    """
    request = PutSetting(UPDATE_LISTS, str(call.api.store.now_ms()))
    return await submit(call, Edits((request,)))


async def _ask(
    call: Call, request: ResolverRequest, timeout_s: float = 3.0, only: int | None = None
) -> Replies:
    """Send *request* to this node's workers, and return their replies. Raises ActionError if none
    replies, if recursion is off, or if a worker reports an error."""
    return _checked(await call.api.ask_workers(request, timeout_s, only))


async def _is_dry_run(call: Call) -> bool:
    """Return whether *call*, a change of the caches, is a dry run. Raises ActionError if it is, and
    the workers could not make the change."""
    if is_dry_run := options_of(call).is_dry_run:
        await _ask(call, ManageCache("show"), CACHE_TIMEOUT_S)
    return is_dry_run


class OrderActions:
    """Actions that flush caches and change negative trust anchors on all nodes."""

    def __init__(self, orders: ResolverOrders):
        self._orders = orders

    @action("POST /v1/resolver/flush", Flushed, right=_right_after(_flush_request), body=Flush)
    async def flush(self, call: Call[object, Flush]) -> Flushed:
        """Remove entries from the caches."""
        if options_of(call).is_dry_run:
            return Flushed(0)
        replies, why_alone = await self._order(call, _flush_request(call))
        return Flushed(sum(int(reply["removed"]) for reply in replies.values()), why_alone or None)

    @action(
        "PUT /v1/resolver/negative-trust-anchors/{name}",
        Anchor,
        right=_right_after(_anchor),
        body=NewAnchor,
    )
    async def put_anchor(self, call: Call[object, NewAnchor]) -> AnchorAdded:
        """Temporarily disable DNSSEC validation at and below a name."""
        name, until_s = _anchor(call), call.api.clock.time() + call.body.valid_s
        if options_of(call).is_dry_run:
            await _ask(call, ManageAnchors("list"))  # It fails if validation is off.
            return AnchorAdded(Anchor(name, until_s), "")
        _, why_alone = await self._order(call, ManageAnchors("add", name, until_s))
        return AnchorAdded(Anchor(name, until_s), why_alone)

    @action(
        "DELETE /v1/resolver/negative-trust-anchors/{name}", Anchors, right=_right_after(_anchor)
    )
    async def delete_anchor(self, call: Call) -> AnchorRemoved:
        """Remove a negative trust anchor, and return the remaining anchors."""
        name = _anchor(call)
        if options_of(call).is_dry_run:
            anchors, why_alone = (await list_anchors(call)).anchors, ""
            is_unknown = all(each.name != name for each in anchors)
        else:
            replies, why_alone = await self._order(call, ManageAnchors("remove", name))
            is_unknown = all(reply.get("is_unknown") for reply in replies.values())
        if is_unknown:
            raise ActionError.of(Code.NOT_FOUND, f"There is no negative trust anchor at {name}")
        return AnchorRemoved(await call.api.ask_workers(ManageAnchors("list")), why_alone)

    async def _order(self, call: Call, order: Order) -> tuple[Replies, str]:
        """Apply a cache flush or negative trust anchor change on all nodes. Return the local
        workers' replies, and the reason if replication failed."""
        replies, why_alone = await self._orders.give(call.actor, order)
        return _checked(replies), why_alone


def _checked(replies: Replies) -> Replies:
    if not replies:
        raise WorkersError.of(Code.UNAVAILABLE, "No worker has replied.")
    if all(reply.get("is_off") for reply in replies.values()):
        raise RecursionOffError.of(
            Code.CONFLICT, "This node resolves no names: access.recursion is empty."
        )
    if errors := sorted({reply["error"] for reply in replies.values() if "error" in reply}):
        raise WorkersError.of(Code.CONFLICT, f"{'; '.join(errors)}.")
    return replies


def _name(text: str) -> str:
    try:
        return name_text(parse_name(text))
    except ParseError as error:
        raise ActionError.of(Code.INVALID, f"{error}.") from None


def _address(text: str) -> str:
    try:
        return client_address(text)
    except ParseError as error:
        raise ActionError.of(Code.INVALID, f"{error}.") from None


def _type(text: str) -> int:
    try:
        return parse_type(text)
    except ParseError as error:
        raise ActionError.of(Code.INVALID, f"{error}.") from None


def client_address(text: str) -> str:
    """Normalize an IP address to the form used for client addresses; raises ParseError."""
    try:
        address = ip_address(text.partition("%")[0])
    except ValueError:
        raise ParseError(f"{text[:60]!r} is not an IP address, such as 192.0.2.7") from None
    return str(isinstance(address, IPv6Address) and address.ipv4_mapped or address)


def _merge_policy_zones(replies: Replies) -> Iterator[dict[str, Any]]:
    """Yield the policy zones, each with the hits of all workers, and in the oldest version that a
    worker still applies."""
    # Workers may list different zones, as for a moment when a pause begins.
    merged: dict[str, dict[str, Any]] = {}
    for number in sorted(replies):
        for row in replies[number]["zones"]:
            zone = merged.setdefault(row["name"], {**row, "hits": {}})
            hits, serial = zone["hits"], zone["serial"]
            if serial is not None and (row["serial"] is None or is_later(serial, row["serial"])):
                zone.update(row, hits=hits)
            for kind, count in row["hits"].items():
                hits[kind] = hits.get(kind, 0) + count
    yield from merged.values()


def _merge_servers(replies: Replies) -> dict[tuple[str, int, str | None], dict[str, Any]]:
    """Merge the workers' statistics of upstream servers, keyed by (address, port, URL)."""
    found: dict[tuple[str, int, str | None], dict[str, Any]] = {}
    for reply in replies.values():
        for row in reply["servers"]:
            _add_server(found.setdefault((row["address"], row["port"], row.get("url")), {}), row)
    return found


def _add_server(found: dict[str, Any], row: dict[str, Any]) -> None:
    """Merge one worker's statistics *row* for a server into the totals *found*."""
    for key in ("asked", "answered", "in_flight"):
        found[key] = found.get(key, 0) + row[key]
    found["timeouts"] = max(found.get("timeouts", 0), row["timeouts"])
    found["is_paused"] = found.get("is_paused", False) or row["is_paused"]
    rtts = [one for one in (found.get("rtt_ms"), row["rtt_ms"]) if one is not None]
    found["rtt_ms"] = min(rtts, default=None)
