"""Roaming devices, and lists with keys, keep working, and nobody sees their secrets."""

import base64
import http.client
import json
import ssl
from contextlib import closing
from http.server import BaseHTTPRequestHandler
from typing import Any

import dns.message

from dns_node.config.devices_section import hash_id
from tests.end_to_end import dns_client
from tests.end_to_end.ports import free_ports
from tests.end_to_end.upgrade.cluster import DEADLINE_S, PUBLIC, UpgradeCluster
from tests.end_to_end.waiting import eventually
from tests.end_to_end.web_servers import Listener

PHONE, LOST = "4f1c9a7e2b6d8035c1e7a9b4", "90d2c47be1a35f68d0c4b7e2"
KEY, OLD_KEY, PASSWORD = "Zk81xQ2mPv77", "Hq55tW0aLc31", "Jd93nB6sEe10"
ABROAD = "127.121.0.9"
"""An address that may not use the resolver."""
BLOCKED = "NXDOMAIN"

_ports: dict[tuple[object, int], int] = {}


class Lists(BaseHTTPRequestHandler):
    """Serves the list /NAME to those who have its secrets. It blocks NAME-VERSION.abroad.net."""

    def do_GET(self) -> None:
        name, _, query = self.path[1:].partition("?")
        login = "Basic " + base64.b64encode(f"me:{PASSWORD}".encode()).decode()
        has_login = name != "login" or self.headers["Authorization"] == login
        self.send_response(200 if query == f"apikey={KEY}" and has_login else 403)
        self.end_headers()
        self.wfile.write(f"0.0.0.0 {name}-{self.server.version}.abroad.net\n".encode())

    def log_message(self, *_: object) -> None:
        pass


def configure(cluster: UpgradeCluster, n: int) -> dict[str, Any]:
    port = _ports.setdefault((cluster.folder, n), free_ports(1)[0])
    return {"nodes": {str(n): {"https_loc": f"127.0.0.1:{port}"}}}


def ask_as(cluster: UpgradeCluster, device_id: str, name: str) -> set[str]:
    """Return the answers of the nodes to a device that asks over HTTPS from `ABROAD`."""
    answers = set()
    for n in cluster.nodes:
        connection = http.client.HTTPSConnection(
            "127.0.0.1", _ports[cluster.folder, n], timeout=20, source_address=(ABROAD, 0),
            context=ssl._create_unverified_context(),
        )  # fmt: skip
        with closing(connection):
            query = dns.message.make_query(name, "A").to_wire()
            headers = {"Content-Type": "application/dns-message"}
            connection.request("POST", f"/dns-query/{device_id}", query, headers)
            reply = dns.message.from_wire(connection.getresponse().read())
        answers.add(" ".join(dns_client.values(reply)) or dns_client.rcode_text(reply))
    return answers


def expect(cluster: UpgradeCluster, device_id: str, name: str, wanted: str) -> None:
    def is_answered() -> bool:
        return ask_as(cluster, device_id, name) == {wanted}

    # A restored node opens the port once it has made its certificate.
    eventually(is_answered, DEADLINE_S, f"{name} {wanted}", ignore=(ConnectionRefusedError,))


def prepare(cluster: UpgradeCluster) -> None:
    server = cluster.notes["server"] = Listener(Lists)
    cluster.upstreams.callback(server.server_close)
    server.version, place = 0, f"127.0.0.1:{server.server_port}"
    view = {
        "name": "abroad", "devices": [PHONE],
        "extra_block_lists": [f"http://me:{PASSWORD}@{place}/login?apikey={KEY}"],
    }  # fmt: skip
    rules = {
        "device": PHONE, "blocked_names": ["own.abroad.net"],
        "extra_block_lists": [f"http://{place}/ads?apikey={KEY}"],
    }  # fmt: skip
    cluster.done(0, f"DEVICE add Phone id={PHONE} roaming")
    cluster.done(0, "SETTINGS views add", json.dumps([view]))
    cluster.done(0, "SETTINGS device_rules add", json.dumps([rules]))
    cluster.done(0, f"DEVICE add Lost id={LOST} roaming")
    cluster.done(0, "DEVICE remove Lost")
    cluster.notes["removal"] = cluster.status(0)["revision"]
    for verb in ("add", "remove"):
        cluster.done(0, f"SETTINGS recursion.policy.allow_lists {verb} http://{place}/?k={OLD_KEY}")
    cluster.notes["token"] = cluster.account("secrets-viewer", "viewer")
    check_service(cluster)


def check_service(cluster: UpgradeCluster) -> None:
    """The phone has its view and its rules, and the nodes can download the lists again."""
    server = cluster.notes["server"]
    server.version += 1
    cluster.done(0, "LIST update")
    for name in ("own", f"ads-{server.version}", f"login-{server.version}"):
        expect(cluster, PHONE, f"{name}.abroad.net", BLOCKED)
    assert ask_as(cluster, PHONE, "other.abroad.net") == {PUBLIC}
    assert ask_as(cluster, hash_id(PHONE), "other.abroad.net") == {"REFUSED"}


def check(cluster: UpgradeCluster) -> None:
    def shown() -> list[str]:
        texts = [
            json.dumps(cluster.http(n, "GET", path, token=cluster.notes["token"]))
            for n in cluster.nodes
            for path in ("/v1/devices", "/v1/settings", "/v1/history?limit=1000", "/v1/alarms")
        ]
        assert hash_id(PHONE) in texts[0]
        return [each for each in secrets if any(each in text for text in texts)]

    secrets = PHONE, LOST, KEY, OLD_KEY, PASSWORD
    eventually(lambda: not shown(), DEADLINE_S, "the secrets to be hidden")
    check_service(cluster)
    cluster.done(0, "UNDO", cluster.notes["removal"])
    expect(cluster, LOST, "other.abroad.net", PUBLIC)
    assert not shown()
