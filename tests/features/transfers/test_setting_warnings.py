"""A setting for transfers that can't take effect yet is accepted, but the reply says so."""

import json

import pytest

from tests.cluster.operations.keyrings import first_keyring
from tests.interfaces.fake_node import ask


@pytest.mark.parametrize(
    "change",
    [
        'secondaries add [{"zone": "example.org", "primaries": ["192.0.2.53"], "key": "Xfer"}]',
        'notify add ["192.0.2.53 key Xfer"]',
    ],
)
def test_a_key_that_does_not_exist_gets_a_warning(console, node, change):
    def is_warned(option=""):
        reply = ask(console, f"SETTINGS {option} transfers.{change}")
        assert reply.exit_status == 0, reply
        return any(line.startswith("warning") and "xfer" in line for line in reply.lines)

    node.store.keys = lambda: first_keyring()[1]
    assert is_warned("--dry-run")
    assert ask(console, "ACCOUNT add xfer tsig allow notify").exit_status == 0
    assert not is_warned("--dry-run")
    assert ask(console, "ACCOUNT remove xfer").exit_status == 0
    assert is_warned()


def test_the_verb_adds_an_item_to_the_setting(console, node):
    node.store.keys = lambda: first_keyring()[1]
    line = "ZONE add-secondary example.org 192.0.2.53 [2001:db8::1]:54 key=xfer catalog"
    assert ask(console, line).exit_status == 1
    assert ask(console, "ACCOUNT add xfer tsig allow notify").exit_status == 0
    assert ask(console, line).exit_status == 0
    shown = ask(console, "SETTINGS transfers.secondaries").lines[-1]
    assert json.loads(shown.split(" ", 2)[2]) == [
        {
            "zone": "example.org",
            "primaries": ["192.0.2.53", "[2001:db8::1]:54"],
            "key": "xfer",
            "catalog": True,
        }
    ]
