"""Alarms for this node's resolver: most queries fail, or DNSSEC validation is not working.

Each worker reports on the health of each set of servers that it sends queries to
(`resolver.upstreams.server_sets`). The reports are merged here, because on a quiet network each
worker sees only a few queries.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any, Final

import msgspec

from dns_node.config.trust_anchors import find_unusable_anchors
from dns_node.control.worker_requests import ListLostServers
from dns_node.diagnostics.alarm_text import AlarmText, summary_of
from dns_node.resolver.failure_causes import (
    OF_EXTENDED_ERROR,
    UNREACHABLE,
    Cause,
    cause_of_bogus,
)
from dns_node.resolver.upstreams.server_sets import DOMAINS_MAX, Result, SetReport
from dns_node.service.alarm_groups import AlarmGroup
from dns_node.service.alarms import AlarmKind, Place, Subject, Urgency, alarm_check
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task
from dns_node.service.workers import Workers
from dns_node.wire.edns_codes import NETWORK_ERROR, NO_REACHABLE_AUTHORITY

UNANSWERED_MIN: Final = 3
"""Minimum number of unanswered queries for an alarm. An offline machine that serves its own zones
may get an occasional query for another name, which is harmless."""

FAILED_DOMAINS_MIN: Final = 12
"""An alarm is raised if this many of the last `DOMAINS_MAX` queried domains failed, even if the
servers answer the resolver's test queries. A few broken domains are normal."""

RECOVERED_DOMAINS: Final = 5
"""After this many answered domains in a row, earlier failures no longer count."""

ANCHORS: Final = AlarmKind(
    "trust anchors",
    place=Place("setting", "recursion.trust_anchors"),
    ended="all trust anchors are usable again",
).about()
BAD_COPY: Final = AlarmKind(
    "copy not valid",
    place=Place("setting", "transfers.secondaries"),
    ended="the copy of {} has not failed validation for 15 minutes",
)
NOT_RESOLVED: Final = AlarmKind(
    "resolver",
    place=Place("upstreams"),
    urgency=Urgency.OUTAGE,
    delay_s=5.0,
    ended="resolver {}: names are resolved again, or nobody has asked for 15 minutes",
)
ROUTE_NOT_RESOLVED: Final = replace(NOT_RESOLVED, group="resolver others")
NOT_RESOLVED_IN_VIEW: Final = replace(NOT_RESOLVED, place=Place("view"))
RESERVE_IN_USE: Final = AlarmKind(
    "reserve upstreams",
    place=Place("upstreams"),
    delay_s=5.0,
    ended="the reserve upstreams are no longer in use",
).about()

NOT_RESOLVING_NAME: Final = "not-resolving"
"""A file that exists in the data directory while the node can't resolve. keepalived watches it."""

_SYMPTOMS: Final = {
    NO_REACHABLE_AUTHORITY: ", mostly for lack of a reply",
    NETWORK_ERROR: ", mostly because servers reply with errors",
}

_ACTIVITY: Final = "upstream_queries", "recursion_faults", "servfail"


def merge(reports: Sequence[SetReport]) -> SetReport:
    """Merge several workers' *reports* about the same set of servers. Failing upstreams take
    precedence over their reserve."""
    regular = [each for each in reports if not each.is_reserve and each.cause is not None]
    if regular and any(each.is_reserve for each in reports):
        merged = merge(regular)
        if not any(each.is_reserve and each.cause is not None for each in reports):
            return merged
        detail = "; ".join(filter(None, (merged.detail, "the reserve upstreams fail too")))
        return msgspec.structs.replace(merged, detail=detail)
    latest = {one.domain: one for one in _by_time(one for each in reports for one in each.results)}
    results = tuple(_by_time(latest.values())[-DOMAINS_MAX:])
    lost = {each.cause: each for each in reports if each.cause is not None}
    if not lost:
        return msgspec.structs.replace(reports[0], results=results)
    return msgspec.structs.replace(
        next(lost[cause] for cause in Cause if cause in lost),
        since_s=min(each.since_s for each in reports if each.cause is not None),
        unanswered=sum(each.unanswered for each in reports if each.cause is not None),
        results=results,
    )


def _by_time(results: Iterable[Result]) -> list[Result]:
    return sorted(results, key=lambda one: one.at_s)


def find_problems(reports: Iterable[SetReport]) -> dict[Subject, str]:
    """Return the alarms that follow from the *reports* of the workers, by subject."""
    by_subject: dict[Subject, list[SetReport]] = defaultdict(list)
    for report in reports:
        by_subject[_subject(report)].append(report)
    merged = {subject: merge(each) for subject, each in by_subject.items()}
    replaced = merged.pop(RESERVE_IN_USE, None)
    texts = {subject: _lost_text(one) or _failing_text(one) for subject, one in merged.items()}
    found: dict[Subject, str] = {
        subject: AlarmText(f"NOT RESOLVED: {text}", f"Names are not resolved. {summary_of(text)}")
        for subject, text in texts.items()
        if text
    }
    if replaced is not None:
        found[RESERVE_IN_USE] = AlarmText(
            f"RESERVE UPSTREAMS: they are in use, because {replaced}. {replaced.remedy}",
            "All upstreams fail, so the reserve upstreams are in use.",
        )
    return found


def cannot_resolve(reports: Iterable[SetReport]) -> bool:
    """Return whether the default servers fail, and so do their reserve and the fallback. The
    servers of routes and views don't count."""
    default = [one for one in reports if not (one.route or one.view or one.is_replaced)]
    return bool(default) and find_problems(default).keys() == set(map(_subject, default))


def _subject(report: SetReport) -> Subject:
    if report.is_replaced:
        return RESERVE_IN_USE
    servers = report.route or ("forwarders" if report.are_forwarders else "root")
    if report.view:
        return NOT_RESOLVED_IN_VIEW.about(f"{servers} {report.view}", name=report.view)
    return (ROUTE_NOT_RESOLVED if report.route else NOT_RESOLVED).about(servers)


def _lost_text(report: SetReport) -> str:
    """Return the alarm text for a set of servers that fail the resolver's test query, or '' if
    client queries are not affected."""
    if report.cause is None or report.unanswered < UNANSWERED_MIN:
        return ""
    if report.cause not in UNREACHABLE:
        # Servers that fail the probe with a reply may still answer most questions.
        since = [one for one in report.results if one.at_s >= report.since_s]
        if 2 * sum(one.error is None for one in since) > len(since):
            return ""
    return f"{report}. {report.remedy}"


def _failing_text(report: SetReport) -> str:
    """Return the alarm if most recently queried domains have failed, otherwise ''."""
    results = _since_recovery(report.results)
    errors = Counter(one.error for one in results if one.error is not None)
    if errors.total() < FAILED_DOMAINS_MIN:
        return ""
    ((error, number),) = errors.most_common(1)
    text = f"{errors.total()} of the last {len(results)} domains failed"
    is_typical = 2 * number > errors.total()
    if is_typical and error in OF_EXTENDED_ERROR:
        cause = cause_of_bogus(error, is_route=bool(report.route))
        lost = msgspec.structs.replace(report, cause=cause)
        return f"{text}, asked through a {report.who}: {lost.explanation}. {lost.remedy}"
    symptom = _SYMPTOMS.get(error, "") if is_typical else ""
    checks = "check the firewall, the network behind these servers, and recursion.limits."
    return AlarmText.with_hints(
        f"{text}{symptom}, although a {report.who} replies.",
        console=f"Run WHY NAME for a name that fails, and {checks}",
        page=f"Search for a name that fails to have it explained, and {checks}",
    )


def _since_recovery(results: Sequence[Result]) -> Sequence[Result]:
    start = in_row = 0
    for at, one in enumerate(results, 1):
        in_row = in_row + 1 if one.error is None else 0
        if in_row >= RECOVERED_DOMAINS:
            start = at
    return results[start:]


class ResolverWatch:
    """Collects the workers' reports about upstream servers and trust anchors."""

    def __init__(self, api: NodeApi, workers: Workers):
        self._api, self._workers = api, workers
        self._activity = 0
        self._reports: list[SetReport] = []
        self._revoked: list[str] = []
        self._bad_copies: dict[str, str] = {}
        self._routes = AlarmGroup[str](
            api.alarms, ROUTE_NOT_RESOLVED, "routes have servers that fail"
        )
        self._is_marked: bool | None = None
        self._section = api.settings.recursion

    @property
    def has_news(self) -> bool:
        """Whether an alarm is active, or the next poll of the workers might raise one."""
        return self._is_in_doubt() or bool(self.problems())

    def _is_in_doubt(self) -> bool:
        """Return whether the workers last reported a failure or a revoked trust anchor, and so must
        be polled even without new client queries."""
        has_failures = any(one.cause or one.unanswered for one in self._reports)
        return has_failures or bool(
            self._revoked or self._bad_copies or find_problems(self._reports)
        )

    @task("asking the resolver", interval_s=2.0)
    async def look(self) -> None:
        """Poll the workers if they have resolved names since the last poll, or if failures are
        pending."""
        self._follow_settings()
        activity = sum(self._workers.totals(_ACTIVITY).values())
        if not self._api.settings.is_resolving:
            self._reports, self._revoked, self._bad_copies = [], [], {}
        elif activity != self._activity or self._is_in_doubt():
            await self._ask()
            self._activity = activity
        self._mark(cannot_resolve(self._reports))

    def _follow_settings(self) -> None:
        """Doubt the alarms about unchanged servers, whose failures new settings make the workers
        forget."""
        old, new = self._section, self._api.settings.recursion
        self._section = new
        if old is not new and self._reports and replace(old, policy=new.policy) != new:
            same = {each.suffix.rstrip(".") for each in set(old.routes).intersection(new.routes)}
            if (old.mode, old.upstreams) == (new.mode, new.upstreams):
                same |= {"forwarders", "root"}
            kinds, same = (NOT_RESOLVED, ROUTE_NOT_RESOLVED), same | {""}  # A group has no detail.
            self._api.alarms.doubt(lambda each: each.kind in kinds and each.detail in same)

    def _mark(self, is_failing: bool) -> None:
        if is_failing != self._is_marked:
            path = Path(self._api.launch.node.data_dir, NOT_RESOLVING_NAME)
            if is_failing:
                path.touch()
            else:
                path.unlink(missing_ok=True)
            self._is_marked = is_failing

    async def _ask(self) -> None:
        replies: Mapping[int, Any] = await self._api.ask_workers(ListLostServers())
        if replies:
            keys = "lost", "others"
            rows = [row for reply in replies.values() for key in keys for row in reply.get(key, ())]
            self._reports = msgspec.convert(rows, list[SetReport])
            zones = {zone for reply in replies.values() for zone in reply.get("revoked", ())}
            self._revoked = sorted(zones)
            self._bad_copies = {}
            for reply in replies.values():
                self._bad_copies |= reply.get("bad_copies", {})

    @alarm_check(may_begin=lambda self: self.has_news)
    def problems(self) -> dict[Subject, str]:
        """Return what is wrong with the resolver, by the subject of the alarm."""
        settings, found = self._api.settings, find_problems(self._reports)
        texts = list(find_unusable_anchors(settings.recursion)) if settings.is_resolving else []
        texts += (
            f"the zone {zone} has revoked all its trust anchors, so its names are not validated. "
            "Put its current keys into the file recursion.trust_anchors."
            for zone in self._revoked
        )
        if texts:
            found[ANCHORS] = AlarmText.labelled("NOT VALIDATED", " ".join(texts))
        for zone, reason in self._bad_copies.items():
            found[BAD_COPY.about(zone)] = AlarmText.labelled(
                "COPY NOT VALID",
                f'the copy of the zone "{zone}" fails DNSSEC validation ({reason}), so the zone\'s '
                "own servers are asked. Check its primaries. If the zone is private, put its keys "
                "into recursion.trust_anchors, or list it in recursion.negative_trust_anchors.",
            )
        return self._routes.fold(found)
