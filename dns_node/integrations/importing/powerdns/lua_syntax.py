"""Parses, without running it, the subset of Lua that common PowerDNS records use.

The subset is: strings, numbers, tables, calls, variables with such values, ``include`` and
``return``.
"""

import re
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

_TOKEN: Final = re.compile(
    r"""\s+ | --[^\n]*
    | ( '(?:[^'\\]|\\['"\\])*' | "(?:[^"\\]|\\['"\\])*" | \d+(?:\.\d+)? | [A-Za-z_]\w* | . )""",
    re.VERBOSE | re.DOTALL | re.ASCII,
)
_NAME: Final = re.compile(r"[A-Za-z_]\w*", re.ASCII)
_DEPTH_MAX: Final = 16
_INCLUDES_MAX: Final = 16


class UnsupportedLuaError(ValueError):
    """The script can't be converted; the message says why."""


@dataclass(frozen=True, slots=True)
class Call:
    """An unevaluated function call in a Lua script."""

    function: str
    arguments: tuple[Value, ...]


Value = str | float | bool | Call | list["Value"] | dict[str, "Value"]


def parse_script(script: str, include: Callable[[str], str]) -> Value:
    """Return the value or unevaluated call that *script* returns. A script that does not begin with
    a semicolon is a single expression. *include* returns the script with a given name. Raises
    UnsupportedLuaError."""
    script = script.strip()
    found = _Parser(include).statements(script if script.startswith(";") else f"return {script}")
    if found is None:
        raise UnsupportedLuaError("it returns nothing")
    return found


class _Parser:
    def __init__(self, include: Callable[[str], str]):
        self._include, self._includes_left = include, _INCLUDES_MAX
        self._variables: dict[str, Value] = {"true": True, "false": False}
        self._tokens: deque[str] = deque()

    def statements(self, script: str) -> Value | None:
        """Return what *script* returns, None if it only sets variables."""
        self._push(script)
        while self._tokens:
            if self._skip(";") or self._skip("local"):
                continue
            if self._skip("return"):
                found = self._value(0)
                self._skip(";")
                if self._tokens:
                    raise self._unexpected()
                return found
            if self._is_assignment():
                name, _ = self._tokens.popleft(), self._tokens.popleft()
                self._variables[name] = self._value(0)
                continue
            if self._tokens[0] != "include":
                raise self._unexpected()
            match self._value(0):
                case Call("include", (str(name),)) if self._includes_left:
                    self._includes_left -= 1
                    self._push(self._include(name))
                case _:
                    raise UnsupportedLuaError("its include can't be followed")
        return None

    def _push(self, script: str) -> None:
        self._tokens.extendleft(reversed([token for token in _TOKEN.findall(script) if token]))

    def _skip(self, token: str) -> bool:
        is_next = bool(self._tokens) and self._tokens[0] == token
        if is_next:
            self._tokens.popleft()
        return is_next

    def _is_assignment(self) -> bool:
        tokens = self._tokens
        return len(tokens) > 1 and tokens[1] == "=" and _NAME.fullmatch(tokens[0]) is not None

    def _unexpected(self) -> UnsupportedLuaError:
        if not self._tokens:
            return UnsupportedLuaError("it ends too early")
        return UnsupportedLuaError(f"{self._tokens[0][:40]} has no counterpart")

    def _value(self, depth: int) -> Value:
        if not self._tokens or depth > _DEPTH_MAX:
            raise self._unexpected()
        token = self._tokens.popleft()
        if token[0] in "'\"" and len(token) > 1:
            return re.sub(r"\\(.)", r"\1", token[1:-1])
        if token[0] in "0123456789":
            return float(token[:20])
        if token == "{":
            return self._table(depth + 1, "}")
        if _NAME.fullmatch(token) and self._skip("("):
            return Call(token, tuple(self._table(depth + 1, ")")))
        if token in self._variables:
            return self._variables[token]
        self._tokens.appendleft(token)
        raise self._unexpected()

    def _table(self, depth: int, end: str) -> list[Value] | dict[str, Value]:
        items: list[Value] = []
        named: dict[str, Value] = {}
        while not self._skip(end):
            if (key := self._key(depth) if end == "}" else None) is None:
                items.append(self._value(depth))
            else:
                named[key] = self._value(depth)
            if not (self._skip(",") or self._skip(";") or self._tokens and self._tokens[0] == end):
                raise self._unexpected()
        if items and named:
            raise UnsupportedLuaError("a table has items with and without names")
        return named or items

    def _key(self, depth: int) -> str | None:
        if self._is_assignment():
            key, _ = self._tokens.popleft(), self._tokens.popleft()
            return key
        if not self._skip("["):
            return None
        found = self._value(depth)
        if not isinstance(found, str) or not self._skip("]") or not self._skip("="):
            raise self._unexpected()
        return found
