"""One file that `zone_files` lists for several zones."""

import json
from dataclasses import replace

from twisted.internet import reactor

from dns_node.config.launch import Arguments
from dns_node.config.nodes import ZoneFile
from dns_node.features.zone_files import found_files
from dns_node.features.zone_files.managed_files import ManagedFiles
from dns_node.interfaces.console.conversation import Conversation
from dns_node.interfaces.console.session import Session
from dns_node.service.requests.request import Actor
from dns_node.wire.names import name_text
from dns_node.wire.rrtypes import A
from tests.features.zone_files.test_dialogs import DialogCase
from tests.interfaces.fake_node import features_of
from tests.worlds import WORLD

HEAD = "$TTL 60\n@ SOA ns.b. h 1 2 3 4 5\n@ NS ns.b.\n"


class SharedFileTest(DialogCase):
    """Each reload follows a restart with other entries in the configuration."""

    def setUp(self) -> None:
        """Write the file, and let the node trust the times of files."""
        super().setUp()
        self.patch(found_files, "SETTLED_NS", 0)
        self.write("parked.txt", f"{HEAD}@ A 10.0.0.1\n")

    async def reload(self, *entries: str, line: str = "RELOAD", status: int = 0) -> str:
        """List the *entries*, each FILE or FILE=ORIGIN, and return the reply to *line*."""
        node, pairs = self.node, (each.partition("=") for each in entries)
        files = tuple(
            ZoneFile(str(self.folder / file), origin or None) for file, _, origin in pairs
        )
        node.settings = replace(node.settings, zone_files=files)
        # A dry run of RELOAD reads the configuration again.
        listed = [{"file": each.file, "origin": each.origin} for each in files]
        nodes = {"0": {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:10053"}}
        config = self.write("config.json", json.dumps({"nodes": nodes, "zone_files": listed}))
        node.launch = replace(node.launch, arguments=Arguments(node_id="0", config=str(config)))
        managed = ManagedFiles(
            "0",
            node.store,
            lambda: node.settings,
            node.alarms,
            files,
            data_dir=str(self.folder / "data"),
            world=WORLD,
            reactor=reactor,
        )
        self.session = Session(Conversation(node, features_of(node, managed), Actor("ctl", "me")))
        reply = await self.ask(line)
        assert reply.exit_status == status, reply
        return "\n".join(reply.lines)

    def served(self) -> dict[str, int]:
        """Return the last octet of each zone's address, by the zone's first label."""
        with self.node.store.snapshot() as snapshot:
            return {
                name_text(apex).partition(".")[0]: snapshot.node(zone.zone_id, apex)[A].rdatas[0][3]
                for apex, zone in snapshot.zones()
            }

    async def test_hundreds_of_zones_are_loaded_followed_and_withdrawn(self):
        entries = [f"parked.txt=z{n}.example" for n in range(200)]
        await self.reload(*entries, "parked.txt=Z0.example.")
        assert self.served() == {f"z{n}": 1 for n in range(200)}
        self.write("parked.txt", f"{HEAD}@ A nonsense\n")
        assert len((await self.reload(*entries, status=1)).splitlines()) == 2
        self.write("parked.txt", f"{HEAD}@ A 10.0.0.2\n")
        await self.reload(*entries[1:])
        assert self.served() == {f"z{n}": 2 for n in range(1, 200)}

    async def test_a_file_that_is_named_is_read_for_all_its_zones(self):
        entries = "parked.txt=a.example", "parked.txt=b.example"
        await self.reload(*entries, line="RELOAD parked.txt")
        assert self.served() == {"a": 1, "b": 1}

    async def test_a_withdrawal_is_made_up_for_after_a_dry_run(self):
        await self.reload("parked.txt=a.example", "parked.txt=b.example")
        await self.reload("parked.txt=a.example", line="RELOAD dry-run")
        assert self.served() == {"a": 1, "b": 1}
        await self.reload("parked.txt=a.example")
        assert self.served() == {"a": 1}

    async def test_an_error_for_one_origin_holds_up_only_that_zone(self):
        entries = [f"parked.txt={name}.example" for name in "abc"]
        await self.reload(*entries)
        self.write("parked.txt", f"{HEAD}@ A 10.0.0.2\nw CNAME b.\nw.b.example. A 10.0.0.2\n")
        for _ in range(2):
            assert "for b.example" in await self.reload(*entries[:2], status=1)
            assert self.served() == {"a": 2, "b": 1} and self.node.alarms.texts()
        await self.reload(entries[0])
        assert self.served() == {"a": 2} and not self.node.alarms.texts()

    async def test_an_included_file_is_followed_for_all_zones(self):
        self.write("parked.txt", f"{HEAD}$INCLUDE common\n")
        for number in 1, 2:
            self.write("common", f"@ A 10.0.0.{number}\n")
            await self.reload("parked.txt=a.example", "parked.txt=b.example")
            assert self.served() == {"a": number, "b": number}

    async def test_the_file_may_be_in_a_listed_directory(self):
        entries = "parked.txt=a.example", "parked.txt=b.example"
        for listed in ("*.txt", *entries), (*entries, "*.txt"):
            await self.reload(*listed)
            assert self.served() == {"a": 1, "b": 1}

    async def test_the_file_of_a_zone_may_serve_a_second_one(self):
        self.write("db.a.example", f"{HEAD}@ A 10.0.0.1\n")
        await self.reload("db.*", "db.a.example=b.example")
        assert self.served() == {"a": 1, "b": 1}
        await self.reload("db.*")
        assert self.served() == {"a": 1}

    async def test_an_earlier_entry_overrides_the_name_of_a_file(self):
        self.write("db.a.example", f"{HEAD}@ A 10.0.0.1\n")
        await self.reload("db.a.example=b.example", "db.*")
        assert self.served() == {"b": 1}

    async def test_another_origin_in_the_only_entry_deletes_no_zone(self):
        for name in "abb":
            await self.reload(f"parked.txt={name}.example")
        assert self.served() == {"a": 1, "b": 1}

    async def test_an_entry_of_a_file_with_includes_is_withdrawn(self):
        self.write("common", "@ A 10.0.0.1\n")
        self.write("parked.txt", f"{HEAD}$INCLUDE common\n")
        await self.reload("parked.txt=a.example", "parked.txt=b.example")
        await self.reload("parked.txt=b.example")
        assert self.served() == {"b": 1}

    async def test_another_origin_in_the_file_deletes_no_zone(self):
        for name in "abb":
            self.write("parked.txt", f"$ORIGIN {name}.example.\n{HEAD}@ A 10.0.0.1\n")
            await self.reload("parked.txt")
        assert self.served() == {"a": 1, "b": 1}

    async def test_a_zone_may_move_to_a_file_of_its_own(self):
        await self.reload("parked.txt=a.example", "parked.txt=b.example")
        self.write("own.txt", f"{HEAD}@ A 10.0.0.2\n")
        entries = "parked.txt=a.example", "own.txt=b.example"
        await self.reload(*entries, status=1)
        assert self.served() == {"a": 1, "b": 1}
        await self.reload(*entries, line="LOAD own.txt replace")
        await self.reload(*entries)
        assert self.served() == {"a": 1, "b": 2}
        await self.reload(entries[0])
        assert self.served() == {"a": 1}
