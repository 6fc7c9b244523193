"""The steps that change the blocking rules of everybody, of a view or of a device."""

import time
from math import ceil, inf

from tests.driver.household import oracle, world
from tests.driver.household.household import Household
from tests.driver.household.oracle import DAYS, EVERYBODY, Fact, Period, Rules, select
from tests.driver.household.steps import PICKS, VIEWS, pick, step
from tests.driver.verdicts import check, require

GROUPS = *VIEWS, "kids", *world.DEVICES, "tablet", world.UNNAMED
OWNERS = *GROUPS, EVERYBODY, EVERYBODY, EVERYBODY, EVERYBODY
DOMAINS = (
    "video.example", "www.video.example", "ads.example", "news.example", "chat.example",
    world.SEARCH,
)  # fmt: skip
NAMES = *DOMAINS, "video.example", "*.video.example", "*.ads.example"
MINUTES = "10", "120", "900"
DURATIONS = "-", "-", *MINUTES
LIFT = "lift-own-rules"
KEEP = "-", LIFT
HOURS = "21:00-07:00", "01:00-14:00", "09:00-23:00"
WEEKS = {"mon-sun": DAYS, "sat,sun": DAYS[5:], "mon-fri": DAYS[:5]}
SUBJECTS = "all", "all", "name=video.example", "service=video", "service=chat", "list=adverts"
SWITCHES = {"safe-search": "safe_search", "filter-aaaa": "aaaa"}


def _clients(home: Household, owner: str) -> str:
    """Return the options that make a command change the layer of *owner*."""
    if owner == EVERYBODY:
        return ""
    if owner in VIEWS:
        return f"view={home.name_of(owner)}"
    return f"device={home.name_of(owner)}"


def _route(home: Household, action: str, owner: str) -> str:
    return f"POST /v1/blocking/{action}?force=true&{_clients(home, owner)}".removesuffix("&")


def _timed(home: Household, fact: Fact, minutes: str, keep: str) -> tuple[Fact, str]:
    """Return *fact* with its end and its reach, and the options that say so."""
    words = _clients(home, fact.owner)
    if minutes != "-":
        fact = fact._replace(until_s=ceil(home.site.now_s()) + int(minutes) * 60)
        words = f"for {minutes}m {words}"
    if keep == LIFT:
        words = f"{words} {keep}"
    else:
        has_higher_layers = fact.owner in (EVERYBODY, *VIEWS)
        fact = fact._replace(keeps_own_rules=has_higher_layers and fact.kind != "block")
    return fact, words


def _check_lifted_are_named(home: Household, new: Fact, reply: str) -> None:
    """Check that *reply* names every view and device that would still block a name by a rule of its
    own if the exception or pause *new* had kept own rules."""
    kept = home.facts - {new} | {new._replace(keeps_own_rules=True)}
    for owner in home.owners() if new in home.facts else ():
        rules = home.rules_of(owner)
        blocks = rules.of("block", "period", "service", "list")
        others = {each for each in blocks if each.owner != owner and each.value != world.ALLOW_LIST}
        plain = Rules(home.facts - others, rules.layers, rules.now_s)
        keeping = Rules(kept - others, rules.layers, rules.now_s)
        for name in world.HOSTS:
            if oracle.is_blocked(keeping, name, [name]) > oracle.is_blocked(plain, name, [name]):
                is_named = home.name_of(owner) in reply
                check(is_named, "lifted rules are named", f"{owner} now gets {name}")


# Single names


def _entries_of(home: Household, owner: str, name: str) -> set[Fact]:
    return {each for each in home.current(owner, "allow", "block") if each.value == name}


def _put_on_top(new: Fact, present: set[Fact]) -> tuple[set[Fact], set[Fact]]:
    """Return the entries to add and to remove, so that *new* decides about its name until it ends.
    It is not needed if a longer entry has the same effect, and none has the opposite one."""
    longer = {each for each in present if each.until_s > new.until_s}
    is_contested = any(each.kind != new.kind for each in longer)
    if new in {each._replace(until_s=new.until_s) for each in longer} and not is_contested:
        return set(), present - longer
    return {new}, present - longer


@step(22, ("block", "allow"), OWNERS, NAMES, DURATIONS, KEEP)
def name(home: Household, kind: str, owner: str, domain: str, minutes: str, keep: str) -> None:
    """Block or allow a name."""
    new, words = _timed(home, Fact(owner, kind, domain), minutes, keep)
    added, old = _put_on_top(new, _entries_of(home, owner, domain))
    if added <= old and all(each.kind == kind for each in old):
        added = old = set()  # The name is listed for long enough, so nothing may change.
    elif (kind, owner, minutes, keep) == ("block", EVERYBODY, "-", LIFT):
        for other in home.owners():
            old |= select(_entries_of(home, other, domain), other, "allow")
    reply = home.change(f"{kind.upper()} add {domain} {words} force", added, old)
    if kind == "allow":
        _check_lifted_are_named(home, new, reply)


@step(5, PICKS, ("block", "allow"), MINUTES, KEEP)
def name_again(home: Household, number: str, kind: str, minutes: str, keep: str) -> None:
    """Add a temporary entry for a name that has one already."""
    old = pick(home, number, "allow", "block")
    name(home, kind, old.owner, old.value, minutes, keep)


@step(2, PICKS, ("block", "allow"), NAMES)
def name_for_listed(home: Household, number: str, kind: str, domain: str) -> None:
    """Name a device that a view lists. The rule is for the device, and not for the view."""
    name(home, kind, pick(home, number, "view").owner, domain, "-", "-")


def _end(entry: Fact) -> str:
    if entry.until_s == inf:
        return "never"
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(entry.until_s))


@step(3, PICKS, NAMES, DURATIONS)
def edit_name(home: Household, number: str, domain: str, minutes: str) -> None:
    """Replace one entry, as the web page does."""
    old = pick(home, number, "allow", "block")
    new, _ = _timed(home, Fact(old.owner, old.kind, domain), minutes, "-")
    body = {"names": [domain]}
    body |= {"replaces": old.value, "replaces_until": _end(old)}
    if minutes != "-":
        body["duration_s"] = int(minutes) * 60
    edited = {each for each in home.facts if each[:4] == old[:4]}
    added, covered = _put_on_top(new, _entries_of(home, old.owner, domain) - edited)
    home.change((_route(home, old.kind, old.owner), body), added, covered | edited)


@step(5, PICKS, ("one", "all"))
def remove_name(home: Household, number: str, extent: str) -> None:
    """Remove a name's entries of one kind: those with one end, or all."""
    old = pick(home, number, "allow", "block")
    entries = {each for each in home.facts if each[:3] == old[:3]}
    request = f"{old.kind.upper()} remove {old.value} {_clients(home, old.owner)}"
    if extent == "one":
        entries = {each for each in entries if each.until_s == old.until_s}
        body = {f"{old.kind}ed": [old.value], "until": _end(old)}
        request = _route(home, "remove", old.owner), body
    home.change(request, remove=entries)


# Lists and services


def _lower_rules(home: Household, owner: str) -> Rules:
    rules = home.rules_of(owner)
    return Rules(home.facts, rules.layers[:-1], rules.now_s)


def _uses(home: Household, owner: str, title: str) -> list[Fact]:
    """Return the rules with the list *title* that a switch of *owner* applies to."""
    facts = home.facts if owner == EVERYBODY else home.rules_of(owner).facts
    periods = [each for each in facts if each.kind == "period" and each.value.value == title]
    return periods + [each for each in facts if each[1:3] == ("list", title)]


@step(7, OWNERS, tuple(world.LISTS))
def toggle_list(home: Household, owner: str, title: str) -> None:
    """Add a list, or remove it. Its switch goes with its last use, or with everybody's."""
    rule, switch = Fact(owner, "list", title), Fact(owner, "disabled", title)
    kind = "allow" if title == world.ALLOW_LIST else ""
    words = f"{home.url(title)} {kind} {_clients(home, owner)}"
    if rule not in home.facts:
        require(switch not in home.facts)
        home.change(f"LIST add {words}", [rule])
    elif owner == EVERYBODY or _uses(home, owner, title) == [rule]:
        home.change(f"LIST remove {words}", remove=[rule, switch])
    else:
        home.change(f"LIST remove {words}", remove=[rule])


@step(5, OWNERS, tuple(world.LISTS))
def switch_list(home: Household, owner: str, title: str) -> None:
    """Switch a list off, or on again."""
    switch, words = Fact(owner, "disabled", title), f"{home.url(title)} {_clients(home, owner)}"
    if switch in home.facts:
        require(owner == EVERYBODY or switch._replace(owner=EVERYBODY) not in home.facts)
        home.change(f"LIST enable {words}", remove=[switch])
    else:
        require(_uses(home, owner, title))
        home.change(f"LIST disable {words}", [switch])


@step(10, ("add", "remove"), OWNERS, tuple(world.SERVICES))
def service(home: Household, verb: str, owner: str, title: str) -> None:
    """Block or unblock a service. If it is inherited, that ends or begins an exemption."""
    rule, exemption = Fact(owner, "service", title), Fact(owner, "exempt", title)
    line, lower = f"SERVICE {verb} {title} {_clients(home, owner)}", _lower_rules(home, owner)
    below = [one for one in lower.of("service") if one.value == title and not lower.is_exempt(one)]
    is_lasting = any(each.until_s == inf for each in below)
    is_in_force = any(not lower.has_extra_time(each, title) for each in below)
    temporary = _temporary(home, owner, title)
    if verb == "add" and is_lasting and is_in_force and exemption in home.facts:
        home.change(line, remove=[exemption, *temporary])
    elif verb == "add":
        home.change(line, [rule], [exemption, *temporary])
    elif rule in home.facts or select(temporary, owner, "service"):
        home.change(line, remove=[rule, *temporary])
    else:
        require((is_lasting or is_in_force) and exemption not in home.facts)
        home.change(line, [exemption], temporary)


def _temporary(home: Household, owner: str, title: str) -> set[Fact]:
    facts = home.current(owner, "service", "extra")
    return {each for each in facts if each.value == title and each.until_s < inf}


@step(8, ("add", "remove"), OWNERS, tuple(world.SERVICES), MINUTES)
def timed_service(home: Household, verb: str, owner: str, title: str, minutes: str) -> None:
    """Block or allow a service temporarily."""
    kind, rules = "service" if verb == "add" else "extra", home.rules_of(owner)
    blocked = [each.value for each in rules.of("service")]
    require(verb == "add" or title in blocked + [each.value.value for each in rules.of("period")])
    new = Fact(owner, kind, title, ceil(home.site.now_s()) + int(minutes) * 60)
    present = _temporary(home, owner, title)
    longer = sorted((each for each in present if each.until_s > new.until_s), key=lambda f: f[3])
    is_needed = longer[0].kind != kind if longer else new._replace(until_s=inf) not in home.facts
    line = f"SERVICE {verb} {title} for {minutes}m {_clients(home, owner)}"
    home.change(line, [new] if is_needed else [], present.difference(longer))


# Schedules and pauses


def _period_words(home: Household, rule: Fact) -> str:
    hours, days, kind, value = rule.value
    subject = {"all": "all", "list": home.url(value)}.get(kind, f"{kind}={value}")
    return f"{hours} {','.join(days)} {subject} {_clients(home, rule.owner)}"


@step(7, GROUPS, HOURS, tuple(WEEKS), SUBJECTS)
def period(home: Household, owner: str, hours: str, week: str, subject: str) -> None:
    """Add a period to a schedule."""
    kind, _, value = subject.partition("=")
    new = Fact(owner, "period", Period(hours, WEEKS[week], kind, value))
    home.change(f"BLOCKING schedule add {_period_words(home, new)}", [new])


@step(2, PICKS, HOURS, tuple(WEEKS))
def edit_period(home: Household, number: str, hours: str, week: str) -> None:
    """Change the hours and the days of a period."""
    old = pick(home, number, "period")
    require(sum(each.value[:2] == old.value[:2] for each in home.current(old.owner, "period")) == 1)
    new = old._replace(value=old.value._replace(hours=hours, days=WEEKS[week]))
    line = f"BLOCKING schedule set {old.value.hours} {','.join(old.value.days)} to {hours}"
    home.change(f"{line} on={week} {_clients(home, old.owner)}", [new], [old])


@step(2, PICKS)
def remove_period(home: Household, number: str) -> None:
    """Remove a period."""
    old = pick(home, number, "period")
    home.change(f"BLOCKING schedule remove {_period_words(home, old)}", remove=[old])


@step(5, OWNERS, MINUTES[:2], KEEP)
def pause(home: Household, owner: str, minutes: str, keep: str) -> None:
    """Begin a pause, in place of any earlier one."""
    new, words = _timed(home, Fact(owner, "pause"), minutes, keep)
    reply = home.change(f"BLOCKING pause {words}", [new], select(home.facts, owner, "pause"))
    _check_lifted_are_named(home, new, reply)


@step(4, GROUPS, MINUTES[:2])
def more_time(home: Household, owner: str, minutes: str) -> None:
    """Put off the present or the next bedtime."""
    rules = home.rules_of(owner)
    start_s = require(oracle.next_bedtime_s(home.facts, rules.layers, rules.now_s))
    new = Fact(owner, "more_time", until_s=ceil(start_s) + int(minutes) * 60)
    line = f"BLOCKING more-time for {minutes}m {_clients(home, owner)}"
    home.change(line, [new], select(home.facts, owner, "more_time"))


@step(3, PICKS)
def resume(home: Household, number: str) -> None:
    """End a pause and the extra time."""
    owner = pick(home, number, "pause", "more_time").owner
    old = select(home.facts, owner, "pause") | home.current(owner, "more_time")
    home.change(f"BLOCKING resume {_clients(home, owner)}", remove=old)


# Safe search and the AAAA filter


@step(6, tuple(SWITCHES), OWNERS, ("on", "off", "default"))
def switch(home: Household, word: str, owner: str, state: str) -> None:
    """Turn safe search or the AAAA filter on or off, or follow the layer below."""
    is_default = state == "default" or (owner, state) == (EVERYBODY, "off")
    new = [] if is_default else [Fact(owner, SWITCHES[word], state == "on")]
    line = f"BLOCKING {word} {state} {_clients(home, owner)}"
    home.change(line, new, home.current(owner, SWITCHES[word]))


@step(3, OWNERS, DOMAINS)
def toggle_aaaa_name(home: Household, owner: str, domain: str) -> None:
    """Turn the AAAA filter on or off for one domain."""
    rule, words = Fact(owner, "aaaa_name", domain), f"{domain} {_clients(home, owner)}"
    if rule in home.facts:
        home.change(f"BLOCKING filter-aaaa off {words}", remove=[rule])
    else:
        home.change(f"BLOCKING filter-aaaa on {words}", [rule])
