"""The few names, addresses and accounts that the steps choose from, so that they often collide."""

FIRM, LAB, SHOP, CORP = "firm.example", "lab.firm.example", "shop.example", "corp.example"
FILED = "file.example"
"""The zone whose file node 0 follows."""
FORWARD = FIRM, LAB, SHOP, CORP, FILED
REVERSE = "2.0.192.in-addr.arpa", "10.in-addr.arpa", "0.10.in-addr.arpa"
PARENTS = {LAB: FIRM, REVERSE[2]: REVERSE[1]}
SERVERS, SCRIPTED, CATALOG = "example.net", "script.example", "catalog.example"
"""No drawn request names these zones."""

LABELS = "www", "db", "pool", "cdn"
ADDRESSES = "192.0.2.1", "192.0.2.2", "10.0.0.1", "10.1.0.1", "2001:db8::1"
POOL_MEMBERS = "192.0.2.101", "192.0.2.102", "10.0.0.103"
HOSTED_TARGET, OUTSIDE_TARGET = TARGETS = f"origin.{SERVERS}", "edge.provider.example"
OUTSIDE_TTL_S = 3600
NAME_SERVER, NAME_SERVER_ADDRESS = f"ns1.{SERVERS}.", "198.51.100.10"
ROOT, UPSTREAM, SECONDARY = "203.0.113.1", "203.0.113.3", "203.0.113.53"
HEAD = f"@ SOA {NAME_SERVER} h 1 1d 1h 52w 60\n@ NS {NAME_SERVER}\n"

NETWORKS = {"office": "10.8.0.0/16", "floor": "10.8.1.0/24", "guests": "10.9.0.0/16"}
OUTSIDER, TABLET = "198.51.100.99", "10.9.0.20"
CLIENTS = OUTSIDER, "10.8.0.1", "10.8.1.1", "10.9.0.1", TABLET
"""All but the tablet may transfer every zone that they can see."""

SIGNED = "signed.provider.example"
"""The only domain of the simulated Internet with a trust anchor."""
BOGUS, BOGUS_ADDRESS = f"bogus.{SIGNED}", "198.51.100.66"
RESOLVED = "ads.provider.example", "video.provider.example", "nas.lan", f"www.{SIGNED}", BOGUS
"""The names that the clients have resolved."""
INWARD, INWARD_TARGET = "inward.provider.example", f"www.{CORP}"
"""An alias on the Internet, and its target in the cluster."""

ADMIN = "admin"
ROLES = {
    "tenant": f"allow read, update, apex, create, drop on {SHOP}",
    "staff": f"allow read, update, apex on {FIRM}",
    "contractor": f"deny read, update on {FIRM}, *.arpa; allow read, update",
    "network": "allow read, update on *.arpa",
    "watcher": "viewer",
}
"""The rules of the limited accounts."""
REACH = {
    "tenant": {SHOP},
    "staff": {FIRM, LAB},
    "contractor": {LAB, SHOP, CORP, FILED},
    "network": set(REVERSE),
    "watcher": {*FORWARD, *REVERSE},
}
"""The most zones that each of them may ever read or change."""
OWNERS = {SHOP: "tenant", FIRM: "staff"}
KEY, KEY_SECRET = "ddns", "c2VjcmV0LW9mLXRoZS1kZG5zLWtleS0wMTIzNDU2Nzg="
ROAMING_ID, URL_KEY = "x7k2m9q4w8r5t3y6u1i0p2a4", "k3y9f8e7d6c5b4a3z2y1"


def memo_of(name: str) -> str:
    """Return a text that is stored only at *name*, but does not contain the name."""
    return f"memo-{name.replace('.', '-')}"


def is_within(name: str, domain: str) -> bool:
    """Return whether *name* is at or below *domain*. Names are text without the final dot."""
    return f".{name}".endswith(f".{domain}")
