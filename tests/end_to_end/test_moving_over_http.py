"""Importing another nameserver with POST /v1/imports."""

import json
import threading
from base64 import b64encode
from collections.abc import Callable, Iterator
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from typing import Any

import pytest

from dns_node.integrations.importing.actions import UPLOAD_DIR
from dns_node.integrations.importing.checklist import (
    SwitchTask,
)
from dns_node.integrations.importing.model.differences import Gap, describe_gaps
from dns_node.integrations.importing.request import FILES_MAX, UPLOAD_OCTETS_MAX
from dns_node.transports.http.client import fetch
from tests.end_to_end.cluster import Cluster
from tests.end_to_end.ports import free_ports
from tests.end_to_end.powerdns_server import KEY, ZONES, PowerDns, ask
from tests.end_to_end.resetting import reset
from tests.integrations.importing.test_uploads import ZONE, zone_statement
from tests.worlds import WORLD

pytestmark = pytest.mark.long

Node = tuple[Cluster, Callable[..., Any]]

FILES = {
    "named.conf": 'include "/etc/bind/zones.conf";',
    "zones.conf": zone_statement("a.test", "/srv/db.a") + zone_statement("b.test", "/srv/db.b"),
    "db.a": ZONE,
}


@pytest.fixture(scope="module")
def shared_node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Cluster, int]]:
    """A cluster of one node, and its HTTP port."""
    (port,) = free_ports(1)
    http = {0: {"http_loc": f"127.0.0.1:{port}"}}
    cluster = Cluster(tmp_path_factory.mktemp("imports"), 1, node_settings=http)
    try:
        yield cluster.start_all(zones=False), port
    finally:
        cluster.stop()


@pytest.fixture
def node(shared_node: tuple[Cluster, int]) -> Node:
    """An empty node, and a function that posts an import and checks the status."""
    cluster, port = shared_node
    reset(cluster)
    token = cluster.done(0, "ACCOUNT", "mover", "administrator").lines[0]

    def post(source: dict[str, Any], status: int = 200, **options: bool) -> Any:
        reply = fetch(
            f"http://127.0.0.1:{port}/v1/imports",
            {"Authorization": f"Bearer {token}", "Content-Type": "application/json"},
            json.dumps({"source": source, **options}).encode(),
            world=WORLD,
            timeout_s=120,
            size_octets_max=1 << 20,
        )
        assert reply.status == status, reply.body
        assert UPLOAD_DIR.encode() not in reply.body
        assert not list(cluster.folder.rglob(UPLOAD_DIR))
        return json.loads(reply.body)

    return cluster, post


def test_an_upload_is_checked_imported_and_removed(node: Node) -> None:
    cluster, post = node

    def upload(texts: dict[str, str], status: int = 200, **options: bool) -> Any:
        files = [
            {"path": path, "content": b64encode(text.encode()).decode()}
            for path, text in texts.items()
        ]
        source = {"kind": "upload", "configuration": "named.conf", "files": files}
        return post(source, status, **options)

    upload(FILES | {"../db.b": ZONE}, 422)
    upload(FILES | {"large": "x" * UPLOAD_OCTETS_MAX}, 413)
    upload(FILES | {str(number): "" for number in range(FILES_MAX)}, 413)
    assert "/etc/bind/zones.conf" in str(upload({"named.conf": FILES["named.conf"]}, 422))

    report = upload(FILES, dry_run=True)
    assert (report["complete"], report["changed"]) == (False, ["a.test."])
    topics = {section["topic"]: section["lines"] for section in report["sections"]}
    assert "/srv/db.b" in topics["not_imported"][0]
    first, *_, last = report["sections"][-1]["lines"]
    assert SwitchTask.ERRORS.value in first and SwitchTask.VERIFY.value in last
    assert "a.test" not in str(cluster.done(0, "ZONES").lines)

    report = upload(FILES | {"db.b": ZONE})
    assert (report["complete"], report["changed"]) == (True, ["a.test.", "b.test."])
    assert "a.test" in str(cluster.done(0, "ZONES").lines)
    assert "by http mover" in cluster.done(0, "HISTORY", "a.test").lines[0]
    assert not report["gaps"]

    cluster.done(0, "SETTINGS", "transfers.rules", '["allow transfer from 192.0.2.7"]')
    policy = FILES["named.conf"] + "options { response-policy { zone a.test; }; };"
    doubtful = ZONE + "\n@ MX 1 to-alias\nto-alias CNAME other.example.\n"
    report = upload(FILES | {"named.conf": policy, "db.a": doubtful}, dry_run=True)
    lines = [line for section in report["sections"] for line in section["lines"]]
    assert report["gaps"] == ["blocks_less", "admits_more"]
    assert describe_gaps(set(Gap)) in lines[0] and describe_gaps(set(Gap)) in lines[-1]
    (warnings,) = (each["lines"] for each in report["sections"] if each["topic"] == "warnings")
    assert sum("to-alias" in line for line in warnings) == 1


def test_an_account_that_loses_its_rights_during_an_import_changes_nothing(node: Node) -> None:
    cluster, post = node
    replies = {
        "config": "[]",
        "zones": '[{"id": "a", "name": "a.test."}]',
        "zones/a": "{}",
        "zones/a/export": ZONE,
    }

    class Api(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            path = self.path.removeprefix("/api/v1/servers/localhost/")
            if path == "config":
                cluster.done(0, "ACCOUNT", "mover", "viewer")
            self.send_response(200)
            self.end_headers()
            self.wfile.write(replies.get(path, "[]").encode())

    with HTTPServer(("127.0.0.1", 0), Api) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        url = f"http://127.0.0.1:{server.server_port}"
        report = post({"kind": "powerdns", "url": url, "key": "key"})
        server.shutdown()
    assert not report["complete"] and "mover" in str(report["sections"])
    assert "a.test" not in str(cluster.done(0, "ZONES").lines)


@pytest.mark.needs("pdns_server")
def test_powerdns_is_imported_with_its_key(node: Node, tmp_path: Path) -> None:
    _, post = node
    old = PowerDns(tmp_path)
    try:
        zone = {"name": "p.test.", "kind": "Native", "nameservers": ["ns.test."]}
        ask(old.port, KEY, "POST", ZONES, zone)
        source = {"kind": "powerdns", "url": f"http://127.0.0.1:{old.port}"}
        post(source | {"key": "wrong"}, 422)
        assert post(source | {"key": KEY})["changed"] == ["p.test."]
    finally:
        old.stop()
