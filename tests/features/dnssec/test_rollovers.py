"""Rollovers as people order them, with the store of a real node."""

import asyncio
import subprocess
import time

import pytest

from dns_node.cluster.operations.records import Add
from dns_node.dns.dnssec.keys import ED25519, P256, RSASHA256
from dns_node.dns.dnssec.signing import CSK, KSK, ZSK, make_key
from dns_node.dns.zone.zone_text import zone_file_lines
from dns_node.features.dnssec import commands as signing_orders
from dns_node.features.dnssec.commands import change_signing
from dns_node.features.dnssec.key_options import ANY_KEYS, KeyOptions
from dns_node.features.dnssec.signing_state import describe_signing
from dns_node.service.keys.parent_ds import ParentDs
from dns_node.service.reading import rrsets_of
from dns_node.service.reports.answer import Done, Refused
from dns_node.service.requests.request import NO_OPTIONS, Edits, Options
from dns_node.service.signing.zone_signing import open_keys
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import DNSKEY, NSEC, SOA, A
from tests.cluster.operations.keyrings import first_keyring
from tests.interfaces.fake_node import ME, NOW_MS, FakeNode
from tests.service.background import run_tasks, signer_tasks
from tests.worlds import WORLD

APEX, WWW = parse_name("example.com"), parse_name("www.example.com")
DAY_MS = 86_400_000
FORCE = Options(is_forced=True)


class Clock:
    """The time of the cluster."""

    now_ms = NOW_MS

    def __call__(self):
        return self.now_ms


@pytest.fixture
def clock():
    return Clock()


@pytest.fixture
def node(tmp_path, clock, monkeypatch):
    """A node with a signed zone; the servers of its parent can't be asked."""

    async def ask(api, apex):
        return ParentDs(problem="nobody answers")

    monkeypatch.setattr(signing_orders, "ask_about_ds", ask)
    made = FakeNode(tmp_path)
    made.replica.progress.now_ms = clock
    made.store.keys = lambda: first_keyring()[1]
    asyncio.run(made.store.change(ME, Edits((Add(WWW, A, 60, (bytes(4),)),))))
    yield made
    made.close()


def order(node, what, wish=ANY_KEYS, options=NO_OPTIONS):
    return asyncio.run(change_signing(node, ME, APEX, what, wish, options))


def ordered(node, *words, **options):
    answer = order(node, *words, **options)
    assert isinstance(answer, Done), answer


def state(node):
    with node.store.snapshot() as snapshot:
        return describe_signing(snapshot, APEX, node.store.keys(), node.store.now_ms() // 1000)


def zone_keys(node):
    with node.store.snapshot() as snapshot:
        return open_keys(snapshot, APEX, node.store.keys())


def rrset(node, owner, rrtype):
    with node.store.snapshot() as snapshot:
        return snapshot.node(snapshot.zone(APEX).zone_id, owner)[rrtype]


def look(node):
    """Have the duty look at all zones."""
    run_tasks(node, *signer_tasks(node))


def test_in_manual_mode_each_step_waits_for_a_word(node, clock):
    ordered(node, "on")
    old = state(node).ds
    clock.now_ms += DAY_MS
    look(node)
    ordered(node, "manual")
    ordered(node, "roll")
    refused = order(node, "step")
    assert isinstance(refused, Refused) and "follows in" in refused.reasons[0]
    for _ in range(5):
        if zone_keys(node).until_ms:
            assert not state(node).is_waiting
            clock.now_ms = zone_keys(node).until_ms
        assert state(node).is_waiting and "YOUR TURN" in state(node).step
        before = rrset(node, APEX, SOA)
        look(node)
        assert rrset(node, APEX, SOA) == before
        is_at_parent = not zone_keys(node).until_ms
        if is_at_parent:
            assert isinstance(order(node, "step"), Refused)  # Nobody knows what the parent has.
        ordered(node, "step", options=Options(is_forced=is_at_parent))
    assert state(node).step == ""
    assert state(node).ds != old and len(rrset(node, APEX, DNSKEY).rdatas) == 1


def test_a_rollover_that_waits_for_long_raises_an_alarm(node, clock):
    ordered(node, "on")
    ordered(node, "manual")
    ordered(node, "roll")
    clock.now_ms = zone_keys(node).until_ms
    look(node)
    assert node.alarms.texts() == []
    clock.now_ms += 2 * DAY_MS
    look(node)
    assert "ROLLOVER WAITS" in node.alarms.texts()[0]


def test_a_ksk_signs_the_keys_and_a_zsk_the_rest(node):
    ordered(node, "on", KeyOptions(ED25519, is_separate=True))
    ksk, zsk = zone_keys(node).signing
    assert (ksk.role, zsk.role) == (KSK, ZSK)
    for owner, rrtype, key in ((APEX, DNSKEY, ksk), (WWW, A, zsk), (APEX, NSEC, zsk)):
        [signature] = rrset(node, owner, rrtype).signatures
        assert signature[2:3] + signature[16:18] == key.name


@pytest.mark.parametrize(
    ("wish", "expected"),
    [
        (ANY_KEYS, [(KSK, ED25519), (ZSK, ED25519)]),
        (KeyOptions(P256), [(KSK, P256), (ZSK, P256)]),
        (KeyOptions(is_separate=False), [(CSK, ED25519)]),
        (KeyOptions(only=ZSK), [(ZSK, ED25519)]),
    ],
    ids=["all", "algorithm", "combined", "zsk"],
)
def test_what_is_not_said_stays_as_it_is(node, wish, expected):
    ordered(node, "on", KeyOptions(ED25519, is_separate=True))
    ordered(node, "roll", wish)
    assert [(key.role, key.algorithm) for key in zone_keys(node).signing[2:]] == expected


@pytest.mark.parametrize("wish", [KeyOptions(only=ZSK), KeyOptions(P256, only=ZSK)])
def test_a_zsk_can_not_be_replaced_alone_if(node, wish):
    ordered(node, "on", KeyOptions(ED25519, is_separate=bool(wish.algorithm)))
    assert isinstance(order(node, "roll", wish), Refused)


def test_a_zone_that_is_signed_again_has_its_former_keys_unless_others_are_wanted(node):
    ordered(node, "on", KeyOptions(ED25519))
    before = zone_keys(node).signing
    for wish, is_same in ((ANY_KEYS, True), (KeyOptions(P256), False)):
        ordered(node, "off", options=FORCE)
        ordered(node, "on", wish)
        assert (zone_keys(node).signing == before) == is_same


def test_several_keys_for_a_zone_without_signatures_are_refused(node):
    wish = KeyOptions(given=(make_key(WORLD.rng, P256), make_key(WORLD.rng, P256)))
    assert isinstance(order(node, "on", wish), Refused)


def test_steps_that_change_no_signer_sign_only_the_apex(node, clock):
    ordered(node, "on")
    ordered(node, "roll")
    clock.now_ms = zone_keys(node).until_ms
    ordered(node, "step")
    _, signed = node.replica.commands[-1].operations
    assert [owner for owner, _ in signed.nodes] == [APEX]


@pytest.mark.needs("dnssec-verify", "ldns-verify-zone", "kzonecheck")
@pytest.mark.parametrize("denial", ["nsec", "nsec3"])
@pytest.mark.long
def test_the_zone_is_valid_for_all_programs_at_each_step(node, clock, tmp_path, denial):
    clock.now_ms = time.time_ns() // 1_000_000 - 3 * DAY_MS  # All steps are in the past then.
    ordered(node, "on", KeyOptions(RSASHA256, is_separate=True))
    ordered(node, denial)
    ordered(node, "roll", KeyOptions(ED25519, is_separate=False))
    seen = []
    while True:
        verify(node, tmp_path / "zone")
        published = frozenset(rdata[3] for rdata in rrset(node, APEX, DNSKEY).rdatas)
        signing = frozenset(each[2] for each in rrset(node, WWW, A).signatures)
        seen.append((published, signing))
        if not state(node).step:
            break
        clock.now_ms = max(clock.now_ms, zone_keys(node).until_ms)
        ordered(node, "step", options=FORCE)
    old, new = {RSASHA256}, {ED25519}
    both = old | new
    assert list(dict.fromkeys(seen)) == [(old, both), (both, both), (new, both), (new, new)]


def verify(node, path):
    """Have three programs check the zone."""
    with node.store.snapshot() as snapshot:
        rrsets = [
            (owner, each)
            for owner, found in snapshot.walk(snapshot.zone(APEX).zone_id)
            for each in rrsets_of(found)
        ]
    path.write_text("".join(f"{line}\n" for line in zone_file_lines(APEX, rrsets)))
    for command in (
        ["dnssec-verify", "-z", "-o", "example.com"], ["ldns-verify-zone"],
        ["kzonecheck", "-o", "example.com", "--dnssec", "on"],
    ):  # fmt: skip
        done = subprocess.run([*command, path], capture_output=True, text=True, check=False)
        assert done.returncode == 0, (command, done.stdout, done.stderr)
