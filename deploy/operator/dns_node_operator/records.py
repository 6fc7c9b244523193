"""The records that resources claim, and the changes that publish them.  Pure."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

Key = tuple[str, str]
"""The name and the type of an RRset."""


@dataclass(frozen=True, slots=True)
class Claim:
    """One RRset that a resource wants."""

    name: str
    rrtype: str
    ttl_s: int | None
    records: tuple[str, ...]

    @property
    def key(self) -> Key:
        """What only one resource can have."""
        return self.name, self.rrtype


def absolute(name: str) -> str:
    """Return a name in lower case with the final dot: names in resources are always whole."""
    return f"{name.lower().rstrip('.')}."


def read_record_set(resource: Mapping[str, Any]) -> list[Claim]:
    """Return the claim of a DNSRecordSet."""
    spec = resource["spec"]
    records = tuple(map(str, spec["records"]))
    return [Claim(absolute(spec["name"]), spec["type"].upper(), spec.get("ttl"), records)]


def read_endpoint(resource: Mapping[str, Any]) -> list[Claim]:
    """Return the claims of a DNSEndpoint of external-dns."""
    found = []
    for each in resource.get("spec", {}).get("endpoints") or ():
        if not each.get("dnsName") or not each.get("targets"):
            continue  # external-dns demands neither, and one such resource must not stop others
        rrtype = (each.get("recordType") or "A").upper()
        targets = tuple(map(str, each["targets"]))
        if rrtype == "TXT":
            targets = tuple(t if t.startswith('"') else f'"{t}"' for t in targets)
        elif rrtype in ("CNAME", "NS"):
            targets = tuple(map(absolute, targets))
        ttl_s = each.get("recordTTL") or None
        found.append(Claim(absolute(each["dnsName"]), rrtype, ttl_s, targets))
    return found


def put(claim: Claim) -> dict[str, Any]:
    """Return the change (for POST /v1/changes) that makes a claim true."""
    change = {
        "do": "replace", "name": claim.name, "type": claim.rrtype, "records": list(claim.records),
    }  # fmt: skip
    return change if claim.ttl_s is None else {**change, "ttl": claim.ttl_s}


def remove(key: Key) -> dict[str, Any]:
    """Return the change that removes an RRset."""
    return {"do": "remove", "name": key[0], "type": key[1]}
