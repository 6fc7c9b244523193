"""Keeps secrets out of the supervisor's memory, of which every child gets a copy.

Configuration and environment may contain passwords and tokens. The supervisor holds them as files
in memory. Each child reads what it needs after the fork, and then closes them all.
"""

import json
import os
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass
from typing import Any

from dns_node.system.memory_file import create_memory_file, read_memory_file
from dns_node.system.private_variables import private_variables


@dataclass(frozen=True, slots=True)
class Invocation:
    """How the node was started: the *words* of its command line, and the original *environment*.
    *variables* are the private variables that were left after the configuration was read."""

    words: Sequence[str] | None
    environment: Mapping[str, str]
    variables: Mapping[str, str]


class PrivateFiles:
    """Descriptors of JSON files: the `Invocation`, and the private *parts* of the start
    descriptions for "worker" and "node"."""

    def __init__(self) -> None:
        self.invocation = create_memory_file("invocation")
        self.parts = {child: create_memory_file("start") for child in ("worker", "node")}

    def fill(
        self, words: Sequence[str] | None, environment: dict[str, str], parts: Mapping[str, bytes]
    ) -> None:
        """In the child that has read the configuration: write the files."""
        invocation = Invocation(words, environment, private_variables())
        os.write(self.invocation, json.dumps(asdict(invocation)).encode())
        for child, octets in parts.items():
            os.write(self.parts[child], octets)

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
