"""Renewing the cluster keys takes small steps, however many zones are signed."""

import asyncio
import os
from contextlib import closing

import pytest

from dns_node.cluster.members.key_exchange import KEPT_MAX
from dns_node.cluster.operations.command import Rejected
from dns_node.cluster.operations.conditions import RESEAL_SINCE
from dns_node.cluster.operations.members import DropMember, PutMember
from dns_node.cluster.operations.sealing import seal, unseal
from dns_node.cluster.operations.secrets import PutSecret, Reseal
from dns_node.features.members.key_renewal import RESEALED_AT_ONCE
from dns_node.service.requests.request import Actor
from dns_node.store.rows import Member
from tests.features.members.test_cluster_keys import remove, ring
from tests.service.key_cluster import Cluster
from tests.work import count_calls

ROLES = {"0": "voter", "1": "voter", "2": "voter", "3": "learner", "4": "edge"}
MANY = RESEALED_AT_ONCE + 10


def put(cluster, name, plain):
    key = cluster.leader.exchange.keys[ring(cluster).voters]
    return PutSecret(name, seal(plain, name, key, os.urandom(12)))


def signed_cluster(folder, count):
    folder.mkdir(exist_ok=True)
    cluster = Cluster(folder, ROLES)
    cluster.step()
    cluster.do(*(put(cluster, f"dnssec z{number}.", b"keys") for number in range(count)))
    cluster.step()
    return cluster


@pytest.fixture
def cluster(tmp_path):
    with closing(signed_cluster(tmp_path, MANY)) as made:
        yield made


def opened(cluster, keys):
    secrets = cluster.leader.store.reader.secrets("dnssec ")
    return [unseal(sealed, name, keys) for name, sealed in secrets]


def reseal(node):
    return asyncio.run(node.keys.renewal.reseal(Actor("keys")))


def test_removing_an_edge_costs_the_same_with_ten_times_the_zones(tmp_path):
    def cost(count):
        with closing(signed_cluster(tmp_path / str(count), count)) as cluster:
            before = len(cluster.log)
            remove(cluster, "4")
            calls = count_calls(cluster.step)
            assert not ring(cluster).stale and not any(
                opened(cluster, cluster.nodes["4"].exchange.keys)
            )
            return calls, sum(map(len, cluster.log[before:]))

    (calls, octets), (more_calls, more_octets) = cost(30), cost(300)
    assert more_calls < calls * 1.05 and more_octets < octets * 1.05


def test_a_new_voter_reads_all_zone_keys_and_finishes_the_work_as_leader(cluster):
    removed = cluster.nodes["2"]
    remove(cluster, "2")
    cluster.step()
    assert reseal(cluster.leader) == RESEALED_AT_ONCE
    cluster.set_role("3", "voter")
    cluster.step()
    cluster.nodes["3"].begin()
    assert opened(cluster, cluster.nodes["3"].exchange.keys) == [b"keys"] * MANY
    cluster.lead("3")
    while reseal(cluster.leader):
        pass
    assert opened(cluster, cluster.leader.exchange.keys) == [b"keys"] * MANY
    assert not any(opened(cluster, removed.exchange.keys))


def test_zone_keys_stay_readable_through_many_renewals_without_a_batch(cluster):
    remove(cluster, "2")
    for number in range(KEPT_MAX + 1):
        cluster.do(
            PutMember(Member(f"e{number}", f"key {number}", "edge", f"192.0.2.1:{number + 1}"))
        )
        cluster.do(DropMember(f"e{number}"))
        assert ring(cluster).stale
        cluster.step()
    assert opened(cluster, cluster.nodes["1"].exchange.keys) == [b"keys"] * MANY


def test_a_batch_does_not_set_back_keys_that_change_meanwhile(cluster):
    remove(cluster, "2")
    cluster.step()
    propose = cluster.propose

    def propose_after_rival(*arguments):
        cluster.do(put(cluster, "dnssec z0.", b"newer"))
        return propose(*arguments)

    cluster.propose = propose_after_rival
    reseal(cluster.leader)
    assert opened(cluster, cluster.leader.exchange.keys)[:2] == [b"newer", b"keys"]


def test_a_batch_from_before_the_last_renewal_deletes_nothing(cluster):
    former = ring(cluster).voters
    remove(cluster, "2")
    cluster.step()
    cluster.do(Reseal(former, (("dnssec z0.", None),)))
    assert opened(cluster, cluster.leader.exchange.keys) == [b"keys"] * MANY


def test_beside_an_older_release_one_command_renews_all_keys(tmp_path, monkeypatch):
    monkeypatch.setattr("tests.cluster.operations.commands.STORE_SCHEMA", RESEAL_SINCE - 1)
    with closing(signed_cluster(tmp_path, MANY)) as cluster:
        remove(cluster, "2")
        cluster.step()
        assert not any(opened(cluster, cluster.nodes["2"].exchange.keys))
        assert isinstance(cluster.do(Reseal(ring(cluster).voters, ())), Rejected)
