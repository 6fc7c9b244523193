"""UNDO says so if a later rule stands in the way of the rule that it brings back."""

import pytest

from tests.features.history.test_item_ids import change, is_refused
from tests.features.history.test_undo_entries import HOME, settings
from tests.features.local_names.test_actions import do
from tests.interfaces.fake_node import ask, session_at
from tests.interfaces.http.conftest import Client


@pytest.mark.parametrize("layer", ["", "view=kids", "device=Tablet"])
@pytest.mark.parametrize(("verb", "opposite"), [("BLOCK", "ALLOW"), ("ALLOW", "BLOCK")])
def test_undo_is_refused_while_the_opposite_rule_exists(node, layer, verb, opposite):
    number = change(
        node, *HOME, f"{verb} add a.example {layer}", f"{verb} remove a.example {layer}"
    )
    later = change(node, f"{opposite} add a.example {layer}")
    assert is_refused(node, f"UNDO {number}")
    do(node, f"UNDO {later}", f"UNDO {number}")


@pytest.mark.parametrize(
    ("later", "is_warned"),
    [
        ("ALLOW add b.example", False),
        ("BLOCK add a.example for 1h", False),
        ("ALLOW add a.example for 1h", True),
        ("ALLOW add a.example device=Tablet", True),
        ("BLOCKING pause for 1h", True),
    ],
)
def test_undo_has_the_warnings_of_the_action(node, later, is_warned):
    number = change(node, *HOME, "BLOCK add a.example", "BLOCK remove a.example")
    do(node, later)
    reply = ask(session_at(node), f"UNDO {number}")
    assert (reply.exit_status, "warning" in "".join(reply.lines)) == (0, is_warned)


@pytest.mark.parametrize(
    ("later", "zone"),
    [
        ("BLOCKING schedule add 20:00-23:00 all view=kids", "Europe/Oslo"),
        ("BLOCK add a.example", None),
    ],
)
def test_undo_of_the_first_bedtime_leaves_its_time_zone_to_later_ones(node, later, zone):
    do(node, *HOME)
    body = {
        "add": [{"from": "21:00", "to": "07:00", "block_all": True}],
        "time_zone": "Europe/Oslo",
    }
    _, reply = Client(node, "allow all").ask("POST", "/v1/blocking/schedule?device=Tablet", body)
    do(node, later, f"UNDO {reply['revision']}")
    assert "device_rules" not in settings(node)
    assert settings(node).get("recursion.policy.time_zone") == zone
