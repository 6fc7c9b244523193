"""An update takes all acknowledged changes into account, even at a node that is behind."""

import asyncio
import base64
import json
from contextlib import closing

import dns.message
import dns.rcode
import dns.tsig
import dns.update
import pytest
from twisted.internet.task import Clock

from dns_node.cluster.operations.settings import PutSetting
from dns_node.cluster.replication.leader_calls import NotServedError
from dns_node.features.transfers.exchange import (
    CATCH_UP_BURST,
    CATCH_UP_INTERVAL_S,
    LimitedCatchUps,
)
from dns_node.features.transfers.processes.messages import RelayedRequest
from dns_node.service.changes.leader_messages import CHANGE
from dns_node.transports.catch_up_queue import UNAUTHENTICATED_MAX, CatchUpQueue
from tests.cluster.operations.keyrings import first_keyring
from tests.interfaces.fake_node import FakeNode, ask, session_at
from tests.interfaces.follower import CATCH_UP, Follower
from tests.transfers.processes.exchange_process import ExchangeProcess

OLD, NEW = (base64.b64encode(each * 32).decode() for each in (b"o", b"n"))
KEY, NEW_KEY = (f"ACCOUNT ddns tsig hmac-sha256:{each} allow update" for each in (OLD, NEW))
DELETE, READ_ONLY = "ACCOUNT ddns delete", "ACCOUNT ddns allow read"
RULE = PutSetting("transfers.rules", '["allow update from 192.0.2.0/24"]')
NO_RULE = PutSetting("transfers.rules", None)
LIST = PutSetting("zone_access example.com.", '{"update_from":["192.0.2.0/24"]}')
NO_LIST = PutSetting("zone_access example.com.", None)


def office(**fields):
    return PutSetting(
        "views", json.dumps([{"name": "office", "networks": ["10.0.0.0/8"]} | fields])
    )


class Site:
    """A leader with example.com, and a follower that gets the updates."""

    def __init__(self, folder):
        self.leader = FakeNode(folder)
        self.follower = Follower(folder / "follower", self.leader)
        self.leader.store.keys = self.follower.store.keys = lambda: first_keyring()[1]
        self.exchange = ExchangeProcess(self.follower, folder)
        self.do("ADD: www.example.com 60 A 192.0.2.1")

    def do(self, *changes):
        """Run console lines and operations at the leader."""
        for each in changes:
            if isinstance(each, str):
                assert ask(session_at(self.leader), each).exit_status == 0
            else:
                assert asyncio.run(self.leader.apply(each)).changed

    def begin(self, changes, secret):
        """Make *changes*, and let the follower use them for an update."""
        self.do(*changes)
        self.rcodes(addition(secret, "first"))
        self.follower.rounds.clear()
        self.exchange.batches.clear()

    def rcodes(self, *messages):
        """Return the rcode or the TSIG error for each of *messages*."""
        requests = [RelayedRequest("192.0.2.1", 5353, "udp", each) for each in messages]
        replies = [dns.message.from_wire(each, False) for each in self.exchange.answer(*requests)]
        return [dns.rcode.to_text(each.tsig_error or each.rcode(), True) for each in replies]

    def has_record(self, option=""):
        """Return whether the leader has the record of `addition`."""
        return "192.0.2.7" in str(ask(session_at(self.leader), f"SHOW pc.example.com A {option}"))


def addition(secret, name="pc", zone="example.com", present="www"):
    message = dns.update.UpdateMessage(zone, keyring=secret and dns.tsig.Key("ddns", secret))
    message.present(present)
    message.add(name, 60, "A", "192.0.2.7")
    return message.to_wire()


@pytest.fixture
def site(tmp_path):
    made = Site(tmp_path)
    with closing(made.leader), closing(made.follower):
        yield made


SCENARIOS = {
    "replaced secret": ([KEY], [NEW_KEY], OLD, "BADSIG"),
    "new secret": ([KEY], [NEW_KEY], NEW, "NOERROR"),
    "secret sealed again": ([KEY], [KEY], OLD, "NOERROR"),
    "new key": ([], [KEY], OLD, "NOERROR"),
    "deleted account": ([KEY], [DELETE], OLD, "BADKEY"),
    "account without its key": ([KEY], [DELETE, "ACCOUNT ddns allow update"], OLD, "BADKEY"),
    "recreated account": ([KEY], [DELETE, KEY], OLD, "NOERROR"),
    "new right": ([KEY, READ_ONLY], ["ACCOUNT ddns allow update"], OLD, "NOERROR"),
    "new rule": ([], [RULE], None, "NOERROR"),
    "deleted rule": ([RULE], [NO_RULE], None, "REFUSED"),
    "new access list": ([], [LIST], None, "NOERROR"),
    "suspended zone": ([KEY], ["ZONE suspend example.com"], OLD, "NOTAUTH"),
    "private zone": ([KEY], [office(zones=["example.com"])], OLD, "NOTAUTH"),
    "public zone": ([KEY, office(zones=["example.com"])], [office()], OLD, "NOERROR"),
}


@pytest.mark.parametrize("lag", ["store", "keys", "store, handed back"])
@pytest.mark.parametrize("name", SCENARIOS)
def test_the_latest_change_decides(site, name, lag):
    known, missed, secret, expected = SCENARIOS[name]
    site.begin(known, secret)
    site.do(*missed)
    site.follower.is_unparsed = "handed back" in lag
    if lag == "keys":
        asyncio.run(site.follower.follow())
    assert site.rcodes(addition(secret)) == [expected]
    assert site.has_record() == (expected == "NOERROR")


@pytest.mark.parametrize(
    ("grant", "revoke", "secret"),
    [(KEY, READ_ONLY, OLD), (RULE, NO_RULE, None), (LIST, NO_LIST, None)],
)
def test_a_client_that_has_lost_its_right_cannot_probe_the_zone(site, grant, revoke, secret):
    site.begin([grant], secret)
    assert site.rcodes(addition(secret, present="absent")) == ["NXDOMAIN"]
    site.do(revoke)
    assert site.rcodes(addition(secret, present="absent")) == ["REFUSED"]


@pytest.mark.parametrize("is_joining", [True, False])
@pytest.mark.parametrize(
    ("view", "secret"), [(office(keys=["ddns"]), OLD), (office(networks=["192.0.2.0/24"]), None)]
)
def test_an_update_changes_the_view_that_its_client_is_in_now(site, view, secret, is_joining):
    site.begin([KEY, RULE, office() if is_joining else view], secret)
    site.do(view if is_joining else office())
    assert site.rcodes(addition(secret)) == ["NOERROR"]
    assert site.has_record("view=office")
    assert site.has_record() != is_joining


@pytest.mark.parametrize(
    ("change", "expected"), [(NEW_KEY, "BADSIG"), (office(keys=["ddns"]), "NOERROR")]
)
def test_a_change_counts_that_overtakes_a_large_update(site, change, expected):
    site.begin([KEY, office()], OLD)
    message = dns.update.UpdateMessage("example.com", keyring=dns.tsig.Key("ddns", OLD))
    for name in ("pc", *(f"h{n}" for n in range(100))):
        message.add(name, 60, "A", "192.0.2.7")
    replica, propose = site.follower.replica, site.follower.replica.propose

    def propose_late(*arguments, **options):
        replica.propose = propose
        site.do(change)
        return propose(*arguments, **options)

    replica.propose = propose_late
    assert site.rcodes(message.to_wire()) == [expected]
    assert not site.has_record()
    assert site.has_record("view=office") == (expected == "NOERROR")


def test_a_new_zone_takes_updates(site):
    site.begin([KEY], OLD)
    site.do("ADD: www.example.org 60 A 192.0.2.1")
    assert site.rcodes(addition(OLD, zone="example.org")) == ["NOERROR"]


def test_updates_that_arrive_together_reach_the_node_together_and_need_no_catch_up(site):
    site.begin([KEY], OLD)
    assert site.rcodes(addition(OLD, "a"), addition(OLD, "b")) == ["NOERROR"] * 2
    assert (len(site.exchange.batches), set(site.follower.rounds)) == (1, {CHANGE})


def test_a_malformed_record_fails_only_its_own_update(site):
    site.begin([RULE], None)
    short_address = addition(None)[:-6] + b"\0\3abc"
    assert site.rcodes(short_address, addition(None)) == ["FORMERR", "NOERROR"]


def test_a_flood_shares_its_catch_ups_and_leaves_room_for_signed_updates(site):
    site.begin([KEY], OLD)
    site.do("ADD: www.example.org 60 A 192.0.2.1")
    flood = [addition(None), addition(NEW)] * UNAUTHENTICATED_MAX
    *refused, signed = site.rcodes(*flood, addition(OLD, zone="example.org"))
    assert set(refused[:UNAUTHENTICATED_MAX]) == {"REFUSED", "BADSIG"}
    assert set(refused[UNAUTHENTICATED_MAX:]) == {"SERVFAIL"}
    assert (signed, site.follower.rounds) == ("NOERROR", [CATCH_UP] * 3 + [CHANGE])


def test_a_node_that_is_cut_off_claims_nothing(site):
    site.begin([KEY], OLD)
    site.leader.replica.access.outage = NotServedError("There is no leader.")
    messages = addition(OLD), addition(NEW), addition(None), addition(OLD, zone="example.org")
    assert set(site.rcodes(*messages)) == {"SERVFAIL"}


def test_a_request_does_not_share_a_catch_up_that_began_before_it():
    started, results = [], []
    queue = CatchUpQueue(started.append, 10)
    for _ in range(3):
        queue.hold(results.append)
    started[0](True)
    started[1](False)
    assert (len(started), results) == (2, [True, False, False])


def test_catch_ups_for_unauthenticated_clients_have_a_limited_rate(tmp_path):
    clock, rounds = Clock(), []

    async def catch_up():
        rounds.append(clock.seconds())
        return True

    limited = LimitedCatchUps(clock, tmp_path, catch_up)
    for _ in range(1000):
        limited.queue.hold(bool)
        clock.advance(CATCH_UP_INTERVAL_S / 100)
    assert CATCH_UP_BURST < len(rounds) <= CATCH_UP_BURST + 10


def unsigned(octets):
    message = dns.message.from_wire(octets, False)
    message.tsig = None
    return message.to_wire()


@pytest.mark.parametrize(("present", "rcode"), [("www", "NOERROR"), ("nobody", "NXDOMAIN")])
def test_an_unsigned_retry_gets_the_result_of_its_signed_original(site, present, rcode):
    site.begin([KEY], OLD)
    original = addition(OLD, present=present)
    assert site.rcodes(original, unsigned(original)) == [rcode, rcode]
    assert site.rcodes(unsigned(original)) == [rcode]


def test_an_unsigned_retry_changes_nothing(site):
    site.begin([KEY], OLD)
    site.rcodes(original := addition(OLD))
    site.do("REMOVE: pc.example.com A 192.0.2.7")
    site.rcodes(unsigned(original))
    assert not site.has_record()


def test_only_the_same_message_from_the_same_address_is_a_retry(site):
    site.begin([KEY], OLD)
    site.rcodes(original := addition(OLD), forged := addition(NEW, "forged"))
    retry = unsigned(original)
    other_id, other_data = bytes([retry[0] ^ 1]) + retry[1:], retry[:-1] + b"\x08"
    assert site.rcodes(other_id, other_data, unsigned(forged)) == ["REFUSED"] * 3
    [reply] = site.exchange.answer(RelayedRequest("192.0.2.2", 5353, "udp", retry))
    assert dns.message.from_wire(reply).rcode() == dns.rcode.REFUSED


def compose(*lines):
    """Return an unsigned update; each of *lines* is a method of the message and its arguments."""
    message = dns.update.UpdateMessage("example.com", id=1)
    for method, *arguments in lines:
        getattr(message, method)(*arguments)
    return message.to_wire()


SET = ("replace", "pc", 60, "A", "192.0.2.7")
CLAIM = (("absent", "pc"), SET)
PADDING = [("add", f"h{n}", 60, "A", "192.0.2.9") for n in range(100)]


def shown(site):
    return str(ask(session_at(site.leader), "SHOW pc.example.com").lines)


@pytest.mark.parametrize("padding", [[], PADDING], ids=["small", "large"])
@pytest.mark.parametrize(
    "later",
    [
        "REMOVE: pc.example.com A 192.0.2.7",
        "ADD: pc.example.com 60 A 192.0.2.8",
        "ADD: pc.example.com 300 A 192.0.2.7",
        "ADD: pc.example.com 60 TXT later",
    ],
)
def test_equal_octets_are_a_new_update_after_a_change_of_their_records(site, later, padding):
    site.begin([RULE], None)
    octets = compose(("delete", "pc"), SET, *padding)
    assert site.rcodes(octets) == ["NOERROR"]
    wanted = shown(site)
    for _ in range(3):
        site.do(later)
        assert shown(site) != wanted
        assert site.rcodes(octets) == ["NOERROR"]
        assert shown(site) == wanted


def test_a_retry_succeeds_despite_its_prerequisites_and_changes_of_other_names(site):
    site.begin([RULE], None)
    assert site.rcodes(compose(*CLAIM)) == ["NOERROR"]
    site.do("ADD: other.example.com 60 A 192.0.2.8")
    assert site.rcodes(compose(*CLAIM)) == ["NOERROR"]
    site.do("ADD: pc.example.com 60 A 192.0.2.8")
    assert site.rcodes(compose(*CLAIM)) == ["YXDOMAIN"]


def test_a_retry_does_not_apply_what_the_original_had_to_ignore(site):
    site.begin([RULE, "ADD: pc.example.com 60 A 192.0.2.7"], None)
    octets = compose(("add", "pc", 60, "CNAME", "www"), ("delete", "pc", "A"))
    assert site.rcodes(octets) == site.rcodes(octets) == ["NOERROR"]
    assert "CNAME" not in shown(site)
