"""CHECK on a node that is a name server of zones in the hierarchy, and resolves for nobody."""

import io
import json
import socket
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

from dns_node.features.zone_checks.internet import QUERIES_MAX
from dns_node.interfaces.console.ctl import run_ctl
from tests.end_to_end.cluster import Cluster
from tests.end_to_end.hierarchy import plan
from tests.end_to_end.hierarchy.hierarchy import Hierarchy
from tests.end_to_end.waiting import eventually
from tests.worlds import WORLD

pytestmark = pytest.mark.slow

NETWORKS = '["198.18.53.0/24", "2001:db8:53::/64"]'
VIEW = {"name": "lan", "networks": ["198.18.53.0/24", "2001:db8:53::/64", "127.0.0.0/8"]}

FAULTY = """
$ORIGIN faulty.north.
$TTL 3600
@ SOA ns1 hostmaster 7 7200 900 1209600 60
@ NS ns1
@ NS ns2
@ NS ns3
@ NS ns4
@ NS ns5
{addresses}
www CNAME gone.signed.north.
@ MX 10 mail.south.
@ TXT "v=spf1 include:five.mail.south include:five.mail.south -all"
news TXT "v=spf1 -all"
news TXT "v=spf1 ip4:192.0.2.1 -all"
"""
PLANTED = {
    ("ns_only_in_parent", "ns6.faulty.north."),
    ("glue_differs", "ns5.faulty.north."),
    ("ds_mismatch", "faulty.north."),
    ("server_lame", "ns3.faulty.north."),
    ("server_silent", "ns4.faulty.north."),
    ("serial_behind", "ns2.faulty.north."),
    ("serial_behind", "ns5.faulty.north."),  # The same mistake: the other servers have serial 1.
    ("alias_dangling", "www.faulty.north."),
    ("mx_dangling", "faulty.north."),
    ("spf_too_many_lookups", "faulty.north."),
    ("spf_multiple", "news.faulty.north."),
}


@contextmanager
def started(hierarchy: Hierarchy, folder: Path, nodes: int) -> Iterator[Cluster]:
    """A cluster whose node 0 answers at the address `plan.NODE`, and is in a view itself."""
    place = hierarchy.place
    assert hierarchy.namespace
    for address in place.addresses(plan.NODE):
        hierarchy.namespace.add(address)
    recursion = {
        "root_hints": str(hierarchy.hints_file()),
        "trust_anchors": str(hierarchy.anchor_file()),
    }
    cluster = Cluster(folder, nodes, settings={"recursion": recursion})
    cluster.wrapper = list(hierarchy.prefix)
    public = [f"{place.address(plan.NODE)}:53", f"[{place.address6(plan.NODE)}]:53"]
    cluster.config["nodes"]["0"]["query_loc"] = [f"127.0.0.1:{cluster.ports[0]}", *public]
    cluster.write_config()
    hosts = (plan.NODE, plan.NSD, plan.REFUSING, plan.SILENT, plan.NSD)  # The glue of ns5 is BIND.
    addresses = "\n".join(
        f"ns{number} A {place.address(host)}\nns{number} AAAA {place.address6(host)}"
        for number, host in enumerate(hosts, 1)
    )
    addresses += f"\nns6 A {place.address(plan.KNOT)}\nns6 AAAA {place.address6(plan.KNOT)}"
    (faulty := folder / "faulty.north.zone").write_text(FAULTY.format(addresses=addresses))
    same = [hierarchy.files.path(plan.zone_of(apex)) for apex in ("good.north.", "hosted.south.")]
    try:
        for n in range(nodes):
            cluster.start(n, zones=[] if n else [faulty, *same])
        for n in range(nodes):
            cluster.wait_ready(n, 120)
        cluster.done(0, "SETTINGS", "zone_checks.allowed_networks", NETWORKS)
        views = [VIEW | {"zones": ["private.counted.south"]}]
        cluster.done(0, "SETTINGS", "views", json.dumps(views))
        yield cluster
    finally:
        cluster.stop()


@pytest.fixture(scope="module")
def node(hierarchy: Hierarchy, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    with started(hierarchy, tmp_path_factory.mktemp("checks"), 1) as cluster:
        yield cluster


def check(node: Cluster, zone: str) -> dict[str, Any]:
    out = io.StringIO()
    status = run_ctl(str(node.data_dir(0)), ("CHECK", zone), out, output="json", world=WORLD)
    assert status == 0, out.getvalue()
    return json.loads(out.getvalue())


def kinds(report: dict[str, Any]) -> set[tuple[str, str]]:
    return {(each["kind"], each["name"]) for each in report["findings"]}


def add(node: Cluster, *records: str) -> None:
    for record in records:
        node.done(0, "ADD:", *record.split())


def create(node: Cluster, zone: str, *servers: str, records: Iterable[str] = ()) -> None:
    """Give the node a zone with the name servers *servers*, and no delegation."""
    lines = [f"{zone} 60 SOA {servers[0]} me.{zone} 1 7200 900 1209600 60"]
    lines += [f"{zone} 60 NS {server}" for server in servers] + [*records]
    (path := node.folder / f"{zone}zone").write_text("\n".join(lines) + "\n")
    node.done(0, "LOAD", str(path))


@contextmanager
def setting(node: Cluster, name: str, value: str, before: str = "default") -> Iterator[None]:
    node.done(0, "SETTINGS", name, value)
    try:
        yield
    finally:
        node.done(0, "SETTINGS", name, before)


def test_a_correct_zone_has_no_finding(node: Cluster) -> None:
    report = check(node, "good.north")
    assert (report["verdict"], report["findings"]) == ("fine", [])
    assert node.say(0, "CHECK", "good.north").status == 0


def test_ten_planted_mistakes_are_found_and_nothing_else(node: Cluster) -> None:
    report = check(node, "faulty.north")
    assert kinds(report) == PLANTED
    assert len({kind for kind, _ in PLANTED}) == 10
    assert all(each["hint"] for each in report["findings"])


def test_a_serial_that_has_just_changed_is_no_mistake(node: Cluster) -> None:
    add(node, "new.hosted.south A 192.0.2.1")
    report = check(node, "hosted.south")
    assert (report["verdict"], kinds(report)) == (
        "fine",
        {("serial_in_transit", "ns2.hosted.south.")},
    )


def test_the_delegation_in_a_parent_zone_of_the_cluster_is_checked(node: Cluster) -> None:
    zone, server = "child.hosted.south.", "ns1.hosted.south."
    create(node, zone, server)
    assert kinds(check(node, zone)) == {("not_delegated", zone), ("one_name_server", zone)}
    add(node, f"zone=hosted.south {zone} NS {server}")
    assert kinds(check(node, zone)) == {("one_name_server", zone)}
    node.done_with_keys(0, "DNSSEC", zone, "on")
    assert kinds(check(node, zone)) == {("one_name_server", zone), ("ds_not_due", zone)}


def test_targets_are_seen_as_from_the_internet_and_private_names_stay_here(
    node: Cluster, hierarchy: Hierarchy
) -> None:
    create(node, "new.south.", "ns1.good.north.", "ns2.good.north.")
    create(node, "plain.south.", "ns1.good.north.")  # The Internet gets it from other servers.
    create(node, "private.counted.south.", "ns1.good.north.")
    add(
        node,
        "view=lan inside.hosted.south A 10.0.0.1",
        "view.new.south CNAME inside.hosted.south.",
        "only-here.plain.south A 192.0.2.1",
        "stale.new.south CNAME only-here.plain.south.",
        "moved.new.south CNAME www.plain.south.",
        "private.new.south CNAME db.private.counted.south.",
        "broken.new.south CNAME www.lame.south.",
        "public.new.south CNAME www.counted.south.",
        "x.private.counted.south CNAME private-partner.counted.south.",
    )
    hierarchy.forget()
    with setting(node, "recursion.policy.blocked_names", "www.counted.south"):
        assert kinds(check(node, "new.south")) == {
            ("not_delegated", "new.south."), ("server_lame", "ns2.good.north."),
            ("alias_dangling", "view.new.south."), ("alias_dangling", "stale.new.south."),
            ("record_unchecked", "private.new.south."), ("lookup_failed", "broken.new.south."),
        }  # fmt: skip
    assert check(node, "private.counted.south")["queries"] == 0
    asked = {entry.qname.lower() for entry in hierarchy.log(host=plan.COUNTED)}
    assert "www.counted.south." in asked and not any("private" in name for name in asked)


def test_name_servers_that_do_not_exist_are_found_for_the_zone_and_its_children(
    node: Cluster,
) -> None:
    create(node, "cuts.south.", "ns1.good.north.")
    add(
        node,
        "cuts.south NS ns.cuts.south.cuts.south.",
        "fine.cuts.south NS ns1.good.north.",
        "dead.cuts.south NS gone.signed.north.",
    )
    findings = check(node, "cuts.south")["findings"]
    assert [each["name"] for each in findings if each["kind"] == "ns_dangling"] == [
        "dead.cuts.south."
    ]
    (server,) = (each for each in findings if each["kind"] == "server_without_address")
    assert '"ns.cuts.south."' in server["hint"]


@pytest.mark.parametrize(
    ("zone", "expected"),
    [
        ("expired.north.", {"server_bogus"}),
        ("island.north.", {"ds_missing"}),
        ("wrongds.north.", {"ds_mismatch"}),
    ],
)
def test_a_broken_chain_of_trust_is_found(
    node: Cluster, hierarchy: Hierarchy, zone: str, expected: set[str]
) -> None:
    node.done(0, "LOAD", str(hierarchy.files.path(plan.zone_of(zone))), "force")
    assert {kind for kind, _ in kinds(check(node, zone))} == {*expected, "one_name_server"}


def test_a_zone_that_has_not_moved_here_yet_is_not_called_broken(node: Cluster) -> None:
    create(node, "rsa.north.", "ns1.good.north.")
    found = {kind for kind, _ in kinds(check(node, "rsa.north"))}
    assert found == {"delegated_elsewhere", "signed_elsewhere", "one_name_server"}


def test_an_internal_address_gets_no_query(node: Cluster, hierarchy: Hierarchy) -> None:
    assert hierarchy.namespace
    hierarchy.namespace.add("10.1.2.3")
    create(node, "probe.south.", "ten.private.south.")
    add(node, "x.probe.south CNAME www.inside.south.")  # That zone has the same name server.
    with hierarchy.socket() as listener:
        listener.bind(("10.1.2.3", 53))
        found = kinds(check(node, "probe.south"))
        with pytest.raises(BlockingIOError):
            listener.recv(512, socket.MSG_DONTWAIT)
    assert {("server_internal", "ten.private.south."), ("lookup_failed", "x.probe.south.")} < found


@pytest.mark.parametrize(
    ("version", "network"), [("-6", "2001:db8:53::/64"), ("-4", "198.18.53.0/24")]
)
def test_a_node_without_ipv6_or_without_root_servers_finds_no_mistake_and_is_not_satisfied(
    node: Cluster, hierarchy: Hierarchy, version: str, network: str
) -> None:
    space = hierarchy.namespace
    assert space
    rule = ("priority", "1", "to", network, "unreachable")
    space.run("ip", version, "rule", "add", "priority", "2", "table", "local")
    space.run("ip", version, "rule", "del", "priority", "0")
    space.run("ip", version, "rule", "add", *rule)
    try:
        report = check(node, "good.north")
    finally:
        space.run("ip", version, "rule", "add", "priority", "0", "table", "local")
        space.run("ip", version, "rule", "del", *rule)
        space.run("ip", version, "rule", "del", "priority", "2")
    assert report["verdict"] == "incomplete", report


@pytest.mark.soak
def test_a_large_zone_causes_a_bounded_number_of_queries(node: Cluster) -> None:
    records = (f"n{n}.large.south. 60 CNAME n{n}.counted.south." for n in range(5000))
    create(node, "large.south.", "ns1.good.north.", records=records)
    report = check(node, "large.south")
    assert report["queries"] < QUERIES_MAX + 100 and report["counts"]["unchecked"] > 3000


@pytest.mark.soak
def test_one_node_runs_the_daily_check_and_all_show_its_alarm_until_the_mistake_is_gone(
    node: Cluster, hierarchy: Hierarchy, tmp_path: Path
) -> None:
    def alarms(n: int) -> list[str]:
        return [line for line in cluster.say(n, "STATUS").lines if "CHECK hosted.south." in line]

    node.stop()  # It has the address.
    with started(hierarchy, tmp_path, 3) as cluster:
        add(cluster, "dead.hosted.south CNAME gone.good.north.")
        cluster.done(0, "SETTINGS", "zone_checks.ignored_zones", "faulty.north")
        cluster.done(0, "SETTINGS", "zone_checks.daily", "true")
        eventually(lambda: all(map(alarms, range(3))), 180, "the alarm on all nodes", 1.0)
        assert sum(" says: " not in alarms(n)[0] for n in range(3)) == 1
        cluster.done(1, "REMOVE:", "dead.hosted.south", "CNAME")
        eventually(lambda: not any(map(alarms, range(3))), 180, "the end of the alarm", 1.0)
