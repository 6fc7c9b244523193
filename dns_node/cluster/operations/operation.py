"""The interface of all log operations: validation, authorization, cost and execution.

Each operation is a class in the module for its subject, and `command.Operation` lists them all.
Generic code uses only this interface; only code specific to one operation checks for its type.
"""

from collections.abc import Iterable, Iterator
from typing import ClassVar, Final, Self

import msgspec

from dns_node.cluster.operations.draft import Draft
from dns_node.cluster.operations.needs import AuthorizationContext, Need, ZoneFound
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.rrset import RRset, WireName

ITEM_OCTETS: Final = 128
"""Minimum cost of an operation or precondition: even a short one takes up to 20 microseconds to
apply."""
SLOW: Final = 1 << 40
"""Cost estimate for work that may take a long time."""
RECORDS_MIN: Final = 100
"""The mass removal guard (`service.requests.mass_removal`) ignores changes that remove fewer
records than this."""


class UnknownSchemaError(Exception):
    """A newer release wrote an entry of the log; apply stops here."""


class NewZone(msgspec.Struct, frozen=True):
    """A zone that an operation creates at *apex*.  Its records are given in *adds* or staged in
    *stage*."""

    apex: WireName
    origin: str
    adds: tuple[tuple[WireName, RRset], ...] = ()
    stage: bytes = b""


class LogOperation(msgspec.Struct, frozen=True, array_like=True):
    """One part of a command.  The fields and the tag are its encoding in the log.

    The first half of the methods is called during apply and must be deterministic: no clock and no
    randomness.  The others are called by the node that receives a change, before proposing it.
    """

    since: ClassVar[int] = 1
    """The schema that introduced the operation."""
    is_for_voters: ClassVar[bool] = True
    """Only voters may propose the operation.  Edges often run in exposed places, and a compromised
    edge must not be able to change members, secrets, settings or the history."""
    is_alone: ClassVar[bool] = False
    """The operation must be the only one in its command."""
    staged_since: ClassVar[float] = 1
    """The first schema that allows the operation in a staged command; infinity if none does."""
    is_small: ClassVar[bool] = False
    """The operation changes at most one RRset or one key."""
    is_repeatable: ClassVar[bool] = False
    """The operation depends only on the store and its own values, so it can be proposed again if it
    is lost."""
    is_essential: ClassVar[bool] = False
    """The operation is internal to the cluster and is allowed even when the disk is nearly full,
    because it changes few rows or frees space."""

    def validation_error(self) -> str:
        """Describe the first malformed value, or return '' if there is none.  Interfaces build
        well-formed operations, but all nodes must reject a malformed one (from a bug or another
        release) identically."""
        return ""

    def execute(self, draft: Draft) -> None:
        """Execute the operation on *draft*, or call `Draft.refuse` to reject the command."""
        raise NotImplementedError

    def needed_schema(self) -> int:
        """Return the oldest schema that supports the operation with its values."""
        return self.since

    def may_come_from(self, node: str) -> bool:
        """Return whether the non-voting member *node* may propose this operation."""
        return not self.is_for_voters

    @property
    def may_clash(self) -> bool:
        """Whether the operation may leave a CNAME at the same name as other data."""
        return False

    @property
    def may_lack_ns(self) -> bool:
        """Whether the operation may leave a zone without NS records."""
        return False

    def count_items(self) -> int:
        """Estimate the work of applying this operation, in units of one simple record change."""
        return 1

    def staged_octets(self) -> int:
        """Estimate the cost, in octets, of applying data uploaded in earlier log entries."""
        return 0

    def find_read(self) -> tuple[WireName, bool] | None:
        """Return (name, is_whole_zone): the name whose records the operation reads, and whether it
        reads that name's whole zone.  None if it reads no records."""
        return None

    def needs(self, authorization: AuthorizationContext) -> Iterator[Need]:
        """Yield the rights that the actor needs for this operation.  *authorization* carries state
        from the earlier operations of the same command."""
        yield Need("all")

    def preparation_octets(
        self, snapshot: StoreSnapshot, *, is_evaluated: bool, is_forced: bool
    ) -> int:
        """Return the cost of preparing the operation on the node that receives it: signing the
        changed records and, if *is_evaluated*, evaluating the operation before it is proposed."""
        return ITEM_OCTETS * (self.count_items() if is_evaluated else 1)

    def count_removed(self) -> int:
        """Return an estimate of the number of records removed.  At `RECORDS_MIN` or more, the
        change is evaluated before it is proposed."""
        return 0

    def find_new_zone(self) -> NewZone | None:
        """Return the zone that the operation creates if it does not exist yet, or None."""
        return None

    def find_added_names(self) -> Iterable[WireName]:
        """Return the names to which the operation adds records."""
        return ()

    def find_edited_zone(self, snapshot: StoreSnapshot, dropped: set[WireName]) -> ZoneFound:
        """Return the zone whose records the operation changes, ignoring the *dropped* zones.  An
        operation that deletes a zone adds its apex to *dropped*."""
        return None

    @property
    def is_signer_generated(self) -> bool:
        """Whether the operation restores records that the zone's signer generates itself."""
        return False

    def without_signatures(self) -> Self:
        """Return the operation without DNSSEC records, for a zone that this cluster signs."""
        return self

    def remainder_after_signing(self) -> Self | None:
        """Return the part of this operation that must still be logged after the signer has replaced
        its record changes with signed ones (`PutSigned`); None if there is no such part."""
        return None
