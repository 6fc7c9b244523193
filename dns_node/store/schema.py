"""The store schemas that this release can read.

All stores of a cluster have the same schema. A log entry upgrades it on every node once all nodes
support the newer one. Until then, a node can be downgraded to the previous release.
"""

from dns_node.diagnostics.errors import StoreError
from dns_node.store.layout import OLDEST_SCHEMA, STORE_SCHEMA
from dns_node.store.lmdb_snapshot import Tables

READABLE = frozenset(range(OLDEST_SCHEMA, STORE_SCHEMA + 1))
"""All schema numbers that this release reads; numbering starts at 1."""


def check_schema(tables: Tables) -> None:
    """Close *tables* and raise StoreError unless this release supports the store's schema."""
    with tables.map.read() as transaction:
        state = transaction.get(b"state", db=tables.meta)
    found = None if state is None else int.from_bytes(state[:2], "big")
    if found in READABLE:
        return
    tables.close()
    raise StoreError(f"the store {tables.path} has {wrong_schema(found)}")


def wrong_schema(found: int | None) -> str:
    """Return an error text for a store with schema *found* (None: it states none)."""
    if found is None:
        return "no schema: it is damaged, or not a store."
    if found > STORE_SCHEMA:
        hint = "A newer release wrote it; run that release or a later one."
    else:
        hint = f"Run a release that reads both {found} and the next schema first."
    return f"schema {found}, and this release reads {max(READABLE)}. {hint}"
