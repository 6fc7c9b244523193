"""One report lists the records of all zones that point to missing names."""

import json

import pytest

from tests.features.zone_checks.test_check import do, found
from tests.interfaces.fake_node import ask, session_at
from tests.interfaces.http.conftest import Client

pytestmark = pytest.mark.usefixtures("no_threads")

REVERSE = "10.in-addr.arpa"
DANGLING = {
    ("mx_dangling", "b"), ("alias_dangling", "shop"), ("spf_target_missing", "b"),
    ("ptr_dangling", "2"), ("ns_dangling", "b"),
}  # fmt: skip


def add_zones(client, *names):
    for name in names:
        body = {"name": name, "name_servers": ["ns.example.net"]}
        assert client.ask("POST", "/v1/zones", body)[0] < 300


@pytest.fixture(autouse=True)
def zones(node, client):
    add_zones(client, "a.example", "b.example", REVERSE)
    records = f"""
        www.a.example A 10.0.0.1; b.example MX 1 gone.a.example.; b.example NS gone.a.example.
        b.example TXT "v=spf1 include:gone.a.example -all"; ok.b.example CNAME www.a.example.
        shop.b.example CNAME gone.a.example.; away.b.example CNAME example.org.
        1.0.0.{REVERSE} PTR www.a.example.; 2.0.0.{REVERSE} PTR gone.a.example.
        3.0.0.{REVERSE} PTR example.org.
    """
    do(node, *(f"ADD: {each.strip()}" for each in records.strip().replace("\n", ";").split(";")))


def dangling(client):
    report = client.ask("GET", "/v1/dangling-records")[1]
    assert report["count"] == len(report["records"])
    findings = (each["finding"] for each in report["records"])
    return {(each["kind"], each["name"].split(".")[0]) for each in findings}


def test_the_report_spans_zones_and_ends_when_the_targets_exist(node, client):
    assert dangling(client) == DANGLING
    assert ask(session_at(node), "CHECK dangling").exit_status == 1
    do(node, "ADD: gone.a.example A 10.0.0.2", 'ADD: gone.a.example TXT "v=spf1 -all"')
    assert ask(session_at(node), "CHECK dangling").exit_status == 0


def test_the_check_of_a_reverse_zone_finds_its_pointers_which_can_be_acknowledged(node, client):
    assert found(client, REVERSE) == {("internal_zone", "10"), ("ptr_dangling", "2")}
    first = client.ask("POST", f"/v1/zones/{REVERSE}/check")[1]["findings"][0]
    do(node, f"CHECK {REVERSE} acknowledge {first['id']}")
    assert dangling(client) == DANGLING - {("ptr_dangling", "2")}


def test_a_views_records_are_checked_as_its_clients_see_the_targets(node, client):
    do(node, "VIEW add lan 10.0.0.0/8", "ADD: nas.a.example A 10.0.0.5 view=lan")
    do(node, "ADD: good.b.example CNAME nas.a.example. view=lan")
    do(node, "ADD: bad.b.example CNAME gone.a.example. view=lan")
    assert dangling(client) == DANGLING | {("alias_dangling", "bad")}


def test_a_pointer_into_a_private_zone_is_not_taken_for_a_missing_public_name(node, client):
    views = [{"name": "lan", "networks": ["10.0.0.0/8"], "zones": ["in.a.example"]}]
    do(node, f"SETTINGS views {json.dumps(views)}")
    add_zones(client, "in.a.example")
    do(node, "ADD: pc.in.a.example A 10.0.0.4", f"ADD: 4.0.0.{REVERSE} PTR pc.in.a.example.")
    assert dangling(client) == DANGLING


@pytest.mark.parametrize(
    ("rules", "wanted"),
    [
        (f"allow read on b.example, {REVERSE}", set()),
        ("allow read on a.example", set()),
        ("allow read names shop.b.example, *.a.example", {("alias_dangling", "shop")}),
    ],
)
def test_an_account_needs_to_read_both_the_record_and_its_target(node, rules, wanted):
    assert dangling(Client(node, rules, name="tenant")) == wanted
