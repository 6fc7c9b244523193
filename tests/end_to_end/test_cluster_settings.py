"""A setting of the cluster holds on all nodes at once, and after a restart."""

import json
import signal
from collections.abc import Iterator

import dns.message
import pytest

from tests.end_to_end.cluster import Cluster
from tests.end_to_end.dns_client import exchange
from tests.end_to_end.waiting import eventually

pytestmark = pytest.mark.simulated


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """Three nodes whose file turns cookies on."""
    made = Cluster(tmp_path_factory.mktemp("settings"), settings={"cookies": {"enabled": True}})
    try:
        yield made.start_all(zones=False)
    finally:
        made.stop()


def test_a_setting_holds_on_all_nodes_but_those_whose_file_has_the_key(
    cluster: Cluster,
) -> None:

    def version(n: int) -> list[str]:
        query = dns.message.make_query("version.bind", "TXT", "CH")
        reply = exchange(cluster.ports[n], query, timeout_s=5.0)
        return [rdata.to_text() for rrset in reply.answer for rdata in rrset]

    assert version(0) == ['"dns-node"']
    cluster.done(1, "SETTINGS", "identity.version", '"ours"')
    cluster.done(1, "SETTINGS", "cookies.enabled", "false", "force")
    for n in cluster.ports:
        eventually(lambda n=n: version(n) == ['"ours"'], 10, f"node {n} to have the setting")
    assert "file" in cluster.done(0, "SETTINGS", "cookies.enabled").out
    cluster.restart_hard(2)
    assert version(2) == ['"ours"'], "from the copy in the data directory"
    cluster.done(0, "SETTINGS", "identity.version", "default")
    eventually(lambda: version(2) == ['"dns-node"'], 10, "the default again")


def test_a_zone_that_is_private_in_the_file_of_only_one_node_raises_an_alarm(cluster: Cluster):
    views = json.dumps([{"name": "office", "networks": ["10.0.0.0/8"], "zones": ["corp.example"]}])
    cluster.config["views"] = json.loads(views)
    cluster.write_config()
    cluster.kill(0, signal.SIGHUP)

    def has_alarm():
        alarms = cluster.document(0, "STATUS")["alarms"]
        return any("views" in str(alarm) for alarm in alarms)

    eventually(has_alarm, 20, "the alarm")
    cluster.done(1, f"SETTINGS views {views}")
    eventually(lambda: not has_alarm(), 20, "the end of the alarm")
