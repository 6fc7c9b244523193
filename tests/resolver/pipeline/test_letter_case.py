"""A client gets the names in record data as their authority has sent them."""

import dns.flags
import dns.message
import dns.rrset
import pytest

from dns_node.wire.rrtypes import CNAME, MX
from dns_node.wire.spelling import spelled_rrset
from tests.dns.answer.dict_view import DictZone, zone_from_text
from tests.resolver.pipeline.clients import ask
from tests.resolver.pipeline.conftest import OURS
from tests.resolver.pipeline.upstream import Upstream, forward, stub
from tests.transports.conftest import data_path
from tests.transports.worker_process import WorkerProcess, fill

__all__ = ["data_path"]  # by the definition, then natively

PRINTER = r"Office\032Printer"


class Spelling(Upstream):
    """Has data with capitals, and copies the random ones of the question into them."""

    def reply_to(self, query, is_tcp=False):
        reply = dns.message.make_response(query)
        reply.flags |= dns.flags.AA
        qname, qtype = query.question[0].name, query.question[0].rdtype.name
        records = {
            "PTR": [(qname, "PTR", f"{PRINTER}.{qname}")],  # with a pointer to the question
            "SRV": [(qname, "SRV", f"0 0 631 Host.{qname.parent()}")],  # without one
            "MX": [(qname, "CNAME", "Mail.ours.")],
            "A": [(qname, "CNAME", "Host.example."), ("host.example.", "A", "192.0.2.1")],
        }
        for owner, rrtype, text in records.get(qtype, ()):
            reply.answer.append(dns.rrset.from_text(owner, 60, "IN", rrtype, text))
        if not reply.answer:
            soa = "NS.example. Host\\.Master.Other. 1 2 3 4 60"
            reply.authority.append(dns.rrset.from_text("example.", 60, "IN", "SOA", soa))
        return reply


def said(worker, *arguments, **options):
    reply = ask(worker, *arguments, **options)
    return [f"{rrset.name} {rrset[0]}" for rrset in (*reply.answer, *reply.authority)]


@pytest.mark.parametrize("mode", [stub, forward])
def test_capitals_reach_the_client_from_servers_and_caches(own_zones, data_path, mode):
    with Spelling() as server, WorkerProcess(own_zones, **mode(server)) as worker:
        for number in range(4):
            name = f"service{number}.example."
            # From the server, from the message cache, and from the RRset cache if Python has asked.
            for how in ({}, {}, {"want_dnssec": True}):
                assert said(worker, name, "PTR", **how) == [f"{name} {PRINTER}.{name}"]
                assert said(worker, name, "SRV", **how) == [f"{name} 0 0 631 Host.example."]
                assert said(worker, name, "TXT", **how) == [
                    "example. NS.example. Host\\.Master.Other. 1 2 3 4 60"
                ]
                assert said(worker, f"a{name}", "A", **how) == [
                    f"a{name} Host.example.",
                    "Host.example. 192.0.2.1",
                ]
        assert said(worker, "away.ours.", "PTR")[1] == f"web.example. {PRINTER}.web.example."
        assert said(worker, "SERVICE0.Example.", "SRV") == [
            "SERVICE0.Example. 0 0 631 Host.example."
        ]


def test_capitals_outlive_a_restart(tmp_path, data_path):
    fill(tmp_path, zone_from_text("ours.", OURS, 1))
    names = [f"service{number}.example." for number in range(4)]
    with Spelling() as server:
        for _ in range(2):
            with WorkerProcess(tmp_path, **stub(server, cache={"persistent": True})) as worker:
                for name in names:
                    assert said(worker, name, "PTR") == [f"{name} {PRINTER}.{name}"]
                assert worker.terminate() == 0
            server.delay_s = None


def test_capitals_of_our_own_zones_are_kept_in_a_chain(tmp_path, data_path):
    nodes = zone_from_text("ours.", OURS, 1).nodes
    for owner, rrtype, rdata in (
        (b"\4away\4ours\0", CNAME, b"\3Web\7example\0"),
        (b"\4mail\4ours\0", MX, b"\0\1\3Hub\4ours\0"),
    ):
        nodes[owner] = {rrtype: spelled_rrset(owner, rrtype, 60, [rdata])}
    fill(tmp_path, DictZone(b"\4ours\0", nodes, 1))
    with Spelling() as server, WorkerProcess(tmp_path, **stub(server)) as worker:
        assert said(worker, "away.ours.", "MX") == [
            "away.ours. Web.example.",
            "Web.example. Mail.ours.",
            "Mail.ours. 1 Hub.ours.",
        ]
