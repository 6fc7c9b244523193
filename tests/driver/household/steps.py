"""The steps that change devices, views, local names and whole settings, or go back in time.

A step says which facts its request is to add and to remove. Where it needs an existing entry, an
argument from PICKS chooses among those that there are.
"""

from collections.abc import Iterable
from functools import partial

from tests.driver import step as table
from tests.driver.household import world
from tests.driver.household.household import Household
from tests.driver.household.oracle import EVERYBODY, IDENTITY, Fact, select
from tests.driver.household.world import DEVICES, ID, MAC, NETWORKS
from tests.driver.verdicts import require

step = partial(table.step, tiers=(table.HOUSEHOLD,))

VIEWS = tuple(NETWORKS)
PICKS = tuple("0123456")
IDENTIFIERS = (
    "10.8.0.1", "10.9.0.2", "10.7.0.3", world.MAC_ADDRESS, MAC, ID, f"10.8.0.1,{MAC}",
    f"10.7.0.3,{ID}",
)  # fmt: skip
LOCAL_NAMES = "www.video.example", "*.video.example", "*.news.example", "ads.example"
LOCAL_RECORDS = "A=10.0.0.1", "A=10.0.0.2", "AAAA=fd00::1", "CNAME=chat.example", "PASS", "NXDOMAIN"
BLOCKED_NAMES = "recursion.policy.blocked_names"
SETTINGS = BLOCKED_NAMES, "device_rules", "local_names"


def pick(home: Household, number: str, *kinds: str) -> Fact:
    """Return one of the present facts of these *kinds*. End the step if there is none."""
    now_s = home.site.now_s()
    found = sorted(each for each in home.facts if each.kind in kinds and each.until_s > now_s)
    return require(found)[int(number) % len(found)]


# Devices and views


@step(5, DEVICES, IDENTIFIERS)
def device(home: Household, owner: str, identifiers: str) -> None:
    """Add a device, or replace its addresses."""
    values = identifiers.split(",")
    require(not any(each.value in values and each.owner != owner for each in home.facts))
    new = {Fact(owner, "identifier", each) for each in values}
    words = " ".join(values).replace(ID, f"id={ID}")
    if owner in home.owners():
        old = home.current(owner, "identifier")
        home.change(f"DEVICE set {home.name_of(owner)} {words}", new, old)
    else:
        name = _new_name(home, owner)
        home.change(f"DEVICE add {name.value} {words}", {*new, name})


def _new_name(home: Household, owner: str) -> Fact:
    """Return the name of a new device: its usual one, or else one that another device has left."""
    home.retire(owner)
    return Fact(owner, "name", require(next(filter(home.is_free, (owner, *DEVICES)), None)))


@step(2, DEVICES, (*DEVICES, "spare"), IDENTIFIERS[:4])
def replace(home: Household, owner: str, name: str, address: str) -> None:
    """Give a device another name and another address in one edit."""
    require(home.is_free(name) and home.is_free(address))
    body = {"name": name, "addresses": [address], "macs": [], "ids": []}
    new = Fact(owner, "name", name), Fact(owner, "identifier", address)
    old = home.current(owner, "name", "identifier")
    home.change((f"PUT /v1/devices/{home.name_of(owner)}", body), new, old)


@step(2, (*DEVICES, *VIEWS))
def reuse_name(home: Household, owner: str) -> None:
    """Give a device or a view a name that was left free."""
    verb, names = ("VIEW", VIEWS) if owner in VIEWS else ("DEVICE", DEVICES)
    new = Fact(owner, "name", require(next(filter(home.is_free, names), None)))
    line = f"{verb} rename {home.name_of(owner)} {new.value}"
    home.change(line, [new], home.current(owner, "name"))


def _rules_of_unnamed(facts: Iterable[Fact]) -> set[Fact]:
    return {each for each in facts if each.owner == world.UNNAMED and each.kind not in IDENTITY}


@step(1, DEVICES)
def name_client(home: Household, owner: str) -> None:
    """Name the unnamed client by its MAC address. Remove the device *owner* first if it exists."""
    require(home.is_free(world.UNNAMED_MAC))
    if owner in home.owners():
        remove(home, owner)
    name, old = _new_name(home, owner), _rules_of_unnamed(home.facts)
    new = {name, Fact(owner, "identifier", world.UNNAMED_MAC)}
    new |= {each._replace(owner=owner) for each in old}
    home.change(f"DEVICE add {name.value} {world.UNNAMED_MAC}", new, old)


@step(3, DEVICES, (*VIEWS, "-"))
def move(home: Household, owner: str, view: str) -> None:
    """Put a device into a view, or into none."""
    line, old = f"DEVICE set {home.name_of(owner)}", home.current(owner, "view")
    if view == "-":
        home.change(f"{line} no-view", remove=old)
    else:
        home.change(f"{line} view={home.name_of(view)}", [Fact(owner, "view", view)], old)


@step(2, VIEWS)
def view(home: Household, owner: str) -> None:
    """Add a view."""
    require(owner not in home.owners() and home.is_free(owner))
    home.change(f"VIEW add {owner} {NETWORKS[owner]}", [Fact(owner, "name", owner)])


@step(3, (*DEVICES, *VIEWS))
def rename(home: Household, owner: str) -> None:
    """Rename a device or a view."""
    verb, other = ("VIEW", f"old-{owner}") if owner in VIEWS else ("DEVICE", f"Old-{owner}")
    old = home.name_of(owner)
    new = Fact(owner, "name", other if old == owner else owner)
    require(home.is_free(new.value))
    home.change(f"{verb} rename {old} {new.value}", [new], home.current(owner, "name"))


@step(1, (*DEVICES, *VIEWS))
def remove(home: Household, owner: str) -> None:
    """Remove a device or a view."""
    verb = "VIEW" if owner in VIEWS else "DEVICE"
    home.change(f"{verb} remove {home.name_of(owner)}", remove=home.current(owner, "name"))


# Local names


def _local_fact(owner: str, name: str, record: str) -> Fact:
    rrtype, _, value = record.partition("=")
    return Fact(owner, "local", (name, rrtype, value))


def _view_option(home: Household, owner: str) -> str:
    return "" if owner == EVERYBODY else f"view={home.name_of(owner)}"


def _same_name(home: Household, fact: Fact) -> set[Fact]:
    return {each for each in home.current(fact.owner, "local") if each.value[0] == fact.value[0]}


def _can_coexist(records: set[Fact]) -> bool:
    return len(records) == 1 or all(each.value[1] in ("A", "AAAA") for each in records)


@step(3, ("add", "set"), (EVERYBODY, EVERYBODY, *VIEWS), LOCAL_NAMES, LOCAL_RECORDS)
def local(home: Household, verb: str, owner: str, name: str, record: str) -> None:
    """Add a local record, or make it the only one of its type."""
    new = _local_fact(owner, name, record)
    present = _same_name(home, new)
    old = {each for each in present if verb == "set" and each.value[1] == new.value[1]}
    require(_can_coexist(present - old | {new}))
    home.change(f"LOCAL {verb} {' '.join(new.value)} {_view_option(home, owner)}", [new], old)


@step(1, PICKS, LOCAL_NAMES, LOCAL_RECORDS)
def edit_local(home: Household, number: str, name: str, record: str) -> None:
    """Replace one local record."""
    old = pick(home, number, "local")
    new = _local_fact(old.owner, name, record)
    require(_can_coexist(_same_name(home, new) - {old} | {new}))
    body = {"name": name, "type": new.value[1], "value": new.value[2] or None}
    route = f"PUT /v1/local-names/{old.value[0]}?type={old.value[1]}"
    if old.value[2]:
        route += f"&value={old.value[2]}"
    if old.owner != EVERYBODY:
        body["view"] = home.name_of(old.owner)
        route += f"&view={body['view']}"
    home.change((route, body), [new], [old])


@step(2, PICKS)
def remove_local(home: Household, number: str) -> None:
    """Remove one local record."""
    old = pick(home, number, "local")
    home.change(f"LOCAL remove {' '.join(old.value)} {_view_option(home, old.owner)}", remove=[old])


# Whole settings


@step(2, (*SETTINGS, "recursion.policy.allowed_names", "devices", "views"))
def reorder(home: Household, setting: str) -> None:
    """Read a setting, and write it back in reverse order, which changes no answer."""
    rows = home.read("/v1/settings")["settings"]
    value = require(next(each["value"] for each in rows if each["name"] == setting))
    home.change((f"PUT /v1/settings/{setting}", {"value": value[::-1]}))


@step(1, DEVICES, ("name", "addresses"), IDENTIFIERS[:4])
def rewrite_devices(home: Household, owner: str, key: str, address: str) -> None:
    """Write the whole list of devices, with another name or another address for one of them."""
    name, rows = home.name_of(owner), home.read("/v1/settings")["settings"]
    items = next(each["value"] for each in rows if each["name"] == "devices")
    item = next(each for each in items if each["name"] == name)
    if key == "name":
        new = Fact(owner, "name", "spare")
        item.update(name=new.value)
    else:
        new = Fact(owner, "identifier", address)
        item.update(addresses=[address], macs=[], ids=[])
    require(home.is_free(new.value))
    home.change(
        ("PUT /v1/settings/devices", {"value": items}), [new], home.current(owner, new.kind)
    )


@step(1, SETTINGS, DEVICES, ("ads.example", "www.video.example"))
def overwrite(home: Household, setting: str, owner: str, name: str) -> None:
    """Replace a whole setting with one entry for *name*."""
    if setting == BLOCKED_NAMES:
        item, new = name, Fact(EVERYBODY, "block", name)
        old = select(home.facts, EVERYBODY, "block")
    elif setting == "local_names":
        item = {"name": name, "type": "A", "value": "10.0.0.1"}
        new = _local_fact(EVERYBODY, name, "A=10.0.0.1")
        old = {each for each in home.facts if each.kind == "local"}
    else:
        item = {"device": home.name_of(owner), "blocked_names": [name]}
        new = Fact(owner, "block", name)
        rules = (each for each in home.facts if each.kind not in IDENTITY)
        old = {each for each in rules if each.owner not in (EVERYBODY, *VIEWS)}
    home.change((f"PUT /v1/settings/{setting}", {"value": [item]}), [new], old)


# Time and history


@step(8, ("1", "10", "10", "60", "180", "660"))
def wait(home: Household, minutes: str) -> None:
    """Let time pass."""
    home.site.skip(int(minutes) * 60)


def _entries(facts: Iterable[Fact]) -> set[tuple]:
    """Return the entries that *facts* belong to. Changes of different entries are independent."""
    found = set()
    for owner, kind, value, *_ in facts:
        if kind in ("identifier", "name"):
            found |= {(kind, value), (owner, kind)}
        elif kind == "local":
            found.add((owner, kind, value[0]))
        elif kind in ("view", "safe_search", "aaaa"):
            found.add((owner, kind))
        else:
            found.add((owner, "service" if kind == "extra" else kind, value))
    return found


@step(12, ("1", "2", "2", "3", "4", "5", "8", "13", "21"))
def undo(home: Household, age: str) -> None:
    """Undo a change. That may be refused only if its entries have ended or changed since, or if
    their view or device was added, renamed or removed."""
    require(len(home.changes) >= int(age))
    (revision, before, after), *later = home.changes[-int(age) :]
    changed = require(before ^ after)
    # UNDO of DEVICE add only warns of a view that has listed the device since.
    gone = {each.owner for each in after} - {each.owner for each in before}
    require(not any(home.current(each, "view") - changed for each in gone))
    # Rules for the bare address of a named client are not modelled.
    undone = home.facts - (after - before) | (before - after)
    require(not _rules_of_unnamed(undone) or all(one.value != world.UNNAMED_MAC for one in undone))
    since = {fact for each in later for fact in each.before ^ each.after}
    may_fail = bool(_entries(changed) & _entries(since))
    may_fail |= any(each.until_s <= home.site.now_s() for each in changed)
    for first, second in ((changed, since), (since, changed)):
        named = {each.owner for each in first if each.kind == "name"}
        may_fail |= any(each.owner in named or each.value in named for each in second)
    home.change(f"UNDO {revision}", before - after, after - before, may_fail=may_fail)


@step(1, ("0", "30", "2000"))
def restart(home: Household, downtime_minutes: str) -> None:
    """Restart both nodes."""
    home.site.stop(int(downtime_minutes) * 60)
    home.site.start()


@step(1, ("1", "2", "5"))
def restore(home: Household, age: str) -> None:
    """Back the cluster up, and restore it as of its last change or an earlier one."""
    require(len(home.changes) >= int(age))
    del home.changes[len(home.changes) - int(age) + 1 :]
    revision, _, home.facts = home.changes[-1]
    home.site.restore(home.site.back_up(len(home.transcript)), None if age == "1" else revision)
    home.site.start()
    home.say("SETTINGS quiet false")
