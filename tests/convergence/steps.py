"""The operations of the model test.

A step sends real requests. If they are accepted, it notes in `model.entered` what the person has
entered, but nothing that follows from it: that is the oracle's job. Its arguments are words, so a
sequence of steps is a text that can be shortened and replayed.
"""

import json

import dns.update

from tests.convergence import oracle
from tests.convergence.names import (
    ACCOUNTS,
    ADDRESSES,
    ADMIN,
    ALIASES,
    CORP,
    FORWARD,
    HOSTED_TARGET,
    HOSTS,
    INNER_REVERSE,
    LAB,
    NAME_SERVER,
    NAME_SERVER_ADDRESS,
    NETWORKS,
    OUTSIDE_TARGET,
    OUTSIDE_TTL_S,
    PARENTS,
    POINTERS,
    POOL_MEMBERS,
    POOLS,
    REVERSE,
    ROLES,
    SECONDARIES,
    SECONDARY,
    SHOP,
    TARGETS,
    TTLS,
    ZONES,
    memo_of,
)
from tests.convergence.oracle import PUBLIC, Key, address_type, is_within, keys_of, records
from tests.convergence.verdicts import check, require
from tests.end_to_end import dns_client
from tests.simulator.namespace import FOLDER

STEPS = {}
"""For each name: the function, its weight, and the choices for each of its arguments."""

VIEWS = tuple(NETWORKS)
PLACES = "-", "-", "-", *VIEWS
SENDERS = "console", "console", ADMIN, "update", *ACCOUNTS
AGES = "1", "1", "2", "3", "5", "8"
NAME_SERVERS = records(3600, NAME_SERVER)


def step(weight, *choices, among=STEPS):
    """Declare a step that is drawn with *weight*, with one argument from each of *choices*."""

    def declare(function):
        among[function.__name__] = function, weight, choices
        return function

    return declare


def set_up(model):
    """Start the cluster, and create the views and all zones that have no parent here."""
    model.begin()
    model.say(f"SETTINGS transfers.notify add {SECONDARY}")
    for view in VIEWS:
        add_view(model, view)
    for zone in ("example.net", *FORWARD, *REVERSE):
        if zone not in PARENTS:
            create(model, zone, "console")
    put(model, "console", NAME_SERVER[:-1], "A", records(60, NAME_SERVER_ADDRESS))
    put(model, "console", HOSTED_TARGET, "A", records(60, "198.51.100.2"))


def _either(model, sender, line, route, body=None):
    return model.say(line) if sender == "console" else model.send(sender, route, body)


# Records


def put(model, sender, name, rrtype, rrset, view=PUBLIC):
    """Replace an RRset with one record, or remove it if *rrset* is None."""
    key = Key("records", model.zone(name), name, rrtype, view)
    option = f"view={view}" if view else ""
    path = f"/v1/rrsets/{name}/{rrtype}?{option}"
    if sender == "update":
        _send_update(model, key, rrset)
    elif rrset:
        ttl_s, (value,) = rrset
        line = f"REPLACE: {name} {ttl_s} {rrtype} {value} {option}"
        _either(model, sender, line, f"PUT {path}", {"ttl": ttl_s, "records": [value]})
    else:
        _either(model, sender, f"REMOVE: {name} {rrtype} {option}", f"DELETE {path}")
    model.forget(lambda each: each in (key, key._replace(kind="hidden")))
    if rrset:
        model.entered[key] = rrset


def _send_update(model, key, rrset):
    require(not key.view and key.rrtype != "ALIAS")
    message = dns.update.UpdateMessage(key.zone, id=len(model.transcript) % 65536)
    message.delete(f"{key.name}.", key.rrtype)
    if rrset:
        message.add(f"{key.name}.", rrset.ttl_s, key.rrtype, *rrset.values)
    rcode = dns_client.exchange(model.site.cluster.ports[0], message, timeout_s=60).rcode()
    model.transcript += [f"    > UPDATE {key.name} {key.rrtype} {rrset}", f"    < {rcode.name}"]
    require(rcode == 0)


@step(10, HOSTS, TTLS, ADDRESSES, PLACES, SENDERS)
def address(model, name, ttl_s, value, view, sender):
    put(model, sender, name, address_type(value), records(ttl_s, value), model.view(view))


@step(5, HOSTS, TTLS, ADDRESSES)
def add_address(model, name, ttl_s, value):
    key = Key("records", model.zone(name), name, address_type(value))
    edit = {"do": "add", "name": name, "type": key.rrtype, "ttl": int(ttl_s), "records": [value]}
    model.send(ADMIN, "POST /v1/changes", {"changes": [edit]})
    model.entered[key] = records(ttl_s, value, *model.entered.get(key, records(0)).values)


@step(3, HOSTS, PLACES)
def memo(model, name, view):
    put(model, "console", name, "TXT", records(60, f'"{memo_of(name)}"'), model.view(view))


@step(4, HOSTS, ("A", "A", "AAAA"), PLACES, SENDERS)
def remove(model, name, rrtype, view, sender):
    put(model, sender, name, rrtype, None, model.view(view))


@step(2, (*HOSTS, *ALIASES, *POINTERS, *POINTERS))
def comment(model, name):
    model.say(f"COMMENT {name} {'PTR' if name in POINTERS else 'A'} {memo_of(name)}")


@step(5, ALIASES, TTLS, TARGETS, ("console", ADMIN))
def alias(model, name, ttl_s, target, sender):
    put(model, sender, name, "ALIAS", records(ttl_s, f"{target}."))


@step(2, ALIASES, ("console", ADMIN))
def remove_alias(model, name, sender):
    put(model, sender, name, "ALIAS", None)


@step(1, TARGETS, ("198.51.100.3", "192.0.2.1"), ("-", "2001:db8::3"))
def move_target(model, target, ipv4, ipv6):
    if target == OUTSIDE_TARGET:
        model.outside.addresses[target] = [each for each in (ipv4, ipv6) if each != "-"]
    else:
        put(model, "console", target, "A", records(60, ipv4))
    model.site.skip(OUTSIDE_TTL_S)


# Reverse records


@step(4, FORWARD)
def reverse_on(model, zone):
    model.say(f"REVERSE {zone} on")
    model.entered[Key("reverse", name=zone)] = True


@step(1, FORWARD)
def reverse_off(model, zone):
    model.say(f"REVERSE {zone} off")
    model.entered.pop(Key("reverse", name=zone), None)


@step(1, FORWARD)
def keep_pointers(model, zone):
    require(Key("reverse", name=zone) in model.entered)
    model.rest()  # This checks the records that become ordinary ones.
    kept = {
        Key("records", *place): rrset
        for view in oracle.all_views(model.entered)
        for place, rrset in model.published(view).items()
        if place[2] == "PTR" and oracle.zone_of(model.entered, min(rrset.values)[:-1]) == zone
    }
    for view in oracle.all_views(model.entered):
        seen = model.published(view)
        for key in keys_of(kept, "records"):
            if key[1:4] not in seen and oracle.is_visible(model.entered, key.zone, view):
                kept[key._replace(kind="hidden", view=view)] = True
    model.say(f"REVERSE {zone} off keep")
    del model.entered[Key("reverse", name=zone)]
    model.entered |= kept


@step(2, FORWARD)
def adopt_pointers(model, zone):
    model.say(f"REVERSE {zone} on adopt")
    model.entered[Key("reverse", name=zone)] = True
    without = {key: value for key, value in model.entered.items() if key.rrtype != "PTR"}
    for wanted in oracle.expected(without, model.outside).values():
        for key in set(keys_of(model.entered, "records")) - without.keys():
            names, choices = model.entered[key].values, wanted.get(key[1:4], ())
            is_match = names in [each.values for each in choices if each]
            if is_match and oracle.zone_of(without, min(names)[:-1]) == zone:
                del model.entered[key]


@step(2, POINTERS, ("-", "chosen.example.net."), SENDERS)
def pointer(model, name, target, sender):
    put(model, sender, name, "PTR", None if target == "-" else records(60, target))


# Zones


def _note_zone(model, zone):
    is_new = Key("zone", zone) not in model.entered and not oracle.private_to(model.entered, zone)
    if is_new and Key("closed", name=PARENTS.get(zone)) in model.entered:
        model.entered[Key("inherits", name=zone)] = True
    if Key("zone", zone) not in model.entered:
        model.check_former_owners(zone)
    model.entered[Key("zone", zone)] = True
    model.entered[Key("records", zone, zone, "NS")] = NAME_SERVERS


def _is_delegation(key, zone):
    return key.name == zone != key.zone and (key.kind == "managed" or key.rrtype == "NS")


@step(2, ZONES, ("console", ADMIN))
def create(model, zone, sender):
    require(Key("zone", zone) not in model.entered)
    _either(model, sender, f"ZONE add {zone} force", "POST /v1/zones?force=true", {"name": zone})
    _note_zone(model, zone)


@step(2, (*ZONES, LAB, LAB))
def drop(model, zone):
    require(Key("zone", zone) in model.entered)
    model.say(f"DROP {zone}")
    is_managed = Key("managed", PARENTS.get(zone), zone) in model.entered
    model.forget(lambda key: key.zone == zone or (is_managed and _is_delegation(key, zone)))


@step(3)
def undelete(model):
    """Bring back the zone that was deleted last."""
    deleted = [
        (key.zone, before, after)
        for _, before, after in model.history
        for key in keys_of(before, "zone")
        if key not in after and key not in model.entered
    ]
    zone, before, after = require(deleted)[-1]
    model.send(ADMIN, f"POST /v1/zones/{zone}/restore")
    for key, value in before.items():
        was_removed = _is_delegation(key, zone) and key not in after
        if key.zone == zone or (was_removed and Key("zone", key.zone) in model.entered):
            model.entered[key] = value


@step(4, ZONES, ("all", "half", "none"), ADDRESSES, ("console", ADMIN))
def load(model, zone, kept, value, sender):
    """Replace a zone with a file that has some of the records that people have entered."""
    old = [key for key in keys_of(model.entered, "records") if key.zone == zone and not key.view]
    new = {key: model.entered[key] for key in {"all": old, "half": old[::2], "none": []}[kept]}
    new[Key("records", zone, zone, "NS")] = NAME_SERVERS
    if zone in FORWARD:
        new[Key("records", zone, f"db.{zone}", address_type(value))] = records(300, value)
    text = f"{zone}. 300 SOA {NAME_SERVER} hostmaster.example.net. 1 3600 600 604800 300\n"
    for key, (ttl_s, values) in new.items():
        text += "".join(f"{key.name}. {ttl_s} {key.rrtype} {each}\n" for each in sorted(values))
    file = FOLDER / f"{zone}.zone"
    file.write_text(text)
    _either(model, sender, f"LOAD {file} replace", f"PUT /v1/zones/{zone}/file", text)
    model.forget(lambda key: key in old)
    model.entered |= new
    _note_zone(model, zone)


def _fits(entered, key, zone):
    """Return whether the entry *key* can move into *zone* without overwriting anything there."""
    here, there = (
        {
            each.rrtype or each.kind
            for each in entered
            if each[1:3] == at
            and each.view == key.view
            and (each.kind == "hidden") == (key.kind == "hidden")
        }
        for at in ((key.zone, key.name), (zone, key.name))
    )
    own, other = entered[key], entered.get(key._replace(zone=zone))
    if key.kind == "hidden":
        return not there or here == there
    if other is not None:
        return own.values == other.values if key.kind == "records" else own == other
    if key.kind == "pool" or key.rrtype == "ALIAS":
        return there.isdisjoint(("A", "AAAA", "ALIAS"))
    return key.rrtype not in ("A", "AAAA") or there.isdisjoint(("ALIAS", "pool"))


@step(3, (LAB, *PARENTS))
def delegate(model, zone):
    entered, above = model.entered, PARENTS[zone]
    model.say(f"DELEGATE {zone}")
    is_first = Key("managed", above, zone) not in entered
    below = [key for key in entered if key.zone == above and is_within(key.name, zone)]
    fitting = [key for key in below if _fits(entered, key, zone)]
    moved = model.forget(lambda key: key in fitting)
    is_split = Key("zone", zone) not in entered and not all(_is_delegation(k, zone) for k in moved)
    if is_split and Key("grant", above) in entered:
        entered[Key("grant", zone)] = entered[Key("grant", above)]
    for key, value in moved.items():
        if not _is_delegation(key, zone):
            entered.setdefault(key._replace(zone=zone), value)
    has_addresses = any(key.kind == "records" and key.rrtype in ("A", "AAAA") for key in moved)
    if not has_addresses and any(key.kind == "pool" or key.rrtype == "ALIAS" for key in moved):
        has_addresses = zone in model.say("REVERSE list")  # They may not have been derived yet.
    if is_first and has_addresses and Key("reverse", name=above) in entered:
        entered[Key("reverse", name=zone)] = True
    is_new = Key("zone", zone) not in entered and not any(_is_delegation(k, zone) for k in moved)
    if is_new and entered.get(Key("signing", above)):
        entered[Key("signing", zone)] = True
    _note_zone(model, zone)
    entered[Key("records", above, zone, "NS")] = NAME_SERVERS
    entered[Key("managed", above, zone)] = True


@step(2, ZONES, SECONDARIES)
def grant(model, zone, server):
    """Let *server* transfer the zone, and notify it, through the PowerDNS API."""
    require(Key("zone", zone) in model.entered)
    for kind in ("ALLOW-AXFR-FROM", "ALSO-NOTIFY"):
        route = f"PUT /api/v1/servers/localhost/zones/{zone}./metadata/{kind}"
        model.send(ADMIN, route, {"metadata": [server]})
    model.entered[Key("grant", zone)] = server


# History


def earlier(model, age):
    require(len(model.history) >= int(age))
    return model.history[-int(age)]


def _with_present_views(model, entered):
    """Return the earlier state *entered*, with its private zones under the views' present names."""
    names = {model.entered[key]: key.view for key in keys_of(model.entered, "view")}
    renamed = {key.view: names.get(entered[key], key.view) for key in keys_of(entered, "view")}
    return {
        key._replace(view=renamed.get(key.view, key.view)) if key.kind == "private" else key: value
        for key, value in entered.items()
    }


@step(6, AGES, ("console", "console", ADMIN, *ACCOUNTS))
def undo(model, age, sender):
    revision, *states = earlier(model, age)
    before, after = (_with_present_views(model, each) for each in states)
    changed = {key for key in before.keys() | after.keys() if before.get(key) != after.get(key)}
    changed -= {key for key in changed if key.kind == "inherits" and key not in before}
    _either(model, sender, f"UNDO {revision}", f"POST /v1/history/{revision}/undo")
    last = model.pool_answers[model.site.revision() - 1]
    if len(views := [key for key in changed if key.kind == "view"]) == 2:
        new, old = sorted(views, key=lambda key: key in before)
        _note_rename(model, new.view, old.view)  # Records that were added since follow too.
        return
    model.forget(lambda key: key in changed)
    model.entered |= {key: value for key, value in before.items() if key in changed}
    # UNDO reverses only its revision, in which the addresses of a pool are records like any other.
    old, new = model.pool_answers[revision - 1], model.pool_answers[revision]
    reversed_keys = {key for key in old.keys() | new.keys() if old.get(key) != new.get(key)}
    answers = last | {key: old.get(key) for key in reversed_keys}
    _keep_answers(model, reversed_keys | {key for key in changed if key.kind == "pool"}, answers)
    model.forget(lambda key: key.zone and Key("zone", key.zone) not in model.entered)
    if any(key.name == HOSTED_TARGET for key in changed):
        model.site.skip(OUTSIDE_TTL_S)


@step(3, ZONES, AGES)
def roll_back(model, zone, age):
    def is_content(key):
        return key.zone == zone and key.kind in ("records", "hidden", "pool")

    revision, _, then = earlier(model, age)
    require(Key("zone", zone) in then and Key("zone", zone) in model.entered)
    model.say(f"UNDO {zone} {revision}")
    model.forget(is_content)
    model.entered |= {key: value for key, value in then.items() if is_content(key)}
    _bring_back_grant(model, zone, revision)


def _bring_back_grant(model, zone, revision):
    """Restore the grant that was deleted with the *zone* of *revision*, unless it had another
    since."""
    grant = Key("grant", zone)
    later = [(before, after) for number, before, after in model.history if number > revision]
    for index, (before, after) in enumerate(later):
        if Key("zone", zone) not in after:
            since = [state for states in later[index + 1 :] for state in states]
            if grant in before and not any(grant in state for state in (*since, model.entered)):
                model.entered[grant] = before[grant]
            return


# Views


@step(2, VIEWS)
def add_view(model, view):
    require(NETWORKS[view] not in model.entered.values())
    model.say(f"VIEW add {view} {NETWORKS[view]}")
    model.entered[Key("view", view=view)] = NETWORKS[view]


@step(1, VIEWS)
def remove_view(model, view):
    name = model.view(view)
    model.say(f"VIEW remove {name}")
    model.forget(lambda key: key.view == name and not key.zone)


@step(2, VIEWS)
def rename_view(model, view):
    old = model.view(view)
    new = f"{view}-renamed" if old == view else view
    model.say(f"VIEW rename {old} {new}")
    _note_rename(model, old, new)


def _note_rename(model, old, new):
    for key, value in model.forget(lambda key: key.view == old).items():
        model.entered[key._replace(view=new)] = value
    for key in keys_of(model.entered, "pool"):
        model.entered[key] = {a: new if at == old else at for a, at in model.entered[key].items()}


@step(1, FORWARD, VIEWS)
def clear_view(model, zone, view):
    name = model.view(view)
    model.say(f"ZONE remove {zone} view={name}")
    model.forget(lambda key: (key.zone, key.view) == (zone, name))


@step(2, HOSTS, ("A", "ANY"), VIEWS)
def hide(model, name, rrtype, view):
    key = Key("hidden", model.zone(name), name, rrtype, model.view(view))
    model.say(f"HIDE {name} {rrtype} view={key.view}")
    model.forget(
        lambda each: (
            each._replace(kind="hidden", rrtype=rrtype) == key and rrtype in ("ANY", each.rrtype)
        )
    )
    if key._replace(rrtype="ANY") not in model.entered:
        model.entered[key] = True


def _publish(model, zone):
    sender = ADMIN if zone == CORP else "console"
    _either(model, sender, f"ZONE publish {zone}", f"DELETE /v1/zones/{zone}/privacy")
    listed = model.forget(lambda key: key.kind in ("private", "closed") and key.name == zone)
    for child in (each for each, above in PARENTS.items() if above == zone):
        is_following = Key("inherits", name=child) in model.entered
        is_following &= Key("closed", name=child) not in model.entered
        if is_following and Key("zone", child) in model.entered:
            model.entered |= {key._replace(name=child): True for key in listed}


@step(3, (CORP, CORP, SHOP, INNER_REVERSE), VIEWS)
def toggle_private(model, zone, view):
    key = Key("private", name=zone, view=model.view(view))
    if key in model.entered and oracle.private_to(model.entered, zone) == [key.view]:
        _publish(model, zone)
        return
    if key in model.entered:
        model.say(f"VIEW set {key.view} zones remove {zone}")
        del model.entered[key]
        return
    model.say(f"VIEW set {key.view} zones add {zone}")
    model.entered |= {key: True, Key("closed", name=zone): True}
    for place, rrset in model.published(PUBLIC).items():
        is_derived = Key("records", *place) not in model.entered
        is_shown = place[0] == zone or (is_derived and zone in repr(rrset))
        check(not is_shown, "private data is gone before the OK", f"{place} {rrset}")


# Pools


@step(4, POOLS, PLACES, ("console", ADMIN))
def pool(model, name, view, sender):
    key, place = Key("pool", model.zone(name), name), model.view(view)
    require(key not in model.entered)
    require(not any(each.name == name and each.view for each in model.entered))
    option = f"place={place}" if place else ""
    line = f"POOL add {name} {' '.join(POOL_MEMBERS)} {option} check=tcp:80"
    body = {"members": [{"address": each} for each in POOL_MEMBERS], "check": {"port": 80}}
    _either(model, "console" if place else sender, line, f"PUT /v1/pools/{name}", body)
    model.forget(lambda each: (each.zone, each.name) == (key.zone, name))
    model.entered[key] = dict(zip(POOL_MEMBERS, (PUBLIC, PUBLIC, place), strict=True))


@step(2, POOLS, ("pause", "resume"), ("console", ADMIN))
def maintain_member(model, name, order, sender):
    key, member = Key("pool", model.zone(name), name), POOL_MEMBERS[0]
    members = dict(require(model.entered.get(key)))
    route = f"POST /v1/pools/{name}/{order}"
    _either(model, sender, f"POOL {order} {name} {member}", route, {"members": [member]})
    members.pop(member, None)
    model.entered[key] = members | ({member: PUBLIC} if order == "resume" else {})


@step(2, POOLS, ("console", ADMIN))
def remove_pool(model, name, sender):
    key = Key("pool", model.zone(name), name)
    require(key in model.entered)
    _either(model, sender, f"POOL remove {name}", f"DELETE /v1/pools/{name}")
    del model.entered[key]
    _keep_answers(model, [key], model.pool_answers[model.site.revision() - 1])


def _keep_answers(model, keys, answers):
    """Make the *answers* ordinary records at those names of *keys* that have no pool."""
    places = {key[1:3] for key in keys if Key("pool", *key[1:3]) not in model.entered}
    model.forget(lambda key: key.kind == "records" and key[1:3] in places)
    model.entered |= {key: rrset for key, rrset in answers.items() if rrset and key[1:3] in places}


@step(2, POOL_MEMBERS)
def toggle_server(model, member):
    model.outside.down ^= {member}
    model.site.pool_members.follow()


# Accounts


@step(2, ACCOUNTS, tuple(ROLES))
def account(model, name, role):
    rules, domains = ROLES[role]
    model.note_role(name, role)
    if name in model.tokens:
        model.say(f"ACCOUNT set {name} {rules}")
    else:
        model.tokens[name] = model.say(f"ACCOUNT add {name} {rules}").split()[0]
    if role == "contractor" and model.entered.get(Key("zone", LAB)):
        domains = domains | {LAB}  # A new rule for a zone does not cover the zones below it.
    model.entered[Key("account", name=name)], model.access[name] = domains, {}


@step(3, ACCOUNTS, HOSTS, ADDRESSES)
def preview(model, name, host, value):
    """Try changes as dry runs, whose replies describe their consequences."""
    zone, path = model.zone(host), f"/v1/rrsets/{host}/{address_type(value)}?dry_run=true"
    revision = model.site.revision()
    model.ask(name, f"PUT {path}", {"records": [value]})
    model.ask(name, f"DELETE {path}")
    model.ask(name, f"DELETE /v1/zones/{zone}?dry_run=true")
    model.ask(name, f"POST /v1/history/{revision}/undo?dry_run=true")
    model.ask(name, f"PUT /v1/zones/{LAB}/delegation?dry_run=true", {})
    model.ask(
        name,
        f"POST /v1/zones/{zone}/read/lines",
        {"text": f"{host}. {address_type(value)} {value}"},
    )
    entry = {"name": f"{host}.", "type": address_type(value), "values": [{"text": value}]}
    model.ask(name, f"POST /v1/zones/{zone}/read/records", entry)
    file = f"{zone}. 60 SOA {NAME_SERVER} me.{zone}. 1 1 1 1 1\n{zone}. 60 NS {NAME_SERVER}\n"
    model.ask(name, f"POST /v1/zones/{zone}/read", {"text": file})
    model.ask(name, f"PUT /v1/zones/{zone}/file?dry_run=true", file)
    check(model.site.revision() == revision, "a dry run changes nothing", host)


@step(3, ACCOUNTS, (*HOSTS, *POINTERS[::2]), PLACES)
def browse(model, name, host, view):
    """Read all that may tell something about *host* and its zone."""
    zone, revision = model.zone(host), model.site.revision()
    option = "" if view == "-" else f"view={model.view(view)}"
    rrtype = "PTR" if host in POINTERS else "TXT"
    first = model.history[0][0] if model.history else revision
    of_zone = (
        "",
        f"/rrsets?{option}",
        f"/file?{option}",
        "/dnssec",
        "/delegation",
        "/reverse-records",
        f"/differences?from={first}",
    )
    for path in (
        "zones", "records", "history", "deleted-zones", "pools", "views", "reverse-records",
        f"history?zone={zone}", f"history/{revision}/reach", f"pools/pool.{zone}",
        f"rrsets/{host}/{rrtype}?{option}", f"resolver/explain?name={host}&type={rrtype}&{option}",
        *(f"zones/{zone}{each}" for each in of_zone),
    ):  # fmt: skip
        model.ask(name, f"GET /v1/{path}")


@step(1, ACCOUNTS)
def remove_account(model, name):
    require(name in model.tokens)
    model.send(ADMIN, f"DELETE /v1/accounts/{name}")
    model.note_role(name, None)
    del model.tokens[name], model.access[name], model.entered[Key("account", name=name)]


# The cluster


@step(15)
def rest(model):
    model.rest()


@step(2, ("0", "0", "40"))
def restart(model, downtime_days):
    model.site.stop(int(downtime_days) * 86_400)
    model.site.start()


@step(3)
def new_leader(model):
    model.say("MOVE-LEADER")


@step(2, ("on", "off"), ("console", ADMIN))
def recursion(model, state, sender):
    value = ["127.0.0.0/8"] if state == "on" else []
    line = f"SETTINGS access.recursion {json.dumps(value)}"
    _either(model, sender, line, "PUT /v1/settings/access.recursion", {"value": value})
