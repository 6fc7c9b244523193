"""ROTATE-KEY: afterwards the old keys open nothing, and no secret is lost or set back."""

import asyncio
import base64
import os

import pytest

from dns_node.cluster.members.key_exchange import KEPT_MAX, KeyExchange
from dns_node.cluster.members.local_keys import read_keys
from dns_node.cluster.members.side_channel import ChannelClosedError
from dns_node.cluster.operations.command import compose_command
from dns_node.cluster.operations.join_tokens import token_key
from dns_node.cluster.operations.keyring import open_keyring, voters_keys
from dns_node.cluster.operations.members import PutMember
from dns_node.cluster.operations.sealing import seal, unseal
from dns_node.cluster.operations.secrets import PutKeyring, PutSecret
from dns_node.features.backups.key_alarm import KeyAlarm
from dns_node.features.members.key_renewal import RESEALED_AT_ONCE
from dns_node.service.actions.replies import DONE, REFUSED, UNKNOWN
from dns_node.store.rows import Member
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import TXT
from tests.cluster.operations.keyrings import first_keyring
from tests.interfaces.fake_node import TOKEN
from tests.interfaces.http.conftest import Client
from tests.service.key_cluster import Line
from tests.service.signed_node import SignedNode, compete

RING, KEYS = first_keyring()


class Voter:
    """The keys of the voter *node_id*, whose store is that of *node*."""

    def __init__(self, node, folder, node_id):
        self.node_id = self.fingerprint = node_id
        self.directory, self.is_up, self.other = folder / f"keys-{node_id}", True, self
        self.directory.mkdir()
        self.exchange = KeyExchange(
            self.directory, lambda: {self.other.node_id: "voter"}, self._open, lambda _: "voter",
            node.keyring,
        )  # fmt: skip
        asyncio.run(self.exchange.keep(*KEYS.values()))

    async def _open(self, node_id):
        if not self.other.is_up:
            raise ChannelClosedError("not there")
        return Line(self, self.other)


class RotatingNode(SignedNode):
    """One of two voters."""

    def __init__(self, folder, monkeypatch):
        super().__init__(folder, monkeypatch, data_dir=str(folder))
        self.own, self.other = (Voter(self, folder, node_id) for node_id in "01")
        self.own.other = self.other
        self._member.keys = self.own.exchange
        self.store.keys = lambda: self.own.exchange.keys

    def keyring(self):
        with self.store.snapshot() as snapshot:
            return snapshot.keyring()

    def opened(self, keys=None):
        """Return each secret as *keys* open it; by default, the keys in force."""
        ring = self.keyring()
        if keys is None:
            keys = {each: self.store.keys()[each] for each in (ring.voters, ring.members)}
        with self.store.snapshot() as snapshot:
            return {name: unseal(text, name, keys) for name, text in snapshot.secrets()}

    def put(self, *operations):
        """Apply *operations* past the write path."""
        with pytest.raises(StopIteration):
            self.apply(*operations).send(None)


def secret(name, plain, key_id=RING.voters):
    return PutSecret(name, seal(plain, name, KEYS[key_id], os.urandom(12)))


@pytest.fixture
def node(tmp_path, monkeypatch):
    """A voter with a signed zone, a TSIG key, and secrets of kinds that rotation does not know."""
    made = RotatingNode(tmp_path, monkeypatch)
    made.do("ADD: www.example.com A 192.0.2.1", "DNSSEC example.com on")
    made.do("ACCOUNT ns2 tsig allow transfer")
    made.put(secret("novel one", b"for voters"), secret("novel two", b"for all", RING.members))
    yield made
    made.close()


def signs_new_records(node):
    node.do("ADD: new.example.com TXT new")
    return node.nodes("example.com")[parse_name("new.example.com")][TXT].signatures


def is_rotation(command):
    return isinstance(command.operations[0], PutKeyring)


def test_a_key_that_has_changed_since_its_export_is_an_alarm_until_the_next_export(node):
    alarm = KeyAlarm(node)
    node.do("ROTATE-KEY")
    assert not alarm.problems(), "backups contain a key that was never exported"
    node.do(f"KEY-EXPORTED {node.keyring().voters}")
    for _ in range(2):
        node.do("ROTATE-KEY")
        assert alarm.problems()
    node.do(f"KEY-EXPORTED {node.keyring().voters}")
    assert not alarm.problems()


def test_every_secret_keeps_its_value_and_the_old_keys_open_none(node):
    before = node.opened()
    node.do("ROTATE-KEY")
    ring = node.keyring()
    assert len(before) == 4 and node.opened() == before
    assert set(node.opened(KEYS).values()) == {None} and open_keyring(ring, KEYS) is None
    for_edges = node.opened({ring.members: node.store.keys()[ring.members]})
    assert [name for name, plain in for_edges.items() if plain] == ["novel two"]
    assert signs_new_records(node)


def test_the_answer_comes_only_after_the_last_batch_of_zone_keys(node):
    node.put(*(secret(f"dnssec z{number}.", b"keys") for number in range(2 * RESEALED_AT_ONCE)))
    before, first = node.opened(), len(node.replica.commands)
    node.do("ROTATE-KEY")
    assert node.opened() == before and set(node.opened(KEYS).values()) == {None}
    sizes = [len(each.operations[0].secrets) for each in node.replica.commands[first:]]
    assert max(sizes) == RESEALED_AT_ONCE


def test_the_log_has_neither_the_new_keys_nor_another_copy_of_the_old_secrets(node):
    with node.store.snapshot() as snapshot:
        old = [text.encode() for _, text in snapshot.secrets()]
    first = len(node.replica.commands)
    node.do("ROTATE-KEY")
    logged = b"".join(map(compose_command, node.replica.commands[first:]))
    new = [key for name, key in node.store.keys().items() if name not in KEYS]
    forms = [form for key in new for form in (key, key.hex().encode(), base64.b64encode(key))]
    assert len(new) == 2 and not any(each in logged for each in (*old, *forms))


def test_the_other_voter_has_the_key_on_its_disk_before_the_command_is_proposed(node):
    node.replica.is_lost = True
    assert node.say("ROTATE-KEY").exit_status == UNKNOWN
    assert node.replica.commands[-1].operations[0].after.voters in read_keys(node.other.directory)


def test_without_a_majority_nothing_changes_and_the_keys_of_that_attempt_are_never_used(node):
    node.other.is_up = False
    assert node.say("ROTATE-KEY").exit_status == REFUSED and node.keyring() == RING
    exposed = read_keys(node.own.directory)
    node.other.is_up = True
    node.do("ROTATE-KEY")
    assert not {node.keyring().voters, node.keyring().members} & exposed.keys()


def test_a_node_without_the_cluster_key_refuses(node):
    del node.own.exchange.keys[RING.voters]
    assert node.say("ROTATE-KEY").exit_status == REFUSED and node.keyring() == RING


def lose_key(*voters):
    for voter in voters:
        del voter.exchange.keys[RING.voters]
        (voter.directory / "cluster.keys").write_bytes(b"")


def test_force_loses_no_secret_while_another_member_may_have_the_key(node):
    before = node.opened()
    lose_key(node.own)
    node.other.is_up = False
    assert node.say("ROTATE-KEY force").exit_status == REFUSED and node.keyring() == RING
    node.other.is_up = True
    node.do("ROTATE-KEY force")
    assert node.opened() == before


def test_force_goes_on_without_a_key_that_no_member_has(node):
    lose_key(node.own, node.other)
    node.do("ROTATE-KEY force")
    assert node.opened()["novel two"] == b"for all" and "novel one" not in node.opened()


def test_a_node_that_cannot_save_the_new_key_refuses(node):
    (node.own.directory / "cluster.keys").unlink()
    node.own.directory.rmdir()
    node.own.directory.touch()
    assert node.say("ROTATE-KEY").exit_status == REFUSED and node.keyring() == RING


@pytest.mark.parametrize("name", ["novel one", "novel three"])
def test_a_secret_that_is_set_just_before_the_rotation_keeps_its_new_value(node, monkeypatch, name):
    rivals = compete(
        node, monkeypatch, lambda command: is_rotation(command) and not rivals,
        lambda _: secret(name, b"newer"),
    )  # fmt: skip
    node.do("ROTATE-KEY")
    assert node.keyring().voters != RING.voters and node.opened()[name] == b"newer"


def test_a_secret_that_was_sealed_before_the_rotation_is_not_stored_after_it(node):
    node.do("ROTATE-KEY")
    node.put(secret("late", b"x"))
    assert "late" not in node.opened()


def test_a_repeated_request_rotates_once(node):
    line = f"ROTATE-KEY operation={node.store.new_id().hex()}"
    node.do(line)
    ring = node.keyring()
    node.do(line)
    assert node.keyring() == ring != RING


def test_join_tokens_are_revoked_and_a_place_that_one_has_reserved_is_reported(node):
    node.do("JOIN-TOKEN many edge")
    node.put(PutMember(Member("awaited", "", "learner", "127.0.0.1:1", token_key(TOKEN))))
    assert any("MEMBER remove awaited" in line for line in node.do("ROTATE-KEY"))
    with node.store.snapshot() as snapshot:
        assert not list(snapshot.tokens())


def test_a_damaged_secret_is_reported_and_does_not_prevent_the_rotation(node):
    node.put(PutSecret("broken", secret("another name", b"x").sealed))
    assert any(line.startswith("warning") and "broken" in line for line in node.do("ROTATE-KEY"))
    assert "broken" not in node.opened()


def test_undo_reaches_across_a_rotation_and_does_not_bring_the_old_key_back(node):
    dropped = node.do("DROP example.com force")[-1].split()[-1]
    rotated = node.do("ROTATE-KEY")[-1].split()[-1]
    ring = node.keyring()
    assert node.say(f"UNDO {rotated}").exit_status == REFUSED
    assert node.say(f"UNDO {dropped}").exit_status == DONE
    assert signs_new_records(node)
    assert node.keyring() == ring and set(node.opened(KEYS).values()) == {None}


def test_after_many_rotations_over_http_an_export_has_every_earlier_key(node):
    client, before, seen = Client(node, "allow all"), node.opened(), [RING.voters]
    for _ in range(KEPT_MAX):
        node.do(f"KEY-EXPORTED {seen[-1]}")
        assert client.ask("POST", "/v1/cluster-key/rotate")[0] == 200
        seen.append(node.keyring().voters)
    assert list(voters_keys(node.keyring(), read_keys(node.other.directory))) == seen
    assert node.opened() == before and not node.keyring().is_exported


def test_a_dry_run_stores_no_new_key(node):
    before = node.keyring(), dict(node.store.keys())
    node.do("ROTATE-KEY dry-run")
    assert (node.keyring(), dict(node.store.keys())) == before
