"""A Debian system that runs systemd in a container, with no network but its own loopback."""

import os
import signal
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from tests.artifacts.system import PATH, run
from tests.end_to_end.processes import children
from tests.end_to_end.waiting import eventually

DEADLINE_S = 180
_PACKAGES = "systemd,systemd-sysv,dbus,python3,adduser,iproute2,dnsmasq-base,libgssapi-krb5-2"


def make_tree(root: Path) -> None:
    """Install Debian in *root*, or copy the earlier result that TEST_DEBIAN_TREE names."""
    if tree := os.environ.get("TEST_DEBIAN_TREE"):
        run("cp", "-a", tree, root)
        return
    mirrors = run("apt-get", "indextargets", "--format", "$(REPO_URI)", "Label: Debian").split()
    run(
        "debootstrap", "--variant=minbase", f"--include={_PACKAGES}", "bookworm", root, *mirrors[:1]
    )


class Booted:
    """The system in *root*, whose systemd has the process id *pid* on this machine."""

    def __init__(self, root: Path, pid: int):
        self.root = root
        self.prefix = ["nsenter", "--all", f"--target={pid}", "env", "-i", f"PATH={PATH}"]

    def run(self, script: str) -> str:
        """Return all output of shell commands, which run as root and must succeed."""
        return run(*self.prefix, "sh", "-ec", f"exec 2>&1; cd /root; {script}")

    def wait_for(self, script: str) -> None:
        """Repeat shell commands until they succeed."""
        eventually(lambda: [self.run(script)], DEADLINE_S, script, 0.5, (AssertionError,))


@contextmanager
def boot(root: Path) -> Iterator[Booted]:
    """Run the system in *root* during the block."""
    command = ["systemd-nspawn", "--boot", "--private-network", "--register=no", "--keep-unit",
               "--link-journal=no", "--console=passive", f"--directory={root}"]  # fmt: skip
    with subprocess.Popen(command, stdin=subprocess.DEVNULL) as container:

        def find_systemd() -> list[int]:
            if container.poll() is not None:
                raise RuntimeError("systemd-nspawn has ended")
            pids = children(container.pid)
            return [pid for pid in pids if Path(f"/proc/{pid}/comm").read_text() == "systemd\n"]

        try:
            (pid,) = eventually(find_systemd, DEADLINE_S, "systemd", 0.2, (OSError,))
            system = Booted(root, pid)
            system.wait_for("systemctl is-active multi-user.target")
            yield system
        finally:
            for pid in children(container.pid):
                os.kill(pid, signal.SIGKILL)
