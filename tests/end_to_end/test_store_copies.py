"""A copy of the store never takes the reserve of a disk, and members compact one at a time."""

import re
import shutil
import signal

import pytest

from dns_node.store.damaged_files import kept_versions
from dns_node.store.generation import current_generation, generation_path
from dns_node.store.retention import REPLACED
from tests.end_to_end.cluster import HEALTHY, Cluster
from tests.end_to_end.damage.harms import PAGE_OCTETS, overwrite, replace_octets
from tests.end_to_end.waiting import always, eventually
from tests.simulator.namespace import FOLDER, isolated, mount_disk
from tests.simulator.running import world

pytestmark = [pytest.mark.long, pytest.mark.needs("namespaces")]

MIB = 1 << 20
RESERVE_MIB = 4
DISK_MIB = 300
GOOD, BAD = bytes([203, 0, 113, 77]), bytes([203, 0, 113, 79])
HEAD = "$ORIGIN big.example.\n$TTL 9\n@ SOA ns.test. h 1 9 9 9 9\n@ NS ns.test.\n"


class Disks(Cluster):
    """A cluster with a store of about 10 MiB, and a disk for each node."""

    def __init__(self, nodes):
        settings = {
            "cluster": {"log_size_max_mib": 4},
            "history": {"size_max_mib": 1},
            "limits": {"disk_reserve_mib": RESERVE_MIB},
        }
        super().__init__(FOLDER / "cluster", nodes, settings=settings)
        for n in self.ports:
            mount_disk(self.data_dir(n), DISK_MIB * MIB)
        self.start_all(zones=False)
        self.load("x")
        self.done(0, "ADD: www.big.example A 203.0.113.77 wait=all")

    def load(self, letter):
        text = " ".join([letter * 250] * 12)
        lines = "".join(f"host{number} TXT {text}\n" for number in range(1200))
        (file := self.folder / "big").write_text(HEAD + lines)
        self.done_with_keys(0, f"LOAD {file} replace force wait=all")

    def leave_free(self, n, free_mib):
        """Fill the disk of node *n* with another file, or give it all its space again."""
        (filler := self.data_dir(n) / "filler").unlink(missing_ok=True)
        if free_mib is not None:
            filler.write_bytes(bytes(self.free_octets(n) - free_mib * MIB))

    def free_octets(self, n):
        return shutil.disk_usage(self.data_dir(n)).free

    def said(self, n):
        return self.say(n, "STATUS").out

    def needed_mib(self, n, at):
        """Return the space that an alarm of node *n* asks for on node *at*, or 0."""
        found = re.search(rf"(\d+) MiB[^;]* {self.data_dir(at)}", self.said(n))
        return int(found[1]) if found else 0

    def logged(self, n, text):
        return sum(text in line for line in self.processes[n].err.since())

    def damage(self, n, how):
        self.kill(n, signal.SIGTERM)
        self.forget(n)
        data = self.data_dir(n)
        file = generation_path(data, current_generation(data)) / "data.mdb"
        if how == "row":
            replace_octets(file, GOOD, BAD)
        else:
            overwrite(file, 0, bytes(PAGE_OCTETS))
        self.start(n, zones=[])

    def wait_repaired(self, n):
        eventually(lambda: kept_versions(self.data_dir(n), REPLACED), 90, "the repair", 1)
        eventually(lambda: self.say(n, "STATUS").status == HEALTHY, 60, "no alarm", 1)


@pytest.mark.parametrize("how", ["row", "header"])
@isolated
def test_a_repair_spares_the_reserves_and_begins_when_one_voter_has_room(how):
    cluster = Disks(3)
    for n in 0, 1:
        cluster.leave_free(n, RESERVE_MIB + 3)
    cluster.damage(2, how)
    eventually(lambda: cluster.needed_mib(2, 0) and cluster.needed_mib(2, 1), 60, "the alarm", 1)
    world().clock.sleep(120)
    for n in 0, 1:
        assert not cluster.logged(n, "DISK LOW")
        assert cluster.logged(n, "no snapshot for") < 20
    cluster.leave_free(1, RESERVE_MIB + 3 + cluster.needed_mib(2, 1))
    cluster.wait_repaired(2)


@isolated
def test_a_damaged_node_without_room_keeps_its_reserve_and_has_the_store_copied_once():
    cluster = Disks(3)
    cluster.leave_free(2, RESERVE_MIB + 3)
    cluster.damage(2, "row")
    eventually(lambda: cluster.needed_mib(2, 2), 60, "the alarm", 1)
    world().clock.sleep(150)
    assert not cluster.logged(2, "DISK LOW")
    assert sum(cluster.logged(n, "sending a snapshot") for n in (0, 1)) == 1
    cluster.leave_free(2, None)
    cluster.wait_repaired(2)


@pytest.mark.parametrize("full", [(0, 1), (2,)])
@isolated
def test_a_joining_node_names_the_disks_that_lack_room_and_goes_on_by_itself(full):
    cluster = Disks(3)
    cluster.down(2)
    for path in cluster.data_dir(2).iterdir():
        shutil.rmtree(path) if path.is_dir() else path.unlink()
    world().clock.sleep(60)
    for n in full:
        cluster.leave_free(n, RESERVE_MIB + 3)
    token = re.search("[0-9a-f]{64}", cluster.done(0, "MEMBER add").out)[0]
    cluster.variables[2] = {"DNS_NODE_JOIN_TOKEN": token}
    cluster.start(2, "--join", f"127.0.0.1:{cluster.raft_ports[0]}", zones=[])
    eventually(lambda: all(cluster.needed_mib(2, n) for n in full), 60, "the alarm", 1)
    world().clock.sleep(60)
    assert all(cluster.needed_mib(2, n) for n in full)
    assert sum(cluster.logged(n, "no snapshot for") for n in (0, 1)) < 20
    assert not any(cluster.logged(n, "DISK LOW") for n in range(3))
    cluster.leave_free(full[-1], None)
    cluster.wait_answer(2, "www.big.example", "A", ["203.0.113.77"], 30)
    eventually(lambda: cluster.say(2, "STATUS").status == HEALTHY, 30, "no alarm", 1)


@isolated
def test_a_backup_onto_the_disk_of_the_node_leaves_the_reserve():
    cluster = Disks(1)
    cluster.leave_free(0, RESERVE_MIB + 3)
    file = cluster.data_dir(0) / "mine.backup"
    assert "MiB" in cluster.run(0, "backup", file).err
    assert not list(file.parent.glob("*mine*"))
    mount_disk(FOLDER / "stick", 12 * MIB)  # Another disk needs no reserve.
    assert (done := cluster.run(0, "backup", FOLDER / "stick" / "b")).status == 0, done
    cluster.done(0, 'SETTINGS backups.every "1h"')
    eventually(lambda: cluster.needed_mib(0, 0), 30, "the alarm", 1)
    assert not cluster.logged(0, "DISK LOW")
    cluster.leave_free(0, None)
    eventually(lambda: list(file.parent.glob("backups/0-*")), 60, "a backup", 1)


@isolated
def test_a_compaction_without_room_raises_an_alarm_until_there_is_room():
    cluster = Disks(1)
    cluster.load("y")
    cluster.leave_free(0, RESERVE_MIB + 3)
    eventually(lambda: cluster.needed_mib(0, 0), 90, "the alarm", 1)
    world().clock.sleep(120)
    cluster.leave_free(0, None)
    eventually(lambda: current_generation(cluster.data_dir(0)) == 2, 5, "the compaction")
    eventually(lambda: cluster.say(0, "STATUS").status == HEALTHY, 5, "no alarm")


@pytest.mark.parametrize("is_first_killed", [False, True])
@isolated
def test_members_compact_one_after_the_other(is_first_killed):
    cluster = Disks(3)
    cluster.load("y")
    for n in range(3):
        cluster.leave_free(n, RESERVE_MIB + 3)
    eventually(lambda: all(cluster.needed_mib(n, n) for n in range(3)), 90, "the alarms", 1)
    for n in range(3):
        cluster.leave_free(n, None)

    def compacted():
        return {n for n in range(3) if current_generation(cluster.data_dir(n)) > 1}

    if is_first_killed:
        eventually(lambda: not cluster.needed_mib(0, 0), 5, "the announcement", 0.1)
        cluster.down(0)
    waiting = set(cluster.processes)
    while waiting:
        (done,) = eventually(lambda: compacted() & waiting, 30, "a compaction", 0.1)
        waiting.remove(done)
        always(lambda: not compacted() & waiting, 1.5, "the others wait")
