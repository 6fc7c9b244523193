"""A cluster that resolves for a household, and the record of the rules that were entered."""

import json
import re
import socket
from collections.abc import Iterable
from pathlib import Path
from types import SimpleNamespace
from typing import NamedTuple

import pytest

from dns_node.features.devices import seen_addresses
from tests.convergence.blocking import oracle, world
from tests.convergence.blocking.oracle import EVERYBODY, Fact, Facts, Rules
from tests.convergence.blocking.shown_rules import check_answers, check_overview, check_report
from tests.convergence.blocking.worker import Answers, Worker
from tests.convergence.model import Model
from tests.convergence.names import ADMIN
from tests.convergence.node import Node
from tests.convergence.verdicts import NotDoneError, ViolationError, check, require

Request = str | tuple[str, dict | None]
"""A line for the console, or an HTTP route with a body."""


class Change(NamedTuple):
    """A *revision*, with the facts *before* and *after* it."""

    revision: int
    before: Facts
    after: Facts


class Household(Model):
    """The state of one run. `facts` follow from the commands alone, never from stored settings."""

    def __init__(self, folder: Path, monkeypatch: pytest.MonkeyPatch, transcript: list[str]):
        super().__init__(folder, monkeypatch, transcript)
        self.facts = frozenset(
            Fact(world.UNNAMED, kind, world.UNNAMED) for kind in ("name", "identifier")
        )
        self.changes: list[Change] = []
        self._workers: dict[Node, Worker] = {}
        self._upstream = socket.socket(type=socket.SOCK_DGRAM)
        self._upstream.bind(("127.0.0.1", 0))
        seen = [SimpleNamespace(address=at, mac=mac) for at, mac in world.NEIGHBOURS.items()]
        monkeypatch.setattr(seen_addresses, "read_neighbours", lambda: seen)

    def set_up(self) -> None:
        """Write the lists and the definitions of services, and turn the resolver on."""
        services = [
            {"id": name, "name": name, "rules": [f"||{each}^" for each in domains]}
            for name, domains in world.SERVICES.items()
        ]
        files = {"services": json.dumps({"blocked_services": services})}
        for name, domains in world.LISTS.items():
            files[name] = "".join(f"||{each}^\n" for each in domains)
        for name, text in files.items():
            (self.cluster.folder / name).write_text(text)
            (self.cluster.folder / name).chmod(0o644)
        reply = self.say(f"ACCOUNT add {ADMIN} allow all")
        self.tokens[ADMIN] = re.search(rf"{ADMIN}_\w+", reply)[0]
        self.say("SETTINGS access.recursion add 10.0.0.0/8")
        self.say("SETTINGS recursion.validation false")
        self.say(f"SERVICE subscribe {self.url('services')}")
        # The native core has sockets of its own, so even a cache miss must go to this test.
        self.say(f"SETTINGS recursion.upstreams add 127.0.0.1:{self._upstream.getsockname()[1]}")
        self.say("SETTINGS recursion.cache.prefetch false")
        self.say("SETTINGS recursion.mode forwarding")
        self.rest()

    def close(self) -> None:
        """Stop the cluster and its workers."""
        super().close()
        self._upstream.close()
        for worker in self._workers.values():
            worker.close()

    def url(self, name: str) -> str:
        """Return the URL of the list *name*."""
        return (self.cluster.folder / name).as_uri()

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
        return Rules(self.facts, oracle.layers_of_owner(self.facts, owner), self.cluster.now_s())

    def current(self, owner: str, *kinds: str) -> set[Fact]:
        """Return the facts of *owner* with these *kinds* that have not ended."""
        return oracle.select(self.rules_of(owner).facts, owner, *kinds)

    def read(self, path: str) -> dict:
        """Return the document at *path* of the HTTP interface."""
        status, text = self.ask(ADMIN, f"GET {path}")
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
        revision = self.cluster.revision()
        try:
            reply = self.say(request) if isinstance(request, str) else self.send(ADMIN, *request)
        except NotDoneError:
            check(may_fail or after == self.facts, "a valid change is accepted", str(request))
            raise
        if self.cluster.revision() != revision:
            self.changes.append(Change(self.cluster.revision(), self.facts, after))
        self.facts = after
        return reply

    def rest(self) -> None:
        """Check what every client gets from each node, and what is shown for every device."""
        for node in self._workers.keys() - self.cluster.nodes:
            self._workers.pop(node).close()
        for node in self.cluster.nodes:
            if node not in self._workers:
                self._workers[node] = Worker(node, self.cluster.data_dir)
            self._workers[node].follow_settings()
        self.cluster.clock.advance(1)  # Workers look for new tables and ended rules every second.
        answers, overview = self._check_answers(), self.read("/v1/blocking")
        for device in self.owners():
            if device not in world.NETWORKS:
                report = self.read(f"/v1/blocking/rules?device={self.name_of(device)}")
                check_overview(overview, report)
                self._check_report(device, report, answers)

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
        now_s, wanted = self.cluster.now_s(), {}
        for sender in world.SENDERS:
            if layers := oracle.layers_of_sender(self.facts, sender, now_s):
                rules = Rules(self.facts, layers, now_s)
                wanted |= {(sender, *each): oracle.answer(rules, *each) for each in world.QUESTIONS}
        for node, worker in self._workers.items():
            found = worker.answers()
            for query, answer in wanted.items():
                if found[query] != answer:
                    details = f"node {node.node_id}, {query}: {found[query]}, not {answer}"
                    raise ViolationError("clients get what the rules say", details)
        return found
