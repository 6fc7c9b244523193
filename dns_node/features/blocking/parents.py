"""The limits and the overview for parents: accounts with the right `exceptions`."""

from collections.abc import Callable, Iterator
from itertools import islice
from typing import Final, TypeVar

from msgspec import Struct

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
from dns_node.features.blocking.requests import ClientOptions, MoreTime, NameRule
from dns_node.resolver.feeds.layers import Layers
from dns_node.resolver.feeds.name_entries import parse_entry, without_wildcard
from dns_node.service.access.rules import DAY_S, Need
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.exceptions_right import (
    as_exception,
    is_own_exception,
    unless_excepted,
)
from dns_node.service.reports.answer import Answer
from dns_node.store.history import parse_history, parse_outline
from dns_node.store.reader import LmdbReader

Body = TypeVar("Body", bound=NameRule | MoreTime)

CHANGES_MAX: Final = 20
REVISIONS_SEARCHED: Final = 10_000


class FamilyClient(Struct):
    """A *device* or a *view*. *bedtime_at* is when its next bedtime begins, including extra time,
    or null if it has none. During a bedtime (*is_bedtime*), it is the present time."""

    device: str | None
    view: str | None
    bedtime_at: str | None
    is_bedtime: bool


class OwnException(Struct):
    """A change that the account made with the right `exceptions`, at the Unix time *at_ms*."""

    revision: int
    at_ms: int
    description: list[str]
    undoable: bool


class FamilyOverview(Struct):
    """The devices, the views, and the account's last exceptions."""

    clients: list[FamilyClient]
    changes: list[OwnException]


async def make_exception(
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
        _require_known_target(draft)
        edit(draft, wanted)  # This refuses malformed names.
        if isinstance(wanted, NameRule) and not all(map(_is_site, wanted.names)):
            raise _forbidden("allow many sites by one name", "Name one site, like example.com.")

    return await change_blocking(as_exception(call), checked_edit)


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


@action(
    "GET /v1/blocking/family",
    FamilyOverview,
    right=lambda call: unless_excepted(call, "read"),
    is_search=True,
)
async def show_family(call: Call) -> FamilyOverview:
    """Show the clients to which a parent can allow a site or give extra time."""
    store, settings = call.api.store, current_settings(call)
    now_s = store.now_ms() / 1000

    def describe(snapshot: LmdbReader) -> FamilyOverview:
        changes = list(islice(_own_exceptions(call, snapshot), CHANGES_MAX))
        clients = list(_clients(settings, now_s))
        return FamilyOverview(clients, changes)

    return await store.plan(call.actor.name, describe)


def _clients(settings: Settings, now_s: float) -> Iterator[FamilyClient]:
    policy, locator = settings.recursion.policy, DeviceLocator(settings)
    names = {each.name for each in settings.devices}
    names.update(locator.name_of(each.device) for each in settings.device_rules)
    for name in sorted(names, key=str.casefold):
        device = locator.place(name)
        yield _client(name, None, Layers(policy, device.view, device.applied, now_s))
    for view in settings.views:
        yield _client(None, view.name, Layers(policy, view, None, now_s))


def _client(device: str | None, view: str | None, layers: Layers) -> FamilyClient:
    if (start_s := layers.next_bedtime_s()) is None:
        return FamilyClient(device, view, None, is_bedtime=False)
    return FamilyClient(device, view, compose_instant(start_s), is_bedtime=start_s <= layers.now_s)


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
