"""Runs the check of one zone, and offers it as an action."""

from collections import Counter
from typing import Any, Final

from dns_node.cluster.event import Event
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.resolver.learnt_keys import LearntKeys
from dns_node.features.zone_checks.acknowledgements import (
    read_acknowledged,
    require_zone,
    store_acknowledgement,
    to_acknowledge,
)
from dns_node.features.zone_checks.contents import has_host_names, read_contents
from dns_node.features.zone_checks.dangling import find_dangling_pointers
from dns_node.features.zone_checks.findings import (
    Finding,
    FindingKind,
    UncheckedError,
    ZoneCheck,
    by_severity,
    host_text,
    summarize,
)
from dns_node.features.zone_checks.internet import Internet
from dns_node.features.zone_checks.lookups import Lookups, is_internal_zone, zones_around
from dns_node.features.zone_checks.reachability import check_reachability
from dns_node.features.zone_checks.records import check_records
from dns_node.features.zone_checks.spelling import is_address
from dns_node.resolver.upstreams.own_addresses import OwnAddresses
from dns_node.service.access.read_filter import ReadFilter
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import Changed, ChangeOptions
from dns_node.service.actions.rights import to_read_zone
from dns_node.service.known_views import find_visibility
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Answer
from dns_node.wire.rrset import WireName

RUNNING_MAX: Final = 8
RUNNING_PER_ACCOUNT_MAX: Final = 2
CACHED_S: Final = 300.0


class ZoneChecker:
    """Checks zones from this node."""

    def __init__(self, reactor: Any, api: NodeApi, keys: LearntKeys):
        self._reactor, self._api, self._keys = reactor, api, keys
        self._running: Counter[str] = Counter()
        self._earlier: Internet | None = None
        self._cached_until_s = 0.0
        self.checked: Event[[WireName, list[Finding]]] = Event()
        """Emitted with the apex and all findings of a check that a user asked for."""

    @action("POST /v1/zones/{zone}/check", ZoneCheck, right=to_read_zone)
    async def check_zone(self, call: Call) -> ZoneCheck:
        """Check whether the Internet can reach the zone, and look for mistakes in its records.
        Changes nothing, and may take 40 seconds."""
        apex = call.name("zone")
        findings, queries = await self._check_for_user(call)
        with self._api.store.snapshot() as snapshot:
            acknowledged = read_acknowledged(snapshot, apex)
        return summarize(apex, self._api.node_id, findings, queries, acknowledged)

    @action(
        "PUT /v1/zones/{zone}/check/acknowledged/{id}",
        Changed,
        right=to_acknowledge,
        query=ChangeOptions,
    )
    async def acknowledge_finding(self, call: Call[ChangeOptions]) -> Answer:
        """Accept a finding, so that it counts neither for the verdict nor for alarms. This checks
        the zone again, and may take 40 seconds."""
        findings, _ = await self._check_for_user(call)
        found = next((each for each in findings if each.id == call.path["id"]), None)
        if found is None:
            what = "The zone has no finding with this id now."
            raise ActionError.of(Code.NOT_FOUND, what, "Check the zone again.")
        return await store_acknowledgement(call, found)

    async def _check_for_user(self, call: Call[object]) -> tuple[list[Finding], int]:
        apex, account = call.name("zone"), call.actor.name
        if (
            self._running[account] >= RUNNING_PER_ACCOUNT_MAX
            or self._running.total() >= RUNNING_MAX
        ):
            what, hint = "Too many checks are running.", "Try again when one of them has finished."
            raise ActionError.of(Code.RATE_LIMITED, what, hint)
        self._running[account] += 1
        try:
            findings, queries = await self.check(apex, account, shown=call.read_filter())
        finally:
            self._running -= Counter([account])
        self.checked.emit(apex, findings)
        return findings, queries

    async def check(
        self,
        apex: WireName,
        account: str,
        *,
        may_cache: bool = False,
        shown: ReadFilter | None = None,
    ) -> tuple[list[Finding], int]:
        """Return all findings for the zone at *apex*, the most severe first, and the number of
        queries sent. *account* is charged for slow reads. Raises ActionError if there is no such
        zone, and StoreError if the store may be behind. With *may_cache*, the check may use what
        other such checks have learnt within `CACHED_S`. The targets of PTR records are looked up
        only in the cluster's own zones, and only if they pass *shown*."""
        store, settings = self._api.store, self._api.settings
        await store.catch_up()
        with store.snapshot() as snapshot:
            header, visibility = require_zone(snapshot, apex), find_visibility(snapshot, settings)
        if not has_host_names(header):
            what = f"{host_text(apex)} is a block list or a catalog, which resolvers don't look up."
            raise ActionError.of(Code.INVALID, what)
        contents = await store.plan(
            account, lambda snapshot: read_contents(zones_around(snapshot, apex, visibility), apex)
        )
        pointers: list[Finding] = []
        if is_address(apex):
            pointers = await store.plan(
                account, lambda snapshot: find_dangling_pointers(snapshot, visibility, shown, apex)
            )
        if is_internal_zone(apex, visibility):
            lookups = Lookups(self._reactor, store, settings, apex, None)
            findings = await check_records(self._reactor, apex, contents, lookups)
            return by_severity([_describe_internal(apex), *findings, *pointers]), 0
        places = ((each.host, each.port) for each in self._api.launch.node.query_loc)
        own = OwnAddresses(places, self._api.clock)
        internet = Internet(self._api.world, self._reactor, settings, own, self._keys.rows)
        try:
            is_cached = may_cache and self._reactor.seconds() < self._cached_until_s
            await internet.connect(self._earlier if is_cached else None)
            if may_cache and not is_cached:
                self._earlier, self._cached_until_s = internet, self._reactor.seconds() + CACHED_S
            lookups = Lookups(self._reactor, store, settings, apex, internet)
            findings = await check_reachability(apex, self._api, lookups, internet, account)
            findings += await check_records(self._reactor, apex, contents, lookups)
        finally:
            internet.close()
        return by_severity(findings + pointers), internet.queries


def _describe_internal(apex: WireName) -> Finding:
    reason = "the zone is private or has a name for local use, so no other server is asked"
    error = UncheckedError(reason, "Nothing needs to be done, unless it is meant to be public.")
    what = f"The delegation of {host_text(apex)}"
    return error.as_finding(FindingKind.INTERNAL_ZONE, "delegation", apex, what)
