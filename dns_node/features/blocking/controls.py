"""The actions that show and change what is blocked. A change is for all clients, unless it names a
view or a device."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

from msgspec import Struct

from dns_node.cluster.operations.settings import UPDATE_LISTS, PutSetting
from dns_node.config.list_passwords import hide_secrets
from dns_node.config.shared_settings import in_force
from dns_node.diagnostics.messages import Hint
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.blocking import requests
from dns_node.features.blocking.catalog import CATALOG, KnownList, list_entry, list_label
from dns_node.features.blocking.draft import (
    POLICY,
    change_blocking,
    current_settings,
    report_on_settings,
)
from dns_node.features.blocking.edits import lists, names, pauses, schedules, switches
from dns_node.features.blocking.overview import BlockingOverview, describe_blocking, mode_version
from dns_node.features.blocking.parents import change_pause, make_exception, right_to_pause
from dns_node.features.blocking.policy_feeds import update_row
from dns_node.features.blocking.requests import ClientOptions
from dns_node.resolver.feeds.policy_settings import feed_zones
from dns_node.resolver.feeds.policy_tables import policy_directory
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.exceptions_right import (
    unless_excepted,
)
from dns_node.service.actions.messages import Changed, ChangeOptions
from dns_node.service.actions.results import options_of
from dns_node.service.actions.settings_draft import SettingsDraft, edit_settings
from dns_node.service.actions.versions import check_version
from dns_node.service.reports.answer import Answer
from dns_node.service.requests.request import Edits
from dns_node.service.requests.resources import Resource

_CHANGE: dict[str, Any] = {"right": Need("settings"), "query": ClientOptions, "may_be_local": True}
_EXCEPTION: dict[str, Any] = {**_CHANGE, "right": lambda call: unless_excepted(call, "settings")}
_PAUSE: dict[str, Any] = {**_CHANGE, "right": right_to_pause}


class KnownLists(Struct):
    """Well-known block lists."""

    lists: list[KnownList]


@action("GET /v1/blocking", BlockingOverview, right=Need("read"), query=requests.DeviceFilter)
async def show_blocking(call: Call[requests.DeviceFilter]) -> BlockingOverview:
    """Show the pauses, lists, names and schedules of all clients, each view and each device."""
    directory, device = policy_directory(Path(call.api.launch.node.data_dir)), call.query.device
    return await report_on_settings(
        call,
        lambda _, settings, now_s: describe_blocking(settings, now_s, directory, device=device),
    )


@action("GET /v1/blocking/catalog", KnownLists, right=Need("read"), may_lag=True)
async def show_catalog(call: Call) -> KnownLists:
    """List well-known block lists."""
    return KnownLists(list(CATALOG))


@action("POST /v1/blocking/pause", Changed, body=requests.BlockingPause, **_PAUSE)
async def pause_blocking(call: Call[ClientOptions, requests.BlockingPause]) -> Answer:
    """Lift block lists and blocked names for a while. A pause of a view also lifts its schedule.

    With only the right `pause`, the rules and schedules of views and devices stay in force.
    """
    return await change_pause(call, pauses.pause)


@action("POST /v1/blocking/resume", Changed, **_PAUSE)
async def resume_blocking(call: Call[ClientOptions, None]) -> Answer:
    """End a pause, and the extra time before a bedtime, now."""
    return await change_pause(call, pauses.resume)


@action("POST /v1/blocking/block", Changed, body=requests.NameRule, **_CHANGE)
async def block_names(call: Call[ClientOptions, requests.NameRule]) -> Answer:
    """Block names. An exception for the same name is removed, unless it outlasts the block."""
    return await change_blocking(call, names.block)


@action("POST /v1/blocking/allow", Changed, body=requests.NameRule, **_EXCEPTION)
async def allow_names(call: Call[ClientOptions, requests.NameRule]) -> Answer:
    """Exempt names from blocking."""
    return await make_exception(call, names.allow)


@action("POST /v1/blocking/remove", Changed, body=requests.NameRemoval, **_CHANGE)
async def remove_names(call: Call[ClientOptions, requests.NameRemoval]) -> Answer:
    """Remove blocked or allowed names, so that the lists decide about them again."""
    return await change_blocking(call, names.remove_names)


@action("POST /v1/blocking/lists", Changed, body=requests.ListChange, **_CHANGE)
async def change_lists(call: Call[ClientOptions, requests.ListChange]) -> Answer:
    """Add, remove or switch block lists or allow lists. Those of a view are additional."""
    return await change_blocking(call, lists.change_lists)


@action("POST /v1/blocking/schedule", Changed, body=requests.ScheduleChange, **_CHANGE)
async def change_schedule(call: Call[ClientOptions, requests.ScheduleChange]) -> Answer:
    """Add or remove periods in the schedule of a view or a device, such as a bedtime."""
    return await change_blocking(call, schedules.change_schedule)


@action(right=Need("settings"))
async def move_period(call: Call[ClientOptions, requests.PeriodMove]) -> Answer:
    """Change the hours or the days of a period."""
    return await change_blocking(call, schedules.move_period)


@action("POST /v1/blocking/filter-aaaa", Changed, body=requests.AaaaFilter, **_CHANGE)
async def set_aaaa_filter(call: Call[ClientOptions, requests.AaaaFilter]) -> Answer:
    """Remove AAAA records from resolved answers, for all names or for some domains."""
    return await change_blocking(call, switches.set_aaaa_filter)


@action("POST /v1/blocking/safe-search", Changed, body=requests.SafeSearch, **_CHANGE)
async def set_safe_search(call: Call[ClientOptions, requests.SafeSearch]) -> Answer:
    """Turn safe search on or off."""
    return await change_blocking(call, switches.set_safe_search)


@action("POST /v1/blocking/more-time", Changed, body=requests.MoreTime, **_EXCEPTION)
async def give_more_time(call: Call[ClientOptions, requests.MoreTime]) -> Answer:
    """Put off the current or the next bedtime. All other blocking stays in force."""
    return await make_exception(call, pauses.give_more_time)


@action(
    "POST /v1/blocking/mode",
    Changed,
    right=Need("settings"),
    query=ChangeOptions,
    body=requests.BlockingMode,
    is_versioned=True,
)
async def set_blocking_mode(call: Call[object, requests.BlockingMode]) -> Answer:
    """Choose the answer that all clients get for a blocked name."""
    mode, addresses = call.body.mode, call.body.addresses
    if (mode == "address") != bool(addresses):
        what = "The mode address needs IP addresses, and the other modes take none."
        raise ActionError.of(Code.INVALID, what)

    def check(draft: SettingsDraft) -> None:
        if call.if_match is not None:
            version = mode_version(in_force(draft.settings, dict(draft.snapshot.settings())))
            check_version(call.if_match, "The answer for blocked names", version)

    return await set_policy(call, check, blocking_mode=mode, blocking_addresses=addresses)


async def set_policy(
    call: Call[object, object],
    check: Callable[[SettingsDraft], None] | None = None,
    **values: object,
) -> Answer:
    """Give keys of `recursion.policy` these JSON *values*, in one change, unless *check* raises."""
    named = {f"{POLICY}.{key}": value for key, value in values.items()}

    def edit(draft: SettingsDraft) -> None:
        if check:
            check(draft)
        for name in named:
            draft.require_stored(name)
        for name in [name for name in named if draft[name] != named[name]] or named:
            draft[name] = named[name]

    return await edit_settings(call, named, edit)


@action(
    "POST /v1/blocking/lists/update",
    Changed,
    right=Need("resolver"),
    query=ChangeOptions,
    body=requests.ListUpdate,
)
async def update_some_lists(call: Call[ChangeOptions, requests.ListUpdate]) -> Answer:
    """Make all nodes check now whether these lists have changed.

    The reply does not wait for the downloads. A node that is down checks when it is back.
    """
    store, urls = call.api.store, {hide_secrets(list_entry(each)) for each in call.body.lists}

    async def plan() -> Edits:
        settings = current_settings(call)
        feeds = feed_zones(settings.recursion, groups=settings.groups)
        used = {each["url"] for each in feeds if "url" in each}
        if unknown := urls - used:
            what = f"{list_label(min(unknown))[:200]} is not among the lists that are downloaded."
            raise ActionError.of(
                Code.NOT_FOUND, what, Hint("POLICY shows the lists that are switched on.")
            )
        rows = dict(store.shared_snapshot().settings()).keys() - set(map(update_row, used))
        unused = [
            PutSetting(row, None) for row in sorted(rows) if row.startswith(f"{UPDATE_LISTS} ")
        ]
        wanted = [PutSetting(update_row(url), str(store.now_ms())) for url in sorted(urls)]
        return Edits((*unused, *wanted))

    resources = [Resource.setting(UPDATE_LISTS)]
    return await store.change_as_planned(call.actor, resources, plan, options_of(call, call.query))
