"""A leader that reuses the writes of its trials gets the same store as a follower."""

from contextlib import closing
from functools import partial
from random import Random

import pytest

from dns_node.cluster.operations.command import compose_entry, parse_entry
from dns_node.cluster.operations.key_values import PutKey
from dns_node.cluster.operations.members import FormCluster, Trim
from dns_node.cluster.operations.settings import PutSetting
from dns_node.cluster.operations.zones import DropZone
from dns_node.cluster.replication.store_machine import StoreMachine
from dns_node.store.lmdb_snapshot import TABLES
from dns_node.store.rows import Member
from dns_node.wire.names import parse_name
from tests.cluster.operations.commands import add, candidates, command, remove
from tests.work import count_calls

ZONES = candidates("example.com")


@pytest.fixture
def pair(tmp_path):
    forming = compose_entry([command(FormCluster("c", (Member("0", "k", "voter", "a:1"),)))])
    with (
        closing(StoreMachine(tmp_path / "leader")) as leader,
        closing(StoreMachine(tmp_path / "follower")) as follower,
    ):
        apply_to_both((leader, follower), [forming])
        assert leader.members()
        yield leader, follower


def contents(machine):
    with machine.writer.reader() as snapshot:
        return {table: list(snapshot.rows_of(table)) for table in TABLES}


def apply(machine, payloads, term=1):
    first = machine.applied()[0] + 1
    return machine.apply([(at, term, each) for at, each in enumerate(payloads, first)])


def apply_to_both(pair, payloads, term=1):
    leader, follower = pair
    assert apply(leader, payloads, term) == apply(follower, payloads, term)
    assert leader.digests() == follower.digests()
    assert leader.concerns_cluster >= follower.concerns_cluster
    assert contents(leader) == contents(follower)


def decide(earlier, payload, trial):
    for each in earlier:
        trial.apply_earlier(each)
    for each in parse_entry(payload):
        trial.apply_command(each)
        trial.transaction.successor(1, b"\0")  # Signing uses cursors, which flush the buffer.
    trial.end_entry(payload)


def random_entry(rng, revision):
    def operation():
        name, number = f"h{rng.randrange(4)}.example.com", rng.randrange(1, 4)
        choices = [
            *[add(f"{name} A 192.0.2.{number}")] * 3,
            add(f"{name} CNAME example.net."),
            remove(f"{name} A"),
            PutKey(name, str(number)),
            PutSetting("limits.records_per_type", str(number)),
            DropZone(parse_name("example.com")),
            Trim(revision),
        ]
        return rng.choice(choices)

    commands = [command(operation(), candidates=ZONES) for _ in range(4)]
    return compose_entry(rng.choices(commands, k=rng.randint(1, 5)))


@pytest.mark.parametrize("seed", range(3))
def test_the_leader_has_the_rows_of_a_follower_whatever_comes_between(pair, seed):
    rng, leader = Random(seed), pair[0]
    applied, under_way = [], []
    for term in range(1, 120):
        entry = random_entry(rng, leader.revision())
        match rng.choices(["decide", "commit", "insert", "lose", "collect"], [5, 4, 1, 1, 2])[0]:
            case "decide":
                leader.run_trial(partial(decide, applied + under_way, entry))
                under_way.append(entry)
            case "commit" if under_way:
                count = rng.randint(1, len(under_way))
                applied, under_way = under_way[:count], under_way[count:]
                apply_to_both(pair, applied, term)
            case "insert":
                apply_to_both(pair, [rng.choice([entry, None])], term)
            case "lose" if under_way:
                under_way[rng.randrange(len(under_way))] = entry
            case "collect":
                for machine in pair:
                    machine.writer.key_history_max = 0, 0
                    machine.collect_garbage()


def test_a_trial_does_not_count_for_another_store_at_the_same_index(pair, tmp_path):
    leader, follower = pair
    for number, machine in enumerate(pair):
        apply(machine, [compose_entry([command(PutKey("key", str(number)))])])
    entry = compose_entry([command(PutKey("key", "1"))])
    leader.run_trial(partial(decide, [], entry))
    (copy := tmp_path / "copy").mkdir()
    follower.writer.tables.environment.copy(str(copy))
    leader.install(copy, is_forked=True)()
    apply_to_both(pair, [entry])


@pytest.mark.parametrize("order", [(2, 1), (2, 0), (0, 2, 1)])
def test_a_trial_does_not_count_after_an_unexpected_entry(pair, order):
    entries = [compose_entry([command(PutKey("key", str(number)))]) for number in range(3)]
    pair[0].run_trial(partial(decide, entries[:1], entries[1]))
    apply_to_both(pair, [entries[at] for at in order])


def test_the_leader_does_not_evaluate_entries_under_way_again(pair):
    leader, follower = pair
    commands = [command(add(f"h{n}.example.com A 192.0.2.1"), candidates=ZONES) for n in range(60)]
    entries = [compose_entry(commands[at::3]) for at in range(3)]
    trials = [partial(decide, entries[:at], entry) for at, entry in enumerate(entries)]
    calls = [count_calls(partial(leader.run_trial, each)) for each in trials]
    assert calls[2] < 1.5 * calls[0]
    for entry in entries:
        evaluating = count_calls(partial(apply, follower, [entry]))
        assert count_calls(partial(apply, leader, [entry])) < evaluating / 3
