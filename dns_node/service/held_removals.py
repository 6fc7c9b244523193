"""Removals that the guard against mass deletion holds back, and their approvals.

Catalogs, DirectAdmin and ExternalDNS can't add ``force``. An approval is a key of the key-value
store, so it reaches whichever node makes the removal.
"""

from contextlib import suppress
from typing import Final, NamedTuple
from urllib.parse import quote

import msgspec

from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.note_keys import REFUSALS
from dns_node.diagnostics.messages import Hint
from dns_node.service.node import NodeApi
from dns_node.service.requests.request import Actor, Edits

VALID_MS: Final = 3_600_000
"""An approval that has not been used lapses after this time."""


class _Approval(msgspec.Struct):
    size: int
    until_ms: int


class HeldRemoval(NamedTuple):
    """The removal of *size* zones or names that *source*, such as a catalog, asks for."""

    source: str
    size: int

    @classmethod
    def of(cls, *source: str, size: int) -> HeldRemoval:
        """Return the removal whose source is identified by the words *source*."""
        return cls(quote(":".join(source), ":@", errors="replace")[:450], size)

    @property
    def key(self) -> str:
        """The key that holds the approval."""
        return f"{REFUSALS}approved/{self.source}"

    @property
    def remedy(self) -> Hint:
        """The advice for the alarm about this removal."""
        command = f"APPROVE {self.source}:{self.size} to allow this removal."
        return Hint(f"Run {command}", page="An administrator can approve it on the console.")

    def is_approved(self, api: NodeApi) -> bool:
        """Return whether a removal of this source, and of at least this size, was approved."""
        with suppress(msgspec.DecodeError):
            stored = api.store.shared_snapshot().value(self.key) or ""
            approval = msgspec.json.decode(stored, type=_Approval)
            return self.size <= approval.size and api.store.now_ms() < approval.until_ms
        return False

    def approval(self, now_ms: int) -> PutKey:
        """Return the operation that approves this removal."""
        approval = _Approval(self.size, now_ms + VALID_MS)
        return PutKey(self.key, msgspec.json.encode(approval).decode())

    async def end(self, api: NodeApi) -> None:
        """Use up the approval, if there is one. If that fails, it lapses by itself."""
        if api.store.shared_snapshot().value(self.key) is not None:
            edits = Edits((DeleteKey(self.key),), reason="the approved removal was made")
            await api.store.change(Actor.of_node("alarms", api.node_id), edits)
