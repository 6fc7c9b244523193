"""From a DNSCluster to the objects that run it.  Pure.

The objects are those of the Helm chart (`template.yaml`, by scripts/render-manifests); the fields
of the DNSCluster change some of their values.
"""

import hashlib
import json
import re
from collections.abc import Iterator, Mapping
from functools import cache
from typing import Any

import yaml

NAME, NAMESPACE = "cluster-name", "cluster-namespace"
"""What stands in the template for the name and the namespace of the DNSCluster."""

Objects = dict[tuple[str, str], dict[str, Any]]

CLUSTER_CLIENTS = (
    "127.0.0.0/8", "::1", "10.0.0.0/8", "100.64.0.0/10", "172.16.0.0/12", "192.168.0.0/16",
    "fc00::/7",
)  # fmt: skip
"""As in the chart, these may use the resolver while nothing outside Kubernetes reaches it."""

KINDS = {"redis": "single", "redis-sentinel": "sentinel", "redis-cluster": "cluster"}

INSTEAD = {
    "controlPlane.grpcPort": "nodes find each other at port 4321",
    "controlPlane.httpPort": "the Service NAME-http has the HTTP interface, at port 443",
    "workers.autoscaling.targetMemoryUtilization": "the load of the processors decides",
    "multiCluster.controlPlaneCluster": "the cluster of the operator has the first voter; "
    "highAvailability.controlPlanePlacements names others",
    "cache.invalidation": "flushes reach all workers through the log",
    "highAvailability.mode": "every node takes changes",
    "highAvailability.leaderElection": "the voters elect a leader",
    "highAvailability.quorum": "a majority of the voters takes its place; no split brain",
    "highAvailability.syncReplication": "every change is on a majority before it is acknowledged",
}
"""Fields of the spec that have no effect of their own, and what there is instead."""


def count_voters(spec: Mapping[str, Any]) -> int:
    """Return how many voters there are: an odd number, and three where one may be lost."""
    wanted = max(1, spec.get("controlPlane", {}).get("replicas", 1))
    if spec.get("highAvailability", {}).get("enabled"):
        wanted = max(3, wanted)
    return wanted | 1


def find_remarks(spec: Mapping[str, Any]) -> Iterator[str]:
    """Yield a sentence for each field that does something else than it says."""
    wanted = max(1, spec.get("controlPlane", {}).get("replicas", 1))
    if (count := count_voters(spec)) != wanted:
        yield f"spec.controlPlane.replicas: there are {count} voters, so that one may be lost"
    for path, instead in INSTEAD.items():
        if find(spec, path) is not None:
            yield f"spec.{path}: {instead}"
    workers = spec.get("workers", {})
    if is_placed(spec) and (is_scaled(workers) or "minReplicas" in workers):
        yield "spec.workers: there is no autoscaling across clusters; replicas says how many run"
    if any("tolerations" in each for each in find(spec, "multiCluster.workerPlacements") or ()):
        yield "spec.multiCluster.workerPlacements: the tolerations in spec.workers hold everywhere"


def is_scaled(workers: Mapping[str, Any]) -> bool:
    """Return whether an autoscaler chooses the number of workers: without another word, it does if
    they have a range."""
    is_enabled = find(workers, "autoscaling.enabled")
    return "maxReplicas" in workers if is_enabled is None else bool(is_enabled)


def read_secondaries(spec: Mapping[str, Any]) -> list[dict[str, Any]]:
    """Return the setting ``transfers.secondaries``: the zones that other servers have."""
    found = []
    for zone in spec.get("zones", ()):
        if zone.get("type") == "secondary":
            servers = zone.get("primaryNS") or []
            primaries = servers if isinstance(servers, list) else [servers]
            found.append({"zone": zone["name"], "primaries": primaries})
    return found


def find(spec: Any, path: str) -> Any:
    """Return the field at *path*, None when there is none."""
    for key in path.split("."):
        spec = spec.get(key) if isinstance(spec, Mapping) else None
    return spec


def is_placed(spec: Mapping[str, Any], **_: Any) -> bool:
    """Return whether the workers run in registered clusters."""
    return bool(find(spec, "multiCluster.enabled"))


def compose(
    resource: Mapping[str, Any],
    template: str,
    workers: int | None = None,
    voters: int = 0,
    members: Mapping[str, Any] | None = None,
) -> Objects:
    """Return the objects of the DNSCluster *resource* by kind and name.  *workers*: how many run
    here, if others run in other clusters; *voters*: how many there are, if not as many as the
    resource says; *members*: that section of their configuration."""
    meta, spec = resource["metadata"], resource["spec"]
    name = meta["name"]
    # In one pass, as a namespace may be called like what stands for the name; and as JSON, in which
    # a name such as 53 or null remains a text.
    names = {NAMESPACE: meta["namespace"], NAME: name}
    text = re.sub(f"{NAMESPACE}|{NAME}", lambda match: names[match[0]], _as_json(template))
    objects = {
        (each["kind"], each["metadata"]["name"]): each
        for each in json.loads(text)
        if each["kind"] != "Namespace"
    }
    _set_voters(objects, name, spec, voters or count_voters(spec), members or {})
    _set_workers(objects, name, spec, workers)
    service = objects["Service", name]["spec"]
    service["type"] = find(spec, "workers.serviceType") or service["type"]
    if service["type"] == "ClusterIP":
        del service["externalTrafficPolicy"]  # it is only valid for Services that others reach
        _admit_pods(objects)
    for port in service["ports"]:
        port["port"] = find(spec, "workers.dnsPort") or port["port"]
    for each in list(objects.values()):
        if "template" in each["spec"] if "spec" in each else False:
            pod = each["spec"]["template"]["spec"]
            pod["containers"][0]["image"] = spec.get("image") or pod["containers"][0]["image"]
    _place_job(objects, spec.get("controlPlane", {}))
    _rename_job(objects, name)
    return objects


@cache
def _as_json(template: str) -> str:
    return json.dumps([each for each in yaml.safe_load_all(template) if each])


def _set_voters(
    objects: Objects, name: str, spec: Mapping[str, Any], count: int, members: Mapping[str, Any]
) -> None:
    voters, data = objects["StatefulSet", name]["spec"], objects["ConfigMap", name]["data"]
    settings = json.loads(data["dns-config.json"])
    first = settings["nodes"]["0"]
    settings["nodes"] = {
        str(n): {**first, "raft_loc": first["raft_loc"].replace(f"{name}-0.", f"{name}-{n}.")}
        for n in range(count)
    }
    if shared := read_shared_cache(spec):
        settings["recursion"] = {"shared_cache": shared}
    if members:
        settings["members"] = members
    data["dns-config.json"] = json.dumps(settings, indent=2)
    voters["replicas"] = count
    _set_pod(voters["template"], spec.get("controlPlane", {}))
    checksum = hashlib.sha256(data["dns-config.json"].encode()).hexdigest()[:16]
    voters["template"]["metadata"]["annotations"]["checksum/configuration"] = checksum


def _set_workers(objects: Objects, name: str, spec: Mapping[str, Any], count: int | None) -> None:
    wanted, full = spec.get("workers", {}), f"{name}-workers"
    deployment = objects["Deployment", full]["spec"]
    scaler = objects["HorizontalPodAutoscaler", full]["spec"]
    _set_pod(deployment["template"], wanted)
    if shared := read_shared_cache(spec):
        deployment["template"]["spec"]["containers"][0]["env"] += [
            {
                "name": f"DNS_NODE_RECURSION_SHARED_CACHE_{key.upper()}",
                "value": ",".join(value) if isinstance(value, list) else value,
            }
            for key, value in shared.items()
        ]
    if count is None and is_scaled(wanted):
        least = scaler["minReplicas"] = wanted.get("minReplicas", 3)
        most = scaler["maxReplicas"] = max(least, wanted.get("maxReplicas", 20))
        deployment["replicas"] = min(max(wanted.get("replicas", least), least), most)
        target = find(wanted, "autoscaling.targetCPUUtilization") or 70
        scaler["metrics"][0]["resource"]["target"]["averageUtilization"] = target
    else:
        deployment["replicas"] = wanted.get("replicas", 3) if count is None else count
        del objects["HorizontalPodAutoscaler", full]


def _set_pod(template: dict[str, Any], wanted: Mapping[str, Any]) -> None:
    if resources := wanted.get("resources"):
        template["spec"]["containers"][0]["resources"] = resources
    for key in ("nodeSelector", "tolerations"):
        if wanted.get(key):
            template["spec"][key] = wanted[key]


def _place_job(objects: Objects, voters: Mapping[str, Any]) -> None:
    """Let the Job run where the *voters* may run.  It needs fewer resources than they do."""
    (job,) = (each for key, each in objects.items() if key[0] == "Job")
    _set_pod(job["spec"]["template"], {**voters, "resources": None})


def _admit_pods(objects: Objects) -> None:
    """Let the Job give the resolver to the `CLUSTER_CLIENTS`."""
    (job,) = (each for key, each in objects.items() if key[0] == "Job")
    for variable in job["spec"]["template"]["spec"]["containers"][0]["env"]:
        if variable["name"] == "SETTINGS":
            variable["value"] = json.dumps({"access.recursion": CLUSTER_CLIENTS})


def _rename_job(objects: Objects, name: str) -> None:
    """Give the Job a name that depends on what it does: a Job can't be changed."""
    ((key, job),) = ((key, each) for key, each in objects.items() if key[0] == "Job")
    text = json.dumps(job["spec"], sort_keys=True)
    job["metadata"]["name"] = f"{name}-setup-{hashlib.sha256(text.encode()).hexdigest()[:8]}"
    objects["Job", job["metadata"]["name"]] = objects.pop(key)


def read_shared_cache(spec: Mapping[str, Any]) -> dict[str, Any]:
    """Return the section ``recursion.shared_cache``; empty without a shared cache."""
    shared = find(spec, "cache.sharedCache") or {}
    if not shared.get("enabled"):
        return {}
    kind = KINDS.get(shared.get("type", "redis"), "single")
    sentinel = shared.get("redisSentinel", {})
    cluster = find(shared, "redisCluster.addresses")
    servers = sentinel.get("addresses") or cluster or [shared.get("address", "redis:6379")]
    found = {"kind": kind, "servers": list(servers)}
    return {**found, "service": sentinel["masterName"]} if "masterName" in sentinel else found
