"""Reads the documentation of configuration keys: the docstrings below their fields.

Python discards those strings, so they are taken from the source when somebody first asks.
"""

import sys
from dataclasses import Field
from functools import cache
from itertools import pairwise
from pathlib import Path
from typing import Any
lazy import ast


def document_of(section: type, key: Field[Any]) -> str:
    """Return the documentation of *key*, which the dataclass *section* declares or inherits.
    Return '' while an upgrade has replaced the source."""
    if given := key.metadata["document"]:
        return str(given)
    owner = next(each for each in section.__mro__ if key.name in each.__annotations__)
    try:
        return _docstrings(owner.__module__)[owner.__name__, key.name]
    except OSError, SyntaxError, KeyError:
        return ""


@cache
def _docstrings(module: str) -> dict[tuple[str, str], str]:
    """Return the docstring of each field in *module* as one line, by class and field name."""
    found = {}
    for section in ast.parse(Path(str(sys.modules[module].__file__)).read_bytes()).body:
        if isinstance(section, ast.ClassDef):
            for pair in pairwise(section.body):
                match pair:
                    case ast.AnnAssign(ast.Name(name)), ast.Expr(ast.Constant(str(text))):
                        found[section.name, name] = " ".join(text.split())
    return found
