"""The operation that separates the edits of a request from those that follow from them."""

from collections.abc import Sequence
from typing import Final

from dns_node.cluster.operations.draft import Draft
from dns_node.cluster.operations.operation import LogOperation
from dns_node.cluster.operations.wording import add_line

DERIVED_SINCE: Final = 8


class Derived(LogOperation, frozen=True, tag="derived"):
    """Marks the operations after it as added by a feature, such as the PTR records of new
    addresses. It changes nothing, and adds *remarks* about those operations to the outcome."""

    remarks: tuple[str, ...] = ()

    since = DERIVED_SINCE
    is_for_voters = False
    is_small = is_repeatable = True

    def execute(self, draft: Draft) -> None:
        for remark in self.remarks:
            if not add_line(draft.notes, remark):
                return


def has_several_edits(operations: Sequence[LogOperation]) -> bool:
    """Return whether the request had several operations, so that messages have to number them."""
    return len(operations) > 1 and not isinstance(operations[1], Derived)
