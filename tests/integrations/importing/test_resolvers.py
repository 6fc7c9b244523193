"""Reading the configurations of Pi-hole, AdGuard Home, dnsmasq and Unbound, and hosts files."""

import json
from pathlib import Path
from typing import Any

import pytest

from dns_node.config.cluster_settings import parse_setting
from dns_node.config.ineffective import find_new_warnings
from dns_node.config.shared_settings import find_setting
from dns_node.diagnostics.errors import InputError
from dns_node.integrations.importing.groups import compose_entries, find_groups
from dns_node.integrations.importing.model.clients import Addresses
from dns_node.integrations.importing.model.public_copies import ROOT_PRIMARIES
from dns_node.integrations.importing.resolver_import import merge_names
from dns_node.integrations.importing.resolvers.client_layers import Destination
from dns_node.integrations.importing.resolvers.cluster_plan import (
    ClusterPlan,
    compose_access,
    compute_clients,
    plan_cluster,
)
from dns_node.integrations.importing.resolvers.other_resolver import OtherResolver, shown_url
from dns_node.integrations.importing.resolvers.reading import read_resolver
from dns_node.integrations.importing.resolvers.teleporter import OCTETS_MAX
from dns_node.integrations.importing.source import open_configuration
from dns_node.integrations.importing.views_setting import merge_device_rules
from dns_node.wire.names import name_text
from tests.integrations.importing.resolver_files import (
    ADGUARD_HOME,
    LAPTOP,
    gravity,
    teleporter_5,
    teleporter_6,
    zipped,
)

INTERFACES = "192.168.1.2/24", "203.0.113.2/24"
DNSMASQ = "no-resolv\nno-hosts\nserver=192.0.2.9\naddress=/apps.lan/192.168.1.10\n"
UNBOUND = 'server:\n  local-data: "nas.lan. A 192.168.1.10"\n'
OPENWRT = """config dnsmasq  # The router's own.
    option local '/lan/'
    option domain lan
    option expandhosts '1'
    option dnssec '0'
    option leasefile '/tmp/dhcp.leases'
    option ednspacket_max '1232'
    list server '192.0.2.9#5353'
    list server "/office.lan/192.168.7.1"
    list server '/localhost/'
config dhcp 'lan'
    option interface 'lan'
config host
    option name 'nas'
    option mac '00:00:5e:00:53:01 00:00:5e:00:53:02'
    option ip '192.168.1.10'
config domain
    option name 'hub.example.com'
    option ip '192.168.1.11'
config cname
    option cname 'photos.lan'
    option target 'nas.lan'
"""


class Imported:
    """The result of reading the file *name* with *content*, alone in the directory *root*."""

    def __init__(self, root: Path, name: str, content: str | bytes, **destination: Any):
        (root / name).write_bytes(content.encode() if isinstance(content, str) else content)
        found = open_configuration(str(root / name), str(root), None).resolver
        assert found is not None
        self.found: OtherResolver = found
        self.clients = compute_clients(found, INTERFACES)
        self.plan: ClusterPlan = plan_cluster(found, self.clients, Destination(**destination))
        self.settings = self.plan.settings
        self.views = {view.name: view.settings for view in self.plan.configuration.views}
        self.zones = {
            name_text(zone.apex): sorted(zone.text.splitlines())
            for zone in self.plan.configuration.zones
        }
        self.names = {" ".join(map(str, each.values())) for each in self.settings["local_names"]}
        self.report = "\n".join(map(str, found.problems()))
        views = list(compose_entries(find_groups(self.plan.configuration.views, ())))
        for key, value in (self.settings | {"views": views}).items():
            parse_setting(find_setting(key), json.dumps(value))
            assert not find_new_warnings(key, None, json.dumps(value))
        assert "a-secret" not in self.report


@pytest.mark.parametrize(("name", "text", "expected"), [
    ("pihole.toml", "[misc]\nprivacylevel = 0", {"keep_queries": True, "only_blocked": None}),
    ("pihole.toml", "[misc]\nprivacylevel = 1",
     {"keep_queries": False, "top_lists": False, "only_blocked": True, "without_clients": None}),
    ("pihole.toml", "[misc]\nprivacylevel = 2", {"top_lists": False, "without_clients": True}),
    ("AdGuardHome.yaml",
     "schema_version: 29\ndns: {anonymize_client_ip: true}\nquerylog: {enabled: true}",
     {"keep_queries": True, "without_clients": True}),
])  # fmt: skip
def test_privacy_choices_are_carried_over(
    tmp_path: Path, name: str, text: str, expected: dict[str, bool | None]
) -> None:
    settings = Imported(tmp_path, name, text).settings
    assert {key: settings.get(f"logging.{key}") for key in expected} == expected


def test_pi_hole_5_and_6_give_the_same_result(tmp_path: Path) -> None:
    old = Imported(tmp_path, "teleporter.tar.gz", teleporter_5(gravity()))
    new = Imported(tmp_path, "teleporter.zip", teleporter_6(gravity()))
    assert (old.settings, old.views, old.zones) == (new.settings, new.views, new.zones)
    assert new.settings["recursion.upstreams"] == ["127.0.0.1:5335"]
    assert new.settings["logging.query_log_days"] == 30
    suffixes = {route["suffix"] for route in new.settings["recursion.routes"]}
    assert suffixes == {"7.168.192.in-addr.arpa.", "office.internal.", "@short-names"}
    assert new.views["unfiltered"] == {"devices": ["laptop"], "block_lists": []}
    assert [LAPTOP] in [device["addresses"] for device in new.settings["devices"]]
    assert "querytype" not in new.report


def test_adguard_home_brings_upstreams_lists_rules_and_clients(tmp_path: Path) -> None:
    done = Imported(tmp_path, "AdGuardHome.yaml", ADGUARD_HOME)
    expected = {
        "recursion.upstreams": ["https://dns.example/dns-query", "tls://dns.example"],
        "recursion.reserve_upstreams": ["192.0.2.10"],
        "recursion.bootstrap": ["192.0.2.9", "2001:db8::9"],
        "recursion.routes": [{"suffix": "office.internal.", "servers": ["192.168.7.1"]}],
        "recursion.policy.block_lists": ["adguard-home-rules.rpz", "https://lists.example/ads"],
        "recursion.policy.allow_lists": ["https://lists.example/allowed"],
        "devices": [{"name": "Tablet", "addresses": ["192.168.1.23"], "ids": ["tablet"]}],
        "logging.query_log_days": 90,
        "logging.ignored_names": ["private.example"],
    }
    assert {name: done.settings[name] for name in expected} == expected
    assert done.views == {
        "tablet": {"devices": ["Tablet"], "safe_search": True, "safe_search_youtube": True}
    }
    assert set(done.zones) == {"adguard-home-rules.rpz."}
    assert done.names == {"*.apps.lan A 192.168.1.10"}
    assert "Rules" not in done.report and "unknown" not in done.report


@pytest.mark.parametrize(
    "rule", ["||a.example^$badfilter", "||a.example^$ctag=user_child", "||a.example^$client=Guest",
             "a.example##.banner"],
)  # fmt: skip
def test_a_rule_that_means_less_here_is_reported(tmp_path: Path, rule: str) -> None:
    text = ADGUARD_HOME.replace("||tracker.example^", rule)
    assert rule in Imported(tmp_path, "AdGuardHome.yaml", text).report


@pytest.mark.parametrize(("name", "text", "word"), [
    ("dnsmasq.conf", f"{DNSMASQ}new-option=a-secret", "new-option"),
    ("dnsmasq.conf", f"{DNSMASQ}mx-host=a..b,a-secret", "mx-host"),
    ("dnsmasq.conf", f"{DNSMASQ}conf-file=/lost.conf", "/lost.conf"),
    ("dnsmasq.conf", f"{DNSMASQ}dhcp-range=192.168.1.50,192.168.1.99", "DHCP"),
    ("dnsmasq.conf", "no-resolv", "recursion.upstreams"),
    ("unbound.conf", f"{UNBOUND}  new-option: a-secret", "new-option"),
    ("unbound.conf", f"{UNBOUND}view:\n  name: inner", "view"),
    ("AdGuardHome.yaml", f"{ADGUARD_HOME}new_key: a-secret", "new_key"),
    ("AdGuardHome.yaml", ADGUARD_HOME.replace("tls://dns.example", "sdns://a-secret"), "sdns"),
    ("dnsmasq.conf", "address=//192.0.2.1", "without a dot"),
    ("dnsmasq.conf", "domain-needed\nserver=//192.0.2.1", "domain-needed"),
    ("pihole.toml", '[dns]\nupstreams = ["172.18.0.2#5335"]', "recursion.validation"),
    ("AdGuardHome.yaml", ADGUARD_HOME.replace("2160h", "9999h"), "365"),
    ("pihole.toml", '[dns]\nnewKey = "a-secret"', "dns.newKey"),
    ("pihole.toml", "[misc]\nprivacylevel = 2", "logging.top_lists"),
    ("AdGuardHome.yaml", "schema_version: 29\nstatistics: {enabled: false}", "top_lists"),
    ("AdGuardHome.yaml", "schema_version: 29\nstatistics: {ignored: [a.example]}", "top_lists"),
    ("AdGuardHome.yaml", "schema_version: 29\nclients: {persistent: [{name: TV, ids: [tv], "
     "ignore_querylog: true}]}", "top lists"),
    ("pihole.toml", "[dns]\n[webserver.api]\nexcludeClients = ['^cam.*']", "ignored_clients"),
    ("hosts", "192.168.1.10 nas\n192.168.1.300 printer", "hosts:2"),
], ids=lambda value: value[-20:])  # fmt: skip
def test_what_is_left_out_is_reported(tmp_path: Path, name: str, text: str, word: str) -> None:
    assert word in Imported(tmp_path, name, text).report


@pytest.mark.parametrize(("name", "text", "admitted", "refused"), [
    ("dnsmasq.conf", DNSMASQ, "192.168.1.7", "203.0.113.7"),
    ("dnsmasq.conf", f"{DNSMASQ}listen-address=127.0.0.1", "127.0.0.1", "192.168.1.7"),
    ("pihole.toml", '[dns]\nrevServers = ["true,10.0.0.0/8,10.0.0.1"]', "192.168.1.7", "10.0.0.7"),
    ("unbound.conf", UNBOUND, "127.0.0.1", "192.168.1.7"),
    ("unbound.conf", f"{UNBOUND}access-control: 0.0.0.0/0 allow", "192.168.1.7", "203.0.113.7"),
    ("unbound.conf", f"{UNBOUND}access-control: 10.1.0.0/16 refuse\n"
     "access-control: 10.0.0.0/8 allow", "10.2.0.1", "10.1.0.1"),
    ("AdGuardHome.yaml", ADGUARD_HOME, "192.168.1.7", "192.168.1.66"),
], ids=lambda value: value[-20:])  # fmt: skip
def test_no_import_makes_an_open_resolver_or_admits_a_refused_client(
    tmp_path: Path, name: str, text: str, admitted: str, refused: str
) -> None:
    clients = Imported(tmp_path, name, text).clients
    assert Addresses.of(admitted) <= clients and not Addresses.of(refused) & clients


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
@pytest.mark.parametrize(("name", "text"), [
    ("dnsmasq.conf", DNSMASQ), ("unbound.conf", UNBOUND), ("AdGuardHome.yaml", ADGUARD_HOME),
    ("pihole.toml", '[dns]\nhosts = ["192.168.1.10 nas.lan"]\n'), ("hosts", "192.168.1.10\tnas\n"),
    ("dhcp", OPENWRT),
], ids=lambda value: value[:12])  # fmt: skip
def test_a_file_saved_on_windows_gives_the_same_result(
    tmp_path: Path, name: str, text: str, encoding: str
) -> None:
    saved = Imported(tmp_path, name, text.replace("\n", "\r\n").encode(encoding))
    clean = Imported(tmp_path, name, text)
    assert clean.names and (saved.plan, saved.report) == (clean.plan, clean.report)


def test_a_damaged_foreign_or_huge_archive_is_refused(tmp_path: Path) -> None:
    for octets in (
        teleporter_6(gravity())[:-40],
        teleporter_5(gravity())[:-40],
        zipped({"notes.txt": ""}),
        zipped({"pihole.toml": "", "gravity.db": "This is not a database. " * 50}),
        zipped({"pihole.toml": bytes(OCTETS_MAX + 1), "gravity.db": ""}),
    ):
        with pytest.raises(InputError):
            Imported(tmp_path, "teleporter.zip", octets)


@pytest.mark.parametrize(("name", "text"), [
    ("pdns.conf", "launch=gsqlite3\nlocal-address=192.0.2.1\napi=yes\n"),
    ("nsd.conf", "server:\n  ip-address: 192.0.2.1\n"),
])  # fmt: skip
def test_a_nameserver_is_not_taken_for_a_resolver(name: str, text: str) -> None:
    assert read_resolver(name, text, lambda pattern: []) is None


def test_the_report_hides_tokens_in_urls_but_not_prefix_lengths() -> None:
    assert "abc123" not in shown_url("https://dns.example/abc123")
    assert shown_url("192.168.1.0/24") == "192.168.1.0/24"


@pytest.mark.parametrize(("written", "kept"), [
    ("tv-", {}),
    ("0000.5E00.5301", {"macs": ["00:00:5e:00:53:01"]}),
    ("00-00-5E-00-53-01", {"macs": ["00:00:5e:00:53:01"]}),
])  # fmt: skip
def test_imported_devices_are_valid_as_the_setting(tmp_path: Path, written, kept) -> None:
    text = f"schema_version: 29\nclients: {{persistent: [{{name: TV, ids: [tv, '{written}']}}]}}"
    devices = Imported(tmp_path, "AdGuardHome.yaml", text).settings["devices"]
    assert devices == [{"name": "TV", "ids": ["tv"], **kept}]
    assert parse_setting(find_setting("devices"), json.dumps(devices))


def test_openwrt_brings_its_servers_and_names_and_leaves_localhost_alone(tmp_path: Path) -> None:
    done = Imported(tmp_path, "dhcp", OPENWRT)
    assert done.settings["recursion.upstreams"] == ["192.0.2.9:5353"]
    assert done.settings["recursion.policy.rebinding_protection"]
    assert not done.settings["recursion.validation"]
    assert done.names == {
        "nas.lan A 192.168.1.10", "nas A 192.168.1.10 False", "hub.example.com A 192.168.1.11",
        "photos.lan CNAME nas.lan.", "*.lan NXDOMAIN",
    }  # fmt: skip
    assert not done.zones and "unknown" not in done.report
    with pytest.raises(InputError, match="OpenWrt"):
        Imported(tmp_path, "network", "config interface 'lan'\n")


@pytest.mark.parametrize(("line", "name", "value"), [
    ("cache-min-ttl: 3600", "recursion.cache.ttl_min_s", 300),
    ("cache-max-ttl: 0", "recursion.cache.ttl_max_s", 1),
    ("cache-max-negative-ttl: 99999999999999999999", "recursion.cache.negative_ttl_max_s", 86_400),
    ('module-config: "dns64 iterator" dns64-prefix: 64:ff9b::/95', "recursion.policy.dns64", []),
])  # fmt: skip
def test_an_odd_value_is_adjusted_and_reported(tmp_path: Path, line, name, value) -> None:
    done = Imported(tmp_path, "unbound.conf", UNBOUND + line)
    assert done.settings[name] == value and name in done.report


def test_aggressive_nsec_of_unbound_is_imported(tmp_path: Path) -> None:
    done = Imported(tmp_path, "unbound.conf", f"{UNBOUND}aggressive-nsec: no")
    assert done.settings["recursion.aggressive_nsec"] is False


def test_a_route_or_a_blocked_name_is_exempt_from_a_wider_wildcard(tmp_path: Path) -> None:
    text = f"{DNSMASQ}server=/a.apps.lan/192.0.2.1\naddress=/b.apps.lan/0.0.0.0"
    exempt = {f"{name}.apps.lan PASS" for name in ("a", "*.a", "b", "*.b")}
    assert exempt < Imported(tmp_path, "dnsmasq.conf", text).names


def test_a_disabled_group_of_pi_hole_is_not_imported(tmp_path: Path) -> None:
    tables = gravity()
    tables["group"][1]["enabled"] = 0
    done = Imported(tmp_path, "teleporter.zip", teleporter_6(tables))
    assert set(done.views) == {"unfiltered"} and "Kids" in done.report
    assert "games" not in str(done.zones) and "/kids" not in str((done.settings, done.views))


def test_pi_hole_brings_disabled_lists_and_clients_by_mac(tmp_path: Path) -> None:
    tables, old = gravity(), "https://lists.example/old"
    tables["client"][2]["ip"] = "AA:BB:CC:00:00:30"
    settings = Imported(tmp_path, "teleporter.zip", teleporter_6(tables)).settings
    assert {"name": "laptop", "macs": ["aa:bb:cc:00:00:30"]} in settings["devices"]
    assert settings["recursion.policy.disabled_lists"] == [old]
    assert old in settings["recursion.policy.block_lists"]


def test_local_subnets_are_the_connected_networks_unless_one_is_public(tmp_path: Path) -> None:
    found = Imported(tmp_path, "pihole.toml", '[dns]\nlisteningMode = "LOCAL"').found
    assert "connected" in compose_access(found, ("192.168.1.2/24", "2001:db8::2/64"))
    assert "connected" not in compose_access(found, INTERFACES)


@pytest.mark.parametrize(("name", "text", "expected"), [
    ("pihole.toml", '[dns.blocking]\nmode = "NULL"', {"blocking_mode": "null"}),
    ("pihole.toml", '[dns]\nblocking.mode = "IP"\nreply.blocking.IPv4 = "192.0.2.7"',
     {"blocking_mode": "address", "blocking_addresses": ["192.0.2.7"]}),
    ("a.yaml", "filtering: {blocking_mode: refused}", {"blocking_mode": "refused"}),
    ("a.yaml", "filtering: {blocked_services: {ids: [tiktok]}}", {"blocked_services": ["tiktok"]}),
    ("a.yaml", "filtering: {safe_search: {enabled: true, bing: true, youtube: false}}",
     {"safe_search": True, "safe_search_youtube": False}),
])  # fmt: skip
def test_the_ways_of_blocking_are_imported(tmp_path: Path, name, text, expected) -> None:
    settings = Imported(tmp_path, name, text).settings
    assert {key: settings[f"recursion.policy.{key}"] for key in expected} == expected


def test_services_are_blocked_outside_their_pauses_but_not_for_exempt_clients(tmp_path) -> None:
    text = """filtering:
      blocked_services:
        ids: [tiktok]
        schedule: {time_zone: Europe/Oslo, sat: {start: 9h, end: 17h30m}, sun: {start: 0s, end: 1d}}
    """
    text += "\nclients: {persistent: [{name: PC, ids: [pc], use_global_settings: true}]}"
    done = Imported(tmp_path, "AdGuardHome.yaml", text)
    assert [(p["days"][-1], p["from"], p["to"]) for p in done.views["others"]["schedule"]] == [
        ("fri", "00:00", "24:00"), ("sat", "00:00", "09:00"), ("sat", "17:30", "24:00"),
    ]  # fmt: skip
    assert "tiktok" not in str((done.views["pc"], done.settings))
    assert done.settings["recursion.policy.time_zone"] == "Europe/Oslo"


@pytest.mark.parametrize(("here", "last", "there", "merged", "replaced"), [
    ("::1", "::1", "::2", "::2", "::2"),
    ("::1", "::1", "a.lan", "a.lan", "a.lan"),
    ("::1 192.0.2.1", "::1", "", "192.0.2.1", "192.0.2.1"),
    ("::3", "::1", "::2", "::3", "::2"),
    ("", "::1", "::1", "", "::1"),
    ("a.lan", "", "::1", "a.lan", "::1"),
])  # fmt: skip
def test_another_import_keeps_edited_names_unless_it_replaces(here, last, there, merged, replaced):
    def entries(values: str) -> list[dict[str, str]]:
        return [{"name": "nas.lan", "value": value} for value in values.split()]

    for is_replacing, expected in ((False, merged), (True, replaced)):
        result, _ = merge_names(*map(entries, (here, last, there)), is_replacing=is_replacing)
        assert result == entries(expected)


def adguard(root: Path, rules=(), clients=(), services=None, **destination: Any) -> Imported:
    """Return the import of an AdGuard Home with custom *rules*, *clients* and *services*."""
    usual = {"use_global_settings": True, "use_global_blocked_services": True}
    document = {
        "user_rules": list(rules),
        "filtering": {"blocked_services": services},
        "clients": {"persistent": [usual | each for each in clients]},
    }
    text = "".join(f"{k}: {json.dumps(v, ensure_ascii=False)}\n" for k, v in document.items())
    return Imported(root, "AdGuardHome.yaml", text, **destination)


PC = {"name": "PC", "ids": ["192.168.1.5"]}
EXEMPT = {"use_global_blocked_services": False}


@pytest.mark.parametrize(("rules", "names"), [
    ("|a.lan^$dnsrewrite=NOERROR;A;10.0.0.1,important", {"a.lan A 10.0.0.1 False"}),
    ("|a.lan$dnstype=A,dnsrewrite=10.0.0.1", {"a.lan A 10.0.0.1 False"}),
    ("|a.lan^$dnsrewrite=nas", {"a.lan CNAME nas."}),
    ("|a.lan^$dnsrewrite=10.0.0.1 |a.lan^$dnsrewrite=10.0.0.1,badfilter", set()),
    ("||*.a.lan^$dnsrewrite=10.0.0.1 @@|b.a.lan^$dnsrewrite",
     {"*.a.lan A 10.0.0.1", "b.a.lan PASS"}),
    ("|a.lan^$dnsrewrite=b.lan,client=PC", {"a.lan CNAME b.lan. pc"}),
    ("|a.lan^$dnsrewrite=b.lan,client=~PC", {"a.lan CNAME b.lan.", "a.lan PASS pc"}),
    ("|a.lan^$dnsrewrite=b.lan,client=192.168.1.0/24", {"a.lan CNAME b.lan. net-192-168-1-0-24"}),
])  # fmt: skip
def test_rewrites_become_local_names_for_their_clients(tmp_path: Path, rules, names) -> None:
    assert adguard(tmp_path, rules.split(), [PC]).names == names


@pytest.mark.parametrize("rules", [
    "/^nas[0-9]/$dnsrewrite=10.0.0.1", "||a.example^$dnsrewrite=NXDOMAIN", "@@|a.example^",
    "@@||a.example^ ||b.a.example^$important", "@@||a.example^$client=~PC", "||facebook^",
])  # fmt: skip
def test_a_doubtful_rule_stays_in_the_policy_zone_and_is_reported(tmp_path: Path, rules) -> None:
    done = adguard(tmp_path, rules.split(), [PC], ["tiktok"])
    assert rules.split()[0] in done.report and done.zones
    assert not done.names and "recursion.policy.allowed_names" not in done.settings


def test_exceptions_lift_services_but_no_later_bedtime(tmp_path: Path) -> None:
    done = adguard(tmp_path, ["@@||a.example^", "@@||b.example^$client=PC"], [PC], ["tiktok"])
    assert done.settings["recursion.policy.allowed_names"] == ["a.example keep-own-rules"]
    assert done.views == {"pc": {"devices": ["PC"], "allowed_names": ["b.example"]}}


def test_a_client_is_exempted_from_the_common_services(tmp_path: Path) -> None:
    earlier = {"pc": {"devices": ["PC"]}, "others": {"blocked_services": ["tiktok"]}}
    new = adguard(tmp_path, (), [PC | EXEMPT], ["tiktok"], earlier_views=earlier)
    assert new.views == {"pc": {"devices": ["PC"], "exempt_services": ["tiktok"]}, "others": {}}
    assert new.settings["recursion.policy.blocked_services"] == ["tiktok"]


def test_many_clients_get_device_rules_and_earlier_views_stay(tmp_path: Path) -> None:
    clients = [{"name": f"PC {n}", "ids": [f"192.168.1.{n}"], **EXEMPT} for n in range(100)]
    earlier = {"pc-0": {"devices": ["PC 0"]}}
    done = adguard(tmp_path, (), clients, ["tiktok"], earlier_views=earlier)
    assert set(done.views) == {"pc-0"}
    expected = [{"device": f"PC {n}", "exempt_services": ["tiktok"]} for n in range(1, 100)]
    assert done.settings["device_rules"] == expected


def test_a_client_with_the_common_schedule_gets_no_copy_of_it(tmp_path: Path) -> None:
    services = {"ids": ["tiktok"], "schedule": {"sat": {"start": "9h", "end": "17h"}}}
    own = {"use_global_settings": False, "filtering_enabled": True, "safesearch_enabled": True}
    done = adguard(tmp_path, (), [PC | own], services)
    assert set(done.views) == {"others"}
    assert done.settings["device_rules"] == [
        {"device": "PC", "safe_search": True, "safe_search_youtube": True}
    ]


def test_another_import_keeps_the_device_rules_that_were_added_here() -> None:
    last = [{"device": name, "blocked_services": ["a"]} for name in ("PC", "TV", "Removed")]
    present = [{"device": "PC", "blocked_services": ["a", "mine"], "safe_search": True}, last[1]]
    wanted = [{"device": "PC", "blocked_services": ["b"]}, last[2]]
    assert merge_device_rules(present, last, wanted, is_exact=False) == [
        {"device": "PC", "blocked_services": ["b", "mine"], "safe_search": True}
    ]
    assert merge_device_rules(present, last, wanted, is_exact=True) == wanted


def test_a_joined_emoji_in_the_name_of_a_device_stays_whole(tmp_path: Path) -> None:
    emoji = "\U0001f469\u200d\U0001f4bb"
    for name, kept in ((f"Kim\t{emoji}", f"Kim {emoji}"), ("x" * 54 + emoji, "x" * 54)):
        assert adguard(tmp_path, (), [PC | {"name": name}]).settings["devices"][0]["name"] == kept


@pytest.mark.parametrize(("name", "text"), [
    ("AdGuardHome.yaml", "schema_version: 29\ndns: {aaaa_disabled: true}"),
    ("dnsmasq.conf", f"{DNSMASQ}filter-AAAA"),
    ("dnsmasq.conf", f"{DNSMASQ}filter-rr=HTTPS,28"),
    ("dhcp", "config dnsmasq\n option filter_aaaa '1'"),
    ("dhcp", "config dnsmasq\n list filter_rr 'AAAA'"),
    ("pihole.toml", '[misc]\ndnsmasq_lines = ["filter-AAAA"]'),
    ("unbound.conf", f"{UNBOUND}private-address: ::/0"),
    ("unbound.conf", f"{UNBOUND}local-zone: . block_aaaa"),
    ("unbound.conf", f'{UNBOUND}module-config: "respip iterator" response-ip: ::/0 redirect'),
], ids=lambda value: value[-20:])  # fmt: skip
def test_the_aaaa_filter_is_set(tmp_path: Path, name, text) -> None:
    key = "recursion.policy.filter_aaaa"
    assert Imported(tmp_path, name, text).settings[key] is True


def test_unbound_filters_aaaa_records_in_one_domain(tmp_path: Path) -> None:
    done = Imported(tmp_path, "unbound.conf", f"{UNBOUND}local-zone: tv.example block_aaaa")
    assert done.settings["recursion.policy.filter_aaaa_names"] == ["tv.example."]


@pytest.mark.parametrize(("options", "entry"), [
    ("local=/home.example/ host-record=a.home.example,10.0.0.1", "home.example NXDOMAIN"),
    ("local=/corp/ server=/open.corp/#", "*.open.corp PASS"),
    ("host-record=a.apps.lan,fd00::1", "a.apps.lan A 192.168.1.10 False"),
])  # fmt: skip
def test_overlapping_options_combine_as_in_dnsmasq(tmp_path: Path, options, entry) -> None:
    assert entry in Imported(tmp_path, "dnsmasq.conf", DNSMASQ + options.replace(" ", "\n")).names


def test_an_alias_of_an_unknown_single_word_is_reported(tmp_path: Path) -> None:
    text = f"{DNSMASQ}cname=photos.lan,nas\n"
    assert "photos.lan" in Imported(tmp_path, "dnsmasq.conf", text).report
    text += "host-record=nas,10.0.0.1"
    assert "photos.lan" not in Imported(tmp_path, "dnsmasq.conf", text).report


@pytest.mark.parametrize(("client", "views"), [
    ("PC", [{"devices": ["pc"]}]),
    ("192.168.1.0/24", [{"networks": ["192.168.0.0/16"]}]),
    ("192.168.1.0/24", [{"devices": []}] * 63),
])  # fmt: skip
def test_a_rewrite_stays_a_rule_if_its_client_can_get_no_view(tmp_path: Path, client, views):
    rule = f"|a.lan^$dnsrewrite=10.0.0.1,client={client}"
    done = adguard(tmp_path, [rule], [PC], other_views=views)
    assert not done.views and not done.names
    assert rule in str(done.zones) and "PC" in done.report


@pytest.mark.parametrize("place", ["etc/pihole/pihole.toml", "pihole.toml"])
def test_the_files_around_pihole_toml_are_read_or_reported(tmp_path: Path, place: str) -> None:
    (tmp_path / "etc/pihole").mkdir(parents=True)
    (tmp_path / "etc/dnsmasq.d").mkdir()
    (tmp_path / "etc/hosts").write_text("10.0.0.1 a.lan\n")
    (tmp_path / "etc/dnsmasq.d/own.conf").write_text("host-record=b.lan,10.0.0.2\n")
    done = Imported(tmp_path, place, "[misc]\netc_dnsmasq_d = true\n")
    is_read = {"a.lan.", "b.lan."} <= set(map(name_text, done.found.records))
    assert is_read == place.startswith("etc/")
    assert is_read != ("/etc/hosts" in done.report)


@pytest.mark.parametrize(("text", "rdata"), [
    ('k="a,b",c', b"\5k=a,b\1c"), ('" a " , b', b"\3 a \1b"), (r'"\"\t\;"', b'\4"\t\\;'),
])  # fmt: skip
def test_dnsmasq_allows_quotes_anywhere_in_a_field(tmp_path: Path, text: str, rdata: bytes) -> None:
    found = Imported(tmp_path, "dnsmasq.conf", f'txt-record=a."lan",{text}\n').found
    assert list(found.records[b"\1a\3lan\0"].values()) == [{rdata: 60}]


def test_adguard_homes_upstream_for_unqualified_names_becomes_a_route(tmp_path):
    new = Imported(tmp_path, "AdGuardHome.yaml", ADGUARD_HOME.replace("/office.internal/", "//"))
    assert new.settings["recursion.routes"] == [
        {"suffix": "@short-names", "servers": ["192.168.7.1"]}
    ]


@pytest.mark.parametrize(("name", "text", "is_resolved", "is_routed"), [
    ("dnsmasq.conf", DNSMASQ, True, False),
    ("dnsmasq.conf", "domain-needed", False, False),
    ("dnsmasq.conf", "local=//", False, False),
    ("dnsmasq.conf", "server=//", False, False),
    ("dnsmasq.conf", "server=//192.0.2.1\nlocal=//", False, True),  # As in dnsmasq 2.90.
    ("dnsmasq.conf", "server=//192.0.2.1\ndomain-needed", False, False),
    ("pihole.toml", "[dns]\ndomainNeeded = true", False, False),
    ("pihole.toml", "[dns]\ndomainNeeded = false", True, False),
    ("dhcp", "config dnsmasq\noption domainneeded '1'", False, False),
    ("dhcp", "config dnsmasq\noption domainneeded '0'", True, False),
], ids=lambda value: str(value)[-20:])  # fmt: skip
def test_names_without_a_dot_stay_inside_if_they_did(
    tmp_path: Path, name: str, text: str, is_resolved: bool, is_routed: bool
) -> None:
    settings = Imported(tmp_path, name, text).settings
    assert settings.get("recursion.policy.resolve_short_names", True) == is_resolved
    assert bool(settings["recursion.routes"]) == is_routed


def test_pi_hole_5_keeps_names_without_a_dot_inside(tmp_path: Path) -> None:
    archive = zipped({"setupVars.conf": "DNS_FQDN_REQUIRED=true", "adlist.json": "[]"})
    settings = Imported(tmp_path, "teleporter.zip", archive).settings
    assert settings["recursion.policy.resolve_short_names"] is False


@pytest.mark.parametrize(("zone", "options", "primaries"), [
    (".", "primary: 192.0.2.1 master: 2001:db8::1@54", ["192.0.2.1:53", "[2001:db8::1]:54"]),
    (".", "master: F.root-servers.net", ["192.5.5.241:53", "[2001:500:2f::f]:53"]),
    (".", 'url: "https://a.example/root.zone"', [s.with_port for s in ROOT_PRIMARIES]),
    ("org.", "primary: 192.0.2.1 for-downstream: no", ["192.0.2.1:53"]),
    (".", "primary: root.corp", None),
    (".", "primary: 192.0.2.1@853#root.corp", None),
    ("org.", "zonefile: org.zone", None),
    ("corp.", "primary: 192.0.2.1", None),
    ("example.org.", "primary: 192.0.2.1", None),
])  # fmt: skip
def test_unbounds_copy_of_a_public_zone_becomes_a_secondary_zone(
    tmp_path: Path, zone: str, options: str, primaries: list[str] | None
) -> None:
    done = Imported(tmp_path, "unbound.conf", f'auth-zone:\n name: "{zone}"\n {options}')
    entries = done.settings.get("transfers.secondaries", [])
    assert {each["zone"]: each["primaries"] for each in entries} == (
        {zone: primaries} if primaries else {}
    )
    assert primaries or "auth-zone" in done.report
