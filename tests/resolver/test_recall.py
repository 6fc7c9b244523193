"""What one resolver has learnt, another need not ask servers for."""

import pytest

from dns_node.resolver.from_config import read, resolver_settings
from dns_node.resolver.iterator.recall import group_of, take_learnt
from dns_node.wire.names import parse_name
from tests.resolver.test_resolution import small_world
from tests.resolver.world import question

pytestmark = pytest.mark.usefixtures("both_paths")

ANCHOR = (parse_name("signed."), 43, bytes.fromhex("4f660802") + bytes(32))


def share(world, resolver):
    """Put what *resolver* has learnt where the others look."""
    world.shared |= {entry.key: entry for entry in take_learnt(resolver, world.now_s)}


def teacher_of(world, **settings):
    """Return a resolver that tells the others."""
    resolver = world.resolver("192.0.2.1", **settings)
    resolver.cache.take_learnt()
    return resolver


def pupil_of(world, **settings):
    """Return a resolver that asks the others first."""
    resolver = world.resolver("192.0.2.1", **settings)
    resolver.has_others = True
    return resolver


@pytest.mark.parametrize("validates", [False, True])
@pytest.mark.parametrize(
    ("name", "rrtype"),
    [
        ("www.example.", "A"),
        ("www.example.", "MX"),
        ("no.example.", "A"),
        ("alias.example.", "A"),
        ("x.wild.zone.test.", "A"),
    ],
)
def test_the_others_know_the_same_answer(name, rrtype, validates):
    world, settings = small_world(), {"validates": validates, "trust_anchors": (ANCHOR,)}
    teacher = teacher_of(world, **settings)
    first = world.play(teacher, question(name, rrtype))
    share(world, teacher)
    second = world.play(pupil_of(world, **settings), question(name, rrtype))
    assert not second.asks and world.recalled
    assert (second.rcode, second.addresses) == (first.rcode, first.addresses)
    assert second.outcome.security == first.outcome.security
    assert second.outcome.ttl_s <= first.outcome.ttl_s


def test_what_the_others_do_not_know_is_asked_as_usual_and_told():
    world = small_world()
    pupil = pupil_of(world)
    pupil.cache.take_learnt()
    assert world.play(pupil, question("www.example.")).addresses == ["203.0.113.1"]
    assert len(world.recalled) == 1
    share(world, pupil)
    assert world.shared
    share(world, pupil_of(world))
    assert not take_learnt(pupil, world.now_s), "it is told once"


def test_only_validated_data_is_shared_where_others_validate():
    world, settings = small_world(), {"validates": True, "trust_anchors": (ANCHOR,)}
    for negative, is_cd in (((parse_name("example."),), False), ((), True)):
        own = {**settings, "negative_anchors": negative}
        teacher = teacher_of(world, **own)
        world.play(teacher, question("www.example."), is_cd=is_cd)
        share(world, teacher)
        assert not world.shared
        pupil = pupil_of(world, **own)
        assert world.play(pupil, question("www.example."), is_cd=is_cd).addresses
        assert not world.recalled


def test_a_refresh_asks_the_servers():
    world = small_world()
    pupil = pupil_of(world)
    world.play(pupil, question("www.example."), is_refresh=True)
    assert not world.recalled


def test_resolvers_with_different_routes_are_in_different_groups():
    route = {"suffix": "corp", "servers": ["192.0.2.3"]}
    routes = [route, route | {"tls": True}, route | {"servers": ["192.0.2.4"]}]
    assert len({group_of(resolver_settings(read({"routes": [each]}))) for each in routes}) == 3
