"""The actions and the command `DEVICE show`, which list the rules that apply to a device."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

from msgspec import structs

from dns_node.config.devices_section import Sender
from dns_node.features.blocking import requests
from dns_node.features.blocking.catalog import list_label
from dns_node.features.blocking.device_views import DeviceLocator
from dns_node.features.blocking.draft import current_settings
from dns_node.features.blocking.effective_rules import (
    EffectiveRule,
    EffectiveRules,
    RuleKind,
    RuleSource,
    describe_rules,
)
from dns_node.features.blocking.service_domains import ServiceDomains
from dns_node.features.blocking.verbs import period_text
from dns_node.features.devices.actions import Device, show_devices
from dns_node.features.devices.verbs import DEVICE, DeviceName, device_table
from dns_node.resolver.feeds.layers import Layers, RuleState
from dns_node.resolver.feeds.policy_tables import policy_directory
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.grammar import form
from dns_node.service.actions.tables import table
from dns_node.service.actions.verb import Invocation

_KINDS: Final[dict[RuleKind, str]] = {
    "pause": "pause",
    "more_time": "no bedtime",
    "allowed_name": "allow",
    "blocked_name": "block",
    "schedule": "schedule",
    "service": "block service",
    "allow_list": "allow list",
    "block_list": "block list",
    "policy_zone": "policy zone",
    "safe_search": "safe search",
    "aaaa_filter": "filter AAAA",
}
_STATES: Final = {
    RuleState.ACTIVE: "in force",
    RuleState.WAITING: "outside its hours",
    RuleState.PAUSED: "paused",
    RuleState.OFF: "off",
    RuleState.OVERRIDDEN: "overridden",
}


class DeviceDetails(Device):
    """A device, and the rules that apply to it."""

    blocking: EffectiveRules


@action("GET /v1/blocking/rules", EffectiveRules, right=Need("read"), query=requests.DeviceChoice)
async def show_effective_rules(call: Call[requests.DeviceChoice]) -> EffectiveRules:
    """List all rules that apply to a device, where each comes from, and whether it is in force."""
    return _rules_of(call, call.query.device)


def _rules_of(call: Call[Any, Any], reference: str) -> EffectiveRules:
    settings = current_settings(call)
    policy, device = settings.recursion.policy, DeviceLocator(settings).locate(reference)
    layers = Layers(policy, device.view, device.rules, call.api.store.now_ms() / 1000)
    directory = policy_directory(Path(call.api.launch.node.data_dir))
    return describe_rules(device, layers, ServiceDomains(directory, policy))


@action(right=Need("read"))
async def show_device(call: Call) -> DeviceDetails:
    """Show one device with its rules. A client without a name can be given by its address."""
    rules = _rules_of(call, call.path["device"].strip())
    for device in (await show_devices(call)).devices:
        if device.name == rules.device:
            return DeviceDetails(**structs.asdict(device), blocking=rules)
    addresses, macs, ids = ([each] if each else [] for each in Sender.parse(rules.device))
    return DeviceDetails(rules.device, addresses, macs, ids, False, None, rules)


@form(DEVICE, "show NAME", "show one device, and its rules", example="DEVICE show Tablet")
def show_one_device(name: DeviceName) -> Invocation:
    return Invocation(show_device, {"device": name}, render=_render)


def _render(found: DeviceDetails, call: Call) -> Iterator[str]:
    yield from device_table([found])
    blocking = found.blocking
    if not blocking.is_view_certain:
        yield "its view depends on its address, so the rules of another view may apply"
    if not blocking.rules:
        return
    yield ""
    rows = [
        (_rule_text(each), _source_text(each.source), _state_text(each)) for each in blocking.rules
    ]
    yield from table(("RULE", "FROM", "NOW"), rows)
    if any(each.period for each in blocking.rules):
        yield f"schedules are in {blocking.time_zone or 'UTC'}"


def _rule_text(rule: EffectiveRule) -> str:
    value = period_text(rule.period) if rule.period else list_label(rule.value)
    words = _KINDS[rule.kind], value, rule.until and f"until {rule.until}"
    return " ".join(filter(None, words))


def _source_text(source: RuleSource) -> str:
    labels = {"everybody": "all clients", "view": f"view {source.name}", "device": "this device"}
    return labels[source.layer]


def _state_text(rule: EffectiveRule) -> str:
    text = _STATES[rule.state]
    if rule.cause is not None:
        text += f" for {_source_text(rule.cause)}"
    elif rule.keep_own_rules:
        text += ", but higher layers keep their rules"
    if rule.exceptions:
        text += f"; allowed: {', '.join(each.name for each in rule.exceptions)}"
    return text
