"""Pi-hole's switch for blocking, which is the pause for all clients here."""

from math import ceil
from typing import Annotated, Any, Final

from msgspec import Meta, Struct
from msgspec.structs import replace

from dns_node.config.schedules import parse_instant
from dns_node.control.worker_requests import ListPolicyZones
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.blocking import controls, requests
from dns_node.resolver.feeds.policy_settings import enabled_lists, list_name
from dns_node.service.access.rules import DAY_S, Need
from dns_node.service.actions.endpoint import Call, Endpoint
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.results import document_of

PATH: Final = "/api/dns/blocking"


class Switch(Struct):
    """Turns *blocking* on or off. A *timer* other than 0 reverses that after so many seconds."""

    blocking: bool
    timer: Annotated[float, Meta(ge=0, le=requests.DURATION_S_MAX)] | None = None


async def count_listed_names(call: Call[Any, Any]) -> int:
    """Return the number of entries that this node has loaded from the block lists that are switched
    on. Raises ActionError if no worker replies."""
    settings = call.api.settings
    names = set(map(list_name, enabled_lists(settings.recursion, settings.groups)))
    names.update(list_name(zone.name) for zone in settings.recursion.policy.zones)
    replies = await call.api.ask_workers(ListPolicyZones())
    if not replies:
        raise ActionError.of(Code.UNAVAILABLE, "No worker has replied.")
    return max(
        sum(zone["entries"] for zone in reply.get("zones", ()) if zone["name"] in names)
        for reply in replies.values()
    )


async def show_state(call: Call[Any, Any]) -> dict[str, Any]:
    """Return whether anything is being blocked, and the remaining seconds of a pause."""
    state = await controls.show_blocking(replace(call, query=requests.DeviceFilter()))
    if until := state.everybody.paused_until:
        return {"blocking": "disabled", "timer": parse_instant(until) - parse_instant(state.now)}
    return {"blocking": "enabled" if state.state == "on" else "disabled", "timer": None}


async def switch(call: Call[Any, Switch]) -> dict[str, Any]:
    """Pause or resume blocking, and return the new state. Every pause has an end, so one without a
    timer is as long as the account may pause."""
    wanted = call.body
    everybody: Call[Any, Any] = replace(call, query=requests.ClientOptions(), body=None)
    if wanted.blocking and wanted.timer:
        raise ActionError.of(Code.INVALID, "Only a pause can have a timer.")
    if wanted.blocking:
        document_of(await controls.resume_blocking(everybody))
    else:
        longest_s = requests.DURATION_S_MAX if call.may(Need("settings")) else DAY_S
        pause = requests.BlockingPause(ceil(wanted.timer or longest_s))
        document_of(await controls.pause_blocking(replace(everybody, body=pause)))
    return await show_state(call)


ENDPOINTS: Final = (
    Endpoint("GET", PATH, show_state, None, dict, is_survey=True, may_lag=True),
    Endpoint("POST", PATH, switch, None, dict, Switch, may_lag=True, may_be_local=True),
)
