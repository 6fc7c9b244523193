"""The requirements on a timeline notice each sort of shortfall."""

import itertools

import dns.name
import pytest
from dns.rdatatype import A

from tests.end_to_end.peers.faults.fault import Probe
from tests.end_to_end.peers.faults.kinds import FAULTS
from tests.end_to_end.peers.faults.timeline import STREAK, Check, Sample, Timeline
from tests.end_to_end.peers.questions import FAILURE, Client, Question, Result

QUESTION = Question(dns.name.root, A, Client.PLAIN)
RIGHT = Result("NXDOMAIN", is_secure=True)
RESULTS = {"+": RIGHT, "-": FAILURE, "!": Result("NXDOMAIN", is_secure=False)}
GOOD = "+" * STREAK


def _samples(marks: str) -> list[Sample]:
    probes = itertools.cycle(Probe)
    return [
        Sample(Check(next(probes), QUESTION, RIGHT), RESULTS[mark], asked_s, 0.5)
        for asked_s, mark in enumerate(marks)
    ]


@pytest.mark.parametrize(
    ("kind", "during", "after", "is_accepted"),
    [
        ("near-expired", "----" * 3 + GOOD, GOOD, True),
        ("near-expired", "++-+" * 6, GOOD, False),
        ("all-expired", "----", "--" + GOOD, True),
        ("all-expired", "---!", GOOD, False),
        ("all-expired", "----", "+++-" * 9, False),
        ("reserve-silent", "!!!!", GOOD, True),
        ("reserve-slow", "!" + GOOD, GOOD, False),
    ],
)
def test_requirements_depend_on_the_fault(
    kind: str, during: str, after: str, is_accepted: bool
) -> None:
    violations = Timeline(_samples(during), _samples(after)).violations(FAULTS[kind])
    assert (not violations) == is_accepted


def test_recovery_is_the_first_answer_after_the_last_failure() -> None:
    assert Timeline([], _samples("-++-" + GOOD)).recovery_s == 4.5
