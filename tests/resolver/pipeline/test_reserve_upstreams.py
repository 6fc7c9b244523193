"""A worker with reserve upstreams."""

from tests.resolver.pipeline.clients import addresses, ask
from tests.resolver.pipeline.upstream import Upstream, forward
from tests.transports.worker_process import WorkerProcess


class WithBrokenDomain(Upstream):
    def reply_to(self, query, is_tcp=False):
        reply = super().reply_to(query, is_tcp)
        if "broken" in str(query.question[0].name).lower():
            reply.set_rcode(2)
        return reply


def test_the_core_switches_for_a_broken_upstream_but_not_for_a_broken_domain(own_zones, data_path):
    with WithBrokenDomain() as upstream, Upstream() as reserve:
        reserve.address = "192.0.2.2"
        settings = forward(upstream, reserve_upstreams=[f"127.0.0.1:{reserve.port}"])
        with WorkerProcess(own_zones, **settings) as worker:
            assert ask(worker, "broken.example.").rcode() == 2 and not reserve.asked
            for rcode, server in (0, upstream), (2, reserve):
                upstream.rcode = rcode
                before = worker.count()["recursion_native"]
                for number in range(10):
                    reply = ask(worker, f"n{upstream.rcode}-{number}.example.")
                    assert addresses(reply) == [server.address]
                assert data_path != "native" or worker.count()["recursion_native"] > before + 5
