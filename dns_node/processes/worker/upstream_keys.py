"""Reads the keys that the settings hide in the URLs of upstream servers."""

from contextlib import suppress
from pathlib import Path

from dns_node.cluster.members.local_keys import read_keys
from dns_node.config.upstream import parse_resolver
from dns_node.diagnostics.errors import InputError, StoreError
from dns_node.resolver.question import UrlServer
from dns_node.service.requests.sealed_settings import find_url
from dns_node.store.lmdb_snapshot import LmdbSnapshot


def read_path(server: UrlServer, snapshot: LmdbSnapshot, data_directory: Path) -> str | None:
    """Return the path of *server* with its keys, or None if this node can't read them."""
    with suppress(InputError, StoreError):
        if url := find_url(snapshot, server.path, read_keys(data_directory)):
            whole = parse_resolver(url)
            return whole.path if whole.host == parse_resolver(server.url).host else None
    return None
