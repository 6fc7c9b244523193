"""Usual commands in the native module, against their definition."""

import tempfile
from contextlib import closing, contextmanager
from random import Random
from unittest.mock import patch

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.cluster.operations.apply_entry import apply_entry
from dns_node.cluster.operations.command import compose_entry
from dns_node.cluster.operations.conditions import IsInZone, KeyIs, RightsAre, RRsetIs, ZoneIs
from dns_node.cluster.operations.fast_path import apply_usual
from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.records import Add, Remove
from dns_node.cluster.operations.zones import PutSigned
from dns_node.native_module import find_module
from dns_node.store import outcomes
from dns_node.store.layout import STORE_SCHEMA
from dns_node.store.lmdb_snapshot import TABLES
from dns_node.store.zone_totals import count_zones
from dns_node.wire.names import parse_name
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import NSEC3, NSEC3PARAM, SOA, TXT
from dns_node.wire.soa import with_serial
from tests.cluster.operations.commands import Store, add, command, remove, replace
from tests.examples import examples
from tests.model.usual_commands import ACCOUNT, HASHED, RDATAS, SIGNED, Commands, first_commands

pytestmark = pytest.mark.needs("native")


@contextmanager
def formed(schema=STORE_SCHEMA):
    with tempfile.TemporaryDirectory() as directory, closing(Store(directory)) as store:
        store.schema = schema
        store.apply(*first_commands())
        yield store


def apply_both_ways(store, commands):
    """Apply one entry, and return its outcomes: the same, with the same rows, as without the
    module."""
    store.log.append(compose_entry(commands, store.schema))
    found = []
    for native in (None, find_module()):
        transaction = store.writer.begin()
        answers = apply_entry(transaction, len(store.log), 1, store.log[-1], native)
        rows = [list(transaction.rows_of(table)) for table in TABLES]
        found.append((answers, rows, transaction.meta(), transaction.key_history()))
        transaction.abort() if native is None else transaction.commit()
    assert found[0] == found[1]
    store.reader.renew()
    return [outcome for _, outcome in answers]


@examples(100)
@given(
    st.integers(), st.sampled_from([STORE_SCHEMA] * 4 + [4, 2, 1]), st.sampled_from([1_000_000, 9])
)
def test_outcomes_and_rows_are_those_of_the_definition(seed, schema, outcomes_max):
    rng = Random(seed)
    with formed(schema) as store, patch.object(outcomes, "OUTCOMES_MAX", outcomes_max):
        commands = Commands(rng, store.reader)
        for _ in range(20):
            apply_both_ways(store, [commands.make() for _ in range(rng.choice([1, 1, 2, 8]))])
        assert count_zones(store.reader).records == sum(z.records for _, z in store.reader.zones())


def test_everyday_commands_need_no_python():
    with formed() as store:
        www, zone = parse_name("www.a.test"), store.reader.zone(SIGNED)
        apex = store.reader.node(zone.zone_id, SIGNED)
        soa = with_serial(apex[SOA], zone.serial + 1).with_signatures((b"signature",))
        parameters, hashed = (RRset(each, 0, (RDATAS[each][0],)) for each in (NSEC3PARAM, NSEC3))
        nodes = (SIGNED, (*apex.values(), soa, parameters)), (HASHED + SIGNED, (hashed,))
        rights = RightsAre("robot", "1", ACCOUNT.rules, ACCOUNT.token_hash)
        witness = RRsetIs(SIGNED, HASHED + SIGNED, NSEC3, hashed)
        commands = [
            command(PutKey("k", "v"), preconditions=(rights,), node="voter"),
            command(DeleteKey("k"), preconditions=(KeyIs("k", "v"),)),
            command(add("www.a.test A 192.0.2.2"), preconditions=(IsInZone(www, www[4:]),)),
            command(replace("new.a.test TXT hello"), add("b.test MX 10 www.b.test.")),
            command(remove("www.a.test A 192.0.2.1"), remove("new.a.test TXT")),
            command(PutSigned(SIGNED, nodes), preconditions=(ZoneIs(SIGNED, zone.zone_id),)),
            command(PutKey("k", "w"), preconditions=(witness,)),
        ]
        transaction = store.writer.begin()
        taken = apply_usual(find_module(), transaction, 2, commands)
        transaction.abort()
        assert [outcome for _, outcome in taken] == apply_both_ways(store, commands)


def test_a_command_that_reads_too_much_is_refused_both_ways():
    with formed() as store:
        owners = [parse_name(f"n{number}.a.test") for number in range(75)]
        for rrtype in (TXT, 44, 52, 257):
            store.do(*(Add(owner, rrtype, 60, (bytes(60_000),)) for owner in owners))
        (outcome,) = apply_both_ways(store, [command(*(Remove(owner, TXT) for owner in owners))])
        assert outcome.reasons
        absent = tuple(RRsetIs(owner[-8:], owner, NSEC3, None) for owner in owners)
        (outcome,) = apply_both_ways(store, [command(PutKey("k", "v"), preconditions=absent)])
        assert outcome.reasons
