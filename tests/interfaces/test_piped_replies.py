"""Lines that travel together get the same replies, and leave the same store, as one at a time."""

import re
import shutil
from collections import deque
from contextlib import closing
from random import Random

import pytest

from dns_node.interfaces.console.conversation import Conversation
from dns_node.interfaces.console.json_session import JsonSession
from dns_node.interfaces.console.session import Session
from dns_node.service.access.rules import known_rules
from dns_node.service.requests.request import Actor
from dns_node.store.generation import store_directory
from tests.cluster.operations.keyrings import first_keyring
from tests.interfaces.fake_node import FakeNode, ask, session_at
from tests.service.test_leader_service import start
from tests.work import count_calls

SETUP = """\
SETTINGS views [{"name": "kids", "networks": ["10.0.0.0/8"]}]
ADD: sub.plain.test TXT text name-only
ADD: kept.plain.test TXT text
ADD: 9.2.0.192.in-addr.arpa PTR kept.test.
ADD: kept.signed.test TXT text
REPLACE: zone=plain.test sub.plain.test NS a.plain.test.
ADD: brief.test TXT text
REVERSE plain.test on
DNSSEC signed.test on ed25519
"""
"""Ed25519 signatures are deterministic, so that the digests of two stores can be compared."""
ADMIN = Actor("ctl", "admin")
TENANT = Actor(
    "ctl", "tenant", known_rules(("allow update on plain.test", "allow read on brief.test"))
)


def open_node(folder):
    node = FakeNode(folder)
    node.store.keys = lambda: first_keyring()[1]
    return closing(node)


@pytest.fixture(scope="module")
def prepared(tmp_path_factory):
    folder = tmp_path_factory.mktemp("prepared")
    with open_node(folder) as node:
        for line in SETUP.splitlines():
            reply = ask(session_at(node), line)
            assert reply.exit_status == 0, reply.lines
    return folder


def pipe(session, lines, at_once=512):
    """Return the replies to *lines*, of which up to *at_once* have arrived together."""
    soon, replies = deque(), []
    session.talk.api.replica.access.call_soon = soon.append

    async def run():
        while waiting := lines[len(replies) :][:at_once]:
            for line in waiting[: await session.start(waiting)]:
                replies.append(await session.handle(line))  # noqa: PERF401

    start(run())
    while soon:
        soon.popleft()()
    assert len(replies) == len(lines)
    return replies


def compare(prepared, folder, lines, kind=Session, actor=ADMIN):
    def play(at_once):
        shutil.copytree(store_directory(prepared), store_directory(folder / str(at_once)))
        with open_node(folder / str(at_once)) as node:
            replies = pipe(kind(Conversation(node, node.features, actor)), lines, at_once)
            return replies, node.store.shared_snapshot().digest()

    (alone, digest), (together, other_digest) = play(1), play(512)
    for line, expected, reply in zip(lines, alone, together, strict=True):
        assert not re.match("ERROR|.*internal error", " ".join(reply.lines)), line
        assert reply == expected, line
    assert other_digest == digest


def random_change(rng, zone):
    def name():
        return rng.choice(["", "a.", "a.", "b.", "a.b.", "*.", "sub."]) + zone

    data = {
        "A": f"192.0.2.{rng.randint(1, 2)}",
        "TXT": rng.choice(["text", f'"v=spf1 include:{name()} -all"']),
        "MX": f"10 {name()}.",
    }
    rrtype = rng.choice([*data, *data, "A", "CNAME", "CNAME", "NS", "DNAME"])
    record = f"{name()} {rrtype} {data.get(rrtype, name() + '.')}"
    option = rng.choice([""] * 6 + ["view=kids", "view=kids", "wait=all", f"zone={zone}"])
    weights = {
        f"ADD: {option} {record}": 8,
        f"REPLACE: {option} {record}": 2,
        f"REMOVE: {option} {record}": 1,
        f"REMOVE: {option} {name()} {rrtype}": 2,
        f"REMOVE: {option} {name()} ANY": 6,
        f"HIDE {name()} view=kids": 1,
        f"COMMENT {name()} A a note": 1,
    }
    return rng.choices(list(weights), weights.values())[0]


def random_script(rng):
    for _ in range(8):
        zone = rng.choice(["plain.test", "plain.test", "signed.test", "brief.test"])
        yield from (random_change(rng, zone) for _ in range(rng.randrange(24)))
        end = rng.choice(["COMMIT", "ABORT"])
        others = [
            ["# a comment", ""],
            ["UNDO", "UNDO"],
            [f"SHOW a.{zone}"],
            ["ADD: nonsense"],
            [f"SETTINGS default_ttl_s {rng.randint(60, 62)}"],
            [f"ROUTE add b.{zone} 192.0.2.53"],
            [f"{random_change(rng, zone)} dry-run"],
            ["BEGIN", f"ADD: t.{zone} TXT {rng.random()}", f"REMOVE: a.{zone} A", end],
        ]
        yield from rng.choice(others)


SEEDS = [*range(4), *(pytest.param(each, marks=pytest.mark.soak) for each in range(4, 60))]


@pytest.mark.parametrize("seed", SEEDS)
def test_a_random_script_has_the_same_replies_and_effects(prepared, tmp_path, seed):
    kind, actor = [(Session, ADMIN), (JsonSession, ADMIN), (Session, TENANT)][seed % 4 % 3]
    compare(prepared, tmp_path, list(random_script(Random(seed))), kind, actor)


@pytest.mark.parametrize(
    "script",
    [
        "ADD: x.@ MX 10 mail.@.; ADD: mail.@ A 192.0.2.1; REMOVE: mail.@ A; REMOVE: x.@ MX",
        "ADD: a.b.@ TXT x; ADD: b.@ NS ns.test.; ADD: c.b.@ TXT x; REMOVE: b.@ NS",
        "ADD: *.@ A 192.0.2.1; ADD: a.b.@ TXT x; ADD: b.b.@ TXT x; REMOVE: *.@ A",
        "ADD: a.@ TXT x view=kids; REMOVE: a.@ TXT; REMOVE: a.@ TXT view=kids",
        "ADD: sub.plain.test NS b.test.; REPLACE: sub.plain.test NS a.plain.test.",
        "ADD: @ CNAME a.test.; REPLACE: @ TXT x; REMOVE: @ TXT; ADD: @ TXT y",
    ],
)
def test_a_reply_does_not_depend_on_later_lines(prepared, tmp_path, script):
    compare(prepared, tmp_path, script.replace("@", "brief.test").split("; "))


def test_a_line_costs_the_same_in_a_long_series(console):
    def calls_per_line(count):
        zone = f"z{count}.test"
        pipe(console, [f"ADD: *.{zone} A 192.0.2.1"])
        lines = [f"ADD: h{n:03}.{zone} TXT text" for n in range(count)]
        lines += [f"REMOVE: h{n:03}.{zone} TXT" for n in range(count // 4)]
        return count_calls(lambda: pipe(console, lines)) / count

    assert calls_per_line(8) * 1.1 > calls_per_line(64)
