"""Edits of the blocking settings, which are decided on their current values."""

import json
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import cached_property, partial
from pathlib import Path
from typing import Any, Final

from msgspec import structs

from dns_node.cluster.operations.conditions import SettingIs, ZoneIsFrom
from dns_node.cluster.operations.settings import changed_settings
from dns_node.cluster.operations.zones import DropZone
from dns_node.config.cluster_settings import VIEWS, parse_setting, shown_value
from dns_node.config.device_rules import DEVICE_RULES, DeviceRules
from dns_node.config.devices_section import DEVICES, Devices, DeviceSection, parse_reference
from dns_node.config.nested_views import outer_views
from dns_node.config.recursion_policy import PolicySection
from dns_node.config.schema import Settings
from dns_node.config.shared_settings import LIVE, find_setting, in_force, read_shared
from dns_node.config.views_section import Group, ViewSection
from dns_node.diagnostics.errors import InputError
from dns_node.diagnostics.messages import Message
from dns_node.diagnostics.printable import first_few
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.owner import BlockList
from dns_node.features.blocking.device_views import DeviceLocator, give_view, view_name_for
from dns_node.features.blocking.layer_edits import PAUSE, PAUSE_REACH, differences
from dns_node.features.blocking.local_changes import (
    Drafted,
    change_locally,
    is_undecided,
    local_values,
    submit_local_changes,
    with_hint,
)
from dns_node.features.blocking.obstacles import refusal_for
from dns_node.features.blocking.requests import ClientOptions
from dns_node.features.devices.takeover import take_over
from dns_node.resolver.feeds.layers import Layers, Section
from dns_node.resolver.feeds.policy_tables import policy_directory
from dns_node.service.actions.endpoint import Call, NeedsConfirmationError
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.results import options_of
from dns_node.service.actions.settings_draft import SettingsDraft
from dns_node.service.known_views import view_names_hint
from dns_node.service.local_journal import LayerEdit
from dns_node.service.reports.answer import Answer, Done, Refused, Unknown
from dns_node.service.requests.request import Edits
from dns_node.service.requests.resources import Resource
from dns_node.service.uploaded_lists import find_uploaded_lists
from dns_node.store.lmdb_snapshot import LmdbSnapshot

POLICY: Final = "recursion.policy"
GROUPS_NOTED: Final = 20
_RESOURCES: Final = tuple(
    Resource.setting(name)
    for name in LIVE
    if name in (VIEWS, DEVICES, DEVICE_RULES) or name.startswith(f"{POLICY}.")
)


class Draft(SettingsDraft):
    """The blocking settings of *snapshot* while *call* edits them for the *clients* that it names.
    The *pending* values take the place of stored ones.

    `target` is the layer that is edited, and `layers` has it with those below it. These attributes
    and `policy` hold the values in force before the edit. The reply shows `notes`. Raises
    ActionError for unknown clients.
    """

    def __init__(
        self,
        call: Call[Any, Any],
        snapshot: LmdbSnapshot,
        clients: ClientOptions,
        now_ms: int,
        pending: Mapping[str, str | None] = {},
    ):
        stored = {**dict(snapshot.settings()), **pending}
        shared = {name: text for name, text in stored.items() if text is not None}
        super().__init__(snapshot, in_force(call.api.settings, shared), call.api.launch)
        for name in pending.keys() & LIVE.keys():
            self[name] = json.loads(shown_value(LIVE[name], pending[name]))
        self._own_settings = call.api.settings
        self.now_s = now_ms / 1000
        self.directory = policy_directory(Path(call.api.launch.node.data_dir))
        """The directory with this node's downloads."""
        self.policy: PolicySection = self.settings.recursion.policy
        self.is_forced = options_of(call, clients).is_forced
        self.is_changed = False
        self.deletes_uploads = False
        """Whether uploaded lists are deleted if the edit leaves them without any clients."""
        self.is_first_rule = False
        """Whether the target is a device that had neither rules nor a view that lists it."""
        self.side_effect: Message | None = None
        """The warning to confirm if the edit lifts rules of clients that the call does not name."""
        self.obstacles: list[Message] = []
        """The reasons why new rules would have no effect. The edit then has to be forced."""
        self._heir: DeviceSection | None = None
        """The edited device, if its rules are still stored under an address that it was seen at."""
        self._originals: dict[str, Any] = {}
        """The former values of the keys of the target that were set."""
        self._is_one_layer = not (clients.view and clients.device)
        view, device = self._select(clients, call.body)
        self.layers = Layers(self.policy, view, device, self.now_s)
        self.target: Section = device or view or self.policy

    def _select(
        self, clients: ClientOptions, body: object
    ) -> tuple[ViewSection | None, DeviceRules | None]:
        view_name = clients.view and read_view_name(clients.view)
        if clients.device is None:
            return (_find_view(self.settings.views, view_name) if view_name else None), None
        device = self.locator.locate(clients.device)
        self.is_first_rule = not (device.is_listed or device.rules or view_name)
        if not view_name:
            rules = device.rules or DeviceRules(device.name)
            if self.locator.name_of(rules.device) != device.name:
                self._heir = Devices(self.settings.devices).named(device.name)
            return device.view, rules
        give_view(self, device, view_name)
        views = read_shared(VIEWS, parse_setting(find_setting(VIEWS), json.dumps(self[VIEWS])))
        return _find_view(views, view_name), None

    @cached_property
    def locator(self) -> DeviceLocator:
        """Finds the devices as they were before the edit."""
        return DeviceLocator(self.settings)

    @property
    def is_common(self) -> bool:
        """Whether the edit is for all clients."""
        return self.target is self.policy

    @cached_property
    def outer(self) -> Sequence[ViewSection]:
        """The views from which the view of the target inherits, outermost first."""
        views, view = self.settings.views, self.layers.view
        names = (*outer_views(views, view.within), view.within) if view and view.within else ()
        return [_find_view(views, name) for name in names]

    @cached_property
    def higher(self) -> Sequence[Group]:
        """The views and devices whose rules may lie on top of those of the target."""
        if not isinstance(self.target, ViewSection):
            return self.settings.groups if self.is_common else ()
        found = []
        for rules in self.settings.device_rules:
            device = self.locator.place(rules.device)
            is_inside = device.view is not None and device.view.name == self.target.name
            if is_inside or (self.target.networks and not device.is_certain):
                found.append(rules)
        return found

    def get(self, key: str, section: Section | None = None) -> Any:
        """Return the JSON value of *key* in *section*, by default the target; None if a view or a
        device does not set it. Raises ActionError."""
        section = section or self.target
        if isinstance(section, PolicySection):
            return self._value(f"{POLICY}.{key}")
        return self._item(section).get(key)

    def set(self, key: str, value: Any, section: Section | None = None) -> None:
        """Set *key* to the JSON *value*; None restores its default. Raises ActionError."""
        section = section or self.target
        before = self.get(key, section)
        self.is_changed |= before != value
        if section is self.target:
            self._originals.setdefault(key, before)
        else:
            self._is_one_layer &= before == value
        name = setting_of(section, key)
        if isinstance(section, PolicySection):
            self[name] = find_setting(name).default if value is None else value
            return
        item = self._item(section)
        if value is None:
            item.pop(key, None)
        else:
            item[key] = value
        self[name] = self[name]  # The item was changed in place.

    def _item(self, group: Group) -> dict[str, Any]:
        items: list[dict[str, Any]] = self._value(setting_of(group))
        if isinstance(group, ViewSection):
            return next(each for each in items if each["name"] == group.name)
        for each in items:
            if parse_reference(each["device"]) == group.device:
                return each
        items.append({"device": group.device})
        return items[-1]

    def _value(self, name: str) -> Any:
        self.require_stored(name)
        return self[name]

    def edits(self) -> Edits:
        """Return the change. A device whose last rule is removed loses its item."""
        if DEVICE_RULES in self._written:
            if self._heir is not None:
                take_over(self, self._heir, keeps_view=True)
            self[DEVICE_RULES] = [each for each in self[DEVICE_RULES] if len(each) > 1]
        edits = super().edits()
        return self._without_unused_uploads(edits) if self.deletes_uploads else edits

    def _without_unused_uploads(self, edits: Edits) -> Edits:
        find = partial(find_uploaded_lists, self.snapshot, self._own_settings)
        unused = sorted(find() - find(changed_settings(edits.operations)))
        users = (f"{POLICY}.block_lists", f"{POLICY}.temporary_rules", VIEWS, DEVICE_RULES)
        conditions = (
            *edits.preconditions,
            *(SettingIs(name, self.snapshot.setting(name)) for name in users),
            *(ZoneIsFrom.of(apex, BlockList()) for apex in unused),
        )
        operations = (*edits.operations, *map(DropZone, unused))
        return replace(edits, operations=operations, preconditions=tuple(dict.fromkeys(conditions)))

    def layer_edit(self) -> LayerEdit | None:
        """Return what has changed in the target, or None if anything else has changed too."""
        if not self._is_one_layer:
            return None
        target, before = self.target, self._originals
        has_reach = PAUSE in before and hasattr(target, PAUSE_REACH)
        if has_reach and not self.is_in_file(setting_of(target, PAUSE_REACH)):
            before = {PAUSE_REACH: self.get(PAUSE_REACH), **before}
        values = differences(before, {key: self.get(key) for key in before})
        if isinstance(target, PolicySection):
            return LayerEdit(POLICY, "", values)
        item = target.name if isinstance(target, ViewSection) else target.device
        return LayerEdit(setting_of(target), item, values)

    def label(self, section: Section | None = None) -> str:
        """Return words for the clients of *section*, by default the target."""
        section = section or self.target
        if isinstance(section, DeviceRules):
            return f"the device {self.locator.name_of(section.device)}"
        return f"the view {section.name}" if isinstance(section, ViewSection) else "all clients"

    def labels(self, groups: Iterable[Group]) -> str:
        """Return words for *groups* that also name the devices of views; '' if there are none."""
        words = []
        for group in groups:
            if isinstance(group, ViewSection) and group.devices:
                devices = first_few(
                    [self.locator.name_of(each) for each in group.devices], GROUPS_NOTED
                )
                words.append(f"{self.label(group)} ({devices})")
            else:
                words.append(self.label(group))
        return first_few(words, GROUPS_NOTED)


def _find_view(views: Sequence[ViewSection], name: str) -> ViewSection:
    for view in views:
        if view.name == name:
            return view
    hint = view_names_hint(view.name for view in views)
    raise ActionError.of(Code.NOT_FOUND, f"There is no view {name[:63]}.", hint)


def setting_of(section: Section, key: str = "") -> str:
    """Return the name of the setting that holds *key* of *section*."""
    if isinstance(section, PolicySection):
        return f"{POLICY}.{key}"
    return VIEWS if isinstance(section, ViewSection) else DEVICE_RULES


async def change_blocking[Body](
    call: Call[ClientOptions, Body], edit: Callable[[Draft, Body], None]
) -> Answer:
    """Make the change that *edit* drafts for the clients and body of *call*. It runs in a thread
    after this node has caught up, with the settings locked. It raises InputError for an invalid
    value, and ActionError if the change can't be made.

    Without a majority, a temporary change is made on this node alone; see `local_changes`.
    """
    api, options = call.api, options_of(call, call.query)
    drafting, now_ms = partial(_draft_change, call, edit), api.store.now_ms()

    async def plan() -> Edits | Refused:
        nonlocal now_ms
        now_ms = api.store.now_ms()
        return await api.store.plan(call.actor.name, lambda each: drafting(each, now_ms)[0])

    was_alone = api.lacks_majority()
    if was_alone and (local := await change_locally(call, options, drafting, now_ms)):
        return local
    # This change must not overtake earlier ones, such as the pause that it ends.
    answer = await submit_local_changes(api) or await api.store.change_as_planned(
        call.actor, _RESOURCES, plan, options
    )
    if not (is_undecided(answer) and api.lacks_majority()):
        return answer
    if isinstance(answer, Unknown):
        options = structs.replace(options, operation=answer.operation_id)
        with suppress(ActionError, InputError):  # A refusal would claim that nothing has changed.
            if isinstance(local := await change_locally(call, options, drafting, now_ms), Done):
                return local
        return answer
    assert isinstance(answer, Refused)
    local = None if was_alone else await change_locally(call, options, drafting, now_ms)
    return local or with_hint(answer, call.body)


def _draft_change[Body](
    call: Call[ClientOptions, Body],
    edit: Callable[[Draft, Body], None],
    snapshot: LmdbSnapshot,
    now_ms: int,
    pending: Mapping[str, str] | None = None,
) -> Drafted:
    """Draft the change. Only a local change has *pending* values, and needs the `LayerEdit`."""
    draft = Draft(call, snapshot, call.query, now_ms, pending or {})
    edit(draft, call.body)
    if draft.is_first_rule and not draft.is_changed:
        raise ActionError.of(Code.CONFLICT, f"This changes nothing for {call.query.device}.")
    layer_edit = None if pending is None else draft.layer_edit()
    if draft.obstacles and not draft.is_forced:
        return refusal_for(draft.obstacles[0]), layer_edit
    draft.notes += draft.obstacles
    edits = draft.edits()
    if call.asks_first and draft.is_changed and draft.side_effect:
        raise NeedsConfirmationError(draft.side_effect)
    return edits, layer_edit


async def report_on_settings[Report](
    call: Call[Any, Any], describe: Callable[[LmdbSnapshot, Settings, float], Report]
) -> Report:
    """Return what *describe* makes of a snapshot, its settings in force and the Unix time. It runs
    in a thread, because there may be tens of thousands of rules."""
    store = call.api.store
    now_s = store.now_ms() / 1000
    return await store.plan(
        call.actor.name, lambda snapshot: describe(snapshot, _in_force(call, snapshot), now_s)
    )


def current_settings(call: Call[Any, Any]) -> Settings:
    """Return the settings that are in force according to the store and this node's own changes."""
    with call.api.store.snapshot() as snapshot:
        return _in_force(call, snapshot)


def _in_force(call: Call[Any, Any], snapshot: LmdbSnapshot) -> Settings:
    values = dict(snapshot.settings()) | local_values(call.api, snapshot)
    return in_force(call.api.settings, values)


def read_view_name(label: str) -> str:
    """Return the name of the view that is written as *label*. Raises ActionError."""
    if name := view_name_for(label):
        return name
    raise ActionError.of(Code.INVALID, "The name of a view needs letters from a to z, or digits.")
