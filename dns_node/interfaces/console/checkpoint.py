"""Tells the next node process whether it may go on reading standard input.

A process reads ahead, so the next one might begin in the middle of a line or of a transaction. The
file is never flushed to disk, because no input outlives a power failure.
"""

import fcntl
import os
import stat
from contextlib import suppress
from typing import Final

import msgspec

from dns_node.cluster.operations.command import OPERATION_ID_OCTETS, Applied
from dns_node.diagnostics.errors import DnsNodeError
from dns_node.interfaces.console.script_position import Position
from dns_node.service.requests.operation_ids import resolve_id
from dns_node.store.rows import StoreSnapshot

NAME: Final = "console-checkpoint"
_FILE_OCTETS: Final = 512
"""Each write has this size, so that it replaces the whole file and needs no new space."""


class UnsavedError(DnsNodeError):
    """The checkpoint can't be written, so a script must not go on."""


class Checkpoint(msgspec.Struct, frozen=True):
    """The state of the console that reads the input *source*. It *is_idle* if the process holds
    nothing that later lines depend on. *batch_id* is set if record changes started together."""

    source: str = ""
    is_typed: bool = False
    is_idle: bool = True
    position: Position = Position()
    batch_id: bytes = b""

    def narrow_position(self, snapshot: StoreSnapshot) -> Position:
        """Return the position after the last line that *snapshot* shows as applied. The next line
        stays under way, because the leader may still be working on it."""
        _, last, started = self.position
        if not (self.batch_id and self.position.is_under_way):
            return self.position
        if not isinstance(resolve_id(snapshot, self.batch_id), bytes):  # It is too long ago.
            return self.position
        for number in range(last + 1, started + 1):
            if isinstance(resolve_id(snapshot, line_id(self.batch_id, number)), Applied):
                last = number
        return Position(last, last, min(last + 1, started))


def line_id(batch_id: bytes, number: int) -> bytes:
    """Return the operation id for the line *number* of the batch *batch_id*."""
    return (int.from_bytes(batch_id) ^ number).to_bytes(OPERATION_ID_OCTETS)


class CheckpointFile:
    """The checkpoint at *path*, for the input *descriptor*. *previous* is what the last process has
    left; *is_same_input* says whether it is about this input."""

    def __init__(self, path: str, descriptor: int, *, is_typed: bool):
        self._path, self._is_typed = path, is_typed
        self.previous = Checkpoint()
        with suppress(OSError, msgspec.DecodeError), open(path, "rb") as file:
            self.previous = msgspec.json.decode(file.read(), type=Checkpoint)
        self._source = self._identify(descriptor)
        mode = os.fstat(descriptor).st_mode
        is_rewound = stat.S_ISREG(mode) and not os.lseek(descriptor, 0, os.SEEK_CUR)
        self.is_same_input = self.previous.source == self._source and not is_rewound
        self._has_lines = is_typed or not stat.S_ISCHR(mode)  # Services read /dev/null.
        self._file: int | None = None
        if not self.is_same_input:
            # A FIFO keeps its contents only while some program has it open. The same holds for its
            # capacity, so an unusual one tells whether the rest of a script may still be in it.
            with suppress(OSError):
                fcntl.fcntl(descriptor, fcntl.F_SETPIPE_SZ, 2 * _capacity(descriptor))
            self._source = self._identify(descriptor)
            with suppress(OSError, UnsavedError):  # Take the space before the disk is full.
                if self._has_lines:
                    self.save(Position(), b"", is_idle=True)
                else:
                    os.unlink(path)

    def _identify(self, descriptor: int) -> str:
        status = os.fstat(descriptor)
        # A terminal is used again for the next start, which is a new session.
        instance = os.getppid() if self._is_typed else _capacity(descriptor)
        return f"{status.st_dev} {status.st_ino} {instance}"

    def save(self, position: Position, batch_id: bytes, *, is_idle: bool) -> None:
        """Replace the checkpoint. Raises UnsavedError, unless the input is typed."""
        if not self._has_lines:
            return
        checkpoint = Checkpoint(self._source, self._is_typed, is_idle, position, batch_id)
        try:
            if self._file is None:
                self._file = os.open(self._path, os.O_WRONLY | os.O_CREAT, 0o600)
            os.pwrite(self._file, msgspec.json.encode(checkpoint).ljust(_FILE_OCTETS), 0)
        except OSError as error:
            if not self._is_typed:
                raise UnsavedError(f"Cannot write {self._path}: {error.strerror}.") from None


def is_named_pipe(descriptor: int) -> bool:
    """Return whether *descriptor* is a FIFO, which writers can open at any time."""
    return bool(_capacity(descriptor)) and os.readlink(f"/proc/self/fd/{descriptor}")[0] == "/"


def _capacity(descriptor: int) -> int:
    """Return the capacity of a pipe or FIFO; 0 for other files."""
    with suppress(OSError):
        return fcntl.fcntl(descriptor, fcntl.F_GETPIPE_SZ)
    return 0
