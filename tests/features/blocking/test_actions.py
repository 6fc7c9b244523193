"""A list that is uploaded: zone and setting come together, or not at all."""

import json
from io import BytesIO
from typing import Any

from twisted.internet import reactor
from twisted.internet.defer import Deferred
from twisted.internet.task import deferLater

from dns_node.cluster.operations.settings import PutSetting
from dns_node.features.accounts.accounts import make_account
from dns_node.features.zone_files.import_plan import STAGED_NAMES_MIN
from dns_node.features.zone_files.managed_files import ManagedFiles
from dns_node.interfaces.http.router import HttpRequest
from dns_node.service.requests.request import Edits
from dns_node.wire.names import parse_name
from tests.features.zone_files.file_case import FileCase
from tests.interfaces.fake_node import ME, FakeNode, router_of, session_at

SETTING = "recursion.policy.block_lists"


class BlockListTest(FileCase):
    """A client that uploads lists."""

    async def put(
        self, text: str, options: str = "", name: str = "office.rpz", **headers: str
    ) -> tuple[int, Any]:
        """Upload *text* as the list *name*; return the status and the JSON of the reply."""
        node = self.node
        await deferLater(reactor, 0)
        made = await make_account(node.store, ME, "tester", ["allow all"], bytes(24), rng=node.rng)
        files = ManagedFiles(
            "0",
            node.store,
            lambda: node.settings,
            node.alarms,
            world=node.world,
            reactor=node.reactor,
        )
        headers["authorization"] = f"Bearer {made.token}"
        target = f"/v1/block-lists/{name}{options}"
        file = BytesIO(text.encode())
        request = HttpRequest("PUT", target, headers, b"", "127.0.0.1", file=file)
        reply = await router_of(node, files).answer(request)
        return reply.status, json.loads(reply.octets)

    def state(self) -> tuple[int, str | None]:
        """Return how many records the list has, and which lists are in force."""
        with self.node.store.snapshot() as snapshot:
            zone = snapshot.zone(parse_name("office.rpz."))
            return 0 if zone is None else zone.records, snapshot.setting(SETTING)

    def test_zone_and_setting_are_one_change_also_for_a_repeated_request(self) -> Deferred[None]:
        """Both are there after it, and a trial makes neither."""

        async def story() -> None:
            assert (await self.put("ads.example", "?dry_run=true"))[0] == 200
            assert self.state() == (0, None)
            headers = {"idempotency-key": "once"}
            _, first = await self.put("ads.example", **headers)
            _, again = await self.put("ads.example", **headers)
            assert first["revision"] == again["revision"]
            assert self.state() == (3, '["office.rpz"]')

        return Deferred.fromCoroutine(story())

    def test_wide_rules_are_kept_on_request(self) -> Deferred[None]:
        """An upload may be a third party's list."""

        async def story() -> None:
            for options, records in ("", 3), ("?wide_rules=true", 6):
                assert (await self.put("ads.example\n||*^\naddress=/de/", options))[0] == 200
                assert self.state()[0] == records

        return Deferred.fromCoroutine(story())

    def test_a_list_for_a_device_joins_its_own_rules_once(self) -> Deferred[None]:
        """The other clients don't get the list."""

        async def story() -> None:
            for text in ("a.example", "b.example"):
                assert (await self.put(text, "?device=10.0.0.7"))[0] == 200
            [own] = json.loads(self.node.store.shared_snapshot().setting("device_rules") or "")
            assert own == {"device": "10.0.0.7", "extra_block_lists": ["office.rpz"]}
            assert self.state() == (3, None)

        return Deferred.fromCoroutine(story())

    def test_each_version_gets_the_next_serial_without_a_warning(self) -> Deferred[None]:
        """Also one so long that its rows are staged.  A name that is there twice counts once."""

        async def story() -> None:
            long = "".join(f"ads{number}.example\n" for number in range(STAGED_NAMES_MIN))
            serials = []
            for text in ("a.example", "b.example", f"{long}ads1.example", f"{long}c.example"):
                status, made = await self.put(text)
                assert (status, made["notes"]) == (200, [])
                serials.append(made["zones"][0]["serial"])
            assert serials == sorted(set(serials))
            assert self.state()[0] == STAGED_NAMES_MIN + 3
            assert (made["extent"]["records_added"], made["extent"]["records_removed"]) == (1, 0)

        return Deferred.fromCoroutine(story())

    def test_a_web_page_is_no_list(self) -> Deferred[None]:
        """It may have words that look like names."""

        async def story() -> None:
            assert (await self.put("<!DOCTYPE html>\nWelcome\n"))[0] == 422
            assert self.state() == (0, None)

        return Deferred.fromCoroutine(story())

    def test_an_upload_is_refused_if_a_file_of_this_node_has_other_lists(self) -> Deferred[None]:
        """Else it looks as if the list were in force."""
        self.node.close()
        policy = {"policy": {"block_lists": []}}
        self.node = FakeNode(self.folder / "other", recursion=policy)

        async def story() -> None:
            status, problem = await self.put("ads.example")
            assert status == 409 and SETTING in str(problem)

        return Deferred.fromCoroutine(story())

    def test_rules_made_by_hand_and_names_of_own_zones_are_not_replaced(self) -> Deferred[None]:
        """Also if the policy zone with these rules is in force."""

        async def story() -> None:
            for line in ("ADD: ads.example.office.rpz CNAME .", f"SETTINGS {SETTING} office.rpz"):
                await self.say(line)
            before = self.state()
            assert before[0] and (await self.put("other.example"))[0] == 409
            assert (await self.put("other.example", name="x.office.rpz"))[0] == 409
            assert self.state() == before

        return Deferred.fromCoroutine(story())

    async def say(self, line: str) -> None:
        """Make a change on the console."""
        assert not (reply := await session_at(self.node).handle(line)).exit_status, reply

    def test_a_view_keeps_the_lists_that_it_followed_beside_the_new_one(self) -> Deferred[None]:
        """And no other client follows the new one."""
        self.node.close()
        self.node = FakeNode(
            self.folder / "other", recursion={"policy": {"block_lists": ["a.rpz"]}}
        )

        async def story() -> None:
            views = json.dumps([{"name": "kids", "networks": ["10.0.0.0/8"]}])
            await self.node.store.change(ME, Edits((PutSetting("views", views),)))
            assert (await self.put("ads.example", "?view=kids"))[0] == 200
            with self.node.store.snapshot() as snapshot:
                [view] = json.loads(snapshot.setting("views"))
            assert (view.get("block_lists"), view["extra_block_lists"]) == (None, ["office.rpz"])
            assert self.state() == (3, None)

        return Deferred.fromCoroutine(story())

    def test_a_view_in_the_file_must_name_the_list_there(self) -> Deferred[None]:
        """Else the upload would block nothing."""
        self.node.close()
        views = [{"name": "kids", "networks": ["10.0.0.0/8"], "block_lists": ["office.rpz"]}]
        self.node = FakeNode(self.folder / "other", views=views)

        async def story() -> None:
            assert (await self.put("ads.example", "?view=kids", "more.rpz"))[0] == 409
            assert (await self.put("ads.example", "?view=kids"))[0] == 200
            assert self.state() == (3, None)

        return Deferred.fromCoroutine(story())
