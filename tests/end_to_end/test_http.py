"""The HTTP interface of a real cluster: any node takes any request, and rights hold on all."""

import http.client
import json
import socket
from collections.abc import Iterator
from typing import Any

import pytest

from tests.end_to_end.cluster import Cluster
from tests.end_to_end.http_client import Http, connect, connect_tls, fetch
from tests.end_to_end.ports import free_ports
from tests.end_to_end.waiting import eventually
from tests.simulator.running import world

pytestmark = pytest.mark.simulated

ZONE = """$TTL 300
@ SOA ns1 hostmaster 7 3600 600 86400 300
@ NS ns1
ns1 A 192.0.2.53
www A 192.0.2.1
"""


@pytest.fixture(scope="module")
def served(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Http]:
    """Three nodes with HTTP."""
    *ports, metrics = free_ports(4)
    cluster = Cluster(
        tmp_path_factory.mktemp("http"),
        node_settings={
            n: {"http_loc": f"127.0.0.1:{port}", "metrics_loc": [f"127.0.0.1:{metrics}"] * (n == 0)}
            for n, port in enumerate(ports)
        },
    )
    try:
        cluster.start_all(zones=False)
        yield Http(cluster, [*ports, metrics])
    finally:
        cluster.stop()


def test_a_zone_is_made_from_a_file_and_exported_again(served: Http) -> None:
    status, made = served.ask(1, "POST", "/v1/zones?wait=all", {"name": "a.test", "file": ZONE})
    assert (status, made["zones"]) == (200, [{"name": "a.test.", "serial": 7}])
    for n in served.cluster.ports:
        served.cluster.wait_answer(n, "www.a.test", "A", ["192.0.2.1"])
    status, text = served.ask(2, "GET", "/v1/zones/a.test/file")
    assert status == 200 and "www.a.test. 300 IN A 192.0.2.1" in text
    assert served.ask(2, "POST", "/v1/zones", {"name": "a.test"})[0] == 409


def test_of_all_who_create_the_same_thing_at_once_one_succeeds(served: Http) -> None:
    admin = served.account("maker", "administrator")
    upload = {"Content-Type": "text/dns", "If-None-Match": "*"}

    def at_once(method: str, target: str, bodies: list[Any], **headers: str) -> list[int]:
        def ask(n: int) -> int:
            return served.ask(n, method, target, bodies[n], admin, **headers)[0]

        with world().new_pool("clients", 3) as pool:
            return sorted(pool.map(ask, served.cluster.ports))

    files = [f"{ZONE}n{n} A 192.0.2.{n}\n" for n in served.cluster.ports]
    zones = [{"name": "once.test", "file": file} for file in files]
    assert at_once("POST", "/v1/zones", zones) == [200, 409, 409]
    assert at_once("PUT", "/v1/zones/twice.test/file", files, **upload) == [200, 412, 412]
    accounts = [{"rules": [f"allow read on n{n}.test"]} for n in served.cluster.ports]
    only_new = {"If-None-Match": "*"}
    assert at_once("PUT", "/v1/accounts/once", accounts, **only_new) == [200, 412, 412]


def test_a_file_with_a_mistake_names_its_line_and_no_path(served: Http) -> None:
    wrong = {"name": "wrong.test", "file": ZONE + "x A 1.2.3\n"}
    status, problem = served.ask(0, "POST", "/v1/zones", wrong)
    assert status == 409 and "line 6" in problem["detail"]
    assert str(served.cluster.folder) not in problem["detail"]
    include = {"name": "wrong.test", "file": f"{ZONE}$INCLUDE {served.cluster.config_file}\n"}
    status, problem = served.ask(0, "POST", "/v1/zones", include)
    assert status == 409 and "raft_loc" not in problem["detail"]


def test_a_zone_is_made_from_a_template_that_was_checked(served: Http) -> None:
    admin = served.account("admin", "administrator")
    setting = "/v1/settings/zone_templates"
    wrong = {"default": ["www.{zone} A 192.0.2.300", "www. A 192.0.2.1"], "mail": ["{zone} MX"]}
    status, problem = served.ask(0, "PUT", setting, {"value": wrong}, admin)
    places = ["zone_templates.default.0", "zone_templates.default", "zone_templates.mail.0"]
    found = [each["detail"].split(":")[0] for each in problem["problems"]]
    assert (status, found) == (409, places)
    right = {
        "default": ["www.{zone} 60 A 192.0.2.1"],
        "mail": ["{zone} MX 10 mx.{zone}", "mx.{zone} A 192.0.2.2", "{zone} NS ns.example.net"],
    }
    assert served.ask(0, "PUT", setting, {"value": right}, admin)[0] == 200
    mail = {"name": "t1.test", "template": "mail"}
    eventually(lambda: served.ask(1, "POST", "/v1/zones", mail)[0] == 200, 10, "the template")
    served.cluster.wait_answer(2, "t1.test", "MX", ["10 mx.t1.test."])
    served.cluster.wait_answer(2, "t1.test", "NS", ["ns.example.net."])
    assert served.ask(1, "POST", "/v1/zones", {"name": "t2.test"})[0] == 200
    served.cluster.wait_answer(2, "www.t2.test", "A", ["192.0.2.1"])
    assert served.ask(2, "GET", "/v1/zones/t2.test")[1]["source"] == "http"


def test_a_token_for_certificates_can_do_nothing_else(served: Http) -> None:
    served.ask(0, "POST", "/v1/zones", {"name": "c.test"})
    token = served.account("acme", "certificates", "c.test")
    challenge = "/v1/rrsets/_acme-challenge.www.c.test/TXT"
    assert served.ask(2, "PUT", challenge, {"records": ['"proof"']}, token)[0] == 200
    refused = [
        ("PUT", "/v1/rrsets/www.c.test/A", {"records": ["192.0.2.1"]}),
        ("PUT", "/v1/rrsets/_acme-challenge.b.test/TXT", {"records": ["x"]}),
        ("PUT", "/v1/rrsets/_acme-challenge.c.test/A", {"records": ["192.0.2.1"]}),
        ("DELETE", "/v1/zones/c.test", None),
        ("POST", "/v1/zones", {"name": "d.test"}),
        ("PUT", "/v1/keys/k", {"value": "v"}),
        ("PUT", "/v1/accounts/acme", {"rules": ["allow all"]}),
        ("POST", "/v1/join-tokens", {}),
        ("GET", "/v1/status", None),
        ("GET", "/v1/zones/c.test/file", None),
    ]
    for method, target, body in refused:
        assert served.ask(2, method, target, body, token)[0] == 403, target
    assert served.ask(2, "GET", "/v1/zones", None, token)[1]["zones"] == []


def test_changes_go_on_when_the_leader_is_killed(served: Http) -> None:
    cluster = served.cluster
    leader = int(cluster.status(0)["leader"])
    other = (leader + 1) % 3
    edits = [
        {"do": "add", "name": f"www.{zone}.test", "type": "A", "records": ["192.0.2.9"]}
        for zone in ("e", "f")
    ]
    cluster.down(leader)
    try:

        def is_made() -> bool:
            return served.ask(other, "POST", "/v1/changes", {"changes": edits})[0] == 200

        eventually(is_made, 30, "a new leader to take the change")
        cluster.wait_answer(other, "www.e.test", "A", ["192.0.2.9"])
        assert served.ask(other, "GET", "/health/write")[0] == 200
    finally:
        cluster.restart(leader)
    _, history = served.ask(other, "GET", "/v1/history?zone=e.test")
    revision = history["revisions"][0]["revision"]
    assert served.ask(other, "POST", f"/v1/history/{revision}/undo")[0] == 200
    cluster.wait_rcode(other, "www.f.test", "REFUSED")


def test_health_needs_no_token_and_no_majority(served: Http) -> None:
    for target in ("/health/live", "/health/ready", "/health/write"):
        assert served.ask(0, "GET", target, token="none") == (200, "ok\n")
    assert served.ask(0, "GET", "/v1/status", token="none")[0] == 401


def test_a_foreign_web_page_can_read_nothing_that_needs_no_token(served: Http) -> None:
    def status(port: int, target: str, host: str) -> int:
        return fetch(port, target, headers={"Host": host, "Authorization": "Bearer x"})[0]

    for port, target in ((served.ports[0], "/health/ready"), (served.ports[3], "/metrics")):
        for host in ("localhost:80", "127.0.0.1", "[::1]:80", socket.gethostname().upper()):
            assert status(port, target, host) == 200, host
        for host in ("pages.example:80", "127.0.0.1.pages.example", "localhost.example"):
            assert status(port, target, host) == 421, host


def test_a_body_that_is_too_large_is_cut_off(served: Http) -> None:
    connection = connect(served.ports[0])
    connection.putrequest("POST", "/v1/changes")
    connection.putheader("Content-Length", str(1 << 30))
    connection.endheaders()
    response = connection.getresponse()
    assert (response.status, b"16 MiB" in response.read()) == (413, True)
    connection.close()


def test_https_is_on_the_same_port_with_a_certificate_to_pin(served: Http) -> None:
    connection = http.client.HTTPConnection("localhost", served.ports[1])
    certificate = served.cluster.data_dir(1) / "https.pem"
    connection.sock = connect_tls(served.ports[1], certificate, "http/1.1")
    connection.request("GET", "/v1/status", headers={"Authorization": f"Bearer {served.token}"})
    assert json.loads(connection.getresponse().read())["node"] == "1"
    connection.close()


def test_events_tell_of_a_change_and_resume_after_the_last_one(served: Http) -> None:
    def events(last: str = "") -> Iterator[tuple[str, str]]:
        connection = connect(served.ports[0])
        headers = {"Authorization": f"Bearer {served.token}", "Last-Event-ID": last}
        connection.request("GET", "/v1/events", headers=headers)
        reply, fields = connection.getresponse(), {}
        try:
            while line := reply.readline().decode():
                name, _, value = line.rstrip("\n").partition(": ")
                if name:
                    fields[name] = value
                else:
                    yield fields["event"], fields.get("id", "")
                    fields = {}
        finally:
            connection.close()

    following = events()
    assert next(following) == ("alarms", "") and next(following) == ("stats", "")
    _, made = served.ask(0, "PUT", "/v1/keys/event", {"value": "1"})
    revision = str(made["revision"])
    assert ("change", revision) in (next(following) for _ in range(20))
    following.close()
    assert next(events(str(made["revision"] - 1))) == ("change", revision)


def test_a_large_zone_file_goes_in_and_comes_out_as_it_was(served: Http) -> None:
    names = "".join(f"host{n}.big.test. 300 IN A 192.0.2.{n % 250}\n" for n in range(30_000))
    soa = "big.test. 300 IN SOA ns1.big.test. hostmaster.big.test. 7 3600 600 86400 300\n"
    file = f"{soa}big.test. 300 IN NS ns1.big.test.\nns1.big.test. 300 IN A 192.0.2.53\n{names}"
    target, kind = "/v1/zones/big.test/file", {"Content-Type": "text/dns"}
    made = served.ask(1, "PUT", target, file, **kind)[1]
    assert made["zones"] == [{"name": "big.test.", "serial": 7}]
    assert sorted(served.ask(1, "GET", target, **kind)[1].splitlines()) == sorted(file.splitlines())
