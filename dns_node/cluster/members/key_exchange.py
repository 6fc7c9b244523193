"""The cluster keys on this node: the file that holds them, and how members exchange them.

A request starts with one octet. ``g`` followed by a key id asks for that key. ``o`` followed by a
key offers the next voters' key; the answer is ``y`` once the key is on disk.

A node gives its current keys only to members that are entitled to them according to its own store.
When a member is removed, the store applies the removal before it records the replacement key, so a
removed member never gets the new key.
"""

import threading
from collections.abc import Awaitable, Callable, Collection, Mapping
from functools import partial
from pathlib import Path

from twisted.internet.defer import Deferred, DeferredLock, execute

from dns_node.cluster.members.local_keys import FILE_NAME, read_keys, write_keys
from dns_node.cluster.members.side_channel import ChannelClosedError, SideChannel
from dns_node.cluster.operations.keyring import may_have, open_keyring, voters_keys
from dns_node.cluster.operations.sealing import (
    KEY_ID_SIZE_OCTETS,
    KEY_SIZE_OCTETS,
    compose_keys,
    key_id,
    parse_keys,
)
from dns_node.store.file_repair import read_from_disk, replace_damaged, single_bit_flips
from dns_node.store.rows import Keyring

ANSWER_S = 5.0
KEPT_MAX = 16
"""Maximum number of recent keys to keep. A voter also keeps offered keys that are not active,
because it may learn later than other voters which key was activated."""

_GET, _OFFER, _TAKEN = b"g", b"o", b"y"


def _correct_key(octets: bytes, wanted: str) -> dict[str, bytes] | None:
    """Return the keys in the file *octets*, if flipping one bit gives it the key *wanted*."""
    size = 2 * KEY_SIZE_OCTETS + 1
    for at in range(len(compose_keys({})), len(octets), size):
        line = octets[at : at + size]
        for candidate in (line, *single_bit_flips(line)):
            if wanted in parse_keys(candidate):
                return parse_keys(b"\n".join((octets[:at], candidate, octets[at + size :])))
    return None


class StoredKeys:
    """The keys of a running node, and their file in *directory*. The methods are thread-safe, wait
    for the disk, and raise InputError if it fails."""

    def __init__(self, directory: Path):
        self._path = directory / FILE_NAME
        self._lock = threading.Lock()
        self.was_missing = not self._path.exists()
        """Whether the node started without the file."""
        self.keys = read_keys(directory)

    def add(self, keys: Mapping[str, bytes], in_force: Collection[str]) -> None:
        """Save *keys*, and drop the oldest keys except those with the ids *in_force*."""
        with self._lock:
            every = {**keys, **self.keys}
            wanted = {*list(every)[-KEPT_MAX:], *in_force}
            kept = {name: key for name, key in every.items() if name in wanted}
            write_keys(self._path.parent, kept)
            self.keys = kept

    def search(self, wanted: str) -> None:
        """Look for the key with the id *wanted* in the file. An operator may have put it there, or
        it may have a flipped bit."""
        with self._lock:
            octets = read_from_disk(self._path) or b""
            found = parse_keys(octets)
            if wanted in found:
                self.keys = found | self.keys
                if self.keys != found:
                    write_keys(self._path.parent, self.keys)
            elif corrected := _correct_key(octets, wanted):
                self.keys = corrected | self.keys
                replace_damaged(self._path, compose_keys(self.keys))

    def repair(self) -> None:
        """Write the file again if it has lost keys since it was read or written."""
        with self._lock:
            found = read_keys(self._path.parent)
            if self.keys.keys() - found.keys():
                replace_damaged(self._path, compose_keys(found | self.keys))


class KeyExchange:
    """Keeps the cluster keys in *directory* and exchanges them with other members.

    *members()* returns the other members as {id: role}. *open_channel(node)* opens a side
    connection of kind ``key``. *role_of(channel)* returns the peer's role in this node's member
    table, None for an unknown peer. *keyring()* returns the keyring row of this node's store.
    *run(work)* calls a function that waits for the disk, in another thread.
    """

    def __init__(
        self,
        directory: Path,
        members: Callable[[], Mapping[str, str]],
        open_channel: Callable[[str], Awaitable[SideChannel]],
        role_of: Callable[[SideChannel], str | None],
        keyring: Callable[[], Keyring | None],
        run: Callable[[Callable[[], None]], Deferred[None]] = execute,
    ):
        self._members, self._open_channel = members, open_channel
        self._role_of, self._keyring = role_of, keyring
        # One job at a time, so that a hanging disk holds only one thread.
        self._run = partial(DeferredLock().run, run)
        self.file = StoredKeys(directory)

    @property
    def keys(self) -> dict[str, bytes]:
        """The keys that this node has, by id."""
        return self.file.keys

    def voters_keys(self) -> tuple[bytes, ...]:
        """Return the secret keys that only voters hold: the current key first, then its
        predecessors. The result is empty if this node lacks the current key."""
        keyring = self._keyring()
        found = None if keyring is None else voters_keys(keyring, self.keys)
        return tuple((found or {}).values())[::-1]

    async def keep(self, *keys: bytes) -> None:
        """Save *keys* durably and, on a voter, those in the keyring, which secrets may still need.
        Raises InputError when they can't be written."""
        keyring, known = self._keyring(), self.keys | {key_id(key): key for key in keys}
        opened = (keyring and open_keyring(keyring, known)) or {}
        if (opened | known).keys() <= self.keys.keys():
            return
        in_force = () if keyring is None else (keyring.voters, keyring.members, *opened)
        await self._run(partial(self.file.add, opened | known, in_force))

    async def fetch(self, wanted: str) -> bool | None:
        """Fetch the key with the id *wanted* from other members.

        Return True if this node now has the key, False if no member has it, and None if no
        reachable member has it but some could not be asked. Raises InputError when the key can't be
        saved.
        """
        await self._run(partial(self.file.search, wanted))
        is_certain = True
        for node in self._members():
            if wanted in self.keys:
                break
            answer = await self._ask(node, _GET + bytes.fromhex(wanted))
            if answer is None:
                is_certain = False
            elif len(answer) == KEY_SIZE_OCTETS and key_id(answer) == wanted:
                await self.keep(answer)
        if wanted in self.keys:
            return True
        return False if is_certain else None

    async def offer(self, key: bytes) -> int:
        """Send *key*, which is to replace the key that the voters share, to the other voters.
        Return how many of them have saved it to disk."""
        voters = [node for node, role in self._members().items() if role == "voter"]
        answers = [await self._ask(node, _OFFER + key) for node in voters]
        return answers.count(_TAKEN)

    async def _ask(self, node: str, request: bytes) -> bytes | None:
        try:
            channel = await self._open_channel(node)
            try:
                await channel.send(request)
                return await channel.receive(ANSWER_S)
            finally:
                channel.close()
        except ChannelClosedError:
            return None

    async def serve(self, channel: SideChannel) -> None:
        """Serve one key request or offer from a member.

        The answer is the requested key, or empty if this node doesn't have it. The connection is
        aborted if the member is not entitled to the key, or if this node's store does not list the
        key yet.
        """
        request = await channel.receive(ANSWER_S) if self._role_of(channel) else b""
        answer = await self._answer(channel, request[:1], request[1:])
        if answer is None:
            channel.abort()
            return
        await channel.send(answer)
        channel.close()

    async def _answer(self, channel: SideChannel, kind: bytes, body: bytes) -> bytes | None:
        # Read the keyring first, so that the role is at least as recent (see the module docstring).
        keyring = self._keyring()
        role = self._role_of(channel)
        if kind == _GET and len(body) == KEY_ID_SIZE_OCTETS and keyring is not None:
            wanted = body.hex()
            return self.keys.get(wanted, b"") if may_have(keyring, role, wanted) else None
        if kind == _OFFER and len(body) == KEY_SIZE_OCTETS and role == "voter":
            await self.keep(body)
            return _TAKEN
        return None
