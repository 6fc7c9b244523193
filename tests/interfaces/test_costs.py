"""What a request costs follows the request, not the store: each is made in a small store and in one
with ten times as many zones, names, comments, views, accounts, keys, pools and revisions."""

import asyncio
from itertools import count

import pytest

from dns_node.cluster.operations.comments import PutComments
from dns_node.cluster.operations.key_values import PutKey
from dns_node.cluster.operations.overlays import InView
from dns_node.cluster.operations.records import Add
from dns_node.service.requests.request import Edits
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import A
from tests.interfaces.fake_node import ME, FakeNode, ask, session_at
from tests.interfaces.programs import ZONES, Program, rrset
from tests.work import count_calls

SMALL, LARGE = 1, 10
BIG = "big.example."


def address(name):
    return Add(parse_name(name), A, 60, (bytes((192, 0, 2, 1)),))


class Store:
    """A node whose contents grow with *scale*.  Each zone ``zN.example`` differs in four views."""

    def __init__(self, folder, scale):
        views = [{"name": f"v{n}", "networks": [f"10.{n}.0.0/16"]} for n in range(4 * scale)]
        self.node = FakeNode(folder, data_dir=str(folder), views=views)
        self.program, self._numbers = Program(self.node, "allow all"), count(1)
        names = [f"h{n}.{BIG}" for n in range(100 * scale)]
        zones = [f"www.z{n}.example" for n in range(20 * scale)]
        self.make(*map(address, [*names, *zones]))
        self.make(*(InView(f"v{n}", address(zone)) for zone in zones for n in range(4)))
        self.make(PutComments(tuple((parse_name(name), A, "why") for name in names)))
        for n in range(10 * scale):
            self.make(*(PutKey(f"k{n}-{m}", "v") for m in range(10)))
            self.type(f"ACCOUNT a{n} viewer")
            self.type(f"POOL p{n}.{BIG} 192.0.2.1")

    def make(self, *operations):
        assert asyncio.run(self.node.store.change(ME, Edits(operations))).has_changed

    def type(self, lines):
        """Type *lines*, in which {n} is a new number and {last} the last revision."""
        console, number = session_at(self.node), next(self._numbers)
        for line in lines.split("; "):
            with self.node.store.snapshot() as snapshot:
                reply = ask(console, line.format(n=number, last=snapshot.revision()))
            assert reply.exit_status == 0, reply

    def get(self, target):
        token = self.program.token
        headers = {"x-api-key": token, "authorization": f"Bearer {token}"}
        assert self.program.raw("GET", target, **headers).status == 200


@pytest.fixture(scope="module")
def costs(tmp_path_factory):
    """Returns what some work costs in the small and in the large store, once caches are warm."""
    stores = [Store(tmp_path_factory.mktemp("store"), scale) for scale in (SMALL, LARGE)]

    def measure(work):
        def cost_in(store):
            work(store)
            return count_calls(lambda: work(store))

        return [cost_in(store) for store in stores]

    yield measure
    for store in stores:
        store.node.close()


@pytest.mark.parametrize(
    "lines",
    [
        f"REPLACE h1.{BIG} A 10.0.0.{{n}}",
        f"ADD new.{BIG} A 192.0.2.1; REMOVE new.{BIG} A",
        "ADD www.new.example A 192.0.2.1; DROP new.example",
        "BEGIN; ADD a1.example TXT x; ADD a2.example TXT x; ADD a3.example TXT x; COMMIT; "
        "BEGIN; DROP a1.example; DROP a2.example; DROP a3.example; COMMIT",
        f"COMMENT h1.{BIG} A number {{n}}",
        "REPLACE www.z1.example A 10.0.0.{n} view=v1",
        f"POOL p1.{BIG} ttl={{n}}",
        "ACCOUNT a1 zone z{n}.example",
        "SETTINGS default_ttl_s {n}",
        "KV SET k {n}",
        f"REPLACE h1.{BIG} A 10.0.0.{{n}}; UNDO {{last}}",
        "KV SET k {n}; HISTORY 1",
        "STATUS",
        f"SHOW h1.{BIG}",
    ],
)
def test_a_console_line_costs_the_same_in_a_larger_store(costs, lines):
    small, large = costs(lambda store: store.type(lines))
    assert large < 1.2 * small


@pytest.mark.parametrize(
    "target",
    [
        "/v1/status",
        f"/v1/zones/{BIG}/rrsets?limit=5",
        f"/v1/rrsets/h1.{BIG}/A",
        f"{ZONES}?zone={BIG}",
        f"{ZONES}/{BIG}?rrset_name=h1.{BIG}",
        f"{ZONES}/z1.example..v1?rrset_name=www.z1.example.",
    ],
)
def test_a_lookup_costs_the_same_in_a_larger_store(costs, target):
    small, large = costs(lambda store: store.get(target))
    assert large < 1.2 * small


def test_a_powerdns_change_costs_the_same_in_a_larger_store(costs):
    ttls = count(1)

    def patch(store):
        assert (
            store.program.patch(BIG, rrset(f"h2.{BIG}", "A", "192.0.2.9", ttl=next(ttls)))[0] == 204
        )

    small, large = costs(patch)
    assert large < 1.2 * small


def test_the_powerdns_zone_list_costs_the_same_for_each_zone(costs):
    small, large = costs(lambda store: store.get(ZONES))
    assert large < LARGE * small


@pytest.mark.parametrize(
    "work",
    [
        lambda store: store.get("/v1/history?zone=quiet.example"),
        lambda store: store.type("HISTORY quiet.example"),
    ],
)
def test_the_history_of_a_zone_does_not_parse_the_revisions_of_others(costs, work):
    small, large = costs(work)
    revisions = 30 * (LARGE - SMALL)
    assert large - small < 20 * revisions
