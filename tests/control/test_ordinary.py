"""Ordinary changes skip most steps of the preparation, and come to the same command."""

import asyncio

import pytest
from dns_node.control.ordinary import is_ordinary
from hypothesis import event, given
from hypothesis import strategies as st

from dns_node.cluster.operations.conditions import KeyIs
from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.layers import InView
from dns_node.cluster.operations.records import Add, Remove, Replace
from dns_node.cluster.operations.zones import DropZone
from dns_node.control.access.accounts import SECRET_OCTETS, find_actor, make_account
from dns_node.control.answer import Done
from dns_node.control.host import Host
from dns_node.control.preparation import Circumstances, prepare, prepare_ordinary
from dns_node.control.request import NO_OPTIONS, Actor, Edits, Options
from dns_node.dns.wire.names import parse_name
from dns_node.dns.wire.rrtypes import ANY, DS, NS, TXT, A
from tests.cluster.operations.keyrings import first_keyring
from tests.doors.fake_node import ME, NOW_MS, FakeNode, ask, session_at
from tests.examples import examples

KEYS = first_keyring()[1]
CROWDS = {"a.plain.test": 45, "b.plain.test": 45, "c.plain.test": 45, "big.plain.test": 200}
SINGLE = ("www.plain.test", "www.signed.test", *(f"www.z{n}.test" for n in range(12)))
NAMES = (*CROWDS, *SINGLE[:4], "plain.test", "new.plain.test", "www.new.test")
RULES = ("allow all", "allow update on plain.test types A", "allow keys names a*", "allow read")
ADDRESS = (bytes(4),)


@pytest.fixture(scope="module")
def world(tmp_path_factory):
    """A node with zones of all kinds, and the actors who change them."""
    node = FakeNode(tmp_path_factory.mktemp("ordinary"))
    node.store.keys = lambda: KEYS
    for name, count in (CROWDS | dict.fromkeys(SINGLE, 1)).items():
        records = Add(parse_name(name), A, 60, tuple(n.to_bytes(4) for n in range(count)))
        assert isinstance(asyncio.run(node.store.change(ME, Edits((records,)))), Done)
    assert ask(session_at(node), "DNSSEC signed.test on").exit_status == 0
    actors = [ME, Actor("http", "gone", (), account="deleted")]
    for n, rule in enumerate(RULES):
        made = asyncio.run(make_account(node.store, ME, f"u{n}", [rule], bytes(SECRET_OCTETS)))
        with node.store.view() as view:
            actors.append(find_actor(view, made.token, "http", "192.0.2.1"))
    yield node, actors
    node.close()


names = st.sampled_from(NAMES).map(parse_name)
zones = st.sampled_from((None, None, None, parse_name("plain.test"), parse_name("signed.test")))
records = st.one_of(
    st.builds(Add, names, st.just(A), st.none(), st.just(ADDRESS), zone=zones),
    st.builds(Replace, names, st.just(A), st.none(), st.sampled_from(((), ADDRESS)), zone=zones),
    st.builds(Remove, names, st.sampled_from((A, A, TXT, NS, DS, ANY)), st.none(), zone=zones),
)
keys = st.sampled_from(("apple", "pear"))
operations = st.one_of(
    records,
    st.builds(PutKey, keys, st.just("value")),
    st.builds(DeleteKey, keys),
    st.sampled_from((DropZone(parse_name("z1.test")), InView("x", Remove(b"\1a\0", A)))),
)
changes = st.builds(
    Edits,
    st.lists(operations, max_size=3).map(tuple),
    st.sampled_from(((), (KeyIs("apple", None),))),
    has_serial=st.booleans(),
)
options = st.builds(
    Options,
    if_revision=st.sampled_from((None, 7)),
    is_dry_run=st.sampled_from((False, False, False, True)),
    is_forced=st.booleans(),
    operation=st.sampled_from((None, b"o" * 16)),
)


@examples(500)
@given(changes, options, st.integers(0, len(RULES) + 1))
def test_an_ordinary_change_is_prepared_as_any_other(world, edits, options, who):
    node, actors = world
    with node.store.shared_view() as view:
        if not is_ordinary(view, edits, options):
            return
        event("ordinary")
        asked, operation_id = (view, actors[who], edits, options), bytes(16)
        known = Circumstances(node.settings, NOW_MS, operation_id, KEYS, Host())
        found = prepare_ordinary(*asked, node.settings, NOW_MS, operation_id)
        assert found == prepare(*asked, known)


def removals(*names):
    """Return the removal of the addresses at *names*."""
    return tuple(Remove(parse_name(name), A) for name in names)


@pytest.mark.parametrize(
    ("operations", "expected"),
    [
        ((PutKey("k", "v"),), True),
        ((Replace(parse_name("new.plain.test"), A, 60, ADDRESS), DeleteKey("k")), True),
        (removals("a.plain.test", "www.plain.test"), True),
        (removals("a.plain.test", "b.plain.test", "c.plain.test"), False),
        (removals("big.plain.test"), False),
        (removals(*SINGLE[2:]), False),
        (removals("www.signed.test"), False),
        ((Add(parse_name("www.new.test"), A, 60, ADDRESS),), False),
    ],
)
def test_everyday_changes_are_ordinary_and_guarded_ones_are_not(world, operations, expected):
    with world[0].store.view() as view:
        assert is_ordinary(view, Edits(operations), NO_OPTIONS) == expected
