"""The keys and the identity of a node survive damage to their files."""

import json
import shutil
from functools import partial
from queue import SimpleQueue
from types import SimpleNamespace

import pytest
from twisted.internet.defer import Deferred, ensureDeferred

from dns_node.cluster.members.identity import NodeIdentity, find_node, open_identity, record_cluster
from dns_node.cluster.members.key_exchange import KeyExchange
from dns_node.cluster.members.local_keys import read_keys
from dns_node.cluster.members.node_key import open_key
from dns_node.cluster.operations.members import FormCluster
from dns_node.cluster.operations.sealing import seal
from dns_node.cluster.operations.secrets import PutSecret
from dns_node.config.http_section import Http
from dns_node.diagnostics.errors import InputError
from dns_node.features.members.file_checks import FileChecks
from dns_node.store.rows import Member
from dns_node.transports.server_certificate import ServerCertificate
from tests.cluster.operations.commands import Store
from tests.file_damage import damaged, flipped, kept_aside, ruined
from tests.service.key_cluster import Cluster
from tests.worlds import WORLD


@pytest.fixture
def cluster(tmp_path, request):
    made = Cluster(tmp_path, dict.fromkeys(getattr(request, "param", "0"), "voter"))
    made.step()
    yield made
    made.close()


def key_file(cluster):
    return cluster.leader.directory / "cluster.keys"


def restart_with(cluster, octets):
    key_file(cluster).write_bytes(octets)
    cluster.leader.begin()
    cluster.step(1)


def test_a_lone_node_corrects_a_flipped_bit_in_its_cluster_keys(cluster):
    node = cluster.leader
    ring = node.store.reader.keyring()
    for octets in flipped(key_file(cluster).read_bytes(), 13):
        restart_with(cluster, octets)
        assert node.store.reader.keyring() == ring and not node.keys.alarm
        assert {ring.voters, ring.members} <= read_keys(node.directory).keys()


def test_unreadable_cluster_keys_are_not_replaced_and_the_good_file_ends_the_alarm(cluster):
    node, good = cluster.leader, key_file(cluster).read_bytes()
    ring = node.store.reader.keyring()
    for octets in ruined(good):
        restart_with(cluster, octets)
        assert node.keys.alarm and key_file(cluster).read_bytes() == octets
        key_file(cluster).write_bytes(good)
        cluster.step(1)
        assert node.store.reader.keyring() == ring and not node.keys.alarm


def test_a_missing_key_file_costs_no_secret(cluster):
    node = cluster.leader
    key = node.exchange.keys[node.store.reader.keyring().voters]
    cluster.do(PutSecret("some", sealed := seal(b"value", "some", key, bytes(12))))
    key_file(cluster).unlink()
    node.begin()
    cluster.step()
    assert node.keys.alarm and node.store.reader.secret("some") == sealed


@pytest.mark.parametrize("cluster", ["01"], indirect=True)
def test_a_member_sets_damaged_cluster_keys_aside_and_fetches_them(cluster):
    directory = cluster.leader.directory
    keys = read_keys(directory)
    for octets in ruined(key_file(cluster).read_bytes()):
        restart_with(cluster, octets)
        assert read_keys(directory) == keys and octets in kept_aside(directory)


@pytest.mark.parametrize("cluster", ["01"], indirect=True)
def test_an_absent_member_only_delays_the_alarm(cluster):
    cluster.nodes["1"].is_up = False
    restart_with(cluster, b"")
    assert not cluster.leader.keys.alarm
    cluster.step(15)
    assert cluster.leader.keys.alarm


def test_on_a_hanging_disk_no_key_counts_as_saved_and_only_one_thread_waits(tmp_path):
    jobs = []

    def hang(work):
        jobs.append(work)
        return Deferred()

    exchange = KeyExchange(tmp_path, dict, None, None, lambda: None, hang)
    saves = [ensureDeferred(exchange.keep(bytes([number]) * 32)) for number in range(3)]
    assert len(jobs) == 1 and not exchange.keys and not any(each.called for each in saves)


def test_a_flipped_bit_in_the_node_key_is_corrected_and_worse_damage_is_refused(tmp_path):
    fingerprint, path = open_key(tmp_path, WORLD.rng).fingerprint, tmp_path / "node.key"
    good = path.read_bytes()
    for octets in flipped(good, 171):
        path.write_bytes(octets)
        assert open_key(tmp_path, WORLD.rng).fingerprint == fingerprint
    for octets in ruined(good):
        path.write_bytes(octets)
        with pytest.raises(InputError, match="--force-new-cluster"):
            open_key(tmp_path, WORLD.rng)
        assert path.read_bytes() == octets


@pytest.mark.long
@pytest.mark.parametrize("has_checksum", [True, False])
def test_a_damaged_identity_is_rebuilt_from_the_store(tmp_path, has_checksum):
    own = Member("1", open_key(tmp_path, WORLD.rng).fingerprint, "voter", "h:1")
    members = (Member("0", "k0", "voter", "h:0"), own)
    identity = record_cluster(tmp_path, open_identity(tmp_path, "1"), "cluster", members)
    store = Store(tmp_path)
    store.do(FormCluster("cluster", members))
    store.close()
    path = tmp_path / "node.json"
    if not has_checksum:
        fields = json.loads(path.read_bytes())
        path.write_text(json.dumps({name: value for name, value in fields.items() if value}))
    for octets in damaged(path.read_bytes(), 17):
        path.write_bytes(octets)
        if has_checksum:
            assert find_node(tmp_path) == "1" and path.read_bytes() == octets
        assert open_identity(tmp_path, "1") == identity
        assert json.loads(path.read_bytes())["cluster_uuid"] == "cluster"
    assert b"" in kept_aside(tmp_path)


def test_a_founder_that_gains_members_does_not_count_as_having_joined_them(tmp_path):
    members = (Member("0", "k0", "voter", "h:0"), Member("1", "k1", "voter", "h:1"))
    alone = record_cluster(tmp_path, NodeIdentity(node="0"), "c", members[:1])
    record_cluster(tmp_path, alone, "c", members)
    assert open_identity(tmp_path).members == members and open_identity(tmp_path).has_begun_alone
    record_cluster(tmp_path, NodeIdentity(node="1"), "c", members)
    assert not open_identity(tmp_path).has_begun_alone


def test_a_damaged_self_signed_certificate_is_replaced(tmp_path):
    ServerCertificate(str(tmp_path), ["localhost"], Http, rng=WORLD.rng)
    path = tmp_path / "https.pem"
    for octets in damaged(path.read_bytes(), 97):
        path.write_bytes(octets)
        served = ServerCertificate(str(tmp_path), ["localhost"], Http, rng=WORLD.rng).certificate
        served.verify_directly_issued_by(served)
        assert octets in (path.read_bytes(), *kept_aside(tmp_path))


@pytest.mark.parametrize("name", ["cluster.keys", "node.key", "node.json", "https.pem"])
def test_a_running_node_rewrites_a_damaged_file_from_memory(cluster, name):
    directory = cluster.leader.directory
    ServerCertificate(str(directory), ["localhost"], Http, rng=WORLD.rng)
    member = SimpleNamespace(
        keys=cluster.leader.exchange,
        key=open_key(directory, WORLD.rng),
        identity=open_identity(directory),
    )
    calls = SimpleQueue()
    reactor = SimpleNamespace(callFromThread=lambda *call: calls.put(partial(*call)))
    (directory / "store").mkdir(exist_ok=True)
    checks = FileChecks(WORLD, reactor, member, str(directory))

    def check():
        ensureDeferred(checks.check())
        calls.get()()

    check()
    assert not kept_aside(directory)
    good = (directory / name).read_bytes()
    for octets in ruined(good):
        (directory / name).write_bytes(octets)
        check()
        assert (directory / name).read_bytes() == good and octets in kept_aside(directory)
    if name != "https.pem":  # Deleting it asks for a new certificate.
        (directory / name).unlink()
        check()
        assert (directory / name).read_bytes() == good
    shutil.rmtree(directory)
    directory.mkdir()
    check()
    assert not list(directory.iterdir())
