"""Formats the output of the console command STATUS."""

from collections.abc import Iterator, Mapping
from typing import Any

from dns_node.config.consistency import advise_sites
from dns_node.config.schema import Settings
from dns_node.diagnostics.messages import warning_line
from dns_node.diagnostics.metrics import latency_quantile_us, status_row
from dns_node.service.status import MemberStatus, NodeStatus, StoreStatus, WorkerStatus
from dns_node.store.layout import STORE_SCHEMA
from dns_node.transfers.backend_state import BackendState
from dns_node.transfers.secondary_state import SecondaryState
from dns_node.transports.stage_times import recursion_row, stage_rows

BRIEF = (
    "node", "version", "role", "leader", "term", "uptime seconds", "store", "revision", "digest",
    "zones", "records", "reminder", "name servers", "members", "advice", "backends",
    "secondary zones", "secondaries",
    "data path", "web page", "memory", "limited",
)  # fmt: skip
"""The keys that STATUS shows without ``full``; with three members they fit on one screen."""

_SUMMARIZED = ("uptime seconds", "records")
"""The keys whose values the summary has under another key."""
_FULL_ONLY_AT_TERMINAL = ("term", "digest")
_PLAIN_WORDS = {"punts": "passed to Python", "janitor": "cache cleanup"}
"""The terms that a person gets in place of those that scripts read."""

KEY_REMINDER = (
    "the cluster key is not exported; keep a copy of it apart from the backups: "
    "dns-node key export FILE"
)
_SINGULAR = {
    "members": "member", "workers": "worker", "stages": "stage", "backends": "backend",
    "secondaries": "secondary",
}  # fmt: skip


def status_lines(
    state: NodeStatus,
    settings: Settings,
    now_ms: int,
    summary: Mapping[str, str],
    *,
    is_full: bool,
) -> Iterator[str]:
    """Yield the output of STATUS: ``healthy`` or the alarms, then ``key: value`` lines. A table,
    such as the members, is printed as its row count followed by one line per row. A person gets
    the *summary* first; for a script it is empty."""
    first, *others = state.alarms or ("healthy",)
    yield first
    yield from (f"alarm: {text}" for text in others)
    if state.refused_clients:
        yield warning_line(state.refused_clients)
    yield from (f"{key}: {text}" for key, text in summary.items())
    found = _describe(state, settings, now_ms)
    if summary:
        hidden = (*summary, *_SUMMARIZED, *(() if is_full else _FULL_ONLY_AT_TERMINAL))
        found = _in_plain_words({key: found[key] for key in found if key not in hidden})
    for key, value in found.items():
        if not is_full and key not in BRIEF:
            continue
        if not isinstance(value, Mapping):
            yield f"{key}: {_plain(value)}"
            continue
        rows = {name: row for name, row in value.items() if isinstance(row, Mapping)}
        yield f"{key}: {len(rows) if rows or not value else _pairs(value)}"
        for name, row in rows.items():
            yield f"{_SINGULAR.get(key, key)} {name}: {_pairs(row)}"


def _in_plain_words(values: Mapping[str, Any]) -> dict[str, Any]:
    """Return *values* with `_PLAIN_WORDS` in the keys of the workers' and the stages' tables."""
    found = dict(values)
    for key in found.keys() & {"workers", "stages"}:
        found[key] = {
            _PLAIN_WORDS.get(name, name): {_PLAIN_WORDS.get(each, each): row[each] for each in row}
            for name, row in found[key].items()
        }
    return found


def describe_member(member: MemberStatus | None) -> str:
    """Return the replication state of a member as text, without its role; '' if unknown."""
    return "" if member is None else _pairs(_member_row(member))


def _describe(state: NodeStatus, settings: Settings, now_ms: int) -> dict[str, Any]:
    """Return the status values by key, in display order. A mapping of mappings is a table."""
    replica = state.replica
    found: dict[str, Any] = {
        "node": state.node,
        "version": state.version,
        "role": state.role,
        "leader": replica.leader,
        "term": replica.term,
        "commit": replica.commit_index,
        "applied": replica.applied_index,
        "durable": replica.durable_applied_index,
        "log entries": replica.log_entries,
        "log octets": replica.log_octets,
        "uptime seconds": state.uptime_s,
    }
    if replica.why:
        found["problem"] = replica.why
    found |= _store_rows(state.store, state.store_problem)
    if state.server_reminder:
        found["name servers"] = state.server_reminder
    found["members"] = {
        member.node: {"role": member.role, **_member_row(member)} for member in state.members
    }
    voters = [member.node for member in state.members if member.role == "voter"]
    if advice := advise_sites(settings.members.sites, voters):
        found["advice"] = advice
    if state.backends:
        found["backends"] = {
            backend.name: _backend_row(backend, now_ms) for backend in state.backends
        }
    if state.copies:
        found["secondary zones"] = state.copies
    if state.secondaries:
        found["secondaries"] = {
            each.server: _secondary_row(each, now_ms) for each in state.secondaries
        }
    if state.kept_out:
        found["kept out"] = state.kept_out
    found |= _limit_rows(state.counters, settings.rate_limit.mode)
    resources = state.resources
    found["memory"] = (
        f"{resources.memory_octets >> 20} MiB of {resources.memory_limit_octets >> 20} MiB"
    )
    if resources.limited:
        found["limited"] = "; ".join(resources.limited)
    found["data path"] = state.data_path or None
    if state.page_problem:
        found["web page"] = state.page_problem
    if state.pauses:
        found["reactor"] = state.pauses
    found["workers"] = {str(worker.number): _worker_row(worker) for worker in state.workers}
    if settings.is_resolving:
        found["recursion"] = recursion_row(state.counters)
        found["stages"] = stage_rows(state.counters)
    return found


def _store_rows(store: StoreStatus | None, problem: str) -> dict[str, Any]:
    if store is None:
        return {"revision": 0, "digest": "", "zones": 0, "store": problem}
    schema = str(store.schema)
    if store.schema < STORE_SCHEMA:
        schema += f" ({STORE_SCHEMA} once every member runs a release that reads it)"
    return {
        "schema": schema,
        "revision": store.revision,
        "digest": store.digest,
        "zones": store.zones,
        "records": store.records,
        **({} if store.is_key_saved else {"reminder": KEY_REMINDER}),
    }


def _member_row(member: MemberStatus) -> dict[str, Any]:
    return {
        "applied": member.applied_index,
        "lag": member.lag,
        "heard": f"{member.silence_s:.1f} s ago",
        "connected": member.is_connected,
    }


def _backend_row(backend: BackendState, now_ms: int) -> dict[str, Any]:
    lag_s = backend.lag_s(now_ms)
    return {
        "type": backend.type,
        "zones": "unknown" if backend.zones is None else backend.zones,
        "pending": "unknown" if backend.pending is None else backend.pending,
        **({"behind": f"{lag_s} s"} if backend.pending or backend.last_error else {}),
        **({"error": backend.last_error} if backend.last_error else {}),
    }


def _secondary_row(secondary: SecondaryState, now_ms: int) -> dict[str, Any]:
    lag_s = secondary.lag_s(now_ms)
    return {
        "zones": secondary.zones,
        "behind": f"{secondary.behind} for {lag_s} s" if secondary.behind else 0,
        **({"error": secondary.last_error} if secondary.last_error else {}),
    }


def _worker_row(worker: WorkerStatus) -> dict[str, Any]:
    found = worker.counters
    return {
        "pid": worker.pid,
        "queries": found["queries_udp"] + found["queries_tcp"],
        **status_row("worker", found),
        "latency p50": _microseconds(latency_quantile_us(found, 0.5)),
        "p99": _microseconds(latency_quantile_us(found, 0.99)),
    }


def _limit_rows(totals: Mapping[str, int], mode: str) -> dict[str, dict[str, Any]]:
    """Return the STATUS table of counters for rate limiting (in *mode*), TCP and cookies."""
    return {
        "rate limit": {"mode": mode, **status_row("rate limit", totals)},
        "tcp": status_row("tcp", totals),
        "cookies": status_row("cookies", totals),
    }


def _microseconds(number: int | None) -> str | None:
    return None if number is None else f"{number} us"


def _pairs(row: Mapping[str, Any]) -> str:
    return ", ".join(f"{key} {_plain(value)}" for key, value in row.items())


def _plain(value: Any) -> str:
    if value is None:
        return "none"
    if isinstance(value, bool):
        return "yes" if value else "no"
    if isinstance(value, float):
        return f"{value:.3g}"
    if isinstance(value, list | tuple):
        return " ".join(map(_plain, value)) or "none"
    return str(value)
