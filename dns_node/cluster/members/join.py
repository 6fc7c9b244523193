"""Join a cluster: the joining node knows one member's address and a token."""

from typing import Any

from twisted.internet.task import deferLater
from twisted.logger import Logger

from dns_node.cluster.members.authentication import BAD_TOKEN
from dns_node.cluster.members.join_reply import (
    JoinRefused,
    JoinReply,
    Redirect,
    TryLater,
    Welcome,
    parse_join_reply,
)
from dns_node.cluster.members.peer_links import PeerLinks
from dns_node.cluster.members.side_channel import ChannelClosedError
from dns_node.cluster.operations.join_tokens import is_token, token_key, verify_claim
from dns_node.diagnostics.errors import InputError, Problem, WireError

DEADLINE_S = 60.0
TRY_AGAIN_S = 0.5
ANSWER_S = 15.0

log = Logger(namespace="dns_node.members.join")


async def join(
    reactor: Any, links: PeerLinks, seed: str, token: str, deadline_s: float = DEADLINE_S
) -> Welcome:
    """Join the cluster through the member at *seed* ('host:port'), and return the `Welcome` reply,
    which describes the cluster and proves that it issued *token*.

    Raises InputError if *token* is malformed or the cluster rejects this node. Also raises
    InputError, with the reason for the last failed attempt, if no member has admitted this node
    within *deadline_s*.
    """
    if not is_token(token.strip()):
        what, hint = "expected 64 hexadecimal digits.", "MEMBER add makes one."
        raise InputError([Problem("join token", what, hint)])
    until_s = reactor.seconds() + deadline_s
    location, said = seed, ""
    while True:
        try:
            answer = await _ask(links, location, token)
        except ChannelClosedError as error:
            is_no = str(error) == BAD_TOKEN.text
            answer = JoinRefused((str(error),)) if is_no else TryLater(str(error))
        except WireError as error:
            answer = TryLater(str(error))
        match answer:
            case Welcome():
                return answer
            case JoinRefused(reasons):
                raise InputError([Problem(f"--join {seed}", reason) for reason in reasons])
            case Redirect(node, raft_loc) if location == seed != raft_loc:
                # Follow only one redirect per attempt: the peers are not authenticated yet, and two
                # of them could redirect to each other forever.
                log.info("the leader is node {node} at {location}", node=node, location=raft_loc)
                location = raft_loc
                continue
            case TryLater(why):
                reason = why
            case _:
                reason = "there is no leader at the moment"
        if reactor.seconds() >= until_s:
            hint = "Check that a majority of the cluster's voters is running, and try again."
            raise InputError([Problem(f"--join {seed}", f"{reason}.", hint)])
        if reason != said:
            log.info(
                "not joined yet, retrying: {reason}; if this persists, check that {seed} is the "
                "raft_loc of a member, and that its port is open to this machine",
                reason=reason,
                seed=seed,
            )
        said = reason
        location = seed
        await deferLater(reactor, TRY_AGAIN_S)


async def _ask(links: PeerLinks, location: str, token: str) -> JoinReply:
    channel = await links.request("join", location, token=token)
    try:
        answer = parse_join_reply(await channel.receive(ANSWER_S))
    finally:
        channel.close()
    ours, theirs = links.key.fingerprint, channel.peer.fingerprint
    match answer:
        case Welcome(proof=proof) if not verify_claim(token_key(token), proof, theirs, ours):
            why = "the node there does not know the token; is it a token of that cluster?"
            return JoinRefused((why,))
    return answer
