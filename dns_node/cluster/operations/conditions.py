"""Preconditions: checks on the store that must pass before a command is applied."""

from collections.abc import Iterable
from hashlib import sha256
from typing import ClassVar, Final, Self

import msgspec

from dns_node.cluster.operations.well_formed import ID_OCTETS_MAX, is_bad_rrset, is_name, is_record
from dns_node.cluster.operations.wording import (
    VALUE_CHARACTERS_MAX,
    add_line,
    rrset_text,
    shortened,
)
from dns_node.config.cluster_settings import VIEWS, is_large
from dns_node.diagnostics.stored_messages import Reason
from dns_node.dns.zone.differences import merge_all
from dns_node.dns.zone.nsec_chain import without_signing
from dns_node.dns.zone.owner import Owner, describe_owner, owner_of, owner_prefix
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.dns.zone.signed import is_signed
from dns_node.store.domain_sets import SET_ROW_PREFIX
from dns_node.store.entry_lists import setting_of
from dns_node.store.rows import AccountRow, StoreSnapshot
from dns_node.store.view_layers import differences_at
from dns_node.wire.names import ROOT, name_text
from dns_node.wire.rdata import type_text
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import SOA
from dns_node.wire.soa import SOA_OCTETS_MIN, with_serial
from dns_node.wire.spelling import without_spelling

SIGNING: Final = "dnssec "
"""Prefix of two names, each completed by a zone name: the secret that holds the zone's DNSSEC keys,
and the key-value entry with instructions for signing the zone (`note_keys.signing_key`)."""
RESEAL_SINCE: Final = 18
"""The first schema in which DNSSEC keys are encrypted again after a renewal, instead of in it."""


class Condition(msgspec.Struct, frozen=True, array_like=True):
    """One precondition of a command.  The fields and the tag are its encoding in the log."""

    since: ClassVar[int] = 1
    """The schema that introduced this precondition."""

    def rejection_reason(self, snapshot: StoreSnapshot) -> str:
        """Return why the condition is not met, or '' if it is met."""
        raise NotImplementedError

    def is_malformed(self) -> bool:
        """Return whether the condition contains a malformed name."""
        return (
            not is_name(getattr(self, "apex", None) or ROOT)
            or not is_name(getattr(self, "owner", ROOT))
            or len(getattr(self, "name", "").encode()) > ID_OCTETS_MAX
        )

    def find_read(self) -> tuple[WireName, bool] | None:
        """Return (name, is_whole_zone): the name whose records the check reads, and whether it
        reads that name's whole zone. None if it reads no records."""
        return None


class StoreRevisionIs(Condition, frozen=True, tag="rev"):
    """Holds when the store's revision is *revision*."""

    revision: int

    def rejection_reason(self, snapshot: StoreSnapshot) -> str:
        at = snapshot.revision()
        return "" if at == self.revision else Reason.REVISION_DIFFERS.line(self.revision, at)


class ZoneSerialIs(Condition, frozen=True, tag="serial"):
    """Holds when the zone at *apex* exists and has *serial*."""

    apex: WireName
    serial: int

    def rejection_reason(self, snapshot: StoreSnapshot) -> str:
        header, name = snapshot.zone(self.apex), name_text(self.apex)
        if header is None:
            return Reason.NO_ZONE.line(name)
        if header.serial != self.serial:
            return Reason.SERIAL_DIFFERS.line(name, header.serial, self.serial)
        return ""


class RRsetIs(Condition, frozen=True, tag="is"):
    """Holds when the RRset of *rrtype* at *owner* in the zone at *apex* equals *rrset* (None: it
    does not exist). Letter case and the serial of a SOA are not compared. UNDO uses these
    conditions to detect conflicts with later changes."""

    apex: WireName
    owner: WireName
    rrtype: int
    rrset: RRset | None

    def rejection_reason(self, snapshot: StoreSnapshot) -> str:
        header = snapshot.zone(self.apex)
        node = None if header is None else snapshot.node(header.zone_id, self.owner)
        now = None if node is None else node.get(self.rrtype)
        if _comparable(now) == _comparable(self.rrset):
            return ""
        name, kind = name_text(self.owner), type_text(self.rrtype)
        return Reason.RRSET_CONFLICT.line(name, kind, rrset_text(now), rrset_text(self.rrset))

    def is_malformed(self) -> bool:
        if super().is_malformed() or not is_record(self.rrtype, 0, ()):
            return True
        rrset = self.rrset
        return rrset is not None and (is_bad_rrset(rrset) or rrset.rrtype != self.rrtype)

    def find_read(self) -> tuple[WireName, bool]:
        return self.owner, False


class OverlayHas(Condition, frozen=True, tag="layer"):
    """Holds when the RRset of *rrtype* at *owner* that users entered for a view or pool (*overlay*)
    of the zone at *apex* equals *rrset* (None: absent)."""

    apex: WireName
    overlay: str
    owner: WireName
    rrtype: int
    rrset: RRset | None

    since = 3

    def rejection_reason(self, snapshot: StoreSnapshot) -> str:
        header = snapshot.zone(self.apex)
        overlay = header and header.overlay(self.overlay)
        now = ((overlay and snapshot.node(overlay.zone_id, self.owner)) or {}).get(self.rrtype)
        if without_spelling(now) == without_spelling(self.rrset):
            return ""
        if self.overlay == POOLS:
            return Reason.POOL_CHANGED.line(name_text(self.owner))
        return Reason.VIEW_CHANGED.line(name_text(self.owner), self.overlay)


class ViewShows(Condition, frozen=True, tag="shows"):
    """Holds when clients of the view *view_name* see *rrset* (None: nothing) for *rrtype* at
    *owner* in the zone at *apex*.  The comparison is as in `RRsetIs`, but ignores signatures and
    other records added by the signer."""

    apex: WireName
    view_name: str
    owner: WireName
    rrtype: int
    rrset: RRset | None

    since = 3

    @classmethod
    def now(
        cls, snapshot: StoreSnapshot, apex: WireName, view_name: str, owner: WireName, rrtype: int
    ) -> ViewShows:
        """Build a precondition that the view's RRset remains as it is in *snapshot*."""
        header = snapshot.zone(apex)
        base = without_signing(None if header is None else snapshot.node(header.zone_id, owner))
        layers = differences_at(snapshot, header, view_name, owner) if header else []
        seen = merge_all(base, layers)
        return cls(apex, view_name, owner, rrtype, _comparable(seen.get(rrtype)))

    def rejection_reason(self, snapshot: StoreSnapshot) -> str:
        now = self.now(snapshot, self.apex, self.view_name, self.owner, self.rrtype).rrset
        if now == _comparable(self.rrset):
            return ""
        name, kind = name_text(self.owner), type_text(self.rrtype)
        return Reason.VIEW_CONFLICT.line(name, kind, rrset_text(now), self.view_name)

    def is_malformed(self) -> bool:
        is_too_long = len(self.view_name.encode()) > ID_OCTETS_MAX
        return is_too_long or RRsetIs(self.apex, self.owner, self.rrtype, self.rrset).is_malformed()

    def find_read(self) -> tuple[WireName, bool]:
        return self.owner, False


class ZoneIs(Condition, frozen=True, tag="zone"):
    """Holds when the rows of the zone at *apex* are stored under *zone_id* (None: the zone does not
    exist) and, if *serial* is given, the zone has that serial."""

    apex: WireName
    zone_id: int | None
    serial: int | None = None

    def rejection_reason(self, snapshot: StoreSnapshot) -> str:
        header, name = snapshot.zone(self.apex), name_text(self.apex)
        if self.zone_id is None:
            return "" if header is None else Reason.ZONE_APPEARED.line(name)
        if header is None:
            return Reason.ZONE_GONE.line(name)
        if header.zone_id != self.zone_id:
            return Reason.ZONE_REPLACED.line(name)
        if self.serial is not None and header.serial != self.serial:
            return Reason.SERIAL_CONFLICT.line(name, header.serial, self.serial)
        return ""


class ZoneIsFrom(Condition, frozen=True, tag="from"):
    """Holds when there is no zone at *apex*, or the zone is managed by the expected owner, such as
    a primary server. *origin* is the prefix that the owner text in the zone's header must have."""

    apex: WireName
    origin: str

    @classmethod
    def of(cls, apex: WireName, owner: Owner) -> ZoneIsFrom:
        """Return the condition that the zone at *apex* is absent or belongs to *owner*."""
        return cls(apex, owner_prefix(owner))

    def rejection_reason(self, snapshot: StoreSnapshot) -> str:
        header, name = snapshot.zone(self.apex), name_text(self.apex)
        if header is None or header.origin.startswith(self.origin):
            return ""
        return Reason.OTHER_OWNER.line(name, describe_owner(owner_of(header)))


class KeyIs(Condition, frozen=True, tag="key"):
    """Holds when *key* of the key-value store has *value* (None: it is absent)."""

    key: str
    value: str | None

    def rejection_reason(self, snapshot: StoreSnapshot) -> str:
        now = snapshot.value(self.key)
        if now == self.value:
            return ""
        return Reason.KEY_CONFLICT.line(self.key, _shown(now), _shown(self.value))


class SettingIs(Condition, frozen=True, tag="setting"):
    """Holds when the cluster setting *name* has *value* in the store (None: the default)."""

    name: str
    value: str | None

    def rejection_reason(self, snapshot: StoreSnapshot) -> str:
        now, default = snapshot.setting(self.name), "the default"
        if now == self.value:
            return ""
        name = setting_of(self.name)
        if (
            name == VIEWS
            or name.startswith(SET_ROW_PREFIX)
            or is_large(name, snapshot.meta().schema)
        ):
            return Reason.SETTING_CHANGED.line(name)  # It may be too long to quote.
        return Reason.SETTING_CONFLICT.line(self.name, now or default, self.value or default)


class SecretIs(Condition, frozen=True, tag="secret"):
    """Holds when the encrypted value of the secret *name* equals *sealed* (None: it is absent)."""

    name: str
    sealed: str | None

    def rejection_reason(self, snapshot: StoreSnapshot) -> str:
        is_same = snapshot.secret(self.name) == self.sealed
        return "" if is_same else f"the secret {self.name} has changed meanwhile"


def renewed_at_once(snapshot: StoreSnapshot) -> Iterable[tuple[str, str]]:
    """Return the secrets that `PutKeyring` must not leave with an earlier key."""
    skipped = SIGNING if snapshot.meta().schema >= RESEAL_SINCE else ""
    return snapshot.secrets("", skipped)


class SecretsAre(Condition, frozen=True, tag="secrets"):
    """Holds when none of `renewed_at_once` was set or deleted since *digest* was computed.

    A `SecretIs` for each secret would copy them into the log once more, encrypted with a key that
    may have leaked.
    """

    digest: bytes

    since = 8

    @classmethod
    def of(cls, secrets: Iterable[tuple[str, str]]) -> Self:
        """Return the condition that the store has exactly *secrets*, as (name, sealed text)."""
        return cls(sha256(msgspec.msgpack.encode(sorted(secrets))).digest())

    def rejection_reason(self, snapshot: StoreSnapshot) -> str:
        is_same = self == self.of(renewed_at_once(snapshot))
        return "" if is_same else "a secret has changed meanwhile"


class MemberHasRole(Condition, frozen=True, tag="role"):
    """Holds when the node *name* is a member with *role*."""

    name: str
    role: str

    since = 18

    def rejection_reason(self, snapshot: StoreSnapshot) -> str:
        is_same = (member := snapshot.member(self.name)) is not None and member.role == self.role
        return "" if is_same else f"node {self.name} was removed or changed its role meanwhile"


class AccountIs(Condition, frozen=True, tag="account"):
    """Holds when the stored row of the account *name* equals *account* (None: it is absent)."""

    name: str
    account: AccountRow | None

    def rejection_reason(self, snapshot: StoreSnapshot) -> str:
        is_same = snapshot.account(self.name) == self.account
        return "" if is_same else f"the account {self.name} has changed meanwhile"


class RightsAre(Condition, frozen=True, tag="rights"):
    """Holds when the account *name* still has this *identity* and these *rules*, and *proof* is
    still the hash of its token or password ('' if the caller authenticated with neither)."""

    name: str
    identity: str
    rules: tuple[str, ...]
    proof: str = ""

    def rejection_reason(self, snapshot: StoreSnapshot) -> str:
        row = snapshot.account(self.name)
        is_same = row is not None and (row.identity, row.rules) == (self.identity, self.rules)
        if is_same and row and self.proof in ("", row.token_hash, row.password):
            return ""
        return Reason.RIGHTS_CHANGED.line(self.name)


class IsInZone(Condition, frozen=True, tag="in"):
    """Holds when the closest zone enclosing *owner* is *apex* (None: there is none) and, if
    *has_signatures* is given, that value matches whether the zone is signed."""

    owner: WireName
    apex: WireName | None
    has_signatures: bool | None = None

    def rejection_reason(self, snapshot: StoreSnapshot) -> str:
        found, name = snapshot.enclosing_zone(self.owner), name_text(self.owner)
        if (None if found is None else found[0]) != self.apex:
            return Reason.OTHER_ZONE.line(name)
        if found is None or self.has_signatures is None:
            return ""
        if is_signed(snapshot.node(found[1].zone_id, found[0])) == self.has_signatures:
            return ""
        return Reason.SIGNING_CHANGED.line(name, "no longer" if self.has_signatures else "now")


Precondition = (
    StoreRevisionIs
    | ZoneSerialIs
    | RRsetIs
    | OverlayHas
    | ViewShows
    | ZoneIs
    | ZoneIsFrom
    | KeyIs
    | MemberHasRole
    | SettingIs
    | SecretIs
    | SecretsAre
    | AccountIs
    | RightsAre
    | IsInZone
)


def find_unmet(snapshot: StoreSnapshot, preconditions: tuple[Precondition, ...]) -> list[str]:
    """Return an error message for each failed precondition, truncated after `wording.LINES_MAX`."""
    found: list[str] = []
    for condition in preconditions:
        objection = condition.rejection_reason(snapshot)
        if objection and not add_line(found, objection):
            break
    return found


def _comparable(rrset: RRset | None) -> RRset | None:
    rrset = without_spelling(rrset)
    is_soa = rrset is not None and rrset.rrtype == SOA and len(rrset.rdatas) == 1
    if rrset is None or not is_soa or len(rrset.rdatas[0]) < SOA_OCTETS_MIN:
        return rrset
    return with_serial(rrset, 0)


def _shown(value: str | None) -> str:
    return "absent" if value is None else repr(shortened(value, VALUE_CHARACTERS_MAX))
