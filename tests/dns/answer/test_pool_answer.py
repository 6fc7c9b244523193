"""Which addresses of a pool a client gets."""

import json
from collections import Counter

import pytest

from dns_node.dns.answer.pool_answer import PoolClient, choose
from dns_node.dns.answer.sections import Sections
from dns_node.dns.zone.pool_choices import POOL, compose_choices
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import A

BERLIN, SYDNEY, FIJI, SAMOA = (52.52, 13.4), (-33.87, 151.21), (-18.1, 178.4), (-13.8, -171.8)


def addresses(*numbers):
    return RRset(A, 30, tuple(bytes((192, 0, 2, number)) for number in numbers))


def signed(rrset):
    return rrset.with_signatures((b"".join(rrset.rdatas),))


def pool_of(*members, sign=lambda rrset: rrset):
    """Return the row and the RRset of a pool whose *members* are numbered from 1."""
    listed = [{"address": f"192.0.2.{n}", **member} for n, member in enumerate(members, 1)]
    whole = sign(addresses(*range(1, len(members) + 1)))
    pool = {POOL: RRset(POOL, 0, (json.dumps({"members": listed}).encode(),))}
    return compose_choices({A: whole}, pool, sign), whole


def chosen(pool, location=None, **asker):
    found = choose(*pool, PoolClient(locate=lambda: location, **asker), Sections())
    return tuple(rdata[3] for rdata in found.rdatas)


@pytest.mark.parametrize("varying", ["message_id", "port"])
def test_members_are_answered_as_often_as_their_weights_say(varying):
    pool = pool_of({"weight": 1}, {"weight": 3}, {"weight": 6})
    counts = Counter(chosen(pool, **{varying: number}) for number in range(5000, 7000))
    assert counts == pytest.approx({(1,): 200, (2,): 600, (3,): 1200}, abs=10)


def test_the_view_goes_before_the_location_and_others_get_the_members_of_no_view():
    pool = pool_of({"view": "office"}, {"location": BERLIN}, {"view": "office"})
    assert chosen(pool, BERLIN, view_name="office") == (1, 3)
    assert chosen(pool, SYDNEY, view_name="lab") == (2,)
    assert chosen(pool, view_name="lab") == (2,)
    assert chosen(pool_of({"view": "office"}, {"view": "home"}), view_name="lab") == (1, 2)


def test_the_nearest_member_may_lie_across_the_date_line():
    assert chosen(pool_of({"location": SYDNEY}, {"location": SAMOA}), FIJI) == (2,)


def test_weights_count_among_the_nearest_members():
    pool = pool_of(*({"location": place, "weight": 1} for place in (BERLIN, SYDNEY, BERLIN)))
    assert {chosen(pool, (48, 2), message_id=number) for number in range(20)} == {(1,), (3,)}


def test_a_choice_has_its_own_signatures_or_is_not_made():
    row, whole = pool_of({"view": "office"}, {}, sign=signed)
    assert choose(row, whole, PoolClient("office"), Sections()) == signed(addresses(1))
    unsigned_row, _ = pool_of({"view": "office"}, {})
    assert choose(unsigned_row, whole, PoolClient("office"), Sections()) == whole


def test_the_own_addresses_of_a_view_are_left_alone():
    row, _ = pool_of({"weight": 1}, {"weight": 1})
    assert choose(row, addresses(1, 9), PoolClient(), Sections()) == addresses(1, 9)


@pytest.mark.parametrize(
    ("member", "expected"),
    [({"weight": 2}, (False, False)), ({"view": "lab"}, (True, False)),
     ({"location": BERLIN}, (False, True))],
)  # fmt: skip
def test_rfc7871_the_sections_say_what_the_choice_depends_on(member, expected):
    sections = Sections()
    choose(*pool_of(member, {}), PoolClient(), sections)
    assert (sections.depends_on_view, sections.depends_on_location) == expected
