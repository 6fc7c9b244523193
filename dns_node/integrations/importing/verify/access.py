"""Compares who may transfer and who may update a zone."""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from itertools import product
from typing import Final

from dns_node.cluster.operations.needs import Need, plain
from dns_node.config.address import Address
from dns_node.integrations.importing.model.clients import Addresses
from dns_node.integrations.importing.model.configuration import ConfiguredZone
from dns_node.integrations.importing.verify.answers import STREAM_S
from dns_node.integrations.importing.verify.client_kinds import ClientKinds, Kinds, describe
from dns_node.integrations.importing.verify.cluster_state import ClusterState, addresses_of
from dns_node.integrations.importing.verify.comparison import questions_about
from dns_node.integrations.importing.verify.findings import Findings
from dns_node.integrations.importing.verify.local_clients import Client, is_granted, transfer_as
from dns_node.system.world import World
from dns_node.transfers.client import TransferError
from dns_node.transports.dns_client import Stream
from dns_node.wire import tsig
from dns_node.wire.codes import NO_CLASS, NOTAUTH, NOTIMP, REFUSED, UPDATE, YXDOMAIN
from dns_node.wire.messages import Message, Question, Record, compose
from dns_node.wire.names import ROOT, ParseError, is_subdomain, name_text, parse_name
from dns_node.wire.rdata import parse_rdata, parse_type, type_text
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.rrtypes import ANY, NS, PTR, SOA, SRV, TXT, A

_LABEL: Final = "dns-node-verify"
_TARGET: Final = "dns-node-verify.invalid."
UNUSED_RDATAS: Final = {
    parse_type(kind): parse_rdata(parse_type(kind), text)
    for kind, text in {
        "A": "240.83.59.241", "AAAA": "100::d53:7e51", "CAA": f'0 issue "{_TARGET}"',
        "CNAME": _TARGET, "DHCID": "AAAAAAAA", "MX": f"0 {_TARGET}", "NS": _TARGET, "PTR": _TARGET,
        "SRV": f"0 0 0 {_TARGET}", "SSHFP": "1 1 " + "00" * 20, "TLSA": "3 1 1 " + "00" * 32,
        "TXT": _TARGET,
    }.items()
}  # fmt: skip
"""A value that no zone has, for each type that can be probed."""


# Finds out whether a server lets a client update a zone, with requests that can't change it. Each
# request has two independent safeguards. RFC 2136 obliges the server to reject it as a whole, and
# all that it asks for is the deletion of one record at a value that no zone has.
@dataclass(frozen=True, slots=True)
class Probe:
    """Asks for the right to change the records of the type *rrtype* at *owner*, in the zone at
    *apex*. *rrtype* is in `UNUSED_RDATAS`."""

    apex: WireName
    owner: WireName
    rrtype: int

    def is_accepted(self, server: Address, client: Client, *, world: World) -> bool | None:
        """Return whether *server* goes on to the prerequisites, or None if its reply doesn't tell.
        The prerequisite is that the apex does not exist (RFC 2136 section 2.4.5)."""
        impossible = Record(self.apex, ANY, NO_CLASS, 0, b"")
        rcode = self._send(server, client, (impossible,), (), world)
        if rcode in (REFUSED, NOTAUTH, NOTIMP):
            return False
        return True if rcode == YXDOMAIN else None

    def is_refused_later(self, server: Address, client: Client, *, world: World) -> bool:
        """Return whether *server* refuses once the prerequisites hold. Older releases of BIND check
        rights only then, as in RFC 2136 section 3.3. A record outside of the zone makes this
        request invalid (section 3.4.1.3)."""
        if self.apex == ROOT:
            return False
        outside = Record(ROOT, TXT, NO_CLASS, 0, UNUSED_RDATAS[TXT])
        return self._send(server, client, (), (outside,), world) == REFUSED

    def _send(
        self,
        server: Address,
        client: Client,
        prerequisites: tuple[Record, ...],
        more: tuple[Record, ...],
        world: World,
    ) -> int | None:
        """Return the rcode of the reply, or None if there is no reply."""
        deletion = Record(self.owner, self.rrtype, NO_CLASS, 0, UNUSED_RDATAS[self.rrtype])
        request = compose(Message(
            world.rng.randrange(1 << 16), UPDATE, question=Question(self.apex, SOA),
            answer=prerequisites, authority=(deletion, *more),
        ))  # fmt: skip
        if client.key is not None:
            request, _ = tsig.sign(request, client.key, int(world.clock.time()))
        source = (client.address, 0) if client.address else None
        try:
            with Stream((server.host, server.port), STREAM_S, source=source, world=world) as stream:
                return stream.ask(request, world.clock.monotonic() + STREAM_S)[3] & 0x0F
        except OSError:
            return None


@dataclass(frozen=True, slots=True)
class AccessComparison:
    """Compares the rights to *zone* of the old server at *there* and the node at *here*, and adds
    the results to *found*. *is_understood* says whether the grants of *zone* are all that the old
    server allows."""

    there: Address
    here: Address
    cluster: ClusterState
    kinds: ClientKinds
    zone: ConfiguredZone
    is_understood: bool
    found: Findings
    world: World

    def compare_transfers(self) -> set[Question]:
        """Compare who may transfer; return questions for all that the old server sent."""
        zone, found, kinds = self.zone, self.found, self._kinds_of("transfer")
        questions: set[Question] = set()
        unseen = {each.zone.file: each.view for each in zone.versions} | {zone.file: ""}
        for client in kinds.clients:
            old, new = (
                _transfer(each, zone.apex, client, self.world) for each in (self.there, self.here)
            )
            questions.update(questions_about(old))
            if old:
                unseen.pop(self.kinds.file_of(zone, client), None)
            if old and not new and not is_granted(zone, "transfer", client):
                found.gaps.append(f"transfers to {client}, whose right was not imported")
            elif bool(old) != bool(new):
                self._differs(f"{name_text(zone.apex)} AXFR", str(client), is_only_here=bool(new))
        for view in unseen.values():
            where = f" in the view {view}" if view else ""
            found.gaps.append(f"names that only the old server has{where}, without a transfer")
        for client, who in kinds.absent_clients():
            self._compare_rules(client, who, Need("transfer", plain(zone.apex)), "AXFR")
        found.gaps += (_only_rules("transfers to", part) for part in kinds.absent)
        return questions

    def compare_updates(self) -> None:
        """Compare who may update which names and types."""
        if self.zone.primaries:
            return  # The old server might forward the requests.
        probes = list(dict.fromkeys(self._probes()))
        kinds = self._kinds_of("update")
        for client in kinds.clients:
            is_accepted = probes[0].is_accepted(self.here, client, world=self.world)
            for probe in probes:
                # The node checks names and types only after the prerequisites, so its rules tell.
                is_allowed = is_accepted and self.cluster.allows(client, _need(probe))
                self._compare_update(probe, client, is_allowed)
        for (client, who), probe in product(kinds.absent_clients(), probes):
            self._compare_rules(client, who, _need(probe), f"UPDATE of {type_text(probe.rrtype)}")
        if len(probes) > 1 or kinds.keys or any(g.verb == "update" for g in self.zone.grants):
            self.found.gaps += (_only_rules("updates from", part) for part in kinds.absent)

    def _compare_update(self, probe: Probe, client: Client, new: bool | None) -> None:
        is_stated = is_granted(self.zone, "update", client, plain(probe.owner), probe.rrtype)
        old = probe.is_accepted(self.there, client, world=self.world)
        if old and not is_stated and probe.is_refused_later(self.there, client, world=self.world):
            old = False
        elif old and not is_stated and probe.rrtype in (PTR, SRV):
            # With `update-policy`, BIND lets anybody delete such a record if it does not exist.
            if new is False:
                return
            old = None
        if old is None or new is None:
            side = "the old server" if old is None else "the node"
            self.found.gaps.append(f"updates from {client}, since {side} does not reveal the right")
        elif old and not new and not (is_stated and client.key):
            self.found.gaps.append(f"updates from {client}, whose right was not imported")
        elif old != new:
            subject = f"{name_text(probe.owner)} UPDATE of {type_text(probe.rrtype)}"
            self._differs(subject, str(client), is_only_here=new)

    def _compare_rules(self, client: Client, who: str, need: Need, what: str) -> None:
        """Compare the imported grants with the cluster's rules, for a *client* that this machine
        can't be."""
        zone, views = self.zone, self.cluster.views
        old = is_granted(zone, need.verb, client, need.name, need.rrtype)
        new = self.cluster.allows(client, need)
        view = views.name_of(client.address, client.key.name if client.key else None)
        if old == new or not views.is_visible(zone.apex, view):
            return
        is_imported = client.key is not None or need.verb != "update"
        if self.is_understood if new else is_imported:
            subject = f"{need.name}." if need.name else name_text(zone.apex)
            self._differs(f"{subject} {what}", f"{who}, by the rules", is_only_here=new)
        elif new:
            self.found.gaps.append(f"the right of {who} to {need.verb}, which was not imported")

    def _differs(self, subject: str, who: str, *, is_only_here: bool) -> None:
        side = "here" if is_only_here else "there"
        self.found.differences.append(f"{subject}: allowed only {side} (for {who})")

    def _kinds_of(self, verb: str) -> Kinds:
        grants = [each for each in self.zone.grants if each.verb == verb]
        rules = list(self.cluster.rules_about(verb, self.zone.apex))
        sets = [Addresses.of(*each.networks) for each in grants]
        sets += (addresses_of(rule.networks.texts) for _, rule in rules if rule.networks)
        if of_principals := {each.key for each in grants if each.principals}:
            self.found.gaps.append("updates with Kerberos")
        keys = [each.key for each in grants if each.key and each.key not in of_principals]
        keys += (key for key, _ in rules if key in self.kinds.keys)
        return self.kinds.find(f"{verb}s", sets, keys, self.found)

    def _probes(self) -> Iterator[Probe]:
        """Yield a probe for any name, and for the names and types in the rules of each side."""
        apex = self.zone.apex
        scopes: list[tuple[Sequence[str], Sequence[int]]] = [((), (TXT,))]
        for grant in self.zone.grants:
            if grant.verb == "update":
                with suppress(ParseError):  # The import has reported such a rule.
                    scopes.append((grant.names, [parse_type(each) for each in grant.types]))
        scopes += ((rule.names, rule.types) for _, rule in self.cluster.rules_about("update", apex))
        for names, types in scopes:
            owners = list(_owners(names, apex))
            for owner, rrtype in product(owners, types or (TXT, A)):
                if rrtype not in UNUSED_RDATAS:
                    self.found.gaps.append(f"updates of {type_text(rrtype)} records")
                elif (owner, rrtype) != (apex, NS):
                    yield Probe(apex, owner, rrtype)


def _owners(patterns: Sequence[str], apex: WireName) -> Iterator[WireName]:
    """Yield a name in the zone at *apex* for each of the name *patterns* that has one. Without
    patterns, exactly one name is yielded."""
    zone = name_text(apex).removeprefix(".")
    for pattern in patterns or (f"*.{zone}",):
        text = f"{pattern[:-1]}{zone}" if pattern.endswith(".*") else pattern
        try:
            owner = parse_name(text.replace("*", _LABEL))
        except ParseError:
            owner = apex
        if is_subdomain(owner, apex):
            yield owner


def _need(probe: Probe) -> Need:
    return Need("update", plain(probe.apex), plain(probe.owner), probe.rrtype)


def _only_rules(subject: str, part: Addresses) -> str:
    why = "since this machine has no such address; only the rules were compared"
    return f"{subject} {describe(part)}, {why}"


def _transfer(
    server: Address, apex: WireName, client: Client, world: World
) -> dict[WireName, Node]:
    """Return the zone as *server* transfers it to *client*; it is empty if the transfer fails."""
    try:
        return dict(transfer_as(client, server, apex, world))
    except TransferError:
        return {}
