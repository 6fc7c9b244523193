"""Rules for everybody, a view and a device: from the commands to the answers and the report."""

import json
from types import SimpleNamespace

import pytest

from dns_node.config.nested_views import outer_sections
from dns_node.config.shared_settings import in_force
from dns_node.features.blocking.device_views import DeviceLocator
from dns_node.resolver.feeds.policy_builder import make_policy
from dns_node.resolver.policy.policy import no_name_servers
from dns_node.wire.names import name_text
from tests.config.test_schedules import LISTS, blocked
from tests.features.blocking import test_controls
from tests.features.blocking.test_family import is_refused
from tests.interfaces.fake_node import ask
from tests.resolver.policy.outcomes import positive
from tests.resolver.policy.policy_zones import play, zone_of

home = test_controls.home
BEDTIME = "BLOCKING schedule add 00:00-24:00 all"
EVERYBODY = ["Tablet", "Phone", "Laptop"]


@pytest.fixture(autouse=True)
def _family(home):
    """The tablet and the phone are in the view `young` by their network; the laptop is in none."""
    home.do("VIEW add young 10.7.0.0/16", "DEVICE add Tablet 10.7.0.1", "DEVICE add Phone 10.7.0.2")
    home.do("DEVICE add Laptop 10.8.0.1", "SERVICE subscribe file:///lists/services.json")
    home.do("ZONE add ads.rpz", "ZONE add games.rpz")


def policy_of(home, name, later_s=0):
    settings = in_force(home.node.settings, home.stored())
    device, now_s = DeviceLocator(settings).locate(name), home.node.store.now_ms() / 1000 + later_s
    outer = outer_sections(settings.views, device.view)
    made = make_policy(
        settings.recursion, no_name_servers, lambda: now_s, device.view, device=device.rules,
        outer=outer,
    )  # fmt: skip
    for zone in made.zones:
        if rules := LISTS.get(apex := name_text(zone.apex)):
            zone.table = zone_of(*rules, apex=apex).table
    return made


def blocked_for(home, name, later_s=0):
    return [each for each in EVERYBODY if blocked(policy_of(home, each, later_s), name)]


def report(home, device):
    rules = home.client.ask("GET", f"/v1/blocking/rules?device={device}")[1]["rules"]
    return [(each["kind"], each["source"]["layer"], each["state"]) for each in rules]


def test_a_device_with_rules_stays_in_its_view_and_follows_its_changes(home):
    views = home.stored()["views"]
    home.do("BLOCK a.example device=Tablet", "BLOCKING pause for 5s device=Tablet")
    assert home.stored()["views"] == views
    home.do("BLOCK b.example view=young")
    assert blocked_for(home, "b.example") == ["Phone"]
    assert blocked_for(home, "a.example", 60) == ["Tablet"]
    assert blocked_for(home, "b.example", 60) == ["Tablet", "Phone"]


@pytest.mark.parametrize("lifting", ["ALLOW add video.example", "BLOCKING pause"])
@pytest.mark.parametrize("clients", ["", "view=young"])
def test_own_rules_are_lifted_only_on_request_and_then_the_reply_names_the_device(
    home, lifting, clients
):
    home.do("BLOCK video.example for 1h", "SERVICE add video", "SERVICE add video device=Tablet")
    outside = ["Laptop"] if clients else []
    [warning] = home.do(f"{lifting} for 10m {clients} lift-own-rules")
    assert "Tablet" in warning and "Phone" not in warning
    assert blocked_for(home, "video.example") == outside
    assert not home.do(f"{lifting} for 20m {clients}")
    assert blocked_for(home, "video.example") == ["Tablet", *outside]
    assert blocked_for(home, "video.example", 1800) == EVERYBODY


@pytest.mark.parametrize("rule", [BEDTIME, "BLOCK add example.", "SERVICE add video"])
def test_an_exception_of_a_view_keeps_the_own_rules_of_the_views_within(home, rule):
    home.do("VIEW add room 10.7.0.1/32", "BLOCK add video.example")
    home.do("ALLOW add video.example view=young", f"{rule} view=young")
    assert blocked_for(home, "video.example") == ["Laptop"]
    home.do("UNDO", f"{rule} view=room")
    assert blocked_for(home, "video.example") == ["Tablet", "Laptop"]
    home.do("ALLOW add video.example view=room")
    assert blocked_for(home, "video.example") == ["Laptop"]


def test_temporary_entries_end_one_after_the_other(home):
    home.do("LIST add ads.rpz", "ALLOW add ads.example", "BLOCK add ads.example for 2h")
    home.do("ALLOW add ads.example for 10m")
    assert [blocked_for(home, "ads.example", s) for s in (0, 3600, 9000)] == [[], EVERYBODY, []]
    home.do("ALLOW add ads.example")
    assert home.names() == ([], ["ads.example"])


@pytest.mark.parametrize(
    ("name", "common", "exempt", "again"),
    [
        ("video.example", "SERVICE add video", "SERVICE remove video", "SERVICE add video"),
        ("ads.example", "LIST add ads.rpz", "LIST disable ads.rpz", "LIST enable ads.rpz"),
        ("ads.example", "LIST add ads.rpz", "LIST remove ads.rpz", "LIST add ads.rpz"),
    ],
)
def test_a_device_can_be_exempted_from_a_common_rule(home, name, common, exempt, again):
    home.do(common)
    before = home.stored()
    home.do(f"{exempt} device=Tablet")
    assert blocked_for(home, name) == ["Phone", "Laptop"]
    assert [each[1:] for each in report(home, "Tablet")] == [("everybody", "off")]
    home.do(f"{again} device=Tablet")
    assert home.stored() == before


def test_a_rule_for_a_listed_device_is_for_that_device_only(home):
    home.do("DEVICE set Tablet view=young", f"{BEDTIME} view=young")
    views = home.stored()["views"]
    for line in (
        "ALLOW a.example",
        "ALLOW b.example",
        "BLOCKING more-time",
        "BLOCKING pause",
    ):
        assert not home.do(f"{line} device=Tablet")
        assert blocked_for(home, "a.example") == ["Phone"]
    assert is_refused(home, "BLOCKING schedule remove 00:00-24:00 device=Tablet")
    assert home.stored()["views"] == views


@pytest.mark.parametrize(
    "request_",
    [
        ("POST", "/v1/blocking/pause", {}),
        ("POST", "/v1/blocking/allow", {"names": ["video.example"]}),
        ("PUT", "/v1/settings/recursion.policy.allowed_names", {"value": ["video.example"]}),
        ("PUT", "/v1/settings/recursion.policy.paused_until", {"value": "2999-01-01T00:00:00Z"}),
    ],
)
def test_http_and_plain_settings_keep_own_rules_too(home, request_):
    home.do("SERVICE add video", "SERVICE add video view=young")
    assert home.client.ask(*request_)[0] == 200
    assert blocked_for(home, "video.example") == ["Tablet", "Phone"]


@pytest.mark.parametrize("kind", ["allow", ""])
def test_an_exception_in_a_list_for_everybody_keeps_the_lists_of_a_view(home, kind):
    home.do(f"LIST add file:///good {kind}", "LIST add ads.rpz", "LIST add games.rpz view=young")
    policy = policy_of(home, "Tablet")
    [good] = (each for each in policy.zones if name_text(each.apex).endswith("list."))
    rules = (f"{each}.example 60 CNAME rpz-passthru." for each in ("ads", "games"))
    good.table = zone_of(*rules, apex=name_text(good.apex)).table
    assert blocked(policy, "ads.example games.example") == ["games.example"]


def test_a_list_that_is_switched_off_for_everybody_stays_on_for_its_subscribers(home):
    home.do("LIST add ads.rpz", "LIST add ads.rpz view=young", "LIST disable ads.rpz")
    assert blocked_for(home, "ads.example") == ["Tablet", "Phone"]
    home.do("LIST remove ads.rpz")
    assert blocked_for(home, "ads.example") == ["Tablet", "Phone"]


def test_more_time_for_one_device_leaves_the_bedtime_of_its_view_to_the_others(home):
    home.do(f"{BEDTIME} view=young", "BLOCKING more-time device=Phone", "BLOCKING pause")
    assert blocked_for(home, "a.example") == ["Tablet"]
    assert blocked_for(home, "a.example", 3600) == ["Tablet", "Phone"]
    assert ("schedule", "view", "paused") in report(home, "Phone")


def test_an_exception_that_is_widened_is_not_reported_as_gone(home):
    home.do("ALLOW add a.example")
    body = {"names": ["a.example"], "keep_own_rules": False}
    status, answer = home.client.ask("POST", "/v1/blocking/allow", body)
    assert status == 200 and answer["changed"]
    assert "items_gone" not in [each["code"] for each in answer.get("messages", ())]


def test_the_report_shows_which_rules_an_exception_lifts(home):
    home.do("BLOCK a.example", "ALLOW a.example view=young lift-own-rules")
    home.do(f"{BEDTIME} device=Tablet", "ALLOW b.example")
    assert report(home, "Tablet") == [
        ("allowed_name", "view", "active"),
        ("allowed_name", "everybody", "overridden"),
        ("blocked_name", "everybody", "overridden"),
        ("schedule", "device", "active"),
    ]
    [bedtime] = (line for line in ask(home.console, "DEVICE show Tablet").lines if "24:00" in line)
    assert "a.example" in bedtime and "b.example" not in bedtime


def test_rules_follow_their_device_when_it_is_named_changed_removed_and_restored(home):
    home.do("BLOCK a.example device=10.9.0.1", "BLOCK b.example device=02:00:00:00:00:01")
    home.do("DEVICE add TV 10.9.0.1 02:00:00:00:00:01", "DEVICE set TV 10.9.0.2")
    home.do("DEVICE rename TV Screen", "DEVICE remove Screen")
    assert not json.loads(home.stored().get("device_rules", "[]"))
    home.do(f"UNDO {home.node.store.shared_snapshot().meta().revision}")
    assert blocked(policy_of(home, "10.9.0.2"), "a.example b.example") == ["a.example", "b.example"]
    assert not report(home, "10.9.0.1")


def test_an_entry_and_a_period_are_edited_in_one_change(home):
    home.do("BLOCK a.example b.example", "BLOCKING schedule add 21:00-07:00 sun all view=young")
    edit = {"names": ["c.example"], "duration_s": 60, "replaces": "a.example"}
    assert home.client.ask("POST", "/v1/blocking/block", edit)[0] == 200
    assert home.client.ask("POST", "/v1/blocking/block", edit)[0] == 404
    assert home.names() == (["b.example", "c.example~"], [])
    home.do("BLOCKING schedule set 21:00-07:00 to 20:30-07:00 view=young")
    [period] = (each["period"] for each in home.group("young")["schedule"])
    assert (period["from"], period["days"], period["block_all"]) == ("20:30", ["sun"], True)


@pytest.mark.parametrize("text", ["facebook", "192.0.2.1", "a.example,b.example", "a.example;"])
def test_http_refuses_the_names_that_the_console_refuses(home, text):
    for route, body in {
        "block": {"names": [text]},
        "allow": {"names": [text]},
        "filter-aaaa": {"enabled": True, "names": [text]},
        "schedule": {"add": [{"from": "10:00", "to": "11:00", "blocked_names": [text]}]},
    }.items():
        assert home.client.ask("POST", f"/v1/blocking/{route}?view=young", body)[0] == 422


def types_in_answer(home, device, target, rrtype="A"):
    """Return the types in the answer for a name that is an alias of *target*."""
    address = "192.0.2.1" if rrtype == "A" else "2001:db8::1"
    outcome = positive(f"www.example. 60 CNAME {target}.", f"{target}. 60 {rrtype} {address}")
    internet = {f"www.example. {rrtype}": outcome}
    decision, _ = play(policy_of(home, device), f"www.example. {rrtype}", internet)
    return [each.rrset.rrtype for each in decision.outcome.answer]


def test_lists_match_the_targets_of_aliases_and_services_do_not(home):
    home.do("SERVICE add video", "LIST add ads.rpz", "LIST add games.rpz device=Tablet")
    assert types_in_answer(home, "Tablet", "video.example") == [5, 1]
    assert types_in_answer(home, "Tablet", "ads.example") == [5]
    home.do("ALLOW www.example keep-own-rules")
    assert types_in_answer(home, "Tablet", "ads.example") == [5, 1]
    assert types_in_answer(home, "Tablet", "games.example") == [5]


def test_the_aaaa_filter_has_layers_and_is_not_lifted(home):
    def filtered(target):
        return [each for each in EVERYBODY if types_in_answer(home, each, target, "AAAA") == [5]]

    home.do("BLOCKING filter-aaaa on a.example", "BLOCKING filter-aaaa on view=young")
    home.do("BLOCKING filter-aaaa off device=Phone", "BLOCKING pause", "ALLOW www.example")
    assert (filtered("cdn.a.example"), filtered("b.example")) == (["Tablet", "Laptop"], ["Tablet"])
    assert types_in_answer(home, "Tablet", "a.example") == [5, 1]
    home.do("BLOCKING filter-aaaa off a.example", "BLOCKING filter-aaaa default device=Phone")
    assert filtered("a.example") == ["Tablet", "Phone"]


def test_an_address_stands_for_the_device_whose_mac_address_is_seen_there(home):
    home.do("DEVICE add TV 02:00:00:00:00:01")
    seen = [SimpleNamespace(address=f"10.9.0.{n}", mac=f"02:00:00:00:00:0{n}") for n in (1, 2)]
    locator = DeviceLocator(in_force(home.node.settings, home.stored()), lambda: seen)
    assert [locator.locate(each.address).name for each in seen] == ["TV", "10.9.0.2"]


@pytest.mark.parametrize(
    "entry", ["www.video.example", "video.example for 1h", "video.example view=young"]
)
def test_keeping_own_rules_warns_if_another_exception_lifts_them(home, entry):
    home.do("SERVICE add video device=Tablet", "ALLOW add video.example lift-own-rules")
    [warning] = home.do(f"ALLOW add {entry} keep-own-rules")
    assert "Tablet" in warning
    assert not home.do("ALLOW add video.example keep-own-rules")


@pytest.mark.parametrize(
    ("references", "is_wrong"),
    [
        ("Tablet Phone", False),
        ("tablet 10.9.0.1", False),
        ("Tablet 10.7.0.1", True),
        ("Nobody", True),
    ],
)
def test_rules_that_apply_to_no_client_get_a_warning(home, references, is_wrong):
    rules = [{"device": each, "safe_search": True} for each in references.split()]
    assert bool(home.do(f"SETTINGS device_rules {json.dumps(rules)}")) == is_wrong


@pytest.mark.parametrize(
    ("line", "name", "obstacle"),
    [
        ("LOCAL add films.lan 10.0.0.9", "films.lan", "local_name"),
        ("LOCAL add *.films.lan CNAME a.example view=young", "a.films.lan", "local_name"),
        ("LOCAL add films.lan 10.0.0.9 view=guests", "films.lan", None),
        ("LOCAL add films.example TXT text", "films.example", None),
        ("ADD: www.films.example 60 A 192.0.2.1", "www.films.example", "own_zone"),
        ("BLOCKING", "films.localhost", "special_name"),
    ],
)
def test_a_block_of_a_name_that_the_node_answers_is_not_in_force(home, line, name, obstacle):
    home.do(line)
    assert is_refused(home, f"BLOCK {name} view=young") == bool(obstacle)
    home.do(f"BLOCK {name} view=young force")
    for clients in ("device=Tablet", "view=young"):
        [rule] = home.client.ask("GET", f"/v1/blocking/rules?{clients}")[1]["rules"]
        assert (rule["obstacle"], rule["state"] == "active") == (obstacle, not obstacle)


def test_lists_and_services_that_are_not_loaded_are_not_in_force(home):
    home.do("LIST add file:///lists/a", "LIST add file:///lists/b allow", "SERVICE add video")
    home.do("BLOCKING schedule add 00:00-24:00 service=video device=Tablet")
    assert [state for _, _, state in report(home, "Tablet")] == ["waiting"] * 4


def test_the_state_says_for_whom_anything_is_blocked(home):
    def states():
        found = home.client.ask("GET", "/v1/blocking")[1]
        return found["state"], found["everybody"]["state"], home.group("young")["state"]

    home.do("LIST disable guests.rpz view=guests")
    home.do("LIST add file:///lists/a view=young", "ALLOW add shop.example")
    assert states() == ("not_loaded", "no_rules", "not_loaded")
    home.do("LIST disable file:///lists/a view=young")
    assert states() == ("off", "no_rules", "off")
    home.do("BLOCKING schedule add 01:00-01:01 all device=Tablet")
    assert states() == ("on", "no_rules", "off")
    home.do("BLOCK add games.example", "BLOCKING pause")
    assert states() == ("on", "on", "on")
