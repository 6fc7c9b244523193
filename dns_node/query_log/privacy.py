"""The privacy choices, which decide what the logs and top lists may hold of each query."""

import re
from typing import Any, Final

import msgspec

from dns_node.config.worker_settings import Logging
from dns_node.query_log.query_filter import REDIRECTING_ZONE

_VIEW_IN_ZONE: Final = re.compile(r"\A[^.]+\.(?=(blocked|scheduled)-names\.\Z)")
"""The policy zones that are made from the settings of a view begin with its name."""

_decode = msgspec.json.Decoder(dict[str, Any]).decode


class LogPrivacy(msgspec.Struct, frozen=True):
    """The settings `logging.only_blocked` and `logging.without_clients`."""

    only_blocked: bool = False
    without_clients: bool = False

    @classmethod
    def of(cls, settings: Logging) -> LogPrivacy:
        """Return the choices in *settings*."""
        return cls(settings.only_blocked, settings.without_clients)

    def __bool__(self) -> bool:
        return self.only_blocked or self.without_clients

    def redact(self, line: bytes) -> bytes:
        """Return what may be kept of a *line* of the query log: the line itself, the line without
        its client, or nothing. Text from other sources is returned as it is."""
        if not self or b'"client":' not in line:
            return line
        try:
            values = _decode(line)
        except msgspec.DecodeError, UnicodeError:
            return b""  # A full disk has torn the line.
        zone = values.get("blocked_by")
        if self.only_blocked and zone in (None, REDIRECTING_ZONE):
            return b""
        if not self.without_clients or not values.get("client"):
            return line
        # A view may have only one device.
        values.update(client="", port=0, view=None)
        values["blocked_by"] = zone and _VIEW_IN_ZONE.sub("", str(zone))
        values.pop("mac", None)
        values.pop("device_id", None)
        return msgspec.json.encode(values) + b"\n"
