"""Maps an alarm's subject to the place in the web interface where an operator can fix it."""

from typing import Final

from dns_node.service.alarms import Place

_BY_SUBJECT: Final = {
    **dict.fromkeys(
        ("majority", "leader", "lag", "fork", "missing changes", "replication", "disk", "removal",
         "workers", "hanging workers", "raft port", "dns addresses"),
        Place("cluster"),
    ),
    **dict.fromkeys(("acme order", "acme expiry"), Place("cluster")),
    "certificate": Place("setting", "certificate"),
    "copies": Place("setting", "transfers.secondaries"),
    "duty backing up": Place("backups"),
    "duty looking after pools": Place("pool"),
    "duty sending alarms to the webhook": Place("setting", "alarms.webhook"),
    "first administrator": Place("accounts"),
    "geo database": Place("setting", "geo_database"),
    "ineffective settings": Place("setting"),
    "kerberos": Place("accounts"),
    "key space": Place("setting", "kv.size_max_mib"),
    "keys": Place("backups"),
    "openid": Place("accounts"),
    "policy": Place("block_lists"),
    "pool limits": Place("pool"),
    "pool reports": Place("pool"),
    "quiet": Place("setting", "quiet"),
    "settings": Place("setting"),
    "shared cache": Place("setting", "recursion.shared_cache"),
    "signatures others": Place("zones"),
    "transfers": Place("setting", "transfers"),
    "trust anchors": Place("setting", "recursion.trust_anchors"),
    "worker settings": Place("history"),
    "zone files": Place("zones"),
}  # fmt: skip


def place_of(subject: str) -> Place | None:
    """Return where to fix the alarm about *subject*; None if it can only be fixed on the machine
    itself, or if the subject is unknown."""
    if subject in _BY_SUBJECT:
        return _BY_SUBJECT[subject]
    match subject.split(" "):
        case ["node", _, *own_subject]:  # An alarm of another node.
            return place_of(" ".join(own_subject))
        case ["member" | "clock" | "store" | "disk" | "backend" | "secondary", *_]:
            return Place("cluster")
        case ["changes", "of", _]:
            return Place("backups")
        case ["signatures" | "rollover", zone] | ["duty", "renewing", "signatures", "of", zone]:
            return Place("dnssec", zone)
        case ["delegation", zone]:
            return Place("dnssec", zone)
        case ["copy", zone]:
            return Place("secondary_zone", zone)
        case ["zone", "check", zone]:
            return Place("zone_check", zone)
        case ["zone", "checks", *_]:
            return Place("zones")
        case ["catalog", _]:
            return Place("setting", "transfers.secondaries")
        case ["alias", name]:
            return Place("alias", name)
        case ["pool", name, _]:
            return Place("pool", name)
        case ["policy", *_]:
            return Place("block_lists")
        case ["resolver", _, view]:
            return Place("view", view)
        case ["resolver", _]:
            return Place("upstreams")
        case ["setting" | "differing", key]:
            return Place("setting", key)
        case ["directadmin", _]:
            return Place("setting", "directadmin")
    return None
