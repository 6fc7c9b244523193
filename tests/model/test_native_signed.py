"""What the native core makes of a signed zone's reply, against what the definition makes of it.

From a reply that the core validates, the resolver and its validator must make the same message, AD
included.  Replies are those of a real zone, whole or with something wrong in them.
"""

import struct
from functools import lru_cache

import dns.flags
import dns.message
import dns.name
import dns.rdata
import dns.rdatatype
import dns.rrset
import pytest
from hypothesis import event, given
from hypothesis import strategies as st

from dns_node.dns.answer.query import Query
from dns_node.dns.answer.respond import AnswerSettings, Client, Recurse
from dns_node.dns.answer.sections import Sections
from dns_node.resolver.budget import CHECKS_BEFORE
from dns_node.resolver.pipeline.client_reply import compose_reply
from dns_node.resolver.question import Ask, Outcome, Question, Replied
from dns_node.wire.edns import Edns
from dns_node.wire.rrtypes import AAAA, CNAME, MX, NS, RRSIG, TXT, A
from tests.examples import examples
from tests.model.native import native
from tests.resolver.signed_zone import SignedZone
from tests.resolver.signing import DAY_S, NOW_S, key, sign
from tests.resolver.validator.hosts import world_of

pytestmark = pytest.mark.needs("native")

ZONE = b"\7example\0"
LINES = (
    """
    www A 192.0.2.1
    www A 192.0.2.2
    cdn CNAME www
    far CNAME www.other.
    mail MX 10 www
    mail TXT "hello"
    *.wild A 192.0.2.9
    sub NS ns.sub
    """
    + "".join(f"c{number} CNAME c{number + 1}\n" for number in range(5))
    + "c5 A 192.0.2.5"
)
NAMES = ["www", "cdn", "mail", "far", "no", "a.wild", "wild", "sub", "@"]
KINDS = {
    "P-256": {"algorithms": (13,)},
    "P-384 and NSEC3": {"algorithms": (14,), "denial": "nsec3", "iterations": 2, "salt": b"ab"},
    "Ed25519 and opt-out": {"algorithms": (15,), "denial": "nsec3", "is_opt_out": True},
    "RSA": {"algorithms": (8,)},
    "RSA with SHA-512": {"algorithms": (10,), "denial": "nsec3"},
    "two algorithms": {"algorithms": (13, 15)},
    "Ed448": {"algorithms": (16,)},
}
HANDED_UP = ["two algorithms", "Ed448"]
TYPES = [A, A, A, AAAA, MX, TXT, CNAME]


class Signed:
    """A signed zone of one kind, its server, and a resolver that knows its keys."""

    def __init__(self, kind: str):
        self.zone = SignedZone("example.", LINES, **KINDS[kind])
        root = SignedZone(".", children=(self.zone,))
        self.world, hosts = world_of(root, self.zone)
        self.host = hosts[ZONE]
        self.host.addresses[b"\3sub" + ZONE] = "192.0.2.99"
        self.world.now_s = NOW_S
        self.resolver = self.world.resolver(
            "192.0.2.1", validates=True, synthesizes=False, trust_anchors=root.anchors(),
            mixes_case=False, has_cookies=False,
        )  # fmt: skip
        self.world.play(self.resolver, Question(b"\4mail" + ZONE, A))
        cut = self.resolver.fast_path_zone(b"\4mail" + ZONE, NOW_S)
        assert cut is not None and cut.apex == ZONE
        self.keys = [(each.tag, each.rdata) for each in cut.keys]

    def reply(self, qname: str, qtype: int) -> dns.message.Message:
        """Return what the zone's server says."""
        return self.host.reply(dns.message.make_query(qname, qtype, want_dnssec=True))


signed = lru_cache(maxsize=None)(Signed)


def define(of: Signed, question: Question, message: bytes, is_do: bool):
    """Return what the definition keeps of *message*: (message, TTL), None for a failure."""
    of.resolver.cache.flush_all()
    resolution = of.resolver.resolve(question, NOW_S)
    [ask] = resolution.begin(NOW_S)
    assert isinstance(ask, Ask)
    end = 12 + len(question.qname) + 4
    octets = ask.query[:2] + message[2:12] + ask.query[12:end] + message[end:]
    actions = resolution.feed(Replied(ask.number, octets, 0.01), NOW_S)
    outcomes = [action for action in actions if isinstance(action, Outcome)]
    if not outcomes or resolution.budget.spent.queries > 1:
        return None
    asked = question.qname + struct.pack(">HH", question.qtype, 1)
    edns = Edns(1232, 0, is_do, {})
    query = Query(0, 0x0100, 0, asked, question.qname, question.qtype, 1, edns, 0)
    recurse = Recurse(query, question.qname, Sections(), Client("127.0.0.1", 5300))
    resolved = compose_reply(recurse, outcomes[0], AnswerSettings())
    assert resolved.error is None
    return resolved.message, resolved.ttl_s


CORE = native and native.Core()
RECURSION = native and native.Recursion(CORE)


def evaluate(of: Signed, question: Question, message: bytes, is_do: bool):
    """Return what the core keeps of *message*, None when it hands it up."""
    RECURSION.configure([], [])
    return RECURSION.judge(
        message, question.qname, question.qtype, len(ZONE), False, of.keys, is_do, NOW_S
    )


def as_question(qname: str, qtype: int) -> Question:
    return Question(dns.name.from_text(qname).to_wire(), qtype)


FAULTS = [
    "dropped", "foreign", "expired", "early", "reversed", "labels", "twice", "other signer",
    "soon over", "smaller TTL", "larger TTL", "another record", "two digits", "short",
    "rcode", "servers",
]  # fmt: skip


def spoil(of: Signed, reply: dns.message.Message, fault: str, number: int) -> None:
    """Put a fault into one RRset of *reply*, or what may look like one."""
    section = reply.answer or reply.authority
    covered = [each for each in section if each.rdtype != RRSIG]
    if fault == "rcode":
        reply.set_rcode((0, 3)[number % 2])
    if fault == "servers":
        for rrtype, rdatas in ((NS, "rdatas"), (RRSIG, "signatures")):
            octets = getattr(of.zone.nodes[ZONE][NS], rdatas)
            made = [dns.rdata.from_wire(1, rrtype, each, 0, len(each)) for each in octets]
            reply.authority.append(dns.rrset.from_rdata_list(of.zone.origin, 3600, made))
    if not covered or fault in ("rcode", "servers"):
        return
    rrset = covered[number % len(covered)]
    found = [e for e in section if e.rdtype == RRSIG and e.name == rrset.name]
    signatures = [e for e in found if e[0].type_covered == rrset.rdtype]
    if not signatures:
        return
    [old] = signatures
    by, signer, times, labels = of.zone.zsks[0], of.zone.origin, (-DAY_S, DAY_S), None
    match fault:
        case "dropped":
            section.remove(old)
            return
        case "smaller TTL" | "larger TTL":
            (old, rrset)[number % 2].ttl = 20 if fault == "smaller TTL" else 90_000
            return
        case "another record":
            if rrset.rdtype == A:
                rrset.add(dns.rdata.from_text("IN", "A", "192.0.2.77"))
            return
        case "two digits" | "short":
            octets = old[0].to_wire()
            octets = octets[:-1] if fault == "short" else octets[:-9] + b"ab" + octets[-7:]
            section[section.index(old)] = dns.rrset.from_rdata(
                old.name, old.ttl, dns.rdata.from_wire(1, RRSIG, octets, 0, len(octets))
            )
            return
        case "foreign":
            by = key(of.zone.algorithms[0], "somebody else")
        case "expired":
            times = -2 * DAY_S, -1
        case "early":
            times = 1, DAY_S
        case "reversed":
            times = DAY_S, -DAY_S
        case "soon over":
            times = -DAY_S, number % 5000
        case "labels":
            labels = number % 4
        case "other signer":
            signer = dns.name.root if number % 2 else rrset.name
    octets = sign(rrset, by, signer, NOW_S + times[0], NOW_S + times[1], labels)
    rdata = dns.rdata.from_wire(1, RRSIG, octets, 0, len(octets))
    fresh = dns.rrset.from_rdata(old.name, old.ttl, rdata)
    if fault == "twice":
        section.append(fresh)
    else:
        section[section.index(old)] = fresh


@examples(150)
@given(
    st.sampled_from(list(KINDS)),
    st.sampled_from(NAMES),
    st.sampled_from(TYPES),
    st.none() | st.sampled_from(FAULTS),
    st.integers(0, 5000),
    st.none() | st.none() | st.none() | st.tuples(st.integers(0, 2000), st.integers(0, 255)),
    st.booleans(),
)
def test_what_the_core_validates_is_what_the_definition_validates(
    kind, name, qtype, fault, number, damage, is_do
):
    of = signed(kind)
    qname = "example." if name == "@" else f"{name}.example."
    question = as_question(qname, qtype)
    reply = of.reply(qname, qtype)
    if fault is not None:
        spoil(of, reply, fault, number)
    message = reply.to_wire(max_size=65535)
    if damage is not None:
        start = 12 + len(question.qname) + 4
        at = start + damage[0] % max(1, len(message) - start)
        message = message[:at] + bytes([damage[1]]) + message[at + 1 :]
    kept = evaluate(of, question, message, is_do)
    event(f"{fault}: {'handed up' if kept is None else 'taken'}")
    if kept is not None:
        assert kept == define(of, question, message, is_do)


EVERYDAY = [("www", A), ("cdn", A), ("mail", MX), ("mail", TXT), ("www", AAAA), ("cdn", AAAA)]


@pytest.mark.parametrize("kind", [kind for kind in KINDS if kind not in HANDED_UP])
def test_everyday_replies_of_signed_zones_are_not_handed_up(kind):
    of = signed(kind)
    for name, qtype in EVERYDAY:
        qname = f"{name}.example."
        question, message = as_question(qname, qtype), of.reply(qname, qtype).to_wire()
        for is_do in (False, True):
            kept = evaluate(of, question, message, is_do)
            assert kept is not None, (name, qtype)
            assert kept[0][3] & 0x20, "AD is set"
            assert kept == define(of, question, message, is_do)


@pytest.mark.parametrize("kind", HANDED_UP)
def test_signatures_that_only_python_can_judge_are_handed_up(kind):
    of = signed(kind)
    message = of.reply("www.example.", A).to_wire()
    assert evaluate(of, as_question("www.example.", A), message, True) is None


@pytest.mark.parametrize("fault", ["dropped", "foreign", "expired", "early", "labels", "short"])
def test_what_is_badly_signed_is_handed_up(fault):
    of = signed("P-256")
    for qtype in (A, AAAA):
        reply = of.reply("www.example.", qtype)
        spoil(of, reply, fault, 0)
        question = as_question("www.example.", qtype)
        assert evaluate(of, question, reply.to_wire(), True) is None


def test_a_reply_that_costs_more_checks_than_python_counts_is_handed_up():
    of = signed("P-256")
    for number in range(5):
        qname = f"c{number}.example."
        kept = evaluate(of, as_question(qname, A), of.reply(qname, A).to_wire(), True)
        assert (kept is not None) is (6 - number <= CHECKS_BEFORE)


@pytest.mark.parametrize("name", ["no", "a.wild", "far", "sub"])
def test_what_needs_more_than_the_zone_s_word_for_the_name_is_handed_up(name):
    of, qname = signed("P-256"), f"{name}.example."
    assert evaluate(of, as_question(qname, A), of.reply(qname, A).to_wire(), True) is None


@pytest.mark.parametrize("is_do", [False, True])
@pytest.mark.parametrize(("qname", "qtype"), [("mail", MX), ("cdn", A), ("cdn", TXT)])
def test_rfc4034_6_2_capitals_in_signed_data_are_valid_and_kept(qname, qtype, is_do):
    of, question = signed("P-256"), as_question(f"{qname}.example.", qtype)
    message = of.reply(f"{qname}.example.", qtype).to_wire().replace(b"\3www", b"\3WwW", 1)
    kept = evaluate(of, question, message, is_do)
    assert kept is not None and kept == define(of, question, message, is_do)
    reply = dns.message.from_wire(kept[0])
    assert reply.flags & dns.flags.AD and str(reply.answer[0][0]).endswith("WwW.example.")
