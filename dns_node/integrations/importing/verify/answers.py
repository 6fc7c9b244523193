"""Sends many queries to a server at once over UDP, and retries truncated replies over TCP."""

from collections.abc import Sequence
from contextlib import suppress
from typing import Final

from dns_node.config.address import Address
from dns_node.diagnostics.errors import InputError, Problem, WireError
from dns_node.integrations.importing.verify.local_clients import Client
from dns_node.system.world import World
from dns_node.transports.dns_client import ClosedError, Endpoint, Stream, ask_udp, is_truncated
from dns_node.wire import tsig
from dns_node.wire.edns import UDP_SIZE_OCTETS, Edns
from dns_node.wire.messages import BULK_LIMITS, Message, Question, compose, parse

IN_FLIGHT_MAX: Final = 100
TRIES: Final = 4
TRY_S: Final = 1.0
STREAM_S: Final = 10.0


def ask_all(
    server: Address, questions: Sequence[Question], client: Client, world: World
) -> list[Message | None]:
    """Return the replies to *questions* (at most `IN_FLIGHT_MAX`) in their order, None for those
    that *server* did not answer.  Raises InputError when it can't be reached."""
    assert len(questions) <= IN_FLIGHT_MAX, "a server would drop queries in a larger burst"
    edns = Edns(UDP_SIZE_OCTETS, 0, True, {})
    queries = [
        compose(Message(number, question=question, edns=edns))
        for number, question in enumerate(questions)
    ]
    if client.key is not None:
        queries = [tsig.sign(query, client.key, int(world.clock.time()))[0] for query in queries]
    source = (client.address, 0) if client.address else None
    try:
        replies = _exchange((server.host, server.port), source, queries, world)
    except OSError as error:
        what = f"it does not answer: {error.strerror or error}."
        raise InputError([Problem(str(server), what)]) from None
    found = [_parse_reply(replies.get(number), each) for number, each in enumerate(questions)]
    if replies and all(each is None for each in found):
        what = "it does not answer: its replies are malformed, or lack the question."
        raise InputError([Problem(str(server), what)])
    return found


def _exchange(
    server: Endpoint, source: Endpoint | None, queries: Sequence[bytes], world: World
) -> dict[int, bytes]:
    """Return the complete replies by the index of their query; raises OSError."""
    received = ask_udp(server, queries, TRY_S, tries=TRIES, source=source, world=world)
    if not received:
        raise TimeoutError("no reply in time")
    replies = {number: each for number, each in received.items() if not is_truncated(each)}
    if truncated := [number for number in received if number not in replies]:
        with Stream(server, STREAM_S, source=source, world=world) as stream, suppress(ClosedError):
            # One after the other: a server may close a connection with many waiting queries.
            for number in truncated:
                replies[number] = stream.ask(queries[number], world.clock.monotonic() + STREAM_S)
    return replies


def _parse_reply(octets: bytes | None, question: Question) -> Message | None:
    """Return the message in *octets* if it is a well-formed reply to *question*."""
    if octets is None:
        return None
    try:
        message = parse(octets, BULK_LIMITS)
    except WireError:
        return None
    return message if message.question == question else None
