"""The line editor, as it appears on the screen of a terminal."""

import contextlib
import shlex
import signal
import sys
import termios
from collections.abc import Iterator
from pathlib import Path

import pytest

from dns_node.interfaces.console.history_file import append_history, read_history
from tests.pty_terminal import PtyTerminal

ROOT = str(Path(__file__).parents[2])
PROGRAM = """
import select, sys
from dns_node.interfaces.console.line_reader import open_reader
from dns_node.interfaces.console.tab_key import last_word

WORDS = ("view=", "zones/", "kids ", "kitchen ", '"two words" ')
complete = lambda line: [word for word in WORDS if word.startswith(last_word(line))]
reader = open_reader(complete, "history", keeps_keyboard=True)
while True:
    line = reader.read("> ")
    if line == "slow":
        reader.show_progress("working")
        while not reader.poll_interrupt():
            select.select([0], [], [])
        reader.show_progress("")
    reader.say(f"got {line!r} {'prompt_toolkit' in sys.modules}")
"""
COMMAND = [sys.executable, "-c", PROGRAM]


@pytest.fixture
def window(tmp_path: Path) -> Iterator[PtyTerminal]:
    """An editor with two lines in its history."""
    (tmp_path / "history").write_text("SHOW old.example\nZONES\n")
    with contextlib.closing(PtyTerminal(COMMAND, tmp_path, PYTHONPATH=ROOT)) as made:
        made.wait_for_line(">")
        yield made


def test_tab_completes_or_lists_above_a_line_of_several_rows(window: PtyTerminal) -> None:
    window.complete('"tw', 'words"')
    window.complete("z", "zones/")
    window.complete(" v", "view=")
    window.type("\r")
    window.wait_for("""got '"two words" zones/ view='""")
    window.type("x" * 78 + "y k\t\t")
    window.wait_for("kitchen")
    window.wait_for_line("y ki")
    assert window.rows[-4].startswith("got")
    assert window.rows[-3].split() == ["kids", "kitchen"]


def test_a_pasted_tab_never_completes(window: PtyTerminal) -> None:
    window.type("kid\t\tz\t\r")
    window.wait_for(r"got 'kid\t\tz\t'")


def test_a_typed_record_continues_inside_parentheses(window: PtyTerminal) -> None:
    window.type("ADD: a MX ( 10\r")
    window.wait_for_line("(...)>")
    window.type("b )\r")
    window.wait_for("got 'ADD: a MX ( 10 b )'")


def test_the_history_of_an_earlier_session_is_searched(window: PtyTerminal) -> None:
    window.type("\x12old\r")
    window.wait_for("got 'SHOW old.example'")


def test_ctrl_c_during_a_command_drops_the_rest_of_a_paste(window: PtyTerminal) -> None:
    window.paste("slow\rDROP a")
    window.type("\r")
    window.wait_for_line("working")
    window.type("DROP b\r\x03\x03next\r")
    window.wait_for("got 'next'")
    assert [row.split("'")[1] for row in window.rows if row.startswith("got")] == ["slow", "next"]


def test_a_fatal_signal_restores_the_terminal(window: PtyTerminal) -> None:
    window.popen.terminate()
    assert window.popen.wait(20) == -signal.SIGTERM
    assert termios.tcgetattr(window.master)[3] & termios.ECHO


@pytest.mark.needs("bash")
def test_a_job_keeps_its_line_while_it_is_in_the_background(tmp_path: Path) -> None:
    script = f"set -m; {shlex.join(COMMAND)}; bg >/dev/null; echo away; read; fg >/dev/null"
    with contextlib.closing(PtyTerminal(["bash", "-c", script], tmp_path, PYTHONPATH=ROOT)) as job:
        job.wait_for_line(">")
        job.type("half\x1a")
        job.wait_for("away")
        job.type("for the shell\r")
        job.wait_for_line("> half")
        job.type("\r")
        job.wait_for("got 'half'")


def test_a_dumb_terminal_works_without_the_library(tmp_path: Path) -> None:
    with contextlib.closing(PtyTerminal(COMMAND, tmp_path, PYTHONPATH=ROOT, TERM="dumb")) as dumb:
        dumb.wait_for_line(">")
        dumb.type("kid\tx\r")
        dumb.wait_for(r"got 'kid\tx'")


@pytest.mark.parametrize(
    "text",
    [
        "ACME set key-id=1 PASSWORD=hunter2",
        "ACOUNT dhcp tsig hmac-sha256:hunter2",
        'SETTINGS backends [{"password":\n"hunter2"}]',
        "LIST add https://me:hunter2@example.com/list",
        "LIST add https://example.com/list?auth=hunter2",
    ],
)
def test_the_history_file_is_private_and_has_no_secrets(tmp_path: Path, text: str) -> None:
    path = tmp_path / "history"
    path.write_text("ACCOUNT old tsig hmac-sha256:hunter2\n")
    for each in ("ZONES", text, "BEGIN\nCOMMIT"):
        append_history(str(path), each)
        assert "hunter2" not in path.read_text()
    assert read_history(str(path)) == ["ZONES", "BEGIN", "COMMIT"]
    assert path.stat().st_mode & 0o077 == 0
