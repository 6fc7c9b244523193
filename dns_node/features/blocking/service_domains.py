"""The domains of services, to tell people which of their exceptions affect a blocked service."""

import re
from functools import cached_property
from pathlib import Path
from typing import Final

from dns_node.config.recursion_policy import PolicySection
from dns_node.resolver.feeds.name_entries import covering_names, overlap, parse_entry
from dns_node.resolver.feeds.policy_settings import services_source
from dns_node.resolver.feeds.services import Service, stored_services
from dns_node.wire.names import parse_name
from dns_node.wire.rrset import WireName

_DOMAIN: Final = re.compile(r"(?:\A|[|.])((?:[\w-]+\.)*[\w-]+)\^?(?:\$.*)?\Z")
"""Finds the whole labels at the end of a rule."""


class ServiceDomains:
    """The definitions that this node has downloaded into *directory* for *policy*."""

    def __init__(self, directory: Path, policy: PolicySection):
        self._directory = directory
        self._policy = policy
        self._domains: dict[str, list[WireName]] = {}

    @cached_property
    def _services(self) -> dict[str, Service]:
        return stored_services(self._directory, parse_name(services_source(self._policy)[0]))

    def _domains_of(self, service_id: str) -> list[WireName]:
        if service_id not in self._domains:
            rules = self._services[service_id].rules if service_id in self._services else ()
            found = filter(None, map(_DOMAIN.search, rules))
            self._domains[service_id] = [parse_entry(each[1]).name for each in found]
        return self._domains[service_id]

    def may_overlap(self, service_id: str, name: WireName) -> bool:
        """Return whether an entry for *name* covers any part of a service, or that is unknown."""
        domains = self._domains_of(service_id)
        return not domains or any(overlap(name, each) for each in domains)

    def covers(self, service_id: str, name: WireName) -> bool:
        """Return whether *name* is in one of the domains of a service."""
        return not set(covering_names(name)).isdisjoint(self._domains_of(service_id))

    def is_covered(self, service_id: str, names: set[WireName]) -> bool:
        """Return whether the entries for *names* cover all domains of a service."""
        domains = self._domains_of(service_id)
        return bool(domains) and all(names.intersection(covering_names(each)) for each in domains)
