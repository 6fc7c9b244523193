"""Which views of a worker share a resolver, and what holds for all of them."""

from dataclasses import replace

import pytest
from twisted.internet.testing import MemoryReactorClock

from dns_node.config.recursion import RecursionSection
from dns_node.config.section import read_section
from dns_node.config.shared_settings import read_shared
from dns_node.config.typed_values import ParseContext
from dns_node.config.views_section import ViewSection
from dns_node.config.worker_settings import Access, WorkerSettings
from dns_node.control.worker_requests import ManageAnchors
from dns_node.diagnostics.metrics import Counters
from dns_node.dns.answer.settings import answer_settings
from dns_node.resolver.feeds.policy_settings import feed_zones
from dns_node.resolver.pipeline.control_requests import answer_request
from dns_node.resolver.pipeline.worker_resolver import Resolving
from dns_node.transports.answering import Answering
from dns_node.wire.names import parse_name
from tests.worlds import WORLD

LIST = "https://lists.example/hosts.txt"


def sections(**views):
    return tuple(
        read_section(
            ViewSection,
            {"name": name, "networks": [f"10.{number}.0.0/16"], **keys},
            "",
            ParseContext("/"),
        )
        for number, (name, keys) in enumerate(views.items())
    )


@pytest.fixture
def resolving():
    made = Resolving(
        Answering(Counters(), lambda *_: None, clock=WORLD.clock), MemoryReactorClock(), world=WORLD
    )
    yield made
    made.begin_stop()


def use(resolving, clients=("any",), **views):
    """Apply *views*; return the pipelines by view."""
    config = WorkerSettings(access=replace(Access(), recursion=clients), views=sections(**views))
    answers = answer_settings(config)
    resolving.answering.configure(answers)
    resolving.apply(answers.recursion, config.recursion)
    return resolving.pipelines and resolving.pipelines.by_view


def test_only_views_that_resolve_alike_share(resolving):
    kids = {"block_lists": [LIST]}
    found = use(
        resolving, plain={}, kids=kids, teens=kids, lab={"upstreams": ["127.0.0.1:5"]},
        office={"zones": ["private.example"]},
    )  # fmt: skip
    assert [each.scope for each in found.values()] == [0, 0, 1, 1, 2, 3]
    assert found[""].resolver is found["kids"].resolver
    # The answer board and the shared cache go by the group.
    assert len({found[name].resolver.group for name in ("", "lab", "office")}) == 3
    assert found["kids"].policy.zones == found["teens"].policy.zones != ()


def test_a_new_view_costs_the_others_no_cache_and_gets_the_negative_anchors(resolving):
    before = use(resolving)[""].resolver
    answer_request(resolving, ManageAnchors("add", "broken.example.", 60), lambda _: None)
    found = use(resolving, lab={"upstreams": ["127.0.0.1:5"]})
    assert found[""].resolver is before
    anchors = found["lab"].resolver.validator.negative_anchors
    assert anchors.closest(parse_name("broken.example."), 0)
    answer_request(resolving, ManageAnchors("remove", "broken.example."), lambda _: None)
    assert not anchors.current(0)


def test_one_view_is_enough_for_a_resolver(resolving):
    use(resolving, (), lab={})
    assert resolving.answering.recursion is None
    use(resolving, (), lab={"recursion": True})
    assert resolving.answering.recursion is not None


def test_a_list_that_only_views_name_is_fed_once():
    views = sections(kids={"block_lists": [LIST]}, teens={"block_lists": [LIST]})
    assert [zone["url"] for zone in feed_zones(RecursionSection(), 50, views)] == [LIST]


def test_the_feed_knows_which_view_has_a_list():
    views = read_shared("views", '[{"name": "kids", "keys": ["k"], "block_lists": ["a.rpz"]}]')
    assert feed_zones(RecursionSection(), 50, views)[0]["listed_in"] == "views.kids.block_lists"
