"""Which zone's signatures are renewed next."""

import asyncio
from dataclasses import replace

import pytest

from dns_node.cluster.operations.records import Add
from dns_node.dns.dnssec.validity import SigningTime
from dns_node.features.dnssec.commands import change_signing
from dns_node.features.dnssec.key_options import ANY_KEYS
from dns_node.service.reports.answer import Done
from dns_node.service.requests.request import NO_OPTIONS, Edits
from dns_node.service.signing.signature_life import USED_S
from dns_node.service.signing.zone_signing import find_due
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import DNSKEY, TXT, A
from tests.cluster.operations.keyrings import first_keyring
from tests.interfaces.fake_node import ME, NOW_MS, FakeNode, ask, session_at
from tests.service.background import run_tasks, signer_tasks
from tests.service.signed_node import are_done, compete, other_node


@pytest.mark.parametrize("silence_s", [1.0, 3600.0])
def test_no_step_of_a_rollover_is_taken_while_a_member_is_cut_off(tmp_path, silence_s):
    node, apex = FakeNode(tmp_path), parse_name("a.example")
    node.store.keys = lambda: first_keyring()[1]
    change = Add(parse_name("www.a.example"), A, 60, (bytes(4),))
    asyncio.run(node.store.change(ME, Edits((change,))))
    for order in ("on", "roll"):
        done = asyncio.run(change_signing(node, ME, apex, order, ANY_KEYS, NO_OPTIONS))
        assert isinstance(done, Done)
    status = node.replica.status()
    members = (status.members[0], replace(status.members[1], silence_s=silence_s))
    node.replica.status = lambda: replace(status, members=members)
    node.replica.progress.now_ms = lambda: NOW_MS + 86_400_000

    def published():
        with node.store.snapshot() as snapshot:
            return len(snapshot.node(snapshot.zone(apex).zone_id, apex)[DNSKEY].rdatas)

    run_tasks(node, *signer_tasks(node))
    assert published() == (2 if silence_s < 60 else 1)
    lines = ask(session_at(node), "DNSSEC a.example").lines
    assert lines[-1].endswith("be removed: 1") == (silence_s > 60)
    node.close()


def test_a_rollover_goes_on_however_often_others_change_the_zone(tmp_path, monkeypatch):
    node, apex = FakeNode(tmp_path), parse_name("a.example")
    node.store.keys = lambda: first_keyring()[1]
    record = Add(parse_name("www.a.example"), A, 60, (bytes(4),))
    asyncio.run(node.store.change(ME, Edits((record,))))
    for order in ("on", "roll"):
        asyncio.run(change_signing(node, ME, apex, order, ANY_KEYS, NO_OPTIONS))
    propose, quicker = node.replica.propose, []

    async def change_first(command, deadline_s=5.0, **options):
        if command.interface == "signer" and len(quicker) < 2:
            quicker.append(Add(record.owner, TXT, 60, (b"\1%c" % len(quicker),)))
            assert isinstance(await other_node(node).change(ME, Edits((quicker[-1],))), Done)
        return await propose(command, deadline_s)

    monkeypatch.setattr(node.replica, "propose", change_first)
    node.replica.progress.now_ms = lambda: NOW_MS + 86_400_000
    run_tasks(node, *signer_tasks(node))
    with node.store.snapshot() as snapshot:
        assert len(snapshot.node(snapshot.zone(apex).zone_id, apex)[DNSKEY].rdatas) == 2
    assert len(quicker) == 2 and not node.alarms.by_subject()
    node.close()


def test_the_console_says_whether_names_are_hidden(tmp_path):
    node = FakeNode(tmp_path)
    node.store.keys = lambda: first_keyring()[1]
    console, hidden = session_at(node), "Its names are hidden (NSEC3)"
    for line in ("ADD: www.a.example 60 A 192.0.2.1", "DNSSEC a.example on"):
        assert ask(console, line).exit_status == 0
    assert hidden in ask(console, "DNSSEC a.example nsec3").lines
    assert hidden not in ask(console, "DNSSEC a.example nsec").lines
    node.close()


def test_a_zone_may_be_signed_before_it_is_there(tmp_path):
    node = FakeNode(tmp_path)
    node.store.keys = lambda: first_keyring()[1]
    console, tasks = session_at(node), signer_tasks(node)
    early = ask(console, "DNSSEC a.example on").lines
    assert early[0].startswith("a.example. is not there yet"), early
    for name in ("b.example", "c.example"):
        ask(console, f"DNSSEC {name} on")
    ask(console, "DNSSEC c.example off force")
    run_tasks(node, *tasks)
    for name in ("a", "b", "c"):
        assert ask(console, f"ADD: www.{name}.example 60 A 192.0.2.1").exit_status == 0
    run_tasks(node, *tasks)
    signed = ask(console, "DNSSEC a.example").lines
    assert "signed here" in signed[0] and signed[1] == early[1]
    assert "signed here" in ask(console, "DNSSEC b.example").lines[0]
    assert "not signed" in ask(console, "DNSSEC c.example").lines[0]
    assert not node.alarms.texts()


def test_signatures_are_renewed_however_often_the_zone_changes(tmp_path, monkeypatch):
    node = FakeNode(tmp_path)
    node.store.keys = lambda: first_keyring()[1]
    apex = parse_name("a.example")
    names = [Add(parse_name(f"n{at}.a.example"), A, 60, (bytes(4),)) for at in range(9)]
    asyncio.run(node.store.change(ME, Edits(tuple(names))))
    assert isinstance(asyncio.run(change_signing(node, ME, apex, "on", ANY_KEYS, NO_OPTIONS)), Done)
    later_ms = node.store.now_ms() + USED_S * 1000
    monkeypatch.setattr(node.replica.progress, "now_ms", lambda: later_ms)

    def rival(number):
        return Add(apex, TXT, 60, (b"\1%c" % number,))

    rivals = compete(node, monkeypatch, lambda command: True, rival, lost_locks=2)
    run_tasks(node, *signer_tasks(node))
    assert rivals and are_done(rivals)
    with node.store.snapshot() as snapshot:
        zone_id = snapshot.zone(apex).zone_id
        assert not find_due(snapshot, apex, zone_id, SigningTime.at(later_ms))
    node.close()
