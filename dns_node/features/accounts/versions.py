"""Versions of accounts, with which `If-Match` prevents lost updates (RFC 9110 section 13.1.1).

A version is a digest of the account's identity, rules and credentials. It is not stored, so it
also follows the changes that members of an older release make. Logins and links don't affect it.
"""

from dataclasses import dataclass

from dns_node.cluster.operations.secrets import TSIG_SECRETS
from dns_node.service.actions.versions import check_version, version_of
from dns_node.store.reader import LmdbReader
from dns_node.store.rows import AccountRow
from dns_node.wire.account_names import display_name


def compute_version(row: AccountRow, sealed_key: str | None) -> str:
    """Return the version of the account *row*, whose encrypted TSIG key is *sealed_key*."""
    parts = row.identity, row.rules, row.token_hash, row.password, row.has_totp, sealed_key
    return version_of(parts)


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
        key = snapshot.secret(TSIG_SECRETS + name)
        version = None if row is None else compute_version(row, key)
        check_version(self.if_match, f"The account {shown}", version)
