"""Concurrent changes of a signed zone are each made once, and leave the zone valid."""

import random

import dns.update
import pytest
from twisted.internet.defer import ensureDeferred

from dns_node.cluster.operations.command import new_operation_id
from dns_node.cluster.operations.key_values import PutKey
from dns_node.cluster.operations.records import Add, Remove
from dns_node.features.dnssec.commands import change_signing
from dns_node.features.dnssec.key_options import KeyOptions
from dns_node.features.pools.commands import change_pool, pausing
from dns_node.features.transfers.forwarded_updates import update
from dns_node.service.reports.answer import Done, Refused
from dns_node.service.requests.operation_ids import resolve_id
from dns_node.service.requests.request import NO_OPTIONS, Actor, Edits, Options
from dns_node.wire.codes import NOERROR
from dns_node.wire.messages import BULK_LIMITS, parse
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import ANY, CNAME, NS, TXT, A
from tests.interfaces.fake_node import ME
from tests.interfaces.held_log import HeldLog
from tests.service.signed_node import VERIFIERS, SignedNode, are_done, other_node

ZONE = "z.example"

pytestmark = pytest.mark.needs(*VERIFIERS)


@pytest.fixture(params=[False, True], ids=["leader", "lost locks"])
def node(tmp_path, monkeypatch, request):
    """If locks are lost, two nodes that sign for themselves can take the same serial."""
    made = SignedNode(tmp_path, monkeypatch)
    made.do(f"ADD: www.{ZONE} A 192.0.2.1")
    made.replica.access.loses_locks = request.param
    yield made
    made.close()


def sign(node, *orders):
    node.do(*(f"DNSSEC {ZONE} {each}" for each in orders or ["on"]))
    return HeldLog(node)


def name(label):
    return parse_name(f"{label}.{ZONE}")


def add(label):
    return Add(name(label), A, 60, (bytes(4),))


def begin(store, *operations, actor=ME, options=NO_OPTIONS):
    return ensureDeferred(store.change(actor, Edits(operations), options))


@pytest.mark.parametrize(
    "orders", [["on"], ["on separate"], ["on", "nsec3"], ["on", "opt-out"]], ids=" ".join
)
@pytest.mark.parametrize("node", [False], ids=["leader"], indirect=True)
def test_each_change_is_signed_once_and_has_its_own_revision(node, orders):
    log = sign(node, *orders)
    actors = [Actor("test", f"user{number}") for number in range(30)]
    answers = [begin(node.store, add(f"{each.name}.x"), actor=each) for each in actors]
    log.finish()
    assert are_done(answers) and log.commands == len(actors)
    with node.store.snapshot() as snapshot:
        rows = [snapshot.history(each.result.revision) for each in answers]
    assert [row.actor for row in rows] == [each.name for each in actors]
    node.verify(ZONE)


@pytest.mark.parametrize("orders", [["on ED25519"], ["on", "zonemd"]])
@pytest.mark.parametrize("node", [False], ids=["leader"], indirect=True)
def test_no_change_is_signed_in_vain_with_other_keys_or_a_digest(node, orders):
    log = sign(node, *orders)
    answers = [begin(node.store, add(f"n{number}")) for number in range(30)]
    log.finish()
    assert are_done(answers) and log.commands == len(answers)
    node.verify(ZONE, ["ldns-verify-zone"])


@pytest.mark.parametrize("algorithm", ["ECDSAP256SHA256", "ED25519"])
@pytest.mark.parametrize("theirs", [["b"], ["a", "b"]], ids=["another", "the same and more"])
def test_changes_on_two_nodes_are_all_made(node, algorithm, theirs):
    log = sign(node, f"on {algorithm}")
    answers = [begin(other_node(node), *map(add, theirs))]
    answers += [begin(node.store, add(label)) for label in "ac"]
    log.finish()
    assert all(isinstance(each.result, Done) for each in answers)
    assert all(node.rdatas(f"{label}.{ZONE}", "A") for label in "abc")
    node.verify(ZONE)


@pytest.mark.parametrize("second", [add("a"), Add(name("a"), CNAME, 60, (name("www"),))])
def test_no_answer_rests_on_a_change_that_is_not_made(node, second):
    log = sign(node)
    with node.store.snapshot() as snapshot:
        options = Options(if_revision=snapshot.revision())
    begin(node.store, PutKey("comes", "first"))
    first, later = begin(node.store, add("a"), options=options), begin(node.store, second)
    log.finish()
    assert isinstance(first.result, Refused) and are_done([later])
    node.verify(ZONE)


def test_an_operation_id_is_not_used_up_by_the_refusal_of_another_change(node):
    log = sign(node)
    with node.store.snapshot() as snapshot:
        options = Options(if_revision=snapshot.revision())
    begin(node.store, PutKey("comes", "first"))
    begin(node.store, add("a"), options=options)
    later = begin(node.store, add("b"), options=Options(operation=new_operation_id(9, bytes(16))))
    log.finish()
    assert are_done([later])


@pytest.mark.parametrize("has_rival", [False, True])
def test_dynamic_updates_are_all_made(node, has_rival):
    log, answers = sign(node), []
    if has_rival:
        begin(other_node(node), add("rival"))
    for number in range(10):
        message = dns.update.UpdateMessage(ZONE)
        message.add(f"n{number}", 60, "A", "192.0.2.1")
        octets = message.to_wire()
        made = update(node.store, ME, octets, parse(octets, BULK_LIMITS), "node")
        answers.append(ensureDeferred(made))
    log.finish()
    assert {each.result.rcode for each in answers} == {NOERROR}
    assert all(node.rdatas(f"n{number}.{ZONE}", "A") for number in range(10))
    node.verify(ZONE)


def draw_edit(rng):
    owner = name(".".join(rng.choices("abc", k=rng.randint(1, 3))))
    text = Add(owner, TXT, 60, (b"\1%c" % rng.randrange(256),))
    cut = Add(owner, NS, 60, (parse_name("ns.q"),))
    alias = Add(owner, CNAME, 60, (name("www"),))
    return rng.choice([text, text, text, cut, alias, Remove(owner, ANY), Remove(owner, ANY)])


@pytest.mark.parametrize("denial", ["nsec", "nsec3", "opt-out"])
@pytest.mark.parametrize("seed", range(2))
@pytest.mark.long
def test_the_zone_is_valid_and_as_its_history_says_in_any_order_of_the_log(node, denial, seed):
    rng, stores, asked = random.Random(seed), [node.store, other_node(node)], []
    log = sign(node, "on", *([] if denial == "nsec" else [denial]))
    for _ in range(15):
        for _ in range(8):
            edit, store = draw_edit(rng), stores[rng.random() < 0.15]
            asked.append((edit, begin(store, edit)))
        if rng.random() < 0.3:
            rng.shuffle(log.waiting)
        log.commit()
        if rng.random() < 0.7:
            log.finish()
    log.finish()
    node.verify(ZONE)
    made = [(answer.result.revision, edit) for edit, answer in asked if are_done([answer])]
    wanted = {name("www"): {A}}
    for _, edit in sorted(made):
        if isinstance(edit, Remove):
            del wanted[edit.owner]
        else:
            wanted.setdefault(edit.owner, set()).add(edit.rrtype)
    found = {owner: {A, TXT, NS, CNAME} & set(rrsets) for owner, rrsets in node.nodes(ZONE).items()}
    del found[parse_name(ZONE)]
    assert {owner: types for owner, types in found.items() if types} == wanted


@pytest.mark.parametrize("repeats", [0, 1])
def test_a_request_with_its_own_id_is_made_once_beside_a_rival(node, repeats):
    log, operation = sign(node), new_operation_id(0, b"chosen by the client")
    options = Options(operation=operation)
    begin(other_node(node), add("first"))
    stores = [node.store, other_node(node)][: 1 + repeats]
    answers = [begin(store, add("own"), options=options) for store in stores]
    log.finish()
    assert are_done(answers) and len({each.result.revision for each in answers}) == 1
    with node.store.snapshot() as snapshot:
        assert resolve_id(snapshot, operation).revision == answers[0].result.revision
    node.verify(ZONE)


OWN_ID = Options(operation=new_operation_id(0, b"chosen by the client"))


@pytest.mark.parametrize("has_rival", [False, True])
def test_a_repetition_that_finds_its_change_made_gets_the_first_answer(node, has_rival):
    log = sign(node)
    if has_rival:
        begin(other_node(node), add("first"))
    first = begin(node.store, add("own"), options=OWN_ID)
    log.finish()
    begin(node.store, add("later"))
    log.finish()
    again = begin(other_node(node), add("own"), options=OWN_ID)
    log.finish()
    assert are_done([first, again]) and again.result.revision == first.result.revision


def test_an_order_with_its_own_id_is_made_beside_a_rival(node):
    log = sign(node)
    begin(other_node(node), add("first"))
    answer = ensureDeferred(
        change_signing(node, ME, parse_name(ZONE), "nsec3", KeyOptions(), OWN_ID)
    )
    log.finish()
    assert are_done([answer]) and node.rdatas(ZONE, "NSEC3PARAM")
    node.verify(ZONE)


def test_a_change_of_a_pool_with_its_own_id_is_made_once_beside_a_rival(node):
    node.do(f"POOL www.{ZONE} 192.0.2.1 192.0.2.2 192.0.2.3")
    log = sign(node)

    def pause(address, options):
        edit = pausing((address,), True)
        return ensureDeferred(
            change_pool(
                node, node.pools, node.pool_monitor.find_owners, ME, name("www"), edit, options
            )
        )

    ours, node.store = node.store, other_node(node)
    first, node.store = pause("192.0.2.1", NO_OPTIONS), ours
    second = pause("192.0.2.2", OWN_ID)
    log.finish()
    assert are_done([first, second]) and node.rdatas(f"www.{ZONE}", "A") == (b"\xc0\0\2\3",)
    again = pause("192.0.2.2", OWN_ID)
    log.finish()
    assert again.result.revision == second.result.revision
