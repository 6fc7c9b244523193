"""Change keys of the key-value store."""

from collections.abc import Iterator

from dns_node.cluster.operations.derived_marks import FIELD_SINCE, keep_source
from dns_node.cluster.operations.draft import Draft
from dns_node.cluster.operations.needs import SIGNING, AuthorizationContext, Need
from dns_node.cluster.operations.note_keys import PREFIX, need_of, parse_key, split_variant
from dns_node.cluster.operations.operation import LogOperation
from dns_node.diagnostics.stored_messages import Note, Reason
from dns_node.store.rows import KEY_OCTETS_MAX, VALUE_OCTETS_MAX


class PutKey(LogOperation, frozen=True, tag="put"):
    """Set *key* of the key-value store."""

    key: str
    value: str

    is_small = is_repeatable = True

    def execute(self, draft: Draft) -> None:
        _write(draft, self.key, self.value)

    def may_come_from(self, node: str) -> bool:
        return not self.key.startswith(SIGNING)

    def needs(self, authorization: AuthorizationContext) -> Iterator[Need]:
        yield need_of(self.key)


class DeleteKey(LogOperation, frozen=True, tag="del"):
    """Delete *key* from the key-value store; deleting an absent key succeeds."""

    key: str

    is_small = is_repeatable = True

    def execute(self, draft: Draft) -> None:
        _write(draft, self.key, None)

    def may_come_from(self, node: str) -> bool:
        return not self.key.startswith(SIGNING)

    def needs(self, authorization: AuthorizationContext) -> Iterator[Need]:
        note = parse_key(self.key)
        # Else it is deleted with its zone.
        if note is None or note[0] not in authorization.dropped:
            yield need_of(self.key)


def _write(draft: Draft, key: str, value: str | None) -> None:
    """Set *key* to *value*. A note of the base zone keeps the mark of derived records."""
    is_note = key.startswith(PREFIX) and len(key.encode()) <= KEY_OCTETS_MAX
    if is_note and draft.meta.schema >= FIELD_SINCE:
        _, view_name = split_variant(key.split(" ")[1])
        value = keep_source(key, value, None if view_name else draft.value(key))
    set_key(draft, key, value)


def set_key(draft: Draft, key: str, value: str | None) -> None:
    """Set *key* to *value* (None: delete it).  Reject the command if either is too long."""
    if not 0 < len(key.encode()) <= KEY_OCTETS_MAX:
        draft.refuse(Reason.KEY_TOO_LONG.line(KEY_OCTETS_MAX, len(key.encode())))
        return
    if value is not None and len(value.encode()) > VALUE_OCTETS_MAX:
        draft.refuse(Reason.VALUE_TOO_LONG.line(VALUE_OCTETS_MAX))
        return
    before, now = draft.keys[key] if key in draft.keys else (draft.snapshot.value(key),) * 2
    draft.keys[key] = before, value
    if now == value:
        draft.note((Note.NOT_THERE if value is None else Note.EXISTS).line(f"key {key}"))
