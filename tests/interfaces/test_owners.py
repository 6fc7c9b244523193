"""Every door asks who owns a zone.

The table says which owners each door leaves alone.  Records may be edited in most zones.  A whole
zone goes only to the door that owns it, unless somebody drops it first or forces the change.
"""

import base64
import json
from collections.abc import Awaitable, Callable
from io import BytesIO
from urllib.parse import parse_qs, urlencode

import dns.update
from twisted.internet import reactor
from twisted.internet.defer import Deferred
from twisted.internet.task import deferLater

from dns_node.cluster.operations.settings import PutSetting
from dns_node.cluster.operations.zone_files import Import
from dns_node.cluster.operations.zones import DropZone
from dns_node.dns.zone.owner import (
    BlockList,
    OwnCatalog,
    Panel,
    Secondary,
    compose_owner,
    describe_owner,
    parse_owner,
)
from dns_node.dns.zone.snapshot import SourceKey
from dns_node.features.accounts.accounts import make_account
from dns_node.features.transfers.forwarded_updates import update
from dns_node.features.transfers.processes.handover import Handover
from dns_node.features.transfers.secondary_zone_changes import change_of
from dns_node.features.zone_files.managed_files import ManagedFiles
from dns_node.integrations.directadmin.router import PanelRouter
from dns_node.interfaces.console.conversation import Conversation
from dns_node.interfaces.console.session import Session
from dns_node.interfaces.http.router import HttpRequest
from dns_node.processes.node.interfaces import Interfaces
from dns_node.service.reports.answer import Done
from dns_node.service.requests.request import Actor, Edits, Undo
from dns_node.wire.codes import NOERROR
from dns_node.wire.messages import BULK_LIMITS, parse
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rdata import make_rrset, parse_rdata
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import NS, SOA, A
from tests.features.zone_files.file_case import FileCase
from tests.interfaces.fake_node import ME, features_of
from tests.worlds import WORLD

NAME = "example.net"
APEX = parse_name(NAME)
TEXT = f"$ORIGIN {NAME}.\n$TTL 60\n@ SOA ns h 2 3 4 5 6\n@ NS ns.elsewhere.org.\nnew A 192.0.2.9\n"
ZONES = "/api/v1/servers/localhost/zones"

OWNERS = {
    "us": "console",
    "a file": "/zones/example.net.zone",
    "a primary": compose_owner(Secondary()),
    "a catalog": compose_owner(Secondary(parse_name("catalog.example."))),
    "a panel": compose_owner(Panel("da1", "da1.example.org", "alice")),
    "a list": compose_owner(BlockList()),
    "our catalog": compose_owner(OwnCatalog()),
}
COPIED = {"a primary", "a catalog"}
FOREIGN = COPIED | {"a panel", "a list", "our catalog"}
ALL = set(OWNERS)

Answer = tuple[bool, str]
"""Whether the change was made, and what was said."""
Interface = Callable[["OwnersTest"], Awaitable[Answer]]


def line(text: str) -> Interface:
    """Return the door for a console line; FILE stands for a zone file of the zone."""

    async def use(test: OwnersTest) -> Answer:
        reply = await test.console.handle(text.replace("FILE", str(test.path)))
        return reply.exit_status == 0, " ".join(reply.lines)

    return use


def http(method: str, target: str, body: object = None, file: str = "") -> Interface:
    """Return the door for a request with a token."""

    async def use(test: OwnersTest) -> Answer:
        octets = b"" if body is None else json.dumps(body).encode()
        content = BytesIO(file.encode()) if file else None
        headers = {"authorization": f"Bearer {test.token}"}
        request = HttpRequest(method, target, headers, octets, "127.0.0.1", file=content)
        reply = await test.interfaces.answer(request)
        return reply.status < 300, str(reply.octets)

    return use


def panel(text: str = "", **fields: str) -> Interface:
    """Return the door for a request of a DirectAdmin server that owns none of the zones."""

    async def use(test: OwnersTest) -> Answer:
        wanted = urlencode({"domain": NAME, "hostname": "da2.example.org", **fields})
        secret = base64.b64encode(f"tester:{test.token}".encode()).decode()
        reply = await test.panels.answer(
            HttpRequest(
                "POST",
                f"/CMD_API_DNS_ADMIN?{wanted}",
                {"authorization": f"Basic {secret}"},
                text.encode(),
                "127.0.0.1",
            )  # fmt: skip
        )
        said = parse_qs(reply.octets.decode())
        return said["error"] == ["0"], " ".join(said.get("text", []))

    return use


async def by_update(test: OwnersTest) -> Answer:
    """Add a record by DNS UPDATE."""
    message = dns.update.UpdateMessage(NAME)
    message.add("new", 60, "A", "192.0.2.9")
    octets = message.to_wire()
    found = await update(test.node.store, ME, octets, parse(octets, BULK_LIMITS), "node")
    return found.rcode == NOERROR, found.reason


def copy(origin: str) -> Interface:
    """Return the door for a new version from a primary server."""

    async def use(test: OwnersTest) -> Answer:
        with test.node.store.snapshot() as snapshot:
            zone = snapshot.zone(APEX)
        version = zone and (zone.zone_id, zone.serial)
        handover = Handover(APEX, origin, 9, version, "copy", rows_with("192.0.2.9", serial=9))
        operation, conditions = change_of(handover)
        answer = await test.node.store.change(ME, Edits((operation,), conditions))
        return isinstance(answer, Done), " ".join(getattr(answer, "reasons", ()))

    return use


def rows_with(address: str, serial: int = 1) -> tuple[tuple[WireName, RRset], ...]:
    """Return the records of the zone, with this address of www."""
    soa = parse_rdata(SOA, f"ns.example. admin.example. {serial} 2 3 4 5")
    return (
        (APEX, make_rrset(SOA, 60, [soa])),
        (APEX, make_rrset(NS, 60, [parse_name("ns.elsewhere.org.")])),
        (parse_name(f"www.{NAME}"), make_rrset(A, 60, [parse_rdata(A, address)])),
    )


async def undo(test: OwnersTest) -> Answer:
    """Take back the change that made the zone."""
    with test.node.store.snapshot() as snapshot:
        revision = snapshot.revision()
    answer = await test.node.store.change(ME, Undo(revision))
    return isinstance(answer, Done), " ".join(getattr(answer, "reasons", ()))


RRSET = {"name": f"new.{NAME}.", "type": "A", "ttl": 60, "changetype": "REPLACE",
         "records": [{"content": "192.0.2.9"}]}  # fmt: skip
ADD = {"do": "add", "name": f"new.{NAME}", "type": "A", "records": ["192.0.2.9"]}
ENDPOINT = {"dnsName": f"new.{NAME}", "recordType": "A", "targets": ["192.0.2.9"]}

INTERFACES: dict[str, tuple[Interface, set[str]]] = {
    # records
    "ADD": (line(f"ADD: new.{NAME} 60 A 192.0.2.9"), COPIED),
    "REMOVE": (line(f"REMOVE: www.{NAME} A"), COPIED),
    "UPDATE": (by_update, COPIED),
    "POST /v1/changes": (http("POST", "/v1/changes", {"changes": [ADD]}), COPIED),
    "PowerDNS PATCH": (http("PATCH", f"{ZONES}/{NAME}.", {"rrsets": [RRSET]}), COPIED),
    "ExternalDNS": (http("POST", "/external-dns/records", {"create": [ENDPOINT]}), COPIED),
    # whole zones
    "LOAD": (line("LOAD FILE"), ALL),
    "LOAD merge": (line("LOAD FILE merge"), FOREIGN),
    "LOAD replace": (line("LOAD FILE replace"), FOREIGN),
    "LOAD replace force": (line("LOAD FILE replace force"), COPIED),
    "PUT file": (http("PUT", f"/v1/zones/{NAME}/file", file=TEXT), FOREIGN),
    "POST /v1/zones": (http("POST", "/v1/zones", {"name": NAME, "file": TEXT}), ALL),
    "PUT list": (http("PUT", f"/v1/block-lists/{NAME}", file="ads.example"), ALL - {"a list"}),
    "PowerDNS POST": (http("POST", ZONES, {"name": f"{NAME}.", "kind": "Native"}), ALL),
    "DirectAdmin save": (panel(TEXT, action="rawsave"), ALL),
    "secondaries": (copy(OWNERS["a primary"]), ALL - {"a primary"}),
    "secondaries of a catalog": (copy(OWNERS["a catalog"]), ALL - {"a catalog"}),
    # to take a zone over, drop it first
    "DROP": (line(f"DROP {NAME}"), {"a catalog"}),
    "DELETE": (http("DELETE", f"/v1/zones/{NAME}"), {"a catalog"}),
    "PowerDNS DELETE": (http("DELETE", f"{ZONES}/{NAME}."), {"a catalog"}),
    "DirectAdmin delete": (panel(action="delete"), ALL),
    "UNDO": (undo, COPIED),
}
"""Each door, and the owners whose zones it leaves alone."""

NAMELESS = {"PowerDNS POST", "ExternalDNS"}
"""These give the answers that their programs know from other servers."""


class OwnersTest(FileCase):
    """One zone, which has another owner each time."""

    timeout = 120

    def setUp(self) -> None:
        """Open all doors."""
        super().setUp()
        node = self.node
        files = ManagedFiles(
            "0", node.store, lambda: node.settings, node.alarms, world=WORLD, reactor=node.reactor
        )
        self.interfaces, self.panels = (
            Interfaces(node, files, features_of(node, files)),
            PanelRouter(node, files, node.logins, node.refused),
        )
        self.console = Session(Conversation(node, features_of(node, files), Actor("console")))
        self.path.write_text(TEXT)
        self.token = ""

    async def own(self, origin: str) -> None:
        """Let the zone be there, and belong to *origin*."""
        rows = rows_with("192.0.2.1")
        node = "0" if origin.startswith("/") else ""
        mode = "copy" if origin.startswith("secondary") else "new"
        if isinstance(owner := parse_owner(origin), Secondary):
            entry = {"zone": name_text(owner.catalog or APEX), "primaries": ["192.0.2.53"]}
            entry["catalog"] = owner.catalog is not None
            await self.node.apply(PutSetting("transfers.secondaries", json.dumps([entry])))
        await self.node.apply(Import(SourceKey(node, origin, APEX), mode, rows, (), b""))

    async def clear(self) -> None:
        """Take the zone away, whoever owns it."""
        with self.node.store.snapshot() as snapshot:
            zone = snapshot.zone(APEX)
        if zone is not None and zone.origin.startswith("secondary"):
            await self.node.apply(Import(SourceKey("", "x", APEX), "hand-over", (), (), b""))
        await self.node.apply(DropZone(APEX), PutSetting("recursion.policy.block_lists", None))
        await self.node.apply(PutSetting("transfers.secondaries", None))

    def zone(self) -> tuple[str, bytes] | None:
        """Return whose the zone is now, and its digest."""
        with self.node.store.snapshot() as snapshot:
            zone = snapshot.zone(APEX)
        return None if zone is None else (zone.origin, zone.digest)

    def test_each_door_leaves_the_zones_of_others_alone_and_names_them(self) -> Deferred[None]:
        """Play the whole table."""

        async def story() -> None:
            await deferLater(reactor, 0)
            made = await make_account(
                self.node.store, ME, "tester", ["allow all"], bytes(24), rng=WORLD.rng
            )
            self.token = made.token
            wrong = []
            for name, (use, left_alone) in INTERFACES.items():
                for owner, origin in OWNERS.items():
                    await self.own(origin)
                    before = self.zone()
                    is_done, said = await use(self)
                    is_named = name in NAMELESS or describe_owner(parse_owner(origin)) in said
                    if is_done == (owner in left_alone) or is_done == (before == self.zone()):
                        wrong.append(f"{name}, {owner}: {is_done} {said}")
                    elif not is_done and not is_named:
                        wrong.append(f"{name} does not name {owner}: {said}")
                    await self.clear()
            assert not wrong, "\n".join(wrong)

        return Deferred.fromCoroutine(story())
