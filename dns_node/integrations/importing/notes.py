"""Sends the attributes of zones and the details of comments to the node."""

import io
import json
from collections.abc import Iterator, Mapping
from typing import Final

from dns_node.integrations.importing.node_client import RunningNode
from dns_node.interfaces.console.ctl import ask_node
from dns_node.system.privileges import acting_as

BATCH_OCTETS: Final = 50_000


def import_notes(node: RunningNode, notes: Mapping[str, str]) -> Iterator[str]:
    """Store *notes*, which are given by their keys, on *node*. Yield the warnings."""
    for batch in () if node.is_dry_run else _batches(notes):
        said = io.StringIO()
        with acting_as(node.user):
            status = ask_node(
                node.data_dir,
                {"notes": batch, "replace": node.is_replacing},
                said,
                world=node.world,
            )
        if status:
            why = " ".join(said.getvalue().split())
            yield f"some accounts and kinds of zones, or details of comments, are left out: {why}"
        else:
            yield from said.getvalue().splitlines()


def _batches(notes: Mapping[str, str]) -> Iterator[dict[str, str]]:
    batch: dict[str, str] = {}
    size_octets = 0
    for key, value in notes.items():
        batch[key] = value
        size_octets += len(json.dumps((key, value)))
        if size_octets >= BATCH_OCTETS:
            yield batch
            batch, size_octets = {}, 0
    if batch:
        yield batch
