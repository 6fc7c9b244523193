"""What a person at a terminal sees first in STATUS: addresses, zones and blocking."""

from datetime import timedelta

from dns_node.config.nodes import NodeSettings
from dns_node.config.schema import Settings
from dns_node.diagnostics.printable import counted
from dns_node.resolver.feeds.layers import Layers, RuleState
from dns_node.resolver.feeds.name_entries import current_entries
from dns_node.service.status import NodeStatus


def summarize(
    state: NodeStatus, node: NodeSettings, settings: Settings, now_s: float
) -> dict[str, str]:
    """Return the first lines of the status, by label."""
    lines = {"DNS": ", ".join(map(str, node.query_loc))}
    for transport, places in node.encrypted.items():
        if places:
            lines[f"DNS over {transport.upper()}"] = ", ".join(map(str, places))
    urls = ", ".join(place.base_url for place in node.http_loc)
    lines["web page"] = state.page_problem or settings.http.public_origin or urls or "off"
    if (store := state.store) is not None:
        records = f", with {counted(store.records, 'record')}" if store.zones else ""
        lines["zones"] = f"{store.zones}{records}"
    lines["resolver"] = settings.recursion.mode if settings.is_resolving else "off"
    if settings.is_resolving:
        lines["blocking"] = _describe_blocking(settings, now_s)
    queries = state.counters.get("queries_udp", 0) + state.counters.get("queries_tcp", 0)
    blocked = state.counters.get("recursion_blocked", 0)
    lines["queries"] = f"{queries}, of which {blocked} blocked" if blocked else str(queries)
    lines["uptime"] = str(timedelta(seconds=state.uptime_s))
    return lines


def _describe_blocking(settings: Settings, now_s: float) -> str:
    policy = settings.recursion.policy
    common = Layers(policy, None, None, now_s)
    counts = {
        "block list": sum(each.state is not RuleState.OFF for each in common.block_lists),
        "policy zone": len(policy.zones),
        "name": len(current_entries(policy.blocked_names, now_s)),
        "service": len(policy.blocked_services),
    }
    rules = ", ".join(counted(number, noun) for noun, number in counts.items() if number)
    text = f"{rules or 'nothing'} for all clients"
    if common.pauses:
        text += f", paused for {timedelta(seconds=int(max(common.pauses.values()) - now_s))}"
    if settings.groups:
        text += "; BLOCKING shows the rules of views and devices"
    return text
