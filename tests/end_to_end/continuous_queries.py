"""Clients that keep asking in the background, and count the outcomes."""

from collections import Counter
from collections.abc import Callable
from itertools import count
from threading import Event, Thread
from typing import Self

import dns.dnssec
import dns.flags
import dns.message
import dns.query
import dns.rcode
import dns.rrset

from tests.end_to_end.waiting import eventually

VALIDATED, REFUSED = "validated", "REFUSED"
PAUSE_S = 0.02
_NUMBERS = count()


class ContinuousQueries:
    """Calls *ask* with ever new numbers while it is entered. *outcomes* counts what it returns."""

    def __init__(self, ask: Callable[[int], str]):
        self.outcomes: Counter[str] = Counter()
        self._ask, self._is_over, self._total = ask, Event(), 0
        self._thread = Thread(target=self._run)

    def __enter__(self) -> Self:
        self._thread.start()
        self.wait_for(1)
        return self

    def __exit__(self, *_: object) -> None:
        self._is_over.set()
        self._thread.join()

    def _run(self) -> None:
        while not self._is_over.wait(PAUSE_S):
            try:
                self.outcomes[self._ask(next(_NUMBERS))] += 1
            except Exception as error:
                self.outcomes[repr(error)] += 1
            self._total += 1

    def wait_for(self, queries: int) -> None:
        """Return when that many more *queries* have been made."""
        wanted = self._total + queries
        eventually(lambda: self._total > wanted, 60, "further queries")


def make_query(zone: str, number: int) -> dns.message.Message:
    """Return a query for a new name: by turns for a wildcard, a missing type and a missing name."""
    label, rrtype = (("wild", "A"), ("wild", "MX"), ("absent", "A"))[number % 3]
    return dns.message.make_query(f"n{number}.{label}.{zone}", rrtype, want_dnssec=True)


def ask_resolver(port: int, zone: str, number: int) -> str:
    """Return `VALIDATED` if the resolver at *port* validates a new name, otherwise its rcode."""
    reply = dns.query.udp(make_query(zone, number), "127.0.0.1", 20, port)
    return VALIDATED if reply.flags & dns.flags.AD else dns.rcode.to_text(reply.rcode())


def ask_server(port: int, source: str, keys: dns.rrset.RRset, number: int) -> str:
    """Return `VALIDATED` if *keys* sign all that the server at *port* answers *source* about a new
    name, or `REFUSED`. Raises an exception if a signature is missing or invalid."""
    query = make_query(keys.name.to_text(), number)
    query.flags &= ~dns.flags.RD
    reply = dns.query.tcp(query, "127.0.0.1", 20, port, source)
    if not reply.flags & dns.flags.AA:
        return dns.rcode.to_text(reply.rcode())
    rrsets = [*reply.answer, *reply.authority]
    signatures = {(each.name, each.covers): each for each in rrsets if each.covers}
    for each in rrsets:
        if not each.covers:
            covering = signatures[each.name, each.rdtype]
            dns.dnssec.validate(each, covering, {keys.name: keys})
    return VALIDATED


def fetch_keys(port: int, zone: str) -> dns.rrset.RRset:
    """Return the DNSKEY records of *zone* at the server on *port*."""
    return dns.query.tcp(dns.message.make_query(zone, "DNSKEY"), "127.0.0.1", 20, port).answer[0]
