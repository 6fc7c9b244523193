"""The same requests have the same effects on a real PowerDNS and on a node.

A failure prints the requests that led to it. Run pytest with `-s` to see how much was compared.
"""

from collections.abc import Iterator, Sequence

import pytest

from dns_node.integrations.powerdns.support import find_row
from tests.end_to_end.differential.comparison import Comparison, start
from tests.end_to_end.differential.sequences import ODD_REQUESTS, TOPICS, Request, generate
from tests.end_to_end.differential.tolerated import TOLERANCES
from tests.end_to_end.powerdns_server import ZONES, ask

pytestmark = pytest.mark.needs("pdns_server")

SEEDS = (0, *(pytest.param(seed, marks=pytest.mark.soak) for seed in range(1, 16)))


@pytest.fixture(scope="module")
def comparison(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Comparison]:
    with start(tmp_path_factory.mktemp("powerdns")) as started:
        yield started
        print(
            "", *(f"{count:7} {name}" for name, count in sorted(started.counts.items())), sep="\n"
        )


def check(comparison: Comparison, topic: str, requests: Sequence[Request]) -> None:
    for difference in comparison.run(topic, requests):
        pytest.fail(str(difference), pytrace=False)


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("topic", TOPICS)
def test_generated_requests_have_the_same_effects(
    comparison: Comparison, topic: str, seed: int
) -> None:
    check(comparison, topic, generate(topic, seed))


def test_invalid_and_unusual_requests_have_the_same_effects(comparison: Comparison) -> None:
    check(comparison, "records", ODD_REQUESTS)


def test_a_wrong_key_is_refused_in_the_same_way(comparison: Comparison) -> None:
    for server in comparison.theirs, comparison.ours:
        reply = ask(server.port, "wrong", "GET", ZONES)
        assert reply == (401, "text/plain; charset=utf-8", "Unauthorized")


@pytest.mark.parametrize("name", sorted({each.row for each in TOLERANCES}))
def test_the_table_describes_each_tolerated_difference(name: str) -> None:
    row = find_row(*name.split(".", 1))
    assert row is not None and row.difference
