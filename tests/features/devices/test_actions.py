"""Naming devices and moving them into views, on the console and over HTTP; the names of clients."""

import asyncio
import json
from dataclasses import replace

import pytest

from dns_node.config.devices_section import Sender
from dns_node.config.shared_settings import in_force
from dns_node.features.devices.names import KEPT_S, DeviceNames
from dns_node.service.actions.endpoint import Call
from tests.interfaces.fake_node import ME, FakeNode, ask, session_at
from tests.interfaces.http.conftest import Client

MAC = "00:00:5e:00:53:01"
VIEWS = [{"name": "kids", "devices": []}, {"name": "home", "networks": ["10.0.0.0/8"]}]


@pytest.fixture
def node(tmp_path):
    made = FakeNode(tmp_path, data_dir=str(tmp_path))
    do(made, f"SETTINGS views {json.dumps(VIEWS)}", 'DEVICE set "Kim\'s TV" 10.0.0.7 view=kids')
    yield made
    made.close()


def do(node, *lines):
    for line in lines:
        reply = ask(session_at(node), line)
        assert reply.exit_status == 0, reply


def stored(node):
    with node.store.snapshot() as snapshot:
        devices, views = (
            json.loads(snapshot.setting(each) or "[]") for each in ("devices", "views")
        )
    return devices, {view["name"]: view.get("devices") for view in views}


def test_a_device_keeps_its_view_when_it_is_renamed_or_gets_other_identifiers(node):
    do(node, "SETTINGS views.kids.devices 10.0.0.7", f'DEVICE set "kim\'s tv" {MAC} id=TV')
    do(node, 'DEVICE rename "Kim\'s TV" Screen')
    device = {"name": "Screen", "macs": [MAC], "ids": ["tv"]}
    assert stored(node) == ([device], {"kids": ["Screen"], "home": None})


def test_a_device_is_in_one_view_and_leaves_it_when_it_is_removed(node):
    do(node, 'DEVICE set "Kim\'s TV" view=home')
    assert stored(node)[1] == {"kids": [], "home": ["Kim's TV"]}
    do(node, 'DEVICE set "Kim\'s TV" no-view', "DEVICE set Tablet view=kids 10.0.0.8")
    assert stored(node)[1] == {"kids": ["Tablet"], "home": []}
    do(node, "DEVICE remove tablet")
    assert stored(node)[1] == {"kids": [], "home": []}


@pytest.mark.parametrize(
    "line",
    [
        "DEVICE set Other 10.0.0.7",
        "DEVICE set Other 10.0.0.8 view=kid",
        "DEVICE set Other view=kids",
        "DEVICE set Living room 10.0.0.8",
        'DEVICE set "Other 10.0.0.8',
        "DEVICE set Other id=short roaming",
        "DEVICE set 10.0.0.8 10.0.0.9",
        "DEVICE rename Unknown Other",
        "DEVICE remove Unknown",
        "DEVICE view=kids",
    ],
)
def test_a_wrong_line_changes_nothing(node, line):
    before = stored(node)
    assert ask(session_at(node), line).exit_status == 1
    assert stored(node) == before


def test_http_names_a_device_and_lists_it_with_its_view(node):
    client, path = Client(node, "allow all"), "/v1/devices/Printer%2F2"
    assert client.ask("PUT", path, {"macs": [MAC.upper()], "view": "home"})[0] == 200
    assert client.ask("PUT", path, {"addresses": ["printer"]})[0] == 422
    found = client.ask("GET", "/v1/devices")[1]["devices"]
    assert [(each["name"], each["macs"], each["view"]) for each in found] == [
        ("Kim's TV", [], "kids"),
        ("Printer/2", [MAC], "home"),
    ]
    assert [client.ask("DELETE", path)[0] for _ in range(2)] == [200, 404]


def test_why_asks_as_a_device(node):
    ask(session_at(node), 'WHY games.example device="Kim\'s TV" AAAA')
    assert (node.workers.asked[-1]["device"], node.workers.asked[-1]["type"]) == ("kim's tv", 28)


def test_a_record_that_points_to_localhost_names_no_client(node):
    do(
        node,
        *(f"ADD: ns1.example.com {data}" for data in ("A 127.0.0.1", "AAAA ::1", "A 10.0.0.9")),
    )
    senders = map(Sender, ("127.0.0.1", "::1", "10.0.0.9"))
    found = asyncio.run(DeviceNames(node).find(Call(node, ME), senders))
    assert found == {Sender("10.0.0.9"): "ns1.example.com"}


def test_a_given_name_goes_before_a_reverse_lookup_and_that_before_a_zone(node):
    do(node, "ADD: nas.home.example A 10.0.0.8 force", "ADD: files.home.example A 10.0.0.8")
    with node.store.snapshot() as snapshot:
        settings = in_force(node.settings, dict(snapshot.settings()))
    node.launch = replace(node.launch, settings=settings)
    names, call = DeviceNames(node), Call(node, ME)

    def find():
        senders = [Sender("10.0.0.7"), Sender("10.0.0.8")]
        return list(asyncio.run(names.find(call, senders)).values())

    node.workers.replies = {0: {"name": ""}}
    assert find() == ["Kim's TV", "nas.home.example"]
    node.workers.replies = {0: {"name": "storage.lan"}}
    assert find() == ["Kim's TV", "nas.home.example"]
    node.reactor.advance(KEPT_S)
    assert find() == ["Kim's TV", "storage.lan"]
    node.reactor.advance(KEPT_S)
    node.workers.replies = {}
    assert find() == ["Kim's TV", "storage.lan"]
    assert names.search(call, "Storage.lan") == {"10.0.0.8"}
    assert names.search(call, "tv") == {"10.0.0.7"}


@pytest.mark.parametrize(
    "rules", ["allow all on a.example", "deny read on home.example\nallow all"]
)
def test_an_account_that_may_not_read_every_zone_gets_no_names(node, rules):
    do(node, "ADD: nas.home.example A 10.0.0.8 force")
    client = Client(node, *rules.splitlines())
    for path in ("devices", "queries?client=nas", "queries/csv", "statistics"):
        assert client.ask("GET", f"/v1/{path}")[0] == 403


@pytest.mark.parametrize("key", ["logging.ignored_clients", "logging.uncounted_clients"])
def test_a_device_stays_left_out_when_it_is_renamed_or_removed(node, key):
    def ignored():
        with node.store.snapshot() as snapshot:
            return json.loads(snapshot.setting(key))

    do(node, f"""SETTINGS {key} ["10.1.0.0/16", "kim's tv"]""")
    do(node, 'DEVICE rename "Kim\'s TV" Screen')
    assert ignored() == ["10.1.0.0/16", "Screen"]
    do(node, "DEVICE remove Screen")
    assert ignored() == ["10.1.0.0/16", "10.0.0.7"]
    removal = node.store.shared_snapshot().revision()
    do(node, f"SETTINGS {key} add 10.2.0.0/16")
    do(node, f"UNDO {removal}")
    assert set(ignored()) == {"10.1.0.0/16", "10.2.0.0/16", "Screen"}


@pytest.mark.parametrize("key", ["logging.ignored_clients", "logging.uncounted_clients"])
def test_an_ignored_client_that_matches_nothing_is_refused_or_reported(node, key):
    def add(item):
        return ask(session_at(node), f"SETTINGS {key} add {item}")

    for mistyped in ("10.0.0.300", "10.0.0.7/8", "10.0.0.*", "fd00:::1"):
        assert add(mistyped).exit_status == 1
    assert "warning" in str(add("printer"))
    assert "warning" not in str(add(MAC.upper()))
