"""Finds the accounts whose rules give a principal its rights."""

from collections.abc import Iterator

from dns_node.cluster.operations.needs import names_principals, plain
from dns_node.dns.answer.views import Views
from dns_node.service.access.rules import Need
from dns_node.service.requests.request import Actor, principal_actor
from dns_node.store.reader import LmdbReader
from dns_node.store.rows import AccountRow
from dns_node.wire.key_names import is_key_text
from dns_node.wire.names import ROOT, parse_name
from dns_node.wire.rrset import WireName


def principal_accounts(snapshot: LmdbReader) -> Iterator[tuple[str, AccountRow]]:
    """Yield the accounts that have a rule for principals, in the order of their names."""
    return (each for each in snapshot.accounts() if any(map(names_principals, each[1].rules)))


def find_updater(
    snapshot: LmdbReader, principal: str, address: str, apex: WireName, views: Views, now_ms: int
) -> tuple[Actor, WireName | None]:
    """Return the actor for an update by *principal* at *address* of the zone at *apex*, and the
    name of the account that selects the view, as the name of a key does.

    That is the first account that lets the principal update the zone, or None. The actor also has
    the rules of other accounts, but only of those in the same view.
    """
    needs = [Need(verb, plain(apex)) for verb in ("update", "apex")]
    grantors, first = {}, None
    for name, row in principal_accounts(snapshot):
        alone = principal_actor(principal, {name: row}, address)
        if any(alone.may_somewhere(need, now_ms) for need in needs):
            first = first or _key_name(name)
            if views.name_of_key(_key_name(name)) == views.name_of_key(first):
                grantors[name] = row
    return principal_actor(principal, grantors, address), first


def _key_name(account: str) -> WireName:
    # Release 0.1.0 allowed names of accounts that are not domain names. No view lists those.
    return parse_name(account) if is_key_text(account) else ROOT
