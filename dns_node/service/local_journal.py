"""The temporary changes that this node has accepted without a majority, until the cluster has them.
See `features/blocking/local_changes.py`."""

import logging
from collections.abc import Iterable
from pathlib import Path
from typing import Any, Final

import msgspec
from msgspec import Struct
from twisted.internet.defer import DeferredLock

from dns_node.cluster.event import Event
from dns_node.cluster.operations.needs import Need
from dns_node.diagnostics.json_checksum import add_checksum, strip_checksum
from dns_node.store.private_files import atomic_write
from dns_node.system.threads import run_in_pool

FILE_NAME: Final = "local-changes.json"
CHANGES_MAX: Final = 200
OCTETS_MAX: Final = 1 << 20

_log = logging.getLogger("dns_node")


class LayerEdit(Struct, frozen=True):
    """An edit of the view or device *item* in the list *setting*, or of the section *setting* if
    *item* is empty. *values* has the old and the new JSON value of each key. Of a list, they have
    only the items that were removed, and those that were added."""

    setting: str
    item: str
    values: dict[str, tuple[Any, Any]]


class Author(Struct, frozen=True):
    """The fields of an `Actor` from which its rights can be found again. *granted_by* is the
    limited right that it has used, if it may not change settings."""

    interface: str
    name: str
    address: str
    account: str | None
    proof: str
    granted_by: Need | None


class LocalChange(Struct, frozen=True):
    """An *edit* that was made at *at_ms* in the cluster with the UUID *cluster*, and that has no
    effect after *until_ms*. *refusal* is the reason why the cluster has refused it, or ''."""

    operation: bytes
    cluster: str
    at_ms: int
    until_ms: int
    author: Author
    edit: LayerEdit
    description: list[str]
    reason: str
    is_forced: bool
    refusal: str = ""


class LocalJournal:
    """The `changes`, oldest first, and their file in *data_dir*. Writers hold the `lock`."""

    def __init__(self, data_dir: str, reactor: Any):
        self._path, self._reactor = Path(data_dir, FILE_NAME), reactor
        self.lock = DeferredLock()
        self.changed: Event[[]] = Event()
        self.changes: tuple[LocalChange, ...] = ()
        try:
            octets = strip_checksum(self._path.read_bytes())
            self.changes = msgspec.json.decode(octets, type=tuple[LocalChange, ...])
        except FileNotFoundError:
            pass
        except (OSError, ValueError) as error:
            _log.warning("the temporary changes in %s are lost: %s", FILE_NAME, error)

    @property
    def waiting(self) -> list[LocalChange]:
        """The changes that the cluster has yet to decide on."""
        return [each for each in self.changes if not each.refusal]

    def has_room_for(self, change: LocalChange) -> bool:
        """Return whether *change* fits within the limits."""
        changes = (*self.changes, change)
        return len(changes) <= CHANGES_MAX and len(msgspec.json.encode(changes)) <= OCTETS_MAX

    async def add(self, change: LocalChange) -> None:
        """Put *change* on the disk, and then in force. Raises OSError."""
        changes = (*self.changes, change)
        await run_in_pool(self._reactor, self._write, changes)
        self.changes = changes
        self.changed.emit()

    async def keep(self, changes: Iterable[LocalChange]) -> None:
        """Keep only *changes*. An outdated file does no harm, because each has an operation id."""
        if (kept := tuple(changes)) == self.changes:
            return
        self.changes = kept
        self.changed.emit()
        try:
            await run_in_pool(self._reactor, self._write, kept)
        except OSError as error:
            _log.warning("%s can't be updated: %s", FILE_NAME, error)

    def _write(self, changes: tuple[LocalChange, ...]) -> None:
        if not changes:
            self._path.unlink(missing_ok=True)
            return
        with atomic_write(self._path) as file:
            file.write(add_checksum(msgspec.json.encode(changes)))
