"""Zone files that are taken out of the configuration, moved, missing or unreadable."""

from pathlib import Path

import pytest
from twisted.internet import reactor
from twisted.internet.defer import Deferred

from dns_node.cluster.operations.members import PutMember
from dns_node.cluster.operations.zone_files import Import
from dns_node.cluster.operations.zones import DropZone
from dns_node.config.nodes import ZoneFile
from dns_node.dns.zone.owner import Panel, compose_owner
from dns_node.dns.zone.snapshot import SourceKey
from dns_node.features.zone_files import found_files, reader
from dns_node.features.zone_files.listing import Listing
from dns_node.features.zone_files.loader import Loader
from dns_node.service.reports.answer import Done
from dns_node.service.requests.request import Edits
from dns_node.store.rows import Member
from dns_node.wire.names import name_text, parse_name
from tests.features.zone_files.file_case import FileCase
from tests.worlds import WORLD


def zone_text(name: str, address: str = "192.0.2.1") -> str:
    """Return a small zone."""
    return f"$ORIGIN {name}.\n$TTL 60\n@ SOA ns h 1 2 3 4 5\n@ NS ns\nns A {address}\n"


class WithdrawalTest(FileCase):
    """Two nodes, with zone files a to f."""

    def setUp(self) -> None:
        """Write the files."""
        super().setUp()
        self.patch(found_files, "SETTLED_NS", 0)
        self.loaders = {
            "0": self.loader,
            "1": Loader("1", self.node.machine.writer.reader, world=WORLD, reactor=reactor),
        }
        for name in "abcdef":
            self.file(name).write_text(zone_text(f"{name}.example"))

    def file(self, name: str) -> Path:
        """Return the path of the file of that name."""
        return self.folder / f"{name}.zone"

    async def reload(self, names: str | list[str], node: str = "0") -> str:
        """Let the configuration name these files and no others; return what is told."""
        files = [ZoneFile(str(self.file(name)), None) for name in names]
        report = await self.loaders[node].load(
            files, None, None, self.propose, listed=files, is_asked=False
        )
        assert all(isinstance(answer, Done) for answer in report.answers), report
        notes = [note for done in report.answers for note in done.notes]
        return "\n".join([*map(str, (*report.warnings, *report.problems, *notes))])

    def zones(self) -> str:
        """Return the first letter of each zone that is served."""
        with self.node.store.snapshot() as snapshot:
            return "".join(name_text(apex)[0] for apex, _ in snapshot.zones())

    def test_a_reload_reads_only_files_that_changed_or_whose_zone_did(self):
        read: list[str] = []
        whole = reader.read_zone_file
        self.patch(reader, "read_zone_file", lambda *a, **o: read.append(a[0]) or whole(*a, **o))
        files = [ZoneFile(f"{self.folder}/*.zone", None)]

        async def files_read() -> tuple[str, int]:
            read.clear()
            report = await self.loader.load(
                files, None, None, self.propose, listed=files, is_asked=False
            )
            return "".join(Path(path).stem for path in read), len(report.warnings)

        async def story() -> None:
            with self.file("a").open("a") as file:
                file.write("@ MX 1 mail\n")  # It has no address, hence a warning each time.
            assert await files_read() == ("abcdef", 1)
            assert await files_read() == ("", 1)
            self.file("c").write_text(zone_text("c.example", "192.0.2.2"))
            await self.propose(Edits((DropZone(parse_name("e.example.")),)))
            assert await files_read() == ("ce", 2)

        return Deferred.fromCoroutine(story())

    def test_a_zone_goes_when_its_file_is_taken_out(self):
        async def story() -> None:
            await self.reload("abc")
            assert await self.reload("bc") == ""
            assert self.zones() == "bc"
            await self.reload("abc")
            assert self.zones() == "abc"

        return Deferred.fromCoroutine(story())

    def test_a_zone_that_has_another_owner_by_now_is_neither_changed_nor_removed(self):
        async def story() -> None:
            await self.reload("ab")
            apex = parse_name("a.example.")
            with self.node.store.snapshot() as snapshot:
                nodes = snapshot.walk(snapshot.zone(apex).zone_id)
                rows = [(owner, rrset) for owner, node in nodes for rrset in node.values()]
            source = SourceKey("", compose_owner(Panel("da1", "da1.example.org", "alice")), apex)
            await self.node.apply(DropZone(apex))
            await self.node.apply(Import(source, "new", tuple(rows), (), b""))
            with self.node.store.snapshot() as snapshot:
                sent = snapshot.zone(apex)
            self.file("a").write_text(zone_text("a.example", "192.0.2.2"))
            assert "da1.example.org" in await self.reload("ab")
            await self.reload("b")
            with self.node.store.snapshot() as snapshot:
                assert snapshot.zone(apex) == sent

        return Deferred.fromCoroutine(story())

    def test_it_stays_while_the_command_line_names_its_file(self):
        async def story() -> None:
            await self.reload("ab")
            files = [ZoneFile(str(self.file(name)), None) for name in "ab"]
            await self.loader.load(
                files, None, None, self.propose, listed=files[1:], is_asked=False
            )
            assert self.zones() == "ab"

        return Deferred.fromCoroutine(story())

    def test_it_stays_while_another_node_lists_it_and_that_one_is_named(self):
        async def story() -> None:
            await self.reload("ab")
            await self.reload("ab", "1")
            told = await self.reload("b")
            assert f"a.example. is still served: node 1 has {self.file('a')}." in told
            assert self.zones() == "ab"
            assert await self.reload("b", "1") == ""
            assert self.zones() == "b"

        return Deferred.fromCoroutine(story())

    async def test_a_node_that_has_stopped_listing_the_file_is_not_named(self) -> None:
        await self.node.apply(PutMember(Member("2", "", "learner", "192.0.2.3:4321")))
        self.loaders["2"] = Loader(
            "2", self.node.machine.writer.reader, world=WORLD, reactor=reactor
        )
        for node in "012":
            await self.reload("ab", node)
        await self.reload("b")
        told = await self.reload("b", "1")
        assert "node 2" in told and "node 0" not in told

    def test_a_file_that_was_loaded_by_hand_is_not_missed(self):
        async def story() -> None:
            await self.reload("b")
            hand = [ZoneFile(str(self.file("a")), None)]
            await self.loader.load(hand, None, None, self.propose)
            assert await self.reload("b") == ""
            assert self.zones() == "ab"
            await self.reload("ab")  # listed now
            await self.reload("b")
            assert self.zones() == "b"

        return Deferred.fromCoroutine(story())

    def test_a_file_that_was_only_loaded_by_hand_keeps_no_zone(self):
        async def story() -> None:
            await self.reload("b")
            hand = [ZoneFile(str(self.file("a")), None)]
            await self.loader.load(hand, None, None, self.propose)
            self.file("a").rename(self.file("moved"))
            await self.reload(["moved", "b"])
            assert self.zones() == "ab"
            assert await self.reload("b") == ""
            assert self.zones() == "b"
            with self.node.store.snapshot() as snapshot:
                assert len(list(snapshot.sources())) == 1

        return Deferred.fromCoroutine(story())

    def test_a_file_that_is_missing_or_bad_keeps_its_zone(self):
        async def story() -> None:
            await self.reload("*")
            self.file("a").unlink()
            self.file("b").write_text("nonsense")
            told = await self.reload("*")
            assert "a.example. is suspended" in told and "b.zone:1" in told
            assert self.zones() == "abcdef"

        return Deferred.fromCoroutine(story())

    def test_a_pattern_reads_no_copies_and_follows_a_file_that_is_renamed(self):
        async def story() -> None:
            for ending in (".bak", ".orig", ".dpkg-dist", "~"):
                copy = self.folder / f"a.zone{ending}"
                copy.write_text(zone_text("a.example", "192.0.2.9"))
            files = [ZoneFile(f"{self.folder}/?.zone*", None)]
            for name in "ax":
                self.file("a").rename(self.file(name))
                report = await self.loader.load(
                    files, None, None, self.propose, listed=files, is_asked=False
                )
                assert not report.warnings + report.problems, report
                assert self.zones() == "abcdef"
                with self.node.store.snapshot() as snapshot:
                    assert len(list(snapshot.sources())) == 6

        return Deferred.fromCoroutine(story())

    def test_a_file_that_moved_keeps_its_zone(self):
        async def story() -> None:
            await self.reload("ab")
            self.file("a").rename(self.file("same"))
            assert await self.reload(["same", "b"]) == ""
            self.file("moved").write_text(zone_text("a.example", "192.0.2.2"))
            assert "exists already with other contents" in await self.reload(["moved", "b"])
            assert self.zones() == "ab"
            self.file("bad").write_text("nonsense")
            told = await self.reload(["bad", "b"])
            assert f"a.example. is still served until {self.file('bad')} can be read" in told
            assert self.zones() == "ab"

        return Deferred.fromCoroutine(story())

    def test_taking_out_most_files_needs_force(self):
        async def story() -> None:
            await self.reload("abcdef")
            told = await self.reload("ab")
            assert "4 of the 6 zones would be dropped (66 %" in told and "RELOAD force" in told
            assert self.zones() == "abcdef"
            self.is_forced = True
            await self.reload("ab")
            assert self.zones() == "ab"

        return Deferred.fromCoroutine(story())

    def test_a_dropped_zone_stays_away_until_its_file_is_loaded_by_name(self):
        async def story() -> None:
            await self.reload("ab")
            with self.node.store.snapshot() as snapshot:
                apex = next(apex for apex, _ in snapshot.zones())
            await self.propose(Edits((DropZone(apex),)))
            for _ in range(2):
                assert "a.example. was dropped" in await self.reload("ab")
                assert self.zones() == "b"
            await self.loader.load([ZoneFile(str(self.file("a")), None)], None, None, self.propose)
            assert self.zones() == "ab"

        return Deferred.fromCoroutine(story())


@pytest.mark.parametrize(
    ("name", "path", "is_covered"),
    [
        ("/z/a.zone", "/z/a.zone", True),
        ("/z/a.zone", "/z/b.zone", False),
        ("/z/*.zone", "/z/b.zone", True),
        ("/z/*.zone", "/z/y/b.zone", False),
        ("/z/**/*.zone", "/z/b.zone", True),
        ("/z/**/*.zone", "/z/y/x/b.zone", True),
        ("/z/[ab].zone", "/z/c.zone", False),
        ("/z/*", "/z/a.zone~", False),
        ("/z/**", "/z/.a.zone.swp", False),
        ("/z/a.*", "/z/a.dpkg-old", False),
        ("/z/a.bak", "/z/a.bak", True),
    ],
)
def test_a_pattern_covers_the_files_that_it_would_find(name, path, is_covered):
    assert Listing([ZoneFile(name, None)]).covers(path) == is_covered
