"""The rules about whole nodes at rest. Each function describes a violation, or returns ''."""

import re
from functools import partial

from dns_node.dns.zone.owner import BlockList, parse_owner
from tests.driver import names, oracle
from tests.driver.cluster_site import run_command
from tests.driver.exports import find_export_difference
from tests.driver.picture import Key
from tests.driver.verdicts import check

DAY_S = 86_400
REMEDIES = (
    r"LOAD \S+ replace force",
    r"DELEGATE \S+(?= updates)",
    r"DELEGATE \S+ manual",
)
"""The commands that alarms name after a request has taken a zone from its file, or removed a
delegation."""


def find_incomplete_catalog(site, judge) -> str:
    """The catalog lists for each client exactly the zones that it is served. Uploaded block lists
    are internal."""
    picture = judge.read()
    if picture.setting("transfers.catalog") != names.CATALOG:
        return ""
    facts = picture.zones.get(names.CATALOG)
    zones = [each for each in picture.zones if not each.endswith((".invalid", names.CATALOG))]
    zones = [x for x in zones if parse_owner(picture.facts[Key("zone", x)]) != BlockList()]
    for chain in (), *(oracle.chain_of_view(picture, view) for view in picture.views()):
        contents = oracle.contents_of(facts, chain) if facts else {}
        listed = {min(value.values)[:-1] for key, value in contents.items() if key[1] == "PTR"}
        if wrong := listed ^ {each for each in zones if oracle.is_visible(picture, each, chain)}:
            return f"for {chain}, the catalog differs in {sorted(wrong)[:5]}"
    return ""


def find_stale_secondary(site, judge) -> str:
    """The secondary has been notified of each change."""
    picture, known = judge.read(), site.secondary.serials
    if names.SECONDARY not in str(picture.setting("transfers.notify")) or site.secondary.is_cut_off:
        return ""
    public = (zone for zone in picture.zones if oracle.is_visible(picture, zone, ()))
    zones = [zone for zone in public if known.get(f"{zone}.") != picture.serials[zone]]
    behind = [zone for zone in zones if site.serial(0, zone)]
    return f"the secondary is behind in {len(behind)} zones, such as {behind[0]}" if behind else ""


def find_stale_copy(site, judge) -> str:
    """The cluster has each version that a working primary has announced."""
    picture = judge.read()
    for primary in site.primaries:
        if primary.address in str(picture.setting("transfers.secondaries")) and not primary.is_down:
            wanted = {primary.catalog: 1} | primary.announced
            if behind := [z for z, new in wanted.items() if picture.serials.get(z[:-1], 0) < new]:
                return f"{len(behind)} of {len(wanted)} zones are not current, such as {behind[0]}"
    return ""


SPREADING = {
    "copies are complete": find_stale_copy,
    "the catalog is complete": find_incomplete_catalog,
    "secondary servers are notified": find_stale_secondary,
}


def _has_dead_member(picture, subject: str) -> bool:
    """Return whether the alarm is about a pool that checks an address at which nobody listens."""
    found = re.fullmatch(r"pool (\S+)\. (?:all-)?down", subject)
    pool = found and picture.facts.get(Key("pool", picture.zone_of(found[1]), found[1]))
    return bool(pool) and any(each.address not in names.POOL_MEMBERS for each in pool.checked)


def _has_lasting_cause(picture, subject: str) -> bool:
    """Return whether a request has stored what the alarm is about, and that may fail for good: it
    names a server that does not exist, for example."""
    kind, _, name = subject.removesuffix(".").rpartition(" ")
    zone, stored = picture.zone_of(name), str(picture.settings[1])
    causes = {
        "acme": "acme.names" in stored,
        "policy": any(each in stored for each in ("_lists", "services", "policy.zones")),
        "alias": Key("records", zone, name, "ALIAS") in picture.facts,
        "pool": Key("pool", zone, name) in picture.facts or _has_dead_member(picture, subject),
        "copy": name in str(picture.setting("transfers.secondaries")) and name in names.FORWARD,
        "zone": kind == "zone check" and picture.has_zone(name),
    }
    return subject == "ineffective settings" or causes.get(subject.split()[0], False)


def find_alarms(site, judge) -> str:
    """No alarm is left without a cause, and a node without one says that it is healthy."""
    picture, alarms = judge.read(), site.alarms()
    left = [
        f"{subject}: {text}" for subject, text in alarms if not _has_lasting_cause(picture, subject)
    ]
    states = [] if alarms else [site.document("STATUS", n) for n in site.nodes]
    return "\n".join(left or [f"not healthy: {s['alarms']}" for s in states if not s["healthy"]])


def finish(run) -> None:
    """End all faults, do what the alarms say, and check the rules that take longer."""
    site, judge = run.site, run.judge
    alarms = partial(find_alarms, site, judge)
    for primary in site.primaries:
        primary.is_down = False
    site.pool_members.down.clear()
    for key in judge.picture.keys("signing"):  # A manual rollover rightly waits, with an alarm.
        site.say(f"DNSSEC {key.zone} automatic")
    if "zone files" in alarms():  # So does a file whose change was undone.
        site.say("LOAD followed.zone")
    for zone in run.file_zones if "file conflicts" in alarms() else ():
        site.say(f"ZONE resolve {zone} served")
    if "key export" in alarms():  # And a renewed key.
        run_command(site.cluster, "key", "export", "-", "--passphrase-file", "-")
    for remedy in (each for pattern in REMEDIES for each in re.findall(pattern, alarms())):
        site.say(remedy)
    judge.accept()
    if alarms():
        site.run_for(60)
    for _ in range(2):  # The next step of a rollover waits for the registry.
        if alarms():
            run.pass_time(2 * DAY_S)
    site.wait_until(alarms, "every alarm ends", 12)
    run.check_at_rest()
    problem = find_export_difference(site, judge.picture, run.transcript)
    check(not problem, "an export is complete, or says what it lacks", problem)
    run.check_step()
