"""``dns-node import --transfer``: takes the contents of configured zones from the running server,
as a client of each view."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import combinations

from dns_node.config.address import Address
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.zone.contents import ZoneContents
from dns_node.dns.zone.nodes import PlainNodes
from dns_node.dns.zone.nsec_chain import without_signing
from dns_node.integrations.importing.bind.named_syntax import read_statements
from dns_node.integrations.importing.bind.view_selection import ViewSelection
from dns_node.integrations.importing.model.clients import EVERYBODY, Addresses
from dns_node.integrations.importing.model.configuration import ConfiguredZone, view_name
from dns_node.integrations.importing.model.interfaces import list_interfaces
from dns_node.integrations.importing.powerdns.lua_records import without_lua
from dns_node.integrations.importing.source import Source
from dns_node.integrations.importing.verify.comparison import BIND_SIGNING_STATE
from dns_node.integrations.importing.verify.local_clients import (
    Client,
    LocalAddresses,
    is_granted,
    is_local,
    partition,
    transfer_as,
    usable_keys,
)
from dns_node.system.world import World
from dns_node.transfers.client import TransferError, TransferLimits
from dns_node.transports.dns_client import Stream
from dns_node.wire.names import name_text
from dns_node.wire.rrset import Node, WireName


def with_transfers(
    source: Source, zones: Sequence[ConfiguredZone], server: Address, world: World
) -> Source:
    """Return *source* with the contents of *zones* taken from the running *server*. Raises
    InputError if the server, or one of the views of *zones*, can't be reached."""
    if server.is_wildcard:  # Views can depend on the address that a request really goes to.
        raise InputError([Problem(str(server), "this is not one address.", "Try 127.0.0.1.")])
    try:
        Stream((server.host, server.port), TransferLimits().silence_s, world=world).close()
    except OSError as error:
        what = f"it does not answer: {error.strerror or error}."
        raise InputError([Problem(str(server), what)]) from None
    views = dict.fromkeys(each.old_view for zone in zones if zone.file for each in _versions(zone))
    selection = None
    if any(views):
        statements, _ = read_statements(source.path, source.files.read)
        interfaces = list_interfaces() if is_local(server.host) else None
        selection = ViewSelection(statements, server.host, interfaces)
    transfers = _Transfers(source, server, selection, world)
    if problems := [problem for view in views for problem in transfers.check_view(view)]:
        raise InputError(problems)
    return replace(source, read=transfers.read)


def _versions(zone: ConfiguredZone) -> list[ConfiguredZone]:
    """Return *zone* and its variants, one for each file."""
    found: dict[str, ConfiguredZone] = {}
    for each in (zone, *(version.zone for version in zone.versions)):
        found.setdefault(each.file, each)
    return list(found.values())


@dataclass(frozen=True, slots=True)
class _Transferred:
    """The *contents* that the variant *zone* has, and whether a key alone selected its view."""

    zone: ConfiguredZone
    contents: ZoneContents
    is_by_key: bool


class _Transfers:
    """Transfers the zones of *source* from *server*. *selection* is None if it has no views."""

    def __init__(
        self, source: Source, server: Address, selection: ViewSelection | None, world: World
    ):
        self._source, self._server, self._selection = source, server, selection
        self._world = world
        self._addresses = LocalAddresses((server,))
        self._keys = usable_keys(source.configuration)
        self._reaches: dict[str, dict[str, Addresses]] = {}
        self._waiting: dict[tuple[WireName, str], ZoneContents] = {}

    def check_view(self, view: str) -> Iterator[Problem]:
        """Yield a problem if this machine can't be a client of *view*."""
        if all(self._addresses.find(each) is None for each in self._reach(view).values()):
            what = "no key, and no address of this machine, is certain to select it."
            yield Problem(f'view "{view}"' if view else str(self._server), what, self._hint(view))

    def read(self, zone: ConfiguredZone) -> ZoneContents:
        """Return the contents of *zone*; raises InputError. Its variants are transferred with it,
        to check them against each other, and are kept until they are read."""
        if not zone.versions and (zone.apex, zone.file) in self._waiting:
            return self._waiting.pop((zone.apex, zone.file))
        own, *others = found = [self._transfer(each) for each in _versions(zone)]
        for one, other in combinations(found, 2):
            self._check_distinct(one, other)
        self._waiting |= {(zone.apex, each.zone.file): each.contents for each in others}
        return own.contents

    def _reach(self, view: str) -> dict[str, Addresses]:
        """Return the addresses from which each key ('' for none) is certain to get *view*."""
        if view not in self._reaches:
            self._reaches[view] = {
                key: self._selection.addresses(view, key) if self._selection else EVERYBODY
                for key in ("", *self._keys)
            }
        return self._reaches[view]

    def _clients(self, zone: ConfiguredZone) -> list[Client]:
        """Return the clients of the view of *zone*, the most promising first."""
        reach = self._reach(zone.old_view)
        parts = partition(Addresses.of(*g.networks) for g in zone.grants if g.verb == "transfer")
        parts = [part - self._source.configuration.dropped for part in parts]
        clients = [
            Client(address, self._keys.get(key))
            for key, addresses in reach.items()
            for part in parts
            if (address := self._addresses.find(part & addresses)) is not None
        ]
        return sorted(
            clients,
            key=lambda one: (
                not is_granted(zone, "transfer", one),
                reach[one.key_name] != EVERYBODY,
            ),
        )

    def _transfer(self, zone: ConfiguredZone) -> _Transferred:
        view, reasons = zone.old_view, []
        for client in self._clients(zone):
            try:
                nodes = PlainNodes(transfer_as(client, self._server, zone.apex, self._world))
            except TransferError as error:
                reasons.append(f" to {client}: {error}")
                continue
            if zone.key_store:
                top = nodes[zone.apex].items()
                nodes[zone.apex] = {t: rrset for t, rrset in top if t != BIND_SIGNING_STATE}
            contents = without_lua(ZoneContents(zone.apex, nodes, has_serial=True))
            return _Transferred(zone, contents, self._reach(view)[client.key_name] == EVERYBODY)
        subject = f'its version in the view "{view}"' if view else "it"
        what = f"{self._server} does not transfer {subject}{''.join(reasons[:1])}."
        raise InputError([Problem(name_text(zone.apex), what, self._hint(view))])

    def _check_distinct(self, one: _Transferred, other: _Transferred) -> None:
        """Raise InputError if one view may have answered both requests. That happens behind address
        translation, or if the server runs with an older configuration."""
        if _records(one.contents) != _records(other.contents):
            return
        try:
            first, second = (_records(self._source.read(each.zone)) for each in (one, other))
            is_explained = first == second
        except InputError:
            is_explained = one.is_by_key and other.is_by_key
        if not is_explained:
            what = (
                f'the transfers for the views "{one.zone.old_view}" and "{other.zone.old_view}" '
                "are the same, but their files don't confirm that, so one view may have sent both."
            )
            hints = [self._hint(each.zone.old_view) for each in (one, other) if not each.is_by_key]
            hint = " ".join(hints) or "Run rndc reload and rndc sync, and import again."
            raise InputError([Problem(name_text(one.zone.apex), what, hint)])

    def _hint(self, view: str) -> str:
        """Return what the old configuration needs for a transfer from *view*."""
        if self._selection is None:
            return "Allow this machine or a key to transfer it (allow-transfer, provide-xfr, acl)."
        key = f"import-{view_name(view)}"
        earlier = ", ".join(f'"{name}"' for name in self._selection.views_before(view))
        return (
            f"Add the output of `tsig-keygen {key}` to named.conf. Put `key {key};` first in "
            f'match-clients and in each allow-transfer of "{view}"'
            + (f", and `!key {key};` first in match-clients of {earlier}" if earlier else "")
            + ". Then run rndc reconfig."
        )


def _records(contents: ZoneContents) -> dict[WireName, Node]:
    return {owner: own for owner, node in contents.nodes.items() if (own := without_signing(node))}
