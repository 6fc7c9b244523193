"""The entry point of `dns-node query`."""

import sys
import threading
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field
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
from dns_node.diagnostics.printable import printable, say
from dns_node.system.world import World
lazy from dns_node.cli.query.trace import Tracer

OK: Final = 0
ERROR_RCODE: Final = 1
NO_REPLY: Final = 2
USAGE: Final = 64
GOOD_RCODES = (dns.rcode.NOERROR, dns.rcode.NXDOMAIN)
PERCENTILES = (50, 90, 95, 99)


@dataclass
class ReplyStatistics:
    """Counts replies and failures; *taken_s* contains the times of all replies."""

    taken_s: list[float] = field(default_factory=list)
    rcodes: Counter[int] = field(default_factory=Counter)
    reasons: Counter[str] = field(default_factory=Counter)

    @property
    def total(self) -> int:
        """The number of queries."""
        return self.rcodes.total() + self.reasons.total()

    @property
    def successes(self) -> int:
        """The number of answered queries; NXDOMAIN is an answer too."""
        return sum(self.rcodes[rcode] for rcode in GOOD_RCODES)

    @property
    def exit_status(self) -> int:
        """0 when all queries were answered, 1 when some were, 2 when none was."""
        if self.successes == self.total:
            return 0
        return 1 if self.successes else 2

    def note_reply(self, rcode: int, took_s: float) -> None:
        """Count a reply."""
        self.rcodes[rcode] += 1
        self.taken_s.append(took_s)

    def note_failure(self, reason: str) -> None:
        """Count a query without a reply."""
        self.reasons[reason] += 1


def percentile(ordered: Sequence[float], percent: float) -> float:
    """Return the nearest-rank percentile *percent* of the sorted values *ordered*."""
    rank = -(-len(ordered) * percent // 100)
    return ordered[max(0, int(rank) - 1)]


def summary(tally: ReplyStatistics, wall_s: float) -> list[str]:
    """Return the report lines for a run that took *wall_s*."""
    total, successes = tally.total, tally.successes
    lines = [
        "Summary",
        f"  Total: {total}   Successes: {successes}   Failures: {total - successes}",
    ]
    if tally.taken_s:
        ordered = sorted(tally.taken_s)
        average = sum(ordered) / len(ordered)
        lines.append(f"  Average RTT: {_ms(average)}")
        shown = [("min", ordered[0])]
        shown += [(f"p{percent}", percentile(ordered, percent)) for percent in PERCENTILES]
        shown.append(("max", ordered[-1]))
        lines.append("  RTT: " + ", ".join(f"{name} {_ms(value)}" for name, value in shown))
    lines.append(f"  Approximate QPS: {total / wall_s if wall_s else 0:.1f} in {wall_s:.2f} s")
    if tally.rcodes:
        shown_rcodes = ", ".join(
            f"{dns.rcode.to_text(dns.rcode.Rcode.make(rcode))} {number}"
            for rcode, number in tally.rcodes.most_common()
        )
        lines.append(f"  Rcodes: {shown_rcodes}")
    lines += [f"  No reply: {number} ({why})" for why, number in tally.reasons.most_common()]
    return lines


def _ms(value_s: float) -> str:
    return f"{value_s * 1000:.3f} ms"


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
