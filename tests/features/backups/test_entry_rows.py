"""Lists of entries across the migration to schema 11, and in restored backups."""

import json

import pytest

from dns_node.cluster.operations.members import RaiseSchema
from dns_node.cluster.operations.settings import PutSetting
from dns_node.config.stored_json import compose_value
from tests.features.backups.places import (
    KEYS,
    backup_of,
    is_sound,
    place,
    reading,
    restore,
    store_in,
)

SOON, LATE = "until 2099-01-01T00:00:00Z", "until 2099-02-01T00:00:00Z"
ALLOWED = ["A.example.", f"b.example {LATE}", f"c.example {SOON}", "d.example"]
LIFTED = [f"a.example {SOON}", f"b.example {SOON}"]
KEPT = [f"c.example {LATE}", "d.example", f"www.a.example {SOON}"]


def rules(blocked):
    kids = {"name": "kids", "blocked_names": blocked, "allowed_names": ALLOWED}
    return {
        "recursion.policy.allowed_names": ALLOWED,
        "recursion.policy.blocked_names": blocked,
        "views": [kids, {"name": "guests", "blocked_names": LIFTED}],
    }


def stored(snapshot):
    return {name: json.loads(snapshot.setting(name)) for name in rules([])}


def write(store, blocked):
    puts = (PutSetting(name, compose_value(value)) for name, value in rules(blocked).items())
    return store.do(*puts).revision


@pytest.mark.long
@pytest.mark.parametrize("keys", [KEYS, None])
def test_only_blocks_that_had_no_effect_before_the_migration_are_dropped(tmp_path, keys):
    with store_in(tmp_path / "old", schema=10) as store:
        expected = {write(store, LIFTED + KEPT[:1]): KEPT[:1], write(store, LIFTED + KEPT): KEPT}
        store.do(RaiseSchema(11))
        store.schema = 11
        for blocked in (KEPT[::-1] + LIFTED, ["last.example"]):
            expected[write(store, blocked)] = blocked
    backup = backup_of(tmp_path / "old", tmp_path / "backup")
    for revision, blocked in expected.items():
        new = tmp_path / str(revision)
        restore(str(backup), place(new), str(revision), keys)
        with reading(new) as snapshot:
            assert stored(snapshot) == rules(blocked)
        assert is_sound(new)
