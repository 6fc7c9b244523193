"""Keeps secrets out of the supervisor's memory, of which every child gets a copy.

Configuration and environment may contain passwords and tokens. The supervisor holds them as files
in memory. Each child reads what it needs after the fork, and then closes them all.
"""

import json
import os
import sys
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from dns_node.system.memory_file import read_memory_file, write_memory_file

_PUBLIC_VARIABLES: Final = ("DNS_NODE_DATA_PATH", "DNS_NODE_HOME", "DNS_NODE_INHERITED")


def is_private(variable: str) -> bool:
    """Return whether the environment *variable* is withheld from supervisor and workers."""
    return variable.startswith("DNS_NODE_") and variable not in _PUBLIC_VARIABLES


@dataclass(frozen=True, slots=True)
class Invocation:
    """How the node was started: the interpreter's *command* line, the *words* in it that are for
    dns-node, and the original *environment*. *variables* are the private variables that were left
    after the configuration was read."""

    command: Sequence[str]
    words: Sequence[str] | None
    environment: Mapping[str, str]
    variables: Mapping[str, str]


@dataclass(slots=True)
class PrivateFiles:
    """Descriptors of JSON files: the `Invocation`, and the private *parts* of the start
    descriptions for "worker" and "node"."""

    invocation: int
    parts: dict[str, int]

    @classmethod
    def write(
        cls, words: Sequence[str] | None, environment: Mapping[str, str], parts: Mapping[str, bytes]
    ) -> "PrivateFiles":
        """Store the *parts*, and the invocation of this process."""
        invocation = {
            "command": [sys.executable, *sys.orig_argv[1:]],
            "words": words,
            "environment": dict(environment),
            "variables": {name: text for name, text in os.environ.items() if is_private(name)},
        }
        return cls(
            write_memory_file("invocation", json.dumps(invocation).encode()),
            {child: write_memory_file("start", octets) for child, octets in parts.items()},
        )

    def descriptors(self) -> tuple[int, ...]:
        """Return the descriptors of all files."""
        return self.invocation, *self.parts.values()

    def replace_part(self, child: str, descriptor: int) -> None:
        """Keep the file *descriptor* for the next *child* that starts."""
        os.close(self.parts[child])
        self.parts[child] = descriptor

    def read_invocation(self) -> Invocation:
        """Return the invocation. Only for a child, or just before an exec."""
        return Invocation(**json.loads(read_memory_file(self.invocation)))

    def prepare(self, child: str, start: Mapping[str, Any]) -> dict[str, Any]:
        """In a new *child*: complete its environment, and return its whole start description."""
        if child == "node":
            os.environ.update(self.read_invocation().variables)
        return {**json.loads(read_memory_file(self.parts[child])), **start}
