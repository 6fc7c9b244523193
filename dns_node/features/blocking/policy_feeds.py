"""Runs the process that loads block lists and policy zones."""

from contextlib import suppress
from hashlib import sha256
from typing import Any, Final

from dns_node.cluster.operations.settings import UPDATE_LISTS
from dns_node.config.list_passwords import (
    HIDDEN,
    find_mark,
    has_password,
    hide_keys,
    take_list_passwords,
)
from dns_node.diagnostics.errors import StoreError
from dns_node.features.blocking.catalog import mirror_of
from dns_node.resolver.feeds.policy_process import PolicyProcess
from dns_node.resolver.feeds.policy_settings import feed_zones
from dns_node.service.alarm_groups import AlarmGroup
from dns_node.service.alarms import (
    AlarmKind,
    Place,
    Subject,
    alarm_check,
    recognize,
)
from dns_node.service.lifecycle import NodeEvent, on
from dns_node.service.node import NodeApi
from dns_node.service.own_lookups import fallback_resolver
from dns_node.service.requests.sealed_settings import UrlSecrets
from dns_node.service.scheduler import task
from dns_node.wire.rrset import WireName

POLICY: Final = AlarmKind("policy", place=Place("block_lists"), group="policy others")


def update_row(url: str) -> str:
    """Return the name of the settings row that holds the last request to update the list *url*."""
    return f"{UPDATE_LISTS} {sha256(url.encode()).hexdigest()[:16]}"


class PolicyFeeds:
    """Manages the helper process that loads block lists and policy zones on this node. It runs only
    while one of them is due."""

    def __init__(self, reactor: Any, api: NodeApi):
        self._api = api
        data_dir, resolver = api.launch.node.data_dir, fallback_resolver(reactor, api)
        self._process = PolicyProcess(
            api.world, reactor, data_dir, api.node_id, self._zone_version, resolver, api.sources
        )
        self._lacks_password = False
        self._group = AlarmGroup[str](api.alarms, POLICY, "lists are not updated")

    def _zone_version(self, apex: WireName) -> object:
        with suppress(StoreError), self._api.store.snapshot() as snapshot:
            header = snapshot.zone(apex)
            return () if header is None else (header.zone_id, header.serial, header.digest)
        return None

    @on(NodeEvent.SETTINGS_CHANGED)
    def feed(self) -> None:
        """Send the currently configured policy zones to the process."""
        settings = self._api.settings
        zones = feed_zones(settings.recursion, settings.limits.mass_delete_percent, settings.groups)
        lists = [zone for zone in zones if "url" in zone]
        for zone in lists:
            zone["mirror"] = mirror_of(zone["url"])
        in_file: dict[str, str] = {}
        take_list_passwords("", settings.written, in_file)
        passwords = {hide_keys(url): each for url, each in in_file.items() if each != HIDDEN}
        urls = {zone["url"] for zone in lists}
        wanted = {*filter(has_password, urls), *filter(None, map(find_mark, urls))}
        with suppress(StoreError), self._api.store.snapshot() as snapshot:
            for zone in lists:
                rows = map(snapshot.setting, (UPDATE_LISTS, update_row(zone["url"])))
                zone["update_request"] = " ".join(filter(None, rows))
            secrets = UrlSecrets(snapshot, self._api.store.keys(), settings)
            for url in urls:
                if (mark := find_mark(url)) and (whole := secrets.with_keys(url)):
                    passwords[mark] = whole
                if has_password(url) and (found := secrets.password_of(url)) is not None:
                    passwords.setdefault(url, found)
        self._lacks_password = bool(wanted - passwords.keys())
        log = settings.logging
        self._process.feed(zones, log.level, log.format, log.time_zone, passwords)

    @task(
        "reading the passwords of lists", interval_s=1.0, has_work=lambda self: self._lacks_password
    )
    def retry_passwords(self) -> None:
        """Look again for missing passwords: a new member gets their key after the settings."""
        if self._lacks_password:
            self.feed()

    def working(self) -> set[str]:
        """Return the names of the policy zones that are loaded or can be expected to load."""
        return self._process.working_feeds()

    @alarm_check(may_begin=lambda self: self._process.has_zones)
    def problems(self) -> dict[Subject, str]:
        """Return the alarm texts about the helper process and its policy zones, by alarm
        subject."""
        found = {recognize(each, [POLICY]): text for each, text in self._process.problems().items()}
        return self._group.fold(found)

    @on(NodeEvent.STOP)
    def stop(self) -> None:
        """Stop the process that loads block lists."""
        self._process.stop()
