"""A copy of the root, catalogs, policy zones and the answers of routes stay internal."""

import dns.flags
import dns.message
import pytest

from tests.driver.servers import Primary, Server, rrset, soa
from tests.end_to_end.dns_client import exchange, rcode_text, values
from tests.end_to_end.test_private_names import PRIVATE, PUBLIC, Node
from tests.end_to_end.waiting import eventually
from tests.simulator.namespace import isolated
from tests.simulator.running import world

pytestmark = [pytest.mark.needs("namespaces"), pytest.mark.long]

INSIDER, SECONDARY, OUTSIDER, PROVIDER = "127.0.0.1", "127.0.0.2", "127.0.0.9", "192.0.2.7"
OFFICE = "10.0.0.54"


class Provider(Server):
    """A resolver that gives *value* to all names, except to the aliases in *targets*."""

    def __init__(self, address=PROVIDER, value=PUBLIC):
        super().__init__(address)
        self.value, self.targets, self.asked = value, {}, set()

    def answer(self, query, reply):
        name = query.question[0].name
        self.asked.add(str(name).lower())
        reply.flags |= dns.flags.RA
        if target := self.targets.get(name.labels[0].decode().lower()):
            reply.answer.append(rrset(name, "CNAME", target, ttl_s=1))
        elif query.question[0].rdtype.name == "A":
            reply.answer.append(rrset(name, "A", self.value, ttl_s=86_400))
        else:
            reply.authority.append(soa(".", 1))


def forwarding_node(path=""):
    node = Node(path)
    node.provider, node.office = Provider(), Provider(OFFICE, PRIVATE)
    node.done(0, "SETTINGS recursion.validation false")
    node.done(0, f"SETTINGS recursion.upstreams {PROVIDER}")
    node.done(0, "SETTINGS recursion.mode forwarding")
    node.done(0, "ZONE add shop.example ns=ns.invalid")
    return node


def ask(node, name, rrtype="A", source=OUTSIDER, *, tcp=False, flags=0):
    query = dns.message.make_query(name, rrtype, flags=flags)
    return exchange(node.ports[0], query, tcp=tcp, source=source, timeout_s=10)


def expect_addresses(node, name, wanted):
    eventually(lambda: values(ask(node, name)) == wanted, 15, f"{wanted} for {name}")


def expect_alarm(node, name):
    eventually(lambda: f"alias {name}." in node.alarms(), 40, f"an alarm about {name}")
    assert not ask(node, name).answer


@pytest.mark.parametrize("path", ["", "python"])
@isolated
def test_rfc8806_2_a_copy_of_the_root_serves_only_the_resolver(path):
    node = Node(path)
    node.done(0, f"SETTINGS transfers.rules add allow transfer from {SECONDARY}")
    node.done(0, "SETTINGS transfers.catalog catalog.example")
    listener = Provider()
    node.done(0, f"SETTINGS transfers.notify add {PROVIDER}")
    node.copy_root()
    node.done(0, "ADD: www.shop.example CNAME www.beta.")
    for source in INSIDER, SECONDARY, OUTSIDER:
        for name, rrtype in (".", "SOA"), (".", "DNSKEY"), ("www.beta", "A"), ("beta", "DS"):
            assert rcode_text(ask(node, name, rrtype, source)) == "REFUSED"
    assert not ask(node, "www.shop.example").authority
    assert rcode_text(ask(node, ".", "AXFR", SECONDARY, tcp=True)) == "REFUSED"
    assert node.get("www.shop.example") == PUBLIC
    eventually(lambda: "shop.example." in listener.asked, 15, "NOTIFY")
    world().clock.sleep(2)
    assert "." not in listener.asked
    assert values(ask(node, "catalog.example", "AXFR", SECONDARY, tcp=True), "PTR") == [
        "shop.example."
    ]


@pytest.mark.parametrize("path", ["", "python"])
@isolated
def test_catalogs_and_policy_zones_answer_only_clients_that_may_transfer_them(path):
    node = forwarding_node(path)
    node.done(0, "SETTINGS transfers.catalog catalog.example")
    node.call("PUT /v1/block-lists/uploaded.rpz", b"ads.example\n")
    for zone in "written.rpz", "own.invalid":
        node.done(0, f"ZONE add {zone} ns=ns.invalid")
    node.done(0, "ADD: host.written.rpz A 10.0.0.1")
    node.done(0, "LIST add written.rpz")
    eventually(lambda: "catalog.example" in node.say(0, "ZONE list").out, 10, "the catalog")
    zones = ["catalog.example", "uploaded.rpz", "written.rpz"]

    def rcodes(**options):
        asked = ((zone, tcp) for zone in zones for tcp in (False, True))
        return {rcode_text(ask(node, zone, "SOA", tcp=tcp, **options)) for zone, tcp in asked}

    assert rcodes() == {"REFUSED"}  # No process for transfers runs yet.
    node.done(0, "ADD: version.own.invalid TXT '\"2\"'")
    node.done(0, "ZONE add-secondary own.invalid 192.0.2.53 own-catalog")
    Primary("192.0.2.53", "followed.invalid.").add_zones(1)
    node.done(0, "ZONE add-secondary followed.invalid 192.0.2.53 catalog")
    zones += "own.invalid", "followed.invalid"
    node.done(0, f"SETTINGS transfers.rules add allow transfer from {SECONDARY}")
    eventually(lambda: rcodes(source=SECONDARY) == {"NOERROR"}, 30, "the answers")
    assert rcodes() == rcodes(source=INSIDER, flags=dns.flags.RD) == {"REFUSED"}

    node.done(0, "ADD: to.shop.example CNAME host.written.rpz.")
    node.done(0, "ADD: tree.shop.example DNAME catalog.example.")
    node.done(0, "ADD: shop.example MX 10 host.written.rpz.")
    node.done(0, "ADD: flat.shop.example ALIAS host.written.rpz.")
    node.provider.targets["way"] = "host.written.rpz."
    for source in INSIDER, OUTSIDER:
        for name in "to.shop.example", "way.provider.net", "flat.shop.example":
            assert not values(ask(node, name, "A", source, flags=dns.flags.RD))
        assert not values(
            ask(node, "version.tree.shop.example", "TXT", source, flags=dns.flags.RD), "TXT"
        )
        assert not ask(node, "shop.example", "MX", source).additional
    node.expect("ads.example", "NXDOMAIN")

    def members():
        return values(ask(node, "catalog.example", "AXFR", SECONDARY, tcp=True), "PTR")

    eventually(lambda: members() == ["shop.example.", "z0.followed.example."], 10, "the members")
    node.done(0, "SETTINGS transfers.catalog default")
    node.done(0, "SETTINGS recursion.policy.block_lists []")
    node.done(0, "SETTINGS transfers.secondaries []")
    zones = ["catalog.example", "uploaded.rpz", "followed.invalid"]
    eventually(lambda: node.say(0, "ZONE show followed.invalid").status == 1, 10, "the removal")
    assert rcodes() == {"REFUSED"}


@isolated
def test_an_alias_in_a_public_zone_uses_only_the_routes_that_allow_it():
    node = forwarding_node()
    node.done(0, "ROUTE include @office set.example")
    for domain in "corp.internal", "@office", "@short-names":
        node.done(0, f"ROUTE add {domain} {OFFICE}")
    for target in "payroll.corp.internal.", "a.set.example.", "printer.":
        assert node.say(0, f"ADD: a.shop.example ALIAS {target}").status == 1
    node.provider.targets["way"] = "payroll.corp.internal."
    node.done(0, "ADD: tree.shop.example DNAME corp.internal.")
    for name, target in ("b", "way.provider.net."), ("c", "payroll.tree.shop.example."):
        node.done(0, f"ADD: {name}.shop.example ALIAS {target}")
        expect_alarm(node, f"{name}.shop.example")
    assert "payroll.corp.internal." not in node.office.asked
    assert "ROUTE set corp.internal aliases=on" in node.say(0, "STATUS").out

    node.done(0, "ROUTE set corp.internal aliases=on")
    expect_addresses(node, "b.shop.example", [PRIVATE])
    node.office.is_down = True
    node.done(0, "FLUSH all")
    node.done(0, "ROUTE set corp.internal aliases=off")
    expect_addresses(node, "b.shop.example", [])
    node.office.is_down = False
    node.done(0, "SETTINGS recursion.published_names add payroll.corp.internal")
    expect_addresses(node, "b.shop.example", [PRIVATE])
    assert node.say(0, "ADD: a.shop.example ALIAS other.corp.internal.").status == 1


@isolated
def test_an_alias_loses_its_addresses_when_a_route_begins_to_cover_its_target():
    node = forwarding_node()
    node.done(0, "ROUTE include @office set.example")
    node.done(0, f"ROUTE add @office {OFFICE}")
    commands = {"a": f"ROUTE add a.net {OFFICE}", "b": "ROUTE include @office b.net"}
    for name, command in commands.items():
        node.done(0, f"ADD: {name}.shop.example ALIAS www.{name}.net.")
        expect_addresses(node, f"{name}.shop.example", [PUBLIC])
        node.done(0, command)
        expect_addresses(node, f"{name}.shop.example", [])
        expect_alarm(node, f"{name}.shop.example")


@isolated
def test_an_alias_in_a_private_zone_uses_any_route():
    node = forwarding_node()
    node.done(0, f"ROUTE add corp.internal {OFFICE}")
    node.done(0, "ZONE add office.example ns=ns.invalid")
    node.done(0, f"VIEW add staff {INSIDER}")
    node.done(0, "VIEW set staff zones office.example")
    node.done(0, "ADD: a.office.example ALIAS payroll.corp.internal.")
    node.expect("a.office.example", PRIVATE)


@isolated
def test_why_shows_a_limited_account_no_answer_of_a_route():
    node = forwarding_node()
    node.done(0, f"ROUTE add corp.internal {OFFICE}")
    node.provider.targets["way"] = "payroll.corp.internal."
    rules = "allow resolver; allow read on shop.example"
    node.token = node.done(0, "ACCOUNT", "add", "limited", rules).lines[0]
    for name in "payroll.corp.internal", "way.provider.net":
        assert PRIVATE in node.say(0, f"WHY {name}").out
        assert PRIVATE not in str(node.call(f"GET /v1/resolver/explain?name={name}"))
    assert PUBLIC in str(node.call("GET /v1/resolver/explain?name=www.provider.net"))
