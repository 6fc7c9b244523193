"""Scripts for the console: a transaction is all or nothing, however it is written or saved."""

import asyncio
import codecs
import io
import json
import os
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st
from twisted.internet import reactor
from twisted.internet.defer import Deferred

from dns_node.interfaces.console.console import Console
from dns_node.interfaces.console.ctl_listener import ControlListener
from dns_node.interfaces.console.json_session import JsonSession
from dns_node.interfaces.console.script_reader import ScriptDecoder, ScriptReader
from dns_node.interfaces.console.session import Session
from dns_node.service.changes.preparation import EDITS_MAX
from tests.driver.scripts import reported_range
from tests.interfaces.fake_node import FakeNode, ask, features_of, session_at
from tests.interfaces.test_listeners import InterfaceTest, ctl, in_thread
from tests.worlds import WORLD

ROOT = Path(__file__).parents[2]
ONE, TWO, BAD = "KV SET one 1", "KV SET two 2", "ADD: www.example.com A 999.0.2.1"
SCRIPT = "# caf\u00e9\n\nbegin\t\n\tkv set one caf\u00e9\nKV\tSET\ttwo\t2\nCommit: \t\n"
SAVED: dict[str, Callable[[str], bytes]] = {
    "as it is": str.encode,
    "CR LF": lambda text: text.replace("\n", "\r\n").encode(),
    "CR": lambda text: text.replace("\n", "\r").encode(),
    "no final newline": lambda text: text.removesuffix("\n").encode(),
    "UTF-8 with BOM": lambda text: text.encode("utf-8-sig"),
    "UTF-16": lambda text: text.replace("\n", "\r\n").encode("utf-16"),
    "UTF-16 big-endian": lambda text: codecs.BOM_UTF16_BE + text.encode("utf-16-be"),
}


@pytest.fixture(params=[Session, JsonSession])
def session(request: pytest.FixtureRequest, node: FakeNode) -> Session:
    """A session of `ctl`, with text or with JSON."""
    return request.param(session_at(node, "ctl").talk)


def run(session: Session, *lines: str) -> list[int]:
    """Return the exit status of each line."""
    return [ask(session, line).exit_status for line in lines]


def keys(node: FakeNode) -> dict[str, str]:
    """Return what the lines `ONE` and `TWO` have stored."""
    replies = {key: ask(session_at(node), f"KV GET {key}") for key in ("one", "two")}
    return {key: reply.lines[0] for key, reply in replies.items() if reply.exit_status == 0}


@pytest.mark.parametrize("begin", [
    "begin", "BEGIN:", " Begin\t", "\ufeffBEGIN", "\u00a0BEGIN\u00a0", "\u200bBEGIN",
    'BEGIN reason="a move" wait=all force',
])  # fmt: skip
def test_begin_collects_the_lines_into_one_change(session, node, begin):
    before = node.machine.revision()
    assert run(session, begin, ONE, TWO, "COMMIT") == [0] * 4
    assert (keys(node), node.machine.revision()) == ({"one": "1", "two": "2"}, before + 1)


def test_a_transaction_fails_once_at_the_line_that_passes_the_limit(node):
    session = session_at(node, "ctl")
    lines = ["BEGIN", *[ONE] * EDITS_MAX, TWO, TWO, BAD, "COMMIT"]

    async def play():
        return [(await session.handle(line)).exit_status for line in lines]

    assert asyncio.run(play()) == [0] * (1 + EDITS_MAX) + [1, 0, 0, 1]
    assert session.talk.transaction is None and keys(node) == {}


@pytest.mark.parametrize("end", ["COMMIT", "ABORT", "rollback", "\ufeffcommit"])
def test_the_lines_of_a_transaction_are_taken_together_but_never_its_end(session, end):
    run(session, "BEGIN")
    assert asyncio.run(session.start([ONE, BAD, TWO, end, ONE])) == 3
    assert asyncio.run(session.start([end, ONE])) == 1


@pytest.mark.parametrize("begin", [
    "BEGIN;", "BEGIN TRANSACTON", "begin work;", "START TRANSACTON", "START", "BEGIN_TRANSACTION",
    "BEGIN dry run", "BEGIN --dry-rn", "BEGIN wait=never", 'BEGIN reason="open', "BEGIN view=a",
    "BEGIN reason= reason=", "BEGIN # move", "dry-run BEGIN", "BEIGN", "BGIN", "BEGINN", "BEG IN",
    '"BEGIN"', "ctl BEGIN", "dns-node> BEGIN", "1 BEGIN", "zone-begin example.com", ":BEGIN",
    "\uff22\uff25\uff27\uff29\uff2e", "\u0412\u0415GIN", "BEGIN\u200b", "\udcffBEGIN",
    "BEGIN \udcff", "\u00ef\u00bb\u00bfBEGIN",
    pytest.param("BEGIN " + "x" * 70_000, id="too long"),
])  # fmt: skip
def test_no_line_runs_after_a_begin_with_a_mistake(session, node, begin):
    assert run(session, begin, ONE, "COMMIT", TWO) == [1, 0, 1, 1]
    assert keys(node) == {}


@pytest.mark.parametrize("line", [
    "FROBNICATE", "ADDD: begin.example.com A 192.0.2.1", "STAT", "LOGIN a b", "ADD: begin A x", BAD,
])  # fmt: skip
def test_other_mistakes_outside_of_a_transaction_do_not_stop_a_script(session, node, line):
    assert run(session, line, ONE) == [1, 0]
    assert keys(node) == {"one": "1"}


@pytest.mark.parametrize("line", [
    BAD, "BEGIN", "BEGIN;", "UNDO 1", f"{TWO} dry-run", "KV SET two \udcff", "COMIT", "COMMIT;",
    "COMMIT wait=never", "ROLBACK", 'ADD: a.example.com TXT "\ud800"',
    pytest.param("KV SET two " + "x" * 70_000, id="too long"),
])  # fmt: skip
def test_one_bad_line_fails_the_transaction_and_the_changes_after_it(session, node, line):
    assert run(session, "BEGIN", ONE, line, TWO, "COMMIT", TWO, "ZONES") == [0, 0, 1, 0, 1, 1, 0]
    assert keys(node) == {}


def test_a_refused_commit_stops_later_changes_but_not_another_transaction(session, node):
    assert run(session, "BEGIN if-revision=99", ONE, "COMMIT", ONE) == [0, 0, 1, 1]
    assert run(session, "BEGIN", TWO, "COMMIT") == [0, 0, 0]
    assert keys(node) == {"two": "2"}


def test_a_commit_with_an_unknown_outcome_stops_later_changes(session, node):
    node.replica.is_lost = True
    assert run(session, "BEGIN", ONE, "COMMIT") == [0, 0, 2]
    node.replica.is_lost = False
    assert run(session, TWO) == [1]


@pytest.mark.parametrize("end", ["COMMIT", "ABORT"])
def test_changes_run_again_after_a_transaction_that_has_not_failed(session, node, end):
    assert run(session, "BEGIN", ONE, end, TWO) == [0] * 4
    assert "two" in keys(node)


@pytest.mark.parametrize(("begin", "commit", "status"), [
    ("dry-run", "", 0), ("", "dry-run", 0), ("dry-run", "dry-run", 0), ("dry-run", "force", 0),
    ("if-revision=99", "wait=all", 1), ("wait=node", "wait=all", 1), ("reason=a", "reason=b", 1),
])  # fmt: skip
def test_options_of_begin_and_commit_count_together(session, node, begin, commit, status):
    assert run(session, f"BEGIN {begin}", ONE, f"COMMIT {commit}") == [0, 0, status]
    assert keys(node) == {}


def test_the_reason_of_begin_is_in_the_history(session, node):
    run(session, 'BEGIN reason="a move"', ONE, "COMMIT wait=all")
    assert node.replica.commands[-1].reason == "a move"


def test_quit_inside_a_transaction_is_a_failure(console):
    run(console, "BEGIN", ONE)
    reply = ask(console, "QUIT")
    assert (reply.exit_status, reply.is_quit) == (1, True)


def decode(*pieces: bytes, characters_max: int = 100) -> list[str]:
    """Return the lines of a script that arrives in *pieces*."""
    decoder = ScriptDecoder(characters_max)
    return [line for piece in (*filter(None, pieces), b"") for line in decoder.feed(piece)]


@pytest.mark.parametrize("how", SAVED)
@given(size=st.integers(1, 30))
def test_a_script_has_the_same_lines_however_it_is_saved_and_arrives(how, size):
    octets = SAVED[how](SCRIPT)
    pieces = (octets[start : start + size] for start in range(0, len(octets), size))
    assert decode(*pieces) == SCRIPT.splitlines()


def test_a_short_first_line_is_not_held_back():
    assert ScriptDecoder(100).feed(b"?\n") == ["?"]


def test_a_line_that_is_too_long_is_cut_and_does_not_become_two():
    assert decode(b"aaaaaa", b"aaaaaa\nb", characters_max=3) == ["aaaa", "b"]


@pytest.mark.parametrize("unfinished", [b"ADD: c", b"ADD: example.com MX (\n"])
def test_only_complete_lines_are_waiting(unfinished):
    source, sink = os.pipe()
    with open(source, "rb"), open(sink, "wb", buffering=0) as pipe:
        reader = ScriptReader(source, 100, world=WORLD)
        pipe.write(b"first\na\n")
        assert next(reader) == "first"
        pipe.write(b"b\n" + unfinished)
        assert reader.waiting() == ["a", "b"]
        reader.skip(1)
        assert next(reader) == "b"


class CtlTest(InterfaceTest):
    """`dns-node ctl -` against the socket."""

    timeout = 120

    def begin(self) -> None:
        """Listen."""
        self.interface = ControlListener(
            reactor, self.node, features_of(self.node), str(self.folder)
        )
        self.interface.start()

    async def end(self) -> None:
        """Stop."""
        await self.interface.stop()

    async def pipe(self, octets: bytes, *options: str) -> subprocess.CompletedProcess[bytes]:
        """Run the command with *octets* as its standard input."""
        words = [sys.executable, "-m", "dns_node", "ctl", "--data-dir", str(self.folder)]
        return await in_thread(lambda: subprocess.run(
            [*words, *options, "-"], input=octets, capture_output=True, cwd=ROOT
        ))  # fmt: skip

    async def test_a_script_from_windows_is_one_change(self) -> None:
        done = await self.pipe(SAVED["UTF-16"](SCRIPT))
        assert (done.returncode, keys(self.node)) == (0, {"one": "caf\u00e9", "two": "2"})

    async def test_a_script_that_would_be_misread_changes_nothing(self) -> None:
        for octets in ONE.encode("utf-16-le"), ONE.encode("utf-32"), ONE.encode("utf-16")[:-1]:
            done = await self.pipe(octets)
            assert done.returncode and b"UTF-16" in done.stderr and not keys(self.node)

    async def test_waiting_lines_get_their_own_replies_and_numbers(self) -> None:
        lines = [f"ADD: h{n}.example.com A 192.0.2.1" for n in range(100)]
        lines[50:53] = "ADD: h1.example.com CNAME x.", "ADD: example.com MX (", "10 h1.example.com)"
        done = await self.pipe("\n".join([*lines, "UNDO"]).encode())
        assert (done.returncode, done.stdout.count(b"\nOK ")) == (1, 99)
        assert f"51: {lines[50]}".encode() in done.stderr
        undo = next(self.node.store.shared_snapshot().histories())
        assert undo.zones[0].diff[0].owner.startswith(b"\3h99")

    async def test_an_interruption_reports_the_lines_that_started_together(self) -> None:
        script = "".join(f"ADD: h{n}.example.com A 192.0.2.1\n" for n in range(9))
        words = [sys.executable, "-m", "dns_node", "ctl", "--data-dir", str(self.folder), "-"]
        with open("/dev/full", "w") as full:
            done = await in_thread(lambda: subprocess.run(
                words, input=script, stdout=full, stderr=subprocess.PIPE, text=True, cwd=ROOT
            ))  # fmt: skip
        assert done.returncode and reported_range(done.stderr) == (0, 9)

    async def test_a_dry_run_covers_the_waiting_lines(self) -> None:
        before = self.node.machine.revision()
        done = await self.pipe(b"\n" + b"ADD: www.example.com A 192.0.2.1\n" * 3, "--dry-run")
        assert (done.returncode, self.node.machine.revision()) == (0, before)

    async def test_a_script_that_ends_inside_a_transaction_fails(self) -> None:
        status, out, _ = await in_thread(lambda: ctl(self.folder, "-", lines=["BEGIN", ONE]))
        assert status == 1 and out.splitlines()[-1].startswith("REFUSED")
        done = await self.pipe(f"BEGIN\n{ONE}\n".encode(), "-o", "json")
        assert (done.returncode, json.loads(done.stdout)["status"]) == (1, 409)
        assert keys(self.node) == {}

    async def test_the_summary_of_a_script_is_not_on_standard_output(self) -> None:
        lines = [ONE, BAD, *[TWO] * 8]
        _, out, err = await in_thread(lambda: ctl(self.folder, "-", lines=lines))
        assert f"2: {BAD}" in err and BAD not in out

    async def test_begin_with_an_option_is_refused_as_a_call_of_its_own(self) -> None:
        for words in (["BEGIN", "dry-run"], ["begin;"], ["START", "TRANSACTION"]):
            assert (await in_thread(ctl, self.folder, *words))[0] == 1


class Printed(io.StringIO):
    """Output that calls *on_refusal* in the reactor when a refusal is printed."""

    def __init__(self, on_refusal: Callable[[], None]):
        super().__init__()
        self._on_refusal = on_refusal

    def write(self, text: str) -> int:
        """Keep *text*."""
        if any(line.startswith("REFUSED") for line in text.splitlines()):
            reactor.callFromThread(self._on_refusal)
        return super().write(text)


class StandardInputTest(InterfaceTest):
    """The node's own standard input, as a pipe."""

    def begin(self) -> None:
        """Start the console."""
        self.read, write = os.pipe()
        self.input = open(write, "wb", buffering=0)  # noqa: SIM115
        self.refused: Deferred[None] = Deferred()
        self.quits: Deferred[None] = Deferred()
        self.console = Console(
            reactor, session_at(self.node), on_quit=lambda: self.quits.callback(None),
            descriptor=self.read, checkpoint_file=str(self.folder / "checkpoint"),
            out=Printed(lambda: None if self.refused.called else self.refused.callback(None)),
        )  # fmt: skip
        self.console.start()

    async def end(self) -> None:
        """Stop it."""
        self.console.stop()
        self.input.close()
        os.close(self.read)

    async def test_the_end_of_the_input_inside_a_transaction_is_refused(self) -> None:
        self.input.write(SAVED["CR"](f"# a comment\nBEGIN\n{ONE}\n"))
        self.input.close()
        await self.refused
        assert keys(self.node) == {}

    async def test_changes_that_were_sent_with_a_failed_transaction_are_not_run(self) -> None:
        self.input.write(f"BEGIN\n{BAD}\nCOMMIT\n{ONE}\n{TWO}\nQUIT\n".encode())
        await self.quits
        assert keys(self.node) == {}

    async def test_a_change_that_is_sent_after_the_refusal_is_run(self) -> None:
        self.input.write(f"BEGIN\n{BAD}\nCOMMIT\n".encode())
        await self.refused
        self.input.write(f"{ONE}\nQUIT\n".encode())
        await self.quits
        assert keys(self.node) == {"one": "1"}


def test_abort_ends_a_transaction_that_is_a_dry_run(session, node):
    assert run(session, "BEGIN dry-run", ONE, "ABORT", TWO) == [0] * 4
    assert keys(node) == {"two": "2"}
