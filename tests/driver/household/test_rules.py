"""Whatever people do, each client gets what its rules say, and its report shows those rules."""

import pytest

from tests.driver.household.household import Household
from tests.driver.play import draw, written
from tests.driver.step import HOUSEHOLD, KINDS
from tests.driver.verdict import assert_rules_hold

pytestmark = [pytest.mark.long, pytest.mark.needs("namespaces")]

TOUR = """
    view kids; device tablet 10.7.0.3; move tablet kids; toggle_list everybody adverts;
    switch_list tablet adverts; service add everybody video; service remove kids video;
    name block everybody news.example - -; name_again 0 allow 10 -;
    name_for_listed 0 block chat.example; edit_name 2 ads.example 120; remove_name 1 one;
    period tablet 21:00-07:00 sat,sun all; more_time tablet 10; pause kids 10 lift-own-rules;
    resume 0; timed_service add tablet chat 10;
    edit_period 0 09:00-23:00 mon-fri; wait 10; remove_period 0; switch safe-search kids on;
    toggle_aaaa_name tablet video.example; local add kids ads.example A=10.0.0.1;
    local set kids ads.example A=10.0.0.2; edit_local 0 *.video.example NXDOMAIN; remove_local 0;
    rename tablet; undo 2; reorder device_rules; overwrite device_rules tablet ads.example;
    restart 30; restore 2; rewrite_devices tablet address 10.8.0.1;
    replace tablet spare 10.7.0.3; reuse_name tablet; name_client tablet; remove tablet
"""
"""A sequence in which every kind of step is accepted."""
RARE_SEQUENCES = {
    "extra time for a service lifts periods and longer blocks, and then ends": """
        period kids 21:00-07:00 mon-sun service=video; timed_service add everybody video 120;
        timed_service remove tablet video 10; timed_service remove everybody video 10; wait 10;
        undo 2; wait 180""",
    "a period with several days needs no list": """
        period tablet 21:00-07:00 mon-fri service=video;
        period kids 01:00-14:00 sat,sun name=video.example; wait 60""",
    "temporary entries end one after the other": """
        toggle_list everybody adverts; name allow kids ads.example - -;
        name block kids ads.example 120 -; name allow kids ads.example 10 -; wait 10; wait 180""",
    "an exception that keeps own rules does not narrow another": """
        service add tablet video; name allow everybody video.example - lift-own-rules;
        name allow everybody www.video.example - -; undo 2""",
    "an exception for an alias keeps the device's rules for its target": """
        toggle_list everybody leisure; name block tablet video.example - -;
        name allow everybody news.example - -; pause kids 10 -;
        pause everybody 10 lift-own-rules""",
    "an allow list lifts lists, but no schedule or service": """
        toggle_list tablet adverts; toggle_list kids harmless; service add tablet video;
        period kids 21:00-07:00 mon-sun list=adverts; pause kids 10 -; wait 10;
        switch_list tablet adverts""",
    "extra time adds up, also during a pause": """
        period kids 21:00-07:00 mon-sun all; period tablet 01:00-14:00 mon-sun all;
        more_time kids 120; more_time tablet 10; pause tablet 120 -; more_time tablet 120;
        wait 180; wait 60""",
    "a shorter block lies on top of an exception that lies on top of a block": """
        name block tablet ads.example - -; name allow tablet ads.example 120 -;
        name block tablet ads.example 10 -; undo 2; wait 10""",
    "an overridden exception is shown where another one removes the block": """
        service add tablet video; name allow everybody *.video.example - -;
        name block kids video.example - -; name allow kids www.video.example - -""",
    "an entry that had ended before a change does not hinder its UNDO": """
        name block tablet video.example 10 -; wait 60; name block tablet ads.example - -; undo 1;
        name block tablet chat.example - -; undo 2""",
    "UNDO follows a renamed device": """
        name block tablet ads.example - -; remove_name 0 all; rename tablet; undo 2; undo 2""",
    "UNDO follows renamings in a view's devices and in local names": """
        local add kids ads.example A=10.0.0.1; remove_local 0; rename kids; undo 2;
        move phone kids; move phone -; rename phone; undo 2""",
    "UNDO of a removal brings back a device's rules and its view": """
        move phone kids; service add phone chat; remove phone; move laptop kids;
        service add laptop video; undo 3""",
    "UNDO finds a replaced device, and not the one that has taken its name": """
        name block tablet ads.example - -; remove_name 0 all; service add tablet video;
        replace tablet spare 10.7.0.3; reuse_name laptop; undo 4""",
    "a client that is named keeps its bedtime": """
        period 10.8.0.9 21:00-07:00 mon-sun all; name_client phone; service add phone chat""",
}


def test_every_kind_of_step_can_be_taken() -> None:
    assert set(assert_rules_hold(written(HOUSEHOLD, TOUR)).done) == set(KINDS[HOUSEHOLD])


@pytest.mark.parametrize("name", RARE_SEQUENCES)
def test_rules_hold_after_sequences_that_seeds_rarely_draw(name: str) -> None:
    plan = written(HOUSEHOLD, f"{Household.OPENING}; {RARE_SEQUENCES[name]}")
    assert len(assert_rules_hold(plan).done) == len(plan.steps)


@pytest.mark.parametrize(
    "seed",
    [1, 2, *(pytest.param(n, marks=pytest.mark.soak) for n in (*range(3, 7), *range(100, 160)))],
)
def test_rules_hold_after_random_steps(seed: int) -> None:
    assert len(assert_rules_hold(draw(HOUSEHOLD, seed)).done) > 50
