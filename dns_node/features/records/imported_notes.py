"""Stores the parts of an import that a zone file can't carry: the attributes of zones, and the
author, time and record of each comment."""

from collections.abc import Mapping

import msgspec

from dns_node.cluster.operations.conditions import KeyIs
from dns_node.cluster.operations.key_values import PutKey
from dns_node.cluster.operations.note_keys import parse_key
from dns_node.cluster.operations.note_values import (
    RecordNote,
    parse_note,
    raw_fields,
    text_of,
    with_comments,
)
from dns_node.service.requests.request import Edits
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import name_text


def plan_notes(
    snapshot: StoreSnapshot, notes: Mapping[str, str], *, is_replacing: bool
) -> tuple[Edits, list[str]]:
    """Return the change that merges *notes*, given by key, into the stored ones, and warnings. An
    attribute that has another value here is kept, unless the import *is_replacing*."""
    operations, conditions, warnings = [], [], []
    for key, given in notes.items():
        new = stored = snapshot.value(key)
        match parse_key(key):
            case (apex, None, _):
                ours, theirs = raw_fields(stored), raw_fields(given)
                merged = ours | {n: v for n, v in theirs.items() if is_replacing or n not in ours}
                new = msgspec.json.encode(merged).decode()
                warnings += [
                    f"{name_text(apex)}: its {name} is different here. --replace overwrites it."
                    for name, value in theirs.items()
                    if merged[name] != value
                ]
            case (_, _, _) if text_of(stored) == text_of(given):
                comments = list(parse_note(given, RecordNote).comments)
                new = with_comments(stored, comments)
        if new and new != stored:
            operations.append(PutKey(key, new))
            conditions.append(KeyIs(key, stored))
    return Edits(tuple(operations), tuple(conditions)), warnings
