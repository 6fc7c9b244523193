"""The doors themselves: control socket, kv port, console; with a real reactor."""

import io
import json
import os
import pwd
import shutil
import socket
import stat
import tempfile
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from twisted.internet import reactor
from twisted.internet.defer import Deferred, ensureDeferred
from twisted.internet.threads import deferToThread
from twisted.trial.unittest import TestCase

from dns_node.features.zone_files.report import LoadReport
from dns_node.interfaces.console.console import Console
from dns_node.interfaces.console.ctl import NO_NODE, completions, run_ctl
from dns_node.interfaces.console.ctl_listener import REQUEST_OCTETS_MAX, ControlListener
from dns_node.interfaces.kv import KvListener
from dns_node.interfaces.listening import Ports
from dns_node.system.unix_socket import NAME, path_to_bind
from tests.interfaces.fake_node import FakeFiles, FakeNode, features_of, session_at
from tests.worlds import WORLD


class InterfaceTest(TestCase):
    """A node in a folder of its own; `listener` is stopped afterwards."""

    timeout = 20
    name = "data"
    settings: dict[str, Any] = {}

    def setUp(self) -> None:
        """Start the node and the door."""
        self.root = Path(tempfile.mkdtemp())
        self.folder = self.root / self.name
        self.folder.mkdir(parents=True)
        self.node = FakeNode(self.folder, reactor=reactor, **self.settings)
        self.begin()

    def begin(self) -> None:
        """Start the door."""

    def tearDown(self) -> Any:
        """Stop the door and the node."""
        done = ensureDeferred(self.end())

        def clean(result: Any) -> Any:
            self.node.close()
            shutil.rmtree(self.root)
            return result

        return done.addBoth(clean)

    async def end(self) -> None:
        """Stop the door."""


def in_thread(function: Callable[..., Any], *arguments: Any, **named: Any) -> Deferred[Any]:
    """Run a blocking client."""
    return deferToThread(function, *arguments, **named)


def ctl(folder: Path, *words: str, lines: list[str] | None = None) -> tuple[int, str, str]:
    """Return status, output and errors of ``dns-node ctl``."""
    out, err = io.StringIO(), io.StringIO()
    status = run_ctl(str(folder), words, out, err, iter(lines) if lines else None, world=WORLD)
    return status, out.getvalue(), err.getvalue()


class Unread(io.StringIO):
    """A pipe whose reader has gone."""

    def write(self, text: str) -> int:
        """Fail."""
        raise BrokenPipeError


class SlowFiles(FakeFiles):
    """Loading takes until it is *finished*."""

    def __init__(self) -> None:
        super().__init__()
        self.finished: Deferred[None] = Deferred()

    async def load(self, *arguments: Any, **options: Any) -> LoadReport:
        """Do a quarter, and wait."""
        *_, note_progress, _ = arguments
        note_progress(1, 4)
        await self.finished
        return self.report


class ControlInterfaceTest(InterfaceTest):
    """`dns-node ctl` against the socket."""

    def begin(self) -> None:
        """Listen."""
        self.files = SlowFiles()
        self.listener = ControlListener(
            reactor, self.node, features_of(self.node, self.files), str(self.folder)
        )
        self.listener.start()

    async def end(self) -> None:
        """Stop."""
        await self.listener.stop()

    async def test_the_status_is_that_of_the_verb_when_nobody_reads_its_output(self) -> None:
        err = io.StringIO()
        for verb, status in (("STATUS", 0), ("SHOW nowhere.example", 1)):
            done = await in_thread(run_ctl, str(self.folder), [verb], Unread(), err, world=WORLD)
            assert (done, err.getvalue()) == (status, "")

    async def test_a_long_reply_is_printed_line_for_line(self) -> None:
        names = [f"h{n:03}" for n in range(250)]
        lines = ["BEGIN", *(f"ADD: {name}.long.example A 192.0.2.1" for name in names), "COMMIT"]
        assert (await in_thread(ctl, self.folder, "-", lines=lines))[0] == 0
        status, out, _ = await in_thread(ctl, self.folder, "EXPORT", "long.example")
        found = [line.split(" ")[0] for line in out.splitlines() if line.endswith("192.0.2.1")]
        assert (status, found) == (0, names)

    async def test_exit_status_says_done_or_refused_or_unknown(self) -> None:
        status, out, _ = await in_thread(
            ctl, self.folder, "ADD:", "www.a.example", "A", "192.0.2.1"
        )
        assert status == 0 and out.splitlines()[-1].startswith("OK a.example. serial")
        status, out, _ = await in_thread(ctl, self.folder, "ADD:", "www.a.example", "CNAME", "x.")
        assert status == 1 and "REFUSED www.a.example.: nothing changed." in out
        status, out, _ = await in_thread(ctl, self.folder, "FROBNICATE")
        assert status == 1 and "not a verb" in out
        self.node.replica.is_lost = True
        status, out, _ = await in_thread(ctl, self.folder, "ADD:", "b.a.example", "A", "192.0.2.1")
        assert status == 2 and "UNKNOWN b.a.example. operation" in out

    async def test_the_socket_is_for_its_owner_only_and_history_names_the_user(self) -> None:
        path = self.folder / "control.sock"
        assert stat.S_IMODE(path.stat().st_mode) == 0o600
        await in_thread(ctl, self.folder, "ADD:", "www.a.example", "A", "192.0.2.1")
        _, out, _ = await in_thread(ctl, self.folder, "HISTORY")
        assert f"by ctl {pwd.getpwuid(os.getuid()).pw_name}" in out

    async def test_lines_of_standard_input_are_one_conversation_with_its_transaction(self) -> None:
        status, out, _ = await in_thread(lambda: ctl(self.folder, "-", lines=[
            "BEGIN\n", "ADD: x.a.example A 192.0.2.1\n", "ADD: y.a.example A 192.0.2.1\n",
            "COMMIT\n",
        ]))  # fmt: skip
        assert status == 0 and out.count("Added resource record") == 2

    async def test_a_line_that_is_too_long_is_refused_by_number_and_the_next_one_is_run(
        self,
    ) -> None:
        long = "ADD: l.a.example TXT " + f'"{"a" * 250}" ' * 1100
        status, out, err = await in_thread(lambda: ctl(self.folder, "-", lines=[
            "ADD: l1.a.example A 192.0.2.1\n", f"{long}\n", "ADD: l3.a.example A 192.0.2.3\n",
        ]))  # fmt: skip
        assert (status, err) == (1, "") and "line 2 is too long" in out
        status, out, _ = await in_thread(ctl, self.folder, "SHOW", "l3.a.example")
        assert status == 0 and "192.0.2.3" in out

    async def test_a_transaction_with_a_line_that_is_too_long_changes_nothing(self) -> None:
        status, _, _ = await in_thread(lambda: ctl(self.folder, "-", lines=[
            "BEGIN\n", "ADD: x.a.example A 192.0.2.1\n", f"ADD: {'y' * 99_999}\n", "COMMIT\n",
        ]))  # fmt: skip
        assert status == 1
        assert (await in_thread(ctl, self.folder, "SHOW", "x.a.example"))[0] == 1

    async def test_a_line_at_the_limit_is_taken_whatever_its_letters(self) -> None:
        value = '\u00fc"' * 20_000
        assert (await in_thread(ctl, self.folder, "KV", "SET", "k", value))[0] == 0
        status, out, _ = await in_thread(ctl, self.folder, "KV", "GET", "k")
        assert (status, out.strip()) == (0, value)

    async def test_shells_are_told_how_a_line_may_go_on(self) -> None:
        await in_thread(ctl, self.folder, "ADD:", "www.a.example", "A", "192.0.2.1")
        assert await in_thread(completions, str(self.folder), "SHOW w", world=WORLD) == [
            "www.a.example "
        ]
        assert await in_thread(completions, str(self.folder / "none"), "SHOW w", world=WORLD) == []

    async def test_begin_alone_is_refused_since_the_next_call_would_not_be_in_it(self) -> None:
        status, out, err = await in_thread(ctl, self.folder, "BEGIN")
        assert (status, out) == (1, "") and "- <FILE" in err

    async def test_requests_that_are_none_are_refused_and_those_after_them_answered(self) -> None:
        def talk() -> list[dict[str, Any]]:
            with socket.socket(socket.AF_UNIX) as link:
                with path_to_bind(str(self.folder)) as path:
                    link.connect(path)
                link.sendall(b'nonsense\n[1]\n{"line": 1}\n{"line": "HELP"}\n')
                found = []
                with link.makefile() as replies:
                    while sum("exit" in item for item in found) < 4:
                        found.append(json.loads(replies.readline()))
            return found

        items = await in_thread(talk)
        assert [item["exit"] for item in items if "exit" in item] == [1, 1, 1, 0]

    async def test_a_client_that_asks_hears_how_far_a_long_line_is(self) -> None:
        self.listener.progress_every_s = 0.01

        def talk() -> None:
            with socket.socket(socket.AF_UNIX) as link:
                with path_to_bind(str(self.folder)) as path:
                    link.connect(path)
                link.sendall(b'{"line": "LOAD x", "progress": true}\n{"line": "LOAD x"}\n')
                with link.makefile() as replies:
                    while "25 %" not in json.loads(replies.readline())["progress"]:
                        pass
                    reactor.callFromThread(self.files.finished.callback, None)
                    items = map(json.loads, replies)
                    assert any("exit" in item for item in items)
                    assert "text" in next(items), "no progress unless the client asks for it"

        await in_thread(talk)

    @pytest.mark.long
    async def test_an_endless_line_is_cut_off(self) -> None:
        def talk() -> bytes:
            with socket.socket(socket.AF_UNIX) as link:
                with path_to_bind(str(self.folder)) as path:
                    link.connect(path)
                try:
                    link.sendall(b"x" * (2 * REQUEST_OCTETS_MAX))
                    return link.makefile("rb").read()
                except OSError:
                    return b""

        await in_thread(talk)
        assert (await in_thread(ctl, self.folder, "HELP"))[0] == 0

    async def test_without_a_node_the_status_is_3_and_the_directory_is_named(self) -> None:
        await self.listener.stop()
        status, out, err = await in_thread(ctl, self.folder, "STATUS")
        assert (status, out) == (3, "") and str(self.folder) in err


class LongPathTest(ControlInterfaceTest):
    """A data directory whose path does not fit into a socket address."""

    name = "/".join(["x" * 60] * 4)


class KvInterfaceTest(InterfaceTest):
    """The kv text protocol."""

    settings = {"kv": {"connections": 8}}

    def begin(self) -> None:
        """Listen."""
        places = [("127.0.0.1", 0), ("127.0.0.2", 0)]
        self.listener = KvListener(reactor, self.node, Ports(reactor, "kv", places))
        self.port, self.other_port = self.listener.start()

    async def end(self) -> None:
        """Stop."""
        await self.listener.stop()

    def ask(self, octets: bytes) -> str:
        """Return the reply to one request, up to the end of the connection."""
        reply = b""
        try:  # Who is cut off at once may see it already while it connects.
            with socket.create_connection(("127.0.0.1", self.port), 8) as link:
                link.sendall(octets)
                while piece := link.recv(4096):
                    reply += piece
        except ConnectionResetError, BrokenPipeError:
            pass
        return reply.decode()

    async def test_the_table_of_the_protocol(self) -> None:
        for request, reply in (
            ("kv ping", "PONG"), ("kv get toto", "ERROR"), ("kv set toto titi  tata", "SUCCESS"),
            ("kv get toto", "titi  tata"), ("KV GET toto", "titi  tata"),
            ("kv del toto", "SUCCESS"), ("kv del toto", "SUCCESS"), ("kv get toto", "ERROR"),
            ("kv", "ERROR"),
            ("kv set lonely", "ERROR"), ("kv nonsense a", "ERROR"), ("hello", "ERROR"),
            ("kv join 127.0.0.1:4329 9", "ERROR"), ("kv leave 9", "ERROR"),
            ("kv join 127.0.0.1:4329 9 no-token", "ERROR"),
            (f"kv join 127.0.0.1:4329 9 {'5' * 64}", "SUCCESS"),
            (f"kv leave 9 {'5' * 64}", "SUCCESS"),
        ):  # fmt: skip
            assert await in_thread(self.ask, request.encode() + b"\n") == reply, request

    async def test_it_listens_on_each_of_its_addresses(self) -> None:
        def ping() -> bytes:
            with socket.create_connection(("127.0.0.2", self.other_port), 8) as link:
                link.sendall(b"kv ping\n")
                return link.recv(99)

        assert await in_thread(ping) == b"PONG"

    async def test_a_value_moves_no_terminal(self) -> None:
        assert await in_thread(self.ask, b"kv set evil \x1b[2J\x07 \xc2\x9b1A\n") == "SUCCESS"
        assert await in_thread(self.ask, b"kv get evil\n") == r"\x1b[2J\x07 \x9b1A"

    async def test_dns_records_can_neither_be_read_nor_changed(self) -> None:
        await in_thread(self.ask, b"kv ping\n")
        reply = await session_at(self.node).handle("ADD: db.a.example A 192.0.2.9")
        assert reply.exit_status == 0
        with self.node.store.snapshot() as snapshot:
            before = snapshot.digest()
        for request in (b"get KEY", b"del KEY", b'set KEY "db.a.example. 60 IN A 192.0.2.8"'):
            line = b"kv " + request.replace(b"KEY", b"db.a.example._1") + b"\n"
            assert "kv takes plain keys only" in await in_thread(self.ask, line), line
        with self.node.store.snapshot() as snapshot:
            assert snapshot.digest() == before

    async def test_other_octets_are_answered_error_at_once_and_so_is_an_endless_line(self) -> None:
        assert await in_thread(self.ask, b"rft") == "ERROR"
        assert await in_thread(self.ask, b"kv set a \xff\xfe\n") == "ERROR"
        assert await in_thread(self.ask, b"kv set a " + b"x" * 200_000) in ("ERROR", "")

    async def test_a_silent_peer_is_cut_off(self) -> None:
        self.node.settings = replace(
            self.node.settings, kv=replace(self.node.settings.kv, idle_s=0)
        )
        assert await in_thread(self.ask, b"kv pi") == ""

    async def test_strangers_are_answered_error(self) -> None:
        access = replace(self.node.settings.access, kv=("192.0.2.0/24",))
        self.node.settings = replace(self.node.settings, access=access)
        with self.assertLogs("dns_node.access") as logged:
            for _ in range(20):
                assert await in_thread(self.ask, b"kv ping\n") == "ERROR"
        assert len(logged.output) == 1


class ConsoleTest(InterfaceTest):
    """The console on a pipe."""

    def begin(self) -> None:
        """Start it on a pipe, printing into a string."""
        self.read, self.write = os.pipe()
        self.out = io.StringIO()
        self.quits = Deferred()
        self.console = Console(
            reactor, session_at(self.node),
            on_quit=lambda: self.quits.callback(None), descriptor=self.read, out=self.out,
            checkpoint_file=str(self.folder / "checkpoint"),
        )  # fmt: skip
        self.console.start()

    async def end(self) -> None:
        """End the input and wait for the thread."""
        self.console.stop()
        self.close_input()
        await in_thread(self.console._thread.join)
        os.close(self.read)

    def close_input(self) -> None:
        """End the input, once."""
        if self.write >= 0:
            os.close(self.write)
            self.write = -1

    async def test_lines_are_answered_in_order_and_quit_ends_it(self) -> None:
        os.write(self.write, b"ADD: a.b.example A 192.0.2.1\nSHOW a.b.example A\nQUIT\n")
        await self.quits
        lines = self.out.getvalue().splitlines()
        assert lines[-2:] == ["a.b.example. 3600 IN A 192.0.2.1", "OK bye"]
        assert "Added resource record for this entry." in lines

    async def test_a_long_line_is_refused_and_the_next_one_read(self) -> None:
        octets = b"ADD: " + b"y" * 300_000 + b"\nZONES\nQUIT\n"
        await in_thread(os.write, self.write, octets[:65536])
        rest = octets[65536:]
        while rest:
            rest = rest[await in_thread(os.write, self.write, rest[:65536]) :]
        await self.quits
        lines = self.out.getvalue().splitlines()
        assert sum("too long" in line for line in lines) == 1
        assert any(line.startswith("zone") for line in lines)

    async def test_the_end_of_the_input_ends_the_console_without_quitting(self) -> None:
        os.write(self.write, b"ADD: a.b.example A 192.0.2.1")
        self.close_input()
        await in_thread(self.console._thread.join)
        assert "OK b.example." in self.out.getvalue()
        assert not self.quits.called


def test_ctl_follows_no_link_to_another_socket(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("dns_node.interfaces.console.ctl.REPLY_TIMEOUT_S", 1.0)
    with socket.socket(socket.AF_UNIX) as other:
        other.bind(str(tmp_path / "other"))
        other.listen()
        assert run_ctl(str(tmp_path), ["STATUS"], err=io.StringIO(), world=WORLD) == NO_NODE
        (tmp_path / NAME).symlink_to(tmp_path / "other")
        assert run_ctl(str(tmp_path), ["STATUS"], err=io.StringIO(), world=WORLD) == NO_NODE
        other.setblocking(False)
        with pytest.raises(BlockingIOError):
            other.accept()


def test_ctl_tells_a_node_that_is_stopped_from_a_directory_that_is_not_there(
    tmp_path: Path,
) -> None:
    said = {}
    for name in ("", "nowhere"):
        err = io.StringIO()
        assert run_ctl(str(tmp_path / name), ["STATUS"], err=err, world=WORLD) == NO_NODE
        said[name] = err.getvalue()
    assert "stopped, or still starting" in said[""] and "no such" not in said[""]
    assert "there is no data directory" in said["nowhere"]
