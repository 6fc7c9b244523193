"""No remedy loses a sound copy. CI runs a part of the trials, and the soak all of them."""

import json
import shutil

import pytest

from dns_node.cluster.members.identity import FILE_NAME, open_identity
from dns_node.store.audit_process import audit_directory
from dns_node.store.layout import STORE_SCHEMA
from dns_node.store.reader import LmdbReader
from tests import released
from tests.driver.cluster_site import DISK_OCTETS
from tests.end_to_end.cluster import Cluster
from tests.end_to_end.damage.mishaps import FAILED, KINDS, Mishaps, run_trials
from tests.end_to_end.damage.remedies import Operator
from tests.end_to_end.upgrade.releases import PREVIOUS
from tests.end_to_end.waiting import eventually
from tests.simulator.namespace import FOLDER, mount_disk, run_isolated
from tests.simulator.running import simulating, simulation, world

pytestmark = [pytest.mark.long, pytest.mark.needs("namespaces")]

NEEDS_PEER = "pairs", "repair", "rescue"


def check_trials(*arguments):
    results = run_isolated(run_trials, *arguments)
    assert results and not [each for each in results if each[2].startswith(FAILED)]


def test_a_lone_node_survives_the_loss_of_a_small_file():
    check_trials(["files"], 1, 1, "CURRENT|remove (journal|node.key)$")


def test_a_lone_node_survives_a_crash_while_files_are_moved():
    check_trials(["compaction", "restore", "salvage"], 1, 1, "rename .*(store|journal|CURRENT)")


def test_two_voters_survive_a_crash_during_a_repair():
    check_trials(["repair"], 2, 1, "rename")


@pytest.mark.soak
@pytest.mark.parametrize(
    ("kind", "size"),
    [(kind, size) for size in (1, 2, 3) for kind in KINDS if size > 1 or kind not in NEEDS_PEER],
)
def test_every_trial(kind, size):
    check_trials([kind], size)


def start_from_an_older_store():
    """Return whether a lone node keeps its process, and what it says in the end."""
    with simulating(seed=1):
        site = Mishaps(1)
        site.reset()
        site.outdate(0, "store")
        site.start(0)
        world().clock.sleep(5)
        first = site.cluster.processes[0].nodes()
        world().clock.sleep(120)
        return site.cluster.processes[0].nodes() == first, site.read(0)


def test_a_node_whose_store_is_older_than_its_log_announces_no_repair():
    is_same_process, said = run_isolated(start_from_an_older_store)
    assert is_same_process and "recover --force-new-cluster" in said


def recover_on_a_full_disk():
    """Return whether `recover` has succeeded, and what a node needs afterwards."""
    with simulating(seed=1):
        site = Operator(1)
        site.kill(0)
        folder = site.cluster.data_dir(0)
        mount_disk(folder, shutil.disk_usage(folder).used + (1 << 16))
        is_done, _ = site.recover(0)
        mount_disk(folder, DISK_OCTETS)
        site.start(0)
        site.mend()
        return is_done, site.remedies


def test_recover_changes_nothing_on_a_full_disk():
    assert run_isolated(recover_on_a_full_disk) == [False, []]


def start_with_an_earlier_identity():
    """Return the cluster that `recover` has made, and the one in node.json after a start."""
    with simulating(seed=1):
        site = Operator(1)
        site.kill(0)
        earlier = (file := site.cluster.data_dir(0) / FILE_NAME).read_bytes()
        site.recover(0)
        recovered = open_identity(file.parent).cluster_uuid
        file.write_bytes(earlier)
        site.start(0)
        site.mend()
        return recovered, open_identity(file.parent).cluster_uuid


def test_an_identity_from_before_a_recovery_is_corrected():
    recovered, found = run_isolated(start_with_an_earlier_identity)
    assert found == recovered


def crash_during_migration(release, stride):
    """Crash a node after ever more turns of its first start on the data of *release*. Return the
    number of trials."""
    expected = json.loads((released.FOLDER / release / "expected.json").read_text())
    with simulating(seed=1):
        cluster = Cluster(FOLDER / "cluster", 1)
        directory = cluster.data_dir(0)

        def crash():
            for each in simulation().processes():
                simulation().kill(each.pid)

        def is_migrated():
            reader = LmdbReader(directory)
            try:
                return reader.meta().schema == STORE_SCHEMA
            finally:
                reader.close()

        trials, was_migrated = 0, False
        while not was_migrated:
            trials += 1
            shutil.rmtree(directory.parent, ignore_errors=True)
            shutil.unpack_archive(released.FOLDER / release / "data.tar.gz", directory.parent)
            (directory.parent / "data").rename(directory)
            cluster.start(0, zones=[])
            simulation().after_turns(trials * stride, crash)
            cluster.processes[0].wait(600)
            was_migrated = is_migrated()
            cluster.restart(0)
            eventually(is_migrated, 60)
            for command, excerpt in expected["excerpts"].items():
                assert excerpt in cluster.done(0, *command.split()).out
            for command, output in expected["outputs"].items():
                assert set(output.splitlines()) <= set(cluster.done(0, *command.split()).lines)
            assert not audit_directory(directory, world())
            cluster.down(0)
        return trials


@pytest.mark.parametrize("stride", [15, pytest.param(1, marks=pytest.mark.soak)])
@pytest.mark.parametrize(
    "release",
    [r for r in released.RELEASES if PREVIOUS.schema < STORE_SCHEMA or r != PREVIOUS.commit[:8]],
)
def test_stored_data_survives_a_crash_during_its_migration(release, stride):
    assert run_isolated(crash_during_migration, release, stride) > 1
