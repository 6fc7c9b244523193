"""Persistent record of the views, pools and rules that earlier imports created.

The next import applies only what has changed on the old server, and so preserves changes made in
the cluster.
"""

from pathlib import Path
from typing import Any, Final

import msgspec

from dns_node.diagnostics.decoding_errors import describe_decoding_error
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.json_checksum import add_checksum, strip_checksum
from dns_node.integrations.importing.model.clients import Addresses, Clients
from dns_node.store.private_files import atomic_write

FILE: Final = "imported-views.json"


class StoredClients(msgspec.Struct, frozen=True):
    """The serializable form of the set of clients that some geo records apply to."""

    networks: tuple[str, ...]
    countries: tuple[str, ...]
    continents: tuple[str, ...]

    @classmethod
    def of(cls, clients: Clients) -> StoredClients:
        """Return the serializable form of *clients*."""
        return cls(tuple(clients.addresses.networks()), clients.countries, clients.continents)

    @property
    def clients(self) -> Clients:
        """This set as a `Clients` object."""
        return Clients(Addresses.of(*self.networks), (), self.countries, self.continents)


class RememberedZone(msgspec.Struct, omit_defaults=True):
    """The state of a zone after its last import from *source*. *views* (by view and owner name) and
    *pools* (by owner name) hold digests of what was stored. *listed* names the views that may see a
    private zone, and is None for a public one."""

    source: str
    splits: tuple[StoredClients, ...] = ()
    views: dict[str, dict[str, str]] = {}
    pools: dict[str, str] = {}
    listed: tuple[str, ...] | None = None


class ImportedRules(msgspec.Struct):
    """The rule *lists* that came entirely from one source, by account ('' for `transfers.rules`),
    and the *zones* that they were made for. *general* has the source's rules without a zone list,
    also those in lists with other rules."""

    lists: dict[str, list[str]] = {}
    zones: set[str] = set()
    general: dict[str, list[str]] = {}


class ImportedResolver(msgspec.Struct):
    """The *settings* and *zones* that the last import of a resolver wanted."""

    settings: dict[str, Any] = {}
    zones: set[str] = set()
    facts: set[str] = set()
    """Digests of everything that the resolver had; empty for imports by release 1.4 and before."""


class ImportedServer(msgspec.Struct):
    """The *suffix* of a nameserver's folders and catalogs, and the *zones* that it had last."""

    suffix: str
    zones: set[str] = set()


class Remembered(msgspec.Struct):
    """The state of all earlier imports: the entries of the setting `views`, by source and view
    name, the *zones* that have views, geo records or pools, and the *rules*, *resolvers*,
    *servers* and *domain_sets* by source."""

    views: dict[str, dict[str, dict[str, Any]]] = {}
    zones: dict[str, RememberedZone] = {}
    rules: dict[str, ImportedRules] = {}
    resolvers: dict[str, ImportedResolver] = {}
    servers: dict[str, ImportedServer] = {}
    domain_sets: dict[str, dict[str, list[str]]] = {}


def read_remembered(data_dir: str) -> Remembered:
    """Load the state of earlier imports from *data_dir*. Raises InputError if it can't be read."""
    path = Path(data_dir, FILE)
    try:
        return msgspec.json.decode(strip_checksum(path.read_bytes()), type=Remembered)
    except FileNotFoundError:
        return Remembered()
    except (OSError, ValueError, msgspec.MsgspecError) as error:
        hint = "Remove it, and import with --replace."
        what = f"it can't be read: {describe_decoding_error(error, 'the file')}."
        raise InputError([Problem(str(path), what, hint)]) from None


def save_remembered(data_dir: str, remembered: Remembered) -> None:
    """Save *remembered* atomically in *data_dir*. Raises InputError if it can't be written."""
    path = Path(data_dir, FILE)
    try:
        with atomic_write(path, sync="file") as file:
            file.write(add_checksum(msgspec.json.encode(remembered)))
    except OSError as error:
        raise InputError([Problem(str(path), f"it can't be written: {error.strerror}.")]) from None
