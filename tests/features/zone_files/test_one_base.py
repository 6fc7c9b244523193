"""Nodes that read the same path share its base, and an older copy reverts nothing."""

from twisted.internet import reactor

from dns_node.config.nodes import ZoneFile
from dns_node.features.zone_files.loader import Loader
from tests.features.zone_files.test_merging import FollowCase
from tests.resolver.signed_zone import SignedZone
from tests.worlds import WORLD


class OneBaseTest(FollowCase):
    """Before each reload, the file is given the contents of that node's copy."""

    async def read(self, node: str, names: str | None, serial: int = 1, **options):
        """Start *node* with a copy that has an address at each of *names*; return the report."""
        if names is not None:
            self.edit(*(f"{name} A 10.0.0.1" for name in names), soa=f"{serial} 2 3 4 5")
        files = [ZoneFile(str(self.folder / "a.zone"), None)]
        loader = Loader(node, self.node.machine.writer.reader, world=WORLD, reactor=reactor)
        options = {"is_asked": False} | options
        return await loader.load(files, None, None, self.propose, listed=files, **options)

    async def served(self) -> str:
        """Return the names that have an address."""
        return "".join([name for name in "abcd" if await self.shown(f"{name}.", "A")])

    async def play(self, *steps: tuple[str, str, int, str]) -> None:
        """Play steps of node, names in its copy, serial, and names that are served afterwards."""
        for node, names, serial, expected in steps:
            report = await self.read(node, names, serial)
            assert not report.problems and await self.served() == expected, (node, names, report)

    async def test_any_node_may_read_the_next_edit(self):
        await self.play(
            ("0", "a", 1, "a"), ("1", "a", 1, "a"), ("0", "ab", 2, "ab"), ("1", "ac", 3, "ac"),
            ("0", "ac", 3, "ac"), ("0", "d", 3, "d"), ("1", "db", 3, "bd"), ("new", "c", 4, "c"),
        )  # fmt: skip

    async def test_a_node_that_is_no_member_any_more_may_have_the_base(self):
        await self.play(("0", "a", 1, "a"), ("gone", "ab", 2, "ab"), ("0", "ac", 3, "ac"))

    async def test_an_older_copy_reverts_nothing_even_with_the_same_serial(self):
        await self.play(
            ("0", "a", 1, "a"), ("1", "a", 1, "a"), ("0", "ab", 1, "ab"), ("0", "c", 1, "c"),
            ("1", "a", 1, "c"), ("1", "ab", 1, "c"), ("new", "ab", 1, "c"), ("1", "d", 1, "d"),
        )  # fmt: skip

    async def test_an_edit_of_an_older_copy_needs_force(self):
        await self.play(("0", "a", 1, "a"), ("1", "a", 1, "a"), ("0", "ab", 5, "ab"))
        assert (await self.read("1", "ac", 2)).problems and await self.served() == "ab"
        await self.read("1", "ac", 2, is_asked=True, is_forced=True)
        assert await self.served() == "ac"

    async def test_two_copies_that_were_raised_to_one_serial_do_not_revert_each_other(self):
        await self.play(("0", "a", 1, "a"), ("1", "a", 1, "a"), ("0", "ab", 2, "ab"))
        assert (await self.read("1", "ac", 2)).problems and await self.served() == "ab"

    async def test_the_base_outlasts_the_listing_of_its_node(self):
        await self.play(("0", "a", 1, "a"), ("1", "a", 1, "a"), ("0", "ab", 2, "ab"))
        await self.loader.load([], None, None, self.propose, is_asked=False)
        await self.play(("1", "ac", 3, "ac"))

    async def test_undo_reaches_the_base_on_another_node(self):
        await self.play(("0", "a", 1, "a"), ("1", "a", 1, "a"))
        (added,) = (await self.read("0", "ab", 2)).answers
        await self.play(("1", "abc", 3, "abc"))
        await self.done(f"UNDO {added.revision}")
        await self.play(("1", "abd", 4, "abd"))

    async def test_included_files_count(self):
        self.edit("$INCLUDE more")
        for node, names in ("0", "a"), ("1", "a"), ("0", "ab"), ("1", "ac"):
            self.write("more", "".join(f"{name} A 10.0.0.1\n" for name in names))
            await self.read(node, None)
            assert await self.served() == names

    async def test_a_signed_file_replaces_neither_a_later_version_nor_other_changes(self):
        texts = [
            SignedZone("a.example.", f"{name} A 10.0.0.1", serial=serial).text()
            for serial, name in enumerate("abc", 1)
        ]
        for text in texts:
            self.write("a.zone", text)
            for node in "01":
                assert not (await self.read(node, None)).problems
        self.write("a.zone", texts[1])
        await self.read("new", None)
        await self.done("ADD: d.a.example A 10.0.0.1 force")
        self.write("a.zone", SignedZone("a.example.", serial=2_100_000_000).text())
        assert (await self.read("0", None)).problems and await self.served() == "cd"
