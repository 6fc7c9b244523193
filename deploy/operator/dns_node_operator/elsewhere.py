"""The parts of a DNSCluster that run in other Kubernetes clusters: workers and voters."""

import contextlib
import datetime
import socket
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import Any

import kopf
from lightkube import Client
from lightkube.models.meta_v1 import ObjectMeta
from lightkube.resources.apps_v1 import Deployment, StatefulSet
from lightkube.resources.core_v1 import ConfigMap, Namespace, Secret, Service
from lightkube.resources.discovery_v1 import EndpointSlice
from lightkube.resources.policy_v1 import PodDisruptionBudget

from dns_node_operator import load, several
from dns_node_operator.cluster import Objects, find, is_placed
from dns_node_operator.handling import client
from dns_node_operator.node import NotThere
from dns_node_operator.ownership import Foreign, apply_own, delete_own, find_object, mark
from dns_node_operator.placement import Site, place, read_sites, read_spread, without
from dns_node_operator.registrations import Registered, connect
from dns_node_operator.voter_sets import VoterSets
from dns_node_operator.voters import cut

_MADE = (
    ConfigMap, Deployment, EndpointSlice, PodDisruptionBudget, Secret, Service, StatefulSet,
)  # fmt: skip
_KINDS = {kind.__name__: kind for kind in _MADE}


@dataclass(frozen=True, slots=True)
class Plan:
    """How many workers each registered cluster gets, and where the *voters* run.  *loads* are in
    queries per second, and were *measured* at that time."""

    counts: dict[str, int]
    registered: Registered
    voters: tuple[str, ...]
    loads: dict[str, float]
    measured: str

    @property
    def count_here(self) -> int:
        """How many workers run in this cluster."""
        return self.counts.get(self.registered.here, 0)

    @property
    def is_unknown(self) -> bool:
        """Whether workers are to follow the load, but there are no figures."""
        return bool(self.measured) and not self.loads

    @property
    def others(self) -> list[str]:
        """The other clusters in which something runs."""
        return sorted({*self.counts, *self.voters} - {self.registered.here, ""})


def plan_workers(
    body: kopf.Body,
    registered: Registered,
    voters: tuple[str, ...],
    ask_for_figures: Callable[[], list[Any]],
) -> Plan:
    """Decide where the workers of a DNSCluster run.  *ask_for_figures* returns those of its
    nodes."""
    spec, status = body["spec"], body.get("status", {})
    if not is_placed(spec):
        return Plan({}, registered, voters, {}, "")
    known = {each["cluster"]: each for each in status.get("clusterStatuses", ())}
    sites, measured = read_sites(spec, registered.specs), ""
    loads: dict[str, float] = {}
    if find(spec, "multiCluster.globalDistribution.strategy") == "FollowLoad":
        loads, measured = _measure(status, known, sites, ask_for_figures)
        sites = load.weigh(sites, loads)
    before = {name: each["workers"] for name, each in known.items()}
    away = several.find_away(spec, registered.silent_s, before)
    counts = place(
        spec.get("workers", {}).get("replicas", 3), without(sites, away),
        *read_spread(spec), before if loads else {},
    )  # fmt: skip
    return Plan(counts, registered, voters, loads, measured)


def run_elsewhere(
    body: kopf.Body, patch: kopf.Patch, objects: Objects, plan: Plan, sets: VoterSets
) -> None:
    """Run what a DNSCluster has in the other clusters; its status then says how that went.  Raises
    NotThere until the voters have addresses and the workers have a token; Foreign."""
    name, registered = body["metadata"]["name"], plan.registered
    status = body.get("status", {})
    addresses: dict[str, str] = {}
    secrets: dict[str, dict[str, Any]] = {}
    if plan.others:
        addresses = _expose_voters(body, objects, plan)
        secrets = _read_secrets(body, has_founders=len(set(plan.voters)) > 1)
        _lead_to_others(body, objects, plan.voters, addresses)
    states = [
        _run_site(site, body, objects, plan, sets, addresses, secrets)
        for site in dict.fromkeys([*plan.counts, *plan.others])
    ]
    wanted = {each["clusterRef"] for each in find(body["spec"], "multiCluster.workerPlacements")
              or ()} | {*plan.others}  # fmt: skip
    before = {each["cluster"] for each in status.get("clusterStatuses", ())}
    left = [site for site in sorted(before & registered.specs.keys() - wanted - {registered.here})
            if not _leave(registered.specs[site], body)]  # fmt: skip
    missing = sorted(wanted - registered.specs.keys() - {*plan.others})
    for phase, names in (("Not registered", missing), ("Leaving", left)):
        states += [{"cluster": site, "workers": 0, "phase": phase} for site in names]
    patch.status["clusterStatuses"] = states
    patch.status["loadMeasured"] = plan.measured or None
    patch.status["voterAddresses"] = addresses
    if secrets and f"{name}-join" not in secrets:
        raise NotThere(f"there is no Secret {name}-join yet")


def _run_site(
    site: str,
    body: kopf.Body,
    objects: Objects,
    plan: Plan,
    sets: VoterSets,
    addresses: dict[str, str],
    secrets: dict[str, dict[str, Any]],
) -> dict[str, Any]:
    """Run workers and voters in the cluster *site*; return its state."""
    name, registered = body["metadata"]["name"], plan.registered
    state = {"cluster": site, "workers": plan.counts.get(site, 0), "phase": "Running"}
    if count := plan.voters.count("" if site == registered.here else site):
        state["voters"] = count
    if site in plan.loads:
        state["queriesPerSecond"] = round(plan.loads[site], 1)
    if site not in registered.specs:
        return {**state, "phase": "Not registered"}
    if registered.silent_s[site]:
        return {**state, "phase": "Offline"}
    if site == registered.here:
        return state
    own = several.compose_elsewhere(
        objects, name, site, state["workers"], plan.voters, addresses, secrets
    )
    if site in plan.voters:
        part = cut(objects, name, plan.voters, site)
        own += [part] if sets.begin(site, part) else []
    return state | _run(registered.specs[site], body, own)


def _measure(
    status: dict[str, Any],
    known: dict[str, dict[str, Any]],
    sites: list[Site],
    ask_for_figures: Callable[[], list[Any]],
) -> tuple[dict[str, float], str]:
    """Return the load of each cluster that has figures, and when it was measured."""
    now = datetime.datetime.now(datetime.UTC)
    since = status.get("loadMeasured") or now.isoformat()
    key = "queriesPerSecond"
    loads = {name: each[key] for name, each in known.items() if key in each}
    elapsed_s = (now - datetime.datetime.fromisoformat(since)).total_seconds()
    if loads and elapsed_s < load.EVERY_S:
        return loads, since
    measured = load.measure(ask_for_figures(), [site.name for site in sites])
    return load.average(loads, measured, elapsed_s), now.isoformat(timespec="seconds")


def _run(spec: dict[str, Any], body: kopf.Body, objects: list[dict[str, Any]]) -> dict[str, Any]:
    """Apply the objects in a registered cluster; return what came of it."""
    try:
        _apply_there(connect(spec), body, objects)
    except Foreign as error:
        return {"phase": "Conflict", "message": str(error)}
    except Exception as error:  # whatever it is, the other clusters don't wait for this one
        return {"phase": "Failed", "message": str(error)[:300]}
    return {"phase": "Running"}


def _apply_there(there: Client, body: kopf.Body, objects: Iterable[dict[str, Any]]) -> None:
    uid, namespace = body["metadata"]["uid"], body["metadata"]["namespace"]
    with contextlib.suppress(Exception):  # it may be there already
        there.create(Namespace(metadata=ObjectMeta(name=namespace)))
    made = list(objects)
    for each in made:
        mark(each, uid)
    apply_own(there, made, uid)


def leave_all(body: kopf.Body, registered: Registered) -> None:
    """Remove a DNSCluster from the registered clusters.  Raises NotThere while one of these does
    not answer."""
    states = body.get("status", {}).get("clusterStatuses") or ()
    others = registered.specs.keys() - {registered.here}
    sites = [each["cluster"] for each in states if each["cluster"] in others]
    if left := [site for site in sites if not _leave(registered.specs[site], body)]:
        raise NotThere(f"workers may still run in {', '.join(left)}, which does not answer")


def _leave(spec: dict[str, Any], body: kopf.Body) -> bool:
    """Remove the objects of a DNSCluster from a registered cluster; return whether it did so."""
    meta = body["metadata"]
    name, namespace = meta["name"], meta["namespace"]
    try:
        there = connect(spec)
        for kind, called in several.name_elsewhere(name):
            delete_own(there, _KINDS[kind], called, namespace, meta["uid"])
    except Exception:  # see _run
        return False
    return True


def _expose_voters(body: kopf.Body, objects: Objects, plan: Plan) -> dict[str, str]:
    """Return the external address of each voter by its name, after making what gives it one.
    Raises NotThere until all are there; Foreign."""
    name = body["metadata"]["name"]
    known: Mapping[str, str] = body.get("status", {}).get("voterAddresses") or {}
    addresses = {}
    for site in dict.fromkeys(plan.voters):
        numbers = [number for number, each in enumerate(plan.voters) if each == site]
        try:
            if plan.registered.silent_s.get(site, 1.0) if site else False:
                raise NotThere(f"{site} does not answer")
            addresses |= _expose(body, objects, site and plan.registered.specs[site], numbers)
        except Foreign:
            raise
        except Exception as error:  # whatever it is, its voters may still run
            before = {each: known[each] for n in numbers if (each := f"{name}-{n}") in known}
            if len(before) < len(numbers):
                where = f"in {site}: " if site else ""
                raise NotThere(f"{where}{error}") from None
            addresses |= before
    return addresses


def _expose(
    body: kopf.Body, objects: Objects, spec: dict[str, Any] | str, numbers: Iterable[int]
) -> dict[str, str]:
    """Return the addresses of the voters *numbers*, which run here or in the cluster of *spec*."""
    name, namespace = body["metadata"]["name"], body["metadata"]["namespace"]
    there = client()
    if isinstance(spec, dict):
        there = connect(spec)
        made = [several.compose_balancer(objects, name, number) for number in numbers]
        _apply_there(there, body, made)
    return {
        f"{name}-{number}": read_address(there, f"{name}-voter-{number}", namespace)
        for number in numbers
    }


def read_address(there: Client, name: str, namespace: str) -> str:
    """Return the external address of a Service.  Raises NotThere until it has one."""
    service = there.get(Service, name, namespace=namespace)
    balancer = service.status and service.status.loadBalancer
    ingress = (balancer and balancer.ingress) or ()
    if not ingress:
        raise NotThere(f"the Service {name} has no external address yet")
    return ingress[0].ip or _find_address(ingress[0].hostname or "")


def _find_address(host: str) -> str:
    """Return the address of a load balancer that only has a name, as on AWS.  The first one in
    order, as it may have several and must not change with each look.  Raises NotThere."""
    try:
        found = socket.getaddrinfo(host, None, socket.AF_INET, socket.SOCK_STREAM)
    except OSError:
        raise NotThere(f"the load balancer's name {host} has no address yet") from None
    return min(str(address[0]) for *_, address in found)


def _read_secrets(body: kopf.Body, has_founders: bool) -> dict[str, dict[str, Any]]:
    """Return the data of the Secrets that nodes in other clusters need.  Raises NotThere until they
    are there.  The join tokens are made by a cluster, so its founders begin without them."""
    name, namespace = body["metadata"]["name"], body["metadata"]["namespace"]
    secrets = {}
    for part in ("founding", "https", "join"):
        found = find_object(client(), Secret, f"{name}-{part}", namespace)
        if found is not None:
            secrets[f"{name}-{part}"] = dict(found.data or {})
        elif part != "join" or not has_founders:
            raise NotThere(f"there is no Secret {name}-{part} yet")
    return secrets


def _lead_to_others(
    body: kopf.Body, objects: Objects, voters: tuple[str, ...], addresses: Mapping[str, str]
) -> None:
    """Let the names of the voters elsewhere lead there in this cluster too."""
    name = body["metadata"]["name"]
    if len(set(voters)) > 1:
        found = several.compose_endpoints(objects, name, "", voters, addresses)
        kopf.adopt(found, owner=body)
        apply_own(client(), [found], body["metadata"]["uid"])
