"""Every export of a zone loads as the same zone, here and in BIND."""

import json
import re
import subprocess
from collections.abc import AsyncIterator, Iterable
from contextlib import closing
from io import BytesIO
from pathlib import Path
from random import Random
from tempfile import mkdtemp
from typing import Any
from urllib.parse import quote

import pytest
from twisted.internet.defer import Deferred

from dns_node.config.nodes import ZoneFile
from dns_node.config.shared_settings import in_force
from dns_node.dns.zone.nsec_chain import without_signing
from dns_node.dns.zone.overlay import OverlayReader
from dns_node.features.records.zone_records import ZoneRecords
from dns_node.interfaces.http.router import HttpRequest
from dns_node.service.reading import rrsets_of
from dns_node.wire.names import labels, parse_name
from dns_node.wire.rrtypes import ALIAS
from tests.cluster.operations.keyrings import first_keyring
from tests.features.zone_files.file_case import FileCase
from tests.features.zone_files.odd_zones import APEXES, escaped, generic, random_edits, random_name
from tests.features.zone_files.test_view_file import VIEWS
from tests.interfaces.fake_node import FakeNode, session_at
from tests.interfaces.programs import ZONES, Program

pytestmark = pytest.mark.needs("named-compilezone")

SERIAL = re.compile(r"\d+(?= 2 3 4 5\n)")
LOADS = ("LOAD", "RELOAD", "PUT", "POST", "PowerDNS")


class Site:
    """A node for the zone *apex*, with all its interfaces."""

    def __init__(self, parent: Path, apex: str):
        self.folder, self.apex = Path(mkdtemp(dir=parent)), apex
        self.node = node = FakeNode(self.folder, data_dir=str(self.folder))
        node.settings = in_force(node.settings, {"views": VIEWS})
        node.store.keys = lambda: first_keyring()[1]
        self.program = Program(node, "allow all")
        self.session = session_at(node, "ctl", files=self.program.files)
        self.url = f"/v1/zones/{quote(apex, safe='')}/file"

    def close(self) -> None:
        self.node.close()

    async def run(self, line: str) -> str:
        reply = await self.session.handle(line, str(self.folder))
        assert reply.exit_status == 0, (line, reply.lines)
        return "\n".join([*reply.lines, ""])

    async def http(self, method: str, target: str, body: Any = None, may_fail: bool = False) -> str:
        headers = {"authorization": f"Bearer {self.program.token}"}
        octets = json.dumps(body).encode() if isinstance(body, dict) else b""
        file = BytesIO(body.encode()) if isinstance(body, str) else None
        request = HttpRequest(method, target, headers, octets, "127.0.0.1", file=file)
        reply = await self.program.interfaces.answer(request)
        assert reply.status < (500 if may_fail else 300), (target, reply.octets)
        if isinstance(reply.octets, bytes):
            return reply.octets.decode()
        return b"".join([part async for part in reply.octets.parts]).decode()

    async def fill(self, rng: Random) -> None:
        """Create the zone, with a pool and a view."""
        server, mailbox = random_name(rng, self.apex), random_name(rng, ".")
        await self.load("PUT", f"@ 60 SOA {server} {mailbox} 7 2 3 4 5\n@ NS ns\nns A 192.0.2.1\n")
        for edit in random_edits(rng, self.apex):
            if edit["type"] != "A" and rng.random() < 0.1:
                edit["view"] = "office"
            await self.http("POST", "/v1/changes", {"changes": [edit], "force": True}, True)
        await self.run(f"POOL add pool.{self.apex.lstrip('.')} 192.0.2.1 192.0.2.2")
        assert len(self.records()) > 50

    async def exports(self) -> AsyncIterator[tuple[str, str]]:
        """Yield the name and the text of each kind of export."""
        yield "EXPORT", await self.run(f"EXPORT {self.apex}")
        yield "EXPORT view", await self.run(f"EXPORT {self.apex} view=office")
        yield "GET", await self.http("GET", self.url)
        yield "GET view", await self.http("GET", f"{self.url}?view=office")
        with self.node.store.snapshot() as snapshot:
            revision = snapshot.revision()
        yield "GET at", await self.http("GET", f"{self.url}?at={revision}")
        zones = json.loads(await self.http("GET", ZONES))
        zone = next(each for each in zones if each["name"] == self.apex)
        yield "PowerDNS", await self.http("GET", f"{zone['url']}/export")
        yield "GET signed", await self.http("GET", f"{self.url}?signatures=true")
        yield "GET view signed", await self.http("GET", f"{self.url}?view=office&signatures=true")

    async def load(self, way: str, text: str, options: str = "") -> None:
        path = self.folder / "other.example.zone"
        path.write_text(text)
        match way:
            case "LOAD":
                await self.run(f"LOAD {path} {options} force")
            case "RELOAD":
                self.program.files.files = (ZoneFile(str(path), None),)
                await self.run("RELOAD force")
            case "PUT":
                await self.http("PUT", f"{self.url}?force=true", text)
            case "POST":
                await self.http("POST", "/v1/zones?force=true", {"name": self.apex, "file": text})
            case "PowerDNS":
                body = {"name": self.apex, "kind": "Native", "zone": text}
                await self.http("POST", f"{ZONES}?force=true", body)

    def records(self, view: str = "", is_signed: bool = True) -> set[tuple[bytes, int, int, bytes]]:
        """Return the stored owner, TTL, type and data of each record, in their letter case."""
        with self.node.store.snapshot() as snapshot:
            seen = OverlayReader(snapshot, view)
            return {
                (rrset.spelled_owner or owner, rrset.ttl_s, rrset.rrtype, rdata)
                for owner, node in seen.walk(seen.zone(parse_name(self.apex)).zone_id)
                for rrset in rrsets_of(node if is_signed else without_signing(node))
                for rdata in rrset.written_rdatas
            }

    def comments(self) -> set[tuple[bytes, int, str]]:
        apex, records = parse_name(self.apex), self.records()
        with self.node.store.snapshot() as snapshot:
            zone = ZoneRecords(snapshot, apex, snapshot.zone(apex))
            return {
                (owner, rrtype, comment)
                for owner, _, rrtype, _ in records
                if (comment := zone.comment_on(owner.lower(), rrtype))
            }


def read_by_bind(apex: str, text: str) -> set[str]:
    """Return the records that BIND finds in *text*. It does not know the type ALIAS."""
    text = re.sub(rf"(?m)^\S+\s+\d+\s+IN\s+(ALIAS|TYPE{ALIAS})\s.*", "", text)
    text = text.replace(" ALIAS", f" TYPE{ALIAS}")  # In NSEC and RRSIG records.
    options = [
        "-i",
        "none",
        "-k",
        "ignore",
        "-n",
        "ignore",
        "-r",
        "ignore",
        "-s",
        "full",
        "-o",
        "-",
    ]
    command = ["named-compilezone", *options, apex, "/dev/stdin"]
    done = subprocess.run(command, input=text, capture_output=True, text=True, timeout=20)
    assert done.returncode == 0, done.stdout + done.stderr
    lines = (line.split(None, 1) for line in done.stdout.splitlines())
    return {f"{owner.lower()} {rest}" for owner, rest in lines}


def generic_file(records: Iterable[tuple[bytes, int, int, bytes]]) -> str:
    """Return *records* as a zone file, written without the code under test."""
    return "".join(
        f"{'.'.join(map(escaped, labels(owner)))}. {ttl_s} IN TYPE{rrtype} {generic(rdata)}\n"
        for owner, ttl_s, rrtype, rdata in sorted(records)
    )


class OwnExportTest(FileCase):
    """Each seed gives a zone, and pairs the ways of exporting with those of loading."""

    timeout = 1000

    async def check(self, seed: int) -> None:
        print("seed", seed)
        rng, apex = Random(seed), APEXES[seed % len(APEXES)]
        with closing(Site(self.folder, apex)) as site:
            await site.fill(rng)
            if is_signed := seed % 7 in (1, 4):
                await site.run(f"DNSSEC {apex} on force")
            files = json.loads(await site.http("GET", "/v1/zone-files"))["files"]
            plan = await site.http("POST", "/v1/plan", {"files": files, "prune": True})
            assert not json.loads(plan)["differs"], plan
            exports = {name: text async for name, text in site.exports()}
            for number, (name, text) in enumerate(exports.items(), seed):
                view, way = "office" if "view" in name else "", LOADS[number % len(LOADS)]
                expected = site.records(view, not is_signed or name.endswith((" at", " signed")))
                with closing(Site(self.folder, apex)) as other:
                    await other.load(way, text)
                    assert other.records() == expected, (name, way)
                    if is_signed and name == "GET signed":  # The other node has no keys for it.
                        await other.load("LOAD", await other.run(f"EXPORT {apex}"), "replace")
                        assert other.records() == expected
                    if name in ("EXPORT", "GET") and way != "RELOAD":
                        assert other.comments() == site.comments(), (name, way)
                assert read_by_bind(apex, text) == read_by_bind(apex, generic_file(expected)), name
            for name, text in exports.items():
                await site.load("LOAD", text, "view=office" if "view" in name else "replace")
                for view in "", " view=office":
                    again = await site.run(f"EXPORT {apex}{view}")
                    before = exports["EXPORT view" if view else "EXPORT"]
                    if is_signed:  # Signing again raises the serial.
                        again, before = SERIAL.sub("", again), SERIAL.sub("", before)
                    assert again == before, name

    async def check_all(self, seeds: range) -> None:
        for seed in seeds:
            await self.check(seed)

    def test_an_export_loads_as_the_same_zone(self):
        return Deferred.fromCoroutine(self.check_all(range(2)))

    @pytest.mark.soak
    def test_many_exports_load_as_the_same_zones(self):
        return Deferred.fromCoroutine(self.check_all(range(2, 42)))
