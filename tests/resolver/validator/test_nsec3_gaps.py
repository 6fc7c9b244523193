"""An NSEC3 record denies the hashes between its owner and the next, but neither of these two."""

import pytest

from dns_node.dns.dnssec.records import Nsec3
from dns_node.resolver.validator.nsec3_proofs import covers


@pytest.mark.parametrize(
    ("owner", "following", "denied"), [(1, 3, [2]), (3, 1, [0, 4]), (2, 2, [0, 1, 3, 4])]
)
def test_rfc5155_1_3_a_record_covers_only_its_gap(owner, following, denied):
    record = Nsec3(bytes([owner]), bytes([following]), False, 0, b"", b"")
    assert [n for n in range(5) if covers(record, bytes([n]))] == denied
