"""A Debian guest in QEMU, which needs no KVM and has no network device.

The guest contains a LAN.  Its machine N has the addresses 192.168.1.N and 2001:db8::N: machine 1
is the router and a mock root server, 2 is the guest itself, and the others are network namespaces.

    python -m tests.docker.guest FOLDER             keeps the guest running, for several test runs
    python -m tests.docker.guest FOLDER COMMANDS    runs shell commands in that guest
"""

import json
import secrets
import shlex
import socket
import subprocess
import sys
from base64 import b64decode
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from tests.end_to_end.waiting import eventually
from tests.image.hosts import RESOLVED, ROOT_SERVER

DEADLINE_S = 1200
"""In real time.  A busy second in the guest takes about ten seconds."""

# With -icount, the guest's clock counts instructions, so slow emulation causes no timeouts in it.
_QEMU = """
    unshare --net qemu-system-x86_64 -nodefaults -nic none -display none -no-reboot
    -accel tcg -icount shift=0 -cpu Nehalem -smp 3 -m 4G
    -kernel root/vmlinuz -initrd root/initrd.img -serial file:console.log
    -append 'root=/dev/vda rw console=ttyS0 quiet maxcpus=1 mitigations=off norandmaps
        no_timer_check tsc=reliable'
    -drive file=disk.img,format=raw,if=virtio,cache=unsafe -device virtio-rng-pci
    -chardev socket,id=agent,path=agent,server=on,wait=off -device virtio-serial-pci
    -device virtserialport,chardev=agent,name=org.qemu.guest_agent.0
"""

_LAN = f"""
    for number in 1 3 4 9; do ip netns add $number; done
    ip netns attach 2 1
    ip -n 1 link add wire up type dummy
    for number in 1 2 3 4 9; do
        ip -n 1 link add plug link wire netns $number type macvlan mode bridge
        printf '%s\\n' 'link set lo up' 'link set plug name eth0 up' \\
            "address add 192.168.1.$number/24 dev eth0" \\
            "address add 2001:db8::$number/64 dev eth0 nodad" | ip -n $number -batch -
    done
    for number in 2 3 4; do
        ip -n $number route add default via 192.168.1.1
        ip -n $number route add default via 2001:db8::1
    done
    ip -n 1 address add {ROOT_SERVER} dev lo
    ip netns exec 1 dnsmasq --conf-file=/dev/null --no-resolv --no-hosts --local-ttl=3600 \\
        --local=/#/ --address=/#/{RESOLVED}
"""


@dataclass
class Machine:
    """Machine *number* in the guest whose files are in *folder*.  Scripts start with *prelude*."""

    folder: Path
    number: int = 2
    prelude: str = ""

    @property
    def address(self) -> str:
        return f"192.168.1.{self.number}"

    def shell(self, script: str) -> str:
        """Return the output of shell commands, which must succeed."""
        enter = [] if self.number == 2 else ["nsenter", f"--net=/run/netns/{self.number}"]
        command = ["HOME=/root", *enter, "bash", "-ec", f"{self.prelude}\n{script}"]
        process = self._call("guest-exec", path="env", arg=command, **{"capture-output": True})

        def has_exited():
            status = self._call("guest-exec-status", **process)
            return status["exited"] and status

        status = eventually(has_exited, DEADLINE_S, script, poll_s=1)
        output, errors = (b64decode(status.get(f"{name}-data", "")) for name in ("out", "err"))
        print(f"{self.address}$ {script}\n{(output + errors).decode()}", flush=True)
        assert status.get("exitcode") == 0, f"{script}\n{(output + errors).decode()}"
        return output.decode()

    def _call(self, command: str, **arguments: object) -> dict:
        """Return the result of a command of the QEMU guest agent."""
        request = {"execute": command, "arguments": arguments, "id": secrets.token_hex()}
        with socket.socket(socket.AF_UNIX) as link:
            link.connect(str(self.folder / "agent"))
            link.settimeout(DEADLINE_S)
            link.sendall(json.dumps(request).encode() + b"\n")
            for line in link.makefile():
                if request["id"] in line:  # Other replies are for clients that have gone.
                    return json.loads(line)["return"]
        raise ConnectionError("The guest has stopped.")


def is_running(folder: Path) -> bool:
    """Return whether the guest in *folder* has been started."""
    with socket.socket(socket.AF_UNIX) as link:
        return link.connect_ex(str(folder / "agent")) == 0


@contextmanager
def booted(folder: Path) -> Iterator[subprocess.Popen]:
    """Run the guest in *folder*.  Its disk keeps the images that it has loaded."""
    with subprocess.Popen(shlex.split(_QEMU), cwd=folder) as qemu:
        try:
            eventually(lambda: is_running(folder), 30, "QEMU to start")
            Machine(folder).shell(_LAN)
            yield qemu
        finally:
            qemu.terminate()


if __name__ == "__main__":
    if commands := sys.argv[2:]:
        Machine(Path(sys.argv[1])).shell(" ".join(commands))
    else:
        with booted(Path(sys.argv[1])) as process:
            process.wait()
