"""A secondary zone is listed, changed, deleted and undone like any other zone."""

import asyncio
import json

import pytest
from msgspec import structs

from dns_node.cluster.operations.settings import PutSetting
from dns_node.cluster.operations.zone_files import hand_over
from dns_node.config.secondary_list import SECONDARIES
from dns_node.dns.zone.owner import PROVISIONAL, Secondary, compose_owner, owner_of
from dns_node.dns.zone.snapshot import SourceKey
from dns_node.service.access.rules import known_rules
from dns_node.service.reports.answer import Done, Refused
from dns_node.service.requests.request import Actor, Edits
from dns_node.wire.names import parse_name
from tests.cluster.operations.keyrings import first_keyring
from tests.cluster.operations.test_zone_files import whole, zone_file
from tests.interfaces.fake_node import ask

APEX = parse_name("example.com")
ADD = "ZONE add-secondary example.com 192.0.2.53"
ROUTE = "/v1/zones/example.com/primaries"


@pytest.fixture
def do(console, node):
    """Run lines that must end with *status*, and return the store's revision."""
    node.store.keys = lambda: first_keyring()[1]

    def run(*lines, status=0):
        for line in lines:
            reply = ask(console, line)
            assert reply.exit_status == status, (line, reply)
        return node.store.shared_snapshot().revision()

    return run


def transfer(node):
    key = SourceKey("", compose_owner(Secondary()), APEX)
    asyncio.run(node.apply(whole(zone_file(9, "www A 192.0.2.9"), "copy", key)))


def stored(node):
    """Return the owner of example.com and the primaries in its entry, each None if it is absent."""
    snapshot = node.store.shared_snapshot()
    header, entry = snapshot.zone(APEX), snapshot.secondary_entry(APEX)
    return header and owner_of(header), entry and json.loads(entry)["primaries"]


def pages(client, query):
    names, after = [], ""
    while after is not None:
        page = client.ask("GET", f"/v1/zones?limit=2&{query}" + (after and f"&after={after}"))[1]
        names += (zone["name"] for zone in page["zones"])
        after = page["next"]
    return names


def test_awaited_zones_are_listed_in_order_among_the_others(client, do, node):
    do(*(f"ZONE add-secondary {name} 192.0.2.53" for name in ("z.net", "a.com", "b.a.com")), ADD)
    do("ZONE add d.com ns=ns.invalid", "ZONE add a.net ns=ns.invalid")
    transfer(node)
    names = ["a.com.", "b.a.com.", "d.com.", "example.com.", "a.net.", "z.net."]
    assert pages(client, "") == names
    assert pages(client, "descending=true") == names[::-1]
    assert pages(client, "search=a.") == ["a.com.", "b.a.com.", "a.net."]
    assert pages(client, "source=secondary&sort=serial") == [*names[:2], "z.net.", "example.com."]
    do("ZONE remove a.com")
    assert pages(client, "") == names[1:]


def test_an_awaited_zone_has_primaries_and_no_records(client, console, do):
    do(ADD)
    zone = client.ask("GET", "/v1/zones/example.com")[1]
    assert (zone["serial"], zone["secondary"]["is_transferred"]) == (0, False)
    assert client.ask("GET", "/v1/zones/example.com/rrsets")[1]["rrsets"] == []
    for line in "ZONE list", "ZONE show example.com", "HISTORY example.com":
        assert "192.0.2.53" in str(ask(console, line).lines)
    do("ZONE add example.com ns=ns.invalid", "ADD: www.example.com A 192.0.2.1", status=1)


def test_search_finds_a_zone_before_its_first_transfer(console, do, node):
    def found(words: str) -> list[str]:
        return [line for line in ask(console, f"SEARCH {words}").lines if "example.com." in line]

    do(ADD)
    assert len(found("EXAMPLE")) == len(found("com example.")) == 1
    assert not found("example.net") and not found("example.com MX")
    transfer(node)
    assert found("example.com") and not any(line.startswith(";") for line in found("example.com"))


def test_a_former_secondary_zone_is_shown_as_a_zone_of_the_cluster(console, do, node):
    do(ADD)
    transfer(node)
    do("ZONE primaries example.com none")
    for line in "ZONE list", "ZONE show example.com":
        assert "cluster" in " ".join(ask(console, line).lines).split()


def test_a_restored_zone_has_its_primaries_again(client, do, node):
    do(ADD)
    transfer(node)
    do("ZONE remove example.com force")
    assert client.ask("POST", "/v1/zones/example.com/restore")[0] == 200
    assert stored(node) == (Secondary(), ["192.0.2.53"])


def test_absent_fields_keep_their_values(client, do):
    def put(**fields):
        status = client.ask("PUT", ROUTE, fields)[0]
        state = client.ask("GET", "/v1/zones/example.com")[1].get("secondary", {})
        return status, state.get("primaries"), state.get("key")

    assert put(primaries=["192.0.2.53"], key="xfer")[1] is None
    do("ACCOUNT add xfer tsig allow notify")
    assert put(key="xfer")[1] is None
    assert put(primaries=["192.0.2.53"], key="xfer") == (200, ["192.0.2.53"], "xfer")
    assert put(primaries=["192.0.2.54"]) == (200, ["192.0.2.54"], "xfer")
    assert put(key=None) == (200, ["192.0.2.54"], None)


def test_adding_a_zone_again_changes_its_primaries_only_with_force(do, node):
    assert do(ADD) == do(ADD) == do(f"{ADD} 192.0.2.54", status=1)
    do("ZONE add-secondary example.com 192.0.2.54 force")
    assert stored(node) == (None, ["192.0.2.54"])


@pytest.mark.parametrize("is_transferred", [False, True])
def test_adding_and_deleting_can_be_undone(do, node, is_transferred):
    added = do(ADD)
    if is_transferred:
        transfer(node)
        do(f"UNDO {added + 1}", status=1)
    before, deletion = stored(node), do("ZONE remove example.com")
    assert stored(node) == (None, None)
    do(f"UNDO {deletion}")
    assert stored(node) == before
    do(f"UNDO {added}")
    assert stored(node) == (None, None)


@pytest.mark.parametrize("is_transferred", [False, True])
@pytest.mark.parametrize(
    "line",
    [
        ADD,
        "ZONE primaries example.com 192.0.2.53",
        'SETTINGS transfers.secondaries [{"zone": "example.com", "primaries": ["192.0.2.53"]}]',
    ],
)
def test_undoing_a_conversion_brings_back_the_zone(console, do, node, line, is_transferred):
    do("ADD: old.example.com A 192.0.2.1")
    before, conversion = stored(node), do(line)
    assert stored(node) == (PROVISIONAL, ["192.0.2.53"])
    assert "192.0.2.1" in str(ask(console, "EXPORT example.com").lines)
    do("ADD: new.example.com A 192.0.2.2", status=1)
    if is_transferred:
        transfer(node)
    do(f"UNDO {conversion}", "ADD: new.example.com A 192.0.2.2")
    assert stored(node) == before
    records = str(ask(console, "EXPORT example.com").lines)
    assert "192.0.2.1" in records and "192.0.2.9" not in records


@pytest.mark.parametrize(
    "lines",
    [
        ["DNSSEC example.com on"],
        ["VIEW add lab 10.0.0.0/8", "ADD: www.example.com A 10.0.0.1 view=lab"],
    ],
)
def test_a_zone_with_keys_or_views_is_not_converted(do, lines):
    assert do("ADD: www.example.com A 192.0.2.1", *lines) == do(ADD, status=1)


def test_a_removed_entry_does_not_return_for_a_zone_of_the_cluster(do):
    do(ADD)
    removal = do("ZONE remove example.com")
    do("ADD: www.example.com A 192.0.2.1")
    do(f"UNDO {removal}", status=1)


def test_the_history_offers_to_undo_a_promotion(client, do, node):
    do(ADD)
    transfer(node)
    promotion = do("ZONE primaries example.com none")
    latest = client.ask("GET", "/v1/history?zone=example.com")[1]["revisions"][0]
    assert (latest["revision"], latest["undoable"]) == (promotion, True)
    do(f"UNDO {promotion}")
    assert stored(node) == (Secondary(), ["192.0.2.53"])


def test_a_zone_of_a_listed_file_is_not_converted(do, node):
    loaded = whole(zone_file(9, "www A 192.0.2.9"), "new", SourceKey("0", "/zones/a.zone", APEX))
    asyncio.run(node.apply(structs.replace(loaded, is_listed=True)))
    assert do() == do(ADD, status=1)


def test_an_account_converts_only_the_zones_that_it_may_delete(node, do):
    do("ADD: www.example.com A 192.0.2.1")
    rules = known_rules(("allow settings", "allow update", "allow apex"))
    entries = PutSetting(SECONDARIES, '[{"zone":"example.com","primaries":["192.0.2.53"]}]')
    for more, outcome in ((), Refused), (known_rules(("allow drop",)), Done):
        change = node.store.change(Actor("http", "a", (*rules, *more)), Edits((entries,)))
        assert isinstance(asyncio.run(change), outcome)


def test_a_conversion_waits_for_the_upgrade_of_all_members():
    assert hand_over(APEX, PROVISIONAL).needed_schema() > 18
    assert hand_over(APEX, Secondary()).needed_schema() <= 18
