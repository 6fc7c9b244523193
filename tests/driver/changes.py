"""Steps in which people and programs change the data."""

from base64 import b64decode
from functools import partial

import dns.message
import dns.tsig
import dns.update

from tests.driver import names, oracle
from tests.driver.judge import DERIVED_KINDS
from tests.driver.picture import ADDRESS_TYPES, Key, find_changes
from tests.driver.requests import Requests
from tests.driver.run import DONE, REFUSED, UNKNOWN
from tests.driver.scopes import CONTENTS, either, former_owners, records
from tests.driver.site import UPDATERS
from tests.driver.step import NODE, step
from tests.driver.verdicts import check, require
from tests.simulator.namespace import FOLDER

SERVED, RETURNS = "what got OK is stored", "UNDO brings back the earlier picture"
PDNS = "/api/v1/servers/localhost/zones"
AGES = 1, 1, 1, 2, 3, 5, 8
FILE = FOLDER / "followed.zone"


@step(100, NODE, Requests.request)
def ask(run, n, sender, text, body=None):
    """Send a line, or an HTTP request of the account *sender*."""
    run.request(n, sender, text, body)


@step(15, NODE, Requests.any_line)
def ask_any_line(run, n, sender, text):
    """Type a variation of an example."""
    run.request(n, sender, text)


@step(15, NODE, Requests.any_request)
def ask_any_route(run, n, sender, text, body):
    """Send a request that is drawn from the types of an action."""
    run.request(n, sender, text, body)


@step(45, NODE, Requests.edit)
def edit(run, n, interface, do, name, rrtype, ttl_s, value, view=""):
    """Add, replace or remove one record, and check the result."""
    before, zone = run.picture, require(run.picture.zone_of(name))
    old = before.facts.get(Key("records", zone, name, rrtype, view))
    option, values = view and f"view={view}", old.values if old else frozenset()
    wanted = {"add": values | {value}, "replace": {value}, "remove": values - {value}}[do]
    if interface == "console":
        ttl = "" if do == "remove" else ttl_s
        run.request(n, "console", f"{do.upper()}: {name} {ttl} {rrtype} {value} {option}".strip())
    elif interface == "http":
        change = {"do": do, "name": name, "type": rrtype, "records": [value]}
        change |= ({"view": view} if view else {}) | ({} if do == "remove" else {"ttl": ttl_s})
        run.request(n, names.ADMIN, "POST /v1/changes", {"changes": [change]})
    elif interface == "powerdns":
        rrset = {"name": f"{name}.", "type": rrtype, "ttl": ttl_s, "changetype": "REPLACE"}
        rrset["records"] = [{"content": each} for each in sorted(wanted)]
        run.request(n, names.ADMIN, f"PATCH {PDNS}/{zone}.", {"rrsets": [rrset]})
    else:
        view = _update(run, n, interface, do, zone, name, rrtype, ttl_s, value)
    zone = run.picture.zone_of(name)  # The first record of a zone that a view lists creates it.
    new = run.picture.facts.get(Key("records", zone, name, rrtype, view))
    if view and interface in ("update", "key"):  # An update changes what the view gets.
        chain = oracle.chain_of_view(before, view)
        new = oracle.contents_of(run.picture.zones[zone], chain).get((name, rrtype))
        others = new.values - {value} if new and do != "replace" else set()
        wanted = others | (wanted & {value})
    is_right = (new.values if new else set()) == wanted and (do == "remove" or new.ttl_s == ttl_s)
    is_derived = _is_address_of(Key("records", zone, name, rrtype), before.facts)
    check(is_right or is_derived or run.judge.undecided, SERVED, f"{name} {view} has {new}")


def _update(run, n, interface, do, zone, name, rrtype, ttl_s, value) -> str:
    """Send a DNS UPDATE, and return the view that it has changed. Half of them repeat an id."""
    sender, account = UPDATERS[ttl_s % 7 % 2], "staff" if interface == "key" else ""
    message = dns.update.UpdateMessage(zone, id=len(run.transcript) // 8 % 65_536)
    data = (rrtype, value) if do == "remove" else (ttl_s, rrtype, value)
    getattr(message, do.replace("remove", "delete"))(f"{name}.", *data)
    if account:
        message.use_tsig(dns.tsig.Key(names.KEY, b64decode(names.KEY_SECRET)))
    view = _view_of_update(run.picture, names.KEY if account else sender, zone, name)
    send = partial(_send_update, run, n, sender, message)
    run.perform(f"UPDATE {do} {name} {rrtype} {value} view={view}", records, send, account)
    return view


def _view_of_update(picture, sender, zone, name) -> str:
    """Return the view in which *sender*, an address or a key, updates *name*."""
    if sender == names.KEY:
        views = (v for v in picture.views() if sender in str(picture.setting("views", "keys", v)))
        chain = oracle.chain_of_view(picture, next(views, ""))
    else:
        chain = oracle.chain_of(picture, sender)
    has_own = any(key.name == name and key.view in chain for key in picture.zones[zone])
    return chain[0] if chain and (has_own or not oracle.private_as(picture, zone)) else ""


def _send_update(run, n, sender, message):
    reply = next(iter(run.site.exchange(sender, message.to_wire(), n)), b"\0\0\0\2")
    return {0: DONE, 2: UNKNOWN}.get(reply[3] & 15, REFUSED), f"rcode {reply[3] & 15}"


@step(6, lambda rng: [rng.fill("<stored.name>"), rng.fill("<place>")], (0, 1), (0, 1))
def clear(run, name, view, is_update, level):
    """Delete the records of a name, through DNS UPDATE or the PowerDNS API. The request is for the
    name's zone. An update may also be for the one a *level* above."""
    zone = run.picture.zone_of(name)
    zone = require((is_update and level and run.picture.zone_of(zone.partition(".")[2])) or zone)

    def scope(named, key, *values):
        return (key.zone or key.name) == zone and records(named, key, *values)

    if is_update:
        (message := dns.update.UpdateMessage(zone, id=len(run.transcript))).delete(f"{name}.")
        view = _view_of_update(run.picture, UPDATERS[0], zone, name)
        send = partial(_send_update, run, 0, UPDATERS[0], message)
        run.perform(f"UPDATE {zone} {name} ANY view={view}", scope, send)
    else:
        rrsets = [{"name": f"{name}.", "type": t, "changetype": "DELETE"} for t in ("A", "TXT")]
        route = f"PATCH {PDNS}/{zone}.{view and f'.{view}'}"
        run.request(0, names.ADMIN, route, {"rrsets": rrsets}, scope=scope)


@step(1, lambda rng: [rng.fill("<any_zone>")], (names.TABLET, "192.0.2.53"))
def grant(run, zone, server):
    """Let *server* transfer the zone, through the PowerDNS API."""
    route = f"PUT {PDNS}/{zone}./metadata/ALLOW-AXFR-FROM"
    run.request(0, names.ADMIN, route, {"metadata": [server]})


@step(1, lambda rng: [rng.fill("old.<zone>")])
def disable(run, name):
    """Store a disabled record, through the PowerDNS API."""
    rrset = {"name": f"{name}.", "type": "A", "ttl": 60, "changetype": "REPLACE"}
    rrset["records"] = [{"content": names.ADDRESSES[0], "disabled": True}]
    run.request(0, names.ADMIN, f"PATCH {PDNS}/{name[4:]}.", {"rrsets": [rrset]})


@step(2, lambda rng: [rng.fill("<zone>"), rng.fill("<in_view>"), rng.fill("<ipv4>")])
def load(run, zone, option="", address="10.0.0.1"):
    """Replace a zone, or what a view gets of it, with an uploaded file."""
    text = f"$TTL 300\n{names.HEAD}www A {address}\ndb A 10.0.0.1\n"
    run.request(0, names.ADMIN, f"PUT /v1/zones/{zone}/file?force=true&{option}".rstrip("&"), text)
    found = oracle.contents_of(
        run.picture.zones[zone], oracle.chain_of_view(run.picture, option[5:])
    )
    is_pooled = Key("pool", zone, f"www.{zone}") in run.picture.facts
    check(is_pooled or found[f"www.{zone}", "A"].values == {address}, SERVED, found)


@step(3, (60, 3600), names.ADDRESSES[:4], (0, 1))
def edit_file(run, ttl_s, address, has_alias=0):
    """Edit the followed file, and reload it. Only its TTL and the names `edited` and `alias` ever
    change. Its old records may get another TTL."""
    run.end_faults()
    old_address = FILE.read_text().split()[-1]
    lines = f"alias 60 ALIAS {names.OUTSIDE_TARGET}.\n" * has_alias + f"edited A {address}\n"
    FILE.write_text(f"$TTL {ttl_s}\n{names.HEAD}www A 10.0.0.7\ndb A 10.0.0.8\n{lines}")

    def scope(named, key, old, new):
        is_same = (
            key.kind == "records" and not key.view and old and new and old.values == new.values
        )
        edited = (f"edited.{key.zone}", "A", ""), (f"alias.{key.zone}", "ALIAS", "")
        is_edit = key[2:] in edited or is_same or key.kind == "state"
        return key.zone in run.file_zones and (is_edit or named.is_new(key.zone))

    before = run.picture.facts
    run.request(0, "console", "RELOAD", scope=either(scope, former_owners))
    for key in (Key("records", zone, f"edited.{zone}", "A") for zone in run.file_zones):
        if key in before and before[key].values == {old_address} and key.zone not in run.disturbed:
            check(run.picture.facts[key].values == {address}, SERVED, key)


@step(4, lambda rng: [rng.fill("<any_zone>"), rng.fill("<in_view>")])
def load_export(run, zone, option):
    """Load the export of a zone again, which changes no record."""
    run.end_faults()
    picture = run.picture
    require(picture.has_zone(zone) and Key("foreign", zone) not in picture.facts)
    (file := FOLDER / "export.zone").write_text(
        run.request(0, "console", f"EXPORT {zone} {option}") + "\n"
    )

    def scope(named, key, *_):
        return key.zone == zone and (key.kind == "zone" or bool(option) and key.view == named.view)

    chain = oracle.chain_of_view(picture, option[5:])
    run.request(0, "console", f"LOAD {file} replace {option} force reason={zone}", scope=scope)
    states = (
        {k: v for k, v in each.zones[zone].items() if k.kind != "derived"}
        for each in (picture, run.picture)
    )
    old, new = (oracle.contents_of(each, chain) for each in states)
    check(old == new, "an export loads as it was", find_changes(old, new))


# History


def _is_address_of(key: Key, facts) -> bool:
    """Return whether *key* stands for addresses that a pool or an ALIAS record in *facts* takes
    over, or leaves behind."""
    owners = Key("pool", key.zone, key.name), Key("records", key.zone, key.name, "ALIAS")
    return key.rrtype in ADDRESS_TYPES and any(each in facts for each in owners)


def _bring_back(run, sender, request, wanted, unsure=()):
    """Send a *request* after which the facts must be as *wanted*, except for the *unsure* ones."""
    before, zones = run.picture.facts, {key.zone for key in wanted if key.kind == "zone"}

    def is_unsure(key):
        is_state = key.kind in ("signing", "account", "state") and key.zone in ("", *zones)
        is_state |= key.name.startswith("conflict:")  # UNDO does not change the file.
        return key in unsure or is_state or any(_is_address_of(key, f) for f in (wanted, before))

    def scope(named, key, *_):
        return key.kind == "resolved" or key in wanted or is_unsure(key) or named.is_new(key.zone)

    run.request(0, sender, request, scope=scope, is_return=True)
    facts = run.picture.facts
    for key, value in wanted.items():
        if key.kind == "zone":  # It may keep its new owner.
            check((key in facts) == (value is not None), RETURNS, key)
        elif key.kind not in DERIVED_KINDS and key.zone in ("", *run.picture.zones):
            is_free = key in unsure or (is_unsure(key) and key.kind != "records")
            is_back = facts.get(key) == value or key._replace(kind="derived") in facts
            check(is_back or is_free, RETURNS, f"{key} is {facts.get(key)}, not {value}")


def _earlier(run, age):
    run.end_faults()
    require(len(run.judge.history) >= age)
    return run.judge.history[-age]


@step(14, AGES, ("console", "console", "console", names.ADMIN, "tenant", "staff"))
def undo(run, age, sender):
    """Reverse one of the last requests. What has changed since may stay, or be merged."""
    revision, before, after, _ = _earlier(run, age)
    changes, facts = find_changes(after, before), run.picture.facts
    # The node may have written its catalog, in a revision of its own, while the request ran.
    changes = {key: values for key, values in changes.items() if key.zone != names.CATALOG}
    unsure = {key for key, (new, _) in changes.items() if facts.get(key) != new}
    if any(key.rrtype == "zones" or key.kind == "private" for key in find_changes(after, facts)):
        unsure |= {key for key in changes if key.kind == "private"}
    # A delegation that was made later goes with its zone.
    for cut in (key for key in facts if key.kind == "managed" and Key("zone", key.name) in changes):
        unsure |= {cut, *(Key("records", cut.zone, cut.name, each) for each in ("NS", "DS"))}
    # The addresses of a pool are records like any other once it is gone.
    pooled = (key for key in changes if _is_address_of(key, before | after))
    unsure |= {
        key._replace(kind="records") for key in pooled if key.name.startswith(("pool.", "www."))
    }
    request = f"UNDO {revision}" if sender == "console" else f"POST /v1/history/{revision}/undo"
    views = changes.get(Key("setting", name="views"), ((), ()))
    new, old = (set(a or ()) - set(b or ()) for a, b in (views, views[::-1]))
    if new and old:  # Records that the view has got since follow it.
        run.request(0, sender, request, renamed=[*new, *old])
    else:
        _bring_back(run, sender, request, {key: old for key, (_, old) in changes.items()}, unsure)


@step(6, lambda rng: [rng.fill("<any_zone>")], AGES[3:])
def roll_back(run, zone, age):
    """Bring *zone*, or else one that has changed, back to an earlier revision, for all views."""
    revision, _, then, _ = _earlier(run, age)
    changed = [key.zone for key in find_changes(then, run.picture.facts) if key.kind in CONTENTS]
    zone = zone if zone in changed else max(changed, default=zone)
    require(Key("zone", zone) in then and run.picture.has_zone(zone))
    keys = [key for key in {*then, *run.picture.zones[zone]} if key.zone == zone]
    wanted = {key: then.get(key) for key in keys if key.kind in CONTENTS}
    unsure = {key for key in keys if key.kind not in CONTENTS or key.rrtype == "DS"} | {
        Key("grant", zone)
    }
    # The DS records of a managed delegation follow the child's present keys.
    unsure |= {Key("records", zone, key.name, "DS") for key in keys if key.kind == "managed"}
    _bring_back(run, "console", f"UNDO {zone} {revision}", wanted, unsure)


@step(5)
def undelete(run):
    """Bring back the zone that was deleted last."""
    run.end_faults()
    picture = run.picture
    deleted = [
        (key.zone, before, after)
        for _, before, after, _ in run.judge.history
        for key in sorted(before.keys() - after.keys())
        if key.kind == "zone" and not picture.has_zone(key.zone)
    ]
    zone, before, after = require(deleted)[-1]
    lost = {key: old for key, (old, _) in find_changes(before, after).items()}
    wanted = {key: old for key, old in lost.items() if key.zone == zone}
    _bring_back(
        run, names.ADMIN, f"POST /v1/zones/{zone}/restore", wanted, lost.keys() - wanted.keys()
    )


# Limited accounts


@step(
    6,
    [*names.ROLES],
    lambda rng: [rng.fill("<in_base.name>") or names.FIRM, rng.fill("<in_view>")],
    range(1 << 16),
)
def snoop(run, account, host, option, seed):
    """Read or preview some of all that may tell about *host* and its zone."""
    zone, revision = require(run.picture.zone_of(host)), run.site.revision()
    own = min(names.REACH[account])
    of_zone = f"? /rrsets?{option} /file?{option} /dnssec /delegation /differences?from=9".split()
    paths = f"""zones records records?search=memo history deleted-zones pools views entries settings
        reverse-records devices queries statistics blocking alarms history?zone={zone}
        history?zone={own} history/{revision}/reach pools/pool.{zone} rrsets/{host}/TXT?{option}
        resolver/explain?name={host}&type=TXT&{option} zones/{own}/reverse-records""".split()
    paths += (f"zones/{each}{part}" for each in (zone, own) for part in of_zone)
    entry = {"name": f"{host}.", "type": "A", "values": [{"text": names.ADDRESSES[0]}]}
    requests = [(f"GET /v1/{each}", None) for each in paths] + [
        (f"GET {PDNS}/{zone}.", None),
        (f"GET {PDNS.removesuffix('/zones')}/search-data?q=*e*&max=500", None),
        (f"PUT /v1/rrsets/{host}/A?dry_run=true", {"records": [names.ADDRESSES[0]]}),
        (f"PUT /v1/rrsets/www.{own}/A?dry_run=true", {"records": [names.ADDRESSES[0]]}),
        (f"DELETE /v1/rrsets/{host}/A?dry_run=true", None),
        (f"DELETE /v1/zones/{own}?dry_run=true", None),
        (f"POST /v1/history/{revision}/undo?dry_run=true", None),
        (f"PUT /v1/zones/{names.LAB}/delegation?dry_run=true", {}),
        (f"POST /v1/zones/{zone}/read/lines", {"text": f"{host}. A {names.ADDRESSES[0]}"}),
        (f"POST /v1/zones/{zone}/read/records", entry),
        (f"POST /v1/zones/{zone}/read", {"text": f"$TTL 60\n{names.HEAD}"}),
        (f"PUT /v1/zones/{zone}/file?dry_run=true", f"$TTL 60\n{names.HEAD}"),
    ]
    for route, body in requests[seed % 4 :: 4]:
        run.send(0, account, route, body)
    run.judge.look()


# The world outside, and time


@step(2, names.POOL_MEMBERS)
def toggle_server(run, member):
    """Stop a member of the pools, or start it again."""
    run.site.pool_members.down ^= {member}
    run.site.pool_members.follow()


@step(1, names.TARGETS, ("198.51.100.3", "192.0.2.1"))
def move_target(run, target, address):
    """Give the target of ALIAS records another address."""
    run.end_faults()
    if target == names.OUTSIDE_TARGET:
        run.site.addresses[target] = [address, *["2001:db8::3"] * address.startswith("198")]
    else:
        run.request(0, "console", f"REPLACE: {target} 60 A {address}")
        run.judge.history.clear()  # UNDO would move the target again.
    run.pass_time(names.OUTSIDE_TTL_S)


@step(5)
def rest(run):
    """End the faults, and check everything."""
    run.check_at_rest()


@step(1.5, (2, 2, 2, 30, 30, 200))
def wait_hours(run, hours):
    """Let a long time pass without faults."""
    run.end_faults()
    run.pass_time(hours * 3600)
    run.check_at_rest()
    run.signing.check_progress()
