"""Blocking together with views, Client Subnet, own aliases, the logs and the rate limit."""

import json
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import dataclass
from itertools import product
from pathlib import Path
from typing import Any

import dns.edns
import dns.flags
import dns.message
import dns.query
import dns.rcode
import pytest

from tests.end_to_end.cluster import Cluster
from tests.end_to_end.test_recursion import settings
from tests.end_to_end.waiting import eventually
from tests.resolver.pipeline.upstream import Upstream
from tests.transports.test_logs import Collector, fields

pytestmark = pytest.mark.long

KID, ADULT, STRANGER = "127.0.0.2", "127.0.0.3", "127.0.1.1"
BLOCKED = "ads.elsewhere.example"
DELAY_S = 0.05


@dataclass(frozen=True)
class Node:
    """A running node, its query log, and its dnstap collector."""

    cluster: Cluster
    log: Path
    collector: Collector

    def ask(
        self, name: str, source: str, rrtype: str = "A", talk: Any = dns.query.udp, **options: Any
    ) -> dns.message.Message:
        """Return the reply to a query from *source*; *options* are those of `make_query`."""
        query = dns.message.make_query(name, rrtype, **options)
        reply: dns.message.Message = talk(query, "127.0.0.1", 20, self.cluster.ports[0], source)
        return reply

    def logged(self, name: str, rrtype: str, count: int) -> list[dict[str, Any]]:
        """Wait for *count* entries of the query log about a question, and return them."""

        def find() -> list[dict[str, Any]] | None:
            entries = map(json.loads, self.log.read_text().split("\n")[:-1])
            found = [each for each in entries if (each["name"], each["type"]) == (name, rrtype)]
            return found if len(found) == count else None

        return eventually(find, 20, "the entries of the query log")


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    logs = tmp_path_factory.mktemp("logs")
    with ExitStack() as stack:
        keys = settings(stack.enter_context(Upstream(DELAY_S)), clients=("127.0.0.0/24",))
        keys["access"]["client_subnet"] = [KID, ADULT]
        keys["logging"] = {"query_log": str(logs / "queries"), "dnstap": str(logs / "tap")}
        keys["rate_limit"] = {"exempt": ["127.0.0.1"], "answers_per_s": 1, "slip": 1}
        keys["views"] = [
            {"name": "kids", "networks": [KID], "block_lists": ["kids.rpz"]},
            {"name": "adults", "networks": [ADULT]},
        ]
        cluster = Cluster(tmp_path_factory.mktemp("node"), nodes=1, workers=1, settings=keys)
        stack.callback(cluster.stop)
        cluster.start_all()
        cluster.done(0, "ADD:", f"{BLOCKED}.kids.rpz", "CNAME", ".")
        cluster.done(0, "ADD:", "away.example.com", "CNAME", f"{BLOCKED}.")
        made = Node(cluster, logs / "queries", Collector(logs / "tap"))
        eventually(lambda: made.ask(BLOCKED, KID).rcode() == dns.rcode.NXDOMAIN, 30, "the block")
        eventually(lambda: made.ask(BLOCKED, KID) and made.collector.frames, 30, "dnstap")
        yield made


def subnet_of(address: str) -> list[dns.edns.Option]:
    """Return the Client Subnet option that names *address*."""
    return [dns.edns.ECSOption(address, 32)]


def test_no_flag_gets_a_client_the_answer_that_is_cached_for_another_view(node: Node) -> None:
    for name, rrtype, talk, is_do, flags in product(
        (BLOCKED, BLOCKED.upper(), "away.example.com"),
        ("A", "ANY"),
        (dns.query.udp, dns.query.tcp),
        (False, True),
        (dns.flags.RD, dns.flags.RD | dns.flags.CD, dns.flags.RD | dns.flags.AD, 0),
    ):
        options = {"want_dnssec": is_do, "flags": flags, "options": subnet_of(ADULT)}
        found = [
            any(
                rrset.rdtype == 1
                for rrset in node.ask(name, source, rrtype, talk, **options).answer
            )
            for source in (ADULT, KID)
        ]
        is_resolved = bool(flags) and (name, rrtype) != ("away.example.com", "ANY")
        assert found == [is_resolved, False]


def test_the_log_names_the_view_whose_lists_were_applied(node: Node) -> None:
    for source, other in ((KID, ADULT), (ADULT, KID)):
        for name in (BLOCKED, BLOCKED, "away.example.com", "example.com"):
            node.ask(name, source, "TXT", options=subnet_of(other))
    kids, adults = ("kids", "kids.rpz."), ("adults", None)
    for name, wanted in (
        (f"{BLOCKED}.", [kids, kids, adults, adults]),
        ("away.example.com.", [kids, adults]),
        ("example.com.", [adults, ("kids", None)]),  # The option chooses among our own records.
    ):
        entries = node.logged(name, "TXT", len(wanted))
        assert [(each["view"], each["blocked_by"]) for each in entries] == wanted


def test_dnstap_has_the_time_that_resolving_took(node: Node) -> None:
    # The native core resolves the later ones by itself.
    for number in range(3):
        node.ask(f"timed{number}.example", "127.0.0.1")

    def responses() -> list[dict[int, Any]] | None:
        messages = (dict(fields(dict(fields(frame))[14])) for frame in node.collector.frames)
        found = [each for each in messages if b"timed" in each.get(14, b"")]
        return found if len(found) == 3 else None

    for message in eventually(responses, 20, "the dnstap messages"):
        asked_s, answered_s = (
            message[at] + int.from_bytes(message[at + 1], "little") / 1e9 for at in (8, 12)
        )
        assert message[1] == 6 and answered_s - asked_s >= DELAY_S * 0.9


def test_clients_of_the_resolver_may_repeat_a_question_about_an_own_zone(node: Node) -> None:
    for source, is_limited in ((ADULT, False), (STRANGER, True)):
        replies = [node.ask("example.com", source, "SOA") for _ in range(20)]
        assert any(reply.flags & dns.flags.TC for reply in replies) == is_limited


def test_a_block_list_does_not_change_what_an_alias_record_publishes(node: Node) -> None:
    target, cluster = "cdn.elsewhere.example", node.cluster
    cluster.done(0, "ADD:", f"{target}.all.rpz", "CNAME", ".")
    cluster.done(0, "SETTINGS", "recursion.policy.block_lists", "add", "all.rpz")
    eventually(lambda: node.ask(target, ADULT).rcode() == dns.rcode.NXDOMAIN, 30, "the block")
    cluster.done(0, "ADD:", "shop.example.com", "ALIAS", f"{target}.")
    eventually(lambda: cluster.values(0, "shop.example.com"), 30, "the addresses")
    assert node.ask(target, ADULT).rcode() == dns.rcode.NXDOMAIN


def test_a_rule_for_one_view_is_refused_because_a_list_has_no_views(node: Node) -> None:
    assert node.cluster.ctl(0, "ADD:", "x.example.kids.rpz", "CNAME", ".", "view=kids").status == 1
    assert node.cluster.ctl(0, "HIDE", f"{BLOCKED}.kids.rpz", "view=kids").status == 1
