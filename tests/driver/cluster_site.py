"""A cluster of whole nodes in simulated time."""

import http.client
import os
import shutil
import signal
from contextlib import suppress
from math import inf
from pathlib import Path
from typing import NamedTuple

import dns.message

from dns_node.cluster.members.key_file import compose_key_file
from dns_node.cluster.members.local_keys import read_keys
from dns_node.diagnostics.errors import StoreError
from dns_node.store.shared_store import SharedStore
from tests.driver.names import ADMIN
from tests.driver.servers import Primary
from tests.driver.site import SETTINGS, Site, encode_request
from tests.driver.verdicts import check
from tests.end_to_end import dns_client
from tests.end_to_end.cluster import Cluster
from tests.end_to_end.http_client import connect
from tests.simulator.namespace import FOLDER, mount_disk
from tests.simulator.running import simulation, world

DISK_OCTETS = 4 << 30
START_S = 120
"""The time within which a cluster without faults accepts changes."""
PASSPHRASE = "a long passphrase"


class BackupFiles(NamedTuple):
    """A backup *file*, and the file with the cluster's *key*, if that is at hand."""

    file: Path
    key: Path | None


def make_cluster(folder: Path, nodes: int, network: str) -> Cluster:
    """Return a cluster whose nodes also answer at port 53 in *network*, each on its own disk."""
    cluster = Cluster(folder, nodes, settings=SETTINGS)
    cluster.config["access"] = {"query": ["any"]}  # The steps set the rest for the whole cluster.
    for n, port in cluster.ports.items():
        cluster.config["nodes"][str(n)] |= {
            "query_loc": [f"127.0.0.1:{port}", f"{network}.{10 + n}:53"],
            "http_loc": f"127.0.0.1:{port + 100}",
        }
        mount_disk(cluster.data_dir(n), DISK_OCTETS)
        cluster.arguments[n] = []
    cluster.write_config()
    return cluster


class ClusterSite(Site):
    """The cluster, and two servers of which it can be the secondary."""

    def __init__(self, nodes: int):
        super().__init__(nodes)
        self.cluster = make_cluster(FOLDER / "cluster", nodes, "198.51.100")
        self.own_addresses = [f"198.51.100.{10 + n}" for n in self.nodes]
        self.primaries = [Primary(f"203.0.113.{21 + n}", f"p{n}.invalid.") for n in range(2)]
        self._stores = [SharedStore(self.cluster.data_dir(n)) for n in self.nodes]
        self.watch()

    def begin(self, zone_files=()):
        self.cluster.config["nodes"]["0"]["zone_files"] = list(zone_files)
        self.cluster.write_config()
        self.start()
        self.token = self.cluster.done_with_keys(0, f"ACCOUNT add {ADMIN} allow all").lines[0]

    # The store

    def _revision_of(self, n):
        for _ in range(2):  # A store that was replaced in its folder has to be opened again.
            with suppress(StoreError), self._stores[n].snapshot() as snapshot:
                return snapshot.revision()
            self._stores[n] = SharedStore(self.cluster.data_dir(n))
        return -1

    def snapshot(self):
        return self._stores[max(self.nodes, key=self._revision_of)].snapshot()

    def watch(self):
        """Look at the store after every few turns of any process."""
        simulation().after_turns(len(self.nodes), self.watch)
        with suppress(StoreError), self._stores[0].snapshot() as snapshot:
            self._note_store(snapshot)

    def keys(self):
        return read_keys(self.cluster.data_dir(0))

    def log(self):
        processes = *self.cluster.ended, *self.cluster.processes.values()
        return "\n".join(line for each in processes for line in each.err.since())

    # Time

    def clock_errors_s(self):
        return [self.cluster.machines[n].ahead_s for n in self.nodes]

    def run_for(self, seconds):
        world().clock.sleep(seconds)
        self.pool_members.follow()

    def skip(self, seconds):
        """Jump over a long time, and wait until the nodes have found each other again."""
        simulation().skip(seconds)
        self.run_for(1)
        self.start()

    # Processes

    def is_up(self, n):
        """Return whether node *n* has been started, and has not ended."""
        return n in self.cluster.processes and self.cluster.processes[n].is_running()

    def launch(self, n):
        """Start node *n* unless it runs, without waiting for it."""
        if not self.is_up(n):
            if n in self.cluster.processes:
                self.cluster.forget(n)
            self.cluster.start(n, zones=[])

    def start(self):
        """Start the nodes that don't run, and wait until all vote and have the same data."""
        self.wait_until(self._find_unready, "the cluster returns after faults", START_S)

    def _find_unready(self):
        states = []
        for n in self.nodes:
            states.append(self.document("STATUS", n) if self.is_up(n) else None)
            if "was removed" in str((states[-1] or {}).get("alarms")):
                self.erase(n)
            self.launch(n)
        if not all(state and state["leader"] for state in states):
            return f"the nodes report {[state and state['alarms'] for state in states]}"
        found = [(state["role"], state["revision"], state["digest"]) for state in states]
        is_voting = {"leader", "follower"}.issuperset(role for role, _, _ in found)
        if not is_voting or len({each[1:] for each in found}) > 1:
            return f"the nodes have {found}"
        checks = [(n, f"GET /health/{each}") for n in self.nodes for each in ("ready", "write")]
        return [(n, route) for n, route in checks if self.request("", route, n=n)[0] != 200]

    def halt(self, n, number=signal.SIGKILL):
        """End node *n*, if it runs."""
        if self.is_up(n):
            self.cluster.kill(n, number)
            self.cluster.processes[n].wait(120)

    def stop(self, downtime_s=0):
        """Kill all nodes."""
        for n in self.nodes:
            self.halt(n)
        simulation().skip(downtime_s)

    def erase(self, n):
        """End node *n*, and empty its disk."""
        self.halt(n)
        self._stores[n], self._revision = SharedStore(self.cluster.data_dir(n)), 0
        for path in self.cluster.data_dir(n).iterdir():
            shutil.rmtree(path) if path.is_dir() else path.unlink()

    # Backups

    def back_up(self, name):
        """Write a backup of the present revision, and export the cluster's key."""
        files, revision = BackupFiles(FOLDER / f"{name}.backup", FOLDER / f"{name}.key"), None
        while revision != self._revision:
            revision = self._revision
            files.file.unlink(missing_ok=True)
            run_command(self.cluster, "backup", files.file)
        with self.snapshot() as snapshot:
            voters, uuid = snapshot.keyring().voters, snapshot.cluster_uuid()
        # The command `key export` would make every restore spend a long time on the passphrase.
        keys = {voters: self.keys()[voters]}
        files.key.write_bytes(compose_key_file(keys, uuid, PASSPHRASE, bytes(16), bytes(12), 10))
        return files

    def restore(self, files, as_of=None, serial_gap=None, downtime_s=60):
        """Replace the cluster with one that is restored from a backup, but not started yet."""
        self.stop(downtime_s)
        for n in self.nodes:
            self.erase(n)
        _restore(self.cluster, files, as_of, serial_gap)

    def restore_elsewhere(self, files, as_of=None, serial_gap=None):
        """Restore a backup beside the cluster; return the data directory and the report."""
        shutil.rmtree(FOLDER / "elsewhere", ignore_errors=True)
        other = Cluster(FOLDER / "elsewhere", 1)
        other.machines = self.cluster.machines
        return other.data_dir(0), _restore(other, files, as_of, serial_gap)

    def recover(self, idle_s=0):
        """Make a new cluster from node 0, which has changed nothing for *idle_s*, and let the
        others join it with empty disks."""
        self.stop(60)
        for n in self.nodes[1:]:
            self.erase(n)
        written_s = self.now_s() + self.clock_errors_s()[0] - idle_s
        for path in self.cluster.data_dir(0).rglob("*"):  # The times of files are not simulated.
            os.utime(path, (written_s, written_s))
        run_command(self.cluster, "recover", "--force-new-cluster", "--yes")
        self.start()

    # Requests

    def say(self, line, n=0):
        return self.cluster.say(n, line)

    def document(self, line, n=0):
        """Return the JSON with which node *n* answers *line*, or None if it does not."""
        with suppress(ValueError):
            return self.cluster.document(n, line)
        return None

    def request(self, token, route, body=None, *, n=0):
        headers, octets = encode_request(token, body)
        with suppress(OSError, http.client.HTTPException):
            connection = connect(self.cluster.ports[n] + 100, timeout_s=120)
            with connection.sock:
                connection.request(*route.split(), octets or None, headers)
                reply = connection.getresponse()
                return reply.status, reply.read().decode(errors="replace")
        return 0, ""

    def exchange(self, client, octets, n=0):
        server = "127.0.0.1", self.cluster.ports[n]
        with suppress(OSError), world().connect(server, 60, (client, 0)) as link:
            link.sendall(len(octets).to_bytes(2) + octets)
            with link.makefile("rb") as stream:
                yield from iter(lambda: stream.read(int.from_bytes(stream.read(2))), b"")

    def serial(self, n, zone):
        """Return the serial with which node *n* serves *zone*."""
        with suppress(*dns_client.NOT_YET):
            query = dns.message.make_query(zone, "SOA", flags=0, id=0)
            reply = self.is_up(n) and dns_client.exchange(self.cluster.ports[n], query)
            return reply.answer[0][0].serial if reply and reply.answer else None
        return None

    def find_serial(self, zone):
        return max(filter(None, (self.serial(n, zone) for n in self.nodes)), default=None)


def run_script(cluster: Cluster, n: int, lines: list[str]):
    """Pipe *lines* into `dns-node ctl`, and return its answer."""
    return cluster.run(n, "ctl", "-", text="".join(f"{line}\n" for line in lines), deadline_s=inf)


def run_command(cluster: Cluster, *words):
    """Run a subcommand on the machine of node 0, which must succeed."""
    answer = cluster.run(0, *words, text=f"{PASSPHRASE}\n")
    check(answer.status == 0, "backups and restores work", str(answer))
    return answer.lines


def _restore(cluster, files, as_of, serial_gap):
    options = (
        ["--key", files.key, "--passphrase-file", "-"] if files.key else ["--unverified", "--force"]
    )
    options += ["--as-of", as_of] if as_of else []
    options += ["--serial-gap", serial_gap] if serial_gap else []
    return run_command(cluster, "restore", files.file, *options)
