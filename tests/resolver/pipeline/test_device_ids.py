"""A roaming device is resolved in the view of its id, alike by the native core and by Python."""

import subprocess

import dns.message
import dns.rcode
import pytest

from dns_node.query_log.kept_queries import delete_log
from dns_node.transports.native_core import CHOICE_VARIABLE, NATIVE, PYTHON
from tests.resolver.pipeline.clients import addresses, ask
from tests.resolver.pipeline.test_stream_clients import (
    FramingClient,
    Http2Client,
    await_in_flight,
    begun_natively,
)
from tests.resolver.pipeline.test_views import with_lab
from tests.resolver.pipeline.upstream import Upstream
from tests.transports.secure_client import connect, make_certificate
from tests.transports.test_devices import over_https, port_of, unverified
from tests.transports.test_kept_queries import read_lines
from tests.transports.worker_process import DEADLINE_S, WorkerProcess, settings_of

PHONE, WATCH = "phone-0123456789", "watch-0123456789"
AT_HOME = "127.0.0.9"
IN_NO_VIEW, IN_LAB = ["192.0.2.1"], ["192.0.2.2"]


@pytest.fixture(params=[pytest.param(NATIVE, marks=pytest.mark.needs("native")), PYTHON])
def is_native(request, monkeypatch):
    monkeypatch.setenv(CHOICE_VARIABLE, request.param)
    return request.param == NATIVE


@pytest.fixture
def lab_server():
    with Upstream() as server:
        server.address = IN_LAB[0]
        yield server


@pytest.fixture
def settings(lab_server):
    """Yield settings with the phone in the view lab, and no recursion for 127.0.0.1."""
    with Upstream() as server:
        settings = with_lab(server, lab_server)
        settings["views"][0] |= {"devices": ["Phone"], "blocked_names": ["games.example."]}
        yield settings | {
            "access": {"recursion": [AT_HOME]},
            "logging": {"keep_queries": True},
            "devices": [
                {"name": "Phone", "ids": [PHONE], "roaming": True},
                {"name": "Watch", "ids": [WATCH], "roaming": True},
            ],
        }


@pytest.fixture
def worker(own_zones, settings, is_native):
    make_certificate(own_zones)
    delete_log(own_zones / "queries")
    with WorkerProcess(own_zones, encrypted=True, quic=True, **settings) as running:
        yield running


def connect_as(worker, device_id, kind="tls"):
    server_name = f"{device_id}.dns.example"
    return unverified().wrap_socket(connect(worker, kind), server_hostname=server_name)


def apply(worker, settings):
    worker.send({"do": "settings", "settings": settings_of(**settings)})


@pytest.mark.needs("kdig")
@pytest.mark.parametrize("kind", ["tls", "https", "quic"])
def test_a_device_gets_the_answers_and_policy_of_its_view(worker, own_zones, is_native, kind):
    assert addresses(ask(worker, "web.example.", source=AT_HOME)) == IN_NO_VIEW
    command = [
        "kdig", "@127.0.0.1", "-p", str(port_of(worker, kind)), f"+tls-sni={PHONE}.dns.example",
        f"+{kind}", "+short", "web.example", "web.example", "games.example",
    ]  # fmt: skip
    assert subprocess.check_output(command, text=True, timeout=DEADLINE_S).split() == IN_LAB * 2
    lines = read_lines(own_zones, 4)[1:]
    assert [line["source"] for line in lines] == ["upstream", "cache", "blocked"]
    assert {(line["view"], line["device_id"]) for line in lines} == {("lab", PHONE)}
    count = worker.count()
    assert (count["message_cache_hits"], count["message_cache_misses"]) == (1, 3)
    assert (count["recursion_blocked"], count["queries_tcp"], count["replies_tcp"]) == (1, 3, 3)
    assert begun_natively(worker) == (3 if is_native else 0)


@pytest.mark.needs("curl")
def test_curl_is_resolved_in_the_view_of_its_path(worker, is_native):
    reply = dns.message.from_wire(over_https(worker, "dns.example", f"/dns-query/{PHONE}"))
    assert addresses(reply) == IN_LAB and begun_natively(worker) == int(is_native)


def test_each_request_of_a_connection_has_the_id_of_its_own_path(worker):
    expected = {f"/{PHONE}": IN_LAB, "": IN_NO_VIEW, f"/{PHONE}/": IN_LAB, f"/{PHONE}0": []}
    with connect_as(worker, WATCH, "https") as connection:
        client = Http2Client(connection)
        for suffix in [*expected, *reversed(expected)]:
            client.path = "/dns-query" + suffix
            for name in ("a.example.", "b.example.", "c.example."):
                assert addresses(client.ask(name)) == expected[suffix]


def test_a_query_that_falls_back_keeps_its_id(worker, lab_server):
    with connect_as(worker, "unlisted", "https") as connection:
        client = Http2Client(connection)
        client.path = f"/dns-query/{PHONE}"
        client.ask("first.example.")
        client.ask("second.example.")
        assert client.ask("away.ours.").answer[-1][0].address == IN_LAB[0]
        lab_server.rcode = dns.rcode.SERVFAIL
        assert client.ask("broken.example.").rcode() == dns.rcode.SERVFAIL


def test_new_settings_apply_to_an_open_connection(worker, settings, lab_server):
    with connect_as(worker, PHONE) as connection:
        client = FramingClient(connection)
        lab_server.holds = True
        client.send("web.example.")
        await_in_flight(worker, 1)
        settings["views"][0]["devices"] = []
        apply(worker, settings)
        lab_server.holds = False
        client.receive()
        assert addresses(client.ask("web.example.")) == IN_NO_VIEW
        apply(worker, settings | {"devices": []})
        assert client.ask("web.example.").rcode() == dns.rcode.REFUSED


def test_a_roaming_device_is_refused_once_the_resolver_is_off(worker, settings):
    with connect_as(worker, PHONE) as connection:
        client = FramingClient(connection)
        assert addresses(client.ask("web.example.")) == IN_LAB
        apply(worker, settings | {"access": {"recursion": []}})
        for name in ("web.example.", "new.example."):
            assert client.ask(name).rcode() == dns.rcode.REFUSED
