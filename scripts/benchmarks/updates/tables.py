"""The tables of the results. Figures are medians of the rounds, and so are their ratios."""

from collections.abc import Callable
from operator import attrgetter
from statistics import median
from typing import NamedTuple

from scripts.benchmarks import report
from scripts.benchmarks.updates.loads import Figures
from scripts.benchmarks.updates.places import PLACES
from scripts.benchmarks.updates.servers import PEERS, ROLES

THIS, OTHER = "this", "other"


class Key(NamedTuple):
    """Identifies a row. *server* is the role of a node, or a peer, which has no *checkout*."""

    load: str
    server: str
    checkout: str = ""


Results = dict[Key, list[Figures]]


def speed(results: Results) -> str:
    """Return the rates and processor times, with their ratios to the other checkout and BIND."""
    rows = []
    for key, rounds in _ordered(results):
        mean_ms = median(each.mean_ms for each in rounds)
        row = [*key, f"{mean_ms:.1f}" if mean_ms else ""]
        references = key._replace(checkout=OTHER), Key(key.load, PEERS["named"])
        for figure, form in ((attrgetter("rate"), ",.0f"), (attrgetter("total"), ".2f")):
            row.append(format(median(map(figure, rounds)), form))
            row += [_ratio(results, key, reference, figure) for reference in references]
        rates = [each.rate for each in rounds]
        rows.append([*row, f"{min(rates):,.0f} to {max(rates):,.0f}"])
    ratios = ["of other", "of BIND"]
    head = ["mean ms", "changes/s", *ratios, "processor ms", *ratios, "range of changes/s"]
    return _table(head, rows)


def places(results: Results, form: str) -> str:
    """Return the nodes' cost of a change by place, with numbers in the format *form*."""
    rows = []
    for key, rounds in _ordered(results):
        if key.server in ROLES:
            costs = [median(each.cost.get(place, 0) for each in rounds) for place in PLACES]
            costs.append(median(each.total for each in rounds))
            ratio = _ratio(results, key, key._replace(checkout=OTHER), attrgetter("total"))
            remark = "behind schedule" if any(each.is_late for each in rounds) else ""
            rows.append([*key, *(format(cost, form) for cost in costs), ratio, remark])
    return _table([*PLACES, "total", "of other", "remark"], rows)


def _ordered(results: Results) -> list[tuple[Key, list[Figures]]]:
    loads, servers = [key.load for key in results], [key.server for key in results]
    keys = sorted(results, key=lambda key: (loads.index(key.load), servers.index(key.server)))
    return [(key, results[key]) for key in keys]


def _ratio(results: Results, key: Key, reference: Key, figure: Callable[[Figures], float]) -> str:
    if reference == key or reference not in results:
        return ""
    pairs = zip(results[key], results[reference], strict=True)
    return f"{median(figure(ours) / figure(theirs) for ours, theirs in pairs):.2f}"


def _table(head: list[str], rows: list[list[str]]) -> str:
    """Return a table without its empty columns."""
    head = [*Key._fields, *head]
    used = [column for column in range(len(head)) if any(row[column] for row in rows)]
    head, *rows = ([line[column] for column in used] for line in (head, *rows))
    return report.table(head, rows)
