"""Gets the current root servers with the help of the root hints (RFC 9609)."""

from typing import Final

from dns_node.resolver.iterator import addresses
from dns_node.resolver.iterator.ask_server import ask
from dns_node.resolver.iterator.resolution_state import ResolutionState, Subtask
from dns_node.resolver.question import OwnedRRset, Question
from dns_node.resolver.upstreams.delegation import Delegation, Delegations
from dns_node.resolver.upstreams.ignored_queries import query_kind
from dns_node.resolver.upstreams.name_servers import NameServer, choose
from dns_node.resolver.upstreams.response_classifier import classify_response
from dns_node.resolver.upstreams.response_kinds import PositiveAnswer, UnusableResponse
from dns_node.wire.names import ROOT
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import AAAA, NS, A

TRIES_MAX: Final = 2
"""Maximum number of priming queries. If they fail, the root hints are used directly for
`HINTS_S`."""
HINTS_S: Final = 600.0


def prime(state: ResolutionState, table: Delegations) -> Subtask[Delegation]:
    """Send a priming query to a server from the root hints, and return the delegation of the root
    zone (RFC 9609 section 3.1)."""
    resolver = state.resolver
    hints = resolver.hints.servers
    start = resolver.rng(16) % (len(hints) or 1)  # The server is chosen at random (section 3.2).
    hints = hints[start:] + hints[:start]
    question = Question(ROOT, NS)
    tries: dict[NameServer, int] = {}
    for _ in range(TRIES_MAX):
        if resolver.outage.is_on(state.now_s):
            break
        name_server = state.asked_before(question, hints, tries) or choose(
            hints, tries, ROOT, state.now_s
        )
        if name_server is None:
            break
        state.step("asking for the current root servers")
        response = yield from ask(
            state, name_server, question, tries.get(name_server, 0), query_kind(NS)
        )
        tries[name_server] = tries.get(name_server, 0) + 1
        if response is None:
            resolver.outage.note_silence(state.now_s)
        if response is None or isinstance(response, UnusableResponse):
            continue
        classified = classify_response(response, question, ROOT)
        if isinstance(classified, PositiveAnswer) and not classified.aliases:
            records = response.additional
            rrset = classified.answer[0].rrset
            glue = tuple(
                OwnedRRset(each.owner, RRset(each.rrtype, each.ttl_s, (each.rdata,)))
                for each in records
                if each.owner in rrset.rdatas and each.rrtype in (A, AAAA)
            )
            return _store_root(state, table, rrset.rdatas, glue, state.now_s + rrset.ttl_s)
        break
    hinted = resolver.hint_addresses
    root = table.create(ROOT, tuple(hinted), (), state.now_s + HINTS_S, glue=hinted)
    table.put(root)
    return root


def _store_root(
    state: ResolutionState,
    table: Delegations,
    names: tuple[WireName, ...],
    glue: tuple[OwnedRRset, ...],
    expires_s: float,
) -> Delegation:
    resolver = state.resolver
    limits, cache = resolver.settings.limits, resolver.settings.cache
    names = names[: limits.name_servers_max]
    received, kept = addresses.usable_glue(state, glue), {}
    for name in names:
        # Not all addresses fit into a small reply: use the hints for the others.
        if found := received.get(name) or resolver.hint_addresses.get(name):
            kept[name] = found[: 2 * limits.addresses_per_name_server_max]
    expires_s = min(expires_s, state.now_s + cache.ttl_max_s)
    # Without any root server, no address could ever be looked up.
    servers = () if kept else resolver.hints.servers
    root = table.create(ROOT, names, servers, expires_s, glue=kept)
    table.put(root)
    state.step("the root has {count:number} servers", len(names))
    return root
