"""Value types for change requests: the actor, the operations and the options."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime
from functools import lru_cache

import msgspec

from dns_node.cluster.operations.command import Command, Operation
from dns_node.cluster.operations.conditions import Precondition
from dns_node.diagnostics.messages import Message
from dns_node.service.access.read_filter import ReadFilter
from dns_node.service.access.rules import Need, Rule, known_rules, rules_for_principal
from dns_node.service.keys.zone_keys import ZoneKeys
from dns_node.service.requests.mass_removal import Loss
from dns_node.service.requests.read_set import ReadSet
from dns_node.store.rows import AccountRow
from dns_node.wire.rrset import Node, WireName

FORCE = "force"
NAME_ONLY = "name-only"
OWN_INTERFACES = frozenset({"console", "ctl", "http"})
"""The interfaces that have options such as `FORCE`, and whose replies people read."""
"""The console keywords for `Options.is_forced` and `Options.is_name_only`."""

WAITS = ("node", "quorum", "all")
"""The values of the option `wait`: reply once this node, a majority, or all have the change."""


@dataclass(frozen=True, slots=True)
class Actor:
    """The originator of a request.

    *interface* is console, ctl, kv, etc. *name* is a user name, account name or address. *rules*
    are the actor's permissions (None allows everything), and *address* is the client's address.

    If *account* (an account's identity) is set, that account's rules at the time of the change
    apply. *proof* is the hash of the token or password used to authenticate, or '' if neither was
    used.

    If *grantors* is set, *name* is a Kerberos principal, and the rules that these accounts have for
    it at the time of the change apply. A denial restricts only the rules of its own account.

    *reader* is the actor who gets the reply, if a step of its change runs with more rights.
    *granted_by* is the reader's right that allows this step.

    *read_set* holds what the request has read so far, if it started without catching up. The write
    path verifies these reads before it decides a change of this actor.

    *has_console* is true for an account that runs console lines over HTTP.
    """

    interface: str
    name: str = ""
    rules: tuple[Rule, ...] | None = None
    address: str = ""
    account: str | None = None
    proof: str = ""
    grantors: tuple[str, ...] = ()
    reader: Actor | None = None
    read_set: ReadSet | None = field(default=None, compare=False)
    has_console: bool = field(default=False, compare=False)
    granted_by: Need | None = None

    def __str__(self) -> str:
        return f"{self.name} ({self.interface})"

    @property
    def open_reads(self) -> ReadSet | None:
        """The actor's `read_set`, if its reads have yet to be verified."""
        return self.read_set if self.read_set is not None and self.read_set.is_open else None

    def with_reads(self, read_set: ReadSet) -> Actor:
        """Return this actor with *read_set*. This is much faster than `dataclasses.replace`."""
        identity = self.interface, self.name, self.rules, self.address, self.account, self.proof
        return Actor(
            *identity, self.grantors, self.reader, read_set, self.has_console, self.granted_by
        )

    def may(self, need: Need, now_ms: int) -> bool:
        """Return whether the actor has the permission *need* at *now_ms*."""
        if self.rules is None:
            return True
        denied_by = None
        for rule in self.rules:
            if rule.grantor == denied_by:
                continue
            if rule.allows(need, self.address, now_ms, self.interface):
                return True
            if rule.denies(need, self.address, now_ms, self.interface):
                denied_by = rule.grantor
        return False

    def may_some_type(self, need: Need, now_ms: int) -> bool:
        """Return whether the actor has the permission *need* for at least one record type."""
        return self._may_in_part(need, now_ms, lambda rule: replace(rule, types=()))

    def may_somewhere(self, need: Need, now_ms: int) -> bool:
        """Return whether the actor has the permission *need* for at least one name and type in the
        zone of *need*."""

        def widen(rule: Rule) -> Rule:
            is_elsewhere = not rule.is_denial and not rule.may_match_in(need.zone)
            return rule if is_elsewhere else replace(rule, names=(), types=())

        return self._may_in_part(need, now_ms, widen)

    def may_in_some_zone(self, verb: str, now_ms: int) -> bool:
        """Return whether the actor's rules allow *verb* in at least one possible zone, or for at
        least one device."""
        return self._may_in_part(
            Need(verb), now_ms, lambda rule: replace(rule, zones=(), names=(), types=(), devices=())
        )

    def _may_in_part(self, need: Need, now_ms: int, widen: Callable[[Rule], Rule]) -> bool:
        """Return whether the actor may have part of the permission *need*. *widen* strips
        restrictions from each rule; denials that it would alter are ignored, so each part still has
        to be checked with `may`."""
        if self.rules is None:
            return True
        rules = (widen(rule) for rule in self.rules if not rule.is_denial or widen(rule) == rule)
        return replace(self, rules=tuple(rules)).may(need, now_ms)

    def read_filter(self, now_ms: int) -> ReadFilter:
        """Return the filter for everything in a reply to this actor."""
        return ReadFilter(self.reader or self, now_ms)

    @property
    def is_node(self) -> bool:
        """Whether this actor was made by `of_node`."""
        return self.rules is None and self.name.startswith("node ")

    @classmethod
    def of_node(cls, interface: str, node: str) -> Actor:
        """Return the actor for changes that *node* makes by itself."""
        return cls(interface, f"node {node}")


@lru_cache(maxsize=256)
def actor_of(
    name: str, account: AccountRow, interface: str, address: str, proof: str = ""
) -> Actor:
    """Return the actor for a client at *address* that authenticated as *account* with *proof*."""
    return Actor(interface, name, known_rules(account.rules), address, account.identity, proof)


def principal_actor(principal: str, grantors: Mapping[str, AccountRow], address: str) -> Actor:
    """Return the actor for a Kerberos *principal* at *address*, with the rules that the accounts
    *grantors* have for it."""
    rules = (
        rule
        for name, account in grantors.items()
        for rule in rules_for_principal(principal, name, known_rules(account.rules))
    )
    return Actor("dns", principal, tuple(rules), address, grantors=tuple(grantors))


@dataclass(frozen=True, slots=True)
class LargeZone:
    """New contents for a signed zone that are too large for one command. They are signed and stored
    in advance (staged), and a later command publishes them.

    The rows to sign are stored under *zone_id* and contain *names* names. They are signed with
    *keys*, or left unsigned if that is None. *secret* is the encrypted form of the zone's current
    keys. If *keys* are new, *planned_at_ms* is their creation time. *origin* says who manages the
    new contents, such as a zone file.

    *is_followed* means that the rows to sign are those of the live zone, so concurrent changes to
    the zone are merged in. *edited* is the user's command, if its edits are signed along with the
    zone; *changed* then holds the edited nodes, which override the stored rows.
    """

    apex: WireName
    zone_id: int
    names: int
    keys: ZoneKeys | None
    secret: str | None
    origin: str
    planned_at_ms: int | None = None
    is_followed: bool = True
    edited: Command | None = None
    changed: Mapping[WireName, Node] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Edits:
    """The *operations* of one atomic change, applied only if all *preconditions* hold.

    *reason* is recorded in the history unless the options override it. *loss* is the amount of data
    removed, if the caller has already counted it (as for zone files); if None, it is counted before
    the change is proposed. Each of the *large* zones has an empty `PutSigned` placeholder among the
    operations. *has_serial*: the operations set the zone's serial explicitly, so it is not raised
    to the current date. *notes* are added to the answer when a plan (`locked_changes.Plan`)
    succeeds. *is_afresh*: the views and the *large* zones that are signed keep no signature.
    """

    operations: tuple[Operation, ...]
    preconditions: tuple[Precondition, ...] = ()
    reason: str = ""
    loss: Loss | None = None
    large: tuple[LargeZone, ...] = ()
    has_serial: bool = False
    notes: tuple[Message, ...] = ()
    is_afresh: bool = False


@dataclass(frozen=True, slots=True)
class Undo:
    """A request to revert one revision. It fails if the affected data has changed since."""

    revision: int


@dataclass(frozen=True, slots=True)
class BringBack:
    """A request to restore the zone at *apex* to its state at *moment*, a revision or a time."""

    apex: WireName
    moment: int | datetime


class Update(msgspec.Struct, frozen=True, array_like=True, tag="update"):
    """An UPDATE message (RFC 2136), in wire format in *octets*, for the zone at *apex* as seen in
    the view *view_name* ('' for the base zone).

    The other fields serve to recognize retries (`update_retries`). *period* is the time period in
    which the message arrived, and *arrival_revision* the revision of the node's store at that time.
    *may_be_retry* is false if the client has received the reply to the last equal message.
    """

    apex: WireName
    octets: bytes
    view_name: str
    period: int
    arrival_revision: int = 0
    may_be_retry: bool = True


Request = Edits | Undo | BringBack | Update


class Options(msgspec.Struct, frozen=True, omit_defaults=True):
    """Options that control how a change is applied.

    - *wait*: one of `WAITS`.
    - *if_revision*: refuse the change unless the store is at this revision.
    - *is_forced*: allow mass deletion, removing a zone's signatures, and shadowing other domains.
    - *is_name_only*: a zone created automatically for a new name covers only that name.
    - *operation*: the operation id when retrying a change whose outcome was unknown; the change is
      applied at most once.
    - *is_measured*: include the change's `Extent` in the answer, as for a dry run.
    - *is_itemized*: the extent of a dry run lists every record, not only the first ones.
    - *must_be_served*: refuse addresses that no client would get, instead of warning of them.
    - *is_refresh*: the client repeats this request regularly, so keep it out of the log unless it
      changes something. Only for clients that can't retry by operation id, as with dyndns2.
    - *is_foreign*: the client speaks another server's API, so it does not know how to force.
    - *at*, *until*, *duration_s*: when the change begins and ends, as the client wrote it. The
      write path ignores these; see `features/schedule`.
    """

    wait: str = "node"
    if_revision: int | None = None
    is_dry_run: bool = False
    is_forced: bool = False
    is_name_only: bool = False
    reason: str = ""
    operation: bytes | None = None
    is_measured: bool = False
    must_be_served: bool = False
    is_refresh: bool = False
    is_foreign: bool = False
    is_itemized: bool = False
    at: str | None = None
    until: str | None = None
    duration_s: int | None = None

    @property
    def is_timed(self) -> bool:
        """Whether the change has a time to begin or to end."""
        return self.at is not None or self.until is not None or self.duration_s is not None


NO_OPTIONS = Options()
