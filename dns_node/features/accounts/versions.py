"""Versions of accounts, with which `If-Match` prevents lost updates (RFC 9110 section 13.1.1).

A version is a digest of the account's identity, rules and credentials. It is not stored, so it
also follows the changes that members of an older release make. Logins and links don't affect it.
"""

from dataclasses import dataclass
from hashlib import sha256

import msgspec

from dns_node.cluster.operations.secrets import TSIG_SECRETS
from dns_node.diagnostics.refusal_codes import Code
from dns_node.service.actions.errors import ActionError
from dns_node.store.reader import LmdbReader
from dns_node.store.rows import AccountRow
from dns_node.wire.account_names import display_name


def compute_version(row: AccountRow, sealed_key: str | None) -> str:
    """Return the version of the account *row*, whose encrypted TSIG key is *sealed_key*."""
    parts = row.identity, row.rules, row.token_hash, row.password, row.has_totp, sealed_key
    return sha256(msgspec.json.encode(parts)).hexdigest()[:32]


@dataclass(slots=True)
class VersionCheck:
    """The versions of the account in one request. *if_match* is the request's header, if it has
    one. `change_account` sets *saved* to the version that it writes."""

    if_match: str | None
    saved: str = ""

    def require(self, snapshot: LmdbReader, name: str) -> None:
        """Raise ActionError unless the account *name* has one of the expected versions."""
        if self.if_match is None:
            return
        row, shown = snapshot.account(name), display_name(name)[:63]
        if row is None:
            raise ActionError.of(Code.PRECONDITION_FAILED, f"The account {shown} was removed.")
        version = compute_version(row, snapshot.secret(TSIG_SECRETS + name))
        expected = {tag.strip() for tag in self.if_match.split(",")}
        if expected.isdisjoint(("*", f'"{version}"', version)):
            what = f"The account {shown} has changed since it was loaded."
            raise ActionError.of(Code.PRECONDITION_FAILED, what, "Load it again, and check it.")
