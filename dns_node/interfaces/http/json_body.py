"""Parses the JSON body of a request."""

import json
from contextlib import nullcontext
from functools import partial
from typing import Any, Final

import msgspec

from dns_node.config.repeated_keys import find_repeated_key
from dns_node.diagnostics.refusal_codes import Code
from dns_node.service.actions.errors import ActionError, from_validation
from dns_node.service.slices import run_step
from dns_node.system.gc_pauses import without_collection

LARGE_OCTETS: Final = 1 << 20


async def parse_body(reactor: Any, octets: bytes, kind: Any) -> Any:
    """Decode the JSON in *octets* as type *kind*. Raises ActionError for invalid JSON or a
    duplicate key (400), or for a value that does not match the type (422)."""
    is_large = len(octets) > LARGE_OCTETS
    try:
        text = octets.decode()  # msgspec does not check the UTF-8 of values that are decoded later.
        with without_collection() if is_large else nullcontext():
            body = msgspec.json.decode(octets, type=kind)
    except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError) as error:
        raise from_validation(error) from None
    if not is_large and not _may_repeat_keys(octets):
        return body
    key = await run_step(partial(find_repeated_key, text), reactor, is_slow=is_large)
    if key is not None:
        what = f"The key {json.dumps(key[:80])} appears twice in one object."
        raise ActionError.of(Code.MALFORMED, what, "Remove one of them.")
    return body


def _may_repeat_keys(octets: bytes) -> bool:
    """Fast pre-check for duplicate keys; False means that there are none.

    Re-encoding drops a duplicate key along with its colon, and only an escape sequence can add a
    colon, so it is enough to compare the number of colons.
    """
    if octets.count(b":") < 2:
        return False
    if b"\\u003a" in octets or b"\\u003A" in octets:
        return True
    try:
        again = msgspec.json.encode(msgspec.json.decode(octets))
    except msgspec.MsgspecError, RecursionError:
        return True
    return again.count(b":") != octets.count(b":")
