"""Time servers, and no other names, are resolved while signatures and certificates seem invalid."""

import dns.flags
import pytest

from dns_node.resolver.from_config import wire_name
from dns_node.resolver.pipeline.time_servers import read_time_servers
from dns_node.resolver.question import OwnedRRset, Question
from dns_node.resolver.validator.claim import Claim
from dns_node.wire.codes import SERVFAIL
from dns_node.wire.rrtypes import A
from tests.resolver.pipeline.certificates import write_certificate
from tests.resolver.pipeline.clients import addresses, ask
from tests.resolver.pipeline.test_native_signed import SignedUpstream
from tests.resolver.pipeline.test_upstream_tls import NAME, TlsUpstream, over_tls
from tests.resolver.pipeline.upstream import stub
from tests.transports.worker_process import WorkerProcess


@pytest.mark.parametrize("days", [-400, 400])
def test_only_the_dates_of_a_time_servers_signatures_are_ignored(own_zones, tmp_path, days):
    lines = "time CNAME host\nhost A 192.0.2.1\nforged.time A 192.0.2.2\n"
    with SignedUpstream(lines, days) as server:
        [host] = server.zone.claim("host.example.", A).answer
        forged = OwnedRRset(wire_name("forged.time.example"), host.rrset)
        server.host.lies[forged.owner, A] = Claim(Question(forged.owner, A), 0, (forged,))
        anchors = tmp_path / "anchors"
        anchors.write_text("".join(f"example. IN DS {rdata}\n" for rdata in server.zone.ds()))
        keys = {"validation": True, "trust_anchors": str(anchors), "time_servers": ["time.example"]}
        with WorkerProcess(own_zones, **stub(server, **keys)) as worker:
            for _ in range(2):
                reply = ask(worker, "time.example.", want_dnssec=True)
                assert addresses(reply) == ["192.0.2.1"] and not reply.flags & dns.flags.AD
                assert {rrset.ttl for rrset in reply.answer} == {0}
                assert ask(worker, "host.example.").rcode() == SERVFAIL
            assert ask(worker, "forged.time.example.").rcode() == SERVFAIL


@pytest.mark.parametrize(("name", "found"), [(NAME, ["192.0.2.1"]), ("other.test-zone", [])])
def test_only_the_dates_of_a_certificate_are_ignored(own_zones, tmp_path, monkeypatch, name, found):
    write_certificate(path := tmp_path / "both.pem", NAME, days_ahead=400)
    monkeypatch.setenv("SSL_CERT_FILE", str(path))
    with TlsUpstream(path) as server, WorkerProcess(own_zones, **over_tls(server, name)) as worker:
        assert addresses(ask(worker, "2.debian.pool.ntp.org.")) == found
        assert ask(worker, "www.ntp.org.").rcode() == SERVFAIL
        assert ("www.ntp.org.", A) not in server.asked


def test_the_time_servers_of_the_machine_are_found(tmp_path):
    (tmp_path / "systemd").mkdir()
    (tmp_path / "systemd/timesyncd.conf").write_text("NTP=a.example B.example\n#NTP=no.example\n")
    (tmp_path / "chrony.conf").write_text("pool c.example iburst\n# server no.example\n")
    assert read_time_servers(tmp_path) == {wire_name(f"{each}.example") for each in "abc"}
