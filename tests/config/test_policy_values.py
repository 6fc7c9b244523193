"""Values of `recursion.policy` as users of other filters write them: each one works, or is reported
together with what to write."""

import json

import pytest

from dns_node.config.ineffective import find_unmet_dependencies
from dns_node.config.recursion import RecursionSection
from dns_node.config.recursion_policy import policy_shape
from dns_node.config.shared_settings import LIVE
from dns_node.config.typed_values import ParseContext
from dns_node.resolver.feeds.policy_builder import make_policy
from tests.resolver.policy.outcomes import positive
from tests.resolver.policy.policy_zones import play, shown, zone_of


def read(**keys):
    """Return the section with these *keys*, and the reading with its problems and warnings."""
    reading = ParseContext("/")
    return policy_shape().read(keys, "", reading), reading


@pytest.mark.parametrize(
    ("written", "asked"),
    [
        ("ads.example", "www.ads.example"),
        ("ADS.Example.", "ads.example"),
        ("*.ads.example", "www.ads.example"),
        ("bücher.example until 2999-01-01", "xn--bcher-kva.example"),
        ("_dmarc.ads.example", "_dmarc.ads.example"),
    ],
)
def test_an_allowed_name_that_is_accepted_lifts_the_block(written, asked):
    section, reading = read(allowed_names=[written], block_lists=["rpz.example"])
    assert not reading.problems and not reading.warnings
    policy = make_policy(RecursionSection(policy=section), lambda _: ())
    policy.zones[-1].table = zone_of("*.example 60 CNAME .").table
    assert shown(play(policy, "other.example")[0])[0] == 3
    assert shown(play(policy, asked, {f"{asked}. A": positive()})[0])[0] == 0


@pytest.mark.parametrize(
    "written",
    [
        "@@||ads.example^", "||ads.example^", "@@||ads.example^$important", "|ads.example|",
        "https://ads.example/", "ads.example/path", "ads.example:443", ".ads.example",
        "0.0.0.0 ads.example", ":: ads.example", "address=/ads.example/", "server=/ads.example/#",
        'local-zone: "ads.example" transparent', r"(\.|^)ads\.example$",
        "@@||ads.example^ until 2999-01-01",
    ],
)  # fmt: skip
def test_a_rule_of_another_filter_is_reported_with_its_plain_name(written):
    in_view = ParseContext("/")
    view = {"name": "kids", "networks": ["192.0.2.1"], "allowed_names": [written]}
    LIVE["views"].shape.read([view], "views", in_view)
    for reading in (read(allowed_names=[written])[1], in_view):
        (problem,) = reading.problems + reading.warnings
        assert json.dumps("ads.example") in problem.hint


@pytest.mark.parametrize(
    ("key", "written"),
    [
        *(("allowed_names", each) for each in (
            "@@||ads.example^", "https://ads.example/", "/^ad[0-9]+/", r"ads\.example",
            "ad*.example", "*ads.example", "192.0.2.1", "address=/ads.example/",
        )),
        ("block_lists", "192.0.2.1"),
        *(("private_names", each) for each in ("*.plex.direct", "/plex.direct/", "10.0.0.0/8")),
        *(("resolved_special_names", each) for each in ("*.local", "192.168.0.0/16")),
        ("zones", {"name": "a.rpz", "file": "a.zone", "tsig_key": "a.key"}),
        ("zones", {"name": "a.rpz", "primaries": ["192.0.2.1#feed.example"]}),
        ("zones", {"name": "a.rpz", "file": "https://feed.example/a.rpz"}),
    ],
)  # fmt: skip
def test_a_value_without_effect_that_was_accepted_before_is_read_with_a_warning(key, written):
    _, reading = read(**{key: [written]})
    assert not reading.problems and reading.warnings
    assert all(warning.hint for warning in reading.warnings)


@pytest.mark.parametrize(
    "written",
    ["||ads.example^", "0.0.0.0 ads.example", "*.ads.example", "/^ads/", "/etc/hosts",
     "file:hosts", "lists.example/hosts.txt", "bücher.rpz"],
)  # fmt: skip
def test_what_is_no_block_list_is_refused_with_a_hint(written):
    (problem,) = read(block_lists=[written])[1].problems
    assert problem.hint


@pytest.mark.parametrize(
    ("keys", "reported"),
    [
        ({}, []),
        ({"private_networks": ["10.0.0.0/8"], "rebinding_protection": True}, []),
        ({"private_networks": ["10.0.0.0/8"]}, ["private_networks"]),
        ({"private_networks": [], "rebinding_protection": True}, ["rebinding_protection"]),
        ({"block_lists": ["a.rpz"], "zones": [{"name": "A.rpz", "action": "watch"}]},
         ["block_lists"]),
    ],
)  # fmt: skip
def test_keys_that_depend_on_each_other_are_reported(keys, reported):
    assert [each.where for each in find_unmet_dependencies(read(**keys)[0])] == reported
