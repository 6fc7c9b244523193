"""The actions and the command `DEVICE show`, which list the rules that apply to a device."""

from collections.abc import Iterator
from functools import partial
from pathlib import Path
from typing import Any, Final

from msgspec import structs

from dns_node.config.devices_section import Sender
from dns_node.config.schedules import compose_instant
from dns_node.config.schema import Settings
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.blocking import requests
from dns_node.features.blocking.catalog import list_label
from dns_node.features.blocking.device_views import DeviceLocator
from dns_node.features.blocking.draft import report_on_settings
from dns_node.features.blocking.effective_rules import (
    EffectiveRule,
    EffectiveRules,
    FullRuleReport,
    RuleKind,
    RuleSource,
    optional_instant,
)
from dns_node.features.blocking.obstacles import OBSTACLE_TEXTS, Obstacles
from dns_node.features.blocking.verbs import period_text
from dns_node.features.devices.actions import Device, show_devices
from dns_node.features.devices.verbs import DEVICE, DeviceName, device_table
from dns_node.resolver.feeds.layers import Layers, RuleState
from dns_node.resolver.feeds.policy_tables import policy_directory
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.grammar import form
from dns_node.service.actions.replies import VerbReply
from dns_node.service.actions.tables import table
from dns_node.service.actions.verb import Invocation
from dns_node.store.rows import StoreSnapshot
from dns_node.system.threads import run_in_pool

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
    """List all rules of a device, a view or everybody, with their sources and states."""
    if call.query.device and call.query.view:
        raise ActionError.of(Code.INVALID, "Give either a device or a view.")
    return await report_on_settings(call, partial(_rules_of, call, call.query))


def _rules_of(
    call: Call[Any, Any],
    wanted: requests.DeviceChoice,
    snapshot: StoreSnapshot,
    settings: Settings,
    now_s: float,
) -> EffectiveRules:
    reference, view_name = wanted.device, wanted.view
    policy, locator = settings.recursion.policy, DeviceLocator(settings)
    device = None if reference is None else locator.locate(reference)
    named = (each for each in settings.views if each.name == view_name)
    view = device.view if device else next(named, None)
    if view_name and view is None:
        raise ActionError.of(Code.NOT_FOUND, f"There is no view {view_name[:63]}.")
    layers = Layers(policy, view, device.applied if device else None, now_s)
    directory = policy_directory(Path(call.api.launch.node.data_dir))
    obstacles = Obstacles(snapshot, settings, view, directory)
    rules = list(FullRuleReport(layers, locator, obstacles).rules())
    if device and device.applied and device.rules not in (None, device.applied):
        hidden = FullRuleReport(Layers(policy, view, device.rules, now_s), locator, obstacles)
        cause = RuleSource("device", locator.name_of(device.applied.device))
        rules += (
            structs.replace(each, state=RuleState.OVERRIDDEN, cause=cause, obstacle=None)
            for each in hidden.rules()
            if each.source.layer == "device"
        )
    return EffectiveRules(
        device.name if device else "",
        view.name if view else None,
        device is None or device.is_certain,
        compose_instant(now_s),
        optional_instant(layers.until_s),
        policy.time_zone,
        rules,
        locator.possible_names(device) if device else [],
    )


@action(right=Need("read"))
async def show_device(call: Call) -> DeviceDetails:
    """Show one device with its rules. A client without a name can be given by its address."""
    wanted = requests.DeviceChoice(device=call.path["device"].strip())
    rules = await report_on_settings(call, partial(_rules_of, call, wanted))
    for device in (await show_devices(call)).devices:
        if device.name == rules.device:
            return DeviceDetails(**structs.asdict(device), blocking=rules)
    addresses, macs, ids = ([each] if each else [] for each in Sender.parse(rules.device))
    return DeviceDetails(rules.device, addresses, macs, ids, False, None, rules)


@form(DEVICE, "show NAME", "show one device, and its rules", example="DEVICE show Tablet")
def show_one_device(name: DeviceName) -> Invocation:
    return Invocation(show_device, {"device": name}, render=_render)


async def _render(found: DeviceDetails, call: Call) -> VerbReply:
    return await run_in_pool(call.api.reactor, lambda: VerbReply(tuple(_lines(found))))


def _lines(found: DeviceDetails) -> Iterator[str]:
    yield from device_table([found])
    blocking = found.blocking
    if not blocking.is_view_certain:
        yield "its view depends on its address, so the rules of another view may apply"
    if not blocking.rules:
        return
    yield ""
    rows = [
        (_rule_text(each), _source_text(each.source, blocking), _state_text(each, blocking))
        for each in blocking.rules
    ]
    yield from table(("RULE", "FROM", "NOW"), rows)
    if any(each.period for each in blocking.rules):
        yield f"schedules are in {blocking.time_zone or 'UTC'}"


def _rule_text(rule: EffectiveRule) -> str:
    value = period_text(rule.period) if rule.period else list_label(rule.value)
    words = _KINDS[rule.kind], value, rule.until and f"until {rule.until}"
    return " ".join(filter(None, words))


def _source_text(source: RuleSource, report: EffectiveRules) -> str:
    if source == RuleSource("device", report.device):
        return "this device"
    return f"{source.layer} {source.name}" if source.name else "all clients"


def _state_text(rule: EffectiveRule, report: EffectiveRules) -> str:
    text, is_active = _STATES[rule.state], rule.state is RuleState.ACTIVE
    if rule.obstacle:
        text = ("partly " if is_active else "") + OBSTACLE_TEXTS[rule.obstacle]
    elif is_active and rule.source.name and report.may_be:
        text += f", unless this client is {' or '.join(report.may_be)}"
    elif is_active and not report.is_view_certain and rule.source.name not in (None, report.device):
        text += ", depending on its address"
    if rule.cause is not None:
        text += f" for {_source_text(rule.cause, report)}"
        text += f" until {rule.off_until}" if rule.off_until else ""
    elif rule.kind == "allowed_name" and not rule.keep_own_rules:
        text += ", also against the rules of higher layers"
    if rule.exceptions:
        text += f"; allowed: {', '.join(each.name for each in rule.exceptions)}"
    return text
