"""The supervisor creates the sockets as root, then drops root, and follows no links in the data
directory."""

import json
import os
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from dns_node.diagnostics.errors import InputError
from dns_node.system import data_directory
from dns_node.system.privileges import (
    CAP_NET_BIND_SERVICE,
    ROOT,
    acting_as,
    service_user,
)
from tests.other_user import nobody, python_for_everyone, reachable_folder
from tests.processes.supervisor.conftest import ROOT as REPOSITORY
from tests.processes.supervisor.conftest import Supervised, ask, eventually
from tests.worlds import WORLD

LOW_PORT = 53
ADDRESS = "127.53.0.53"


@pytest.fixture
def folder() -> Iterator[Path]:
    """A folder that every user may enter."""
    with reachable_folder() as path:
        yield path


def rights(pid: int) -> dict[str, str]:
    """Return what /proc says of the user and the capabilities of a process."""
    lines = Path(f"/proc/{pid}/status").read_text().splitlines()
    pairs = (line.split(":\t", 1) for line in lines if ":\t" in line)
    wanted = ("Uid", "Groups", "NoNewPrivs")
    return {name: " ".join(value.split()) for name, value in pairs
            if name in wanted or name.startswith("Cap")}  # fmt: skip


AS_SYSTEMD = (
    "setpriv", "--reuid=65534", "--regid=65534", "--clear-groups",
    "--inh-caps=-all,+net_bind_service", "--ambient-caps=-all,+net_bind_service",
    "--bounding-set=-all,+net_bind_service",
)  # fmt: skip


@pytest.mark.needs("root", "setpriv")
@pytest.mark.parametrize("starter", [(), AS_SYSTEMD], ids=["root", "systemd"])
@pytest.mark.long
def test_all_processes_run_without_any_capability_and_answer_at_a_low_port(
    folder: Path, monkeypatch: pytest.MonkeyPatch, starter: tuple[str, ...]
) -> None:
    supervised = Supervised(folder, (*starter, python_for_everyone(monkeypatch)))
    os.chown(folder, nobody().uid, nobody().gid)
    try:
        supervised.start(addresses=[[ADDRESS, LOW_PORT]])
        supervised.serve()
        pids = {supervised.pid, *supervised.pids()}
        assert len(pids) == 4
        for pid in pids:
            found = rights(pid)
            assert set(found.pop("Uid").split()) == {str(nobody().uid)}
            assert set(found.pop("Groups").split()) <= {str(nobody().gid)}
            assert found.pop("NoNewPrivs") == "1"
            if starter:
                # Only CAP_SETPCAP empties it; with no_new_privs it gives nothing.
                assert int(found.pop("CapBnd"), 16) == 1 << CAP_NET_BIND_SERVICE
            assert set(found.values()) == {"0" * 16}, found

        # A worker that keeps dying comes back to the same port without root.
        supervised.touch("die-0")
        os.kill(supervised.wait("worker", worker=0)[0]["pid"], signal.SIGKILL)
        supervised.wait("worker", count=3, worker=0)
        eventually(
            lambda: {ask(LOW_PORT, 0.2, ADDRESS) for _ in range(12)} == {b"1"},
            "the living worker to get all queries",
        )
        (folder / "die-0").unlink()
        eventually(lambda: ask(LOW_PORT, 0.3, ADDRESS) == b"0", "the restarted worker", 30)
    finally:
        supervised.kill()


@pytest.mark.needs("root")
@pytest.mark.long
def test_the_resolver_alone_has_no_capabilities_though_it_stays_root(tmp_path: Path) -> None:
    (tmp_path / "scenario").write_text(json.dumps({"listen": ADDRESS}))
    command = [sys.executable, "-m", "dns_node", "resolver", "--scenario", tmp_path / "scenario"]
    with subprocess.Popen(command, cwd=REPOSITORY, stdout=subprocess.PIPE, text=True) as process:
        try:
            assert process.stdout is not None
            assert process.stdout.readline() == f"resolving at {ADDRESS}:53\n"
            found = rights(process.pid)
        finally:
            process.terminate()
    assert found["NoNewPrivs"] == "1"
    assert {value for name, value in found.items() if name.startswith("Cap")} == {"0" * 16}


@pytest.mark.needs("root")
def test_root_acts_as_the_configured_user_else_as_the_owner_of_the_directory(folder: Path) -> None:
    data = folder / "data"
    assert service_user(str(data), None) is None
    assert service_user(str(data), nobody().name) == nobody()
    os.chown(folder, nobody().uid, nobody().gid)
    assert service_user(str(data), None) == nobody(), "the owner could put a link there"
    data.symlink_to("/etc")
    assert service_user(str(data), None) == nobody()


@pytest.mark.needs("root")
def test_what_is_made_belongs_to_the_user_and_is_for_them_alone(folder: Path) -> None:
    old = os.umask(0)
    try:
        data_directory.make(str(folder / "a" / "b"), nobody())
    finally:
        os.umask(old)
    for path in (folder / "a", folder / "a" / "b"):
        status = path.stat()
        assert (status.st_uid, status.st_mode & 0o777) == (nobody().uid, 0o700)


@pytest.mark.needs("root")
def test_a_node_may_begin_before_another_has_given_their_parent_to_the_user(
    folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    fchown = os.fchown

    def fchown_after_another_node(descriptor: int, uid: int, gid: int) -> None:
        monkeypatch.setattr(os, "fchown", fchown)
        data_directory.make(str(folder / "data" / "node-1"), nobody())
        with acting_as(nobody()):
            data_directory.check_writable(str(folder / "data" / "node-1"))
        fchown(descriptor, uid, gid)

    monkeypatch.setattr(os, "fchown", fchown_after_another_node)
    data_directory.make(str(folder / "data" / "node-0"), nobody())
    for path in (folder / "data", folder / "data" / "node-0", folder / "data" / "node-1"):
        assert (path.stat().st_uid, path.stat().st_mode & 0o777) == (nobody().uid, 0o700)


def test_a_link_in_place_of_the_lock_is_refused_and_its_target_stays(tmp_path: Path) -> None:
    target = tmp_path / "target"
    target.write_text("precious")
    (tmp_path / "data").mkdir()
    (tmp_path / "data" / "lock").symlink_to(target)
    with pytest.raises(InputError, match="link"):
        data_directory.lock(str(tmp_path / "data"), clock=WORLD.clock)
    assert target.read_text() == "precious"
    (tmp_path / "data" / "lock").unlink()
    os.mkfifo(tmp_path / "data" / "lock")
    with pytest.raises(InputError, match="regular file"):
        data_directory.lock(str(tmp_path / "data"), clock=WORLD.clock)


@pytest.mark.needs("root", "setpriv")
@pytest.mark.long
def test_a_root_that_may_not_become_others_is_told_whom_to_start_it_as(folder: Path) -> None:
    os.chown(folder, nobody().uid, nobody().gid)
    words = ["backup", "b", "-n", "0", "--data-dir", folder]
    done = subprocess.run(
        ["setpriv", "--bounding-set=-all", sys.executable, "-m", "dns_node", *words],
        cwd=REPOSITORY, capture_output=True, text=True, timeout=60,
    )  # fmt: skip
    assert (done.returncode, done.stdout) == (78, "")
    assert done.stderr.endswith(f"Start dns-node as {nobody().name}.\n")


@pytest.mark.needs("root")
def test_within_the_block_root_has_no_rights_but_those_of_the_user(folder: Path) -> None:
    secret = folder / "secret"
    secret.touch(0o600)
    with acting_as(nobody()):
        with pytest.raises(PermissionError):
            secret.read_text()
        with acting_as(ROOT):
            assert secret.read_text() == ""
        assert os.geteuid() == nobody().uid
        assert set(os.getgroups()) == {nobody().gid}
    assert (os.geteuid(), os.getegid()) == (0, 0)
