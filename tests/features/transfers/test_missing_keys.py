"""A setting may name a TSIG key before it exists, but the reply says so."""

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
