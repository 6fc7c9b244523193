"""Reconciles a batch of DNSRecordSets and DNSEndpoints with their cluster.

A batch is one change in the cluster.  If that is refused, each half is tried, until the resources
at fault are found.  Kubernetes gets a request only if a finalizer or a status has to change.
"""

import asyncio
import json
import logging
from collections import defaultdict
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from lightkube import ApiError
from lightkube.generic_resource import create_namespaced_resource
from lightkube.types import PatchType

from dns_node_operator import records
from dns_node_operator.cluster_secrets import Refused
from dns_node_operator.handling import GROUP, THREADS, VERSION, client, compose_conditions, node
from dns_node_operator.node import NoCluster, NotThere, choose_cluster, find_clusters
from dns_node_operator.record_cache import FINALIZER, PUBLISHED, RecordCache, Resource
from dns_node_operator.records import Key

KINDS = {
    kind: create_namespaced_resource(group, VERSION, kind, f"{kind.lower()}s")
    for group, kind in ((GROUP, "DNSRecordSet"), ("externaldns.k8s.io", "DNSEndpoint"))
}
CHANGE_OCTETS_MAX = 1 << 20
UNAVAILABLE = (429, 502, 503, 504)
"""HTTP statuses that say nothing about the records in the request."""
SERVED = "all nodes answer with these records"

_log = logging.getLogger(__name__)
# The pools are separate so that clusters that do not answer can't delay requests to Kubernetes.
_kubernetes_threads, _node_threads = ThreadPoolExecutor(4), ThreadPoolExecutor(THREADS)
_cluster_locks: defaultdict[tuple[str, str], asyncio.Lock] = defaultdict(asyncio.Lock)
"""Resources with and without ``spec.cluster`` come in different batches for the same cluster."""


@dataclass(slots=True)
class Plan:
    """The *changes* for one generation of a resource.  It then has the RRsets *owned*, and has
    passed others to their *heirs*."""

    resource: Resource
    generation: int
    changes: list[dict[str, Any]] = field(default_factory=list)
    owned: set[Key] = field(default_factory=set)
    heirs: dict[Key, Resource] = field(default_factory=dict)
    conflicts: list[str] = field(default_factory=list)


class Batch:
    """Reconciles resources that share their *namespace* and the field *cluster*.  It calls *retry*
    with each resource that needs another attempt."""

    def __init__(
        self, cache: RecordCache, namespace: str, cluster: str, retry: Callable[[Resource], None]
    ):
        self._cache, self._namespace, self._cluster, self._retry = cache, namespace, cluster, retry
        self._aliases = {cluster}
        """The values of ``spec.cluster`` that select this cluster."""
        self._statuses: dict[Resource, dict[str, Any]] = {}

    async def run(self, resources: Sequence[Resource]) -> None:
        """Add finalizers, publish the records, and then write statuses or remove finalizers."""
        are_held = await asyncio.gather(*map(self._hold, resources))
        held = [each for each, is_held in zip(resources, are_held, strict=True) if is_held]
        if not held:
            return
        try:
            await self._publish_all(held)
        except NotThere as error:
            for resource in held:
                if resource not in self._statuses:
                    self._note_outage(resource, error)
        await asyncio.gather(*map(self._finish, held))

    async def _publish_all(self, resources: list[Resource]) -> None:
        found = await _call(_kubernetes_threads, find_clusters, client(), self._namespace)
        self._cluster = choose_cluster(found, self._namespace, self._cluster)
        if len(found) == 1:
            self._aliases = {self._cluster, ""}
        # Deletions come first: they may make room for a CNAME record.
        resources.sort(key=lambda each: (not each.is_deleted, each.rank))
        refused_before = [each for each in resources if each.refusals]
        async with _cluster_locks[self._namespace, self._cluster]:
            await self._publish([each for each in resources if not each.refusals])
            for resource in refused_before:
                await self._publish([resource])

    async def _publish(self, resources: Sequence[Resource], may_pass_on: bool = True) -> None:
        plans = [self._plan(each, may_pass_on) for each in resources if not each.is_gone]
        changes = [change for plan in plans for change in plan.changes]
        if len(plans) > 1 and len(json.dumps(changes)) > CHANGE_OCTETS_MAX:
            await self._publish_halves(resources)
            return
        try:
            away = await self._send(changes) if changes else []
        except Refused as error:
            if len(plans) > 1:
                await self._publish_halves(resources)
            elif plans[0].heirs:  # The records of an heir may be at fault.
                await self._publish(resources, may_pass_on=False)
            else:
                self._note_refusal(plans[0], error)
        else:
            for plan in plans:
                self._note_success(plan, away)

    async def _publish_halves(self, resources: Sequence[Resource]) -> None:
        await self._publish(resources[: len(resources) // 2])
        await self._publish(resources[len(resources) // 2 :])

    def _plan(self, resource: Resource, may_pass_on: bool) -> Plan:
        """With *may_pass_on*, an RRset that changes its owner is replaced instead of removed, so
        that clients never miss it."""
        plan = Plan(resource, resource.generation)
        for key in (*sorted(resource.published - resource.claims.keys()), *resource.claims):
            owner = self._cache.find_owner(self._namespace, self._aliases, key)
            if owner is resource:
                plan.owned.add(key)
                plan.changes.append(records.put(resource.claims[key]))
                continue
            if key in resource.claims:
                plan.conflicts.append(f"{' '.join(key)} belongs to {owner}")
            if key not in resource.published or (owner and key in owner.published):
                continue
            if owner and may_pass_on:
                plan.heirs[key] = owner
                plan.changes.append(records.put(owner.claims[key]))
            else:
                plan.changes.append(records.remove(key))
        return plan

    async def _send(self, changes: list[dict[str, Any]]) -> list[str]:
        """Make the changes; return the nodes that lack them.  Raises NotThere, Refused."""
        ask, body = node(self._namespace, self._cluster).ask, {"changes": changes, "wait": "all"}
        try:
            reply = await _call(_node_threads, ask, "POST", "/v1/changes", body)
        except Refused as error:
            if error.status not in UNAVAILABLE:
                raise
            # The node's text varies, and each new text would be written to every status.
            why = f"the cluster {self._cluster} takes no changes: status {error.status}"
            raise NotThere(why) from None
        return sorted({*reply["unreachable"], *reply["not_visible_on"]})

    def _note_success(self, plan: Plan, away: list[str]) -> None:
        resource = plan.resource
        resource.published, resource.refusals, resource.has_failed = plan.owned, 0, False
        for key, heir in plan.heirs.items():
            heir.published.add(key)
        compose = partial(_compose_status, resource, plan.generation)
        status = compose("Served", SERVED)
        if plan.conflicts:
            status = compose("Conflict", "; ".join(plan.conflicts))
        elif away and status != resource.status:  # Otherwise they got the records earlier.
            nodes = ", ".join(away)
            status = compose("Served", f"{SERVED}, except {nodes}, which can't be reached")
        self._statuses[resource] = status

    def _note_refusal(self, plan: Plan, error: Refused) -> None:
        resource = plan.resource
        if not resource.refusals:
            _log.warning("The cluster has refused %s: %s", resource, error)
        resource.refusals += 1
        self._statuses[resource] = _compose_status(resource, plan.generation, "Waiting", str(error))
        self._retry(resource)

    def _note_outage(self, resource: Resource, error: NotThere) -> None:
        if resource.is_deleted and isinstance(error, NoCluster):
            resource.published = set()  # The records went with their cluster.
            return
        # A single failure, as during an election, does not rewrite the status of all resources.
        generation = resource.generation
        if resource.has_failed or resource.status.get("observedGeneration") != generation:
            self._statuses[resource] = _compose_status(resource, generation, "Waiting", str(error))
        resource.has_failed = True
        self._retry(resource)

    async def _hold(self, resource: Resource) -> bool:
        """Add the finalizer if necessary.  Return whether the resource has it."""
        if resource.is_deleted or FINALIZER in resource.finalizers:
            return FINALIZER in resource.finalizers
        return await self._set_finalizers(resource, [*resource.finalizers, FINALIZER])

    async def _finish(self, resource: Resource) -> None:
        if resource.is_deleted and not resource.published:
            others = [each for each in resource.finalizers if each != FINALIZER]
            await self._set_finalizers(resource, others)
            return
        lines = "\n".join(map(" ".join, sorted(resource.published)))
        if resource.kind == "DNSEndpoint" and lines != resource.annotation:
            await self._patch(resource, {"metadata": {"annotations": {PUBLISHED: lines}}})
        status = self._statuses.get(resource, resource.status)
        if status != resource.status and await self._patch(resource, {"status": status}):
            resource.status = status

    async def _set_finalizers(self, resource: Resource, finalizers: list[str]) -> bool:
        # The version protects finalizers that another controller has just added.
        meta = {"resourceVersion": resource.version, "finalizers": finalizers}
        return await self._patch(resource, {"metadata": meta})

    async def _patch(self, resource: Resource, change: dict[str, Any]) -> bool:
        """Change a resource or its status.  Return whether that has succeeded."""
        if resource.is_gone:
            return False  # Its name may belong to a new resource.
        kind = KINDS[resource.kind].Status if "status" in change else KINDS[resource.kind]
        patch = partial(client().patch, namespace=resource.namespace, patch_type=PatchType.MERGE)
        try:
            await _call(_kubernetes_threads, patch, kind, resource.name, change)
        except Exception as error:  # No failure may stop the rest of the batch.
            code = error.status.code if isinstance(error, ApiError) else None
            if code not in (404, 409):
                _log.warning("Cannot update %s: %r", resource, error)
            if code != 404:
                self._retry(resource)
            return False
        return True


def _compose_status(resource: Resource, generation: int, why: str, message: str) -> dict[str, Any]:
    return {
        **resource.status,
        "conditions": compose_conditions(resource.status, why == "Served", why, message),
        "observedGeneration": generation,
        "records": [{"name": name, "type": rrtype} for name, rrtype in sorted(resource.published)],
    }


async def _call(threads: ThreadPoolExecutor, function: Callable[..., Any], *arguments: Any) -> Any:
    return await asyncio.get_running_loop().run_in_executor(threads, function, *arguments)
