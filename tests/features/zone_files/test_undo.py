"""UNDO of what a zone file changed, and the next edits of the file."""

import re

from twisted.internet import reactor
from twisted.internet.defer import Deferred

from dns_node.config.nodes import ZoneFile
from dns_node.features.zone_files.loader import Loader
from dns_node.service.access.rules import parse_rule
from dns_node.service.reports.answer import Done
from dns_node.service.requests.request import Actor, Undo
from tests.cluster.operations.keyrings import first_keyring
from tests.features.zone_files.test_dialogs import DialogCase
from tests.worlds import WORLD

HEAD = "$ORIGIN a.example.\n$TTL 60\n@ SOA ns h 1 2 {} 4 5\n@ NS ns\nns A 192.0.2.1\n"


class UndoTest(DialogCase):
    """A listed file whose last edit is undone."""

    def edit(self, *lines: str, retry_s: int = 3) -> None:
        """Write the file."""
        self.write("a.zone", HEAD.format(retry_s) + "".join(f"{line}\n" for line in lines))

    async def reload(self, status: int = 0) -> str:
        """Reload all files and return what is said."""
        reply = await self.ask("RELOAD")
        assert reply.exit_status == status, reply
        assert bool(self.node.alarms.texts()) == bool(status)
        return "\n".join(reply.lines)

    async def undo(self) -> None:
        """Undo the last revision."""
        revision = (await self.ask("HISTORY a.example 1")).lines[0].split()[1]
        reply = await self.ask(f"UNDO {revision}")
        assert reply.exit_status == 0, reply

    async def shown(self, name: str = "www") -> list[str]:
        """Return TTL and address of the records at *name*."""
        lines = (await self.ask(f"SHOW {name}.a.example A")).lines
        return [" ".join(line.split()[1::3]) for line in lines if " IN A " in line]

    async def begin_with(self, *versions: list[str]) -> None:
        """Load one version of the file after the other."""
        self.begin(self.node, "a.zone")
        for lines in versions:
            self.edit(*lines)
            await self.reload()

    def test_the_next_edit_replaces_what_undo_put_back(self):
        async def story() -> None:
            await self.begin_with(["www A 192.0.2.180"], ["www A 192.0.2.66"])
            await self.ask("ADD: www.a.example A 192.0.2.5")
            await self.ask("REMOVE: www.a.example A 192.0.2.5")
            revision = (await self.ask("HISTORY a.example 3")).lines
            numbers = [line.split()[1] for line in revision if line.startswith("revision")]
            assert (await self.ask(f"UNDO {min(numbers, key=int)}")).exit_status == 0
            assert await self.shown() == ["60 192.0.2.180"]
            for _ in range(2):
                assert "differs from this file since a change" in await self.reload(status=1)
                assert await self.shown() == ["60 192.0.2.180"]
            self.edit("www A 192.0.2.67")
            await self.reload()
            assert await self.shown() == ["60 192.0.2.67"]

        return Deferred.fromCoroutine(story())

    def test_a_zone_that_is_brought_back_goes_on_like_one_after_undo(self):
        async def story() -> None:
            await self.begin_with(["www A 192.0.2.180"], ["www A 192.0.2.66"], ["www A 192.0.2.65"])
            revisions = (await self.ask("HISTORY a.example 3")).lines
            first = min(int(line.split()[1]) for line in revisions if line.startswith("revision"))
            for moment in (first, first + 1, first):
                assert (await self.ask(f"UNDO a.example {moment}")).exit_status == 0
            assert await self.shown() == ["60 192.0.2.180"]
            assert "differs from this file since a change" in await self.reload(status=1)
            self.edit("www A 192.0.2.67")
            await self.reload()
            assert await self.shown() == ["60 192.0.2.67"]

        return Deferred.fromCoroutine(story())

    def test_a_rollback_does_not_give_the_records_of_the_console_to_the_file(self):
        async def story() -> None:
            await self.begin_with(["www A 192.0.2.180"])
            await self.ask("ADD: www.a.example 60 A 192.0.2.5")
            revision = (await self.ask("HISTORY a.example 1")).lines[0].split()[1]
            await self.ask("REMOVE: www.a.example A 192.0.2.5")
            self.edit("www A 192.0.2.66")
            await self.reload()
            assert (await self.ask(f"UNDO a.example {revision}")).exit_status == 0
            self.edit("www A 192.0.2.67")
            await self.reload()
            assert await self.shown() == ["60 192.0.2.5", "60 192.0.2.67"]

        return Deferred.fromCoroutine(story())

    def test_undo_of_a_rollback_does_not_give_the_records_of_the_console_to_the_file(self):
        async def story() -> None:
            await self.begin_with(["www A 192.0.2.180"])
            revision = (await self.ask("HISTORY a.example 1")).lines[0].split()[1]
            await self.ask("ADD: www.a.example 60 A 192.0.2.5")
            self.edit("www A 192.0.2.66")
            await self.reload()
            assert (await self.ask(f"UNDO a.example {revision}")).exit_status == 0
            await self.undo()
            self.edit("www A 192.0.2.67")
            await self.reload()
            assert await self.shown() == ["60 192.0.2.5", "60 192.0.2.67"]

        return Deferred.fromCoroutine(story())

    def test_a_rollback_across_another_does_not_give_the_records_of_the_console_to_the_file(self):
        async def story() -> None:
            await self.begin_with(["www A 192.0.2.180"])
            first = (await self.ask("HISTORY a.example 1")).lines[0].split()[1]
            await self.ask("ADD: www.a.example 60 A 192.0.2.5")
            self.edit("www A 192.0.2.66")
            await self.reload()
            last = (await self.ask("HISTORY a.example 1")).lines[0].split()[1]
            for revision in first, last:
                assert (await self.ask(f"UNDO a.example {revision}")).exit_status == 0
            self.edit("www A 192.0.2.67")
            await self.reload()
            assert await self.shown() == ["60 192.0.2.5", "60 192.0.2.67"]

        return Deferred.fromCoroutine(story())

    def test_a_deleted_zone_can_be_brought_back_as_it_was_earlier(self):
        async def story() -> None:
            await self.begin_with(["www A 192.0.2.180"])
            revision = (await self.ask("HISTORY a.example 1")).lines[0].split()[1]
            await self.ask("ADD: www.a.example A 192.0.2.5")
            await self.ask("DROP a.example")
            reply = await self.ask(f"UNDO a.example {revision}")
            if first := re.search(r"First \w+ (UNDO .*), then", str(reply.lines)):
                assert (await self.ask(first[1])).exit_status == 0
                assert await self.shown() == ["60 192.0.2.5", "60 192.0.2.180"]
                reply = await self.ask(f"UNDO a.example {revision}")
            assert reply.exit_status == 0, reply
            assert await self.shown() == ["60 192.0.2.180"]

        return Deferred.fromCoroutine(story())

    def test_records_of_the_console_stay(self):
        async def story() -> None:
            await self.begin_with(["www A 192.0.2.180"])
            await self.ask("ADD: www.a.example A 192.0.2.5")
            self.edit("www 90 A 192.0.2.66", "new A 192.0.2.7", retry_s=9)
            await self.reload()
            await self.undo()
            assert await self.shown() == ["60 192.0.2.5", "60 192.0.2.180"]
            self.edit("www 90 A 192.0.2.67", "new A 192.0.2.7", retry_s=9)
            await self.reload()
            assert await self.shown() == ["90 192.0.2.5", "90 192.0.2.67"]
            assert await self.shown("new") == ["60 192.0.2.7"]
            assert " 2 9 4 5" in (await self.ask("SHOW a.example SOA")).lines[0]

        return Deferred.fromCoroutine(story())

    def test_the_file_may_go_back_too_or_be_loaded_as_it_is(self):
        async def story() -> None:
            old, new = ["www A 192.0.2.180"], ["www A 192.0.2.66"]
            await self.begin_with(old, new)
            await self.undo()
            self.edit(*old)
            await self.reload()
            self.edit(*new)
            await self.reload()
            assert await self.shown() == ["60 192.0.2.66"]
            await self.undo()
            assert (await self.ask("RELOAD a.zone")).exit_status == 0
            assert await self.shown() == ["60 192.0.2.66"]
            await self.reload()

        return Deferred.fromCoroutine(story())

    def test_undo_of_undo_is_as_if_nothing_had_been_undone(self):
        async def story() -> None:
            await self.begin_with(["www A 192.0.2.180"], ["www A 192.0.2.66"])
            await self.undo()
            await self.undo()
            assert await self.reload() == "OK nothing to change"
            self.edit("www A 192.0.2.67")
            await self.reload()
            assert await self.shown() == ["60 192.0.2.67"]

        return Deferred.fromCoroutine(story())

    def test_who_may_change_the_records_may_undo_what_a_file_did_to_them(self):
        async def story() -> None:
            await self.begin_with(["www A 192.0.2.180"])
            rules = (parse_rule("allow update on a.example names www.a.example"),)
            for line in ("RELOAD", "LOAD a.zone replace"):
                self.edit("www A 192.0.2.66")
                await self.ask(line)
                revision = (await self.ask("HISTORY a.example 1")).lines[0].split()[1]
                actor, undo = Actor("http", "x", rules), Undo(int(revision))
                answer = await self.node.store.change(actor, undo)
                assert isinstance(answer, Done), answer
                self.edit("www A 192.0.2.180")
                await self.ask("LOAD a.zone replace")

        return Deferred.fromCoroutine(story())

    def test_another_node_does_not_bring_back_what_was_undone(self):
        async def story() -> None:
            other = Loader("1", self.node.machine.writer.reader, world=WORLD, reactor=reactor)
            files = [ZoneFile(str(self.folder / "a.zone"), None)]
            await self.begin_with(["www A 192.0.2.180"])
            await other.load(files, None, None, self.propose, is_asked=False)
            self.edit("www A 192.0.2.66")
            await self.reload()
            await self.undo()
            report = await other.load(files, None, None, self.propose, is_asked=False)
            assert "was undone" in str(report.problems), report
            assert await self.shown() == ["60 192.0.2.180"]
            await self.ask("LOAD a.zone")
            assert await self.shown() == ["60 192.0.2.66"]
            report = await other.load(files, None, None, self.propose, is_asked=False)
            assert not report.problems, report

        return Deferred.fromCoroutine(story())

    def test_another_node_does_not_repeat_an_edit_over_later_changes(self):
        async def story() -> None:
            other = Loader("1", self.node.machine.writer.reader, world=WORLD, reactor=reactor)
            files = [ZoneFile(str(self.folder / "a.zone"), None)]
            await self.begin_with(["www A 192.0.2.1", "mail A 192.0.2.2"])
            await other.load(files, None, None, self.propose, is_asked=False)
            self.edit("www A 192.0.2.9")
            await self.reload()
            assert (await self.ask("ADD: mail.a.example A 192.0.2.3")).exit_status == 0
            assert (await self.ask("REPLACE: www.a.example A 192.0.2.10")).exit_status == 0
            for _ in range(2):
                report = await other.load(files, None, None, self.propose, is_asked=False)
                assert not report.problems, report
                assert [address.split()[1] for address in await self.shown()] == ["192.0.2.10"]
                assert await self.shown("mail")
            self.edit("www A 192.0.2.1", "mail A 192.0.2.2")  # as it was at first
            await other.load(files, None, None, self.propose, is_asked=False)
            assert (await self.ask("ZONE resolve a.example file")).exit_status == 0
            assert "60 192.0.2.2" in await self.shown("mail")

        return Deferred.fromCoroutine(story())

    async def test_another_node_does_not_repeat_an_edit_when_its_listed_file_is_named(self):
        other = Loader("1", self.node.machine.writer.reader, world=WORLD, reactor=reactor)
        files = [ZoneFile(str(self.folder / "a.zone"), None)]
        await self.begin_with([])
        await other.load(files, None, None, self.propose, listed=files, is_asked=False)
        self.edit("www A 192.0.2.9")
        await self.reload()
        await self.ask("REMOVE: www.a.example A")
        assert not (await other.load(files, None, None, self.propose, listed=files)).problems
        assert await self.shown() == []

    def test_after_a_whole_zone_came_back_the_user_says_how_to_go_on(self):
        async def story() -> None:
            await self.begin_with(["www A 192.0.2.180"])
            await self.ask("ADD: mail.a.example A 192.0.2.5")
            self.edit("www A 192.0.2.66")
            await self.ask("LOAD a.zone replace")
            await self.undo()
            self.edit("www A 192.0.2.67")
            assert "exists already with other contents" in await self.reload(status=1)
            assert await self.shown() == ["60 192.0.2.180"]
            assert await self.shown("mail") == ["3600 192.0.2.5"]

        return Deferred.fromCoroutine(story())


class SignedUndoTest(UndoTest):
    """The same for a zone that this cluster signs."""

    async def begin_with(self, *versions: list[str]) -> None:
        """Sign the zone after the first version."""
        self.node.store.keys = lambda: first_keyring()[1]
        await super().begin_with(*versions[:1])
        assert (await self.ask("DNSSEC a.example on")).exit_status == 0
        for lines in versions[1:]:
            self.edit(*lines)
            await self.reload()
        assert " RRSIG " in "".join((await self.ask("SHOW a.example AXFR")).lines)
