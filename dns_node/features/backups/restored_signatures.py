"""Signs the zones of a restored store with their latest keys, before the new cluster starts.

So each zone validates from its first answer, however old the backup is, and whichever keys signed
the zone at the restored revision.
"""

from collections.abc import Iterator, Mapping
from random import Random

import msgspec

from dns_node.cluster.operations.apply_entry import apply_command
from dns_node.cluster.operations.command import Command, Operation, Rejected, new_operation_id
from dns_node.cluster.operations.key_values import PutKey
from dns_node.cluster.operations.needs import secret_name
from dns_node.cluster.operations.note_keys import AWAITED, REPLACING, signing_key, superseded_note
from dns_node.cluster.operations.overlays import PutPublished
from dns_node.cluster.operations.records import Replace
from dns_node.cluster.operations.staging import PublishRows, StageRows
from dns_node.cluster.operations.zones import PutSigned
from dns_node.diagnostics.errors import StoreError
from dns_node.dns.dnssec.signing import BadSignatureError, SigningKey
from dns_node.dns.dnssec.validity import SigningTime
from dns_node.dns.zone.node_row import compose_node
from dns_node.dns.zone.signed import is_signed
from dns_node.dns.zone.zone_parts import join_hashes
from dns_node.features.backups.salvage import Salvage
from dns_node.features.dnssec.hosted_parent import find_cut
from dns_node.features.dnssec.signing_plans import find_zone, keep_primary_serial
from dns_node.service.keys.delegation import begin_early
from dns_node.service.keys.zone_keys import (
    ACTIVE,
    ENDING,
    ZoneKeys,
    compose_keys,
    ds_rdata,
    refers_only_to,
    waits_for_parent,
)
from dns_node.service.signing.restored_zones import needs_our_keys
from dns_node.service.signing.signature_life import lifetime_for
from dns_node.service.signing.signed_overlays import sign_overlays
from dns_node.service.signing.signing_messages import SigningRequest
from dns_node.service.signing.signing_process import PartSigner, ZoneReader
from dns_node.service.signing.zone_signing import (
    SIGNED_AT_ONCE,
    find_signed_zones,
    is_due,
    is_signed_by,
    put_keys,
    sign_nodes,
    unseal_keys,
)
from dns_node.store.cached_ttls import cached_ttl_s
from dns_node.store.past_zone import search_deleted_zones
from dns_node.store.reseed import KnownSerial, Seed, raised_serial
from dns_node.store.transaction import WriteTransaction
from dns_node.wire.names import name_text
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import DS, SOA, ZONEMD
from dns_node.wire.soa import is_later, serial_after, with_serial

REASON = "signed after a restore"


class RestoredSignatures:
    """Signs the zones in *transaction* for the new cluster *seed*. *keys* are the cluster keys that
    open the zones' keys. Create it before the store is rewound. *salvaged* names the zones that
    were damaged."""

    def __init__(
        self,
        rng: Random,
        transaction: WriteTransaction,
        seed: Seed,
        keys: Mapping[str, bytes],
        salvaged: Salvage,
    ):
        self._rng, self._salvaged = rng, salvaged
        self._transaction, self._seed, self._cluster_keys = transaction, seed, keys
        self._now = SigningTime.at(seed.at_ms)
        self._zone_keys: dict[WireName, ZoneKeys] = {}
        for apex, sealed in find_signed_zones(transaction):
            if (found := unseal_keys(sealed, secret_name(apex), keys)) and found.signing:
                self._zone_keys[apex] = found
        self._notes = {apex: transaction.value(signing_key(apex)) for apex in self._zone_keys}
        self._superseded = {
            apex
            for apex, (revision, _) in _find_deletions(transaction).items()
            if self._notes.get(apex) == superseded_note(revision)
        }
        """The deleted zones whose keys an earlier restore has found to be the stored ones."""
        self._versions: dict[WireName, list[Node]] = {}
        """For each rewound zone, its latest apex node and its latest signed one, if any."""

    def note_version(self, apex: WireName) -> None:
        """Remember how the zone at *apex* is signed, before a change to it is undone."""
        versions, header = self._versions.setdefault(apex, []), self._transaction.zone(apex)
        if header is None or (versions and is_signed(versions[-1])):
            return
        node = self._transaction.node(header.zone_id, apex) or {}
        if not versions or is_signed(node):
            versions.append(node)

    def sign(self, serials: Mapping[WireName, KnownSerial]) -> Iterator[str]:
        """Sign the zones, with serials above *serials*, the highest ones that the old cluster
        published. Yield a note for each zone that can't be signed."""
        ours = {apex: keys for apex, keys in self._zone_keys.items() if self._is_ours(apex, keys)}
        edits: dict[WireName, dict[WireName, RRset]] = {}
        for apex, keys in ours.items():
            cut = find_cut(self._transaction, apex)
            if cut and cut.ds and cut.above in self._versions:
                edits.setdefault(cut.above, {})[apex] = _trusted_ds(apex, cut.node[DS], keys)
        for apex in sorted({*ours, *edits}):
            try:
                if apex in ours:
                    serial = raised_serial(serials.get(apex, KnownSerial(0, 0)), self._seed)
                    self._sign_zone(apex, ours[apex], serial, edits.get(apex, {}))
                elif not is_signed(self._apex_node(apex)):
                    self._replace_ds(apex, edits[apex])
            except (BadSignatureError, StoreError) as error:
                yield f"{name_text(apex)} may NOT VALIDATE: {error}"
        for apex in sorted(self._salvaged.damaged - ours.keys()):
            if self._transaction.zone(apex) and is_signed(self._apex_node(apex)):
                yield f"{name_text(apex)} may NOT VALIDATE: it is damaged, and has no keys here"
        yield from self._note_superseded()

    def sign_damaged(self, serials: Mapping[WireName, KnownSerial]) -> Iterator[str]:
        """Like `sign`, but only for the damaged zones."""
        damaged = self._salvaged.damaged
        self._zone_keys = {apex: keys for apex, keys in self._zone_keys.items() if apex in damaged}
        return self.sign(serials)

    def _note_superseded(self) -> Iterator[str]:
        """Note which deleted zones were signed with keys that have been replaced since. Only the
        discarded versions show that, and they are gone when such a zone is brought back. Yield a
        warning for each note that can't be stored."""
        transaction = self._transaction
        for apex, (revision, zone_id) in sorted(_find_deletions(transaction).items()):
            keys, node = self._zone_keys.get(apex), transaction.node(zone_id, apex) or {}
            if keys is None or not is_signed(node) or is_signed_by(node, keys):
                continue
            key, note = signing_key(apex), superseded_note(revision)
            is_noted = transaction.value(key) in (note, AWAITED, REPLACING)
            if is_noted or not self._needs_keys(apex, keys, node):
                continue
            try:
                self._apply(PutKey(key, note))
            except StoreError as error:
                yield f"{name_text(apex)} may NOT VALIDATE if it is brought back: {error}"

    def _apex_node(self, apex: WireName) -> Node:
        return self._transaction.node(find_zone(self._transaction, apex).zone_id, apex) or {}

    def _is_ours(self, apex: WireName, keys: ZoneKeys) -> bool:
        if self._transaction.zone(apex) is None:
            return False
        if apex in self._salvaged.without_dnskey:
            return True
        return self._needs_keys(apex, keys, self._apex_node(apex))

    def _needs_keys(self, apex: WireName, keys: ZoneKeys, restored: Node) -> bool:
        versions = [*self._versions.get(apex, ()), restored]
        is_awaited = self._notes[apex] == AWAITED and apex in self._versions
        is_awaited = is_awaited or apex in self._superseded
        return needs_our_keys(versions, keys, is_awaited=is_awaited)

    def _replace_ds(self, apex: WireName, ds: Mapping[WireName, RRset]) -> None:
        self._apply(*(Replace(o, DS, each.ttl_s, each.rdatas, apex=apex) for o, each in ds.items()))

    def _sign_zone(
        self, apex: WireName, keys: ZoneKeys, serial: int, ds: Mapping[WireName, RRset]
    ) -> None:
        """Sign the zone at *apex* with at least *serial*, and the DS records *ds* of its children.
        The history gets one revision, so that no transfer can start from a version in between."""
        transaction, header = self._transaction, find_zone(self._transaction, apex)
        others: list[Operation] = [*keep_primary_serial(apex, header), PutPublished(apex)]
        if self._notes[apex] == REPLACING:
            others.append(PutKey(signing_key(apex), REPLACING))
        later = self._versions.get(apex)
        if keys.delegation == ENDING and later and not is_signed(later[0]):
            # Signing was turned off since; in this state, the keys would turn it off again.
            keys = begin_early(keys, cached_ttl_s(transaction, apex, self._now), self._now.ms)
            others.append(put_keys(transaction, apex, keys, self._cluster_keys, self._rng))
        if not is_later(serial, header.serial):
            serial = serial_after(header.serial)  # The zone was unsigned, and has it already.
        node = self._apex_node(apex)
        changed: dict[WireName, Node] = {apex: {**node, SOA: with_serial(node[SOA], serial)}}
        for owner, rrset in ds.items():
            changed[owner] = {**(transaction.node(header.zone_id, owner) or {}), DS: rrset}
        lifetime = lifetime_for(node[SOA])
        is_whole = apex in self._versions or any(
            is_due(each, lifetime, self._now) for _, each in transaction.walk(header.zone_id)
        )
        # Only signing in parts rebuilds the NSEC3 chain, instead of updating it.
        if apex in self._salvaged.damaged or (is_whole and header.names > SIGNED_AT_ONCE):
            self._apply(*self._sign_large(apex, keys, changed), *others)
            return
        if is_whole:
            changed = dict(transaction.walk(header.zone_id)) | changed
        self._apply(
            sign_nodes(transaction, apex, header.zone_id, keys, changed, self._now), *others
        )

    def _sign_large(
        self, apex: WireName, keys: ZoneKeys, changed: dict[WireName, Node]
    ) -> tuple[PublishRows, PutSigned]:
        """Sign and stage a zone in parts, which bounds the memory. Return the operations that
        publish it."""
        transaction, header = self._transaction, find_zone(self._transaction, apex)
        rows = {owner: compose_node(owner, node) for owner, node in changed.items()}
        request = SigningRequest(
            apex, header.zone_id, header.names, compose_keys(keys), self._now,
            is_afresh=apex in self._salvaged.damaged, apex_row=rows[apex], changed=rows,
        )  # fmt: skip
        stage = self._new_id()
        for octets in _sign_parts(ZoneReader(transaction, request), PartSigner(request)):
            self._apply(StageRows(stage, msgspec.Raw(octets), is_single=True))
        staged = transaction.stage(stage)
        assert staged is not None
        at_apex = sign_nodes(
            transaction, apex, staged.zone_id, keys, {apex: changed[apex]}, self._now,
            has_digest=ZONEMD in changed[apex], is_afresh=request.is_afresh,
        )  # fmt: skip
        return PublishRows(stage, apex, "sign", staged.tally.digest, "", header.origin), at_apex

    def _new_id(self) -> bytes:
        return new_operation_id(self._transaction.applied()[0], self._rng.randbytes(16))

    def _apply(self, *operations: Operation) -> None:
        """Apply *operations* as one change. Raises StoreError if they are rejected."""
        seed, transaction = self._seed, self._transaction
        command = Command(
            self._new_id(), seed.at_ms, seed.interface, seed.actor, operations, reason=REASON
        )
        command = sign_overlays(
            transaction, command, self._cluster_keys, self._now, is_afresh=False
        )
        ((_, outcome),) = apply_command(transaction, command)
        if isinstance(outcome, Rejected):
            raise StoreError(" ".join(outcome.reasons))


def _find_deletions(transaction: WriteTransaction) -> dict[WireName, tuple[int, int]]:
    """Return the revision that deleted each deleted zone, and the id of its last version."""
    found: dict[WireName, tuple[int, int]] = {}
    for zone_id, dead in filter(None, search_deleted_zones(transaction)):
        found[dead.apex] = max(found.get(dead.apex, (0, 0)), (dead.revision, zone_id))
    return found


def _sign_parts(reader: ZoneReader, signer: PartSigner) -> Iterator[bytes]:
    """Yield the signed rows of a zone, as the operands of `StageRows`."""
    hashes: list[bytes] = []
    for part in reader.parts():
        signed = signer.sign(part)
        hashes += signed.hashes
        yield from signed.slices
    for part in reader.chain(join_hashes(hashes)):
        yield from signer.sign(part).slices


def _trusted_ds(apex: WireName, restored: RRset, keys: ZoneKeys) -> RRset:
    """Return the *restored* DS records of the zone at *apex* if they fit its *keys*. Otherwise
    return records for these keys, together with those for the keys of other signers."""

    def matching(pairs: list[SigningKey]) -> set[bytes]:
        records = restored.rdatas
        return {ds for ds in records if any(refers_only_to(apex, [ds], [key]) for key in pairs)}

    # While a rollover waits for the parent, the old key stays until its DS record has gone.
    old_keys = keys.select(ACTIVE) if waits_for_parent(keys) else []
    if matching([*keys.for_parent, *old_keys]):
        return restored
    records = {ds_rdata(apex, key) for key in keys.for_parent} | matching(keys.other_ksks)
    return RRset(DS, restored.ttl_s, tuple(sorted(records)), (), restored.spelled_owner)
