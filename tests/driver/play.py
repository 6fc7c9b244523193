"""Draws and plays a plan, and shortens one that breaks a rule."""

import time
import traceback
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from random import Random

import dns.message

from tests.driver import changes, clocks, faults, names, recovery, rules, whole  # noqa: F401
from tests.driver.household import rule_steps  # noqa: F401
from tests.driver.household.household import Household
from tests.driver.requests import Requests
from tests.driver.run import DONE, Run
from tests.driver.step import CLOCKS, FAST, FAULTS, HOUSEHOLD, KINDS, LARGE, NODE, parse_steps
from tests.driver.verdicts import NotDoneError, ViolationError
from tests.simulator.namespace import run_isolated
from tests.simulator.running import simulating
from tests.simulator.simulation import UPTIME_S

RICH = f"""
    SETTINGS access.recursion add 10.0.0.0/8; VIEW add floor {names.NETWORKS["floor"]};
    VIEW set office zones add corp.example; DEVICE add Tablet {names.TABLET};
    DEVICE add Phone id={names.ROAMING_ID} roaming;
    SETTINGS acme.directory https://ca.example/directory?apikey={names.URL_KEY};
    ADD: www.firm.example 300 A 192.0.2.1; ADD: www.firm.example 3600 A 10.0.0.1 view=office;
    ADD: db.firm.example 300 TXT memo-db-firm-example; ADD: www.lab.firm.example 300 A 10.1.0.1;
    ADD: www.shop.example 3600 A 192.0.2.2; ADD: db.shop.example 300 A 10.1.0.1 view=guests;
    ADD: db.shop.example 60 TXT memo-db-shop-example view=floor; HIDE www.shop.example view=floor;
    ADD: www.corp.example 300 A 10.0.0.2; COMMENT www.corp.example A memo-www-corp-example;
    ADD: cdn.shop.example 60 ALIAS {names.OUTSIDE_TARGET}.; DNSSEC firm.example on;
    POOL add pool.shop.example {" ".join(names.POOL_MEMBERS[:2])} check=tcp:80;
    REVERSE firm.example on 192.0.2.0/24 10.0.0.0/8; BLOCK add ads.provider.example view=guests
"""
"""The data with which a drawn plan about zones begins."""
VARIANTS = (
    "ZONE suspend firm.example",
    "ZONE lower-ttls firm.example 30",
    "DELEGATE lab.firm.example",
    f"SETTINGS transfers.catalog {names.CATALOG}",
    f"POOL set pool.shop.example {names.POOL_MEMBERS[2]} place=office",
    "ZONE remove shop.example force",
)
"""Each of these follows `RICH` in a third of the plans of the fast tier."""
OPENINGS = {
    LARGE: ("load_zones 0 400; rest", "follow_primary 0 0 400 10; follow_primary 0 1 20 86400"),
    HOUSEHOLD: (Household.OPENING,),
}
STEPS = {FAST: 300, FAULTS: 200, LARGE: 15, CLOCKS: 100, HOUSEHOLD: 120}
NODES = {FAST: (0,), FAULTS: (1, 1, 3), LARGE: (1, 1, 3), CLOCKS: (2,), HOUSEHOLD: (2,)}
FAULTY_STEPS = 12
"""Faults end this often, or most requests would only wait for their time-outs."""


@dataclass
class Plan:
    """The *steps* to take, and how many more to draw. The fast tier has no whole *nodes*. Node 0
    follows one file for all *file_zones*."""

    tier: str
    steps: list[list]
    drawn: int = 0
    seed: int = 0
    nodes: int = 0
    file_zones: Sequence[str] = (names.FILED,)


@dataclass
class Outcome:
    """The *steps* that were taken, the kinds of those that were *done*, and the *rule* that the
    last one broke, or ''. Equal fingerprints mean an exact replay."""

    steps: list[list] = field(default_factory=list)
    done: list[str] = field(default_factory=list)
    rule: str = ""
    details: str = ""
    requests: int = 0
    accepted: int = 0
    processor_s: float = 0.0
    fingerprint: int = 0
    transcript: list[str] = field(default_factory=list)


def written(tier: str, text: str, **options) -> Plan:
    """Return the plan with the steps in *text*."""
    return Plan(tier, parse_steps(text, tier), **{"nodes": NODES[tier][0]} | options)


def draw(tier: str, seed: int, count: int = 0) -> Plan:
    """Return a plan whose steps are drawn while it is played, from what exists then."""
    rng = Random(seed)
    opening = rng.choice(OPENINGS.get(tier, (RICH,)))
    file_zones = [names.FILED, *["parked.example"] * (rng.random() < 0.1)]
    variants = [each for each in VARIANTS if tier == FAST and rng.random() < 1 / 3]
    steps = parse_steps(";".join([opening, *variants]), tier)
    return Plan(tier, steps, count or STEPS[tier], seed, rng.choice(NODES[tier]), file_zones)


def _steps_of(plan: Plan, run):
    """Each seed leaves out some rare kinds of steps and favours others, because faults hide in long
    runs of a few features."""
    yield from plan.steps
    rng, kinds = Requests(plan.seed, is_whole=bool(plan.nodes)), list(KINDS[plan.tier].values())
    limit, least = (4, 0) if plan.tier == LARGE else (1000, plan.tier == HOUSEHOLD)
    weights = [min(k.weight, limit) * rng.choice((least or k.weight > 10, 1, 1, 3)) for k in kinds]
    for kind in rng.choices(kinds, weights, k=plan.drawn):
        rng.picture = run.picture
        yield kind.draw(rng)


def _take(plan: Plan, run, name: str, *arguments) -> bool:
    kind = KINDS[plan.tier][name]
    if kind.arguments[:1] == (NODE,):
        arguments = arguments[0] % len(run.site.nodes), *arguments[1:]
    try:
        kind.take(run, *arguments)
    except NotDoneError:
        return False
    return True


def _play(fields: dict) -> dict:
    plan, outcome = Plan(**fields), Outcome()
    with simulating(plan.seed) as running:
        dns.message.time = running.world.clock  # Its TSIG code accepts no clock.
        run = (Household if plan.tier == HOUSEHOLD else Run)(plan, outcome.transcript)
        try:
            run.begin()
            began_s = time.process_time()
            for each in _steps_of(plan, run):
                outcome.steps.append(each)
                outcome.transcript.append(f"{running.now_s - UPTIME_S:.3f} {each}")
                outcome.done += each[:1] * _take(plan, run, *each)
                run.check_step()
                if len(outcome.steps) % FAULTY_STEPS == 0:
                    run.end_faults()
            run.check_at_rest()
            outcome.processor_s = time.process_time() - began_s
            if plan.tier in (FAULTS, LARGE):
                rules.finish(run)
        except Exception as error:
            is_verdict = isinstance(error, ViolationError)
            found = error.args if is_verdict else ("the driver can go on", traceback.format_exc())
            outcome.rule, outcome.details = found
            running.world.clock.sleep(1)  # The last log lines are still on their way.
            outcome.transcript += (f"log: {line}" for line in run.site.log().splitlines()[-20:])
        outcome.requests, outcome.accepted = run.outcomes.total(), run.outcomes[DONE]
        outcome.fingerprint = running.fingerprint
    return vars(outcome)


def play(plan: Plan) -> Outcome:
    """Take the steps of *plan*, up to the first violation."""
    return Outcome(**run_isolated(_play, vars(plan)))


def shorten(plan: Plan, outcome: Outcome) -> Outcome:
    """Return the outcome of fewer steps that break the same rule."""
    size = len(outcome.steps)
    while size > 1:
        size = (size + 1) // 2
        for start in reversed(range(0, len(outcome.steps), size)):
            fewer = outcome.steps[:start] + outcome.steps[start + size :]
            if (tried := play(replace(plan, steps=fewer, drawn=0))).rule == outcome.rule:
                outcome = tried
    return outcome
