"""The scenarios with faults: short cuts of a follower's links, and the death of the leader."""

import argparse
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from scripts.benchmarks.far.clients import time_first_change
from scripts.benchmarks.far.clusters import FAR_FOLLOWER, LEADER, NEAR_FOLLOWER, Cluster
from scripts.benchmarks.far.testbed import Row, Testbed

CUT_COUNT, CUT_S = 5, 3.0
RECOVERY_S = 4.0
"""TCP doubles its pauses during a cut, so a connection can be silent for as long again."""
KILL_COUNT = 3
FAILOVER_S_MAX = 20.0


def cuts(options: argparse.Namespace) -> Iterator[Row]:
    """Yield how many cuts cause an election. Both clusters share each cut."""
    with Testbed(options, "cuts") as testbed:
        testbed.start(has_etcd=True)
        new_terms: dict[Cluster, list[int]] = {cluster: [] for cluster in testbed.clusters}
        for _ in range(CUT_COUNT):
            testbed.restore_leaders()
            terms = {cluster: cluster.term() for cluster in testbed.clusters}
            testbed.use_far_links(cut=FAR_FOLLOWER)
            time.sleep(CUT_S)
            testbed.use_far_links()
            time.sleep(RECOVERY_S)
            for cluster, term in terms.items():
                new_terms[cluster].append(cluster.term() - term)
        cells = [f"{sum(map(bool, each))} ({sum(each)} new terms)" for each in new_terms.values()]
        yield [f"elections after {CUT_COUNT} cuts of {CUT_S:.0f} s", *cells]


def failover(options: argparse.Namespace) -> Iterator[Row]:
    """Yield the times from killing the leader to the next change at the near follower."""
    with Testbed(options, "failover") as testbed:
        testbed.start(has_etcd=True)
        with ThreadPoolExecutor() as pool:
            cells = list(pool.map(_kill_leaders, testbed.clusters))
        yield [f"leader killed to next change, {KILL_COUNT} times, s", *cells]


def _kill_leaders(cluster: Cluster) -> str:
    figures = []
    for number in range(KILL_COUNT):
        if number:
            cluster.start(LEADER)
            cluster.restore_leader()
        time.sleep(1.0)
        cluster.kill(LEADER)
        elapsed_s = time_first_change(cluster, NEAR_FOLLOWER, FAILOVER_S_MAX)
        figures.append(f"over {FAILOVER_S_MAX:.0f}" if elapsed_s is None else f"{elapsed_s:.1f}")
    return ", ".join(figures)
