"""A signed zone validates for a year of rollovers and mishaps, or an alarm says why not.

The nodes are used only as an operator uses them. Each chapter takes the cluster as the one before
left it. Run pytest with `-s` to follow the diary and read the summary.
"""

import re
import shlex
import signal
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.end_to_end.hierarchy.namespace import Namespace
from tests.end_to_end.waiting import eventually
from tests.end_to_end.year.servers import APEX, serial_at
from tests.end_to_end.year.world import DAY_S, HOUR_S, World
from tests.end_to_end.year.year import ALARM_S, STRIDE_S, Year

LIFETIMES_D = {"zsk": 45, "ksk": 170}

pytestmark = [
    pytest.mark.soak,
    pytest.mark.needs("root", "netns", "nft", "faketime"),
    pytest.mark.needs("nsd", "nsd-control", "unbound", "ldns-keygen", "ldns-signzone"),
]


def await_alarm(world: World, n: int, pattern: str) -> re.Match[str]:
    """Wait until node *n* has an alarm that matches *pattern*, and return the match."""

    def find() -> re.Match[str]:
        alarms = "\n".join(world.status(n)["alarms"])
        found = re.search(pattern, alarms)
        assert found, alarms
        return found

    return eventually(find, 2 * ALARM_S, f"an alarm like {pattern!r}", ignore=(AssertionError,))


def set_clocks(year: Year, ahead_d: dict[int, int]) -> None:
    """Set the clock of each given node so many days ahead, and let the cluster react."""
    year.tell(f"days by which clocks are ahead: {ahead_d}")
    for n, days in ahead_d.items():
        year.world.set_error(n, days * DAY_S)
    year.stride(HOUR_S)


def approach_rollover(year: Year, key: str) -> None:
    """Let time pass until the scheduled rollover of *key* is a day away."""
    year.finish_rollovers()
    while (left_s := int(year.next_rollover_s(key))) > DAY_S:
        year.stride(left_s - DAY_S + 1)


def cut_off_secondary(year: Year) -> None:
    """Keep the secondary server from transferring for a week, and then let the rollover end."""
    world, keys = year.world, year.keys
    world.secondary.cut_off()
    year.live(7)
    assert serial_at(world.secondary.address) != serial_at(world.addresses[0])
    assert keys <= year.keys, "a key was withdrawn"
    eventually(
        lambda: world.secondary.address in world.signing()["step"],
        ALARM_S, "the rollover to say what it waits for",
    )  # fmt: skip
    world.secondary.reconnect()
    year.stride(5 * 60)  # Caches still have its old records when the cluster sees it catch up.
    year.finish_rollovers()
    assert not keys <= year.keys, "no key was replaced"


def one_clock_is_wrong(year: Year) -> None:
    """The leader's clock is far ahead while a rollover is due, and then behind."""
    approach_rollover(year, "zsk")
    for days in (400, -40):
        n = year.world.leader()
        set_clocks(year, {n: days})
        await_alarm(year.world, n, "clock")
        year.live(9)
        set_clocks(year, {n: 0})


def two_clocks_disagree(year: Year) -> None:
    """Node 2 is dead when a rollover is due, and the other two disagree about the time."""
    world = year.world
    approach_rollover(year, "zsk")
    keys = year.keys
    world.cluster.down(2)
    for n, days in ((1, 40), (0, -40)):
        set_clocks(year, {n: days})
        await_alarm(world, n, "clock")
        year.live(8)
        assert keys <= year.keys, "a key was withdrawn"
        set_clocks(year, {n: 0})
    world.start_nodes(2)
    year.settle()
    year.finish_rollovers()


def the_secondary_misses_a_zsk_rollover(year: Year) -> None:
    """The secondary server can't transfer from the day before a rollover is due."""
    approach_rollover(year, "zsk")
    cut_off_secondary(year)


def the_secondary_misses_a_ksk_rollover(year: Year) -> None:
    """The secondary server can't transfer after the first step of a rollover."""
    approach_rollover(year, "ksk")
    while year.next_rollover_s("ksk") <= DAY_S:  # A ZSK rollover may come first.
        year.stride()
    cut_off_secondary(year)


def all_clocks_are_ahead(year: Year) -> None:
    """All clocks are ahead by more than the lifetime of the ZSK."""
    world = year.world
    year.is_unknowable = True
    set_clocks(year, dict.fromkeys(world.running, 70))
    year.live(2)
    for n in world.running:
        world.set_error(n, 0)
    year.await_recovery("by correcting the clocks", time.monotonic())
    year.is_unknowable = False
    year.finish_rollovers()
    for key, days in LIFETIMES_D.items():
        assert year.next_rollover_s(key) <= days * DAY_S, f"the {key} waits for a false date"


def all_clocks_are_behind(year: Year) -> None:
    """All clocks are behind, for long enough that signatures are renewed."""
    set_clocks(year, dict.fromkeys(year.world.running, -70))
    year.live(9)
    set_clocks(year, dict.fromkeys(year.world.running, 0))


def an_earlier_state_is_restored(year: Year) -> None:
    """All nodes are lost after a KSK rollover, and restored as of a time before it."""
    world = year.world
    approach_rollover(year, "ksk")
    keys, revision = year.keys, world.status(world.leader())["revision"]
    year.live(2)
    year.finish_rollovers()
    assert any(key.startswith("257") for key in keys - year.keys)
    world.order("ADD:", f"mistake.{APEX}", "A", "192.0.2.66")
    year.settle()
    world.run(0, "key", "export", "key.json")
    world.run(0, "backup", "backup")
    for n in world.running:
        world.cluster.down(n)
    year.leap(6 * HOUR_S)

    world.wipe(0)
    world.run(0, "restore", "backup", "--key", "key.json", "--as-of", str(revision))
    world.start_nodes(0)
    year.look()
    world.rejoin(1, 2)
    year.look()
    world.order(*await_alarm(world, 0, "SETTINGS quiet false")[0].split())
    year.settle()
    assert world.cluster.values(0, f"mistake.{APEX}") == []


def the_majority_is_lost(year: Year) -> None:
    """Two nodes are lost for good, and the operator acts only after all signatures have expired."""
    world = year.world
    year.finish_rollovers()
    for n in (0, 1):
        world.cluster.down(n)
    await_alarm(world, 2, time.strftime("%Y-%m-%d", time.gmtime(world.first_expiry_s())))
    for _ in range(30 * DAY_S // STRIDE_S):
        year.leap(STRIDE_S)
    assert year.ledger.open_episode, "the signatures have not expired"

    command = shlex.split(await_alarm(world, 2, r"run: .*? (recover .*)")[1])
    world.cluster.kill(2, signal.SIGTERM)
    world.cluster.forget(2)
    world.run_as_given(2, *command, "--yes")
    world.start_nodes(2)
    year.await_recovery(f"by the alarm's command, {command[0]}", time.monotonic())
    world.rejoin(0, 1)
    year.settle()


def the_year_ends(year: Year) -> None:
    """The remaining days pass, and no alarm is left once the new cluster key is exported."""
    world = year.world
    year.live(365 - year.day)
    year.finish_rollovers()
    world.run(0, "key", "export", "last-key.json")
    eventually(lambda: all(world.status(n)["healthy"] for n in world.running), 60, "no alarms")


CHAPTERS = (
    one_clock_is_wrong,
    two_clocks_disagree,
    the_secondary_misses_a_zsk_rollover,
    an_earlier_state_is_restored,
    all_clocks_are_ahead,
    all_clocks_are_behind,
    the_majority_is_lost,
    the_secondary_misses_a_ksk_rollover,
    the_year_ends,
)
MAY_FAIL = {all_clocks_are_ahead.__name__, the_majority_is_lost.__name__}
"""In all other chapters, the cluster has what it needs to keep the zone valid."""


def live_through(year: Year) -> None:
    """Schedule the rollovers, and play all chapters."""
    for key, days in LIFETIMES_D.items():
        year.world.order("DNSSEC", APEX, "lifetime", f"{days}d", key)
    year.settle()
    for chapter in CHAPTERS:
        year.chapter = chapter.__name__
        year.tell(f"== {year.chapter}")
        chapter(year)


@pytest.fixture()
def namespace() -> Iterator[Namespace]:
    """A network namespace, from which nothing reaches the Internet."""
    with Namespace() as made:
        yield made


@pytest.fixture()
def year(namespace: Namespace, tmp_path: Path) -> Iterator[Year]:
    """A year that has not begun. Its summary is printed at the end."""
    world = namespace.inside(lambda: World(tmp_path))
    try:
        namespace.inside(world.start)
        made = Year(world)
        yield made
        print(f"\n{made.day:.0f} days\n{made.ledger.summary()}")
    finally:
        world.stop()


def test_every_failed_answer_of_a_year_had_an_alarm_and_an_end(
    namespace: Namespace, year: Year
) -> None:
    namespace.inside(lambda: live_through(year))
    ledger = year.ledger
    assert ledger.unannounced == 0
    assert ledger.open_episode is None
    assert {each.chapter for each in ledger.episodes} <= MAY_FAIL
    assert ledger.events["ZSKs withdrawn"] >= 6
    assert ledger.events["KSKs withdrawn"] >= 2
