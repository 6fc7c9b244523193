"""The rules notice each sort of difference, and the table excuses only what it may."""

from dataclasses import replace

import dns.name
import pytest
from dns.rdatatype import A

from tests.end_to_end.peers.comparison import Comparison
from tests.end_to_end.peers.internet import Internet
from tests.end_to_end.peers.kinds import matching
from tests.end_to_end.peers.questions import FAILURE, Client, Question, Result
from tests.end_to_end.peers.rules import Violation, evaluate
from tests.end_to_end.peers.tolerated import TOLERATED

RIGHT = Result("NOERROR", ("192.0.2.1",))
SECURE = replace(RIGHT, is_secure=True)
WRONG = Result("NOERROR", ("192.0.2.66",))


def _comparison(*results: Result, is_altered: bool = False) -> Comparison:
    question = Question(dns.name.root, A, Client.DO)
    return Comparison("signed-nsec", question, "cold", is_altered, RIGHT, *results)


@pytest.mark.parametrize(
    ("node", "peers", "verdict"),
    [
        (RIGHT, (RIGHT, FAILURE, FAILURE), None),
        (FAILURE, (FAILURE, RIGHT, FAILURE), None),
        (FAILURE, (FAILURE, RIGHT, RIGHT), Violation.MISSES_ANSWER),
        (FAILURE, (WRONG, RIGHT, RIGHT), Violation.MISSES_ANSWER),
        (FAILURE, (RIGHT, FAILURE, FAILURE), Violation.UNEXPLAINED),
        (WRONG, (FAILURE, FAILURE, FAILURE), Violation.UNEXPLAINED),
        (RIGHT, (SECURE, SECURE, SECURE), Violation.UNEXPLAINED),
        (SECURE, (RIGHT, RIGHT, RIGHT), Violation.UNEXPLAINED),
    ],
)
def test_verdict_follows_from_the_results_of_the_peers(
    node: Result, peers: tuple[Result, ...], verdict: Violation | None
) -> None:
    assert evaluate(_comparison(node, *peers)) is verdict


def test_altered_data_must_be_refused_even_if_unbound_accepts_it() -> None:
    comparison = _comparison(WRONG, WRONG, FAILURE, RIGHT, is_altered=True)
    assert evaluate(comparison) is Violation.ACCEPTS_ALTERED


def test_right_answer_is_tolerated_where_unbound_fails() -> None:
    assert evaluate(_comparison(RIGHT, FAILURE, FAILURE, FAILURE)) in TOLERATED


def test_table_names_only_kinds_that_exist() -> None:
    assert [each for row in TOLERATED for each in row.kinds if not matching(each)] == []


def test_site_is_the_same_without_the_other_sites() -> None:
    alone = Internet(7, ["random-tree"]).sites[-1]
    among_others = Internet(7, ["dnames", "random-tree"]).sites[-1]
    assert (alone.steps, alone.notes) == (among_others.steps, among_others.notes)
