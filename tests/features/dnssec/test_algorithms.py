"""Signing with each algorithm, checked by the tools of BIND."""

import base64
import subprocess

import pytest

from dns_node.dns.dnssec.signing import ALGORITHMS, as_published, make_key, read_key
from dns_node.features.dnssec.key_files import parse_key_files
from dns_node.wire.dnssec_codes import P384, RSASHA256, RSASHA512
from tests.service.signed_node import SignedNode
from tests.worlds import WORLD


@pytest.fixture
def node(tmp_path, monkeypatch):
    made = SignedNode(tmp_path, monkeypatch)
    made.do("ADD: www.example.com A 192.0.2.1")
    yield made
    made.close()


@pytest.mark.needs("dnssec-keygen", "dnssec-verify")
@pytest.mark.parametrize("name", ALGORITHMS)
@pytest.mark.long
def test_a_key_of_bind_signs_a_zone_that_verifies(node, tmp_path, name):
    command = ["dnssec-keygen", "-q", "-f", "KSK", "-a", name, "example.com"]
    stem = subprocess.check_output(command, cwd=tmp_path, text=True).strip()
    [key] = parse_key_files((tmp_path / f"{stem}.private").read_text())
    node.do(f"DNSSEC example.com on {name}:{base64.b64encode(key.pair.private).decode()}")
    [dnskey] = node.rdatas("example.com", "DNSKEY")
    public_file = (tmp_path / f"{stem}.key").read_text().replace(" ", "")
    assert f"{dnskey[3]}{base64.b64encode(dnskey[4:]).decode()}" in public_file
    node.verify("example.com", ["dnssec-verify"])


@pytest.mark.parametrize("name", ALGORITHMS)
def test_a_new_key_has_the_requested_algorithm(node, name):
    node.do(f"DNSSEC example.com on {name}")
    assert [dnskey[3] for dnskey in node.rdatas("example.com", "DNSKEY")] == [ALGORITHMS[name]]


def test_an_rsa_key_takes_its_hash_function_from_the_published_key():
    key = make_key(WORLD.rng, RSASHA512)
    assert as_published(read_key(RSASHA256, key.private), [key.dnskey]) == key
    with pytest.raises(ValueError, match="algorithm"):
        read_key(P384, key.private)
