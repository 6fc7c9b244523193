"""Encrypted DNS of a real node, with the programs that people use."""

import os
import re
import signal
import subprocess
from contextlib import ExitStack

import dns.message
import dns.query
import dns.rdatatype
import pytest

from tests.end_to_end.cluster import Cluster
from tests.end_to_end.ports import free_ports
from tests.end_to_end.waiting import eventually
from tests.needs import need
from tests.transports.quic_client import QuicClient, question
from tests.transports.worker_process import framed


@pytest.fixture(scope="module")
def served(tmp_path_factory):
    """Return one node that answers over TLS and HTTPS, and the ports; QUIC has the same."""
    need("kdig")
    tls, https = free_ports(2)
    ports = {"tls": tls, "https": https, "quic": tls, "http3": https}
    cluster = Cluster(
        tmp_path_factory.mktemp("encrypted"),
        nodes=1,
        workers=2,
        node_settings={0: {f"{name}_loc": f"127.0.0.1:{port}" for name, port in ports.items()}},
        settings={
            "access": {"recursion": ["127.0.0.1"]},
            "encrypted_dns": {"name": "dns.example.net"},
        },
    )
    try:
        cluster.start_all()
        certificate = cluster.data_dir(0) / "https.pem"
        eventually(lambda: "1.2.3.4" in kdig(tls, "+tls"), 20, "both workers have the certificate")
        yield cluster, tls, https, certificate
    finally:
        cluster.stop()


def kdig(port, *words):
    """Return the answer of one query for example.com."""
    command = ["kdig", *words, "@127.0.0.1", "-p", str(port), "example.com", "A"]
    return subprocess.run(command, capture_output=True, text=True, timeout=20, check=False).stdout


def test_kdig_gets_padded_answers_over_tls_https_and_quic(served):
    _, tls, https, certificate = served
    strict = f"+tls-ca={certificate}", "+tls-hostname=localhost"
    for port, words in (
        (tls, ("+tls", *strict)), (https, ("+https", *strict)), (https, ("+https-get", *strict)),
        (tls, (*strict, "+quic")),
    ):  # fmt: skip
        answer = kdig(port, *words)
        assert "NOERROR" in answer and "Received 468 B" in answer, words


@pytest.mark.needs("curl")
def test_curl_resolves_a_name_by_https(served):
    _, _, https, certificate = served
    url = f"https://localhost:{https}/dns-query"
    command = ["curl", "-sv", "--cacert", certificate, "--doh-url", url, "http://example.com:1"]
    found = subprocess.run(command, capture_output=True, text=True, timeout=30, check=False).stderr
    assert re.search(r"DoH A: [0-9.]+", found), found


@pytest.mark.needs("curl")
@pytest.mark.parametrize("version", ["--http1.1", "--http2"])
def test_rfc7838_clients_of_https_are_told_about_http3(served, version):
    _, _, https, certificate = served
    url = f"https://localhost:{https}/dns-query?dns=AAABAAABAAAAAAAAB2V4YW1wbGUDY29tAAABAAE"
    command = ["curl", "-si", version, "--cacert", certificate, url]
    found = subprocess.run(command, capture_output=True, timeout=30, check=False).stdout
    assert b'alt-svc: h3=":%d"' % https in found.lower()


def test_rfc9462_clients_find_the_encrypted_addresses(served):
    cluster, tls, https, _ = served
    query = dns.message.make_query("_dns.resolver.arpa", "SVCB")
    (rrset,) = dns.query.udp(query, "127.0.0.1", port=cluster.ports[0], timeout=20).answer
    assert rrset.rdtype == dns.rdatatype.SVCB
    found = sorted(record.to_text() for record in rrset)
    wanted = ("dot", tls), ("h2", https), ("doq", tls), ("h3", https)
    for text, (alpn, port) in zip(found, wanted, strict=True):
        assert f'alpn="{alpn}" port="{port}"' in text
    assert all("dns.example.net. " in text and "127.0.0.1" in text for text in found)


def test_the_node_counts_them(served):
    cluster, *_ = served
    assert re.search(
        r"by tls [1-9].*by https [1-9].*by quic [1-9]", cluster.ctl(0, "STATUS", "full").out
    )


def test_quic_connections_stay_with_their_workers_and_learn_of_a_crash(served):
    cluster, port, *_ = served
    query = question("example.com")
    with ExitStack() as stack:
        clients = [stack.enter_context(QuicClient(port)) for _ in range(8)]
        for client in clients:
            assert client.connect().ask(query).answer
            client.move()
            client.quic.change_connection_id()
            assert client.ask(query).answer
        for pid in cluster.processes[0].workers():
            os.kill(pid, signal.SIGKILL)
        eventually(lambda: "1.2.3.4" in kdig(port, "+quic"), 30, "new workers")
        for client in clients:
            client.begin(framed(query))
            client.until(client.was_reset)
