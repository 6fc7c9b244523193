"""Secrets come from a file, standard input, the environment or a terminal, never from arguments."""

import os
import pty
import subprocess
import sys
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.config.secret_input import SecretSpec, find_secret, parse_secret, read_secret
from dns_node.diagnostics.errors import InputError

WANTED = SecretSpec("join token", "--token-file", "DNS_NODE_TOKEN")
ROOT = Path(__file__).resolve().parents[2]

READ = """
import sys
from dns_node.config.secret_input import SecretSpec, read_secret
wanted = SecretSpec("join token", "--token-file", "DNS_NODE_TOKEN")
file = sys.argv[1] if len(sys.argv) > 1 else None
secret = read_secret(wanted, file, is_new=True)
print("read", ascii(secret), ascii("" if sys.stdin.isatty() else sys.stdin.readline()))
"""


def run(*arguments, octets=b"", variables=()):
    """Run the program READ with *octets* on standard input."""
    return subprocess.run(
        [sys.executable, "-c", READ, *arguments],
        input=octets,
        capture_output=True,
        cwd=ROOT,
        env={**os.environ, **dict(variables)},
        timeout=60,
    )


def run_on_terminal(typed):
    """Return the output of the program READ on a terminal where *lines* are typed."""
    process, terminal = pty.fork()
    if process == 0:
        os.chdir(ROOT)
        os.execv(sys.executable, [sys.executable, "-c", READ])
    shown = b""
    for line in typed:
        # The prompt comes after the echo was turned off.
        while not shown.endswith(b": "):
            shown += os.read(terminal, 1)
        os.write(terminal, line + b"\n")
        shown += b"\n"
    try:
        while octets := os.read(terminal, 1024):
            shown += octets
    except OSError:
        pass  # Linux says EIO when the other side has closed.
    os.close(terminal)
    os.waitpid(process, 0)
    return shown.decode()


@given(st.text(st.characters(categories=["L", "N", "P", "S"]), min_size=1, max_size=60))
def test_the_first_line_is_the_secret_whatever_ends_it(secret):
    for end in (b"", b"\n", b"\r\n", b"\nanother line\n"):
        assert parse_secret(secret.encode() + end, WANTED, "here") == secret


@pytest.mark.parametrize("encoding", ["utf-8", "utf-16-le", "utf-16-be"])
@pytest.mark.parametrize("end", ["", "\n", "\r\n", "\rsecond line"])
def test_a_file_with_a_byte_order_mark_has_the_same_secret(tmp_path, encoding, end):
    (tmp_path / "secret").write_bytes(f"\ufeffgrößte 1{end}".encode(encoding))
    assert find_secret(WANTED, str(tmp_path / "secret"), {}) == "größte 1"


@given(st.binary(max_size=80))
def test_any_octets_are_a_secret_or_an_error_that_does_not_show_them(octets):
    try:
        assert parse_secret(octets, WANTED, "here")
    except InputError as error:
        assert str(error).startswith("here: ")
        assert len(octets) < 4 or octets.decode(errors="replace") not in str(error)


@pytest.mark.parametrize("octets", [b"", b"\n", b"\nsecond", b"a\0b", b"\xff", b"x" * 4097])
def test_what_can_be_no_secret_is_refused(octets):
    with pytest.raises(InputError):
        parse_secret(octets, WANTED, "here")


def test_a_file_comes_before_the_environment(tmp_path):
    file = tmp_path / "token"
    file.write_text("from-file\n")
    environment = {"DNS_NODE_TOKEN": "from-environment", "HOME": "/"}
    assert find_secret(WANTED, str(file), environment) == "from-file"
    assert environment == {"HOME": "/"}


def test_the_variable_is_not_inherited_by_child_processes():
    environment = {"DNS_NODE_TOKEN": "from-environment", "HOME": "/"}
    assert read_secret(WANTED, None, environment=environment) == "from-environment"
    assert environment == {"HOME": "/"}


def test_nothing_given_is_none():
    assert find_secret(WANTED, None, {}) is None


def test_a_file_that_is_missing_is_named(tmp_path):
    with pytest.raises(InputError, match="nowhere: cannot be read: no such file"):
        find_secret(WANTED, str(tmp_path / "nowhere"), {})


def test_standard_input_is_read_up_to_the_end_of_the_line():
    done = run("-", octets=b"from-input\nADD: a line for the console\n")
    assert done.stdout == b"read 'from-input' 'ADD: a line for the console\\n'\n", done.stderr


def test_without_a_terminal_the_error_names_every_way():
    done = run()
    assert done.returncode == 1
    for way in (b"--token-file FILE", b"standard input", b"set DNS_NODE_TOKEN", b"on a terminal"):
        assert way in done.stderr


def test_the_terminal_is_asked_twice_for_a_new_secret_and_shows_nothing_of_it():
    shown = run_on_terminal([b"hidden-words", b"hidden-words"])
    assert "Join token: " in shown and "Repeat the join token: " in shown
    assert shown.count("hidden-words") == 1 and "read 'hidden-words'" in shown


def test_two_entries_that_differ_are_refused():
    assert "The two entries of the join token differ." in run_on_terminal([b"one", b"other"])
