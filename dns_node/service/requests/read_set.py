"""Optimistic concurrency control: records a request's reads from a store that may be behind.

A node need not catch up before it plans a small change. It records its reads, and the leader
repeats them just before it decides the change. If they give the same results there, the request
has seen the current state.
"""

from collections.abc import Awaitable, Callable, Iterable, Iterator
from contextlib import contextmanager
from functools import lru_cache, partial
from hashlib import blake2b
from typing import Any, Final, cast

import msgspec

from dns_node.cluster.operations.conditions import Precondition, SecretIs, SettingIs
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.store.lmdb_snapshot import LmdbSnapshot

_DIGEST_OCTETS: Final = 16


class OutdatedError(Exception):
    """The request may have read outdated data. It has changed nothing, and must start again."""


def _without_contents(header: ZoneHeader | None) -> object:
    """Return the fields of *header* that edits of the zone's records leave alone, so that changes
    of different names in one zone don't conflict."""
    if header is None:
        return None
    overlays = [(each.name, each.zone_id, each.published.names > 0) for each in header.overlays]
    return header.zone_id, header.flags, header.origin, overlays


def _whole(result: object) -> object:
    return result


_COMPARED: Final[dict[str, Callable[[Any], object]]] = {
    "account": _whole,
    "cluster_uuid": _whole,
    "enclosing_zone": lambda found: found and (found[0], _without_contents(found[1])),
    "find_operation_id": _whole,
    "meta": lambda meta: meta.schema,
    "node": _whole,
    "secret": _whole,
    "setting": _whole,
    "value": _whole,
    "values": list,
    "zone": _without_contents,
}
"""The methods of `LmdbSnapshot` that can be recorded, each with the part of its result that is
compared. A request must not rely on the other parts, such as the serial of a zone.

Nodes send these names to the leader, whose release may differ. If a result changes its meaning but
not its encoding, rename the method."""


class Read(msgspec.Struct, frozen=True, array_like=True):
    """One call of the snapshot's *method* with *arguments*, and the *digest* of its result."""

    method: str
    arguments: tuple[Any, ...]
    digest: bytes

    def is_current(self, snapshot: LmdbSnapshot) -> bool:
        """Return whether the call has the same result in *snapshot*."""
        if self.method not in _COMPARED:
            return False  # A newer release has recorded it.
        return _digest(self.method, getattr(snapshot, self.method)(*self.arguments)) == self.digest


compose_reads: Final = msgspec.msgpack.Encoder().encode
parse_reads: Final = msgspec.msgpack.Decoder(list[Read]).decode


def are_current(snapshot: LmdbSnapshot, reads: Iterable[Read]) -> bool:
    """Return whether all *reads* have the same results in *snapshot*."""
    return all(each.is_current(snapshot) for each in reads)


def _digest(method: str, result: object) -> bytes:
    return (_setting_digest if method == "setting" else _hash)(_COMPARED[method](result))


def _hash(value: object) -> bytes:
    return blake2b(msgspec.msgpack.encode(value), digest_size=_DIGEST_OCTETS).digest()


_setting_digest: Final[Callable[[Any], bytes]] = lru_cache(maxsize=4)(_hash)
"""Cached, because the changes of a batch read the same settings, which can be large."""


class ReadSet:
    """The reads of one request that started without catching up.

    The set is *open* until the node has caught up during the request, usually by getting the
    leader's decision. While it is open, no reply may be based on the local store.
    """

    def __init__(self, reads: Iterable[Read] = ()):
        self.reads = set(reads)
        self.is_open = True
        self.has_asked_leader = False
        """Whether the request has tried to reach the leader, with or without success."""
        self.unused_id: bytes | None = None
        """The operation id of a change that ended in `OutdatedError`. The next change takes it
        over, so that a delayed duplicate of the first submission can't be applied as well."""

    def watch[Snapshot: LmdbSnapshot](self, snapshot: Snapshot) -> Snapshot:
        """Return a stand-in for *snapshot* that records reads, or *snapshot* itself once the set is
        closed. The stand-in raises OutdatedError for a read that can't be recorded."""
        return cast(Snapshot, _Recorder(snapshot, self)) if self.is_open else snapshot

    def close(self) -> None:
        """Stop recording, because the leader has decided the request's change."""
        self.is_open = False

    def verify(self, snapshot: LmdbSnapshot) -> None:
        """Close the set, after the node has caught up. Raises OutdatedError if the set was open
        and a read has another result in *snapshot*."""
        was_open, self.is_open = self.is_open, False
        if was_open and not are_current(snapshot, self.reads):
            raise OutdatedError

    def to_preconditions(self, snapshot: LmdbSnapshot) -> tuple[Precondition, ...]:
        """Return the conditions that the secrets and settings among the reads stay as they are.
        Raises OutdatedError if a read has another result in *snapshot* already."""
        if not are_current(snapshot, self.reads):
            raise OutdatedError
        secrets, settings = (
            sorted(each.arguments[0] for each in self.reads if each.method == method)
            for method in ("secret", "setting")
        )
        return (
            *(SecretIs(name, snapshot.secret(name)) for name in secrets),
            *(SettingIs(name, snapshot.setting(name)) for name in settings),
        )

    @contextmanager
    def nested(self) -> Iterator[None]:
        """Forget, at the end of the context, the reads that were recorded within it."""
        before = set(self.reads)
        try:
            yield
        finally:
            self.reads = before


async def run_optimistically[Result](
    run: Callable[[ReadSet], Awaitable[Result]], catch_up: Callable[[], Awaitable[None]]
) -> Result:
    """Call *run* without catching up first, and return its result.

    *run* must read through the set that it gets, and make its changes as an actor with that set. If
    its reads were outdated, or it ended without asking the leader, it is called a second time, with
    the set closed and the store current. *catch_up* is called in between if that is still needed.
    """
    read_set = ReadSet()
    try:
        result = await run(read_set)
        if read_set.has_asked_leader:
            return result
    except OutdatedError:
        pass
    except Exception:
        if read_set.has_asked_leader:
            raise
    if read_set.is_open:
        await catch_up()
        read_set.close()
    return await run(read_set)


class _Recorder:
    """Passes calls on to *snapshot*, and adds them to *read_set*."""

    def __init__(self, snapshot: LmdbSnapshot, read_set: ReadSet):
        self._snapshot, self._read_set = snapshot, read_set

    def __getattr__(self, method: str) -> Callable[..., Any]:
        if method not in _COMPARED:
            raise OutdatedError
        return partial(self._read, method)

    def _read(self, method: str, *arguments: object) -> object:
        result = getattr(self._snapshot, method)(*arguments)
        if isinstance(result, Iterator):
            result = list(result)
        self._read_set.reads.add(Read(method, arguments, _digest(method, result)))
        return result
