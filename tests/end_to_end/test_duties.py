"""What nodes do beside answering: statistics, backups, jobs and word of alarms."""

import json
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from typing import Any

import h2.connection
import h2.events
import pytest

from dns_node.cluster.members.local_keys import read_keys
from dns_node.features.backups.backup import verify
from tests.end_to_end.cluster import Cluster
from tests.end_to_end.http_client import Http, connect_tls
from tests.end_to_end.ports import free_ports
from tests.end_to_end.waiting import eventually
from tests.end_to_end.web_servers import Listener

pytestmark = [pytest.mark.simulated, pytest.mark.long]

ASYNC = {"Prefer": "respond-async"}


@pytest.fixture(scope="module")
def served(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Http]:
    """Three nodes with HTTP, and an administrator."""
    ports, folder = free_ports(3), tmp_path_factory.mktemp("duties")
    cluster = Cluster(
        folder,
        settings={"backups": {"directory": "kept-{id}"}},
        node_settings={n: {"http_loc": f"127.0.0.1:{port}"} for n, port in enumerate(ports)},
    )
    try:
        cluster.start_all(zones=False)
        yield Http(cluster, ports, "administrator")
    finally:
        cluster.stop()


def wait_for_job(served: Http, n: int, job: Any) -> Any:
    """Return the job of node *n* when it has ended."""

    def ended() -> Any:
        found = served.ask(n, "GET", f"/v1/jobs/{job['id']}")[1]
        return None if found["state"] == "running" else found

    return eventually(ended, 60, "the end of the job")


def names_of_backups(served: Http, n: int) -> list[str]:
    return [each["name"] for each in served.ask(n, "GET", "/v1/backups")[1]["backups"]]


def test_a_backup_is_made_as_a_job_downloaded_and_kept_until_it_is_deleted(
    served: Http, tmp_path: Path
) -> None:
    status, job = served.ask(1, "POST", "/v1/backups", **ASYNC)
    assert status == 202 and job["request"] == "POST /v1/backups"
    made = wait_for_job(served, 1, job)["result"]
    assert str(made["revision"]) == served.cluster.status(1)["revision"]
    where = f"/v1/backups/{made['name']}"
    status, octets = served.ask(1, "GET", where)
    assert (status, len(octets)) == (200, made["size_octets"])
    file = tmp_path / "downloaded"
    file.write_bytes(octets)
    assert verify(str(file), read_keys(served.cluster.data_dir(0)))[-1] == "good"
    operator = served.account("operator", "operator")
    assert served.ask(1, "GET", where, None, operator)[0] == 403
    stolen = "/v1/backups/..%2Fdata%2Fnode-1%2Fnode.key"
    assert served.ask(1, "GET", stolen)[0] == 404
    served.cluster.done(0, "SETTINGS", "backups.keep", "1")
    served.cluster.wait_equal()
    status, second = served.ask(1, "POST", "/v1/backups")
    assert status == 200 and names_of_backups(served, 1) == [second["name"], made["name"]]
    assert served.ask(1, "DELETE", where)[0] == 200
    assert served.ask(1, "GET", where)[0] == 404
    assert served.ask(1, "DELETE", f"/v1/backups/{second['name']}")[0] == 200
    assert names_of_backups(served, 1) == []


def test_every_voter_backs_itself_up_and_raises_an_alarm_when_it_can_not(served: Http) -> None:
    cluster = served.cluster
    (cluster.folder / "kept-2").write_text("no directory")
    cluster.done(0, "SETTINGS", "backups.every", "1d")
    for n in (0, 1):
        eventually(lambda n=n: len(names_of_backups(served, n)) == 1, 30, f"a backup of node {n}")

    def subjects() -> list[str]:
        return [alarm["subject"] for alarm in served.ask(2, "GET", "/v1/alarms")[1]["alarms"]]

    eventually(lambda: "duty backing up" in subjects(), 30, "the alarm")
    cluster.done(0, "SETTINGS", "backups.every", "default")
    eventually(lambda: not subjects(), 30, "the end of the alarm")


def test_a_large_zone_is_imported_as_a_job_that_tells_its_progress(served: Http) -> None:
    names = "".join(f"n{number} A 192.0.2.1\n" for number in range(20_000))
    text = f"$TTL 300\n@ SOA ns hostmaster 1 3600 600 86400 300\n@ NS ns\nns A 192.0.2.53\n{names}"
    status, job = served.ask(0, "POST", "/v1/zones", {"name": "large.test", "file": text}, **ASYNC)
    assert status == 202
    job = wait_for_job(served, 0, job)
    assert job["result"]["zones"] == [{"name": "large.test.", "serial": 1}]
    assert job["done"] == job["total"] == 20_002
    status, problem = served.ask(0, "POST", "/v1/zones", {"name": "large.test"}, **ASYNC)
    assert status == 409, "what is refused at once is no job"


class Receiver(Listener):
    """A webhook that refuses the first request."""

    def __init__(self) -> None:
        self.received: list[Any] = []
        super().__init__(_Handler)


class _Handler(BaseHTTPRequestHandler):
    server: Receiver

    def do_POST(self) -> None:
        length = int(self.headers["Content-Length"])
        self.server.received.append(json.loads(self.rfile.read(length)))
        self.send_response(200 if len(self.server.received) > 1 else 500)
        self.end_headers()

    def log_message(self, *_: object) -> None:
        """Print nothing."""


def test_a_lost_member_is_missing_in_the_statistics_and_the_webhook_is_told(served: Http) -> None:
    cluster, receiver = served.cluster, Receiver()
    try:
        url = f"http://127.0.0.1:{receiver.server_port}/alarms"
        cluster.done(0, "SETTINGS", "alarms.webhook", url)
        cluster.ask(1, "www.example.net")

        def figures() -> dict[str, Any]:
            found = served.ask(0, "GET", "/v1/stats")[1]
            return {each["id"]: each["figures"] for each in found["members"]}

        eventually(lambda: all(figures().values()), 10, "the figures of all")
        found = figures()["1"]
        assert found["counters"]["queries_udp"] >= 1 and found["memory_octets"] > 1 << 20
        cluster.down(2)

        def told(node: str) -> list[str]:
            return [
                each["state"] for each in receiver.received
                if (each["node"], each["subject"]) == (node, "member 2")
            ]  # fmt: skip

        eventually(lambda: told("0") and told("1"), 30, "word of the alarm from both nodes")
        assert figures()["2"] is None
        cluster.restart(2)
        eventually(lambda: told("0")[-1] == told("1")[-1] == "resolved", 30, "word of its end")
        states = [told("0"), told("1")]
        assert sorted(map(len, states)) == [2, 3], "what was refused is sent again, nothing else"
    finally:
        receiver.server_close()


def test_events_come_over_http_2_too(served: Http) -> None:
    with connect_tls(served.ports[1], served.cluster.data_dir(1) / "https.pem", "h2") as client:
        connection = h2.connection.H2Connection()
        connection.initiate_connection()
        connection.send_headers(1, [
            (":method", "GET"), (":scheme", "https"), (":authority", "localhost"),
            (":path", "/v1/events"), ("authorization", f"Bearer {served.token}"),
        ], end_stream=True)  # fmt: skip
        text = b""
        while text.count(b"event: stats") < 2:
            client.sendall(connection.data_to_send())
            for event in connection.receive_data(client.recv(65536)):
                assert not isinstance(event, h2.events.StreamEnded | h2.events.StreamReset)
                if isinstance(event, h2.events.DataReceived):
                    text += event.data
