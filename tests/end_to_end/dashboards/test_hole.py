"""`hole`, the library with which Home Assistant calls Pi-hole, against a real node."""

import asyncio

import pytest

from dns_node.features.blocking.requests import DURATION_S_MAX
from tests.end_to_end.dashboards.home import AD, LISTED, SITE, Home
from tests.end_to_end.waiting import eventually
from tests.resolver.pipeline.upstream import Upstream


@pytest.mark.long
def test_hole_reads_the_figures_and_pauses_blocking(cluster_of):
    hole = pytest.importorskip("hole", reason="hole needs Python 3.13")
    import aiohttp

    async def use(home, session):
        def connect(password):
            host = f"127.0.0.1:{home.ports[0]}"
            return hole.Hole(host, session, protocol="https", verify_tls=False, password=password)

        with pytest.raises(hole.exceptions.HoleAuthenticationError):
            await connect("wrong_password").authenticate()
        async with connect(home.token) as client:
            await client.get_data()
            assert (client.dns_queries_today, client.ads_blocked_today) == (8, 2)
            assert (client.queries_forwarded, client.queries_cached) == (1, 5)
            assert (client.ads_percentage_today, client.unique_clients) == (25, 1)
            assert client.domains_being_blocked == len(LISTED)
            assert client.top_ads == [{"domain": AD, "count": 2}]
            assert client.top_queries == [{"domain": SITE, "count": 6}]
            assert client.core_current and client.core_current == client.core_latest
            assert not (client.core_update or client.web_update or client.ftl_update)

            for seconds, timer in ((0, DURATION_S_MAX), (600, 600)):
                assert (await client.disable(seconds))["timer"] == pytest.approx(timer, abs=60)
                assert client.status == "disabled"
                eventually(lambda: not home.blocks(AD), 20, "the pause")
                await client.get_data()
                assert client.domains_being_blocked == len(LISTED)
            await client.enable()
            assert client.status == "enabled"
            eventually(lambda: home.blocks(AD), 20, "the end of the pause")

    async def run(home):
        async with aiohttp.ClientSession() as session:
            await use(home, session)

    with Upstream() as upstream:
        home = Home(cluster_of, upstream, 1)
        home.browse(0)
        asyncio.run(run(home))
