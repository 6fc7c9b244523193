"""The importer's client for the running node.

The node's control socket takes console commands and answers with JSON. This module wraps both in
typed methods, so that the rest of the importer deals with neither.
"""

import fcntl
import io
import json
import os
import re
import shutil
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from glob import escape
from hashlib import sha256
from itertools import chain
from typing import Any
from urllib.parse import quote

import msgspec

from dns_node.config.address import Address
from dns_node.config.cluster_settings import LARGE_TEXT_MAX
from dns_node.config.nodes import NodeSettings
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.dnssec.signing import SigningKey
from dns_node.dns.zone.contents import ZoneContents
from dns_node.dns.zone.pool import Pool
from dns_node.dns.zone.zone_text import zone_file_lines
from dns_node.integrations.importing.plan_lines import (
    address_lines,
    difference_lines,
    key_record_lines,
    pool_line,
    private_key_word,
)
from dns_node.interfaces.console.ctl import DONE, NO_NODE, run_ctl
from dns_node.service.reading import rrsets_of
from dns_node.service.reports.extent import Extent
from dns_node.system.local_addresses import reachable_here
from dns_node.system.privileges import User, acting_as
from dns_node.system.running_nodes import listening
from dns_node.system.world import World
from dns_node.transfers.tsig_key import TsigKeyText
from dns_node.wire.names import canonical_key, name_text, parse_name
from dns_node.wire.rdata import parse_rdata, parse_type
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import DNSKEY

LOCK_FILE = "import.lock"

_HINTS = {
    "/force": "Add --force to do it anyway.",
    "/replace": "Add --replace to make it exactly like there.",
}
"""The importer's own hint for each option of the node that a problem can point to."""


@dataclass(slots=True)
class Loaded:
    """The result of loading zones: the names of the *changed* and the *refused* zones, the
    *problems* and *notes* that the node reported, and the numbers of affected zones and records
    (*extent*)."""

    changed: list[str] = field(default_factory=list)
    refused: set[str] = field(default_factory=set)
    problems: list[Problem] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    extent: Extent = Extent()


class Setting(msgspec.Struct, frozen=True):
    """A cluster setting; it is *overridden* if the node's configuration file has the key."""

    value: Any
    overridden: bool


class Change(msgspec.Struct, frozen=True):
    """The node's reply to a change request: whether anything *changed*, and the cluster members
    that have not confirmed the change."""

    changed: bool = False
    not_visible_on: tuple[str, ...] = ()
    unreachable: tuple[str, ...] = ()


class _Named(msgspec.Struct, frozen=True):
    name: str


class _View(_Named, frozen=True):
    zones: list[_Named]


class _RRset(_Named, frozen=True):
    type: str
    records: list[str]


class _Member(msgspec.Struct, frozen=True):
    id: str
    role: str
    address: str


class _Account(_Named, frozen=True):
    rules: list[str]


@dataclass(frozen=True, slots=True)
class RunningNode:
    """The node to import into. *user* is the account that may write to its data directory, or None
    for the current user.

    The methods raise InputError if the node refuses or does not answer.
    """

    world: World
    data_dir: str
    user: User | None
    is_replacing: bool = False
    """Whether to overwrite changes that were made in the cluster (``--replace``)."""
    is_forced: bool = False
    """Whether to allow changes that remove a large part of a zone (``--force``)."""
    is_dry_run: bool = False
    """Whether to report changes without making them (``--dry-run``)."""
    planned_devices: Sequence[object] | None = None
    """The setting `devices` that a dry run would have stored by now, if it changes."""

    def check_running(self) -> None:
        """Raise InputError unless the node answers."""
        self._ask("HELP LOAD")

    @contextmanager
    def locked(self) -> Iterator[None]:
        """Exclude other imports into this node, which would use the same temporary files and
        state. Raises InputError if one is running."""
        path = os.path.join(self.data_dir, LOCK_FILE)
        try:
            with acting_as(self.user):
                descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_NOFOLLOW, 0o600)
        except OSError as error:
            raise InputError([Problem(path, f"it can't be written: {error.strerror}.")]) from None
        with os.fdopen(descriptor, "wb") as file:
            try:
                fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                what = "Another import is running on this node."
                raise InputError([Problem("", what, "Try again when it has ended.")]) from None
            yield

    def zone_names(self) -> set[str]:
        """Return the names of all zones, in lower case."""
        return {zone.name.lower() for zone in self._get("ZONES", "zones", list[_Named])}

    def signer(self, apex: WireName) -> str:
        """Return where the zone at *apex* is signed: ``here``, ``elsewhere`` or ``no``."""
        return self._get(f"DNSSEC {name_text(apex)}", "signed", str)

    def dnskeys(self, apex: WireName) -> list[bytes]:
        """Return the rdatas of the DNSKEY records of the zone at *apex*."""
        zone = name_text(apex)
        rrsets = self._get(f"SHOW zone={zone} {zone} DNSKEY", "rrsets", list[_RRset])
        return [parse_rdata(DNSKEY, text) for rrset in rrsets for text in rrset.records]

    def record_texts(self, zone: str) -> dict[WireName, dict[int, list[str]]]:
        """Return the data of the records of the base zone *zone*, by owner and type."""
        found: dict[WireName, dict[int, list[str]]] = {}
        for rrset in self._get(f"SHOW zone={zone} {zone} AXFR", "rrsets", list[_RRset]):
            found.setdefault(parse_name(rrset.name), {})[parse_type(rrset.type)] = rrset.records
        return found

    def put_key_records(self, apex: WireName, node: Node) -> None:
        """Replace the DNSKEY and NSEC3PARAM records of an unsigned zone with those in *node*."""
        self._change("BEGIN", *key_record_lines(name_text(apex), node), "COMMIT force")

    def order_signing(self, apex: WireName, order: str, keys: Sequence[SigningKey] = ()) -> None:
        """Give the DNSSEC *order* for the zone at *apex*, with the private *keys*."""
        self._change(" ".join(["DNSSEC", name_text(apex), order, *map(private_key_word, keys)]))

    def differing_zones(self) -> dict[str, list[str]]:
        """Return, for each view, the names of the zones in which it has overlay records."""
        views = self._get("VIEWS", "views", list[_View])
        return {view.name: [zone.name for zone in view.zones] for view in views}

    def differing_names(self, zone: str, view: str) -> list[str]:
        """Return the owner names at which *view* differs from the base zone *zone*."""
        line = f"SHOW view={view} zone={zone} {zone} AXFR differences"
        return [name_text(parse_name(one.name)) for one in self._get(line, "rrsets", list[_Named])]

    def types_by_name(self, zone: str, view: str) -> dict[WireName, list[int]]:
        """Return the record types at each name of *zone*, or only those in which *view* differs."""
        line = f"SHOW zone={zone} {zone} AXFR" + (f" view={view} differences" if view else "")
        types: dict[WireName, list[int]] = {}
        for rrset in self._get(line, "rrsets", list[_RRset]):
            if rrset.type != "ANY":  # Marks a hidden name.
                types.setdefault(parse_name(rrset.name), []).append(parse_type(rrset.type))
        return types

    def accounts(self) -> dict[str, list[str]]:
        """Return the access rules of each account, by account name."""
        return {one.name: one.rules for one in self._get("ACCOUNT", "accounts", list[_Account])}

    def serving_members(self) -> dict[str, str]:
        """Return the host at which the cluster reaches each member that serves DNS, by its id."""
        members = self._get("MEMBER list", "members", list[_Member])
        return {x.id: x.address.rpartition(":")[0] for x in members if x.role != "witness"}

    def setting(self, name: str) -> Setting:
        """Return the cluster setting *name*."""
        return self._get(f"SETTINGS {name}", "settings", list[Setting])[0]

    def put_setting(self, name: str, value: object) -> None:
        """Store *value* as the cluster setting *name*; a dry run only checks it."""
        self.put_settings({name: value})

    def put_settings(self, values: Mapping[str, object], *, is_awaited: bool = False) -> Change:
        """Store the settings *values* in one transaction. With *is_awaited*, wait for all cluster
        members to confirm the change."""
        lines = [f"SETTINGS {name} {json.dumps(value)}" for name, value in values.items()]
        options = ["wait=all"] * is_awaited + self._options()
        if any(self.setting(name).overridden for name in values):
            options.append("force")  # The import reports that the file must give up the key.
        return self._change("BEGIN", *lines, " ".join(["COMMIT", *options])) if lines else Change()

    def set_domains(self, name: str) -> list[str]:
        """Return the domains of the set *name*."""
        return self._get(f"ROUTE domains {name}", "domains", list[str])

    def edit_set(self, verb: str, name: str, domains: Sequence[str]) -> None:
        """Run ``ROUTE include`` or ``ROUTE exclude``, as *verb* says, for the set *name*."""
        text = ",".join(domains)
        if len(text) > LARGE_TEXT_MAX - 200:
            self.edit_set(verb, name, domains[::2])
            self.edit_set(verb, name, domains[1::2])
        else:
            self._change(" ".join(["ROUTE", verb, name, f"{text},", *self._options()]))

    def put_views(self, entries: Sequence[object]) -> Change:
        """Store *entries* as the setting `views`, and wait for all cluster members to confirm the
        change."""
        value = json.dumps(entries, separators=(",", ":"))
        line, options = f"SETTINGS views {value}", " ".join(["wait=all", *self._options()])
        if self.planned_devices is None:
            return self._change(f"{line} {options}")
        devices = f"SETTINGS devices {json.dumps(self.planned_devices)}"
        return self._change("BEGIN", devices, line, f"COMMIT {options}")

    def unpublish(self, zone: str) -> None:
        """Make *zone* private, also before it exists."""
        self._change(" ".join(["ZONE unpublish", zone, *self._options()]))

    def publish(self, zone: str) -> None:
        """Serve the private *zone* to all clients."""
        self._change(f"ZONE publish {zone}")

    def put_account(self, name: str, key: TsigKeyText, rules: Sequence[str]) -> None:
        """Create the account *name* with a TSIG *key* and *rules*."""
        secret = f"{key.algorithm}:{key.secret}"
        self._change(f"ACCOUNT {account_word(name)} tsig {secret} {'; '.join(rules)}")

    def put_rules(self, name: str, rules: Sequence[str]) -> None:
        """Set the rules of the account *name*, which is created if it does not exist."""
        self._change(f"ACCOUNT {account_word(name)} {'; '.join(rules)}")

    def put_pool(self, name: str, pool: Pool | None) -> Change:
        """Store *pool* at *name*; None removes the pool."""
        line = f"POOL {name} remove" if pool is None else pool_line(name, pool)
        # Force it: the old server's members apply even if none has been health-checked yet.
        return self._change(f"{line} force")

    def put_addresses(self, zone: str, owner: WireName, node: Node) -> Change:
        """Replace the A and AAAA records of *owner* in *zone* with those in *node*."""
        return self._change("BEGIN", *address_lines(zone, owner, node), "COMMIT force")

    def put_differences(
        self, zone: str, view: str, nodes: Mapping[str, Node], *, is_forced: bool
    ) -> Change:
        """Replace the overlay of *view* at each name in *nodes*, in one transaction."""
        lines = (difference_lines(zone, view, name, node) for name, node in nodes.items())
        return self._change("BEGIN", *chain(*lines), "COMMIT force" if is_forced else "COMMIT")

    def load(self, zones: Sequence[ZoneContents], folder: str) -> Loaded:
        """Load *zones* in one request, through temporary files in the subdirectory *folder* of the
        data directory (see `Source`). Raises InputError if the node doesn't answer."""
        folder = os.path.join(self.data_dir, folder)
        files = {os.path.join(folder, _file_name(zone.origin)): zone for zone in zones}
        with acting_as(self.user):
            try:
                shutil.rmtree(folder, ignore_errors=True)  # An import may have been killed.
                os.mkdir(folder, mode=0o700)
                for path, zone in files.items():
                    with open(path, "w", encoding="utf-8") as file:
                        file.writelines(f"{line}\n" for line in _lines(zone))
                words = ["replace"] * self.is_replacing + ["separately", *self._options()]
                _, reply = self._send(" ".join(["LOAD", f'"{escape(folder)}/*.zone"', *words]))
            except OSError as error:
                what = f"it can't be written: {error.strerror}."
                raise InputError([Problem(folder, what)]) from None
            finally:
                shutil.rmtree(folder, ignore_errors=True)
        return _read_reply(reply, {path: name_text(zone.origin) for path, zone in files.items()})

    def _options(self) -> list[str]:
        return ["force"] * self.is_forced + ["dry-run"] * self.is_dry_run

    def _get[Reply](self, line: str, member: str, shape: type[Reply]) -> Reply:
        return msgspec.convert(self._ask(line)[member], shape)

    def _change(self, *lines: str) -> Change:
        return msgspec.convert(self._ask(*lines), Change)

    def _ask(self, *lines: str) -> dict[str, Any]:
        with acting_as(self.user):
            status, reply = self._send(*lines)
        if status != DONE:
            raise InputError(parse_refusal(reply))
        return reply

    def _send(self, *lines: str) -> tuple[int, dict[str, Any]]:
        """Run the console *lines*; return the exit status and the first JSON document of the
        output."""
        out, err = io.StringIO(), io.StringIO()
        status = run_ctl(
            self.data_dir, ["-"], out, err, iter(lines), output="json", world=self.world
        )
        if status == NO_NODE or not out.getvalue():
            raise InputError([Problem("", err.getvalue().strip())])
        return status, json.JSONDecoder().raw_decode(out.getvalue().lstrip())[0]


def query_address(node: NodeSettings) -> Address:
    """Return the address at which this machine can query *node*; raises InputError if there is
    none."""
    configured = ((each.host, each.port) for each in node.query_loc)
    recorded: Sequence[tuple[str, int]] = ()
    with suppress(OSError):  # The node's command line may override its configuration.
        recorded = listening(node.data_dir)
    places = reachable_here(recorded or configured)
    if not places:
        what = "it answers no queries on this machine; run this on another node."
        raise InputError([Problem(f"node {node.id}", what)])
    return Address(*places[0])


def _file_name(apex: WireName) -> str:
    name = quote(name_text(apex)[:-1], safe="") or "@"
    return f"{name if len(name) <= 200 else sha256(apex).hexdigest()}.zone"


def _lines(zone: ZoneContents) -> Iterator[str]:
    return zone_file_lines(
        zone.origin, _rrsets(zone), lambda owner, rrtype: zone.comments.get((owner, rrtype), "")
    )


def _rrsets(zone: ZoneContents) -> Iterator[tuple[WireName, RRset]]:
    for owner in sorted(zone.nodes, key=canonical_key):
        for rrset in rrsets_of(zone.nodes[owner]):
            yield owner, rrset


def _read_reply(reply: dict[str, Any], names: dict[str, str]) -> Loaded:
    """Parse the reply to LOAD. *names* maps our temporary file paths to zone names, which replace
    them in messages."""
    changes = reply.get("changes", [])
    problems = [parse_problem(item, names) for item in _items(reply)]
    notes = [
        *reply.get("notes", []),
        *(one["text"] for each in changes for one in each.get("messages", ())),
    ]
    refused = {name for name in names.values() if any(_concerns(one, name) for one in problems)}
    if "title" in reply and not refused:
        refused = set(names.values())
    return Loaded(
        [zone["name"] for change in changes for zone in change["zones"]],
        refused,
        problems,
        [_named(note, names) for note in notes],
        msgspec.convert(reply.get("extent") or {}, Extent),
    )


def _concerns(problem: Problem, name: str) -> bool:
    return str(problem.what).startswith(f"{name}:")


def _items(reply: dict[str, Any]) -> list[dict[str, str]]:
    problems: list[dict[str, str]] = reply.get("problems", [])
    return problems or ([{"detail": reply["title"]}] if "title" in reply else [])


def parse_refusal(reply: dict[str, Any]) -> list[Problem]:
    """Return the problems of one refused change. If force overrides it, that applies to all."""
    items = _items(reply)
    if any(item.get("pointer") == "/force" for item in items):
        items = [item | {"pointer": "/force"} for item in items]
    return [parse_problem(item, {}) for item in items]


def parse_problem(item: dict[str, str], names: dict[str, str]) -> Problem:
    """Convert a problem from the node's reply. Its hint names the importer's options, and our
    temporary paths are replaced with the zone *names*."""
    hint = _HINTS.get(item.get("pointer", "")) or _named(item.get("cure", ""), names)
    return Problem("", _named(item["detail"], names), hint)


def _named(text: str, names: dict[str, str]) -> str:
    for path, name in names.items():
        if path in text:  # The line numbers of a temporary file mean nothing to the user.
            text = name.join(re.split(rf"{re.escape(path)}(?::[0-9]+)?", text))
    return text


def account_word(name: str) -> str:
    """Return the *name* of an account with a final dot, so that the console can't take it for a
    keyword or an option."""
    return name if "." in name else f"{name}."
