"""The node resolves what its peers resolve, and refuses what they refuse."""

import pytest

from tests.end_to_end.peers.internet import LINES
from tests.end_to_end.peers.kinds import KINDS, matching
from tests.end_to_end.peers.report import Report
from tests.end_to_end.peers.resolvers import NEEDS
from tests.end_to_end.peers.rules import evaluate, evaluate_alone

pytestmark = pytest.mark.needs(*NEEDS)

SHORT_RUNS = {
    0: (
        "altered-*", "bogus-*", "signed-nsec*", "signed-opt-out", "signed-50-iterations",
        "clock-ahead", "compact-denial", "nsec3-lists-wrong-types", "ds-of-retired-keys",
        "move-old-*", "*-aliases", "alias-at-apex", "alias-with-soa", "alias-with-old-target",
        "dnames", "wildcard*", "many-records", "deep-*", "glueless-burst",
        "parent-server-is-listed", "soa-of-parent", "ra-without-aa", "trailing-octets",
        "lower-case", "aaaa-refused", "https-refused", "edns-old-formerr", "cookie-old-formerr",
        "cookie-bare-badvers", "capitals-refused", "capitals-nxdomain", "non-terminal-nxdomain",
        "one-server-dropped",
    ),
    2: ("glueless-chain", "shared-hoster-burst", "sibling-glue-cycle", "random-tree"),
}  # fmt: skip
"""Patterns of kinds by seed: a sample that needs no long timeouts."""


def _compare(seed: int, kinds: list[str], workers: int, rule=evaluate) -> None:
    report = Report(rule)
    report.compare(seed, kinds, workers, repeats=2)
    print(report.summary())
    if report.findings:
        pytest.fail("\n\n".join(each.describe() for each in report.findings), pytrace=False)
    assert report.counts["questions"] >= len(kinds)


@pytest.mark.slow
@pytest.mark.parametrize(("seed", "workers"), [(0, 1), (2, 2)])
def test_node_gives_the_right_answers_on_a_sample_of_kinds(seed: int, workers: int) -> None:
    assert all(map(matching, SHORT_RUNS[seed]))
    _compare(seed, matching(*SHORT_RUNS[seed]), workers, evaluate_alone)


@pytest.mark.soak
@pytest.mark.parametrize("seed", range(len(LINES)))
def test_node_agrees_with_its_peers_on_all_kinds(seed: int) -> None:
    _compare(seed, list(KINDS), workers=1 + seed % 2)
