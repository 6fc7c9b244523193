"""The messages that members exchange about their traffic history: `Question` and `Report`."""

from typing import Annotated

import msgspec
from msgspec import Meta, Struct

from dns_node.diagnostics.errors import WireError
from dns_node.features.statistics.history import SpanName


class Question(Struct, frozen=True):
    """A request for a member's traffic history over the *span* that ends at *now_s*. The sender
    sets *now_s*, so that all members report the same time steps."""

    span: SpanName
    now_s: Annotated[int, Meta(ge=0, le=2**53)]
    wants_blocks: bool = False
    wants_zones: bool = False


def parse_message[Message: Struct](kind: type[Message], octets: bytes) -> Message:
    """Return the message of another member; raises WireError when it is malformed."""
    try:
        return msgspec.json.decode(octets, type=kind)
    except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError) as error:
        raise WireError(f"malformed statistics: {error}") from error
