"""If most questions fail, the alarm names the cause and ends with it; broken domains raise none."""

import errno

import pytest
from twisted.internet.error import ConnectError

from dns_node.features.resolver.alarms import (
    FAILED_DOMAINS_MIN,
    RECOVERED_DOMAINS,
    UNANSWERED_MIN,
    find_problems,
)
from dns_node.resolver.failure_causes import Cause, cause_of_failures, time_text
from dns_node.resolver.iterator.root_probe import probe_lost_servers, probe_root_servers
from dns_node.resolver.question import Failed, Fault
from dns_node.resolver.upstreams.faults import QueryError, classify
from dns_node.resolver.upstreams.server_sets import AFTER_REPLY_S
from dns_node.wire import edns_codes
from tests.resolver.scenario.exchange import Exchange
from tests.resolver.scenario.player import BEGIN_S, Player
from tests.resolver.scenario.script import parse
from tests.resolver.scenario.statements import perform

pytestmark = pytest.mark.usefixtures("both_paths")

DAY_S = 86_400
ROOT, UPSTREAM, ROUTER = "198.41.0.4", "192.0.2.10", "192.0.2.20"
ZONES = """
zone . at {} signed
zone example. at {} signed
  * A 192.0.2.80
"""
FORWARDING = f"set mode forwarding\nset falls_back no\nupstream {UPSTREAM}"
OTHER_ANCHOR = (b"\0", 43, bytes.fromhex("30390d02" + "ab" * 32))


class Node(Player):
    """A resolver with the probes of a worker and the alarms of a node."""

    def __init__(self, settings=""):
        super().__init__(parse("causes", "# Causes.\n"))
        self._asked = 0
        addresses = (UPSTREAM, UPSTREAM) if settings == FORWARDING else (ROOT, "192.0.2.2")
        self.do(f"{settings}\n{ZONES.format(*addresses)}")

    def do(self, text):
        for statement in parse("causes", f"# Causes.\n{text}").statements:
            perform(self, statement)

    def resolve(self, name):
        """Return the outcome for *name*, and run the probes that are due then."""
        outcome = self.finish(self.ask(name, "A"))
        self.wait(1)
        return outcome

    def resolve_new(self, number, suffix="example."):
        """Return the rcodes for so many domains that nobody has asked for yet."""
        first, self._asked = self._asked, self._asked + number
        return {self.resolve(f"www.site{at}.{suffix}").rcode for at in range(first, self._asked)}

    def wait(self, seconds):
        resolver = self.ready()
        for _ in range(int(seconds)):
            root_probe = probe_root_servers(resolver, self.now_s)
            for probe in filter(None, [root_probe, *probe_lost_servers(resolver, self.now_s)]):
                self.add_exchange(exchange := Exchange(probe, self.now_s, ""))
                self._drive(exchange, lambda probe=probe: probe.begin(self.now_s))
                self.finish(exchange)
            self.settle(1)

    def reports(self):
        return [found.report(self.now_s) for found in self.ready().server_sets]

    def alarms(self):
        """Return the cause of each alarm, None for the general one."""
        return [one.cause for one in self.reports() if find_problems([one])]


@pytest.mark.parametrize(
    ("settings", "address", "rule", "cause"),
    [
        ("", ROOT, "silent", Cause.SILENT),
        ("", ROOT, "zone without-signatures", Cause.STRIPPED),
        ("", ROOT, "zone broken-signatures", Cause.FORGED),
        ("", ROOT, "rcode REFUSED", Cause.INTERCEPTED),
        ("", ROOT, "reply\n  flags ra\n  answer {qname} 60 A 192.0.2.66", Cause.INTERCEPTED),
        (FORWARDING, UPSTREAM, "silent", Cause.SILENT),
        (FORWARDING, UPSTREAM, "unreachable", Cause.CLOSED),
        (FORWARDING, UPSTREAM, "rcode REFUSED", Cause.REFUSED),
        (FORWARDING, UPSTREAM, "rcode SERVFAIL", Cause.ERRORS),
        (FORWARDING, UPSTREAM, "zone without-signatures", Cause.STRIPPED),
        (FORWARDING, UPSTREAM, "reply\n  flags rd ra", Cause.STRIPPED),
        (FORWARDING, UPSTREAM, "zone broken-signatures", Cause.FORGED),
    ],
)
def test_a_few_questions_raise_an_alarm_that_ends_with_its_cause(settings, address, rule, cause):
    node = Node(settings)
    node.do(f"server {address}: {rule}")
    assert node.resolve_new(UNANSWERED_MIN) == {2}
    assert node.alarms() == [cause]
    node.do(f"heal {address}")
    node.wait(4)
    assert node.alarms() == []
    assert node.resolve_new(1) == {0}


@pytest.mark.parametrize("settings", ["", FORWARDING], ids=["recursive", "forwarding"])
@pytest.mark.parametrize(("days", "cause"), [(-5, Cause.CLOCK_BEHIND), (40, Cause.CLOCK_AHEAD)])
def test_a_wrong_clock_is_named(settings, days, cause):
    node = Node(settings)
    node.ready()
    node.now_s += days * DAY_S
    assert node.resolve_new(UNANSWERED_MIN) == {2}
    assert node.alarms() == [cause]


@pytest.mark.parametrize("settings", ["", FORWARDING], ids=["recursive", "forwarding"])
def test_an_outdated_trust_anchor_is_named(settings):
    node = Node(settings)
    node.settings["trust_anchors"] = (OTHER_ANCHOR,)
    assert node.resolve_new(UNANSWERED_MIN) == {2}
    assert node.alarms() == [Cause.TRUST_ANCHOR]


@pytest.mark.parametrize(
    ("rule", "cause"),
    [("zone without-signatures", Cause.STRIPPED), ("rcode SERVFAIL", Cause.ERRORS)],
)
def test_a_fault_after_many_good_answers_is_noticed_as_soon(rule, cause):
    node = Node(FORWARDING)
    assert node.resolve_new(25) == {0}
    node.do(f"server {UPSTREAM}: {rule}")
    assert node.resolve_new(UNANSWERED_MIN) == {2}
    assert node.alarms() == [cause]


def test_one_upstream_that_strips_signatures_beside_a_good_one_raises_no_alarm():
    node = Node(FORWARDING)
    both = f"{UPSTREAM},{ROUTER}"
    node.do(f"upstream {UPSTREAM} {ROUTER}\n{ZONES.format(both, both)}")
    node.do(f"server {UPSTREAM}: slow 0.1 zone\nserver {ROUTER}: zone without-signatures")
    node.do("server 192.0.2.* for *.broken.example.: rcode SERVFAIL")
    for number in range(5):
        assert node.resolve(f"n{number}.broken.example.").rcode == 2
        assert node.alarms() == []
    assert node.resolve_new(1) == {0}


def test_an_unsigned_route_for_a_name_that_exists_publicly_is_named():
    zone = f"zone corp.example. at {ROUTER} undelegated\n  * A 10.0.0.1"
    node = Node(f"route corp.example. forward {ROUTER}\n{zone}")
    assert node.resolve_new(UNANSWERED_MIN, "corp.example.") == {2}
    assert node.resolve_new(1) == {0}
    assert node.alarms() == [Cause.UNSIGNED_ROUTE]


@pytest.mark.parametrize("apex_rule", ["zone", "rcode REFUSED", "zone without-signatures"])
def test_a_few_broken_domains_raise_no_alarm_however_often_they_are_asked(apex_rule):
    node = Node(FORWARDING)
    node.do(f"server {UPSTREAM} for . NS: {apex_rule}")
    assert node.resolve_new(1) == {0}
    for domain in range(5):
        node.do(f"server {UPSTREAM} for *.broken{domain}.example.: rcode SERVFAIL")
    for number in range(40):
        assert node.resolve(f"n{number}.broken{number % 5}.example.").rcode == 2
        assert node.alarms() == []


def test_a_fault_that_the_probe_misses_raises_the_general_alarm():
    node = Node(FORWARDING)
    node.do(f"server {UPSTREAM} for *.example. A: rcode SERVFAIL")
    assert node.resolve_new(FAILED_DOMAINS_MIN) == {2}
    assert node.alarms() == [None]
    node.do(f"heal {UPSTREAM}")
    node.wait(AFTER_REPLY_S)
    assert node.resolve_new(RECOVERED_DOMAINS) == {0}
    assert node.alarms() == []


def test_the_domains_of_all_workers_count_together():
    reports = []
    for suffix in ("example.", "test."):
        worker = Node(FORWARDING)
        worker.do(f"server {UPSTREAM} for *.{suffix} A: rcode SERVFAIL")
        worker.resolve_new(FAILED_DOMAINS_MIN // 2, suffix)
        assert worker.alarms() == []
        reports += worker.reports()
    assert set(find_problems(reports)) == {"resolver forwarders"}


@pytest.mark.parametrize(
    ("error", "cause"),
    [
        (OSError(errno.EHOSTUNREACH, ""), Cause.NO_ROUTE),
        (TimeoutError(), Cause.SILENT),
        (OSError(errno.ECONNREFUSED, ""), Cause.CLOSED),
        (ConnectError(errno.ECONNREFUSED), Cause.CLOSED),
        (QueryError(Fault.TLS_ERROR, ""), Cause.NO_TLS),
        (QueryError(Fault.BAD_CERTIFICATE, ""), Cause.CERTIFICATE),
    ],
)
def test_an_address_family_without_a_route_is_no_cause_by_itself(error, cause):
    faults = map(classify, (OSError(errno.ENETUNREACH, ""), error))
    failures = [Failed(0, False, reason, fault=fault) for fault, reason in faults]
    assert cause_of_failures(failures)[0] is cause


@pytest.mark.parametrize("name", ["www.zone.example.", "absent.zone.example."])
def test_missing_expired_future_and_wrong_signatures_are_told_apart(name):
    errors = {}
    for word, rule in (
        ("", "without-signatures"), ("expired", ""), ("future", ""), ("", "broken-signatures"),
    ):  # fmt: skip
        node = Node(f"zone zone.example. at 192.0.2.3 signed {word}\n  www A 192.0.2.81")
        node.do(f"server 192.0.2.3: zone {rule}")
        error = node.resolve(name).errors[0]
        errors[error.code] = error.text
    assert list(errors) == [
        edns_codes.RRSIGS_MISSING, edns_codes.SIGNATURE_EXPIRED,
        edns_codes.SIGNATURE_NOT_YET_VALID, edns_codes.DNSSEC_BOGUS,
    ]  # fmt: skip
    assert len(set(errors.values())) == 4
    assert time_text(BEGIN_S - DAY_S) in errors[edns_codes.SIGNATURE_EXPIRED]
    assert time_text(BEGIN_S + DAY_S) in errors[edns_codes.SIGNATURE_NOT_YET_VALID]
