"""Builds a store that passes the audit from a damaged one, and says what is lost."""

import json
from collections.abc import Iterable, Iterator, Mapping, Set
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from dns_node.config.cluster_settings import parse_setting
from dns_node.config.private_zones import OWN, PRIVACY, PRIVACY_SINCE, PRIVATE_PREFIX
from dns_node.config.shared_settings import LIVE
from dns_node.diagnostics.errors import DamageError
from dns_node.diagnostics.printable import printable
from dns_node.dns.zone.node_row import DIGEST_MODULUS, name_row_hash
from dns_node.features.backups.salvaged_zones import SalvagedZones
from dns_node.store import rows, zone_totals
from dns_node.store.audit import DIGESTED, compute_digest
from dns_node.store.entry_lists import LISTS, MARK, EntryList, is_well_formed, setting_of
from dns_node.store.lmdb_snapshot import Tables
from dns_node.store.private_files import make_directory
from dns_node.store.schema import check_schema
from dns_node.store.sound_rows import CountEntries, RowLosses, copy_sound_rows
from dns_node.store.transaction import WriteTransaction
from dns_node.store.write_buffer import WriteBuffer
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

HIDING_VIEW: Final = "recovered"
_LOOPBACK: Final = ("127.0.0.1/32", "::1/128")
_KINDS: Final = {
    ("kv", b"k"): "key",
    ("notes", b"k"): "note",
    ("secrets", b"a"): "account",
    ("secrets", b"s"): "secret",
}


@dataclass(frozen=True, slots=True)
class Salvage:
    """The result of `salvage`: a line for each of the *losses*. See `RowLosses` and
    `SalvagedZones` for the other fields."""

    losses: tuple[str, ...] = ()
    latest_index: int = 0
    damaged: Set[WireName] = frozenset()
    without_dnskey: Set[WireName] = frozenset()
    is_severe: bool = False
    """Whether the losses include secrets or unknown names, which only a backup can restore."""


def salvage(
    source: Path,
    generation: Path,
    settings: Mapping[str, str],
    backups: Iterable[Path] = (),
    count_entries: CountEntries = lambda applied: 0,
) -> Salvage:
    """Build the new *generation* from the damaged file *source*; see `copy_sound_rows`, also for
    the errors. *settings* replace lost ones. The caller has to sign the damaged zones."""
    make_directory(generation)
    with closing(Tables(generation, may_write=True)) as tables:
        losses = copy_sound_rows(source, tables, backups, count_entries)
        check_schema(tables)
        with WriteTransaction(WriteBuffer(tables), lambda: None) as transaction:
            _correct_keys(transaction, losses)
            is_whole = compute_digest(transaction) == transaction.digest()
            if "stages" in losses.incomplete:
                transaction.delete_rows("stages", [key for key, _ in transaction.rows_of("stages")])
            zones = SalvagedZones(transaction, losses)
            lines = list(zones.repair(has_right_headers=is_whole))
            if losses.may_be_outdated or "names" in losses.incomplete:
                _require_records(transaction)
            if losses.unlisted_rows:
                lines.append(f"up to {losses.unlisted_rows} unknown names are LOST, in any zone")
            if losses.may_be_outdated:
                lines.append(f"any changes after revision {transaction.revision()} may be LOST")
            if not is_whole:
                lines += _repair_settings(transaction, losses, settings)
                lines += _describe_other_losses(losses)
            if transaction.keyring() is None and transaction.secrets():
                transaction.put_keyring(rows.Keyring("", "", ""))  # The key file still opens them.
            if not transaction.cluster_uuid() and "meta" in losses.incomplete:
                transaction.put_cluster_uuid("unknown")
            lines += _trim_history(transaction)
            totals = zone_totals.compose_totals(zone_totals.count_zones(transaction))
            transaction.buffer.put(zone_totals.KEY, totals, tables.meta)
            transaction.put_digest(bytes.fromhex(compute_digest(transaction)))
        tables.environment.sync(True)
    shown = tuple(map(printable, lines))
    is_severe = bool(losses.unlisted_rows) or "secrets" in losses.incomplete
    return Salvage(shown, losses.latest_index, zones.damaged, zones.without_dnskey, is_severe)


def _require_records(transaction: WriteTransaction) -> None:
    """Refuse to continue from a remnant that would answer nothing."""
    if not any(transaction.zones()) and not any(transaction.rows_of("kv")):
        raise DamageError("its zones and settings can't be found")


def _correct_keys(transaction: WriteTransaction, losses: RowLosses) -> None:
    """Where the keys of a row and of its checksum differ, keep the one that a digest confirms."""
    for table, key, other, value in losses.moved:
        put, handle = transaction.buffer.put, getattr(transaction.buffer.tables, table)
        candidates = [each for each in (key, other) if each]
        transaction.delete_rows(table, candidates)
        for candidate in candidates:
            put(candidate, value, handle)
            if _is_confirmed(transaction, table, candidate):
                losses.lost.pop((table, key), None)
                break
            put(candidate, None, handle)
        else:
            losses.lost.setdefault((table, key), set())


def _is_confirmed(transaction: WriteTransaction, table: str, key: bytes) -> bool:
    if table != "names":
        is_covered = table in (*DIGESTED, *transaction.key_tables())
        return is_covered and compute_digest(transaction) == transaction.digest()
    found = transaction.rows_of(table, key[:4], key[:4])
    total = sum(name_row_hash(*row) for row in found if row[1]) % DIGEST_MODULUS
    return (int.from_bytes(key[:4]), total.to_bytes(32)) in _stored_digests(transaction)


def _stored_digests(transaction: WriteTransaction) -> Iterator[tuple[int, bytes]]:
    for _, header in transaction.zones():
        yield header.zone_id, header.digest
        yield from ((each.zone_id, each.edited.digest) for each in header.overlays)


def _repair_settings(
    transaction: WriteTransaction, losses: RowLosses, copies: Mapping[str, str]
) -> Iterator[str]:
    """Replace lost settings by their *copies*, or else by values that keep private data private."""
    lost_keys = losses.keys("kv")
    lost = {
        setting_of(key[1:].decode(errors="replace"))
        for key in lost_keys
        if key[:1] not in (b"i", b"k")
    }
    for name in filter(transaction.has_entry_rows, LISTS):
        prefix = b"e" + (name + MARK).encode()
        found = {k[1:].decode(): v.decode() for k, v in transaction.rows_of("kv", prefix, prefix)}
        entries = {row: value for row, value in found.items() if is_well_formed(name, row)}
        if EntryList(name).with_rows(entries).version != transaction.setting(name + MARK):
            transaction.delete_rows("kv", list(map(rows.compose_setting_key, (name, *found))))
            transaction.put_settings(entries)
            lost.add(name)
    if "kv" in losses.incomplete and not lost_keys:
        lost |= {name for name in copies or ["views"] if transaction.setting(name) is None}
    for name in sorted(lost - {PRIVACY}):
        if name.startswith(PRIVATE_PREFIX):
            transaction.put_settings({name: OWN})
            yield f"check which views list the zone {name.removeprefix(PRIVATE_PREFIX)}"
            continue
        if name in copies:
            transaction.put_setting(name, copies[name])
            yield f"the setting {name} is taken from this node's copy of the settings; check it"
            continue
        yield f"the setting {name} is LOST{', or entries of it' if name in LISTS else ''}"
        if name == "views" and transaction.meta().schema < PRIVACY_SINCE:
            _hide_zones(transaction)  # Only the views have said which zones are private.
            yield "ALL ZONES ARE PRIVATE; correct the views, and run ZONE publish for the others"
        elif name in ("access.query", "access.recursion"):
            transaction.put_setting(name, parse_setting(LIVE[name], json.dumps(_LOOPBACK)))
            yield f"{name} admits ONLY THIS MACHINE until you set it again"


def _hide_zones(transaction: WriteTransaction) -> None:
    try:
        views = json.loads(transaction.setting("views") or "[]")
    except ValueError:
        views = []
    zones = [name_text(apex) for apex, _ in transaction.zones()]
    hiding = {"name": HIDING_VIEW, "networks": _LOOPBACK, "zones": zones}
    transaction.put_setting("views", json.dumps([*views, hiding], separators=(",", ":")))


def _describe_other_losses(losses: RowLosses) -> Iterator[str]:
    for table, key in sorted(losses.lost):
        if kind := _KINDS.get((table, key[:1])):
            yield f"the {kind} {key[1:].decode(errors='replace')} is LOST"
    if "files" in losses.incomplete:
        yield "the state of some zone files is LOST; load them again with LOAD FILE replace"
    for table in (*DIGESTED, "kv", "notes"):
        is_unnamed = table in losses.incomplete and not losses.keys(table)
        if is_unnamed or (table, b"") in losses.unverified:
            yield (
                "zones, keys, accounts or settings may be wrong or missing; check them, above all "
                "the views and access lists that keep data private"
            )
            return


def _trim_history(transaction: WriteTransaction) -> Iterator[str]:
    """Let the history begin after its last gap."""
    first = max(1, transaction.meta().history_horizon, transaction.gapless_from())
    for revision in range(transaction.revision(), first - 1, -1):
        if transaction.history(revision) is None:
            transaction.put_history_horizon(revision + 1)
            yield f"the history up to revision {revision} is LOST"
            return
