"""Whatever servers say and whenever they fail, no client gets data older than what one has seen."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.resolver.rrset_cache.caches import new_shared
from tests.resolver.test_resolution import small_world
from tests.resolver.world import Zone, question

pytestmark = pytest.mark.usefixtures("both_paths")

TTLS_S = st.sampled_from([0, 3])
DELAYS_S = st.sampled_from([0.01, 0.01, 1.0, 2.4, 60.0])
STEPS = st.tuples(
    st.sampled_from(["alias.example.", "www.zone.test."]),
    st.integers(0, 1),
    st.tuples(TTLS_S, TTLS_S),
    st.tuples(DELAYS_S, DELAYS_S),
    st.sampled_from([10, 40]),
)


@given(st.lists(STEPS, max_size=8))
@pytest.mark.long
def test_an_address_never_goes_back_to_an_earlier_one(steps):
    world, shared, latest = small_world(), new_shared(), 0
    workers = [world.resolver("192.0.2.1", shared=shared) for _ in range(2)]
    for version, (name, worker, ttls_s, delays_s, pause_s) in enumerate(steps, 1):
        alias = f"example. NS ns.example.\nalias.example. {ttls_s[0]} CNAME www.zone.test."
        target = f"zone.test. NS ns1.zone.test.\nwww.zone.test. {ttls_s[1]} A 203.0.113.{version}"
        for address, apex, text, delay_s in (
            ("192.0.2.2", "example.", alias, delays_s[0]),
            ("192.0.2.4", "zone.test.", target, delays_s[1]),
            ("192.0.2.5", "zone.test.", target, delays_s[1]),
        ):
            world.hosts[address].zones[0], world.hosts[address].delay_s = Zone(apex, text), delay_s
        for address in world.play(workers[worker], question(name)).addresses:
            seen = int(address.rpartition(".")[2])
            assert seen >= latest
            latest = seen
        assert not workers[worker].overdue
        assert not any(known.in_flight for known in workers[worker].name_servers)
        world.now_s += pause_s
