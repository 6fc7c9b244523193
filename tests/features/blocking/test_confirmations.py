"""Which commands need confirmation on a terminal, and that their safe forms need none."""

import pytest

from tests.features.blocking import test_controls
from tests.features.blocking.test_layers import BEDTIME, blocked_for
from tests.interfaces.fake_node import ask, session_at

home = test_controls.home
OWN, SHARED, GOOD = (f"https://lists.example/{each}.txt" for each in ("own", "shared", "good"))


@pytest.fixture
def typed(home):
    """A console on a terminal. The laptop shares a view with the tablet, which has own rules."""
    home.do("DEVICE add Tablet 10.7.0.1", "DEVICE add Laptop 10.7.0.2", "DEVICE add Phone 10.8.0.1")
    home.do("VIEW add young device=Tablet device=Laptop", "VIEW add single device=Phone")
    for rule in (f"LIST add {OWN}", "BLOCK own.example", "ALLOW school.example", BEDTIME):
        home.do(f"{rule} device=Tablet")
    for rule in (f"LIST add {SHARED}", "BLOCK chat.example", "SERVICE add video", BEDTIME):
        home.do(f"{rule} view=young")
    home.do("BLOCKING safe-search on view=young", "BLOCK own.example device=Phone")
    return session_at(home.node, asks_first=True)


def warning_for(home, typed, line):
    before, reply = home.stored(), ask(typed, line)
    assert reply.needs_confirmation and home.stored() == before, (line, reply)
    [warning] = reply.lines
    assert "Tablet" in warning
    return warning


@pytest.mark.parametrize(
    "line",
    [
        "disable blocking 5m",
        "BLOCKING pause view=young",
        "BLOCKING pause view=young device=Laptop",
        "ALLOW add shop.example",
        "BLOCK add school.example",
    ],
)
def test_only_lifting_the_rules_of_another_device_asks(home, typed, line):
    warning_for(home, typed, f"{line} lift-own-rules")
    assert ask(typed, line).exit_status == 0
    for name in ("own.example", "chat.example", "shop.example"):
        assert "Tablet" in blocked_for(home, name)
    assert "Tablet" not in blocked_for(home, "school.example")


@pytest.mark.parametrize(
    "line",
    [
        "BLOCKING pause",
        "BLOCKING more-time",
        "BLOCKING safe-search off",
        "ALLOW add chat.example",
        "SERVICE remove video",
        f"LIST remove {SHARED}",
        f"LIST disable {SHARED}",
        f"LIST add {GOOD} allow",
    ],
)
def test_a_change_for_a_device_leaves_its_view_as_it_is_and_does_not_ask(home, typed, line):
    views = home.stored()["views"]
    assert ask(typed, f"{line} device=Laptop").exit_status == 0
    assert home.stored()["views"] == views


def test_a_period_that_ends_at_its_start_asks(home, typed):
    for line in ("add 21:00-21:00 all", "set 00:00-24:00 to 7:00-07:00"):
        line = f"BLOCKING schedule {line} view=young"
        assert ask(typed, line).needs_confirmation
        assert home.do(line)


def test_a_script_runs_the_commands_that_ask_on_a_terminal(home, typed):
    for line in (f"LIST disable {OWN}", "BLOCKING pause lift-own-rules"):
        warning_for(home, typed, line)
        home.do(line)


def test_harmless_commands_do_not_ask(typed):
    for line in (
        "BLOCKING pause lift-own-rules dry-run",
        "BLOCKING pause device=Phone",
        "BLOCKING pause device=Tablet",
        "BLOCKING pause view=guests",
        "BLOCKING resume device=Laptop",
        "BLOCK add new.example",
        "BLOCK add more.example device=Laptop",
        f"LIST add {GOOD} device=Laptop",
        f"LIST disable {SHARED} view=young",
        f"LIST enable {SHARED} view=young",
    ):
        assert ask(typed, line).exit_status == 0, line


def test_a_mistyped_view_lists_the_views_only_to_an_account_that_may_read_them(home):
    request = "POST", "/v1/blocking/pause?view=typo", {}
    assert "guests" in str(home.client.ask(*request))
    status, problem = test_controls.Client(home.node, "allow settings").ask(*request)
    assert status == 404 and "typo" in str(problem) and "guests" not in str(problem)
