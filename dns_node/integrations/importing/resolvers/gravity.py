"""Converts the tables of Pi-hole's gravity database: lists, domains, groups and clients.

A Pi-hole client can be in several groups, but a client has only one view. So each combination of
groups that some client has becomes a view.
"""

from collections.abc import Iterator
from ipaddress import ip_address
from typing import Any, Final

from dns_node.config.devices_section import parse_mac
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.integrations.importing.model.differences import Gap
from dns_node.integrations.importing.resolvers.other_resolver import (
    ClientGroup,
    Device,
    Filters,
    OtherResolver,
    Rules,
    is_address,
    parse_network,
)
from dns_node.integrations.importing.resolvers.teleporter import Tables
from dns_node.resolver.policy.list_rules import BLOCK, EXEMPT
from dns_node.resolver.policy.pattern_syntax import PatternError, translate
from dns_node.resolver.policy.pi_hole_lines import is_pi_hole_line
from dns_node.resolver.policy.rpz_rules import Trigger
from dns_node.wire.names import parse_name
from dns_node.wire.rdata import rdata_text
from dns_node.wire.rrtypes import AAAA, A

TABLES: Final = (
    "group", "adlist", "adlist_by_group", "domainlist", "domainlist_by_group", "client",
    "client_by_group",
)  # fmt: skip
_DEFAULT: Final = frozenset({0})
_ALLOW, _DENY, _ALLOW_REGEX, _DENY_REGEX = range(4)

Row = dict[str, Any]


def read_gravity(found: OtherResolver, tables: Tables) -> None:
    """Add the filters, groups and devices in *tables* to *found*. Raises InputError."""
    try:
        _Gravity(found, tables).read()
    except ValueError, TypeError, KeyError:
        raise InputError([Problem("", "Pi-hole's lists, groups or clients are damaged.")]) from None


class _Gravity:
    def __init__(self, found: OtherResolver, tables: Tables):
        self._found, self._tables = found, tables
        groups = tables.get("group", [{"id": 0, "name": "Default", "enabled": 1}])
        self._names = {int(row["id"]): str(row["name"]) for row in groups if int(row["enabled"])}
        for row in groups:
            if not int(row["enabled"]):
                found.leave("Groups", f"{row['name']} is disabled, so it is left out.")
        self._rows = {name: list(self._list(name)) for name in ("adlist", "domainlist", "client")}

    def _list(self, table: str) -> Iterator[tuple[Row, frozenset[int]]]:
        """Yield each row of *table*, but no disabled domain, with its enabled groups."""
        links: dict[int, set[int]] = {}
        for link in self._tables.get(f"{table}_by_group", ()):
            links.setdefault(int(link[f"{table}_id"]), set()).add(int(link["group_id"]))
        has_links = f"{table}_by_group" in self._tables
        for row in self._tables.get(table, ()):
            if table == "adlist" or int(row.get("enabled", 1)):
                groups = links.get(int(row["id"]), ()) if has_links else _DEFAULT
                yield row, frozenset(self._names.keys() & groups)
            else:
                self._found.leave("Domains", "disabled domains are left out.")

    def read(self) -> None:
        found, default = self._found, _DEFAULT.intersection(self._names)
        found.filters = self._filters(default)
        groups: dict[frozenset[int], ClientGroup] = {}
        # As in Pi-hole, an address goes before a host name that leads to it.
        for row, ids in sorted(self._rows["client"], key=lambda x: not is_address(x[0]["ip"])):
            if ids not in groups:
                name = "-".join(self._names[each] for each in sorted(ids - default))
                filters = None if ids == default else self._filters(ids)
                groups[ids] = ClientGroup(name or ("default" if ids else "unfiltered"), filters)
            with found.reading("Clients", "a client", gap=Gap.BLOCKS_LESS):
                self._add_client(groups[ids], row["ip"].strip(), str(row.get("comment") or ""))
        found.groups = list(groups.values())
        for unused in sorted(self._names.keys() - default.union(*groups)):
            what = f"{self._names[unused]} has no clients, so it gets no view."
            found.leave("Groups", what, "Its lists and domains are left out.")

    def _add_client(self, group: ClientGroup, text: str, comment: str) -> None:
        found = self._found
        if "/" in text:
            group.networks.append(parse_network(text))
            return
        if is_address(text):
            address = str(ip_address(text))
            names = (each.name for each in found.leases if address in each.addresses and each.name)
            device = Device(comment or next(names, ""), [address])
        elif mac := parse_mac(text):
            names = (each.name for each in found.leases if mac in each.macs and each.name)
            # Its present address may go to another device later, so the MAC address stands alone.
            device = Device(comment or next(names, ""), macs=[mac])
        elif not text.startswith(":") and (addresses := self._addresses_of(text)):
            device = Device(comment or text, addresses)
            what = f"{text} is recognized by {', '.join(addresses)}, not by its name."
            found.leave("Clients", what, "Have your DHCP server reserve the address for it.")
        else:
            has_own_rules = group.filters not in (None, Filters())
            gap = Gap.BLOCKS_LESS if has_own_rules else None
            what = f"{text} can't be recognized, and is treated like any client."
            found.leave("Clients", what, "Add its address or network to a view.", gap=gap)
            return
        if added := found.add_device(device):
            group.devices.append(added)

    def _addresses_of(self, host: str) -> list[str]:
        records = self._found.records.get(parse_name(host), {})
        own = [rdata_text(each, rdata) for each in (A, AAAA) for rdata in records.get(each, ())]
        return own or self._found.find_addresses(host)

    def _filters(self, ids: frozenset[int]) -> Filters:
        found, filters = self._found, Filters()
        enabled = {row["address"] for row, _ in self._rows["adlist"] if int(row.get("enabled", 1))}
        for row, groups in self._rows["adlist"]:
            is_enabled = int(row.get("enabled", 1))
            # A URL may be both an allow list and a block list, but it has only one switch here.
            if groups & ids and (is_enabled or row["address"] not in enabled):
                urls = filters.allow_lists if int(row.get("type") or 0) else filters.block_lists
                gap = Gap.BLOCKS_LESS if is_enabled and urls is filters.block_lists else None
                urls += (usable := found.check_list("Lists", str(row["address"]).strip(), gap=gap))
                found.disabled_lists += [] if is_enabled else usable
        for row, groups in self._rows["domainlist"]:
            if groups & ids:
                with found.reading("Domains", str(row["domain"])[:255], gap=Gap.BLOCKS_LESS):
                    self._add_domain(filters.rules, int(row["type"]), row["domain"].strip())
        if filters.allow_lists and BLOCK in filters.rules.actions.values():
            found.leave(
                "Lists",
                "a subscribed allow list now also overrides your denied domains.",
                gap=Gap.BLOCKS_LESS,
            )
        return filters

    def _add_domain(self, rules: Rules, kind: int, text: str) -> None:
        gap = Gap.BLOCKS_LESS if kind == _DENY_REGEX else None
        if kind in (_ALLOW, _DENY):
            self._found.check_name("Domains", text)
        if kind == _ALLOW:
            rules.allow(parse_name(text), has_below=False)
        elif kind == _DENY:
            rules.block(parse_name(text), has_below=False)
        elif kind not in (_ALLOW_REGEX, _DENY_REGEX):
            raise ValueError(kind)
        elif ";" in text and is_pi_hole_line(text):
            # The reader of lists knows options such as ;querytype=.
            rules.lines.append(f"@@{text}" if kind == _ALLOW_REGEX else text)
        elif ";" in text:
            self._found.leave("Domains", f"{text} has no effect: its options are unknown.", gap=gap)
        else:
            try:
                translate(text)
            except PatternError as error:
                self._found.leave("Domains", f"{text} has no effect: {error}.", gap=gap)
                return
            key = bytes((Trigger.PATTERN,)) + text.encode()
            if kind == _ALLOW_REGEX or key not in rules.actions:
                rules.actions[key] = EXEMPT if kind == _ALLOW_REGEX else BLOCK
