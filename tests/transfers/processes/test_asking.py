"""NOTIFY and SOA questions to secondary servers, and what they reply."""

import asyncio

from hypothesis import given
from hypothesis import strategies as st

from dns_node.features.transfers.processes.notify_client import NotifyClient, read_reply
from dns_node.transfers.notify_schedule import Secondary, Task, TaskResult
from dns_node.wire import tsig
from dns_node.wire.codes import AA, BADKEY, NOTAUTH, NOTIFY, QR, REFUSED
from dns_node.wire.messages import Message, Record, compose, parse
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import SOA
from dns_node.wire.tsig import TsigKey
from tests.worlds import WORLD

APEX = parse_name("example.com")
KEY = TsigKey(parse_name("ns2."), parse_name("hmac-sha256."), b"secret of the tests")


class Server(asyncio.DatagramProtocol):
    """Answers with serial 7, signed when it *is_signing*."""

    def __init__(self, is_signing=True, rcode=0):
        self.is_signing, self.rcode, self.asked = is_signing, rcode, []

    def connection_made(self, transport):
        self.transport = transport

    def datagram_received(self, data, address):
        message = parse(data)
        tsig.check(data, message.tsig, KEY, message.tsig.signed_at_s)
        self.asked.append(message.opcode)
        rdata = b"\0\0" + (7).to_bytes(4, "big") + bytes(16)
        soa = (Record(APEX, SOA, 1, 60, rdata),) if message.opcode != NOTIFY else ()
        reply = compose(
            Message(message.message_id, message.opcode, QR | AA, self.rcode, message.question, soa)
        )
        if self.is_signing:
            reply, _ = tsig.sign(reply, KEY, message.tsig.signed_at_s, earlier_mac=message.tsig.mac)
        self.transport.sendto(reply, address)


def ask(server, *kinds):
    """Return what comes of one task of each kind."""

    async def run():
        loop = asyncio.get_running_loop()
        transport, _ = await loop.create_datagram_endpoint(lambda: server, ("127.0.0.1", 0))
        target = Secondary("127.0.0.1", transport.get_extra_info("sockname")[1], KEY.name)
        asker = NotifyClient(world=WORLD)
        tasks = [asker.ask(Task(kind, target, APEX, 7), {KEY.name: KEY}) for kind in kinds]
        found = await asyncio.gather(*tasks)
        asker.stop()
        transport.close()
        return found

    return asyncio.run(run())


def test_a_server_acknowledges_and_tells_its_serial():
    server = Server()
    assert ask(server, "notify", "soa") == [TaskResult(), TaskResult(7)]
    assert server.asked == [NOTIFY, 0]


def test_a_reply_without_a_signature_proves_nothing():
    (found,) = ask(Server(is_signing=False), "soa")
    assert found.serial is None and "not signed" in found.error


def test_a_refusal_is_told_from_silence():
    (found,) = ask(Server(rcode=REFUSED), "notify")
    assert found.is_refused and "REFUSED" in found.error


def test_a_server_that_lacks_the_zone_is_told_from_one_that_refuses():
    found = ask(Server(rcode=NOTAUTH), "notify", "soa")
    assert all(each.is_refused and "have the zone" in each.error for each in found)


def test_rfc8945_5_4_the_error_of_an_unsigned_refusal_is_told():
    record = tsig.Tsig(KEY.name, KEY.algorithm, 0, 0, b"", 0, BADKEY)
    octets = compose(Message(flags=QR, rcode=NOTAUTH, tsig=record))
    task = Task("notify", Secondary("192.0.2.1", 53), APEX, 7)
    assert read_reply(octets, task, KEY, b"", 0).error == tsig.PEER_ERRORS[BADKEY]


@given(st.binary(max_size=80), st.sampled_from([None, KEY]))
def test_any_octets_give_a_result(octets, key):
    task = Task("soa", Secondary("192.0.2.1", 53), APEX, 7)
    assert read_reply(octets, task, key, b"", 0).serial is None
