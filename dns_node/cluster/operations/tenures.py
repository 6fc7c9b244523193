"""Tenures: the periods in which the zones of one name belonged to different owners.

A zone that is created again begins a new tenure, and restoring an earlier version returns to the
tenure of that version. Like accounts and secrets, the record of tenures is not in the history, so
UNDO can't change it. `features/references/former_owners.py` decides what each tenure keeps.
"""

from collections.abc import Iterator
from hashlib import sha256
from itertools import islice
from typing import Final

import msgspec
from msgspec.structs import replace

from dns_node.cluster.operations.comments import AT_ONCE_MAX
from dns_node.cluster.operations.draft import Draft
from dns_node.cluster.operations.needs import AuthorizationContext, Need
from dns_node.cluster.operations.note_keys import AWAITED, TENURES, signing_key, zone_key
from dns_node.cluster.operations.operation import LogOperation
from dns_node.cluster.operations.secrets import PutAccount, PutSecret, is_in_force
from dns_node.cluster.operations.settings import PutSetting
from dns_node.cluster.operations.well_formed import is_name
from dns_node.dns.zone.owner import is_secondary
from dns_node.store.rows import KEY_OCTETS_MAX, StoreSnapshot
from dns_node.wire.rrset import WireName

TENURES_SINCE: Final = 19


class Tenures(msgspec.Struct, frozen=True):
    """The tenures of a zone's name. Each of *periods* is (first revision, id of the tenure).

    *newcomers* are the accounts, groups and clients that got their first rule for the zone after it
    was deleted. Their rules are meant for the next owner.
    """

    periods: tuple[tuple[int, int], ...] = ((0, 0),)
    newcomers: tuple[str, ...] = ()

    @property
    def current(self) -> int:
        """The id of the tenure of the zone, or of its last version if it is deleted."""
        return self.periods[-1][1]

    def at(self, revision: int) -> int | None:
        """Return the id of the tenure at *revision*; None if that is older than the record."""
        return next((each for since, each in reversed(self.periods) if since <= revision), None)


def read_tenures(snapshot: StoreSnapshot, apex: WireName) -> Tenures:
    """Return the tenures of the zone at *apex*."""
    stored = snapshot.value(_key(apex))
    return msgspec.json.decode(stored, type=Tenures) if stored else Tenures()


def is_deleted(snapshot: StoreSnapshot, apex: WireName) -> bool:
    """Return whether there was a zone at *apex*, and there is none now."""
    return snapshot.retired_serial(apex) is not None and snapshot.zone(apex) is None


def former_secret(apex: WireName, tenure: int) -> str:
    """Return the name of the secret with the DNSSEC keys of a former *tenure*."""
    return f"former keys {_digest(apex)} {tenure}"


def grants_key(apex: WireName, tenure: int) -> str:
    """Return the key of the note with the rules that were taken from a former *tenure*."""
    return f"{_key(apex)} {tenure}"


def _key(apex: WireName) -> str:
    return TENURES + _digest(apex)


def _digest(apex: WireName) -> str:
    """Return a short stand-in for *apex*, whose text can be too long for a key."""
    return sha256(apex).hexdigest()[:32]


class PutTenure(LogOperation, frozen=True, tag="tenure"):
    """Put the zone at *apex* into *tenure*, which ends its list of newcomers. If *tenure* is None,
    add the *newcomers* instead.

    *rules*, *secrets* and the *grants* by tenure (None: delete) pass the access and the keys from
    one owner to the other. The node derives the operation from a change, so it needs no right.
    """

    apex: WireName
    tenure: int | None = None
    newcomers: tuple[str, ...] = ()
    rules: tuple[PutAccount | PutSetting, ...] = ()
    secrets: tuple[tuple[str, str | None], ...] = ()
    grants: tuple[tuple[int, str | None], ...] = ()

    since = TENURES_SINCE
    is_repeatable = True

    def validation_error(self) -> str:
        puts = (*self.rules, *(PutSecret(n, sealed) for n, sealed in self.secrets if sealed))
        errors = filter(None, (each.validation_error() for each in puts))
        return next(errors, "") if is_name(self.apex) else "the zone is malformed"

    def may_come_from(self, node: str) -> bool:
        return not (self.newcomers or self.rules or self.secrets or self.grants)

    def execute(self, draft: Draft) -> None:
        for put in self.rules:
            put.execute(draft)
        keyring = draft.snapshot.keyring()
        if not all(is_in_force(keyring, sealed) for _, sealed in self.secrets if sealed):
            draft.refuse("the cluster's keys have changed meanwhile; try again")
        draft.effects.secrets.update(self.secrets)
        draft.effects.keys |= {grants_key(self.apex, each): text for each, text in self.grants}
        known = read_tenures(draft.snapshot, self.apex)
        if self.tenure is None:
            known = replace(known, newcomers=tuple(sorted({*known.newcomers, *self.newcomers})))
        elif self.tenure == known.current:
            known = Tenures(known.periods)
        else:
            known = Tenures(self._without_expired(draft, known, (draft.revision, self.tenure)))
            self._remove_notes(draft)
        draft.effects.keys[_key(self.apex)] = msgspec.json.encode(known).decode()

    def _without_expired(
        self, draft: Draft, known: Tenures, new: tuple[int, int]
    ) -> tuple[tuple[int, int], ...]:
        """Return the periods with *new*, and forget the tenures that can't be restored."""
        periods = (*known.periods, new)
        while len(periods) > 1 and periods[1][0] < draft.meta.history_horizon:
            (_, tenure), periods = periods[0], periods[1:]
            if all(tenure != each for _, each in periods):
                draft.effects.secrets[former_secret(self.apex, tenure)] = None
                draft.effects.keys[grants_key(self.apex, tenure)] = None
        return periods

    def _remove_notes(self, draft: Draft) -> None:
        """Delete the notes that the deleted zone has left: attributes of the PowerDNS API, how it
        was signed, and comments that were too many to be deleted with it."""
        snapshot, own, signing = draft.snapshot, zone_key(self.apex), signing_key(self.apex)
        if snapshot.zone(self.apex) is not None or len(own.encode()) >= KEY_OCTETS_MAX:
            return
        keys = [key for key, _ in islice(snapshot.values(f"{own} "), AT_ONCE_MAX)]
        if not is_secondary(draft.zone_at(self.apex)):  # It gets its note before its transfer.
            keys.append(own)
        if snapshot.value(signing) != AWAITED:
            keys.append(signing)
        left = (key for key in keys if key not in draft.keys and snapshot.value(key) is not None)
        draft.effects.keys.update(dict.fromkeys(left))

    def needs(self, authorization: AuthorizationContext) -> Iterator[Need]:
        return iter(())
