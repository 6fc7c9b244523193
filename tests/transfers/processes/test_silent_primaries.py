"""A silent primary does not delay the zones that another primary has."""

import asyncio

import pytest

from dns_node.features.transfers.processes.incoming import Offer
from dns_node.features.transfers.processes.refresh_check import RefreshCheck
from dns_node.features.transfers.processes.refresh_queues import BACKLOG_S, PROBE_S
from dns_node.transfers.client import TransferError
from tests.transfers.processes.test_copies import ONE, OTHER, ZONE, copying

TIMEOUT_S = 5


class Primaries:
    """A zone with serial 1, whose first primary has just been silent. None stands for silence."""

    def __init__(self):
        self.schedule, self.now_s = copying(), 0.0
        self.zone = self.schedule.zones[ZONE]
        self.serials = {ONE: None, OTHER: 1}
        self.asked, self.sent = [], []
        assert self.check() == [ONE, OTHER]

    async def query(self, copy, primary):
        self.asked.append(primary)
        await asyncio.sleep(0)
        if self.serials[primary] is None:
            self.now_s += TIMEOUT_S
            raise TransferError("no reply in time")
        return Offer(self.serials[primary], copy.serial)

    async def transfer(self, _copy, primary, **_):
        self.sent.append(primary)

    def check(self, count=1):
        """Run *count* checks at once, which must succeed. Return the primaries that they asked."""

        async def run():
            arguments = self.schedule, self.zone, self, lambda: self.now_s
            return await asyncio.gather(*(RefreshCheck(*arguments).run() for _ in range(count)))

        self.asked = []
        assert not any(result.problem for result in asyncio.run(run()))
        return self.asked


@pytest.fixture
def site():
    return Primaries()


@pytest.mark.parametrize("serial", [None, 0, 1], ids=["missing", "outdated", "current"])
@pytest.mark.parametrize("notified_by", ["", OTHER.host])
def test_no_check_waits_for_it_while_the_other_answers(site, serial, notified_by):
    site.zone.serial, site.zone.notified_by = serial, notified_by
    assert site.check() == [OTHER]


def test_an_expired_zone_does_not_wait_for_it(site):
    site.zone.good_s -= site.zone.timers.expire_s
    assert ONE not in site.check() and site.sent == [OTHER]


def test_only_one_check_at_a_time_tries_it_again(site):
    for _ in range(2):
        site.now_s += PROBE_S
        assert site.check(5).count(ONE) == 1
        assert site.check() == [OTHER]


def test_it_is_first_again_when_it_is_back_and_its_later_serial_is_found(site):
    site.serials[ONE] = 2
    site.now_s += PROBE_S
    assert site.check() == [OTHER, ONE] and site.sent == [ONE]
    assert site.check() == [ONE]


def test_its_notify_is_followed_at_once(site):
    site.serials[ONE], site.zone.notified_by = 2, ONE.host
    assert site.check() == [OTHER, ONE] and site.sent == [ONE]


def test_it_is_asked_if_the_other_fails(site):
    site.serials = {ONE: 1, OTHER: None}
    assert site.check() == [OTHER, ONE]
    assert site.check() == [ONE]


def test_a_backlog_is_not_blamed_on_refresh(site):
    ((_, text),) = site.schedule.queues.backlogs(BACKLOG_S + site.zone.timers.refresh_s)
    assert "REFRESH" not in text
