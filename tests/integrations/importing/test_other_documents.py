"""What the configurations of dns-go and scloud-dns say."""

import json

import pytest

from dns_node.config.load import load, merged, parse_settings
from dns_node.diagnostics.errors import InputError
from dns_node.integrations.importing.model.configuration import Grant, OtherServer
from dns_node.integrations.importing.rights import rules_by_key
from dns_node.integrations.importing.settings import in_file, with_valid_settings
from dns_node.integrations.importing.source import open_configuration
from dns_node.wire.names import name_text

DNS_GO = """
server: {listen_address: ":5353", num_workers: 4, enable_tcp: true, pprof_address: ":6060"}
cache:
  message_cache: {max_size_mb: 64, num_shards: 32}
  prefetch: {enabled: false, threshold_ttl_percent: 0.2}
  max_ttl: 1h30m
resolver:
  mode: parallel
  upstreams: ["192.0.2.1:53", "192.0.2.2"]
  query_timeout: 3s
  parallel: {num_parallel: 2, fallback_to_recursive: false}
logging: {level: warn, enable_query_log: false}
misspelt: 7
"""

SCLOUD = {
    "server": {"bind_port": 5353, "default_ttl": 600},
    "acl": [{"name": "inside", "networks": ["10.0.0.0/8"]}],
    "listener": [
        {"name": "all", "address": "0.0.0.0", "protocols": ["udp"]},
        {"name": "one", "address": "10.0.0.1", "protocols": ["tcp"]},
        {"name": "dot", "address": "0.0.0.0", "port": 853, "enable_tls": True},
    ],
    "recursion": {"enabled": True, "allowed_acl": "inside", "max_recursive_queries": 5000},
    "forwarder": [{"addresses": ["192.0.2.1:53"]}],
    "zone": [
        {"name": "filed.example.", "type": "master", "file": "/zones/filed", "notify": True,
         "notify_acl": "192.0.2.53", "allow_transfer_acl": "inside", "axfr_tsig_key": "axfr"},
        {"name": "inline.example", "type": "master", "records": [
            {"name": "@", "ttl": 60, "type": "SOA", "rdata": "ns. me. 1 7200 3600 1209600 300"},
            {"name": "@", "ttl": 60, "type": "NS", "rdata": "ns.example.net."},
            {"name": "@", "type": "MX", "priority": 10, "rdata": "mail.example.net."},
        ]},
        {"name": "copied.example", "type": "slave", "masters": ["198.51.100.53:5353"]},
        {"name": "other.example", "type": "forward", "forwarders": ["10.1.1.1:53"]},
    ],
    "tsig_key": [{"name": "axfr", "algorithm": "hmac-sha256", "secret": "c2VjcmV0"}],
    "dynupdate": [{"zone": "inline.example.", "acl": "inside", "tsig_key": "axfr"}],
}  # fmt: skip


def opened(folder, name, text):
    path = folder / name
    path.write_text(text)
    source = open_configuration(str(path), "", None)
    return source, with_valid_settings(source.configuration, "0")


def settings_of(found):
    node = {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:53"}
    return parse_settings(merged({"nodes": {"0": node}}, in_file(found.settings, "0")))


def test_a_resolver_of_dns_go_moves_in(tmp_path):
    _, found = opened(tmp_path, "config.yaml", DNS_GO)
    settings = settings_of(found)
    assert [str(one) for one in settings.nodes["0"].query_loc] == ["0.0.0.0:5353"]
    assert (settings.workers, settings.logging.level) == (4, "warning")
    recursion = settings.recursion
    assert (recursion.mode, recursion.parallel_upstreams, recursion.fallback) == (
        "parallel", 2, False,
    )  # fmt: skip
    assert [one.host for one in recursion.upstreams] == ["192.0.2.1", "192.0.2.2"]
    assert (recursion.cache.messages_mib, recursion.cache.ttl_max_s) == (64, 5400)
    assert (recursion.cache.prefetch, recursion.cache.prefetch_percent) == (False, 20)
    assert any("misspelt" in one.what for one in found.left)


def test_zones_rights_and_settings_of_scloud_dns_move_in(tmp_path):
    source, found = opened(tmp_path, "config.json", json.dumps(SCLOUD))
    zones = {name_text(zone.apex): zone for zone in found.zones}
    assert zones["filed.example."].file == "/zones/filed"
    assert zones["filed.example."].notified == (OtherServer("192.0.2.53"),)
    assert zones["filed.example."].grants == (Grant("transfer", ("10.0.0.0/8",), "axfr"),)
    assert zones["copied.example."].primaries == (OtherServer("198.51.100.53", 5353),)
    inline = zones["inline.example."]
    assert len(source.read(inline).nodes[inline.apex]) == 3
    assert rules_by_key([inline]) == {
        "axfr": ("allow update on inline.example from 10.0.0.0/8",)
    }  # fmt: skip
    settings = settings_of(found)
    assert [str(one) for one in settings.nodes["0"].query_loc] == ["0.0.0.0:5353"]
    assert [str(one) for one in settings.nodes["0"].tls_loc] == ["0.0.0.0:853"]
    assert settings.access.recursion == ("10.0.0.0/8",)
    assert [route.suffix for route in settings.recursion.routes] == ["other.example."]


def test_a_value_that_is_not_valid_here_is_reported_and_left_out(tmp_path):
    _, found = opened(tmp_path, "config.json", json.dumps(SCLOUD))
    assert [one.where for one in found.left] == ["recursion.limits.queries"]


@pytest.mark.parametrize(
    ("name", "text", "program"),
    [
        ("config.yaml", DNS_GO, "dns-go"),
        ("config.json", json.dumps(SCLOUD), "scloud-dns"),
        ("named.conf", '// ours\noptions { directory "/var"; };', "BIND"),
        ("more.conf", 'zone "a.example" { type master; file "a"; };', "BIND"),
        ("nsd.conf", "server:\n  zonesdir: /etc/nsd\n", "NSD"),
        ("knot.conf", "zone:\n  - domain: a.example\n", "Knot DNS"),
        ("unbound.conf", "server:\n  access-control: 10.0.0.0/8 allow\n", "Unbound"),
        ("app.yml", "datastore: {type: sqlite}\napp: {auth_username: a}\n", "directdnsonly"),
    ],
)
def test_a_node_that_gets_the_configuration_of_another_program_names_it(
    name, text, program, tmp_path
):
    path = tmp_path / name
    path.write_text(text)
    with pytest.raises(InputError) as caught:
        load(str(path))
    (problem,) = caught.value.problems
    assert f" {program}." in problem.what and f"{path}" in problem.hint


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_a_configuration_is_read_as_editors_save_it(encoding, tmp_path):
    path = tmp_path / "named.conf"
    path.write_bytes('zone "a.example" { type master; file "a"; };\r\n'.encode(encoding))
    found = open_configuration(str(path), "", None).configuration
    assert [name_text(zone.apex) for zone in found.zones] == ["a.example."]


def test_utf_16_without_its_mark_is_called_by_its_name(tmp_path):
    (tmp_path / "named.conf").write_bytes("options { };".encode("utf-16-le"))
    with pytest.raises(InputError, match="UTF-16"):
        open_configuration(str(tmp_path / "named.conf"), "", None)
