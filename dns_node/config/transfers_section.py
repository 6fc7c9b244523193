"""The `transfers` section: zone transfers, NOTIFY and dynamic updates."""

from dataclasses import dataclass
from typing import Any, Final

from dns_node.config.secondary_section import SecondarySection, secondaries
from dns_node.config.secondary_servers import secondary_servers
from dns_node.config.typed_values import (
    ParseContext,
    Shape,
    boolean,
    choice,
    list_of,
    optional,
    plain_name,
    setting,
    shown_json,
    text,
)
from dns_node.config.upstream import domain_name

CATALOG_OCTETS_MAX: Final = 200
"""Maximum length of a catalog zone's name. The owner names in the zone are up to 55 octets
longer."""
_SWITCHES: Final = frozenset(
    {"none", "no", "off", "false", "yes", "on", "true", "generate", "interpret", "member"}
)
"""Words with which other nameservers switch catalogs on and off."""

TRANSFER_RULE_OCTETS_MAX = 1000


def _catalog_name() -> Shape:
    inner = plain_name(domain_name(octets_max=CATALOG_OCTETS_MAX, may_be_root=False))

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        if isinstance(value, str) and value.lower() in _SWITCHES:
            hint = 'Write the name of a zone, such as "catalog.example", or null for no catalog.'
            reading.warn(path, f"{shown_json(value)} would be the name of the catalog zone.", hint)
        return inner.read(value, path, reading)

    return Shape(inner.expected, read)


@dataclass(frozen=True, slots=True)
class TransfersSection:
    """`transfers`: zone transfers and dynamic updates."""

    rules: tuple[str, ...] = setting(list_of(text("a rule", size_max=TRANSFER_RULE_OCTETS_MAX)), [])
    """Access rules for clients without a TSIG key, such as `allow transfer on example.com from
    192.0.2.53`. The syntax is that of accounts' rules. UDP source addresses can be spoofed, so give
    keys to clients that change records."""
    update_wait: str = setting(choice("node", "quorum", "all"), "all")
    """A dynamic update is answered once it is served by this node (`node`), a majority (`quorum`)
    or all reachable nodes (`all`)."""
    notify: tuple[str, ...] = setting(secondary_servers(), [])
    """These servers are notified of changed zones. `key` signs the messages, and `on` limits the
    zones: `192.0.2.53 key ns2 on example.com`."""
    notify_ns: bool = setting(boolean(), True)
    """Also notify the servers in a zone's NS records, once any rule allows transfers. The nodes and
    the server in the SOA record are left out."""
    catalog: str | None = setting(optional(_catalog_name()), None)
    """The name of a catalog zone (RFC 9432) that lists all zones for secondary servers. The leader
    creates and updates it."""
    secondaries: tuple[SecondarySection, ...] = setting(secondaries(), [])
    """Zones that are transferred from other nameservers. A zone that you remove from the list is
    suspended."""
