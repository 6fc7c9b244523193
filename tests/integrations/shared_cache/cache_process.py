"""The process between workers and Redis as the node starts it, without a node."""

import json
import select
import time
from pathlib import Path
from types import TracebackType
from typing import Any

import msgspec

from dns_node.config.section import read_section
from dns_node.config.shared_cache_section import SharedCacheSection
from dns_node.config.typed_values import ParseContext
from dns_node.resolver.cache.shared_cache_messages import SOCKET
from dns_node.system import pipe
from tests.end_to_end.waiting import eventually
from tests.fork_server import fork_helper

KEY = bytes(range(32))


def section_of(**keys: Any) -> dict[str, Any]:
    """Return `recursion.shared_cache` with *keys* as it is handed over."""
    reading = ParseContext("/")
    found = read_section(SharedCacheSection, keys, "", reading)
    assert not reading.problems, reading.problems
    plain: dict[str, Any] = json.loads(msgspec.json.encode(found))
    return plain


class CacheProcess:
    """One running process for the workers of *data_directory*."""

    def __init__(self, data_directory: Path, key: bytes = KEY, **section: Any):
        self._pair = pipe.make_pair()
        self._message = {"key": key.hex(), "ahead_ms": 0, "flushed_ms": 0}
        self.problem: str | None = None
        descriptor = self._pair.far.fileno()
        start = {
            "channel": descriptor, "data_dir": str(data_directory),
            "node": "0", "section": section_of(**section), "log_level": "info",
            "log_format": "text",
        }  # fmt: skip
        self.child = fork_helper("dns_node.integrations.shared_cache.process", start, [descriptor])
        self.tell()
        eventually((data_directory / SOCKET).exists, 20, "the process to listen")

    def tell(self, **changes: Any) -> None:
        """Tell it what the node would."""
        self._message |= changes
        pipe.send(self._pair.near, self._message)

    def await_problem(self, text: str, deadline_s: float = 10.0) -> None:
        """Wait until it reports a problem with *text*, or with '' that there is none."""
        end_s = time.monotonic() + deadline_s
        while self.problem is None or (text not in self.problem if text else self.problem):
            left_s = end_s - time.monotonic()
            assert left_s > 0, f"{text!r} was not reported, but {self.problem!r}"
            select.select([self._pair.near], [], [], left_s)
            message = pipe.receive(self._pair.near)
            self.problem = self.problem if message is None else message["problem"]

    def __enter__(self) -> CacheProcess:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self.child.kill()
        self.child.wait()
        self._pair.near.close()
        self._pair.far.close()
