"""A pending change, and its form in the store.

One key holds the state (`Pending`), which each step rewrites. Further keys hold the record sets
(`Contents`), which are written once.
"""

import json
from collections.abc import Iterable, Iterator
from typing import Annotated, Final, Literal

import msgspec
from msgspec.structs import replace

from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.needs import AuthorizationContext, Need
from dns_node.cluster.operations.note_keys import SCHEDULE
from dns_node.config.cluster_settings import VIEWS
from dns_node.config.schedules import compose_instant
from dns_node.config.schema import Settings
from dns_node.service.known_views import find_sections
from dns_node.service.requests.request import Actor
from dns_node.store.history import KeyDiff
from dns_node.store.item_edits import read_id
from dns_node.store.rows import VALUE_OCTETS_MAX, StoreSnapshot
from dns_node.wire.rrset import RRset, WireName

STATES: Final = f"{SCHEDULE}state "
PARTS: Final = f"{SCHEDULE}part "

State = Literal["waiting", "active", "failed"]
Place = tuple[WireName, str, WireName, int]
"""Identifies a record set: zone, view ('' for the base zone), owner and type."""
_Ms = Annotated[int, msgspec.Meta(ge=0, lt=1 << 47)]


class SetChange(msgspec.Struct, frozen=True, array_like=True):
    """The change of one record set from *old* to *new* (None: absent), in the zone at *apex*. With
    a *view*, these are the view's own records, or what it hides.

    *notes* are the set's comments and disabled records, before and after. With *is_addition*, the
    end of the change removes only the added records, and keeps those that have joined them.
    """

    apex: WireName
    view: str
    owner: WireName
    rrtype: int
    old: RRset | None
    new: RRset | None
    notes: tuple[str | None, str | None] = (None, None)
    is_addition: bool = False

    @property
    def place(self) -> Place:
        """The record set that changes."""
        return self.apex, self.view, self.owner, self.rrtype


class Contents(msgspec.Struct, frozen=True):
    """The record *sets* of a pending change, the ids of their views, and the zones it creates."""

    sets: tuple[SetChange, ...] = ()
    view_ids: dict[str, str] = {}
    new_zones: tuple[WireName, ...] = ()


class Author(msgspec.Struct, frozen=True):
    """Who has scheduled a change. *account* is None for the console, which has all rights."""

    interface: str
    name: str
    address: str
    account: str | None

    def is_same(self, actor: Actor) -> bool:
        """Return whether *actor* is this author."""
        return (self.name, self.account) == (actor.name, actor.account)


class Pending(msgspec.Struct, frozen=True):
    """The state of a change that has yet to begin, or to end, or that has a *problem*.

    *revision* is the last one before it was scheduled. *leads_ms* say how long before the begin and
    before the end the TTLs are lowered; 0 if they are low anyway.
    """

    id: str
    author: Author
    revision: int
    begin_ms: _Ms
    end_ms: _Ms | None
    leads_ms: tuple[int, int]
    size_octets: int
    reason: str = ""
    is_forced: bool = False
    is_name_only: bool = False
    has_begun: bool = False
    is_lowered: bool = False
    problem: str = ""

    @property
    def switch_ms(self) -> int:
        """When the records change next: at the begin, or else at the end."""
        return (self.end_ms or 0) if self.has_begun else self.begin_ms

    @property
    def due_ms(self) -> int:
        """When the next step is due, which may be the lowering of the TTLs."""
        return self.switch_ms - (0 if self.is_lowered else self.leads_ms[self.has_begun])

    @property
    def state(self) -> State:
        """The state as users see it."""
        return "failed" if self.problem else "active" if self.has_begun else "waiting"

    @property
    def period(self) -> str:
        """The begin and the end in words."""
        end = f" until {time_text(self.end_ms)}" if self.end_ms else ""
        return f"at {time_text(self.begin_ms)}{end}"


class PutState(PutKey, frozen=True, tag="put"):
    """A `PutKey` that needs no right, because this feature checks the rights to the records.

    In the log, and in a request to the leader, it is a plain `PutKey`. So it has to be prepared on
    the node that makes it, as a planned change without open reads is.
    """

    def needs(self, authorization: AuthorizationContext) -> Iterator[Need]:
        return iter(())


class DeleteState(DeleteKey, frozen=True, tag="del"):
    """The counterpart of `PutState`."""

    def needs(self, authorization: AuthorizationContext) -> Iterator[Need]:
        return iter(())


_pending_decoder: Final = msgspec.json.Decoder(Pending)
_contents_decoder: Final = msgspec.json.Decoder(Contents)


def time_text(at_ms: int) -> str:
    """Format a Unix time as in RFC 3339."""
    return compose_instant(at_ms // 1000)


def compose(value: Pending | Contents) -> str:
    """Return the stored form of *value*: JSON in ASCII, which can be cut anywhere."""
    return json.dumps(msgspec.to_builtins(value), separators=(",", ":"))


def parse_pending(key: str, value: str | None) -> Pending | None:
    """Return the state that is stored as *value* at *key*; None for any other key or value."""
    try:
        found = _pending_decoder.decode(value) if value and key.startswith(STATES) else None
    except msgspec.DecodeError:
        return None
    return found if found and key == STATES + found.id else None


def read_pending(snapshot: StoreSnapshot, change_id: str) -> Pending | None:
    """Return the change with *change_id*, or None."""
    return parse_pending(STATES + change_id, snapshot.value(STATES + change_id))


def list_pending(snapshot: StoreSnapshot) -> list[Pending]:
    """Return all pending changes, in the order of their next steps."""
    found = filter(None, (parse_pending(*row) for row in snapshot.values(STATES)))
    return sorted(found, key=lambda each: each.due_ms)


def find_view_ids(snapshot: StoreSnapshot, settings: Settings) -> dict[str, str]:
    """Return the ids of the views, by their names."""
    names = (each.name for each in find_sections(snapshot, settings))
    return {name: read_id(snapshot.setting, VIEWS, name)[0] for name in names}


def parse_contents(parts: Iterable[str], view_ids: dict[str, str]) -> Contents:
    """Join the stored *parts*; the result is empty if they are malformed. The views get the names
    that they have in *view_ids*, unless they were removed."""
    try:
        stored = _contents_decoder.decode("".join(parts))
    except msgspec.DecodeError:
        return Contents()
    if stored.view_ids.items() <= view_ids.items():
        return stored
    present = {view_id: name for name, view_id in view_ids.items()}
    # A removed view gets a name that no other view can have.
    names = {old: present.get(each, f"{old} (removed)") for old, each in stored.view_ids.items()}
    sets = tuple(replace(each, view=names.get(each.view, "")) for each in stored.sets)
    return Contents(
        sets, {names[old]: each for old, each in stored.view_ids.items()}, stored.new_zones
    )


def read_contents(snapshot: StoreSnapshot, change_id: str, view_ids: dict[str, str]) -> Contents:
    """Return the contents of the change with *change_id*; see `parse_contents`."""
    return parse_contents((part for _, part in snapshot.values(f"{PARTS}{change_id} ")), view_ids)


def put_contents(change_id: str, text: str) -> Iterator[PutState]:
    """Yield the operations that store the composed contents *text*."""
    for number, at in enumerate(range(0, len(text), VALUE_OCTETS_MAX)):
        yield PutState(f"{PARTS}{change_id} {number:03}", text[at : at + VALUE_OCTETS_MAX])


def put_pending(
    snapshot: StoreSnapshot, change_id: str, pending: Pending | None
) -> list[PutState | DeleteState]:
    """Return the operations that store the state *pending*; with None, forget the change."""
    if pending is not None:
        return [PutState(STATES + change_id, compose(pending))]
    state = [STATES + change_id] if snapshot.value(STATES + change_id) else []
    parts = (key for key, _ in snapshot.values(f"{PARTS}{change_id} "))
    return [DeleteState(key) for key in (*state, *parts)]


def without_author(key: str, value: str) -> str:
    """Return the *value* of any *key* in an untrusted backup. A pending change is only reported,
    because nothing proves who has scheduled it."""
    if (pending := parse_pending(key, value)) is None:
        return value
    return compose(
        replace(pending, problem="it comes from a backup whose accounts are not restored.")
    )


def describe_diff(diff: KeyDiff) -> Iterator[str]:
    """Yield the line of the history for the change of a key with the prefix `SCHEDULE`, if any."""
    before, after = (parse_pending(diff.key, each) for each in (diff.before, diff.after))
    if before and not after:
        yield f"The scheduled change {before.id} is no longer pending"
    elif after and not before:
        yield f"Scheduled the change {after.id} {after.period}"
    elif after and after.problem:
        yield f"The scheduled change {after.id} has failed"
    elif after:
        lowered = ", with lowered TTLs" if after.is_lowered else ""
        yield f"The scheduled change {after.id} is {after.state}{lowered}"
