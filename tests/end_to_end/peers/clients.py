"""A stub resolver: it repeats a question that gets no reply, and uses TCP after truncation."""

import asyncio
import contextlib
import socket

import dns.asyncquery
import dns.exception
import dns.flags
import dns.message

from tests.end_to_end.peers.questions import NO_REPLY, Client, Question, Result, result_of
from tests.end_to_end.peers.resolvers import Resolver

TIMEOUTS_S = (2, 2, 3, 3)
POLL_S = 0.3


async def ask(resolver: Resolver, question: Question, source: str) -> Result:
    """Return the result that the question's client gets when it asks from the address *source*."""
    client = question.client
    is_do = client not in (Client.PLAIN, Client.CD)
    query = dns.message.make_query(question.name, question.rrtype, want_dnssec=is_do, payload=1232)
    query.flags |= dns.flags.CD if client.is_cd else dns.flags.AD
    port = resolver.validator_port if client is Client.VALIDATOR else resolver.port
    try:
        reply = dns.message.from_wire(await _ask_over_udp(query.to_wire(), port, source))
        if reply.flags & dns.flags.TC:
            reply = await dns.asyncquery.tcp(query, "127.0.0.1", sum(TIMEOUTS_S), port, source)
    except OSError, EOFError, dns.exception.Timeout:
        return NO_REPLY
    except dns.exception.DNSException as error:
        return Result("malformed", remark=repr(error))
    if reply.question != query.question:
        return Result("malformed", remark="the question differs")
    return result_of(reply)


async def ask_until(
    resolver: Resolver, question: Question, source: str, wanted: Result, deadline_s: float
) -> Result:
    """Ask until the result is *wanted* or *deadline_s* has passed, and return the last result."""
    loop = asyncio.get_running_loop()
    end_s = loop.time() + deadline_s
    while (result := await ask(resolver, question, source)) != wanted and loop.time() < end_s:
        await asyncio.sleep(POLL_S)
    return result


async def _ask_over_udp(octets: bytes, port: int, source: str) -> bytes:
    with socket.socket(type=socket.SOCK_DGRAM) as udp:
        udp.setblocking(False)
        udp.bind((source, 0))
        udp.connect(("127.0.0.1", port))
        for timeout_s in TIMEOUTS_S:
            udp.send(octets)
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(timeout_s):
                    return await asyncio.get_running_loop().sock_recv(udp, 4096)
    raise TimeoutError
