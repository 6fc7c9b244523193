"""Requests with blanks, by feature and with their weights. A blank is filled with what exists."""

from ipaddress import ip_address

from tests.driver import names
from tests.driver.picture import Key, Picture

TEMPLATES = {
    "records": (
        (4, 'PUT /v1/rrsets/<host>/A?<in_view> {"records": ["<ipv4>"], "ttl": <ttl>}'),
        (2, "DELETE /v1/rrsets/<stored.name>/<stored.rrtype>?<stored_view>"),
        (2, "REMOVE: <stored.name> <stored.rrtype> <stored_view>"),
        (1, "REMOVE: <stored.name> ANY <stored_view>"),
        (2, "COMMENT <in_base.name> <in_base.rrtype> <memo>"),
        (1, "ADD: <zone> <ttl> MX 10 www.<zone>. <in_view>"),
        (1, "REPLACE: link.<zone> <ttl> CNAME db.<zone>. <in_view>"),
        (1, "REPLACE: *.apps.<zone> <ttl> A <ipv4> <in_view>"),
        (1, "REPLACE: away.<zone> <ttl> NS ns.provider.example. <in_view>"),
        (1, "REPLACE: <pointer> <ttl> PTR chosen.provider.example. <in_view>"),
    ),
    "aliases": (
        (3, "REPLACE: <alias_label><zone> <ttl> ALIAS <target>. force"),
        (1, "REMOVE: <alias.name> ALIAS"),
    ),
    "views": (
        (3, "HIDE <in_base.name> <hidden_type> view=<view>"),
        (2, "VIEW add <free_view> <free_network>"),
        (0.7, "VIEW remove <view> force"),
        (2, "VIEW rename <view> <other_name>"),
        (1, "ZONE remove <overlay.zone> view=<overlay.view> force"),
        (1, "VIEW set <view> keys <key_edit> ddns"),
        (0.5, "VIEW set <view> recursion <flag>"),
    ),
    "privacy": (
        (2, "VIEW set <view> zones add <any_zone>"),
        (1, "VIEW set <view> zones remove <listed>"),
        (2, "ZONE publish <private>"),
        (0.3, "ZONE unpublish <any_zone>"),
    ),
    "zones": (
        (3, "ZONE add <missing> force"),
        (0.5, "ZONE remove <any_zone> force"),
        (0.3, "DELETE /v1/zones/<any_zone>?force=true"),
        (2, "DELEGATE <child>"),
        (4, "DELEGATE <below_suspended>"),
        (0.3, f"SETTINGS transfers.catalog {names.CATALOG}"),
    ),
    "states": (
        (0.7, "ZONE suspend <any_zone>"),
        (4, "ZONE resume <suspended>"),
        (2, "ZONE lower-ttls <any_zone> 30"),
        (3, "ZONE restore-ttls <lowered>"),
    ),
    "reverse": (
        (3, "REVERSE <zone> on 192.0.2.0/24 10.0.0.0/8 <adopt>"),
        (1, "REVERSE <followed> off <keep>"),
    ),
    "pools": (
        (3, f"POOL add pool.<zone> {' '.join(names.POOL_MEMBERS[:2])} <check>"),
        (2, f"POOL set <pool.name> {names.POOL_MEMBERS[2]} <member_option>"),
        (1, "POOL <switch> <pool.name> <member>"),
        (2, "POOL remove <pool.name> <member>"),
        (0.7, "DELETE /v1/pools/<pool.name>"),
    ),
    "signing": (
        (2, "DNSSEC <unsigned> on <key_kind>"),
        (4, "DNSSEC <signed> <order>"),
        (0.5, "DNSSEC <signed> off"),
    ),
    "resolver": (
        (1, "<verdict> add <resolved> <for_whom>"),
        (0.5, "<verdict> remove <resolved> <for_whom>"),
        (0.5, "BLOCKING <pause> <for_whom>"),
        (0.7, "LOCAL add nas.lan <ipv4> <in_view>"),
        (0.4, "LOCAL remove nas.lan <in_view>"),
        (0.5, f"ROUTE add video.provider.example {names.UPSTREAM} <in_view>"),
        (0.3, "ROUTE remove video.provider.example <in_view>"),
        (0.5, "DEVICE set Tablet view=<view>"),
        (0.2, f"NTA <key_edit> {names.SIGNED}"),
    ),
    "accounts": (
        (1, "ACCOUNT set <account> <role>"),
        (0.5, "KV set colour <ttl>"),
    ),
}  # fmt: skip
CHOICES = {
    "ttl": ("60", "300", "3600"),
    "ipv4": names.ADDRESSES[:4],
    "pointer": [ip_address(each).reverse_pointer for each in names.ADDRESSES[:4]],
    "flag": ("true", "false"),
    "target": names.TARGETS,
    "alias_label": ("", "cdn.", "cdn.", "db."),
    "hidden_type": ("A", "A", "ANY"),
    "key_edit": ("add", "add", "remove"),
    "adopt": ("", "", "adopt"),
    "keep": ("", "keep"),
    "check": ("", "check=tcp:80"),
    "switch": ("pause", "resume"),
    "key_kind": ("", "separate", "ED25519"),
    "order": (
        "roll",
        "roll zsk",
        "resign",
        "nsec3",
        "nsec",
        "zonemd",
        "opt-out",
        "lifetime 1d zsk",
    ),
    "verdict": ("BLOCK", "BLOCK", "ALLOW"),
    "pause": ("pause", "resume"),
    "resolved": names.RESOLVED[:2],
    "account": [*names.OWNERS.values()],
    "child": [names.LAB, *names.PARENTS],
}


_EXISTING = {
    "zone": lambda b: b.zones("zone") & {*names.FORWARD},
    "any_zone": lambda b: b.zones("zone"),
    "missing": lambda b: {*names.FORWARD[:4], *names.REVERSE} - b.zones("zone"),
    "suspended": lambda b: b.zones("suspended"),
    "below_suspended": lambda b: [z for z, above in names.PARENTS.items() if above == b.suspended],
    "signed": lambda b: b.zones("signing"),
    "unsigned": lambda b: b.zones("zone") - b.zones("signing"),
    "lowered": lambda b: {key.zone for key in b.keys("state") if "ttls" in key.name},
    "private": lambda b: {key.name for key in b.picture.keys("private")},
    "followed": lambda b: {key.name for key in b.picture.keys("reverse")},
    "host": lambda b: [f"{h}.{z}" for h in ("www", "db") for z in (b.zone, b.zone, names.LAB)],
    "alias": lambda b: [key for key in b.picture.keys("records") if key.rrtype == "ALIAS"],
    "stored": lambda b: b.rrsets("records", "hidden"),
    "in_base": lambda b: [key for key in b.rrsets("records", "derived") if not key.view],
    "overlay": lambda b: [key for key in b.rrsets("records", "hidden") if key.view],
    "stored_view": lambda b: [b.stored.view and f"view={b.stored.view}"],
    "memo": lambda b: [names.memo_of(b.in_base.name)],
    "view": lambda b: b.picture.views(),
    "place": lambda b: ["", "", "", *b.picture.views()],
    "in_view": lambda b: [b.place and f"view={b.place}"],
    "for_whom": lambda b: [b.in_view, b.in_view, "device=Tablet"],
    "other_name": lambda b: [b.view[:-1] if b.view.endswith("2") else f"{b.view}2"],
    "free_view": lambda b: {*names.NETWORKS} - {each.rstrip("2") for each in b.picture.views()},
    "free_network": lambda b: [names.NETWORKS[b.free_view]],
    "listed": lambda b: b.picture.setting("views", "zones", b.view),
    "pool": lambda b: b.keys("pool"),
    "member": lambda b: [each.address for each in b.picture.facts[b.pool].members],
    "member_option": lambda b: ["priority=2", "weight=3", *[f"place={b.view}"] * 2],
    "role": lambda b: [names.ROLES[b.account]],
}
"""For each blank, a function of the `Blanks` that returns its possible values."""


class Blanks:
    """Has the value of each blank in one request as an attribute. A LookupError says that there is
    none. Values in the generator's favourite zone are more likely."""

    def __init__(self, rng, picture: Picture):
        self._rng, self.picture = rng, picture

    def __getattr__(self, name: str):
        values = CHOICES.get(name) or sorted(_EXISTING[name](self))
        weights = [4 if self._rng.zone in str(each) else 1 for each in values]
        setattr(self, name, self._rng.choices(values, weights)[0])
        return getattr(self, name)

    def keys(self, *kinds: str) -> list[Key]:
        """Return the facts of some *kinds* in the zones that requests may name."""
        zones = (self.picture.zones.get(each, ()) for each in (*names.FORWARD, *names.REVERSE))
        return [key for facts in zones for key in facts if key.kind in kinds]

    def zones(self, kind: str) -> set[str]:
        """Return the zones that have a fact of *kind*."""
        return {key.zone for key in self.keys(kind)}

    def rrsets(self, *kinds: str) -> list[Key]:
        """Return the RRsets of some *kinds* that requests may remove or hide."""
        return [key for key in self.keys(*kinds) if key.name != key.zone and key.rrtype != "DS"]
