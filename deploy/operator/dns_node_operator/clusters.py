"""What the operator does for a DNSCluster."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

import kopf
from lightkube import ApiError
from lightkube.resources.apps_v1 import Deployment
from lightkube.resources.autoscaling_v2 import HorizontalPodAutoscaler

from dns_node_operator import cluster, elsewhere, records, settings, several, voters
from dns_node_operator.cluster_secrets import Refused, change_settings
from dns_node_operator.handling import AGAIN_S, GROUP, VERSION, client, later, node, tell
from dns_node_operator.node import Node, NotThere
from dns_node_operator.ownership import Foreign, apply_own, delete_own, find_object
from dns_node_operator.registrations import read_registered
from dns_node_operator.voter_sets import VoterSets, choose_voters

TIMEOUT_S = 600
"""How long a deleted DNSCluster waits for other clusters that do not answer."""

EVEN = (
    "spec.multiCluster.globalDistribution.strategy: the workers of no cluster have figures yet, so "
    "all clusters get as many workers"
)
TEMPLATE = Path(__file__).with_name("template.yaml")


@kopf.on.create(GROUP, VERSION, "dnsclusters")
@kopf.on.update(GROUP, VERSION, "dnsclusters", field="spec")
@kopf.on.resume(GROUP, VERSION, "dnsclusters")
@kopf.timer(GROUP, VERSION, "dnsclusters", interval=AGAIN_S, initial_delay=AGAIN_S)
def run_cluster(body: kopf.Body, patch: kopf.Patch, **_: Any) -> None:
    """Run a DNSCluster: its objects, its upstreams and its zones."""
    name, namespace, spec = body["metadata"]["name"], body["metadata"]["namespace"], body["spec"]
    patch.status["remarks"] = list(cluster.find_remarks(spec))
    is_placed = cluster.is_placed(spec)
    try:
        _apply(body, patch)
        members = node(namespace, name).ask("GET", "/v1/members")
        _configure(body, patch, members["cluster"])
        zones = [zone for zone in spec.get("zones", ()) if zone.get("type") != "secondary"]
        for zone in zones:
            put_zone(node(namespace, name), zone)
    except Foreign as error:
        patch.status["phase"] = "Failed"
        tell(patch, body, False, "Conflict", str(error))
        return
    except (ApiError, NotThere, Refused) as error:
        if body.get("status", {}).get("phase") != "Running":
            patch.status["phase"] = "Creating"
        raise later(patch, body, error) from None
    found = members["members"]
    workers = [each for each in found if each["role"] == "edge"]
    patch.status["phase"] = "Running"
    patch.status["voters"] = len(found) - len(workers)
    patch.status["workersReady"] = sum(bool(each["connected"]) for each in workers)
    patch.status["workersDesired"] = desired = spec.get("workers", {}).get("replicas", 3)
    patch.status["zonesLoaded"] = len(zones)
    missing = several.find_missing(patch.status["clusterStatuses"], desired) if is_placed else ""
    why = "Incomplete" if missing else "Running"
    message = "; ".join([missing or f"nodes: {len(found)}", *patch.status["differences"]])
    tell(patch, body, not missing, why, message)


def _configure(body: kopf.Body, patch: kopf.Patch, cluster_id: str) -> None:
    """Apply the upstreams and the secondary zones of a DNSCluster."""
    spec, status = body["spec"], body.get("status", {})
    wanted = settings.read_settings({"resolver": {"upstreams": spec.get("upstreams")}})
    if secondaries := cluster.read_secondaries(spec):
        wanted["transfers.secondaries"] = secondaries
    to = node(body["metadata"]["namespace"], body["metadata"]["name"])
    patch.status.update(state := apply_settings(to, cluster_id, wanted, status))
    # In a patch, None removes a key.
    patch.status["settings"] = {**dict.fromkeys(status.get("settings", ())), **state["settings"]}


def apply_settings(
    to: Node, cluster_id: str, wanted: dict[str, Any], state: Mapping[str, Any]
) -> dict[str, Any]:
    """Set the *wanted* settings that have changed since the last *state*, or all of them in a
    cluster that was founded again.  Return the new state, with the settings that are not in force.
    Raises NotThere, Refused."""
    known_id = state.get("clusterId", "")
    is_new = known_id and cluster_id != known_id
    fixed = {each["name"]: each["overridden"] for each in to.ask("GET", "/v1/settings")["settings"]}
    # The node would refuse the whole change for a key that the pods set themselves.
    applied, before = (
        {name: value for name, value in values.items() if not fixed.get(name)}
        for values in (wanted, {} if is_new else state.get("settings", {}))
    )
    change_settings(to, applied, before)
    found = to.ask("GET", "/v1/settings")["settings"]
    there = {each["name"]: each["value"] for each in found}
    differences = settings.find_differences(wanted, there, fixed)
    return {"clusterId": cluster_id, "settings": applied, "differences": differences}


def _apply(body: kopf.Body, patch: kopf.Patch) -> None:
    """Create or change the objects of a DNSCluster, here and in registered clusters."""
    name, spec, uid = body["metadata"]["name"], body["spec"], body["metadata"]["uid"]
    registered = read_registered()
    placed = choose_voters(body, registered)
    remarks = [*patch.status["remarks"], *voters.find_remarks(spec, placed, registered.here)]
    plan = elsewhere.plan_workers(body, registered, placed, lambda: _figures(body))
    patch.status["remarks"] = [*remarks, EVEN] if plan.is_unknown else remarks
    is_several, has_others = cluster.is_placed(spec), len({*placed}) > 1
    objects = cluster.compose(
        body, TEMPLATE.read_text(encoding="utf-8"), plan.count_here if is_several else None,
        len(placed), voters.compose_members(spec, placed, registered.here) if has_others else None,
    )  # fmt: skip
    _keep_scale(objects, name, body["metadata"]["namespace"])
    if is_several or has_others:
        several.expose_voters(objects, name, placed.count(""))
        several.name_workers(objects["Deployment", f"{name}-workers"], registered.here)
    sets = VoterSets(body, registered, placed)
    part = voters.cut(objects, name, placed, "")
    here = {**objects, ("StatefulSet", name): part}
    if not sets.begin("", part):
        del here["StatefulSet", name]
    for each in here.values():
        kopf.adopt(each, owner=body)
    apply_own(client(), here.values(), uid)
    if ("HorizontalPodAutoscaler", f"{name}-workers") not in here:
        # One that was switched off would go on to change the number of workers.
        namespace = body["metadata"]["namespace"]
        delete_own(client(), HorizontalPodAutoscaler, f"{name}-workers", namespace, uid)
    if is_several or has_others:
        elsewhere.run_elsewhere(body, patch, objects, plan, sets)
        if sets.waiting:
            where = ", ".join(each or registered.here or voters.OWN for each in sets.waiting)
            why = f"the voters in {where} change when those in the other clusters run"
            patch.status["remarks"] = [*patch.status["remarks"], why]
    elif body.get("status", {}).get("clusterStatuses"):
        elsewhere.leave_all(body, registered)
        patch.status["clusterStatuses"] = None


def _keep_scale(objects: cluster.Objects, name: str, namespace: str) -> None:
    """Leave the number of workers as it is if an autoscaler chooses it.  Without a number,
    Kubernetes would end all but one of them, until the autoscaler looks again."""
    if ("HorizontalPodAutoscaler", f"{name}-workers") in objects:
        found = find_object(client(), Deployment, f"{name}-workers", namespace)
        if found is not None:
            objects["Deployment", f"{name}-workers"]["spec"]["replicas"] = found.spec.replicas


def _figures(body: kopf.Body) -> list[Any]:
    try:
        to = node(body["metadata"]["namespace"], body["metadata"]["name"])
        found: list[Any] = to.ask("GET", "/v1/stats")["members"]
        return found
    except NotThere, Refused:
        return []


def _is_elsewhere(spec: kopf.Spec, status: kopf.Status, **_: Any) -> bool:
    return cluster.is_placed(spec) or bool(status.get("clusterStatuses"))


@kopf.on.delete(GROUP, VERSION, "dnsclusters", when=_is_elsewhere, timeout=TIMEOUT_S)
def leave_clusters(body: kopf.Body, patch: kopf.Patch, **_: Any) -> None:
    """Remove what runs in other clusters; Kubernetes itself removes everything here."""
    try:
        elsewhere.leave_all(body, read_registered())
    except NotThere as error:
        raise later(patch, body, error) from None


def put_zone(to: Node, zone: dict[str, Any]) -> None:
    """Create a zone of a DNSCluster unless it is there, and set its records."""
    apex = records.absolute(zone["name"])
    create_zone(to, apex)
    wanted: dict[tuple[str, str], records.Claim] = {}
    for record in zone.get("records", ()):
        name = record["name"]
        owner = apex if name == "@" else records.absolute(name)
        if owner != apex and not owner.endswith(f".{apex}"):
            owner = f"{owner.rstrip('.')}.{apex}"  # here, names may be relative
        value = str(record["value"])
        if "priority" in record:
            value = f"{record['priority']} {value}"
        claim = wanted.get((owner, record["type"]))
        values = (*(claim.records if claim else ()), value)
        claim = records.Claim(owner, record["type"], record.get("ttl", 300), values)
        wanted[claim.key] = claim
    if wanted:
        to.ask("POST", "/v1/changes", {"changes": [records.put(each) for each in wanted.values()]})


def create_zone(to: Node, apex: str) -> None:
    """Create a zone unless it is there.  Raises NotThere, Refused."""
    try:
        to.ask("POST", "/v1/zones", {"name": apex})
    except Refused as error:
        if error.status != 409:
            raise
