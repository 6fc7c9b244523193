"""Support for `If-Match`, which prevents lost updates (RFC 9110 section 13.1.1).

A version is a digest of the values that a request replaces. It is not stored, so it follows the
changes of every interface, and no change of other data affects it.
"""

from hashlib import sha256

import msgspec

from dns_node.diagnostics.refusal_codes import Code
from dns_node.service.actions.errors import ActionError


def version_of(value: object) -> str:
    """Return the version of *value*, which must have a JSON form."""
    return sha256(msgspec.json.encode(value)).hexdigest()[:32]


def check_version(if_match: str | None, what: str, version: str | None) -> None:
    """Raise ActionError unless the header *if_match* is absent or accepts *version*. That is the
    current version of the object *what*, or None if there is no such object."""
    if if_match is None:
        return
    if version is None:
        raise ActionError.of(Code.PRECONDITION_FAILED, f"{what} was removed.")
    if {tag.strip() for tag in if_match.split(",")}.isdisjoint(("*", f'"{version}"', version)):
        detail = f"{what} has changed since it was loaded."
        raise ActionError.of(Code.PRECONDITION_FAILED, detail, "Load it again, and check it.")
