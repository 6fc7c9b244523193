"""Each entry of `transfers.secondaries` is a row, so that a hoster can list all its zones."""

import json
from contextlib import closing
from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.cluster.operations.command import compose_command
from dns_node.config.cached_settings import read_cached_settings
from dns_node.config.child_arguments import private_parts
from dns_node.config.launch import with_shared
from dns_node.config.secondary_list import SECONDARIES, SecondariesParser
from dns_node.config.secondary_section import secondaries
from dns_node.config.stored_json import compose_value
from dns_node.config.typed_values import ParseContext
from dns_node.features.settings.in_force import CacheWriter
from dns_node.interfaces.console.json_session import JsonSession
from dns_node.store.audit import audit
from dns_node.store.layout import STORE_SCHEMA
from dns_node.store.rewind import rewind
from dns_node.store.setting_entries import access_name
from dns_node.wire.names import parse_name
from tests.features.history.test_undo_entries import upgrade
from tests.features.local_names.test_actions import do, undo
from tests.integrations.powerdns.test_secondaries import SLAVE, entries
from tests.interfaces.fake_node import FakeNode, ask, session_at
from tests.interfaces.http.conftest import Client
from tests.interfaces.programs import ZONES, Program
from tests.work import count_calls
from tests.worlds import WORLD

LONG_NAME = ".".join(["\\200" * 60] * 3)


def listed(*numbers):
    """Return entries in the order in which the setting shows them: by name."""
    names = sorted(f"customer{n}.example" for n in numbers)
    return [{"zone": name, "primaries": ["192.0.2.1"]} for name in names]


def line(verb, *numbers):
    return f"SETTINGS {SECONDARIES} {verb} {json.dumps(listed(*numbers))}"


@pytest.fixture
def node(tmp_path):
    with closing(FakeNode(tmp_path, data_dir=str(tmp_path))) as found:
        yield found


def test_a_long_list_leaves_room_for_more_zones_and_other_settings(node):
    do(node, line("", *range(2000)), "SETTINGS default_ttl_s 77")
    program = Program(node, "allow all")
    assert program.ask("POST", ZONES, SLAVE | {"name": "new.example."})[0] == 201
    assert program.ask("PUT", f"{ZONES}/customer7.example.", {"masters": ["192.0.2.7"]})[0] == 204
    assert program.ask("DELETE", f"{ZONES}/customer5.example.")[0] == 204
    primaries = {each["zone"].removesuffix("."): each["primaries"] for each in entries(node)}
    assert len(primaries) == 2000 and primaries["customer7.example"] == ["192.0.2.7"]
    shown = Client(node, "allow all").ask("GET", "/v1/settings")[1]["settings"]
    assert [each["value"] for each in shown if each["name"] == SECONDARIES] == [entries(node)]
    reply = ask(JsonSession(session_at(node).talk), f"SETTINGS {SECONDARIES}")
    assert json.loads("".join(reply.lines))["settings"][0]["value"] == entries(node)


@pytest.mark.parametrize(
    "entry",
    [
        {"zone": "CUSTOMER7.example.", "primaries": ["192.0.2.2"]},
        {"zone": "new.example", "primaries": ["ns.example"]},
        {"zone": "a..b", "primaries": ["192.0.2.2"]},
        {"primaries": ["192.0.2.2"]},
        {"zone": "new.example", "primaries": ["192.0.2.2"], "key": "NOKEY"},
        "new.example",
    ],
)
def test_a_long_list_refuses_an_invalid_entry(node, entry):
    do(node, line("", *range(500)))
    assert ask(session_at(node), f"SETTINGS {SECONDARIES} add {json.dumps([entry])}").exit_status
    assert entries(node) == listed(*range(500))


@given(st.lists(st.sets(st.integers(0, 299), max_size=5), max_size=4))
def test_a_version_of_the_list_is_parsed_alike_after_any_other(versions):
    parser = SecondariesParser(secondaries())
    for absent in versions:
        value = listed(*(n for n in range(300) if n not in absent))
        value[len(absent)]["key"] = "key"
        assert parser.parse(compose_value(value)) == secondaries().read(
            value, "", ParseContext("/")
        )


def test_the_list_of_schema_17_is_short_and_becomes_rows(tmp_path):
    with closing(FakeNode(tmp_path, 17)) as node:
        do(node, line("", 1, 2), line("add", 3))
        revision = node.store.shared_snapshot().revision()
        for count in (700, 2000, 20_000):
            assert ask(session_at(node), line("", *range(count))).exit_status
        upgrade(node)
        snapshot = node.store.shared_snapshot()
        assert entries(node) == listed(1, 2, 3) and audit(snapshot) == []
        assert len([key for key, _ in snapshot.rows_of("kv") if b"secondaries#" in key]) == 3
        do(node, line("add", *range(10, 710)), f"UNDO {revision}")
        assert entries(node) == listed(1, 2, *range(10, 710))


def entry_of(node, name):
    return json.loads(node.store.shared_snapshot().secondary_entry(parse_name(name)) or "null")


@pytest.mark.parametrize("schema", [18, STORE_SCHEMA])
@pytest.mark.parametrize("name", ["Example.COM.", "bücher.example", ".", LONG_NAME])
def test_an_entry_is_found_by_its_zone_however_that_is_written(tmp_path, schema, name):
    entry = {"zone": name, "primaries": ["192.0.2.9"]}
    with closing(FakeNode(tmp_path, schema)) as node:
        do(node, f"SETTINGS {SECONDARIES} {json.dumps([*listed(1), entry])}")
        assert entry_of(node, name) == entry and entry_of(node, "other.example") is None
        assert len(list(node.store.shared_snapshot().secondary_entries())) == 2


def test_the_rows_of_release_1_4_get_the_names_of_their_zones_and_keep_their_history(tmp_path):
    with closing(FakeNode(tmp_path, 18)) as node:
        do(node, line("", 3), line("add", 1, 2))
        earlier = node.store.shared_snapshot().revision()
        do(node, f"SETTINGS {SECONDARIES} remove customer3.example", line("add", 4))
        upgrade(node)
        assert entries(node) == listed(1, 2, 4) and entry_of(node, "customer4.example")
        assert audit(node.store.shared_snapshot()) == []
        do(node, f"UNDO {earlier + 1}", f"UNDO {earlier + 2}")
        assert entries(node) == listed(1, 2, 3)

        # A restore of an earlier revision reverses the rows of the history one by one.
        with node.machine.writer.begin() as transaction:
            rewind(transaction, earlier + 1)
            assert json.loads(transaction.setting(SECONDARIES)) == listed(1, 2)


def test_undo_keeps_later_changes_of_other_zones(node):
    do(node, line("", 1, 2, 3), f"SETTINGS {SECONDARIES} remove customer2.example")
    revision = node.store.shared_snapshot().revision()
    do(node, line("add", 4), f"UNDO {revision}")
    assert entries(node) == listed(1, 2, 3, 4)
    undo(node)
    assert entries(node) == listed(1, 3, 4)


@pytest.mark.parametrize("others", [(), range(3, 1500)], ids=["rows", "whole"])
def test_an_awaited_zone_has_its_access_list_for_as_long_as_it_is_listed(node, others):
    do(node, line("", 1, 2, *others))
    program = Program(node, "allow all")
    for number in (1, 2):
        target = f"{ZONES}/customer{number}.example./metadata/ALLOW-AXFR-FROM"
        assert program.ask("PUT", target, {"metadata": ["192.0.2.9"]})[0] == 200
    do(node, line("", 2))
    names = (access_name(parse_name(f"customer{number}.example")) for number in (1, 2))
    assert [node.store.shared_snapshot().setting(each) is None for each in names] == [True, False]


@pytest.mark.long
def test_the_export_of_a_very_long_list_can_be_run(node):
    do(node, line("", *range(80_000)))
    (exported,) = (each for each in do(node, "SETTINGS").splitlines() if SECONDARIES in each)
    do(node, f"SETTINGS {SECONDARIES} default", exported)
    assert entries(node) == listed(*range(80_000))


def test_only_the_node_process_gets_a_long_list(node, tmp_path):
    shared = {SECONDARIES: compose_value(listed(*range(2000))), "default_ttl_s": "77"}
    CacheWriter(str(tmp_path), WORLD).save(shared)
    assert read_cached_settings(str(tmp_path)) == {"default_ttl_s": "77"}
    launch = with_shared(node.launch, shared)
    assert len(launch.settings.transfers.secondaries) == 2000
    assert b"customer1" not in b"".join(private_parts(launch).values())
    in_file = replace(launch, settings=replace(launch.settings, given=(SECONDARIES,)))
    assert b"customer1" in private_parts(in_file)["node"]


def costs(folder, count):
    with closing(FakeNode(folder, data_dir=str(folder))) as node:
        do(node, line("", *range(count)))
        program = Program(node, "allow all")

        def replace_zone(number):
            assert program.ask("DELETE", f"{ZONES}/customer{number}.example.")[0] == 204
            assert program.ask("POST", ZONES, SLAVE | {"name": f"new{number}.example."})[0] == 201

        replace_zone(1)
        calls = count_calls(lambda: replace_zone(2))
        log = len(compose_command(node.replica.commands[-1]))
        return calls, log, len(next(node.store.shared_snapshot().stored_histories()))


def test_one_zone_of_a_long_list_is_changed_without_parsing_or_logging_the_others(tmp_path_factory):
    (calls, *sizes), (more_calls, *more_sizes) = (
        costs(tmp_path_factory.mktemp("n"), count) for count in (300, 3000)
    )
    assert more_sizes == sizes
    assert more_calls - calls < 15 * (3000 - 300)  # Parsing an entry takes 60 calls.
