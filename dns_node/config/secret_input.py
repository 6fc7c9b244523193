"""Read a secret that must not be on the command line: a token, a password, a passphrase.

Arguments are visible in process lists and shell histories.  So an option names a file, or ``-`` for
standard input; without the option, the secret comes from an environment variable, or else from a
prompt on the terminal.  Only the first line of a file or of standard input counts, as with
openssl(1) and gpg(1); the rest of standard input is left for others to read.
"""

import getpass
import os
import re
import sys
from collections.abc import MutableMapping
from typing import NamedTuple

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.utf8 import TextStream, decode_text_file, describe_invalid_utf8

SECRET_OCTETS_MAX = 4096
_READ_OCTETS_MAX = 2 * SECRET_OCTETS_MAX + 4
"""Maximum number of octets to read: enough to detect an overlong secret, even in UTF-16."""
STANDARD_INPUT = "-"


class SecretSpec(NamedTuple):
    """Describes a secret to read: its *name* in prompts and errors ("join token"), the *option*
    that names its file ("--token-file"), and its environment *variable* ("DNS_NODE_TOKEN")."""

    name: str
    option: str
    variable: str


def first_line(octets: bytes, where: str) -> str:
    """Return the first line of the file *where*; raises InputError if *octets* are not text."""
    return re.split("[\r\n]", decode_text_file(octets, where), maxsplit=1)[0]


def parse_secret(octets: bytes, wanted: SecretSpec, where: str) -> str:
    """Return the secret in the first line of *octets*.  Raises InputError, naming *where*, when the
    line is empty, too long or not UTF-8.  Errors never contain the secret."""
    text = first_line(octets, where)
    if not text:
        raise _refusal(where, f"there is no {wanted.name} in the first line.")
    if describe_invalid_utf8(text):
        raise _refusal(where, f"the {wanted.name} is not UTF-8 text.")
    if len(text.encode()) > SECRET_OCTETS_MAX:
        raise _refusal(where, f"the {wanted.name} is longer than {SECRET_OCTETS_MAX} octets.")
    if not text.isprintable():
        raise _refusal(where, f"the {wanted.name} contains control characters.")
    return text


def find_secret(
    wanted: SecretSpec, file: str | None, environment: MutableMapping[str, str] = os.environ
) -> str | None:
    """Return the *wanted* secret, or None if none was given.

    The sources are, in this order: *file* (the option's value, ``-`` for standard input), the
    secret's environment variable, and the file named by that variable with the suffix ``_FILE``.
    The variable that holds the secret is removed from *environment*, so that child processes don't
    inherit it. Raises InputError if the secret is unreadable or invalid.
    """
    value = environment.pop(wanted.variable, None)
    if file is None and value is None:
        file = environment.get(f"{wanted.variable}_FILE")
    if file == STANDARD_INPUT:
        if sys.stdin.isatty():
            return _ask(wanted)
        return parse_secret(_read_line(sys.stdin.fileno()), wanted, "standard input")
    if file is not None:
        return parse_secret(_read_file(file), wanted, file)
    if value is None:
        return None
    return parse_secret(os.fsencode(value), wanted, wanted.variable)


def read_secret(
    wanted: SecretSpec,
    file: str | None,
    *,
    is_new: bool = False,
    environment: MutableMapping[str, str] = os.environ,
) -> str:
    """Return the secret as `find_secret` does, or else ask on the terminal, twice when *is_new*.
    Without a terminal, raise InputError that lists every way to pass the secret."""
    found = find_secret(wanted, file, environment)
    if found is not None:
        return found
    if not sys.stdin.isatty():
        hint = (
            f"Use {wanted.option} FILE ({STANDARD_INPUT}: standard input), set {wanted.variable}, "
            "or run the command on a terminal."
        )
        raise _refusal("", f"The {wanted.name} is missing.", hint)
    secret = _ask(wanted)
    if is_new and _ask(wanted, "Repeat the ") != secret:
        raise _refusal("", f"The two entries of the {wanted.name} differ.", "Try again.")
    return secret


def _ask(wanted: SecretSpec, before: str = "") -> str:
    name = f"{before}{wanted.name}"
    try:
        typed = getpass.getpass(f"{name[0].upper()}{name[1:]}: ")
    except EOFError:
        typed = ""
    return parse_secret(typed.encode(errors="surrogateescape"), wanted, "terminal")


def _read_line(descriptor: int) -> bytes:
    """Read one line without buffering, so that the rest of the input is left for the console."""
    line, stream = b"", TextStream("replace")
    while len(line) < _READ_OCTETS_MAX and (octet := os.read(descriptor, 1)):
        line += octet
        if "\n" in stream.decode(octet):
            break
    return line


def _read_file(path: str) -> bytes:
    try:
        with open(path, "rb") as file:
            return _read_line(file.fileno())
    except OSError as error:
        raise _refusal(path, f"cannot be read: {(error.strerror or str(error)).lower()}.") from None


def _refusal(where: str, what: str, hint: str = "") -> InputError:
    return InputError([Problem(where, what, hint)])
