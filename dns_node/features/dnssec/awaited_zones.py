"""Zones that don't exist yet, but are to be signed as soon as they are created.

Their keys are generated in advance, so that the DS record can be given to the parent early. A
marker in the key-value store records that the zone is awaited. The leader signs the zone once it
appears, from whatever source.
"""

from collections.abc import Mapping
from random import Random

from dns_node.cluster.operations.conditions import SecretIs, ZoneIs
from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.needs import secret_name
from dns_node.cluster.operations.note_keys import AWAITED, signing_key
from dns_node.cluster.operations.tenures import PutTenure
from dns_node.service.keys.zone_keys import ZoneKeys
from dns_node.service.requests.request import Edits
from dns_node.service.signing.former_keys import exchange_keys
from dns_node.service.signing.zone_signing import put_keys
from dns_node.store.reader import LmdbReader
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName


def is_awaited(snapshot: LmdbReader, apex: WireName) -> bool:
    """Return whether signing was requested for the zone at *apex* before the zone existed, and is
    still pending."""
    return snapshot.value(signing_key(apex)) == AWAITED


def has_arrived(snapshot: LmdbReader, apex: WireName) -> bool:
    """Return whether the zone at *apex* now exists and has a pending request to sign it."""
    return is_awaited(snapshot, apex) and snapshot.zone(apex) is not None


def delete_signing_request(snapshot: LmdbReader, apex: WireName) -> tuple[DeleteKey, ...]:
    """Return the operation that deletes the stored request to sign the zone at *apex* whenever it
    is loaded, or () if there is no such request."""
    key = signing_key(apex)
    return () if snapshot.value(key) is None else (DeleteKey(key),)


def plan_awaiting(
    snapshot: LmdbReader,
    apex: WireName,
    zone_keys: ZoneKeys,
    keys: Mapping[str, bytes],
    rng: Random,
) -> Edits:
    """Return the edits that store *zone_keys* for a zone that does not exist yet, and request that
    it be signed once it is created."""
    name, secret = name_text(apex), secret_name(apex)
    conditions = ZoneIs(apex, None), SecretIs(secret, snapshot.secret(secret))
    operations = PutKey(signing_key(apex), AWAITED), put_keys(snapshot, apex, zone_keys, keys, rng)
    former = exchange_keys(snapshot, apex, None, keys, rng)
    set_aside = (PutTenure(apex, secrets=former),) if former else ()
    return Edits((*set_aside, *operations), conditions, f"{name} is signed as soon as it is there")
