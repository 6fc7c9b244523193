"""A container under systemd-nspawn, with the user, capabilities and mounts that Docker gives it."""

import contextlib
import json
import os
import shlex
import shutil
import signal
import subprocess
from dataclasses import asdict, dataclass
from pathlib import Path

from tests.end_to_end.waiting import eventually
from tests.image.engine import bridge

HOST = Path(os.environ["ENGINE_HOST"])
_CAPABILITIES = (
    "-all,+audit_write,+chown,+dac_override,+fowner,+fsetid,+kill,+mknod,+net_bind_service,"
    "+net_raw,+setfcap,+setgid,+setpcap,+setuid,+sys_chroot"
)
_NSPAWN = (
    "systemd-nspawn --quiet --register=no --keep-unit --link-journal=no --resolv-conf=off "
    "--timezone=off --pipe --rlimit=NOFILE=1024:20000"
)
_STOP_TIMEOUT_S = 10


def read_config(image: Path) -> dict:
    """Return what the Dockerfile says about running the image in the folder *image*."""
    return json.loads((image / "image.json").read_text())["Docker"]["config"]


@dataclass
class Container:
    """The stored description of a container.  *address* is empty on the host's network."""

    id: str
    name: str
    image: str
    command: list[str]
    variables: list[str]
    user: str
    volumes: list[str]
    address: str
    ports: list[str]
    is_read_only: bool

    @property
    def folder(self) -> Path:
        """The place of its description, log, exit status and changed files."""
        return HOST / "containers" / self.name

    @property
    def config(self) -> dict:
        """The configuration of its image."""
        return read_config(Path(self.image))

    def create(self) -> None:
        """Store the container without starting it."""
        for name in ("changes/etc", "work", "root"):
            (self.folder / name).mkdir(parents=True)
        own_line = f"{self.address} {self.id}\n" if self.address else ""
        (self.folder / "changes/etc/hosts").write_text(f"127.0.0.1 localhost\n{own_line}")
        shutil.copy(HOST / "resolv.conf", self.folder / "changes/etc")
        (self.folder / "container.json").write_text(json.dumps(asdict(self)))

    def start(self) -> None:
        """Start the container, and return once its command runs or has ended."""
        if self.is_running():
            return
        (self.folder / "status").unlink(missing_ok=True)
        namespaces = "--mount --net" if self.address else "--mount"
        monitor = f'unshare {namespaces} sh -ec "$0" & echo $! >pid; wait $!; echo $? >status'
        with (self.folder / "log").open("a") as log:
            subprocess.Popen(
                ["sh", "-c", f"{monitor}; rm pid", self._start_script()],
                cwd=self.folder,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
            )
        eventually(lambda: self._init_pid() or self.exit_status() is not None, 120)
        _publish_ports()

    def _start_script(self) -> str:
        options = ["--directory=root", f"--machine={self.id}"]
        options += map(self._prepare_mount, self.volumes)
        if self.is_read_only:
            options.append("--read-only")
        network = ""
        if self.address:
            network = bridge.connection_script(self.id, self.address, os.getpid())
        else:
            options.append(f"--hostname={HOST.name}")
        words = shlex.join([*options, "--", *self._become(self.user), *self.command])
        return f"""
            {network}
            mount -t tmpfs none /run
            mount -t overlay none -o lowerdir={self.image}/root,upperdir=changes,workdir=work root
            SYSTEMD_NSPAWN_TMPFS_TMP=0 exec {_NSPAWN} {words}
        """

    def _prepare_mount(self, volume: str) -> str:
        """Return the option for a value of -v.  A new named volume gets the image's files."""
        source, target, *mode = volume.split(":")
        path, original = HOST / "volumes" / source, Path(f"{self.image}/root{target}")
        if not path.exists():
            path.mkdir(parents=True)
            if "/" not in source and original.exists():
                subprocess.run(["cp", "-aT", original, path], check=True)
        if not original.exists():  # nspawn can't make a mount point in a read-only root.
            point = Path(f"{self.folder}/changes{target}")
            (point if path.is_dir() else point.parent).mkdir(parents=True, exist_ok=True)
            point.touch()
        return f"{'--bind-ro' if mode == ['ro'] else '--bind'}={path}:{target}"

    def _become(self, user: str) -> list[str]:
        """Return the words that give a command its *user*, environment and working directory."""
        name, _, group = user.partition(":")
        rights = f"--reuid={name} --regid={group or 0} --clear-groups --inh-caps=-all"
        return [
            *("/usr/bin/setpriv", *rights.split(), f"--bounding-set={_CAPABILITIES}"),
            *("/usr/bin/env", "-i", "--chdir", self.config["WorkingDir"] or "/"),
            "HOME=/root" if name in ("0", "root") else "HOME=/",
            *self.variables,
        ]

    def _init_pid(self) -> int | None:
        """Return the id outside of its process 1, once that is no longer a copy of nspawn."""
        with contextlib.suppress(OSError):
            nspawn = (self.folder / "pid").read_text().strip()
            children = subprocess.run(["pgrep", "-P", nspawn], capture_output=True).stdout
            for pid in map(int, children.split()):
                status = Path(f"/proc/{pid}/status").read_text()
                program = Path(f"/proc/{pid}/exe").readlink().name
                if f"NSpid:\t{pid}\t1\n" in status and program != "systemd-nspawn":
                    return pid
        return None

    def is_running(self) -> bool:
        """Return whether the container has been started and has not ended."""
        return (self.folder / "pid").exists()

    def exit_status(self) -> int | None:
        """Return the status with which the container has ended, or None."""
        file = self.folder / "status"
        return int(file.read_text()) if file.exists() and not self.is_running() else None

    def execute(self, command: list[str], user: str | None, has_input: bool) -> int:
        """Run *command* in the container, and return its exit status."""
        pid = self._init_pid()
        if not pid:
            raise SystemExit(f"docker: container {self.name} is not running")
        enter = f"nsenter --target {pid} --mount --uts --ipc --net --pid".split()
        words = [*enter, *self._become(user or self.user), *command]
        return subprocess.call(words, stdin=None if has_input else subprocess.DEVNULL)

    def stop(self) -> None:
        """Ask the container to end, and kill it if that takes too long."""
        self._signal(signal.SIGTERM)
        with contextlib.suppress(AssertionError):
            eventually(lambda: not self.is_running(), _STOP_TIMEOUT_S)
        self.kill()

    def kill(self) -> None:
        """End the container at once."""
        self._signal(signal.SIGKILL)
        eventually(lambda: not self.is_running(), 120)
        _publish_ports()

    def remove(self) -> None:
        """Kill and delete the container.  Its volumes stay."""
        self.kill()
        shutil.rmtree(self.folder)

    def _signal(self, number: int) -> None:
        if pid := self._init_pid():
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)


def containers() -> dict[str, Container]:
    """Return the containers of the host by name."""
    files = sorted(HOST.glob("containers/*/container.json"))
    return {file.parent.name: Container(**json.loads(file.read_text())) for file in files}


def _publish_ports() -> None:
    bridged = [each for each in containers().values() if each.address and each.is_running()]
    bridge.publish((each.address, port) for each in bridged for port in each.ports)
