"""The native core asks the servers of a signed zone by itself, and validates what they say."""

import time

import dns.flags
import dns.message
import dns.rdatatype
import pytest

from dns_node.resolver.question import OwnedRRset, Question
from dns_node.resolver.validator.claim import Claim
from dns_node.wire.rrtypes import A
from tests.needs import need
from tests.resolver.pipeline.clients import addresses, ask, codes, outlive
from tests.resolver.pipeline.upstream import Upstream, stub
from tests.resolver.signed_zone import SignedZone
from tests.resolver.signing import DAY_S
from tests.resolver.validator.hosts import SignedHost
from tests.transports.worker_process import WorkerProcess

ZONE = b"\7example\0"
LINES = "".join(f"n{number} A 192.0.2.{number}\n" for number in range(1, 60))
BRIEF = "".join(f"n{number} 1 A 192.0.2.{number}\n" for number in range(1, 9))


class SignedUpstream(Upstream):
    """The server of a zone that is signed today."""

    def __init__(self, lines=LINES, days_ahead=0):
        super().__init__()
        now_s = time.time() + days_ahead * DAY_S
        times = {"inception_s": now_s - DAY_S, "expiration_s": now_s + DAY_S}
        self.zone = SignedZone("example.", lines, **times)
        self.host = SignedHost(self.zone, {})

    def reply_to(self, query, is_tcp=False):
        """Return what the zone says, to a name in the letters of the question."""
        return self.host.reply(query)


@pytest.fixture
def signed_worker(own_zones, data_path, tmp_path):
    need("native")

    def start(server):
        anchors = tmp_path / "anchors"
        anchors.write_text("".join(f"example. IN DS {rdata}\n" for rdata in server.zone.ds()))
        settings = stub(server, validation=True, trust_anchors=str(anchors))
        return WorkerProcess(own_zones, **settings)

    return start


def test_the_core_validates_the_answers_of_a_signed_zone(signed_worker):
    with SignedUpstream() as server, signed_worker(server) as worker:
        ask(worker, "n1.example.")
        for number in range(2, 40):
            options = {"want_dnssec": bool(number % 2), "flags": dns.flags.RD | dns.flags.AD}
            reply = ask(worker, f"N{number}.example.", **options)
            assert addresses(reply) == [f"192.0.2.{number}"] and reply.flags & dns.flags.AD
            has_signature = any(each.rdtype == dns.rdatatype.RRSIG for each in reply.answer)
            assert has_signature is bool(number % 2)
        count = worker.count()
        assert count["recursion_native"] >= 20 and count["recursion_secure"] == 39
        asked = len(server.asked)
        assert ask(worker, "n2.example.", want_dnssec=True).flags & dns.flags.AD
        assert len(server.asked) == asked, "the signatures were kept too"


def test_what_is_badly_signed_is_bogus_whoever_asks_first(signed_worker):
    with SignedUpstream() as server, signed_worker(server) as worker:
        ask(worker, "n1.example.")
        [other] = server.zone.claim("n2.example.", A).answer
        moved = OwnedRRset(b"\2n3" + ZONE, other.rrset)
        server.host.lies[moved.owner, A] = Claim(Question(moved.owner, A), 0, (moved,))
        assert ask(worker, "n3.example.").rcode() == 2
        assert addresses(ask(worker, "n4.example.")) == ["192.0.2.4"]
        assert worker.count()["recursion_bogus"] == 1


def test_the_core_leaves_the_root_key_sentinel_to_python(signed_worker):
    name = "root-key-sentinel-is-ta-12345"
    with SignedUpstream(f"{LINES}{name} A 192.0.2.1\n") as server, signed_worker(server) as worker:
        ask(worker, "n1.example.")
        assert ask(worker, f"{name}.example.").rcode() == 2


def test_a_client_that_validates_by_itself_gets_what_the_server_says(signed_worker):
    with SignedUpstream() as server, signed_worker(server) as worker:
        ask(worker, "n1.example.")
        known = worker.count()["recursion_native"]
        reply = ask(worker, "n2.example.", flags=dns.flags.RD | dns.flags.CD)
        assert addresses(reply) == ["192.0.2.2"]
        assert worker.count()["recursion_native"] == known + 1


def test_random_names_of_a_signed_zone_end_at_the_cached_proofs(signed_worker):
    with SignedUpstream() as server, signed_worker(server) as worker:
        ask(worker, "n1.example.")
        for number in range(40):
            assert ask(worker, f"x{number}.example.").rcode() == 3
        assert len(server.asked) < 15


def test_when_servers_fall_silent_what_was_validated_is_told_as_stale(signed_worker):
    with SignedUpstream(BRIEF) as server, signed_worker(server) as worker:
        ask(worker, "n1.example.")
        learnt = ask(worker, "n2.example.")
        server.delay_s = None
        outlive(learnt)
        reply = ask(worker, "n2.example.", want_dnssec=True)
        assert addresses(reply) == ["192.0.2.2"] and codes(reply) == [3]
        assert any(each.rdtype == dns.rdatatype.RRSIG for each in reply.answer)
