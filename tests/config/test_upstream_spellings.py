"""Upstreams and routes as other resolvers write them: each works, or gets a hint."""

import json
import re

import pytest

from dns_node.config.ineffective import find_ineffective
from dns_node.config.load import parse_settings
from dns_node.config.recursion import route_list
from dns_node.config.typed_values import ParseContext
from dns_node.config.upstream import Upstream, bootstrap_server, server_address, upstream
from dns_node.resolver.from_config import resolver_settings
from dns_node.wire.transport import HTTPS, QUIC, TCP, TLS, UDP
from tests.config.test_recursion import NODES, read, told

FORWARDING = {"mode": "forwarding"}


def complaint(shape, value):
    """Return whether *value* keeps a node from starting, and the hint that it gets."""
    reading = ParseContext("/")
    shape.read(value, "key", reading)
    [problem] = reading.problems or reading.warnings
    return bool(reading.problems), problem.hint


def accepted(shape, value):
    reading = ParseContext("/")
    found = shape.read(value, "key", reading)
    assert not reading.problems and not reading.warnings
    return found


def route(suffix, server="192.0.2.1"):
    return {"suffix": suffix, "servers": [server]}


@pytest.mark.parametrize(
    ("text", "started_before", "meant"),
    [
        ("192.0.2.1#5353@eth0", True, Upstream("192.0.2.1", 5353)),
        ("192.0.2.1:53#dns.example", True, Upstream("192.0.2.1", 0, "dns.example")),
        ("fe80::1", True, Upstream("fe80::1%eth0")),
        ("192.0.2.1@853#dns.example", False, Upstream("192.0.2.1", 853, "dns.example")),
        ("2001:db8::1@5353", False, Upstream("2001:db8::1", 5353)),
        ("forward-addr: 192.0.2.1@5353", False, Upstream("192.0.2.1", 5353)),
        ("192.0.2.1 port 5353;", False, Upstream("192.0.2.1", 5353)),
        ("forwarders { 192.0.2.1; };", False, Upstream("192.0.2.1")),
        ("nameserver 192.0.2.1", False, Upstream("192.0.2.1")),
        ("server=192.0.2.1#5353", False, Upstream("192.0.2.1", 5353)),
        ("dns.example", False, Upstream("dns.example", scheme="tls")),
        ("dns.example/a", False, Upstream("dns.example", scheme="https", path="/a")),
        ("h3://dns.example/a", False, Upstream("dns.example", scheme="https", path="/a")),
        ("tls://a.example, tls://b.example", False, Upstream("a.example", scheme="tls")),
        ("192.0.2.1 192.0.2.2", False, Upstream("192.0.2.1")),
    ],
)
def test_the_hint_for_a_foreign_server_is_what_was_meant(text, started_before, meant):
    is_fatal, hint = complaint(upstream(), text)
    assert is_fatal != started_before
    assert accepted(upstream(), re.findall('"(.*?)"', hint)[0]) == meant


@pytest.mark.parametrize(
    "text",
    ["sdns://AQcAAAAAAAAA", "192.0.2.1@eth0", "0.0.0.0", "tls://0.0.0.0", "192.0.2.1#a/b"],
)
def test_a_server_that_cannot_be_used_gets_a_hint(text):
    assert complaint(upstream(), text)[1]


@pytest.mark.parametrize(
    ("text", "place", "transport", "tls_name"),
    [
        ("127.0.0.1#5335", ("127.0.0.1", 5335), UDP, ""),
        ("::1#5335", ("::1", 5335), UDP, ""),
        ("udp://[2001:db8::1]:853", ("2001:db8::1", 853), UDP, ""),
        ("tcp://unbound", ("unbound", 53), TCP, ""),
        ("tls://192.0.2.1", ("192.0.2.1", 853), TLS, "192.0.2.1"),
        ("tls://[fe80::1%25eth0]", ("fe80::1%eth0", 853), TLS, "fe80::1"),
        (" TLS://DNS.Example./ ", ("dns.example", 853), TLS, "dns.example"),
        ("quic://büro.example:784", ("xn--bro-hoa.example", 784), QUIC, "xn--bro-hoa.example"),
        ("https://dns.example", ("dns.example", 443), HTTPS, "dns.example"),
        ("https://192.0.2.1/a#dns.example", ("192.0.2.1", 443), HTTPS, "dns.example"),
    ],
)
def test_a_server_is_asked_as_it_is_written(text, place, transport, tls_name):
    found = accepted(upstream(), text)
    assert accepted(upstream(), str(found)) == found
    [server] = resolver_settings(read(upstreams=[text]).recursion).upstreams
    assert (server.address, server.port) == place
    assert (server.transport_for(UDP), server.tls_name) == (transport, tls_name)


@pytest.mark.parametrize(
    ("written", "path"),
    [("", "/dns-query"), ("/", "/"), ("/Ab/c?d=e", "/Ab/c?d=e"), ("/q{?dns}", "/q"),
     ("/B%C3%BCro/Büro", "/B%C3%BCro/B%C3%BCro")],
)  # fmt: skip
def test_the_path_of_a_url_is_kept(written, path):
    assert accepted(upstream(), f"https://dns.example{written}").path == path


@pytest.mark.parametrize(
    "text",
    ["tls://", "tls://a.example:0", "tls://a.example:65536", "tls://a.example/path", "ftp://a",
     "udp://192.0.2.1#a.example", "tls://192.0.2.1#853", "tls://192.0.2.999", "tls://a..example",
     "tls://*.example", "https://a.example/a b", "https://a.example/" + "a" * 1000, "tls://[a]",
     "https://me:secret@a.example/", "http://me:secret@a.example/"],
)  # fmt: skip
def test_a_malformed_url_is_refused_without_its_password(text):
    reading = ParseContext("/")
    upstream().read(text, "key", reading)
    assert reading.problems and "secret" not in str(reading.problems)


@pytest.mark.parametrize(
    ("shape", "text"), [(bootstrap_server(), "tls://a.example"), (server_address(), "tls://::1")]
)
def test_bootstrap_servers_and_primaries_need_an_address(shape, text):
    is_fatal, hint = complaint(shape, text)
    assert is_fatal and hint


@pytest.mark.parametrize("shape", [upstream(), route_list()])
@pytest.mark.parametrize(
    ("text", "suffixes"),
    [
        ("[/lan/]192.0.2.1:5353", ["lan."]),
        ("server=/lan/büro.example/192.0.2.1#5353", ["lan.", "xn--bro-hoa.example."]),
        ("rev-server=192.168.1.0/24,192.0.2.1#5353", ["1.168.192.in-addr.arpa."]),
    ],
)
def test_the_hint_for_a_foreign_route_is_that_route(shape, text, suffixes):
    _, hint = complaint(shape, [text] if shape.is_list else text)
    routes = accepted(route_list(), json.loads(f"[{hint[hint.index('{') : -1]}]"))
    assert [each.suffix for each in routes] == suffixes
    assert {each.servers for each in routes} == {(Upstream("192.0.2.1", 5353),)}


@pytest.mark.parametrize(
    ("suffix", "names"),
    [
        ("192.168.1.1/24", ["1.168.192.in-addr.arpa."]),
        ("10.0.0.0/255.0.0.0", ["10.in-addr.arpa."]),
        ("172.16.0.0/12", [f"{n}.172.in-addr.arpa." for n in range(16, 32)]),
        ("192.0.2.64/26", [f"{n}.2.0.192.in-addr.arpa." for n in range(64, 128)]),
        ("fc00::/7", ["c.f.ip6.arpa.", "d.f.ip6.arpa."]),
        ("0/25.2.0.192.in-addr.arpa", ["0/25.2.0.192.in-addr.arpa."]),
    ],
)
def test_a_network_stands_for_its_reverse_zones(suffix, names):
    assert [each.suffix for each in accepted(route_list(), [route(suffix)])] == names
    assert list(read(negative_trust_anchors=[suffix]).recursion.negative_trust_anchors) == names


def test_a_view_has_routes_for_networks_too():
    view = {"name": "a", "networks": ["192.0.2.0/24"], "routes": [route("10.1.0.0/16")]}
    [found] = parse_settings({"nodes": NODES, "views": [view]}).views[0].routes
    assert found.suffix == "1.10.in-addr.arpa."


def test_of_two_networks_the_smaller_one_decides():
    routes = accepted(route_list(), [route("10.0.1.0/24", "192.0.2.2"), route("10.0.0.0/23")])
    servers = {each.suffix: each.servers[0].host for each in routes}
    assert servers == {"0.0.10.in-addr.arpa.": "192.0.2.1", "1.0.10.in-addr.arpa.": "192.0.2.2"}


@pytest.mark.parametrize(
    "routes", [["*.lan"], [".lan"], ["~lan"], ["/lan/"], ["192.168.1.1"], ["lan", "LAN."]]
)
def test_a_route_that_would_not_be_used_gets_a_hint(routes):
    assert complaint(route_list(), list(map(route, routes)))[1]


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
@pytest.mark.parametrize("end", ["\r\n", "\r"])
def test_hints_and_anchors_are_read_as_editors_save_them(tmp_path, encoding, end):
    (tmp_path / "h").write_bytes(f"; hints{end}a. 60 A 192.0.2.1{end}".encode(encoding))
    (tmp_path / "a").write_bytes(f". IN DS 1 8 2 {'AB' * 32}{end}".encode(encoding))
    settings = told(tmp_path, root_hints="h", trust_anchors="a")
    assert settings.hints == ((b"\1a\0", "192.0.2.1"),) and settings.trust_anchors[0][0] == b"\0"


@pytest.mark.parametrize(
    ("recursion", "view", "key"),
    [
        ({"upstreams": ["192.0.2.1"]}, {}, None),
        ({"upstreams": ["192.0.2.1"], "mode": "recursive"}, {}, "recursion.upstreams"),
        ({"upstream_tls": True}, {}, "recursion.upstream_tls"),
        ({"upstream_tls": True}, {"upstreams": ["192.0.2.1"]}, None),
        ({**FORWARDING, "upstreams": ["127.0.0.1:10053"]}, {}, "recursion.upstreams"),
        ({**FORWARDING, "upstreams": ["::1"], "ipv6": False}, {}, "recursion.upstreams"),
        ({**FORWARDING, "upstreams": ["::1"], "routes": [route(".")]}, {}, "recursion.upstreams"),
        ({}, {"upstreams": ["127.0.0.1:10053"]}, "views.a.upstreams"),
        ({"bootstrap": ["127.0.0.1:10053"]}, {}, "recursion.bootstrap"),
        ({"ipv4": False}, {"upstreams": ["tls://a.example"]}, None),
        ({"upstream_tls": True}, {"upstreams": ["udp://192.0.2.1"]}, "views.a.upstreams"),
        ({"routes": [{**route("a.example", "127.0.0.1:10053"), "kind": "stub"}]}, {}, None),
        ({"routes": [route("nas.lan")]}, {}, None),
        ({}, {"routes": [route("lan")]}, None),
        ({"routes": [route(".")]}, {"upstreams": ["192.0.2.2"]}, "views.a.upstreams"),
        (FORWARDING, {}, "recursion.mode"),
        ({"ipv4": False, "ipv6": False}, {}, "recursion.ipv4"),
        ({"cache": {"ttl_min_s": 60, "ttl_max_s": 10}}, {}, "recursion.cache.ttl_min_s"),
    ],
)
def test_a_key_that_others_make_ineffective_is_named(recursion, view, key):
    views = [{"name": "a", "networks": ["192.0.2.0/24"], "recursion": True, **view}]
    settings = parse_settings({"nodes": NODES, "recursion": recursion, "views": views})
    found = find_ineffective(settings, {})
    assert [each.where for each in found] == [key] * bool(key)


@pytest.mark.parametrize(
    ("keys", "key"),
    [({"servers": ["a:1", "b:1"]}, "servers"), ({"ca_file": "ca"}, "ca_file"),
     ({"service": "dns"}, "service"), ({"service": "dns", "kind": "sentinel"}, None)],
)  # fmt: skip
def test_a_key_of_the_shared_cache_that_others_make_ineffective_is_named(keys, key):
    found = read(shared_cache=keys).recursion.shared_cache.find_ineffective()
    assert [each.where for each in found] == [key] * bool(key)
