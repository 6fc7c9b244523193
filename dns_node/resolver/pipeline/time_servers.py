"""Finds the addresses of time servers while the clock is wrong.

With a wrong clock, all signatures and certificates seem invalid, so a machine that is its own
resolver could never set its clock. A failed question for a time server is therefore repeated with
every check but those of dates. The second attempt has its own resolver and its own connections, and
nothing is cached, so no other name is affected.
"""

import re
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import Final

from dns.exception import DNSException
from msgspec.structs import replace

from dns_node.resolver.from_config import wire_name
from dns_node.resolver.iterator.resolver import Resolver
from dns_node.resolver.pipeline.shared_questions import Questions, SharedQuestion, TakeOutcome
from dns_node.resolver.question import Outcome, OwnedRRset, Question, Security
from dns_node.wire.codes import SERVFAIL
from dns_node.wire.edns_codes import SIGNATURE_EXPIRED, SIGNATURE_NOT_YET_VALID
from dns_node.wire.names import is_subdomain
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import AAAA, A

LOOKUPS_MAX: Final = 16
"""Maximum number of second attempts that one worker runs at once."""

_NTP_FILES: Final = (
    "systemd/timesyncd.conf", "systemd/timesyncd.conf.d/*.conf", "chrony.conf", "chrony/*.conf",
    "chrony/conf.d/*.conf", "chrony/sources.d/*.sources", "ntp.conf", "ntpsec/ntp.conf",
)  # fmt: skip
_NTP_LINE: Final = re.compile(
    r"^[ \t]*(?:(?:server|pool)[ \t]+(?:-[46][ \t]+)?(\S+)|(?:Fallback)?NTP[ \t]*=(.*))", re.M
)


def read_time_servers(directory: Path) -> set[WireName]:
    """Return the servers in the files of timesyncd, chrony and ntpd below *directory*."""
    found: set[WireName] = set()
    for pattern in _NTP_FILES:
        with suppress(OSError, DNSException):
            for path in directory.glob(pattern):
                for one, several in _NTP_LINE.findall(path.read_text("utf-8", "replace")):
                    found.update(map(wire_name, (one or several).split()))
    return found


class TimeServers:
    """Runs the second attempts with *questions*, whose connections ignore certificate dates."""

    def __init__(self, questions: Questions):
        self.questions = questions
        self._suffixes: list[WireName] = []
        self._of_machine = read_time_servers(Path("/etc"))

    def configure(self, suffixes: Iterable[str]) -> None:
        """Treat the names at and below *suffixes* as time servers, besides those of the machine."""
        self._suffixes = list(map(wire_name, suffixes))

    def should_retry(self, question: Question, outcome: Outcome, resolver: Resolver) -> bool:
        """Return whether *question* is for a time server, and may have failed because of a date."""
        if outcome.rcode != SERVFAIL or question.qtype not in (A, AAAA):
            return False
        name = question.qname
        is_listed = any(is_subdomain(name, suffix) for suffix in self._suffixes)
        if not (is_listed or name in self._of_machine) or len(self.questions) >= LOOKUPS_MAX:
            return False
        sets = resolver.server_sets
        return any(one.server.tls_name for each in sets for one in each.delegation.servers) or any(
            error.code in (SIGNATURE_EXPIRED, SIGNATURE_NOT_YET_VALID) for error in outcome.errors
        )

    def retry(
        self,
        question: Question,
        resolver: Resolver,
        now_s: float,
        take: TakeOutcome,
    ) -> None:
        """Resolve *question* with the settings of *resolver*, but without checking dates."""

        def on_outcome(outcome: Outcome, shared: SharedQuestion) -> None:
            take(outcome if outcome.rcode == SERVFAIL else _for_one_use(outcome), shared)

        lenient = resolver.variant(replace(resolver.settings, ignores_dates=True), now_s)
        shared = self.questions.open(question, False, on_outcome)
        self.questions.begin(shared, lenient.resolve(question, now_s))


def _for_one_use(outcome: Outcome) -> Outcome:
    """Return *outcome* with TTLs of zero, and not marked as secure."""
    answer, authority = (
        tuple(OwnedRRset(each.owner, each.rrset.with_ttl(0)) for each in section)
        for section in (outcome.answer, outcome.authority)
    )
    return replace(
        outcome, answer=answer, authority=authority, security=Security.INDETERMINATE, ttl_s=0
    )
