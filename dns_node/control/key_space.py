"""Limits on the key space, which holds both the keys that users set and the comments of zones."""

from collections.abc import Sequence

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.comments import PutComments
from dns_node.cluster.operations.key_values import PutKey
from dns_node.config.schema import Settings
from dns_node.control.request import Actor
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.store.reader import LmdbReader


def check_room(
    view: LmdbReader, actor: Actor, operations: Sequence[Operation], settings: Settings
) -> None:
    """Return if the keys that *operations* set have room; otherwise raise InputError."""
    size_max_mib = settings.kv.size_max_mib
    values: dict[str, str] = {}
    texts: list[str] = []
    for each in operations:
        if isinstance(each, PutKey):
            values[each.key] = each.value
        elif isinstance(each, PutComments):
            texts += (comment[2] for comment in each.comments)
    if not values and not texts:
        return
    growth = len("".join([*values.values(), *texts]).encode())
    if view.key_octets() + growth <= size_max_mib << 20:
        return
    growth -= sum(len((view.value(key) or "").encode()) for key in values)
    if growth > 0 and view.key_octets() + growth > size_max_mib << 20:
        what = f"all keys and their values may take {size_max_mib} MiB together."
        raise InputError([Problem("", what, "Delete some keys, or raise kv.size_max_mib.")])
