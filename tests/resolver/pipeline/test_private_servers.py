"""Real workers ask an odd private server in its way, the native core too."""

import dns.message
import dns.rcode

from dns_node.transports.native_core import NATIVE
from tests.resolver.pipeline.clients import addresses, ask, replies_of, send_many
from tests.resolver.pipeline.upstream import Upstream, stub
from tests.transports.worker_process import WorkerProcess


class MindsCase(Upstream):
    def reply_to(self, query, is_tcp=False):
        name = query.question[0].name.to_text()
        if name == name.lower():
            return super().reply_to(query, is_tcp)
        denied = super().reply_to(dns.message.make_query("no.example.", "A", id=query.id))
        denied.question = query.question
        return denied


def test_a_server_that_minds_letter_case_answers_for_all_its_names(own_zones, data_path):
    settings = stub(server := MindsCase(), limits={"discard_ms": 60_000})
    with server, WorkerProcess(own_zones, **settings) as worker:
        # A true denial says nothing about the server, so the core may not ask it yet.
        assert ask(worker, "nothing.example.").rcode() == dns.rcode.NXDOMAIN
        replies = replies_of(send_many(worker, [f"a{number}.example." for number in range(8)]))
        replies += [ask(worker, f"b{number}.example.") for number in range(8)]
        assert all(addresses(reply) == ["192.0.2.1"] for reply in replies)
        assert (worker.count()["recursion_native"] > 0) == (data_path == NATIVE)
