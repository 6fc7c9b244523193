"""The limits on what a command may contain. Every member applies them to the same log."""

import pytest

from dns_node.cluster.operations import well_formed
from dns_node.cluster.operations.conditions import RRsetIs, SettingIs, ViewShows, ZoneIs
from dns_node.cluster.operations.well_formed import ID_OCTETS_MAX, STAGE_OCTETS_MAX, TEXT_OCTETS_MAX
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import TXT, A

NAME, BAD_NAME = b"\1a\0", b"\1A\0"
ADDRESS = RRset(A, 60, (bytes(4),))


@pytest.mark.parametrize(("accepts", "last", "beyond"), [
    (lambda n: well_formed.is_record(n, 0, ()), 0, -1),
    (lambda n: well_formed.is_record(n, 0, ()), 65535, 65536),
    (lambda n: well_formed.is_record(A, n, ()), 0, -1),
    (lambda n: well_formed.is_record(A, n, ()), 2**31 - 1, 2**31),
    (lambda n: well_formed.is_id("x" * n), 1, 0),
    (lambda n: well_formed.is_id("x" * n), ID_OCTETS_MAX, ID_OCTETS_MAX + 1),
    (lambda n: well_formed.is_stage(bytes(n)), 1, 0),
    (lambda n: well_formed.is_stage(bytes(n)), STAGE_OCTETS_MAX, STAGE_OCTETS_MAX + 1),
    (lambda n: well_formed.is_source("x" * n, ""), ID_OCTETS_MAX, ID_OCTETS_MAX + 1),
    (lambda n: well_formed.is_source("", "x" * n), TEXT_OCTETS_MAX, TEXT_OCTETS_MAX + 1),
])  # fmt: skip
def test_each_limit_is_inclusive(accepts, last, beyond):
    assert accepts(last) and not accepts(beyond)


@pytest.mark.parametrize("row", [(BAD_NAME, ADDRESS), (NAME, RRset(A, 60, ()))])
def test_one_bad_part_makes_a_row_malformed(row):
    assert not well_formed.find_bad_row([(NAME, ADDRESS)], [])
    assert well_formed.find_bad_row([(NAME, ADDRESS), row], [])


@pytest.mark.parametrize(("condition", "is_malformed"), [
    (ZoneIs(BAD_NAME, None), True),
    (RRsetIs(NAME, BAD_NAME, A, None), True),
    (RRsetIs(NAME, NAME, 65536, None), True),
    (RRsetIs(NAME, NAME, TXT, ADDRESS), True),
    (RRsetIs(NAME, NAME, A, RRset(A, 60, ())), True),
    (ViewShows(NAME, "lan", NAME, TXT, ADDRESS), True),
    (ViewShows(NAME, "x" * (ID_OCTETS_MAX + 1), NAME, A, ADDRESS), True),
    (ViewShows(NAME, "x" * ID_OCTETS_MAX, NAME, A, ADDRESS), False),
    (SettingIs("x" * (ID_OCTETS_MAX + 1), None), True),
    (SettingIs("x" * ID_OCTETS_MAX, None), False),
])  # fmt: skip
def test_preconditions_have_the_same_limits(condition, is_malformed):
    assert condition.is_malformed() == is_malformed
