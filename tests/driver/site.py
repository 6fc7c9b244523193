"""What both kinds of site share: the servers around the nodes, and the reading of their store.

A site needs `run_isolated` and a running simulation.
"""

import json
from abc import ABC, abstractmethod

from dns_node.cluster.event import Event
from dns_node.dns.answer.visibility import effective_visibility
from tests.driver import names, servers
from tests.driver.verdicts import check
from tests.end_to_end.cluster import CtlAnswer
from tests.simulator.namespace import FOLDER
from tests.simulator.running import world

REST_S = 10
"""The nodes are at rest when they have changed nothing for this long."""
INTERFACES = "ctl", "http", "dns"
"""The interfaces through which people make changes."""
UPDATERS = "127.0.0.1", names.CLIENTS[1]

SETTINGS = {
    "auto_zones": {"name_servers": [names.NAME_SERVER]},
    "recursion": {
        "root_hints": str(FOLDER / "root.hints"),
        "trust_anchors": str(FOLDER / "anchors"),
        "local_name_servers": ["any"],
        "qname_minimisation": False,
    },
    "transfers": {
        "rules": [
            f"allow transfer from 127.0.0.1, {', '.join(names.CLIENTS[:-1])}",
            f"allow update from {', '.join(UPDATERS)}",
        ],
        "notify_ns": False,
    },
}
"""Requests can't change what the configuration file says, so the test keeps its access."""


def visible_zones(snapshot, view=""):
    """Return a reader of the zones as the clients of *view* get them."""
    return effective_visibility(snapshot).zones_for(snapshot, view)


class Site(ABC):
    """Some *nodes*, and the servers outside. *addresses* are those of other people's names."""

    def __init__(self, nodes: int):
        self.nodes, self.token = range(nodes), ""
        self.addresses = {names.OUTSIDE_TARGET: ["198.51.100.1"]}
        self.registry = servers.Registry()
        self.root, self.upstream = (
            servers.Internet(each, self.addresses, self.registry, self.zones_for)
            for each in (names.ROOT, names.UPSTREAM)
        )
        self.secondary = servers.Secondary(names.SECONDARY, self.find_serial)
        self.pool_members = servers.PoolMembers()
        self.changed = Event()
        """Emitted with a snapshot whenever the store has reached another revision."""
        self._revision, self._changed_s = 0, 0.0
        (FOLDER / "root.hints").write_text(f". 3600000 NS ns.\nns. 3600000 A {names.ROOT}\n")
        (FOLDER / "anchors").write_text(f"{names.SIGNED}. 60 IN DNSKEY {servers.ANCHOR}\n")

    @abstractmethod
    def begin(self, zone_files=()):
        """Start the nodes, and create the administrator. Node 0 follows the *zone_files*."""

    @abstractmethod
    def say(self, line, n=0) -> CtlAnswer:
        """Send *line* as `dns-node ctl` does."""

    @abstractmethod
    def request(self, token, route, body=None, *, n=0) -> tuple[int, str]:
        """Return the status and the text of an HTTP reply; status 0 if there is none. A *body*
        that is text is sent as a file."""

    @abstractmethod
    def exchange(self, client, octets, n=0):
        """Yield the replies to a DNS message from the address *client*."""

    @abstractmethod
    def snapshot(self):
        """Return the latest store, for a ``with`` block that does not wait."""

    @abstractmethod
    def keys(self):
        """Return the cluster's keys."""

    @abstractmethod
    def log(self) -> str:
        """Return all that the nodes have logged."""

    @abstractmethod
    def run_for(self, seconds):
        """Let the nodes work."""

    @abstractmethod
    def skip(self, seconds):
        """Jump over a long time."""

    def find_serial(self, zone):
        """Return the highest serial that a node gives the secondary server for *zone*."""
        return

    def clock_errors_s(self):
        """Return how far each node's clock is ahead of the true time."""
        return [0]

    def now_s(self):
        """Return the true Unix time."""
        return world().clock.time()

    def _note_store(self, snapshot):
        if snapshot.revision() > self._revision:
            self._revision, self._changed_s = snapshot.revision(), self.now_s()
            self.changed.emit(snapshot)

    def revision(self):
        """Return the revision of the last change that people made, as opposed to the cluster."""
        with self.snapshot() as snapshot:
            rows = (row for row in snapshot.histories() if row.interface in INTERFACES)
            return next((row.revision for row in rows), 0)

    def zones_for(self, view=""):
        """Return the nodes of all zones, read as answers and transfers for *view* read them."""
        with self.snapshot() as snapshot:
            seen = visible_zones(snapshot, view)
            return {
                apex: {owner: dict(rrsets) for owner, rrsets in seen.walk(header.zone_id) if rrsets}
                for apex, header in list(seen.zones())
                if not header.is_suspended
            }

    def settle(self, least_s=REST_S):
        """Let at least *least_s* pass, and go on until the nodes are at rest."""
        began_s = self.now_s()
        self.run_for(least_s)
        while (left_s := self._changed_s + REST_S - self.now_s()) > 0:
            is_in_time = self.now_s() < began_s + least_s + 20 * REST_S
            check(is_in_time, "the cluster comes to rest", "the revision keeps rising")
            self.run_for(left_s + 0.01)

    def wait_until(self, find_problem, rule: str, limit_s: float) -> None:
        """Wait until `find_problem()` returns nothing; *rule* is broken if that takes too long."""
        end_s, pause_s = self.now_s() + limit_s, 0.2
        while problem := find_problem():
            check(self.now_s() < end_s, rule, problem)
            self.run_for(pause_s := min(2 * pause_s, 30))

    def alarms(self):
        """Return the alarms of the running nodes as (subject, text)."""
        replies = [self.request(self.token, "GET /v1/alarms", n=n) for n in self.nodes]
        lists = [json.loads(text)["alarms"] for status, text in replies if status]
        return [(each["subject"], each["text"]) for alarms in lists for each in alarms]


def encode_request(token, body):
    """Return the headers and the octets of an HTTP request."""
    headers = {"authorization": f"Bearer {token}"} if token else {}
    headers["content-type"] = "text/dns" if isinstance(body, str) else "application/json"
    text = "" if body is None else body if isinstance(body, str) else json.dumps(body)
    return headers, text.encode()
