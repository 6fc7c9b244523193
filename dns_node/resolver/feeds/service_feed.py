"""Keeps the definitions of services, and the tables of the blocked services, up to date."""

import hashlib
from io import BytesIO
from pathlib import Path
from typing import BinaryIO, Final

from dns_node.diagnostics.suggestions import did_you_mean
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
from dns_node.wire.names import parse_name

OCTETS_MAX: Final = 8 << 20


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
        with unpacked(packed, self.directory, OCTETS_MAX) as file:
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
