"""CPU and memory profiles of the node process, for diagnosing performance problems."""

import io
from typing import Annotated, Final, Literal
lazy import cProfile
lazy import pstats
lazy import tracemalloc

from msgspec import Meta, Struct
from twisted.internet.defer import DeferredLock
from twisted.internet.task import deferLater

from dns_node.diagnostics.refusal_codes import Code
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call, Text
from dns_node.service.actions.errors import ActionError
from dns_node.service.node import NodeApi
from dns_node.system.process import PACKAGE_ROOT
from dns_node.system.threads import run_in_pool

ROWS: Final = 40
TRACED_OCTETS_MAX: Final = 16 << 20
"""A memory profile ends early at this traced size, because reading it briefly blocks the node."""
POLL_S: Final = 0.1

_profiling = DeferredLock()
"""Held during a profile: Python can make only one at a time."""


class ProfileQuery(Struct, forbid_unknown_fields=True):
    """The *kind* of profile and its duration in *seconds*."""

    seconds: Annotated[int, Meta(ge=1, le=60)] = 10
    kind: Literal["cpu", "memory"] = "cpu"


@action("GET /v1/debug/profile", Text, right=Need("all"), query=ProfileQuery, may_lag=True)
async def profile(call: Call[ProfileQuery]) -> Text:
    """Return where the node process spends its processor time (`cpu`), or what it allocates and
    keeps (`memory`).  The node is somewhat slower meanwhile; its workers are not."""
    if _profiling.locked:
        raise ActionError.of(
            Code.CONFLICT, "Another profile is being made.", "Try again when it is done."
        )
    await _profiling.acquire()
    try:
        make = _profile_cpu if call.query.kind == "cpu" else _profile_memory
        text = await make(call.api, call.query.seconds)
    finally:
        _profiling.release()
    return Text(text.replace(f"{PACKAGE_ROOT}/", "").encode())


async def _profile_cpu(api: NodeApi, seconds: int) -> str:
    # Measure thread CPU time, so that time spent waiting is not counted.
    found = cProfile.Profile(api.clock.thread_time)
    found.enable()
    try:
        await deferLater(api.reactor, seconds)
    finally:
        found.disable()
    return await run_in_pool(api.reactor, _cpu_text, found, seconds)


def _cpu_text(found: cProfile.Profile, seconds: int) -> str:
    out = io.StringIO()
    out.write(f"Processor time of the node's main thread in {seconds} s\n\n")
    statistics = pstats.Stats(found, stream=out)
    out.write("By the time in the function itself (tottime):\n")
    statistics.sort_stats("tottime").print_stats(ROWS)
    out.write("By the time in the function and all that it calls (cumtime):\n")
    statistics.sort_stats("cumtime").print_stats(ROWS)
    return out.getvalue()


async def _profile_memory(api: NodeApi, seconds: int) -> str:
    began_s = api.clock.monotonic()
    tracemalloc.start()
    try:
        while (elapsed_s := api.clock.monotonic() - began_s) < seconds:
            if tracemalloc.get_traced_memory()[0] > TRACED_OCTETS_MAX:
                break
            await deferLater(api.reactor, POLL_S)
        snapshot = tracemalloc.take_snapshot()
    finally:
        tracemalloc.stop()
    return await run_in_pool(api.reactor, _memory_text, snapshot, elapsed_s)


def _memory_text(snapshot: tracemalloc.Snapshot, seconds: float) -> str:
    rows = snapshot.filter_traces([tracemalloc.Filter(False, tracemalloc.__file__)])
    found = rows.statistics("lineno")
    total = sum(row.size for row in found)
    lines = [
        f"Memory that the node process allocated in {seconds:.0f} s and still holds: "
        f"{total / 1024:.0f} KiB",
        "",
        f"{'KiB':>10} {'blocks':>8}  allocated at",
        *(
            f"{row.size / 1024:10.1f} {row.count:8}  "
            f"{row.traceback[0].filename}:{row.traceback[0].lineno}"
            for row in found[:ROWS]
        ),
    ]
    return "\n".join([*lines, ""])
