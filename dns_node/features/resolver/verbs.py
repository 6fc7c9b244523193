"""The verbs of the resolver: WHY, FLUSH, CACHE, NTA and UPSTREAMS."""

from collections.abc import Iterator, Mapping
from functools import partial
from typing import Annotated, Any, Final

from dns_node.diagnostics.errors import InputError
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.resolver import actions
from dns_node.features.resolver.order_rows import orders_in
from dns_node.features.statistics.queries_verb import Device
from dns_node.service.actions.arguments import (
    TYPE_NAMES,
    RecordType,
    View,
    owner_names,
    read_name,
    read_seconds,
    read_type,
)
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.grammar import Completing, Kind, form
from dns_node.service.actions.options import DRY_RUN, bad_line
from dns_node.service.actions.replies import REFUSED, UNKNOWN, VerbReply, refused
from dns_node.service.actions.results import options_of
from dns_node.service.actions.verb import Invocation, Topic, Verb
from dns_node.wire.names import ParseError, name_text, reverse_name
from dns_node.wire.rdata import type_text
from dns_node.wire.rrtypes import PTR, A


def _read_name(text: str) -> str:
    """Return the name in *text*; an address stands for its reverse name."""
    if "://" in text:
        raise bad_line("a URL is not a name.", "Write only its host, such as www.example.com.")
    return name_text(read_name(reverse_name(text) or text))


def _read_question(text: str) -> tuple[str, int]:
    return _read_name(text), PTR if reverse_name(text) else A


def _read_query_type(text: str) -> int:
    try:
        return read_type(text)
    except InputError:
        raise bad_line(f'"{text[:40]}" is not a record type like A or MX.') from None


def _read_client(text: str) -> str:
    try:
        return actions.client_address(text)
    except ParseError as error:
        raise bad_line(f"{error}.", "For a name, write device=NAME or view=NAME.") from None


def _read_validity_s(text: str) -> int:
    valid_s = read_seconds(text)
    if not 1 <= valid_s <= actions.NTA_TTL_S_MAX:
        raise bad_line("a negative trust anchor lasts from a second to a week (7d).")
    return valid_s


def _anchor_names(context: Completing) -> list[str]:
    orders = orders_in(context.snapshot.settings()).values()
    return [each.name.removesuffix(".") for each in orders if each.what == "add"]


Name = Annotated[str, Kind("NAME", _read_name, owner_names)]
NameAndDefaultType = Annotated[tuple[str, int], Kind("NAME", _read_question, owner_names)]
QueryType = Annotated[int, Kind("TYPE", _read_query_type, lambda _: TYPE_NAMES)]
AnchorName = Annotated[str, Kind("NAME", _read_name, _anchor_names)]
Client = Annotated[str, Kind("ADDRESS", _read_client)]
Validity = Annotated[int, Kind("TIME", _read_validity_s, lambda _: ("1h", "1d", "7d"))]


def explain_workers(name: str, error: Exception, call: Call) -> VerbReply | None:
    """Return the console reply for the *error* raised by the verb *name*: the workers failed, or
    the negative trust anchor does not exist. Return None for any other error."""
    if not isinstance(error, ActionError):
        return None
    if error.code is Code.NOT_FOUND:
        subject = f"NTA {call.path['name']}"
        return refused(subject, "there is no negative trust anchor at this name.")
    if not isinstance(error, actions.WorkersError):
        return None
    if error.code is Code.UNAVAILABLE:
        return VerbReply((f"UNKNOWN {name}: no worker has replied; try again.",), UNKNOWN)
    why = error.problems[0].detail
    if isinstance(error, actions.RecursionOffError):
        why = "recursion is off: access.recursion is empty."
    return VerbReply((f"REFUSED {name}: {why}",), REFUSED)


WHY: Final = Verb(
    "WHY",
    "explain how a query is answered",
    "Shows the zone or cache used, the servers queried, validation, blocking, and the use of "
    "limits. With fresh, a cached answer to the query itself is ignored.\n\n"
    "The answer is that for a client in no view, unless you name a client, a view or a device.",
    rank=290,
    topic=Topic.RESOLVER,
    asks_workers=True,
)


@form(
    WHY,
    "NAME [TYPE] [fresh]",
    "look up a name or an address, and show each step",
    example=("WHY www.example.com", "WHY example.com MX client=192.0.2.7"),
    aliases={"from": "client"},
)
def explain_query(
    name: NameAndDefaultType,
    type_: QueryType | None = None,
    fresh: bool = False,
    *,
    client: Client | None = None,
    view: View | None = None,
    device: Device | None = None,
) -> Invocation:
    if (client, view, device).count(None) < 2:
        raise bad_line("give only one of client=, view= and device=: the client decides the view.")
    qname, default_type = name
    qtype = type_text(default_type if type_ is None else type_)
    question = actions.Question(qname, qtype, fresh, client, view, device and device.lower())
    return Invocation(
        actions.explain,
        query=question,
        render=lambda found, _: found.lines,
        explain=partial(explain_workers, "WHY"),
    )


FLUSH: Final = Verb(
    "FLUSH",
    "remove entries from the caches of all nodes",
    "A node that is down follows when it is back. Zones are not touched.",
    rank=300,
    topic=Topic.RESOLVER,
    asks_workers=True,
)


@form(FLUSH, "all", "empty the caches", example="FLUSH all", writes=(DRY_RUN,))
def flush_all() -> Invocation:
    return _flush(actions.Flush("all"))


@form(FLUSH, "name NAME", "forget one name", example="FLUSH name example.com", writes=(DRY_RUN,))
def flush_name(name: Name) -> Invocation:
    return _flush(actions.Flush("name", name))


@form(
    FLUSH,
    "subtree NAME",
    "forget a name and all names below it",
    example="FLUSH subtree example.com",
    writes=(DRY_RUN,),
)
def flush_subtree(name: Name) -> Invocation:
    return _flush(actions.Flush("subtree", name))


@form(FLUSH, "type TYPE", "forget records of a type", example="FLUSH type MX", writes=(DRY_RUN,))
def flush_type(type_: RecordType) -> Invocation:
    return _flush(actions.Flush("type", type=type_text(type_)))


def _flush(wanted: actions.Flush) -> Invocation:
    subject = " ".join(filter(None, (wanted.what, wanted.name, wanted.type)))

    def render(flushed: actions.Flushed, call: Call) -> Iterator[str]:
        done = f"flushed {subject}: {flushed.removed} entries removed here"
        return _outcome(call, f"flush {subject}", done, flushed.only_here)

    explain = partial(explain_workers, "FLUSH")
    return Invocation(actions.OrderActions.flush, body=wanted, render=render, explain=explain)


CACHE: Final = Verb(
    "CACHE",
    "show, save or load the caches of this node",
    "A node also saves its caches when it stops. FLUSH removes entries.",
    rank=310,
    topic=Topic.RESOLVER,
    may_lag=True,
    asks_workers=True,
)
_explain_cache: Final = partial(explain_workers, "CACHE")


@form(CACHE, "", "show the sizes and counters of the caches", example="CACHE")
def show_cache() -> Invocation:
    return Invocation(actions.show_cache, render=_render_cache, explain=_explain_cache)


@form(CACHE, "dump", "save them in the data directory", example="CACHE dump", writes=(DRY_RUN,))
def dump_cache() -> Invocation:
    def render(octets: int, call: Call) -> Iterator[str]:
        return _outcome(call, "write the cache files", f"{octets} octets written")

    return Invocation(actions.dump_cache, render=render, explain=_explain_cache, is_text_only=True)


@form(CACHE, "load", "read the saved caches", example="CACHE load", writes=(DRY_RUN,))
def load_cache() -> Invocation:
    def render(_: None, call: Call) -> Iterator[str]:
        return _outcome(call, "load the cache files", "the workers are loading their cache files")

    return Invocation(actions.load_cache, render=render, explain=_explain_cache, is_text_only=True)


def _render_cache(report: actions.CacheReport, call: Call) -> Iterator[str]:
    for number, reply in sorted(report.replies.items()):
        yield f"worker {number}: {_pairs(reply)}"
    yield f"all: {_pairs(report.totals())}"


NTA: Final = Verb(
    "NTA",
    "suspend DNSSEC validation for a broken domain",
    "A negative trust anchor (RFC 7646) disables validation at and below a name, for a day unless "
    "a time is given (7d at most). Adding it again renews it. For a permanent anchor, set "
    "recursion.negative_trust_anchors.",
    rank=320,
    topic=Topic.RESOLVER,
    asks_workers=True,
)
_explain_nta: Final = partial(explain_workers, "NTA")


@form(NTA, "list", "list the negative trust anchors", example="NTA list", also=("",))
def list_anchors() -> Invocation:
    return Invocation(actions.list_anchors, render=_render_anchors, explain=_explain_nta)


@form(NTA, "show NAME", "show how long an anchor lasts", example="NTA show example.com")
def show_anchor(name: AnchorName) -> Invocation:
    def render(found: actions.Anchors, call: Call) -> Iterator[str] | VerbReply:
        if anchors := [each for each in found.anchors if each.name == name]:
            return _render_anchors(actions.Anchors(anchors), call)
        return VerbReply((f"there is no negative trust anchor at {name}",), REFUSED)

    return Invocation(actions.list_anchors, render=render, explain=_explain_nta, is_text_only=True)


@form(
    NTA,
    "add NAME [for TIME]",
    "stop validating a domain",
    example="NTA add example.com for 2h",
    also=("add NAME TIME",),
    writes=(DRY_RUN,),
)
def add_anchor(name: Name, time_: Validity = actions.NTA_TTL_S) -> Invocation:
    def render(added: actions.AnchorAdded, call: Call) -> Iterator[str]:
        done = f"nothing at or below {name} is validated for {time_} s"
        return _outcome(call, f"stop validating {name} for {time_} s", done, added.why_alone)

    put, body = actions.OrderActions.put_anchor, actions.NewAnchor(time_)
    return Invocation(put, {"name": name}, body=body, render=render, explain=_explain_nta)


@form(
    NTA,
    "remove NAME",
    "validate a domain again",
    example="NTA remove example.com",
    writes=(DRY_RUN,),
)
def remove_anchor(name: AnchorName) -> Invocation:
    def render(removed: actions.AnchorRemoved, call: Call) -> Iterator[str]:
        done = f"{name} is validated again"
        return _outcome(call, f"validate {name} again", done, removed.why_alone)

    delete = actions.OrderActions.delete_anchor
    return Invocation(delete, {"name": name}, render=render, explain=_explain_nta)


def _render_anchors(found: actions.Anchors, call: Call) -> Iterator[str]:
    now_s = call.api.clock.time()
    for each in found.anchors:
        left = "by the configuration" if each.until is None else f"{each.until - now_s:.0f} s more"
        yield f"{each.name} {left}"
    if not found.anchors:
        yield "there is no negative trust anchor"


UPSTREAMS: Final = Verb(
    "UPSTREAMS",
    "list the servers that the resolver asked, and their state",
    "To choose the servers, change the setting recursion.upstreams.",
    rank=340,
    topic=Topic.RESOLVER,
    may_lag=True,
    asks_workers=True,
)


@form(UPSTREAMS, "", "list the servers that were asked most", example="UPSTREAMS", also=("list",))
def list_upstreams() -> Invocation:
    explain = partial(explain_workers, "UPSTREAMS")
    return Invocation(actions.show_upstreams, render=_render_upstreams, explain=explain)


def _render_upstreams(report: actions.UpstreamReport, call: Call) -> list[str]:
    return [
        f"{_location(*where)}  asked {row['asked']}, answered {row['answered']}, "
        f"rtt {_rtt(row['rtt_ms'])}, in flight "
        f"{row['in_flight']}, timeouts {row['timeouts']}{', left alone' * row['is_paused']}"
        for where, row in report.servers.items()
    ] or ["no server was asked yet"]


def _rtt(rtt_ms: float | None) -> str:
    return "not measured" if rtt_ms is None else f"{rtt_ms} ms"


def _outcome(call: Call, plan: str, done: str, why_alone: str | None = None) -> Iterator[str]:
    """Yield the reply to a change: its *plan* after a dry run, or else what was *done*."""
    is_dry_run = options_of(call).is_dry_run
    yield f"OK would {plan} (dry run: nothing was changed)" if is_dry_run else f"OK {done}"
    if why_alone:
        yield f"Only on this node: {why_alone}"


def _pairs(row: Mapping[str, Any]) -> str:
    return ", ".join(f"{key} {value}" for key, value in row.items())


def _location(address: str, port: int, url: str | None) -> str:
    return url or (f"[{address}]:{port}" if ":" in address else f"{address}:{port}")
