"""Reads ``AdGuardHome.yaml``."""

import re
from collections.abc import Iterator, Mapping
from ipaddress import ip_address
from typing import Any, Final

from dns_node.config.devices_section import ROAMING_ID_CHARACTERS_MIN, parse_id, parse_mac
from dns_node.config.schedules import DAYS
from dns_node.diagnostics.errors import InputError
from dns_node.integrations.importing.model.clients import EVERYBODY, Addresses
from dns_node.integrations.importing.model.configuration import ReadFiles
from dns_node.integrations.importing.model.differences import Gap
from dns_node.integrations.importing.model.keyed_values import seconds
from dns_node.integrations.importing.resolvers.adguard_home_keys import CLIENT_KEYS, KEYS
from dns_node.integrations.importing.resolvers.adguard_rules import convert_rules
from dns_node.integrations.importing.resolvers.other_resolver import (
    FILTER_AAAA,
    WILDCARD,
    ClientGroup,
    Device,
    Filters,
    Keys,
    OtherResolver,
    is_address,
    list_keys,
    parse_network,
    reverse_suffixes,
)
from dns_node.resolver.policy.list_rules import is_sink_address
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrtypes import CNAME

_IGNORED: Final = re.compile(r"(?:\|\|?|\*\.)?([\w-]+(?:\.[\w-]+)*)\.?\^?")
_PRIVATE: Final = ("10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "fd00::/8")
_BLOCKING_MODES: Final = {
    "default": "null", "null_ip": "null", "nxdomain": "nxdomain", "refused": "refused",
    "custom_ip": "address",
}  # fmt: skip
_BLOCKING: Final = (
    "filters", "user_rules", "dns.blocked_hosts", "dns.bogus_nxdomain",
    "filtering.blocked_services", "filtering.safe_search",
)  # fmt: skip
_BUILT_IN: Final = ("version.bind", "id.server", "hostname.bind")
_TIME_ZONE: Final = "recursion.policy.time_zone"
_DAY_MINUTES: Final = 24 * 60
_WHERE: Final = "Blocked services"


# Converts the blocked services of AdGuard Home. Its schedules say when they are *not* blocked.
def read_services(found: OtherResolver, value: Any) -> Keys:
    """Return the keys of a view that block as the ``blocked_services`` *value* does."""
    if not isinstance(value, Mapping):
        value = {"ids": value}
    services, schedule = list(map(str, value.get("ids") or ())), value.get("schedule") or {}
    if not services:
        return {}
    spans = _blocked_spans(schedule)
    if spans == {(0, _DAY_MINUTES): list(DAYS)}:
        return {"blocked_services": services}
    zone = schedule.get("time_zone") or "Local"
    if zone == "Local" or found.settings.setdefault(_TIME_ZONE, zone) != zone:
        what = f"a schedule follows the cluster's time zone, not {zone}."
        found.leave(_WHERE, what, f"Check {_TIME_ZONE}; by default, it is the machine's.")
    what = "a pause for everybody does not lift the services that have a schedule."
    found.leave(_WHERE, what, "Pause their view or device too.")
    periods = [
        {"days": days, "from": _clock(start), "to": _clock(end), "blocked_services": services}
        for (start, end), days in spans.items()
    ]
    return {"schedule": periods} if periods else {}


def _blocked_spans(schedule: Mapping[str, Any]) -> dict[tuple[int, int], list[str]]:
    """Return the days for each span of minutes that is outside the pauses in *schedule*."""
    spans: dict[tuple[int, int], list[str]] = {}
    for day in DAYS:
        pause = schedule.get(day) or {}
        start, end = (_minutes(pause.get(key, 0)) for key in ("start", "end"))
        if not 0 <= start <= end <= _DAY_MINUTES:
            raise ValueError(day)
        for span in ((0, start), (end, _DAY_MINUTES)) if start < end else ((0, _DAY_MINUTES),):
            if span[0] < span[1]:
                spans.setdefault(span, []).append(day)
    return spans


def _minutes(duration: str | int) -> int:
    return _DAY_MINUTES if duration == "1d" else seconds(duration) // 60


def _clock(minutes: int) -> str:
    return f"{minutes // 60:02}:{minutes % 60:02}"


def is_adguard_yaml(text: str) -> bool:
    """Return whether *text* has a key that only AdGuard Home uses."""
    keys = r"^(schema_version|user_rules|whitelist_filters|filtering):|^\s+upstream_dns:"
    return re.search(keys, text, re.MULTILINE) is not None


def read_adguard_home(
    path: str, document: Mapping[str, Any], read_files: ReadFiles
) -> OtherResolver:
    """Convert the parsed configuration *document* from the file *path*."""
    return _Reader(path, document, read_files).read()


def _current_name(key: str) -> str:
    """Return the name that *key* has in the newest schema."""
    moved = (
        key.replace("dns.", "filtering.", 1),
        key.replace("dns.querylog_", "querylog."),
        f"{key}.enabled" if key == "dns.edns_client_subnet" else "",
        "clients.persistent" if key == "clients" else "",
    )
    return next((each for each in (key, *moved) if each.lower() in KEYS), key)


class _Reader:
    def __init__(self, path: str, document: Mapping[str, Any], read_files: ReadFiles):
        self._path, self._read_files = path, read_files
        self._found = OtherResolver("adguard-home")
        self._allowed_ids: list[str] = []
        moved = {f"dns.{k}": KEYS[f"filtering.{k}"] for k in ("safe_search", "blocked_services")}
        self._keys = {
            _current_name(key): value
            for key, value in list_keys(document, {**KEYS, **moved})
            if value not in (None, "", [])
        }

    def read(self) -> OtherResolver:
        found, keys = self._found, self._keys
        found.settings["recursion.validation"] = keys.get("dns.enable_dnssec") is True
        for key, value in keys.items():
            if found.check(KEYS, self._path, key, value):
                with found.reading(
                    self._path, key, gap=Gap.BLOCKS_LESS if key in _BLOCKING else None
                ):
                    self._convert(key, value)
                    self._convert_filtering(key, value)
        if keys.get("filtering.filtering_enabled") is False:
            subscribed, found.filters = found.filters, Filters()
            found.leave(self._path, "filtering is off, so the lists and rules apply to no client.")
        else:
            subscribed = found.filters
        with found.reading(self._path, "clients", gap=Gap.BLOCKS_LESS):
            for client in keys.get("clients.persistent", ()):
                with found.reading(self._path, "a client", gap=Gap.BLOCKS_LESS):
                    self._convert_client(client, subscribed)
        self._admit_ids()
        convert_rules(found, subscribed)
        is_filtered = found.filters is subscribed and not any(each.filters for each in found.groups)
        has_names = found.records or any(each.records for each in found.groups)
        if not is_filtered and (has_names or found.allowed_names):
            what = "rewrites and allowed names also apply to the clients whose filtering is off."
            found.leave("Clients", what)
        return found

    def _convert(self, key: str, value: Any) -> None:
        found, settings, keys = self._found, self._found.settings, self._keys
        match key:
            case "dns.upstream_dns" if "dns.upstream_dns_file" not in keys:
                found.upstreams += self._convert_upstreams(value, may_route=True)
            case "dns.upstream_dns_file":
                try:
                    lines = self._read_files(value)[0][1].split("\n")
                except InputError:
                    found.leave(
                        self._path,
                        f"{value} can't be read, so its upstreams are missing.",
                        is_loss=True,
                    )
                else:
                    found.upstreams += self._convert_upstreams(lines, may_route=True)
            case "dns.fallback_dns" if value:
                reserve = self._convert_upstreams(value, may_route=False)
                settings["recursion.reserve_upstreams"] = reserve
            case "dns.bootstrap_dns":
                settings["recursion.bootstrap"] = self._convert_upstreams(value, may_route=False)
            case "dns.upstream_mode" | "dns.all_servers" if value in ("parallel", True):
                settings["recursion.mode"] = "parallel"
            case "dns.upstream_mode" if value == "fastest_addr":
                found.check(KEYS, self._path, "dns.fastest_addr", True)
            case "dns.local_ptr_upstreams" if keys.get("dns.use_private_ptr_resolvers", True):
                servers = self._convert_upstreams(value, may_route=True)
                for network in keys.get("dns.private_networks", _PRIVATE) if servers else ():
                    for suffix in reverse_suffixes(network):
                        found.add_route(suffix, servers)
                        found.unvalidated.append(name_text(suffix))
            case "dns.use_private_ptr_resolvers" if value and "dns.local_ptr_upstreams" not in keys:
                what = "the system's resolvers are not asked for the names of private addresses."
                found.leave(self._path, what, "Add a route to your router for your network.")
            case "dns.bind_host" | "dns.bind_hosts":
                addresses = [value] if isinstance(value, str) else value
                if not {"0.0.0.0", "::"}.intersection(addresses):
                    found.listen_addresses += map(parse_network, addresses)
            case "dns.allowed_clients":
                found.allowed = []  # If the value is malformed, nobody may ask.
                found.allowed, self._allowed_ids = _split_clients(value)
            case "dns.disallowed_clients" if "dns.allowed_clients" not in keys:
                found.denied = EVERYBODY
                networks, ids = _split_clients(value)
                found.denied = Addresses.of(*networks)
                if ids:
                    what = f"{key}: a client that is listed by id is not refused."
                    found.leave(self._path, what, gap=Gap.ADMITS_MORE)
            case "dhcp.dhcpv4" if keys.get("dhcp.enabled"):
                network = f"{value['gateway_ip']}/{value['subnet_mask']}"
                found.home_networks.append(parse_network(network))
            case "dns.cache_ttl_min" | "dns.cache_ttl_max" if value:
                settings[f"recursion.cache.ttl_{key[-3:]}_s"] = int(value)
            case "dns.aaaa_disabled" if value is True:
                settings[FILTER_AAAA] = True
            case "dns.use_dns64" if value:
                prefixes = keys.get("dns.dns64_prefixes", ["64:ff9b::/96"])
                settings["recursion.policy.dns64"] = prefixes[:1]
            case "querylog.enabled":
                settings["logging.keep_queries"] = value is True
            case "dns.anonymize_client_ip" if value is True:
                settings["logging.without_clients"] = True
            case "querylog.interval":
                found.keep_log_for(self._path, value if isinstance(value, int) else _days(value))
            case "querylog.ignored" if keys.get("querylog.ignored_enabled", True):
                settings["logging.ignored_names"] = list(self._ignored_names(value))

    def _ignored_names(self, rules: list[str]) -> Iterator[str]:
        for rule in rules:
            # The root is left out, since an entry here includes all names below it.
            if name := _IGNORED.fullmatch(rule):
                yield name[1]
            else:
                self._found.leave(self._path, f"queries that match {rule[:200]} are logged.")

    def _convert_filtering(self, key: str, value: Any) -> None:
        found = self._found
        match key:
            case "filters" | "whitelist_filters":
                urls = found.filters.block_lists if key == "filters" else found.filters.allow_lists
                for entry in value:
                    gap = Gap.BLOCKS_LESS if key == "filters" and entry.get("enabled") else None
                    urls += (usable := found.check_list(self._path, entry["url"], gap=gap))
                    found.disabled_lists += [] if entry.get("enabled") else usable
            case "user_rules":
                for line in filter(None, value):
                    with found.reading(
                        self._path, f"the rule {str(line)[:200]}", gap=Gap.BLOCKS_LESS
                    ):
                        found.filters.rules.lines.append(self._read_rule(line.strip()))
            case "dns.blocked_hosts":
                for line in (each for each in value if each not in _BUILT_IN):
                    if re.fullmatch(r"(\*\.)?[\w.-]+", line):
                        found.common_rules.block(parse_name(line), has_below=False)
                    else:
                        found.common_rules.lines.append(line)
            case "dns.bogus_nxdomain":
                for network in value:
                    found.common_rules.block_address(network)
            case "filtering.rewrites" if self._keys.get("filtering.rewrites_enabled", True):
                for entry in value:
                    is_block = is_sink_address(str(entry.get("answer")))
                    gap = Gap.BLOCKS_LESS if is_block else None
                    with found.reading(self._path, f"the rewrite of {entry['domain']}", gap=gap):
                        if entry.get("enabled", True):
                            self._convert_rewrite(entry["domain"], entry["answer"])
                for owner, records in found.records.items():
                    if CNAME in records:  # An alias goes before the addresses of its name.
                        found.records[owner] = {CNAME: records[CNAME]}
            case "filtering.filters_update_interval" if value:
                found.settings["recursion.policy.block_lists_refresh_s"] = int(value) * 3600
            case "filtering.safe_search" | "filtering.safesearch_enabled":
                for name, is_on in self._safe_search(value).items():
                    found.settings[f"recursion.policy.{name}"] = is_on
            case "filtering.blocked_services":
                found.services = read_services(found, value)
            case "filtering.blocking_mode":
                addresses = (self._keys.get(f"filtering.blocking_ipv{n}") for n in "46")
                found.block_with(self._path, _BLOCKING_MODES[value], addresses)

    def _admit_ids(self) -> None:
        """Let the devices with allowed ids ask from any address, if the ids are long enough to
        serve as passwords. A device roams with all of its ids, or with none."""
        found = self._found
        ids = list(map(parse_id, self._allowed_ids))
        long_ids = {each for each in ids if len(each) >= ROAMING_ID_CHARACTERS_MIN}
        for number, device_id in enumerate(ids, 1):
            if device_id in long_ids:
                found.add_device(Device("Roaming device", ids=[device_id]))
            device = next((each for each in found.devices if device_id in each.ids), None)
            if device and long_ids.issuperset(device.ids):
                device.roaming = True
                continue
            client = device.name if device else f"the client with id number {number}"
            what = f"dns.allowed_clients: {client} may ask only from the allowed networks."
            hint = (
                f"Give its device only ids of at least {ROAMING_ID_CHARACTERS_MIN} characters, and "
                "mark it as roaming: see docs/guides/devices.md."
            )
            found.leave(self._path, what, hint)

    def _convert_upstreams(self, lines: list[str], *, may_route: bool) -> list[str]:
        """Return the servers in *lines* that are for all names, and add routes for the others."""
        found, general = self._found, []
        for line in (line.strip() for line in lines):
            if not line or line.startswith("#"):
                continue
            domains, _, rest = line[1:].rpartition("/]") if line[:2] == "[/" else ("", "", line)
            servers = [
                server
                for word in rest.split()
                if word != "#"
                for server in found.check_server(self._path, _parse_server(word))
            ]
            if line[:2] != "[/":
                general += servers
                continue
            for domain in domains.split("/")[1:] or [""]:
                if not may_route:
                    found.leave(self._path, "these servers for single domains are not asked.")
                    continue
                if not domain:
                    found.short_name_servers += servers
                    continue
                suffix = parse_name(domain.removeprefix("*."))
                if domain.startswith("*."):
                    found.leave(self._path, f"the route for {domain} includes {domain[2:]} itself.")
                if servers or rest.strip() == "#":
                    found.add_route(suffix, servers)
                    found.unvalidated += [name_text(suffix)] if servers else []
                else:
                    found.local_domains.add(suffix)  # Its names must not go to the upstreams.
        return general

    def _read_rule(self, line: str) -> str:
        """Return the custom rule *line*. A line of a hosts file gives its address only in the
        default blocking mode; in the others, it blocks."""
        address, *names = line.split() or [""]
        is_default = self._keys.get("filtering.blocking_mode", "default") == "default"
        if is_default or not names or not is_address(address) or is_sink_address(address):
            return line
        what = "with this blocking mode, the line blocks its names, as in AdGuard Home."
        self._found.leave(line[:200], what, "To give them the address, use LOCAL add.")
        return " ".join(["0.0.0.0", *names])

    def _convert_rewrite(self, domain: str, answer: str) -> None:
        found, name = self._found, parse_name(domain)
        if b"*" in name.removeprefix(WILDCARD):
            raise ValueError(domain)
        if answer in ("A", "AAAA") or answer.lower() == domain.lower():
            found.exempt.append(name)
            if answer in ("A", "AAAA"):
                what = f"the exception for {domain} can't be limited to the type {answer}."
                found.leave(self._path, what, "Check the name with WHY.")
        elif answer in ("0.0.0.0", "::"):
            found.common_rules.block(name, has_below=False)
        elif is_address(answer):
            found.add_address(name, answer)
        else:
            found.add_record(name, "CNAME", name_text(parse_name(answer)))

    def _safe_search(self, value: Any) -> dict[str, bool]:
        """Return the keys for safe search, which are the same for the cluster and for a view."""
        engines = dict(value) if isinstance(value, Mapping) else {"enabled": value}
        if engines.pop("enabled", False) is not True:
            return {"safe_search": False}
        has_youtube = bool(engines.pop("youtube", True))
        if engines and not any(engines.values()) and not has_youtube:
            return {"safe_search": False}
        if others := [name for name, is_on in engines.items() if not is_on]:
            self._found.leave(self._path, f"safe search is also on for {', '.join(others)}.")
        return {"safe_search": True, "safe_search_youtube": has_youtube}

    def _convert_client(self, client: Mapping[str, Any], subscribed: Filters) -> None:
        found, name = self._found, str(client["name"])
        group, device = ClientGroup(name, client=name), Device(name)
        for text in map(str, client.get("ids") or ()):
            if "/" in text:
                group.networks.append(parse_network(text))
            elif is_address(text):
                device.addresses.append(str(ip_address(text)))
            elif mac := parse_mac(text):
                device.macs.append(mac)
            elif device_id := parse_id(text):
                device.ids.append(device_id)
            else:
                found.leave(
                    self._path,
                    f"an identifier of {name} can't be read, and is left out.",
                    gap=Gap.BLOCKS_LESS,
                )
        if added := found.add_device(device):
            group.devices.append(added)
        found.groups.append(group)
        has_own = not client.get("use_global_settings")
        for key, value in client.items():
            if has_own or key not in ("parental_enabled", "safebrowsing_enabled"):
                found.check(CLIENT_KEYS, f"{self._path}: {name}", str(key), value)
        if has_own:
            filters = subscribed if client.get("filtering_enabled") else Filters()
            group.filters = None if filters == found.filters else filters
            group.settings |= self._safe_search(
                client.get("safe_search", client.get("safesearch_enabled"))
            )
        if upstreams := self._convert_upstreams(client.get("upstreams") or [], may_route=False):
            group.settings["upstreams"] = upstreams
        if not client.get("use_global_blocked_services"):
            group.services = read_services(found, client.get("blocked_services"))
        items = [*group.networks, *(each.name for each in group.devices)]
        if client.get("ignore_querylog"):
            found.settings.setdefault("logging.ignored_clients", []).extend(items)
        if client.get("ignore_statistics"):
            found.settings.setdefault("logging.uncounted_clients", []).extend(items)
        elif client.get("ignore_querylog"):
            what = "a client that is not logged counts in the totals, but not in the top lists."
            found.leave(f"{self._path}: {name}", what)


def _split_clients(entries: list[str]) -> tuple[list[str], list[str]]:
    """Return the networks and the ids in an access list. Raises ValueError."""
    ids = [each for each in entries if parse_id(each) or parse_mac(each)]
    return [parse_network(each) for each in entries if each not in ids], ids


def _parse_server(text: str) -> str:
    """Return a server as our settings write it. Those for HTTP/3 also speak HTTP/2."""
    host = text.rpartition(":")[0].strip("[]")
    is_plain = is_address(text) or is_address(host)
    return re.sub("^h3:", "https:", text) if "://" in text or is_plain else f"udp://{text}"


def _days(text: str) -> int:
    """Return a duration such as ``2160h`` or ``90d`` in days, rounded up."""
    return int(text[:-1]) if text.endswith("d") else -(-seconds(text) // 86_400)
