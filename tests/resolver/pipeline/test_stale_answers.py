"""Stale answers of real workers end when a newer answer is known (RFC 8767)."""

import dns.rcode
import pytest

from dns_node.transports.native_core import CHOICE_VARIABLE, NATIVE, PYTHON
from tests.needs import need
from tests.resolver.pipeline.clients import addresses, ask, codes, outlive, until
from tests.resolver.pipeline.upstream import Upstream, stub
from tests.transports.worker_process import WorkerProcess, workers_of_node

pytestmark = pytest.mark.long

PATIENT = {"limits": {"discard_ms": 60_000}}


@pytest.fixture(params=[NATIVE, PYTHON], autouse=True)
def each_data_path(request, monkeypatch):
    if request.param == NATIVE:
        need("native")
    monkeypatch.setenv(CHOICE_VARIABLE, request.param)


def test_a_late_reply_ends_the_stale_answer(own_zones):
    with Upstream(ttl_s=1) as server, WorkerProcess(own_zones, **stub(server, **PATIENT)) as worker:
        outlive(ask(worker, "web.example."))
        server.address, server.ttl_s, server.holds = "192.0.2.2", 60, True
        reply = ask(worker, "web.example.")
        assert (addresses(reply), codes(reply)) == (["192.0.2.1"], [3])
        server.holds = False
        until(lambda: addresses(ask(worker, "web.example.")) == ["192.0.2.2"], "it stays", 10)


def test_the_stale_answer_is_the_latest_whoever_has_asked_for_it(own_zones):
    with Upstream(ttl_s=1) as server, WorkerProcess(own_zones, **stub(server, **PATIENT)) as worker:
        ask(worker, "web.example.")
        outlive(ask(worker, "ftp.example."))
        server.address, server.ttl_s = "192.0.2.2", 0
        assert addresses(ask(worker, "ftp.example.")) == ["192.0.2.2"]
        server.ttl_s = 1
        outlive(ask(worker, "web.example."))
        server.rcode = dns.rcode.SERVFAIL
        reply = ask(worker, "web.example.")
        assert (addresses(reply), codes(reply)) == (["192.0.2.2"], [3])
        assert ask(worker, "ftp.example.").rcode() == dns.rcode.SERVFAIL


def test_a_ttl_of_0_that_one_worker_hears_ends_the_stale_answer_of_another(own_zones):
    with (
        Upstream(ttl_s=1) as server,
        workers_of_node(own_zones, 2, **stub(server, **PATIENT)) as (first, second),
    ):
        ask(first, "ftp.example.")
        outlive(ask(first, "web.example."))
        server.address, server.ttl_s = "192.0.2.2", 0
        assert addresses(ask(second, "web.example.")) == ["192.0.2.2"]
        server.rcode = dns.rcode.SERVFAIL
        assert ask(first, "web.example.").rcode() == dns.rcode.SERVFAIL
        assert addresses(ask(first, "ftp.example.")) == ["192.0.2.1"]
