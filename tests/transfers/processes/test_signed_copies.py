"""Zones that are copied and signed on their way: whatever the primary does, they have its records,
valid signatures, and a serial that only rises."""

import asyncio
import random
import subprocess
import time

import dns.message
import dns.rdatatype
import pytest

from dns_node.cluster.operations.records import Add
from dns_node.cluster.operations.zone_files import hand_over
from dns_node.dns.dnssec.keys import P256
from dns_node.dns.dnssec.signing import read_key
from dns_node.dns.dnssec.validity import SigningTime
from dns_node.dns.zone.nsec_chain import without_signing
from dns_node.dns.zone.owner import RELEASED, Secondary, owner_of, primary_serial
from dns_node.dns.zone.signed import is_signed
from dns_node.features.dnssec import signing_plans
from dns_node.features.dnssec.commands import change_signing
from dns_node.features.dnssec.key_options import ANY_KEYS, KeyOptions
from dns_node.features.dnssec.signing_plans import plan_renewal
from dns_node.features.transfers.processes.incoming import ConfiguredSecondaryZone, Fetcher
from dns_node.features.transfers.secondary_zone_changes import change_of
from dns_node.service.reports.answer import Done, Refused
from dns_node.service.requests.request import Actor, Edits, Options
from dns_node.service.signing.signature_life import USED_S
from dns_node.transfers.client import Primary, TransferError
from dns_node.transfers.refresh import Version
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import A
from dns_node.wire.soa import is_later
from tests.cli.query.servers import serve
from tests.cluster.operations.keyrings import first_keyring
from tests.interfaces.fake_node import ME, NOW_MS, FakeNode, ask, session_at
from tests.resolver.signed_zone import SignedZone
from tests.resolver.signing import key
from tests.service.background import run_tasks, signer_tasks
from tests.transfers.processes.test_incoming import APEX, NS, OwnStore, a, reply, soa
from tests.worlds import WORLD

WANTED = ConfiguredSecondaryZone(APEX, Secondary(), None)
FORCE = Options(is_forced=True)


class SigningSite:
    """A node that signs, and a primary whose zone has *addresses* (the last octet by label)."""

    def __init__(self, folder):
        self.node = FakeNode(folder)
        self.node.store.keys = lambda: first_keyring()[1]
        self.fetcher = Fetcher(OwnStore(self.node.machine), WORLD)
        self.serial, self.addresses = 5, {"ns": 1, "www": 1}
        self.before, self.has_ixfr, self.text = (), True, ()

    def records(self):
        """Return the zone of the primary, without the last SOA."""
        return self.text or (soa(self.serial), NS, *(a(*item) for item in self.addresses.items()))

    def change(self, addresses):
        """Give the primary a new version."""
        self.before, self.addresses = self.records(), addresses
        self.serial += 1

    def answer(self, octets, _transport):
        """Answer one query for the SOA, a difference or the whole zone."""
        records, rrtype = self.records(), dns.message.from_wire(octets).question[0].rdtype
        if rrtype == dns.rdatatype.SOA:
            return [reply(octets, records[:1])]
        if rrtype == dns.rdatatype.IXFR and self.has_ixfr:
            gone = [line for line in self.before[1:] if line not in records]
            new = [line for line in records[1:] if line not in self.before]
            lines = [records[0], self.before[0], *gone, records[0], *new, records[0]]
            return [reply(octets, lines)]
        return [reply(octets, [*records, records[0]])]

    def copy(self, *, is_forced=False):
        """Copy the zone as the processes of a node do."""
        with serve(self.answer, closes_at_once=True) as port:
            primary = Primary("127.0.0.1", port)
            handover, _ = self.fetcher.fetch(WANTED, primary, is_forced=is_forced)
        operation, conditions = change_of(handover)
        return self.do(operation, conditions=conditions, actor=Actor.of_node("transfer", "0"))

    def check(self):
        """Compare the serials."""
        with serve(self.answer, closes_at_once=True) as port:
            return self.fetcher.check(WANTED, Primary("127.0.0.1", port)).version

    def do(self, *operations, conditions=(), actor=ME):
        """Make a change."""
        return asyncio.run(self.node.store.change(actor, Edits(operations, conditions)))

    def order(self, what, secret=b""):
        """Begin or end to sign."""
        wish = KeyOptions(given=(read_key(P256, secret),)) if secret else ANY_KEYS
        answer = asyncio.run(change_signing(self.node, ME, APEX, what, wish, FORCE))
        assert isinstance(answer, Done), answer

    def header(self):
        with self.node.store.snapshot() as snapshot:
            return snapshot.zone(APEX)

    def is_signed(self):
        with self.node.store.snapshot() as snapshot:
            return is_signed(snapshot.node(snapshot.zone(APEX).zone_id, APEX))

    def shown(self):
        """Return the addresses that the node serves, like *addresses*."""
        with self.node.store.snapshot() as snapshot:
            nodes = [
                (owner, without_signing(n)) for owner, n in snapshot.walk(self.header().zone_id)
            ]
        return {owner[1 : 1 + owner[0]].decode(): n[A].rdatas[0][3] for owner, n in nodes if A in n}


@pytest.fixture
def site(tmp_path):
    """A node that has copied the zone."""
    site = SigningSite(tmp_path)
    assert isinstance(site.copy(), Done)
    yield site
    site.node.close()


@pytest.mark.needs("ldns-verify-zone")
@pytest.mark.long
def test_every_version_is_signed_and_has_a_later_serial(site, tmp_path):
    rng = random.Random(1)
    site.order("on")
    for number in range(25):
        names = rng.sample(["a", "b", "c.d", "www", "x"], 3)
        site.change({"ns": 1} | {name: rng.randrange(250) for name in names})
        site.has_ixfr = number % 3 > 0
        before = site.header()
        assert site.check() is Version.LATER
        assert isinstance(site.copy(), Done)
        assert site.check() is Version.SAME
        assert site.shown() == {name.split(".")[0]: n for name, n in site.addresses.items()}
        assert is_later(site.header().serial, before.serial)
        assert primary_serial(site.header()) == site.serial
        assert site.header().zone_id == before.zone_id
    verify(site, tmp_path / "zone")


@pytest.mark.needs("ldns-verify-zone")
def test_a_large_zone_is_signed_on_its_way_too(site, tmp_path, monkeypatch):
    monkeypatch.setattr(signing_plans, "SIGNED_AT_ONCE", 1)
    site.order("on")
    for number in range(3):
        site.change({"ns": 1, "www": number, f"a{number}": 7})
        site.has_ixfr = number != 1
        assert isinstance(site.copy(), Done)
        assert site.shown() == site.addresses and site.is_signed()
        assert site.check() is Version.SAME
        verify(site, tmp_path / "zone")
    site.order("nsec3")
    verify(site, tmp_path / "zone")
    site.order("off")
    assert not site.is_signed() and site.shown() == site.addresses


def test_a_copy_that_is_signed_here_keeps_the_spelling_of_the_primary(site):
    site.order("on")
    for has_ixfr, label in ((True, "New"), (False, "Other"), (True, "NEW"), (False, "OTHER")):
        site.has_ixfr = has_ixfr
        others = {
            old: octet for old, octet in site.addresses.items() if old.lower() != label.lower()
        }
        site.change(others | {label: 3})
        assert isinstance(site.copy(), Done)
        with site.node.store.snapshot() as snapshot:
            owner = bytes((len(label),)) + label.encode() + APEX
            assert snapshot.node(site.header().zone_id, owner.lower())[A].spelled_owner == owner


def test_renewed_signatures_don_t_hide_what_is_new_at_the_primary(site, monkeypatch):
    site.order("on")
    later_ms = NOW_MS + USED_S * 1000
    monkeypatch.setattr(site.node.replica.progress, "now_ms", lambda: later_ms)
    with site.node.store.snapshot() as snapshot:
        edits, _ = plan_renewal(snapshot, APEX, site.node.store.keys(), SigningTime.at(later_ms))
    site.do(*edits.operations, conditions=edits.preconditions)
    assert (site.header().serial, primary_serial(site.header())) == (7, 5)
    assert site.check() is Version.SAME
    site.change({"ns": 1, "www": 2})
    assert site.check() is Version.LATER
    site.copy()
    assert (site.header().serial, site.shown()["www"]) == (8, 2)


def test_a_copy_may_be_awaited_and_its_key_replaced(tmp_path):
    site = SigningSite(tmp_path)
    site.order("on")
    site.copy()
    assert not site.is_signed()
    run_tasks(site.node, *signer_tasks(site.node))
    assert site.is_signed() and primary_serial(site.header()) == 5
    site.order("roll")
    site.change({"ns": 2})
    site.copy()
    with site.node.store.snapshot() as snapshot:
        node = snapshot.node(site.header().zone_id, parse_name("ns.example.com"))
    assert len(node[A].signatures) == 2, "the new key signs already"
    site.node.close()


@pytest.mark.needs("ldns-verify-zone")
def test_only_the_primary_changes_the_records_until_the_zone_is_given_up(site, tmp_path):
    site.order("on")
    change = Add(parse_name("x.example.com"), A, 60, (bytes(4),))
    answer = site.do(change)
    assert isinstance(answer, Refused) and "transfers.secondaries" in answer.reasons[0]
    assert isinstance(site.do(hand_over(APEX, RELEASED)), Done)
    assert isinstance(site.do(change), Done)
    verify(site, tmp_path / "zone")


def test_without_signatures_the_zone_gets_the_serials_of_its_primary_again(site):
    site.order("on")
    site.order("off")
    assert (site.header().serial, primary_serial(site.header())) == (7, 5)
    for serial, own in ((6, 8), (7, 9), (20, 20), (21, 21)):
        site.change({"ns": 1, "www": serial})
        site.serial = serial
        site.has_ixfr = serial % 2 > 0
        assert isinstance(site.copy(), Done)
        assert (site.header().serial, primary_serial(site.header())) == (own, serial)
        assert not site.is_signed() and site.shown() == site.addresses
    assert owner_of(site.header()) == WANTED.owner


@pytest.mark.parametrize("is_signed", [True, False])
def test_a_forced_copy_takes_a_lower_serial_too(site, is_signed):
    site.order("on")
    if not is_signed:
        site.order("off")
    site.serial, site.addresses = 2, {"ns": 3}
    assert site.check() is Version.LOWER
    for _ in range(2):
        assert isinstance(site.copy(is_forced=True), Done)
        assert primary_serial(site.header()) == 2 and site.shown() == {"ns": 3}
    assert site.is_signed() == is_signed
    assert site.header().serial == (8 if is_signed else 2)


def test_signatures_of_the_primary_are_never_mixed_with_those_made_here(site):
    site.order("on")
    site.text = signed_lines("www A 192.0.2.7")
    with pytest.raises(TransferError, match="signed there now, and here too"):
        site.copy()
    assert site.shown()["www"] == 1
    site.order("off")
    site.copy()
    assert site.is_signed() and site.shown()["www"] == 7


def test_a_zone_that_arrives_signed_keeps_its_signatures(site):
    site.text = signed_lines("www A 192.0.2.7")
    site.copy()
    answer = asyncio.run(change_signing(site.node, ME, APEX, "on", ANY_KEYS, Options()))
    assert isinstance(answer, Refused) and "signed by its primary" in answer.reasons[0]


@pytest.mark.needs("ldns-verify-zone")
def test_signatures_of_the_primary_are_replaced_if_that_is_forced(site, tmp_path):
    site.text = signed_lines("www A 192.0.2.7")
    site.copy()
    site.order("on")
    for serial in (31, 32):
        site.text = signed_lines(f"www A 192.0.2.{serial}", serial=serial)
        assert isinstance(site.copy(), Done)
        assert site.shown()["www"] == serial
        verify(site, tmp_path / "zone")
    site.order("off")
    site.text = signed_lines("www A 192.0.2.9", serial=40)
    site.copy()
    assert site.is_signed() and site.header().serial == 40


def test_with_the_key_of_the_primary_its_signatures_are_taken_over(site):
    site.text = signed_lines("www A 192.0.2.7")
    site.copy()
    number = key(13, "example.com. ksk", 257).private.private_numbers().private_value
    site.order("on", number.to_bytes(32))
    site.text = signed_lines("www A 192.0.2.8", serial=31)
    assert site.check() is Version.LATER
    assert isinstance(site.copy(), Done)
    assert site.shown()["www"] == 8 and site.is_signed()
    assert (site.header().serial, primary_serial(site.header())) == (32, 31)


def signed_lines(*lines, serial=30):
    """Return the records of the zone, signed by somebody else (before it got its serial)."""
    text = SignedZone("example.com.", *lines).text()
    return tuple(text.replace(" IN ", " ").replace(" 1 3600 ", f" {serial} 3600 ").splitlines())


def verify(site, path):
    """Have the signatures checked, at the time of the node."""
    path.write_text("\n".join(ask(session_at(site.node), "SHOW example.com AXFR").lines))
    when = time.strftime("%Y%m%d%H%M%S", time.gmtime(NOW_MS // 1000))
    subprocess.run(["ldns-verify-zone", "-t", when, str(path)], check=True, timeout=60)
