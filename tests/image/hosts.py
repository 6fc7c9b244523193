"""Simulated machines with a `docker` command, in a LAN without a route out.

Machine N has the public address 192.0.2.N and the private address 192.168.1.N.  With
TEST_IMAGE_ENGINE=docker, each host is a container with a Docker daemon of its own.
"""

import os
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from subprocess import Popen
from tempfile import TemporaryDirectory

from tests.artifacts.system import run
from tests.end_to_end.hierarchy.namespace import Namespace
from tests.end_to_end.waiting import eventually
from tests.image.engine import bridge

USES_DOCKER = os.environ.get("TEST_IMAGE_ENGINE") == "docker"
ROOT_SERVER = "192.0.2.53"
RESOLVED = "203.0.113.80"
"""The address that the mock root server gives for every name."""

_NAT_RULES = """table ip nat {
    chain incoming {
        type nat hook prerouting priority -100
        iifname eth0 meta l4proto { tcp, udp } th dport { 53, 4321 } dnat to 10.0.0.2
    }
    chain outgoing { type nat hook postrouting priority 100; oifname eth0 masquerade; }
}"""


def engine_variables(images: Path, host: Path) -> dict[str, str]:
    """Return the variables that make `docker` the command in the package `engine`."""
    return {
        "PATH": f"{Path(__file__).parent}/engine/bin:{os.environ['PATH']}",
        "ENGINE_PYTHON": sys.executable,
        "ENGINE_FOLDER": str(images),
        "ENGINE_HOST": str(host),
    }


@dataclass(eq=False)
class Machine:
    """The network namespace of the process *pid*.  Other machines reach it at *address*."""

    pid: int
    variables: dict[str, str] = field(default_factory=dict)
    address: str = ""

    def shell(self, script: str) -> str:
        """Return the output of shell commands, which must succeed."""
        enter = "nsenter", f"--target={self.pid}", "--net"
        return run(*enter, "bash", "-ec", script, env=os.environ | self.variables)

    def load(self, image: str, name: str = "dns-node") -> None:
        """Make a built *image* available under *name*."""
        if USES_DOCKER:
            self.shell(f"env -u DOCKER_HOST docker save {image} | docker load")
        self.shell(f"docker tag {image} {name}")


class Lan(ExitStack):
    """A switch with a mock root server and a client.  Hosts use the folder of the *images*."""

    def __init__(self, images: Path):
        super().__init__()
        self._images = images
        self._folder = Path(self.enter_context(TemporaryDirectory(prefix="lan-", dir=images)))
        self._switch = self._new_machine()
        self._switch.shell(f"""
            ip link add switch address 02:00:00:00:00:53 up type bridge
            ip address add {ROOT_SERVER}/24 dev switch
        """)
        self.client = self._new_machine()
        self._connect(self.client, 9)
        command = (
            f"nsenter --target={self._switch.pid} --net dnsmasq --keep-in-foreground --pid-file "
            f"--conf-file=/dev/null --no-resolv --no-hosts --local=/#/ --address=/#/{RESOLVED}"
        )
        self.callback(self.enter_context(Popen(command.split())).terminate)

    def add_host(self, number: int, image: str, *, is_behind_nat: bool = False) -> Machine:
        """Return a new host that has *image* as `dns-node`.  Behind NAT, a router has the host's
        addresses, and forwards two ports."""
        folder = self._folder / f"host-{number}"
        folder.mkdir()
        host = self.enter_context(_docker_host(folder)) if USES_DOCKER else self._new_host(folder)
        host.address = f"192.0.2.{number}"
        self.callback(_remove_containers, host)
        self._connect(self._new_router(host) if is_behind_nat else host, number)
        host.load(image)
        return host

    def _new_machine(self) -> Machine:
        return Machine(self.enter_context(Namespace()).pid)

    def _new_host(self, folder: Path) -> Machine:
        (folder / "resolv.conf").write_text(f"nameserver {ROOT_SERVER}\n")
        host = self._new_machine()
        host.variables = engine_variables(self._images, folder)
        host.shell(bridge.SETUP)
        return host

    def _new_router(self, host: Machine) -> Machine:
        router = self._new_machine()
        router.shell(f"""
            ip link add inside up type veth peer eth0 netns {host.pid}
            ip address add 10.0.0.1/24 dev inside
            sysctl -q net.ipv4.ip_forward=1
            nft '{_NAT_RULES}'
        """)
        host.shell("""
            ip link set eth0 up
            ip address add 10.0.0.2/24 dev eth0
            ip route add default via 10.0.0.1
        """)
        return router

    def _connect(self, machine: Machine, number: int) -> None:
        self._switch.shell(
            f"ip link add port{number} up master switch type veth peer eth0 netns {machine.pid}"
        )
        machine.shell(f"""
            ip link set eth0 up address 00:00:5e:00:53:{number:02}
            ip address add 192.0.2.{number}/24 dev eth0
            ip address add 192.168.1.{number}/24 dev eth0
        """)


@contextmanager
def _docker_host(folder: Path) -> Iterator[Machine]:
    # Docker opens the low ports of a container to all users, but a real host does not.
    options = "--privileged --network none --sysctl net.ipv4.ip_unprivileged_port_start=1024"
    daemon = "docker:28-dind", "dockerd", "--host=unix:///host/socket", f"--dns={ROOT_SERVER}"
    name = run("docker", "run", "-d", *options.split(), "-v", f"{folder}:/host", *daemon).strip()
    try:
        pid = int(run("docker", "inspect", "--format={{.State.Pid}}", name))
        host = Machine(pid, {"DOCKER_HOST": f"unix://{folder}/socket"})
        eventually(lambda: host.shell("docker info"), 120, ignore=(AssertionError,))
        yield host
    finally:
        run("docker", "rm", "--force", "--volumes", name)


def _remove_containers(host: Machine) -> None:
    for each in host.shell("docker ps -aq").split():
        print(f"--- {host.address}\n{host.shell(f'docker logs {each} 2>&1; docker rm -f {each}')}")
