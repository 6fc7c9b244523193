"""The search finds local names, devices and the rules of all layers."""

from urllib.parse import quote

from tests.features.local_names.test_actions import do
from tests.interfaces.http.conftest import Client

HOME = (
    "VIEW add kids 10.1.0.0/16",
    "DEVICE add Tablet 10.0.0.90",
    "BLOCK add chat.example device=Tablet",
    "LOCAL add nas.lan 10.0.0.9",
    "BLOCK add games.example",
    "BLOCK add bücher.example",
    "ALLOW add games.example for 1h view=kids",
    "BLOCKING schedule add 21:00-07:00 all view=kids",
)


def test_each_kind_of_entry_is_found_with_its_layer(node, client):
    def found(text):
        entries = client.ask("GET", f"/v1/entries?search={quote(text)}")[1]["entries"]
        return [(each["kind"], each["view"] or each["device"]) for each in entries]

    do(
        node,
        *HOME,
        'SETTINGS recursion.policy.allowed_names ["old.example until 1999-01-01T00:00:00Z"]',
    )
    assert found("NAS.lan.") == found("10.0.0.9") == [("local_name", None)]
    assert found("tablet") == [("device", None), ("blocked_name", "Tablet")]
    assert found("games") == [("blocked_name", None), ("allowed_name", "kids")]
    assert found("bücher") == [("blocked_name", None)]
    assert found("kids 21:00") == [("schedule", "kids")]
    assert found("old.example") == []
    assert client.ask("GET", "/v1/entries?search=games&limit=1")[1]["has_more"]
    assert "10.0.0.9" in do(node, "SEARCH nas")
    tenant = Client(node, "allow read on games.example", name="tenant")
    assert tenant.ask("GET", "/v1/entries?search=games")[0] == 403
