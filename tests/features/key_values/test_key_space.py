"""Fair shares of the key space."""

import asyncio
from dataclasses import replace
from itertools import count

import pytest

from dns_node.cluster.operations.comments import PutComments
from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.records import Add
from dns_node.dns.dnssec.validity import SigningTime
from dns_node.features.key_values.key_space import check_quota, describe_shortage
from dns_node.service.access.rules import known_rules
from dns_node.service.changes.validation import PendingChange
from dns_node.service.reports.answer import Done, Refused
from dns_node.service.requests.host import Host
from dns_node.service.requests.request import NO_OPTIONS, Actor, Edits
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import A
from tests.interfaces.fake_node import ME, NOW_MS, FakeNode
from tests.work import count_calls

MIB = 1 << 20
NAMES = 150
LONG = "x" * 10_000


def account(name, rule):
    return Actor("http", name, known_rules((rule,)))


GREEDY = account("greedy", "allow update, apex on a.example, *.a.example")
OTHER = account("other", "allow update on b.example")
APP, OTHER_APP = (account(name, f"allow keys names {name}/*") for name in ("app", "other-app"))


@pytest.fixture
def node(tmp_path):
    made = FakeNode(tmp_path, kv={"size_max_mib": 1})
    names = [f"h{n}.{zone}.example" for zone in "ab" for n in range(NAMES)]
    assert is_done(made, ME, *(Add(parse_name(name), A, 60, (bytes(4),)) for name in names))
    yield made
    made.close()


def is_done(node, actor, *operations):
    answer = asyncio.run(node.store.change(actor, Edits(operations)))
    assert isinstance(answer, Done | Refused)
    return isinstance(answer, Done)


def comment(number, text, zone="a"):
    return PutComments(((parse_name(f"h{number}.{zone}.example"), A, text),))


def fill(node, actor, operation_for):
    """Make changes until the key space refuses them; return its size."""
    number = next(n for n in count() if n == NAMES or not is_done(node, actor, operation_for(n)))
    assert 0 < number < NAMES
    with node.store.snapshot() as snapshot:
        return snapshot.key_octets()


def has_alarm(node):
    with node.store.snapshot() as snapshot:
        return bool(describe_shortage(snapshot, node.settings))


def others_have_room(node):
    return (
        is_done(node, OTHER, comment(0, LONG, "b"))
        and is_done(node, OTHER_APP, PutKey("other-app/k", LONG))
        and is_done(node, ME, PutKey("release", LONG))
    )


@pytest.mark.parametrize(
    ("actor", "operation_for"),
    [
        (GREEDY, lambda n: comment(n, LONG)),
        (replace(GREEDY, name="g" * 250), lambda n: comment(n, "x\n" * 100)),
        (GREEDY, lambda n: PutKey(f"powerdns a.example. h{n}.a.example. TXT", LONG)),
        (GREEDY, lambda n: PutKey(f"powerdns a.example..view{n}", LONG)),
        (GREEDY, lambda n: PutKey(f"powerdns A.Example h{n}.a.example. A", LONG)),
        (GREEDY, lambda n: PutKey(f"powerdns missing{n}.a.example.", LONG)),
        (GREEDY, lambda n: PutKey(f"dnssec missing{n}.a.example.", LONG)),
        (APP, lambda n: PutKey(f"app/{n}", LONG)),
    ],
    ids=["comments", "lines", "notes", "variants", "spelling", "no zone", "signing", "keys"],
)
@pytest.mark.long
def test_a_limited_account_takes_at_most_half_and_leaves_room_for_others(
    node, actor, operation_for
):
    assert fill(node, actor, operation_for) < 0.55 * MIB
    assert others_have_room(node)


def test_a_store_that_is_far_over_its_limit_with_comments_blocks_only_their_zone(node):
    notes = [PutKey(f"powerdns a.example. h{n}.a.example. TXT", LONG) for n in range(400)]
    asyncio.run(node.apply(*notes))
    assert others_have_room(node)
    assert not is_done(node, GREEDY, comment(0, "more"))
    assert is_done(node, GREEDY, DeleteKey(notes[0].key), comment(0, "less"))


def test_a_zone_without_room_can_keep_and_shorten_its_comments(node):
    fill(node, GREEDY, lambda n: comment(n, LONG))
    assert is_done(node, GREEDY, comment(0, LONG), comment(1, "y" * len(LONG)))
    assert is_done(node, GREEDY, comment(0, "short"))


def test_keys_that_fill_the_space_leave_each_zone_its_share(node):
    assert 0.9 * MIB < fill(node, ME, lambda n: PutKey(f"k{n}", LONG)) < 1.05 * MIB
    assert has_alarm(node)
    assert is_done(node, OTHER, comment(0, LONG, "b"))
    assert not is_done(node, OTHER, *(comment(n, LONG, "b") for n in range(20)))


def test_the_alarm_is_on_while_the_common_half_limits_a_zone(node):
    keys = [PutKey(f"k{n}", LONG) for n in range(50)]
    assert is_done(node, ME, *keys)
    assert not has_alarm(node)
    fill(node, GREEDY, lambda n: comment(n, LONG))
    assert has_alarm(node)
    assert is_done(node, ME, *(DeleteKey(each.key) for each in keys))
    assert not has_alarm(node)


@pytest.mark.parametrize("actor", [ME, APP])
def test_a_key_that_is_too_long_is_refused_in_a_full_store_too(node, actor):
    fill(node, ME, lambda n: PutKey(f"k{n}", LONG))
    assert not is_done(node, actor, PutKey("app/" + "k" * 600, LONG))


def test_checking_the_room_does_not_read_the_notes_of_other_zones(node):
    def cost_beside(notes):
        keys = (f"powerdns a.example. n{n}.a.example. A" for n in range(notes))
        asyncio.run(node.apply(*(PutKey(key, "x" * 3000) for key in keys)))
        operations = (comment(0, "why", "b"), PutKey("k", "v"))
        with node.store.snapshot() as snapshot:
            change = PendingChange(
                snapshot,
                ME,
                Edits(operations),
                NO_OPTIONS,
                node.settings,
                SigningTime.at(NOW_MS),
                Host(),
                node.rng,
            )
            return count_calls(lambda: check_quota(change))

    assert cost_beside(400) >= cost_beside(2000)


@pytest.mark.parametrize(("actor", "key"), [(APP, "app/k"), (GREEDY, "powerdns new.a.example.")])
def test_the_second_half_is_closed_to_an_account_without_a_free_share(node, actor, key):
    asyncio.run(node.apply(*(PutKey(f"app/{n}", LONG) for n in range(55))))
    assert not is_done(node, actor, PutKey(key, LONG))
    assert others_have_room(node)
