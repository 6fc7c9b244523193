"""Zone files with a ZONEMD record: loaded if it is right, and served only as long as it is."""

import dns.zone
from twisted.internet.defer import Deferred

from dns_node.cluster.operations.records import Add
from dns_node.diagnostics.stored_messages import StoredWarning
from dns_node.service.reports.answer import Done
from dns_node.service.requests.request import Actor, Edits, Undo
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import TXT, ZONEMD
from tests.features.zone_files.file_case import FileCase, zone_text

APEX, HOST = parse_name("example.net"), parse_name("h0.example.net")
LATE = 2_100_000_000
"""A serial after those of changes by hand."""
EDIT = Edits((Add(HOST, TXT, 60, (b"\1x",)),))


class DigestTest(FileCase):
    """Loads, changes and reloads example.net."""

    def write(self, serial, names, line=""):
        """Write the file with a digest of all but *line*."""
        text = zone_text(names).replace("h 1 ", f"h {serial} ")
        digest = dns.zone.from_text(text, "example.net").compute_digest(1)
        self.path.write_text(f"{text}@ ZONEMD {digest.to_text()}\n{line}")

    def digests(self):
        """Return the serials in the ZONEMD records that are served, and that of the zone."""
        with self.node.store.snapshot() as snapshot:
            header = snapshot.zone(APEX)
            found = snapshot.node(header.zone_id, APEX).get(ZONEMD)
        serials = [int.from_bytes(rdata[:4], "big") for rdata in found.rdatas] if found else []
        return serials, header.serial

    async def change(self, request):
        """Make a change by hand, and return the answer."""
        answer = await self.node.store.change(Actor("me"), request)
        assert isinstance(answer, Done), answer
        return answer

    def test_a_file_that_does_not_match_its_digest_is_refused(self):
        async def story() -> None:
            self.write(1, 2)
            assert not (await self.load()).problems
            self.write(2, 3, "later A 192.0.2.1\n")
            [problem] = (await self.load()).problems
            assert problem.where == str(self.path) and "does not match" in problem.what
            assert self.digests() == ([1], 1) and self.records() == 5
            self.write(2, 3)
            assert not (await self.load()).problems
            assert self.digests() == ([2], 2)

        return Deferred.fromCoroutine(story())

    def test_a_change_by_hand_removes_the_digest_and_says_so(self):
        async def story() -> None:
            self.write(1, 2)
            await self.load()
            answer = await self.change(EDIT)
            assert StoredWarning.DIGEST_REMOVED.message("example.net.") in answer.notes
            assert not self.digests()[0]
            await self.change(Undo(answer.revision))
            assert not self.digests()[0]

        return Deferred.fromCoroutine(story())

    def test_a_file_whose_zone_has_other_changes_too_brings_no_digest(self):
        async def story() -> None:
            self.write(1, 2)
            await self.load()
            await self.change(EDIT)
            self.write(LATE, 3)
            report = await self.load()
            assert "was removed" in str(report.answers)
            assert self.digests() == ([], LATE) and self.records() == 6
            self.write(LATE + 1, 3)
            await self.load("replace")
            assert self.digests() == ([LATE + 1], LATE + 1)

        return Deferred.fromCoroutine(story())
