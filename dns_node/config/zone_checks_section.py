"""The `zone_checks` section: which zones are checked daily, and where checks may send queries."""

from dataclasses import dataclass

from dns_node.config.typed_values import boolean, list_of, network, plain_name, setting
from dns_node.config.upstream import domain_name


@dataclass(frozen=True, slots=True)
class ZoneChecksSection:
    """`zone_checks`: checks of delegations, name servers and records."""

    daily: bool = setting(boolean(), False)
    """The leader checks every zone once a day, and raises alarms for mistakes."""
    ignored_zones: tuple[str, ...] = setting(
        list_of(plain_name(domain_name(), "It includes all zones below it.")), []
    )
    """The daily check leaves out these zones and all zones below them."""
    allowed_networks: tuple[str, ...] = setting(list_of(network()), [])
    """Checks may query name servers in these internal networks. Otherwise they query only public
    addresses."""
