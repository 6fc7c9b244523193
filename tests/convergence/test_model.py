"""Whatever people do, derived data converges and no account learns or gains what it should not."""

import pytest

from dns_node.processes.node.features import FEATURES
from dns_node.service.actions.action import Action
from dns_node.service.features import declarations
from tests import fork_server
from tests.convergence.blocking import steps as blocking_steps
from tests.convergence.blocking.run import BLOCKING
from tests.convergence.left_out import LEFT_OUT
from tests.convergence.play import Outcome, play, play_here
from tests.convergence.run import ZONES, Part, draw
from tests.convergence.steps import STEPS
from tests.simulator.namespace import FOLDER, run_isolated

pytestmark = pytest.mark.needs("namespaces")

TOUR = """
    recursion off console; recursion on admin; account first staff; account first tenant;
    reverse_on shop.example; address www.shop.example 60 192.0.2.1 - first;
    add_address db.shop.example 60 10.0.0.1; memo www.lab.firm.example office;
    comment www.shop.example; alias firm.example 60 edge.provider.example console;
    move_target edge.provider.example 198.51.100.3 -; sign firm.example separate;
    delegate lab.firm.example; dnssec lab.firm.example on; wait_hours 30;
    pool pool.shop.example - admin; maintain_member pool.shop.example pause admin;
    maintain_member pool.shop.example resume admin; pool pool.firm.example office console;
    toggle_server 192.0.2.101; back_up; new_leader; browse first www.shop.example -;
    preview first www.shop.example 192.0.2.2; remove_pool pool.shop.example admin;
    rehearse_restore - unverified; restore -;
    rename_view office; hide db.corp.example A guests; clear_view corp.example guests;
    remove_view guests; add_view guests; toggle_private corp.example office;
    toggle_private corp.example office;
    pointer 2.2.0.192.in-addr.arpa chosen.example.net. update; undo 1 console;
    load shop.example all 192.0.2.2 console; roll_back shop.example 2; drop shop.example; undelete;
    create 0.10.in-addr.arpa admin; remove www.shop.example A - admin; restart 40; rest;
    remove_alias firm.example console; keep_pointers shop.example; reverse_on corp.example;
    reverse_off corp.example; adopt_pointers shop.example; remove_account first;
    grant shop.example 192.0.2.53; lifetime firm.example 1d zsk; toggle_secondary;
    set_clock 1 -30d running; correct_clocks restart; lose_majority 20 recover
"""
"""A sequence in which every kind of step is accepted."""

BLOCKING_TOUR = """
    view kids; device tablet 10.7.0.3; move tablet kids; toggle_list everybody adverts;
    switch_list tablet adverts; service add everybody video; service remove kids video;
    name block everybody news.example - -; name_again 0 allow 10 -;
    name_for_listed 0 block chat.example; edit_name 2 ads.example 120; remove_name 1 one;
    period tablet 21:00-07:00 sat,sun all; more_time tablet 10; pause kids 10 lift-own-rules;
    resume 0;
    edit_period 0 09:00-23:00 mon-fri; wait 10; remove_period 0; switch safe-search kids on;
    toggle_aaaa_name tablet video.example; local add kids ads.example A=10.0.0.1;
    local set kids ads.example A=10.0.0.2; edit_local 0 *.video.example NXDOMAIN; remove_local 0;
    rename tablet; undo 2; reorder device_rules; overwrite device_rules tablet ads.example;
    restart 30; restore 2; rewrite_devices tablet address 10.8.0.1;
    replace tablet spare 10.7.0.3; reuse_name tablet; name_client tablet; remove tablet
"""
"""The same for the steps about blocking, devices and local names."""

RARE_SEQUENCES = {
    "UNDO of a renaming also moves the records that the view has got since": """
        memo www.firm.example guests; rename_view guests; memo www.shop.example guests;
        memo db.firm.example guests; undo 3 console""",
    "UNDO takes a private zone from a view that was renamed since": """
        toggle_private shop.example office; toggle_private shop.example guests;
        rename_view guests; undo 2 admin""",
    "a delegated zone of a signed parent keeps its own copy of the grants": """
        sign firm.example combined; memo www.lab.firm.example -; grant firm.example 192.0.2.53;
        delegate lab.firm.example; undo 1 console; delegate lab.firm.example;
        grant firm.example 192.0.2.54; drop lab.firm.example; undelete; restart 40""",
    "turning signing off under a slow clock does not prolong the wait of a rollover": """
        sign shop.example combined; wait_hours 200; dnssec shop.example roll; back_up;
        set_clock 0 -5h running; restore -; dnssec shop.example off; correct_clocks running""",
    "a view's addresses stay with a pool that can't move": """
        pool pool.lab.firm.example - admin; delegate lab.firm.example; drop lab.firm.example;
        pool pool.lab.firm.example office admin; undelete; delegate lab.firm.example""",
    "a pool that the child has too leaves no addresses in the parent": """
        pool pool.lab.firm.example - admin; delegate lab.firm.example; drop lab.firm.example;
        pool pool.lab.firm.example - console; undelete; toggle_server 192.0.2.102; rest;
        delegate lab.firm.example""",
    "a former owner loses a zone that is created again, and returns with its own": """
        account first tenant; sign shop.example separate; drop shop.example;
        create shop.example admin; account second tenant; rest; undo 1 console; rest
    """,
    "a zone that is delegated again after a restore continues its serials": """
        delegate lab.firm.example; drop lab.firm.example; back_up; restart 40; restore -;
        delegate lab.firm.example""",
    "a zone that was deleted during a rollover returns with its views and pools": """
        dnssec firm.example on; dnssec firm.example roll; memo www.firm.example office;
        hide db.firm.example A office; pool pool.firm.example office console; drop firm.example;
        undelete; toggle_server 192.0.2.101""",
    "addresses stay with an ALIAS that can't move": """
        alias db.lab.firm.example 60 edge.provider.example console; rest;
        load lab.firm.example none 2001:db8::1 console; delegate lab.firm.example""",
    "an ALIAS in the child does not discard the parent's addresses": """
        add_address db.lab.firm.example 60 2001:db8::1; create lab.firm.example console;
        alias db.lab.firm.example 60 edge.provider.example console; delegate lab.firm.example""",
    "a hidden PTR record returns after its zone was split": """
        reverse_on firm.example; add_address www.firm.example 60 10.0.0.1;
        hide www.firm.example A office; delegate 0.10.in-addr.arpa; rest;
        remove www.firm.example A office console""",
    "no DS record follows the keys of a public zone into a private one": """
        delegate 0.10.in-addr.arpa; dnssec 10.in-addr.arpa on; dnssec 0.10.in-addr.arpa on;
        wait_hours 2; toggle_private 10.in-addr.arpa office; dnssec 0.10.in-addr.arpa roll;
        wait_hours 2; wait_hours 2; wait_hours 2; toggle_private 10.in-addr.arpa office""",
    "UNDO of an ALIAS keeps the addresses that it has not replaced yet": """
        add_address db.shop.example 300 192.0.2.1;
        alias db.shop.example 300 origin.example.net console; undo 1 console; rest;
        alias db.shop.example 300 origin.example.net console; roll_back shop.example 2""",
    "a restore overtakes the serials of a recovery": """
        back_up; lose_majority 20 recover; add_address www.firm.example 60 10.1.0.1; restore -""",
    "serials stay ahead of the date after two long outages": """
        sign firm.example combined; lose_majority 40 recover; back_up; restore -;
        lose_majority 20 recover; delegate lab.firm.example""",
    "a zone that is deleted at the restored revision returns with its delegation": """
        delegate 0.10.in-addr.arpa; drop 0.10.in-addr.arpa; memo www.shop.example -;
        delegate 0.10.in-addr.arpa; back_up; restore 2; undelete""",
    "a deleted zone stays ahead of its last serial through recoveries and a restore": """
        load shop.example all 192.0.2.2 console; drop shop.example; back_up;
        lose_majority 40 recover; lose_majority 40 recover; restore -; lose_majority 3 recover;
        undelete""",
    "a zone that was signed when it was deleted is restored with its keys": """
        memo www.firm.example -; sign firm.example combined; drop firm.example; back_up;
        restore 2""",
    "a zone that is deleted at the restored revision returns with the keys of a later rollover": """
        sign shop.example combined; wait_hours 2; drop shop.example; undelete;
        dnssec shop.example roll; wait_hours 2; wait_hours 2; wait_hours 2; back_up; restore 2;
        undelete""",
    "a zone that is rolled back across its deletion gets its grants back": """
        memo www.shop.example -; grant shop.example 192.0.2.54; drop shop.example;
        create shop.example admin; roll_back shop.example 3""",
    "a name that is hidden only in the parent zone keeps the child's PTR records": """
        hide www.lab.firm.example ANY office; reverse_on firm.example;
        add_address www.lab.firm.example 300 192.0.2.2; create lab.firm.example admin;
        add_address www.lab.firm.example 300 192.0.2.1; reverse_on lab.firm.example; rest;
        add_address www.lab.firm.example 300 192.0.2.2""",
    "a scheduled rollover waits for a secondary server": """
        sign shop.example separate; wait_hours 2; lifetime shop.example 1d zsk; toggle_secondary;
        wait_hours 30; wait_hours 2; wait_hours 2; toggle_secondary; rest; wait_hours 2;
        wait_hours 2""",
    "a rollover survives clocks that jump, disagree and are corrected": """
        sign shop.example separate; dnssec shop.example roll:zsk; set_clock both +365d running;
        set_clock 0 -30d restart; wait_hours 2; wait_hours 2; correct_clocks restart;
        wait_hours 2""",
    "a zone from before a rollover is restored with the key that the registry has": """
        sign shop.example combined; grant shop.example 192.0.2.53; memo www.shop.example -;
        wait_hours 2; dnssec shop.example roll; wait_hours 2; wait_hours 2; wait_hours 2;
        wait_hours 2; back_up; restore 1; drop shop.example; undelete""",
    "a backup that lacks the registry's key is restored with an alarm": """
        sign shop.example combined; wait_hours 2; back_up; dnssec shop.example roll; wait_hours 2;
        wait_hours 2; wait_hours 2; restore -""",
    "a rollover does not hide the false date of a new zone's DS record": """
        sign corp.example separate; set_clock both +30d restart; set_clock 1 +5h restart;
        dnssec corp.example roll; correct_clocks restart""",
    "UNDO of a new pool leaves its last answers if it had changed no address": """
        pool pool.shop.example - admin; remove_pool pool.shop.example admin;
        pool pool.shop.example - admin; toggle_server 192.0.2.101; rest; undo 1 console""",
    "UNDO removes a pool before it has put its addresses back": """
        pool pool.shop.example - admin; remove_pool pool.shop.example admin; undo 1 console;
        load shop.example none 192.0.2.1 console; undo 2 console""",
    "UNDO of a load brings back the addresses of a pool that is gone": """
        pool pool.shop.example office console; load shop.example none 192.0.2.1 console; rest;
        undo 2 console; undo 2 console""",
}


def assert_invariants(lines: list[str], part: Part = ZONES) -> list[str]:
    """Play *lines*, and return the kinds of the steps that were done."""
    return _require_success(play([each.strip() for each in lines], part))


def _require_success(outcome: Outcome) -> list[str]:
    if outcome.invariant:
        pytest.fail(outcome.report(), pytrace=False)
    return outcome.done


def _name_actions() -> dict[int, str]:
    return {id(each): each.route or run.__name__ for each, run, _ in declarations(FEATURES, Action)}


def _play_and_list_actions(part: str, tour: str) -> tuple[dict, list[str]]:
    """Play *tour* on nodes that write down which actions they run."""
    names, authorize, file = _name_actions(), Action.authorize, FOLDER / "actions"

    def note_call(action, call):
        with file.open("a") as calls:
            print(names[id(action)], file=calls)
        authorize(action, call)

    Action.authorize = note_call
    fork_server.serve_from_this_process()
    outcome = play_here(part, [each.strip() for each in tour.split(";")])
    return outcome, file.read_text().splitlines()


def test_every_action_takes_part_or_is_left_out_for_a_reason() -> None:
    called = set()
    for part, tour, steps in (ZONES, TOUR, STEPS), (BLOCKING, BLOCKING_TOUR, blocking_steps.STEPS):
        outcome, actions = run_isolated(_play_and_list_actions, part.name, tour)
        assert set(_require_success(Outcome(**outcome))) == set(steps), "Add new steps to the tour."
        called.update(actions)
    listed = {name for group in LEFT_OUT.values() for name in group}
    assert set(_name_actions().values()) - called == listed, "Add a step, or a reason to LEFT_OUT."


@pytest.mark.long
@pytest.mark.parametrize("name", RARE_SEQUENCES)
def test_invariants_hold_after_sequences_that_seeds_rarely_draw(name: str) -> None:
    lines = RARE_SEQUENCES[name].split(";")
    assert len(assert_invariants(lines)) == len(lines)


@pytest.mark.long
@pytest.mark.parametrize("seed", range(1, 11))
def test_invariants_hold_after_random_steps(seed: int) -> None:
    assert len(assert_invariants(draw(seed, 100))) > 30


@pytest.mark.soak
@pytest.mark.parametrize("seed", range(100, 200))
def test_invariants_hold_after_many_random_steps(seed: int) -> None:
    assert len(assert_invariants(draw(seed, 200))) > 60
