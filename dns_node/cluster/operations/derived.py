"""The operations for derived edits, which follow from the edits of a request."""

from collections.abc import Iterator, Sequence
from typing import Final

from dns_node.cluster.operations.derived_marks import FIELD_SINCE, with_source
from dns_node.cluster.operations.draft import Draft
from dns_node.cluster.operations.key_values import set_key
from dns_node.cluster.operations.needs import AuthorizationContext, Need, plain
from dns_node.cluster.operations.note_keys import record_key
from dns_node.cluster.operations.operation import LogOperation
from dns_node.cluster.operations.well_formed import is_name
from dns_node.cluster.operations.wording import add_line
from dns_node.wire.rrset import WireName

DERIVED_SINCE: Final = 8


class Derived(LogOperation, frozen=True, tag="derived"):
    """Marks the operations after it as added by a feature, such as the PTR records of new
    addresses. It changes nothing, and adds *remarks* about those operations to the outcome."""

    remarks: tuple[str, ...] = ()

    since = DERIVED_SINCE
    is_for_voters = False
    is_small = is_repeatable = True

    def execute(self, draft: Draft) -> None:
        draft.is_deriving = True
        for remark in self.remarks:
            if not add_line(draft.notes, remark):
                return

    def needs(self, authorization: AuthorizationContext) -> Iterator[Need]:
        return iter(())


class MarkDerived(LogOperation, frozen=True, tag="mark"):
    """Mark RRsets of the zone at *apex* as derived. Each of *marks* is (owner, type, source); the
    source None makes the records ordinary ones. A name too long for a note gets no mark."""

    apex: WireName
    marks: tuple[tuple[WireName, int, WireName | None], ...]

    since = FIELD_SINCE
    is_for_voters = False
    is_small = is_repeatable = True

    def validation_error(self) -> str:
        is_sound = is_name(self.apex) and all(
            is_name(owner) and 0 <= rrtype < 1 << 16 and (source is None or is_name(source))
            for owner, rrtype, source in self.marks
        )
        return "" if is_sound else "a name or a type is malformed"

    def execute(self, draft: Draft) -> None:
        for owner, rrtype, source in self.marks:
            if key := record_key(self.apex, owner, rrtype):
                value = draft.value(key)
                if (new := with_source(key, value, source)) != value:
                    set_key(draft, key, new)

    def count_items(self) -> int:
        return len(self.marks)

    def needs(self, authorization: AuthorizationContext) -> Iterator[Need]:
        for owner, rrtype, _ in self.marks:
            yield Need("update", plain(self.apex), plain(owner), rrtype)


def has_several_edits(operations: Sequence[LogOperation]) -> bool:
    """Return whether the request had several operations, so that messages have to number them."""
    return len(operations) > 1 and not isinstance(operations[1], Derived)
