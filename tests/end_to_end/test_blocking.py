"""Lists of names to block on a real node: all of them are followed, whatever happens to one."""

import gzip
import json
import os
import time
from collections.abc import Iterator
from functools import partial
from http.server import SimpleHTTPRequestHandler
from pathlib import Path
from typing import Any

import dns.message
import pytest

from tests.end_to_end.cluster import Cluster
from tests.end_to_end.dns_client import exchange, rcode_text
from tests.end_to_end.http_client import fetch
from tests.end_to_end.ports import free_ports
from tests.end_to_end.resetting import reset
from tests.end_to_end.waiting import eventually
from tests.end_to_end.web_servers import Listener
from tests.resolver.pipeline.upstream import Upstream
from tests.simulator.running import world

pytestmark = pytest.mark.simulated


class _Quiet(SimpleHTTPRequestHandler):
    def log_message(self, *_: object) -> None:
        """Say nothing."""


class Blocking:
    """One node that resolves by an upstream of ours, and a web server with the files in
    *folder*."""

    def __init__(self, cluster: Cluster, http_port: int, web_port: int, folder: Path):
        self.cluster, self.http_port, self.folder = cluster, http_port, folder
        self.url = f"http://127.0.0.1:{web_port}/"
        self.token = cluster.done(0, "ACCOUNT", "ops", "administrator").lines[0]

    def upload(self, zone: str, text: str) -> tuple[int, dict[str, Any]]:
        """Send a block list; return the status of the reply and its JSON."""
        return self.send("PUT", f"block-lists/{zone}", text.encode(), "text/dns")

    def send(
        self, method: str, path: str, octets: bytes, kind: str = "application/json"
    ) -> tuple[int, dict[str, Any]]:
        """Send a request; return the status of the reply and its JSON."""
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": kind}
        status, reply = fetch(self.http_port, f"/v1/{path}", method, octets, headers)
        return status, json.loads(reply)

    def follow(self, *lists: str) -> None:
        """Put exactly these lists in force."""
        names = ", ".join(f'"{name}"' for name in lists)
        self.cluster.done(0, "SETTINGS", "recursion.policy.block_lists", f"[{names}]")

    def blocks(self, name: str) -> bool:
        """Return whether a client is told that *name* does not exist."""
        query = dns.message.make_query(name, "A")
        reply = exchange(self.cluster.ports[0], query, timeout_s=5)
        return rcode_text(reply) == "NXDOMAIN"

    def wait_blocked(self, *names: str) -> None:
        """Wait until all *names* are blocked."""
        for name in names:
            eventually(lambda name=name: self.blocks(name), 20, f"{name} to be blocked")


@pytest.fixture(scope="module")
def shared_node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Cluster, int]]:
    """A node that resolves, and its HTTP port."""
    [port] = free_ports(1)
    with Upstream() as upstream:
        settings = {
            "access": {"recursion": ["127.0.0.0/8"]},
            "recursion": {
                "mode": "forwarding", "upstreams": [f"127.0.0.1:{upstream.port}"],
                "validation": False, "fallback": False,
            },
        }  # fmt: skip
        served = {0: {"http_loc": f"127.0.0.1:{port}"}}
        cluster = Cluster(
            tmp_path_factory.mktemp("node"), 1, settings=settings, node_settings=served
        )
        try:
            cluster.start_all(zones=False)
            yield cluster, port
        finally:
            cluster.stop()


@pytest.fixture()
def blocking(shared_node: tuple[Cluster, int], tmp_path: Path) -> Iterator[Blocking]:
    """A node that follows no list yet."""
    cluster, port = shared_node
    reset(cluster)
    eventually(lambda: "no policy zones" in cluster.say(0, "POLICY").out, 30, "the lists to go")
    eventually(lambda: "hosts.txt" not in cluster.say(0, "STATUS").out, 30, "their alarms to end")
    with Listener(partial(_Quiet, directory=str(tmp_path))) as web:
        yield Blocking(cluster, port, web.server_port, tmp_path)


def test_four_lists_of_all_kinds_block_at_once_and_after_a_restart(blocking: Blocking) -> None:
    names = [f"ads.{kind}.test-zone" for kind in ("office", "home", "web", "hand")]
    (blocking.folder / "hosts.txt").write_text(f"0.0.0.0 {names[2]}\n")
    blocking.cluster.done(0, "ADD:", f"{names[3]}.hand.rpz", "CNAME", ".")
    assert blocking.upload("office.rpz", names[0])[0] == 200
    assert blocking.upload("home.rpz", names[1])[0] == 200
    blocking.follow()
    eventually(lambda: not any(map(blocking.blocks, names)), 20, "no list to be in force")
    blocking.follow("office.rpz", "home.rpz", f"{blocking.url}hosts.txt", "hand.rpz")
    blocking.wait_blocked(*names)
    assert not blocking.blocks("www.elsewhere.test-zone")
    blocking.cluster.restart_hard(0)
    blocking.wait_blocked(*names)
    assert "policy" not in blocking.cluster.say(0, "STATUS").out
    (blocking.folder / "hosts.txt").unlink()
    blocking.cluster.restart_hard(0)
    blocking.cluster.done(0, "POLICY", "update")
    eventually(lambda: "hosts.txt" in blocking.cluster.say(0, "STATUS").out, 20, "an alarm")
    assert all(map(blocking.blocks, names)), "the last good version stays in force"


def test_a_list_can_not_take_all_names_away_but_the_operator_can(blocking: Blocking) -> None:
    names = "ads.web.test-zone", "ads.office.test-zone"
    (blocking.folder / "hosts.txt").write_text(f"{names[0]}\n*\ntest-zone\n")
    status, made = blocking.upload("office.rpz", f"{names[1]}\n*\ntest-zone\n")
    assert status == 200 and "2 names left out" in " ".join(made["notes"])
    blocking.follow("office.rpz", f"{blocking.url}hosts.txt", "hand.rpz")
    blocking.wait_blocked(*names)
    assert not blocking.blocks("www.elsewhere.test-zone")
    assert "2 left out (*: " in blocking.cluster.say(0, "POLICY").out
    blocking.cluster.done(0, "ADD:", "*.hand.rpz", "CNAME", ".")
    blocking.wait_blocked("www.elsewhere.test-zone")


def test_filters_block_and_exempt_alike_by_upload_and_from_the_web(blocking: Blocking) -> None:
    for source in "upload", "web":
        text = f"||{source}.test-zone^\n@@||good.{source}.test-zone^\n/^{source}[0-9]+/\n"
        if source == "web":
            (blocking.folder / "filters.txt").write_text(text)
            blocking.cluster.done(
                0, "SETTINGS", "recursion.policy.block_lists", "add", f"{blocking.url}filters.txt"
            )
        else:
            assert blocking.upload("office.rpz", text)[0] == 200
        blocking.wait_blocked(f"ads.{source}.test-zone", f"{source}7.test-zone")
        assert not blocking.blocks(f"www.good.{source}.test-zone")
        assert not blocking.blocks(f"{source}.other.test-zone")


def test_an_upload_may_have_other_names_but_not_far_fewer(blocking: Blocking) -> None:
    def offer(word: str, count: int) -> int:
        names = (f"{word}{number}.test-zone\n" for number in range(count))
        return blocking.upload("office.rpz", "".join(names))[0]

    assert [offer("a", 500), offer("b", 400), offer("c", 90)] == [200, 200, 409]
    blocking.wait_blocked("b7.test-zone")
    assert not blocking.blocks("a7.test-zone")


def test_a_list_takes_the_place_of_a_list_and_of_no_other_zone(blocking: Blocking) -> None:
    node = blocking.cluster
    node.done(0, "ADD:", "www.example.net", "A", "192.0.2.1")
    before = node.say(0, "EXPORT", "example.net").out, node.say(0, "SETTINGS").out
    status, refused = blocking.upload("example.net", "ads.example")
    assert status == 409 and "this cluster" in refused["detail"]
    assert "ZONE remove" in refused["detail"]
    assert before == (node.say(0, "EXPORT", "example.net").out, node.say(0, "SETTINGS").out)
    for number in range(2):
        assert blocking.upload("office.rpz", f"ads{number}.test-zone")[0] == 200
    blocking.wait_blocked("ads1.test-zone")
    assert "office.rpz." in node.say(0, "POLICY").out


def test_of_a_list_and_a_zone_that_are_made_at_once_one_stays_whole(blocking: Blocking) -> None:
    for number in range(8):
        name = f"n{number}.test-zone"
        zone = json.dumps({"name": name}).encode()
        with world().new_pool("clients", 2) as pool:
            listed = pool.submit(blocking.upload, name, "ads.example")
            made = pool.submit(blocking.send, "POST", "zones", zone)
        assert sorted([listed.result()[0], made.result()[0]]) == [200, 409]
        is_list = "ads.example" in blocking.cluster.say(0, "EXPORT", name).out
        assert is_list == (listed.result()[0] == 200)
        is_followed = name in blocking.cluster.say(0, "SETTINGS").out
        assert is_followed == is_list


def test_lists_that_are_uploaded_at_once_are_all_in_force(blocking: Blocking) -> None:
    names = [f"ads{number}.test-zone" for number in range(5)]
    with world().new_pool("clients", len(names)) as pool:
        sent = [pool.submit(blocking.upload, f"l{n}.rpz", name) for n, name in enumerate(names)]
    assert [each.result()[0] for each in sent] == [200] * len(names)
    blocking.wait_blocked(*names)


def test_a_page_in_place_of_a_list_leaves_its_names_blocked(blocking: Blocking) -> None:
    hosts, node = blocking.folder / "hosts.txt", blocking.cluster
    hosts.write_text("".join(f"0.0.0.0 ads{number}.test-zone\n" for number in range(500)))
    blocking.follow(f"{blocking.url}hosts.txt")
    blocking.wait_blocked("ads499.test-zone")
    for contents in "<!DOCTYPE html>\nWelcome\n", "Welcome\n":
        hosts.write_text(contents)
        os.utime(hosts, (0, time.time() + 60))  # Last-Modified has only whole seconds.
        node.done(0, "POLICY", "update")
        eventually(lambda: "hosts.txt" in node.say(0, "STATUS").out, 20, "an alarm")
        assert "500 rules" in node.say(0, "POLICY").out and blocking.blocks("ads7.test-zone")
    blocking.follow()
    eventually(lambda: "no policy zones" in node.say(0, "POLICY").out, 20, "the list to go")
    blocking.follow(f"{blocking.url}hosts.txt")
    eventually(lambda: not blocking.blocks("ads7.test-zone"), 20, "the new list to be accepted")


def test_an_allow_list_with_a_password_beats_a_gzipped_upload(blocking: Blocking) -> None:
    cluster, packed = blocking.cluster, gzip.compress(b"ads.example\nshop.example\n")
    assert blocking.send("PUT", "block-lists/office.rpz", packed, "text/dns")[0] == 200
    blocking.wait_blocked("shop.example")
    allowed = blocking.folder / "allowed"
    allowed.write_text("shop.example\n")
    os.utime(allowed, (0, 0))
    url = f"{blocking.url}allowed".replace("//", "//me:sesame@")
    cluster.done(0, "SETTINGS", "recursion.policy.allow_lists", "add", url)
    eventually(lambda: not blocking.blocks("shop.example"), 20, "the name to be allowed")
    why = cluster.done(0, "WHY", "shop.example").lines
    assert any(url.replace("sesame", "***") in line for line in why)

    def count() -> int:
        zones = blocking.send("GET", "resolver/policy", b"")[1]["zones"]
        return int(zones[-1]["hits"]["nxdomain"])

    before = count()
    assert all(blocking.blocks("ads.example") for _ in range(20))
    allowed.write_text("ads.example\n")
    cluster.done(0, "WHY", "ads.example")
    assert count() == before + 20
    query = dns.message.make_query("ads.example", "A")
    [soa] = exchange(cluster.ports[0], query, timeout_s=5).authority
    assert (soa.name, soa.ttl) == (query.question[0].name, 10)
    cluster.done(0, "POLICY", "update")
    eventually(lambda: not blocking.blocks("ads.example"), 20, "the list to be updated")
    cluster.done(0, "SETTINGS", "recursion.policy.allow_lists", "remove", url)
    files = (path for path in cluster.folder.rglob("*") if path.is_file())
    assert not [path for path in files if b"sesame" in path.open("rb").read(32 << 20)]
