"""Real Redis on 127.0.0.1: one server, watched by Sentinels, or a cluster; and a slow way to it."""

import contextlib
import select
import socket
import subprocess
import threading
import time
from collections import deque
from pathlib import Path

from redis import Redis
from redis.exceptions import AuthenticationError, RedisError

from tests.end_to_end.ports import free_ports
from tests.end_to_end.waiting import eventually
from tests.integrations.backends.servers import Server


class RedisServer(Server):
    """A server; *settings* are further lines of its configuration."""

    def __init__(self, folder: Path, *settings: str, port: int | None = None):
        super().__init__(folder)
        self.port = free_ports(1)[0] if port is None else port
        self.settings = settings
        self.start()

    @property
    def place(self) -> str:
        return f"127.0.0.1:{self.port}"

    @property
    def client(self) -> Redis:
        return Redis(port=self.port, socket_timeout=5)

    def command(self) -> list[str]:
        lines = [
            f"port {self.port}", "bind 127.0.0.1", f"dir {self.folder}", "appendonly no", 'save ""',
            *self.settings,
        ]  # fmt: skip
        (self.folder / "redis.conf").write_text("\n".join(lines) + "\n")
        return ["redis-server", str(self.folder / "redis.conf")]

    def is_up(self) -> bool:
        try:
            return bool(self.client.ping())
        except AuthenticationError:
            return True
        except RedisError:
            return False


class Sentinel(RedisServer):
    """Watches the server at *port* alone, and fails over after half a second."""

    def __init__(self, folder: Path, watched: int):
        self.watched = watched
        super().__init__(folder)

    def command(self) -> list[str]:
        (self.folder / "sentinel.conf").write_text(
            f"port {self.port}\nbind 127.0.0.1\ndir {self.folder}\n"
            f"sentinel monitor mymaster 127.0.0.1 {self.watched} 1\n"
            "sentinel down-after-milliseconds mymaster 500\n"
            "sentinel failover-timeout mymaster 3000\n"
        )
        return ["redis-sentinel", str(self.folder / "sentinel.conf")]

    def master(self) -> int:
        """Return the port of the present master."""
        return int(self.client.sentinel_get_master_addr_by_name("mymaster")[1])

    def replicas(self) -> int:
        """Return how many replicas it knows that could take over."""
        return sum(not one["is_sdown"] for one in self.client.sentinel_slaves("mymaster"))


class RedisClusterServers:
    """Three servers that form a Redis Cluster; *settings* are further lines of their
    configuration."""

    def __init__(self, folder: Path, *settings: str):
        own = ("cluster-enabled yes", "cluster-node-timeout 2000", *settings)
        self.servers: list[RedisServer] = []
        while len(self.servers) < 3:
            port = free_ports(1)[0]
            if port < 55_000:  # The bus has the port 10,000 above.
                self.servers.append(RedisServer(folder / str(port), *own, port=port))
        places = [one.place for one in self.servers]
        subprocess.run(
            ["redis-cli", "--cluster", "create", *places, "--cluster-yes"],
            check=True, capture_output=True, stdin=subprocess.DEVNULL,
        )  # fmt: skip
        try:
            eventually(self.is_whole, 30, "the cluster to form")
        except AssertionError:
            self.stop()
            raise

    def is_whole(self) -> bool:
        """Say whether every server knows who has which slots."""
        states = (one.client.execute_command("CLUSTER INFO") for one in self.servers)
        return all(state["cluster_state"] == "ok" for state in states)

    def moving_slots(self, number: int) -> subprocess.Popen[bytes]:
        """Return the process that moves slots with their keys from the first server to the
        second."""
        first, second = (one.client.execute_command("CLUSTER MYID") for one in self.servers[:2])
        command = [
            "redis-cli", "--cluster", "reshard", self.servers[0].place, "--cluster-from",
            first.decode(), "--cluster-to", second.decode(), "--cluster-slots", str(number),
            "--cluster-yes",
        ]  # fmt: skip
        return subprocess.Popen(command, stdout=subprocess.DEVNULL, stdin=subprocess.DEVNULL)

    def stop(self) -> None:
        for server in self.servers:
            server.stop()


class SlowWay:
    """A port that leads to *port*; what comes back takes *delay_s* longer."""

    def __init__(self, port: int, delay_s: float = 0.0):
        self.delay_s = delay_s
        self._target = port
        self._listening = socket.create_server(("127.0.0.1", 0))
        self.port = self._listening.getsockname()[1]
        self._is_over = False
        self._thread = threading.Thread(target=self._run)
        self._thread.start()

    def _run(self) -> None:
        others: dict[socket.socket, socket.socket] = {}
        servers: set[socket.socket] = set()
        late: deque[tuple[float, socket.socket, bytes]] = deque()
        while not self._is_over:
            readable, _, _ = select.select([self._listening, *others], [], [], 0.002)
            for one in readable:
                if one is self._listening:
                    client, _ = one.accept()
                    server = socket.create_connection(("127.0.0.1", self._target))
                    others |= {client: server, server: client}
                    servers.add(server)
                elif one in others:
                    with contextlib.suppress(ConnectionError):
                        if octets := one.recv(1 << 16):
                            delay_s = self.delay_s if one in servers else 0.0
                            late.append((time.monotonic() + delay_s, others[one], octets))
                            continue
                    for end in (one, others.pop(one)):
                        others.pop(end, None)
                        end.close()
            for _ in range(len(late)):
                due_s, end, octets = late.popleft()
                if due_s > time.monotonic():
                    late.append((due_s, end, octets))
                elif end in others:
                    with contextlib.suppress(OSError):
                        end.sendall(octets)
        for end in others:
            end.close()

    def stop(self) -> None:
        self._is_over = True
        self._thread.join()
        self._listening.close()
