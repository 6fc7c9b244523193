"""An anonymous temporary file that a thread writes while the event loop reads it."""

import asyncio
import os
import tempfile


class StoppedError(Exception):
    """The reader has stopped, so the writer should give up."""


class GrowingFile:
    """A temporary file used as an unbounded pipe from a thread to the event loop.

    The thread calls `write`, then `end`. The event loop calls `read`, then `stop`, and `close` once
    the thread is done."""

    def __init__(self, directory: str):
        self._file = tempfile.TemporaryFile(buffering=0, dir=directory)  # noqa: SIM115
        self._loop = asyncio.get_running_loop()
        self._has_grown = asyncio.Event()
        self._written = self._offset = 0
        self._is_whole = self._is_stopped = False
        self._error: Exception | None = None

    @property
    def size_octets(self) -> int:
        """The number of octets written so far."""
        return self._written

    def write(self, octets: bytes) -> None:
        """Append *octets*.  Raises StoppedError if the reader has stopped, and OSError."""
        if self._is_stopped:
            raise StoppedError
        rest = memoryview(octets)
        while rest:
            rest = rest[self._file.write(rest) :]
        self._written += len(octets)
        if octets:
            self._loop.call_soon_threadsafe(self._has_grown.set)

    def end(self, error: Exception | None = None) -> None:
        """Mark the end of the data.  An *error*, if given, is raised in the reader."""
        self._error, self._is_whole = error, True
        self._loop.call_soon_threadsafe(self._has_grown.set)

    async def read(self, size: int) -> bytes:
        """Return the next *size* octets, or b'' at the end.  Raises the error passed to `end`, if
        any."""
        return self._take(size) if await self._wait_for(size) >= size else b""

    async def read_some(self, size_max: int) -> bytes:
        """Return at most *size_max* octets once there are any, b'' at the end."""
        return self._take(min(await self._wait_for(1), size_max))

    def _take(self, size: int) -> bytes:
        octets = os.pread(self._file.fileno(), size, self._offset)
        self._offset += size
        return octets

    async def _wait_for(self, size: int) -> int:
        """Wait for *size* unread octets or the end of the data; return the number available."""
        while not self._is_whole and self._written - self._offset < size:
            self._has_grown.clear()
            if not self._is_whole and self._written - self._offset < size:
                await self._has_grown.wait()
        if self._error is not None and self._written - self._offset < size:
            raise self._error
        return self._written - self._offset

    def stop(self) -> None:
        """Make the writer's next `write` raise StoppedError."""
        self._is_stopped = True

    def close(self) -> None:
        """Delete the file."""
        self._file.close()
