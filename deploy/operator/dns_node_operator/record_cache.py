"""The operator's cache of DNSRecordSets and DNSEndpoints, indexed by the RRsets that they claim.
Pure."""

from collections.abc import Collection, Iterable, Mapping
from typing import Any

from dns_node_operator import records
from dns_node_operator.records import Claim, Key

FINALIZER = "kopf.zalando.org/KopfFinalizerMarker"
"""The name is that of kopf's finalizer, which resources have had since release 1.0.0."""

PUBLISHED = "dns.dns-go.io/records"
"""An annotation with a DNSEndpoint's published RRsets, one per line.  The schema of external-dns
drops them from the status."""


class Resource:
    """A DNSRecordSet or a DNSEndpoint.

    `status` and `published` (the RRsets to remove with the resource) are read only once.  After
    that the operator is their only writer, and events may lag behind its writes.
    """

    def __init__(self, body: Mapping[str, Any]):
        meta = body["metadata"]
        self.kind, self.namespace, self.name = body["kind"], meta["namespace"], meta["name"]
        self.rank = meta["creationTimestamp"], self.kind, self.name
        """Of several resources that claim an RRset, the one with the lowest rank owns it."""
        self.read(body)
        self.status: dict[str, Any] = body.get("status") or {}
        self.published = {(each["name"], each["type"]) for each in self.status.get("records", ())}
        for line in self.annotation.splitlines():
            name, _, rrtype = line.rpartition(" ")
            self.published.add((name, rrtype))
        self.is_gone = False
        self.refusals = 0
        """How many times in a row the cluster has refused the records."""
        self.has_failed = False
        """Whether the cluster was unavailable at the last attempt."""

    def read(self, body: Mapping[str, Any]) -> None:
        """Take the spec and the metadata from a new version of the resource."""
        meta, is_endpoint = body["metadata"], self.kind == "DNSEndpoint"
        self.version, self.generation = meta["resourceVersion"], meta["generation"]
        self.finalizers: list[str] = meta.get("finalizers", [])
        self.annotation = meta.get("annotations", {}).get(PUBLISHED, "") if is_endpoint else ""
        self.is_deleted = "deletionTimestamp" in meta
        self.cluster: str = body.get("spec", {}).get("cluster", "")
        read = records.read_endpoint if is_endpoint else records.read_record_set
        self.claims: dict[Key, Claim] = (
            {} if self.is_deleted else {claim.key: claim for claim in read(body)}
        )

    def __str__(self) -> str:
        return f"{self.kind} {self.namespace}/{self.name}"


class RecordCache:
    """All `resources` by their UIDs."""

    def __init__(self) -> None:
        self.resources: dict[str, Resource] = {}
        self._claimants: dict[tuple[str, Key], set[Resource]] = {}

    def update(self, body: Mapping[str, Any]) -> set[Resource]:
        """Store a new or changed resource.  Return the resources to reconcile."""
        uid = body["metadata"]["uid"]
        resource = self.resources.get(uid)
        if resource is None:
            resource = self.resources[uid] = Resource(body)
            return {resource, *self._index(resource, ())}
        generation, before = resource.generation, resource.claims
        resource.read(body)
        if is_changed := resource.generation != generation:
            resource.refusals = 0
        if is_changed or resource.is_deleted or FINALIZER not in resource.finalizers:
            return {resource, *self._index(resource, before)}
        return set()

    def forget(self, uid: str) -> set[Resource]:
        """Drop a resource that no longer exists.  Return the resources to reconcile."""
        resource = self.resources.pop(uid, None)
        if resource is None:
            return set()
        before, resource.claims, resource.is_gone = resource.claims, {}, True
        return self._index(resource, before)

    def find_owner(self, namespace: str, clusters: Collection[str], key: Key) -> Resource | None:
        """Return the oldest resource that claims an RRset, if any.  Only resources whose
        ``spec.cluster`` is among *clusters* count."""
        claimants = self._claimants.get((namespace, key), ())
        rivals = (each for each in claimants if each.cluster in clusters)
        return min(rivals, key=lambda each: each.rank, default=None)

    def _index(self, resource: Resource, before: Iterable[Key]) -> set[Resource]:
        """Index the claims of *resource* in place of those *before*.  Return the younger resources,
        which may gain or lose an RRset."""
        affected = set()
        for key in resource.claims.keys() ^ before:
            claimants = self._claimants.setdefault((resource.namespace, key), set())
            claimants ^= {resource}
            affected |= {each for each in claimants if each.rank > resource.rank}
            if not claimants:
                del self._claimants[resource.namespace, key]
        return affected
