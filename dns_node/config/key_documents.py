"""Reads the documentation of configuration keys: the docstrings below their fields.

Python discards those strings, so they are taken from the source when somebody first asks.
"""

import sys
from dataclasses import Field
from functools import cache
from itertools import groupby, pairwise
from typing import Any
lazy from ast import literal_eval
lazy from tokenize import NAME, NEWLINE, STRING, TokenError, tokenize


def document_of(section: type, key: Field[Any]) -> str:
    """Return the documentation of *key*, which the dataclass *section* declares or inherits.
    Return '' while an upgrade has replaced the source."""
    if given := key.metadata["document"]:
        return str(given)
    owner = next(each for each in section.__mro__ if key.name in each.__annotations__)
    try:
        return _docstrings(owner.__module__)[owner.__name__, key.name]
    except OSError, SyntaxError, TokenError, KeyError:
        return ""


@cache
def _docstrings(module: str) -> dict[tuple[str, str], str]:
    """Return the docstring of each field in *module* as one line, by class and field name.
    Syntax trees would leave the process two megabytes larger, so this reads tokens."""
    found, section = {}, ""
    with open(str(sys.modules[module].__file__), "rb") as source:
        tokens = (
            each for each in tokenize(source.readline) if each.type in (NAME, STRING, NEWLINE)
        )
        groups = groupby(tokens, lambda each: each.type == NEWLINE)
        lines = (list(line) for is_end, line in groups if not is_end)
        for before, (first, *rest) in pairwise(lines):
            if first.string == "class":
                section = rest[0].string
            elif first.type == STRING:
                found[section, before[0].string] = " ".join(literal_eval(first.string).split())
    return found
