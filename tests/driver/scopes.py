"""The most that each action may change, in terms of what its request names.

A scope is a function of the request and of one changed fact. The derived records are not its
business, because the oracle fixes them. An action that is in no table fails a test.
"""

import re
from dataclasses import dataclass, field
from typing import Any

from msgspec.structs import replace

from dns_node.dns.zone.pool import Pool
from tests.driver import oracle
from tests.driver.names import is_within
from tests.driver.picture import ADDRESS_TYPES, Facts, Key, Picture, is_below

CONTENTS = "records", "hidden", "note", "pool"
TYPES = {*ADDRESS_TYPES, "TXT", "MX", "CNAME", "PTR", "NS", "DS", "ALIAS", "SOA"}
VIEW_CLIENTS = "networks", "devices", "keys", "zones", "within", "countries", "continents"


@dataclass
class Named:
    """What the *text* of a request by *account* names, and the pictures *before* and *after* it."""

    text: str
    before: Picture
    account: str = ""
    after: Picture = field(init=False)

    def __post_init__(self):
        self.words = {each.removesuffix(".") for each in re.findall(r"[\w*.@-]+", self.text)}
        self.types = set() if "ANY" in self.words else self.words & TYPES
        view = re.search(r'view(?:=|": "|s/)([\w-]+)|\.\.([\w-]+)', self.text)
        device = re.search(r'device(?:=|": "|s/)([\w.-]+)', self.text)
        self.view, self.device = view and (view[1] or view[2]) or "", device and device[1] or ""

    def says(self, word: str) -> bool:
        """Return whether the request has *word*, or an option of that name that is on."""
        return word in self.words and f'"{word}": false' not in self.text

    def is_new(self, zone: str) -> bool:
        """Return whether the request has created or deleted *zone*."""
        return self.before.has_zone(zone) != self.after.has_zone(zone)

    def concerns(self, client: str) -> bool:
        """Return whether the named view or device is that of *client*, or none is named."""
        pictures = self.before, self.after
        if self.device:
            return self.device in (client, *(oracle.device_of(each, client) for each in pictures))
        chains = (oracle.chain_of(each, client, is_query=True) for each in pictures)
        return not self.view or any(self.view in chain for chain in chains)


def either(*scopes):
    """Return the scope that allows what one of *scopes* does."""
    return lambda *change: any(each(*change) for each in scopes)


def nothing(named: Named, key: Key, old: Any, new: Any) -> bool:
    return False


def of_zone(*kinds: str):
    """Return the scope of some *kinds* of facts about the named zone."""
    return lambda named, key, *_: key.kind in kinds and (key.zone or key.name) in named.words


def by_name(*kinds: str):
    """Return the scope of the facts of some *kinds* whose names end with a named word."""
    return lambda named, key, *_: (
        key.kind in kinds and key.name.split()[-1].rstrip(".") in named.words
    )


def settings(pattern: str, *, resolves: bool = False):
    """Return the scope of the settings whose names match *pattern*."""

    def allows(named, key, *_):
        is_setting = key.kind in ("setting", "secret", "domain")
        return re.match(pattern, key.name) if is_setting else resolves and key.kind == "resolved"

    return allows


def records(named, key, old, new):
    """The named RRsets in the named view. A zone may come with its first record, and go with its
    last. An ALIAS record takes the place of the addresses."""
    names = [each for each in named.words if key.zone and is_within(each, key.zone)]
    if named.is_new(key.zone or key.name) and (new is None or key.name in ("", key.zone, *names)):
        return bool(names) or key.kind == "private"
    types = named.types | ({*ADDRESS_TYPES} if "ALIAS" in named.types else set())
    is_type = not types or key.rrtype in types or key.kind == "hidden"
    is_closest = key.zone in (named.before.zone_of(key.name), *named.words)
    is_here = key.name in names and key.view == named.view and is_closest
    return key.kind in CONTENTS[:3] and is_here and is_type


def pool(named, key, old, new):
    """The pool, which takes the place of the addresses and leaves its last ones behind."""
    is_address = key.kind == "records" and key.rrtype in ADDRESS_TYPES
    left = named.after.facts.get(Key("pool", key.zone, key.name))
    is_address &= new is None or left is None or left.paused
    return key.name in named.words and (key.kind == "pool" or is_address)


def zone_contents(named, key, old, new):
    """The named zone for the named view. It may be a new zone."""
    zones = [each for each in (*named.before.zones, *named.after.zones) if each in named.words]
    if (key.zone or key.name) not in zones:
        return False
    if named.is_new(key.zone or key.name):
        return key.kind != "private" or old is None
    return key.view == named.view and key.kind in ("zone", "records", "hidden", "note", "state")


def folder(named, key, old, new):
    """The zones that have files, in any view. With `prune`, any other zone may go."""
    zone = key.zone or key.name
    if named.says("prune") and named.is_new(zone) and not named.after.has_zone(zone):
        return new is None
    is_named = not named.words.isdisjoint((zone, f"{zone}.zone"))
    return is_named and (named.is_new(zone) or key.kind in ("zone", "records", "hidden", "note"))


def zone_removal(named, key, old, new):
    """All of the named zone and its delegation, or only the records of the named view."""
    if named.view:
        is_named = key.zone in named.words or "zone" not in named.text.lower()
        return is_named and key.view == named.view and key.kind in (*CONTENTS, "state") and not new
    gone = [each for each in named.words if named.is_new(each)]
    is_delegation = key.name in gone and (key.kind == "managed" or key.rrtype in ("NS", "DS"))
    is_inherited = key.kind == "private" and key.name in gone and old == "inherited"
    if is_delegation and old is None:  # A DS record that stays is no longer a derived one.
        return named.before.facts.get(key._replace(kind="derived")) == new
    return new is None and (key.zone in gone or is_delegation or is_inherited)


def former_owners(named, key, old, new):
    """The rules of accounts follow a zone that comes or goes. The judge checks their effect."""
    zones = named.before.zones.keys() ^ named.after.zones.keys()
    return key.kind == "account" and bool(zones)


def delegation(named, key, old, new):
    """Facts move unchanged from the parent into the child, which gets an apex and a delegation."""
    child = next((each for each in named.words if is_below(key, each) and "." in each), key.name)
    if child not in named.words or not named.after.has_zone(child):
        return False
    parent = named.after.zone_of(child.partition(".")[2])
    if key.kind not in CONTENTS or (key.name == child and key.rrtype in ("SOA", "NS", "DS")):
        is_first = named.is_new(child) or key.kind == "reverse"
        return key.zone == parent or (is_first and old is None) or key.rrtype in ("SOA", "NS")
    if key.zone == child:  # No client may get more than before.
        chains = [(), *(oracle.chain_of_view(named.after, v) for v in named.after.views())]
        for chain in (each for each in chains if oracle.is_visible(named.after, child, each)):
            if not oracle.is_visible(named.before, parent, chain):
                return False
        # What a view hides moves at once, but a derived PTR record may follow a revision later.
        kinds = key.kind, *(("unpointed",) if key.kind == "hidden" else ())
        had = (named.before.facts.get(key._replace(zone=parent, kind=kind)) for kind in kinds)
        return old is None and new in had
    moved = key._replace(zone=child)  # What the child has takes precedence.
    is_there = moved in named.before.facts or named.after.facts.get(moved) == old
    return key.zone == parent and new is None and is_there


def ttls(named, key, old, new):
    """The TTLs in the named zone, for all views, and the note of what they were."""
    if key.zone not in named.words or key.kind != "records" or None in (old, new):
        return key.zone in named.words and key.kind == "state" and key.name.startswith("ttls")
    return old.values == new.values or key.rrtype == "SOA"


def scheduled_ttls(named, key, old, new):
    """Only TTLs, which the named change has lowered."""
    return key.kind == "records" and None not in (old, new) and old.values == new.values


def pointers(named, key, old, new):
    """The switch of the zone. With `keep` or `adopt`, its PTR records change their kind."""
    is_pointer = key.rrtype == "PTR" and (named.says("keep") or named.says("adopt"))
    kind = "derived" if key.kind == "records" else "unpointed"
    twin = (named.after if new is None else named.before).facts.get(key._replace(kind=kind))
    if is_pointer and key.kind in ("records", "hidden"):
        return None in (old, new) and twin is not None and (old or twin == new)
    return key.kind == "reverse" and key.name in named.words


def privacy(named, key, old, new):
    """Whether the named zone is private. Its private children stay so, under their own names."""
    zones = [each for each in named.words if "." in each and is_within(key.name, each)]
    if key.kind == "private":
        return key.name in zones or bool(zones and old and new)
    lists = (
        {each.rstrip(".") for each in {*(old or ())} ^ {*(new or ())}}
        if key.rrtype == "zones"
        else ()
    )
    return bool(lists) and all(any(is_within(zone, each) for each in named.words) for zone in lists)


def with_view_renamed(facts: Facts, old: str, new: str) -> Facts:
    """Return *facts* with another name for a view."""

    def rename(value):
        if isinstance(value, Pool):
            return replace(
                value, members=tuple(replace(m, view=rename(m.view)) for m in value.members)
            )
        if isinstance(value, dict):
            return {name: rename(each) for name, each in value.items()}
        return tuple(map(rename, value)) if type(value) is tuple else new if value == old else value

    return {key._replace(view=rename(key.view)): rename(value) for key, value in facts.items()}


def renaming(old_name: str, new_name: str):
    """Return the scope in which the facts of a view move to another name, and nothing is lost."""

    def allows(named, key, old, new):
        wanted = with_view_renamed(named.before.facts, old_name, new_name)
        moved = key._replace(view=new_name) if key.view == old_name else key
        is_kept = all(wanted.get(each) == named.after.facts.get(each) for each in (key, moved))
        return key.kind != "resolved" and is_kept

    return allows


def view(named, key, old, new):
    """The settings of the named view, the nesting of the others, and what their clients get."""
    if key.kind == "resolved":
        chains = (
            oracle.chain_of(each, key.view, is_query=True) for each in (named.before, named.after)
        )
        return any(named.words.intersection(chain) for chain in chains)
    if key.kind == "private":
        return key.name in named.words and (new == "own" or not named.after.has_zone(key.name))
    is_own = key.view in named.words and (old is None or new is None or key.rrtype in named.words)
    return key.name == "views" and (is_own or key.rrtype in ("", "within"))


def rules(named, key, old, new):
    """The blocking rules of the named device or view, or else those of everybody."""
    if key.kind == "resolved":
        return named.concerns(key.view)
    if named.device:
        return key.name in ("device_rules", "devices") and key.view == named.device
    if named.view:
        return (key.name, key.view) == ("views", named.view) and key.rrtype not in VIEW_CLIENTS
    return key.kind in ("setting", "secret") and re.match("recursion.policy|url ", key.name)


def for_names(scope):
    """Return *scope*, in which only the named domains may be resolved differently. `all`, and the
    end of a temporary list or service, name any domain."""

    def allows(named, key, *values):
        is_named = any(is_within(key.name, each.removeprefix("*.")) for each in named.words)
        is_named |= bool(re.search(r'BLOCK \w+ all\b|BLOCKING cancel|"temporary": \["', named.text))
        return (key.kind != "resolved" or is_named) and scope(named, key, *values)

    return allows


def local_names(named, key, old, new):
    """The named local names of the named view."""
    if key.kind == "resolved":
        return named.concerns(key.view)
    is_named = key.name == "local_names" and (old or new)["name"].rstrip(".") in named.words
    return is_named and key.view == named.view


def routes(named, key, old, new):
    """The routes of the named view, or else those of everybody."""
    if key.kind == "resolved":
        return named.concerns(key.view)
    own = ("views", "routes", named.view) if named.view else ("recursion.routes", "", "")
    return key.kind == "setting" and key[2:] == own


def device(named, key, old, new):
    """The named device, its rules and its place in a view."""
    if key.kind == "resolved":
        names = (oracle.device_of(each, key.view) for each in (named.before, named.after))
        return any(each in named.words or each in named.text for each in names)
    is_own = key.name in ("devices", "device_rules") and key.view in named.text
    return is_own or (key.name, key.rrtype) == ("views", "devices")


def setting(named, key, old, new):
    """The named setting, those that follow it, and the zones that it describes."""
    if key.kind in ("setting", "secret"):
        return key.name in (*named.words, "recursion.mode", "access.query") or key.kind == "secret"
    if key.kind == "reverse":
        return "reverse_records" in named.words
    return key.kind == "resolved" or (key.kind == "private" and new and "views" in named.words)


def by_the_judge(named, key, old, new):
    """Steps of their own send these requests, and say exactly what has to come back."""
    return False


_CHANGING = {
    either(records, zone_removal, former_owners): "change_records",
    either(records, former_owners, by_name("key")): "change",
    either(records, former_owners): "put_records delete_records",
    pool: "put_pool delete_pool pause resume apply_edit",
    either(zone_contents, former_owners): "load import_zone reload resolve_conflicts",
    either(zone_contents, delegation, former_owners): "create_zone",
    either(folder, former_owners): "apply_files apply_folder",
    either(zone_contents, rules, former_owners): "put_block_list",
    zone_removal: "delete_zone delete_differences",
    either(delegation, former_owners): "order_delegation",
    of_zone("signing"): "order_signing",
    of_zone("suspended"): "suspend_zone resume_zone",
    of_zone("state"): "acknowledge_finding unacknowledge_finding",
    either(of_zone("zone", "foreign", "suspended"), settings("transfers.secondaries")): (
        "set_primaries add_secondary_zone promote_zone"
    ),
    ttls: "lower_ttls restore_ttls",
    scheduled_ttls: "cancel_scheduled",
    pointers: "put_reverse_records",
    privacy: "publish_zone unpublish_zone",
    view: "create_view change_view",
    for_names(rules): "block_names allow_names remove_names",
    rules: """pause_blocking resume_blocking change_lists change_schedule move_period give_more_time
        set_aaaa_filter set_safe_search set_blocking_mode change_services subscribe_to_services""",
    for_names(local_names): "add_local_names set_local_name edit_local_name remove_local_name",
    routes: "change_route",
    either(lambda named, key, *_: key.kind == "domain", settings("$", resolves=True)): "change_set",
    device: "add_device put_device delete_device",
    setting: "put_setting change_setting edit_setting",
    for_names(settings("resolver.nta", resolves=True)): "put_anchor delete_anchor",
    settings(
        r"access\.|recursion\.|logging\.|alarms\.ignored|setup", resolves=True
    ): "block_ads allow_clients ignore_clients",
    settings("acme"): "put_certificate delete_certificate renew_certificate replace_account_key",
    settings("cluster_key|key_export|members"): "note_key_export rotate_key",
    by_name("key"): "change_key put_key delete_key",
    by_name("account", "secret"): """put_account add_account set_account renew_token delete_account
        login make_link end_login""",
    by_the_judge: "undo restore_zone",
    nothing: """offer_totp log_in log_out change_password begin_totp end_totp follow_link
        visit_provider return_from_provider test_webhook approve_removal make_backup delete_backup
        update_some_lists update_lists try_upstreams flush dump_cache load_cache roll_cookies
        delete_member move_leader make_join_token revoke_join_tokens retransfer check_zone
        export_folder plan_folder plan_files
        hand_over_zones import_server read_entered_set read_pasted_lines read_entered_zone
        read_replacement read_display read_text show_account show_device show_local_name
        show_member show_view show_routes history list_wanted show list_shown export
        export_history
        export_settings search_everywhere zones list_conflicts""",
}
SCOPES = {name: scope for scope, names in _CHANGING.items() for name in names.split()}
"""By the name of the action's function. Those with the method GET may change nothing."""
