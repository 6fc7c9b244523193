"""The importer understands the node's refusals, and what earlier imports have remembered."""

from hashlib import sha256

import msgspec
import pytest

from dns_node.diagnostics.errors import NeedsForce, NeedsReplace, Problem
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.zone_files.report import LoadReport
from dns_node.features.zone_files.verbs import LoadResult
from dns_node.integrations.importing.node_client import parse_problem, parse_refusal
from dns_node.integrations.importing.plan_lines import difference_digest
from dns_node.service.actions.errors import from_answer
from dns_node.service.reports.answer import Done, Refused
from dns_node.service.requests.mass_removal import HINT
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import A


def hints(refusal):
    items = msgspec.to_builtins(from_answer(refusal).problems)
    return [problem.hint for problem in parse_refusal({"problems": items})]


def test_a_refusal_that_force_overrides_names_the_option_of_the_importer():
    refusal = Refused(Code.NEEDS_FORCE, (Problem("", "It removes much.", HINT),))
    assert ["--force" in hint for hint in hints(refusal)] == [True, True]


@pytest.mark.parametrize(("kind", "option"), [(NeedsForce, "--force"), (NeedsReplace, "--replace")])
def test_a_zone_that_is_not_loaded_names_the_option_whatever_the_wording(kind, option):
    report = LoadReport(problems=(kind("file", "No."),), answers=(Done(1, True),))
    (item,) = msgspec.to_builtins(LoadResult(report).document().problems)
    assert option in parse_problem(item, {}).hint


def test_other_hints_stay():
    assert hints(Refused(Code.CONFLICT, (Problem("", "It is odd.", "Look at it."),))) == [
        "Look at it."
    ]


def test_the_digest_of_a_difference_is_that_of_earlier_releases():
    lines = b"REMOVE: view=v zone=a. w.a. ANY\nADD: view=v zone=a. w.a. 60 A 192.0.2.1"
    node = {A: RRset(A, 60, (bytes((192, 0, 2, 1)),))}
    assert difference_digest("a.", "v", "w.a.", node) == sha256(lines).hexdigest()[:24]
