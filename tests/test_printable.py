"""Nobody's text plays with the reader's terminal."""

import io
import json
import os
import termios
from contextlib import redirect_stderr, redirect_stdout

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.diagnostics import logs
from dns_node.diagnostics.printable import (
    counted,
    printable,
    printable_lines,
    say,
    say_report,
    to_copy,
    tolerate_encoding,
)
from dns_node.processes.supervisor.log import SupervisorLog

EVIL = "\x1b]0;owned\x07\x1b[2J\x9b1A\rOK\u202e"


@given(st.text())
def test_no_text_moves_the_cursor_or_turns_the_line(text):
    shown = printable(text)
    assert len(shown.splitlines()) <= 1
    for char in shown:
        assert char == "\t" or not (ord(char) < 32 or 127 <= ord(char) < 160)
        assert char not in "\u202a\u202b\u202d\u202e\u2066\u2067\u2068"
    shown.encode()


def test_what_people_write_stays_as_it_is():
    for text in ('TXT "größe\t100 €"', "नमस्ते\u200d", "👩\u200d💻", "a\xa0b"):
        assert printable(text) == text
    assert printable_lines("a\nb\x1b") == "a\nb\\x1b"


def printed(text, encoding, **options):
    stream = io.TextIOWrapper(io.BytesIO(), encoding)
    tolerate_encoding(stream, **options)
    say(text, stream)
    return stream.buffer.getvalue().decode(encoding)


def test_a_terminal_that_is_not_utf_8_gets_what_it_can_show():
    assert printed("größe … 例", "latin-1") == "größe ... \\u4f8b\n"


@pytest.mark.parametrize("encoding", ["ascii", "latin-1"])
def test_json_keeps_its_value_in_every_encoding(encoding):
    value = {"comment": "größe … 例 😀"}
    assert (
        json.loads(printed(json.dumps(value, ensure_ascii=False), encoding, is_json=True)) == value
    )


def written(write):
    stream = io.StringIO()
    write(stream)
    return stream.getvalue()


@pytest.mark.parametrize(
    "write",
    [
        lambda stream: say(EVIL, stream),
        lambda stream: SupervisorLog(stream, "text").say("error", EVIL),
        lambda stream: SupervisorLog(stream, "json").say("error", EVIL),
        lambda stream: stream.write(_logged(logs.TextFormatter())),
        lambda stream: stream.write(_logged(logs.JsonFormatter("node 0"))),
    ],
    ids=["terminal", "supervisor", "supervisor-json", "log", "log-json"],
)
def test_no_way_out_lets_an_escape_sequence_through(write):
    text = written(write)
    assert "owned" in text
    assert not set(text) & set("\x1b\x07\x9b\r\u202e"), repr(text)


def _logged(formatter):
    import logging

    try:
        raise ValueError(EVIL)
    except ValueError as error:
        info = (type(error), error, error.__traceback__)
    return formatter.format(logging.LogRecord("x", 40, "", 0, "%s", (EVIL,), info))


def test_a_count_of_one_has_a_singular():
    assert [counted(number, "zone") for number in range(3)] == ["0 zones", "1 zone", "2 zones"]


def test_an_error_breaks_between_words_on_a_terminal_but_not_in_a_pipe():
    message = "cannot listen on this address, because it is in use"
    screen, terminal = os.openpty()
    termios.tcsetwinsize(terminal, (24, 20))
    with open(screen) as shown, open(terminal, "w") as stream, redirect_stderr(stream):
        say(f"{message}\n", stream)
        rows = [row.rstrip() for row in iter(shown.readline, "\n")]
    assert max(map(len, rows)) <= 20
    assert " ".join(rows).split() == message.split()
    with redirect_stderr(io.StringIO()) as pipe:
        say(message, pipe)
    assert pipe.getvalue() == f"{message}\n"


def test_a_report_breaks_between_words_on_a_terminal_but_not_in_what_is_to_be_copied(capsys):
    sentence = "  To allow this server to transfer zones, run:"
    command, settings = "dns-node ctl SETTINGS a 'b  c'", '{\n  "rules": "allow transfer on a"\n}'
    report = f"{sentence} {to_copy(command)}\n{to_copy(settings)}\n"
    screen, terminal = os.openpty()
    termios.tcsetwinsize(terminal, (24, 20))
    with open(screen) as shown, open(terminal, "w") as stream, redirect_stdout(stream):
        say_report(report)
        before, after = "".join(iter(shown.readline, "\n")).split(command)
    assert max(map(len, before.splitlines())) <= 20
    assert (before.split(), after) == (sentence.split(), f"\n{settings}\n")
    say_report(report)
    assert capsys.readouterr().out == f"{sentence} {command}\n{settings}\n\n"
