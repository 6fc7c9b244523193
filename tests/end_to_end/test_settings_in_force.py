"""Whole nodes refuse settings that would have no effect, and report logs that they can't write."""

import json
from pathlib import Path

import pytest

from tests.end_to_end.waiting import always, eventually

pytestmark = pytest.mark.simulated


def has_alarm(cluster, text: str) -> bool:
    answer = cluster.say(0, "STATUS")
    return answer.status != 0 and text in answer.out


def test_a_change_is_refused_while_the_file_of_another_member_overrides_it(cluster_of):
    cluster = cluster_of(nodes=2)
    file = cluster.folder / "other.json"
    file.write_text(json.dumps({**cluster.config, "default_ttl_s": 5}))
    cluster.config_file_of = lambda n: file if n else cluster.config_file
    cluster.start_all(zones=False)
    answer = cluster.say(0, "SETTINGS default_ttl_s 60")
    assert answer.status != 0 and "node 1" in answer.out and str(file) in answer.out
    cluster.done(0, "SETTINGS default_ttl_s 5")
    file.write_text(json.dumps(cluster.config))
    cluster.done(1, "RELOAD")
    eventually(lambda: cluster.say(0, "SETTINGS default_ttl_s 60").status == 0, 3, "the change")


def test_a_query_log_has_an_alarm_for_as_long_as_it_cannot_be_written(cluster_of, tmp_path: Path):
    path = tmp_path / "logs" / "queries.json"
    cluster = cluster_of(nodes=1, settings={"logging": {"query_log": str(path)}})
    cluster.start_all(zones=False)

    def wait_for(is_on: bool) -> None:
        eventually(lambda: has_alarm(cluster, str(path)) == is_on, 15, f"alarm: {is_on}", 1.0)

    wait_for(True)
    path.parent.mkdir()
    wait_for(False)
    path.unlink()
    path.symlink_to("/dev/full")
    cluster.ask(0, "a.example")
    wait_for(True)
    always(lambda: has_alarm(cluster, str(path)), 4)
    path.unlink()
    wait_for(False)
