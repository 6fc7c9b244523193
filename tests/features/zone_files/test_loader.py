"""How the rows of a large zone file go ahead of the change that publishes them."""

import time
from pathlib import Path
from threading import Event

from twisted.internet.defer import Deferred, ensureDeferred, gatherResults
from twisted.internet.task import deferLater
from twisted.internet.threads import deferToThread

from dns_node.cluster.operations.records import Add
from dns_node.cluster.operations.staging import PublishRows, StageRows
from dns_node.cluster.operations.zones import DropZone
from dns_node.config.nodes import ZoneFile
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.zone_files import loader, reader
from dns_node.features.zone_files.grouping import ZONES_AT_ONCE
from dns_node.features.zone_files.loader import SLICES_AHEAD, STAGED_NAMES_MIN
from dns_node.service.reports.answer import Done, Refused
from dns_node.service.requests.request import Actor, Edits
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrtypes import TXT
from tests.features.zone_files.file_case import FileCase, zone_text


class LargeFileTest(FileCase):
    """A file of so many records that they are staged; every answer is given one turn later."""

    def setUp(self) -> None:
        """Write the file."""
        super().setUp()
        self.path.write_text(zone_text(STAGED_NAMES_MIN))
        self.sent: list[object] = []
        self.in_flight = self.most_in_flight = 0
        self.refused_at = 0

    async def propose(self, edits):
        """Carry out what is proposed, or refuse the slice that is to be refused."""
        from twisted.internet import reactor

        self.sent += edits.operations
        number = len(self.sent)
        self.in_flight += 1
        self.most_in_flight = max(self.most_in_flight, self.in_flight)
        await deferLater(reactor, 0)
        self.in_flight -= 1
        if number == self.refused_at:
            return Refused.because(Code.CONFLICT, "no")
        return await super().propose(edits)

    def test_some_slices_are_under_way_at_once_and_all_are_there_before_they_are_published(self):
        async def story() -> None:
            report = await self.load()
            assert isinstance(report.answers[0], Done), report
            assert self.records() == STAGED_NAMES_MIN + 2
            *slices, last = self.sent
            assert isinstance(last, PublishRows)
            assert len(slices) > SLICES_AHEAD
            assert all(isinstance(each, StageRows) for each in slices)
            assert self.most_in_flight == SLICES_AHEAD

        return Deferred.fromCoroutine(story())

    def test_after_a_slice_that_is_refused_nothing_more_is_sent_and_nothing_published(self):
        async def story() -> None:
            self.refused_at = 2
            report = await self.load()
            assert [problem.what for problem in report.problems] == ["no"]
            assert len(self.sent) <= 1 + SLICES_AHEAD
            assert self.in_flight == 0
            assert self.records() == 0

        return Deferred.fromCoroutine(story())


class UnchangedFileTest(FileCase):
    """A file is read again only if its zone may have to change."""

    def setUp(self) -> None:
        """Count the files that are read."""
        super().setUp()
        self.reads = 0
        read = reader.read_zone_file

        def counted(*arguments, **options):
            self.reads += 1
            return read(*arguments, **options)

        self.patch(reader, "read_zone_file", counted)

    async def reads_of(self, mode: str | None = None, origin: str | None = None) -> int:
        """Load the file and return how often it was read."""
        self.reads = 0
        files = [ZoneFile(str(self.path), origin)]
        report = await self.loader.load(files, None, mode, self.propose)
        assert report.files == {str(self.path): ""}
        assert len(report.warnings) == 1, report
        return self.reads

    def test_it_is_read_again_when_it_or_its_zone_changed(self):
        async def story() -> None:
            text = zone_text(3) + "@ MX 1 mail\n"  # It has no address, hence the warning.
            self.path.write_text(text)
            assert [await self.reads_of() for _ in range(3)] == [1, 0, 0]
            self.path.write_text(text.replace("10.0.0.1", "10.0.0.9"))
            assert [await self.reads_of() for _ in range(2)] == [1, 0]
            assert await self.reads_of("replace") == 1
            assert await self.reads_of(origin="example.net") == 1
            await self.propose(Edits((DropZone(parse_name("example.net")),)))
            assert [await self.reads_of() for _ in range(2)] == [1, 0]
            assert self.records() == 6

        return Deferred.fromCoroutine(story())

    def test_a_file_with_others_in_it_is_always_read(self):
        async def story() -> None:
            part = self.folder / "part"
            part.write_text("")
            self.path.write_text(zone_text(3) + "@ MX 1 mail\n$include part\n")
            assert [await self.reads_of() for _ in range(2)] == [1, 1]
            part.write_text("new A 192.0.2.1\n")
            assert await self.reads_of() == 1
            assert self.records() == 7

        return Deferred.fromCoroutine(story())


class SlowFileTest(FileCase):
    """A file that takes long delays no other one, of this load or of others."""

    def setUp(self) -> None:
        """Write a file that takes a while, and quick ones."""
        super().setUp()
        self.patch(reader, "TIMEOUT_S", 0.001)
        self.patch(reader, "OCTETS_PER_S_MIN", 1e9)
        self.path.write_text(zone_text(STAGED_NAMES_MIN - 10))
        self.quick = [self.folder / f"{name}.org.zone" for name in "abc"]
        for path in self.quick:
            path.write_text("$TTL 60\n@ SOA ns h 1 2 3 4 5\n@ NS ns.x.\n")
        self.proposed: list[str] = []

    async def propose(self, edits):
        """Carry out what is proposed, and note its files."""
        self.proposed += [each.source.path for each in edits.operations]
        return await super().propose(edits)

    async def begin_slow_file(self) -> tuple[Deferred, Event]:
        """Begin to load the slow file.  It takes until another load waits, then until the event
        that comes back."""
        has_begun, may_go_on = Event(), Event()
        first, slow = (reader.read for reader in self.loader.readers)

        def read_first(files, load, is_awaited):
            has_begun.set()
            while files[0].path == str(self.path) and not is_awaited():
                time.sleep(0.001)
            return first(files, load, is_awaited)

        def read_late(*arguments):
            assert may_go_on.wait(60), "others wait for the slow file"
            return slow(*arguments)

        for each, read in zip(self.loader.readers, (read_first, read_late), strict=True):
            self.patch(each, "read", read)
        loading = ensureDeferred(self.load())
        await deferToThread(has_begun.wait, 60)
        return loading, may_go_on

    def test_others_come_first(self):
        async def story() -> None:
            files = [ZoneFile(str(path), None) for path in (self.path, *self.quick)]
            report = await self.loader.load(files, None, None, self.propose)
            assert not report.problems, report
            assert self.proposed == [str(path) for path in (*self.quick, self.path)]

        return Deferred.fromCoroutine(story())

    def test_another_load_has_its_turn_meanwhile(self):
        async def story() -> None:
            slow, may_go_on = await self.begin_slow_file()
            other = ZoneFile(str(self.quick[0]), None)
            await self.loader.load([other], None, None, self.propose)
            assert not slow.called
            may_go_on.set()
            report = await slow
            assert isinstance(report.answers[0], Done), report
            assert self.proposed == [str(self.quick[0]), str(self.path)]

        return Deferred.fromCoroutine(story())

    def test_others_go_on_however_long_a_slow_file_takes(self):
        self.patch(reader, "GROWTH", 10**9)

        async def story() -> None:
            slow, may_go_on = await self.begin_slow_file()
            for path in self.quick:
                await self.loader.load([ZoneFile(str(path), None)], None, None, self.propose)
            may_go_on.set()
            await slow
            assert self.proposed == [str(path) for path in (*self.quick, self.path)]

        return Deferred.fromCoroutine(story())

    def test_a_node_that_stops_waits_for_no_file(self):
        async def story() -> None:
            slow = ensureDeferred(self.load())
            self.loader.stop()
            assert (await slow).answers == ()
            assert self.records() == 0

        return Deferred.fromCoroutine(story())

    def test_two_loads_of_one_file_follow_one_another(self):
        async def story() -> None:
            reports = await gatherResults([ensureDeferred(self.load()) for _ in range(3)])
            assert sorted(len(report.answers) for report in reports) == [0, 0, 1]
            assert self.records() == STAGED_NAMES_MIN - 8

        return Deferred.fromCoroutine(story())


class ManyFilesTest(FileCase):
    """New, small zones are made together."""

    def setUp(self) -> None:
        """Write more files than one change takes."""
        super().setUp()
        self.patch(reader, "TURN_S", 60.0)  # however busy the machine is
        self.names = [f"z{number}.org" for number in range(ZONES_AT_ONCE + 5)]
        for name in self.names:
            (self.folder / f"{name}.zone").write_text("$TTL 60\n@ SOA ns h 1 2 3 4 5\n@ NS ns.x.\n")
        self.changes = 0

    async def propose(self, edits):
        """Carry out what is proposed, and count it."""
        self.changes += 1
        return await super().propose(edits)

    async def load_all(self):
        """Load all files, as the configuration names them."""
        files = [ZoneFile(f"{self.folder}/*.zone", None)]
        return await self.loader.load(files, None, None, self.propose, listed=files, is_asked=False)

    def test_each_zone_has_its_own_answer(self):
        async def story() -> None:
            report = await self.load_all()
            assert self.changes == 2
            zones = [name_text(answer.zones[0][0]) for answer in report.answers]
            assert sorted(zones) == sorted(f"{name}." for name in self.names)
            assert all(len(answer.zones) == 1 for answer in report.answers)
            assert not report.files

        return Deferred.fromCoroutine(story())

    def test_where_there_are_many_those_of_one_change_share_an_answer(self):
        self.patch(loader, "ANSWERED_EACH_MAX", 5)

        async def story() -> None:
            report = await self.load_all()
            # The two changes are proposed concurrently, so either may come first.
            *single, shared = report.answers
            assert sorted([len(single), len(shared.zones)]) == [5, ZONES_AT_ONCE]
            assert report.loaded == len(self.names)

        return Deferred.fromCoroutine(story())

    def test_one_that_is_refused_keeps_no_other_out(self):
        async def story() -> None:
            taken = Add(parse_name("z7.org"), TXT, 60, (b"\1x",))
            await self.node.store.change(Actor("console"), Edits((taken,)))
            report = await self.load_all()
            assert [Path(path).name for path, why in report.files.items() if why] == ["z7.org.zone"]
            assert len(report.answers) == len(self.names) - 1

        return Deferred.fromCoroutine(story())

    def test_while_no_change_is_possible_each_is_tried_once(self):
        async def story() -> None:
            async def refuse(edits):
                self.changes += 1
                return Refused.because(Code.UNAVAILABLE, "no leader")

            files = [ZoneFile(f"{self.folder}/*.zone", None)]
            report = await self.loader.load(files, None, None, refuse, listed=files)
            assert self.changes == 2
            assert set(report.files.values()) == {"no leader"}

        return Deferred.fromCoroutine(story())


class OddNameTest(FileCase):
    """A file whose name is not UTF-8, which the log can't hold."""

    def test_it_is_refused_and_keeps_no_other_out(self):
        self.path.write_text(zone_text(1))
        odd = b"odd\xff.zone".decode(errors="surrogateescape")
        (self.folder / odd).write_text(zone_text(1).replace("example.net", "example.org"))
        self.path = self.folder / "*.zone"

        async def story() -> None:
            report = await self.load()
            assert [isinstance(answer, Done) for answer in report.answers] == [True]
            assert self.records() == 3
            (problem,) = report.problems
            assert "odd" in problem.where and problem.where.isprintable()

        return Deferred.fromCoroutine(story())
