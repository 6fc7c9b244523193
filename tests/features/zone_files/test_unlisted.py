"""A zone that has more than its file is suspended while no node lists the file."""

from twisted.internet import reactor

from dns_node.cluster.operations.key_values import PutKey
from dns_node.config.nodes import ZoneFile
from dns_node.features.zone_files.loader import Loader
from dns_node.service.requests.request import Actor, Edits
from dns_node.store.suspension import UNLISTED_SECONDARY_NOTE, suspension_key
from dns_node.wire.names import parse_name
from tests.cluster.operations.keyrings import first_keyring
from tests.features.zone_files.test_dialogs import digests, zone_text
from tests.features.zone_files.test_merging import FollowCase
from tests.worlds import WORLD

ADD = "ADD: shop.a.example A 10.0.0.8"


class UnlistedTest(FollowCase):
    """Each reload follows a restart with other entries in the configuration."""

    async def listing(self, *names: str, line: str = "RELOAD") -> str:
        """List the files with these *names*, and return the state of a.example."""
        self.begin(self.node, *names)
        await self.done(line)
        with self.node.store.snapshot() as snapshot:
            zone = snapshot.zone(parse_name("a.example"))
        return "deleted" if zone is None else "suspended" if zone.is_suspended else "served"

    async def test_a_secondary_zone_without_its_entry_has_an_alarm_too(self):
        self.edit("www A 10.0.0.1")
        await self.listing("a.zone", line="LOAD a.zone")
        note = PutKey(suspension_key(parse_name("a.example")), UNLISTED_SECONDARY_NOTE)
        await self.node.store.change(Actor.of_node("transfer", "0"), Edits((note,)))
        assert await self.alarms() == ["unlisted secondary zones"]
        await self.done("ZONE resume a.example")
        assert not await self.alarms()

    async def test_each_kind_of_other_data_is_kept(self):
        self.node.store.keys = lambda: first_keyring()[1]
        await self.done('SETTINGS views [{"name": "office", "networks": ["10.0.0.0/8"]}]')
        self.edit("www A 10.0.0.1", "old A 10.0.0.2")
        for line in (
            ADD, "REMOVE: old.a.example A", f"{ADD} view=office", "POOL add www.a.example 10.0.0.8",
            "DNSSEC a.example on",
        ):  # fmt: skip
            await self.listing("a.zone", line="LOAD a.zone")
            await self.done(line)
            before = digests(self.node)
            assert [await self.listing(), await self.listing()] == ["suspended"] * 2, line
            assert await self.alarms() == ["unlisted files"]
            assert "no longer listed" in await self.done("ZONE show a.example")
            assert await self.listing("a.zone") == "served"
            assert digests(self.node) == before and not await self.alarms()
            await self.done("DROP a.example force")

    async def test_edits_of_the_file_meanwhile_are_merged(self):
        await self.follow("old A 10.0.0.1")
        await self.done(ADD)
        await self.listing()
        self.edit("new A 10.0.0.1")
        assert await self.listing("a.zone") == "served"
        found = [bool(await self.shown(name, "A")) for name in ("old.", "new.", "shop.")]
        assert found == [False, True, True]

    async def test_a_person_s_decision_stands(self):
        await self.follow()
        await self.done(ADD)
        await self.listing()
        await self.done("ZONE resume a.example")
        assert await self.listing() == "served"
        await self.listing("a.zone")
        await self.done("ZONE suspend a.example")
        assert [await self.listing(), await self.listing("a.zone")] == ["suspended"] * 2

    async def test_it_is_served_while_any_node_lists_the_file(self):
        await self.follow()
        await self.done(ADD)
        other = Loader("1", self.node.machine.writer.reader, world=WORLD, reactor=reactor)
        files = [ZoneFile(str(self.folder / "a.zone"), None)]
        for listed, state in (files, "served"), ([], "suspended"), (files, "served"):
            await other.load(listed, None, None, self.propose, listed=listed, is_asked=False)
            assert await self.listing() == state

    async def test_a_file_that_leaves_its_folder_suspends_the_zone_unless_all_do(self):
        self.edit()
        self.write("b.zone", zone_text("b.example"))
        await self.listing("*.zone")
        for name in "ab":
            (self.folder / f"{name}.zone").rename(self.folder / name)
        assert (
            await self.ask("RELOAD")
        ).exit_status == 1 and "unlisted files" not in await self.alarms()
        (self.folder / "b").rename(self.folder / "b.zone")
        assert await self.listing("*.zone") == "suspended"
        (self.folder / "a").rename(self.folder / "a.zone")
        assert await self.listing("*.zone") == "served"

    async def test_200_zones_are_suspended_by_force_and_resumed(self):
        self.edit()
        for number in range(199):
            self.write(f"{number}.zone", zone_text(f"z{number}.example"))
        await self.listing("*.zone")
        await self.done(ADD, *(f"ADD: z{number}.example TXT more" for number in range(199)))
        before = digests(self.node)
        self.begin(self.node)
        assert (await self.ask("RELOAD")).exit_status == 1
        await self.listing(line="RELOAD force")
        assert (await self.done("ZONE list")).count("suspended") == 200
        await self.listing("*.zone")
        assert "suspended" not in await self.done("ZONE list") and digests(self.node) == before
