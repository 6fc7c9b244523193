"""Which cuts the shortcut may ask."""

from dns_node.resolver.question import Server
from dns_node.resolver.settings import Route
from dns_node.resolver.upstreams.ignored_queries import SILENT_MAX, query_kind
from dns_node.wire.names import parse_name
from dns_node.wire.transport import TLS, UDP
from tests.resolver.test_resolution import small_world
from tests.resolver.world import question

WWW = parse_name("www.example.")
DS = (43, bytes.fromhex("4f660802") + bytes(32))


def test_a_cut_whose_server_answered_may_be_asked_until_its_referral_is_over():
    world = small_world()
    resolver = world.resolver("192.0.2.1")
    assert resolver.fast_path_zone(WWW, world.now_s) is None
    world.play(resolver, question("www.example."))
    cut = resolver.fast_path_zone(WWW, world.now_s)
    assert cut.apex == parse_name("example.")
    assert [each.server.address for each in cut.servers] == ["192.0.2.2"]
    assert 3590 < cut.expires_s - world.now_s <= 3600
    resolver.note_fast_path(
        Server("192.0.2.2"), answered=5, failed=0, rtt_s=0.1, near_misses=0, now_s=world.now_s
    )
    resolver.note_fast_path(
        Server("192.0.2.2"), answered=0, failed=1, rtt_s=0, near_misses=0, now_s=world.now_s
    )
    assert resolver.fast_path_zone(WWW, world.now_s) is None


def test_a_cut_that_has_to_be_validated_may_not_be_asked():
    world = small_world()
    anchors = ((parse_name("example."), *DS),)
    resolver = world.resolver("192.0.2.1", validates=True, trust_anchors=anchors)
    world.play(resolver, question("www.example."))
    assert resolver.fast_path_zone(WWW, world.now_s) is None


def test_an_island_of_trust_below_a_cut_keeps_the_shortcut_away():
    world = small_world()
    anchors = ((parse_name("c.example."), *DS),)
    resolver = world.resolver("192.0.2.1", validates=True, trust_anchors=anchors)
    world.play(resolver, question("www.example."))
    assert resolver.fast_path_zone(WWW, world.now_s) is None
    elsewhere = ((parse_name("c.test."), *DS),)
    resolver = world.resolver("192.0.2.1", validates=True, trust_anchors=elsewhere)
    world.play(resolver, question("www.example."))
    assert resolver.fast_path_zone(WWW, world.now_s) is not None


def test_a_forwarder_may_be_asked_as_such_and_one_over_tls_may_not():
    for transport in (UDP, TLS):
        world = small_world()
        route = Route(parse_name("example."), (Server("192.0.2.2"),), transport=transport)
        resolver = world.resolver("192.0.2.1", routes=(route,))
        world.play(resolver, question("www.example."))
        cut = resolver.fast_path_zone(WWW, world.now_s)
        assert (cut is None) if transport is TLS else cut.is_forward


def test_a_server_that_ignores_a_type_is_left_to_the_definition_meanwhile():
    world = small_world()
    resolver = world.resolver("192.0.2.1")
    world.play(resolver, question("www.example."))
    server, https = resolver.name_servers.of(Server("192.0.2.2")), query_kind(65)
    for number in range(SILENT_MAX):
        assert resolver.fast_path_zone(WWW, world.now_s) is not None
        server.note_failure(world.now_s + number, world.now_s + number, https)
        server.note_reply(0.01)
    assert server.ignores(https) and not server.is_paused(world.now_s)
    assert resolver.fast_path_zone(WWW, world.now_s) is None
    assert resolver.fast_path_zone(WWW, world.now_s + 60) is not None
