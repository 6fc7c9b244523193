"""Temporary changes of blocking on a node that has no majority."""

import json
from contextlib import closing
from typing import Any

import dns.message
import dns.rcode
import pytest

from dns_node.config.schedules import parse_instant
from dns_node.service.local_journal import FILE_NAME
from tests.end_to_end import dns_client
from tests.end_to_end.cluster import Cluster
from tests.end_to_end.http_client import connect
from tests.end_to_end.ports import free_ports
from tests.end_to_end.waiting import eventually
from tests.simulator.running import simulation, world

pytestmark = pytest.mark.simulated

RESOLVER = {"mode": "forwarding", "upstreams": ["127.0.0.1:9"], "fallback": False}
"""Nobody answers, so a name that is not blocked fails."""


def home(cluster_of, role: str = "learner") -> Cluster:
    """Return a voter and a second node, which block three names and know a tablet at bedtime."""
    settings = {"recursion": RESOLVER, "access": {"recursion": ["127.0.0.0/8"]}}
    second = {"role": role, "http_loc": f"127.0.0.1:{free_ports(1)[0]}"}
    cluster = cluster_of(nodes=2, settings=settings, node_settings={1: second})
    cluster.start_all(zones=False)
    for line in (
        "BLOCK add ads.example.net chat.example.net games.example.net",
        "DEVICE add Tablet 127.0.4.1",
        "VIEW add kids 127.0.5.0/24",
        "BLOCKING schedule add 00:00-12:00 all device=Tablet",
        "BLOCKING schedule add 12:00-00:00 all device=Tablet",
    ):
        cluster.done(0, line)
    cluster.wait_equal()
    return cluster


def send(cluster: Cluster, token: str, route: str, body: Any = None, **headers: str) -> Any:
    """Return the status and the document with which node 1 answers."""
    headers = {name.replace("_", "-"): value for name, value in headers.items()}
    headers |= {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
    connection = connect(int(cluster.config["nodes"]["1"]["http_loc"].split(":")[1]), timeout_s=30)
    with closing(connection):
        connection.request(*route.split(), body and json.dumps(body), headers)
        reply = connection.getresponse()
        return reply.status, json.load(reply)


def expect(cluster: Cluster, n: int, **blocked: bool) -> None:
    def is_blocked(site: str) -> bool:
        query = dns.message.make_query(f"{site}.example.net", "A")
        reply = dns_client.exchange(cluster.ports[n], query, timeout_s=15)
        return reply.rcode() == dns.rcode.NXDOMAIN

    def is_so() -> bool:
        return {site: is_blocked(site) for site in blocked} == blocked

    eventually(is_so, 30, f"node {n} to block {blocked}", ignore=dns_client.NOT_YET)


def rules(cluster: Cluster, n: int) -> dict[str, Any]:
    found = cluster.document(n, "BLOCKING")
    return {key: found[key] for key in ("everybody", "views", "devices")}


def count_changes(cluster: Cluster, admin: str) -> int:
    """Return the number of revisions that people have made on the console."""
    found = send(cluster, admin, "GET /v1/history")[1]["revisions"]
    return sum(each["door"] == "ctl" and not each["automatic"] for each in found)


def alarms(cluster: Cluster, admin: str) -> list[str]:
    return [each["subject"] for each in send(cluster, admin, "GET /v1/alarms")[1]["alarms"]]


def add_administrator(cluster: Cluster) -> str:
    token = cluster.done(0, "ACCOUNT admin administrator").lines[0]
    cluster.wait_equal()
    return token


def wait_passed_on(cluster: Cluster, n: int) -> None:
    eventually(lambda: not (cluster.data_dir(n) / FILE_NAME).exists(), 60, "an empty journal")


def now_s() -> float:
    return world().clock.time_ns() / 1e9


def test_changes_survive_a_restart_and_reach_the_cluster_once_with_their_ends(cluster_of):
    cluster = home(cluster_of)
    admin = add_administrator(cluster)
    before = count_changes(cluster, admin)
    cluster.down(0)
    began_s = now_s()
    made = cluster.document(1, "ALLOW add chat.example.net for 2h")
    assert now_s() - began_s < 8
    assert made["revision"] == 0 and "local_only" in [each["code"] for each in made["messages"]]
    began_s = now_s()
    for _ in range(2):
        cluster.done(1, "BLOCKING more-time for 30m device=Tablet")
    assert now_s() - began_s < 1
    cluster.done(1, "ALLOW add games.example.net for 5m")
    cluster.done(1, "BLOCK add news.example.net for 1h view=kids")
    expect(cluster, 1, chat=False, games=False, ads=True)
    assert "local changes" in alarms(cluster, admin)

    cluster.down(1)
    cluster.start(1, zones=[])
    expect(cluster, 1, chat=False, games=False, ads=True)
    simulation().skip(300)
    expect(cluster, 1, chat=False, games=True)
    cluster.done(1, "BLOCKING pause for 1h device=Tablet")
    alone = rules(cluster, 1)
    assert abs(parse_instant(alone["devices"][0]["bedtime_lifted_until"]) - began_s - 3600) < 3

    cluster.restart(0)
    wait_passed_on(cluster, 1)
    assert rules(cluster, 0) == rules(cluster, 1) == alone
    assert count_changes(cluster, admin) == before + 5
    expect(cluster, 0, chat=False, games=True)
    eventually(lambda: "local changes" not in alarms(cluster, admin), 5, "the alarm to end")


def test_only_temporary_changes_and_their_early_ends_work_alone(cluster_of):
    cluster = home(cluster_of, "voter")
    cluster.done(0, "ALLOW add chat.example.net for 1h")
    cluster.done(0, "BLOCKING pause for 1h")
    cluster.wait_equal()
    cluster.down(0)
    cluster.done(1, "BLOCKING resume")
    expect(cluster, 1, ads=True, chat=False)
    cluster.done(1, "ALLOW remove chat.example.net")
    expect(cluster, 1, chat=True)
    alone = rules(cluster, 1)
    cluster.done(1, "BLOCKING pause dry-run")
    for line in (
        "ALLOW add ads.example.net",
        "BLOCK add ads.example.net",
        "BLOCK remove ads.example.net",
        "BLOCKING safe-search on",
        "BLOCKING pause device=Tablet view=teens",
        f"BLOCKING pause if-revision={cluster.document(1, 'STATUS')['revision']}",
        "ALLOW add not..valid for 1h",
    ):
        assert cluster.say(1, line).status == 1, line
    hinted = cluster.say(1, "ALLOW add ads.example.net").out
    assert "for 1h" in hinted and "for 1h" not in cluster.say(1, "BLOCK remove ads.example.net").out
    assert rules(cluster, 1) == alone

    cluster.done(1, "BLOCKING pause for 2h")
    cluster.restart(0)
    cluster.done_with_keys(1, "BLOCKING resume")  # It must not overtake the pause.
    wait_passed_on(cluster, 1)
    assert rules(cluster, 0) == alone


def test_both_sides_of_a_partition_keep_their_changes_and_rights_are_checked_again(cluster_of):
    cluster = home(cluster_of)
    mum, dad = (cluster.done(0, f"ACCOUNT {name} parent").lines[0] for name in ("mum", "dad"))
    cluster.wait_equal()
    cluster.cut(0, 1)
    chat, games = ({"names": [f"{n}.example.net"], "duration_s": 3600} for n in ("chat", "games"))
    assert send(cluster, mum, "POST /v1/blocking/allow", chat)[0] == 200
    assert send(cluster, dad, "POST /v1/blocking/allow", games)[0] == 200
    assert send(cluster, dad, "POST /v1/blocking/block", games)[0] == 403
    for _ in range(2):
        route = "POST /v1/blocking/more-time?device=Tablet"
        assert send(cluster, mum, route, {"duration_s": 600}, Idempotency_Key="once")[0] == 200
    assert len(send(cluster, mum, "GET /v1/blocking/local-changes")[1]["changes"]) == 2
    tablet = send(cluster, mum, "GET /v1/blocking/family")[1]["clients"][0]
    assert tablet["device"] == "Tablet" and not tablet["is_bedtime"]
    cluster.done(1, "BLOCKING pause for 10m view=kids")
    for line in (
        "ALLOW add shop.example.net",
        "BLOCK add news.example.net device=Tablet",
        "BLOCKING pause for 2h view=kids",
        "ACCOUNT remove dad",
    ):
        cluster.done(0, line)
    paused = rules(cluster, 0)["views"]

    cluster.heal()
    expect(cluster, 0, chat=False, games=True)
    expect(cluster, 1, chat=False, games=True)
    eventually(lambda: rules(cluster, 0)["devices"][0]["bedtime_lifted_until"], 30, "extra time")
    found = rules(cluster, 0)
    assert found == rules(cluster, 1) and found["views"] == paused
    assert len(found["everybody"]["allowed_names"]) == 2 and found["devices"][0]["blocked_names"]
    own = send(cluster, mum, "GET /v1/blocking/family")[1]["changes"]
    assert [each["undoable"] for each in own] == [True, True]
    admin = add_administrator(cluster)
    [refused] = send(cluster, admin, "GET /v1/blocking/local-changes")[1]["changes"]
    assert refused["account"] == "dad" and refused["refusal"]
    assert "refused local changes" in alarms(cluster, admin)
    simulation().skip(3600)
    wait_passed_on(cluster, 1)


def test_a_childs_pause_and_temporary_rules_keep_their_limits_alone_and_afterwards(cluster_of):
    cluster = home(cluster_of)
    child = cluster.done(0, "ACCOUNT add kim device-pauser Tablet").lines[0]
    cluster.done(0, "BLOCKING filter-aaaa on for 1h")
    admin = add_administrator(cluster)
    cluster.down(0)
    pause = {"duration_s": 3600}
    assert send(cluster, child, "POST /v1/blocking/pause", pause)[0] == 403
    assert send(cluster, child, "POST /v1/blocking/pause?device=Tablet", pause)[0] == 200
    cluster.done(1, "BLOCKING cancel filter-aaaa")
    cluster.done(1, "BLOCKING safe-search on for 1h view=kids")
    alone = rules(cluster, 1)
    assert not alone["everybody"]["temporary_rules"] and alone["views"][0]["temporary_rules"]
    tablet = send(cluster, admin, "GET /v1/blocking/family")[1]["clients"][0]
    assert tablet["paused_until"] and tablet["is_bedtime"]

    cluster.restart(0)
    wait_passed_on(cluster, 1)
    assert rules(cluster, 0) == alone
    tablet = send(cluster, admin, "GET /v1/blocking/family")[1]["clients"][0]
    assert tablet["paused_until"] and tablet["is_bedtime"]


@pytest.mark.parametrize("turns", [24, 28])
def test_extra_time_is_given_once_if_the_other_node_dies_during_the_request(cluster_of, turns):
    cluster = home(cluster_of, "voter")
    leader = int(cluster.document(0, "STATUS")["leader"])
    admin = add_administrator(cluster)
    before, began_s = count_changes(cluster, admin), now_s()
    simulation().after_turns(turns, lambda: cluster.cut(0, 1))
    cluster.done(1 - leader, "BLOCKING more-time for 30m device=Tablet")
    simulation().cancel_after_turns()
    cluster.heal()
    wait_passed_on(cluster, 1 - leader)
    cluster.wait_equal()
    until = rules(cluster, leader)["devices"][0]["bedtime_lifted_until"]
    assert abs(parse_instant(until) - began_s - 1800) < 12
    assert count_changes(cluster, admin) == before + 1
