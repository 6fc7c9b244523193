"""The process that writes the tables of lists (`list_feed`) and policy zones (`zone_feeds`).

Each table is written atomically to the directory ``policy`` of the data directory, where workers
pick it up (`policy_tables`). The node says which feeds to refresh (`feed_messages`), and ends the
process when it is idle.

The process gets its start description as JSON in the environment (see `system.process`)::

    {"parent": PID, "directory": "/…/policy", "node": "0", "log_level": "info",
     "log_format": "text", "store": "/…", "passwords": DESCRIPTOR, "channel": DESCRIPTOR,
     "zones": [{"name": "rpz.example.", "file": "/…" or null,
     "primaries": [["192.0.2.1", 53], …], "tsig_key": "/…" or null, "refresh_max_s": 3600,
     "wide_rules": false},
     {"name": "lists.example.0a1b2c3d.list.", "url": "https://…", "refresh_max_s": 86400,
     "loss_percent": 50}, …]}
"""

import hashlib
import itertools
import json
import os
import socket
import sys
from concurrent.futures import Future
from functools import partial
from io import BytesIO
from pathlib import Path
from typing import Any, BinaryIO, Final

from dns_node.config.list_passwords import find_mark
from dns_node.diagnostics import logs
from dns_node.diagnostics.suggestions import did_you_mean
from dns_node.resolver.feeds.feed_messages import (
    EXIT_NO_MEMORY,
    Compiling,
    HostAddresses,
    LookUpHost,
    Refresh,
)
from dns_node.resolver.feeds.feeds import (
    FAULT_RETRY_S,
    FILE_CHECK_S,
    Feed,
    FeedContext,
    new_file,
    new_table,
)
from dns_node.resolver.feeds.list_feed import ListFeed
from dns_node.resolver.feeds.list_sources import unpacked
from dns_node.resolver.feeds.policy_tables import definitions_path
from dns_node.resolver.feeds.services import parse_services, stored_services
from dns_node.resolver.policy.rpz_rules import SkippedRules
from dns_node.system import out_of_memory, pipe
from dns_node.system.process import init_helper
from dns_node.system.typed_messages import parse_message, send_message
from dns_node.system.world import World
from dns_node.transports.host_lookup import FallbackResolver
from dns_node.wire.names import parse_name
lazy from dns_node.resolver.feeds.zone_feeds import make_zone_feeds

SERVICES_OCTETS_MAX: Final = 8 << 20


class DefinitionsFeed(ListFeed):
    """The definitions of services. They are downloaded like a list, but stored as they are."""

    def _is_installed(self) -> bool:
        return self._written_path().exists()

    def _written_path(self) -> Path:
        return definitions_path(self.directory, self.apex)

    def _verify(self, path: Path) -> None:
        if self._last_check().digest not in ("", hashlib.sha256(path.read_bytes()).hexdigest()):
            raise ValueError("its digest is wrong")

    def _install(self, packed: BinaryIO, last_digest: str) -> str:
        with unpacked(packed, self.directory, SERVICES_OCTETS_MAX) as file:
            octets = file.read()
        digest = hashlib.sha256(octets).hexdigest()
        if digest != last_digest:
            parse_services(octets)
            with new_file(self._written_path()) as target:
                target.write(octets)
        return digest


class ServiceFeed(Feed):
    """One blocked service, whose rules come from the `DefinitionsFeed` with the name *source*. If
    the service disappears from there, its last rules stay in force."""

    def __init__(self, context: FeedContext, name: str, service_id: str, source: str):
        super().__init__(context, name)
        self._id, self._source = service_id, parse_name(source)
        self._version: tuple[int, int] | None = None

    def turn(self) -> float:
        """Write the table if the definitions are new; return the seconds until the next call."""
        try:
            status = definitions_path(self.directory, self._source).stat()
        except FileNotFoundError:
            return FILE_CHECK_S  # If the download fails, its own feed reports that.
        if (version := (status.st_ino, status.st_mtime_ns)) != self._version:
            try:
                self._write_table()
                self._clear_problem()
            except ValueError as error:
                self._report_problem(str(error))
            except OSError as error:
                self._needs_retry = True
                self._report_problem(str(error))
                return FAULT_RETRY_S
            self._version = version
        return FILE_CHECK_S

    def _forget_version(self) -> None:
        self._version = None

    def _write_table(self) -> None:
        with self._compile_alone():
            services = stored_services(self.directory, self._source)
            if self._id not in services:
                hint = did_you_mean(self._id, services) or "SERVICE catalog lists the ids."
                raise ValueError(f"the definitions have no service {self._id}. {hint}")
            rules = BytesIO("".join(f"{rule}\n" for rule in services[self._id].rules).encode())
            with new_table(self.directory, self.apex) as target:
                self._write_list(rules, target, f"the service {self._id}", SkippedRules())


class _NodeResolver:
    """Looks up host names through the node at the other end of *channel*."""

    def __init__(self, world: World, channel: socket.socket):
        self._world = world
        self._channel, self._numbers = channel, itertools.count()
        self._waiting: dict[int, Future[list[str]]] = {}

    def __call__(self, host: str) -> Future[list[str]]:
        number = next(self._numbers)
        result = self._waiting[number] = self._world.new_future()
        send_message(self._channel, LookUpHost(number, host))
        return result

    def on_reply(self, reply: HostAddresses) -> None:
        self._waiting.pop(reply.number).set_result(reply.addresses)


def make_list_feed(
    context: FeedContext,
    entry: dict[str, Any],
    passwords: dict[str, str],
    fallback: FallbackResolver | None = None,
) -> Feed:
    """Return the feed for an *entry* of the start description that has a URL or a service."""
    if "service" in entry:
        return ServiceFeed(context, entry["name"], entry["service"], entry["source"])
    return (DefinitionsFeed if entry.get("has_services") else ListFeed)(
        context,
        entry["name"],
        entry["url"],
        entry["refresh_max_s"],
        entry.get("loss_percent", 100),
        is_allow_list=entry.get("is_allow_list", False),
        password=passwords.get(entry["url"]),
        url_with_keys=passwords.get(find_mark(entry["url"])),
        update_request=entry.get("update_request", ""),
        mirror=entry.get("mirror"),
        fallback=fallback,
    )


def _make_feeds(world: World, start: dict[str, Any], fallback: FallbackResolver) -> dict[str, Feed]:
    context = FeedContext(world, Path(start["directory"]))
    with open(start["passwords"], "rb") as file:
        passwords = json.load(file)
    lists = [each for each in start["zones"] if "url" in each or "service" in each]
    feeds = [make_list_feed(context, each, passwords, fallback) for each in lists]
    if zones := [each for each in start["zones"] if each not in lists]:
        feeds += make_zone_feeds(context, start, zones)
    return {feed.name: feed for feed in feeds}


def _refresh(feed: Feed, request: Refresh, channel: socket.socket) -> None:
    try:
        send_message(channel, feed.refresh(request))
    except MemoryError:
        out_of_memory.report()
        os._exit(EXIT_NO_MEMORY)
    except BaseException:
        os._exit(1)  # Otherwise the node would wait for the reply forever.


def main(world: World) -> int:
    """Refresh feeds on request, each in a thread, so that a slow server delays no other feed."""
    start = init_helper("dns-policy")
    logs.begin_helper_logging(start, "policy")
    channel = world.new_socket(fileno=start["channel"])
    channel.setblocking(True)
    resolver = _NodeResolver(world, channel)
    feeds = _make_feeds(world, start, resolver)
    used: set[str] = set()
    while request := parse_message(pipe.receive(channel) or {}, HostAddresses | Refresh):
        if isinstance(request, HostAddresses):
            resolver.on_reply(request)
            continue
        assert isinstance(request, Refresh)
        feed = feeds[request.name]
        if feed.name not in used:
            used.add(feed.name)
            feed.compiling.add_listener(partial(send_message, channel, Compiling(feed.name)))
            if request.age_s is not None:
                feed.resume(request.age_s)
        world.start_thread("policy-feed", partial(_refresh, feed, request, channel))
    return 0


if __name__ == "__main__":
    sys.exit(main(World()))
