"""A node is ready when it has the data of a cluster."""

from dns_node.cluster.replication.store_machine import StoreMachine
from dns_node.features.monitoring.health import Readiness


def test_a_node_with_data_is_ready_before_it_hears_of_a_leader(node, client):
    node.features.get(Readiness).check_store()
    assert client.raw("GET", "/health/ready").status == 200


def test_a_node_that_began_empty_is_not_ready_until_it_has_caught_up(node, client, tmp_path):
    readiness, filled = node.features.get(Readiness), node.machine
    (tmp_path / "empty").mkdir()
    node.machine = StoreMachine(tmp_path / "empty")
    readiness.check_store()
    node.machine.close()
    node.machine = filled
    assert client.raw("GET", "/health/ready").status == 503
    readiness.note_caught_up()
    assert client.raw("GET", "/health/ready").status == 200
