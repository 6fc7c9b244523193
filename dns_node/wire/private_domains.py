"""The top-level domains that private networks use."""

from typing import Final

PRIVATE_DOMAINS: Final = frozenset((
    "consul", "corp", "domain", "home", "internal", "intranet", "lab", "lan", "local",
    "localdomain", "private", "test",
))  # fmt: skip
"""Top-level domains that are common in private networks, and don't exist in the root zone."""

RESERVED_DOMAINS: Final = frozenset(("example", "invalid", "local", "localhost", "test"))
"""Special-use top-level domains (RFC 6761, RFC 6762), for which resolvers have separate rules."""

UNDELEGATED_DOMAINS: Final = PRIVATE_DOMAINS | RESERVED_DOMAINS

UNMISTAKABLE_DOMAINS: Final = UNDELEGATED_DOMAINS - {"consul", "domain", "lab"}
"""The domains that mark a name as complete. In contrast, ``db.lab`` may be relative to a zone."""

LAN_ZONES: Final = frozenset(("home.arpa", "home", "internal", "lan", "local", "localdomain"))
"""The private zones that exist only to name the hosts of the local network. Whoever may write to
one of them may name any client, so a new private domain does not belong here by default."""
