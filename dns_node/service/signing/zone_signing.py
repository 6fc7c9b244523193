"""Signs changes to the zones that this cluster signs itself.

A zone's keys are stored in the log, encrypted with the voters' key. A change is signed before it is
proposed, so records and signatures are committed atomically. A precondition that the zone is
unchanged since signing serializes concurrent changes.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from functools import lru_cache
from itertools import islice
from random import Random
from typing import Any, Final, cast

import msgspec

from dns_node.cluster.operations.command import Command, Operation, Outcome, Rejected
from dns_node.cluster.operations.conditions import Precondition, RRsetIs, ZoneIs
from dns_node.cluster.operations.effects import Effects, ZoneChange
from dns_node.cluster.operations.evaluate import evaluate
from dns_node.cluster.operations.needs import SIGNING, ZoneFound, secret_name
from dns_node.cluster.operations.note_keys import REPLACING, signing_key
from dns_node.cluster.operations.sealing import unseal
from dns_node.cluster.operations.secrets import PutSecret
from dns_node.cluster.operations.staging import PublishRows
from dns_node.cluster.operations.zone_files import Import
from dns_node.cluster.operations.zones import PutSigned, RestoreZone
from dns_node.diagnostics.errors import InputError, Problem, StoreError
from dns_node.diagnostics.messages import Hint
from dns_node.dns.dnssec.signing import Signer, keyless_signer
from dns_node.dns.dnssec.validity import Lifetime, SigningTime
from dns_node.dns.zone.nsec3_chain import FREE_NAMES, LABELS_MAX, Nsec3Zone, OptOutZone
from dns_node.dns.zone.nsec_chain import OF_SIGNER, Nodes, SignedZone, without_signing
from dns_node.dns.zone.signed import is_signed
from dns_node.dns.zone.snapshot import AUTO, ZoneHeader
from dns_node.service.keys.zone_keys import EARLY, ZoneKeys, compose_keys, own_rrsets, parse_keys
from dns_node.service.reports.answer import problem_of
from dns_node.service.requests.mass_removal import Loss, compute_loss
from dns_node.service.requests.request import Edits, LargeZone
from dns_node.service.requests.sealed_settings import seal_for_voters
from dns_node.service.signing.signature_life import lifetime_for
from dns_node.service.signing.zone_digests import NO_DIGEST, add_digest
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rdata import type_text
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import ANY, CDS, DNSKEY, NS, SOA, ZONEMD
from dns_node.wire.soa import is_later, serial_after, soa_serial, with_serial

SIGNED_AT_ONCE: Final = 5000
"""Maximum number of names signed in one command, since other changes wait while it is applied.
Larger zones are signed in the background (`large_signing`)."""
CONCERNED_AT_ONCE: Final = 7500
"""Maximum number of names whose signatures or NSEC/NSEC3 records one change may regenerate: the
edited names (up to 5,000) plus affected names above or below them. Beyond this, the whole zone is
signed in advance."""
NAME_CHARACTERS_MAX: Final = 200
"""Maximum length of a signed zone's name, which becomes part of the name of its key secret."""

LABELS_MOST: Final = 127
"""Maximum number of labels in a domain name."""


def find_signed_zones(snapshot: LmdbSnapshot) -> Iterator[tuple[WireName, str]]:
    """Yield (apex, encrypted keys) for each zone that has signing keys in the store."""
    for name, sealed in snapshot.secrets():
        if name.startswith(SIGNING):
            yield parse_name(name.removeprefix(SIGNING)), sealed


def is_ours(
    snapshot: StoreSnapshot, apex: WireName, header: ZoneHeader, keys: Mapping[str, bytes]
) -> bool:
    """Return whether the zone at *apex* is signed by this cluster. If this node can't decrypt the
    zone's keys with the cluster *keys*, it returns True for any signed zone that has keys in the
    store."""
    name = secret_name(apex)
    if (sealed := snapshot.secret(name)) is None:
        return False  # Fast path for most changes.
    node = snapshot.node(header.zone_id, apex)
    if node is None or not is_signed(node):
        return False
    found = unseal_keys(sealed, name, keys)
    return found is None or is_signed_by(node, found)


def unseal_keys(sealed: str, name: str, keys: Mapping[str, bytes]) -> ZoneKeys | None:
    """Decrypt a zone's keys from the *sealed* secret *name*. Returns None if none of the cluster
    *keys* can decrypt it."""
    return _unseal_keys(sealed, name, tuple(keys.items()))


@lru_cache(maxsize=256)
def _unseal_keys(sealed: str, name: str, keys: tuple[tuple[str, bytes], ...]) -> ZoneKeys | None:
    plain = unseal(sealed, name, dict(keys))
    return None if plain is None else parse_keys(plain)


def is_signed_by(node: Node, zone_keys: ZoneKeys) -> bool:
    """Return whether the signed zone whose apex is *node* is signed with *zone_keys*."""
    # Keys outlive their zone, which may since have been signed elsewhere, even with one of these
    # keys. Signing it here without the other keys would produce signatures that fail validation.
    is_marked = CDS in node or zone_keys.delegation == EARLY
    return is_marked and DNSKEY in node and set(node[DNSKEY].rdatas) == zone_keys.published


def find_keys(
    snapshot: StoreSnapshot, apex: WireName, keys: Mapping[str, bytes]
) -> ZoneKeys | None:
    """Return the signing keys of the zone at *apex*, decrypted with the cluster *keys*. Return None
    if this cluster does not sign the zone, or if this node can't decrypt them."""
    name, header = secret_name(apex), snapshot.zone(apex)
    sealed = snapshot.secret(name)
    node = None if header is None or sealed is None else snapshot.node(header.zone_id, apex)
    if sealed is None or node is None or not is_signed(node):
        return None
    found = unseal_keys(sealed, name, keys)
    return found if found is not None and is_signed_by(node, found) else None


def put_keys(
    snapshot: LmdbSnapshot,
    apex: WireName,
    zone_keys: ZoneKeys,
    keys: Mapping[str, bytes],
    rng: Random,
) -> PutSecret:
    """Return the operation that stores *zone_keys*, encrypted, for the zone at *apex*."""
    name, plain = secret_name(apex), compose_keys(zone_keys)
    return PutSecret(name, seal_for_voters(snapshot, name_text(apex), name, plain, keys, rng))


def is_signed_with(apex_node: Node, keys: ZoneKeys) -> bool:
    """Return whether a signed zone publishes one of *keys*."""
    published = apex_node[DNSKEY].rdatas if DNSKEY in apex_node else ()
    return any(key.dnskey in published for key in keys.signing)


def open_keys(snapshot: StoreSnapshot, apex: WireName, keys: Mapping[str, bytes]) -> ZoneKeys:
    """Return the keys of the zone at *apex*.  Raises InputError on a node that can't read them."""
    name = secret_name(apex)
    sealed = snapshot.secret(name)
    found = None if sealed is None else unseal_keys(sealed, name, keys)
    if found is None:
        what = f"this node does not have the keys that sign {name_text(apex)}."
        hint = Hint(
            "Make the change on a voter (see MEMBER list).", page="Make the change on a voter."
        )
        raise InputError([Problem("", what, hint)])
    return found


def sign_nodes(
    snapshot: LmdbSnapshot,
    apex: WireName,
    zone_id: int,
    keys: ZoneKeys,
    changed: Nodes,
    now: SigningTime,
    *,
    has_digest: bool | None = None,
    signals: Nodes | None = None,
    is_afresh: bool = False,
) -> PutSigned:
    """Sign the unsigned nodes in *changed* with *keys*, and return the operation that writes them
    to the zone at *apex*.

    *has_digest* says whether the zone gets a ZONEMD record; None keeps its current state. *signals*
    holds replacements for the DNSSEC bootstrapping records (RFC 9615) at changed names; see
    `SignedZone`. With *is_afresh*, no existing signature is reused.
    """
    stored = snapshot.node(zone_id, apex) or {}
    lifetime = lifetime_for((changed.get(apex) or stored)[SOA])
    signer = Signer(
        apex, keys.signing, now, lifetime, verifies_existing=keys.is_adopted, is_afresh=is_afresh
    )
    if has_digest is None:
        has_digest = ZONEMD in stored
    own = (*own_rrsets(apex, keys), *([NO_DIGEST] if has_digest else []))
    nodes = kind_of(keys)(
        snapshot, zone_id, signer, changed, own, keys.signal_domains, signals
    ).sign()
    signed = add_digest(snapshot, zone_id, signer, nodes) if has_digest else nodes
    # Sort by type, as the store and the native module do.
    return PutSigned.of(apex, {owner: dict(sorted(node.items())) for owner, node in signed.items()})


def kind_of(keys: ZoneKeys) -> type[SignedZone]:
    """Return the signing class for *keys*: NSEC, NSEC3, or NSEC3 with opt-out."""
    if not keys.is_hashed:
        return SignedZone
    return OptOutZone if keys.has_opt_out else Nsec3Zone


def concerns_many(
    snapshot: LmdbSnapshot, apex: WireName, zone_id: int, keys: ZoneKeys, changed: Nodes
) -> bool:
    """Return whether signing *changed* would affect more than `CONCERNED_AT_ONCE` names, which is
    too many for one command."""
    if len(changed) * (LABELS_MOST + 1) <= CONCERNED_AT_ONCE and all(
        (NS in node) == (NS in (snapshot.node(zone_id, owner) or ()))
        for owner, node in changed.items()
    ):
        return False  # Only adding or removing a zone cut affects the names below it.
    zone = kind_of(keys)(snapshot, zone_id, keyless_signer(apex), changed, ())
    concerned: set[WireName] = set()
    for name in zone.affected_names():
        concerned.add(name)
        if len(concerned) > CONCERNED_AT_ONCE:
            return True
    return False


def _check_labels(
    snapshot: LmdbSnapshot,
    pairs: Iterable[tuple[Operation, ZoneFound]],
    signed: Mapping[int, WireName],
    keys: Mapping[str, bytes],
) -> None:
    """Raise InputError if the names added to an NSEC3 zone have too many labels. Every empty
    non-terminal needs an NSEC3 record, so all members would have to store far more NSEC3 records
    than names."""
    owners: dict[int, dict[WireName, None]] = {}
    for operation, found in pairs:
        if found is None or found[1].zone_id not in signed:
            continue
        added = owners.setdefault(found[1].zone_id, {})
        added.update(dict.fromkeys(operation.find_added_names()))
    for zone_id, added in owners.items():
        if len(added) * LABELS_MOST <= FREE_NAMES:
            continue  # The common case.
        apex = signed[zone_id]
        zone = Nsec3Zone(snapshot, zone_id, keyless_signer(apex), {}, ())
        if open_keys(snapshot, apex, keys).is_hashed and zone.has_too_many_labels(added):
            what = (
                f"the new names have more than {LABELS_MAX} labels on average, and "
                f"{name_text(apex)} needs an NSEC3 record for each of these."
            )
            raise InputError([Problem("", what, "Use shorter names, or add fewer at a time.")])


def _nodes_of(change: ZoneChange) -> dict[WireName, Node]:
    return {} if change.rows is None else {o: node or {} for o, node in change.rows.changed.items()}


class _EditedSnapshot:
    """A snapshot that hides the signer's records in the zones of *signed* (keyed by zone id), so
    that edits can be evaluated against unsigned data."""

    def __init__(self, snapshot: StoreSnapshot, signed: Mapping[int, WireName]):
        self._snapshot, self._signed = snapshot, signed

    def __getattr__(self, name: str) -> Any:
        return getattr(self._snapshot, name)

    def _header(self, header: ZoneHeader) -> ZoneHeader:
        if header.zone_id in self._signed:
            # Don't delete a signed zone along with its last record: its parent refers to its key.
            return msgspec.structs.replace(header, flags=header.flags & ~AUTO)
        return header

    def zone(self, apex: WireName) -> ZoneHeader | None:
        """Return the header of the zone at *apex*."""
        header = self._snapshot.zone(apex)
        return None if header is None else self._header(header)

    def enclosing_zone(self, owner: WireName) -> tuple[WireName, ZoneHeader] | None:
        """Return the zone that holds *owner*."""
        found = self._snapshot.enclosing_zone(owner)
        return None if found is None else (found[0], self._header(found[1]))

    def node(self, zone_id: int, owner: WireName) -> Node | None:
        """Return the RRsets at *owner*."""
        node = self._snapshot.node(zone_id, owner)
        return node if zone_id not in self._signed else without_signing(node) or None


def _find_signed(
    snapshot: LmdbSnapshot, zones: Iterable[ZoneFound], keys: Mapping[str, bytes]
) -> dict[int, WireName]:
    """Return the apexes of the *zones* that this cluster signs, by zone id."""
    return {
        header.zone_id: apex
        for apex, header in {found[0]: found[1] for found in zones if found}.items()
        if is_ours(snapshot, apex, header, keys)
    }


def sign_command(
    snapshot: LmdbSnapshot, command: Command, keys: Mapping[str, bytes], now: SigningTime
) -> Command | Outcome | Edits:
    """Return *command* with its changes to zones that this cluster signs replaced by signed rows.

    A command that touches no such zone is returned unchanged. Returns the outcome instead if the
    command would be rejected or change nothing, and `Edits` if it affects so many names that whole
    zones must be signed first. Raises InputError if this node lacks the keys, or if the command
    edits records that the signer manages.
    """
    command = _renew_restored(snapshot, command, keys, now)
    zones = list(find_zones(snapshot, command.operations))
    signed = _find_signed(snapshot, zones, keys)
    if not signed:
        return command  # The common case.
    for each in command.operations:
        if isinstance(each, PublishRows) and each.mode == "sign":  # Its edits were signed ahead.
            signed = {zone_id: apex for zone_id, apex in signed.items() if apex != each.apex}
    together = list(zip(command.operations, zones, strict=True))
    for operation, found in together:
        if found is None or found[1].zone_id not in signed or not isinstance(operation, Import):
            continue
        if _keeps_foreign_signatures(snapshot, command, operation, keys):
            del signed[found[1].zone_id]
    if not signed:
        return command
    pairs = [pair for pair in together if not pair[0].is_signer_generated]
    _check_types(pairs, signed)
    _check_labels(snapshot, pairs, signed, keys)
    plain = msgspec.structs.replace(
        command,
        operations=tuple(
            each.without_signatures() if found and found[1].zone_id in signed else each
            for each, found in pairs
        ),
        preconditions=tuple(_edited_conditions(command.preconditions)),
        dry_run=False,
    )
    outcome, effects = evaluate(cast(StoreSnapshot, _EditedSnapshot(snapshot, signed)), plain)
    if isinstance(outcome, Rejected) or not outcome.changed:
        return outcome
    changes = [
        (each, open_keys(snapshot, each.apex, keys))
        for each in effects.zones
        if each.rows and each.rows.zone_id in signed
    ]
    ahead = [pair for pair in changes if _concerns_many(snapshot, *pair)]
    names = sum(_count_names(each) for each, _ in changes)
    if command.dry_run and (ahead or names > SIGNED_AT_ONCE):
        return outcome  # A dry run does not need the slow signing.
    if ahead:
        large = [_plan_ahead(snapshot, *pair, plain) for pair in ahead]
        return _defer_large_zones(
            command, together, large, compute_loss(snapshot, outcome, effects)
        )
    others = tuple(
        rest
        for each, found in together
        if (
            rest := each.remainder_after_signing() if found and found[1].zone_id in signed else each
        )
    )
    fresh = tuple(_sign_zone(snapshot, *pair, now) for pair in changes)
    conditions = tuple(ZoneIs(each.apex, *_version(snapshot, each.apex)) for each in fresh)
    return msgspec.structs.replace(
        command,
        operations=(*fresh, *others),
        preconditions=(*_without_rrsets(command.preconditions, signed.values()), *conditions),
    )


def _concerns_many(snapshot: LmdbSnapshot, change: ZoneChange, keys: ZoneKeys) -> bool:
    assert change.rows is not None
    return concerns_many(snapshot, change.apex, change.rows.zone_id, keys, _nodes_of(change))


def _plan_ahead(
    snapshot: LmdbSnapshot, change: ZoneChange, keys: ZoneKeys, edited: Command
) -> LargeZone:
    """Describe the background signing job for a zone *change* caused by the command *edited*."""
    apex, header = change.apex, snapshot.zone(change.apex)
    assert header is not None
    return LargeZone(
        apex, header.zone_id, header.names, keys, snapshot.secret(secret_name(apex)), header.origin,
        edited=edited, changed=_nodes_of(change),
    )  # fmt: skip


def _defer_large_zones(
    command: Command,
    together: Iterable[tuple[Operation, ZoneFound]],
    large: Sequence[LargeZone],
    loss: Loss,
) -> Edits:
    """Convert *command* to edits in which the record changes to each of the *large* zones are
    replaced by a placeholder. The placeholder is filled in once the zone has been signed."""
    ahead = {each.apex for each in large}
    operations: list[Operation] = [PutSigned(apex, ()) for apex in ahead]
    for operation, found in together:
        rest = operation.remainder_after_signing() if found and found[0] in ahead else operation
        if rest is not None:
            operations.append(rest)
    conditions = _without_rrsets(command.preconditions, ahead)
    return Edits(tuple(operations), conditions, command.reason, loss, tuple(large))


def _without_rrsets(
    conditions: Iterable[Precondition], apexes: Collection[WireName]
) -> tuple[Precondition, ...]:
    """Return *conditions* without the RRset preconditions for the zones at *apexes*. These would
    fail, because the stored RRsets include signatures."""
    return tuple(
        each for each in conditions if not isinstance(each, RRsetIs) or each.apex not in apexes
    )


def evaluate_unsigned(
    snapshot: LmdbSnapshot, command: Command, keys: Mapping[str, bytes]
) -> tuple[Outcome, Effects]:
    """Evaluate *command* as if the zones that this cluster signs had no signatures."""
    signed = _find_signed(snapshot, find_zones(snapshot, command.operations), keys)
    return evaluate(cast(StoreSnapshot, _EditedSnapshot(snapshot, signed)), command)


def find_edited(
    snapshot: LmdbSnapshot, command: Command, apex: WireName, keys: Mapping[str, bytes]
) -> dict[WireName, Node]:
    """Return the unsigned nodes that *command* would now change in the signed zone at *apex*.

    Raises InputError if the command is rejected, and StoreError if this cluster no longer signs the
    zone.
    """
    signed = _find_signed(snapshot, find_zones(snapshot, command.operations), keys)
    if apex not in signed.values():
        raise StoreError(
            f"a concurrent change has altered how {name_text(apex)} is signed. Try again."
        )
    outcome, effects = evaluate(cast(StoreSnapshot, _EditedSnapshot(snapshot, signed)), command)
    if isinstance(outcome, Rejected):
        raise InputError([problem_of(reason) for reason in outcome.reasons])
    return next((_nodes_of(each) for each in effects.zones if each.apex == apex), {})


def _keeps_foreign_signatures(
    snapshot: StoreSnapshot, command: Command, operation: Import, keys: Mapping[str, bytes]
) -> bool:
    """Return whether the imported file in *operation* keeps its foreign signatures, replacing this
    cluster's. Raises InputError if it has foreign signatures and the command is not forced."""
    apex = operation.source.origin
    node = {rrset.rrtype: rrset for owner, rrset in operation.adds if owner == apex}
    name = name_text(apex)
    is_replaced = snapshot.value(signing_key(apex)) == REPLACING
    if (
        is_signed(node)
        and not is_replaced
        and not is_signed_with(node, open_keys(snapshot, apex, keys))
    ):
        if command.is_forced:
            return True
        what = f"the file was signed elsewhere, and {name} is signed here."
        hint = Hint(
            "Load the file without signatures, or add force to stop signing the zone here.",
            page="Load the file without signatures.",
        )
        raise InputError([Problem("", what, hint)])
    return False


def _count_names(change: ZoneChange) -> int:
    return 0 if change.rows is None else len(change.rows.changed)


def _renew_restored(
    snapshot: LmdbSnapshot, command: Command, keys: Mapping[str, bytes], now: SigningTime
) -> Command:
    """Return *command* with expired or soon-to-expire signatures renewed in the zones that it
    restores, and with serials later than those of the zones they replace."""
    operations: list[Operation] = []
    for operation in command.operations:
        operations.append(operation)
        dead = snapshot.dead_zone(operation.zone_id) if isinstance(operation, RestoreZone) else None
        if (
            dead is None
            or dead.header is None
            or not is_ours(snapshot, dead.apex, dead.header, keys)
        ):
            continue
        apex, zone_id = dead.apex, dead.header.zone_id
        due, node = find_due(snapshot, apex, zone_id, now), snapshot.node(zone_id, apex) or {}
        last = last_serial(snapshot, apex) or dead.header.serial
        if due or snapshot.zone(apex) is not None or last != soa_serial(node[SOA].rdatas[0]):
            zone_keys = open_keys(snapshot, apex, keys)
            due[apex] = {**node, SOA: with_serial(node[SOA], serial_after(last))}
            operations.append(sign_nodes(snapshot, apex, zone_id, zone_keys, due, now))
    if len(operations) == len(command.operations):
        return command
    return msgspec.structs.replace(command, operations=tuple(operations))


def find_due(
    snapshot: LmdbSnapshot, apex: WireName, zone_id: int, now: SigningTime
) -> dict[WireName, Node]:
    """Return up to `SIGNED_AT_ONCE` nodes whose signatures are due for renewal."""
    lifetime = lifetime_for((snapshot.node(zone_id, apex) or {})[SOA])
    rows = ((o, dict(node)) for o, node in snapshot.walk(zone_id) if is_due(node, lifetime, now))
    return dict(islice(rows, SIGNED_AT_ONCE))


def is_due(node: Node, lifetime: Lifetime, now: SigningTime) -> bool:
    """Return whether signatures of *node* have to be renewed."""
    return any(lifetime.is_due(s, now) for each in node.values() for s in each.signatures)


def next_soa(soa: RRset, retired: int | None = None) -> RRset:
    """Return *soa*, unsigned, with its serial incremented past both its current value and
    *retired*, the last serial of an earlier version of the zone."""
    serial = soa_serial(soa.rdatas[0])
    if retired is not None and is_later(retired, serial):
        serial = retired
    return with_serial(soa.with_signatures(()), serial_after(serial))


def last_serial(snapshot: StoreSnapshot, apex: WireName) -> int | None:
    """Return the serial of the zone at *apex*, or its last one if it was deleted."""
    header = snapshot.zone(apex)
    return snapshot.retired_serial(apex) if header is None else header.serial


def later_soa(soa: RRset, header: ZoneHeader | None) -> RRset:
    """Return *soa*, unsigned, with a serial later than the one in *header*."""
    if header is None:
        return next_soa(soa)
    serial = soa_serial(soa.rdatas[0])
    if not is_later(serial, header.serial):
        serial = serial_after(header.serial)
    return with_serial(soa.with_signatures(()), serial)


def _version(snapshot: StoreSnapshot, apex: WireName) -> tuple[int, int]:
    header = snapshot.zone(apex)
    assert header is not None
    return header.zone_id, header.serial


def _sign_zone(
    snapshot: LmdbSnapshot, change: ZoneChange, keys: ZoneKeys, now: SigningTime
) -> PutSigned:
    assert change.rows is not None
    return sign_nodes(snapshot, change.apex, change.rows.zone_id, keys, _nodes_of(change), now)


def find_zones(snapshot: LmdbSnapshot, operations: Iterable[Operation]) -> Iterator[ZoneFound]:
    """Yield, for each of *operations*, the zone whose records it changes, or None."""
    dropped: set[WireName] = set()
    return (each.find_edited_zone(snapshot, dropped) for each in operations)


def _check_types(
    pairs: Iterable[tuple[Operation, ZoneFound]], signed: Mapping[int, WireName]
) -> None:
    """Raise InputError if an edit touches record types that the signer manages."""
    for operation, found in pairs:
        rrtype: int = getattr(operation, "rrtype", ANY)
        if found is not None and found[1].zone_id in signed and rrtype in OF_SIGNER:
            what = f"{type_text(rrtype)} records belong to the signer of {name_text(found[0])}."
            hint = Hint(
                "DNSSEC shows and changes its keys; add-key publishes another signer's key."
            )
            raise InputError([Problem("", what, hint)])


def _edited_conditions(conditions: Sequence[Precondition]) -> list[Precondition]:
    found: list[Precondition] = []
    for condition in conditions:
        if isinstance(condition, RRsetIs):
            if condition.rrtype in OF_SIGNER:
                continue
            if (rrset := condition.rrset) is not None:
                condition = msgspec.structs.replace(condition, rrset=rrset.with_signatures(()))
        found.append(condition)
    return found
