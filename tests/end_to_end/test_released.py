"""The stored data of every release opens whole."""

import json
import shutil
import signal
import urllib.request

import dns.message
import dns.query
import dns.tsig
import dns.tsigkeyring
import dns.update
import pytest

from dns_node.store.audit_process import audit_directory
from dns_node.store.layout import STORE_SCHEMA
from tests import released
from tests.end_to_end.ports import free_ports
from tests.end_to_end.upgrade.releases import old_variables, unpack_release
from tests.end_to_end.waiting import eventually
from tests.worlds import WORLD

RELEASE_1_0 = "19379bcd"


@pytest.fixture
def opened(cluster_of, release):
    """A node that opens the data directory of a release."""
    (http,) = free_ports(1)
    location = {"http_loc": f"127.0.0.1:{http}"}
    cluster = cluster_of(nodes=1, node_settings={0: location})
    directory = cluster.data_dir(0)
    directory.parent.mkdir(parents=True)
    shutil.unpack_archive(released.FOLDER / release / "data.tar.gz", directory.parent)
    (directory.parent / "data").rename(directory)
    cluster.start(0, zones=[])
    cluster.wait_ready(0)
    return cluster, f"http://127.0.0.1:{http}"


@pytest.mark.parametrize("release", released.RELEASES)
def test_stored_data_opens_whole(opened, release):
    cluster, url = opened
    expected = json.loads((released.FOLDER / release / "expected.json").read_text())
    for command, output in expected["outputs"].items():
        # Later releases may add comments.
        wanted, lines = output.splitlines(), cluster.done(0, *command.split()).lines
        assert [line for line in lines if line in wanted or not line.startswith(";")] == wanted
    for command, excerpt in expected["excerpts"].items():
        assert excerpt in cluster.done(0, *command.split()).out
    history = cluster.done(0, "HISTORY", "1000").out
    known = {line.split()[1] for line in history.splitlines() if line.startswith("revision ")}
    # The node has another address now, and soon records that in a change of its own.
    assert known >= {str(revision) for revision in range(1, expected["revision"] + 1)}
    assert cluster.ask(0, "a.signed.example").answer
    assert audit_directory(cluster.data_dir(0), WORLD) == []

    assert cluster.values(0, expected["undo"]["name"])
    cluster.done(0, "UNDO", str(expected["undo"]["revision"]))
    assert not cluster.values(0, expected["undo"]["name"])

    change = {"do": "add", "name": "api.kept.example", "type": "A", "records": ["192.0.2.80"]}
    body = json.dumps({"changes": [change]}).encode()
    headers = {"Authorization": f"Bearer {expected['token']}", "Content-Type": "application/json"}
    urllib.request.urlopen(urllib.request.Request(f"{url}/v1/changes", body, headers)).close()
    assert cluster.values(0, "api.kept.example") == ["192.0.2.80"]

    keyring = dns.tsigkeyring.from_text({"dhcp": expected["tsig_secret"]})
    update = dns.update.UpdateMessage(
        "kept.example", keyring=keyring, keyalgorithm=dns.tsig.HMAC_SHA256
    )
    update.add("printer", 60, "A", "192.0.2.81")
    assert dns.query.tcp(update, "127.0.0.1", 10, cluster.ports[0]).rcode() == 0


@pytest.mark.parametrize("release", [RELEASE_1_0])
def test_stored_automatic_ptr_records_still_follow_their_addresses(opened):
    cluster, _ = opened
    cluster.done(0, "REPLACE: shop.made.example A 203.0.113.99")
    assert cluster.values(0, "99.113.0.203.in-addr.arpa", "PTR") == ["shop.made.example."]
    assert not cluster.values(0, "10.113.0.203.in-addr.arpa", "PTR")


def shut_down(cluster, n):
    cluster.kill(n, signal.SIGTERM)
    cluster.forget(n)


@pytest.mark.slow
@pytest.mark.needs("previous-release")
def test_a_cluster_of_1_0_whose_nodes_stopped_at_different_entries_opens(cluster_of, tmp_path):
    old = unpack_release(tmp_path, RELEASE_1_0)
    cluster = cluster_of()
    for n in range(3):
        cluster.releases[n], cluster.variables[n] = old, old_variables(old)
        cluster.start(n)
    for n in range(3):
        cluster.wait_ready(n)
    cluster.wait_zones()

    def change(n, line):
        return eventually(lambda: "OK" in cluster.console(n, line)[-1], 30, line, 0.3)

    change(0, "ADD: early.example.com A 192.0.2.1")
    shut_down(cluster, 2)
    change(0, "DNSSEC example.com on")
    change(1, "ADD: late.example.com A 192.0.2.2")
    cluster.down(1)
    shut_down(cluster, 0)

    cluster.releases.clear()
    cluster.variables.clear()
    cluster.start_all()
    cluster.done(2, "ADD:", "new.example.com", "A", "192.0.2.3")
    cluster.wait_equal()
    for n in range(3):
        eventually(lambda n=n: cluster.status(n)["schema"] == str(STORE_SCHEMA), 30, "the schema")
        found = [cluster.values(n, f"{name}.example.com") for name in ("early", "late", "new")]
        assert found == [["192.0.2.1"], ["192.0.2.2"], ["192.0.2.3"]]
        assert cluster.values(n, "new.example.com", "RRSIG")
        assert audit_directory(cluster.data_dir(n), WORLD) == []
