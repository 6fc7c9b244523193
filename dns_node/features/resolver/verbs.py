"""The verbs of the resolver: WHY, FLUSH, CACHE, NTA, POLICY and UPSTREAMS."""

import re
import time
from collections.abc import Iterator, Mapping
from functools import partial
from typing import Any

from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.record_line import parse_ttl
from dns_node.features.resolver import actions
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.options import bad_line
from dns_node.service.actions.replies import REFUSED, UNKNOWN, VerbReply, refused
from dns_node.service.actions.verb import Invocation, Verb, verb
from dns_node.service.actions.words import read_type
from dns_node.wire.names import ParseError, name_text, parse_name, reverse_name
from dns_node.wire.rdata import type_text
from dns_node.wire.rrtypes import PTR, A

FLUSH_USAGE = "FLUSH all | name NAME | subtree NAME | type TYPE"
CACHE_USAGE = "CACHE [dump|load]"
NTA_USAGE = "NTA [add name [ttl] | remove name]"
WHY_USAGE = "WHY name [type] [fresh] [from=ADDRESS|view=NAME|device=NAME]"
_DEVICE = re.compile(r'(?<!\S)device=(?:"([^"]*)"|(\S*))', re.IGNORECASE)


def _explain(name: str, error: Exception, call: Call) -> VerbReply | None:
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


@verb(Verb(
    WHY_USAGE, "explain how a query is answered",
    "Shows the zone or cache used, the servers queried, validation, policy, and the use of\n"
    "limits. With fresh, a cached answer to the query itself is ignored.\n"
    "With from=, view= or device=, it is the answer for that client; else for one in no view.",
    rank=290, explain=partial(_explain, "WHY"), asks_workers=True, places="name type fresh",
))  # fmt: skip
def read_why(text: str, default_ttl_s: int) -> Invocation:
    """Parse the arguments of WHY: ``name [type] [fresh]``, and an option for the client."""
    devices = [f"device={quoted or bare}" for quoted, bare in _DEVICE.findall(text)]
    text = _DEVICE.sub("", text)
    options = [word for word in text.split() if word.lower().startswith(("from=", "view="))]
    words = [word for word in text.split() if word not in options]
    is_fresh = len(words) > 1 and words[-1].lower() == "fresh"
    words = words[: -1 if is_fresh else None]
    if not 1 <= len(words) <= 2:
        raise bad_line(f"usage: {WHY_USAGE}.")
    rrtype = read_type(words[1]) if len(words) == 2 else PTR if reverse_name(words[0]) else A
    question = actions.Question(
        _name(words[0]), type_text(rrtype), is_fresh, *_read_client([*options, *devices])
    )
    return Invocation(actions.explain, query=question, render=lambda found, _: found.lines)


def _read_client(options: list[str]) -> tuple[str | None, str | None, str | None]:
    """Return the address, view and device of the client that the *options* of WHY name."""
    if len(options) > 1:
        raise bad_line("give only one of from=, view= and device=: the client decides the view.")
    if not options:
        return None, None, None
    key, _, value = options[0].lower().partition("=")
    if key == "device":
        return None, None, value
    try:
        return (actions.client_address(value), None, None) if key == "from" else (None, value, None)
    except ParseError as error:
        raise bad_line(f"{error}.") from None


@verb(Verb(
    FLUSH_USAGE, "remove entries from the caches of all resolvers",
    "At one name, at and below a name, of one type, or everything; on all nodes, at once or\n"
    "when they are back. Zones are not touched.",
    rank=300, explain=partial(_explain, "FLUSH"), asks_workers=True,
    places="all|name|subtree|type name",
))  # fmt: skip
def read_flush(text: str, default_ttl_s: int) -> Invocation:
    """Parse the arguments of FLUSH."""
    first, *rest = text.split() or [""]
    what = first.lower()
    if what == "all" and not rest:
        wanted = actions.Flush("all")
    elif what == "type" and len(rest) == 1:
        wanted = actions.Flush("type", type=type_text(read_type(rest[0])))
    elif what in ("name", "subtree") and len(rest) == 1:
        wanted = actions.Flush("name" if what == "name" else "subtree", _name(rest[0]))
    else:
        raise bad_line(f"usage: {FLUSH_USAGE}.")
    return Invocation(actions.OrderActions.flush, body=wanted, render=_render_flush)


def _render_flush(flushed: actions.Flushed, call: Call) -> Iterator[str]:
    subject = " ".join(filter(None, (call.body.what, call.body.name, call.body.type)))
    return _done(f"flushed {subject}: {flushed.removed} entries removed here", flushed.only_here)


@verb(Verb(
    CACHE_USAGE, "show, save or load the caches of the workers",
    "dump writes them to the data directory, as a node does when it stops; load reads them.",
    rank=310, explain=partial(_explain, "CACHE"), may_lag=True, asks_workers=True,
    places="dump|load",
))  # fmt: skip
def read_cache(text: str, default_ttl_s: int) -> Invocation:
    """Parse the arguments of CACHE: ``dump``, ``load`` or nothing."""
    match text.lower().split():
        case []:
            return Invocation(actions.show_cache, render=_render_cache)
        case ["dump"]:
            return Invocation(
                actions.dump_cache,
                render=lambda octets, _: [f"OK {octets} octets written"],
                is_text_only=True,
            )
        case ["load"]:
            line = "OK the workers are loading their cache files"
            return Invocation(actions.load_cache, render=lambda *_: [line], is_text_only=True)
    raise bad_line(f"usage: {CACHE_USAGE}.")


def _render_cache(report: actions.CacheReport, call: Call) -> Iterator[str]:
    for number, reply in sorted(report.replies.items()):
        yield f"worker {number}: {_pairs(reply)}"
    yield f"all: {_pairs(report.totals())}"


@verb(Verb(
    NTA_USAGE, "list, add or remove negative trust anchors (RFC 7646)",
    "Disables DNSSEC validation at and below a name, for a day unless a time is given (7d at\n"
    "most). For a permanent anchor, set recursion.negative_trust_anchors.",
    rank=320, explain=partial(_explain, "NTA"), asks_workers=True, places="add|remove name",
))  # fmt: skip
def read_nta(text: str, default_ttl_s: int) -> Invocation:
    """Parse the arguments of NTA: ``add name [ttl]``, ``remove name`` or nothing."""
    first, *rest = text.split() or ["list"]
    match first.lower(), rest:
        case "list", []:
            return Invocation(actions.list_anchors, render=_render_anchors)
        case "remove", [name]:
            return Invocation(
                actions.OrderActions.delete_anchor, {"name": _name(name)}, render=_render_removed
            )
        case "add", [name, *ttl] if len(ttl) <= 1:
            body = actions.NewAnchor(*map(_read_validity_s, ttl))
            path = {"name": _name(name)}
            return Invocation(
                actions.OrderActions.put_anchor, path, body=body, render=_render_added
            )
    raise bad_line(f"usage: {NTA_USAGE}.")


def _read_validity_s(text: str) -> int:
    try:
        valid_s = parse_ttl(text)
    except ParseError as error:
        raise bad_line(f"{error}.") from None
    if not 1 <= valid_s <= actions.NTA_TTL_S_MAX:
        raise bad_line("a negative trust anchor can last at most a week (7d).")
    return valid_s


def _render_anchors(found: actions.Anchors, call: Call) -> Iterator[str]:
    now_s = time.time()
    for each in found.anchors:
        left = "by the configuration" if each.until is None else f"{each.until - now_s:.0f} s more"
        yield f"{each.name} {left}"
    if not found.anchors:
        yield "there is no negative trust anchor"


def _render_added(added: actions.AnchorAdded, call: Call) -> Iterator[str]:
    what = f"nothing at or below {added.anchor.name} is validated for {call.body.valid_s} s"
    return _done(what, added.why_alone)


def _render_removed(removed: actions.AnchorRemoved, call: Call) -> Iterator[str]:
    return _done(f"{call.path['name']} is validated again", removed.why_alone)


@verb(Verb(
    "POLICY [update]", "list the policy zones, and how often their rules were applied",
    "With update, all nodes check now whether their block lists and allow lists have changed.",
    rank=330, explain=partial(_explain, "POLICY"), asks_workers=True, places="update",
))  # fmt: skip
def read_policy(text: str, default_ttl_s: int) -> Invocation:
    """Parse the argument of POLICY: ``update`` or nothing."""
    if text.strip().lower() == "update":
        return Invocation(actions.update_lists)
    if text.strip():
        raise bad_line("usage: POLICY [update].")
    return Invocation(actions.show_policy, render=_render_policy)


def _render_policy(report: actions.PolicyReport, call: Call) -> list[str]:
    return [
        f"{row['name']}  {_rules(row)}; {_followed(row['hits'], row['is_applied'])}{_users(row)}"
        + (f"; allow list {url}" if (url := report.allow_lists.get(row["name"])) else "")
        + (f"; can't be updated: {zone.problem}" if zone.problem else "")
        for row, zone in zip(report.zones, report.document().zones, strict=True)
    ] or ["there are no policy zones"]


@verb(Verb(
    "UPSTREAMS", "list the servers that the resolver asked, and their state",
    rank=340, explain=partial(_explain, "UPSTREAMS"), may_lag=True, asks_workers=True,
))  # fmt: skip
def read_upstreams(text: str, default_ttl_s: int) -> Invocation:
    """Parse UPSTREAMS, which has no arguments."""
    if text.strip():
        raise bad_line("UPSTREAMS takes no arguments.")
    return Invocation(actions.show_upstreams, render=_render_upstreams)


def _render_upstreams(report: actions.UpstreamReport, call: Call) -> list[str]:
    return [
        f"{_location(*where)}  asked {row['asked']}, answered {row['answered']}, "
        f"rtt {'none' if row['rtt_ms'] is None else row['rtt_ms']} ms, in flight "
        f"{row['in_flight']}, timeouts {row['timeouts']}{', left alone' * row['is_paused']}"
        for where, row in report.servers.items()
    ] or ["no server was asked yet"]


def _done(what: str, why_alone: str | None) -> Iterator[str]:
    yield f"OK {what}"
    if why_alone:
        yield f"Only on this node: {why_alone}"


def _rules(row: Mapping[str, Any]) -> str:
    if row["serial"] is None:
        return "was never loaded"
    counts = {trigger: number for trigger, number in row["rules"].items() if number}
    kinds = f" ({', '.join(f'{trigger} {number}' for trigger, number in counts.items())})"
    rules = f"serial {row['serial']}, {sum(counts.values())} rules{kinds * bool(counts)}"
    if not row["left_out"]:
        return rules
    # Workers of the previous release send no example.
    example = row.get("example") or "the log says why"
    return f"{rules}, {row['left_out']} left out ({example})"


def _users(row: Mapping[str, Any]) -> str:
    """Return the views to which a policy zone applies, as text; '' on a node without views."""
    if "views" not in row:
        return ""
    users = ["clients in no view"] * row["is_default"] + [f"view {name}" for name in row["views"]]
    return f"; for {', '.join(users)}" if users else "; not in use now"


def _followed(hits: Mapping[str, int], is_applied: bool) -> str:
    what = "followed" if is_applied else "only watched, matched"
    return f"{what}: {_pairs(dict(sorted(hits.items()))) or 'never'}"


def _pairs(row: Mapping[str, Any]) -> str:
    return ", ".join(f"{key} {value}" for key, value in row.items())


def _location(address: str, port: int, url: str | None) -> str:
    return url or (f"[{address}]:{port}" if ":" in address else f"{address}:{port}")


def _name(text: str) -> str:
    try:
        return name_text(parse_name(reverse_name(text) or text))
    except ParseError as error:
        raise bad_line(f"{error}.") from None
