"""What the cluster has promised by its replies: what got OK is served."""

import re
from collections import defaultdict
from math import inf

from tests.driver.scripts import Script, reported_range
from tests.driver.site import Site
from tests.driver.violation import check
from tests.end_to_end import dns_client
from tests.end_to_end.cluster import REPLY
from tests.end_to_end.processes import NodeProcess

SERVED = "what got OK is served"


class Promises:
    """Keeps the addresses that each name may have.

    The driver does not know what a drawn request means. After one, it stops checking the names that
    the request mentions or has changed.
    """

    def __init__(self, site: Site):
        self._site = site
        self.addresses: dict[str, str] = {}
        self._undecided: list[tuple[str, str]] = []
        """The writes with an unknown outcome, which may take effect at any time."""
        self._is_suspended = False
        """Whether a drawn request has an unknown outcome."""
        self.scripts: defaultdict[NodeProcess, Script] = defaultdict(Script)

    def note_done(self, n: int, name: str, address: str, reply: str = "") -> None:
        """Note that node *n* has given *name* only *address*, unless its *reply* warns, or says
        that there was nothing to do."""
        self.addresses.pop(name, None)
        if not re.search("warning|exists already", reply) and not self._is_suspended:
            self.addresses[name] = address
            problem = self._find_broken(n, name, may_be_silent=True)
            check(not problem, SERVED, problem)

    def note_unknown(self, name: str, address: str) -> None:
        """Note a write without an outcome."""
        self._undecided.append((name, address))

    def note_drawn(self, n: int, request: str, *, is_decided: bool) -> None:
        """Note a drawn *request* that node *n* has not refused."""
        self._is_suspended |= not is_decided
        for name in list(self.addresses):
            if not is_decided or name in request or self._find_broken(n, name):
                del self.addresses[name]

    def _find_broken(self, n: int, name: str, *, may_be_silent: bool = False) -> str:
        if (reply := self._site.ask(n, name)) is None:
            return "" if may_be_silent else f"node {n} does not answer"
        found = dns_client.values(reply)
        allowed = [self.addresses[name], *(new for each, new in self._undecided if each == name)]
        if len(found) == 1 and found[0] in allowed:
            return ""
        return f"node {n} gives {name} {dns_client.rcode_text(reply)} {found}, not one of {allowed}"

    def find_broken(self) -> str:
        """Return a promise that a node does not keep, or ''."""
        found = (self._find_broken(n, name) for name in self.addresses for n in self._site.nodes)
        return next(filter(None, found), "")

    def find_dropped_lines(self) -> str:
        """Describe a hole in a script that its node has not reported, or return ''."""
        for process, script in self.scripts.items():
            log, said = "\n".join(process.err.since()), "\n".join(process.out.since())
            failures = sum(reply != "OK" for reply in re.findall(REPLY, said, re.M))
            failures += sum(map(int, re.findall(r"(?m)^(\d+) of \d+ commands", log)))
            served = set(filter(self._is_served, script.names()))
            if hole := script.find_hole(served, log, failures if process.is_running() else inf):
                return hole
        return ""

    def forget_scripts(self) -> None:
        """Stop checking the lines that have been piped so far."""
        for script in self.scripts.values():
            script.changes.clear()

    def _is_served(self, name: str) -> bool:
        reply = self._site.ask(0, name)
        return bool(reply and reply.answer)

    def settle(self) -> None:
        """Note that the cluster is at rest, so that no request is under way."""
        for name, _ in self._undecided:
            self.addresses.pop(name, None)
        self._undecided, self._is_suspended = [], False
        self.forget_scripts()
        for process in self.scripts:
            if reported_range("\n".join(process.err.since())):
                process.close_stdin()  # The alarm lasts as long as the writer.
