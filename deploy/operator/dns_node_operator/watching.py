"""Follows all objects of one kind: one list, and then a stream of their changes."""

import asyncio
import contextlib
import logging
from collections.abc import Callable
from typing import Any

from lightkube import ALL_NS, ApiError, AsyncClient

from dns_node_operator.handling import AGAIN_S, SOON_S

PAGE = 500
RECONNECT_S = 300
"""A watch is reopened this often, because a broken connection looks like a quiet one."""

_log = logging.getLogger(__name__)


class Watch:
    """Calls *update* with each new or changed object of *kind*, and *forget* with the UID of each
    deleted one.  A kind that is not installed has no objects."""

    def __init__(
        self, kind: Any, update: Callable[[dict[str, Any]], None], forget: Callable[[str], None]
    ):
        self._kind, self._update, self._forget = kind, update, forget
        self._client = AsyncClient()
        self._uids: set[str] = set()
        self._version = ""
        self.listed = asyncio.Event()
        """Set once all objects that existed at the start have been reported."""

    async def run(self) -> None:
        """Watch until cancelled.  After any failure, start again with a list."""
        while True:
            try:
                await self._list()
                while self._version:
                    await self._follow()
                await asyncio.sleep(AGAIN_S / 2)  # The kind may be installed later.
            except Exception as error:
                is_expired = isinstance(error, ApiError) and error.status.code == 410
                if not is_expired:
                    _log.warning("Cannot watch %s resources: %r", self._kind.__name__, error)
                await asyncio.sleep(1 if is_expired else SOON_S)

    async def _list(self) -> None:
        listing = self._client.list(self._kind, namespace=ALL_NS, chunk_size=PAGE)
        missing = set(self._uids)
        try:
            async for body in listing:
                missing.discard(body["metadata"]["uid"])
                self._add(body)
            self._version = listing.resourceVersion
        except ApiError as error:
            if error.status.code != 404:
                raise
            self._version = ""
        for uid in missing:
            self._remove(uid)
        self.listed.set()

    async def _follow(self) -> None:
        events = self._client.watch(self._kind, namespace=ALL_NS, resource_version=self._version)
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(RECONNECT_S):
                async for event, body in events:
                    self._version = body["metadata"]["resourceVersion"]
                    if event == "DELETED":
                        self._remove(body["metadata"]["uid"])
                    else:
                        self._add(body)

    def _add(self, body: dict[str, Any]) -> None:
        self._uids.add(body["metadata"]["uid"])
        self._update(body)

    def _remove(self, uid: str) -> None:
        self._uids.discard(uid)
        self._forget(uid)
