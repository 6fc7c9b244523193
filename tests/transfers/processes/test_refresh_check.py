"""The version of a secondary zone that a check ends with, before and after expiry."""

import asyncio
import select
import socket
from contextlib import ExitStack
from dataclasses import dataclass, replace

import dns.edns
import dns.flags
import dns.message
import dns.rcode
import dns.rdatatype
import pytest

from dns_node.features.transfers.processes.copying import ZoneRefresher
from dns_node.features.transfers.processes.incoming import Offer, Outdated
from dns_node.features.transfers.processes.refresh_check import RefreshCheck
from dns_node.features.transfers.processes.refresh_schedule import RefreshSchedule
from dns_node.features.transfers.processes.zone_progress import FAILURES_MIN, ZoneProgress
from dns_node.features.transfers.secondary_zone_changes import change_of
from dns_node.service.alarms import Alarms
from dns_node.service.reports.answer import Done
from dns_node.service.requests.request import Actor, Edits
from dns_node.transfers.client import Primary
from dns_node.transfers.refresh import Version
from dns_node.wire.edns_codes import EXPIRE
from dns_node.wire.soa import SoaTimers, is_later
from tests.cli.query.servers import reply_to, serve
from tests.transfers.processes.test_incoming import APEX, NS, WANTED, a, reply, soa
from tests.transfers.processes.test_signed_copies import SigningSite
from tests.worlds import WORLD

FRESH_S, EXPIRED_S = 100, 700


@dataclass
class Server:
    """A primary; *www* is the last octet of that name's address."""

    serial: int
    www: int = 1
    is_lame: bool = False
    is_authoritative: bool = True
    has_transfers: bool = True
    queries: int = 0
    has_edns: bool = True
    expire_s: int | None = None

    def answer(self, octets, _transport):
        self.queries += 1
        query = dns.message.from_wire(octets)
        is_transfer = query.question[0].rdtype != dns.rdatatype.SOA
        if self.is_lame or (is_transfer and not self.has_transfers):
            return [reply_to(octets, rcode=dns.rcode.REFUSED)]
        if query.edns == 0 and not self.has_edns:
            return [reply_to(octets, rcode=dns.rcode.FORMERR)]
        first = soa(self.serial)
        if is_transfer:
            return [reply(octets, [first, NS, a("ns", 1), a("www", self.www), first])]
        message = dns.message.from_wire(reply(octets, [first]))
        if self.is_authoritative:
            message.flags |= dns.flags.AA
        if self.expire_s is not None and any(each.otype == EXPIRE for each in query.options):
            option = dns.edns.GenericOption(EXPIRE, self.expire_s.to_bytes(4, "big"))
            message.use_edns(options=[option])
        return [message.to_wire()]


class Secondary(SigningSite):
    """A leader that transferred serial 5 at time 0, with an EXPIRE of 600 seconds."""

    def __init__(self, folder):
        super().__init__(folder)
        self.copy()
        self.schedule = RefreshSchedule()
        self.schedule.lead(True, 0)
        self.zone = ZoneProgress(APEX, (), 0, serial=5, timers=SoaTimers(1, 1, 600))
        self.schedule.follow(self.zone, 0)

    async def query(self, copy, primary):
        return self.fetcher.check(WANTED, primary)

    async def transfer(self, copy, primary, **options):
        if fetched := self.fetcher.fetch(WANTED, primary, **options):
            operation, conditions = change_of(fetched[0])
            edits = Edits((operation,), conditions)
            assert isinstance(
                await self.node.store.change(Actor.of_node("transfer", "0"), edits), Done
            )

    def refresh(self, now_s, *servers):
        """Check the zone; return the stored last octet of www, and the time of expiry."""
        with ExitStack() as stack:
            ports = [stack.enter_context(serve(each.answer)) for each in servers]
            self.zone.primaries = tuple(Primary("127.0.0.1", port) for port in ports)
            result = asyncio.run(RefreshCheck(self.schedule, self.zone, self, lambda: now_s).run())
            self.fetcher.streams.close()
        self.schedule.end(self.zone, result, now_s, 0.0)
        return self.shown()["www"], self.zone.expires_s


@pytest.fixture
def site(tmp_path):
    site = Secondary(tmp_path)
    yield site
    site.node.close()


@pytest.mark.parametrize(
    "first", [Server(5), Server(4), Server(5, is_lame=True), Server(7, has_transfers=False)]
)
def test_a_later_version_is_found_at_the_second_primary(site, first):
    assert site.refresh(FRESH_S, first, Server(6, 2)) == (2, 700)


@pytest.mark.parametrize(
    ("servers", "expires_s"),
    [
        ([Server(5, 2)], 700),
        ([Server(4, 2)], 600),
        ([Server(4, 2), Server(5), Server(5, is_lame=True)], 700),
        ([Server(5, has_edns=False)], 700),
        ([Server(5, is_authoritative=False)], 700),
        ([Server(5, is_authoritative=False, has_transfers=False)], 600),
        ([Server(5, expire_s=520), Server(5, expire_s=550)], 650),
        ([Server(5, expire_s=10)], 600),
        ([Server(5, expire_s=9999)], 700),
    ],
)
def test_only_a_primary_that_has_the_zone_extends_its_life(site, servers, expires_s):
    assert site.refresh(FRESH_S, *servers) == (1, expires_s)


@pytest.mark.parametrize("orders", [(), ("on",), ("on", "off")])
@pytest.mark.parametrize("serial", [4, 5, 7])
def test_an_expired_zone_is_replaced_whatever_the_serial(site, serial, orders):
    for order in orders:
        site.order(order)
    before = site.header().serial
    assert site.refresh(EXPIRED_S, Server(2**32 - 1, 3), Server(serial, 2)) == (2, 1300)
    assert site.is_signed() == (orders == ("on",))
    assert is_later(site.header().serial, before) if orders else site.header().serial == serial


@pytest.mark.parametrize("is_signed", [False, True])
def test_an_unchanged_zone_returns_after_a_transfer_and_needs_no_commit(site, is_signed):
    if is_signed:
        site.order("on")
    applied = site.node.machine.applied()
    assert site.refresh(EXPIRED_S, Server(5, has_transfers=False)) == (1, 600)
    assert site.refresh(EXPIRED_S, Server(5)) == (1, 1300)
    assert site.node.machine.applied() == applied


def test_a_follower_takes_a_lower_serial_only_if_the_zone_expired_on_the_leader(site):
    site.schedule.lead(False, 0)
    assert site.refresh(EXPIRED_S, Server(4, 2)) == (1, 600)
    site.schedule.hear({APEX: EXPIRED_S}, EXPIRED_S)
    assert site.refresh(EXPIRED_S, Server(4, 2)) == (2, 1300)


def test_a_lower_serial_does_not_replace_a_version_that_arrived_meanwhile(site):
    site.refresh(EXPIRED_S, Server(6))
    with serve(Server(4).answer) as port, pytest.raises(Outdated):
        site.fetcher.fetch(
            WANTED, Primary("127.0.0.1", port), is_forced=False, replacement=Offer(4, 5)
        )


def test_a_later_version_that_fails_to_transfer_raises_an_alarm(site):
    for _ in range(FAILURES_MIN):
        assert site.refresh(FRESH_S, Server(6, has_transfers=False), Server(5)) == (1, 700)
    assert list(site.schedule.alarms.active(Alarms(WORLD.clock), FRESH_S))
    site.refresh(FRESH_S, Server(6, is_lame=True), Server(5))
    assert not list(site.schedule.alarms.active(Alarms(WORLD.clock), FRESH_S))


def test_a_missing_zone_needs_no_soa_query_once_its_primary_has_answered(site):
    server, missing = Server(5), replace(WANTED, apex=b"\7missing\0")
    with serve(server.answer) as port:
        primary = Primary("127.0.0.1", port)
        site.fetcher.check(WANTED, primary)
        assert site.fetcher.check(missing, primary).version is Version.LATER
        site.fetcher.streams.close()
    assert server.queries == 1


def test_a_new_process_reports_nothing_before_it_knows_the_zones(tmp_path):
    """From a leader, an empty report would revive expired zones on the other nodes."""
    Secondary(tmp_path).node.close()
    node, process = socket.socketpair(type=socket.SOCK_SEQPACKET)
    with node, process:
        with pytest.raises(TimeoutError):
            asyncio.run(asyncio.wait_for(ZoneRefresher(str(tmp_path), process, WORLD).run(), 0.01))
        assert not select.select([node], [], [], 0)[0]
