"""Sends NOTIFY messages and SOA queries to other servers over UDP."""

import asyncio
from collections.abc import Mapping
from typing import Final

import dns.rcode

from dns_node.diagnostics.errors import WireError
from dns_node.system.world import World
from dns_node.transfers.notify_schedule import Task, TaskResult
from dns_node.transports.source_addresses import Sources, bind_address, is_always_reachable
from dns_node.wire import tsig
from dns_node.wire.codes import AA, NOERROR, NOTAUTH, NOTIFY, QR, QUERY, SERVFAIL
from dns_node.wire.messages import Message, Question, compose, parse
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import SOA
from dns_node.wire.soa import soa_serial
from dns_node.wire.tsig import PEER_ERRORS, TsigKey

REPLY_S: Final = 3.0
SILENT: Final = TaskResult(error="it does not answer")

_Place = tuple[str, int]


class NotifyClient(asyncio.DatagramProtocol):
    """A UDP client with one socket for each source address and IP version."""

    def __init__(self, *, world: World):
        self._clock, self._rng = world.clock, world.rng
        self.sources = Sources()
        self._sockets: dict[tuple[str, bool], asyncio.DatagramTransport] = {}
        self._opening = asyncio.Lock()
        self._waiting: dict[tuple[_Place, int], asyncio.Future[bytes]] = {}

    def datagram_received(self, data: bytes, addr: tuple[str, int]) -> None:
        """Match a datagram to a pending request by its sender and message id; ignore all others."""
        future = self._waiting.get((addr[:2], int.from_bytes(data[:2], "big")))
        if future is not None and not future.done():
            future.set_result(data)

    def error_received(self, exc: Exception) -> None:
        """Ignore ICMP errors such as port unreachable; the request simply times out."""

    async def ask(self, task: Task, keys: Mapping[WireName, TsigKey]) -> TaskResult:
        """Send the NOTIFY or SOA query that *task* describes; return the result. Never raises."""
        server, key = task.server, keys.get(task.server.key)
        if server.key and key is None:
            return TaskResult(error=f"there is no TSIG key {name_text(server.key)}")
        failures = []
        for source in self.sources.candidates(server.address):
            result = await self._ask_from(source, task, key)
            if not result.error:
                self.sources.note_success(server.address, source)
                return result
            failures.append(result)
            if result is SILENT and is_always_reachable(server.address):
                break
        return next((each for each in failures if each is not SILENT), SILENT)

    async def _ask_from(self, source: str, task: Task, key: TsigKey | None) -> TaskResult:
        server = task.server
        message_id = self._rng.randrange(1 << 16)
        opcode, flags = (NOTIFY, AA) if task.kind == "notify" else (QUERY, 0)
        octets, mac = (
            compose(Message(message_id, opcode, flags, question=Question(task.apex, SOA))),
            b"",
        )
        if key is not None:
            octets, mac = tsig.sign(octets, key, int(self._clock.time()))
        place = server.address, server.port
        future = asyncio.get_running_loop().create_future()
        self._waiting[place, message_id] = future
        try:
            (await self._socket(source, server.address)).sendto(octets, place)
            answer = await asyncio.wait_for(future, REPLY_S)
        except TimeoutError:
            return SILENT
        except OSError as error:
            return TaskResult(error=error.strerror or str(error))
        finally:
            self._waiting.pop((place, message_id), None)
        return read_reply(answer, task, key, mac, int(self._clock.time()))

    async def _socket(self, source: str, peer: str) -> asyncio.DatagramTransport:
        kind = source, ":" in peer
        async with self._opening:
            found = self._sockets.get(kind)
            if found is None or found.is_closing():
                found, _ = await asyncio.get_running_loop().create_datagram_endpoint(
                    lambda: self, bind_address(source, peer)
                )
                self._sockets[kind] = found
            return found

    def stop(self) -> None:
        """Close the sockets."""
        for each in self._sockets.values():
            each.close()


def read_reply(
    octets: bytes, task: Task, key: TsigKey | None, mac: bytes, now_s: int
) -> TaskResult:
    """Parse and verify the reply *octets* to *task*.  *key* and *mac* are the TSIG key and MAC of
    the request."""
    try:
        message = parse(octets)
        if not message.flags & QR or message.question not in (None, Question(task.apex, SOA)):
            return SILENT
        if key is not None:
            if message.tsig is None:
                why = f"its reply is not signed ({_rcode(message)})"
                return TaskResult(error=why, rcode=message.rcode)
            if message.tsig.error in PEER_ERRORS:
                return TaskResult(error=PEER_ERRORS[message.tsig.error])
            tsig.check(octets, message.tsig, key, now_s, earlier_mac=mac)
    except WireError as error:
        return TaskResult(error=f"its reply is invalid: {error}")
    if message.rcode != NOERROR:
        what = "notices" if task.kind == "notify" else "questions"
        why = f"it answers {what} with {_rcode(message)}"
        if message.rcode == NOTAUTH:
            why = "it does not have the zone (NOTAUTH)"
        return TaskResult(error=why, is_refused=message.rcode != SERVFAIL, rcode=message.rcode)
    if task.kind == "notify":
        return TaskResult()
    for record in message.answer:
        if record.rrtype == SOA and record.owner == task.apex and message.flags & AA:
            return TaskResult(soa_serial(record.rdata))
    return TaskResult(error="it does not have the zone")


def _rcode(message: Message) -> str:
    return dns.rcode.to_text(dns.rcode.Rcode(message.rcode))
