"""The numbers of the store as a whole, which one write transaction hands to the next."""

import msgspec

from dns_node.store.key_history import KeyHistory
from dns_node.store.rows import Meta
from dns_node.store.zone_totals import ZoneTotals


class Summary(msgspec.Struct, frozen=True):
    """The rows of table `meta`, and how many outcomes were ever *recorded* (None: not looked up
    yet).  *is_swept*: no row is behind a horizon, and no dead zone is left to delete."""

    meta: Meta
    totals: ZoneTotals | None
    key_history: KeyHistory
    recorded: int | None = None
    is_swept: bool = False
