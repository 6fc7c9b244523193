"""A simulated node with one zone, for the tests of backups and of the history."""

import functools
import inspect
import json
from importlib import import_module

from dns_node.dns.zone.nsec_chain import without_signing
from dns_node.dns.zone.overlay import OverlayReader
from dns_node.dns.zone.zone_digest import compute_digest
from dns_node.store.setting_entries import access_name
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import DNSKEY, DS, NSEC3PARAM, SOA, ZONEMD
from tests.driver.cluster_site import ClusterSite
from tests.driver.servers import Server, rrset, soa
from tests.driver.signatures import find_faults
from tests.simulator.namespace import FOLDER, run_isolated
from tests.simulator.running import simulating

ZONE, CHILD, COPY = "example.com", "lab.example.com", "example.org"
APEX = parse_name(ZONE)
ACCESS = f"/api/v1/servers/localhost/zones/{ZONE}./metadata/ALLOW-AXFR-FROM"
DAY_S = 86_400


class Primary(Server):
    """The primary server of example.org."""

    serial = 7

    def answer(self, query, reply):
        reply.answer.append(soa(f"{COPY}.", self.serial))
        if query.question[0].rdtype != SOA:
            servers = rrset(f"{COPY}.", "NS", "ns.example.net.", ttl_s=300 + self.serial)
            reply.answer += [servers, reply.answer[0]]


class LoneNode(ClusterSite):
    """A node with the zone example.com, and the steps that these tests share. After a restore, it
    starts only at the next request, so that its tasks can't repair what the tests look at."""

    def __init__(self, ahead_s=0):
        super().__init__(nodes=1)
        self.cluster.machines[0].ahead_s = ahead_s
        self.begin()
        self.load(1, "www A 192.0.2.1")

    def do(self, *lines):
        self.start()
        for line in lines:
            self.cluster.done(0, line)
        return self.revision()

    def send(self, token, route, body=None):
        self.start()
        return self.request(token, route, body)

    def grant(self):
        """Give the zone an access list, and return that as it is stored."""
        assert self.send(self.token, f"PUT {ACCESS}", {"metadata": ["192.0.2.53"]})[0] == 200
        assert "192.0.2.53" in self.access_list()
        return self.access_list()

    def follow_primary(self):
        """Make example.org a secondary zone, and return its primary server."""
        primary = Primary("203.0.113.11")
        entry = json.dumps({"zone": COPY, "primaries": [primary.address]})
        self.do(f"SETTINGS transfers.secondaries [{entry}]")
        self.cluster.wait_answer(0, COPY, "SOA", None)
        return primary

    def load(self, serial, *records):
        head = f"$ORIGIN {ZONE}.", "$TTL 300", f"@ SOA ns.example.net. h {serial} 1 1 604800 300"
        file = FOLDER / "zone"
        file.write_text("\n".join([*head, "@ NS ns.example.net.", *records, ""]))
        return self.do(f"LOAD {file} replace force")

    def add_operator(self):
        return self.cluster.done(0, "ACCOUNT add operator operator").lines[0]

    def let_pass(self, steps=1):
        """Let the cluster take so many steps of its rollovers; return its revision."""
        for _ in range(steps):
            self.settle()
            self.skip(4000)
        self.settle()
        with self.snapshot() as snapshot:
            return snapshot.revision()

    def contents(self, zone=ZONE, view=""):
        with self.snapshot() as snapshot:
            return nodes_in(snapshot, parse_name(zone), view)

    def header(self, zone=ZONE):
        with self.snapshot() as snapshot:
            return snapshot.zone(parse_name(zone))

    def access_list(self):
        with self.snapshot() as snapshot:
            return snapshot.setting(access_name(APEX))


def nodes_in(snapshot, apex, view=""):
    seen = OverlayReader(snapshot, view)
    return {owner: dict(node) for owner, node in seen.walk(seen.zone(apex).zone_id) if node}


def entered(nodes):
    """Return the records that people have entered."""
    found = ((owner, without_signing(node)) for owner, node in nodes.items())
    return {(o, t): each for o, node in found for t, each in node.items() if t not in (SOA, DS)}


def check_signed_like(latest, apex, nodes, now_s):
    faults = list(find_faults(apex, nodes, now_s))
    assert not faults, faults
    assert nodes[apex][DNSKEY].rdatas == latest[apex][DNSKEY].rdatas
    assert (NSEC3PARAM in nodes[apex]) == (NSEC3PARAM in latest[apex])
    if ZONEMD in nodes[apex]:
        assert nodes[apex][ZONEMD].rdatas[0][6:] == compute_digest(apex, nodes.items())


def on_lone_node(test):
    """Run *test* on an isolated machine, with a `LoneNode` as its first argument."""

    @functools.wraps(test)
    def run(**arguments):
        run_isolated(_run_here, test.__module__, test.__name__, arguments)

    run.__signature__ = inspect.Signature(list(inspect.signature(test).parameters.values())[1:])
    return run


def _run_here(module, name, arguments):
    with simulating(seed=1):
        getattr(import_module(module), name).__wrapped__(LoneNode(), **arguments)
