"""Work that grows with the settings or with a request stays out of the reactor's thread."""

import json
import sys

import pytest

from tests.interfaces.fake_node import FakeNode, ask, session_at
from tests.interfaces.programs import Program
from tests.work import count_calls
from tests.worlds import InlineReactor

ENTRIES = 1500


class UncountedPool(InlineReactor):
    """A reactor whose thread pool is hidden from `count_calls`."""

    def callInThreadWithCallback(self, on_result, work, *arguments, **named):  # noqa: N802
        def uncounted():
            counter = sys.getprofile()
            sys.setprofile(None)
            try:
                return work(*arguments, **named)
            finally:
                sys.setprofile(counter)

        super().callInThreadWithCallback(on_result, uncounted)


@pytest.fixture
def node(tmp_path):
    made = FakeNode(tmp_path, data_dir=str(tmp_path), reactor=UncountedPool())
    yield made
    made.close()


def do(node, line):
    reply = ask(session_at(node), line)
    assert reply.exit_status == 0, reply.lines
    return reply.lines


def block_many(node):
    names = json.dumps([f"ads{n}.example.com" for n in range(ENTRIES)])
    do(node, f"SETTINGS recursion.policy.blocked_names {names}")


def calls_of(work):
    """Return the calls of *work* in the reactor's thread, once caches are warm."""
    work()
    return count_calls(work)


@pytest.mark.parametrize("target", ["/v1/blocking", "/v1/blocking/rules"])
def test_a_report_makes_no_calls_for_each_rule(node, target):
    program = Program(node, "allow all")

    def get():
        assert program.raw("GET", target, authorization=f"Bearer {program.token}").status == 200

    before = calls_of(get)
    block_many(node)
    assert calls_of(get) - before < ENTRIES


@pytest.mark.parametrize("line", ["BLOCK show ads7.example.com", "HISTORY ads7.example.com"])
def test_looking_up_one_rule_makes_no_calls_for_each_rule(node, line):
    do(node, "BLOCK add ads7.example.com")
    before = calls_of(lambda: do(node, line))
    do(node, "BLOCK remove ads7.example.com")
    block_many(node)
    assert calls_of(lambda: do(node, line)) - before < 2 * ENTRIES


def test_the_search_for_the_mistyped_zone_of_a_rule_does_not_hold_up_the_reactor(node):
    zone = "customer-with-a-rather-long-name.example"
    do(node, f"ADD: www.{zone} A 192.0.2.1")
    mistyped = f"ACCOUNT ci allow read on {zone.replace('long', 'lang')}"
    assert zone in " ".join(do(node, mistyped))
    right = calls_of(lambda: do(node, f"ACCOUNT ci allow read on {zone}"))
    assert calls_of(lambda: do(node, mistyped)) < 2 * right


def test_every_missing_zone_of_a_long_rule_gets_a_warning(node):
    zones = [f"customer{n}.example" for n in range(10, 30)]
    lines = do(node, f"ACCOUNT ci allow read on {', '.join(zones)}")
    assert sum(line.startswith("warning") for line in lines) == len(zones)
