"""dns-node itself, as a user runs it: a configuration, ``python -m dns_node``, ``LOAD``."""

import json
import shutil
import sys
import time
from pathlib import Path
from typing import Any

from metrics.node_control import NodeControl
from scripts.benchmarks import machine
from scripts.benchmarks.machine import HOME
from scripts.benchmarks.real_cluster import stay_local
from scripts.benchmarks.server import Server, StartError, make_directory
from scripts.benchmarks.zones import BenchZone

LOAD_MAX_S = 600.0
VIEWS, NETWORKS = 20, 1000


class OwnNode(Server):
    """A cluster of one node with *workers* workers.

    With *is_limited* its answer limits apply to the generator too, which is on loopback and so
    exempt by default.  Its data directory is that of *zone*, loaded once: the node is started,
    told to ``LOAD``, and stopped; each measured start then finds the store as after a restart.
    """

    def __init__(
        self,
        zone: BenchZone,
        directory: Path,
        processors: str,
        workers: int = 1,
        *,
        is_limited: bool = False,
        node_settings: dict[str, Any] | None = None,
        settings: dict[str, Any] | None = None,
        name: str = "",
    ):
        name = name or ("dns-node-limited" if is_limited else "dns-node")
        super().__init__(name, machine.free_port(), processors, directory / name)
        self._zone = zone
        self._workers = workers
        self._is_limited = is_limited
        self.node_settings = node_settings or {}
        self._settings = settings or {}
        self._data = directory / f"{name}-{zone.origin}"
        self.directory.mkdir(parents=True, exist_ok=True)
        self.load_s = 0.0
        """Seconds that the LOAD took; 0 when it was done in an earlier run."""

    @property
    def data_directory(self) -> str:
        """Where it keeps its records."""
        return str(self._data)

    def serve(self) -> None:
        """Start it with the zone loaded; raises StartError when that fails."""
        if not (self._data / "loaded").exists():
            self._load()
        self.start(self._command(), f"n0000005.{self._zone.origin}", self._surroundings())

    def _command(self) -> list[str]:
        limits: dict[str, Any] = {}
        if self._is_limited:
            # Every answer is counted, and none is too many.
            most = {"answers_per_s": 1_000_000, "octets_per_s": 1_000_000_000}
            limits = {"rate_limit": {"exempt": [], **most}}
        config = self.directory / f"dns-config-{self.port}.json"
        config.write_text(json.dumps({
            "nodes": {"0": {"raft_loc": f"127.0.0.1:{machine.free_port()}",
                            "query_loc": f"127.0.0.1:{self.port}", **self.node_settings}},
            "workers": self._workers, "data_dir": str(self._data), **limits,
            **stay_local(self._settings),
        }))  # fmt: skip
        return [sys.executable, "-P", "-m", "dns_node", "-n", "0", "-c", str(config), "-s"]

    def _surroundings(self) -> dict[str, str]:
        return {"PYTHONPATH": str(HOME)}

    def _load(self) -> None:
        make_directory(self._data)
        loader = Server("dns-node", self.port, self.processors, self.directory)
        loader.is_echo = True  # any reply will do: there is no zone yet
        loader.start(self._command(), "x", self._surroundings())
        try:
            talk = self.talk()
            began_s = time.monotonic()
            status, text = talk.run(f"LOAD {self._zone.path}")
            self.load_s = time.monotonic() - began_s
            if status != 0:
                raise StartError(f"LOAD {self._zone.path}: {text}")
            talk.close()
        except Exception:
            shutil.rmtree(self._data)
            raise
        finally:
            loader.stop()
        (self._data / "loaded").touch()

    def talk(self) -> NodeControl:
        """Return a conversation with the node, once it can be had and there is a leader."""
        deadline_s = time.monotonic() + 60
        while True:
            try:
                talk = NodeControl("0", self.data_directory)
                talk.timeout(LOAD_MAX_S)
                if "leader: 0" in talk.run("STATUS full")[1]:
                    return talk
                talk.close()
            except Exception:
                if time.monotonic() > deadline_s:
                    raise
            time.sleep(0.05)

    def use_views(self, *, has_records: bool) -> None:
        """Give it `VIEWS` views of `NETWORKS` networks; the generator is in the last one.  Every
        fourth view has records of its own at a tenth of the names, that one only if it
        *has_records*.  Raises StartError."""
        networks = [f"10.{n >> 8}.{n & 255}.0/25" for n in range(VIEWS * NETWORKS - 1)]
        networks.append("127.0.0.0/8")
        views = [{"name": f"v{n}", "networks": networks[n::VIEWS]} for n in range(VIEWS)]
        lines = [f"SETTINGS views {json.dumps(views)}"]
        # No aliases: nothing can stand beside them.
        names = [f"n{n:07d}.{self._zone.origin}" for n in range(7, self._zone.name_count, 10)]
        for view in [*range(0, VIEWS, 4), *([VIEWS - 1] if has_records else [])]:
            lines += [
                "BEGIN",
                *(f'ADD: {name} HINFO own "" view=v{view}' for name in names),
                "COMMIT",
            ]
        talk = self.talk()
        try:
            for line in lines:
                status, text = talk.run(line)
                if status != 0:
                    raise StartError(f"{line[:60]}: {text}")
        finally:
            talk.close()

    def data_path(self) -> str:
        """Return "native" or "Python", as STATUS says; "?" when it does not say."""
        talk = self.talk()
        _, text = talk.run("STATUS full")
        talk.close()
        lines = [line for line in text.splitlines() if line.startswith("data path:")]
        return lines[0].partition(": ")[2] if lines else "?"

    def workers(self) -> list[int]:
        """Return the processes that answer."""
        return [pid for pid in self.processes() if machine.title(pid).startswith("dns-worker")]
