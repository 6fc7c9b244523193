"""The requests of Homepage, Glance and Dashy, to two nodes and to one that has lost the other."""

import json

import pytest

from tests.end_to_end.dashboards.home import AD, LISTED, SITE, Home
from tests.end_to_end.http_client import fetch
from tests.end_to_end.waiting import eventually
from tests.resolver.pipeline.upstream import Upstream
from tests.simulator.running import world

pytestmark = [pytest.mark.simulated, pytest.mark.long]

JSON = {"Content-Type": "application/json"}
BROWSER = {"Origin": "https://dashy.example", "Sec-Fetch-Site": "cross-site"}


def ask(port, path, headers, body=None):
    method, text = ("POST", json.dumps(body)) if body else ("GET", None)
    status, octets = fetch(port, f"/api/{path}", method, text, headers)
    assert status == 200, octets
    return json.loads(octets)


def homepage(port, token):
    session = ask(port, "auth", JSON, {"password": token})["session"]
    assert session["validity"] > 0
    summary = ask(port, "stats/summary", {**JSON, "X-FTL-SID": session["sid"]})
    queries = [summary["queries"][key] for key in ("total", "blocked", "percent_blocked")]
    return *queries, summary["gravity"]["domains_being_blocked"]


def glance(port, token):
    headers = {"x-ftl-sid": ask(port, "auth", JSON, {"password": token})["session"]["sid"]}
    ask(port, "auth", headers)
    history = ask(port, "history", headers)["history"]
    assert len(history) == 145 and {type(n) for each in history for n in each.values()} == {int}
    sums = [sum(each[key] for each in history[1:]) for key in ("total", "blocked")]
    return *sums, ask(port, "stats/top_domains?blocked=true", headers)["domains"]


def dashy(port, token):
    session = ask(port, "auth", JSON | BROWSER, {"password": token})["session"]
    assert session["valid"] is True and session["csrf"]
    headers = {"X-FTL-SID": session["sid"], "X-FTL-CSRF": session["csrf"], **BROWSER}
    now_s = int(world().clock.time())
    day, ever = (
        ask(port, f"stats/database/summary?from={from_s}&until={now_s + 3600}", headers)
        for from_s in (now_s - 86_400, 1)
    )
    return (
        ask(port, "dns/blocking", headers)["blocking"],
        (ask(port, "stats/summary", headers)["clients"]["active"], ever["total_clients"]),
        (day["sum_queries"], day["sum_blocked"], day["percent_blocked"], ever["sum_queries"]),
        ask(port, "stats/top_domains?blocked=false&count=10", headers)["domains"],
    )


def test_each_node_shows_the_whole_cluster_and_goes_on_without_a_majority(cluster_of):
    with Upstream() as upstream:
        home = Home(cluster_of, upstream, 2)
        reader = home.http.account("reader", "allow read")
        assert glance(home.ports[0], home.token) == (0, 0, [])
        home.browse(0)
        home.browse(1)
        for port in home.ports:
            assert homepage(port, reader) == (16, 4, 25, len(LISTED))
            assert glance(port, home.token) == (16, 4, [{"domain": AD, "count": 4}])
            sites = [{"domain": SITE, "count": 12}]
            assert dashy(port, home.token) == ("enabled", (1, 1), (16, 4, 25, 16), sites)
            assert dashy(port, reader) == ("enabled", (0, 0), (16, 4, 25, 16), [])

        headers = {"sid": ask(port, "auth", JSON, {"password": home.token})["session"]["sid"]}
        (server,) = eventually(
            lambda: ask(port, "stats/upstreams", headers)["upstreams"], 90, "the upstream"
        )
        assert (server["ip"], server["port"]) == ("127.0.0.1", upstream.port)

        home.cluster.done(0, "LIST", "disable", "ads.rpz")
        eventually(lambda: dashy(port, reader)[0] == "disabled", 20, "nothing to be blocked")
        home.cluster.done(0, "LIST", "enable", "ads.rpz")
        home.cluster.done(0, "SETTINGS", "logging.top_lists", "false")
        eventually(lambda: glance(port, home.token) == (16, 4, []), 20, "the end of the names")
        eventually(lambda: dashy(port, reader)[0] == "enabled", 20, "the list")

        home.cluster.down(0)
        assert homepage(port, reader) == (8, 2, 25, len(LISTED))
        assert dashy(port, reader)[0] == "enabled"
