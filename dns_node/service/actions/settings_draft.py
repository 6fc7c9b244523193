"""The editor for stored settings. An edit is applied to their current values, so that concurrent
changes are not lost."""

import json
from collections.abc import Callable, Iterable
from functools import partial
from typing import Any

import msgspec

from dns_node.cluster.operations.conditions import SettingIs
from dns_node.cluster.operations.settings import PutSetting
from dns_node.config.cluster_settings import RECURSION, parse_setting, shown_value
from dns_node.config.launch import Launch
from dns_node.config.schema import Settings
from dns_node.config.setting_origin import describe_own_override
from dns_node.config.shared_settings import find_setting, is_in_file
from dns_node.config.stored_json import compose_value
from dns_node.diagnostics.messages import Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import ChangeOptions
from dns_node.service.actions.results import options_of
from dns_node.service.reading import list_settings
from dns_node.service.reports.answer import Answer, Done, Refused
from dns_node.service.requests.request import Edits
from dns_node.service.requests.resources import Resource
from dns_node.store.item_edits import ItemEdit
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.rows import StoreSnapshot


def stored_value(snapshot: StoreSnapshot, settings: Settings, name: str) -> Any:
    """Return the cluster's JSON value of the setting *name*, or else its default on the node that
    has the *settings*."""
    (state,) = list_settings(snapshot, settings, name)
    return json.loads(shown_value(state.setting, state.stored))


class SettingsDraft:
    """The settings of *snapshot*, as JSON values by name, while they are being edited. Only those
    that are assigned are stored. *settings* are the node's own, and `require_stored` needs its
    *launch*. The reply shows `notes`."""

    def __init__(self, snapshot: LmdbSnapshot, settings: Settings, launch: Launch | None = None):
        self.snapshot, self.settings, self._launch = snapshot, settings, launch
        self.notes: list[Message] = []
        self.rows: dict[str, str | None] = {}
        """The new rows of the domain sets, by their names."""
        self._renames: dict[str, tuple[ItemEdit, ...]] = {}
        self._values: dict[str, Any] = {}
        self._written: set[str] = set()

    def __getitem__(self, name: str) -> Any:
        if name not in self._values:
            self._values[name] = stored_value(self.snapshot, self.settings, name)
        return self._values[name]

    def __setitem__(self, name: str, value: object) -> None:
        self._values[name] = value
        self._written.add(name)

    def state_rename(self, setting: str, old: str, new: str) -> None:
        """State that the device or view *new* is the one that was called *old*. Any other name that
        appears or disappears is an addition or a removal."""
        if old != new:
            self._renames[setting] = (*self._renames.get(setting, ()), ItemEdit(setting, old, new))

    @property
    def has_edits(self) -> bool:
        """Whether any setting has been assigned."""
        return bool(self._written)

    def unparsed(self, name: str) -> list[Any]:
        """Return the stored items of the long list *name* as `msgspec.Raw`, which is much faster.
        The list can be edited with JSON values, and then assigned."""
        return msgspec.json.decode(self.snapshot.setting(name) or "[]", type=list[msgspec.Raw])

    def is_in_file(self, name: str) -> bool:
        """Return whether this node's configuration file overrides the setting *name*."""
        return is_in_file(self.settings, name)

    def require_stored(self, name: str) -> None:
        """Raise ActionError if a change of the setting *name* would have no effect on this node."""
        assert self._launch is not None
        if self.is_in_file(name):
            problem = describe_own_override(self._launch, name)
            raise ActionError.of(Code.CONFLICT, problem.what, problem.hint)

    def edits(self) -> Edits:
        """Return the change, on condition that all settings that were read are still the same.
        Raises InputError for an invalid value."""
        operations = tuple(
            PutSetting(name, self._text(name), self._renames.get(name, ()))
            for name in sorted(self._written)
        )
        if self.rows:  # The reply must not say that nothing has changed.
            operations = tuple(
                op for op in operations if op.value != self.snapshot.setting(op.name)
            )
        operations += tuple(PutSetting(*each) for each in self.rows.items())
        read = (*self._values, *self.rows)
        conditions = tuple(SettingIs(name, self.snapshot.setting(name)) for name in read)
        return Edits(operations, conditions, notes=tuple(self.notes))

    def _text(self, name: str) -> str | None:
        value = self._values[name]
        if name == RECURSION and value == stored_value(self.snapshot, self.settings, name):
            return self.snapshot.setting(name)  # Parsing it again would add `CONFIRMED`.
        return parse_setting(find_setting(name), compose_value(value))


async def edit_settings(
    call: Call[object, object],
    names: Iterable[str],
    edit: Callable[[SettingsDraft], Done | Refused | None],
) -> Answer:
    """Make the change that *edit* drafts. It runs in a thread after this node has caught up, with
    the settings *names* locked. It may return the answer, and its exceptions propagate."""
    store = call.api.store

    def draft_edits(snapshot: LmdbSnapshot) -> Edits | Done | Refused:
        draft = SettingsDraft(snapshot, call.api.settings, call.api.launch)
        return edit(draft) or draft.edits()

    plan = partial(store.plan, call.actor.name, draft_edits)
    options = options_of(call, call.query if isinstance(call.query, ChangeOptions) else None)
    resources = tuple(map(Resource.setting, names))
    return await store.change_as_planned(call.actor, resources, plan, options)
