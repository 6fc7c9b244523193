"""Which commands need confirmation on a terminal, and that their safe forms need none."""

import pytest

from tests.features.blocking import test_controls
from tests.features.blocking.test_layers import BEDTIME, blocked_for
from tests.interfaces.fake_node import ask, session_at

home = test_controls.home
KEEP, ALONE = "keep-own-rules", "alone"
OWN, SHARED, GOOD = (f"https://lists.example/{each}.txt" for each in ("own", "shared", "good"))


@pytest.fixture
def typed(home):
    """A console on a terminal. The laptop shares a view with the tablet, which has own rules."""
    home.do("DEVICE add Tablet 10.7.0.1", "DEVICE add Laptop 10.7.0.2", "DEVICE add Phone 10.8.0.1")
    home.do("VIEW add young device=Tablet device=Laptop", "VIEW add single device=Phone")
    for rule in (f"LIST add {OWN}", "BLOCK own.example", "ALLOW school.example", BEDTIME):
        home.do(f"{rule} device=Tablet alone")
    for rule in (f"LIST add {SHARED}", "BLOCK chat.example", "SERVICE add video", BEDTIME):
        home.do(f"{rule} view=young")
    home.do("BLOCKING safe-search on view=young", "BLOCK own.example device=Phone alone")
    return session_at(home.node, asks_first=True)


def warning_for(home, typed, line):
    before, reply = home.stored(), ask(typed, line)
    assert reply.needs_confirmation and home.stored() == before, (line, reply)
    [warning] = reply.lines
    assert "Tablet" in warning
    return warning


@pytest.mark.parametrize(
    ("line", "remedy"),
    [
        ("disable blocking 5m", KEEP),
        ("BLOCKING pause view=young", KEEP),
        ("BLOCKING pause view=young device=Laptop", KEEP),
        ("ALLOW add shop.example", KEEP),
        ("BLOCK add school.example", KEEP),
        ("BLOCKING pause for 10m device=Laptop", ALONE),
        ("BLOCKING pause device=Laptop keep-own-rules", ALONE),
        ("BLOCKING more-time device=Laptop", ALONE),
        ("BLOCKING safe-search off device=Laptop", ALONE),
        ("ALLOW add chat.example device=Laptop", ALONE),
        ("SERVICE remove video device=Laptop", ALONE),
        (f"LIST remove {SHARED} device=Laptop", ALONE),
        (f"LIST disable {SHARED} device=Laptop", ALONE),
        (f"LIST add {GOOD} allow device=Laptop", ALONE),
    ],
)
def test_lifting_the_rules_of_another_device_asks_and_offers_one_remedy(home, typed, line, remedy):
    warning = warning_for(home, typed, line)
    assert [each for each in (KEEP, ALONE) if each in warning] == [remedy]
    assert ask(typed, f"{line} {remedy}").exit_status == 0
    for name in ("own.example", "chat.example", "shop.example"):
        assert "Tablet" in blocked_for(home, name)
    assert "Tablet" not in blocked_for(home, "school.example")


def test_a_script_runs_the_commands_that_ask_on_a_terminal(home, typed):
    home.do(f"LIST add {GOOD}.gz allow", f"LIST disable {GOOD}.gz")
    for line in (
        f"LIST add {GOOD} allow",
        f"LIST enable {GOOD}.gz",
        f"LIST disable {OWN}",
        "BLOCK remove chat.example device=Laptop",
        "BLOCKING safe-search default device=Laptop",
        "BLOCKING schedule set 00:00-24:00 to 22:00-06:00 device=Laptop",
        "BLOCKING schedule remove 22:00-06:00 device=Laptop",
    ):
        warning_for(home, typed, line)
        home.do(line)


def test_harmless_commands_do_not_ask(typed):
    for line in (
        "BLOCKING pause dry-run",
        "BLOCKING pause device=Phone",
        "BLOCKING pause device=Tablet",
        "BLOCKING pause view=guests",
        "BLOCKING resume device=Laptop",
        "BLOCK add new.example",
        "BLOCK add more.example device=Laptop",
        f"LIST add {GOOD} device=Laptop",
        f"LIST disable {SHARED} view=young",
        f"LIST enable {SHARED} device=Laptop",
    ):
        assert ask(typed, line).exit_status == 0, line


@pytest.mark.parametrize(("view", "remedy"), [("", ALONE), ("view=young", KEEP)])
def test_a_script_is_told_one_remedy_for_a_shared_view(home, typed, view, remedy):
    warnings = " ".join(home.do(f"BLOCKING pause device=Laptop {view}"))
    assert [each for each in (KEEP, ALONE) if each in warnings] == [remedy]


def test_a_mistyped_view_lists_the_views_only_to_an_account_that_may_read_them(home):
    request = "POST", "/v1/blocking/pause?view=typo", {}
    assert "guests" in str(home.client.ask(*request))
    status, problem = test_controls.Client(home.node, "allow settings").ask(*request)
    assert status == 404 and "typo" in str(problem) and "guests" not in str(problem)
