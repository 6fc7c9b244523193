"""Join tokens: the cluster stores their public half, and a claim is valid on one connection
only."""

from ipaddress import ip_network

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.cluster.members.authentication import BAD_TOKEN, UNKNOWN, evaluate_key, find_token
from dns_node.cluster.members.hello import Peer
from dns_node.cluster.operations.join_tokens import (
    REUSABLE_TTL_S_MAX,
    TTL_S_MAX,
    admits_address,
    is_proved,
    is_token,
    is_unexpired,
    make_token,
    prove,
    read_limits,
    reconstruct_token,
    sign_claim,
    token_id,
    token_key,
    token_nonce,
    token_role_mismatch,
    verify_claim,
)
from dns_node.store.rows import Member, TokenRow, compose_token, parse_token

seeds = st.binary(min_size=32, max_size=32)
tokens = st.builds(make_token, seeds, st.binary(min_size=16, max_size=16))
keys = st.text("0123456789abcdef", min_size=64, max_size=64)


@given(tokens)
def test_a_token_is_one_word_that_is_no_option_and_its_public_half_says_nothing_of_it(token):
    assert is_token(token) and token.isalnum()
    assert token_key(f" {token}\n") == token_key(token) != bytes.fromhex(token)
    assert token_id(token_key(token)) != token_key(token)


@given(seeds, seeds, st.binary(min_size=16, max_size=16))
def test_a_voter_knows_the_whole_token_by_what_is_said_aloud_and_nobody_else_does(key, old, nonce):
    token = make_token(key, nonce)
    kept, said = token_key(token), token_nonce(token)
    assert reconstruct_token(kept, said, [old, key]) == token
    assert old == key or reconstruct_token(kept, said, [old]) == ""
    assert reconstruct_token(kept, b"", [key]) == reconstruct_token(kept, said, []) == ""


@given(tokens, keys, keys, keys)
def test_a_claim_is_good_between_the_two_ends_that_it_names_alone(token, newcomer, member, other):
    claim = sign_claim(token, newcomer, member)
    assert verify_claim(token_key(token), claim, newcomer, member)
    if other not in (newcomer, member):
        assert not verify_claim(token_key(token), claim, other, member)
        assert not verify_claim(token_key(token), claim, newcomer, other)


@given(tokens, tokens, keys, keys)
def test_who_knows_only_what_the_cluster_keeps_can_claim_nothing(token, other, newcomer, member):
    key = token_key(token)
    assert not verify_claim(key, key + key, newcomer, member)
    if token != other:
        forged = sign_claim(other, newcomer, member)
        assert not verify_claim(key, forged, newcomer, member)


@given(seeds, seeds, keys, keys)
def test_knowledge_is_proved_from_one_end_to_the_other(secret, wrong, one, other):
    code = prove(secret, one, other)
    assert is_proved(secret, code, one, other)
    assert one == other or not is_proved(secret, code, other, one)
    assert secret == wrong or not is_proved(wrong, code, one, other)


@pytest.mark.parametrize("text", ["", "5" * 63, "-" + "5" * 63, "G" * 64, "5" * 65])
def test_what_is_no_token_is_told_so(text):
    with pytest.raises(ValueError, match="64 hexadecimal digits"):
        token_key(text)


def test_the_token_that_a_peer_has_proved_is_found_among_others():
    mine, other = make_token(bytes(32), bytes(16)), make_token(bytes(32), b"x" * 16)
    key = token_key(mine)
    peer = Peer("9", "new", token_id=token_id(key), claim=sign_claim(mine, "new", "own"))
    assert find_token(peer, "own", [token_key(other), key]) == key
    assert find_token(peer, "another", [key]) == b""
    assert find_token(peer, "own", [token_key(other)]) == b""
    assert find_token(Peer("9", "new"), "own", [key]) == b""


token_rows = st.builds(
    TokenRow,
    st.integers(0, 2**62),
    st.booleans(),
    st.sampled_from(["", "edge"]),
    st.lists(st.ip_addresses().map(str), max_size=3).map(tuple),
)


@given(token_rows)
def test_the_limits_of_a_token_are_stored_and_those_of_a_plain_one_as_ever(row):
    assert parse_token(compose_token(row)) == row
    plain = TokenRow(row.expires_at_ms)
    assert compose_token(plain) == row.expires_at_ms.to_bytes(8, "big")


@given(token_rows, st.integers(0, 2**62))
def test_only_a_token_for_several_nodes_is_valid_without_end(row, now_ms):
    ttl_s_max = REUSABLE_TTL_S_MAX if row.is_reusable else TTL_S_MAX
    is_endless = row.is_reusable and row.expires_at_ms == 0
    is_early = 0 < row.expires_at_ms - now_ms <= ttl_s_max * 1000
    assert is_unexpired(row, now_ms) == (is_endless or is_early)


@given(token_rows, st.sampled_from(["edge", "learner"]), st.sampled_from(["", "edge", "voter"]))
def test_a_token_for_edges_admits_edges_and_never_in_the_place_of_a_voter(row, role, known):
    is_welcome = not row.role or (role == "edge" and known != "voter")
    assert (token_role_mismatch(row, role, known) == "") == is_welcome


def is_no_ipv4_address(address):
    """Return whether *address* is not an IPv4 address in the form of IPv6, which counts as IPv4."""
    return address.version == 4 or address.ipv4_mapped is None


@given(st.ip_addresses().filter(is_no_ipv4_address), st.integers(0, 32))
def test_a_token_admits_nodes_that_connect_from_its_networks(address, length):
    own = f"{address}/{length}" if address.version == 4 else f"{address}/{length + 90}"
    network = str(ip_network(own, strict=False))
    limits = read_limits(None, True, "edge", [network])
    row = TokenRow(0, limits.is_reusable, limits.role, limits.networks)
    assert admits_address(row, str(address)) and admits_address(TokenRow(0), str(address))
    other = type(address)(int(address) ^ (1 << address.max_prefixlen - 1))
    assert admits_address(row, str(other)) == (other in ip_network(network))


@pytest.mark.parametrize(
    "asked",
    [(0, False, "", ()), (TTL_S_MAX + 1, False, "", ()), (None, True, "voter", ()),
     (None, True, "", ("192.0.2.1/24",)), (None, True, "", ("here",))],
)  # fmt: skip
def test_limits_that_make_no_sense_are_refused(asked):
    with pytest.raises(ValueError):
        read_limits(*asked)


members = {
    "0": Member("0", "k0", "voter", ""),
    "1": Member("1", "", "voter", ""),
    "2": Member("2", "", "learner", "", b"t" * 32),
}


@pytest.mark.parametrize("kind", ["raft", "snapshot", "key", "join"])
def test_members_come_in_by_their_keys_and_nobody_by_an_id(kind):
    refused = BAD_TOKEN if kind == "join" else UNKNOWN
    assert evaluate_key(Peer("0", "k0"), kind, members, False) is None
    for node in ("0", "1", "2", "9"):
        assert evaluate_key(Peer(node, "k9"), kind, members, False) == refused


def test_a_founder_takes_the_place_that_is_kept_for_it_and_no_other():
    for node, is_in in (("0", False), ("1", True), ("2", False), ("9", False)):
        founder = Peer(node, "new", is_founder=True)
        assert (evaluate_key(founder, "raft", members, False) is None) == is_in
        assert evaluate_key(founder, "snapshot", members, False) == UNKNOWN
    assert evaluate_key(Peer("9", "new", is_founder=True), "raft", {}, False) is None
    other = Peer("9", "new", is_other_founder=True)
    assert evaluate_key(other, "raft", {}, False).code == "founding"
