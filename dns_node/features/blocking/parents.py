"""The limits and the overview for the family: accounts with the right `exceptions` or `pause`."""

from collections.abc import Callable, Iterator
from itertools import islice
from typing import Any, Final

from msgspec import Struct

from dns_node.cluster.operations.needs import EXCEPTIONS, PAUSE
from dns_node.cluster.operations.undo import can_undo
from dns_node.config.device_rules import DeviceRules
from dns_node.config.devices_section import Devices
from dns_node.config.schedules import compose_instant
from dns_node.config.schema import Settings
from dns_node.config.setting_changes import describe_setting_change
from dns_node.diagnostics.errors import InputError
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.apex import candidate_apex
from dns_node.features.blocking.device_views import DeviceLocator
from dns_node.features.blocking.draft import Draft, change_blocking, current_settings
from dns_node.features.blocking.edits import pauses
from dns_node.features.blocking.requests import (
    BlockingPause,
    ClientOptions,
    MoreTime,
    NameRule,
    ServiceChange,
)
from dns_node.resolver.feeds.layers import Layer, Layers, pause_keeps_own_rules
from dns_node.resolver.feeds.name_entries import parse_entry, without_wildcard
from dns_node.service.access.rules import DAY_S, Need
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.exceptions_right import (
    as_exception,
    is_own_exception,
)
from dns_node.service.reports.answer import Answer
from dns_node.store.history import parse_history, parse_outline
from dns_node.store.reader import LmdbReader

CHANGES_MAX: Final = 20
REVISIONS_SEARCHED: Final = 10_000


class FamilyClient(Struct):
    """A *device* or a *view*. *bedtime_at* is when its next bedtime begins, including extra time,
    or null if it has none. During a bedtime (*is_bedtime*), it is the present time. Accounts
    that may only pause are not told about bedtimes. *paused_until* is the end of its own pause.
    *is_offline* says that a rule other than a bedtime blocks all names for it."""

    device: str | None
    view: str | None
    bedtime_at: str | None
    is_bedtime: bool
    paused_until: str | None
    may_pause: bool
    is_offline: bool


class OwnException(Struct):
    """A change that the account made with the right `exceptions`, at the Unix time *at_ms*."""

    revision: int
    at_ms: int
    description: list[str]
    undoable: bool


class FamilyOverview(Struct):
    """The devices, the views, and the account's last exceptions. *now* is the cluster's time."""

    clients: list[FamilyClient]
    changes: list[OwnException]
    everybody: FamilyClient
    now: str


async def make_exception[Body: NameRule | MoreTime | ServiceChange](
    call: Call[ClientOptions, Body], edit: Callable[[Draft, Body], None]
) -> Answer:
    """Like `change_blocking`, but also for a parent. Raises ActionError for a request that would do
    more than a parent may."""
    if call.may(Need("settings")):
        return await change_blocking(call, edit)
    if call.query.device is not None and call.query.view is not None:
        raise _forbidden("put a device into a view", "Name either the device or the view.")

    def checked_edit(draft: Draft, wanted: Body) -> None:
        if isinstance(wanted, NameRule) and wanted.replaces is not None:
            raise _forbidden("replace an entry")
        if isinstance(wanted, MoreTime) and wanted.duration_s > DAY_S:
            raise _forbidden("give more than a day of extra time at once")
        if isinstance(wanted, ServiceChange) and (
            wanted.add or wanted.duration_s is None or wanted.duration_s > DAY_S
        ):
            raise _forbidden("block a service, or allow it for more than a day")
        _require_known_target(draft)
        edit(draft, wanted)  # This refuses malformed names.
        if isinstance(wanted, NameRule) and not all(map(_is_site, wanted.names)):
            raise _forbidden("allow many sites by one name", "Name one site, like example.com.")

    return await change_blocking(as_exception(call), checked_edit)


def right_to_pause(call: Call[ClientOptions, Any]) -> list[Need]:
    """Require the right to pause the clients of *call*, unless the caller may change settings."""
    return [] if call.may(Need("settings")) else _needs_to_pause(call.query, current_settings(call))


def _needs_to_pause(clients: ClientOptions, settings: Settings) -> list[Need]:
    if clients.view is not None:  # This pause lifts the view's own rules.
        return [Need(PAUSE), Need(EXCEPTIONS if clients.device is None else "settings")]
    device = Devices(settings.devices).named(clients.device) if clients.device else None
    return [Need(PAUSE, device=device.name if device else None)]


async def change_pause[PauseBody: BlockingPause | None](
    call: Call[ClientOptions, PauseBody], edit: Callable[[Draft, PauseBody], None]
) -> Answer:
    """Like `change_blocking`, for an *edit* that begins or ends a pause. Raises ActionError for a
    request that would do more than the caller may.

    With only the right `pause`, a child can pause its own device. That pause therefore leaves the
    rules of the device and its view in force, and so does not end a bedtime.
    """
    is_limited = not call.may(Need("settings"))
    keeps_own_rules = is_limited and not call.may(Need(EXCEPTIONS))

    def checked_edit(draft: Draft, wanted: PauseBody) -> None:
        is_device = isinstance(draft.target, DeviceRules)
        if is_limited:
            for need in _needs_to_pause(call.query, draft.settings):  # Names may have changed.
                call.require(need)
            _require_known_target(draft)
        if is_limited and isinstance(wanted, BlockingPause):
            if wanted.duration_s > DAY_S:
                raise _forbidden("pause for more than a day at once")
            if not wanted.keep_own_rules and (keeps_own_rules or not is_device):
                raise _forbidden("lift the own rules of views and devices")
        is_paused = max(draft.layers.sections) in draft.layers.pauses
        if is_device and keeps_own_rules and is_paused and not pause_keeps_own_rules(draft.target):
            raise _forbidden("change the pause that a parent has given to this device")
        if wanted is None and (is_device and keeps_own_rules or is_limited and is_paused):
            pauses.end_pause(draft)  # The extra time before a bedtime stays.
        else:
            edit(draft, wanted)
        if is_device:
            draft.set("pause_keeps_own_rules", (keeps_own_rules and wanted is not None) or None)

    if not is_limited:
        return await change_blocking(call, checked_edit)
    need = _needs_to_pause(call.query, current_settings(call))[0]
    return await change_blocking(as_exception(call, need), checked_edit)


def _require_known_target(draft: Draft) -> None:
    """Refuse the first rule for a bare address: it could displace the rules that the same client
    has under another of its addresses."""
    target, settings = draft.target, draft.settings
    if not isinstance(target, DeviceRules) or target in settings.device_rules:
        return
    if not Devices(settings.devices).named(target.device):
        raise _forbidden("add a device", "Ask an administrator to name it.")


def _is_site(text: str) -> bool:
    """Return whether the name *text* is below a public suffix."""
    try:
        candidate_apex(without_wildcard(parse_entry(text.strip()).name))
    except InputError:
        return False
    return True


def _forbidden(what: str, hint: str = "") -> ActionError:
    return ActionError.of(Code.FORBIDDEN, f"This account has no right to {what}.", hint)


def _sees_all_clients(call: Call) -> bool:
    return call.may(Need(EXCEPTIONS)) or call.may(Need("read"))


def _right_to_show(call: Call) -> list[Need]:
    may_pause = call.actor.may_in_some_zone(PAUSE, call.api.store.now_ms())
    return [] if may_pause or _sees_all_clients(call) else [Need("read")]


@action("GET /v1/blocking/family", FamilyOverview, right=_right_to_show, is_search=True)
async def show_family(call: Call) -> FamilyOverview:
    """Show the clients that the account can pause, or to which it can allow a site or give extra
    time."""
    store, settings = call.api.store, current_settings(call)
    now_s = store.now_ms() / 1000

    def describe(snapshot: LmdbReader) -> FamilyOverview:
        changes = list(islice(_own_exceptions(call, snapshot), CHANGES_MAX))
        everybody, *clients = _clients(call, settings, now_s)
        return FamilyOverview(clients, changes, everybody, compose_instant(now_s))

    return await store.plan(call.actor.name, describe)


def _clients(call: Call, settings: Settings, now_s: float) -> Iterator[FamilyClient]:
    """Yield everybody, and then the devices and views that the caller may see."""
    policy, locator = settings.recursion.policy, DeviceLocator(settings)
    sees_all, may_change = _sees_all_clients(call), call.may(Need("settings"))

    def describe(device: str | None, view: str | None, layers: Layers) -> FamilyClient:
        needs = _needs_to_pause(ClientOptions(view=view, device=device), settings)
        start_s = layers.next_bedtime_s() if sees_all else None
        end_s = layers.pauses.get(Layer.DEVICE if device else max(layers.sections))
        return FamilyClient(
            device,
            view,
            bedtime_at=None if start_s is None else compose_instant(start_s),
            is_bedtime=start_s is not None and start_s <= now_s,
            paused_until=None if end_s is None else compose_instant(end_s),
            may_pause=may_change or all(map(call.may, needs)),
            is_offline=sees_all and layers.blocks_all_names(),
        )

    yield describe(None, None, Layers(policy, None, None, now_s))
    names = {each.name for each in settings.devices}
    if sees_all:
        names.update(locator.name_of(each.device) for each in settings.device_rules)
    for name in sorted(names, key=str.casefold):
        if sees_all or call.may(Need(PAUSE, device=name)):
            device = locator.place(name)
            yield describe(name, None, Layers(policy, device.view, device.applied, now_s))
    for view in settings.views if sees_all else ():
        yield describe(None, view.name, Layers(policy, view, None, now_s))


def _own_exceptions(call: Call, snapshot: LmdbReader) -> Iterator[OwnException]:
    for stored in islice(snapshot.stored_histories(), REVISIONS_SEARCHED):
        if not is_own_exception(call, parse_outline(stored)):
            continue
        row = parse_history(stored)
        sentences = [
            str(sentence)
            for each in row.setting_changes()
            for sentence in describe_setting_change(
                each.key, each.before, each.after, is_for_page=True
            )
        ]
        if sentences:
            yield OwnException(row.revision, row.at_ms, sentences, can_undo(snapshot, row))
