"""The process that writes the tables of lists (`list_feed`) and policy zones (`zone_feeds`).

Each table is written atomically to the directory ``policy`` of the data directory, where workers
pick it up (`policy_tables`).

The process gets its start description as JSON in the environment (see `system.process`)::

    {"parent": PID, "directory": "/…/policy", "node": "0", "log_level": "info",
     "log_format": "text", "store": "/…", "passwords": DESCRIPTOR,
     "zones": [{"name": "rpz.example.", "file": "/…" or null,
     "primaries": [["192.0.2.1", 53], …], "tsig_key": "/…" or null, "refresh_max_s": 3600,
     "wide_rules": false},
     {"name": "lists.example.0a1b2c3d.list.", "url": "https://…", "refresh_max_s": 86400,
     "loss_percent": 50}, …]}
"""

import json
import sys
import threading
from pathlib import Path
from typing import Any

from dns_node.diagnostics import logs
from dns_node.resolver.feeds.feeds import Feed
from dns_node.resolver.feeds.list_feed import ListFeed
from dns_node.resolver.feeds.policy_tables import remove_unused_tables, table_path
from dns_node.resolver.feeds.service_feed import DefinitionsFeed, ServiceFeed
from dns_node.system.process import init_helper


def make_list_feed(directory: Path, entry: dict[str, Any], passwords: dict[str, str]) -> Feed:
    """Return the feed for an *entry* of the start description that has a URL or a service."""
    if "service" in entry:
        return ServiceFeed(directory, entry["name"], entry["service"], entry["source"])
    return (DefinitionsFeed if entry.get("has_services") else ListFeed)(
        directory,
        entry["name"],
        entry["url"],
        entry["refresh_max_s"],
        entry.get("loss_percent", 100),
        is_allow_list=entry.get("is_allow_list", False),
        password=passwords.get(entry["url"]),
        update_request=entry.get("update_request", ""),
        mirror=entry.get("mirror"),
    )


def main() -> int:
    """Keep the tables of the configured policy zones up to date until the parent process ends."""
    start = init_helper("dns-policy")
    logs.begin_helper_logging(start, "policy")
    directory = Path(start["directory"])
    passwords = {}
    if "passwords" in start:
        with open(start["passwords"], "rb") as file:
            passwords = json.load(file)
    lists = [each for each in start["zones"] if "url" in each or "service" in each]
    feeds = [make_list_feed(directory, each, passwords) for each in lists]
    if zones := [each for each in start["zones"] if each not in lists]:
        # Slow to load, and lists don't need it.
        from dns_node.resolver.feeds.zone_feeds import make_zone_feeds

        feeds += make_zone_feeds(start, zones)
    remove_unused_tables(directory, {table_path(directory, feed.apex) for feed in feeds})
    threads = [threading.Thread(target=feed.run, name=feed.name) for feed in feeds]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    return 0


if __name__ == "__main__":
    sys.exit(main())
