"""Rights and zones that change, on another node, while a change is under way."""

import asyncio
from pathlib import Path

import pytest
from msgspec.structs import replace

from dns_node.cluster.operations.conditions import IsInZone, find_unmet
from dns_node.cluster.operations.secrets import PutAccount
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.accounts.accounts import NewAccount, find_actor, make_account
from dns_node.service.reports.answer import Done, Refused
from dns_node.service.requests.request import NO_OPTIONS, Edits, Options
from dns_node.wire.names import parse_name
from tests.interfaces.fake_node import ME, FakeNode
from tests.service.signed_node import other_node
from tests.service.test_rights import add, drop, load
from tests.worlds import WORLD

FORCED = Options(is_forced=True)


class LateNode(FakeNode):
    """Hears of what *others* do only after it has taken a request: before the leader decides it,
    or, if the leader *loses_locks*, after the node itself has prepared it."""

    def __init__(self, directory: Path, *, loses_locks: bool):
        super().__init__(directory)
        self.others: tuple = ()
        self._elsewhere, access = other_node(self), self.replica.access
        access.loses_locks = loses_locks
        if loses_locks:
            self.replica.propose = self._after_others(self.replica.propose)
        else:
            access.decide = self._after_others(access.decide)

    def _after_others(self, step):
        async def step_after_others(*arguments, **options):
            others, self.others = self.others, ()
            if others:
                assert isinstance(await self._elsewhere.change(ME, Edits(others), FORCED), Done)
            return await step(*arguments, **options)

        return step_after_others

    def account(self, *rules):
        """Return the actor that uses the token of a new account."""
        made = asyncio.run(make_account(self.store, ME, "tom", rules, bytes(24), rng=WORLD.rng))
        assert isinstance(made, NewAccount)
        with self.store.snapshot() as snapshot:
            actor = find_actor(snapshot, made.token, "http", "192.0.2.9")
        assert actor is not None
        return actor

    def change(self, actor, operation, options=NO_OPTIONS):
        """Let *actor* make a change."""
        return asyncio.run(self.store.change(actor, Edits((operation,)), options))


@pytest.fixture(params=[False, True], ids=["leader", "lost lock"])
def node(tmp_path, request):
    made = LateNode(tmp_path, loses_locks=request.param)
    assert isinstance(made.change(ME, add("www.example.com A 192.0.2.1")), Done)
    yield made
    made.close()


def replaced(node, **fields):
    """Return the operation that changes the account."""
    with node.store.snapshot() as snapshot:
        return PutAccount("tom", replace(snapshot.account("tom"), **fields))


@pytest.mark.parametrize("fields", [
    None, {"rules": ("allow read",)}, {"token_hash": "another"}, {"identity": "another"},
])  # fmt: skip
def test_an_account_that_lost_its_rights_meanwhile_changes_nothing(node, fields):
    actor = node.account("allow all")
    deleted = (PutAccount("tom", None),) if fields is None or "identity" in fields else ()
    node.others = deleted if fields is None else (*deleted, replaced(node, **fields))
    answer = node.change(actor, add("www.example.com A 192.0.2.2"))
    assert isinstance(answer, Refused)
    assert answer.code is Code.FORBIDDEN


def test_other_changes_of_an_account_do_not_disturb_it(node):
    actor = node.account("allow update")
    node.others = (replaced(node, totp_step=7),)
    assert isinstance(node.change(actor, add("www.example.com A 192.0.2.2")), Done)


def test_more_rights_count_at_once(node):
    actor = node.account("allow update")
    node.others = (replaced(node, rules=("allow update", "allow read")),)
    assert isinstance(node.change(actor, add("www.example.com A 192.0.2.2")), Done)


def test_a_record_does_not_get_into_a_zone_that_was_made_for_somebody_else(node):
    actor = node.account("allow update on example.com")
    node.others = (load("www.example.com", is_signed=False),)
    answer = node.change(actor, add("a.www.example.com A 192.0.2.2"))
    assert isinstance(answer, Refused)
    assert answer.code is Code.FORBIDDEN


def test_a_record_does_not_get_into_the_zone_above_one_that_was_dropped(node):
    assert isinstance(node.change(ME, load("www.example.com", is_signed=False), FORCED), Done)
    actor = node.account("allow update on www.example.com")
    node.others = (drop("www.example.com"),)
    answer = node.change(actor, add("a.www.example.com A 192.0.2.2"))
    assert isinstance(answer, Refused)
    assert answer.code is Code.FORBIDDEN


def test_force_does_not_end_the_signatures_of_a_zone_that_came_meanwhile(node):
    actor = node.account("allow create, update on zone.example")
    node.others = (load("zone.example"),)
    answer = node.change(actor, add("www.zone.example A 192.0.2.2"), FORCED)
    assert isinstance(answer, Refused)
    assert answer.code is Code.FORBIDDEN


def test_by_force_it_matters_whether_the_zone_is_signed(node):
    assert isinstance(node.change(ME, load("signed.example")), Done)
    now = {}
    for zone in ("example.com", "signed.example"):
        apex = parse_name(zone)
        with node.store.snapshot() as snapshot:
            now[zone] = [
                bool(find_unmet(snapshot, (IsInZone(apex, apex, has_signatures),)))
                for has_signatures in (True, False)
            ]
    assert now == {"example.com": [True, False], "signed.example": [False, True]}
    actor = node.account("allow update on example.com")
    assert isinstance(node.change(actor, add("b.example.com A 192.0.2.2"), FORCED), Done)
    assert IsInZone(parse_name("b.example.com"), parse_name("example.com"), False) in (
        node.replica.commands[-1].preconditions
    )
