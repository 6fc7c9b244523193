"""Counters in shared memory: one process writes them, others read them.

The block is an array of unsigned 64-bit little-endian numbers, one for each of `COUNTERS`, indexed
by `Counter.place`.  A block has exactly one writing process, so increments need no lock.  Each
number is read atomically, but different numbers may be from slightly different moments.
"""

import bisect
import math
import sys
from collections.abc import Mapping
from typing import Final, NamedTuple

assert sys.byteorder == "little", "the block is read as little-endian numbers in place"

LATENCY_BOUNDS_US: Final = tuple(
    1 if step == 0 else 2 << step // 2 if step % 2 else 3 << step // 2 - 1 for step in range(40)
)
"""The upper bounds of the latency histogram's buckets, two per doubling: 1 us to 1 s."""

STAGES: Final = (
    "listener", "tcp_acceptor", "decoder", "zone_manager", "cache_lookup", "query_dispatcher",
    "resolver", "cache_writer", "encoder", "sender", "janitor", "metrics",
)  # fmt: skip
"""The stages in the processing of a question (`transports.stage_times`)."""

STAGE_BOUNDS_US: Final = (10, 100, 1000, 10_000, 100_000, 1_000_000, 10_000_000)
"""The upper bounds of the buckets in the latency histogram of each of the `STAGES`."""

_STAGE_PARTS: Final = (
    ("in_flight", "in it now"),
    ("done", "that went through"),
    ("failed", "that failed in it"),
    ("waiting", "that wait before it"),
    ("sum_us", "microseconds that they took in total"),
    *((f"{bound_us}us", f"that took at most {bound_us} us") for bound_us in STAGE_BOUNDS_US),
    ("over", "that took longer"),
)

_NATIVE_STAGES: Final = ("listener", "zone_manager", "resolver", "sender")

FALLBACK_REASONS: Final = (
    "transport", "question", "policy", "own_zone", "timeout", "server", "response", "validation",
    "cached_failure", "limit", "in_progress", "shared_cache", "fault",
)  # fmt: skip
"""Why the native core leaves a question to Python (docs/reference/monitoring.md)."""

LATENCIES: Final = (*(f"latency_{bound_us}us" for bound_us in LATENCY_BOUNDS_US), "latency_over")
"""The names of the latency histogram's buckets."""

UNCOUNTED: Final = {name: f"uncounted_{name}" for name in (
    "queries_udp", "queries_tcp", "noerror", "nxdomain", "servfail", "refused", "formerr", "notimp",
    "badcookie", "other_rcodes", "message_cache_hits", "message_cache_misses", "rrset_cache_hits",
    "recursion_questions", "recursion_blocked", "blocked_noerror", "blocked_refused",
    "blocked_other", *LATENCIES,
)}  # fmt: skip
"""For each counter of the statistics, the counter of the share that `logging.uncounted_clients`
have in it. The statistics subtract that share; alarms and Prometheus don't."""


class Counter(NamedTuple):
    """The definition of one per-worker counter or gauge."""

    place: int
    """Index in shared memory.  It never changes, because a new release reads the blocks of workers
    that still run the previous one.  A new counter takes the next free index."""

    name: str
    meaning: str
    metric: str = ""
    """The name of its Prometheus series, without the common prefix. Empty for counters that belong
    to the latency histogram or to the timing of `STAGES`."""

    status: str = ""
    """Where the output of the STATUS command shows the counter, as ``line: label``; empty if it is
    not shown."""

    is_gauge: bool = False
    """Whether it is a gauge of the worker's current state, which is reset when the process
    restarts."""

    is_native: bool = False
    """Whether the native core also updates it."""


# fmt: off
COUNTERS: Final = {counter.name: counter for counter in (
    # Connections
    Counter(22, "tcp_open", "open TCP and QUIC connections", "tcp_connections", "tcp: open",
            is_gauge=True),
    Counter(18, "tcp_accepted", "TCP connections accepted", "tcp_connections_accepted_total"),
    Counter(20, "tcp_displaced", "TCP connections closed while idle, to make room for new ones",
            'tcp_connections_closed_total{reason="displaced"}', "tcp: displaced"),
    Counter(19, "tcp_refused", "TCP connections closed at once because of a limit",
            'tcp_connections_closed_total{reason="limit"}', "tcp: refused"),
    Counter(21, "tcp_idle_closed", "TCP connections closed because they were idle",
            'tcp_connections_closed_total{reason="idle"}'),
    Counter(270, "tls_handshakes", "TLS handshakes that were completed", "tls_handshakes_total"),
    Counter(271, "tls_resumed", "TLS handshakes that resumed an earlier session",
            "tls_handshakes_resumed_total"),
    Counter(272, "tls_failed", "TLS handshakes that failed", "tls_handshakes_failed_total"),
    Counter(276, "quic_handshakes", "QUIC handshakes that were completed", "quic_handshakes_total"),
    Counter(277, "quic_failed", "QUIC handshakes that failed", "quic_handshakes_failed_total"),
    Counter(278, "quic_retries", "QUIC clients that had to prove their address first",
            "quic_retries_total"),
    Counter(279, "quic_errors", "QUIC connections closed because of a client's protocol error",
            "quic_protocol_errors_total"),
    # Queries
    Counter(0, "queries_udp", "datagrams received", 'queries_total{transport="udp"}',
            is_native=True),
    Counter(1, "queries_tcp", "messages received over TCP or QUIC",
            'queries_total{transport="tcp"}', "worker: tcp", is_native=True),
    Counter(2, "queries_ipv6", "messages received over IPv6", "queries_ipv6_total", is_native=True),
    Counter(268, "queries_tls", "messages received over TLS",
            'encrypted_queries_total{transport="tls"}', "tcp: by tls"),
    Counter(269, "queries_https", "messages received over HTTPS",
            'encrypted_queries_total{transport="https"}', "tcp: by https"),
    Counter(274, "queries_quic", "messages received over QUIC",
            'encrypted_queries_total{transport="quic"}', "tcp: by quic"),
    Counter(275, "queries_http3", "messages received over HTTP/3",
            'encrypted_queries_total{transport="http3"}', "tcp: by http3"),
    Counter(15, "edns_queries", "queries with EDNS", "queries_edns_total", is_native=True),
    Counter(26, "received_octets", "octets received over UDP and TCP", "received_bytes_total",
            is_native=True),
    Counter(25, "batches", "times the UDP sockets were read", "udp_batches_total", is_native=True),
    # Replies
    Counter(3, "replies_udp", "datagrams sent", 'replies_sent_total{transport="udp"}',
            is_native=True),
    Counter(4, "replies_tcp", "messages sent over TCP or QUIC",
            'replies_sent_total{transport="tcp"}', is_native=True),
    Counter(6, "noerror", "replies with rcode NOERROR", 'replies_total{rcode="NOERROR"}',
            is_native=True),
    Counter(7, "formerr", "replies with rcode FORMERR", 'replies_total{rcode="FORMERR"}',
            is_native=True),
    Counter(9, "nxdomain", "replies with rcode NXDOMAIN", 'replies_total{rcode="NXDOMAIN"}',
            "worker: nxdomain", is_native=True),
    Counter(8, "servfail", "replies with rcode SERVFAIL", 'replies_total{rcode="SERVFAIL"}',
            "worker: servfail", is_native=True),
    Counter(10, "notimp", "replies with rcode NOTIMP", 'replies_total{rcode="NOTIMP"}',
            is_native=True),
    Counter(11, "refused", "replies with rcode REFUSED", 'replies_total{rcode="REFUSED"}',
            is_native=True),
    Counter(34, "badcookie", "replies with rcode BADCOOKIE", 'replies_total{rcode="BADCOOKIE"}',
            is_native=True),
    Counter(12, "other_rcodes", "replies with any other rcode", 'replies_total{rcode="other"}',
            is_native=True),
    Counter(13, "truncated", "replies with TC", "replies_truncated_total", is_native=True),
    Counter(14, "nodata", "replies NOERROR without an answer", "replies_nodata_total",
            is_native=True),
    Counter(27, "sent_octets", "octets sent over UDP and TCP", "sent_bytes_total", is_native=True),
    Counter(16, "send_failures", "replies that the kernel did not take",
            "reply_send_failures_total", is_native=True),
    Counter(17, "answer_faults", "queries that got SERVFAIL because of an internal error",
            "reply_faults_total"),
    Counter(5, "dropped", "messages that get no answer (responses, fewer than 12 octets, port 0)",
            "queries_ignored_total", "worker: dropped", is_native=True),
    Counter(35, "native_punts", "queries that the native core passed to Python",
            "native_punts_total", "worker: passed to Python", is_native=True),
    Counter(36, "native_panics", "queries at which the native core failed; Python answered them",
            "native_panics_total", is_native=True),
    Counter(24, "log_dropped", "query log and dnstap events dropped because the buffer was full",
            "log_events_dropped_total"),
    # Limits
    Counter(28, "rate_dropped", "answers that were not sent because of rate_limit",
            'rate_limited_total{action="dropped"}', "rate limit: dropped", is_native=True),
    Counter(29, "rate_slipped", "answers replaced by TC or BADCOOKIE because of rate_limit",
            'rate_limited_total{action="replaced"}', "rate limit: replaced", is_native=True),
    Counter(30, "rate_noted", "answers that rate_limit would drop or replace if it were on",
            'rate_limited_total{action="noted"}', "rate limit: noted", is_native=True),
    Counter(31, "rate_octets", "answers that exceeded rate_limit.octets_per_s",
            "rate_limited_by_size_total", "rate limit: by octets", is_native=True),
    Counter(32, "cookie_queries", "queries with a well-formed COOKIE option",
            "cookie_queries_total", "cookies: queries", is_native=True),
    Counter(33, "cookie_good", "queries with a good server cookie", "cookie_queries_valid_total",
            "cookies: good", is_native=True),
    Counter(23, "proxy_refused", "datagrams and connections with a forbidden PROXY header",
            "proxy_refused_total"),
    # Recursion
    Counter(81, "recursion_questions", "questions accepted for resolution",
            "recursion_questions_total", "recursion: questions", is_native=True),
    Counter(82, "recursion_in_flight", "questions being resolved now", "recursion_in_flight",
            "recursion: in flight", is_gauge=True, is_native=True),
    Counter(83, "recursion_answered", "replies to questions that were resolved",
            "recursion_answered_total", is_native=True),
    Counter(84, "recursion_native", "replies resolved by the native core alone",
            "recursion_native_total", is_native=True),
    *(Counter(282 + number, f"recursion_fallback_{reason}",
              f"questions that the native core left to Python: {reason.replace('_', ' ')}",
              f'recursion_fallbacks_total{{reason="{reason}"}}')
      for number, reason in enumerate(FALLBACK_REASONS)),
    Counter(85, "recursion_joined", "questions that shared the resolution of an equal one",
            "recursion_joined_total", "recursion: joined", is_native=True),
    Counter(86, "recursion_over_worker", "questions beyond the limit of a worker",
            'recursion_over_limit_total{limit="worker"}', is_native=True),
    Counter(87, "recursion_over_client", "questions beyond the limit of a client",
            'recursion_over_limit_total{limit="client"}', is_native=True),
    Counter(88, "recursion_over_name", "questions beyond the limit of a name",
            'recursion_over_limit_total{limit="name"}', is_native=True),
    Counter(89, "recursion_over_fruitless", "questions beyond the limit of negative answers",
            'recursion_over_limit_total{limit="negative_answers"}', is_native=True),
    Counter(90, "recursion_discarded", "questions whose answer came too late to be sent",
            "recursion_late_total", "recursion: too late"),
    Counter(91, "recursion_stale",
            "questions answered with expired data, because no server responded",
            "recursion_stale_total", "recursion: stale"),
    Counter(93, "recursion_secure", "questions whose answer was validated",
            "recursion_secure_total", "recursion: secure", is_native=True),
    Counter(92, "recursion_bogus", "questions whose answer did not validate",
            "recursion_bogus_total", "recursion: bogus"),
    Counter(94, "recursion_policy", "questions that a policy rule decided",
            "recursion_policy_total", "recursion: by policy", is_native=True),
    Counter(273, "recursion_blocked", "queries whose answer a policy replaced, cached ones too",
            "recursion_blocked_total", is_native=True),
    Counter(295, "blocked_noerror", "blocked queries that got NOERROR instead of NXDOMAIN",
            "recursion_blocked_noerror_total", is_native=True),
    Counter(296, "blocked_refused", "blocked queries that got REFUSED instead of NXDOMAIN",
            "recursion_blocked_refused_total", is_native=True),
    Counter(297, "blocked_other", "blocked queries that got another error, or no reply",
            "recursion_blocked_other_total", is_native=True),
    Counter(95, "recursion_prefetches", "cached replies that were refreshed before they expired",
            "recursion_prefetches_total", "recursion: refreshed"),
    Counter(96, "recursion_faults", "questions that got SERVFAIL because of an internal error",
            "recursion_faults_total"),
    # Caches, and queries to other servers
    Counter(37, "message_cache_hits", "queries answered from the message cache",
            'cache_lookups_total{result="hit"}', "recursion: hits", is_native=True),
    Counter(38, "message_cache_misses", "queries without an answer in the message cache",
            'cache_lookups_total{result="miss"}', "recursion: misses", is_native=True),
    Counter(280, "message_cache_failures", "queries that got a cached SERVFAIL",
            "cached_failures_total", is_native=True),
    Counter(281, "rrset_cache_hits",
            "questions answered from the RRset cache, without asking a server or the shared cache",
            "rrset_cache_hits_total", is_native=True),
    Counter(265, "shared_cache_hits", "lookups in the shared cache that found something",
            'shared_cache_lookups_total{result="hit"}'),
    Counter(266, "shared_cache_misses", "lookups in the shared cache that found nothing",
            'shared_cache_lookups_total{result="miss"}'),
    Counter(267, "shared_cache_late", "lookups in the shared cache that took too long",
            'shared_cache_lookups_total{result="late"}'),
    Counter(97, "upstream_queries", "queries sent to servers", "upstream_queries_total",
            "recursion: upstream", is_native=True),
    Counter(102, "upstream_in_flight", "queries to servers that are waiting for a reply now",
            "upstream_in_flight", "recursion: upstream in flight", is_gauge=True),
    Counter(98, "upstream_joined", "queries that shared the reply to an identical query",
            "upstream_joined_total"),
    Counter(99, "upstream_timeouts", "queries to servers that were not answered in time",
            'upstream_failures_total{reason="timeout"}', "recursion: timeouts", is_native=True),
    Counter(100, "upstream_failures", "queries to servers that failed for another reason",
            'upstream_failures_total{reason="other"}'),
    Counter(101, "upstream_streams", "queries sent to servers over TCP, TLS, HTTPS or QUIC",
            "upstream_streams_total", is_native=True),
    Counter(103, "upstream_near_misses", "datagrams from servers that did not match the query",
            "upstream_near_misses_total", "recursion: near misses"),
    Counter(104, "message_cache_entries", "replies in the message caches",
            'cache_entries{cache="message"}', "recursion: messages", is_gauge=True),
    Counter(105, "message_cache_octets", "cache size in octets",
            'cache_size_bytes{cache="message"}', is_gauge=True),
    Counter(106, "rrset_cache_entries", "entries in the RRset caches",
            'cache_entries{cache="rrset"}', "recursion: rrsets", is_gauge=True),
    Counter(107, "rrset_cache_octets", "cache size in octets", 'cache_size_bytes{cache="rrset"}',
            is_gauge=True),
    Counter(108, "janitor_removed", "expired entries removed in the background",
            "cache_expired_total"),
    # Histograms
    Counter(39, "latency_sum_us", "total microseconds from receipt to reply", is_native=True),
    *(Counter(40 + number, f"latency_{bound_us}us",
              f"replies sent within {bound_us} us, excluding the lower buckets")
      for number, bound_us in enumerate(LATENCY_BOUNDS_US)),
    Counter(80, "latency_over", "replies that took longer than all bounds"),
    *(Counter(109 + number * len(_STAGE_PARTS) + place, f"stage_{stage}_{part}",
              f"stage {stage.replace('_', ' ')}: {meaning}",
              is_gauge=part in ("in_flight", "waiting"),
              is_native=stage in _NATIVE_STAGES and part not in ("failed", "waiting"))
      for number, stage in enumerate(STAGES)
      for place, (part, meaning) in enumerate(_STAGE_PARTS)),
    # Shares of uncounted clients
    *(Counter(298 + number, share, f"the share of uncounted clients in {name}",
              f'uncounted_total{{counter="{name}"}}', is_native=name not in LATENCIES)
      for number, (name, share) in enumerate(UNCOUNTED.items())),
)}
"""All counters by name.  STATUS shows the counters of one line in this order.  After a change, run
`scripts/generate`, which writes the table of the native core."""
# fmt: on

LABELLED: Final = {
    "queries_total": "Messages received",
    "encrypted_queries_total": "Messages received that were encrypted",
    "replies_sent_total": "Replies sent",
    "replies_total": "Replies by rcode",
    "tcp_connections_closed_total": "TCP connections that the node closed",
    "rate_limited_total": (
        "Answers over rate_limit: dropped, replaced by TC or BADCOOKIE, or only noted"
    ),
    "cache_lookups_total": "Lookups in the message cache",
    "shared_cache_lookups_total": "Lookups in the shared cache",
    "cache_entries": "Entries in the resolver's caches",
    "cache_size_bytes": "Size of the resolver's caches",
    "recursion_fallbacks_total": "Questions that the native core left to Python",
    "recursion_over_limit_total": "Questions that were not resolved because of a limit",
    "upstream_failures_total": "Queries to other servers that failed",
    "uncounted_total": "The share of logging.uncounted_clients in other counters",
}
"""Help texts of the Prometheus metrics that combine several counters under labels."""

NAMES: Final = tuple(sorted(COUNTERS, key=lambda name: COUNTERS[name].place))
"""The counter names, ordered by their index in shared memory."""

INDEX: Final = {name: counter.place for name, counter in COUNTERS.items()}
"""The index of each counter in shared memory, by name."""

GAUGES: Final = frozenset(name for name, counter in COUNTERS.items() if counter.is_gauge)

assert sorted(INDEX.values()) == list(range(len(NAMES))), "counter indexes have gaps or duplicates"

BLOCK_SIZE_OCTETS: Final = 4096
"""Size of one worker's counters in shared memory: one page, with room for future counters."""

assert len(NAMES) * 8 <= BLOCK_SIZE_OCTETS


FIRST_BUCKET: Final = "latency_1us"
"""The name of the latency histogram's first bucket."""

_FIRST_BUCKET_AT: Final = INDEX[FIRST_BUCKET]
_LATENCY_SUM: Final = INDEX["latency_sum_us"]
_SHARE_AT: Final = {INDEX[name]: INDEX[share] for name, share in UNCOUNTED.items()}


class Counters:
    """One worker's counters, in a writable buffer (an mmap, a bytearray) of `BLOCK_SIZE_OCTETS`."""

    def __init__(self, buffer: bytearray | memoryview | object | None = None):
        octets = memoryview(bytearray(BLOCK_SIZE_OCTETS) if buffer is None else buffer)  # type: ignore[arg-type]
        self._numbers = octets.cast("B").cast("Q")

    def add(self, index: int, n: int = 1) -> None:
        """Add *n* to the counter at *index*; *n* may be negative for values that can fall."""
        self._numbers[index] = (self._numbers[index] + n) & 0xFFFF_FFFF_FFFF_FFFF

    def put(self, index: int, number: int) -> None:
        """Set the counter at *index* to *number*."""
        self._numbers[index] = number

    def clear_gauges(self) -> None:
        """Set the `GAUGES` to 0: an earlier worker may have been killed with other values."""
        for name in GAUGES:
            self.put(INDEX[name], 0)

    def add_latency(self, latency_s: float, number: int) -> None:
        """Count *number* replies that were sent *latency_s* after their queries were received."""
        latency_us = math.ceil(latency_s * 1_000_000)
        self.add(_FIRST_BUCKET_AT + bisect.bisect_left(LATENCY_BOUNDS_US, latency_us), number)
        self.add(_LATENCY_SUM, latency_us * number)

    @property
    def numbers(self) -> memoryview[int]:
        """A zero-copy view of the counter values, in the order of `NAMES`."""
        return self._numbers

    def snapshot(self) -> dict[str, int]:
        """Return all counters by name."""
        return {name: self._numbers[index] for index, name in enumerate(NAMES)}

    def release(self) -> None:
        """Release the buffer, so that its mmap can be closed."""
        self._numbers.release()


class UncountedShare(Counters):
    """Adds to a worker's *counters* on behalf of a client that is left out of the statistics."""

    def __init__(self, counters: Counters):
        self._numbers = counters.numbers  # A second view would keep the mmap from being closed.

    def add(self, index: int, n: int = 1) -> None:
        """Add *n* to the counter at *index*, and to its share in `UNCOUNTED` if it has one."""
        if index in _SHARE_AT:
            super().add(_SHARE_AT[index], n)
        super().add(index, n)


def without_uncounted(counters: Mapping[str, int]) -> dict[str, int]:
    """Return *counters* less the shares of uncounted clients."""
    shares = {name: counters.get(share, 0) for name, share in UNCOUNTED.items()}
    return {name: max(0, number - shares.get(name, 0)) for name, number in counters.items()}


def status_row(line: str, counters: Mapping[str, int]) -> dict[str, int]:
    """Return the values among *counters* that the STATUS command shows in the line named *line*,
    keyed by their labels in that line."""
    return {
        counter.status.removeprefix(f"{line}: "): counters[name]
        for name, counter in COUNTERS.items()
        if counter.status.startswith(f"{line}: ")
    }


def latency_quantile_us(counters: Mapping[str, int], quantile: float) -> int | None:
    """Return the upper bound, in microseconds, of the histogram bucket that contains the latency
    *quantile*.  Return None if there were no replies, or if the quantile exceeds all bounds."""
    buckets = [counters[name] for name in NAMES[_FIRST_BUCKET_AT : _FIRST_BUCKET_AT + 41]]
    wanted = quantile * sum(buckets)
    reached = 0
    for bound_us, number in zip(LATENCY_BOUNDS_US, buckets, strict=False):
        reached += number
        if number and reached >= wanted:
            return bound_us
    return None
