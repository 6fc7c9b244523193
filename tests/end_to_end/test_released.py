"""What was released keeps working: the interface is there, and stored data opens whole."""

import json
import shutil
import urllib.request
from contextlib import suppress

import dns.message
import dns.query
import dns.tsig
import dns.tsigkeyring
import dns.update
import pytest

from dns_node.__main__ import main
from dns_node.store.audit_process import audit_directory
from tests import released
from tests.end_to_end.ports import free_ports
from tests.worlds import WORLD

each_release = pytest.mark.parametrize("release", released.RELEASES)


@each_release
@pytest.mark.parametrize(
    "name, offered",
    [("keys", released.keys), ("verbs", released.verbs), ("api", released.interface)],
)
def test_what_was_released_is_still_offered(release, name, offered):
    assert not released.read(release, name) - offered()


def test_every_released_option_is_still_taken(capsys):
    wanted: dict[str, set[str]] = {}
    for line in {line for each in released.RELEASES for line in released.read(each, "options")}:
        subcommand, _, option = line.rpartition(" ")
        wanted.setdefault(subcommand, set()).add(option)
    wanted[""].remove("--scenario")  # Only `resolver` has ever taken it; the main help named it.

    for subcommand, options in wanted.items():
        with suppress(SystemExit):
            main([*subcommand.split(), "--help"])
        text = capsys.readouterr().out
        assert not [each for each in options if each not in text], subcommand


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


@each_release
def test_stored_data_opens_whole(opened, release):
    cluster, url = opened
    expected = json.loads((released.FOLDER / release / "expected.json").read_text())
    for command, output in expected["outputs"].items():
        # Later releases may add comments.
        wanted, lines = output.splitlines(), cluster.done(0, *command.split()).lines
        assert [line for line in lines if line in wanted or not line.startswith(";")] == wanted
    for command, excerpt in expected["excerpts"].items():
        assert excerpt in cluster.done(0, *command.split()).out
    history = cluster.done(0, "HISTORY", "100").out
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

    token = cluster.done(0, "ACCOUNT", "monitoring", "viewer").lines[0]
    headers = {"Authorization": f"Bearer {token}", "Accept": "application/openmetrics-text"}
    request = urllib.request.Request(f"{url}/metrics", headers=headers)
    with urllib.request.urlopen(request) as reply:
        lines = reply.read().decode().splitlines()
    offered = {line.removeprefix("# TYPE ") for line in lines if line.startswith("# TYPE ")}
    assert not released.read(release, "metrics") - offered


@pytest.mark.parametrize("release", ["19379bcd"])
def test_stored_automatic_ptr_records_still_follow_their_addresses(opened):
    cluster, _ = opened
    cluster.done(0, "REPLACE: shop.made.example A 203.0.113.99")
    assert cluster.values(0, "99.113.0.203.in-addr.arpa", "PTR") == ["shop.made.example."]
    assert not cluster.values(0, "10.113.0.203.in-addr.arpa", "PTR")
