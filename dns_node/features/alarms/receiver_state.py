"""Remembers which alarms the webhook's receiver has been told, also across restarts."""

from contextlib import suppress
from hashlib import sha256
from pathlib import Path
from typing import Final

import msgspec

from dns_node.store.private_files import atomic_write

FILE_NAME: Final = "webhook.json"


class Told(msgspec.Struct):
    """An alarm that the receiver may regard as firing. See `Alarm` for most fields.

    It *is_confirmed* if the last message about it said "firing" and was accepted. Otherwise the
    receiver's state is unknown, because a reply may have been lost. If the alarm is known to be
    over, *end* has the text and the time in milliseconds of the message that is still to be sent.
    """

    text: str
    since_ms: int
    group: str
    items: int
    recheck_s: float
    is_confirmed: bool = False
    end: tuple[str, int] | None = None


class _Saved(msgspec.Struct):
    receiver: str = ""
    told: dict[str, Told] = {}


class ReceiverState:
    """The alarms that one receiver may regard as firing, kept in a file in *directory*."""

    def __init__(self, directory: Path):
        self._path = directory / FILE_NAME
        self._outdated_path = self._path.with_suffix(".outdated")
        self._state = _Saved()
        self._octets = msgspec.json.encode(self._state)
        for path in self._outdated_path, self._path:
            with suppress(OSError, ValueError):  # Without it, the active alarms are sent again.
                self._state = msgspec.json.decode(path.read_bytes(), type=_Saved)
                if path == self._outdated_path:
                    for told in self.told.values():
                        told.is_confirmed, told.end = False, None

    @property
    def told(self) -> dict[str, Told]:
        """The alarms by subject. Callers change them, and then call `save`."""
        return self._state.told

    def follow(self, url: str) -> None:
        """Forget the alarms if they were told to another receiver than *url*."""
        receiver = sha256(url.encode(errors="replace")).hexdigest()
        if receiver != self._state.receiver:
            self._state = _Saved(receiver)

    def save(self) -> None:
        """Write the file if anything has changed. Raises OSError."""
        if (octets := msgspec.json.encode(self._state)) == self._octets:
            return
        self._octets = b""
        try:
            # Waiting for a failing disk would delay the alarm about it.
            with atomic_write(self._path, sync="nothing") as file:
                file.write(octets)
        except OSError:
            with suppress(OSError):  # Renaming needs no space.
                self._path.replace(self._outdated_path)
            raise
        self._outdated_path.unlink(missing_ok=True)
        self._octets = octets
