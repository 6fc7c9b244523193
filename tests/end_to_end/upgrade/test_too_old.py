"""A running cluster of a release before the previous one can't be upgraded node by node."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from dns_node.store.layout import PREVIOUS_SCHEMA, STORE_SCHEMA
from tests.end_to_end.upgrade.cluster import (
    DEADLINE_S,
    UpgradeCluster,
    Upstreams,
)
from tests.end_to_end.upgrade.releases import RELEASE_1_4, install
from tests.end_to_end.waiting import eventually

pytestmark = [pytest.mark.slow, pytest.mark.needs("previous-release")]

ADVICE = "Stop all nodes"


@pytest.fixture
def cluster(tmp_path: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[UpgradeCluster]:
    release = install(RELEASE_1_4, tmp_path_factory.mktemp("release"))
    made = UpgradeCluster(tmp_path, 3, release, (), Upstreams())
    try:
        switch(made, 0, 1, 2, is_old=True)
        for n in made.nodes:
            made.wait_ready(n)
        made.load_zone("example.com", "www A 192.0.2.7")
        yield made
    finally:
        made.stop()


def switch(cluster: UpgradeCluster, *nodes: int, is_old: bool) -> None:
    for n in nodes:
        if n in cluster.processes:
            cluster.shut_down(n)
        cluster.install(n, is_old=is_old)
        cluster.launch(n)


def wait_advice(cluster: UpgradeCluster, n: int, old: int) -> None:
    """Wait until STATUS on node *n*, and the log of the node *old*, say what to do."""

    def has_alarm() -> bool:
        lines = cluster.say(n, "STATUS").out.splitlines()
        return any(f"node {old} runs 1.4" in line and ADVICE in line for line in lines)

    eventually(has_alarm, DEADLINE_S, f"an alarm about node {old}", 0.5)
    cluster.processes[old].err.wait_for(ADVICE, deadline_s=DEADLINE_S)


def test_an_upgraded_node_refuses_the_others_with_advice_and_can_go_back(cluster):
    switch(cluster, 0, is_old=False)
    wait_advice(cluster, 0, old=2)
    assert cluster.answer(0, "www.example.com") == "192.0.2.7"
    cluster.done(1, "ADD:", "meanwhile.example.com", "A", "192.0.2.8")

    switch(cluster, 0, is_old=True)
    cluster.wait_ready(0)
    cluster.expect("192.0.2.8", "meanwhile.example.com")


def test_an_upgraded_majority_makes_changes_which_the_last_member_gets_once_upgraded(cluster):
    switch(cluster, 0, 1, is_old=False)
    wait_advice(cluster, 0, old=2)
    cluster.done(0, "ADD:", "early.example.com", "A", "192.0.2.8")
    assert int(cluster.status(0)["schema"].split()[0]) == PREVIOUS_SCHEMA

    switch(cluster, 2, is_old=False)
    cluster.wait_ready(2)
    cluster.expect("192.0.2.8", "early.example.com")
    eventually(lambda: cluster.status(2)["schema"] == str(STORE_SCHEMA), DEADLINE_S, "the schema")
