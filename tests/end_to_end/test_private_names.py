"""Own zones, copies and routes on a whole node, in a small signed Internet."""

import json

import dns.message
import dns.rcode
import pytest
from dns.rdatatype import AXFR, DS, IXFR, SOA

from tests.driver.servers import Server, rrset
from tests.end_to_end.cluster import Cluster
from tests.end_to_end.dns_client import exchange, rcode_text, values
from tests.end_to_end.http_client import connect
from tests.end_to_end.waiting import eventually
from tests.resolver.scenario import authority, signed
from tests.resolver.scenario.own_zones import rrsets_of
from tests.resolver.scenario.script import parse
from tests.resolver.scenario.zones import delegate, zone_of
from tests.simulator.namespace import FOLDER, isolated
from tests.simulator.running import simulation, world

pytestmark = [pytest.mark.needs("namespaces"), pytest.mark.long]

ROOT, BETA, OFFICE, PRIMARY, HTTP_PORT = "192.0.2.1", "192.0.2.2", "10.0.0.53", "192.0.2.9", 8053
PUBLIC, PRIVATE = "198.51.100.1", "10.0.0.80"
ZONES = f"""# Zones.
zone . at {ROOT} signed
  @ SOA ns host 1 60 30 200 300
zone beta. at {BETA} signed
  www A {PUBLIC}
  forged A {PUBLIC}
  app.k8s.shop A {PUBLIC}
"""


class ZoneServer(Server):
    """Serves and transfers a zone, except for the record types in *left_out*. It forges the address
    of each name that begins with "forged"."""

    def __init__(self, address, zone):
        super().__init__(address)
        self.zone, self.asked, self.left_out = zone, [], ()

    def answer(self, query, reply):
        name = query.question[0].name
        self.asked.append(str(name).lower())
        if query.question[0].rdtype in (AXFR, IXFR):
            soa = self.zone.find(name, SOA)
            others = (each for each in rrsets_of(self.zone) if each is not soa)
            reply.answer = [
                soa,
                *(each for each in others if each.rdtype not in self.left_out),
                soa,
            ]
        elif str(name).lower().startswith("forged"):
            reply.answer.append(rrset(name, "A", "203.0.113.66"))
        else:
            made = dns.message.from_wire(authority.answer(query.to_wire(), [self.zone], False))
            reply.flags, reply.sections[1:], reply.opt = made.flags, made.sections[1:], made.opt


class Office(Server):
    """Has an unsigned address and pointer for every name, and refuses other types like a router."""

    def answer(self, query, reply):
        name, rrtype = query.question[0].name, query.question[0].rdtype.name
        if value := {"A": PRIVATE, "PTR": "nas.lan."}.get(rrtype):
            reply.answer.append(rrset(name, rrtype, value, ttl_s=20))
        else:
            reply.set_rcode(dns.rcode.REFUSED)


class Node(Cluster):
    """A resolving node. Without *has_anchor*, it has the built-in anchors and no Internet."""

    def __init__(self, path="", has_anchor=True):
        root, beta = zones = [zone_of(each) for each in parse("zones", ZONES).statements]
        delegate(zones)
        root.put(beta.apex, 3600, DS, signed.ds_records(beta)[0].to_text())
        for zone in zones:
            signed.sign(zone, world().clock.time())
        self.root, self.primary = ZoneServer(ROOT, root), ZoneServer(PRIMARY, root)
        self.beta, self.office = ZoneServer(BETA, beta), Office(OFFICE)
        (FOLDER / "hints").write_text(f". 3600 NS a.root.\na.root. 3600 A {ROOT}\n")
        (FOLDER / "anchor").write_text(f". IN DS {signed.ds_records(root)[0]}\n")
        recursion = {"root_hints": f"{FOLDER}/hints", "cache": {"prefetch_percent": 50}}
        recursion |= {"trust_anchors": f"{FOLDER}/anchor"} if has_anchor else {}
        self.root.is_down = not has_anchor
        settings = {
            "access": {"recursion": ["127.0.0.1"]},
            "recursion": recursion,
            "transfers": {"notify_ns": False},
        }
        super().__init__(
            FOLDER / "node", 1, 1, settings, {0: {"http_loc": f"127.0.0.1:{HTTP_PORT}"}}
        )
        self.variables[0] = {"DNS_NODE_DATA_PATH": path} if path else {}
        self.start_all(zones=False)

    def get(self, name):
        reply = exchange(self.ports[0], dns.message.make_query(name, "A"), timeout_s=10)
        return values(reply)[0] if reply.answer else rcode_text(reply)

    def expect(self, name, wanted):
        eventually(lambda: self.get(name) == wanted, 10, f"{wanted} for {name}")

    def copy_root(self):
        entry = json.dumps({"zone": ".", "primaries": [PRIMARY]})
        self.done(0, f"SETTINGS transfers.secondaries [{entry}]")
        eventually(self.has_root, 30, "the copy")

    def has_root(self):
        return self.say(0, "EXPORT .").status == 0

    def call(self, route, body=None):
        if not hasattr(self, "token"):
            self.token = self.done(0, "ACCOUNT add tester administrator").lines[0]
        connection = connect(HTTP_PORT, timeout_s=30)
        with connection.sock:
            headers = {"Authorization": f"Bearer {self.token}"}
            headers["Content-Type"] = "text/dns" if isinstance(body, bytes) else "application/json"
            text = json.dumps(body) if isinstance(body, dict) else body
            connection.request(*route.split(), text, headers)
            reply = connection.getresponse().read().decode()
        return reply if route == "GET /metrics" else json.loads(reply)

    def fallbacks(self):
        """Return the counts of the questions that the native core has left to Python."""
        return [line for line in self.call("GET /metrics").splitlines() if "_fallback" in line]

    def works(self, suffix, server=OFFICE, **keys):
        route = {"suffix": suffix, "servers": [server], **keys}
        return self.call("POST /v1/resolver/trials", {"routes": [route]})["servers"][0]["works"]

    def alarms(self):
        return [each["subject"] for each in self.call("GET /v1/alarms")["alarms"]]


@pytest.mark.parametrize("path", ["", "python"])
@isolated
def test_root_copy_is_validated_until_it_expires(path):
    node = Node(path)
    node.done(0, "LOCAL add nas.lan 10.0.0.9")
    node.copy_root()
    node.root.asked.clear()
    names = "www.beta", "forged.beta", "nas.lan", "localhost", "none"
    assert list(map(node.get, names)) == [PUBLIC, "SERVFAIL", "10.0.0.9", "127.0.0.1", "NXDOMAIN"]
    assert "none." not in node.root.asked and "beta." not in node.root.asked
    node.primary.is_down = True
    simulation().skip(200)

    def asks_the_root_servers():
        node.done(0, "FLUSH all")
        return node.get("none") == "NXDOMAIN" and "none." in node.root.asked

    eventually(asks_the_root_servers, 300, "the expiry", poll_s=5)
    assert [node.get("www.beta"), node.get("forged.beta")] == [PUBLIC, "SERVFAIL"]
    node.done(0, "SETTINGS transfers.secondaries []")
    eventually(lambda: not node.has_root(), 10, "the removal")
    assert [node.get("app.k8s.shop.beta"), node.get("forged.beta")] == [PUBLIC, "SERVFAIL"]


@pytest.mark.needs("native")
@isolated
def test_root_copy_leaves_names_below_it_to_the_native_core():
    node = Node()
    node.done(0, f"ROUTE add corp.internal {OFFICE}")
    node.copy_root()
    world().clock.sleep(3)  # The resolver drops its delegations when it learns of a new zone.
    assert [node.get("www.beta"), node.get("a.corp.internal")] == [PUBLIC, PRIVATE]
    before = node.fallbacks()
    assert [node.get("app.k8s.shop.beta"), node.get("b.corp.internal")] == [PUBLIC, PRIVATE]
    assert before and node.fallbacks() == before


@isolated
def test_root_copy_is_no_home_for_new_names():
    node = Node()
    node.copy_root()
    (FOLDER / "zone").write_text("$ORIGIN home.internal.\n@ 60 SOA ns h 1 1 1 1 1\n@ NS ns.beta.\n")
    node.done(0, f"LOAD {FOLDER}/zone")
    for name in "nas.home.internal", "nas.office.lan", "app.mine.beta":
        node.done(0, f"ADD: {name} A {PRIVATE}")
        node.expect(name, PRIVATE)
    assert node.say(0, "ADD: . TXT x name-only").status == 1
    assert "revision" in node.call("PUT /v1/block-lists/blocked.rpz", b"www.beta\n")
    node.expect("www.beta", "NXDOMAIN")
    node.done(0, "SETTINGS transfers.secondaries []")
    eventually(lambda: not node.has_root(), 10, "the removal")
    node.expect("localhost", "127.0.0.1")


@isolated
def test_bad_root_copy_is_passed_over_and_reported():
    node = Node()
    node.primary.left_out = (DS,)
    node.copy_root()
    before = node.alarms()
    assert [node.get("www.beta"), node.get("forged.beta")] == [PUBLIC, "SERVFAIL"]
    eventually(lambda: set(node.alarms()) - set(before), 30, "an alarm")


@isolated
def test_own_delegations_come_before_caches_and_special_names():
    node = Node()
    assert [node.get("app.k8s.shop.beta"), node.get("a.docker.internal")] == [PUBLIC, "NXDOMAIN"]
    for zone in "shop.beta", "home.internal", "home.arpa":
        lines = "@ 60 SOA ns h 1 1 1 604800 60", "@ NS ns", "ns A 10.0.0.2", "k8s NS ns.k8s"
        (FOLDER / "zone").write_text(
            "\n".join([f"$ORIGIN {zone}.", *lines, f"ns.k8s A {OFFICE}\n"])
        )
        node.done(0, f"LOAD {FOLDER}/zone force")
        node.expect(f"app.k8s.{zone}", PRIVATE)
    # A prefetch does not go through the zones as a query does.
    for _ in range(25):
        assert node.get("app.k8s.home.arpa") == PRIVATE
        world().clock.sleep(1)
    assert node.get("new.k8s.shop.beta") == PRIVATE
    node.done(0, "ZONE remove shop.beta force")
    node.expect("new.k8s.shop.beta", "NXDOMAIN")


@isolated
def test_routes_work_or_say_why_not():
    node = Node()
    assert node.works("corp.internal") and node.works("10.0.0.0/24")
    assert not node.works("www.beta") and node.works("www.beta", validation=False)
    assert not node.works("corp.internal", "10.0.0.54")
    remedy = "ROUTE set www.beta validation=off"
    assert "validation" not in node.done(0, f"ROUTE add corp.internal {OFFICE}").out
    assert "validation" not in node.done(0, f"ROUTE add beta {BETA} kind=stub").out
    said = node.say(0, f"ROUTE add www.beta {OFFICE}")
    assert said.status == 1, said
    node.done(0, f"ROUTE add www.beta {OFFICE} force")
    node.expect("wiki.corp.internal", PRIVATE)
    node.expect("nas.www.beta", "SERVFAIL")
    assert remedy in node.say(0, "WHY printer.www.beta").out
    node.done(0, remedy)
    node.expect("nas.www.beta", PRIVATE)
    node.done(0, "ADD: a.hidden.internal A 10.0.0.1 force")
    assert not node.works("hidden.internal")


@isolated
def test_private_names_need_no_internet():
    node = Node(has_anchor=False)
    node.done(0, f"ROUTE add lan {OFFICE}")
    node.done(0, "SETTINGS recursion.policy.resolve_short_names false")
    node.expect("printer.lan", PRIVATE)
    node.expect("printer", "NXDOMAIN")
