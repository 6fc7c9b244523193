"""What to measure: the members and the zones of the running cluster."""

import os
from collections.abc import Mapping
from dataclasses import dataclass
from itertools import islice

from node_control import NodeControl
from query_load import ask_once, encode_question, is_positive

from dns_node.config.address import parse_address
from dns_node.config.environment import own_variables
from dns_node.config.launch import Arguments, Launch, prepare
from dns_node.config.load import load
from dns_node.config.nodes import NodeEntry
from dns_node.config.schema import Settings
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.system.running_nodes import running_nodes

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
_TYPES = {"MX": 15, "A": 1, "SOA": 6}
_SEED_ZONES = ("example.com.", "cs244b.com.", "cats.com.")
_MANAGED_SOURCES = ("secondary", "catalog", "directadmin")
"""The sources of zones whose records come from elsewhere."""
_ZONES_TRIED = 16


@dataclass(frozen=True)
class Question:
    """A name and type that the cluster answers."""

    name: str
    rrtype: str

    def __str__(self) -> str:
        return f"{self.name} {self.rrtype}"

    def encode(self) -> bytes:
        """Return the query."""
        return encode_question(self.name, _TYPES[self.rrtype])


def find_config(path: str | None) -> str:
    """Return *path*, else the dns-config.json here or in the checkout; raises InputError."""
    candidates = [path] if path else ["dns-config.json", os.path.join(ROOT, "dns-config.json")]
    for candidate in candidates:
        if os.path.exists(candidate):
            return candidate
    raise InputError([Problem(candidates[0], "there is no such configuration.", "Name one by -c.")])


class RunningCluster:
    """The nodes to measure, and the questions to ask them.

    *addresses* has the DNS address of each node to measure, and *left_out* the reason for each
    other node. *is_complete* is false if the user has to act to get one of those measured."""

    def __init__(self, config: str, node: str | None, data_dir: str | None, members: list[str]):
        """Read *config* and the environment as `dns-node ctl` does. *node* is the local node, by
        default the first one that serves on this machine. *members* are the values of --member.

        Raises InputError when one of them is wrong.
        """
        listed = load(config).nodes
        self._given = dict(map(_parse_member, members))
        if node is None:
            serving = [one for one, entry in listed.items() if entry.query_loc] or list(listed)
            running = (one for one in serving if self._serves_here(_launch(config, one, data_dir)))
            node = next(running, serving[0])
        self.node = node
        if self.node not in listed:
            hint = "Name one of them by -n or DNS_NODE_ID."
            what = f"{config} has the nodes {', '.join(listed)}."
            raise InputError([Problem(f"node {self.node}", what, hint)])
        self._launch = _launch(config, self.node, data_dir)
        self.addresses: dict[str, tuple[str, int]] = {}
        self.left_out: dict[str, str] = {}
        self.is_complete = True
        entries = self._launch.settings.nodes
        for one in {**entries, **self._given}:
            if address := self._given.get(one):
                self.addresses[one] = address
            elif one in self._given:
                self.left_out[one] = f"is skipped (--member {one}=skip)."
            elif entries[one].query_loc:
                self.addresses[one] = _reachable(entries[one], is_local=one == self.node)
            else:
                self.left_out[one] = "is a witness, which answers no DNS."
        if why := self.left_out.get(self.node):
            hint = "Measure from a node that answers DNS."
            raise InputError([Problem("", f"node {self.node} {why}", hint)])
        if not _answers(self.addresses[self.node]):
            what = f"node {self.node} {_describe_silence(self.addresses[self.node])}"
            hint = f"Is the cluster of {config} running? ./scripts/cluster starts it."
            if others := [one for one, address in self.addresses.items() if _answers(address)]:
                hint = f"Node {others[0]} does: run this on its machine, with -n {others[0]}."
            raise InputError([Problem("", what, hint)])

    def _serves_here(self, launch: Launch) -> bool:
        """Return whether the node of *launch* runs on this machine, answers DNS, and is not
        skipped."""
        node = launch.node
        data_dir = os.path.realpath(node.data_dir)
        is_foreign = any(
            each.data_dir == data_dir and each.id != node.id for each in running_nodes()
        )
        if is_foreign or not node.query_loc:
            return False
        try:
            NodeControl(node.id, data_dir).close()
        except InputError:
            return False
        configured = _reachable(launch.settings.nodes[node.id], is_local=True)
        address = self._given.get(node.id, configured)
        return address is not None and _answers(address)

    def control(self) -> NodeControl:
        """Return a connection to the console verbs of the measured node; raises InputError."""
        return NodeControl(self.node, self._launch.node.data_dir)

    def check_members(self, members: Mapping[str, str]) -> None:
        """Leave out the nodes that can't be measured. *members* has the Raft address of each
        member by its id. Raises InputError if --member names another node.

        A node knows no DNS address but its own, and a guess could put the load on another server.
        """
        if strangers := [one for one in self._given if members and one not in members]:
            what = f"there is no such member; the members are {', '.join(members)}."
            raise InputError([Problem(f"--member {strangers[0]}", what)])
        for one, address in list(self.addresses.items()):
            if one == self.node:
                continue
            if members and one not in members:
                self._miss(one, "is in the configuration, but is not a member of the cluster.")
            elif not _answers(address):
                self._miss(one, _describe_silence(address))
        for one, raft_loc in members.items():
            if one not in self.addresses and one not in self.left_out:
                self._miss(
                    one,
                    f"is a member (Raft address {raft_loc}), but its DNS address is not in the "
                    f"configuration. Add --member {one}=ADDRESS:PORT with its query_loc, or "
                    f"--member {one}=skip.",
                )

    def _miss(self, node: str, why: str) -> None:
        self.addresses.pop(node, None)
        self.left_out[node] = why
        self.is_complete = False

    def questions(
        self, zones: Mapping[str, str], chosen: str | None
    ) -> tuple[Question, Question | None]:
        """Return a record of the zone to measure, and one of a second zone (None if
        no other answers). *zones* has the source of each zone, and *chosen* is the value of --zone.
        Raises InputError when there is no zone to measure."""
        order = self._zones_in_order(zones)
        first = None
        if chosen is not None:
            apex = _absolute(chosen)
            if apex not in zones or (first := self._question_in(apex)) is None:
                what = f"node {self.node} serves no such zone to this client."
                raise InputError([Problem(f"--zone {chosen}", what, "ZONE list shows the zones.")])
            order.remove(apex)
        found = filter(None, map(self._question_in, islice(order, _ZONES_TRIED)))
        first = first or next(found, None)
        if first is None:
            where = f"node {self.node}"
            raise InputError([Problem(where, "it serves no zone yet.", "ADD: a record first.")])
        return first, next(found, None)

    def _zones_in_order(self, zones: Mapping[str, str]) -> list[str]:
        """Return *zones*, the ordinary ones first. Of the sample
        zones, the one that this node loads is the first, and that of the last node the second."""
        settings = self._launch.settings
        own = _SEED_ZONES[list(settings.nodes).index(self.node) % 3]
        seeds = list(dict.fromkeys([own, *reversed(_SEED_ZONES)]))
        policy = _policy_zones(settings)

        def rank(zone: str) -> tuple[bool, bool, bool, bool, int, str]:
            source = zones[zone]
            return (
                is_managed(source),
                zone in policy or source.startswith("block-list") or "rpz" in zone.split("."),
                f".{zone}".endswith((".in-addr.arpa.", ".ip6.arpa.")),
                "(private to" in source,
                seeds.index(zone) if zone in seeds else len(seeds),
                zone,
            )

        return sorted(zones, key=rank)

    def _question_in(self, zone: str) -> Question | None:
        for rrtype in _TYPES:
            question = Question(zone, rrtype)
            reply = ask_once(self.addresses[self.node], question.encode())
            if reply is not None and is_positive(reply):
                return question
        return None


def _launch(config: str, node: str, data_dir: str | None) -> Launch:
    variables = own_variables(os.environ)
    return prepare(
        Arguments(node_id=node, config=config, data_dir=data_dir, environment=variables, home=ROOT)
    )


def is_managed(source: str) -> bool:
    """Return whether a zone with this *source* in ZONES gets its records from elsewhere."""
    return source.replace(",", " ").partition(" ")[0] in _MANAGED_SOURCES


def _policy_zones(settings: Settings) -> set[str]:
    policy = settings.recursion.policy
    names = [*(zone.name for zone in policy.zones), *policy.block_lists, *policy.allow_lists]
    for view in settings.views:
        names += [*(view.block_lists or ()), *view.extra_block_lists, *view.allow_lists]
    return set(map(_absolute, names))


def _absolute(name: str) -> str:
    return name.lower().removesuffix(".") + "."


def _parse_member(text: str) -> tuple[str, tuple[str, int] | None]:
    """Parse a value of --member; the address is None for "skip". Raises InputError."""
    node, _, place = text.partition("=")
    if place == "skip":
        return node, None
    try:
        address = parse_address(place)
    except ValueError as error:
        hint = "Expected ID=ADDRESS:PORT or ID=skip."
        raise InputError([Problem(f"--member {text}", f"{error}.", hint)]) from None
    if address.is_wildcard:
        hint = "Give an address of the member's machine."
        raise InputError([Problem(f"--member {text}", "this is a wildcard address.", hint)])
    return node, (address.host, address.port)


def _answers(address: tuple[str, int]) -> bool:
    return ask_once(address, encode_question(".", _TYPES["SOA"]), 0.5) is not None


def _describe_silence(address: tuple[str, int]) -> str:
    return f"does not answer DNS on {address[0]} port {address[1]}."


def _reachable(entry: NodeEntry, *, is_local: bool) -> tuple[str, int]:
    address = entry.query_loc[0]
    if not address.is_wildcard:
        return address.host, address.port
    if not is_local and not entry.raft_loc.is_loopback:
        return entry.raft_loc.host, address.port
    return "::1" if address.is_ipv6 else "127.0.0.1", address.port
