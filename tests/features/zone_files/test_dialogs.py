"""Dialogs about zone files: LOAD, RELOAD and what is shown afterwards, over real files."""

from dataclasses import replace
from pathlib import Path

from twisted.internet import reactor
from twisted.internet.defer import Deferred

from dns_node.config.launch import Arguments
from dns_node.config.nodes import ZoneFile
from dns_node.features.zone_files.managed_files import ManagedFiles
from dns_node.interfaces.console.conversation import Conversation
from dns_node.interfaces.console.session import Session
from dns_node.service.actions.replies import VerbReply
from dns_node.service.requests.request import Actor
from tests.features.settings.test_in_force import keeper_of
from tests.features.zone_files.file_case import FileCase
from tests.interfaces.fake_node import FakeNode, features_of
from tests.resolver.signed_zone import SignedZone
from tests.worlds import WORLD


class DialogCase(FileCase):
    """A console at a node that follows the zone files *listed*."""

    def setUp(self) -> None:
        """Begin the conversation."""
        super().setUp()
        self.begin(self.node)

    def begin(self, node: FakeNode, *listed: str, reread=lambda: ()) -> None:
        """Talk to *node*, as after a start with these files in its configuration."""
        files = tuple(ZoneFile(str(self.folder / name), None) for name in listed)
        node.settings = replace(node.settings, zone_files=files)
        # A dry run of RELOAD reads the configuration again, and must find the same files.
        node.launch = replace(
            node.launch,
            arguments=replace(node.launch.arguments, zone_files=tuple(f.file for f in files)),
            node=replace(node.launch.node, zone_files=files),
        )
        managed = ManagedFiles(
            "0",
            node.store,
            lambda: node.settings,
            node.alarms,
            files,
            reread,
            world=WORLD,
            reactor=reactor,
        )
        self.session = Session(Conversation(node, features_of(node, managed), Actor("ctl", "me")))

    def write(self, name: str, text: str) -> Path:
        """Write a file and return its path."""
        path = self.folder / name
        path.write_text(text)
        return path

    async def ask(self, line: str) -> VerbReply:
        """Return the reply to *line*."""
        return await self.session.handle(line, str(self.folder))


def digests(node: FakeNode) -> dict[bytes, bytes]:
    """Return the digest of each zone's contents, its signatures included."""
    with node.store.snapshot() as snapshot:
        return {apex: header.digest for apex, header in snapshot.zones()}


def zone_text(name: str, address: str = "192.0.2.1", serial: int = 1) -> str:
    """Return a small zone."""
    soa = f"@ SOA ns h {serial} 2 3 4 5"
    return f"$ORIGIN {name}.\n$TTL 60\n{soa}\n@ NS ns\nns A {address}\n"


class LoadTest(DialogCase):
    """LOAD takes a file once; RELOAD follows those of the configuration."""

    def test_a_reload_does_not_read_what_was_loaded_by_hand(self):
        async def story() -> None:
            self.write("listed.zone", zone_text("listed.example"))
            self.begin(self.node, "listed.zone")
            path = self.write("once.zone", zone_text("once.example"))
            assert (await self.ask("LOAD once.zone")).exit_status == 0
            path.unlink()
            assert (await self.ask("RELOAD")).exit_status == 0
            for _ in range(2):
                gone = await self.ask("RELOAD once.zone")
                assert gone.exit_status == 1 and str(path) in gone.lines[0], gone
                assert (await self.ask("RELOAD")).exit_status == 0
            assert self.node.alarms.texts() == []

        return Deferred.fromCoroutine(story())

    def test_a_load_shows_what_goes_comes_and_changes(self):
        async def story() -> None:
            hosts = "".join(f"h{number} A 192.0.2.{number}\n" for number in range(40))
            self.write("old.zone", zone_text("example.com") + hosts)
            created = await self.ask("LOAD old.zone")
            assert "1 zone created" in created.lines[0]
            self.write("new.zone", zone_text("example.com", "192.0.2.2") + "new A 192.0.2.1\n")
            preview = await self.ask("LOAD new.zone replace force dry-run")
            assert "40 records removed, 1 record added, 1 record changed" in preview.lines[0]
            assert "  - h1.example.com. 60 A 192.0.2.1" in preview.lines
            assert "  + new.example.com. 60 A 192.0.2.1" in preview.lines
            assert (await self.ask("SHOW h1.example.com")).lines, "a dry run changes nothing"
            done = await self.ask("LOAD new.zone replace force")
            assert sum(line.startswith("  - ") for line in preview.lines) == 41
            assert done.lines[0] == preview.lines[0]
            assert set(done.lines[:-1]) - set(preview.lines) == {"  …"}
            assert done.lines[-1].startswith("OK example.com. serial ")

        return Deferred.fromCoroutine(story())

    def test_a_reload_shows_the_changes_of_all_files_together(self):
        async def story() -> None:
            names = [f"{number}.zone" for number in range(30)]
            for number, name in enumerate(names):
                self.write(name, zone_text(f"z{number}.example"))
            self.begin(self.node, *names)
            for line in ("RELOAD dry-run", "RELOAD"):
                reply = await self.ask(line)
                assert "30 zones created with 90 records" in str(reply.lines), reply
            self.write("7.zone", zone_text("z7.example", "192.0.2.9", 2))
            reply = await self.ask("RELOAD")
            assert reply.lines[:-1] == (
                "1 record changed:",
                "  - ns.z7.example. 60 A 192.0.2.1",
                "  + ns.z7.example. 60 A 192.0.2.9",
            )

        return Deferred.fromCoroutine(story())

    def test_a_reload_of_a_broken_configuration_is_refused_but_loads_the_zone_files(self):
        async def story() -> None:
            config = self.write("config.json", '{"workers": "many"}')
            self.node.launch = replace(
                self.node.launch, arguments=Arguments(node_id="0", config=str(config))
            )
            self.write("a.zone", zone_text("a.example"))
            self.begin(self.node, "a.zone", reread=keeper_of(self.node).reload)
            for line, zones in (("RELOAD dry-run", 0), ("RELOAD", 1), ("RELOAD", 1)):
                reply = await self.ask(line)
                assert reply.exit_status == 1 and reply.lines[-1].startswith("REFUSED"), reply
                assert "workers" in str(reply.lines) and len(digests(self.node)) == zones

        return Deferred.fromCoroutine(story())

    async def test_two_files_of_a_pattern_do_not_replace_each_other(self):
        for number in 1, 2:
            self.write(f"{number}.zone", zone_text("a.example", f"192.0.2.{number}"))
        await self.ask("LOAD 1.zone")
        assert (await self.ask("LOAD *.zone replace")).exit_status == 1
        assert "192.0.2.1" in (await self.ask("SHOW ns.a.example A")).lines[0]

    async def test_comments_are_not_left_out_without_force(self):
        lines = (f"h{n} A 10.0.0.1\n; comment h{n}.a.example. A: text\n" for n in range(10_001))
        self.write("a.zone", zone_text("a.example") + "".join(lines))
        assert (await self.ask("LOAD a.zone")).exit_status == 1 and not digests(self.node)

    def test_what_loads_nothing_is_refused(self):
        async def story() -> None:
            await self.ask("ADD: www.example.com 60 A 192.0.2.1")
            self.write("other.zone", zone_text("example.com"))
            reply = await self.ask("LOAD other.zone")
            assert reply.exit_status == 1 and "replace" in reply.lines[0], reply
            assert reply.lines[-1].startswith("REFUSED LOAD other.zone: nothing changed.")
            self.write("a.zone", zone_text("a.example"))
            await self.ask("LOAD a.zone")
            await self.ask("REMOVE: ns.a.example A")
            self.write("copy.zone", zone_text("a.example"))
            assert (await self.ask("LOAD copy.zone")).exit_status == 1
            self.write("signed.zone", SignedZone("example.", "ns A 192.0.2.1").text())
            await self.ask("LOAD signed.zone")
            assert (await self.ask("LOAD signed.zone merge")).exit_status == 1

        return Deferred.fromCoroutine(story())

    def test_a_merge_adds_what_the_zone_lacks_of_a_file_that_was_loaded_before(self):
        async def story() -> None:
            self.write("a.zone", zone_text("a.example"))
            await self.ask("LOAD a.zone")
            await self.ask("REMOVE: ns.a.example A")
            await self.ask("LOAD a.zone merge")
            assert (await self.ask("SHOW ns.a.example A")).exit_status == 0

        return Deferred.fromCoroutine(story())

    def test_the_same_contents_are_nothing_to_change(self):
        async def story() -> None:
            await self.ask("ADD: www.example.com 60 A 192.0.2.1")
            exported = "\n".join((await self.ask("SHOW example.com AXFR")).lines)
            serial = exported.split()[6]
            self.write("same.zone", exported)
            self.write("earlier.zone", exported.replace(serial, "7"))
            self.write("later.zone", exported.replace(serial, str(int(serial) + 1)))
            for name, status in (("same", 0), ("earlier", 0), ("later", 1)):
                before = digests(self.node)
                reply = await self.ask(f"LOAD {name}.zone")
                assert reply.exit_status == status, (name, reply)
                assert status or reply.lines[-1].startswith("OK nothing to change"), reply
                assert digests(self.node) == before

        return Deferred.fromCoroutine(story())

    def test_a_change_of_the_file_alone_is_told_and_listed(self):
        async def story() -> None:
            self.write("a.zone", zone_text("a.example", serial=9))
            await self.ask("LOAD a.zone")
            self.write("a.zone", zone_text("a.example", serial=8))
            (last,) = (await self.ask("LOAD a.zone")).lines
            assert last.startswith("OK nothing to change in the zone; revision 3 "), last
            newest = (await self.ask("HISTORY a.example 1")).lines
            assert newest[0].startswith("revision 3 ") and "by ctl me " in newest[0], newest
            assert "a.zone" in newest[1], newest

        return Deferred.fromCoroutine(story())

    def test_a_reload_that_takes_some_files_says_so_and_names_the_others(self):
        async def story() -> None:
            self.begin(self.node, "good.zone", "signed.zone")
            signed = SignedZone("signed.", "ns A 192.0.2.1").text()
            self.write("good.zone", zone_text("good.example"))
            self.write("signed.zone", signed)
            assert (await self.ask("RELOAD")).exit_status == 0
            self.write("good.zone", zone_text("good.example", "192.0.2.2"))
            self.write("signed.zone", signed.replace("192.0.2.1", "192.0.2.2"))
            first, *_, last = (await self.ask("RELOAD")).lines
            assert first.startswith(f"{self.folder}/signed.zone: "), first
            assert last.startswith("REFUSED RELOAD: only some zones were loaded."), last

        return Deferred.fromCoroutine(story())

    def test_a_listed_file_whose_zone_is_there_otherwise_raises_the_alarm(self):
        async def story() -> None:
            self.write("a.zone", zone_text("a.example"))
            await self.ask("LOAD a.zone")
            await self.ask("ADD: www.example.com 60 A 192.0.2.1")
            self.write("other.zone", zone_text("a.example", "192.0.2.2"))
            self.write("com.zone", zone_text("example.com"))
            for name in ("other.zone", "com.zone"):
                self.begin(self.node, name)
                for _ in range(2):
                    reply = await self.ask("RELOAD")
                    assert reply.exit_status == 1, reply
                    (alarm,) = self.node.alarms.texts()
                    assert alarm.startswith("ZONE FILES are not all loaded"), alarm
                    summary = self.node.alarms.summaries()["zone files"]
                    assert name in summary and "LOAD" not in summary, summary

        return Deferred.fromCoroutine(story())

    def test_the_alarm_goes_when_the_last_file_that_it_is_about_is_loaded(self):
        async def story() -> None:
            self.begin(self.node, "a.zone", "?.zone")
            for name in "abc":
                self.write(f"{name}.zone", zone_text(f"{name}.example"))
            await self.ask("RELOAD")
            missing = (self.folder / "a.zone").rename(self.folder / "away")
            self.write("b.zone", "nonsense")
            reply = await self.ask("RELOAD")
            assert reply.exit_status == 1 and "a.zone: " in "".join(reply.lines), reply
            assert "2 files" in self.node.alarms.texts()[0]
            missing.rename(self.folder / "a.zone")
            assert (await self.ask("RELOAD a.zone")).exit_status == 0
            assert (await self.ask("RELOAD c.zone")).exit_status == 0
            assert (await self.ask("LOAD b.zone replace")).exit_status == 1
            assert "b.zone:1: " in self.node.alarms.texts()[0]
            self.write("b.zone", zone_text("b.example", "192.0.2.2"))
            assert (await self.ask("LOAD b.zone replace dry-run")).exit_status == 0
            assert self.node.alarms.texts()
            assert (await self.ask("LOAD b.zone replace")).exit_status == 0
            assert self.node.alarms.texts() == []

        return Deferred.fromCoroutine(story())


class SignedZoneTest(DialogCase):
    """A zone that was signed elsewhere."""

    async def test_lowering_its_ttls_is_refused_in_one_line(self):
        records = "\n".join(f"host{number} A 192.0.2.1" for number in range(200))
        self.write("signed.zone", SignedZone("example.", records).text())
        assert (await self.ask("LOAD signed.zone")).exit_status == 0
        reply = await self.ask("ZONE lower-ttls example 5")
        assert (reply.exit_status, len(reply.lines)) == (1, 1), reply

    def test_it_may_be_listed_after_it_was_loaded_by_hand_or_restored(self):
        async def story() -> None:
            self.write("signed.zone", SignedZone("example.", "www A 192.0.2.1").text())
            await self.ask("LOAD signed.zone")
            self.begin(self.node, "signed.zone")
            before = digests(self.node)
            for _ in range(2):
                reply = await self.ask("RELOAD")
                assert reply.exit_status == 0, reply
            assert digests(self.node) == before

        return Deferred.fromCoroutine(story())

    def test_what_is_shown_of_it_loads_as_the_same_zone(self):
        async def story() -> None:
            other = FakeNode(self.folder / "other")
            self.addCleanup(other.close)
            for denial in ("nsec", "nsec3"):
                lines = "ns A 192.0.2.1\nx.y CNAME ns"
                zone = SignedZone(f"{denial}.", lines, denial=denial)
                self.begin(self.node)
                self.write("signed.zone", zone.text())
                assert (await self.ask("LOAD signed.zone")).exit_status == 0
                exported = (await self.ask(f"SHOW {denial}. AXFR")).lines
                self.write("exported.zone", "\n".join(exported))
                self.begin(other)
                reply = await self.ask("LOAD exported.zone")
                assert reply.exit_status == 0 and "warning" not in str(reply.lines), reply
            assert digests(self.node) == digests(other)

        return Deferred.fromCoroutine(story())

    def test_its_signatures_are_records_too(self):
        async def story() -> None:
            self.write("signed.zone", SignedZone("example.", "www A 192.0.2.1").text())
            await self.ask("LOAD signed.zone")
            types = {}
            for asked in ("", "A", "RRSIG"):
                lines = (await self.ask(f"SHOW www.example. {asked}")).lines
                types[asked] = [line.split()[3] for line in lines]
            assert types == {
                "": ["A", "RRSIG", "NSEC", "RRSIG"], "A": ["A"], "RRSIG": ["RRSIG"] * 2
            }  # fmt: skip

        return Deferred.fromCoroutine(story())
