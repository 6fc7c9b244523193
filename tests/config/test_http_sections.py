"""Values of `http` and `encrypted_dns` that have no effect get a warning, and still start."""

import pytest

from dns_node.config.ineffective import find_ineffective
from dns_node.config.load import parse_settings

NODES = {"0": {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:10053"}}
PEM = "-----BEGIN PRIVATE KEY-----\nsecret"
BAD_NAMES = (
    "*.dns.example",
    "a.example/dns-query",
    "a.example:853",
    "192.0.2.1",
    "resolver.arpa",
)


def warnings(section, **values):
    settings = parse_settings({"nodes": NODES, section: values}, base_dir="/base")
    found = find_ineffective(settings, {})
    assert "secret" not in f"{found} {getattr(settings, section)}"
    return [each.where for each in found]


@pytest.mark.parametrize(
    ("section", "key", "value"),
    [
        *(("encrypted_dns", "name", name) for name in BAD_NAMES),
        *(
            (section, key, value)
            for section in ("http", "encrypted_dns")
            for key, value in (("key", "alone.pem"), ("key", PEM), ("certificate", PEM))
        ),
    ],
)
def test_a_value_without_effect_is_pointed_out(section, key, value):
    assert warnings(section, **{key: value}) == [f"{section}.{key}"]


def test_a_proxy_that_no_peer_can_be_is_pointed_out():
    assert warnings("http", proxies=["::1", "::ffff:127.0.0.1"]) == ["http.proxies.1"]


@pytest.mark.parametrize("name", ["DNS.Example.", "dns.bücher.example", "1.dns.example", "router"])
def test_good_values_get_no_warning(name):
    assert warnings("encrypted_dns", name=name, certificate="a.pem", key="b.pem") == []


@pytest.mark.parametrize(("path", "keys"), [("", []), ("/", []), ("/dns", ["http.public_url"])])
def test_a_path_in_the_public_url_is_dropped_and_pointed_out(path, keys):
    http = {"public_url": f"https://[::1]:444{path}"}
    assert warnings("http", **http) == keys
    assert parse_settings({"nodes": NODES, "http": http}).http.public_origin == "https://[::1]:444"
