"""The group ``workers``: how the rate of answers grows from one worker to many."""

import time
from dataclasses import dataclass, replace
from pathlib import Path

from scripts.benchmarks import curve, machine, report
from scripts.benchmarks.groups import Bench, Outcome
from scripts.benchmarks.measure import Figures
from scripts.benchmarks.own import OwnNode
from scripts.benchmarks.server import Server

PORTS_PER_WORKER = 16
"""SO_REUSEPORT chooses the worker by a hash of the source port, so few ports leave some idle."""


@dataclass(frozen=True)
class Seats:
    """The processors of *count* workers and of their load generators."""

    count: int
    workers: list[int]
    load: list[int]
    is_shared: bool
    """Whether a core has more than one of them to run."""


def seats_for(count: int, cores: list[list[int]]) -> Seats:
    """Return where *count* workers and up to as many generators run; *cores* lists the processors
    of each core.  The second processor of a core is used only when all cores are taken."""
    order = [core[at] for at in range(max(map(len, cores))) for core in cores if at < len(core)]
    load = order[count : 2 * count] or order[-1:]
    return Seats(count, order[:count], load, count + len(load) > len(cores))


def counts_to(most: int) -> list[int]:
    """Return the numbers of workers to measure: all up to 4, then ever fewer, and *most*."""
    steps = [step << power for power in range(10) for step in (2, 3)]
    return sorted({1, most, *(count for count in steps if count < most)})


def workers(bench: Bench, size: str, most: int, svg: Path) -> Outcome:
    """Measure 1 to *most* workers with the zone of *size*, and write the chart to *svg*.

    If *most* is 0, go up to half of the cores, since the load needs the others, but at least to 2.
    """
    cores = machine.cores(bench.processors)
    all_seats = [seats_for(count, cores) for count in counts_to(most or max(2, len(cores) // 2))]
    rows, verdicts = [], []
    curves: curve.Curves = {}
    for seats in all_seats:
        for name, runs, memory in _measure(bench, size, seats):
            rates = curves.setdefault(name, {})
            rates[seats.count] = report.median(runs, lambda one: one.qps)
            rows.append(_row(seats, runs, rates, memory))
            if (name, seats.count, size) == ("dns-node", 4, "1m"):
                verdicts.append([
                    "memory for 1m names, four workers", "under 150 MiB beside the store",
                    f"{memory.own_mib:.0f} MiB", "met" if memory.own_mib < 150 else "missed",
                ])  # fmt: skip
    head = ["workers", "generators", "cores", "server", "queries/s", "of linear", "us per answer",
            "of these, kernel", "workers busy", "wrong/lost", "clean runs",
            "workers' MiB"]  # fmt: skip
    shared = {seats.count for seats in all_seats if seats.is_shared}
    curve.draw(curves, shared, svg)
    parts = [report.table(head, rows), curve.as_text(curves, shared), f"The chart is in {svg}."]
    if shared:
        parts.append(
            f"From {min(shared)} workers on, workers and load SHARE this machine's {len(cores)} "
            "core(s).\nThese rates don't show how a server scales: compare the time per answer."
        )
    parts.append("If the workers are not nearly 100 % busy, the load generators limit the rate.")
    return "\n\n".join(parts), verdicts


def _measure(
    bench: Bench, size: str, seats: Seats
) -> list[tuple[str, list[Figures], machine.Memory]]:
    """Return the name, the runs and the workers' memory of each server."""
    each = -(-seats.count // len(seats.load))
    generator = replace(
        bench.generator, processors=seats.load, sockets=PORTS_PER_WORKER * each,
        window=bench.generator.window * each, must_saturate=False,
    )  # fmt: skip
    bench, zone = replace(bench, generator=generator), bench.zone(size)
    used = ",".join(map(str, seats.workers))
    with bench.servers(zone, ["echo", "knot", "dns-node"], seats.count, used) as servers:
        for server in servers:
            _pin(server, seats.workers)
            _wait_until_calm(server)
            generator.run(server, zone.question_files["existing"])  # maps the store's pages
        found = [
            bench.run(server, zone, "existing", number, f"{seats.count} workers")
            for number in range(bench.rounds)
            for server in servers
        ]
        return [
            (server.name, found[at :: len(servers)], machine.memory(_answering(server)))
            for at, server in enumerate(servers)
        ]


def _wait_until_calm(server: Server) -> None:
    """Wait, for up to half a minute, until *server* has finished what it does after a start."""
    for _ in range(150):
        before = machine.processor_time(server.processes())
        time.sleep(0.2)
        if (machine.processor_time(server.processes()) - before).all_s < 0.02:
            return


def _answering(server: Server) -> list[int]:
    return server.workers() if isinstance(server, OwnNode) else server.processes()


def _pin(server: Server, processors: list[int]) -> None:
    """Give each worker process a processor.  Knot's workers are threads, and get all of them."""
    processes = _answering(server)
    for number, process in enumerate(processes):
        own = [processors[number % len(processors)]]
        machine.pin(process, own if len(processes) > 1 else processors)


def _row(
    seats: Seats, runs: list[Figures], rates: dict[int, float], memory: machine.Memory
) -> list[str]:
    qps = rates[seats.count]
    return [
        str(seats.count), str(len(seats.load)), "SHARED" if seats.is_shared else "own",
        runs[0].server, f"{qps / 1000:,.0f}k",
        f"{qps / seats.count / rates[1]:.2f}" if rates.get(1) else "-",
        f"{report.median(runs, lambda one: one.user_us + one.kernel_us):.2f}",
        f"{report.median(runs, lambda one: one.kernel_us):.2f}",
        f"{report.median(runs, lambda one: one.busy) / seats.count:.0%}",
        f"{sum(one.wrong for one in runs)}/{sum(one.lost for one in runs)}",
        f"{sum(not one.disturbed for one in runs)} of {len(runs)}", f"{memory.own_mib:.0f}",
    ]  # fmt: skip
