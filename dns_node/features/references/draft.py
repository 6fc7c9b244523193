"""Collects the edits that make references follow a change, and the lines for its reply."""

import json
from dataclasses import replace
from typing import Any, Final

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.conditions import Precondition, SettingIs
from dns_node.cluster.operations.derived import Derived
from dns_node.cluster.operations.needs import Need
from dns_node.cluster.operations.settings import PutSetting, changed_settings
from dns_node.config.cluster_settings import shown_value
from dns_node.config.shared_settings import LIVE, is_in_file, read_shared, value_at
from dns_node.diagnostics.messages import Severity, warning_line
from dns_node.diagnostics.stored_messages import StoredWarning
from dns_node.service.changes.validation import PendingChange
from dns_node.service.requests.mass_removal import NO_LOSS
from dns_node.service.requests.request import Edits
from dns_node.service.requests.rights import authorize

READ_SETTINGS: Final = Need("read")


class ReferenceDraft:
    """The additions to *change*. They are made with the rights of its actor."""

    def __init__(self, change: PendingChange):
        self.change = change
        self._operations: list[Operation] = []
        self._conditions: list[Precondition] = []
        self._remarks: dict[str, Severity] = {}
        self.breaks: list[str] = []
        """Descriptions of the references that can't follow the change, and so stop working."""
        self._settings = changed_settings(change.edits.operations)

    def may(self, need: Need) -> bool:
        """Return whether the actor has the right *need*."""
        return self.change.actor.may(need, self.change.now_ms)

    def add(self, condition: Precondition, *operations: Operation) -> bool:
        """Add *operations* if the actor has the rights for them, and return whether that is so."""
        change, is_forced = self.change, self.change.options.is_forced
        rights = authorize(
            change.snapshot, change.actor, operations, change.now_ms, is_forced=is_forced
        )
        if not rights.problems:
            self._operations += operations
            self._conditions.append(condition)
        return not rights.problems

    def tell(self, need: Need, text: str) -> None:
        """Add *text* to the reply if the actor has the right *need*."""
        if self.may(need):
            self._remarks[text] = Severity.NOTE

    def warn(self, need: Need, text: str) -> None:
        """Add a warning to the reply. Without the right *need*, the actor gets no details."""
        line = warning_line(text) if self.may(need) else StoredWarning.UNREADABLE_RULES.line()
        self._remarks[line] = Severity.WARNING

    def break_reference(self, need: Need, text: str) -> None:
        """Like `warn`, for a reference whose loss the author has to force."""
        self.warn(need, text)
        self.breaks.append(
            text if self.may(need) else StoredWarning.UNREADABLE_RULES.message().text
        )

    def stored(self, name: str) -> str | None:
        """Return the stored text of the setting *name* after the change."""
        return self._settings.get(name, self.change.snapshot.setting(name))

    def json_value(self, name: str) -> Any:
        """Return an editable copy of the cluster's setting *name* after the change."""
        return json.loads(shown_value(LIVE[name], self.stored(name)))

    def value(self, name: str) -> Any:
        """Return the parsed value that the setting *name* has on this node after the change."""
        if is_in_file(self.change.settings, name):
            return value_at(self.change.settings, name.split("."))
        return read_shared(name, self.stored(name))

    def put_setting(self, name: str, value: object) -> bool:
        """Store the JSON *value*. Return False if the actor may not, or a file overrides it."""
        text = json.dumps(value, separators=(",", ":"))
        condition = SettingIs(name, self.change.snapshot.setting(name))
        if is_in_file(self.change.settings, name) or not self.add(
            condition, PutSetting(name, text)
        ):
            return False
        self._settings[name] = text
        return True

    def edits(self) -> Edits:
        """Return the edits of the change with all additions."""
        edits = self.change.edits
        if not self._operations and not self._remarks:
            return edits
        # The reply may be cut off, so warnings come first.
        remarks = sorted(self._remarks, key=lambda text: self._remarks[text] is Severity.NOTE)
        is_lossless = all(isinstance(each, PutSetting) for each in edits.operations)
        return replace(
            edits,
            operations=(*edits.operations, Derived(tuple(remarks)), *self._operations),
            preconditions=(*edits.preconditions, *self._conditions),
            loss=NO_LOSS if is_lossless else edits.loss,
        )
