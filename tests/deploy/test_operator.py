"""What the operator makes of resources."""

import json
import sys
import threading
from pathlib import Path
from types import SimpleNamespace

import pytest
from hypothesis import given
from hypothesis import strategies as st
from ruamel.yaml import YAML

from dns_node.cluster.members.edge_names import make_edge_name
from dns_node.config.environment import read_environment
from dns_node.config.load import parse_settings
from tests.deploy.test_kubernetes import FORMER_DEFAULT, check, clients_of

OPERATOR = Path(__file__).resolve().parents[2] / "deploy" / "operator"
sys.path.insert(0, str(OPERATOR))
pytest.importorskip("kopf")

from dns_node_operator import (  # noqa: E402
    cluster,
    elsewhere,
    load,
    node,
    ownership,
    placement,
    records,
    settings,
    several,
    voters,
)
from dns_node_operator.record_cache import FINALIZER, RecordCache  # noqa: E402
from dns_node_operator.record_controller import BATCH, Queue  # noqa: E402
from dns_node_operator.registrations import read_kubeconfig  # noqa: E402

TEMPLATE = (OPERATOR / "dns_node_operator" / "template.yaml").read_text(encoding="utf-8")
RESOURCES = {
    each["metadata"]["name"]: each
    for each in YAML(typ="safe").load_all(Path(__file__).with_name("resources.yaml"))
}
CLUSTERS = [each for each in RESOURCES.values() if each["kind"] == "DNSCluster"]
SITE = st.builds(
    placement.Site,
    st.text("abcdef", min_size=1, max_size=4),
    st.integers(1, 100).map(float),
    st.integers(0, 5),
    st.integers(0, 30),
    st.sampled_from(("north", "south")),
)
SITES = st.lists(SITE, min_size=1, max_size=6, unique_by=lambda site: site.name)


@pytest.mark.parametrize("resource", CLUSTERS, ids=lambda each: each["metadata"]["name"])
def test_the_objects_of_a_cluster_are_valid(resource):
    objects = cluster.compose(resource, TEMPLATE)
    name = resource["metadata"]["name"]
    check("\n---\n".join(map(json.dumps, objects.values())))
    assert all(each["metadata"]["namespace"] == "default" for each in objects.values())
    found = json.loads(objects["ConfigMap", name]["data"]["dns-config.json"])
    assert parse_settings(found, base_dir="/base").advice == ()
    assert len(found["nodes"]) == objects["StatefulSet", name]["spec"]["replicas"]
    (worker,) = objects["Deployment", f"{name}-workers"]["spec"]["template"]["spec"]["containers"]
    read_environment({each["name"]: each["value"] for each in worker["env"]}, "/base")


def test_voters_are_an_odd_number_and_one_may_be_lost_where_that_matters():
    spec = RESOURCES["shared"]["spec"]
    assert cluster.count_voters(spec) == 3
    assert [cluster.count_voters({"controlPlane": {"replicas": n}}) for n in range(1, 6)] == [
        1, 3, 3, 5, 5,
    ]  # fmt: skip
    assert any("3 voters" in remark for remark in cluster.find_remarks(spec))


def test_a_range_of_workers_is_for_the_autoscaler():
    def find_scaler(**workers):
        meta = {"name": "a", "namespace": "b"}
        objects = cluster.compose({"metadata": meta, "spec": {"workers": workers}}, TEMPLATE)
        scaler = objects.get(("HorizontalPodAutoscaler", "a-workers"))
        return objects["Deployment", "a-workers"]["spec"]["replicas"], scaler and scaler["spec"]

    count, scaler = find_scaler(replicas=3, minReplicas=2, maxReplicas=10)
    assert (count, scaler["minReplicas"], scaler["maxReplicas"]) == (3, 2, 10)
    assert find_scaler(replicas=3, maxReplicas=10, autoscaling={"enabled": False}) == (3, None)
    assert find_scaler(replicas=3) == (3, None)
    assert any("no autoscaling" in each for each in cluster.find_remarks(
        {"workers": {"maxReplicas": 5}, "multiCluster": {"enabled": True}}
    ))  # fmt: skip


def test_a_service_inside_the_cluster_has_no_policy_for_others():
    def find_service(kind):
        meta = {"name": "a", "namespace": "b"}
        spec = {"workers": {"serviceType": kind}}
        return cluster.compose({"metadata": meta, "spec": spec}, TEMPLATE)["Service", "a"]["spec"]

    assert "externalTrafficPolicy" not in find_service("ClusterIP")
    assert find_service("NodePort")["externalTrafficPolicy"] == "Local"


@pytest.mark.parametrize("kind", [None, "LoadBalancer", "NodePort", "ClusterIP"])
def test_only_a_service_inside_the_cluster_resolves_for_private_addresses(kind):
    meta, spec = {"name": "a", "namespace": "b"}, {"workers": {"serviceType": kind}}
    objects = cluster.compose({"metadata": meta, "spec": spec}, TEMPLATE)
    (job,) = (each for key, each in objects.items() if key[0] == "Job")
    assert clients_of(job) == (FORMER_DEFAULT if kind == "ClusterIP" else None)


def test_the_job_goes_where_the_voters_do_with_resources_of_its_own():
    voters = {"tolerations": [{"key": "dns"}], "resources": {"requests": {"cpu": "8"}}}
    resource = {"metadata": {"name": "a", "namespace": "b"}, "spec": {"controlPlane": voters}}
    (job,) = (each for key, each in cluster.compose(resource, TEMPLATE).items() if key[0] == "Job")
    pod = job["spec"]["template"]["spec"]
    assert pod["tolerations"] == voters["tolerations"]
    assert pod["containers"][0]["resources"]["requests"]["cpu"] != "8"


def test_what_the_pods_decide_themselves_is_no_setting_in_force():
    wanted = {"workers": 10, "recursion.mode": "full"}
    assert settings.find_differences(wanted, wanted, {}) == []
    (found,) = settings.find_differences(wanted, wanted, {"workers": True})
    assert found.startswith("workers ")


def test_secondary_zones_are_a_setting():
    zones = [
        {"name": "a.example"},
        {"name": "b.example", "type": "secondary", "primaryNS": "192.0.2.53"},
    ]
    found = cluster.read_secondaries({"zones": zones})
    nodes = {"0": {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:53"}}
    made = parse_settings({"nodes": nodes, "transfers": {"secondaries": found}}, base_dir="/base")
    assert [each.zone for each in made.transfers.secondaries] == ["b.example."]


def test_the_fields_of_a_configuration_are_settings():
    spec = RESOURCES["resolver"]["spec"]
    found = settings.read_settings(spec)
    assert found["recursion.mode"] == "parallel"
    assert found["recursion.cache.prefetch_uses"] == 50
    assert settings.read_port(spec) == 53
    # All of them are keys that a configuration file may have too.
    nodes = {"0": {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:53"}}
    whole = {"nodes": nodes}
    for name, value in found.items():
        *sections, key = name.split(".")
        place = whole
        for section in sections:
            place = place.setdefault(section, {})
        place[key] = value
    parse_settings(whole, base_dir="/base")


def test_weights_are_kept_exactly_and_others_take_over():
    sites = [placement.Site(name, weight) for name, weight in (("a", 50), ("b", 30), ("c", 20))]
    assert placement.place(10, sites) == {"a": 5, "b": 3, "c": 2}
    assert placement.place(10, placement.without(sites, {"a"})) == {"a": 0, "b": 6, "c": 4}


def test_geographic_placement_spreads_over_regions_unless_some_are_named():
    registered = {"a": {"region": "eu"}, "b": {"region": "eu"}, "c": {"region": "us"}}

    def placed(**more):
        distribution = {"strategy": "Geographic", **more}
        places = [{"clusterRef": name} for name in registered]
        spec = {"multiCluster": {"workerPlacements": places, "globalDistribution": distribution}}
        sites = placement.read_sites(spec, registered)
        return placement.place(12, sites, *placement.read_spread(spec))

    assert placed() == {"a": 3, "b": 3, "c": 6}
    assert placed(regionAffinity=["eu"]) == {"a": 6, "b": 6, "c": 0}


@given(total=st.integers(0, 60), sites=SITES)
def test_all_workers_are_placed_as_far_as_there_is_room(total, sites):
    placed = placement.place(total, sites)
    least = sum(min(site.least, site.most) for site in sites)
    assert sum(placed.values()) == max(least, min(total, sum(site.most for site in sites)))
    for site in sites:
        assert min(site.least, site.most) <= placed[site.name] <= site.most


def figures(site, *loads):
    """Return the figures of a worker in *site* for each of *loads*."""
    return [
        {
            "id": make_edge_name(lambda _, number=number: bytes([number] * 6), site),
            "figures": {"rates": {"queries_udp": load - 1.0, "queries_tcp": 1.0}},
        }
        for number, load in enumerate(loads)
    ]


def follow(members, before):
    """Return where ten workers are when their figures are *members*."""
    sites = [placement.Site(name) for name in ("paris", "rome", "ap-southeast-north-1")]
    loads = load.measure(members, [site.name for site in sites])
    return placement.place(10, load.weigh(sites, loads), before=before)


def test_workers_follow_the_load_but_do_not_wander():
    far = several.name_site("ap-southeast-north-1")
    even = follow([{"id": "0", "figures": None}], {})
    assert sorted(even.values()) == [3, 3, 4]
    placed = follow([*figures("paris", 250, 250), *figures("rome", 300), *figures(far, 200)], even)
    assert placed == {"paris": 5, "rome": 3, "ap-southeast-north-1": 2}
    near = [*figures("paris", 450), *figures("rome", 330), *figures(far, 220)]
    assert follow(near, placed) == placed
    moved = follow([*figures("paris", 10), *figures("rome", 990), *figures(far, 1)], placed)
    assert moved == {"paris": 1, "rome": 8, "ap-southeast-north-1": 1}


def test_the_load_is_averaged_and_a_cluster_without_figures_keeps_its_own():
    found = load.average({"paris": 100.0, "rome": 7.0}, {"paris": 200.0, "oslo": 5.0}, 60)
    assert 115 < found["paris"] < 120
    assert (found["rome"], found["oslo"]) == (7.0, 5.0)


@given(total=st.integers(0, 60), sites=SITES, data=st.data())
def test_workers_that_were_placed_stay_there(total, sites, data):
    names = [site.name for site in sites]
    before = data.draw(st.dictionaries(st.sampled_from(names), st.integers(0, 30)))
    placed = placement.place(total, sites, before=before)
    assert placement.place(total, sites, before=placed) == placed


def test_an_object_belongs_to_the_cluster_that_made_it():
    each = {"metadata": {}}
    ownership.mark(each, "1")
    assert ownership.is_own(each["metadata"], "1") and not ownership.is_own(each["metadata"], "2")
    assert ownership.is_own({"ownerReferences": [{"uid": "1"}]}, "1")
    assert not ownership.is_own({"annotations": None}, "1")


def test_the_status_says_why_workers_have_no_place():
    running = {"cluster": "paris", "workers": 4, "phase": "Running"}
    unknown = {"cluster": "rome", "workers": 0, "phase": "Not registered"}
    assert several.find_missing([running, unknown], 4) == ""
    found = several.find_missing([running, unknown], 6)
    assert found == "4 of 6 workers have a place; rome: not registered"


def record_set(name, day, host="www.Example.com", namespace="web", **spec):
    """Return a DNSRecordSet that was created on this *day*."""
    meta = {"namespace": namespace, "name": name, "uid": name, "generation": 1,
            "resourceVersion": "1", "creationTimestamp": f"2026-12-0{day}T00:00:00Z",
            "finalizers": [FINALIZER]}  # fmt: skip
    spec |= {"name": host, "type": "A", "records": ["192.0.2.1"]}
    return {"kind": "DNSRecordSet", "metadata": meta, "spec": spec}


def test_the_oldest_resource_of_a_cluster_has_the_name():
    cache = RecordCache()
    cache.update(record_set("a", 3))
    cache.update(record_set("b", 2, "www.example.com.", cluster="dns"))
    cache.update(record_set("c", 1, cluster="other"))
    cache.update(record_set("d", 1, namespace="other"))
    assert cache.find_owner("web", {"", "dns"}, ("www.example.com.", "A")).name == "b"


def test_an_event_concerns_only_its_resource_and_younger_rivals():
    cache = RecordCache()
    for each in record_set("old", 1), record_set("young", 3), record_set("far", 3, "example.net"):
        cache.update(each)
    assert {each.name for each in cache.update(record_set("new", 2))} == {"new", "young"}
    assert not cache.update({**record_set("new", 2), "status": {"observedGeneration": 1}})
    assert {each.name for each in cache.forget("new")} == {"young"}


def test_a_changed_resource_overtakes_the_periodic_check():
    queue, last = Queue(), 2 * BATCH - 1
    for number in range(last + 1):
        queue.add(number, is_changed=False)
    queue.add(last, is_changed=True)
    assert [*queue.take(), *queue.take()] == [last, *range(last)]
    assert not queue


def test_others_take_over_only_after_the_threshold():
    spec = RESOURCES["global"]["spec"]
    assert several.find_away(spec, {"paris": 299.0, "rome": 0.0}, {}) == set()
    assert several.find_away(spec, {"paris": 301.0, "rome": 0.0}, {}) == {"paris"}


@pytest.mark.parametrize("placed", [("",), ("", "paris", "rome")], ids=len)
def test_nodes_elsewhere_find_the_voters_by_their_names(placed):
    objects = cluster.compose(RESOURCES["global"], TEMPLATE, 0, len(placed))
    several.expose_voters(objects, "global", 1)
    assert objects["Service", "global-voter-0"]["spec"]["type"] == "LoadBalancer"
    join, both = {"worker": "eA=="}, {"worker": "eA==", "voter": "eA=="}
    https, founding = {"tls.crt": "eA=="}, {"password": "eA=="}
    secrets = {"global-join": both, "global-founding": founding, "global-https": https}
    addresses = {f"global-{number}": f"203.0.113.{number}" for number in range(len(placed))}
    found = several.compose_elsewhere(objects, "global", "paris", 5, placed, addresses, secrets)
    check("\n---\n".join(map(json.dumps, found)))
    made = {(each["kind"], each["metadata"]["name"]): each for each in found}
    endpoints = made["EndpointSlice", "global-peers-elsewhere"]["endpoints"]
    names = {each["hostname"] for each in endpoints}
    assert names == {f"global-{n}" for n, site in enumerate(placed) if site != "paris"}
    assert made.keys() <= {*several.name_elsewhere("global")}
    assert made["Deployment", "global-workers"]["spec"]["replicas"] == 5
    # Only clusters with voters get what a voter may know.
    has_voters = "paris" in placed
    assert made["Secret", "global-join"]["data"] == (both if has_voters else join)
    assert (("Secret", "global-founding") in made) == has_voters


def test_a_load_balancer_may_have_only_a_name():
    from lightkube.resources.core_v1 import Service

    status = {"loadBalancer": {"ingress": [{"hostname": "localhost"}]}}
    client = SimpleNamespace(get=lambda *_, **__: Service.from_dict({"status": status}))
    assert elsewhere.read_address(client, "dns-voter-0", "dns") == "127.0.0.1"


HA = {
    "controlPlane": {"replicas": 3},
    "multiCluster": {"enabled": True},
    "highAvailability": {
        "enabled": True,
        "controlPlanePlacements": [
            {"clusterRef": "rome", "priority": 2},
            {"clusterRef": "paris", "priority": 1, "preferredLeader": True},
        ],
    },
}


def test_the_loss_of_one_of_three_clusters_leaves_a_majority():
    assert voters.place_voters(HA, "") == ("", "paris", "rome")
    assert voters.place_voters({**HA, "controlPlane": {"replicas": 5}}, "") == (
        "", "", "paris", "paris", "rome",
    )  # fmt: skip
    placed = voters.place_voters(HA, "rome")  # here is rome
    assert placed == ("", "", "paris")
    assert any("without rome, nothing" in each for each in voters.find_remarks(HA, placed, "rome"))
    assert not list(voters.find_remarks(HA, ("", "paris", "rome"), ""))


def test_voters_are_added_but_never_moved_or_removed():
    assert voters.keep((), ("", "paris")) == voters.keep(("",), ("", "paris")) == ("", "paris")
    for before in (("", "", ""), ("", "rome", "paris"), ("", "paris", "rome", "oslo", "oslo")):
        assert voters.keep(before, ("", "paris", "rome")) == before
        assert any("never moved" in each for each in voters.find_remarks(HA, before, ""))


def test_each_cluster_runs_its_part_of_the_voters():
    placed = ("", "", "paris", "paris", "rome")
    resource = {"metadata": {"name": "ha", "namespace": "default"}, "spec": HA}
    members = voters.compose_members(HA, placed, "")
    assert members["preferred_leaders"] == ["2", "3"]
    objects = cluster.compose(resource, TEMPLATE, None, len(placed), members)
    found = json.loads(objects["ConfigMap", "ha"]["data"]["dns-config.json"])
    assert len(parse_settings(found, base_dir="/base").nodes) == 5
    numbers = []
    for site in ("", "paris", "rome"):
        part = voters.cut(objects, "ha", placed, site)
        check(json.dumps(part))
        first = part["spec"].get("ordinals", {}).get("start", 0)
        numbers += range(first, first + part["spec"]["replicas"])
    assert numbers == [0, 1, 2, 3, 4]


def test_the_voters_of_only_one_cluster_are_replaced_at_a_time():
    marks = {voters.REVISION: "new", voters.PLACED: ",paris,rome"}
    new = {"metadata": {"annotations": marks}}
    old, busy = voters.State("old", True), voters.State("new", False)
    assert voters.may_change("paris", new, {"paris": old, "rome": old})
    assert not voters.may_change("paris", new, {"paris": old, "rome": busy})
    assert voters.may_change("rome", new, {"paris": old, "rome": busy})
    assert voters.may_change("paris", new, {"paris": None, "rome": busy})
    # What never started can be mended.
    assert voters.may_change("paris", new, {"paris": voters.State("old"), "rome": busy})
    other = voters.State("old", True, ("", "rome", "paris"))
    assert not voters.may_change("paris", new, {"paris": other, "rome": old})


def test_names_stay_what_they_are_and_objects_in_their_namespace():
    meta = {"name": "53", "namespace": "cluster-name"}
    objects = cluster.compose({"metadata": meta, "spec": {}}, TEMPLATE)
    assert {each["metadata"]["namespace"] for each in objects.values()} == {"cluster-name"}
    assert objects["StatefulSet", "53"]["metadata"]["name"] == "53"


def test_an_endpoint_without_a_name_does_not_stop_others():
    meta = {"namespace": "web", "name": "a"}
    spec = {"endpoints": [{"recordType": "A"}, {"dnsName": "a.example", "targets": ["192.0.2.1"]}]}
    resource = {"kind": "DNSEndpoint", "metadata": meta, "spec": spec}
    assert [each.key for each in records.read_endpoint(resource)] == [("a.example.", "A")]


def test_a_resource_reaches_only_clusters_in_its_namespace():
    service = SimpleNamespace(metadata=SimpleNamespace(name="dns-http", uid="1"))
    client = SimpleNamespace(list=lambda *_, **__: [service])
    assert node.find_cluster(client, "web", "dns") == node.find_cluster(client, "web") == "dns"
    with pytest.raises(node.NoCluster):
        node.find_cluster(client, "web", "../../other/secrets/dns")


@pytest.mark.parametrize("user", [{"exec": {"command": "sh"}}, {"tokenFile": "/token"}])
def test_a_kubeconfig_runs_no_programs_and_reads_no_files(user):
    found = {
        "clusters": [{"name": "a", "cluster": {"server": "https://192.0.2.1"}}],
        "users": [{"name": "a", "user": {"token": "x"}}],
        "contexts": [{"name": "a", "context": {"cluster": "a", "user": "a"}}],
        "current-context": "a",
    }
    assert read_kubeconfig(json.dumps(found).encode())
    found["users"][0]["user"] = user
    with pytest.raises(ValueError, match=next(iter(user))):
        read_kubeconfig(json.dumps(found).encode())


def test_only_one_thread_waits_for_a_cluster_that_does_not_answer(monkeypatch):
    is_asked, may_end = threading.Event(), threading.Event()

    def connect(_):
        is_asked.set()
        assert may_end.wait(30)
        raise TimeoutError

    monkeypatch.setattr(node.Node, "_connect", connect)
    found = node.Node(None, "web", "dns")
    may_end.set()
    with pytest.raises(node.NotThere):
        found.ask("GET", "/")
    is_asked.clear()
    may_end.clear()

    def wait():
        with pytest.raises(node.NotThere):
            found.ask("GET", "/")

    thread = threading.Thread(target=wait)
    thread.start()
    assert is_asked.wait(30)
    with pytest.raises(node.NotThere):
        found.ask("GET", "/")  # at once
    may_end.set()
    thread.join()
