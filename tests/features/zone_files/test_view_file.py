"""Zone files as all that a view has."""

import asyncio
from io import BytesIO

import pytest
from twisted.internet import reactor
from twisted.internet.defer import Deferred

from dns_node.config.shared_settings import in_force
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.zone_files.managed_files import ManagedFiles
from dns_node.service.reports.answer import Done
from dns_node.service.requests.request import Options
from dns_node.wire.names import parse_name
from tests.features.zone_files.file_case import FileCase, zone_text
from tests.interfaces.fake_node import ME
from tests.service.overlay_node import OverlayNode
from tests.worlds import WORLD

APEX = parse_name("example.net.")
VIEWS = '[{"name": "office", "networks": ["10.0.0.0/8"]}]'


class ViewFileTest(FileCase):
    """Texts that are sent for the view office."""

    def setUp(self) -> None:
        """Make the view, and the door for files."""
        super().setUp()
        node = self.node
        node.settings = in_force(node.settings, {"views": VIEWS})
        self.files = ManagedFiles(
            "0", node.store, lambda: node.settings, node.alarms, world=WORLD, reactor=reactor
        )

    async def send(self, text, view_name="office", **options):
        """Load *text* and return the report."""
        file = BytesIO(text.encode())
        return await self.files.load_text(APEX, file, Options(**options), ME, view_name=view_name)

    def differing(self):
        """Return at how many names the view differs."""
        with self.node.store.snapshot() as snapshot:
            overlay = snapshot.zone(APEX).overlay("office")
        return overlay.edited.names if overlay else 0

    def test_a_file_that_hides_most_of_the_zone_has_to_be_forced(self):
        async def story() -> None:
            await self.send(zone_text(300), "")
            assert (await self.send(zone_text(10))).answers[0].code is Code.NEEDS_FORCE
            assert self.differing() == 0
            assert isinstance((await self.send(zone_text(290))).answers[0], Done)
            assert self.differing() == 10
            await self.send(zone_text(10), is_forced=True)
            assert (self.differing(), self.records()) == (290, 302)

        return Deferred.fromCoroutine(story())

    def test_other_addresses_for_all_names_remove_nothing(self):
        async def story() -> None:
            await self.send(zone_text(300), "")
            await self.send(zone_text(300).replace("10.0.", "10.1."))
            assert self.differing() == 300

        return Deferred.fromCoroutine(story())

    def test_a_new_file_for_the_base_zone_keeps_the_view_and_says_what_it_does_not_get(self):
        async def story() -> None:
            await self.send(zone_text(3), "")
            await self.send(zone_text(2))
            report = await self.send(zone_text(3).replace("10.0.", "10.1."), "")
            assert self.differing() == 1
            assert any("h2.example.net" in str(note) for note in report.answers[0].notes)

        return Deferred.fromCoroutine(story())

    def test_nothing_is_loaded_without_zone_or_view_or_from_a_bad_file(self):
        async def story() -> None:
            assert not isinstance((await self.send(zone_text(3))).answers[0], Done)
            await self.send(zone_text(3), "")
            assert not isinstance((await self.send(zone_text(1), "nobody")).answers[0], Done)
            (problem,) = (await self.send(zone_text(1) + "x A nonsense\n")).problems
            assert problem.where == "line 6"
            assert (self.differing(), self.records()) == (0, 5)

        return Deferred.fromCoroutine(story())


@pytest.fixture
def signed(tmp_path, monkeypatch):
    node = OverlayNode(tmp_path, monkeypatch)
    node.do("ADD: www.example.com A 192.0.2.1", "ADD: a.example.com TXT a", "DNSSEC example.com on")
    yield node
    node.close()


@pytest.mark.needs("dnssec-verify", "ldns-verify-zone", "kzonecheck")
def test_a_view_of_a_signed_zone_is_loaded_from_an_export_and_emptied(signed, tmp_path):
    files = ManagedFiles(
        "0", signed.store, lambda: signed.settings, signed.alarms, world=WORLD, reactor=reactor
    )
    signed.do("ADD: nas.example.com A 10.0.0.7 view=office", "HIDE a.example.com view=office")
    signed.shown = "office"
    (tmp_path / "zone").write_text(signed.text("example.com"))
    for has_changed in (True, False):
        report = asyncio.run(files.load_view([str(tmp_path / "zone")], "lab", Options(), ME))
        assert report.answers[0].has_changed == has_changed
    assert signed.edited("lab") == signed.edited("office")
    signed.shown = "lab"
    signed.verify("example.com")
    shown = signed.say("SHOW example.com AXFR view=lab differences").lines
    assert not any("NSEC" in line for line in shown)
    signed.do("DROP example.com view=lab")
    assert signed.seen("lab") == signed.seen("")
