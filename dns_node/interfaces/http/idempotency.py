"""Idempotency keys: a request that is retried with the same Idempotency-Key is applied only
once."""

from hashlib import sha256
from typing import Any, BinaryIO, Final

from dns_node.cluster.operations.command import OPERATION_ID_OCTETS
from dns_node.diagnostics.refusal_codes import Code
from dns_node.interfaces.http.openapi import ONCE
from dns_node.service.actions.endpoint import Endpoint
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import Changed, Credentials
from dns_node.service.actions.results import changed
from dns_node.service.reports.answer import TOKEN_ALREADY_SHOWN, Answer
from dns_node.service.slices import Slices
from dns_node.store.reader import LmdbReader

_NEVER_OLD: Final = b"\xff" * 6
"""Prefix of the operation ids that are derived from an Idempotency-Key.

Other ids start with the log index at which they were created. This constant takes its place, so
that a retried request gets the same id and is never rejected as too old.
"""
_KEY_OCTETS: Final = 7
_READ_OCTETS: Final = 1 << 20


async def digest_request(
    reactor: Any, endpoint: Endpoint, method: str, target: str, body: bytes, file: BinaryIO | None
) -> bytes:
    """Return a digest of the request, to detect reuse of its key for a different request.

    The cluster stores part of the digest, so bodies that may hold passwords are left out to prevent
    offline guessing.
    """
    digest = sha256(f"{method} {target}\0".encode(errors="replace"))
    if endpoint.reply is not Credentials:
        digest.update(body)
    if file is not None:
        slices = Slices(reactor)
        while octets := file.read(_READ_OCTETS):
            digest.update(octets)
            await slices.rest()
        file.seek(0)
    return digest.digest()


def find_operation(snapshot: LmdbReader, account: str, key: str, digest: bytes) -> bytes:
    """Return the operation id for the Idempotency-Key *key*. Raises ActionError if *account* has
    already used the key for a different request."""
    by_key = sha256(f"{account}\0{key}".encode(errors="replace")).digest()[:_KEY_OCTETS]
    start = _NEVER_OLD + by_key
    operation = (start + digest)[:OPERATION_ID_OCTETS]
    if snapshot.find_operation_id(start) not in (None, operation):
        raise ActionError.of(Code.INVALID, "This Idempotency-Key was used for another request.")
    return operation


def repeat_reply(endpoint: Endpoint, answer: Answer) -> Changed | None:
    """Return the reply to a retry of a request that had this *answer*, or None if *endpoint* does
    not support replaying. Raises ActionError if the request was refused or its reply contained a
    token."""
    if endpoint.reply not in ONCE:
        return None
    again = changed(answer)
    if endpoint.reply is Changed:
        return again
    raise ActionError.of(
        Code.CONFLICT, f"{TOKEN_ALREADY_SHOWN}.", "Send the request with another Idempotency-Key."
    )
