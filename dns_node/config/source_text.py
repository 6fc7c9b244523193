"""Reads and parses a configuration file, tolerating comments and trailing commas."""

import json
import re
from typing import Any, Final

from dns_node.config.repeated_keys import repeated_among
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.utf8 import decode_text_file, describe_invalid_utf8

_NOT_JSON: Final = re.compile(
    r"""
    "(?:[^"\\\n]|\\.)*"                     # a string stays as it is
    | (?://|\#)[^\n]* | /\*.*?\*/           # a comment
    | ,(?=(?:\s|(?://|\#)[^\n]*+|(?>/\*.*?\*/))*[\]}])  # a comma after the last item
    """,
    re.VERBOSE | re.DOTALL,
)


def read_source(path: str) -> str:
    """Return the text of the configuration file at *path*; raises InputError."""
    try:
        with open(path, "rb") as file:
            text = decode_text_file(file.read(), path)
    except OSError as error:
        what = f"the configuration can't be read: {error.strerror}."
        raise InputError([Problem(path, what)]) from None
    for number, line in enumerate(text.split("\n"), 1):
        if why := describe_invalid_utf8(line):
            raise InputError([Problem(f"{path}:{number}", f"{why}.", "Save the file as UTF-8.")])
    return text


def parse_json(path: str, source_text: str) -> Any:
    """Return the JSON value in *source_text*, which may have comments and a comma after the last
    item; raises InputError with the place of a mistake."""
    duplicates: list[str] = []

    def pairs_to_object(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
        duplicates.extend(repeated_among(pairs))
        return dict(pairs)

    def parse(text: str) -> Any:
        duplicates.clear()
        return json.loads(text, object_pairs_hook=pairs_to_object)

    try:
        try:
            value = parse(source_text)
        except json.JSONDecodeError:
            value = parse(_NOT_JSON.sub(_blank, source_text))
    except json.JSONDecodeError as error:
        where = f"{path}:{error.lineno}:{error.colno}"
        raise InputError([Problem(where, f"this is not JSON: {error.msg}.")]) from None
    except RecursionError:
        problem = Problem(path, "this is nested too deeply to be a configuration.")
        raise InputError([problem]) from None
    except ValueError:
        raise InputError([Problem(path, "a number in the file has too many digits.")]) from None
    if duplicates:
        raise InputError(
            [Problem(path, f'the key "{name}" appears twice in one object.', "Remove one of them.")
             for name in duplicates]
        )  # fmt: skip
    return value


def _blank(found: re.Match[str]) -> str:
    """Replace a comment or trailing comma with spaces, so that the remaining text keeps its line
    and column numbers. Strings are kept."""
    return found[0] if found[0].startswith('"') else re.sub(r"[^\n]", " ", found[0])
