"""A round of checks takes at most a day, however many zones there are and whoever leads."""

import asyncio
from types import SimpleNamespace

import pytest

from dns_node.service.zone_rounds import DAY_S, ZoneRounds

TICK_S = 600


class Site:
    """A store with *count* zones, and the checks that its leaders have made."""

    def __init__(self, count):
        self.zones = [b"%d" % number for number in range(count)]
        self.now_s, self.checked = 1234, []

    async def check(self, apex, is_repeat):
        self.checked.append(apex)

    def lead(self, duration_s):
        """Let a new leader work for *duration_s*."""

        async def plan(name, work):
            return work(SimpleNamespace(zones=lambda: ((apex, None) for apex in self.zones)))

        store = SimpleNamespace(plan=plan, now_ms=lambda: self.now_s * 1000)
        rounds = ZoneRounds(lambda: self.now_s, self.check, 4)
        asyncio.run(rounds.begin(SimpleNamespace(store=store), lambda *_: True))
        for _ in range(int(duration_s) // TICK_S):
            self.now_s += TICK_S
            rounds.advance(1)
            assert not rounds.describe_delay("the check")
        return rounds


def test_many_zones_are_spread_over_a_day():
    site = Site(10_000)
    site.lead(DAY_S / 2)
    assert len(site.checked) == pytest.approx(5000, abs=2)


@pytest.mark.parametrize("count", [100, 10_000])
@pytest.mark.parametrize("elections", [1, 48])
def test_every_zone_is_checked_within_a_day(count, elections):
    site = Site(count)
    for _ in range(elections):
        site.lead(DAY_S / elections)
    assert set(site.checked) == set(site.zones)


def test_the_failure_of_a_check_reaches_the_task_and_the_round_goes_on():
    site = Site(10)
    site.checked = None
    rounds = site.lead(0)
    with pytest.raises(AttributeError):
        rounds.advance(1)
    site.checked = []
    rounds.advance(10)
    assert len(site.checked) == 9
