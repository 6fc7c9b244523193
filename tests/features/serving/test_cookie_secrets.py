"""The secrets of cookies: staged, sealed, renewed by the leader, read with the cluster's key."""

import asyncio

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.cluster.operations.sealing import seal
from dns_node.cluster.operations.secrets import PutSecret
from dns_node.dns.answer.block_layout import SECRETS_MAX
from dns_node.dns.answer.shared_block import TimedSecret, secrets_at
from dns_node.features.serving.cookie_secrets import (
    DAY_S,
    FOREVER_S,
    NAME,
    STAGED_S,
    compose_secrets,
    is_due,
    parse_secrets,
    rolled,
)
from dns_node.service.reports.answer import Done, Refused
from dns_node.service.requests.request import Options
from tests.service.key_cluster import NOW_S, Cluster

OLD, NEW = b"o" * 16, b"n" * 16
SECRETS = st.lists(
    st.builds(
        TimedSecret,
        st.integers(0, 2**62),
        st.integers(0, 2**62),
        st.binary(min_size=16, max_size=16),
    ),
    max_size=SECRETS_MAX,
).map(tuple)


@pytest.fixture
def cluster(tmp_path):
    """Two voters that have keys and secrets; node 0 leads."""
    made = Cluster(tmp_path, {"0": "voter", "1": "voter"})
    made.step()
    yield made
    made.close()


def roll(node, is_at_once=False):
    return asyncio.run(node.cookies.roll(is_at_once))


def renewals(cluster):
    return sum(isinstance(each, PutSecret) for (each, *_) in cluster.proposals)


def test_the_leader_makes_the_first_secret_and_the_follower_has_it_too(cluster):
    leader, follower = cluster.nodes.values()
    assert leader.secret() == follower.secret()
    assert secrets_at(follower.secret(), cluster.now_s).making
    assert renewals(cluster) == 1


def test_the_secret_is_nowhere_in_clear(cluster):
    secret = cluster.leader.secret()[0].secret
    for octets in (secret, secret.hex().encode()):
        assert not any(octets in entry for entry in cluster.log)
        assert octets not in (cluster.leader.directory / "store" / "1" / "data.mdb").read_bytes()


def test_a_secret_of_30_days_is_renewed_in_stages_once(cluster):
    first = cluster.leader.secret()[0].secret
    cluster.now_s += 30 * DAY_S - 20
    cluster.step()
    assert renewals(cluster) == 1
    cluster.now_s += 30
    cluster.step()
    assert renewals(cluster) == 2
    now_s, secrets = int(cluster.now_s), cluster.nodes["1"].secret()
    staged = secrets_at(secrets, now_s)
    assert staged.making == first and len(staged.others) == 1
    used = secrets_at(secrets, now_s + STAGED_S)
    assert used.making == staged.others[0] and used.others == (first,)
    assert secrets_at(secrets, now_s + STAGED_S + 3900).others == ()


def test_a_follower_never_proposes(cluster):
    cluster.now_s += 100 * DAY_S
    cluster.nodes["1"].step()
    assert renewals(cluster) == 1


def test_a_roll_over_by_hand_works_on_any_node_and_waits_for_the_one_before(cluster):
    leader, follower = cluster.nodes.values()
    assert isinstance(roll(follower), Done)
    cluster.step()
    assert leader.secret() == follower.secret()
    assert isinstance(roll(leader), Refused)
    cluster.now_s += STAGED_S
    assert isinstance(roll(leader), Done)


def test_a_roll_over_at_once_ends_all_others(cluster):
    first = cluster.leader.secret()[0].secret
    assert isinstance(roll(cluster.leader, True), Done)
    found = secrets_at(cluster.leader.secret(), cluster.now_s)
    assert found.making != first and not found.others


def test_a_secret_that_nobody_can_read_is_replaced(cluster):
    key = cluster.leader.exchange.keys[cluster.leader.store.reader.keyring().members]
    for sealed in (seal(b"nonsense", NAME, key, bytes(12)), seal(b"[]", "other", key, bytes(12))):
        cluster.do(PutSecret(NAME, sealed))
        count = renewals(cluster)
        cluster.now_s += 60
        cluster.step()
        assert renewals(cluster) == count + 1
        assert secrets_at(cluster.nodes["1"].secret(), cluster.now_s).making


def test_an_outcome_that_is_unknown_is_found_out_by_the_next_look(cluster):
    before = cluster.leader.secret()
    cluster.leader.is_lost = True
    roll(cluster.leader)
    assert cluster.leader.secret() == before
    cluster.step()
    assert cluster.leader.secret() != before and renewals(cluster) == 2


@given(SECRETS)
def test_parse_undoes_compose(secrets):
    assert parse_secrets(compose_secrets(secrets)) == secrets


@given(SECRETS, st.integers(0, 2**40), st.booleans())
def test_a_roll_over_never_leaves_the_cluster_without_a_secret_nor_ends_one_in_use(
    secrets, now_s, is_at_once
):
    following = rolled(secrets, now_s, NEW, is_at_once)
    if following is None:
        return
    assert len(following) <= SECRETS_MAX
    before, after = secrets_at(secrets, now_s), secrets_at(following, now_s)
    assert after.making
    if not is_at_once and before.making:
        assert after.making == before.making, "first it is only good"
        assert NEW in after.others
    assert secrets_at(following, now_s + STAGED_S).making == NEW
    assert parse_secrets(compose_secrets(following)) == following


def test_a_secret_is_due_by_its_age():
    secrets = (TimedSecret(NOW_S, FOREVER_S, OLD),)
    assert not is_due(secrets, NOW_S + 30 * DAY_S - 1, 30)
    assert is_due(secrets, NOW_S + 30 * DAY_S, 30)


def test_a_secret_that_was_made_by_a_clock_years_ahead_holds_up_no_renewal():
    secrets = (TimedSecret(NOW_S, FOREVER_S, OLD),)
    ahead = rolled(secrets, NOW_S + 900 * DAY_S, b"a" * 16)
    assert secrets_at(ahead, NOW_S).making == OLD
    assert is_due(ahead, NOW_S, 30)
    following = rolled(ahead, NOW_S, NEW)
    assert secrets_at(following, NOW_S).making == OLD
    assert secrets_at(following, NOW_S + STAGED_S).making == NEW
    assert not is_due(following, NOW_S + STAGED_S, 30)


def test_a_dry_run_leaves_the_secret_in_use(cluster):
    before = cluster.leader.secret(), cluster.leader.cookies.secrets
    answer = asyncio.run(cluster.leader.cookies.roll(True, Options(is_dry_run=True)))
    assert isinstance(answer, Done)
    assert (cluster.leader.secret(), cluster.leader.cookies.secrets) == before
