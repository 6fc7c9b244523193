"""A real worker rotates resolved addresses, in Python and in the native core."""

from collections.abc import Iterable, Iterator
from pathlib import Path

import dns.dnssec
import dns.message
import dns.query
import httpx2
import pytest
from dns.message import Message

from tests.dns.answer.dict_view import zone_from_text
from tests.resolver.pipeline.clients import WAIT_S, ask
from tests.resolver.pipeline.conftest import OURS
from tests.resolver.pipeline.test_native_signed import SignedUpstream
from tests.resolver.pipeline.upstream import stub
from tests.transports.conftest import certificate, data_path
from tests.transports.quic_client import QuicClient, question
from tests.transports.secure_client import secure, trusting
from tests.transports.worker_process import WorkerProcess, fill

__all__ = ["certificate", "data_path"]

REPLIES = 60
"""In this many replies, one of three addresses fails to come first once in 10**10 runs."""
LINES = "alias CNAME web\n" + "".join(
    f"{owner} A 192.0.2.{n}\n{owner} AAAA 2001:db8::{n}\n" for owner in ("web", "*") for n in "123"
)
QUERY = question("web.example.")


@pytest.fixture(scope="module")
def data_directory(tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("ours")
    fill(path, zone_from_text("ours.", OURS, 1))
    return path


@pytest.fixture(scope="module")
def worker(data_directory: Path, data_path: str, certificate: Path) -> Iterator[WorkerProcess]:
    with (
        SignedUpstream(LINES) as server,
        WorkerProcess(data_directory, encrypted=True, quic=True, **stub(server)) as process,
    ):
        yield process


def assert_rotated(replies: Iterable[Message]) -> None:
    """Assert that the replies have the three rotations of one RRset, and no other order."""
    rrsets = (each for reply in replies for each in reply.answer if each.rdtype in (1, 28))
    assert {"".join(item.address[-1] for item in each) for each in rrsets} == {"123", "231", "312"}


def test_fresh_replies_rotate(worker: WorkerProcess) -> None:
    assert_rotated(ask(worker, f"n{number}.example.") for number in range(REPLIES))


@pytest.mark.parametrize("qtype", ["A", "AAAA"])
@pytest.mark.parametrize("qname", ["web.example.", "alias.example.", "away.ours."])
def test_cached_replies_rotate(worker: WorkerProcess, qname: str, qtype: str) -> None:
    assert_rotated(ask(worker, qname, qtype) for _ in range(REPLIES))


def test_signatures_stay_valid(worker: WorkerProcess) -> None:
    keys = ask(worker, "example.", "DNSKEY").answer[0]
    replies = [ask(worker, "alias.example.", want_dnssec=True) for _ in range(REPLIES)]
    assert_rotated(replies)
    for reply in replies:
        dns.dnssec.validate(*reply.answer[-2:], {keys.name: keys})


def test_equal_queries_rotate_over_tcp_and_tls(worker: WorkerProcess, certificate: Path) -> None:
    query = dns.message.from_wire(QUERY)
    with worker.connect() as plain, secure(worker, trusting(certificate)) as encrypted:
        for stream in (plain, encrypted):
            assert_rotated(dns.query.tcp(query, "", WAIT_S, sock=stream) for _ in range(REPLIES))


def test_equal_queries_rotate_over_https(worker: WorkerProcess, certificate: Path) -> None:
    url = f"https://127.0.0.1:{worker.sockets.encrypted['https'][0].port}/dns-query"
    headers = {"Content-Type": "application/dns-message"}
    context = trusting(certificate)
    with httpx2.Client(http2=True, verify=context, trust_env=False, timeout=WAIT_S) as client:
        responses = [client.post(url, content=QUERY, headers=headers) for _ in range(REPLIES)]
    assert_rotated(dns.message.from_wire(each.content) for each in responses)


def test_equal_queries_rotate_over_quic(worker: WorkerProcess) -> None:
    with QuicClient(worker.sockets.encrypted["quic"][0].port) as client:
        assert_rotated(client.ask(QUERY) for _ in range(REPLIES))
