"""Usual changes of signed zones in the native module, against their definition."""

import asyncio
import os
import tempfile
from contextlib import closing, contextmanager
from functools import partial
from pathlib import Path
from random import Random

import pytest
from dns_node.control.signing.under_way import UnderWay
from hypothesis import event, given
from hypothesis import strategies as st
from msgspec.structs import replace
from twisted.internet.task import Clock

from dns_node.cluster.operations.command import compose_command, new_operation_id
from dns_node.cluster.operations.conditions import RRsetIs, ZoneIs
from dns_node.cluster.operations.records import Add, Remove, Replace
from dns_node.control.host import Host
from dns_node.control.mass_removal import NO_LOSS
from dns_node.control.preparation import Circumstances, prepare, prepare_usual
from dns_node.control.request import NO_OPTIONS, Edits, Options
from dns_node.control.signing.zone_signing import open_keys, put_keys
from dns_node.dns.dnssec.keys import P256
from dns_node.dns.dnssec.nsec3 import hash_name, spell_hash
from dns_node.dns.dnssec.signing import BadSignatureError, Lifetime, Signer, make_key
from dns_node.dns.wire.names import parse_name
from dns_node.dns.wire.rrtypes import ANY, CAA, CNAME, DS, MX, NS, TXT, A
from dns_node.native_module import find_module
from tests.cluster.operations import commands
from tests.cluster.operations.keyrings import first_keyring
from tests.control.signed_node import DAY_S, SignedNode
from tests.doors.fake_node import ME
from tests.examples import examples
from tests.model.usual_commands import RDATAS

pytestmark = pytest.mark.needs("native")

ZONE = "a.test"
APEX = parse_name(ZONE)
KEYRING = first_keyring()[1]
LABELS = b"\1a", b"\1b", b"\1c", b"\1*", b"\2\0\1", b"\2zz"
HASH_OF_A = b"\x20" + spell_hash(hash_name(b"\1a" + APEX, b"", 0))
KEYS = "on", "on separate", "on ED25519", "on ED25519 separate"
DENIALS = "nsec", "nsec3", "opt-out"
ORDERS = "roll", "roll", "roll ED25519", "roll separate", "zonemd", "zonemd off", *DENIALS


@contextmanager
def signed(keys="on", denial="nsec"):
    with (
        tempfile.TemporaryDirectory() as folder,
        pytest.MonkeyPatch.context() as monkeypatch,
        closing(SignedNode(Path(folder), monkeypatch)) as node,
    ):
        node.do(f"ADD: www.{ZONE} A 192.0.2.1", "ADD: www.b.test A 192.0.2.1")
        node.do(f"DNSSEC {ZONE} {keys}", f"DNSSEC {ZONE} {denial}")
        yield node


def comparable(node, view, command):
    """Return the encoded *command* without the random part of its new signatures, which verify."""
    (operation,) = command.operations
    keys, zone_id = open_keys(view, APEX, KEYRING), view.zone(APEX).zone_id
    checker = Signer(APEX, keys.signing, node.now_s, Lifetime(DAY_S, 0), is_wary=True)

    def cut(owner, rrset):
        if not (made := rrset.signatures):
            return rrset
        assert checker.sign(owner, rrset, made) == made
        before = (view.node(zone_id, owner) or {}).get(rrset.rrtype)
        old = before.signatures if before else ()
        return rrset.with_signatures(
            tuple(s[:-64] if s[2] == P256 and s not in old else s for s in made)
        )

    nodes = tuple((o, tuple(cut(o, each) for each in rrsets)) for o, rrsets in operation.nodes)
    return compose_command(replace(command, operations=(replace(operation, nodes=nodes),)))


def prepare_both_ways(node, view, edits, options):
    """Return the command for a usual change, which is that of the definition; None for others."""
    operation_id = new_operation_id(view.applied()[0], os.urandom(10))
    known = Circumstances(node.settings, node.now_s * 1000, operation_id, KEYRING, Host())
    usual = prepare_usual(find_module(), view, ME, edits, options, known)
    if usual is not None:
        defined = prepare(view, ME, edits, options, known)
        assert comparable(node, view, usual) == comparable(node, view, defined)
    return usual


def change_both_ways(node, edits, options=NO_OPTIONS):
    """Make a change, and return whether it is usual."""
    with node.store.view() as view:
        usual = prepare_both_ways(node, view, edits, options)
    asyncio.run(node.store.change(ME, edits, options))
    return usual is not None


def change_at_once(node, changes):
    """Make those of *changes* that are usual, each signed on top of the ones before; return how
    many they are."""
    under_way, made = UnderWay(Clock()), []
    with node.store.view() as view:
        for edits, options in changes:
            both_ways = partial(prepare_both_ways, node, edits=edits, options=options)
            command = (
                under_way.sign_on_top(view, edits, APEX, both_ways) if made else both_ways(view)
            )
            if command is not None:
                under_way.begin([APEX], command)
                made.append(command)
    assert all(asyncio.run(node.replica.propose(each)).changed for each in made)
    return len(made)


class Changes:
    """Makes changes by *chance* for the zone of *node*: most are usual, others miss that by one
    detail."""

    def __init__(self, chance, node):
        self._chance, self._node, self._pick = chance, node, chance.choice

    def make(self):
        nodes = self._node.nodes(ZONE)
        operations = tuple(self._edit(nodes) for _ in range(self._pick([1, 1, 1, 2, 2, 3, 5])))
        conditions = tuple(self._condition(nodes) for _ in range(self._pick([0, 0, 0, 1, 2])))
        loss, has_serial = self._pick([None, NO_LOSS]), self._chance.random() < 0.3
        options = Options(is_dry_run=self._odd(False, [True]), is_forced=self._odd(False, [True]))
        return Edits(operations, conditions, loss=loss, has_serial=has_serial), options

    def _odd(self, usual, others):
        return self._pick(others) if self._chance.random() < 0.03 else usual

    def _owner(self):
        labels = self._chance.choices(LABELS, k=self._pick([0, 1, 1, 1, 1, 2, 2, 3]))
        return self._odd(b"".join(labels) + APEX, [HASH_OF_A + APEX, parse_name("www.b.test")])

    def _edit(self, nodes):
        zone = self._odd(self._pick([None, APEX]), [parse_name("b.test")])
        there = [(o, each) for o, node in nodes.items() for each in node.values()]
        owner, rrset = self._pick([pair for pair in there if pair[1].rrtype in (A, TXT)] or there)
        if self._chance.random() < 0.4:
            rrtype = self._odd(rrset.rrtype, [ANY, *nodes[owner]])
            return Remove(owner, rrtype, self._pick([None, None, rrset.rdatas[:1]]), zone)
        owner = self._pick([owner, self._owner(), self._owner(), self._owner()])
        rrtype = self._odd(self._pick([A] * 12 + [TXT] * 3 + [CAA, CNAME, MX, NS, DS]), [*RDATAS])
        rdatas = self._chance.choices(RDATAS[rrtype], k=self._pick([1, 1, 2]))
        kind, ttl_s = self._pick([Add, Replace]), self._pick([None, None, 60])
        spelled = owner.upper() if self._chance.random() < 0.01 else owner
        return kind.of(spelled, rrtype, ttl_s, rdatas).in_zone(zone)

    def _condition(self, nodes):
        owner = self._pick([*nodes])
        rrtype = self._pick([A, *nodes[owner]])
        holds = RRsetIs(APEX, owner, rrtype, nodes[owner].get(rrtype))
        return self._odd(holds, [replace(holds, rrset=None), ZoneIs(APEX, 99)])


@examples(100)
@given(st.integers(), st.sampled_from(KEYS), st.sampled_from(DENIALS))
def test_the_command_is_that_of_the_definition(seed, keys, denial):
    chance = Random(seed)
    with signed(keys, denial) as node:
        changes = Changes(chance, node)
        for _ in range(25):
            event(f"usual: {change_both_ways(node, *changes.make())}")
            if chance.random() < 0.3:
                event(f"at once: {change_at_once(node, [changes.make() for _ in range(5)])}")
            node.now_s += chance.choice([0, 0, 0, 1, 3 * DAY_S])
            if chance.random() < 0.02:
                node.say(f"DNSSEC {ZONE} {chance.choice(ORDERS)}")
            if chance.random() < 0.05:
                node.wait()


@pytest.mark.needs("ldns-verify-zone")
@pytest.mark.parametrize("denial", DENIALS)
@pytest.mark.parametrize("keys", ["on", "on ED25519 separate", "on RSASHA256"])
def test_everyday_changes_are_usual_and_leave_a_valid_zone(keys, denial):
    add, remove = commands.add, commands.remove
    with signed(keys, denial) as node:
        node.do(f"ADD: sub.{ZONE} NS ns.sub.{ZONE}.")
        for operations in (
            [add("new.a.test A 192.0.2.1")],
            [add("new.a.test A 192.0.2.2"), add("*.x.y.a.test TXT hello")],
            [commands.replace("a.test MX 10 www.a.test.")],
            [add("ns.sub.a.test A 192.0.2.1"), add("under.a.test CNAME www.a.test.")],
            [remove("new.a.test A 192.0.2.1")],
            [remove("*.x.y.a.test TXT"), remove("www.a.test A"), add("zzz.a.test A 192.0.2.1")],
        ):
            assert change_both_ways(node, Edits(tuple(operations)))
            node.verify(ZONE, ["ldns-verify-zone"])


@pytest.mark.parametrize(
    "line", [f"ADD: x.{ZONE} DNAME b.test.", f"DNSSEC {ZONE} zonemd", f"POOL p.{ZONE} 192.0.2.7"]
)
def test_changes_of_zones_with_further_rules_are_not_usual(line):
    with signed() as node:
        node.do(line)
        assert not change_both_ways(node, Edits((commands.add(f"a.x.{ZONE} A 192.0.2.1"),)))


def test_a_change_that_removes_many_records_is_left_to_the_guard():
    with signed() as node:
        owner, addresses = b"\1a" + APEX, tuple(n.to_bytes(4) for n in range(120))
        assert change_both_ways(node, Edits((Add(owner, A, 60, addresses),)))
        assert not change_both_ways(node, Edits((Remove(owner, A),)))
        assert node.rdatas(f"a.{ZONE}", "A") == addresses


@pytest.mark.parametrize("denial", DENIALS)
def test_changes_on_top_of_each_other_are_usual(denial):
    lines = [f"{label}.{ZONE} A 192.0.2.1" for label in ("b", "a", "x.c")]
    operations = [*map(commands.add, lines), *map(commands.remove, lines)]
    with signed(denial=denial) as node:
        changes = [(Edits((each,)), NO_OPTIONS) for each in operations]
        assert change_at_once(node, changes) == len(changes)


def test_a_private_key_that_does_not_fit_its_dnskey_signs_nothing():
    with signed() as node:
        with node.store.view() as view:
            keys = open_keys(view, APEX, KEYRING)
            wrong = replace(keys.keys[0].pair, private=make_key(P256).private)
            keys = replace(keys, keys=(replace(keys.keys[0], pair=wrong),))
            asyncio.run(node.apply(put_keys(view, APEX, keys, KEYRING)))
        edits = Edits((commands.add(f"new.{ZONE} A 192.0.2.1"),))
        known = Circumstances(node.settings, node.now_s * 1000, bytes(16), KEYRING, Host())
        with node.store.view() as view, pytest.raises(BadSignatureError):
            prepare_usual(find_module(), view, ME, edits, NO_OPTIONS, known)


def test_a_zone_that_was_signed_elsewhere_since_is_not_signed_with_its_former_keys():
    with signed() as node, signed() as elsewhere:
        elsewhere.do(f"ADD: other.{ZONE} A 192.0.2.1")
        node.load(ZONE, elsewhere.nodes(ZONE))
        assert not change_both_ways(node, Edits((commands.add(f"new.{ZONE} A 192.0.2.1"),)))
        assert node.nodes(ZONE) == elsewhere.nodes(ZONE)
