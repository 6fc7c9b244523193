"""The stored form of the reasons that code acts on."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.cluster.operations.reasons import AboutChange, SerialConflict, TooNew, parse_reason

SERIALS = st.integers(0, 2**32 - 1)


@given(
    st.builds(SerialConflict, st.sampled_from([".", "a\\032b.test."]), SERIALS, SERIALS)
    | st.builds(AboutChange, st.integers(1, 10**6), st.text())
)
def test_a_reason_is_read_back_from_its_line(reason):
    assert parse_reason(str(reason)) == reason


@pytest.mark.parametrize(
    ("line", "reason"),
    [
        ("zone a. has changed since: its serial is 8, not 7", SerialConflict("a.", 8, 7)),
        ("change 2: a.test. has a CNAME: no", AboutChange(2, "a.test. has a CNAME: no")),
        (
            "NOT YET: the change needs schema 5, and the cluster is at 3 until every member runs a "
            "release that reads it. The change was not made.",
            TooNew(5, 3),
        ),
    ],
)
def test_reasons_are_stored_as_in_earlier_releases(line, reason):
    assert (parse_reason(line), str(reason)) == (reason, line)


@pytest.mark.parametrize("line", ["", "change 2", "change two: no", "zone a. has serial 8, not 7"])
def test_other_lines_stay_text(line):
    assert parse_reason(line) == line
