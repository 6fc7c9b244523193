"""SIGUSR2 switches a running node of the previous release to this one, and to its Python."""

import os
import shutil
import signal
import sys
import sysconfig
import venv
from pathlib import Path

import pytest

from dns_node.version import VERSION
from tests.end_to_end.cluster import ROOT
from tests.end_to_end.load import Load
from tests.end_to_end.upgrade import guarantees
from tests.end_to_end.upgrade.cluster import DEADLINE_S, UpgradeCluster, Upstreams
from tests.end_to_end.upgrade.procedure import found, wait_for_load
from tests.end_to_end.upgrade.releases import PREVIOUS, install
from tests.end_to_end.waiting import eventually

pytestmark = [pytest.mark.slow, pytest.mark.needs("previous-release", "venv")]


def install_again(folder):
    """Replace the installation in *folder* with the working tree, as the manual does."""
    shutil.rmtree(folder)
    venv.create(folder, symlinks=True)
    (packages,) = folder.glob("lib/*/site-packages")
    (packages / "tests.pth").write_text(f"{ROOT}\n{sysconfig.get_path('platlib')}\n")


def test_a_cluster_changes_its_python_under_load_without_a_restart(tmp_path, tmp_path_factory):
    folder = tmp_path_factory.mktemp("release")
    with Upstreams() as upstreams:
        cluster = UpgradeCluster(tmp_path, 3, install(PREVIOUS, folder), (), upstreams)
        try:
            found(cluster)
            pids = [cluster.processes[n].pid for n in cluster.nodes]
            assert not any(Path(f"/proc/{pid}/exe").samefile(sys.executable) for pid in pids)
            load = Load(cluster, pause_s=0.1, timeout_s=2.0).begin()
            try:
                install_again(folder)
                for n, pid in enumerate(pids):
                    wait_for_load(load)
                    os.kill(pid, signal.SIGUSR2)
                    eventually(
                        lambda n=n: cluster.status(n)["version"].split()[0] == VERSION,
                        DEADLINE_S,
                        f"the new release on node {n}",
                        ignore=(AssertionError,),
                    )
                wait_for_load(load)
            finally:
                load.end()
            assert all(Path(f"/proc/{pid}/exe").samefile(sys.executable) for pid in pids)
            guarantees.check_load(cluster, load)
            guarantees.check_no_alarms(cluster)
        finally:
            cluster.stop()
