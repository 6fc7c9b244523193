"""Zone files that clients send: who may, and what stays of those that are refused."""

import json
from io import BytesIO

from msgspec import structs
from twisted.internet import reactor
from twisted.internet.defer import Deferred, gatherResults
from twisted.internet.task import deferLater

from dns_node.cluster.operations.staging import PublishRows
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.owner import Panel, owner_of
from dns_node.features.accounts.accounts import make_account
from dns_node.features.zone_files.load_run import ZonePush
from dns_node.features.zone_files.loader import STAGED_NAMES_MIN
from dns_node.features.zone_files.managed_files import UPLOADS_MAX, ManagedFiles
from dns_node.interfaces.http.router import HttpRequest
from dns_node.service.access.rules import parse_rule
from dns_node.service.reports.answer import Done
from dns_node.service.requests.request import NO_OPTIONS, Actor
from dns_node.wire.names import parse_name
from tests.features.zone_files.file_case import FileCase, zone_text
from tests.interfaces.fake_node import ME, router_of
from tests.worlds import WORLD

APEX = parse_name("example.net.")
VIEWER = Actor("http", "viewer", (parse_rule("allow read"),))
LARGE = zone_text(STAGED_NAMES_MIN)


def spoiled(command):
    """Return *command* with rows that are not those that were staged."""
    (publish,) = command.operations
    publish = structs.replace(publish, digest=bytes(32))
    return structs.replace(command, operations=(publish,))


class UploadTest(FileCase):
    """Texts that are loaded for a client."""

    def setUp(self) -> None:
        """Make the door for files."""
        super().setUp()
        node = self.node
        self.files = ManagedFiles(
            "0", node.store, lambda: node.settings, node.alarms, world=WORLD, reactor=reactor
        )
        data_dir = node.settings.node("0").data_dir
        self.uploads = self.folder / data_dir / "uploads"
        self.node.replica.commands.clear()

    async def send(self, text, actor=ME, origin=APEX):
        """Load *text* and return the report."""
        return await self.files.load_text(origin, text, NO_OPTIONS, actor)

    def stages(self):
        """Return the stages in the store."""
        with self.node.store.snapshot() as snapshot:
            return snapshot.stages()

    def test_without_the_right_to_the_zone_nothing_is_written_and_nobody_has_to_wait(self):
        async def story() -> None:
            await deferLater(reactor, 0)
            asked = [
                Deferred.fromCoroutine(self.send(LARGE, actor)) for actor in (VIEWER, ME)
            ]  # fmt: skip
            refused, loaded = await gatherResults(asked)
            assert refused.answers[0].code is Code.FORBIDDEN
            assert isinstance(loaded.answers[0], Done), loaded
            assert {each.actor for each in self.node.replica.commands} == {ME.name}

        return Deferred.fromCoroutine(story())

    def test_an_upload_uses_the_given_data_directory_and_replaces_one_made_elsewhere(self):
        async def story() -> None:
            await deferLater(reactor, 0)
            await self.send(zone_text(3))
            self.uploads.rmdir()
            node, other = self.node, self.folder / "other"
            self.files = ManagedFiles(
                "0",
                node.store,
                lambda: node.settings,
                node.alarms,
                data_dir=str(other),
                world=WORLD,
                reactor=reactor,
            )
            report = await self.send(zone_text(2))
            assert isinstance(report.answers[0], Done) and not report.problems, report
            assert (other / "uploads").exists() and not self.uploads.exists()

        return Deferred.fromCoroutine(story())

    def test_a_zone_that_a_server_sends_is_its_own(self):
        async def story() -> None:
            await deferLater(reactor, 0)
            sending = ZonePush(Panel("da1", "da1.hoster.test", "alice"), None)
            report = await self.files.load_text(APEX, zone_text(2), NO_OPTIONS, ME, sending=sending)
            assert isinstance(report.answers[0], Done), report
            with self.node.store.snapshot() as snapshot:
                zone = snapshot.zone(APEX)
            assert owner_of(zone) == sending.owner

        return Deferred.fromCoroutine(story())

    def test_what_was_staged_for_an_import_that_is_refused_goes_at_once(self):
        async def story() -> None:
            await deferLater(reactor, 0)
            propose, stages = self.node.replica.propose, []

            async def refuse_to_publish(command, deadline_s, **options):
                if isinstance(command.operations[0], PublishRows):
                    stages.extend(self.stages())
                    return await propose(spoiled(command), deadline_s)
                return await propose(command, deadline_s)

            self.node.replica.propose = refuse_to_publish
            report = await self.send(LARGE)
            assert report.problems and stages and not self.stages()

        return Deferred.fromCoroutine(story())

    def test_files_beyond_the_limit_wait_and_no_folder_stays(self):
        async def story() -> None:
            await deferLater(reactor, 0)
            names = [parse_name(f"n{number}.example.net.") for number in range(UPLOADS_MAX + 1)]
            asked = [Deferred.fromCoroutine(self.send("@ A 1.2.3.4", ME, name)) for name in names]
            reports = await gatherResults(asked)
            assert all(report.problems and not report.answers for report in reports)
            assert self.uploads.is_dir() and not list(self.uploads.iterdir())

        return Deferred.fromCoroutine(story())

    def test_a_repeated_request_makes_a_zone_once_and_tells_another_file_apart(self):
        async def story() -> None:
            await deferLater(reactor, 0)
            made = await make_account(
                self.node.store, ME, "tester", ["allow all"], bytes(24), rng=WORLD.rng
            )
            headers = {"authorization": f"Bearer {made.token}", "idempotency-key": "once"}
            router = router_of(self.node, self.files)

            async def ask(method, target, body=b"", file=None):
                request = HttpRequest(method, target, headers, body, "127.0.0.1", file=file)
                reply = await router.answer(request)
                return reply.status, reply.octets

            first = await ask("POST", "/v1/zones", b'{"name": "example.org"}')
            again = await ask("POST", "/v1/zones", b'{"name": "example.org"}')
            assert first[0] == again[0] == 200
            assert json.loads(first[1])["revision"] == json.loads(again[1])["revision"]
            headers["idempotency-key"] = "file"
            target = "/v1/zones/example.net/file"
            assert (await ask("PUT", target, file=BytesIO(zone_text(1).encode())))[0] == 200
            assert (await ask("PUT", target, file=BytesIO(zone_text(1).encode())))[0] == 200
            assert (await ask("PUT", target, file=BytesIO(zone_text(2).encode())))[0] == 422

        return Deferred.fromCoroutine(story())
