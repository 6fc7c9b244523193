"""Formats the output of the console command STATUS."""

from collections.abc import Iterator, Mapping
from datetime import timedelta
from typing import Any

from dns_node.config.consistency import advise_sites
from dns_node.config.nodes import NodeSettings
from dns_node.config.schema import Settings
from dns_node.diagnostics.messages import warning_line
from dns_node.diagnostics.metrics import latency_quantile_us, status_row
from dns_node.diagnostics.printable import counted
from dns_node.resolver.feeds.layers import Layers, RuleState
from dns_node.resolver.feeds.name_entries import current_entries
from dns_node.service.missing_addresses import missing_addresses
from dns_node.service.status import MemberStatus, NodeStatus, WorkerStatus
from dns_node.store.layout import STORE_SCHEMA
from dns_node.transfers.backend_state import BackendState
from dns_node.transfers.secondary_state import SecondaryState
from dns_node.transports.stage_times import recursion_row, stage_rows

KEY_REMINDER = (
    "the cluster key is not exported; keep a copy of it apart from the backups: "
    "dns-node key export FILE"
)


def status_lines(
    state: NodeStatus, node: NodeSettings, settings: Settings, now_ms: int
) -> Iterator[str]:
    """Yield the output of STATUS: ``healthy`` or the alarms, then ``key: value`` lines. With three
    members, it fits on one screen."""
    first, *others = state.alarms or ("healthy",)
    yield first
    yield from (f"alarm: {text}" for text in others)
    if state.refused_clients:
        yield warning_line(state.refused_clients)
    yield from _service_lines(state, node, settings, now_ms / 1000)
    yield from _cluster_lines(state, settings)
    yield from _transfer_lines(state, now_ms)
    resources = state.resources
    used_mib, limit_mib = resources.memory_octets >> 20, resources.memory_limit_octets >> 20
    yield f"memory: {used_mib} MiB of {limit_mib} MiB"
    if resources.limited:
        yield f"limited: {'; '.join(resources.limited)}"
    yield f"data path: {state.data_path or 'none'}"
    if missing := ", ".join(map(str, missing_addresses(node))):
        yield f"waiting for addresses that this machine does not have now: {missing}"


def detail_lines(state: NodeStatus, settings: Settings) -> Iterator[str]:
    """Yield the lines that STATUS full adds."""
    replica, store, counters = state.replica, state.store, state.counters
    yield f"commit: {replica.commit_index}"
    yield f"applied: {replica.applied_index}"
    yield f"durable: {replica.durable_applied_index}"
    yield f"log entries: {replica.log_entries}"
    yield f"log octets: {replica.log_octets}"
    if replica.why:
        yield f"problem: {replica.why}"
    if store is not None:
        pending = f" ({STORE_SCHEMA} once every member runs a release that reads it)"
        yield f"schema: {store.schema}{pending if store.schema < STORE_SCHEMA else ''}"
    yield f"digest: {store.digest if store else ''}"
    if state.kept_out:
        yield f"kept out: {_pairs(state.kept_out)}"
    mode = settings.rate_limit.mode
    yield f"rate limit: mode {mode}, {_pairs(status_row('rate limit', counters))}"
    yield f"tcp: {_pairs(status_row('tcp', counters))}"
    yield f"cookies: {_pairs(status_row('cookies', counters))}"
    if state.pauses:
        yield f"reactor: {_pairs(state.pauses)}"
    yield f"workers: {len(state.workers)}"
    yield from (f"worker {each.number}: {_pairs(_worker_row(each))}" for each in state.workers)
    if settings.is_resolving:
        yield f"recursion: {_pairs(recursion_row(counters))}"
        stages = stage_rows(counters)
        yield f"stages: {len(stages)}"
        yield from (f"stage {name}: {_pairs(row)}" for name, row in stages.items())


def describe_member(member: MemberStatus | None) -> str:
    """Return the replication state of a member as text, without its role; '' if unknown."""
    if member is None:
        return ""
    return (
        f"applied {member.applied_index}, lag {member.lag}, heard {member.silence_s:.1f} s ago, "
        f"connected {'yes' if member.is_connected else 'no'}"
    )


def _service_lines(
    state: NodeStatus, node: NodeSettings, settings: Settings, now_s: float
) -> Iterator[str]:
    yield f"DNS: {', '.join(map(str, node.query_loc)) or 'off'}"
    for transport, places in node.encrypted.items():
        if places:
            yield f"DNS over {transport.upper()}: {', '.join(map(str, places))}"
    urls = ", ".join(place.base_url for place in node.http_loc)
    yield f"web page: {state.page_problem or settings.http.public_origin or urls or 'off'}"
    if (store := state.store) is None:
        yield f"store: {state.store_problem}"
    else:
        records = f", with {counted(store.records, 'record')}" if store.zones else ""
        yield f"zones: {store.zones}{records}"
    yield f"resolver: {settings.recursion.mode if settings.is_resolving else 'off'}"
    if settings.is_resolving:
        yield f"blocking: {_describe_blocking(settings, now_s)}"
    queries = state.counters.get("queries_udp", 0) + state.counters.get("queries_tcp", 0)
    blocked = state.counters.get("recursion_blocked", 0)
    yield f"queries: {queries}, of which {blocked} blocked" if blocked else f"queries: {queries}"
    yield f"uptime: {timedelta(seconds=state.uptime_s)}"


def _describe_blocking(settings: Settings, now_s: float) -> str:
    policy = settings.recursion.policy
    common = Layers(policy, None, None, now_s)
    # Parsing thousands of names is slow, and an entry of one word never ends.
    timed = [each for each in policy.blocked_names if len(each.split()) > 1]
    counts = {
        "block list": sum(each.state is not RuleState.OFF for each in common.block_lists),
        "policy zone": len(policy.zones),
        "name": len(policy.blocked_names) - len(timed) + len(current_entries(timed, now_s)),
        "service": sum(each.state is not RuleState.OFF for each in common.services),
    }
    rules = ", ".join(counted(number, noun) for noun, number in counts.items() if number)
    text = f"{rules or 'nothing'} for all clients"
    if common.pauses:
        text += f", paused for {timedelta(seconds=int(max(common.pauses.values()) - now_s))}"
    if settings.groups:
        text += "; BLOCKING shows the rules of views and devices"
    return text


def _cluster_lines(state: NodeStatus, settings: Settings) -> Iterator[str]:
    store, members = state.store, state.members
    yield f"node: {state.node}"
    yield f"version: {state.version}"
    yield f"role: {state.role}"
    yield f"leader: {state.replica.leader or 'none'}"
    yield f"term: {state.replica.term}"
    yield f"revision: {store.revision if store else 0}"
    if store is not None and not store.is_key_saved:
        yield f"reminder: {KEY_REMINDER}"
    if state.server_reminder:
        yield f"name servers: {state.server_reminder}"
    yield f"members: {len(members)}"
    for member in members:
        yield f"member {member.node}: role {member.role}, {describe_member(member)}"
    voters = [member.node for member in members if member.role == "voter"]
    if advice := advise_sites(settings.members.sites, voters):
        yield f"advice: {advice}"


def _transfer_lines(state: NodeStatus, now_ms: int) -> Iterator[str]:
    if state.backends:
        yield f"backends: {len(state.backends)}"
    for backend in state.backends:
        yield f"backend {backend.name}: {_pairs(_backend_row(backend, now_ms))}"
    if state.copies:
        yield f"secondary zones: {state.copies}"
    if state.secondaries:
        yield f"secondaries: {len(state.secondaries)}"
    for secondary in state.secondaries:
        yield f"secondary {secondary.server}: {_pairs(_secondary_row(secondary, now_ms))}"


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
    behind = f"{secondary.behind} for {secondary.lag_s(now_ms)} s"
    return {
        "zones": secondary.zones,
        "behind": behind if secondary.behind else "unknown" if secondary.unchecked else 0,
        **({"unchecked": secondary.unchecked} if secondary.unchecked else {}),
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


def _microseconds(number: int | None) -> str | None:
    return None if number is None else f"{number} us"


def _pairs(row: Mapping[str, Any]) -> str:
    return ", ".join(f"{key} {'none' if value is None else value}" for key, value in row.items())
