"""The entry point of `dns-node query`."""

import sys
import threading
from collections.abc import Sequence
from typing import Final

import dns.rcode

from dns_node.cli.query.exchange import (
    NoReply,
    ServerExchange,
    ask_once,
    query_octets,
    resolve_host,
    with_new_id,
)
from dns_node.cli.query.options import HELP, HelpRequested, QueryOptions, UsageError, parse_words
from dns_node.cli.query.presentation import (
    Unreadable,
    as_json,
    format_reply,
    parse_reply,
    show_short,
)
from dns_node.cli.query.statistics import ReplyStatistics, summary
from dns_node.diagnostics.printable import printable, say
from dns_node.system.world import World
lazy from dns_node.cli.query.trace import Tracer

OK: Final = 0
ERROR_RCODE: Final = 1
NO_REPLY: Final = 2
USAGE: Final = 64


def run(words: Sequence[str], world: World) -> int:
    """Run the command line; return the exit status."""
    try:
        options = parse_words(words)
    except HelpRequested:
        say(HELP.rstrip())
        return OK
    except UsageError as error:
        say(f"dns-node query: {error}; see --help", sys.stderr)
        return USAGE
    try:
        if options.is_trace:
            return _trace(options, world)
        address = resolve_host(options.host, options.server_port)
        where = f"{address[0]} port {address[1]}"
        if options.count:
            return _benchmark(options, address, where, world)
        return _ask_once(options, address, where, world)
    except (NoReply, Unreadable) as error:
        say(f"dns-node query: {error}", sys.stderr)
        return NO_REPLY
    except KeyboardInterrupt:
        return 130


def _trace(options: QueryOptions, world: World) -> int:
    tracer = Tracer(options, world)
    for line in tracer.lines():
        say(printable(line))
    if tracer.rcode is None:
        return NO_REPLY
    return OK if tracer.rcode == dns.rcode.NOERROR else ERROR_RCODE


def _ask_once(options: QueryOptions, address: tuple[str, int], where: str, world: World) -> int:
    try:
        replied = ask_once(address, query_octets(options, world.rng), options, world)
    except NoReply as error:
        raise NoReply(f"{where} over {options.transport.upper()}: {error}") from None
    message = parse_reply(replied.octets)
    if options.format == "json":
        say(as_json(message, replied, where))
    else:
        is_short = options.format == "short"
        for line in show_short(message) if is_short else format_reply(message, replied, where):
            say(printable(line))
    return OK if message.rcode() == dns.rcode.NOERROR else ERROR_RCODE


def _benchmark(options: QueryOptions, address: tuple[str, int], where: str, world: World) -> int:
    """Send the query `options.count` times, `options.parallel` at once; print the statistics and
    return the exit status."""
    query, lock = query_octets(options, world.rng), threading.Lock()
    left, tally = [options.count], ReplyStatistics()

    def work() -> None:
        exchange = ServerExchange(address, options, world)
        while True:
            with lock:
                if not left[0]:
                    break
                left[0] -= 1
            try:
                replied = exchange.ask(with_new_id(query, world.rng))
                reason = ""
            except NoReply as error:
                reason = str(error)
            with lock:
                if reason:
                    tally.note_failure(reason)
                else:
                    tally.note_reply(replied.octets[3] & 15, replied.took_s)
        exchange.close()

    started_s = world.clock.monotonic()
    threads = [
        world.start_thread("queries", work) for _ in range(min(options.parallel, options.count))
    ]
    for thread in threads:
        thread.join()
    over = f"{where} over {options.transport.upper()}, {len(threads)} at a time"
    say(f"{options.name} {options.rdtype.name} at {over}")
    say("\n".join(summary(tally, world.clock.monotonic() - started_s)))
    return tally.exit_status
