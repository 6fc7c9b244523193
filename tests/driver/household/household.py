"""A cluster that resolves for a household, and the record of the rules that were entered."""

import json
from collections import Counter
from collections.abc import Iterable
from typing import NamedTuple

from dns_node.native_module import CHOICE_VARIABLE, PYTHON
from dns_node.store.audit import audit
from tests.driver.cluster_site import ClusterSite
from tests.driver.household import oracle, world
from tests.driver.household.network import (
    RESOLVER_NAME,
    UPSTREAM,
    Answers,
    Upstream,
    ask_all,
    connect_neighbours,
)
from tests.driver.household.oracle import EVERYBODY, Fact, Facts, Rules
from tests.driver.household.shown_rules import check_answers, check_overview, check_report
from tests.driver.names import NAME_SERVER
from tests.driver.verdicts import NotDoneError, ViolationError, check, require
from tests.end_to_end.ports import free_ports
from tests.simulator.namespace import FOLDER
from tests.simulator.running import simulation

Request = str | tuple[str, dict | None]
"""A line for the console, or an HTTP route with a body."""
ZONE_FILE = f"""
$ORIGIN {world.OWN_ZONE}.
$TTL 60
@ SOA {NAME_SERVER} hostmaster 1 3600 600 604800 60
@ NS {NAME_SERVER}
@ A {world.OWN_ADDRESSES["A"]}
@ AAAA {world.OWN_ADDRESSES["AAAA"]}
{world.OWN_ALIAS}. CNAME {world.OWN_TARGET}.
"""
WEEK_S, FIRST_SATURDAY_S = 7 * 86_400, 2 * 86_400
LOADED_KINDS = "list", "disabled", "service", "period"
"""The kinds of facts that can make a node load a list, or the definitions of services."""
LOAD_S = 2
"""The time to start a process that loads a list, and for the workers to find its table."""


class Change(NamedTuple):
    """A *revision*, with the facts *before* and *after* it."""

    revision: int
    before: Facts
    after: Facts


class Household:
    """The state of one run. `facts` follow from the commands alone, never from stored settings."""

    OPENING = (
        f"view kids; view guests; device tablet {world.MAC}; device phone {world.ID}; "
        "device laptop 10.9.0.2"
    )
    picture = None

    def __init__(self, plan, transcript: list[str]):
        self.site, self.transcript, self.outcomes = ClusterSite(plan.nodes), transcript, Counter()
        self.facts = frozenset(
            Fact(world.UNNAMED, kind, world.UNNAMED) for kind in ("name", "identifier")
        )
        self.changes: list[Change] = []
        self._loaded = None
        """The rules with lists at the last check, and the number of restarts until then."""
        self._tls_ports = free_ports(len(self.site.nodes))
        cluster = self.site.cluster
        for n, places in enumerate(cluster.config["nodes"].values()):
            places["tls_loc"] = f"127.0.0.1:{self._tls_ports[n]}"
        cluster.config["encrypted_dns"] = {"name": RESOLVER_NAME}
        cluster.variables[0] = {CHOICE_VARIABLE: PYTHON}  # Node 1 uses the native core, if built.
        Upstream(UPSTREAM)
        connect_neighbours()

    def begin(self) -> None:
        """Write the lists, the services and the own zone, and start the cluster as a resolver."""
        services = [
            {"id": name, "name": name, "rules": [f"||{each}^" for each in domains]}
            for name, domains in world.SERVICES.items()
        ]
        files = {"services": json.dumps({"blocked_services": services}), "zone": ZONE_FILE}
        for name, domains in world.LISTS.items():
            files[name] = "".join(f"||{each}^\n" for each in domains)
        for name, text in files.items():
            (FOLDER / name).write_text(text)
            (FOLDER / name).chmod(0o644)
        simulation().skip((FIRST_SATURDAY_S - self.site.now_s()) % WEEK_S)  # Bedtime has begun.
        self.site.begin()
        self.say(f"LOAD {FOLDER / 'zone'}")
        self.say("SETTINGS access.recursion add 10.0.0.0/8")
        self.say(f"SERVICE subscribe {self.url('services')}")
        self.say(f"SETTINGS recursion.upstreams add {UPSTREAM}")
        self.say("SETTINGS recursion.cache.prefetch false")
        self.say("SETTINGS recursion.mode forwarding")
        self.check_step()

    def say(self, request: Request) -> str:
        """Send *request*, and return the reply. End the step if it is refused."""
        if isinstance(request, str):
            answer = self.site.say(request)
            is_sane, is_done, reply = answer.status < 2, not answer.status, answer.out + answer.err
        else:
            status, reply = self.site.request(self.site.token, *request)
            is_sane, is_done = status not in (0, 401, 500), status < 300
        self.transcript += f"    > {request}", f"    < {reply[:400]}"
        self.outcomes[int(not is_done)] += 1
        check(is_sane, "there is no internal error", reply)
        require(is_done)
        return reply

    def end_faults(self) -> None:
        """Do nothing, because this tier has none."""

    def url(self, name: str) -> str:
        """Return the URL of the list *name*."""
        return (FOLDER / name).as_uri()

    def name_of(self, owner: str) -> str:
        """Return the present name of a view or a device. End the step if it does not exist."""
        require(owner in self.owners())
        return oracle.value_of(self.facts, owner, "name")

    def is_free(self, value: str) -> bool:
        """Return whether no view or device has the name or identifier *value*."""
        return all(each.value != value for each in self.facts if each.kind != "view")

    def retire(self, owner: str) -> None:
        """Give the removed device *owner* another key in the history, so that a new device of that
        name is a different one."""
        key = f"{owner}#{len(self.transcript)}"

        def rekey(facts: Facts) -> Facts:
            return frozenset(
                one._replace(owner=key) if one.owner == owner else one for one in facts
            )

        self.changes = [Change(at, rekey(old), rekey(new)) for at, old, new in self.changes]

    def owners(self) -> list[str]:
        """Return the views and devices that exist."""
        owners = {each.owner for each in self.facts if each.kind == "name"}
        return sorted(owners if self.is_free(world.UNNAMED_MAC) else owners - {world.UNNAMED})

    def rules_of(self, owner: str) -> Rules:
        """Return the present rules of *owner* and of the layers below it."""
        return Rules(self.facts, oracle.layers_of_owner(self.facts, owner), self.site.now_s())

    def current(self, owner: str, *kinds: str) -> set[Fact]:
        """Return the facts of *owner* with these *kinds* that have not ended."""
        return oracle.select(self.rules_of(owner).facts, owner, *kinds)

    def read(self, path: str) -> dict:
        """Return the document at *path* of the HTTP interface."""
        status, text = self.site.request(self.site.token, f"GET {path}")
        check(status == 200, "documents can be read", f"{path}: {text}")
        return json.loads(text)

    def change(
        self,
        request: Request,
        add: Iterable[Fact] = (),
        remove: Iterable[Fact] = (),
        *,
        may_fail: bool = False,
    ) -> str:
        """Send a *request* that is to *add* and *remove* facts, and return the reply. It must be
        accepted, unless it changes nothing or *may_fail*. Facts go with their view or device."""
        after = self.facts.difference(remove).union(add)
        owners = {EVERYBODY, *(each.owner for each in after if each.kind == "name")}
        orphans = {each for each in after if each.owner not in owners}
        # The local names of a removed view stay stored under its name. That is not modelled.
        require(all(each.kind != "local" for each in orphans))
        after -= orphans
        after -= {each for each in after if each.kind == "view" and each.value not in owners}
        revision = self.site.revision()
        try:
            reply = self.say(request)
        except NotDoneError:
            check(may_fail or after == self.facts, "a valid change is accepted", str(request))
            raise
        if self.site.revision() != revision:
            self.changes.append(Change(self.site.revision(), self.facts, after))
        self.facts = after
        return reply

    def check_at_rest(self) -> None:
        """Check the store and the log."""
        with self.site.snapshot() as snapshot:
            check(not (faults := audit(snapshot)), "the audit passes", faults)
        check("Traceback " not in self.site.log(), "there is no internal error", self.site.log())

    def check_step(self) -> None:
        """Check what every client gets from each node, and what is shown for every device."""
        self._wait_for_workers()
        answers, overview = self._check_answers(), self.read("/v1/blocking")
        for device in self.owners():
            if device not in world.NETWORKS:
                report = self.read(f"/v1/blocking/rules?device={self.name_of(device)}")
                check_overview(overview, report)
                self._check_report(device, report, answers)

    def _wait_for_workers(self) -> None:
        """Wait for new lists, and for a rule that has just begun or ended: workers look for these
        every second. Stop early in a second, so that the next step falls within it."""
        lists = {each for each in self.facts if each.kind in LOADED_KINDS}
        if self._loaded != (loaded := (lists, len(self.site.cluster.ended))):
            self._loaded = loaded
            self.site.run_for(LOAD_S)
        if self.site.now_s() % 1 > 0.6:
            self.site.run_for(-self.site.now_s() % 1 + 0.01)
        ends_s = {each.until_s for each in self.facts}
        while (second := int(self.site.now_s())) in ends_s or second % 3600 == 0:
            self.site.run_for(1)

    def _check_report(self, device: str, report: dict, answers: Answers) -> None:
        """Compare *report* with the answers at the device's usual address, and with the facts."""
        own = {each.value for each in self.current(device, "identifier")}
        sender = next(each for each in world.SENDERS if own.intersection(each))
        if not sender.id or report["is_view_certain"]:
            found = {name: answers[sender, name, "AAAA"] for name in world.HOSTS}
            check_answers(report, found)
        # A client that is two devices at once gets the rules of either.
        is_shared = not any(map(self.is_free, (world.MAC, world.MAC_ADDRESS)))
        if not (is_shared and sender.mac == world.MAC):
            check_report(report, self.rules_of(device))

    def _check_answers(self) -> Answers:
        now_s, wanted = self.site.now_s(), {}
        for sender in world.SENDERS:
            if layers := oracle.layers_of_sender(self.facts, sender, now_s):
                rules = Rules(self.facts, layers, now_s)
                wanted |= {(sender, *each): oracle.answer(rules, *each) for each in world.QUESTIONS}
        for n in self.site.nodes:
            found, ports = {}, (self.site.cluster.ports[n], self._tls_ports[n])
            for sender in world.SENDERS:
                found |= ask_all(sender, *ports)
            for query, answer in wanted.items():
                if found[query] != answer:
                    details = f"node {n}, {query}: {found[query]}, not {answer}"
                    raise ViolationError("clients get what the rules say", details)
        return found
