"""The extended error of an upstream reaches the client, as short and plain text."""

import dns.edns
import dns.message
import dns.rcode
import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.resolver.upstreams.message import parse_response
from dns_node.resolver.upstreams.stated_reasons import TEXT_OCTETS_MAX, stated_reason
from dns_node.transports.native_core import CHOICE_VARIABLE, PYTHON
from tests.resolver.pipeline.clients import ask, codes
from tests.resolver.pipeline.upstream import Upstream, forward
from tests.transports.conftest import WITH_CORE
from tests.transports.worker_process import WorkerProcess

REASON = "Service arrêté"


class Refusing(Upstream):
    """Answers the names at and below *suffix* with *error*, and the extended error *code*."""

    error, code, suffix = dns.rcode.REFUSED, 0, "."

    def reply_to(self, query, is_tcp=False):
        if not query.question[0].name.to_text().lower().endswith(self.suffix):
            return super().reply_to(query, is_tcp)
        reply = dns.message.make_response(query, recursion_available=True)
        reply.use_edns(0, options=[dns.edns.EDEOption(self.code, REASON)])
        reply.set_rcode(self.error)
        return reply


@pytest.fixture(params=[PYTHON, WITH_CORE])
def worker(own_zones, data_path, monkeypatch, request):
    monkeypatch.setenv(CHOICE_VARIABLE, request.param)
    with Refusing() as server, WorkerProcess(own_zones, **forward(server)) as worker:
        worker.server = server
        yield worker


def test_a_client_learns_why_the_upstream_fails_also_from_the_cache(worker):
    for error, code in ("REFUSED", 18), ("REFUSED", 16), ("SERVFAIL", 22):
        worker.server.error, worker.server.code = dns.rcode.from_text(error), code
        for _ in range(2):
            reply = ask(worker, f"www{code}.example.")
            assert (reply.rcode(), codes(reply)) == (dns.rcode.SERVFAIL, [code])
            assert REASON in reply.options[0].text


def test_a_client_learns_why_the_upstream_refuses_one_name(worker):
    worker.server.code, worker.server.suffix = 16, "banned.example."
    reply = ask(worker, "banned.example.")
    assert (reply.rcode(), codes(reply)) == (dns.rcode.REFUSED, [16])
    assert REASON in reply.options[0].text


@given(st.binary(max_size=600) | st.text(max_size=300).map(str.encode))
def test_any_text_becomes_one_short_printable_line(text):
    reply = dns.message.make_response(dns.message.make_query("example.", "A"))
    reply.use_edns(0, options=[dns.edns.GenericOption(15, b"\0\x12" + text)])
    reason = stated_reason(parse_response(reply.to_wire()))
    assert reason.code == 18 and reason.text.isprintable() and '"' not in reason.text
    assert len(reason.text.encode()) <= TEXT_OCTETS_MAX
