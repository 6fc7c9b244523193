"""An outsider can't tell whether a cluster has private zones, records or pool members.

Two nodes get the same random public changes, and one of them gets private changes in between.
Everything that they publish to clients outside the view `office` must be the same, except for
serials, which all views share, and for keys and signatures, which are random.
"""

import asyncio
import json
import random
import shutil
from contextlib import closing
from ipaddress import ip_address

import dns.message
import dns.rcode
import dns.rdatatype
import dns.rrset
import msgspec
import pytest

from dns_node.config.private_zones import PRIVACY
from dns_node.config.shared_settings import in_force
from dns_node.config.worker_settings import Access, WorkerSettings
from dns_node.dns.answer.client import Client
from dns_node.dns.answer.respond import respond
from dns_node.dns.answer.settings import answer_settings
from dns_node.features.aliases.refresh import AliasRefresher
from dns_node.features.transfers.catalog_zone import CatalogUpdater
from dns_node.features.transfers.processes.clients import KeysAndRules
from dns_node.features.transfers.processes.current_views import CurrentViews
from dns_node.features.transfers.processes.exchange_control import NotifyOrders
from dns_node.features.transfers.processes.expired_zones import ExpiredZones
from dns_node.features.transfers.processes.messages import FramedPart, RelayedRequest
from dns_node.features.transfers.processes.notifier import Notifier
from dns_node.features.transfers.processes.outgoing import OutgoingTransfers
from dns_node.features.transfers.processes.responder import Responder
from dns_node.integrations.backends.ledger import Ledger
from dns_node.integrations.backends.store_source import StoreSource
from dns_node.store.entry_lists import MARK
from dns_node.store.generation import current_generation, generation_path
from dns_node.transports.framing import frame, take_message
from dns_node.wire.names import name_text
from tests.examples import first_is_quick
from tests.features.pools.test_view_members import run_task
from tests.model.native import native
from tests.service.background import run_tasks
from tests.service.signed_node import DAY_S, SignedNode
from tests.transfers.processes.test_outgoing import OneStore
from tests.worlds import WORLD

INSIDER, OUTSIDERS = "127.0.1.1", ("127.0.2.1", "127.0.3.1")
"""Clients in the view office, in the view lab, and in none."""

HOST, CATALOG, SHADOWED = "example.net", "catalog.example", "pool.example.org"
PUBLIC_ZONES = ("example.com", HOST, "example.org")
PRIVATE_ZONES = ("int.example.com", SHADOWED, "corp.example", "deep.sub.example.net")
"""Below a public zone, at the name of a public pool, apart, and below a possible delegation."""
LABELS = ("www", "mail", "*", "a.b", "ns.sub", "pool")
NAMES = tuple(f"{label}.{zone}" for zone in PUBLIC_ZONES for label in LABELS)
PRIVATE_NAMES = tuple(f"{label}.{zone}" for zone in PRIVATE_ZONES for label in ("secret", "ns"))
SECRET_ADDRESS = "10.66.66."

_RANDOM_TYPES = ("DNSKEY", "CDS", "CDNSKEY")


def public_change(rng):
    """Return a console line that changes public data, which may refer to private names."""
    name = rng.choice([each for each in NAMES if each != SHADOWED])
    zone = rng.choice(PUBLIC_ZONES)
    target = rng.choice([each for each in (*NAMES, *PRIVATE_NAMES) if "*" not in each])
    host = rng.randrange(1, 9)
    return rng.choice([
        f"ADD: {name} A 192.0.2.{host}",
        f"ADD: {name} AAAA 2001:db8::{host}",
        f"ADD: {zone} MX {host} {target}.",
        f"ADD: {name} SRV 0 0 53 {target}.",
        f"ADD: {name} HTTPS 0 {target}.",
        f"ADD: {name} CNAME {target}.",
        f"ADD: alias.{zone} ALIAS {target}.",
        f"ADD: sub.{zone} NS {target}. force",
        f"ADD: {name} A 192.0.2.{host} view=lab",
        f"REMOVE: {name} A",
        f"POOL set pool.{zone} 192.0.2.{host} {rng.choice(['', 'priority=2', 'weight=2'])}",
    ])  # fmt: skip


def private_change(rng):
    """Return a console line that changes only what the view office gets."""
    name, secret = rng.choice(NAMES), rng.choice(PRIVATE_NAMES)
    zone, address = rng.choice(PUBLIC_ZONES), f"{SECRET_ADDRESS}{rng.randrange(1, 9)}"
    member = rng.choice([address, "fd00::66"])
    # One weight makes a whole pool answer with single addresses, so only one pool gets them here.
    option = rng.choice(["", "priority=0", "weight=3" * (zone == HOST)])
    return rng.choice([
        f"ADD: {secret} A {address} {rng.choice(['', 'force', 'name-only'])}",
        f"REPLACE: {secret} TXT secret",
        f"ADD: {name} A {address} view=office",
        f"ADD: secret.{zone} MX 0 {secret}. view=office",
        f"ADD: {name} CNAME {secret}. view=office",
        f"ADD: sub.{zone} NS {secret}. view=office force",
        f"HIDE {name} ANY view=office",
        f"POOL set pool.{zone} {member} place=office {option}",
        f"POOL {secret} {address}",
    ])  # fmt: skip


def first_lines(rng):
    """Yield the lines that create the public zones."""
    yield f"ADD: ns1.{HOST} A 192.0.2.53"
    for zone in PUBLIC_ZONES:
        yield f"ADD: {zone} MX 10 pool.{zone}."
        yield f"POOL pool.{zone} 192.0.2.100 192.0.2.101 {'weight=2' * (zone == HOST)}"
        if rng.randrange(2):
            yield f"ADD: alias.{zone} ALIAS pool.{zone}."


def later_lines(rng):
    """Return the changes for a pair of nodes, each with whether it is private."""
    changes = [(public_change(rng), False) for _ in range(20)]
    changes += [(private_change(rng), True) for _ in range(25)]
    changes += [(f"ADD: secret.{zone} A {SECRET_ADDRESS}1", True) for zone in PRIVATE_ZONES]
    rng.shuffle(changes)
    for zone in (*PUBLIC_ZONES, *PRIVATE_ZONES):
        order = rng.choice(["on", "on nsec3", "on" if zone == HOST else ""])
        at = rng.randrange(len(changes)) if zone in PUBLIC_ZONES else len(changes)
        changes[at:at] = [(f"DNSSEC {zone} {order}", zone in PRIVATE_ZONES)] * bool(order)
    return changes


class Site:
    """A node in *folder* with its background tasks, and the ways in which others read from it."""

    def __init__(self, folder, monkeypatch):
        folder.mkdir()
        self.folder = folder
        settings = {
            "transfers": {"catalog": CATALOG},
            "auto_zones": {"name_servers": [f"ns1.{HOST}."]},
        }
        self.node = SignedNode(folder, monkeypatch, **settings)
        self.list_private([])
        self.node.ask_workers = self._ask_worker

    def close(self):
        self.node.close()

    def list_private(self, zones, option=""):
        """Have the two views, and make *zones* private to the office."""
        office = {"name": "office", "networks": [INSIDER], "zones": zones}
        views = [office, {"name": "lab", "networks": [OUTSIDERS[0]]}]
        self.node.do(f"SETTINGS views {json.dumps(views)} {option}")
        self.node.settings = in_force(self.node.settings, {"views": json.dumps(views)})
        self._config = WorkerSettings(access=Access(recursion=()), views=self.node.settings.views)
        self._answer_settings = answer_settings(self._config)

    def _respond(self, octets, address):
        with self.node.store.snapshot() as snapshot:
            return respond(
                octets, snapshot, Client(address, 4000), 0.0, self._answer_settings
            ).octets

    async def _ask_worker(self, request, timeout_s, only):
        query = bytes(2) + bytes.fromhex(request.query)[2:]  # Pools draw by the random id.
        return {0: {"reply": self._respond(query, OUTSIDERS[1]).hex()}}

    def settle(self):
        """Let the leader look after pools, ALIAS records, the catalog and signals."""
        run_task(self.node)
        run_tasks(self.node, AliasRefresher(lambda: 0.0, self.node))
        run_tasks(self.node, CatalogUpdater(self.node))
        self.node.wait()
        self.node.wait(DAY_S)

    def answers(self, address):
        """Return the replies to queries, which the native core must give too."""
        core = native and native.Core()
        if core:
            copy = shutil.copytree(self.folder / "store", self.folder / address / "store").parent
            core.open(str(generation_path(copy, current_generation(copy))))
            core.configure(msgspec.json.encode(self._config))
            core.renew()
            with self.node.store.snapshot() as snapshot:
                core.configure_private(
                    (snapshot.setting("views" + MARK), snapshot.setting(PRIVACY)), [], []
                )
        found, native_count = {}, 0
        for question, octets in QUERIES.items():
            reply = self._respond(octets, address)
            native_reply = core and core.respond(octets, address, 4000, "udp", 0.0)
            assert not native_reply or native_reply == reply
            native_count += bool(native_reply)
            found[question] = reply
        assert not core or native_count > len(QUERIES) / 2
        return found

    def transfers(self, address):
        """Return the replies to transfers of all zones, whole and since their first serial."""
        store, views = OneStore(self.node.machine.writer), CurrentViews(self.folder)
        outgoing = OutgoingTransfers(store, str(self.folder), views, world=WORLD)
        responder = Responder(
            store, outgoing, None, ExpiredZones(self.folder), views, None, clock=WORLD.clock
        )
        responder.access = KeysAndRules(rules=("allow transfer",))

        async def fetch(query):
            received, messages = bytearray(), []
            async for part in responder.answer(RelayedRequest(address, 53, "tcp", query.to_wire())):
                received += part if isinstance(part, FramedPart) else frame(part)
            while received:
                messages.append(describe(take_message(received), is_transfer=True))
            return messages

        try:
            return {key: asyncio.run(fetch(query)) for key, query in self._transfer_queries()}
        finally:
            outgoing.stop()

    def _transfer_queries(self):
        for zone in (*PUBLIC_ZONES, *PRIVATE_ZONES, CATALOG):
            yield (zone, "AXFR"), dns.message.make_query(zone, "AXFR")
            query = dns.message.make_query(zone, "IXFR")
            first = self._first_serials().get(f"{zone}.", 0)
            query.authority.append(
                dns.rrset.from_text(f"{zone}.", 0, "IN", "SOA", f". . {first} 0 0 0 0")
            )
            yield (zone, "IXFR"), query

    def _first_serials(self):
        with self.node.store.snapshot() as snapshot:
            rows = filter(None, map(snapshot.history, range(snapshot.revision(), 0, -1)))
            return {name_text(zone.apex): zone.serial_after for row in rows for zone in row.zones}

    def notices(self):
        """Return the zones of which secondary servers outside the view are notified."""
        servers = tuple(f"{address}:1 key missing" for address in OUTSIDERS)

        async def watch():
            states = asyncio.Queue()
            # Without the key, it sends nothing.
            views = CurrentViews(self.folder)
            notifier = Notifier(self.node.store, "0", views, dict, states.put_nowait, world=WORLD)
            notifier.obey(NotifyOrders(True, servers))
            running = asyncio.ensure_future(notifier.run())
            found = await states.get()
            running.cancel()
            return {state.server: sorted(one.zone for one in state.serials) for state in found}

        return asyncio.run(watch())

    def backend_records(self):
        """Close the node, and return what a backend gets."""
        self.close()
        source, ledger = StoreSource(self.folder, ["*"]), Ledger()
        source.follow(ledger)
        every_zone = [f"{zone}." for zone in (*PUBLIC_ZONES, *PRIVATE_ZONES, CATALOG)]
        varying = ("SOA", "RRSIG", *_RANDOM_TYPES)
        return sorted(ledger.wanted), [
            [(r.owner, r.type) if r.type in varying else r for r in zone.records]
            for zone in source.read(every_zone)
        ]


def describe(octets, *, is_transfer=False):
    """Return the flags and records of a message, without serials, keys and signatures."""
    message = dns.message.from_wire(octets, xfr=is_transfer, one_rr_per_rrset=True)
    lines = [f"{dns.rcode.to_text(message.rcode())} {message.flags}"]
    for number, section in enumerate(message.sections[1:]):
        for rrset in section:
            kind = dns.rdatatype.to_text(rrset.rdtype)
            is_varying = kind in ("SOA", "RRSIG", *_RANDOM_TYPES)
            data = rrset.covers if is_varying else rrset[0]
            lines.append(f"{number} {rrset.name} {rrset.ttl} {kind} {data}")
    return lines


def _make_queries():
    aliases = [f"alias.{zone}" for zone in PUBLIC_ZONES]
    secrets = [f"secret.{zone}" for zone in PUBLIC_ZONES]
    questions = [(name, "A") for name in (*NAMES, *PRIVATE_NAMES, *aliases, *secrets)]
    questions += [(name, kind) for name in NAMES for kind in ("AAAA", "SRV", "HTTPS")]
    questions += [(zone, t) for zone in (*PUBLIC_ZONES, *PRIVATE_ZONES) for t in ("MX", "NS", "DS")]
    questions += [(f"_dsboot.{zone}._signal.ns1.{HOST}", "CDS") for zone in PRIVATE_ZONES]
    return {
        each: dns.message.make_query(*each, want_dnssec=True, id=7).to_wire() for each in questions
    }


QUERIES = _make_queries()


def assert_same_for_outsiders(site, plain):
    """Compare all that *site* publishes outside the view office with what *plain* does."""
    for address in OUTSIDERS:
        expected = plain.answers(address)
        for question, reply in site.answers(address).items():
            if reply != expected[question]:
                assert describe(reply) == describe(expected[question]), (address, question)
        expected = plain.transfers(address)
        for (zone, kind), messages in site.transfers(address).items():
            assert SECRET_ADDRESS not in str(messages), (address, zone, kind)
            if kind == "AXFR" or zone in PRIVATE_ZONES:
                assert messages == expected[zone, kind], (address, zone, kind)
    assert site.notices() == plain.notices()
    assert site.backend_records() == plain.backend_records()


@pytest.mark.parametrize("seed", first_is_quick(range(4)))
def test_outsiders_get_the_same_with_and_without_private_data(tmp_path, monkeypatch, seed):
    with (
        closing(Site(tmp_path / "plain", monkeypatch)) as plain,
        closing(Site(tmp_path / "site", monkeypatch)) as site,
    ):
        rng = random.Random(seed)
        for line in first_lines(rng):
            plain.node.do(line)
            site.node.do(line)
        site.list_private(PRIVATE_ZONES, "force")  # Public zones have some of their names.
        for line, is_private in later_lines(rng):
            status = site.node.say(line).exit_status  # Many random changes are refused.
            assert is_private or status == plain.node.say(line).exit_status, line
        plain.settle()
        site.settle()
        inside = b"".join(site.answers(INSIDER).values())
        assert ip_address(f"{SECRET_ADDRESS}1").packed in inside
        assert_same_for_outsiders(site, plain)
