"""Suspended zones on a running node, beside a real PowerDNS."""

from itertools import product

import dns.message
import dns.query
import dns.update
import pytest

from tests.end_to_end.newcomer import Newcomer
from tests.end_to_end.ports import free_ports
from tests.end_to_end.powerdns_server import KEY, ZONES, PowerDns, ask
from tests.end_to_end.waiting import eventually
from tests.interfaces.programs import rrset

pytestmark = [pytest.mark.long, pytest.mark.needs("pdns_server")]

SUSPENDED = ("a.test.", "cut.b.test.", "uncut.b.test.")
ALL = ("b.test.", *SUSPENDED, "child.a.test.")


def observe(port, api, types):
    seen = {}
    for question in product((*ALL, *(f"www.{zone}" for zone in ALL)), types):
        reply = dns.query.udp(dns.message.make_query(*question), "127.0.0.1", 5, port)
        rrsets = [(each.name, each.rdtype) for each in reply.answer or reply.authority]
        seen[question] = reply.rcode(), reply.flags, rrsets
    for zone in ALL:
        transfer = dns.query.tcp(dns.message.make_query(zone, "AXFR"), "127.0.0.1", 5, port)
        rrsets = ask(*api, "GET", f"{ZONES}/{zone}")[2]["rrsets"]
        listed = {(each["name"], each["type"], each["records"][0]["disabled"]) for each in rrsets}
        seen[zone] = (
            transfer.rcode(),
            listed,
            "SOA" in ask(*api, "GET", f"{ZONES}/{zone}/export")[2],
        )
    return seen


def set_disabled(api, is_disabled):
    for zone in SUSPENDED:
        rrsets = ask(*api, "GET", f"{ZONES}/{zone}")[2]["rrsets"]
        soa = next(each for each in rrsets if each["type"] == "SOA") | {"changetype": "REPLACE"}
        soa["records"][0]["disabled"] = is_disabled
        assert ask(*api, "PATCH", f"{ZONES}/{zone}", {"rrsets": [soa]})[0] == 204


def test_a_disabled_soa_has_the_same_meaning_as_in_powerdns(tmp_path, request):
    old = PowerDns(tmp_path)
    request.addfinalizer(old.stop)
    there, (http_port,) = (old.port, KEY), free_ports(1)
    for zone in ALL:
        rrsets = [rrset(f"www.{zone}", "A", "192.0.2.1"), rrset(f"cut.{zone}", "NS", "ns.invalid.")]
        new = {"name": zone, "kind": "Native", "nameservers": ["ns.invalid."], "rrsets": rrsets}
        assert ask(*there, "POST", ZONES, new)[0] == 201
    set_disabled(there, True)
    newcomer = Newcomer(
        tmp_path / "new",
        transfers={
            "catalog": "catalog.invalid",
            "rules": ["allow transfer, update from 127.0.0.1"],
        },
    )
    cluster = newcomer.cluster
    cluster.config["nodes"]["0"]["http_loc"] = f"127.0.0.1:{http_port}"
    cluster.write_config()
    request.addfinalizer(cluster.stop)
    cluster.start_all(zones=False)
    here, port = (
        (http_port, cluster.done(0, "ACCOUNT add tool operator").lines[0]),
        cluster.ports[0],
    )

    def compare(is_suspended):
        # For the DS of a served zone without a delegation, only PowerDNS answers NXDOMAIN.
        types = ("A", "SOA", "DS") if is_suspended else ("A", "SOA")
        assert observe(port, here, types) == observe(old.dns_port, there, types)
        update = dns.update.Update("a.test")
        update.delete("absent")
        rcode = dns.query.udp(update, "127.0.0.1", 5, port).rcode().name
        assert rcode == ("NOTAUTH" if is_suspended else "NOERROR")
        listed = len(ALL) - len(SUSPENDED) * is_suspended
        eventually(
            lambda: cluster.say(0, "EXPORT catalog.invalid").out.count(" PTR ") == listed,
            10,
            "the catalog",
        )

    (tmp_path / "key").write_text(KEY)
    done = newcomer.bring(
        f"http://127.0.0.1:{old.port}",
        "--key",
        tmp_path / "key",
        "--verify",
        f"127.0.0.1:{old.dns_port}",
    )
    assert done.returncode == 0, done.stdout + done.stderr
    compare(True)
    for is_disabled in (False, True):
        set_disabled(there, is_disabled)
        set_disabled(here, is_disabled)
        compare(is_disabled)
    cluster.restart_hard(0)
    compare(True)
