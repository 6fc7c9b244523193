"""Draws a sequence of steps, and plays it on a new cluster."""

import os
import re
import traceback
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from math import inf
from pathlib import Path

from tests.driver import changes, faults, rules  # noqa: F401  # They declare the steps.
from tests.driver.caches import Caches
from tests.driver.exports import find_export_difference
from tests.driver.promises import SERVED, Promises
from tests.driver.requests import ZONES, Requests
from tests.driver.site import DISK_OCTETS, START_S, Site
from tests.driver.step import KINDS, NODE
from tests.driver.violation import ViolationError, check
from tests.simulator.namespace import FOLDER, mount_disk, run_isolated
from tests.simulator.running import simulating, simulation, world
from tests.simulator.simulation import UPTIME_S

HOUR_S, DAY_S = 3600, 86_400
SPREAD_S = 90
"""The time within which a change reaches catalogs, secondary servers and secondary zones."""
AWAKE_S = 12
"""While a long time passes, the cluster runs for this long after each jump."""
OPENING = (
    f"DNSSEC {ZONES[0]} on separate",
    "VIEW add kids 192.0.2.0/24",
    "DEVICE add Tablet 192.0.2.20",
    "ROUTE add @regional 192.0.2.53",
)
"""Creates some of the things that the examples of the verbs refer to."""
FILE_ZONES = ("shop.example",)
REMEDIES = r"LOAD \S+ replace force", r"DELEGATE \S+(?= updates)"
"""The commands that alarms name after a request has taken a zone from its file, or removed a
delegation."""
FAULTY_STEPS = 12
"""Faults end this often, or most requests would only wait for their time-outs."""
LARGE_EVERY = 4
"""Every seed that is a multiple of this has few steps, with hundreds of zones."""
LARGE_OPENINGS = ("load_zones", "serve_secondary", "rest"), (*["follow_primary"] * 3, "rest")


@dataclass
class Plan:
    """A cluster, whose node 0 follows one file for all *file_zones*, and the *steps* to take."""

    steps: list[list]
    seed: int = 0
    nodes: int = 1
    file_zones: Sequence[str] = FILE_ZONES


@dataclass
class Outcome:
    """The *rule* that step number *taken* broke, or ''. Equal fingerprints mean an exact replay."""

    rule: str = ""
    details: str = ""
    taken: int = 0
    fingerprint: int = 0
    simulated_s: float = 0.0
    transcript: list[str] = field(default_factory=list)


def draw(seed: int) -> Plan:
    """Return a random plan. Each seed leaves out some kinds of steps and favours others, because
    faults hide in long runs of a few features."""
    rng, is_large = Requests(seed), seed % LARGE_EVERY == 0
    kinds = [each for each in KINDS.values() if is_large or not each.is_large]
    limit = 4 if is_large else inf
    weights = [min(each.weight, limit) * (2 if each.is_large else 1) for each in kinds]
    weights = [each * rng.choice((0, 1, 1, 3)) for each in weights]
    first = [KINDS[name] for name in rng.choice(LARGE_OPENINGS)] if is_large else []
    drawn = rng.choices(kinds, weights, k=15 if is_large else 200)
    steps = [each.draw(rng) for each in (*first, *drawn)]
    file_zones = [*FILE_ZONES, *["parked.example"] * (rng.random() < 0.05)]
    return Plan(steps, seed, rng.choice((1, 1, 3)), file_zones)


class Run:
    """The state of one run, which the steps share."""

    def __init__(self, plan: Plan, transcript: list[str]):
        self.site = Site(plan.nodes, transcript)
        self.promises, self.caches = Promises(self.site), Caches(self.site)
        self.file_zones, self.file_address = plan.file_zones, changes.ADDRESSES[0]
        self.disturbed_zones: set[str] = set()
        """The zones that drawn requests may have taken from their file."""
        self.update_id = 0
        self.loaded = 0
        """The number of zones that `load_zones` has loaded."""
        self.backed_up: dict[str, str] | None = None
        """The promises at the time of the last backup."""

    def begin(self) -> None:
        """Start the cluster, and give it its first zones."""
        site, file = self.site, str(FOLDER / "followed.zone")
        os.chdir(FOLDER)  # The examples name the next file.
        Path("example.com.zone").write_text(f"$TTL 600\n{changes.HEAD}www A 192.0.2.1\n")
        changes.write_zone_file(DAY_S, self.file_address)
        files = [{"file": file, "origin": zone} for zone in self.file_zones]
        site.cluster.config["nodes"]["0"]["zone_files"] = files
        site.cluster.write_config()
        self.end_faults()
        site.token = site.cluster.done_with_keys(0, "ACCOUNT add driver administrator").lines[0]
        for zone in (*ZONES[:2], changes.SCRIPTED):
            site.cluster.done(0, f"ZONE add {zone}")
            for host in "www", "home":
                site.cluster.done(0, f"ADD: {host}.{zone} {DAY_S} A 10.0.0.7")
        for line in OPENING:
            site.cluster.done(0, line)
        self.promises.addresses = {f"edited.{zone}": self.file_address for zone in self.file_zones}
        self.check_at_rest()

    def begin_again(self) -> None:
        """Go on with a cluster that `restore` or `recover` has made."""
        self.end_faults()
        self.site.say(0, "SETTINGS quiet false")
        self.disturbed_zones |= {*self.file_zones}
        for zone in ZONES:
            self.caches.forget(zone)
        self.check_at_rest()

    def note_drawn(self, n: int, request: str, reply: str, *, is_decided: bool) -> None:
        """Take into account a drawn request that node *n* has not refused."""
        self.promises.note_drawn(n, request, is_decided=is_decided)
        is_undo = "undo" in request.lower()
        if is_undo:
            self.promises.forget_scripts()
        for zone in (each for each in (*ZONES, *self.file_zones) if each in request or is_undo):
            self.disturbed_zones.add(zone)
            if "force" in request or "warning" in reply:
                self.caches.forget(zone)

    def take(self, name: str, *arguments) -> None:
        """Take one step."""
        kind = KINDS[name]
        if kind.arguments[:1] == (NODE,):
            arguments = arguments[0] % len(self.site.nodes), *arguments[1:]
        kind.take(self, *arguments)
        problem = rules.find_internal_error(self.site)
        check(not problem, "there is no internal error", problem)

    def end_faults(self) -> None:
        """Repair the machines, and wait for the cluster."""
        site = self.site
        simulation().cancel_after_turns()
        for process in simulation().processes():
            process.stalled_until_s = 0.0
        site.cluster.heal()
        for n in site.nodes:
            site.cluster.machines[n].ahead_s = 0.0
            mount_disk(site.cluster.data_dir(n), DISK_OCTETS)
            site.start(n)
        site.wait_until(self._find_unready, "the cluster returns after faults", START_S)

    def _find_unready(self) -> str:
        site = self.site
        for n in site.nodes:
            if "was removed" in str((site.document(n, "STATUS") or {}).get("alarms")):
                site.erase(n)
            site.start(n)
        return rules.find_disagreement(site)

    def check_promises(self) -> None:
        """End the faults, and check that what got OK is served."""
        self.end_faults()
        self.site.wait_until(self.promises.find_broken, SERVED, AWAKE_S)

    def check_at_rest(self) -> None:
        """End the faults of the cluster, but not those of other servers, and check the rules."""
        site = self.site
        self.check_promises()
        site.wait_until(self.promises.find_dropped_lines, "no piped line is dropped", 60)
        self.promises.settle()
        for rule, find_problem in {
            "copies are complete": rules.find_stale_copy,
            "the catalog is complete": rules.find_incomplete_catalog,
            "secondary servers are notified": rules.find_stale_secondary,
        }.items():
            site.wait_until(partial(find_problem, site), rule, SPREAD_S)
        self._check_signatures()

    def _check_signatures(self) -> None:
        self.caches.look()
        for zone in ZONES:
            if problem := self.caches.find_bogus(zone):
                alarms = [
                    (self.site.document(n, "STATUS") or {}).get("alarms") for n in self.site.nodes
                ]
                check(zone in str(alarms), "signed zones validate", problem)

    def pass_time(self, seconds: float) -> None:
        """Let a long time pass, in jumps that are short at first and at most a day."""
        jump_s = HOUR_S / 2
        while seconds > 0:
            simulation().skip(jump_s := min(2 * jump_s, DAY_S, seconds))
            world().clock.sleep(AWAKE_S)
            self._check_signatures()
            seconds -= jump_s

    def finish(self) -> None:
        """End all faults, and check the rules that take longer."""
        site = self.site
        self.check_at_rest()
        for primary in site.primaries:
            primary.is_down = False
        for zone in ZONES:  # A manual rollover rightly waits for the operator, with an alarm.
            site.say(site.nodes[0], f"DNSSEC {zone} automatic")
        if "zone files" in rules.find_alarms(site):  # So does a file whose change was undone.
            site.say(0, f"LOAD {FOLDER / 'followed.zone'}")
        for zone in self.file_zones:  # So does a conflict between a file and other changes.
            if "file conflicts" in rules.find_alarms(site):
                site.say(0, f"ZONE resolve {zone} served")
        if "key export" in str(site.document(0, "STATUS")["alarms"]):  # And a renewed key.
            site.command(0, "key", "export", "-", "--passphrase-file", "-")
        for remedy in REMEDIES:
            if found := re.search(remedy, rules.find_alarms(site)):
                site.say(0, found[0])
        if rules.find_alarms(site):
            world().clock.sleep(60)
        if rules.find_alarms(site):
            self.pass_time(2 * DAY_S)
        if "rollover" in rules.find_alarms(site):  # Its next step waits for the registry.
            self.pass_time(2 * DAY_S)
        site.wait_until(partial(rules.find_alarms, site), "every alarm ends", AWAKE_S)
        self.check_at_rest()
        problem = find_export_difference(site, list(self.promises.addresses))
        check(not problem, "an export is complete, or says what it lacks", problem)
        self.take("sleep", 0)


def _play(fields: dict) -> dict:
    plan, outcome = Plan(**fields), Outcome()
    with simulating(plan.seed) as running:
        run = Run(plan, outcome.transcript)
        try:
            run.begin()
            for each in plan.steps:
                outcome.taken += 1
                outcome.transcript.append(f"{running.now_s - UPTIME_S:.3f} {each}")
                run.take(*each)
                if outcome.taken % FAULTY_STEPS == 0:
                    run.end_faults()
            run.finish()
        except Exception as error:
            is_verdict = isinstance(error, ViolationError)
            found = error.args if is_verdict else ("the driver can go on", traceback.format_exc())
            outcome.rule, outcome.details = found
            world().clock.sleep(1)  # The last log lines are still on their way.
            for n, process in run.site.cluster.processes.items():
                outcome.transcript += (f"log {n}: {line}" for line in process.err.since()[-30:])
        outcome.fingerprint, outcome.simulated_s = running.fingerprint, running.now_s - UPTIME_S
    return vars(outcome)


def play(plan: Plan) -> Outcome:
    """Take the steps of *plan*, up to the first violation."""
    return Outcome(**run_isolated(_play, vars(plan)))


def shorten(plan: Plan, outcome: Outcome) -> tuple[Plan, Outcome]:
    """Return a plan with fewer steps that breaks the same rule, and its outcome."""
    steps = plan.steps[: outcome.taken]
    size = len(steps)
    while size > 1:
        size = (size + 1) // 2
        for start in reversed(range(0, len(steps), size)):
            fewer = steps[:start] + steps[start + size :]
            if (tried := play(replace(plan, steps=fewer))).rule == outcome.rule:
                steps, outcome = fewer[: tried.taken], tried
    return replace(plan, steps=steps), outcome
