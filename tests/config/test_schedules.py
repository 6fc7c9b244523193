"""Pauses, schedules, blocked names, safe search and canary domains: from the settings to the
answers."""

from datetime import datetime

import pytest

from dns_node.config.load import parse_settings
from dns_node.diagnostics.errors import InputError
from dns_node.resolver.feeds.layers import Layers
from dns_node.resolver.feeds.policy_builder import make_policy
from dns_node.resolver.feeds.policy_settings import feed_zones
from dns_node.resolver.pipeline.view_settings import own_rules, section_for
from dns_node.resolver.policy.policy import no_name_servers
from dns_node.wire.names import name_text, parse_name
from tests.resolver.policy.outcomes import negative, positive
from tests.resolver.policy.policy_zones import play, shown, zone_of

NODES = {"0": {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:10053"}}
BEDTIME = {"days": ["sun"], "from": "21:00", "to": "07:00", "block_all": True}
NOON, NIGHT = "2027-01-31T12:00Z", "2027-01-31T23:00Z"
"""Two times on a Sunday."""
LISTS = {
    "ads.rpz.": ("ads.example 60 CNAME .", "*.google.de 60 CNAME rpz-passthru."),
    "games.rpz.": ("games.example 60 CNAME .", "www.youtube.com 60 CNAME ."),
    "video.blocked-service.": ("video.example 60 CNAME .",),
    "open.rpz.": ("www.youtube.com 60 CNAME rpz-passthru.",),
    "malware.rpz.": ("malware.example 60 CNAME .",),
}


def at(text):
    return datetime.fromisoformat(text).timestamp()


def settings_of(view=None, **policy):
    views = [] if view is None else [{"name": "kids", "networks": ["192.0.2.0/24"], **view}]
    given = {"nodes": NODES, "recursion": {"policy": policy}, "views": views}
    return parse_settings(given, base_dir="/")


def policy_at(time, view=None, **policy):
    """Return the policy at *time* for the *view* with these keys, with the rules of `LISTS`."""
    settings = settings_of(view, **policy)
    section, found = settings.recursion, next(iter(settings.views), None)
    if found is not None:
        section = section_for(section, found)
    made = make_policy(section, no_name_servers, lambda: at(time), found)
    for zone in made.zones:
        if rules := LISTS.get(name := name_text(zone.apex)):
            zone.table = zone_of(*rules, apex=name).table
        elif name.endswith("allow-list."):
            zone.table = zone_of("*.example 60 CNAME rpz-passthru.", apex=name).table
    return made


class Internet(dict):
    """Gives every name an address for a day."""

    def __bool__(self):
        return True

    def __missing__(self, key):
        name, rrtype = key.split()
        if rrtype != "A":
            return negative()
        return positive(f"{name} 86400 A 192.0.2.1", ttl_s=86400)


def blocked(policy, names):
    """Return those of the space-separated *names* that *policy* blocks."""
    return [name for name in names.split() if shown(play(policy, name, Internet())[0])[0] == 3]


@pytest.mark.parametrize(
    ("time", "is_bedtime", "until"),
    [
        ("2027-01-31T20:59:59+01:00", False, "2027-01-31T21:00+01:00"),
        ("2027-01-31T21:00+01:00", True, "2027-02-01T07:00+01:00"),
        ("2027-02-01T06:59+01:00", True, "2027-02-01T07:00+01:00"),
        ("2027-02-01T07:00+01:00", False, "2027-02-07T21:00+01:00"),
        ("2027-01-31T03:00+01:00", False, "2027-01-31T21:00+01:00"),
        ("2027-03-22T12:00+01:00", False, "2027-03-28T21:00+02:00"),
    ],
)
def test_a_period_begins_on_its_day_in_local_time_and_passes_midnight(time, is_bedtime, until):
    settings = settings_of({"schedule": [BEDTIME]}, time_zone="Europe/Oslo")
    state = Layers(settings.recursion.policy, settings.views[0], None, at(time))
    assert (state.periods[0].is_active, state.until_s) == (is_bedtime, at(until))


@pytest.mark.parametrize(
    ("time", "until"),
    [
        ("2027-03-27T22:00+01:00", "2027-03-28T07:00+02:00"),
        ("2027-10-30T22:00+02:00", "2027-10-31T07:00+01:00"),
    ],
)
def test_a_night_in_which_the_clock_changes_ends_by_the_clock(time, until):
    settings = settings_of({"schedule": [BEDTIME | {"days": ["sat"]}]}, time_zone="Europe/Oslo")
    state = Layers(settings.recursion.policy, settings.views[0], None, at(time))
    assert (state.periods[0].is_active, state.until_s) == (True, at(until))


@pytest.mark.parametrize(
    "wrong",
    [{"days": []}, {"days": ["sunday"]}, {"from": "9pm"}, {"from": "24:00"}, {"to": "25:00"},
     {"block_all": False}, {"block_lists": ["ads.rpz"]}, {"until": "07:00"}],
)  # fmt: skip
def test_a_period_that_is_unclear_is_refused(wrong):
    with pytest.raises(InputError):
        settings_of({"schedule": [BEDTIME | wrong]})


def test_a_bedtime_blocks_all_but_the_allowed_names():
    view = {"schedule": [BEDTIME], "allowed_names": ["school.example"]}
    allowed = ["a.example", "bank.example lift-own-rules"]
    keys = {"allowed_names": allowed, "block_lists": ["ads.rpz"], "safe_search": True}
    names = "a.example www.school.example bank.example www.google.de"
    assert blocked(policy_at(NOON, view, **keys), names) == []
    assert blocked(policy_at(NIGHT, view, **keys), names) == ["a.example", "www.google.de"]


def test_additional_and_scheduled_lists_add_to_those_of_the_cluster():
    evening = {"from": "21:00", "to": "24:00", "block_lists": ["games.rpz"]}
    view = {"schedule": [evening], "extra_block_lists": ["malware.rpz"]}
    names = "ads.example malware.example games.example"
    assert blocked(policy_at(NOON, view, block_lists=["ads.rpz"]), names) == names.split()[:2]
    assert blocked(policy_at(NIGHT, view, block_lists=["ads.rpz"]), names) == names.split()
    settings = settings_of(view)
    loaded = {zone["name"] for zone in feed_zones(settings.recursion, groups=settings.groups)}
    assert loaded == {"games.rpz.", "malware.rpz."}


def test_a_pause_lifts_lists_and_blocked_names_but_no_policy_zones():
    keys = {"block_lists": ["ads.rpz"], "blocked_names": ["b.example"], "paused_until": NIGHT}
    keys["zones"] = [{"name": "malware.rpz"}]
    names = "ads.example b.example malware.example use-application-dns.net"
    assert blocked(policy_at(NOON, {}, **keys), names) == names.split()[2:]
    assert blocked(policy_at(NIGHT, {}, **keys), names) == names.split()


def test_only_a_pause_of_the_view_lifts_its_bedtime():
    view, pause = {"schedule": [BEDTIME]}, {"paused_until": "2027-01-31T23:05Z"}
    assert blocked(policy_at(NIGHT, view, **pause), "a.example")
    assert not blocked(policy_at(NIGHT, view | pause), "a.example")


@pytest.mark.parametrize(
    ("view", "keys"),
    [
        ({"schedule": [BEDTIME]}, {}),
        (None, {"paused_until": "2027-01-31T21:00Z"}),
        (None, {"allowed_names": ["a.example until 2027-01-31T21:00Z"]}),
    ],
)
def test_no_answer_outlives_the_policy_that_let_it_pass(view, keys):
    policy = policy_at("2027-01-31T20:59:30Z", view, **keys)
    for asked in ("a.example A", "a.example AAAA"):
        outcome = play(policy, asked, Internet())[0].outcome
        ttls_s = {each.rrset.ttl_s for each in (*outcome.answer, *outcome.authority)}
        assert ttls_s == {30} == {outcome.ttl_s}


def test_the_closest_name_decides_and_those_of_the_view_go_first():
    keys = {
        "allowed_names": ["a.example", "ok.ads.a.example", "both.example", "x.c.example"],
        "blocked_names": ["ads.a.example", "both.example", "b.example"],
    }
    names = "a.example x.ads.a.example ok.ads.a.example both.example b.example x.c.example"
    assert blocked(policy_at(NOON, **keys), names) == ["x.ads.a.example", "b.example"]
    view = {"allowed_names": ["b.example"], "blocked_names": ["c.example"], "block_lists": []}
    assert blocked(policy_at(NOON, view, **keys), names) == ["x.ads.a.example", "x.c.example"]


@pytest.mark.parametrize("rrtype", ["A", "AAAA", "HTTPS"])
@pytest.mark.parametrize(
    ("name", "target"),
    [
        ("www.google.de", "forcesafesearch.google.com."),
        ("www.google.co.nz", "forcesafesearch.google.com."),
        ("www.youtube.com", "restrictmoderate.youtube.com."),
        ("www.bing.com", "strict.bing.com."),
        ("duckduckgo.com", "safe.duckduckgo.com."),
    ],
)
def test_safe_search_holds_in_spite_of_exceptions_and_pauses(name, target, rrtype):
    for keys in ({"block_lists": ["ads.rpz"]}, {"allowed_names": [name]}, {"paused_until": NIGHT}):
        policy = policy_at(NOON, {"safe_search": True}, **keys)
        decision, resolved = play(policy, f"{name} {rrtype}", Internet())
        assert decision.outcome.answer[0].rrset.rdatas == (parse_name(target),)
        assert resolved[-1] == f"{target} {rrtype}"


def test_safe_search_lifts_no_block_and_a_view_can_do_without_it():
    assert blocked(policy_at(NOON, block_lists=["games.rpz"], safe_search=True), "www.youtube.com")
    policy = policy_at(NOON, {"safe_search": False}, safe_search=True)
    assert play(policy, "www.bing.com", Internet())[1] == ["www.bing.com. A"]


def test_canary_domains_are_blocked_while_lists_are_in_use():
    names, lists = "use-application-dns.net mask.icloud.com mask-h2.icloud.com", ["ads.rpz"]
    assert blocked(policy_at(NOON, block_lists=lists), f"{names} icloud.com") == names.split()
    assert not blocked(policy_at(NOON), names)
    assert not blocked(policy_at(NOON, {"block_lists": []}, block_lists=lists), names)
    assert not blocked(policy_at(NOON, block_lists=lists, canary_domains=False), names)


@pytest.mark.parametrize(
    "keys", [{"schedule": [BEDTIME]}, {"paused_until": NIGHT}, {"blocked_names": ["a.example"]}]
)
def test_a_view_with_rules_of_its_own_shares_no_cached_replies(keys):
    assert own_rules(settings_of({}).views[0]) == own_rules(None)
    assert own_rules(settings_of(keys).views[0]) != own_rules(None)


def test_a_blocked_wildcard_is_closer_than_its_allowed_parent():
    policy = policy_at(NOON, allowed_names=["a.example"], blocked_names=["*.a.example"])
    assert blocked(policy, "a.example x.a.example") == ["x.a.example"]


EVENING = {
    "from": "21:00",
    "to": "24:00",
    "block_lists": ["games.rpz"],
    "blocked_names": ["chat.example"],
    "blocked_services": ["video"],
}
IN_THE_EVENING = "games.example www.chat.example video.example"
ALLOW_LIST = "https://lists.example/allowed.txt"


def test_an_allow_list_lifts_no_schedule_and_no_service():
    keys = {"allow_lists": [ALLOW_LIST], "block_lists": ["ads.rpz"]}
    view, names = {"schedule": [EVENING]}, f"ads.example {IN_THE_EVENING}"
    assert blocked(policy_at(NIGHT, view, **keys), names) == IN_THE_EVENING.split()
    assert blocked(policy_at(NOON, view, **keys), names) == []
    always = policy_at(NOON, {"blocked_services": ["video"]}, **keys)
    assert blocked(always, names) == ["video.example"]


def test_more_time_lifts_the_bedtime_and_nothing_else():
    until = "2027-01-31T23:30Z"
    view = {"schedule": [BEDTIME, EVENING], "bedtime_lifted_until": until}
    policy, names = policy_at(NIGHT, view, block_lists=["ads.rpz"]), f"ads.example {IN_THE_EVENING}"
    assert blocked(policy, f"a.example {names}") == names.split()
    assert policy.expiry.at_s == at(until)
    assert blocked(policy_at(until, view), "a.example")


@pytest.mark.parametrize(
    ("mode", "rcode", "rdatas"),
    [
        ("nxdomain", 3, []),
        ("nodata", 0, []),
        ("refused", 5, []),
        ("null", 0, [bytes(4), bytes(16)]),
        ("address", 0, [bytes((192, 0, 2, 9))]),
    ],
)
def test_the_blocking_mode_spares_policy_zones_and_canary_domains(mode, rcode, rdatas):
    keys = {"blocking_mode": mode, "blocking_addresses": ["192.0.2.9"] * (mode == "address")}
    policy = policy_at(NIGHT, {"schedule": [EVENING]}, zones=[{"name": "malware.rpz"}], **keys)
    for name in IN_THE_EVENING.split():
        found = [play(policy, f"{name} {t}", Internet())[0].outcome for t in ("A", "AAAA", "MX")]
        assert {each.rcode for each in found} == {rcode}
        assert [owned.rrset.rdatas[0] for each in found for owned in each.answer] == rdatas
    assert blocked(policy, "malware.example")
    assert blocked(policy_at(NIGHT, {"schedule": [BEDTIME]}, **keys), "use-application-dns.net")


def test_a_list_that_is_switched_off_is_neither_used_nor_loaded():
    keys = {"block_lists": ["ads.rpz", "games.rpz"], "allow_lists": [ALLOW_LIST]}
    keys["disabled_lists"] = ["ads.rpz.", ALLOW_LIST]
    assert blocked(policy_at(NOON, {}, **keys), "ads.example games.example") == ["games.example"]
    assert not blocked(policy_at(NOON, {"disabled_lists": ["games.rpz"]}, **keys), "games.example")
    assert [zone["name"] for zone in feed_zones(settings_of(**keys).recursion)] == ["games.rpz."]


def test_safe_search_leaves_mail_alone_and_youtube_on_request():
    policy = policy_at(NOON, {"safe_search_youtube": False}, safe_search=True)
    asked = ("yandex.com A", "yandex.com MX", "yandex.com TXT", "www.youtube.com A")
    assert [each for each in asked if play(policy, each, Internet())[0].is_rewritten] == [asked[0]]


@pytest.mark.parametrize("allow_lists", [[], [ALLOW_LIST]])
def test_a_policy_zone_precedes_a_scheduled_list(allow_lists):
    keys = {"allow_lists": allow_lists, "zones": [{"name": "open.rpz"}]}
    assert not blocked(policy_at(NIGHT, {"schedule": [EVENING]}, **keys), "www.youtube.com")
