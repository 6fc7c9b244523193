"""The store schemas that this release can read.

All stores of a cluster have the same schema. A log entry upgrades it on every node once all nodes
support the newer one. Until then, a node can be downgraded to the previous release.
"""

from dns_node.diagnostics.errors import DamageError, StoreError
from dns_node.store.checksums import BAD_PAGE, checksum_of
from dns_node.store.layout import OLDEST_SCHEMA, STORE_SCHEMA
from dns_node.store.lmdb_snapshot import Tables

READABLE = frozenset(range(OLDEST_SCHEMA, STORE_SCHEMA + 1))
"""All schema numbers that this release reads; numbering starts at 1."""


def check_schema(tables: Tables) -> None:
    """Close *tables* and raise StoreError unless this release supports the store's schema."""
    try:
        with tables.map.read() as transaction:
            state = transaction.get(b"state", db=tables.meta)
            is_known = state is not None and int.from_bytes(state[:2]) in READABLE
            checksum = None if is_known else tables.state_checksum(transaction)
    except BAD_PAGE as error:
        tables.close()
        raise DamageError(str(error)) from error
    if is_known:
        return
    tables.close()
    if state is None or checksum not in (None, checksum_of(state)):
        raise DamageError(f"{tables.path} has no schema")
    raise StoreError(f"the store {tables.path} has {wrong_schema(int.from_bytes(state[:2]))}")


def wrong_schema(found: int) -> str:
    """Return an error text for a store with schema *found*."""
    if found > STORE_SCHEMA:
        hint = "A newer release wrote it; run that release or a later one."
    else:
        hint = f"Run a release that reads both {found} and the next schema first."
    return f"schema {found}, and this release reads {max(READABLE)}. {hint}"
