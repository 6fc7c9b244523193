"""Divides all clients into the kinds that either server distinguishes."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import product

from dns_node.integrations.importing.groups import Group
from dns_node.integrations.importing.model.clients import Addresses, Clients
from dns_node.integrations.importing.model.configuration import ConfiguredZone, OtherConfiguration
from dns_node.integrations.importing.verify.findings import Findings
from dns_node.integrations.importing.verify.local_clients import (
    Client,
    LocalAddresses,
    partition,
    usable_keys,
)
from dns_node.integrations.importing.views_setting import NOBODY
from dns_node.wire.key_names import canonical_key_name
from dns_node.wire.tsig import TsigKey


@dataclass(frozen=True, slots=True)
class Kinds:
    """The *clients* as which this machine can ask, the sets of addresses that it lacks (*absent*),
    and the *keys* that make a difference."""

    clients: Sequence[Client]
    absent: Sequence[Addresses]
    keys: Sequence[TsigKey]

    def absent_clients(self) -> Iterator[tuple[Client, str]]:
        """Yield a client of each absent kind, with its description. Nothing is sent for them."""
        for part, key in product(self.absent, [None, *self.keys]):
            yield Client(first_address(part), key), str(Client(describe(part), key))


class ClientKinds:
    """Finds kinds of clients for the old *configuration*, given this machine's *addresses* and the
    addresses of the cluster's views (*views_here*)."""

    def __init__(
        self,
        configuration: OtherConfiguration,
        addresses: LocalAddresses,
        views_here: Sequence[Addresses],
    ):
        self._views, self._addresses = configuration.views, addresses
        self._sets = [*(view.clients.addresses for view in self._views), *views_here]
        self._dropped = configuration.dropped
        self.keys = usable_keys(configuration)

    def find(
        self, subject: str, sets: Sequence[Addresses], keys: Sequence[str], found: Findings
    ) -> Kinds:
        """Return the kinds that the views, the address *sets* and the *keys* distinguish. Keys that
        can't be used are added to *found* as gaps in the *subject*."""
        # The placeholder view for zones without clients has an address that no client has.
        skipped = self._dropped | Addresses.of(*NOBODY["networks"])
        answered = (
            part - self._dropped for part in partition([*self._sets, *sets]) if not part <= skipped
        )
        parts = {part: self._addresses.find(part) for part in answered}
        if self._dropped:
            found.gaps.append("clients in the old server's blackhole list, which get no reply")
        addresses = [address for address in parts.values() if address is not None]
        names = dict.fromkeys(map(canonical_key_name, keys))
        found.gaps += (f"{subject} with the key {n}" for n in names if n not in self.keys)
        usable = [self.keys[name] for name in names if name in self.keys]
        clients = [Client(*each) for each in product(addresses or [""], [None, *usable])]
        return Kinds(clients, [part for part in parts if parts[part] is None], usable)

    def group_of(self, part: Addresses) -> Group:
        """Return the unsigned clients at *part*, which is within one view of the old server."""
        views = (view.name for view in self._views if part <= view.clients.addresses)
        return Group(describe(part), next(views, ""), Clients(part))

    def view_of(self, client: Client) -> str:
        """Return the old server's view for *client*, or '' for the public one."""
        for view in self._views:
            if client.key_name in view.clients.keys:
                return view.name
        return self.group_of(Addresses.of(client.address)).view if client.address else ""

    def file_of(self, zone: ConfiguredZone, client: Client) -> str:
        """Return the file of the variant of *zone* that the old server has for *client*."""
        view = self.view_of(client)
        return next((each.zone.file for each in zone.versions if each.view == view), zone.file)

    def is_resolved_for(self, zone: ConfiguredZone, client: Client) -> bool:
        """Return whether BIND's view for *client* lacks *zone*, and the import gives it the public
        version on purpose, in place of recursion."""
        view = self.view_of(client)
        own = [each for each in zone.versions if each.view == view]
        if not view or not zone.old_view or not zone.has_public_base:
            return False
        if not own:
            return not zone.is_private
        return own[0].zone.old_view == zone.old_view and own[0].among is None


def describe(part: Addresses) -> str:
    """Return a short description of the addresses *part*."""
    return "the public" if part.is_public else part.networks()[0]


def first_address(part: Addresses) -> str:
    """Return the lowest address of *part*."""
    return part.networks()[0].partition("/")[0]
