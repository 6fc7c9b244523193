"""A secondary server that loses its primary stops answering before its signatures end."""

import pytest

from tests.service.signed_node import DAY_S, HOUR_S, SignedNode

ZONE = "z.example"


@pytest.fixture
def node(tmp_path, monkeypatch):
    made = SignedNode(tmp_path, monkeypatch)
    made.do(*(f"ADD: n{n}.{ZONE} 60 A 192.0.2.1" for n in range(5)), f"DNSSEC {ZONE} on")
    yield made
    made.close()


def set_expire(node, days):
    node.do(f"REPLACE: {ZONE} 60 SOA ns.example. h.example. 1 3600 600 {days * DAY_S} 60")


def days_left(node):
    """Return for how long each signature is still valid."""
    rrsets = (rrset for each in node.nodes(ZONE).values() for rrset in each.values())
    ends = (int.from_bytes(each[8:12]) for rrset in rrsets for each in rrset.signatures)
    return [(end_s - node.now_s) / DAY_S for end_s in ends]


@pytest.mark.parametrize("days", [None, 1, 42, 90], ids=["default", "1", "42", "90"])
@pytest.mark.long
def test_rfc6781_signatures_always_outlast_expire(node, days):
    if days:
        set_expire(node, days)
    serials = set()
    for _ in range(4 * 16):
        node.wait(6 * HOUR_S)
        assert min(days_left(node)) > max(days or 14, 6) + 1
        serials.add(node.rdatas(ZONE, "SOA"))
    assert len(serials) < 16 and not node.state(ZONE).warning


def test_an_endless_expire_gives_a_warning_and_no_endless_signatures(node):
    set_expire(node, 3650)
    node.wait(6 * HOUR_S)
    assert max(days_left(node)) < 100
    assert node.state(ZONE).warning in node.do(f"DNSSEC {ZONE}")
