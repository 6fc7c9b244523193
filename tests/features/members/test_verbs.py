"""Dialogs at the console about the cluster: its members, its keys, and who serves a change."""

from dataclasses import replace

import pytest

from dns_node.cluster.members.leader_exchange import UnconfirmedTransferError
from dns_node.config.address import parse_address
from dns_node.interfaces.console.session import Session
from tests.interfaces.fake_node import TOKEN, FakeNode, ask, dialog, made


def test_wait_names_who_serves_it_and_who_does_not(console: Session, node: FakeNode) -> None:
    made(console)
    said = []
    for number, visible in enumerate([
        (("0", "1", "2"), (), ()), (("0", "2"), (), ("1",)), (("0",), ("1",), ("2",)),
    ]):  # fmt: skip
        node.replica.visible = visible
        line = f"ADD: n{number}.example.com A 192.0.2.1 wait=all"
        said.append(ask(console, line).lines[-1].split(" ", 6)[6])
    assert said == [
        "visible on 3 of 3", "visible on 2 of 3; unreachable: 1",
        "committed; not yet visible on: 1; unreachable: 2",
    ]  # fmt: skip


def test_an_unknown_outcome_names_the_operation_and_asking_again_does_it_once(
    console: Session, node: FakeNode
) -> None:
    made(console)
    node.replica.is_lost = True
    reply = ask(console, "ADD: lost.example.com A 192.0.2.9")
    assert reply.exit_status == 2
    word = reply.lines[-1].split()
    assert word[0] == "UNKNOWN" and word[2] == "operation"
    node.replica.is_lost = False
    again = f"ADD: lost.example.com A 192.0.2.9 operation={word[3].rstrip(':')}"
    first, second = ask(console, again).lines[-1], ask(console, again).lines[-1]
    assert first.startswith("OK example.com. serial") and first == second


def test_status_members_and_tokens(console: Session) -> None:
    dialog(
        console,
        f"""
        > STATUS
        < healthy
        < DNS: …
        < web page: …
        < zones: 0
        < resolver: …
        < blocking: nothing for all clients
        < queries: #
        < uptime: …
        < node: 0
        < version: …
        < role: leader
        < leader: 0
        < term: 0
        < revision: #
        < reminder: the cluster key is not exported; …
        < members: 2
        < member 0: role voter, applied 9, lag 0, heard 0.0 s ago, connected yes
        < member 1: role voter, applied 6, lag 3, heard 0.0 s ago, connected yes
        < memory: # MiB of # MiB
        < data path: none
        > JOIN-TOKEN 15m
        < {TOKEN}
        < One node may join with it until 2026-11-21 00:15:00 UTC. On the new node:
        <   dns-node -n ID --join 127.0.0.1:4321
        < It asks for the token; --token-file FILE or DNS_NODE_JOIN_TOKEN pass it without a prompt.
        < OK revision #
        > REMOVE-MEMBER 7
        < REFUSED REMOVE-MEMBER 7: nothing changed. There is no such member; …0, 1.
        > REMOVE-MEMBER 1
        < Stop node 1 too: it refuses all queries once it learns of its removal.
        < removed node 1 (voter at 127.0.0.1:4322)
        < OK revision #
        > MOVE-LEADER 1
        < REFUSED MOVE-LEADER 1: nothing changed. The node is starting; try again.
        > MEMBERS
        < id  role   address         state … version
        < 0   voter  127.0.0.1:4321  applied 9, lag 0, heard 0.0 s ago, connected yes  1.0.0
    """,
    )
    full = ask(console, "STATUS full").lines
    assert "log entries: 0" in full and "workers: 1" in full
    assert any(line.startswith("worker 0: pid 7, queries 5,") for line in full)


def test_the_command_for_another_machine_names_the_addresses_that_it_needs(
    console: Session, node: FakeNode
) -> None:
    away = replace(node.launch.node, raft_loc=parse_address("192.0.2.1:4321"))
    node.launch = replace(node.launch, node=away)
    assert ask(console, "JOIN-TOKEN").lines[2:4] == (
        "  dns-node -n ID --join 192.0.2.1:4321 --raft-loc ADDRESS:4321 --query-loc ADDRESS:53",
        "ID is a name that no member has, ADDRESS is an address of the new node's machine.",
    )


def test_the_secret_of_cookies_is_renewed_and_shown_to_nobody(
    console: Session, node: FakeNode
) -> None:
    dialog(
        console,
        """
        > ROLL-COOKIES
        < OK revision #
        > roll-cookies: NOW
        < OK revision #
        > ROLL-COOKIES soon
        < Some error prevented parsing line: …ROLL-COOKIES…
        > KV GET cookies
        < there is no key cookies; KV SET cookies value makes it
    """,
    )
    lines = ask(console, "HISTORY 2").lines
    assert [line for line in lines if line.startswith(" ")] == ["    secret cookies changed"] * 2
    refused = ask(console, f"UNDO {node.machine.revision()}").lines[-1]
    assert "secret cookies changed" in refused


def test_an_export_of_the_key_is_noted_once_and_only_for_the_key_in_force(
    console: Session, node: FakeNode
) -> None:
    with node.store.snapshot() as snapshot:
        key = snapshot.keyring().voters
    dialog(
        console,
        f"""
        > KEY-EXPORTED 0123456789abcdef
        < REFUSED key 0123456789abcdef: nothing changed. …export it again…
        > KEY-EXPORTED {key}
        < OK revision #
        > KEY-EXPORTED {key}
        < the cluster key was exported before
        < OK …
    """,
    )


def test_adding_a_member_prints_a_command_with_its_id_and_token(console: Session) -> None:
    token, _, command, _ = ask(console, "MEMBER add paris for 15m").lines
    assert token == TOKEN and TOKEN in command and "-n paris --join 127.0.0.1:4321" in command


@pytest.mark.parametrize(("line", "status"), [
    ("MEMBER add --dry-run", 0), ("JOIN-TOKEN many dry-run edge 7d", 0), ("MEMBER rm 1 dry-run", 0),
    ("MOVE-LEADER dry-run", 0), ("MOVE-LEADER 9 dry-run", 1), ("MEMBER remove 9 dry-run", 1),
    ("MEMBER add 1", 1), ("MEMBER add 15m", 1), ("MEMBER add 192.0.2.1", 1), ("MEMBER add for", 1),
    ("MEMBER add paris many", 1), ("MEMBER show 1", 0), ("MEMBER show 9", 1),
])  # fmt: skip
def test_dry_runs_and_mistakes_change_nothing_and_show_no_token(
    console: Session, node: FakeNode, line: str, status: int
) -> None:
    before = node.machine.revision()
    reply = ask(console, line)
    assert (reply.exit_status, node.machine.revision()) == (status, before)
    assert TOKEN not in str(reply.lines)


def test_an_unconfirmed_move_of_the_leader_has_an_unknown_outcome(
    console: Session, node: FakeNode
) -> None:
    async def time_out(to: str) -> str:
        raise UnconfirmedTransferError("Timeout.")

    node.move_leader = time_out
    assert ask(console, "MOVE-LEADER 1").exit_status == 2


def test_a_dry_run_does_not_let_an_unfit_node_lead(console: Session, node: FakeNode) -> None:
    node.replica.storage.unfit_nodes = lambda: {"1": "CAUSE"}
    assert "CAUSE" in ask(console, "MOVE-LEADER 1 dry-run").lines[0]
    assert ask(console, "MOVE-LEADER dry-run").exit_status == 1


def test_a_dry_run_refuses_to_remove_the_only_voter(console: Session) -> None:
    assert ask(console, "MEMBER remove 1").exit_status == 0
    assert ask(console, "MEMBER remove 0 dry-run").exit_status == 1


def test_revoking_counts_the_tokens_and_a_dry_run_keeps_them(console: Session) -> None:
    ask(console, "MEMBER add")
    replies = [ask(console, f"REVOKE-TOKENS {option}") for option in ("dry-run", "", "")]
    assert ["1 join token" in each.lines[0] for each in replies] == [True, True, False]
