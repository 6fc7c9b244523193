"""Worker startup: the native core answers queries while the rest of the worker is imported.

The rest takes several times as long to load as the native core, so it is imported in a thread.
Without a native core, or if queries are logged, all queries wait until the worker (except for its
resolver) has loaded.
"""

import contextlib
import gc
import importlib
import os
import sys
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from dns_node.features.transfers.processes.expired_zones import ExpiredZones
from dns_node.system.launch import read_start
from dns_node.system.process import set_title
from dns_node.transports.first_answers import FirstAnswers
from dns_node.transports.native_core import load_core, make_core

if TYPE_CHECKING:
    from dns_node._native import Core
    from dns_node.transports.first_answers import Datagrams
    from dns_node.transports.first_streams import Stream

REST: Final = ("dns_node.processes.worker.worker", "dns_node.resolver.pipeline.worker_resolver")

ROUND_MS: Final = 10
"""Interval between checks whether the imports have finished."""


def main() -> int:
    """Run a worker as the supervisor describes it; return the exit status."""
    start = read_start(os.environ)  # type: ignore[arg-type]
    set_title(f"dns-worker-{start['worker']}")
    gc.disable()  # Imports create little garbage. Later the worker collects it on a timer.
    settings = start.get("settings", {})
    core = None
    left: tuple[Datagrams, list[Stream]] = {}, []
    # If anything fails here, the rest of the worker tries it again and reports it.
    with contextlib.suppress(Exception):
        core = make_core(load_core(), start["counters"], start["limits"], start["worker"])
        logs = settings["logging"]
        if not (
            logs["query_log"] or logs["dnstap"] or logs.get("keep_queries") or _needs_lan(settings)
        ):
            left = _answer_and_load(start, core)
    from dns_node.processes.worker.worker import run_worker

    run_worker(start, core, *left)
    return 0


def _needs_lan(settings: dict[str, Any]) -> bool:
    """Return whether answers may depend on the kernel's tables, which only the full worker reads.
    The parsers of the settings would take too long to import."""
    items = [item for view in settings.get("views", ()) for item in view.get("devices", ())]
    items += [mac for device in settings.get("devices", ()) for mac in device.get("macs", ())]
    items += [rules["device"] for rules in settings.get("device_rules", ())]
    clients = *settings["access"].get("query", ()), *settings["access"]["recursion"]
    return "connected" in clients or any(item[2::3] == ":::::" for item in items)


def _answer_and_load(start: dict[str, Any], core: "Core") -> "tuple[Datagrams, list[Stream]]":
    """Answer with the native core until the worker has loaded; return the unanswered datagrams and
    the open connections."""
    core.configure_expired(list(ExpiredZones(Path(start["store"]).parent).read()))
    answers = FirstAnswers(start, core)
    answers.answer(wait_ms=0)
    # Imported late, so that they don't delay the first answer.
    from threading import Thread

    from dns_node.system import pipe
    from dns_node.transports.first_streams import FirstStreams

    streams = FirstStreams(answers, core, (port["fd"] for port in start["tcp"]))
    pipe.tell(start["control"], {"answering": True})
    loading = Thread(target=_load, args=(start,), daemon=True)
    loading.start()
    with contextlib.suppress(BaseException):  # A Rust panic is not an Exception.
        while loading.is_alive():
            answers.answer(ROUND_MS)
    loading.join()
    return answers.end(), streams.end()


def _load(start: dict[str, Any]) -> None:
    with contextlib.suppress(Exception):  # The later, regular import reports the error.
        for name in REST:
            importlib.import_module(name)
        from dns_node.transports.stream_ports import load_encrypted

        load_encrypted(start)


if __name__ == "__main__":
    sys.exit(main())
