"""An import keeps the operator's own rules, and tells where it leaves less protection."""

import json

import pytest

from dns_node.dns.answer.client import Client
from dns_node.integrations.importing.model.differences import Gap, gap_of
from dns_node.integrations.importing.source import open_configuration
from tests.integrations.importing.resolver_files import gravity, teleporter_6
from tests.integrations.importing.test_resolvers import DNSMASQ, UNBOUND, Imported
from tests.resolver.policy.policy_zones import zone_of
from tests.resolver.policy.test_filters import verdict

ALL = "shop.de good.de www.co.uk youtube.com wpad"
ADGUARD = "AdGuardHome.yaml"
LESS, MORE = Gap.BLOCKS_LESS, Gap.ADMITS_MORE


def adguard(*rules, **sections):
    keys = {"user_rules": rules, **sections}
    return "".join(f"{key}: {json.dumps(value)}\n" for key, value in keys.items())


def blocked_by(done, label="rules"):
    apex = f"{done.found.name}-{label}.rpz."
    zone = zone_of(*{line for line in done.zones[apex] if line[0] != "@"}, apex=apex)
    client = Client("10.1.2.3", 53, device="Kid #1")
    return " ".join(name for name in ALL.split() if verdict(zone, name, "A", client) == "blocked")


@pytest.mark.parametrize(
    ("rules", "blocked"),
    [
        ("*", ALL),
        ("||*^", ALL),
        ("/.*/", ALL),
        ("||*.*^", ALL),
        ("*.co", "www.co.uk youtube.com"),
        ("||*^$important\n@@||de^", ALL),
        ("$client=10.0.0.0/8", ALL),
        ("*$client='Kid #1'", ALL),
        ("*$client=~10.0.0.0/8", ""),
        ("*$denyallow=de|co.uk", "youtube.com wpad"),
        ("||*.de^\n@@||good.de^", "shop.de"),
        ("||co.uk^", "www.co.uk"),
        ("||s*", "shop.de"),
        ("wpad", "wpad"),
        ("||youtube", "youtube.com"),
        ("||shop.de^\n@@||de^", ""),
        ("||shop.de^\n@@||*^", ""),
        ("||shop.de^\n@@*\n^", "shop.de"),
    ],
)
def test_own_rules_of_adguard_home_apply_however_wide(tmp_path, rules, blocked):
    assert blocked_by(Imported(tmp_path, ADGUARD, adguard(*rules.split("\n")))) == blocked


@pytest.mark.parametrize(
    ("name", "text", "blocked"),
    [
        ("dnsmasq.conf", DNSMASQ + "address=/#/#", ALL),
        ("dnsmasq.conf", DNSMASQ + "address=/*/0.0.0.0", ALL),
        ("dnsmasq.conf", DNSMASQ + "local=/*tube.com/", "youtube.com"),
        ("unbound.conf", UNBOUND + 'local-zone: "." refuse', ALL),
        (ADGUARD, adguard(dns={"blocked_hosts": ["||de^"]}), "shop.de good.de"),
    ],
)
def test_own_rules_for_all_clients_apply_however_wide(tmp_path, name, text, blocked):
    assert blocked_by(Imported(tmp_path, name, text), "common") == blocked


def test_a_wide_expression_of_pi_hole_may_have_options(tmp_path):
    tables = gravity()
    for row in tables["domainlist"]:
        row |= {"type": 3, "domain": r"\.de$;invert"}
    done = Imported(tmp_path, "teleporter.zip", teleporter_6(tables))
    assert blocked_by(done) == "www.co.uk youtube.com wpad"


@pytest.mark.parametrize(
    ("name", "text", "gap"),
    [
        (ADGUARD, adguard("||*^", "||10.0.0.1^", "a.test##.ad", "||a.test^$popup"), None),
        (ADGUARD, adguard(r"/\bads/"), LESS),
        (ADGUARD, adguard(r"@@/\bads/"), None),
        (ADGUARD, adguard(*(f"/(a{{99}}){{15}}{number}/" for number in range(150))), LESS),
        (ADGUARD, adguard("*$ctag=user_child"), LESS),
        (ADGUARD, adguard("*$client=~unknown"), None),
        (ADGUARD, adguard(filters=[{"url": "/own.txt", "enabled": True}]), LESS),
        (ADGUARD, adguard(filters=[{"url": "/own.txt", "enabled": False}]), None),
        (ADGUARD, adguard(filtering={"parental_enabled": True}), LESS),
        (ADGUARD, adguard(dns={"disallowed_clients": ["guest"]}), MORE),
        ("dnsmasq.conf", DNSMASQ + "strict-order\naddress=/a*.test/#", None),
        ("dnsmasq.conf", DNSMASQ + "conf-file=/missing", LESS),
        ("dnsmasq.conf", DNSMASQ + "except-interface=guest0", MORE),
        ("unbound.conf", UNBOUND + "rpz:\n name: ads.rpz", LESS),
        ("unbound.conf", UNBOUND + "access-control: 10.0.0.0/99 deny", MORE),
        ("named.conf", "options { sortlist { any; }; };", None),
        ("named.conf", "options { response-policy { zone a policy cname b; }; };", LESS),
    ],
    ids=lambda value: str(value)[-40:],
)
def test_a_difference_tells_its_gap(tmp_path, name, text, gap):
    if name == "named.conf":
        (tmp_path / name).write_text(text)
        left = open_configuration(str(tmp_path / name), "", None).configuration.left
    else:
        left = Imported(tmp_path, name, text).found.problems()
    assert {None, *map(gap_of, left)} == {None, gap}


def test_a_device_roams_only_if_all_its_ids_are_allowed_and_long(tmp_path):
    named, unnamed, mixed, refused = (f"a-secret-of-length-{number}" for number in range(4))
    ids = {"Phone": [named], "Tablet": [mixed, refused], "TV": ["short"]}
    text = adguard(
        dns={"allowed_clients": ["10.0.0.0/8", named, unnamed, mixed, "short"]},
        clients={"persistent": [{"name": name, "ids": each} for name, each in ids.items()]},
    )
    done = Imported(tmp_path, ADGUARD, text)
    roaming = [each["ids"] for each in done.settings["devices"] if each.get("roaming")]
    assert roaming == [[named], [unnamed]]
    assert all(word in done.report for word in ("Tablet", "TV", "roaming"))
