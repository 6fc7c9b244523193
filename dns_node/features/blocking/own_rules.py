"""Decides whether a request for a device that a view lists is about the device's own rules.

Such a request normally changes the view. That would be of no use if it ends or reverses a rule that
the device has itself, or if it exempts the device from a rule for all clients.
"""

from dns_node.config.block_lists import has_list
from dns_node.config.device_rules import DeviceRules
from dns_node.config.views_section import ViewSection
from dns_node.features.blocking import requests
from dns_node.features.blocking.catalog import list_entry
from dns_node.resolver.feeds.layers import future_s
from dns_node.resolver.feeds.name_entries import current_entries, parse_entry


def concerns_own_rules(
    body: object, rules: DeviceRules, view: ViewSection | None, now_s: float
) -> bool:
    """Return whether the request *body* is for the device with *rules*, and not for its *view*."""
    assert view is not None, "a view lists the device"
    match body:
        case None:  # Only resuming has no body.
            ends = rules.paused_until, rules.bedtime_lifted_until
            return any(future_s(each, now_s) for each in ends)
        case requests.BlockingPause():
            return bool(rules.schedule)
        case requests.MoreTime():
            return any(period.block_all for period in rules.schedule)
        case requests.NameRule():
            return _has_name(rules, [*body.names, body.replaces or ""], now_s)
        case requests.NameRemoval():
            return _has_name(rules, body.blocked + body.allowed, now_s)
        case requests.ServiceChange():
            of_view = set(view.blocked_services) - set(rules.blocked_services)
            ends_exemption = any(each.lower() in rules.exempt_services for each in body.add)
            return ends_exemption or any(each.lower() not in of_view for each in body.remove)
        case requests.ListChange():
            own = sum(rules.block_lists_by_key.values(), rules.allow_lists + rules.disabled_lists)
            return any(
                has_list(own, list_entry(each)) for each in body.remove + body.enable + body.disable
            )
        case requests.ScheduleChange():
            return any(_has_hours(rules, each) for each in body.remove)
        case requests.PeriodMove():
            return _has_hours(rules, body.old)
        case requests.SafeSearch():
            return rules.safe_search is not None
        case requests.AaaaFilter():
            return rules.filter_aaaa is not None or bool(rules.filter_aaaa_names)
    return False


def _has_name(rules: DeviceRules, texts: list[str], now_s: float) -> bool:
    own = {each.name for each in current_entries(rules.allowed_names + rules.blocked_names, now_s)}
    return any(parse_entry(text).name in own for text in texts)


def _has_hours(rules: DeviceRules, wanted: requests.SchedulePeriod) -> bool:
    hours = wanted.start.zfill(5), wanted.end.zfill(5)
    return any((period.start, period.end) == hours for period in rules.schedule)
