"""Both data paths leave `logging.uncounted_clients` out of the statistics, and count the others."""

import base64
import json
import subprocess
from collections import Counter
from contextlib import contextmanager

import dns.edns
import dns.message
import dns.query
import msgspec
import pytest

from dns_node.control.worker_control import RunRequest
from dns_node.diagnostics.metrics import LATENCIES, UNCOUNTED, without_uncounted
from dns_node.system import pipe
from dns_node.wire.codes import SERVFAIL
from tests.resolver.pipeline.clients import ask
from tests.resolver.pipeline.upstream import Upstream, forward
from tests.transports.test_devices import over_http3, over_quic, port_of, unverified
from tests.transports.worker_process import DEADLINE_S, WorkerProcess

CAMERA = {"name": "Camera", "ids": ["cam"], "addresses": ["127.0.0.7"]}
ROUTER, MAC = "127.0.0.53", "00:00:5e:00:53:01"


class Failing(Upstream):
    """Answers SERVFAIL for names that begin with `fail`."""

    def reply_to(self, query, is_tcp=False):
        """Return the reply to a parsed query."""
        self.rcode = SERVFAIL if str(query.question[0].name).lower().startswith("fail") else 0
        return super().reply_to(query, is_tcp)


@pytest.fixture(scope="module")
def home(data_directory, data_path, certificate):
    with Failing() as upstream:
        settings = forward(upstream, policy={"blocked_names": ["ads.example.net"]})
        settings["access"]["routers"] = [ROUTER]
        with WorkerProcess(
            data_directory, encrypted=True, quic=True, devices=[CAMERA],
            encrypted_dns={"name": "dns.example."},
            logging={"uncounted_clients": ["camera", "127.0.1.0/24", MAC]}, **settings,
        ) as worker:  # fmt: skip
            ask(worker, "first.example.net")
            yield worker


def run(worker, verb):
    pipe.send(worker.pair.far, msgspec.to_builtins(RunRequest(1)) | {"verb": verb})
    return json.dumps(worker.receive())


def names(label):
    """Return names that are local, resolved and blocked; each twice, for the cache."""
    return ["www.example", f"{label}.example.net", f"{label}.ads.example.net"] * 2


@contextmanager
def nothing_counted(worker):
    run(worker, "top")
    lists, before = run(worker, "policy"), Counter(worker.count())
    yield
    assert "example" not in run(worker, "top")
    assert run(worker, "policy") == lists
    risen = Counter(worker.count()) - before
    assert risen["noerror"]
    assert {name: risen[share] for name, share in UNCOUNTED.items()} == {
        name: risen[name] for name in UNCOUNTED
    }


@pytest.mark.parametrize("tcp", [False, True])
@pytest.mark.parametrize("source", ["127.0.0.7", "127.0.1.9"])
def test_a_client_is_left_out_by_its_address_without_falling_back(home, source, tcp):
    punts = home.count()["native_punts"]
    with nothing_counted(home):
        for name in names(f"{tcp}{source}"):
            ask(home, name, tcp=tcp, source=source)
    assert home.count()["native_punts"] == punts


def test_a_client_is_left_out_behind_a_router(home):
    mac = dns.edns.GenericOption(65001, bytes.fromhex(MAC.replace(":", "")))
    with nothing_counted(home):
        for option in (mac, dns.edns.ECSOption("127.0.1.9", 32)):
            for name in names(f"router{option.otype}"):
                ask(home, name, source=ROUTER, options=[option])


@pytest.mark.needs("curl")
def test_a_client_is_left_out_by_its_id(home):
    server = "cam.dns.example"
    url = f"https://127.0.0.1:{port_of(home, 'https')}/dns-query/cam?dns="
    queries = [dns.message.make_query(name, "A").to_wire() for name in names("https")]
    urls = [url + base64.urlsafe_b64encode(each).decode().rstrip("=") for each in queries]
    with nothing_counted(home):
        subprocess.check_output(["curl", "-sfk", "--noproxy", "*", *urls], timeout=DEADLINE_S)
        over_quic(home, server)
        over_http3(home, server, query=dns.message.make_query("h3.example.net", "A").to_wire())
        for name in names("tls"):
            dns.query.tls(
                dns.message.make_query(name, "A"), "127.0.0.1", DEADLINE_S, port_of(home, "tls"),
                ssl_context=unverified(), server_hostname=server,
            )  # fmt: skip


def test_failures_and_fallbacks_are_left_out_once_and_stay_in_the_metrics(home):
    failures = home.count()["servfail"]
    with nothing_counted(home):
        ask(home, "any.example.net", "ANY", source="127.0.0.7")
        for _ in range(2):
            ask(home, "fail.example.net", source="127.0.0.7")
    assert home.count()["servfail"] == failures + 2


def test_another_client_with_the_same_questions_is_counted(home):
    lists, before = run(home, "policy"), Counter(home.count())
    run(home, "top")
    for name in names("both"):
        ask(home, name, source="127.0.0.7")
        ask(home, name, source="127.0.0.8")
    assert '"clients": {"127.0.0.8": 6}' in run(home, "top")
    assert run(home, "policy") != lists
    risen = Counter(without_uncounted(Counter(home.count()) - before))
    assert (risen["queries_udp"], risen["recursion_blocked"]) == (6, 2)
    assert sum(risen[name] for name in LATENCIES) == 6
