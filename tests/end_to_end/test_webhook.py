"""The webhook of whole nodes: test messages, logins, and alarms whose cause lasts."""

import base64
import json
import socket
from http.server import BaseHTTPRequestHandler

import pytest

from tests.end_to_end.cluster import Cluster
from tests.end_to_end.ports import free_ports
from tests.end_to_end.waiting import eventually
from tests.end_to_end.web_servers import Listener
from tests.simulator.running import world

pytestmark = [pytest.mark.simulated, pytest.mark.long]

LOGIN = "Basic " + base64.b64encode(b"me:hush/hush").decode()


class Handler(BaseHTTPRequestHandler):
    """Takes the messages that have the right login. Otherwise it quotes the path."""

    def do_POST(self):
        message = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        is_known = self.headers["Authorization"] == LOGIN
        if is_known:
            self.server.received.append(message)
        self.send_response(200 if is_known else 401)
        self.end_headers()
        self.wfile.write(b"" if is_known else f"no entry to {self.path}".encode())

    def log_message(self, *_):
        """Print nothing."""


@pytest.fixture(scope="module")
def receiver():
    made = Listener(Handler)
    made.received = []
    yield made
    made.server_close()


@pytest.fixture(scope="module")
def cluster(request, tmp_path_factory, receiver):
    made = Cluster(tmp_path_factory.mktemp("webhook"), nodes=getattr(request, "param", 1))
    try:
        made.start_all(zones=False)
        set_url(made, receiver, "hush%2Fhush")
        yield made
    finally:
        made.stop()


def set_url(cluster, receiver, password):
    url = f"http://me:{password}@127.0.0.1:{receiver.server_port}/private-path"
    cluster.done_with_keys(0, "SETTINGS", "alarms.webhook", url)


def states(receiver, word):
    """Return the states that were sent, by node and subject, for the subjects that have *word*."""
    found = {}
    for each in receiver.received:
        if word in each["subject"]:
            found.setdefault((each["node"], each["subject"]), []).append(each["state"])
    return found


def assert_lasts(receiver, word, seconds):
    world().clock.sleep(seconds)
    assert all(each == ["firing"] for each in states(receiver, word).values())


def wait_for_ends(receiver, word):
    def has_ended():
        return all(each == ["firing", "resolved"] for each in states(receiver, word).values())

    eventually(has_ended, 90, "one end for each beginning")


def test_a_test_message_reports_the_answer_and_no_secret(cluster, receiver):
    set_url(cluster, receiver, "wrong-password")
    refused = cluster.say(0, "WEBHOOK", "test")
    set_url(cluster, receiver, "hush%2Fhush")
    said = refused.out + refused.err
    assert refused.status == 1 and "401" in said and "no entry" in said
    cluster.done(0, "WEBHOOK", "test")
    assert states(receiver, "test") == {("0", "test"): ["firing"]}
    assert "private-path" not in said + cluster.say(0, "HISTORY").out
    assert "hush" not in cluster.say(0, "SETTINGS").out
    files = [each for each in cluster.data_dir(0).rglob("*") if each.is_file()]
    assert not any(b"hush%2Fhush" in each.read_bytes() for each in files)


def test_a_failing_list_stays_an_alarm_when_another_is_added(cluster, receiver):
    first, second = cluster.folder / "first.txt", cluster.folder / "second.txt"
    second.write_text("ads.example\n")
    slow = Listener(SlowList)
    try:
        urls = first.as_uri(), f"http://127.0.0.1:{slow.server_port}/list"
        for url in urls:
            cluster.say(0, "LIST", "add", url)
        eventually(lambda: len(states(receiver, "policy")) == 2, 60, "both alarms")
        cluster.say(0, "LIST", "add", second.as_uri())
        assert_lasts(receiver, "policy", 10)
        first.write_text("more.example\n")
        cluster.done(0, "LIST", "remove", urls[1])
        wait_for_ends(receiver, "policy")
    finally:
        slow.server_close()


def test_quiet_mode_does_not_end_the_alarms_of_a_pool(cluster, receiver):
    cluster.done(0, "ADD: example.com TXT pool")
    cluster.done(0, f"POOL add www.example.com 127.0.0.1 check=tcp:{free_ports(1)[0]}")
    eventually(lambda: states(receiver, "pool"), 60, "the alarm")
    for value in ("true", "false"):
        cluster.done(0, "SETTINGS", "quiet", value)
        assert_lasts(receiver, "pool", 15)
    cluster.done(0, "POOL remove www.example.com")
    eventually(lambda: cluster.is_healthy(0), 30, "the end of the alarm")


def test_many_pools_share_alarms_that_outlast_a_crash_and_end_with_their_cause(cluster, receiver):
    port, names = free_ports(1)[0], [f"site{number}.example.com" for number in range(12)]
    cluster.done(0, "SETTINGS", "quiet", "true")  # All checks begin together.
    cluster.done(0, "ADD: example.com TXT pools")
    for name in names:
        cluster.done(0, f"POOL add {name} 127.0.0.1 check=tcp:{port}")
    cluster.done(0, "SETTINGS", "quiet", "false")
    eventually(lambda: len(states(receiver, "pools ")) == 2, 60, "the alarms")
    cluster.restart_hard(0)
    assert_lasts(receiver, "pools ", 60)
    assert not states(receiver, "site")
    cluster.down(0)
    with socket.create_server(("127.0.0.1", port), backlog=1000):
        cluster.start(0)
        wait_for_ends(receiver, "pools ")
        for name in names:
            cluster.done(0, f"POOL remove {name}")


class SlowList(Handler):
    """Takes a while to say that it has no list."""

    def do_GET(self):
        world().clock.sleep(5)
        self.send_error(404)


@pytest.mark.soak
@pytest.mark.parametrize("cluster", [3], indirect=True)
def test_an_alarm_about_the_leaders_work_outlasts_its_process_and_its_term(cluster, receiver):
    secondary = {"zone": "copy.example", "primaries": [f"127.0.0.1:{free_ports(1)[0]}"]}
    cluster.say(0, "SETTINGS", "transfers.secondaries", json.dumps([secondary]))
    eventually(lambda: len(states(receiver, "copy.example")) == 3, 300, "word from all nodes")
    leader = int(cluster.status(0)["leader"])
    cluster.done(leader, "MOVE-LEADER", str((leader + 1) % 3))
    assert_lasts(receiver, "copy.example", 50)
    cluster.done(0, "SETTINGS", "logging.level", "debug")
    assert_lasts(receiver, "copy.example", 50)
    cluster.done(0, "SETTINGS", "transfers.secondaries", "[]")
    wait_for_ends(receiver, "copy.example")


@pytest.mark.soak
@pytest.mark.parametrize("cluster", [3], indirect=True)
def test_the_alarms_of_a_pool_outlast_the_leader(cluster, receiver):
    cluster.done(0, "ADD: example.com TXT pool")
    cluster.done(0, f"POOL add shop.example.com 127.0.0.1 check=tcp:{free_ports(1)[0]}")
    eventually(lambda: len(states(receiver, "shop")) == 6, 60, "word from all nodes")
    leader = int(cluster.status(0)["leader"])
    cluster.down(leader)
    assert_lasts(receiver, "shop", 60)
    cluster.restart(leader)
    assert_lasts(receiver, "shop", 60)
    cluster.done(0, "POOL remove shop.example.com")
    wait_for_ends(receiver, "shop")


class Proxy(Handler):
    """Takes the messages for one host on the Internet, and can't reach any other."""

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response(200 if self.path == "http://hooks.invalid/alarm" else 503)
        self.end_headers()


def test_a_proxy_is_used_and_is_named_if_it_refuses(tmp_path, monkeypatch, receiver):
    with Listener(Proxy) as proxy:
        monkeypatch.setenv("http_proxy", f"http://me:secret@127.0.0.1:{proxy.server_port}")
        monkeypatch.setenv("no_proxy", "")
        node = Cluster(tmp_path, nodes=1)
        try:
            node.start_all(zones=False)
            node.done_with_keys(0, "SETTINGS", "alarms.webhook", "http://hooks.invalid/alarm")
            node.done(0, "WEBHOOK", "test")
            # This address reaches the loopback interface without looking like it.
            local = f"http://me:hush%2Fhush@0.0.0.0:{receiver.server_port}/"
            node.done_with_keys(0, "SETTINGS", "alarms.webhook", local)
            answer = node.say(0, "WEBHOOK", "test")
            assert answer.status and f" 127.0.0.1:{proxy.server_port}" in str(answer)
            assert "secret@" not in str(answer)
        finally:
            node.stop()
