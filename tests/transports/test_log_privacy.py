"""The privacy choices hold in everything that a worker writes, and in files written earlier."""

import json
import socket

import dns.edns
import dns.message
import dns.query
import pytest

from dns_node.config.worker_settings import Logging
from dns_node.query_log.ignored_queries import Ignored
from dns_node.query_log.privacy import LogPrivacy
from dns_node.query_log.query_filter import QueryFilter
from dns_node.query_log.query_search import Search, search_log
from dns_node.query_log.redacted_files import redact_file
from dns_node.transports.native_core import CHOICE_VARIABLE, NATIVE, PYTHON
from tests.needs import need
from tests.resolver.pipeline.upstream import Upstream, forward
from tests.transports.test_logs import Collector
from tests.transports.worker_process import DEADLINE_S, WorkerProcess, fill
from tests.worlds import WORLD

CLIENT, SUBNET = "127.0.0.77", "198.51.100.0"
ROW = {
    "time": "2027-01-31T18:00:00.000+00:00", "node": "0", "client": CLIENT, "port": 4711,
    "view": "anna", "transport": "udp", "name": "ads.example.", "type": "A", "rcode": "NXDOMAIN",
    "answers": 0, "blocked_by": "anna.blocked-names.", "mac": "00:00:5e:00:53:01",
    "device_id": "annas-phone",
}  # fmt: skip
ALLOWED = [ROW | {"name": "secret.example.", "blocked_by": one} for one in (None, "safe-search.")]
EARLIER = "".join(f"{json.dumps(row)}\n" for row in (ROW, *ALLOWED))


@pytest.mark.parametrize(
    ("data_path", "has_dnstap"), [(NATIVE, False), (NATIVE, True), (PYTHON, True)]
)
@pytest.mark.parametrize("choice", ["only_blocked", "without_clients"])
def test_no_output_has_what_is_not_kept(monkeypatch, tmp_path, data_path, has_dnstap, choice):
    if data_path == NATIVE:
        need("native")
    monkeypatch.setenv(CHOICE_VARIABLE, data_path)
    fill(tmp_path)
    logging = {choice: True, "keep_queries": True, "query_log": str(tmp_path / "file")}
    logging["syslog"] = str(tmp_path / "log")
    if has_dnstap:
        collector, logging["dnstap"] = Collector(tmp_path / "tap"), str(tmp_path / "tap")
    with Upstream() as server, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as receiver:
        receiver.bind(logging["syslog"])
        receiver.settimeout(DEADLINE_S)
        settings = forward(server, policy={"blocked_names": ["ads.example"]})
        settings["access"] = {"recursion": ["127.0.0.0/8"]}
        with WorkerProcess(tmp_path, logging=logging, **settings) as worker:
            for talk in (dns.query.udp, dns.query.tcp):
                for name in ("secret.example", "ads.example"):
                    options = [dns.edns.ECSOption(SUBNET, 24)]
                    query = dns.message.make_query(name, "A", options=options)
                    talk(query, "127.0.0.1", DEADLINE_S, worker.port, source=CLIENT)
            assert worker.terminate() == 0
        expected = [("ads.example.", CLIENT)] * 2
        if choice == "without_clients":
            expected = [("secret.example.", ""), ("ads.example.", "")] * 2
        sent = [receiver.recv(4096).partition(b": ")[2] for _ in expected]
    files = ((tmp_path / name).read_bytes().splitlines() for name in ("file", "queries/current"))
    for lines in (sent, *files):
        assert [(one["name"], one["client"]) for one in map(json.loads, lines)] == expected
    if has_dnstap:
        frames = b"".join(collector.frames)
        assert len(collector.frames) == 2 * len(expected) and b"\3ads" in frames
        assert (b"secret" in frames) == (choice == "without_clients")
        for octets in (socket.inet_aton(CLIENT), socket.inet_aton(SUBNET)[:3]):
            assert (octets in frames) == (choice == "only_blocked")


def test_an_earlier_file_loses_only_what_is_not_kept(tmp_path):
    path = tmp_path / "log"
    path.write_text(f"another program's line\n{EARLIER}{EARLIER[:90]}")
    path.chmod(0o640)
    redact_file(path, tmp_path / "new", LogPrivacy(only_blocked=True, without_clients=True))
    foreign, line = path.read_text().splitlines()
    assert foreign == "another program's line" and json.loads(line)["name"] == "ads.example."
    assert not any(word in line for word in (CLIENT, "4711", "anna", ROW["mac"]))
    assert list(tmp_path.iterdir()) == [path] and path.stat().st_mode & 0o777 == 0o640


def test_a_search_hides_what_is_still_on_disk(tmp_path):
    (tmp_path / "log").write_text(EARLIER)
    ignored = Ignored(Logging(only_blocked=True, without_clients=True))

    def search(wanted):
        found = search_log([tmp_path / "log"], Search("0", wanted), ignored, clock=WORLD.clock)
        return [(query.name, query.sender, query.view) for query in found.queries]

    assert search(QueryFilter()) == [("ads.example.", ("", "", ""), None)]
    assert not search(QueryFilter(client=CLIENT))
