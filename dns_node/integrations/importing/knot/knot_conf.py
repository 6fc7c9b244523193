"""Reads Knot DNS's ``knot.conf``: zones, templates, keys, remotes and access lists."""

import os
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from msgspec import structs

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.integrations.importing.checklist import SwitchTask, with_task
from dns_node.integrations.importing.knot.kasp import KaspDatabase, KaspKeys, parse_lifetimes
from dns_node.integrations.importing.knot.knot_access import (
    VERBS,
    Definitions,
    ZoneAccess,
    find_remotes,
    is_on,
)
from dns_node.integrations.importing.knot.knot_geoip import GEOIP, check_geoip_zone, read_modules
from dns_node.integrations.importing.knot.knot_journal import JournalDatabase, KnotJournal
from dns_node.integrations.importing.knot.knot_statements import MODULES, TABLES, WHOLE_SECTIONS
from dns_node.integrations.importing.model.configuration import (
    ConfiguredZone,
    OtherConfiguration,
    OtherServer,
    ReadFiles,
    Version,
    read_apex,
    read_place,
    report_into,
    signing_problem,
    zone_problem,
)
from dns_node.integrations.importing.model.geo_records import DynamicAnswers
from dns_node.integrations.importing.model.key_store import Denial
from dns_node.integrations.importing.model.keyed_addresses import listen_setting, source_setting
from dns_node.integrations.importing.model.keyed_lines import (
    Block,
    check_blocks,
    merge_section,
    read_blocks,
)
from dns_node.integrations.importing.model.keyed_reports import check_keys
from dns_node.integrations.importing.model.keyed_secondaries import (
    as_catalog,
    as_secondary,
    generated_catalog_problem,
)
from dns_node.integrations.importing.model.statements import check_statement
from dns_node.integrations.importing.model.versions import join_versions
from dns_node.transfers.tsig_key import TsigKeyText
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

SECTIONS: Final = frozenset((*TABLES, *WHOLE_SECTIONS))
_STORAGE: Final = "/var/lib/knot"
_LISTENERS: Final = (
    ("listen", "query_loc", "53"),
    ("listen-tls", "tls_loc", "853"),
    ("listen-quic", "quic_loc", "853"),
)
_FILE_PART: Final = re.compile(r"%(%|s|c\[(\d+)(?:-(\d+))?\]|l\[(\d+)\])")


def read_knot_conf(path: str, read: ReadFiles) -> OtherConfiguration:
    """Parse the ``knot.conf`` at *path* and all files that it includes. Raises InputError if a file
    can't be read or is invalid."""
    blocks = read_blocks(path, read, SECTIONS)
    known = _index(blocks)
    left = list(check_blocks(blocks, TABLES, WHOLE_SECTIONS))
    server = merge_section(blocks, "server")
    modules = read_modules(known.get(GEOIP, {}), read, os.path.dirname(path), left)
    database = merge_section(blocks, "database")
    journal_dir = _database_dir(database, known, "journal-db", "journal")
    journal = JournalDatabase(os.path.join(journal_dir, "data.mdb"))
    kasp = KaspDatabase(_database_dir(database, known, "kasp-db", "keys"))
    reader = _Reader(known, server, journal, modules, kasp, left)
    stated = [reader.with_template(one) for one in blocks if one.section == "zone" and one.lines]
    if not stated:
        hint = "If Knot DNS uses a configuration database, import what knotc conf-export writes."
        left.append(Problem(path, "there is no zone in it.", hint))
    zones = tuple(reader.zones(stated))
    settings = source_setting(known.get("remote", {}).values(), "via", left)
    for option, name, port in _LISTENERS:
        settings |= listen_setting(name, server.values(option), port, server.place(option), left)
    keys = tuple(
        TsigKeyText(name, key.value("algorithm", "hmac-sha256"), key.value("secret"))
        for name, key in known.get("key", {}).items()
    )
    left += check_keys({name: key.where for name, key in known.get("key", {}).items()}, zones)
    return OtherConfiguration(zones, keys, settings, tuple(dict.fromkeys(left)))


def _index(blocks: Sequence[Block]) -> dict[str, dict[str, Block]]:
    """Return the *blocks* that have an id, by section and id. Raises InputError for a duplicate."""
    known: dict[str, dict[str, Block]] = {}
    for block in blocks:
        if name := block.value("id"):
            first = known.setdefault(block.section, {}).setdefault(name, block)
            if first.lines != block.lines:
                what = f"{block.section} {name} is already defined at {first.where}."
                raise InputError([Problem(block.where, what)])
    return known


def _database_dir(section: Block, known: Definitions, key: str, usual: str) -> str:
    """Return the directory of the database *key*, which is called *usual* unless the database
    *section* or, in Knot DNS 2, the default template names it."""
    default = known.get("template", {}).get("default")
    if default and default.value(key):
        section = default
    return os.path.join(section.value("storage", _STORAGE), section.value(key, usual))


@dataclass(slots=True)
class _Reader:
    known: Definitions
    server: Block
    journal: JournalDatabase
    modules: Mapping[str, DynamicAnswers]
    """The geo records and pools of each geoip module, by names like ``mod-geoip/ID``."""
    kasp: KaspDatabase
    left: list[Problem]

    def with_template(self, zone: Block) -> Block:
        """Return *zone* with the defaults of its template; raises InputError if it is missing."""
        name = zone.value("template", "default")
        template = self.known.get("template", {}).get(name)
        if template is None and name != "default":
            raise InputError([Problem(zone.where, f"the template {name} does not exist.")])
        if template is None:
            return zone
        return Block("zone", zone.where, template.lines | zone.lines, template.places | zone.places)

    def zones(self, stated: Iterable[Block]) -> Iterator[ConfiguredZone]:
        """Yield the *stated* zones, which include the defaults from their templates, except for the
        catalogs that Knot DNS generates."""
        for zone in stated:
            role = zone.value("catalog-role").lower()
            if role == "generate":
                apex = read_apex(zone.value("domain"), zone.where)
                self.left.append(generated_catalog_problem(zone.where, apex))
                continue
            found = as_secondary(self._zone(zone), self.left)
            if role == "interpret":
                found = as_catalog(found, list(self._catalog_members(zone)), self.left)
            yield found

    def _catalog_members(self, catalog: Block) -> Iterator[ConfiguredZone]:
        """Yield a member zone of *catalog* for each of its templates. Their problems are reported
        under the name of the catalog."""
        for name in catalog.values("catalog-template"):
            member = Block("zone", catalog.where)
            member.lines |= {"domain": catalog.lines["domain"], "template": [(name,)]}
            yield self._zone(self.with_template(member))

    def _zone(self, zone: Block) -> ConfiguredZone:
        apex = read_apex(zone.value("domain"), zone.where)
        if is_on(zone, "dnssec-signing") and zone.value("master"):
            problem = signing_problem(zone.where, apex, "Knot DNS")
            self.left.append(with_task(problem, SwitchTask.SIGNING))
        primaries = tuple(self._servers(zone, "master"))
        default = self.known.get("template", {}).get("default")
        modules = (default.values("global-module") if default else ()) + zone.values("module")
        access = ZoneAccess(self.known, self.server, zone, apex, self.left)
        storage = zone.value("storage", _STORAGE)
        file = _expand(zone.value("file", "%s.zone"), name_text(apex).removesuffix("."))
        found = ConfiguredZone(
            apex, zone.where, "" if primaries else os.path.join(storage, file), "", primaries,
            access.grants(), tuple(self._servers(zone, "notify")),
            database=self._journal(zone),
            tailoring=self._dynamic_answers(zone, apex, modules),
            key_store=self._key_store(zone) if is_on(zone, "dnssec-signing") else None,
            inherited=frozenset(VERBS if self._has_default_rights(zone) else ()),
        )  # fmt: skip
        self.left += check_geoip_zone(found)
        version = Version("", found, access.query_clients(modules))
        return join_versions([version], report_into(self.left))

    def _has_default_rights(self, zone: Block) -> bool:
        """Return whether *zone* has the rights that the default template gives any new zone."""
        default = self._named("template", "default")
        return all(zone.values(key) == default.values(key) for key in ("acl", "notify", "master"))

    def _key_store(self, zone: Block) -> KaspKeys:
        # Unlike a template, a policy or keystore called "default" applies only where it is named.
        policy = self._named("policy", zone.value("dnssec-policy"))
        keystore = self._named("keystore", policy.value("keystore"))
        denial: Denial = "nsec"
        if is_on(policy, "nsec3"):
            denial = "opt-out" if is_on(policy, "nsec3-opt-out") else "nsec3"
        has_files = keystore.value("backend", "pem").lower() == "pem"
        directory = keystore.value("config", "keys") if has_files else None
        times = policy.value("ksk-lifetime", "0"), policy.value("zsk-lifetime", "30d")
        lifetimes = () if is_on(policy, "manual") else parse_lifetimes(policy.where, *times)
        return KaspKeys(self.kasp, directory, denial, lifetimes)

    def _named(self, section: str, name: str) -> Block:
        """Return the block of *section* with the id *name*, or an empty one."""
        return self.known.get(section, {}).get(name, Block(section, "", {}))

    def _journal(self, zone: Block) -> KnotJournal | None:
        content = zone.value("journal-content", "changes").lower()
        has_file = zone.value("zonefile-load").lower() != "none"
        may_file_lag = zone.value("zonefile-sync", "0") != "0"
        if content != "none" or not has_file:
            return KnotJournal(self.journal, content == "all", has_file, may_file_lag)
        if may_file_lag:
            what = "with zonefile-sync and no journal, changes may be only in the server's memory."
            self.left.append(Problem(zone.place("zonefile-sync"), what, "Run knotc -f zone-flush."))
        return None

    def _dynamic_answers(
        self, zone: Block, apex: WireName, modules: Sequence[str]
    ) -> DynamicAnswers:
        """Return the answers of the geoip modules among *modules*, and report the other modules."""
        answers = DynamicAnswers()
        for name in modules:
            if name in self.modules and not zone.value("master"):
                # The first module that answers wins, and later records replace earlier ones.
                answers = self.modules[name].within(apex) + answers
            elif problem := check_statement(MODULES, zone.where, name.partition("/")[0], ""):
                report = zone_problem(zone.where, apex, str(problem.what), str(problem.hint))
                self.left.append(structs.replace(report, is_loss=problem.is_loss))
        return answers

    def _servers(self, zone: Block, option: str) -> Iterator[OtherServer]:
        for name, remote in find_remotes(self.known, zone.values(option)):
            if remote is None:
                what = f"{option} {name} is left out: the remote is not defined."
                self.left.append(Problem(zone.place(option), what))
                continue
            port = 853 if is_on(remote, "tls") or is_on(remote, "quic") else 53
            for address in remote.values("address"):
                place = address if "@" in address else f"{address}@{port}"
                if server := read_place(place, remote.value("key")):
                    yield server
                else:
                    what = f"{address} is left out: it is not an IP address."
                    self.left.append(Problem(remote.place("address"), what))


def _expand(file: str, name: str) -> str:
    """Expand the ``%`` placeholders in the zone file name *file* for the zone *name*."""

    def part(match: re.Match[str]) -> str:
        if match[2]:
            return name[int(match[2]) : int(match[3] or match[2]) + 1]
        if match[4]:
            labels = name.split(".")[::-1]
            return labels[int(match[4])] if int(match[4]) < len(labels) else ""
        return "%" if match[1] == "%" else name.replace("/", "_")

    return _FILE_PART.sub(part, file)
