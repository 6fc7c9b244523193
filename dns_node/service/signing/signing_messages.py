"""The protocol between the node and the processes that sign large zones (`signing_process`).

Each message is MessagePack, prefixed with its size (u32).
"""

import subprocess
from collections.abc import Iterator
from typing import IO, Final

import msgspec

from dns_node.diagnostics.errors import StoreError
from dns_node.dns.dnssec.validity import SigningTime
from dns_node.dns.zone.nsec_chain import Nodes
from dns_node.system.process import exit_reason
from dns_node.system.world import World
from dns_node.wire.rrset import WireName

_MODULE: Final = "dns_node.service.signing.signing_process"
SLICE_OCTETS_MAX: Final = 128 * 1024
_encoder = msgspec.msgpack.Encoder()


class SigningRequest(msgspec.Struct, array_like=True):
    """A request to sign the rows stored under *zone_id* as the zone at *apex*.

    *names* is the number of names. *keys* are the private keys, or b'' to remove the signatures.
    With *is_afresh*, no existing signature is reused.
    *apex_row* is the apex node in storage format. The nodes in *changed*, also in storage format,
    override the stored ones; b'' deletes the owner.
    """

    apex: WireName
    zone_id: int
    names: int
    keys: bytes
    now: SigningTime
    is_afresh: bool
    apex_row: bytes = b""
    changed: dict[WireName, bytes] = {}


class Part(msgspec.Struct, array_like=True):
    """A batch of stored rows to sign as (owner key, row), and the row *following* it, if any. For a
    part of the NSEC3 chain (*is_chain*), hashes replace the owner keys."""

    rows: list[tuple[bytes, bytes]]
    following: tuple[bytes, bytes] | None
    is_chain: bool = False


class Signed(msgspec.Struct, array_like=True):
    """A signed batch: the number of *names*, their rows in *slices* encoded for `StageRows`, and
    their NSEC3 *hashes*."""

    names: int
    slices: list[bytes]
    hashes: list[bytes] = []


class Begun(msgspec.Struct, array_like=True):
    """The signing process's first message: the store *revision* at which it reads the zone."""

    revision: int


def write_message(file: IO[bytes], message: msgspec.Struct) -> None:
    """Write *message* to *file* with a 4-octet length prefix, and flush it."""
    octets = _encoder.encode(message)
    file.write(len(octets).to_bytes(4, "big") + octets)
    file.flush()


def read_message[Message](file: IO[bytes], kind: type[Message]) -> Message | None:
    """Return the next message, or None at end of file."""
    size = file.read(4)
    octets = file.read(int.from_bytes(size, "big")) if len(size) == 4 else b""
    if not octets or len(octets) != int.from_bytes(size, "big"):
        return None
    return msgspec.msgpack.decode(octets, type=kind)


def encode_slices(nodes: Nodes, size_octets_max: int = SLICE_OCTETS_MAX) -> Iterator[bytes]:
    """Yield the rows of *nodes* encoded for `StageRows`, in slices that fit into a log entry."""
    rows: list[msgspec.Raw] = []
    size = 0
    for owner, node in nodes.items():
        row = _encoder.encode((owner, tuple(node[rrtype] for rrtype in sorted(node))))
        if rows and size + len(row) > size_octets_max:
            yield _encoder.encode(rows)
            rows, size = [], 0
        rows.append(msgspec.Raw(row))
        size += len(row)
    if rows:
        yield _encoder.encode(rows)


class SigningProcess:
    """A child process that signs the zone described by *order*. Given *store*, the path of an LMDB
    environment, it reads the zone itself. Otherwise it signs the batches sent with `give`."""

    def __init__(self, world: World, order: SigningRequest, store: str = ""):
        try:
            self._process = world.start_helper(
                _MODULE, {"store": store}, stdin=subprocess.PIPE, stdout=subprocess.PIPE
            )
        except OSError as error:
            raise StoreError(f"no process can be started to sign the zone: {error}") from error
        assert self._process.stdin is not None and self._process.stdout is not None
        self._input, self._output = self._process.stdin, self._process.stdout
        self.give(order)

    @property
    def pid(self) -> int:
        """The id of the process."""
        return self._process.pid

    def give(self, message: msgspec.Struct) -> None:
        """Send *message* to the process. Raises StoreError if the process has exited."""
        try:
            write_message(self._input, message)
        except OSError:
            raise self._ended() from None

    def take[Message](self, kind: type[Message]) -> Message | None:
        """Return the next message from the process, or None once it has finished. Raises StoreError
        if the process failed."""
        message = read_message(self._output, kind)
        if message is None and self._process.wait():
            raise self._ended()
        return message

    def _ended(self) -> StoreError:
        how = exit_reason(self._process.wait())
        return StoreError(f"the process that signs the zone ended: {how}. Nothing was changed.")

    def kill(self) -> None:
        """Kill the process without waiting for it."""
        self._process.kill()

    def stop(self) -> None:
        """Kill the process, reap it and close its pipes."""
        self.kill()
        self._process.wait()
        self._input.close()
        self._output.close()
