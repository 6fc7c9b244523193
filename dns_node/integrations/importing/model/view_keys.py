"""Fits the rights of another server's TSIG keys to the way in which keys select views here.

A key that a view lists gets that view from every address. Any other key updates the base zones; it
reads the base of the zones that it may update, and otherwise the view of its address.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from dns_node.integrations.importing.model.clients import EVERYBODY, NOBODY, Addresses, Clients
from dns_node.integrations.importing.model.configuration import Grant, ProblemReporter, Version
from dns_node.integrations.importing.model.grant_networks import restricted
from dns_node.integrations.importing.model.versions import served_addresses
from dns_node.wire.rrset import WireName

Versions = Mapping[WireName, Sequence[Version]]


def place_keys(
    versions: Versions, clients: Mapping[str, Clients], public: str, leave: ProblemReporter
) -> tuple[dict[str, str], dict[WireName, list[Version]]]:
    """Return the view of each key that has one, and the zone variants *versions* without the rights
    that would apply to a different variant than on the old server.

    *clients* are those of each view. *public* is the name of the view
    that gives keys the base zones, or '' if there is none. *leave* records problems.
    """
    homes = {key: view for view, each in clients.items() for key in each.keys}
    for key in clients[public].keys if public else ():
        # If the key stayed in this view, no other client would see its updates.
        updated = _zones_with(versions, key, "update")
        if updated and _zones_with(versions, key, "transfer") <= updated:
            del homes[key]

    def kept_grants(version: Version, others: Sequence[Version]) -> Iterator[Grant]:
        for grant in version.zone.grants:
            home = homes.get(grant.key, "")
            if public and version.view == ("" if home == public else public):
                continue  # Both views have the same grants, and the other one keeps this grant.
            if not grant.key or grant.verb == "notify":
                valid = EVERYBODY
            elif home:
                is_unseen = home == public and grant.verb == "update"
                is_own = version.view == home and version.among is None
                valid = EVERYBODY if is_own and not is_unseen else NOBODY
            else:
                valid = _valid_without_view(grant, version, others, clients)
            kept = list(restricted(grant, valid))
            if kept != [grant] and not grant.is_denial:
                _note_loss(grant, version, leave, is_partial=bool(kept))
            yield from kept

    return homes, {
        apex: [replace(v, zone=replace(v.zone, grants=tuple(kept_grants(v, each)))) for v in each]
        for apex, each in versions.items()
    }


def _zones_with(versions: Versions, key: str, verb: str) -> set[WireName]:
    """Return the zones in whose public variant *key* has the right *verb*."""
    return {apex for apex, (v, *_) in versions.items() if not v.view and _has_right(v, key, verb)}


def _has_right(version: Version, key: str, verb: str) -> bool:
    return any((g.key, g.verb, g.is_denial) == (key, verb, False) for g in version.zone.grants)


def _valid_without_view(
    grant: Grant, version: Version, versions: Sequence[Version], clients: Mapping[str, Clients]
) -> Addresses:
    """Return the addresses from which *grant*, whose key no view lists, applies to *version*.
    *versions* are all variants of the zone, and *clients* are those of each view."""
    like_base = [each for each in versions if each.zone.file == versions[0].zone.file]
    if len(like_base) == len(versions):
        return EVERYBODY
    if not versions[0].is_for_everybody:
        like_base = []  # The base of a private zone has only the records that all views share.
    if grant.verb == "update" or any(_has_right(each, grant.key, "update") for each in like_base):
        return EVERYBODY if version in like_base else NOBODY
    return served_addresses(version, versions, clients)


def _note_loss(grant: Grant, version: Version, leave: ProblemReporter, *, is_partial: bool) -> None:
    view = f"the view {version.view}" if version.view else "the public view"
    what = (
        f"the key {grant.key} loses {'part of ' if is_partial else ''}its right to {grant.verb} it "
        f"in {view}. It needs to select that view, and be allowed to query it, from every address."
    )
    if grant.principals:
        what = (
            f"the right of {', '.join(grant.principals)} to update it in {view} is left out. Give "
            "it to an account that the view lists in its keys."
        )
    leave(version.zone.where, what, version.zone.apex)
