"""Signs large zones without blocking other changes.

Separate processes compute the signatures (`signing_process`). The signed rows are staged in slices
that are not yet served, and one small command then publishes them. Concurrent changes to the zone
are merged in at the end, the last of them under a lock on the zone. If the node stops midway, the
zone is unchanged, and the cluster deletes the staged rows after an hour.
"""

from collections import deque
from collections.abc import Awaitable, Callable, Collection, Mapping
from contextlib import AbstractContextManager, suppress
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, Final, Protocol

import msgspec
from twisted.internet.defer import Deferred, ensureDeferred
from twisted.internet.task import deferLater

from dns_node.cluster.operations.command import OPERATION_ID_OCTETS
from dns_node.cluster.operations.members import Trim
from dns_node.cluster.operations.staging import StageRows
from dns_node.diagnostics.errors import InputError, StoreError
from dns_node.diagnostics.messages import Hint, Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.dnssec.validity import SigningTime
from dns_node.dns.zone.node_row import compose_node
from dns_node.service.changes.large_work import FairSemaphore
from dns_node.service.changes.locked_changes import Plan
from dns_node.service.jobs import ProgressCallback
from dns_node.service.keys.zone_keys import compose_keys
from dns_node.service.reports.answer import Answer, Done, Refused, Unknown
from dns_node.service.requests.request import Actor, Edits, LargeZone, Options
from dns_node.service.requests.resources import Resource
from dns_node.service.signing.large_zones import (
    CAUGHT_UP,
    Remainder,
    ReplacedError,
    complete,
    find_current,
    find_remainder,
)
from dns_node.service.signing.signing_messages import (
    Begun,
    Signed,
    SigningProcess,
    SigningRequest,
    encode_slices,
)
from dns_node.store.reader import LmdbReader
from dns_node.system.threads import run_in_pool
from dns_node.system.world import World
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

SLICES_AHEAD: Final = 2
"""Number of slices in flight, so that one is being replicated while another is being written."""
TRIES_MAX: Final = 30
"""Maximum attempts, one second apart, to write a slice or the final command if there is no
leader."""
STARTS_MAX: Final = 3
"""Maximum number of signing runs. A run restarts if the whole zone is replaced meanwhile."""
SIGNER: Final = Actor("signer")


class SignedStore(Protocol):
    """The methods of `ReplicatedStore` that `LargeSigning` needs."""

    keys: Callable[[], Mapping[str, bytes]]

    def snapshot(self) -> AbstractContextManager[LmdbReader]:
        """Return a snapshot of the latest revision."""
        ...

    def signing_time(self) -> SigningTime:
        """Return the time of the cluster."""
        ...

    def environment(self) -> str:
        """Return the path of the open LMDB environment."""
        ...

    async def plan[T](self, name: str, work: Callable[[LmdbReader], T]) -> T:
        """Run *work* on a snapshot in another thread and return its result."""
        ...

    async def change(self, actor: Actor, request: Edits) -> Answer:
        """Apply the edits in *request* atomically through the Raft log."""
        ...

    async def change_as_planned(
        self, actor: Actor, resources: Collection[Resource], plan: Plan, options: Options
    ) -> Answer:
        """Lock *resources*, call *plan* to compute the edits, and apply them."""
        ...


@dataclass(slots=True)
class StagedZone:
    """A zone being signed in the background. Its unpublished rows are stored under the id *stage*,
    and reflect the store at revision *since*."""

    zone: LargeZone
    stage: bytes
    since: int = 0


class LargeSigning:
    """Signs the large zones of changes, one change at a time. *under_way* maps each zone being
    signed to its progress: (names done, total names)."""

    def __init__(self, store: SignedStore, world: World, reactor: Any):
        self._store, self._world, self._reactor = store, world, reactor
        self._semaphore = FairSemaphore(1)
        self.under_way: dict[WireName, tuple[int, int]] = {}
        self._process: SigningProcess | None = None

    def stop(self) -> None:
        """Kill the running signing process. Otherwise the thread waiting for it would block
        shutdown."""
        if self._process is not None:
            self._process.kill()

    def describe(self, apex: WireName) -> str:
        """Return the signing progress of the zone at *apex*, or '' if this node is not signing
        it."""
        done, total = self.under_way.get(apex, (0, 0))
        return f"it is being signed: {done:,} of {total:,} names are done" if total else ""

    async def change(
        self, actor: Actor, edits: Edits, options: Options, note_progress: ProgressCallback
    ) -> Answer:
        """Sign the large zones of *edits*, then apply the change. Never raises."""
        for zone in edits.large:
            if zone.is_followed and zone.apex in self.under_way:
                name = name_text(zone.apex)
                why = Message.error(
                    "being_signed",
                    "{zone:name} is being signed",
                    Hint(f"; DNSSEC {name} shows the progress"),
                    zone=name,
                )
                code = Code.CONFLICT if zone.edited is None else Code.UNAVAILABLE
                return Refused.because(code, why)
        try:
            async with self._semaphore.take(actor.name):
                return await self._change_under_lock(actor, edits, options, note_progress)
        except InputError as error:
            return Refused(Code.CONFLICT, error.problems)
        except StoreError as error:
            return Refused.because(Code.UNAVAILABLE, str(error))

    async def _change_under_lock(
        self, actor: Actor, edits: Edits, options: Options, note_progress: ProgressCallback
    ) -> Answer:
        ahead: list[StagedZone] = []
        answer: Answer | None = None
        try:
            for _ in range(STARTS_MAX):
                find = partial(find_current, zones=edits.large, keys=self._store.keys())
                current = replace(edits, large=await self._store.plan(SIGNER.interface, find))
                self.under_way = {zone.apex: (0, zone.names) for zone in current.large}
                try:
                    answer = await self._sign(actor, current, options, note_progress, ahead)
                    return answer
                except ReplacedError:
                    pass
            return Refused.because(
                Code.CONFLICT, "the zone was replaced repeatedly during signing; try again"
            )
        finally:
            self.under_way = {}
            if not isinstance(answer, Done):
                await self._delete([each.stage for each in ahead])  # Nobody will publish them.

    async def _sign(
        self,
        actor: Actor,
        edits: Edits,
        options: Options,
        note: ProgressCallback,
        ahead: list[StagedZone],
    ) -> Answer:
        """Sign each large zone of *edits* into a staging area, then publish them all at once."""
        started = [
            StagedZone(zone, self._world.rng.randbytes(OPERATION_ID_OCTETS)) for zone in edits.large
        ]
        ahead += started
        if any(each.edited is not None for each in edits.large):
            # The original edits were already authorized, and preconditions cover those permissions.
            actor = replace(actor, rules=None, account=None, reader=actor)
        for each in started:
            await self._write_rows(each, note, edits.is_afresh)

        async def plan() -> Edits:
            return complete(edits, {each.zone.apex: await self._catch_up(each) for each in started})

        await plan()  # This leaves little to do while the zones are locked.
        zones = [Resource.zone(each.apex) for each in edits.large]
        return await self._retry(
            partial(self._store.change_as_planned, actor, zones, plan, options)
        )

    async def _write_rows(self, ahead: StagedZone, note: ProgressCallback, is_afresh: bool) -> None:
        """Sign a zone and stage its rows, which are not served yet."""
        zone, done = ahead.zone, 0
        total = zone.names * (2 if zone.keys is not None and zone.keys.is_hashed else 1)
        keys = b"" if zone.keys is None else compose_keys(zone.keys)
        order = SigningRequest(
            zone.apex, zone.zone_id, zone.names, keys, self._store.signing_time(), is_afresh
        )
        for owner, node in zone.changed.items():
            order.changed[owner] = compose_node(owner, node) if node else b""
        process = SigningProcess(self._world, order, self._store.environment())
        under_way: deque[Deferred[Answer]] = deque()
        self._process = process
        try:
            begun = await run_in_pool(self._reactor, process.take, Begun)
            assert begun is not None, "the first message is Begun"
            ahead.since = begun.revision
            while (signed := await run_in_pool(self._reactor, process.take, Signed)) is not None:
                for octets in signed.slices:
                    if len(under_way) == SLICES_AHEAD:
                        _check(await under_way.popleft())
                    under_way.append(ensureDeferred(self._write(ahead.stage, octets)))
                done += signed.names
                self.under_way[zone.apex] = min(done, total), total
                note(*self.under_way[zone.apex])
        finally:
            self._process = None
            process.stop()
            written = [await each for each in under_way]
        for answer in written:
            _check(answer)

    async def _catch_up(self, ahead: StagedZone) -> Remainder:
        """Sign and stage the names that were edited while the zone was being signed. Repeat until
        the rest fits into the final command, and return that rest."""
        while True:
            now, keys = self._store.signing_time(), self._store.keys()
            work = partial(
                find_remainder, zone=ahead.zone, stage=ahead.stage, since=ahead.since, keys=keys,
                now=now, rng=self._world.rng,
            )  # fmt: skip
            left = await self._store.plan(SIGNER.interface, work)
            if len(left.nodes.nodes) <= CAUGHT_UP:
                return left
            nodes = {owner: {each.rrtype: each for each in row} for owner, row in left.nodes.nodes}
            for octets in encode_slices(nodes):
                _check(await self._write(ahead.stage, octets))
            ahead.since = left.revision

    async def _write(self, stage: bytes, octets: bytes) -> Answer:
        """Write one batch of signed rows to *stage*. Retried if the outcome is unknown."""
        edits = Edits((StageRows(stage, msgspec.Raw(octets), is_single=True),))
        answer = await self._retry(partial(self._store.change, SIGNER, edits))
        if isinstance(answer, Unknown):
            return await self._retry(partial(self._store.change, SIGNER, edits))
        return answer

    async def _delete(self, stages: list[bytes]) -> None:
        """Discard the unpublished rows in the staging areas *stages*. Never raises."""
        with suppress(StoreError):
            with self._store.snapshot() as snapshot:
                found = tuple(each for each in stages if snapshot.stage(each) is not None)
            if found:
                await self._store.change(SIGNER, Edits((Trim(0, (), found),)))

    async def _retry(self, change: Callable[[], Awaitable[Answer]]) -> Answer:
        """Call *change* and return its answer, retrying temporary refusals so that minutes of
        signing are not lost to a leader election."""
        for _ in range(TRIES_MAX - 1):
            answer = await change()
            if not (isinstance(answer, Refused) and answer.is_temporary):
                return answer
            await deferLater(self._reactor, 1.0)
        return await change()


def _check(answer: Answer) -> None:
    """Raise InputError or StoreError unless *answer* reports success."""
    if isinstance(answer, Refused) and not answer.is_temporary:
        raise InputError(answer.problems)
    if not isinstance(answer, Done):
        why = " ".join(answer.reasons) if isinstance(answer, Refused) else answer.why
        raise StoreError(f"the signed records could not be written: {why}")
