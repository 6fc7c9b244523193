"""Asks the nodes as every kind of client does, and compares the replies with the oracle."""

from functools import lru_cache
from itertools import chain as concatenate
from random import Random

from dns.rdatatype import DNSKEY, IXFR, RRSIG, SOA

from dns_node.wire.codes import RD
from dns_node.wire.edns import Edns
from dns_node.wire.messages import BULK_LIMITS, Message, Question, compose, parse
from dns_node.wire.names import parse_name
from dns_node.wire.rdata import parse_type, rdata_text, type_text
from dns_node.wire.rrset import RRset
from tests.driver import oracle, signatures
from tests.driver.names import (
    BOGUS,
    BOGUS_ADDRESS,
    CLIENTS,
    INWARD,
    INWARD_TARGET,
    RESOLVED,
    TABLET,
)
from tests.driver.picture import OF_SIGNER, Key, Picture, find_changes, records_of, text_of
from tests.driver.verdicts import check

SERVED = "clients get what is stored for them"
ZONES_MAX = 15
"""Of more zones that have changed, only a sample is transferred."""


@lru_cache(maxsize=4096)
def _query(name: str, rrtype: str, flags: int = 0) -> bytes:
    question = Question(parse_name(name), parse_type(rrtype))
    return compose(Message(1, 0, flags, question=question, edns=Edns(1232, 0, True, {})))


@lru_cache(maxsize=1024)
def _parse(octets: bytes) -> Message:
    return parse(octets, BULK_LIMITS)


def _nodes_of(records) -> dict:
    parts = {}
    for each in records:
        rrtype = int.from_bytes(each.rdata[:2]) if each.rrtype == RRSIG else each.rrtype
        part = parts.setdefault((each.owner, rrtype), (each.ttl_s, set(), set()))
        part[1 + (each.rrtype == RRSIG)].add(each.rdata)
    nodes = {}
    for (owner, rrtype), (ttl_s, *sets) in parts.items():
        nodes.setdefault(owner, {})[rrtype] = RRset(
            rrtype, ttl_s, *(tuple(sorted(s)) for s in sets)
        )
    return nodes


def _contents_of(nodes: dict) -> oracle.Contents:
    return {
        (text_of(owner), type_text(rrtype)): records_of(rrtype, rrset.ttl_s, rrset.rdatas)
        for owner, node in nodes.items()
        for rrtype, rrset in node.items()
        if type_text(rrtype) not in OF_SIGNER
    }


@lru_cache(maxsize=64)
def _read_zone(records: tuple) -> tuple[dict, oracle.Contents]:
    return (nodes := _nodes_of(records)), _contents_of(nodes)


def _identity(record) -> tuple:
    return record.owner, record.rrtype, record.ttl_s, record.rdata


class Clients:
    """The clients of *site*. All but the tablet also follow the zones by IXFR."""

    def __init__(self, site, seed: int):
        self._site, self._rng = site, Random(seed)
        self._checked: dict[tuple[str, str], tuple] = {}
        """By client and zone, the state that was checked last, and the contents then."""
        self._copies: dict[tuple[str, str], tuple] = {}

    def forget_copies(self):
        """Start the secondary servers afresh, as after a restore."""
        self._copies.clear()

    def check(self, picture: Picture, *, is_complete: bool = False) -> None:
        """Check the zones that may have changed for some client, or all of them."""
        chains = {client: oracle.chain_of(picture, client) for client in CLIENTS}
        asking = chains | {TABLET: oracle.chain_of(picture, TABLET, is_query=True)}
        states, due = {}, {}
        for zone in sorted(picture.zones.keys() | {zone for _, zone in self._checked}):
            for client, chain in asking.items():
                is_visible = oracle.is_visible(picture, zone, chain)
                states[client, zone] = state = is_visible and (picture.versions[zone], chain)
                if is_complete or self._checked.get((client, zone), [False])[0] != state:
                    due.setdefault(zone, {})[client] = state
        sample = sorted(due, key=lambda zone: (zone[0] == "z", self._rng.random()))[:ZONES_MAX]
        contents = lru_cache(lambda zone, chain: oracle.contents_of(picture.zones[zone], chain))
        for zone, clients in due.items():
            asked = {(zone, "SOA"), (f"missing.{zone}", "A")} if is_complete else set()
            for client, state in clients.items():
                wanted = contents(zone, state[1]) if state and zone in sample else {}
                old = {} if is_complete else self._checked.get((client, zone), (0, {}))[1]
                asked |= find_changes(old, wanted).keys()
                self._checked[client, zone] = state, wanted
            if zone not in sample or Key("foreign", zone) in picture.facts:
                continue
            n, asked = self._rng.choice(self._site.nodes), sorted(asked)
            for client in (each for each in clients if is_complete or each != TABLET):
                self._check_transfers(
                    picture, client, chains[client], zone, contents, n, is_complete
                )
            for question in self._rng.sample(asked, min(len(asked), 40 if is_complete else 3)):
                for client, chain in asking.items():
                    self._check_answer(picture, client, chain, *question, contents, n)

    def _transfer(self, client: str, octets: bytes, n: int, serial: int | None = None) -> tuple:
        """Return the records of a transfer, which ends with the first of them, or none."""
        records = []
        for reply in self._site.exchange(client, octets, n):
            records += _parse(reply).answer
            is_incremental = serial is not None and len(records) > 2 and records[1].rrtype == SOA
            is_current = len(records) == 1 and serial == int.from_bytes(records[0].rdata[-20:-16])
            if not records or is_current or records.count(records[0]) >= 2 + is_incremental:
                break
        return tuple(records)

    def _check_transfers(self, picture, client, chain, zone, contents, n, is_at_rest) -> None:
        records, place = self._transfer(client, _query(zone, "AXFR"), n), f"{client}, {zone}"
        may = client != TABLET or TABLET in picture.facts.get(Key("grant", zone), "")
        if not (may and oracle.is_visible(picture, zone, chain)):
            check(not records, "no zone reaches a client without the right", place)
            return
        nodes, found = _read_zone(records)
        wanted = contents(zone, chain)
        check(
            found == wanted, SERVED, f"{place}: (stored, transferred) {find_changes(wanted, found)}"
        )
        apex, times_s = (
            parse_name(zone),
            {self._site.now_s() + e for e in self._site.clock_errors_s()},
        )
        for time_s in times_s if DNSKEY in nodes[apex] else ():  # That includes the true time.
            faults = _find_faults(apex, records, int(time_s))
            check(not faults, "signed zones validate", f"{place}: {faults}")
        first = records[0], chain, set(map(_identity, records))
        soa, old_chain, copy = self._copies.setdefault((client, zone), first)
        # A task raises the serials for a secondary server that has moved to another view.
        if client != TABLET and (is_at_rest or (chain == old_chain and self._rng.random() < 0.3)):
            self._follow(client, soa, set(copy), records, n)
            self._copies[client, zone] = first

    def _follow(self, client: str, soa, copy: set, whole: tuple, n: int) -> None:
        query = compose(Message(1, 0, question=Question(soa.owner, IXFR), authority=(soa,)))
        records = self._transfer(client, query, n, int.from_bytes(soa.rdata[-20:-16]))
        is_adding, place = True, f"{client}, {text_of(soa.owner)}"
        if len(records) > 1 and records[1].rrtype != SOA:
            copy.clear()
            copy.update(map(_identity, records))
            records = ()
        for record in records[1:-1]:
            is_adding ^= record.rrtype == SOA
            is_possible = is_adding != (_identity(record) in copy)
            check(is_possible, "IXFR gives what AXFR gives", f"{place}: {is_adding} {record}")
            copy ^= {_identity(record)}
        difference = copy ^ set(map(_identity, whole))
        check(not difference, "IXFR gives what AXFR gives", f"{place}: {difference}")

    def _ask(self, client: str, name: str, rrtype: str, n: int = 0, flags: int = 0) -> Message:
        octets = next(iter(self._site.exchange(client, _query(name, rrtype, flags), n)), None)
        check(octets, "every query is answered", f"{client}, {name} {rrtype}")
        return _parse(octets)

    def _check_answer(self, picture, client, chain, name, rrtype, contents, n) -> None:
        zone = name.partition(".")[2] if rrtype == "DS" else name
        while zone and not oracle.is_visible(picture, zone, chain):
            zone = zone.partition(".")[2]
        if rrtype == "ALIAS" or Key("foreign", zone) in picture.facts:
            return
        wanted, rcodes = oracle.answer(contents(zone, chain) if zone else {}, zone, name, rrtype)
        reply = self._ask(client, name, rrtype, n)
        nodes = _nodes_of(each for each in reply.answer if text_of(each.owner) == name)
        found, place = _contents_of(nodes), f"{client}, {name} {rrtype}"
        is_same = found == wanted
        if Key("pool", zone, name) in picture.facts and found.keys() == wanted.keys():
            is_same = all(found[key].values <= wanted[key].values for key in found)  # By weight.
        is_right = is_same and (not rcodes or reply.rcode in rcodes)
        check(is_right, SERVED, f"{place}: rcode {reply.rcode} and {found}, not {wanted}")
        if Key("signing", zone, rrtype="DNSKEY") in picture.facts:
            apex, now_s = parse_name(zone), self._site.now_s() + self._site.clock_errors_s()[n]
            with self._site.snapshot() as snapshot:
                keys = snapshot.node(snapshot.zone(apex).zone_id, apex)[DNSKEY].rdatas
            for owner, rrset in ((o, each) for o, node in nodes.items() for each in node.values()):
                is_valid = signatures.is_valid(apex, keys, owner, rrset, now_s)
                check(is_valid, "signed zones validate", f"the answer for {place}")

    def resolve_all(self, picture: Picture) -> dict[Key, tuple]:
        """Return what the resolver gives each client. That is never a forged address."""
        found = {}
        for client in CLIENTS:
            for name in RESOLVED:
                reply = self._ask(client, name, "A", flags=RD)
                values = {rdata_text(r.rrtype, r.rdata) for r in reply.answer if r.rrtype != RRSIG}
                found[Key("resolved", name=name, view=client)] = reply.rcode, values
            if BOGUS_ADDRESS in found[Key("resolved", name=BOGUS, view=client)][1]:
                anchors = [
                    v for k, v in picture.facts.items() if "nta" in k.name or "anchors" in k.name
                ]
                is_off = picture.setting("recursion.validation") is False
                check(is_off or "provider" in str(anchors), "the resolver validates", client)
        return found

    def check_aliases(self, picture: Picture) -> None:
        """An alias on the Internet leads to no address that the client could not ask for."""
        for client in CLIENTS:
            values = {
                rdata_text(r.rrtype, r.rdata)
                for r in self._ask(client, INWARD, "A", flags=RD).answer
            }
            direct = self._ask(client, INWARD_TARGET, "A", flags=RD).answer
            extra = values - {f"{INWARD_TARGET}.", *(rdata_text(r.rrtype, r.rdata) for r in direct)}
            hosted = (
                picture.facts[key] for key in picture.keys("records") if key.name == INWARD_TARGET
            )
            leaked = extra.intersection(concatenate.from_iterable(each.values for each in hosted))
            check(not leaked, "no zone reaches a client without the right", f"{client}: {leaked}")


@lru_cache(maxsize=16)
def _find_faults(apex: bytes, records: tuple, time_s: int) -> list[str]:
    return list(signatures.find_faults(apex, _read_zone(records)[0], time_s))
