"""`dns-node ctl` follows the conventions of the shell."""

import contextlib
import io
import json
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest
from twisted.internet import reactor

from dns_node.__main__ import main
from dns_node.interfaces.console.ctl_listener import ControlListener
from tests.interfaces.fake_node import features_of
from tests.interfaces.test_listeners import InterfaceTest, in_thread
from tests.interfaces.test_scripts import keys
from tests.pty_terminal import PtyTerminal

ROOT = Path(__file__).resolve().parents[2]


class ShellTest(InterfaceTest):
    """The command against a node's control socket."""

    timeout = 120

    def begin(self) -> None:
        """Listen."""
        folder = str(self.folder)
        self.listener = ControlListener(reactor, self.node, features_of(self.node), folder)
        self.listener.start()
        self.command = [sys.executable, "-m", "dns_node", "ctl", "--data-dir", folder]

    async def end(self) -> None:
        """Stop."""
        await self.listener.stop()

    async def ctl(self, *words: str) -> str:
        """Return the output of a command that succeeds."""
        with contextlib.redirect_stdout(io.StringIO()) as out:
            status = await in_thread(main, [*self.command[3:], *words])
        assert status == 0, (words, out.getvalue())
        return out.getvalue()

    def process(self, *words: str, **streams: Any) -> Any:
        """Run the command in a process of its own."""
        streams = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, **streams}
        return in_thread(lambda: subprocess.run([*self.command, *words], cwd=ROOT, **streams))

    async def test_a_dry_run_and_help_change_nothing_in_any_position(self) -> None:
        for words in (["KV", "SET", "one", "v"], ["KV SET one v"], ["kv:SET -- one", "v"]):
            for at in range(len(words) + 1):
                for flag in ("--dry-run", "--dry_run", "--help", "-h"):
                    await self.ctl(*words[:at], flag, *words[at:])
        assert keys(self.node) == {}

    async def test_an_option_after_the_verb_is_not_data(self) -> None:
        for option in ("-o json", "-ojson", "-o=json", "--output json", "--output=json -n0"):
            assert json.loads(await self.ctl("KV", "SET", "one", "-oX9", *option.split()))
            assert keys(self.node) == {"one": "-oX9"}

    async def test_two_dashes_end_the_options(self) -> None:
        await self.ctl("KV", "SET", "one", "--", "--dry-run", "-o", "json")
        await self.ctl("--", "KV", "SET", "two", "--help")
        assert keys(self.node) == {"one": "--dry-run -o json", "two": "--help"}

    async def test_an_option_before_the_verb_keeps_its_value_whole(self) -> None:
        await self.ctl("--reason", 'a 5" disk', "KV", "SET", "one", "v")
        assert keys(self.node) == {"one": "v"}
        assert json.dumps('a 5" disk') in await self.ctl("HISTORY", "-ojson")

    async def test_a_dry_run_of_a_script_changes_nothing(self) -> None:
        script = b"KV SET one 1\n\n# note\nBEGIN\nKV SET two 2\nCOMMIT\nKV SET -- one 3\n"
        done = await self.process("--dry-run", "-", input=script)
        assert (done.returncode, keys(self.node)) == (0, {})

    async def test_a_redirected_error_reaches_standard_error_but_no_file_twice(self) -> None:
        apart = await self.process("EXPORT", "missing.example")
        together = await self.process("EXPORT", "missing.example", stderr=subprocess.STDOUT)
        assert apart.stdout == apart.stderr == together.stdout != b""

    async def test_without_a_verb_a_terminal_gets_a_console_with_colour(self) -> None:
        def converse() -> int:
            terminal = PtyTerminal(self.command, ROOT, HOME=str(self.root), NO_COLOR="")
            with contextlib.closing(terminal):
                terminal.wait_for("ctl>")
                terminal.complete("half a line\x03BEGI", "BEGIN")
                terminal.type("\r")
                terminal.wait_for("(transaction)>")
                terminal.type("SHWO\r")
                terminal.wait_for("failed")
                terminal.wait_for_line("ctl (failed transaction)>")
                terminal.type("ABORT\r")
                terminal.wait_for_line("ctl>")
                terminal.type("BEGIN\rKV SET one v\rCOMMIT\rquit\r")
                rows = terminal.screen.buffer.values()
                terminal.wait_until(lambda: any(row[0].fg == "green" for row in rows))
                return terminal.popen.wait(30)

        assert (await in_thread(converse), keys(self.node)) == (0, {"one": "v"})


@pytest.mark.parametrize(
    "line",
    ["--frob STATUS", "STATUS -o", "STATUS -o xml", "--view kids -", "KV SET k -nams",
     "--reason --dry-run KV SET k v", "KV SET k v -n --dry-run"],
)  # fmt: skip
def test_a_doubtful_command_line_is_a_usage_error(tmp_path: Path, line: str) -> None:
    with pytest.raises(SystemExit, match="64"):
        main(["ctl", "--data-dir", str(tmp_path), *line.split()])


@pytest.mark.parametrize(("line", "status"), [("--help", 0), ("KV --help", 0), ("HELP KV", 3)])
def test_help_needs_no_node(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], line: str, status: int
) -> None:
    assert main(["ctl", "--data-dir", str(tmp_path), *line.split()]) == status
    assert "KV" in capsys.readouterr().out


def test_ctl_and_health_import_nothing_that_is_slow() -> None:
    code = "import sys, dns_node.cli.ctl_command, dns_node.cli.health_check; print(*sys.modules)"
    loaded = subprocess.check_output([sys.executable, "-S", "-c", code], cwd=ROOT, text=True)
    assert not {"dataclasses", "subprocess"} & set(loaded.split())
