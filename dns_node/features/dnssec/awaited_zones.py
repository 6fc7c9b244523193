"""Zones that don't exist yet, but are to be signed as soon as they are created.

Their keys are generated in advance, so that the DS record can be given to the parent early. A
marker in the key-value store records that the zone is awaited. The leader signs the zone once it
appears, from whatever source.
"""

from collections.abc import Mapping

from dns_node.cluster.operations.conditions import SecretIs, ZoneIs
from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.needs import secret_name
from dns_node.cluster.operations.note_keys import AWAITED, signing_key
from dns_node.service.changes.request import Edits
from dns_node.service.changes.zone_signing import put_keys
from dns_node.service.signing.zone_keys import ZoneKeys
from dns_node.store.reader import LmdbReader
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName


def is_awaited(snapshot: LmdbReader, apex: WireName) -> bool:
    """Return whether the zone at *apex* is to be signed when it arrives."""
    return snapshot.value(signing_key(apex)) == AWAITED


def has_arrived(snapshot: LmdbReader, apex: WireName) -> bool:
    """Return whether the zone at *apex* is marked as awaited and now exists."""
    return is_awaited(snapshot, apex) and snapshot.zone(apex) is not None


def forget_note(snapshot: LmdbReader, apex: WireName) -> tuple[DeleteKey, ...]:
    """Return the operation that deletes the signing marker for *apex*, or () if there is none."""
    key = signing_key(apex)
    return () if snapshot.value(key) is None else (DeleteKey(key),)


def plan_awaiting(
    snapshot: LmdbReader, apex: WireName, zone_keys: ZoneKeys, keys: Mapping[str, bytes]
) -> Edits:
    """Return the edits that store *zone_keys* and mark the future zone at *apex* as awaited."""
    name, secret = name_text(apex), secret_name(apex)
    conditions = ZoneIs(apex, None), SecretIs(secret, snapshot.secret(secret))
    operations = PutKey(signing_key(apex), AWAITED), put_keys(snapshot, apex, zone_keys, keys)
    return Edits(operations, conditions, f"{name} is signed as soon as it is there")
