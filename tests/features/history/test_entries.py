"""The history of one local name, blocked name or device."""

import json
from urllib.parse import quote

import pytest

from dns_node.features.history.entries import EntryHistory
from dns_node.store.history import HistoryRow, KeyDiff
from tests.features.local_names.test_actions import do
from tests.interfaces.http.conftest import Client


def change(node, line):
    do(node, line)
    return node.store.shared_snapshot().revision()


def history(client, entry):
    """Return the changes of *entry* by revision, oldest first. Each comes on its own page."""
    found, before = [], 10**6
    while before:
        page = client.ask("GET", f"/v1/history?entry={quote(entry)}&limit=1&before={before}")[1]
        found += page["revisions"]
        before = page["next"]
    return {each["revision"]: each for each in reversed(found)}


def test_a_local_name_shows_only_its_part_of_a_change(node, client):
    names = [{"name": f"{name}.lan", "value": "10.0.0.9"} for name in ("nas", "jonas")]
    client.ask("POST", "/v1/local-names", {"names": names})
    do(node, "LOCAL add tv.lan 10.0.0.7", "LOCAL set nas.lan 10.0.0.8")
    added, edited = history(client, "NAS.lan.").values()
    assert added["partial"] and not edited["partial"] and edited["undoable"]
    [sentence] = edited["description"]
    assert sentence.index("10.0.0.9") < sentence.index("10.0.0.8")
    for shown in (str(added), do(node, "HISTORY nas.lan"), do(node, "HISTORY 1")):
        assert "10.0.0.9" in shown and "jonas" not in shown and "tv.lan" not in shown
    assert client.ask("GET", "/v1/history?name=nas.lan")[1]["revisions"] == []


@pytest.mark.parametrize("name", ["games.example", "bücher.example"])
def test_a_name_is_found_in_all_layers_but_a_tenant_sees_only_its_records(node, client, name):
    do(node, "VIEW add kids 10.1.0.0/16", "DEVICE add Tablet 10.0.0.7")
    revisions = [change(node, f"ADD: {name} A 192.0.2.1")]
    for layer in ("", "view=kids", "device=Tablet"):
        do(node, f"BLOCK add other.example {layer}")
        revisions.append(change(node, f"BLOCK add {name} {layer} force"))
        revisions.append(change(node, f"ALLOW add {name} for 1h {layer}"))
    found = history(client, name)
    assert list(found) == revisions and "other" not in str(found)
    tenant = Client(node, f"allow read on {name.encode('idna').decode()}", name="tenant")
    assert list(history(tenant, name)) == revisions[:1]
    assert not history(tenant, "Tablet")


def test_a_device_has_its_rules_and_its_former_name(node, client):
    name = "Zoë's pad..."
    do(node, "SETTINGS recursion.policy.time_zone Europe/Oslo")
    revisions = [
        change(node, "DEVICE add Tablet 10.0.0.7"),
        change(node, "BLOCKING schedule add 21:00-07:00 all device=Tablet"),
        change(node, f'DEVICE rename Tablet "{name}"'),
        change(node, f'BLOCK add games.example device="{name}"'),
    ]
    do(node, "DEVICE add Phone 10.0.0.8", "BLOCK add games.example device=Phone")
    found = history(client, name.upper())
    assert list(found) == revisions
    assert not any(each["partial"] for each in found.values())
    assert "21:00" in do(node, f'HISTORY "{name}"')


def test_a_device_has_the_rules_of_the_view_that_lists_it(node, client):
    do(node, "VIEW add kids 10.1.0.0/16")
    revisions = [
        change(node, "DEVICE add Tablet 10.0.0.7 view=kids"),
        change(node, "BLOCK add games.example device=Tablet"),
    ]
    do(node, "DEVICE add Phone 10.0.0.8 view=kids")
    assert list(history(client, "Tablet")) == revisions


def test_an_entry_is_found_in_the_whole_values_of_an_older_release(node):
    diff = KeyDiff(
        "recursion.policy.blocked_names", '["a.test"]', '["a.test", "B.test.", "c.test"]'
    )
    row = HistoryRow(1, 0, "console", "", "", (), (), (), settings=(diff,))
    with node.store.snapshot() as snapshot:
        assert not EntryHistory(snapshot, "a.test").changes_in(row)
        [found] = EntryHistory(snapshot, "b.test").changes_in(row)
    assert (json.loads(found.before), json.loads(found.after)) == ([], ["B.test."])
