"""Signs a zone in the command that creates it, if that command also stores its keys."""

from collections.abc import Mapping

import msgspec

from dns_node.cluster.operations.command import Command, Operation, Outcome, Rejected
from dns_node.cluster.operations.evaluate import evaluate
from dns_node.cluster.operations.needs import secret_name
from dns_node.cluster.operations.secrets import PutSecret
from dns_node.dns.dnssec.validity import SigningTime
from dns_node.service.signing.signed_overlays import sign_overlays
from dns_node.service.signing.zone_signing import sign_nodes, unseal_keys
from dns_node.store.lmdb_snapshot import LmdbSnapshot


def sign_new_zones(
    snapshot: LmdbSnapshot, command: Command, keys: Mapping[str, bytes], now: SigningTime
) -> Command | Outcome:
    """Return *command*, extended to sign the zones that it creates and has keys for, or the outcome
    if it would be rejected. Its changes to existing zones must be signed already. Staged zones
    only get their keys."""
    puts = {each.name: each for each in command.operations if isinstance(each, PutSecret)}
    if not puts:
        return command  # The common case.
    named = filter(None, (each.find_new_zone() for each in command.operations))
    new = {z.apex: z for z in named if secret_name(z.apex) in puts and not snapshot.zone(z.apex)}
    if not new:
        return command
    outcome, effects = evaluate(
        snapshot, sign_overlays(snapshot, command, keys, now, is_afresh=False)
    )
    if isinstance(outcome, Rejected):
        return outcome
    added: list[Operation] = []
    for change in (each for each in effects.zones if each.apex in new):
        put = puts[secret_name(change.apex)]
        zone_keys, rows = unseal_keys(put.sealed, put.name, keys), change.rows
        assert zone_keys is not None and rows is not None, "this node has planned the zone"
        nodes = {owner: node for owner, node in rows.changed.items() if node}
        added.append(put)  # It must follow a `PutTenure` that sets a former zone's keys aside.
        if not new[change.apex].stage:
            added.append(sign_nodes(snapshot, change.apex, rows.zone_id, zone_keys, nodes, now))
    others = (each for each in command.operations if each not in added)
    return msgspec.structs.replace(command, operations=(*others, *added))
