"""Over the limit of octets no reply to an unproven address is worth a spoofed query."""

import mmap
import os
import socket

import dns.edns
import dns.flags
import dns.message
import dns.opcode
import pytest

from dns_node.dns.answer.shared_block import SharedBlock, TimedSecret
from dns_node.processes.supervisor.slots import make_block
from tests.resolver.pipeline.clients import until
from tests.transports.test_limits import drain
from tests.transports.worker_process import WorkerProcess
from tests.worlds import WORLD

NSID = dns.edns.GenericOption(3, b"")
COOKIE = dns.edns.GenericOption(10, b"clientck")


def query(name, qtype, qclass="IN", opcode=0, **options):
    made = dns.message.make_query(name, qtype, qclass, flags=0, **options)
    made.set_opcode(opcode)
    return made


QUERIES = {
    "an answer": query("example.", "MX"),
    "ANY": query("example.", "ANY"),
    "a signed answer": query("example.", "SOA", want_dnssec=True),
    "a truncated answer": query("many.example.", "TXT", use_edns=0, options=[NSID]),
    "a referral": query("x.child.example.", "A"),
    "NXDOMAIN": query("nosuch.example.", "A"),
    "REFUSED with an extended error": query("nosuch.invalid.", "A", use_edns=0),
    "FORMERR with an extended error": query("example.", "OPT", use_edns=0, options=[NSID]),
    "NOTAUTH": query("nosuch.invalid.", "SOA", opcode=dns.opcode.NOTIFY, options=[NSID]),
    "BADVERS": query("example.", "A", use_edns=1, options=[NSID]),
    "version.bind": query("version.bind.", "TXT", "CH"),
    "hostname.bind": query("hostname.bind.", "TXT", "CH", options=[NSID]),
    "an answer with a cookie": query("example.", "MX", options=[COOKIE, NSID]),
    "REFUSED with a cookie": query("nosuch.invalid.", "A", options=[COOKIE, NSID]),
}


@pytest.fixture(scope="module")
def strict(data_directory, data_path):
    """Return a worker that sends nobody more octets than it received, and that tells as much of
    itself as it can, and a socket to it."""
    limits = {"exempt": [], "octets_per_s": 1, "answers_per_s": 0, "errors_per_s": 0}
    block_fd = make_block(1, rng=WORLD.rng)
    with (
        WorkerProcess(
            data_directory, block_fd=block_fd, rate_limit=limits,
            identity={"server_id": "i" * 128, "version": "v" * 128},
        ) as worker,
        socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as udp,
    ):  # fmt: skip
        block = SharedBlock(mmap.mmap(block_fd, 0))
        block.put_secrets((TimedSecret(0, 1 << 40, b"0123456789abcdef"),))
        udp.connect(("127.0.0.1", worker.port))
        udp.setblocking(False)
        yield worker, udp
    os.close(block_fd)


@pytest.mark.parametrize("kind", QUERIES)
def test_no_kind_of_query_gets_more_octets_than_it_has(strict, kind):
    worker, udp = strict
    octets, sent, before = QUERIES[kind].to_wire(), 20, worker.count()["queries_udp"]
    for _ in range(sent):
        udp.send(octets)
    until(lambda: worker.count()["queries_udp"] >= before + sent, "all are counted")
    worker.ping()  # it may have counted queries that it has not answered yet
    replies = drain([udp])
    assert len(replies) >= sent / 2, "true clients are brought through"
    # One a second is sent as it is.
    sizes = sorted(map(len, replies))
    assert sum(sizes[:-1]) <= (sent - 1) * len(octets)
