"""Zones that a DirectAdmin server has no more are removed, and no others."""

import json
import re
from collections.abc import Iterator
from functools import partial

import pytest

from tests.end_to_end.panel import Panel
from tests.end_to_end.panel_lists import PASSWORD, USER, PanelLists
from tests.end_to_end.test_directadmin import Hosting
from tests.end_to_end.waiting import eventually

pytestmark = [pytest.mark.simulated, pytest.mark.long]

DOMAINS = [f"z{n}.test" for n in range(9)]


@pytest.fixture
def lists() -> Iterator[PanelLists]:
    """A server that tells its domains."""
    found = PanelLists()
    yield found
    found.stop()


@pytest.fixture(scope="module")
def hosting(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Hosting]:
    """Three nodes that take zones from DirectAdmin."""
    found = Hosting(tmp_path_factory.mktemp("hosting"))
    try:
        found.cluster.start_all(zones=False)
        yield found
    finally:
        found.cluster.stop()


def watch(hosting: Hosting, panel: Panel, lists: PanelLists, account: str, **more: object) -> None:
    """Have the cluster ask the server every second."""
    server = {
        "hostname": panel.hostname, "account": account, "url": lists.url, "username": USER,
        "password": PASSWORD, **more,
    }  # fmt: skip
    hosting.cluster.done(0, "SETTINGS", "directadmin.look_every_s", "1")
    hosting.cluster.done(0, f"SETTINGS directadmin.servers {json.dumps([server])}")


def wait_looks(lists: PanelLists, count: int) -> None:
    """Wait until the server has told its domains *count* times more."""
    end = lists.looks + count
    eventually(lambda: lists.looks >= end, 60, f"{count} looks")


def zones(hosting: Hosting) -> list[str]:
    """Return the zones of the server that node 0 has."""
    lines = hosting.cluster.done(0, "ZONES").lines
    return [domain for domain in DOMAINS if any(line.startswith(f"{domain}.") for line in lines)]


def alarms(hosting: Hosting) -> str:
    """Return what all nodes say is wrong."""
    return "\n".join(hosting.cluster.say(n, "STATUS").out for n in hosting.cluster.ports)


def test_only_what_the_server_surely_has_no_more_is_removed(
    hosting: Hosting, lists: PanelLists
) -> None:
    panel = hosting.panel("da1", "da1.hoster.test")
    for domain in [*DOMAINS, "other.test"]:
        sender = panel if domain in DOMAINS else Panel("da1", _token(panel), "da9.hoster.test")
        assert sender.push(hosting.ports[0], domain) == "error=0"
    lists.domains = DOMAINS[1:]
    watch(hosting, panel, lists, "da1")
    eventually(lambda: zones(hosting) == DOMAINS[1:], 60, "the removal after two looks")
    lists.state = "login"
    lists.domains = DOMAINS[2:]
    eventually(lambda: zones(hosting) == DOMAINS[2:], 60, "the removal after two looks")

    lists.domains = DOMAINS[6:]  # more than half of them
    eventually(lambda: "can't be compared" in alarms(hosting), 60, "an alarm")
    wait_looks(lists, 3)
    lists.domains = []
    wait_looks(lists, 3)
    lists.state = "broken"
    eventually(lambda: "web page" in alarms(hosting), 60, "an alarm")
    lists.state = "endless"
    eventually(lambda: "too large" in alarms(hosting), 60, "an alarm")
    lists.stop()
    eventually(lambda: "can't be reached" in alarms(hosting), 60, "an alarm")
    assert zones(hosting) == DOMAINS[2:]
    hosting.cluster.wait_answer(0, "www.other.test", "A", ["192.0.2.1"])


def test_the_remedy_in_the_alarm_approves_a_held_removal(
    hosting: Hosting, lists: PanelLists
) -> None:
    panel = hosting.panel("da4", "da4.hoster.test")
    for domain in "kept.test", "gone1.test", "gone2.test", "gone3.test":
        assert panel.push(hosting.ports[0], domain) == "error=0"
    lists.domains = ["kept.test"]
    watch(hosting, panel, lists, "da4")
    status = partial(hosting.cluster.say, 0, "STATUS")
    remedy = eventually(lambda: re.search(r"APPROVE \S*da4\S*", status().out), 60, "an alarm")
    hosting.cluster.done(0, "SETTINGS directadmin.look_every_s 3600")
    hosting.cluster.done(0, remedy[0])
    eventually(lambda: "gone" not in hosting.cluster.done(0, "ZONES").out, 20, "the removal")
    assert "kept.test" in hosting.cluster.done(0, "ZONES").out


def test_the_password_of_a_server_is_shown_nowhere(hosting: Hosting, lists: PanelLists) -> None:
    panel = hosting.panel("da2", "da2.hoster.test")
    watch(hosting, panel, lists, "da2")
    wait_looks(lists, 1)
    shown = hosting.cluster.done(0, "SETTINGS").out + hosting.cluster.done(0, "HISTORY", "20").out
    assert "da2.hoster.test" in shown and PASSWORD not in shown
    hosting.cluster.wait_equal()
    for path in hosting.cluster.folder.rglob("*"):
        if path.is_file():
            assert PASSWORD.encode() not in path.read_bytes(), path
    for process in hosting.cluster.processes.values():
        assert PASSWORD not in "\n".join([*process.out.since(), *process.err.since()])


def _token(panel: Panel) -> str:
    from tests.end_to_end.test_directadmin import other_token

    return other_token(panel)
