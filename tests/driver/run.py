"""The state of one run, which the steps share: how a request is sent and judged, and what must hold
at rest."""

import json
import os
import re
from collections import Counter
from functools import cache, partial
from pathlib import Path

from dns_node.processes.node.features import FEATURES
from dns_node.service.actions.action import Action
from dns_node.service.features import declarations
from dns_node.service.local_journal import LocalJournal
from dns_node.store.audit import audit
from dns_node.wire.names import parse_name
from tests.driver import names, oracle, rules, scopes
from tests.driver.cluster_site import DISK_OCTETS, ClusterSite
from tests.driver.judge import Judge
from tests.driver.local_site import LocalSite
from tests.driver.picture import Key
from tests.driver.scripts import Scripts
from tests.driver.signing import SigningInvariants
from tests.driver.verdicts import check, require
from tests.interfaces.fake_node import VERBS
from tests.simulator.namespace import FOLDER, mount_disk
from tests.simulator.running import simulation

DONE, REFUSED, UNKNOWN, NO_NODE = range(4)
ONLY_LOCAL = re.compile(r'^OK revision 0\b|"revision": ?0,\s*"changed".*"local_only"', re.M | re.S)
DAY_S = 86_400
SPREAD_S = 90
"""The time within which a change reaches catalogs, secondary servers and secondary zones."""
AWAKE_S = 12
"""While a long time passes, the nodes run for this long after each jump."""
POOL_CHECKS_S = 18
"""A member of a pool is up after three checks, which take five seconds each."""
OF_POWERDNS = {"PATCH": scopes.records, "PUT": scopes.of_zone("grant", "state")}
RESOLVING = re.compile(
    r"VIEW|BLOCK|ALLOW|LOCAL|ROUTE|DEVICE|NTA|LIST|SERVICE|SET|\S+ /v1/(?!rrset|zone|change|pool)"
)
"""The requests that may change the resolver's answers."""


@cache
def _routes() -> list[tuple[re.Pattern, str]]:
    actions = [(each.route, run.__name__) for each, run, _ in declarations(FEATURES, Action)]
    return [(re.compile(re.sub(r"\{\w+\}", "[^/]+", route)), name) for route, name in actions]


def scope_of(text: str):
    """Return the scope of the action that a line or an HTTP request calls."""
    if text.startswith("GET /") or "dry_run=true" in text:
        return scopes.nothing
    if " /api/" in text:
        return OF_POWERDNS[text.split()[0]]
    if re.match(r"[A-Z]+ /v1/", text):
        found = (name for route, name in _routes() if route.fullmatch(text.partition("?")[0]))
        return scopes.SCOPES.get(next(found, ""), scopes.nothing)
    try:
        return scopes.SCOPES.get(VERBS.parse(text).invocation.action.__name__, scopes.nothing)
    except Exception:  # The node must refuse it too.
        return scopes.nothing


class Run:
    """*transcript* collects all requests and replies, and *outcomes* counts them."""

    def __init__(self, plan, transcript: list[str]):
        self.transcript, self.outcomes, self.file_zones = transcript, Counter(), plan.file_zones
        self.site = ClusterSite(plan.nodes) if plan.nodes else LocalSite()
        self.is_whole, self.is_calm = bool(plan.nodes), True
        self.judge, self.scripts = Judge(self.site, plan.seed), Scripts(self.site)
        self.signing = SigningInvariants(self.site, self.judge)
        self.disturbed: set[str] = set()
        """The zones that requests may have taken from their file."""
        self.backup = None
        self._lowered: dict[Key, tuple] = {}
        """The RRsets that are as `ZONE lower-ttls` left them, with what they were before."""

    @property
    def picture(self):
        """The facts as the judge last saw them."""
        return self.judge.picture

    def begin(self) -> None:
        """Start the nodes, with the accounts and the zones that every plan has."""
        os.chdir(FOLDER)
        file = Path("followed.zone").resolve()
        file.write_text(
            f"$TTL 3600\n{names.HEAD}www A 10.0.0.7\ndb A 10.0.0.8\nedited A 10.0.0.1\n"
        )
        self.site.begin([{"file": str(file), "origin": zone} for zone in self.file_zones])
        self.judge.tokens[names.ADMIN] = self.site.token
        zones = (
            names.SERVERS,
            names.SCRIPTED,
            names.FIRM,
            names.SHOP,
            names.CORP,
            *names.REVERSE[:2],
        )
        for line in (
            *(f"ZONE add {zone} force" for zone in zones),
            f"ADD: {names.NAME_SERVER} 60 A {names.NAME_SERVER_ADDRESS}",
            f"ADD: {names.HOSTED_TARGET} 60 A 198.51.100.2",
            *(f"VIEW add {view} {names.NETWORKS[view]}" for view in ("office", "guests")),
            *(f"ACCOUNT add {account} {role}" for account, role in names.ROLES.items()),
            *[f"SETTINGS transfers.notify add {names.SECONDARY}"] * self.is_whole,
        ):
            answer = self.site.say(line)
            assert answer.status == DONE, (line, answer)
            if line.startswith("ACCOUNT"):
                self.judge.tokens[line.split()[2]] = answer.lines[0]
        body = {"name": names.KEY, "algorithm": "hmac-sha256", "key": names.KEY_SECRET}
        self.site.request(self.site.token, "POST /api/v1/servers/localhost/tsigkeys", body)
        self.site.say(f"ACCOUNT set {names.KEY} allow update on {names.FIRM}, {names.LAB}")
        self.judge.secrets.update(self.judge.tokens.values())
        self.judge.accept()
        self.judge.check_access(self.judge.picture, None)

    # Requests

    def send(self, n: int, sender: str, text: str, body=None) -> tuple[int, str]:
        """Return the outcome and the reply of a line or an HTTP request. It must leak nothing."""
        if sender == "console":
            answer = self.site.say(text, n)
            outcome, reply = answer.status, answer.out + answer.err
        else:
            status, reply = self.site.request(
                require(self.judge.tokens.get(sender)), text, body, n=n
            )
            check(status != 500, "there is no internal error", reply)
            outcome = {2: DONE, 3: REFUSED, 4: REFUSED}.get(status // 100, UNKNOWN)
        if outcome == DONE and ONLY_LOCAL.search(reply):  # The cluster gets it later, or never.
            check(not self.is_calm, "a node with a majority makes no local change", reply)
            outcome = UNKNOWN
        self.transcript.append(f"    {n} {sender}> {text[:200]} {body or ''!r:.200}")
        self.transcript += (f"     < {each[:400]}" for each in reply.splitlines()[:6])
        if re.match(r"WHY|GET /v1/resolver/explain", text):  # It asks as a client would.
            self.site.root.asked.clear()
        self.judge.check_reply(sender, f"{text} {body or ''}", reply)
        return outcome, reply

    def request(
        self, n, sender, text, body=None, *, scope=None, renamed=None, is_return=False
    ) -> str:
        """Send a request, judge its effect, and return the reply. A failure ends the step."""
        if text.startswith("VIEW rename") or renamed:
            renamed = renamed or text.split()[2:4]
            scope = scopes.renaming(*renamed)
        words = f"{text} {json.dumps(body) if isinstance(body, dict) else ''}"
        send = partial(self.send, n, sender, text, body)
        return self.perform(words, scope or scope_of(text), send, sender, renamed, is_return)

    def perform(self, text, scope, send, account="", renamed=None, is_return=False) -> str:
        """Judge the request *text*, which `send()` sends."""
        judge, may_resolve = self.judge, scope is not scopes.nothing and RESOLVING.match(text)
        judge.look()
        before, revision = judge.picture, self.site.revision()
        resolved = may_resolve and self.is_calm and judge.resolve_all()
        named, (outcome, reply) = scopes.Named(text, before, account), send()
        self.outcomes[outcome] += 1
        if outcome == UNKNOWN:
            judge.undecided.append((named, scope))
        is_partial = outcome == REFUSED and text.startswith(("RELOAD", "LOAD"))  # Of several zones.
        changes = judge.look(named, scope if outcome == DONE or is_partial else scopes.nothing)
        if outcome == UNKNOWN or changes or re.search(r"DNSSEC|/dnssec", text):
            self._note_request(named, changes, is_return)
        is_several = (
            "RELOAD" in text and len({key.zone for key in changes}) > 1
        )  # One for each zone.
        if renamed and outcome == DONE and changes:
            judge.rename_view(*renamed)
        if self.site.revision() != revision and changes and not (judge.undecided or is_several):
            judge.remember(before)
        if self.is_calm:
            judge.check_clients()
            if any(key.kind in ("zone", "account") for key in changes):
                judge.check_access(before, named, is_return=is_return)
            if not is_return and account not in names.REACH:
                judge.check_former_data(before, text)
            if resolved and any(key.kind in ("setting", "domain") for key in changes):
                judge.check_resolved(named, scope, resolved)
        if renamed and outcome == DONE:
            self._lowered = scopes.with_view_renamed(self._lowered, *renamed)
        require(outcome == DONE)
        return reply

    def _note_request(self, named, changes, is_return) -> None:
        """Take into account what a request means for later checks."""
        zones = named.words & {*names.FORWARD, *names.REVERSE, *self.file_zones}
        self.disturbed |= zones | {key.zone for key in changes if "RELOAD" not in named.text}
        if re.search(r"DNSSEC|/dnssec", named.text):
            self.judge.ending |= zones if "off" in named.words else set()
        for zone in zones if "force" in named.words and "DNSSEC" in named.text.upper() else ():
            self.signing.start_afresh(parse_name(zone))  # Its operator has knowingly broken it.
        is_restore = re.match(r"ZONE restore-ttls|DELETE \S+/lowered-ttls", named.text)
        for key in [
            each for each in self._lowered if is_restore and each.zone in zones and changes
        ]:
            found, (old, low) = self.judge.picture.facts.get(key), self._lowered.pop(key)
            check(
                found == old or named.before.facts.get(key) != low, "lowered TTLs are restored", key
            )
        for key, (old, new) in changes.items():
            if (
                "lower-ttls" in named.words
                and Key("state", key.zone, "ttls:") not in named.before.facts
            ):
                self._lowered |= {key: (old, new)} if key.kind == "records" else {}
            elif "rename" not in named.words:
                self._lowered.pop(key, None)

    # Faults and time

    def end_faults(self) -> None:
        """Repair the machines, and wait for the cluster."""
        if self.is_calm:
            return
        simulation().cancel_after_turns()
        self.site.watch()
        for process in simulation().processes():
            process.stalled_until_s = 0.0
        self.site.cluster.heal()
        for n in self.site.nodes:
            self.site.cluster.machines[n].ahead_s = 0.0
            mount_disk(self.site.cluster.data_dir(n), DISK_OCTETS)
        self.site.start()
        self.site.wait_until(self.scripts.find_dropped_lines, "no piped line is dropped", 60)
        self.scripts.settle()
        self.site.wait_until(self._find_local_changes, "local changes reach the cluster", 60)
        self.site.run_for(AWAKE_S if self.judge.undecided else 1)
        self.judge.look()
        self.judge.undecided, self.is_calm = [], True
        self.judge.forget_access()

    def _find_local_changes(self) -> str:
        journals = (LocalJournal(self.site.cluster.data_dir(n), None) for n in self.site.nodes)
        return "\n".join(str(change) for each in journals for change in each.waiting)

    def pass_time(self, seconds: float) -> None:
        """Let a long time pass, in jumps that are short at first and at most a day."""
        jump_s = 1800
        while seconds > 0:
            self.site.skip(jump_s := min(2 * jump_s, DAY_S, seconds))
            self.site.run_for(AWAKE_S)
            self.signing.check_registry(self.site.zones_for())
            seconds -= jump_s

    # Checks

    def check_step(self) -> None:
        """Check what must hold after every step."""
        if not self.is_whole:
            self.site.tick()
        self.signing.check_changes()
        self.judge.look()
        self.judge.check_lookups()
        _, is_found, rest = self.site.log().partition("Traceback ")
        check(not is_found, "there is no internal error", rest[:5000])

    def check_published(self) -> None:
        """Check all that the nodes publish now."""
        self.judge.look()
        for subject, text in self.site.alarms():
            check(not subject.startswith("duty "), "no task fails", text)
        self.signing.check_at_rest()
        self.judge.check_clients(is_complete=True)
        self.judge.check_resolver()

    def check_at_rest(self) -> None:
        """End the faults of the nodes, but not those of other servers, and check all rules."""
        site, judge = self.site, self.judge
        self.end_faults()
        site.settle(POOL_CHECKS_S if judge.picture.keys("pool") else 1)
        if self.is_whole:
            site.start()
            for rule, find_problem in rules.SPREADING.items():
                site.wait_until(partial(find_problem, site, judge), rule, SPREAD_S)
        problem = rules.find_incomplete_catalog(site, judge)
        check(not problem, "the catalog is complete", problem)
        self.check_published()
        wrong = list(
            oracle.find_wrong_derived(judge.picture, site.addresses, site.pool_members.down)
        )
        check(not wrong, "derived records follow from the others", wrong)
        with site.snapshot() as snapshot:
            check(not (faults := audit(snapshot)), "the audit passes", faults)
            stored = (snapshot.path / "data.mdb").read_bytes() + site.log().encode()
        for secret in judge.secrets:
            check(secret.encode() not in stored, "secrets are not stored or logged", secret)
