"""A simulated cluster with its surroundings. It needs `run_isolated` and a running simulation.

Requests go to node 0, whether or not it leads, and the oracle reads that node's store.
"""

import json
import os
import shutil
from functools import partial
from pathlib import Path
from typing import NamedTuple

from dns_node.cluster.event import Event
from dns_node.cluster.members.key_exchange import read_keys
from dns_node.cluster.members.key_file import compose_key_file
from dns_node.diagnostics.errors import StoreError
from dns_node.dns.answer.visibility import effective_visibility
from dns_node.store.reader import LmdbReader
from tests.convergence.names import ADMIN, NAME_SERVER, NAME_SERVER_ADDRESS, SECONDARIES
from tests.convergence.oracle import PUBLIC, Outside
from tests.convergence.other_servers import ROOT, PoolMembers, Registry, Root, Secondary
from tests.convergence.verdicts import check
from tests.end_to_end.cluster import Cluster
from tests.end_to_end.http_client import connect
from tests.end_to_end.ports import free_ports
from tests.end_to_end.waiting import eventually
from tests.simulator.namespace import FOLDER
from tests.simulator.running import simulation, world

REST_S = 10
"""The cluster is at rest when it has changed nothing for this long."""
INTERFACES = "ctl", "http", "dns"
"""The interfaces through which people make changes."""
PASSPHRASE = "a long passphrase"

SETTINGS = {
    "auto_zones": {"name_servers": [NAME_SERVER]},
    "recursion": {
        "root_hints": str(FOLDER / "root.hints"),
        "validation": False,
        "local_name_servers": ["any"],
        "qname_minimisation": False,
    },
    "transfers": {"rules": ["allow update from 127.0.0.1"], "notify_ns": False},
}


class BackupFiles(NamedTuple):
    """A backup *file*, and the file with the cluster's *key*, if that is at hand."""

    file: Path
    key: Path | None


def visible_zones(snapshot, view):
    """Return a reader of the zones as the clients of *view* get them."""
    return effective_visibility(snapshot).zones_for(snapshot, view)


class Site:
    """The cluster, and the servers that stand for the facts in *outside*."""

    def __init__(self, outside: Outside, nodes: int = 2):
        self.nodes, self.token = range(nodes), ""
        self.registry = Registry(self.now_s)
        self.root = Root(outside, self.registry, self.zones_for)
        self.secondary, _ = (Secondary(each, self) for each in SECONDARIES)
        self.pool_members = PoolMembers(outside)
        self.changed = Event()
        """Emitted with a snapshot whenever the store has reached another revision."""
        self._reader, self._transaction, self._revision, self._changed_s = None, 0, 0, 0.0
        (FOLDER / "root.hints").write_text(f". 3600000 NS ns.\nns. 3600000 A {ROOT}\n")
        self.cluster = Cluster(FOLDER / "cluster", nodes, settings=SETTINGS)
        del self.cluster.config["access"]  # The steps set it for the whole cluster.
        self._http_ports = free_ports(nodes)
        for n, places in enumerate(self.cluster.config["nodes"].values()):
            places["http_loc"] = f"127.0.0.1:{self._http_ports[n]}"
        first = self.cluster.config["nodes"]["0"]
        first["query_loc"] = [first["query_loc"], f"{NAME_SERVER_ADDRESS}:53"]
        self._watch()

    def begin(self):
        """Form the cluster, and create the administrator."""
        self.cluster.write_config()
        self.start()
        self.token = self.cluster.done_with_keys(0, f"ACCOUNT add {ADMIN} allow all").lines[0]

    # The store

    def snapshot(self):
        """Return the present store, for a ``with`` block that does not wait."""
        self._reader.renew()
        return self._reader

    def _watch(self):
        """Look at the store after every turn of any process."""
        simulation().after_turns(1, self._watch)
        if self._reader:
            with self.snapshot() as snapshot:
                last, self._transaction = self._transaction, snapshot.transaction_number()
                if last != self._transaction and snapshot.revision() != self._revision:
                    self._revision, self._changed_s = snapshot.revision(), self.now_s()
                    self.changed.emit(snapshot)

    def revision(self):
        """Return the revision of the last change that people made, as opposed to the cluster."""
        with self.snapshot() as snapshot:
            rows = (row for row in snapshot.histories() if row.interface in INTERFACES)
            return next((row.revision for row in rows), 0)

    def zones_for(self, view=PUBLIC):
        """Return the nodes of all zones, read as answers and transfers for *view* read them."""
        with self.snapshot() as snapshot:
            seen = visible_zones(snapshot, view)
            return {
                apex: {owner: dict(rrsets) for owner, rrsets in seen.walk(header.zone_id) if rrsets}
                for apex, header in list(seen.zones())
            }

    def public_apex(self, apex):
        """Return the records at the apex of a public zone, or None if there is no such zone."""
        with self.snapshot() as snapshot:
            seen = visible_zones(snapshot, PUBLIC)
            return (header := seen.zone(apex)) and dict(seen.node(header.zone_id, apex))

    def keys(self):
        """Return the cluster's keys."""
        return read_keys(self.cluster.data_dir(0))

    # Time

    def now_s(self):
        """Return the true Unix time."""
        return world().clock.time()

    def clock_errors_s(self):
        """Return how far each node's clock is ahead of the true time."""
        return [self.cluster.machines[n].ahead_s for n in self.nodes]

    def run_for(self, seconds):
        """Let the cluster work."""
        world().clock.sleep(seconds)
        self.pool_members.follow()

    def skip(self, seconds):
        """Jump over a long time, and wait until the nodes have found each other again."""
        simulation().skip(seconds)
        self.run_for(1)
        self._wait_for_majority()

    def settle(self, least_s=REST_S):
        """Let at least *least_s* pass, and go on until the cluster is at rest."""
        began_s = self.now_s()
        self.run_for(least_s)
        while (left_s := self._changed_s + REST_S - self.now_s()) > 0:
            is_in_time = self.now_s() < began_s + 20 * REST_S
            check(is_in_time, "the cluster comes to rest", "the revision keeps rising")
            self.run_for(left_s + 0.01)

    # Processes

    def start(self):
        """Start the nodes that don't run, and wait until the cluster accepts changes."""
        stopped = [n for n in self.nodes if n not in self.cluster.processes]
        if not stopped:
            return
        for n in stopped:
            self.cluster.start(n, zones=[])
        self._open_store()
        for n in stopped:
            self.cluster.wait_ready(n)
        self._wait_for_majority()

    def _open_store(self):
        open_store = partial(LmdbReader, self.cluster.data_dir(0), verifies=False)
        self._reader = self._reader or eventually(open_store, 60, ignore=(StoreError,))

    def _wait_for_majority(self):
        def is_complete():
            with self.snapshot() as snapshot:
                voters = [each for each in snapshot.members() if each.role == "voter"]
            return len(voters) == len(self.nodes) and all(
                self.request("", "GET /health/write", n=n)[0] == 200 for n in self.nodes
            )

        eventually(is_complete, 120, "all nodes to accept changes", 0.5)

    def stop(self, downtime_s=0):
        """Kill all nodes."""
        for n in list(self.cluster.processes):
            self.cluster.down(n)
        if self._reader:
            self._reader.close()
        self._reader, self._transaction, self._revision = None, 0, 0
        simulation().skip(downtime_s)

    def _erase(self, nodes):
        for n in nodes:
            shutil.rmtree(self.cluster.data_dir(n))

    def back_up(self, name):
        """Write a backup of the present revision, and export the cluster's key."""
        files, revision = BackupFiles(FOLDER / f"{name}.backup", FOLDER / f"{name}.key"), None
        while revision != self._revision:
            revision = self._revision
            files.file.unlink(missing_ok=True)
            _run(self.cluster, "backup", files.file)
        with self.snapshot() as snapshot:
            voters, uuid = snapshot.keyring().voters, snapshot.cluster_uuid()
        # The command `key export` would make every restore spend a long time on the passphrase.
        keys = {voters: self.keys()[voters]}
        files.key.write_bytes(compose_key_file(keys, uuid, PASSPHRASE, bytes(16), bytes(12), 10))
        return files

    def restore(self, files, as_of=None, serial_gap=None, downtime_s=60):
        """Replace the cluster with one that is restored from a backup, but not started yet."""
        self.stop(downtime_s)
        self._erase(self.nodes)
        _restore(self.cluster, files, as_of, serial_gap)
        self._open_store()

    def restore_elsewhere(self, files, as_of=None, serial_gap=None):
        """Restore a backup beside the cluster; return the data directory and the report."""
        shutil.rmtree(FOLDER / "elsewhere", ignore_errors=True)
        other = Cluster(FOLDER / "elsewhere", 1)
        other.machines = self.cluster.machines
        return other.data_dir(0), _restore(other, files, as_of, serial_gap)

    def recover(self, idle_s):
        """Make a new cluster from node 0, which has changed nothing for *idle_s*, and let the
        others join it with empty disks."""
        self.stop(60)
        self._erase(self.nodes[1:])
        written_s = self.now_s() + self.clock_errors_s()[0] - idle_s
        for path in self.cluster.data_dir(0).rglob("*"):  # The times of files are not simulated.
            os.utime(path, (written_s, written_s))
        _run(self.cluster, "recover", "--force-new-cluster", "--yes")
        self.start()

    # Requests

    def request(self, token, route, body=None, *, n=0):
        """Return the status and the text of the reply to an HTTP request. A *body* that is text is
        sent as a file."""
        headers = {"Authorization": f"Bearer {token}"} if token else {}
        headers["Content-Type"] = "text/dns" if isinstance(body, str) else "application/json"
        connection = connect(self._http_ports[n], timeout_s=60)
        with connection.sock:
            text = json.dumps(body) if isinstance(body, dict) else body
            connection.request(*route.split(), text, headers)
            reply = connection.getresponse()
            return reply.status, reply.read().decode()

    def alarms(self):
        """Return the alarms of the running nodes as (subject, text)."""
        texts = [self.request(self.token, "GET /v1/alarms", n=n)[1] for n in self.cluster.processes]
        return [
            (one["subject"], one["text"]) for each in texts for one in json.loads(each)["alarms"]
        ]

    def log(self):
        """Return all that the nodes have logged."""
        processes = *self.cluster.ended, *self.cluster.processes.values()
        return "\n".join(line for each in processes for line in each.err.since())


def _run(cluster, *words):
    answer = cluster.run(0, *words, text=f"{PASSPHRASE}\n")
    check(answer.status == 0, "backups and restores work", str(answer))
    return answer.lines


def _restore(cluster, files, as_of, serial_gap):
    options = (
        ["--key", files.key, "--passphrase-file", "-"] if files.key else ["--unverified", "--force"]
    )
    options += ["--as-of", as_of] if as_of else []
    options += ["--serial-gap", serial_gap] if serial_gap else []
    return _run(cluster, "restore", files.file, *options)
