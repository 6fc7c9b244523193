"""A zone that is signed in parts is the same as one that is signed at once."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.dns.zone.nsec3_chain import Nsec3Zone, OptOutZone
from dns_node.dns.zone.nsec_chain import SignedZone
from dns_node.dns.zone.zone_parts import (
    denial_owner,
    join_hashes,
    sign_chain,
    sign_part,
    split_zone,
)
from dns_node.wire.names import canonical_key
from dns_node.wire.rrtypes import NS, SOA
from tests.dns.zone.test_nsec_chain import APEX, OWN, SOA_RRSET, Rows, Signer, signed, zones


def signed_in_parts(rows, size, kind):
    """The rows after they were signed *size* at a time."""
    is_hashed, has_opt_out = kind is not SignedZone, kind is OptOutZone
    probe = SignedZone(Rows(rows), 1, Signer(), {}, ())
    found, hashes = {}, []
    ordered = sorted(rows.items(), key=lambda row: canonical_key(row[0]))
    for part, following in split_zone(ordered, size, lambda row: probe.is_member(row[0])):
        nodes, some = sign_part(
            Signer(), OWN, rows[APEX], dict(part), following,
            is_hashed=is_hashed, has_opt_out=has_opt_out,
        )  # fmt: skip
        found |= nodes
        hashes += some
    entries = join_hashes(hashes)
    for at in range(0, len(entries), size):
        part = [(e, rows.get(denial_owner(e, APEX), {})) for e in entries[at : at + size]]
        following = entries[at + size] if at + size < len(entries) else entries[0]
        found |= sign_chain(Signer(), rows[APEX], part, following, has_opt_out=has_opt_out)
    return found


@pytest.mark.parametrize("kind", [SignedZone, Nsec3Zone, OptOutZone])
@given(zones, st.integers(1, 4), st.booleans())
def test_signing_in_parts_comes_to_the_same_as_signing_at_once(kind, first, size, was_hashed):
    plain = {o: node for o, node in {**first, APEX: {SOA: SOA_RRSET}}.items() if node}
    assert signed_in_parts(plain, size, kind) == signed({}, plain, kind)
    before = signed({}, plain, Nsec3Zone if was_hashed else SignedZone)
    assert signed_in_parts(before, size, kind) == signed({}, plain, kind)


def test_a_part_never_begins_below_a_cut():
    rows = [(name, node) for name, node in zip("abcd", ({}, {NS: 1}, {}, {}), strict=True)]
    parts = list(split_zone(rows, 1, lambda row: row[0] != "c"))
    assert [[name for name, _ in part] for part, _ in parts] == [["a"], ["b", "c"], ["d"]]
