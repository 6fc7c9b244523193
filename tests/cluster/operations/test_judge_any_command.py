"""No command, however odd, stops apply: an exception there would stop every node."""

from hashlib import sha256
from unittest.mock import patch

import msgspec
from hypothesis import event, given
from hypothesis import strategies as st

from dns_node.cluster.operations import conditions, staging
from dns_node.cluster.operations.command import (
    Applied,
    Command,
    Rejected,
    compose_command,
    compose_entry,
    parse_entry,
)
from dns_node.cluster.operations.expiry import DropRenewals, Expire, Redact, Redacted
from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.members import DropMember, FormCluster, PutMember, PutToken, Trim
from dns_node.cluster.operations.records import Add, Remove, Replace
from dns_node.cluster.operations.sealing import key_id, seal
from dns_node.cluster.operations.secrets import (
    NoteExport,
    PutAccount,
    PutKeyring,
    PutSecret,
    Reseal,
)
from dns_node.cluster.operations.settings import PutSetting
from dns_node.cluster.operations.staging import PublishRows, RunStaged, StageRows, StageSlice
from dns_node.cluster.operations.tenures import PutTenure
from dns_node.cluster.operations.zone_files import Import
from dns_node.cluster.operations.zones import DropZone, RestoreZone
from dns_node.config.cluster_settings import SETTINGS
from dns_node.dns.zone.record_template import ZoneTemplate
from dns_node.dns.zone.snapshot import SourceKey
from dns_node.store.rows import AccountRow, Keyring, LoginSession, Member
from dns_node.wire.rrset import RRset
from tests.cluster.operations.commands import NOW_MS, candidates, operation_id
from tests.model.test_store_against_dict import APEXES, OWNERS, QUICK, RDATAS, commands, store

SLICE_OCTETS = 100
NUMBER = st.one_of(
    st.integers(0, 300), st.sampled_from([-1, 65_536, 2**31, 2**32, 2**40, 2**63 - 1])
)
OCTETS = st.one_of(
    st.binary(max_size=40),
    st.sampled_from([b"\1A\0", b"\x40" + b"a" * 64 + b"\0", b"a" * 600, b"x" * 70_000, b"\0\0"]),
)
TEXT = st.one_of(st.text(max_size=5), st.sampled_from(["k" * 600, ""]))
NAME = st.one_of(st.sampled_from([*OWNERS, *APEXES, *APEXES]), OCTETS)
RDATA = st.one_of(st.sampled_from([r for found in RDATAS.values() for r in found]), OCTETS)
TYPE = st.one_of(st.sampled_from([*RDATAS, 12, 15, 28, 33, 46, 64, 255, 0]), NUMBER)
MANY = st.lists(RDATA, max_size=3).map(tuple)
TTL = st.one_of(st.none(), NUMBER)
RRSET = st.builds(RRset, TYPE, NUMBER, MANY, MANY)
SOURCE = st.builds(SourceKey, TEXT, TEXT, NAME)
PAIRS = st.lists(st.tuples(NAME, RRSET), max_size=3).map(tuple)
MODE = st.sampled_from(["new", "update", "adopt", "merge", "replace", "", "other"])
STAGE = st.one_of(st.sampled_from([b"s", b"t"]), OCTETS)
MEMBER = st.builds(Member, TEXT, TEXT, TEXT, TEXT)
ROW = st.tuples(NAME, st.lists(RRSET, max_size=2).map(tuple))
SEALED = st.one_of(TEXT, st.just(seal(b"", "", bytes(32), bytes(12))))
RING = st.builds(Keyring, st.one_of(TEXT, st.just(key_id(bytes(32)))), TEXT, SEALED)
SECRETS = st.lists(st.tuples(TEXT, st.one_of(st.none(), SEALED)), max_size=2).map(tuple)
SETTING = st.one_of(st.sampled_from([*SETTINGS]), TEXT)
SESSION = st.builds(LoginSession, TEXT, NUMBER)
ACCOUNT = st.builds(
    AccountRow, TEXT, st.tuples(TEXT), TEXT, TEXT, st.booleans(), NUMBER, st.tuples(SESSION)
)
OPERATION = st.one_of(
    st.builds(Add, NAME, TYPE, TTL, MANY, NUMBER),
    st.builds(Remove, NAME, TYPE, st.one_of(st.none(), MANY)),
    st.builds(Replace, NAME, TYPE, TTL, MANY, NUMBER, st.one_of(st.none(), NAME)),
    st.builds(DropZone, NAME),
    st.builds(RestoreZone, NAME, NUMBER),
    st.builds(Import, SOURCE, MODE, PAIRS, PAIRS, OCTETS),
    st.builds(PutKey, TEXT, TEXT),
    st.builds(DeleteKey, TEXT),
    st.builds(PutSetting, SETTING, st.one_of(st.none(), TEXT, NUMBER.map(str))),
    st.builds(FormCluster, TEXT, st.lists(MEMBER, max_size=2).map(tuple)),
    st.builds(PutMember, MEMBER, OCTETS),
    st.builds(DropMember, TEXT),
    st.builds(PutToken, OCTETS, NUMBER),
    st.builds(PutSecret, TEXT, SEALED),
    st.builds(PutAccount, TEXT, st.none() | ACCOUNT),
    st.builds(PutKeyring, st.one_of(st.none(), RING), RING, SECRETS),
    st.builds(NoteExport, TEXT),
    st.builds(Reseal, TEXT, SECRETS),
    st.builds(PutTenure, NAME, TTL, st.tuples(TEXT), st.just(()), SECRETS),
    st.builds(DropRenewals, st.tuples(st.integers(-1, 9))),
    st.integers(-1, 9).map(lambda revision: Redact((Redacted(revision, (), (), ()),))),
    st.builds(Expire, *[st.tuples(st.integers(-1, 9))] * 2, st.integers(-1, 9)),
    st.builds(StageSlice, STAGE, NUMBER, OCTETS),
    st.builds(RunStaged, STAGE, NUMBER, OCTETS),
    st.builds(StageRows.of, STAGE, st.lists(ROW, max_size=3).map(tuple)),
    st.builds(PublishRows, STAGE, NAME, MODE, OCTETS, TEXT, TEXT),
    st.builds(Trim, NUMBER, MANY, st.lists(STAGE, max_size=2).map(tuple)),
)
CONDITION = st.one_of(
    st.builds(conditions.StoreRevisionIs, NUMBER),
    st.builds(conditions.ZoneSerialIs, NAME, NUMBER),
    st.builds(conditions.RRsetIs, NAME, NAME, TYPE, st.one_of(st.none(), RRSET)),
    st.builds(conditions.ZoneIs, NAME, TTL, TTL),
    st.builds(conditions.KeyIs, TEXT, st.one_of(st.none(), TEXT)),
    st.builds(conditions.SecretIs, TEXT, st.one_of(st.none(), SEALED)),
    st.builds(conditions.SecretsAre, OCTETS),
    st.builds(conditions.MemberHasRole, TEXT, TEXT),
    st.builds(conditions.AccountIs, TEXT, st.none() | ACCOUNT),
)
TEMPLATE = st.builds(ZoneTemplate, NAME, RRSET, RRSET)


@st.composite
def odd_commands(draw):
    return Command(
        draw(st.one_of(st.builds(operation_id), OCTETS)),
        draw(st.sampled_from([NOW_MS, NOW_MS, NOW_MS, -1, 2**63 - 1])),
        draw(TEXT),
        draw(TEXT),
        tuple(draw(st.lists(OPERATION, max_size=2))),
        tuple(draw(st.one_of(st.just([]), st.lists(CONDITION, max_size=1)))),
        tuple(draw(st.one_of(st.just([]), st.lists(TEMPLATE, max_size=1)))),
        draw(st.sampled_from([0, 5, -1, 2**32])),
    )


@QUICK
@given(st.lists(st.one_of(commands(), odd_commands(), odd_commands()), min_size=1, max_size=10))
def test_every_command_is_answered_and_none_stops_apply(asked):
    with store() as real:
        for command in asked:
            try:
                octets = compose_entry((command,))
            except OverflowError, msgspec.MsgspecError:
                continue
            assert parse_entry(octets) == (command,)
            outcome = real.apply(command)
            assert isinstance(outcome, Applied | Rejected)
            if isinstance(outcome, Rejected):
                assert outcome.reasons and all(outcome.reasons)
                assert "can't be judged" not in outcome.reasons[0], "the shape says it first"
            event(type(outcome).__name__)
        while real.writer.collect_garbage(50):
            pass


SHAPED_RDATA = st.one_of(
    st.binary(max_size=30),
    st.sampled_from([b"\x3f", b"\xc0\x0c", b"\0\1\5ab", b"\xff" * 22, b"\0" * 22, b"\1a\0" * 9]),
)
SHAPED_DATA = st.lists(SHAPED_RDATA, min_size=1, max_size=2).map(tuple)
SHAPED_TYPE = st.sampled_from([1, 2, 5, 6, 12, 14, 15, 16, 28, 33, 35, 39, 43, 47, 64, 65, 999])
SHAPED_RRSET = st.builds(RRset, SHAPED_TYPE, st.just(60), SHAPED_DATA)
OWNER = st.sampled_from(OWNERS)
PAIR = st.tuples(OWNER, SHAPED_RRSET)
SHAPED_PAIRS = st.lists(PAIR, max_size=2).map(tuple)
SHAPED_SOURCE = st.builds(SourceKey, st.just("0"), st.just("/z"), st.sampled_from(APEXES))
SHAPED_OPERATION = st.one_of(
    st.builds(Add, OWNER, SHAPED_TYPE, st.just(60), SHAPED_DATA),
    st.builds(Remove, OWNER, SHAPED_TYPE, SHAPED_DATA),
    st.builds(Replace, OWNER, SHAPED_TYPE, st.just(60), SHAPED_DATA),
    st.builds(Import, SHAPED_SOURCE, MODE, SHAPED_PAIRS, SHAPED_PAIRS, st.just(b"")),
    st.builds(PutKey, st.sampled_from("kl"), TEXT),
    st.builds(Trim, NUMBER, st.just(()), st.lists(st.sampled_from([b"s", b"r"])).map(tuple)),
    st.builds(
        StageRows,
        st.sampled_from([b"s", b"r"]),
        st.lists(st.tuples(OWNER, st.tuples(SHAPED_RRSET)), max_size=2).map(tuple),
    ),
    st.builds(
        PublishRows, st.sampled_from([b"s", b"r"]), st.sampled_from(APEXES), MODE, st.just(b"")
    ),
)
SOA_RRSET = st.builds(RRset, st.just(6), NUMBER, SHAPED_DATA)
SHAPED_CONDITION = st.builds(
    conditions.RRsetIs, st.sampled_from(APEXES), OWNER, st.just(6), SOA_RRSET
)


@st.composite
def shaped_commands(draw):
    """Commands that a member could send: well-formed, with arbitrary octets inside."""
    return Command(
        operation_id(draw(st.one_of(st.none(), st.integers(1, 3)))),
        NOW_MS + draw(st.integers(0, 9)),
        "ctl",
        "x",
        tuple(draw(st.lists(SHAPED_OPERATION, min_size=1, max_size=2))),
        tuple(draw(st.one_of(st.just([]), st.lists(SHAPED_CONDITION, max_size=1)))),
        tuple(draw(st.sampled_from([(), candidates("a.test", "b.test")]))),
    )


@st.composite
def commands_in_slices(draw):
    """Arbitrary octets in slices, and the command that runs them; sometimes a slice is missing."""
    octets = draw(st.one_of(shaped_commands().map(compose_command), st.binary(min_size=1)))
    name, at_ms = draw(st.sampled_from([b"s", b"r"])), NOW_MS + draw(st.integers(0, 9))
    parts = [octets[at : at + SLICE_OCTETS] for at in range(0, len(octets), SLICE_OCTETS)]
    slices = [StageSlice(name, number, part) for number, part in enumerate(parts)]
    if draw(st.integers(0, 3)) == 0:
        slices.pop(draw(st.integers(0, len(slices) - 1)))
    run = RunStaged(name, len(parts), sha256(octets).digest())
    return [Command(operation_id(), at_ms, "ctl", "x", (each,)) for each in (*slices, run)]


@QUICK
@given(
    st.lists(
        st.tuples(
            st.one_of(shaped_commands().map(lambda command: [command]), commands_in_slices()),
            st.booleans(),
            st.booleans(),
        ),
        min_size=1,
        max_size=12,
    )
)
def test_any_octets_of_a_member_leave_two_stores_equal(asked):
    with (
        patch.object(staging, "SLICE_OCTETS", SLICE_OCTETS),
        store() as one,
        store() as other,
    ):
        for commands_, is_one_tidy, is_other_tidy in asked:
            for opened, is_tidy in ((one, is_one_tidy), (other, is_other_tidy)):
                while is_tidy and opened.writer.collect_garbage(50):
                    pass
            for command in commands_:
                outcome = one.apply(command)
                assert other.apply(command) == outcome
                assert "can't be judged" not in str(outcome), "the shape says it first"
                event(type(outcome).__name__)
            assert one.reader.digest() == other.reader.digest()
