"""The incident of .de in May 2026: several new keys had the same tag, and most of the signatures
were not made with the one that was published."""

import asyncio

import pytest
from msgspec.structs import replace

from dns_node.cluster.operations.needs import secret_name
from dns_node.cluster.operations.records import Add
from dns_node.cluster.operations.secrets import PutSecret
from dns_node.dns.dnssec.keys import ED25519
from dns_node.dns.dnssec.signing import (
    ALGORITHMS,
    CSK,
    BadSignatureError,
    Signer,
    SigningKey,
    make_key,
)
from dns_node.dns.dnssec.validity import Lifetime, SigningTime
from dns_node.features.dnssec import key_options
from dns_node.features.dnssec.commands import change_signing
from dns_node.features.dnssec.key_options import KeyOptions, make_keys
from dns_node.service.keys.zone_keys import active_keys, compose_keys
from dns_node.service.reports.answer import Done, Refused
from dns_node.service.requests.request import NO_OPTIONS, Edits
from dns_node.service.requests.sealed_settings import seal_for_voters
from dns_node.service.signing.zone_signing import open_keys
from dns_node.wire.names import parse_name
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import A
from tests.cluster.operations.keyrings import first_keyring
from tests.interfaces.fake_node import ME, FakeNode
from tests.service.background import run_tasks, signer_tasks
from tests.worlds import WORLD

APEX, WWW = parse_name("de.example"), parse_name("www.de.example")
RRSET = RRset(A, 60, (bytes(4),))


@pytest.fixture(scope="module")
def twins():
    """Two keys with the same algorithm and tag: among some hundred there are such."""
    found = {}
    while True:
        key = make_key(WORLD.rng, ED25519)
        if key.name in found:
            return found[key.name], key
        found[key.name] = key


@pytest.fixture
def node(tmp_path, twins):
    """A node that signs de.example with the first of *twins*."""
    made = FakeNode(tmp_path)
    made.store.keys = lambda: first_keyring()[1]
    assert isinstance(add(made, WWW), Done)
    wish = KeyOptions(given=twins[:1])
    assert isinstance(asyncio.run(change_signing(made, ME, APEX, "on", wish, NO_OPTIONS)), Done)
    yield made
    made.close()


def add(node, owner):
    return asyncio.run(node.store.change(ME, Edits((Add(owner, A, 60, (bytes(4),)),))))


def records(node):
    with node.store.snapshot() as snapshot:
        return dict(snapshot.walk(snapshot.zone(APEX).zone_id))


def test_a_new_key_with_the_tag_of_another_is_discarded(twins, monkeypatch):
    coming = [twins[1], make_key(WORLD.rng, ED25519)]
    monkeypatch.setattr(key_options, "make_key", lambda *_: coming.pop(0))
    [made] = make_keys(ED25519, [CSK], [twins[0].dnskey], rng=WORLD.rng)
    assert made not in twins and not coming


def test_a_signer_with_the_wrong_key_publishes_nothing_and_raises_an_alarm(node, twins):
    wrong = SigningKey(twins[0].dnskey, twins[1].private)
    name = secret_name(APEX)
    with node.store.snapshot() as snapshot:
        before = open_keys(snapshot, APEX, node.store.keys())
        plain = compose_keys(replace(before, keys=active_keys([wrong]).keys))
        sealed = seal_for_voters(snapshot, "", name, plain, node.store.keys(), node.rng)
    assert isinstance(asyncio.run(node.store.change(ME, Edits((PutSecret(name, sealed),)))), Done)
    before = records(node)
    answer = add(node, parse_name("new.de.example"))
    assert isinstance(answer, Refused) and "does not match its DNSKEY record" in answer.reasons[0]
    run_tasks(node, *signer_tasks(node))
    [alarm] = node.alarms.texts()
    assert "de.example. can't be signed" in alarm and "does not match" in alarm
    assert records(node) == before


def test_signatures_are_told_apart_by_the_key_and_not_by_its_tag(twins):
    old, new = twins
    now, lifetime = SigningTime.at(10**12), Lifetime(86_400, 43_200)
    known = Signer(APEX, [old], now, lifetime).sign(WWW, RRSET, ())
    both = Signer(APEX, [new, old], now, lifetime).sign(WWW, RRSET, known)
    assert len(both) == 2 and known[0] in both
    after = Signer(APEX, [new], now, lifetime, verifies_existing=True).sign(WWW, RRSET, known)
    assert after != known and after[0] in both


@pytest.mark.parametrize("algorithm", ALGORITHMS.values())
def test_a_wrong_key_never_signs_although_the_right_one_has(algorithm):
    right, other = make_key(WORLD.rng, algorithm), make_key(WORLD.rng, algorithm)
    now, lifetime = SigningTime.at(10**12), Lifetime(86_400, 43_200)
    assert Signer(APEX, [right], now, lifetime).sign(WWW, RRSET, ())
    wrong = SigningKey(right.dnskey, other.private)
    for _ in range(3):
        with pytest.raises(BadSignatureError):
            Signer(APEX, [wrong], now, lifetime).sign(WWW, RRSET, ())
