"""ROTATE-KEY in a cluster: with a node that is down, with crashes, and with backups."""

import random
import shutil
from functools import partial
from pathlib import Path

import dns.dnssec
import dns.exception
import dns.message
import dns.rcode
import dns.tsig
import dns.update
import pytest

from dns_node.cluster.members.local_keys import read_keys
from dns_node.cluster.operations.keyring import open_keyring
from dns_node.cluster.operations.sealing import unseal
from dns_node.store.rows import Keyring
from tests.end_to_end.cluster import Cluster
from tests.end_to_end.conftest import ClusterOf
from tests.end_to_end.dns_client import exchange
from tests.end_to_end.test_backup import back_up, command, of_node, stop
from tests.end_to_end.test_limits import is_good, learn
from tests.end_to_end.waiting import eventually, repeating
from tests.features.backups.places import reading
from tests.simulator.running import world

pytestmark = pytest.mark.simulated

ZONE = "example.com"


def sign_and_make_key(cluster: Cluster) -> dns.tsig.Key:
    """Have the zone signed, and return a TSIG key that may update it."""
    cluster.done_with_keys(0, "DNSSEC", ZONE, "on")
    return new_tsig_key(cluster, 0)


def new_tsig_key(cluster: Cluster, n: int) -> dns.tsig.Key:
    option = cluster.done_with_keys(n, "ACCOUNT", "ddns", "tsig", "allow update").lines[1]
    algorithm, name, secret = option.split(":")
    return dns.tsig.Key(name, secret, algorithm)


def signed_answer(cluster: Cluster, n: int, name: str, rrtype: str) -> list:
    query = dns.message.make_query(name, rrtype, want_dnssec=True)
    return exchange(cluster.ports[n], query, tcp=True, timeout_s=5).answer


def check_secrets_work(cluster: Cluster, n: int, key: dns.tsig.Key, dnskey, label: str) -> None:
    """Node *n* must accept an update with *key*, and sign its record with *dnskey*."""

    def is_updated() -> bool:
        update = dns.update.UpdateMessage(ZONE, keyring=key)
        update.replace(label, 60, "A", "192.0.2.9")
        reply = exchange(cluster.ports[n], update, tcp=True, timeout_s=10)
        return reply.rcode() == dns.rcode.NOERROR

    errors = dns.exception.DNSException, OSError, EOFError
    eventually(is_updated, 60, f"node {n} to accept the TSIG key", 0.2, errors)
    records, signatures = signed_answer(cluster, n, f"{label}.{ZONE}", "A")
    dns.dnssec.validate(records, signatures, {dnskey.name: dnskey}, now=world().clock.time())


def keyring_at(cluster: Cluster, n: int) -> Keyring:
    with reading(cluster.data_dir(n)) as snapshot:
        return snapshot.keyring()


def check_nothing_opens(cluster: Cluster, n: int, keys: dict[str, bytes]) -> None:
    with reading(cluster.data_dir(n)) as snapshot:
        assert open_keyring(snapshot.keyring(), keys) is None
        opened = [unseal(text, name, keys) for name, text in snapshot.secrets()]
    assert opened == [None] * 3, "the cookie secret, the zone's keys and the TSIG key"


@pytest.mark.soak
def test_a_rotation_while_a_node_is_down_and_a_restore_afterwards(
    cluster_of: ClusterOf, tmp_path: Path
) -> None:
    cluster = cluster_of("old").start_all()
    key, cookie = sign_and_make_key(cluster), learn(cluster, 0)
    dnskey = signed_answer(cluster, 0, ZONE, "DNSKEY")[0]
    check_secrets_work(cluster, 2, key, dnskey, "before")
    older, newer, exported = (tmp_path / name for name in ("older", "newer", "exported"))
    back_up(cluster, 0, older)
    leaked = read_keys(cluster.data_dir(0))
    with reading(cluster.data_dir(0)) as snapshot:
        old_texts = [text.encode() for _, text in snapshot.secrets()]

    cluster.down(2)
    cluster.done_with_keys(1, "ROTATE-KEY")
    check_nothing_opens(cluster, 1, leaked)
    check_secrets_work(cluster, 0, key, dnskey, "during")
    cluster.restart(2)
    check_secrets_work(cluster, 2, key, dnskey, "after")
    check_nothing_opens(cluster, 2, leaked)
    eventually(lambda: not is_good(cluster, 2, cookie), 20, "the old cookie to end")

    (tmp_path / "passphrase").write_text("correct horse battery staple\n")
    how = "--passphrase-file", str(tmp_path / "passphrase")
    command(cluster, "key", "export", str(exported), *how, *of_node(cluster, 2))
    back_up(cluster, 2, newer)
    assert not any(text in newer.read_bytes() for text in old_texts)
    with_key = "--key", str(exported), *how
    assert "by an earlier key" in command(cluster, "backup", "verify", str(older), *with_key)
    for n in cluster.ports:
        stop(cluster, n)
        shutil.rmtree(cluster.data_dir(n))

    for backup, label in ((newer, "after"), (older, "before")):
        restored = cluster_of(f"from-{backup.name}", nodes=1)
        command(restored, "restore", str(backup), *with_key, *of_node(restored, 0))
        restored.start(0, zones=[])
        restored.wait_answer(0, f"{label}.{ZONE}", "A", ["192.0.2.9"], 60)
        check_secrets_work(restored, 0, key, dnskey, "restored")
        stop(restored, 0)


@pytest.mark.soak
def test_no_secret_is_lost_if_nodes_crash_while_keys_are_rotated_and_secrets_are_set(
    cluster_of: ClusterOf,
) -> None:
    roles = {2: {"role": "witness"}, 3: {"role": "edge"}}
    cluster = cluster_of(nodes=4, node_settings=roles)
    del cluster.config["nodes"]["2"]["query_loc"]
    cluster.write_config()
    for n in cluster.ports:
        cluster.start(n)
    cluster.wait_answer(0, ZONE, "SOA", None, 120)
    key = sign_and_make_key(cluster)
    dnskey = signed_answer(cluster, 0, ZONE, "DNSKEY")[0]
    leaked, rng, outcomes = read_keys(cluster.data_dir(0)), random.Random(1), []

    def rotate(n: int) -> None:
        outcomes.append(cluster.say(n, "ROTATE-KEY").status)

    for number in range(6):
        victim = number % 3
        with repeating(0.05, *(partial(rotate, n) for n in range(3))):
            key = new_tsig_key(cluster, number % 2)
            world().clock.sleep(rng.random())  # The moment of the crash is the input of this test.
            cluster.down(victim)
        check_secrets_work(cluster, 1 if victim == 0 else 0, key, dnskey, f"round{number}")
        cluster.start(victim)
        eventually(lambda n=victim: cluster.say(n, "ZONES").status == 0, 120, "the node's return")
        if victim != 2:
            check_secrets_work(cluster, victim, key, dnskey, f"back{number}")

    print({status: outcomes.count(status) for status in set(outcomes)})
    assert cluster.say(3, "ROTATE-KEY").status == 1, "an edge can't rotate"
    cluster.done_with_keys(2, "ROTATE-KEY")
    ring = keyring_at(cluster, 2)
    for n in cluster.ports:
        eventually(lambda n=n: ring.members in read_keys(cluster.data_dir(n)), 30, "the new key")
        assert (ring.voters in read_keys(cluster.data_dir(n))) == (n != 3)
        check_nothing_opens(cluster, n, leaked)
    for n in (0, 1):
        check_secrets_work(cluster, n, key, dnskey, f"last{n}")
