"""Transfers to other servers, as the process for them answers."""

import asyncio
from contextlib import contextmanager

import dns.message
import dns.rdata
import pytest

from dns_node.diagnostics.errors import StoreError
from dns_node.features.transfers.processes import outgoing
from dns_node.features.transfers.processes.current_views import CurrentViews
from dns_node.features.transfers.processes.messages import FramedPart, RelayedRequest
from dns_node.features.transfers.processes.outgoing import (
    ConcurrencyLimiter,
    OutgoingTransfers,
    TooManyRequestsError,
    evaluate_request,
)
from dns_node.transfers import response
from dns_node.transfers.response import TransferResponse
from dns_node.transports.framing import frame, take_message
from dns_node.wire.codes import FORMERR, REFUSED
from dns_node.wire.messages import BULK_LIMITS, parse
from tests.cluster.operations.commands import add
from tests.cluster.operations.conftest import example, store
from tests.cluster.operations.test_zone_files import serial
from tests.worlds import WORLD

__all__ = ["example", "store"]


class OneStore:
    """Stands for the process's own view of the store."""

    def __init__(self, writer):
        self.writer = writer

    @contextmanager
    def snapshot(self):
        reader = self.writer.reader()
        try:
            yield reader
        finally:
            reader.reset()


def ask(rrtype, since=None, transport="tcp", **edns):
    query = dns.message.make_query("example.com", rrtype, **edns)
    if since is not None:
        soa = dns.rdata.from_text("IN", "SOA", f". . {since} 0 0 0 0")
        query.find_rrset(query.authority, query.question[0].name, 1, 6, create=True).add(soa, 0)
    return RelayedRequest("192.0.2.53", 5300, transport, query.to_wire())


async def collect(transfers, request):
    """Return the messages of the reply."""
    message = parse(request.octets, BULK_LIMITS)
    received, found = bytearray(), []
    async for part in transfers.answer(request, message):
        received += part if isinstance(part, FramedPart) else frame(part)
    while received:
        found.append(take_message(received))
    return found


@pytest.fixture
def transfers(example, tmp_path):
    made = OutgoingTransfers(
        OneStore(example.writer), str(tmp_path), CurrentViews(tmp_path), world=WORLD
    )
    yield made
    made.stop()


def answer(transfers, request):
    """Return (type, text) of each record of the reply."""
    messages = [dns.message.from_wire(each, one_rr_per_rrset=True)
                for each in asyncio.run(collect(transfers, request))]  # fmt: skip
    return [(rrset.rdtype, str(rrset[0])) for message in messages for rrset in message.answer]


def types(found):
    return [int(rrtype) for rrtype, _ in found]


def test_ixfr_sends_one_difference_over_either_transport(example, transfers):
    before = serial(example)
    example.do(add("a.example.com A 192.0.2.2"))
    example.do(add("b.example.com A 192.0.2.3"))
    found = answer(transfers, ask("IXFR", before))
    assert types(found) == [6, 6, 6, 1, 1, 6] and found[3][1] == "192.0.2.2"
    assert answer(transfers, ask("IXFR", before, "udp", use_edns=0, payload=1232)) == found


def test_ixfr_over_udp_sends_the_soa_alone_when_the_difference_does_not_fit(example, transfers):
    before = serial(example)
    for number in range(60):
        example.do(add(f"host{number}.example.com TXT {'long' * 9}"))
    assert types(answer(transfers, ask("IXFR", before, "udp"))) == [6]
    assert len(answer(transfers, ask("IXFR", before))) == 64


def test_ixfr_from_an_unknown_serial_sends_the_whole_zone(example, transfers):
    whole = answer(transfers, ask("AXFR"))
    assert types(whole)[0] == types(whole)[-1] == 6
    assert answer(transfers, ask("IXFR", 4_000_000_000)) == whole


def test_a_datagram_with_an_odd_serial_does_not_have_the_whole_history_searched(
    example, transfers, monkeypatch
):
    before = serial(example)
    for number in range(10):
        example.do(add(f"host{number}.example.com A 192.0.2.1"))
    monkeypatch.setattr(response, "DATAGRAM_REVISIONS_MAX", 10)
    assert len(answer(transfers, ask("IXFR", before, "udp", use_edns=0, payload=1232))) == 14
    monkeypatch.setattr(response, "DATAGRAM_REVISIONS_MAX", 9)
    assert types(answer(transfers, ask("IXFR", before, "udp", use_edns=0, payload=1232))) == [6]
    assert len(answer(transfers, ask("IXFR", before))) == 14


@pytest.mark.parametrize("rrtype", ["AXFR", "IXFR"])
def test_a_zone_is_not_collected_for_a_response_of_http(rrtype):
    request = ask(rrtype, 1, "https")
    refusal = evaluate_request(request, parse(request.octets))
    assert refusal is not None and refusal.rcode == REFUSED


@pytest.mark.parametrize("request_", [ask("AXFR", transport="udp"), ask("IXFR")])
def test_requests_that_no_transfer_answers_are_format_errors(request_):
    refusal = evaluate_request(request_, parse(request_.octets))
    assert refusal is not None and refusal.rcode == FORMERR


def test_a_client_has_few_transfers_at_once_and_few_that_wait(transfers, monkeypatch):
    async def run():
        asked = ask("AXFR")
        message = parse(asked.octets)
        begun = [transfers.answer(asked, message) for _ in range(outgoing.PER_CLIENT_MAX)]
        for each in begun:
            await anext(each)
        waiting = [
            asyncio.ensure_future(collect(transfers, asked))
            for _ in range(outgoing.REQUESTS_MAX - len(begun))
        ]
        await asyncio.sleep(0)
        (refused,) = await collect(transfers, asked)
        assert dns.message.from_wire(refused).rcode() == 2
        for each in begun:
            await each.aclose()
        assert all(len(found) == 1 for found in await asyncio.gather(*waiting))

    asyncio.run(run())


def test_transfers_leave_most_of_the_disk_free(transfers, monkeypatch):
    monkeypatch.setattr(TransferResponse, "compose", lambda _: iter([b"\0\1x", b"\0\1x"]))
    monkeypatch.setattr(outgoing, "FREE_PARTS", 1 << 62)
    assert len(asyncio.run(collect(transfers, ask("AXFR")))) == 2  # a small one
    monkeypatch.setattr(outgoing, "SMALL_OCTETS", 2)
    with pytest.raises((StoreError, ConnectionError)):
        asyncio.run(collect(transfers, ask("AXFR")))


def test_a_client_has_no_more_places_with_all_addresses_of_its_network():
    async def run():
        places = ConcurrencyLimiter(10, 1, 1)
        async with places.take("2001:db8::1"):
            with pytest.raises(TooManyRequestsError):
                await places.take("2001:db8::2").__aenter__()
            async with places.take("2001:db8:0:1::1"), places.take("192.0.2.1"):
                pass

    asyncio.run(run())


def test_a_client_that_takes_the_zone_too_slowly_is_given_up(transfers, monkeypatch):
    monkeypatch.setattr(outgoing, "TIMEOUT_S", -1.0)
    monkeypatch.setattr(outgoing, "RATE_MIN", 1 << 40)
    with pytest.raises(ConnectionError):
        asyncio.run(collect(transfers, ask("AXFR")))


def test_a_client_that_leaves_ends_the_copying(example, transfers, monkeypatch):
    written = []

    def compose(_):
        while len(written) < 1 << 30:
            written.append(1)
            yield b"\0\1x"

    monkeypatch.setattr(TransferResponse, "compose", compose)

    async def run():
        asked = ask("AXFR")
        replies = transfers.answer(asked, parse(asked.octets))
        assert (await anext(replies)).startswith(b"\0\1x")
        await replies.aclose()
        count = len(written)
        await asyncio.sleep(0)
        assert len(written) == count

    asyncio.run(run())


def test_a_fault_after_the_first_message_breaks_the_transfer_off(transfers, monkeypatch):
    def compose(_):
        yield b"\0\1x"
        raise StoreError("the store is damaged.")

    monkeypatch.setattr(TransferResponse, "compose", compose)
    with pytest.raises(ConnectionError):
        asyncio.run(collect(transfers, ask("AXFR")))
