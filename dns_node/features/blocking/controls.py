"""The actions that show and change what is blocked. With the parameter *view*, a change is for the
clients of that view; otherwise it is for all clients."""

from typing import Any

from msgspec import Struct

from dns_node.config.shared_settings import in_force
from dns_node.features.blocking import edits, requests
from dns_node.features.blocking.catalog import CATALOG, KnownList
from dns_node.features.blocking.draft import change_blocking
from dns_node.features.blocking.overview import BlockingOverview, describe_blocking
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.messages import Changed, ViewOptions
from dns_node.service.changes.answer import Answer

_CHANGE: dict[str, Any] = {"right": Need("settings"), "query": ViewOptions}


class KnownLists(Struct):
    """Well-known block lists."""

    lists: list[KnownList]


@action("GET /v1/blocking", BlockingOverview, right=Need("read"))
async def show_blocking(call: Call) -> BlockingOverview:
    """Show the pauses, lists, names and schedules, for all clients and for each view."""
    with call.api.store.snapshot() as snapshot:
        settings = in_force(call.api.settings, dict(snapshot.settings()))
    return describe_blocking(settings, call.api.store.now_ms() / 1000)


@action("GET /v1/blocking/catalog", KnownLists, right=Need("read"), may_lag=True)
async def show_catalog(call: Call) -> KnownLists:
    """List well-known block lists."""
    return KnownLists(list(CATALOG))


@action("POST /v1/blocking/pause", Changed, body=requests.BlockingPause, **_CHANGE)
async def pause_blocking(call: Call[ViewOptions, requests.BlockingPause]) -> Answer:
    """Lift block lists and blocked names for a while. A pause of a view also lifts its schedule."""
    return await change_blocking(call, edits.pause)


@action("POST /v1/blocking/resume", Changed, **_CHANGE)
async def resume_blocking(call: Call[ViewOptions, None]) -> Answer:
    """End a pause now."""
    return await change_blocking(call, edits.resume)


@action("POST /v1/blocking/block", Changed, body=requests.NameRule, **_CHANGE)
async def block_names(call: Call[ViewOptions, requests.NameRule]) -> Answer:
    """Block names, and remove the exceptions for the same names."""
    return await change_blocking(call, edits.block)


@action("POST /v1/blocking/allow", Changed, body=requests.NameRule, **_CHANGE)
async def allow_names(call: Call[ViewOptions, requests.NameRule]) -> Answer:
    """Exempt names from blocking."""
    return await change_blocking(call, edits.allow)


@action("POST /v1/blocking/remove", Changed, body=requests.NameRemoval, **_CHANGE)
async def remove_names(call: Call[ViewOptions, requests.NameRemoval]) -> Answer:
    """Remove blocked or allowed names, so that the lists decide about them again."""
    return await change_blocking(call, edits.remove_names)


@action("POST /v1/blocking/lists", Changed, body=requests.ListChange, **_CHANGE)
async def change_lists(call: Call[ViewOptions, requests.ListChange]) -> Answer:
    """Add or remove block lists or allow lists. Those of a view are additional."""
    return await change_blocking(call, edits.change_lists)


@action("POST /v1/blocking/schedule", Changed, body=requests.ScheduleChange, **_CHANGE)
async def change_schedule(call: Call[ViewOptions, requests.ScheduleChange]) -> Answer:
    """Add or remove periods in the schedule of a view, such as a bedtime."""
    return await change_blocking(call, edits.change_schedule)


@action("POST /v1/blocking/safe-search", Changed, body=requests.SafeSearch, **_CHANGE)
async def set_safe_search(call: Call[ViewOptions, requests.SafeSearch]) -> Answer:
    """Turn safe search on or off."""
    return await change_blocking(call, edits.set_safe_search)
