"""Views on a real node that resolves: what is cached for one never reaches another that would get
another answer.  Each view is one loopback address."""

import json
import re
import signal
from collections.abc import Iterator
from itertools import count, permutations
from pathlib import Path
from typing import Any

import dns.flags
import dns.message
import dns.rrset
import pytest

from tests.end_to_end.cluster import Cluster
from tests.end_to_end.dns_client import exchange, rcode_text
from tests.end_to_end.ports import free_ports
from tests.end_to_end.test_blocking import Blocking
from tests.end_to_end.waiting import eventually
from tests.model.native import native
from tests.resolver.pipeline.upstream import Upstream
from tests.simulator.running import world

pytestmark = [pytest.mark.simulated, pytest.mark.long]

ADDRESSES = {
    "": "127.0.0.1", "kids": "127.0.0.2", "parents": "127.0.0.3", "guests": "127.0.0.4",
    "lab": "127.0.0.5", "office": "127.0.0.6", "branch": "127.0.0.7", "teens": "127.0.0.8",
}  # fmt: skip
USUAL, OTHER = "192.0.2.1", "192.0.2.2"
_numbers = count()


class Aliasing(Upstream):
    """A name like ``to.TARGET.elsewhere.test-zone`` is an alias of TARGET."""

    def reply_to(self, query, is_tcp=False):
        """Return the reply to a parsed query."""
        name = query.question[0].name
        found = re.fullmatch(r"to\.(.*\.)elsewhere\.test-zone\.", name.to_text().lower())
        if found is None:
            return super().reply_to(query, is_tcp)
        reply = dns.message.make_response(query)
        reply.flags |= dns.flags.RA
        reply.answer.append(dns.rrset.from_text(name, 60, "IN", "CNAME", found[1]))
        reply.answer.append(dns.rrset.from_text(found[1], 60, "IN", "A", self.address))
        return reply


class Home(Blocking):
    """A node with a view for each of `ADDRESSES`, its *usual* upstream, and an *other* one."""

    usual: Upstream
    other: Upstream

    def ask(self, view_name: str, name: str) -> dns.message.Message:
        """Return the reply to a client of a view."""
        query, port = dns.message.make_query(name, "A"), self.cluster.ports[0]
        return exchange(port, query, timeout_s=5, source=ADDRESSES[view_name])

    def gets(self, view_name: str, name: str) -> str:
        """Return the last address in that reply, or its rcode."""
        reply = self.ask(view_name, name)
        return (
            reply.answer[-1][0].to_text() if rcode_text(reply) == "NOERROR" else rcode_text(reply)
        )

    def why(self, name: str, client: str) -> dict[str, Any]:
        """Return the explanation for a *client* like ``view=kids``."""
        status, found = self.send("GET", f"resolver/explain?name={name}&{client}", b"")
        assert status == 200, found
        return found

    def expect(self, pattern: str, **wanted: str) -> None:
        """Check what each view gets for a new name, twice, in every order of asking."""
        for order in permutations(wanted):
            name = pattern.replace("*", f"n{next(_numbers)}")
            for view_name in order * 2:
                assert self.gets(view_name, name) == wanted[view_name], (view_name, order)


def views(other: Upstream) -> list[dict[str, Any]]:
    """Return the setting."""
    server = f"127.0.0.1:{other.port}"
    own: dict[str, dict[str, Any]] = {
        "kids": {"allowed_names": ["chess.games.test-zone"]},
        "teens": {"block_lists": ["games.rpz"]},
        "parents": {},
        "guests": {"recursion": False},
        "lab": {"upstreams": [server], "recursion": True},
        "office": {
            "zones": ["private.test-zone"],
            "routes": [{"suffix": "routed.test-zone", "servers": [server]},
                       {"suffix": "routed.ours.test-zone", "servers": [server]}],
        },
        "branch": {},
    }  # fmt: skip
    return [{"name": name, "networks": [ADDRESSES[name]], **keys} for name, keys in own.items()]


@pytest.fixture(scope="module", params=["native", "python"])
def home(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Home]:
    """Kids and teens follow an uploaded list; only lab is not in `access.recursion`."""
    if request.param == "native" and native is None:
        pytest.skip("the native core is not built")
    folder: Path = tmp_path_factory.mktemp("home")
    [port] = free_ports(1)
    with Aliasing(ttl_s=600) as usual, Upstream(ttl_s=600) as other:
        other.address = OTHER
        settings = {
            "access": {"recursion": [one for name, one in ADDRESSES.items() if name != "lab"]},
            "logging": {"query_log": str(folder / "queries")},
            "recursion": {
                "mode": "forwarding", "upstreams": [f"127.0.0.1:{usual.port}"],
                "validation": False, "fallback": False,
            },
        }  # fmt: skip
        served = {0: {"http_loc": f"127.0.0.1:{port}"}}
        cluster = Cluster(folder / "node", 1, settings=settings, node_settings=served)
        if request.param == "python":
            cluster.variables[0] = {"DNS_NODE_DATA_PATH": "Python"}
        try:
            made = Home(cluster.start_all(zones=False), port, 0, folder)
            made.usual, made.other = usual, other
            cluster.done(0, "SETTINGS", "views", json.dumps(views(other)))
            for zone in ("ours", "private"):
                cluster.done(0, "ADD:", f"*.{zone}.test-zone", "A", "10.0.0.1", "force")
            assert made.upload("games.rpz?view=kids", "*.games.test-zone")[0] == 200
            eventually(lambda: made.gets("kids", "games.test-zone") == "NXDOMAIN", 20, "the list")
            yield made
        finally:
            cluster.stop()


def test_a_tablet_is_blocked_from_a_list_that_the_parents_may_use(home: Home) -> None:
    home.expect("*.games.test-zone", kids="NXDOMAIN", parents=USUAL)
    home.expect("to.*.games.test-zone.elsewhere.test-zone", kids="NXDOMAIN", parents=USUAL)
    child = home.why("www.games.test-zone", f"from={ADDRESSES['kids']}")
    parent = home.why("www.games.test-zone", f"from={ADDRESSES['parents']}")
    assert (child["view"], child["blocked_by"]) == ("kids", "games.rpz")
    assert (parent["view"], parent["blocked_by"]) == ("parents", None)
    assert ADDRESSES["kids"] in child["view_reason"]


def test_the_query_log_names_the_list_also_for_a_cached_answer(home: Home) -> None:
    name = "logged.games.test-zone"
    for view_name in ("kids", "parents") * 2:
        home.ask(view_name, name)

    def logged() -> list[tuple[str, str | None]]:
        lines = (home.folder / "queries").read_text().split("\n")[:-1]
        rows = [json.loads(line) for line in lines if name in line]
        return [(row["view"], row["blocked_by"]) for row in rows]

    eventually(lambda: len(logged()) == 4, 10, "four lines")
    assert logged() == [("kids", "games.rpz."), ("parents", None)] * 2


def test_an_exception_is_for_one_view_and_a_list_is_held_once(home: Home) -> None:
    for view_name, wanted in [("kids", USUAL), ("teens", "NXDOMAIN")] * 2:
        assert home.gets(view_name, "chess.games.test-zone") == wanted
    zones = home.send("GET", "resolver/policy", b"")[1]["zones"]
    [games] = [zone for zone in zones if zone["name"] == "games.rpz."]
    assert (games["views"], games["is_default"]) == (["kids", "teens"], False)


def test_a_view_decides_whether_names_are_resolved_for_it(home: Home) -> None:
    home.expect("*.elsewhere.test-zone", guests="REFUSED", parents=USUAL, lab=OTHER)
    for view_name, has_ra in (("guests", False), ("lab", True)):
        assert bool(home.ask(view_name, "a.ours.test-zone").flags & dns.flags.RA) == has_ra


def test_routes_are_those_of_the_view_also_out_of_our_zones(home: Home) -> None:
    home.expect("*.routed.test-zone", office=OTHER, parents=USUAL)
    home.expect("*.routed.ours.test-zone", office=OTHER, parents="10.0.0.1")


def test_views_share_what_they_can_and_cached_answers_stay_native(home: Home) -> None:
    name = "shared.elsewhere.test-zone"

    def ask_all() -> None:
        for view_name in ("", "parents", "kids", "teens"):
            assert home.gets(view_name, name) == USUAL
        assert home.gets("lab", name) == OTHER

    def resolved() -> str:
        text = "\n".join(home.cluster.say(0, "STATUS", "full").lines)
        return re.findall(r"^recursion: .*?questions (\d+)", text, re.MULTILINE)[0]

    ask_all()
    assert [str(qname).lower() for qname, _ in home.usual.asked].count(f"{name}.") == 1
    before = resolved()
    ask_all()
    # Were they handed up by the core, they would be resolved again.
    assert resolved() == before


def test_a_question_joins_none_that_goes_to_other_servers(home: Home) -> None:
    name = "joined.elsewhere.test-zone"
    home.usual.holds = True
    with world().new_pool("clients", 3) as threads:
        try:
            waiting = threads.submit(home.gets, "parents", name)
            eventually(lambda: name in str(home.usual.asked).lower(), 5, "the question")
            assert home.gets("lab", name) == OTHER
        finally:
            home.usual.holds = False
        assert waiting.result() == USUAL


def test_an_alias_leads_into_a_private_zone_only_for_its_view(home: Home) -> None:
    home.expect("*.private.test-zone", office="10.0.0.1", parents=USUAL)
    home.expect("to.*.private.test-zone.elsewhere.test-zone", office="10.0.0.1", parents=USUAL)
    for view_name in ("office", "parents"):
        lines = home.why("a.private.test-zone", f"view={view_name}")["lines"]
        assert any("private" in line and "office" in line for line in lines[2:])


def test_an_alias_leads_to_the_first_record_of_a_view_at_once(home: Home) -> None:
    alias = "to.www.ours.test-zone.elsewhere.test-zone"
    assert home.gets("branch", alias) == "10.0.0.1"
    home.cluster.done(0, "ADD:", "www.ours.test-zone", "A", "10.0.0.7", "view=branch")
    assert [home.gets(name, alias) for name in ("branch", "parents")] == ["10.0.0.7", "10.0.0.1"]
    lines = home.why("www.ours.test-zone", "view=branch")["lines"]
    assert any("branch" in line and "www.ours.test-zone." in line for line in lines)


def test_a_flush_is_for_all_views(home: Home) -> None:
    name = "flushed.elsewhere.test-zone"
    assert home.gets("lab", name) == OTHER
    home.other.address = "192.0.2.3"
    try:
        home.cluster.done(0, "FLUSH", "name", name)
        assert home.gets("lab", name) == "192.0.2.3"
    finally:
        home.other.address = OTHER
    assert f":{home.other.port}" in "\n".join(home.cluster.say(0, "UPSTREAMS").lines)


def test_an_alias_record_publishes_nothing_of_the_view_that_the_node_is_in(home: Home) -> None:
    listed = views(home.other)
    listed[0]["block_lists"] = ["games.rpz"]
    node = {
        "name": "node",
        "networks": [ADDRESSES[""]],
        "upstreams": [f"127.0.0.1:{home.other.port}"],
    }
    home.cluster.done(0, "SETTINGS", "views", json.dumps([*listed, node]))
    eventually(lambda: home.gets("", "lb.elsewhere.test-zone") == OTHER, 10, "the view")
    home.cluster.done(0, "ADD:", "lb.ours.test-zone", "A", "192.0.2.80")
    home.cluster.done(0, "ADD:", "lb.ours.test-zone", "A", "10.0.0.80", "view=node")
    for target, wanted in (("lb.ours.test-zone", "192.0.2.80"), ("lb.example", USUAL)):
        name = f"for.{target}.ours.test-zone"
        home.cluster.done(0, "ADD:", name, "ALIAS", target)
        eventually(lambda name=name: home.ask("parents", name).answer, 20, "the addresses")
        assert home.gets("parents", name) == wanted


def test_views_that_change_places_keep_their_own_answers(home: Home) -> None:
    name = "moved.games.test-zone"
    wanted = {"kids": "NXDOMAIN", "teens": "NXDOMAIN", "lab": OTHER, "branch": USUAL}
    assert {view_name: home.gets(view_name, name) for view_name in wanted} == wanted
    before = views(home.other)
    before[0]["block_lists"] = ["games.rpz"]
    home.cluster.done(0, "SETTINGS", "views", json.dumps(before[::-1]))

    def is_turned() -> bool:
        zones = home.send("GET", "resolver/policy", b"")[1]["zones"]
        return ["teens", "kids"] in [zone["views"] for zone in zones]

    eventually(is_turned, 10, "the new order")
    assert {view_name: home.gets(view_name, name) for view_name in wanted} == wanted


def test_why_and_uploads_refuse_a_client_that_can_not_be(home: Home) -> None:
    for client in ("view=nobody", "from=tablet", "view=kids&from=127.0.0.2"):
        assert home.send("GET", f"resolver/explain?name=a.example&{client}", b"")[0] in (409, 422)
    assert home.upload("more.rpz?view=nobody", "ads.example")[0] == 422


def test_why_names_the_special_name_that_the_resolver_answers_itself(home: Home) -> None:
    _, found = home.send("GET", "resolver/explain?name=games.test&view=kids", b"")
    assert "resolved_special_names" in str(found)


def test_a_list_that_is_private_still_blocks(home: Home) -> None:
    def is_served() -> bool:
        query = dns.message.make_query("games.test-zone.games.rpz", "CNAME")
        reply = exchange(home.cluster.ports[0], query, timeout_s=5)
        return bool(reply.flags & dns.flags.AA)

    home.cluster.done(0, "SETTINGS transfers.rules add allow transfer from 127.0.0.1")
    eventually(is_served, 20, "the list for a client that may transfer it")
    home.cluster.done(0, "SETTINGS", "views.office.zones", "add", "games.rpz")
    eventually(lambda: not is_served(), 20, "the list to hide")
    assert home.upload("games.rpz?view=kids", "*.games.test-zone\nmore.test-zone")[0] == 200
    eventually(lambda: home.gets("kids", "more.test-zone") == "NXDOMAIN", 20, "the new rule")
    assert home.gets("kids", "private.games.test-zone") == "NXDOMAIN"
    assert not is_served()


def test_each_view_gets_its_own_cache_back_after_a_restart(home: Home) -> None:
    name = "kept.elsewhere.test-zone"
    wanted = {"lab": OTHER, "parents": USUAL}
    assert {view_name: home.gets(view_name, name) for view_name in wanted} == wanted
    asked = len(home.usual.asked), len(home.other.asked)
    home.cluster.kill(0, signal.SIGTERM)
    home.cluster.restart(0)
    assert {view_name: home.gets(view_name, name) for view_name in wanted} == wanted
    assert (len(home.usual.asked), len(home.other.asked)) == asked
