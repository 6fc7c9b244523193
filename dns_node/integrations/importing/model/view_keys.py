"""Assigns each TSIG key of another server to a view.

In BIND, the client's address can select the view that an update changes. In dns-node only the key
selects it: an update with a key that no view lists changes the base zone. Such a key also reads the
base zone.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from dns_node.integrations.importing.model.configuration import Grant, ProblemReporter, Version
from dns_node.wire.key_names import canonical_key_name
from dns_node.wire.rrset import WireName

Versions = Mapping[WireName, Sequence[Version]]


@dataclass(frozen=True, slots=True)
class _Right:
    """A TSIG key's permission to update or transfer (*verb*) the zone at *apex* in *view* ('' for
    the public view). *is_apart* means that the view has its own variant of the zone."""

    apex: WireName
    view: str
    verb: str
    is_apart: bool
    where: str


def place_keys(
    versions: Versions, listed: Mapping[str, str], public: str, leave: ProblemReporter
) -> tuple[dict[str, str], dict[WireName, list[Version]]]:
    """Assign TSIG keys to views. Return the view of each key that needs one, and the zone variants
    *versions* without the grants that would apply to a different view than in BIND.

    *listed* maps keys to the views that name them in ``match-clients``. *public* is the name of the
    view that gives keys the base zones, or '' if there is none. *leave* records problems.
    """
    homes, lost = dict(listed), set[tuple[str, WireName, str, str]]()
    for key, rights in _find_rights(versions).items():
        home, kept = _place(rights, listed.get(key), public)
        if home:
            homes[key] = home
        else:
            homes.pop(key, None)
        lost |= {(key, each.apex, each.view, each.verb) for each in {*rights} - {*kept}}
        _note_losses(key, rights, kept, home, leave, is_listed=key in listed)
        for apex, version in () if home else _find_gained(kept, versions):
            what = f"from addresses of the view {version.view}, the key {key} transfers that view"
            hint = "Limit its rule with `from`."
            leave(version.zone.where, f"{what} here, unlike on the old server. {hint}", apex)

    def without_lost(apex: WireName, version: Version) -> Version:
        def is_kept(grant: Grant) -> bool:
            return (canonical_key_name(grant.key), apex, version.view, grant.verb) not in lost

        grants = tuple(filter(is_kept, version.zone.grants))
        return replace(version, zone=replace(version.zone, grants=grants))

    return homes, {apex: [without_lost(apex, v) for v in each] for apex, each in versions.items()}


def _find_rights(versions: Versions) -> dict[str, list[_Right]]:
    found: dict[str, list[_Right]] = {}
    for apex, each in versions.items():
        files = {version.zone.file for version in each}
        for version in each:
            is_public = not each[0].view and version.zone.file == each[0].zone.file
            is_apart = len(files) > 1 and not is_public
            for grant in version.zone.grants:
                if grant.key and grant.verb in ("update", "transfer"):
                    right = _Right(apex, version.view, grant.verb, is_apart, version.zone.where)
                    found.setdefault(canonical_key_name(grant.key), []).append(right)
    return found


def _place(rights: Sequence[_Right], listed: str | None, public: str) -> tuple[str, list[_Right]]:
    """Choose the single view ('' for none) of a TSIG key that had *rights* on the old server.
    Return that view and the rights that the key keeps."""
    if listed is not None:
        own = [each for each in rights if each.view == listed]
        if listed != public or not own:
            return listed, own
        # A trade-off: if the key stays in this view, no other client sees its updates. If it has no
        # view, a secondary server gets the view of its address, except for zones that the key may
        # update.
        transfers = [each for each in own if each.verb == "transfer"]
        if {each.apex for each in transfers} - _updated(own):
            return listed, transfers
        return "", [each for each in rights if not each.view]
    apart = [each for each in rights if each.verb == "update" and each.is_apart]
    if apart:
        own = [each for each in rights if each.view == apart[0].view]
        shared = {(each.apex, each.verb) for each in own if not each.is_apart}
        others = {*rights} - {*own}
        if all(not each.is_apart and (each.apex, each.verb) in shared for each in others):
            return apart[0].view, own
    # Transfers follow the address, as in BIND.
    barred = {(each.apex, each.verb) for each in apart}
    return "", [each for each in rights if (each.apex, each.verb) not in barred]


def _updated(rights: Sequence[_Right]) -> set[WireName]:
    return {each.apex for each in rights if each.verb == "update"}


def _find_gained(
    rights: Sequence[_Right], versions: Versions
) -> Iterator[tuple[WireName, Version]]:
    """Yield (apex, variant) for each zone variant that a key with *rights* and no view could
    transfer after the import, although the old server let it transfer only the public variant."""
    allowed = {(each.apex, each.view): None for each in rights if each.verb == "transfer"}
    updated = _updated(rights)
    for apex in (apex for apex, view in allowed if not view and apex not in updated):
        public, *others = versions[apex]
        for version in others:
            if version.zone.file != public.zone.file and (apex, version.view) not in allowed:
                yield apex, version


def _note_losses(
    key: str,
    rights: Sequence[_Right],
    kept: Sequence[_Right],
    home: str,
    leave: ProblemReporter,
    *,
    is_listed: bool,
) -> None:
    """Report how the rights of *key* differ from those on the old server."""
    if home and not is_listed:
        what = (
            f"the key {key} selects this view from every address, so that its updates stay in it."
        )
        leave(kept[0].where, f'view "{home}": {what}')
    remaining = {(each.apex, each.verb) for each in kept}
    public = {each.apex for each in rights if not each.view and each.verb == "update"}
    for each in {(each.apex, each.verb): each for each in rights}.values():
        if (each.apex, each.verb) not in remaining:
            why = "a key has only one view here. Use a key of its own for each view and purpose."
            what = f"the key {key} gets no right to {each.verb} it, since {why}"
            leave(each.where, what, each.apex)
        elif home and each.verb == "update" and each.apex in public:
            leave(each.where, f"the key {key} updates it only for the view {home} here.", each.apex)
