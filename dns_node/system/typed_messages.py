"""Converts the messages on control channels (`pipe`) to and from their types.

During an upgrade, the two ends of a channel can run different releases. So the JSON names of the
fields never change, and a message without a tag is recognized by its required fields.
"""

import logging
import socket
from contextlib import suppress
from typing import Any, get_args

import msgspec

from dns_node.system import pipe

_log = logging.getLogger("dns_node.processes")


def parse_message(message: dict[str, Any], expected: Any) -> msgspec.Struct | None:
    """Return *message* as the first type that fits it, or None if it is empty or unknown.
    *expected* is a struct type, or a union of them."""
    for kind in get_args(expected) or (expected,):
        tag_field = kind.__struct_config__.tag_field
        if tag_field is not None and tag_field not in message:
            continue  # msgspec would accept a missing tag.
        with suppress(msgspec.ValidationError):
            parsed: msgspec.Struct = msgspec.convert(message, kind)
            return parsed
    if message:  # The values may be secret.
        _log.warning("ignored an unknown control message with the fields %s", ", ".join(message))
    return None


def send_message(end: socket.socket, message: msgspec.Struct) -> bool:
    """Send *message* from *end*. Return False if it was dropped because nobody reads."""
    return pipe.send(end, msgspec.to_builtins(message))
