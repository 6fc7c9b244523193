"""A zone can become again what it was at any revision that the history reaches."""

from collections.abc import Iterator
from pathlib import Path

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from dns_node.service.reports.answer import Done, Refused
from dns_node.store.rewind import rewind
from dns_node.wire.names import parse_name
from tests.interfaces.fake_node import FakeNode
from tests.service.test_extent import ask_line, records, steps

ZONE = parse_name("z.test.")


@pytest.fixture
def node(tmp_path: Path) -> Iterator[FakeNode]:
    """A node with an empty store."""
    found = FakeNode(tmp_path)
    yield found
    found.close()


def revision(node: FakeNode) -> int:
    """Return the last revision."""
    with node.store.snapshot() as snapshot:
        return snapshot.revision()


REPLACED = ["ADD z.test A 192.0.2.1", "ADD z.test A 192.0.2.2", "DROP z.test", "ADD z.test TXT x"]


@example(wanted=REPLACED)
@given(st.lists(steps | st.integers(1, 9).map("UNDO z.test {}".format), max_size=10))
def test_any_earlier_contents_come_back_whatever_happened_since(
    tmp_path_factory: pytest.TempPathFactory, wanted: list[str]
) -> None:
    node = FakeNode(tmp_path_factory.mktemp("node"))
    try:
        known = {revision(node): records(node, ZONE)}
        for step in wanted:
            ask_line(node, step)
            known[revision(node)] = records(node, ZONE)
        for number, contents in known.items():
            answer = ask_line(node, f"UNDO z.test {number}")
            assert isinstance(answer, Done if contents else Refused), answer
            assert not contents or records(node, ZONE) == contents
    finally:
        node.close()


@pytest.mark.parametrize("steps", [REPLACED, REPLACED[:3]])
def test_a_backup_goes_back_past_a_zone_that_was_brought_back(node: FakeNode, steps) -> None:
    known = []
    for step in steps:
        ask_line(node, step)
        known.append((revision(node), records(node)))
    ask_line(node, f"UNDO z.test {known[0][0]}")
    with node.machine.writer.begin() as transaction:
        rewind(transaction, known[1][0])
    assert records(node) == known[1][1]


def test_a_zone_that_is_as_it_was_stays_as_it_is(node: FakeNode) -> None:
    ask_line(node, "ADD www.z.test A 192.0.2.1")
    before = revision(node)
    answer = ask_line(node, f"UNDO z.test {before}")
    assert isinstance(answer, Done) and not answer.has_changed
    assert revision(node) == before


@pytest.mark.parametrize("line", ["UNDO z.test 99", "UNDO z.test 1", "UNDO other 2"])
def test_what_never_was_is_refused(node: FakeNode, line: str) -> None:
    ask_line(node, "ADD www.z.test A 192.0.2.1")
    before = records(node)
    assert isinstance(ask_line(node, line), Refused)
    assert records(node) == before


def test_a_time_is_that_of_the_history(node: FakeNode) -> None:
    ask_line(node, "ADD www.z.test A 192.0.2.1")
    there = records(node)
    ask_line(node, "ADD www.z.test A 192.0.2.2")
    for time in ("2026-11-21 00:00:00 UTC", "2026-11-21T01:00+01:00", "2030-01-01"):
        answer = ask_line(node, f"UNDO z.test {time}")
        assert isinstance(answer, Done) and not answer.has_changed
    assert isinstance(ask_line(node, "UNDO z.test 2026-11-20"), Refused)
    assert there < records(node)
