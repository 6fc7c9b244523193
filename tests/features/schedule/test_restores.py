"""Pending changes in backups."""

import pytest

from dns_node.config.schedules import compose_instant
from dns_node.features.schedule.pending import list_pending
from dns_node.wire.names import parse_name
from tests.driver.lone_node import on_lone_node

pytestmark = [pytest.mark.long, pytest.mark.needs("namespaces")]


@pytest.mark.parametrize("has_key", [True, False])
@on_lone_node
def test_a_restore_repeats_no_change_and_trusts_only_its_own_backups(node, has_key):
    for name, after_s in ("early", 30), ("late", 600):
        node.do(f"ADD: {name}.example.com A 192.0.2.2 at {compose_instant(node.now_s() + after_s)}")
    files = node.back_up("backup")
    node.restore(files if has_key else files._replace(key=None))
    node.start()
    node.let_pass()
    names = node.contents()
    assert parse_name("early.example.com") not in names
    assert (parse_name("late.example.com") in names) == has_key
    with node.snapshot() as snapshot:
        assert [each.state for each in list_pending(snapshot)] == ["failed"] * (2 - has_key)
