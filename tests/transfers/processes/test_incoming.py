"""What comes of a transfer: the differences from the store, a whole zone, or an error when the
primary lies.  Each is put into a store as the node does it."""

import io
from contextlib import contextmanager
from dataclasses import replace

import dns.message
import dns.name
import dns.rrset
import dns.zone
import pytest

from dns_node.cluster.operations.conditions import ZoneIs, ZoneIsFrom
from dns_node.cluster.operations.zone_files import Import
from dns_node.diagnostics.errors import InputError
from dns_node.dns.zone.owner import Secondary
from dns_node.dns.zone.record_line import rrset_lines
from dns_node.dns.zone.snapshot import SourceKey
from dns_node.features.transfers.processes.incoming import (
    ConfiguredSecondaryZone,
    Fetcher,
    ForeignZone,
)
from dns_node.transfers.client import Primary, TransferError, TransferLimits
from dns_node.transfers.refresh import Version
from dns_node.wire.names import parse_name
from tests.cli.query.servers import serve
from tests.cluster.operations.commands import Store, add, candidates
from tests.worlds import WORLD

APEX = parse_name("example.com.")
WANTED = ConfiguredSecondaryZone(APEX, Secondary(), None)
NS = "example.com. 60 NS ns.example.com."


def soa(serial):
    return f"example.com. 60 SOA ns.example.com. h.example.com. {serial} 1 1 600 60"


def a(name, number):
    return f"{name}.example.com. 60 A 192.0.2.{number}"


def reply(octets, lines):
    """A message of a transfer with these records."""
    query = dns.message.from_wire(octets)
    found = dns.message.make_response(query)
    found.use_edns(False)
    for line in lines:
        owner, ttl, rrtype, data = line.split(None, 3)
        found.answer.append(dns.rrset.from_text(owner, int(ttl), "IN", rrtype, data))
    # Compression by dnspython would lose the letter case.
    header = found.to_wire()[: 12 + len(query.question[0].name.to_wire()) + 4]
    records = io.BytesIO()
    for rrset in found.answer:
        rrset.to_wire(records)
    return header + records.getvalue()


class OwnStore:
    """Looks into *store* from the process that writes it, which can't open it twice."""

    def __init__(self, store):
        self._store = store

    @contextmanager
    def snapshot(self):
        """Yield a view of the newest revision."""
        reader = self._store.writer.reader()
        yield reader
        reader.close()


class Site:
    """A store, and a primary that sends *zone*, or for IXFR *difference*."""

    def __init__(self, path):
        self.store = Store(path)
        self.fetcher = Fetcher(OwnStore(self.store), WORLD)
        self.zone = self.difference = ()

    def answer(self, octets, _transport):
        """Answer one query."""
        rrtype = dns.message.from_wire(octets).question[0].rdtype
        if rrtype == 6:
            return [reply(octets, self.zone[:1])]
        return [reply(octets, self.difference if rrtype == 251 and self.difference else self.zone)]

    def copy(self, *, is_forced=False):
        """Fetch the zone, and put it into the store; return how it came."""
        with serve(self.answer, closes_at_once=True) as port:
            primary = Primary("127.0.0.1", port)
            handover, _ = self.fetcher.fetch(WANTED, primary, is_forced=is_forced)
        change = Import(
            SourceKey("", handover.origin, APEX), handover.mode, handover.adds, handover.removes,
            b"", True,
        )  # fmt: skip
        conditions = ZoneIsFrom.of(APEX, WANTED.owner), ZoneIs(APEX, *(handover.base or (None,)))
        assert self.store.do(change, preconditions=conditions).changed
        assert self.store.reader.zone(APEX).serial == handover.serial
        return handover.mode

    def check(self):
        """Ask for the serial."""
        with serve(self.answer, closes_at_once=True) as port:
            return self.fetcher.check(WANTED, Primary("127.0.0.1", port)).version


@pytest.fixture
def site(tmp_path):
    """A site whose primary has serial 5."""
    site = Site(tmp_path)
    site.zone = soa(5), NS, a("ns", 1), a("www", 1), soa(5)
    yield site
    site.store.close()


def test_the_first_version_comes_whole_and_later_ones_as_differences(site):
    assert site.copy() == "copy" and site.check() is Version.SAME
    site.difference = soa(6), soa(5), a("www", 1), soa(6), a("www", 2), a("new", 3), soa(6)
    site.zone = soa(6), NS
    assert site.check() is Version.LATER
    assert site.copy() == "follow"
    assert site.store.rrset("www.example.com A").rdatas == (bytes([192, 0, 2, 2]),)


@pytest.mark.parametrize("has_ixfr", [True, False])
def test_rfc5936_3_4_letter_case_is_kept_and_ignored_in_removals(site, has_ixfr):
    def mx(owner, host):
        return f"{owner}.example.com. 60 MX 1 {host}.test."

    def stored(name):
        return list(rrset_lines(parse_name(name), site.store.rrset(f"{name} MX")))

    site.zone = soa(5), NS, mx("Web", "One"), mx("Web", "Two"), mx("Shop", "Old"), soa(5)
    site.copy()
    assert stored("shop.example.com") == ["Shop.example.com. 60 IN MX 1 Old.test."]
    site.zone = soa(6), NS, mx("Web", "One"), mx("SHOP", "Alt"), soa(6)
    if has_ixfr:
        removed = mx("Web", "TWO"), mx("shop", "old")
        site.difference = soa(6), soa(5), *removed, soa(6), mx("SHOP", "Alt"), soa(6)
        site.zone = soa(6), NS
    site.copy()
    assert stored("web.example.com") == ["Web.example.com. 60 IN MX 1 One.test."]
    assert stored("shop.example.com") == ["SHOP.example.com. 60 IN MX 1 Alt.test."]


def test_a_server_without_ixfr_gives_differences_too(site):
    site.copy()
    site.zone = soa(7), NS, a("ns", 1), a("new", 1), soa(7)
    assert site.copy() == "follow"
    assert site.store.rrset("www.example.com A") is None
    assert site.store.rrset("new.example.com A") is not None


def test_a_difference_that_does_not_fit_is_replaced_by_the_whole_zone(site):
    site.copy()
    site.difference = soa(6), soa(5), a("never", 1), soa(6), soa(6)
    site.zone = soa(6), NS, a("ns", 1), a("www", 9), soa(6)
    site.copy()
    assert site.store.rrset("www.example.com A").rdatas == (bytes([192, 0, 2, 9]),)


def test_a_lower_serial_is_seen_and_taken_only_when_forced(site):
    site.copy()
    site.zone = soa(2), NS, a("ns", 1), soa(2)
    assert site.check() is Version.LOWER
    assert site.copy(is_forced=True) == "copy"


@pytest.mark.parametrize(
    "zone",
    [
        (soa(9), NS),
        (soa(9), NS, soa(8)),
        (soa(9), NS, "below.example.com. 60 SOA a. b. 1 1 1 1 1", soa(9)),
    ],
    ids=["cut short", "changed meanwhile", "against the rules"],
)
def test_what_a_primary_sends_wrongly_changes_nothing(site, zone):
    site.copy()
    site.zone = zone
    with pytest.raises(Exception) as caught:  # noqa: PT011 (the kind differs, and is shown)
        site.copy()
    assert str(caught.value)
    assert site.store.reader.zone(APEX).serial == 5


def test_a_zone_bomb_ends_at_the_limit(site):
    site.fetcher.limits = TransferLimits(records=1000)

    def pour(octets, _transport):
        yield reply(octets, [soa(9)])
        while True:
            yield reply(octets, [a(f"h{number}", 1) for number in range(100)])

    with serve(pour, closes_at_once=True) as port, pytest.raises(TransferError, match="too many"):
        site.fetcher.fetch(WANTED, Primary("127.0.0.1", port), is_forced=False)


@pytest.mark.parametrize(("is_in_file", "verb"), [(True, "ZONE remove"), (False, "ZONE primaries")])
def test_a_zone_of_somebody_else_is_not_even_asked_for(site, is_in_file, verb):
    site.store.do(add("www.example.com A 192.0.2.1"), candidates=candidates("example.com"))
    with pytest.raises(ForeignZone, match=verb):
        site.fetcher.check(replace(WANTED, is_in_file=is_in_file), Primary("127.0.0.1", 1))


def zonemd(serial, *lines):
    """The ZONEMD record of a zone with these records."""
    text = "\n".join(line.replace(" 60 ", " 60 IN ") for line in lines)
    zone = dns.zone.from_text(text, "example.com.", relativize=False)
    digest = zone.compute_digest(dns.zone.DigestHashAlgorithm.SHA384)
    return f"example.com. 60 ZONEMD {digest.to_text()}"


def test_a_zone_that_does_not_match_its_digest_is_refused(site):
    old = soa(5), NS, a("ns", 1), a("www", 1)
    site.zone = *old, zonemd(5, *old), soa(5)
    site.copy()
    new = soa(6), NS, a("ns", 1), a("www", 2)
    good = zonemd(6, *new)
    before = soa(6), soa(5), site.zone[4], a("www", 1), soa(6), good
    site.difference = *before, a("www", 3), soa(6)
    site.zone = soa(6), NS, a("ns", 1), a("www", 3), good, soa(6)
    with pytest.raises(InputError, match="does not match"):
        site.copy()
    assert site.store.reader.zone(APEX).serial == 5
    site.difference = *before, a("www", 2), soa(6)
    assert site.copy() == "follow"
    assert site.store.rrset("www.example.com A").rdatas == (bytes([192, 0, 2, 2]),)
