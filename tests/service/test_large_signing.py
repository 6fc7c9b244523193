"""A large zone is signed ahead of the change that publishes it, with whatever changes meanwhile."""

import asyncio
import os
import signal
from functools import partial

import pytest
from cryptography.hazmat.primitives.asymmetric import ec

from dns_node.cluster.operations.conditions import find_unmet
from dns_node.cluster.operations.keyring import renew_keyring
from dns_node.cluster.operations.needs import secret_name
from dns_node.cluster.operations.records import Add, Remove
from dns_node.cluster.operations.sealing import NONCE_SIZE_OCTETS, seal
from dns_node.cluster.operations.secrets import PutSecret
from dns_node.cluster.operations.staging import PublishRows, StageRows
from dns_node.cluster.operations.zones import DropZone
from dns_node.dns.dnssec.signing import pair_of
from dns_node.features.dnssec import signing_plans
from dns_node.features.dnssec.commands import change_signing
from dns_node.features.dnssec.key_options import ANY_KEYS, KeyOptions
from dns_node.service.access.rules import parse_rule
from dns_node.service.changes import large_signing
from dns_node.service.reports.answer import Done, Refused
from dns_node.service.requests.request import Actor, Edits, LargeZone, Options, Undo
from dns_node.service.signing import large_zones, zone_signing
from dns_node.service.signing.signing_messages import Signed
from dns_node.wire.names import parse_name
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import NS, SOA, TXT, A
from tests.cluster.operations.keyrings import first_keyring, fresh
from tests.interfaces.fake_node import ME, FakeNode, ask, session_at
from tests.service.signed_node import are_done, compete
from tests.worlds import WORLD

APEX = parse_name("example.com")
FORCE = Options(is_forced=True)
KEY = pair_of(ec.derive_private_key(7, ec.SECP256R1()))
SOA_RRSET = RRset(SOA, 300, (parse_name("ns.q.") + parse_name("h.q.") + bytes(20),))
NS_RRSET = RRset(NS, 300, (parse_name("ns.q."),))
NAMES = ["a", "b.c.d", "cut", "ns.cut", "*.w", "x", "y", "z"]


def name(text):
    return parse_name(f"{text}.example.com")


def address(number):
    return RRset(A, 300, (bytes((192, 0, 2, number)),))


@pytest.fixture
def large(tmp_path, monkeypatch):
    """A node with a signed zone that counts as large."""
    for made in make_node(tmp_path, monkeypatch, 5000):
        order(made, "on")
        monkeypatch.setattr(signing_plans, "SIGNED_AT_ONCE", 0)
        yield made


def make_node(folder, monkeypatch, at_once):
    monkeypatch.setattr(signing_plans, "SIGNED_AT_ONCE", at_once)
    monkeypatch.setattr(large_zones, "CAUGHT_UP", 3)
    made = FakeNode(folder)
    made.store.keys = lambda: first_keyring()[1]
    rows = [(name(each), (address(at),)) for at, each in enumerate(NAMES) if each != "cut"]
    stage(made, [(APEX, (SOA_RRSET, NS_RRSET)), (name("cut"), (NS_RRSET,)), *rows])
    assert isinstance(publish(made, "new"), Done)
    yield made
    made.close()


def stage(node, rows):
    done(node, StageRows.of(b"file", rows))


def publish(node, mode, options=FORCE):
    return change(node, PublishRows(b"file", APEX, mode, b"", "0", "/file"), options=options)


def order(node, what):
    wish = KeyOptions(given=(KEY,)) if what == "on" else ANY_KEYS
    answer = asyncio.run(change_signing(node, ME, APEX, what, wish, FORCE))
    assert isinstance(answer, Done), answer


def change(node, *operations, options=FORCE):
    return asyncio.run(node.store.change(ME, Edits(operations), options))


def done(node, *operations):
    answer = change(node, *operations)
    assert isinstance(answer, Done), answer
    return answer.revision


def contents(node):
    """The records of the zone without the signatures, but with who made these."""
    with node.store.snapshot() as snapshot:
        return {
            (owner, rrtype, rrset.ttl_s, rrset.rdatas, tuple(s[16:18] for s in rrset.signatures))
            for owner, rrsets in snapshot.walk(snapshot.zone(APEX).zone_id)
            for rrtype, rrset in rrsets.items()
            if rrtype != SOA
        }


def stages(node):
    with node.store.snapshot() as snapshot:
        return snapshot.stages()


def meanwhile(node, monkeypatch, work):
    """Have *work* done once signed rows were written, before they are published."""
    propose, written = node.replica.propose, []

    async def hook(command, deadline_s=5.0, **options):
        outcome = await propose(command, deadline_s)
        if isinstance(command.operations[0], StageRows) and not written:
            written.append(command)
            await work()
        return outcome

    monkeypatch.setattr(node.replica, "propose", hook)


ROUNDS = [
    ("on", (
        Add(name("new"), A, 60, (bytes(4),)), Remove(name("x"), A), Remove(name("y"), A),
        Add(name("d"), NS, 60, (parse_name("ns.q."),)), Remove(name("cut"), NS),
    )),
    ("nsec3", (
        Add(name("q.new"), TXT, 60, (b"\1x",)), Remove(name("*.w"), A), Remove(name("d"), NS),
        Add(name("deep.below.a"), A, 60, (bytes(4),)), Remove(name("z"), A),
    )),
    ("nsec", (Remove(name("deep.below.a"), A), Add(name("z"), NS, 60, (parse_name("ns.q."),)))),
    ("off", (Add(name("x"), A, 60, (bytes(4),)),)),
]  # fmt: skip
"""Orders, and what others change at the same time."""


def test_a_large_zone_comes_to_the_same_as_a_small_one(tmp_path, monkeypatch):
    expected = []
    for small in make_node(tmp_path / "small", monkeypatch, 5000):
        for what, changes in ROUNDS:
            order(small, what)
            done(small, *changes)
            expected.append(contents(small))
    for large in make_node(tmp_path / "large", monkeypatch, 0):
        for (what, changes), wanted in zip(ROUNDS, expected, strict=True):
            with monkeypatch.context() as patch:
                meanwhile(large, patch, partial(make_all, large, changes))
                order(large, what)
            assert contents(large) == wanted
            assert not stages(large)


async def make_all(node, changes):
    """Make more changes than `CAUGHT_UP`."""
    for each in changes:
        assert isinstance(await node.store.change(ME, Edits((each,))), Done)


def test_a_file_that_replaces_a_large_zone_is_signed_and_can_be_undone(large):
    before = contents(large)
    stage(large, [(APEX, (SOA_RRSET, NS_RRSET)), (name("other"), (address(9),))])
    answer = publish(large, "replace")
    assert isinstance(answer, Done) and answer.has_changed
    after = contents(large)
    assert {owner for owner, *_ in after} == {APEX, name("other")}
    assert all(signers for *_, signers in after)
    undone = asyncio.run(large.store.change(ME, Undo(answer.revision), FORCE))
    assert isinstance(undone, Done) and contents(large) == before
    assert undone.zones[0][1] > answer.zones[0][1]


def undo_last(node):
    with node.store.snapshot() as snapshot:
        revision = snapshot.revision()
    return asyncio.run(node.store.change(ME, Undo(revision), FORCE))


def test_undo_leaves_it_to_orders_how_a_zone_is_signed(large):
    order(large, "nsec3")
    answer = undo_last(large)
    assert isinstance(answer, Refused) and "DNSSEC example.com." in str(answer.problems[0].hint)


def test_undo_brings_signatures_back_whole(large):
    before = contents(large)
    order(large, "off")
    assert not any(signers for *_, signers in contents(large))
    assert isinstance(undo_last(large), Done) and contents(large) == before


def test_what_is_dropped_while_it_is_signed_stays_away(large, monkeypatch):
    async def drop():
        assert isinstance(await large.store.change(ME, Edits((DropZone(APEX),))), Done)

    meanwhile(large, monkeypatch, drop)
    answer = asyncio.run(change_signing(large, ME, APEX, "nsec3", ANY_KEYS, FORCE))
    assert isinstance(answer, Refused) and "dropped" in answer.reasons[0]
    assert not stages(large)


def test_a_rollover_waits_for_a_ttl_that_was_raised_while_the_zone_was_signed(large, monkeypatch):
    raised = Edits((Add(name("long"), A, 86_400, (bytes(4),)),))
    meanwhile(large, monkeypatch, partial(large.store.change, ME, raised))
    order(large, "roll")
    keys = zone_signing.open_keys(large.store.shared_snapshot(), APEX, large.store.keys())
    assert keys.until_ms > large.store.now_ms() + 86_400_000


def test_a_zone_that_is_replaced_while_it_is_signed_is_signed_anew(large, monkeypatch):
    order(large, "off")
    stage(large, [(APEX, (SOA_RRSET, NS_RRSET)), (name("other"), (address(9),))])

    async def replace():
        edits = Edits((PublishRows(b"file", APEX, "replace", b"", "0", "/file"),))
        assert isinstance(await large.store.change(ME, edits), Done)

    meanwhile(large, monkeypatch, replace)
    order(large, "on")
    found = contents(large)
    assert {owner for owner, *_ in found} == {APEX, name("other")}
    assert all(signers for *_, signers in found)


def test_signing_goes_on_if_the_cluster_keys_are_replaced_meanwhile(large, monkeypatch):
    (ring, keys), new = first_keyring(), fresh(1, True)

    async def replace_keys():
        with large.store.snapshot() as snapshot:
            change = renew_keyring(ring, dict(snapshot.secrets()), keys, new)
        large.store.keys = lambda: keys | {change.after.voters: new.voters}
        assert isinstance(await large.store.change(ME, Edits((change,))), Done)

    meanwhile(large, monkeypatch, replace_keys)
    answer = asyncio.run(change_signing(large, ME, APEX, "nsec3", ANY_KEYS, FORCE))
    assert isinstance(answer, Done), answer


def test_nothing_changes_if_a_process_is_killed(large, monkeypatch):
    before, process = contents(large), large_signing.SigningProcess
    take = process.take

    def killed(self, kind):
        if kind is Signed:
            os.kill(self.pid, signal.SIGKILL)
        return take(self, kind)

    monkeypatch.setattr(process, "take", killed)
    answer = asyncio.run(change_signing(large, ME, APEX, "nsec3", ANY_KEYS, FORCE))
    assert isinstance(answer, Refused) and "signal 9" in answer.reasons[0]
    assert contents(large) == before and not stages(large)


@pytest.mark.parametrize("lost_locks", [0, 2])
def test_a_large_zone_is_published_however_often_others_change_it(large, monkeypatch, lost_locks):
    def publishes(command):
        return any(isinstance(each, PublishRows) for each in command.operations)

    def rival(number):
        return Add(name(f"new{number}"), TXT, 60, (b"\1x",))

    rivals = compete(large, monkeypatch, publishes, rival, lost_locks=lost_locks)
    order(large, "nsec3")
    assert len(rivals) == lost_locks + 1 and are_done(rivals) and not stages(large)
    signed = {owner for owner, *_, signers in contents(large) if signers}
    assert {rival(number).owner for number in range(len(rivals))} <= signed


DELEGATION = Add(name("w"), NS, 60, (parse_name("ns.q."),))
EDITS = [
    (DELEGATION, Remove(name("x"), A), Add(name("c.d"), TXT, 60, (b"\1x",))),
    (Add(name("new"), A, 60, (bytes(4),)), Add(APEX, TXT, 60, (b"\1x",))),
    (Remove(name("w"), NS), Remove(name("cut"), NS), Remove(name("new"), A)),
]  # fmt: skip


@pytest.mark.parametrize("chain", ["nsec", "nsec3", "opt-out"])
def test_a_change_that_concerns_many_names_comes_to_the_same_as_a_small_one(
    tmp_path, monkeypatch, chain
):
    expected = []
    for small in make_node(tmp_path / "small", monkeypatch, 5000):
        order(small, "on")
        order(small, chain)
        for changes in EDITS:
            done(small, *changes)
            expected.append(contents(small))
    for large in make_node(tmp_path / "large", monkeypatch, 5000):
        order(large, "on")
        order(large, chain)
        monkeypatch.setattr(zone_signing, "CONCERNED_AT_ONCE", 0)
        for changes, wanted in zip(EDITS, expected, strict=True):
            done(large, *changes)
            assert contents(large) == wanted
            assert isinstance(large.replica.commands[-1].operations[0], PublishRows)
            assert not stages(large)


def test_others_change_the_zone_while_a_change_of_many_names_is_signed(large, monkeypatch):
    others = (Add(name("e"), A, 60, (bytes(4),)), Add(name("w"), TXT, 60, (b"\1x",)),
              Remove(name("z"), A), Remove(name("x"), A), Remove(name("y"), A))  # fmt: skip

    async def change_too():
        with monkeypatch.context() as patch:
            patch.setattr(zone_signing, "CONCERNED_AT_ONCE", 5000)
            await make_all(large, others)

    monkeypatch.setattr(zone_signing, "CONCERNED_AT_ONCE", 0)
    meanwhile(large, monkeypatch, change_too)
    done(large, DELEGATION)
    found = contents(large)
    monkeypatch.undo()
    order(large, "off")
    order(large, "on")
    assert contents(large) == found, "it is signed as it would be from scratch"
    assert {(name("e"), A), (name("w"), TXT), (name("w"), NS)} <= {each[:2] for each in found}
    assert not {name("x"), name("y"), name("z")} & {owner for owner, *_ in found}


def test_a_change_of_many_names_is_refused_for_now_while_the_zone_is_being_signed(
    large, monkeypatch
):
    answers = []

    async def change_too():
        answers.append(await large.store.change(ME, Edits((DELEGATION,)), FORCE))

    monkeypatch.setattr(zone_signing, "CONCERNED_AT_ONCE", 0)
    meanwhile(large, monkeypatch, change_too)
    order(large, "nsec3")
    [answer] = answers
    assert isinstance(answer, Refused) and answer.is_temporary
    assert (name("w"), NS) not in {each[:2] for each in contents(large)}
    done(large, DELEGATION)


def test_undo_takes_back_a_change_that_concerned_many_names(large, monkeypatch):
    before = contents(large)
    monkeypatch.setattr(zone_signing, "CONCERNED_AT_ONCE", 0)
    done(large, DELEGATION)
    assert isinstance(undo_last(large), Done) and contents(large) == before


@pytest.mark.parametrize(("rrtype", "kind"), [("A", Refused), ("NS", Done)])
def test_the_right_to_change_a_record_is_enough_to_hide_many_names(
    large, monkeypatch, rrtype, kind
):
    monkeypatch.setattr(zone_signing, "CONCERNED_AT_ONCE", 0)
    rule = parse_rule(f"allow update on example.com names w.* types {rrtype}")
    answer = asyncio.run(large.store.change(Actor("http", "ben", (rule,)), Edits((DELEGATION,))))
    assert isinstance(answer, kind), answer


def test_the_console_follows_the_progress_and_a_dry_run_signs_nothing(large):
    console, before = session_at(large), len(large.replica.commands)
    assert ask(console, "DNSSEC example.com nsec3 dry-run").exit_status == 0
    assert len(large.replica.commands) == before
    assert ask(console, "DNSSEC example.com nsec3").exit_status == 0
    assert 0 < console.talk.progress.done <= console.talk.progress.total


@pytest.mark.parametrize("rival", ["records", "keys", "new zone"])
def test_staged_rows_can_be_published_only_while_zone_and_keys_are_unchanged(large, rival):
    if rival == "new zone":
        done(large, DropZone(APEX))
    stage(large, [(APEX, (SOA_RRSET, NS_RRSET))])
    store, secret = large.store, secret_name(APEX)
    with store.snapshot() as snapshot:
        zone_id = snapshot.stage(b"file").zone_id
        zone = LargeZone(APEX, zone_id, 1, None, snapshot.secret(secret), "", is_followed=False)
        remainder = large_zones.find_remainder(
            snapshot,
            zone,
            b"file",
            snapshot.revision(),
            store.keys(),
            store.signing_time(),
            WORLD.rng,
        )
        assert not find_unmet(snapshot, remainder.conditions)
    if rival == "keys":
        ring, keys = first_keyring()
        other = seal(b"other keys", secret, keys[ring.voters], bytes(NONCE_SIZE_OCTETS))
        asyncio.run(large.apply(PutSecret(secret, other)))
    elif rival == "records":
        done(large, Remove(name("x"), A))
    else:
        asyncio.run(large.apply(PublishRows(b"file", APEX, "new", b"", "0", "/file")))
    assert find_unmet(store.shared_snapshot(), remainder.conditions)
