"""The few names, addresses and accounts that the steps choose from, so that they often collide."""

from ipaddress import ip_address

FIRM, LAB, SHOP, CORP = FORWARD = "firm.example", "lab.firm.example", "shop.example", "corp.example"
PUBLIC_REVERSE, INNER_REVERSE, SUBNET = (
    "2.0.192.in-addr.arpa",
    "10.in-addr.arpa",
    "0.10.in-addr.arpa",
)
REVERSE = PUBLIC_REVERSE, INNER_REVERSE, SUBNET, "8.b.d.0.1.0.0.2.ip6.arpa"
ZONES = *FORWARD, *FORWARD, *REVERSE
PARENTS = {LAB: FIRM, SUBNET: INNER_REVERSE}

HOSTS = tuple(f"{label}.{zone}" for zone in FORWARD for label in ("www", "db"))
ALIASES = *(f"cdn.{zone}" for zone in FORWARD), FIRM, LAB, f"db.{SHOP}", f"db.{LAB}"
POOLS = tuple(f"pool.{zone}" for zone in (FIRM, LAB, SHOP))
ADDRESSES = "192.0.2.1", "192.0.2.2", "10.0.0.1", "10.1.0.1", "2001:db8::1"
POINTERS = tuple(ip_address(each).reverse_pointer for each in ADDRESSES)
POOL_MEMBERS = "192.0.2.101", "192.0.2.102", "10.0.0.103"
HOSTED_TARGET, OUTSIDE_TARGET = TARGETS = "origin.example.net", "edge.provider.example"
OUTSIDE_TTL_S = 3600
NAME_SERVER, NAME_SERVER_ADDRESS = "ns1.example.net.", "198.51.100.53"
SECONDARY, _ = SECONDARIES = "192.0.2.53", "192.0.2.54"
TTLS = "60", "300"

NETWORKS = {"office": "10.8.0.0/16", "guests": "10.9.0.0/16"}
"""The views, by their first names. Steps use these names even after a view has been renamed."""

ADMIN = "admin"
ROLES = {
    "tenant": (f"allow read, update, apex, create, drop on {SHOP}; allow resolver", {SHOP}),
    "staff": (f"allow read, update, apex on {FIRM}", {FIRM, LAB}),
    "contractor": (f"deny read, update on {FIRM}, *.arpa; allow read, update", {SHOP, CORP}),
    "network": ("allow read, update on *.arpa", set(REVERSE)),
}
"""The rules of limited accounts, and the domains whose names each may see."""
OWNED = {"tenant": SHOP, "staff": FIRM}
"""The zone that each role grants by name."""
ACCOUNTS = "first", "second"


def memo_of(name: str) -> str:
    """Return a text that is stored only at *name*, but does not contain the name."""
    return f"memo-{name.replace('.', '-')}"
