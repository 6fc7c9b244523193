"""One query log for a cluster of three nodes."""

import csv
import json
import re
import zlib
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from typing import Any

import dns.edns
import dns.message
import pytest

from tests.end_to_end.cluster import Cluster
from tests.end_to_end.dns_client import exchange
from tests.end_to_end.http_client import fetch
from tests.end_to_end.ports import free_ports
from tests.end_to_end.test_recursion import settings
from tests.end_to_end.waiting import eventually
from tests.resolver.pipeline.upstream import Upstream

pytestmark = [pytest.mark.simulated, pytest.mark.long]

TV = "127.0.0.2"
ROUTER = "127.0.0.3"
MAC = "00:00:5e:00:53:01"


class Home:
    """A cluster with the query log on, and an administrator at node 0."""

    def __init__(self, cluster: Cluster, port: int, upstream: Upstream):
        self.cluster, self._port, self.upstream = cluster, port, upstream
        self._token = cluster.done(0, "ACCOUNT", "reader", "administrator").lines[0]

    def get(self, path: str) -> str:
        """Return the body of the reply to a request."""
        status, reply = fetch(self._port, path, headers={"Authorization": f"Bearer {self._token}"})
        assert status == 200, reply
        return reply.decode("utf-8-sig")

    def search(self, filters: str) -> Any:
        """Return one page of a search."""
        return json.loads(self.get(f"/v1/queries?stored=true&{filters}"))

    def export(self, filters: str) -> list[dict[str, str]]:
        """Return the rows of an export."""
        return list(csv.DictReader(self.get(f"/v1/queries/csv?{filters}").splitlines()))

    def ask(self, n: int, name: str, source: str = TV, options: Any = None) -> dns.message.Message:
        """Send a query to node *n*."""
        query = dns.message.make_query(name, "A", options=options)
        return exchange(self.cluster.ports[n], query, timeout_s=5, source=source)


@pytest.fixture(scope="module")
def home(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Home]:
    with ExitStack() as stack:
        upstream = stack.enter_context(Upstream(0))
        keys = settings(upstream, clients=("127.0.0.0/24",))
        keys["access"]["routers"] = [ROUTER]
        keys["views"] = [{"name": "kids", "networks": [TV], "block_lists": ["kids.rpz"]}]
        (port,) = free_ports(1)
        cluster = Cluster(
            tmp_path_factory.mktemp("log"), workers=1, settings=keys,
            node_settings={0: {"http_loc": f"127.0.0.1:{port}"}},
        )  # fmt: skip
        stack.callback(cluster.stop)
        cluster.start_all()
        cluster.done(0, "ADD:", "ads.elsewhere.example.kids.rpz", "CNAME", ".")
        cluster.done(0, "SETTINGS", "logging.keep_queries", "true")
        made = Home(cluster, port, upstream)
        for n in range(3):
            eventually(
                lambda n=n: (
                    made.ask(n, "ads.elsewhere.example")
                    and made.search(f"node={n}&result=blocked")["queries"]
                ),
                30,
                f"a blocked query in the log of node {n}",
            )
        yield made


def test_a_cached_block_is_logged_with_its_list_and_view(home: Home) -> None:
    count = len(home.search("node=1&result=blocked")["queries"])
    for _ in range(3):
        home.ask(1, "ADS.elsewhere.example")
    eventually(
        lambda: len(home.search("node=1&result=blocked")["queries"]) >= count + 3, 9, "lines"
    )
    newest = home.search("node=1")["queries"][0]
    assert (newest["client"], newest["view"], newest["blocked_by"]) == (TV, "kids", "kids.rpz.")
    assert "kids.rpz" in home.cluster.done(2, "QUERIES", "result=blocked", "since=1h").lines[0]


def test_pages_and_the_export_have_every_query_of_every_node(home: Home) -> None:
    names = [f"={number}.paged.example.com." for number in range(1100)]
    for number, name in enumerate(names):
        home.ask(number % 3, name)
    eventually(lambda: len(home.export("name=paged")) == len(names), 20, "all queries")
    assert {row["name"] for row in home.export("name=paged")} == {f"'{name}" for name in names}
    page = home.search("name=paged")
    seen = page["queries"]
    while page["next"]:
        page = home.search(f"name=paged&after={page['next']}")
        seen += page["queries"]
    assert sorted((query["name"], query["node"]) for query in seen) == sorted(
        (name, str(number % 3)) for number, name in enumerate(names)
    )
    own = home.search("name=paged&node=0")
    assert re.fullmatch("[0-9]+-[0-9]+", own["next"])
    assert len(own["queries"] + home.search(f"name=paged&after={own['next']}")["queries"]) == 367


def test_a_name_that_is_ignored_later_is_hidden(home: Home) -> None:
    home.ask(0, "www.bank.example.com")
    eventually(lambda: home.search("name=bank")["queries"], 20, "the query")
    home.cluster.done(0, "SETTINGS", "logging.ignored_names", "add", "bank.example.com")
    eventually(lambda: not home.search("name=bank")["queries"], 20, "the query to be hidden")


def test_clients_are_shown_and_found_by_their_names(home: Home) -> None:
    def names(filters: str = "") -> list[tuple[str, str]]:
        return sorted((row["client"], row["device"]) for row in home.export(f"name=named{filters}"))

    def from_router(n: int, address: str, *options: dns.edns.Option) -> None:
        home.ask(n, "named.example.com", ROUTER, [dns.edns.ECSOption(address, 32), *options])

    home.cluster.done(0, "DEVICE", "set", '"=Kim\'s TV"', TV)
    home.cluster.done(0, "DEVICE", "set", "Tablet", MAC)
    home.cluster.done(0, "ADD:", "2.0.192.in-addr.arpa", "SOA", "ns.example.", ".", *"12345")
    home.cluster.done(0, "ADD:", "8.2.0.192.in-addr.arpa", "PTR", "printer.example.com.")
    route = {"suffix": "100.51.198.in-addr.arpa", "servers": [f"127.0.0.1:{home.upstream.port}"]}
    home.cluster.done(0, "SETTINGS", "recursion.routes", "add", json.dumps(route))
    home.ask(1, "named.example.com")
    from_router(2, TV, dns.edns.GenericOption(65001, bytes.fromhex(MAC.replace(":", ""))))
    from_router(1, "192.0.2.8")
    from_router(0, "192.88.99.1")
    tv, tablet, printer = (TV, "'=Kim's TV"), (TV, "Tablet"), ("192.0.2.8", "printer.example.com")
    eventually(lambda: names() == [tv, tablet, printer, ("192.88.99.1", "")], 20, "the names")
    assert not [question for question in home.upstream.asked if "in-addr" in str(question)]
    home.ask(0, "routed.example.com", ROUTER, [dns.edns.ECSOption("198.51.100.9", 32)])
    eventually(lambda: home.export("name=routed"), 20, "the query")
    eventually(lambda: "9.100.51.198" in str(home.upstream.asked), 20, "the reverse lookup")
    found = [names(f"&client={text}") for text in ("tv", "TABLET", MAC, "printer")]
    assert found == [[tv], [tablet], [tablet], [printer]]
    (line,) = home.cluster.done(2, "QUERIES", "client=Kim's", "name=named").lines
    assert "=Kim's TV" in line

    home.cluster.done(0, "SETTINGS", "logging.ignored_clients", "add", "Tablet")
    eventually(lambda: tablet not in names(), 20, "the tablet to be hidden")
    assert tv in names()
    assert not home.export("name=in-addr")


def test_the_privacy_choices_hold_on_every_node_and_for_earlier_queries(home: Home) -> None:
    def ask_all() -> None:
        for n in range(3):
            home.ask(n, "secret.example.com")
            home.ask(n, "ads.elsewhere.example")

    def read_disks() -> bytes:
        found = b""
        for folder in map(home.cluster.data_dir, range(3)):
            with suppress(FileNotFoundError):
                found += b"".join(path.read_bytes() for path in (folder / "queries").iterdir())
                found += zlib.decompress((folder / "top-lists").read_bytes())
        return found

    def read_top() -> dict[str, Any]:
        top = json.loads(home.get("/v1/statistics"))["history"]["top"]
        return {key: top[key] for key in ("clients", "names")}

    def is_private(text: str) -> bool:
        forbidden = TV, "secret", "paged", 'kids"'
        return "ads.elsewhere" in text and not any(one in text for one in forbidden)

    ask_all()
    eventually(lambda: all(read_top().values()), 30, "top lists")
    for choice in ("only_blocked", "without_clients"):
        home.cluster.done(0, "SETTINGS", f"logging.{choice}", "true")
    ask_all()
    paths = "queries?stored=true", "queries/csv", "statistics", "statistics/blocks"
    eventually(lambda: all(is_private(home.get(f"/v1/{one}")) for one in paths), 9, "privacy")
    eventually(lambda: is_private(read_disks().decode()), 30, "redacted files")
    assert {query["node"] for query in home.search("")["queries"]} == {"0", "1", "2"}
    assert not any(read_top().values())
    for choice in ("only_blocked", "without_clients"):
        home.cluster.done(0, "SETTINGS", f"logging.{choice}", "false")
    assert all(is_private(home.get(f"/v1/{one}")) for one in paths)


def test_a_node_that_is_down_is_named_on_every_interface(home: Home) -> None:
    home.cluster.down(2)
    found = home.search("result=blocked")
    assert [node["id"] for node in found["nodes"] if node["problem"]] == ["2"]
    assert {query["node"] for query in found["queries"]} == {"0", "1"}
    last = home.export("result=blocked")[-1]
    assert (last["node"], last["result"]) == ("2", "MISSING")
    assert home.cluster.done(1, "QUERIES", "result=blocked").lines[-1].startswith("WARNING Node 2")


def test_turning_the_log_off_deletes_it(home: Home) -> None:
    home.cluster.done(0, "SETTINGS", "logging.keep_queries", "false")
    folders = [home.cluster.data_dir(n) / "queries" for n in (0, 1)]
    eventually(lambda: not any(any(one.iterdir()) for one in folders), 60, "empty folders")
