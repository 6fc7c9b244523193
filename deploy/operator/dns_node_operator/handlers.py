"""What the operator does when a resource is there, has changed, or goes.  Run it with ``kopf run``.

Each handler brings the cluster to what the resources say now; a timer does so again, for what was
changed elsewhere.  DNSRecordSets and DNSEndpoints are left to `record_controller`.
"""

import logging
from typing import Any
from urllib.parse import quote

import kopf
from lightkube import ApiError
from lightkube.generic_resource import create_namespaced_resource
from lightkube.types import PatchType

from dns_node_operator import records, registrations, settings, tls
from dns_node_operator.cluster_secrets import Refused
from dns_node_operator.clusters import apply_settings, create_zone
from dns_node_operator.handling import AGAIN_S, GROUP, THREADS, VERSION, client, later, node, tell
from dns_node_operator.node import NoCluster, NotThere, find_cluster, find_clusters
from dns_node_operator.record_controller import RecordController

__all__ = ["registrations"]  # it has handlers too

Cluster = create_namespaced_resource(GROUP, VERSION, "DNSCluster", "dnsclusters")
Zone = create_namespaced_resource(GROUP, VERSION, "DNSZone", "dnszones")


@kopf.on.startup()
async def start(settings: kopf.OperatorSettings, memo: kopf.Memo, **_: Any) -> None:
    """Configure kopf, and start the controller for records."""
    tls.accept_plain_authorities()
    settings.execution.max_workers = THREADS
    logging.getLogger("httpx2").setLevel(logging.WARNING)  # It logs every request of lightkube.
    memo.records = RecordController()


@kopf.on.cleanup()
async def stop(memo: kopf.Memo, **_: Any) -> None:
    """Stop the controller for records."""
    await memo.records.stop()


# ---- DNSConfig


@kopf.on.create("dns.piwi3910.io", VERSION, "dnsconfigs")
@kopf.on.update("dns.piwi3910.io", VERSION, "dnsconfigs", field="spec")
@kopf.on.resume("dns.piwi3910.io", VERSION, "dnsconfigs")
@kopf.timer("dns.piwi3910.io", VERSION, "dnsconfigs", interval=AGAIN_S, initial_delay=AGAIN_S)
def configure(body: kopf.Body, patch: kopf.Patch, **_: Any) -> None:
    """Set what a DNSConfig says, once; say what differs since then."""
    namespace, spec = body["metadata"]["namespace"], body["spec"]
    before = {each["uid"]: each for each in body.get("status", {}).get("clusters", ())}
    try:
        found = find_clusters(client(), namespace, spec.get("cluster", ""))
    except NotThere as error:
        patch.status.update(applied=False, message=str(error))
        raise later(patch, body, error) from None
    states, problems = [], []
    for name, uid in found.items():
        known = before.get(uid) or {"name": name, "uid": uid, **settings.UNKNOWN}
        try:
            states.append(known | _configure_one(namespace, name, spec, known))
        except (ApiError, NotThere, Refused) as error:  # the others don't wait for this one
            states.append(known)
            problems.append(f"{name}: {error}")
    differences = [f"{each['name']}: {text}" for each in states for text in each["differences"]]
    patch.status["clusters"] = states
    patch.status["remarks"] = [*settings.find_replaced(spec), *settings.find_unknown(spec)]
    patch.status["applied"] = not differences and not problems
    for key in ("workersReady", "workersTotal"):
        patch.status[key] = sum(each[key] for each in states)
    message = "; ".join([*problems, *differences]) or f"in force on {', '.join(found)}"
    patch.status["message"] = message
    if problems:
        raise later(patch, body, NotThere(message))
    tell(patch, body, not differences, "Changed" if differences else "Applied", message)


def _configure_one(
    namespace: str, name: str, spec: kopf.Spec, before: dict[str, Any]
) -> dict[str, Any]:
    """Apply the *spec* of a DNSConfig to a cluster; return its state, which was *before*."""
    to = node(namespace, name)
    found = to.ask("GET", "/v1/members")
    state = apply_settings(to, found["cluster"], settings.read_settings(spec), before)
    if (port := settings.read_port(spec)) is not None:
        state["differences"] += _set_port(namespace, name, port)
    members = found["members"]
    return {
        **state,
        "workersReady": sum(each["connected"] is not False for each in members),
        "workersTotal": len(members),
    }


def _set_port(namespace: str, name: str, port: int) -> list[str]:
    """Set the port of the Service for DNS; return the difference if a DNSCluster decides it."""
    from lightkube.resources.core_v1 import Service

    service = client().get(Service, name, namespace=namespace)
    if all(each.port == port for each in service.spec.ports):
        return []
    if service.metadata.ownerReferences:
        there = service.spec.ports[0].port
        return [f"the Service has port {there}, not {port}: see workers.dnsPort of the DNSCluster"]
    ports = [{"port": port, "name": each.name, "protocol": each.protocol,
              "targetPort": each.targetPort} for each in service.spec.ports]  # fmt: skip
    # Another type of patch would add these ports to those that are there.
    patch = {"spec": {"ports": ports}}
    client().patch(Service, name, patch, namespace=namespace, patch_type=PatchType.MERGE)
    return []


# ---- DNSZone


@kopf.on.create(GROUP, VERSION, "dnszones")
@kopf.on.resume(GROUP, VERSION, "dnszones")
@kopf.timer(GROUP, VERSION, "dnszones", interval=AGAIN_S, initial_delay=AGAIN_S)
def keep_zone(body: kopf.Body, patch: kopf.Patch, **_: Any) -> None:
    """Create the zone of a DNSZone unless it is there."""
    namespace, spec = body["metadata"]["namespace"], body["spec"]
    try:
        to = node(namespace, find_cluster(client(), namespace, spec.get("cluster", "")))
        create_zone(to, records.absolute(spec["name"]))
        zone = to.ask("GET", f"/v1/zones/{quote(spec['name'], safe='')}")
    except (NotThere, Refused) as error:
        raise later(patch, body, error) from None
    patch.status["serial"] = zone["serial"]
    tell(patch, body, True, "Served", f"serial {zone['serial']}")


@kopf.on.delete(GROUP, VERSION, "dnszones")
def drop_zone(body: kopf.Body, patch: kopf.Patch, **_: Any) -> None:
    """Delete the zone too, if the resource says so."""
    namespace, spec = body["metadata"]["namespace"], body["spec"]
    if spec.get("deletionPolicy") != "Delete":
        return
    try:
        name = find_cluster(client(), namespace, spec.get("cluster", ""))
        if records.absolute(spec["name"]) in _named_zones(namespace, name):
            return
        to = node(namespace, name)
        to.ask("DELETE", f"/v1/zones/{quote(spec['name'], safe='')}?force=true")
    except NoCluster:
        return  # the zone went with its cluster
    except NotThere as error:
        raise later(patch, body, error) from None
    except Refused as error:
        if error.status != 404:
            raise later(patch, body, error) from None


def _named_zones(namespace: str, name: str) -> set[str]:
    """Return the zones of the cluster *name* that resources name which are there to stay."""
    is_only = list(find_clusters(client(), namespace)) == [name]
    found = set()
    for kind in (Zone, Cluster):
        for each in client().list(kind, namespace=namespace):
            if each.metadata.deletionTimestamp is None:
                spec = each.spec
                zones = [spec] if kind is Zone else spec.get("zones", ())
                own = each.metadata.name if kind is Cluster else spec.get("cluster")
                if own == name or (not own and is_only):
                    found |= {records.absolute(zone["name"]) for zone in zones}
    return found
