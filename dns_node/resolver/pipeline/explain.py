"""The WHY command: explains step by step how a question is answered."""

from collections.abc import Callable, Iterator, Mapping
from typing import Any, Final

import dns.message
import dns.rcode
import dns.rdatatype
from msgspec import to_builtins
from msgspec.structs import replace

from dns_node.config.block_lists import is_zone
from dns_node.config.local_names import entries_for
from dns_node.config.route_names import is_set_key, route_text
from dns_node.config.schedules import compose_instant
from dns_node.config.views_section import all_block_lists
from dns_node.config.worker_settings import WorkerSettings
from dns_node.control.worker_requests import Explain
from dns_node.diagnostics.messages import Kind, Message
from dns_node.dns.answer.decisions import Recurse, Reply
from dns_node.dns.answer.respond import respond
from dns_node.dns.answer.sections import ANSWER
from dns_node.dns.answer.settings import AnswerSettings
from dns_node.dns.zone.snapshot import ZoneSnapshot
from dns_node.resolver.feeds.generated_zones import SAFE_SEARCH, describe_zone
from dns_node.resolver.feeds.layers import Layer, Layers, pause_keeps_own_rules
from dns_node.resolver.feeds.policy_settings import allow_lists, list_name
from dns_node.resolver.iterator.resolution import Resolution
from dns_node.resolver.pipeline.explain_views import (
    SimulatedClient,
    client_lines,
    record_lines,
    refusal_lines,
    simulate_client_at,
    simulate_client_in,
    simulate_device,
    zone_lines,
)
from dns_node.resolver.pipeline.pipeline import Pipeline
from dns_node.resolver.pipeline.shared_questions import SharedQuestion
from dns_node.resolver.policy.decision import (
    Answered,
    Decision,
    Dropped,
    PolicyRequest,
    Resolve,
    is_bogus,
)
from dns_node.resolver.question import Outcome, OwnedRRset, Question, Security
from dns_node.resolver.responsibility import Source
from dns_node.resolver.trace import BLOCKED, COST, DIAGNOSIS, joined, trace_line
from dns_node.resolver.upstreams.server_sets import SetReport
from dns_node.resolver.upstreams.stated_reasons import describe_reason
from dns_node.system.world import Clock, World
from dns_node.wire.codes import RD, REFUSED
from dns_node.wire.edns_codes import RRSIGS_MISSING, SIGNATURE_EXPIRED, SIGNATURE_NOT_YET_VALID
from dns_node.wire.names import ROOT, name_text, parse_name
from dns_node.wire.rdata import rdata_text, type_text
from dns_node.wire.rrtypes import CNAME, SOA
lazy from dns_node.resolver.pipeline.worker_resolver import Resolving

LINES_MAX: Final = 300
FIELDS_MAX: Final = 100
"""Maximum number of fields of a record; a line has no room for more."""

_Failure = tuple[str, list[tuple[int, str]]]
"""The rcode, and the code and the text of each extended error."""


def explain(
    resolving: Resolving, request: Explain, answer: Callable[[dict[str, Any]], None]
) -> None:
    """Resolve the question of *request* and explain the steps.

    *answer* is called once with a dict. It has either an ``error`` message or these keys:

    - ``lines``: the explanation, as messages.
    - ``rrsets``: the name and type of each RRset that the answer uses or found missing.
    - ``is_local``: present if a local name matches the question, or a route answers for a name.
    - ``blocked_by``: the block list or policy zone that matched, or None.
    - ``failure``: the rcode and the extended errors if the question failed, or None.
    - ``view``, ``view_reason``: the client's view and why it was chosen, if views are configured.
    """
    qname, qtype = parse_name(request.name), request.type
    settings, reader = resolving.answering.settings, resolving.answering.reader
    view_name = request.view
    if view_name is not None and settings.views.section(view_name) is None:
        answer({"error": f"there is no view {view_name[:63]!r}"})
        return
    if reader is None:
        answer({"error": "this node has no store yet"})
        return
    if request.address is not None:
        asking = simulate_client_at(settings, request.address)
    elif request.device is not None:
        if (device := simulate_device(settings, request.device)) is None:
            answer({"error": f"there is no device {request.device[:64]!r}; DEVICE lists them"})
            return
        asking = device
    else:
        asking = simulate_client_in(settings, view_name or "")
    client, clock = asking.client, resolving.world.clock
    about: dict[str, Any] = (
        {"view": client.view_name or None, "view_reason": asking.reason} if settings.views else {}
    )
    resolving.check_zone_changes()
    reader.renew()
    try:
        ours = _respond(resolving.world, reader, asking, qname, qtype)
        lines = list(_zone_lines(reader, asking, Question(qname, qtype), ours))
    finally:
        reader.reset()

    used = {(qname, qtype), *_own_rrsets(ours, qtype)}

    def on_done(blocked_by: str | None, failure: _Failure | None) -> None:
        shown = to_builtins(lines[:LINES_MAX])
        trace = {"lines": shown, "rrsets": [(name_text(name), rrtype) for name, rrtype in used]}
        answer({**trace, "blocked_by": blocked_by, "failure": failure, **about})

    if not isinstance(ours, Recurse):
        on_done(None, _failure(ours.octets[3] & 15, []))
        return
    assert resolving.pipelines is not None, "the client may have names resolved"
    pipeline, question = resolving.pipelines.by_view[client.view_name], Question(ours.name, qtype)
    pipeline = resolving.pipelines.devices.for_sender(asking.sender, pipeline)
    if local_lines := list(_local_lines(pipeline, question, settings.config, client.view_name)):
        lines += local_lines
        about["is_local"] = True
    lines += _time_lines(settings, asking, clock.time())
    checked = PolicyRequest(
        question, client, own_zones=pipeline.zones.look_up, is_alias=ours.name != qname
    )
    if pipeline.policy.may_filter_aaaa(checked):
        domains = ", ".join(sorted(map(name_text, pipeline.policy.settings.without_aaaa))[:10])
        lines.append(trace_line("AAAA records are removed at and below {domains}", domains))

    def finish(blocked_by: str | None, failure: _Failure | None) -> None:
        if any(_is_routed(pipeline, Question(*each)) for each in used):
            about["is_local"] = True
        on_done(blocked_by, failure)

    _Explanation(clock, pipeline, checked, asking, lines, used, request.is_fresh, finish).begin()


def _is_routed(pipeline: Pipeline, question: Question) -> bool:
    """Return whether the servers of a route answer *question*."""
    resolver = pipeline.resolver
    if resolver.responsible(question, pipeline.zones.look_up(question)).source is Source.OWN_ZONE:
        return False
    key = resolver.route_key(question)
    return any(each.suffix == key and each.servers for each in resolver.settings.routes)


def _local_lines(
    pipeline: Pipeline, question: Question, config: WorkerSettings, view_name: str
) -> Iterator[Message]:
    """Yield a line for each entry of the local names that matches the name in *question*."""
    entries = entries_for(config.local_names, config.views, view_name)
    for owner, _ in pipeline.policy.local_names.matches(question.qname):
        name = name_text(owner)
        own = [each for each in entries if each.name == name]
        for each in own:
            clients = f"the view {each.view}" if each.view else "all clients"
            entry = f"{name} {each.type} {each.value or ''}".rstrip()
            yield trace_line("local name for {clients}: {entry}", clients, entry)
        if not own:
            yield trace_line("{name} is the reverse name of a local name", name)


def _own_rrsets(ours: Reply | Recurse, qtype: int) -> Iterator[tuple[bytes, int]]:
    """Yield the name and type of the RRsets in our own answer, and at the targets of aliases."""
    if isinstance(ours, Recurse):
        yield from ((entry.owner, entry.rrset.rrtype) for entry in ours.local.entries[ANSWER])
        yield ours.name, qtype
        return
    for rrset in dns.message.from_wire(ours.octets).answer:
        yield parse_name(str(rrset.name)), int(rrset.rdtype)
        if rrset.rdtype == CNAME and qtype != CNAME:
            yield parse_name(str(rrset[0].target)), qtype


def _failure(rcode: int, errors: list[tuple[int, str]]) -> _Failure | None:
    if rcode not in (dns.rcode.SERVFAIL, REFUSED):
        return None
    return dns.rcode.to_text(dns.rcode.Rcode.make(rcode)), errors


def _respond(
    world: World, snapshot: ZoneSnapshot, asking: SimulatedClient, qname: bytes, qtype: int
) -> Reply | Recurse:
    """Return the reply from our own zones, or `Recurse` if the question needs recursion."""
    question = qname + qtype.to_bytes(2, "big") + b"\0\1"
    octets = world.rng.randbytes(2) + RD.to_bytes(2, "big") + b"\0\1\0\0\0\0\0\0" + question
    client = replace(asking.client, may_transfer=False)
    found = respond(octets, snapshot, client, world.clock.time(), asking.settings)
    assert isinstance(found, Reply | Recurse), "a plain query gets nothing else"
    return found


def _zone_lines(
    snapshot: ZoneSnapshot, asking: SimulatedClient, question: Question, ours: Reply | Recurse
) -> Iterator[Message]:
    """Yield lines about the client, the question, and what our own zones contribute to the
    answer."""
    qname, qtype = question.qname, question.qtype
    yield trace_line("question {name:public} {type:word}", question)
    yield from client_lines(asking)
    yield from zone_lines(snapshot, asking, qname)
    answer = ours.local.entries[ANSWER] if isinstance(ours, Recurse) else []
    names = [entry.rrset.rdatas[0] for entry in answer if entry.rrset.rrtype == CNAME]
    if isinstance(ours, Reply) and qtype != CNAME:
        rrsets = dns.message.from_wire(ours.octets).answer
        names = [parse_name(str(rrset[0].target)) for rrset in rrsets if rrset.rdtype == CNAME]
    for name in dict.fromkeys([qname, *names]):
        yield from record_lines(snapshot, asking, name, qtype)
    if isinstance(ours, Reply):
        if ours.octets[3] & 15 == REFUSED:
            yield from refusal_lines(asking)
        yield from _own_lines(ours)
    elif ours.name != qname:
        yield trace_line("an alias in our own zones points to {name:found}", ours.name)


def _own_lines(ours: Reply) -> Iterator[Message]:
    """Yield lines with the authoritative answer, or with the reason why it is empty."""
    reply = dns.message.from_wire(ours.octets)
    rcode = reply.rcode()
    why = ""
    if rcode == dns.rcode.NXDOMAIN:
        why = ", there is no such name"
    elif rcode == dns.rcode.NOERROR and not reply.answer:
        why = ", the name has no records of this type"
    yield trace_line("answer: {rcode:word}{why:public}", dns.rcode.to_text(rcode), why)
    for rrset in reply.answer:
        rrtype = dns.rdatatype.to_text(rrset.rdtype)
        for rdata in rrset:
            yield _record_line(str(rrset.name), f"{rrset.ttl} IN", rrtype, rdata.to_text())


class _Explanation:
    """Runs a question through policy and resolution for WHY, and records each step."""

    def __init__(
        self,
        clock: Clock,
        pipeline: Pipeline,
        request: PolicyRequest,
        asking: SimulatedClient,
        lines: list[Message],
        used: set[tuple[bytes, int]],
        is_fresh: bool,
        on_done: Callable[[str | None, _Failure | None], None],
    ):
        self._clock, self._pipeline = clock, pipeline
        self._question = request.question
        self._asking = asking
        self._responsible = pipeline.policy.responsible(request)
        self._policy_check = pipeline.policy.check(request)
        self._lines, self._used = lines, used
        self._is_fresh = is_fresh
        self._on_done = on_done

    def begin(self) -> None:
        """Start the policy check and the resolution. When they end, the callback *on_done* gets the
        name of the matching block list and the failure; either may be None."""
        step = self._policy_check.begin()
        self._lines += self._responsible_lines()
        self.follow(step)

    def _responsible_lines(self) -> Iterator[Message]:
        """Yield the lines that say why a route or a special name applies."""
        source, domain = self._responsible.source, self._responsible.boundary
        own = self._responsible.own
        if source is Source.ROUTE and own is not None and not own.is_copy:
            yield trace_line("the route for {name:found} is more specific, and applies", domain)
        elif source is Source.SPECIAL_NAME and domain not in self._pipeline.policy.special.zones:
            yield trace_line(
                "the name has no dot, and recursion.policy.resolve_short_names is false"
            )
        elif source is Source.SPECIAL_NAME:
            yield trace_line(
                "{name:found} is a special name: the resolver answers it itself, before any block "
                "list",
                domain,
            )
            yield trace_line(
                "to have it resolved, add a route, or list it in "
                "recursion.policy.resolved_special_names"
            )

    def follow(self, step: Resolve | Decision) -> None:
        """Carry out the next policy step: resolve a question, or report the decision."""
        if not isinstance(step, Resolve):
            blocked_by = _find_list(step, self._asking.settings.config)
            if blocked_by == name_text(SAFE_SEARCH):
                blocked_by = None
                self._lines.append(
                    trace_line("safe search sends the client to a server that filters results")
                )
            elif blocked_by is not None:
                what = describe_zone(blocked_by) or blocked_by
                self._lines.append(trace_line("blocked by {what:public}", what, code=BLOCKED))
                if not self._asking.settings.config.recursion.policy.rewrite_signed:
                    self._lines.append(
                        trace_line(
                            "clients that set DO get the real answer if it is signed, because "
                            "recursion.policy.rewrite_signed is false"
                        )
                    )
            self._lines += _allow_list_lines(step, self._asking.settings.config)
            self._lines += _verdict_lines(step, self._asking.settings.config)
            if isinstance(step, Answered) and step.outcome.rcode == dns.rcode.SERVFAIL:
                self._lines += list(self._cause_lines()) or self._private_lines(step.outcome)
            failure = None
            if isinstance(step, Answered) and blocked_by is None:
                errors = [(int(each.code), each.text) for each in step.outcome.errors]
                failure = _failure(step.outcome.rcode, errors)
            self._on_done(blocked_by, failure)
            return
        if is_set_key(key := self._pipeline.resolver.route_key(step.question)):
            self._lines.append(trace_line("the route for {route} applies", route_text(key)))
        resolution: Resolution | None = None

        def take(outcome: Outcome, _shared: SharedQuestion) -> None:
            assert resolution is not None
            self._used.add((step.question.qname, step.question.qtype))
            for held in (*outcome.answer, *outcome.authority):
                self._used.add((held.owner, held.rrset.rrtype))
            for one in resolution.steps:
                elapsed = trace_line("{elapsed:public} ms  ", f"{one.at_s * 1000:8.1f}")
                self._lines.append(joined(elapsed, one.line))
            self._lines += _cost_lines(resolution)
            self.follow(self._policy_check.take(outcome))

        questions = self._pipeline.questions
        shared = questions.open(step.question, False, take)
        resolution = self._pipeline.resolution(
            shared, step.question, wants_steps=True, is_refresh=self._is_fresh,
            asker=self._pipeline.asker(self._asking.client, 0),
        )  # fmt: skip
        questions.begin(shared, resolution)

    def _cause_lines(self) -> Iterator[Message]:
        """Yield the cause and a remedy if the servers that the question depends on have stopped
        working."""
        resolver = self._pipeline.resolver
        used = resolver.server_set_for(self._question)
        for found in resolver.server_sets:
            if found.is_lost and used and found.route == used.route:
                lost = self._named(found.report(self._clock.time()))
                short = f"cause: {lost.explanation}"
                yield trace_line("cause: {report}", lost, code=DIAGNOSIS, fallback=short)
                yield trace_line("remedy: {remedy:public}", lost.remedy, code=DIAGNOSIS)

    def _private_lines(self, outcome: Outcome) -> Iterator[Message]:
        """Yield the remedy if a route's servers or a private upstream have sent an unsigned answer
        for a domain that is signed on the Internet."""
        codes = {error.code for error in outcome.errors}
        if not is_bogus(outcome) or codes & {SIGNATURE_EXPIRED, SIGNATURE_NOT_YET_VALID}:
            return
        resolver = self._pipeline.resolver
        used = resolver.server_set_for(self._question)
        upstreams = used.delegation.servers if used and not used.is_root else ()
        private = [each.server.endpoint for each in upstreams if each.is_private]
        if (key := resolver.route_key(self._question)) != ROOT:
            command = f"ROUTE set {route_text(key)} validation=off"
        elif private and RRSIGS_MISSING in codes:
            command = f"ROUTE add DOMAIN {private[0]} validation=off"
        else:
            return
        view = self._asking.settings.views.section(self._asking.client.view_name)
        if view is not None and view.routes is not None:
            command += f" view={view.name}"
        text = "remedy: if these are private names, turn off their validation: {command}"
        short = "remedy: private names need a route with validation=off"
        yield trace_line(text, command, code=DIAGNOSIS, fallback=short)

    def _named(self, lost: SetReport) -> SetReport:
        """Return *lost*, the report about a set of failing servers, labelled with the client's view
        if that view configures these servers."""
        view = self._asking.settings.views.section(self._asking.client.view_name)
        if view is None or (view.routes if lost.route else view.upstreams) is None:
            return lost
        return replace(lost, view=view.name)


def _time_lines(
    settings: AnswerSettings, asking: SimulatedClient, now_s: float
) -> Iterator[Message]:
    """Yield a line for each pause, temporary rule and period that is in effect for the client."""
    policy, views = settings.config.recursion.policy, settings.views
    device = views.rules_of(asking.sender).own
    layers = Layers(policy, views.section(asking.client.view_name), device, now_s)
    for layer, end_s in layers.pauses.items():
        text = "blocking is paused until {time:public}"
        has_own_rules = layer < max(layers.sections) or layer is Layer.DEVICE
        if has_own_rules and pause_keeps_own_rules(layers.sections[layer]):
            text += ", except for the client's own rules"
        yield trace_line(text, compose_instant(end_s))
    for layer, rules in layers.deciding.items():
        clients = f"the {layer.name.lower()}" if layer else "all clients"
        for one in rules.values():
            text = "temporary rule for {clients:public}: {effect} until {time:public}"
            yield trace_line(text, clients, one.effect, one.until)
    for rule in (each for each in layers.periods if each.is_active):
        what = "all names" if rule.value.block_all else "further lists"
        times = f"from {rule.value.start} to {rule.value.end} ({policy.time_zone or 'UTC'})"
        text = "the {layer:word}'s schedule blocks {what:public} now, {times:public}"
        yield trace_line(text, rule.layer.name.lower(), what, times)


def _find_list(verdict: Decision, config: WorkerSettings) -> str | None:
    """Return the name of the block list or policy zone that rewrote or dropped the query, or None.
    Block lists are named as in the settings."""
    if isinstance(verdict, Dropped):
        name: str | None = name_text(verdict.zone)
    elif isinstance(verdict, Answered) and verdict.rule:
        soas = (held.owner for held in verdict.outcome.additional if held.rrset.rrtype == SOA)
        name = next(map(name_text, soas), None)
    else:
        return None
    lists = all_block_lists(config.recursion, config.groups)
    return next((entry for entry in lists if list_name(entry) == name), name)


def _allow_list_lines(verdict: Decision, config: WorkerSettings) -> Iterator[Message]:
    """Yield a line with the URL of the allow list whose rule decided, if there is one."""
    for name, url in allow_lists(config.recursion, config.groups).items():
        if verdict.rule.endswith(f".{name}"):
            yield trace_line("allowed by {url}", url)


def _cost_lines(resolution: Resolution) -> Iterator[Message]:
    spent, limits = resolution.budget.spent, resolution.budget.limits
    cost = (
        f"{spent.queries} of {resolution.budget.queries_max} queries, {spent.octets} of "
        f"{limits.octets_max} octets, {spent.checks} of {limits.checks_max} signature checks, "
        f"{spent.restarts} of {limits.restarts_max} restarts, {spent.hashes} hashes"
    )
    yield trace_line("cost: {cost:public}", cost, code=COST)


def describe_rule(rule: str, urls: Mapping[str, str]) -> str:
    """Return *rule* with the URL of its list in place of the name of the list's policy zone. *urls*
    maps the names of policy zones to URLs."""
    for name, url in urls.items():
        for suffix in (f".{name}", f" of {name}"):
            if rule.endswith(suffix):
                return f"{rule.removesuffix(suffix)} of {url}"
    return rule


def _list_urls(config: WorkerSettings) -> dict[str, str]:
    entries = all_block_lists(config.recursion, config.groups)
    blocking = {list_name(entry): entry for entry in entries if not is_zone(entry)}
    return blocking | allow_lists(config.recursion, config.groups)


def _verdict_lines(verdict: Decision, config: WorkerSettings) -> Iterator[Message]:
    rule = describe_rule(verdict.rule, _list_urls(config))
    if not isinstance(verdict, Answered):
        what = type(verdict).__name__.lower()
        yield trace_line("policy: rule {rule}: {action:word}", rule, what)
        return
    outcome = verdict.outcome
    if verdict.rule:
        yield trace_line("policy: rule {rule}", rule)
    rcode = dns.rcode.to_text(dns.rcode.Rcode.make(outcome.rcode))
    security = Security(outcome.security).name.lower()
    stale = ", stale" if outcome.is_stale else ""
    yield trace_line(
        "answer: {rcode:word}, {security:word}{stale:public}, cached for {ttl:number} s",
        rcode,
        security,
        stale,
        outcome.ttl_s,
    )
    for error in outcome.errors:
        short = "extended error {code:number}"
        detail = f": {error.text}" if error.text else ""
        detail += f" ({describe_reason(error.reason)})" if error.reason else ""
        yield trace_line(short + "{detail}", error.code, detail, fallback=short)
    for held in (*outcome.answer, *outcome.authority):
        yield from _record_lines(held)


def _record_lines(held: OwnedRRset) -> Iterator[Message]:
    owner, rrtype = name_text(held.owner), type_text(held.rrset.rrtype)
    signed = f"  ({len(held.rrset.signatures)} RRSIG)" if held.rrset.signatures else ""
    for rdata in held.rrset.written_rdatas:
        try:
            text = rdata_text(held.rrset.rrtype, rdata)
        except Exception:  # Data from a remote server may be malformed.
            text = rdata.hex()
        yield joined(_record_line(owner, str(held.rrset.ttl_s), rrtype, text), trace_line(signed))


def _record_line(owner: str, ttl: str, rrtype: str, rdata: str) -> Message:
    """Return the line for a record. In the presentation format, strings are quoted and names end
    with a dot (RFC 1035 section 5.1)."""
    template = "  {owner:found} {ttl:public} {type:word}"
    if '"' in rdata and "." in rdata:  # A string may mention any name.
        return trace_line(template + " {rdata:data}", owner, ttl, rrtype, rdata)
    fields = rdata.split(" ")[:FIELDS_MAX]
    for number, field in enumerate(fields):
        kind = Kind.FOUND if field.endswith(".") else Kind.WORD
        template += f" {{field{number}:{kind}}}"
    return trace_line(template, owner, ttl, rrtype, *fields)
