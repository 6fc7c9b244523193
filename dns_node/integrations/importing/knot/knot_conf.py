"""Reads Knot DNS's ``knot.conf``: zones, templates, keys, remotes and access lists."""

import os
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Final

from dns_node.diagnostics.errors import Problem
from dns_node.integrations.importing.knot.knot_geoip import GEOIP, read_modules
from dns_node.integrations.importing.model.configuration import (
    ConfiguredZone,
    Grant,
    OtherConfiguration,
    OtherServer,
    ReadFiles,
    listen_addresses,
    read_apex,
    read_network,
    read_place,
    signing_problem,
    zone_problem,
)
from dns_node.integrations.importing.model.geo_records import DynamicAnswers
from dns_node.integrations.importing.model.keyed_lines import Block, read_blocks
from dns_node.transfers.tsig_key import TsigKeyText
from dns_node.wire.names import name_text

SECTIONS: Final = frozenset((
    "module", "server", "xdp", "control", "log", "statistics", "database", "keystore", "key",
    "remote", "remotes", "acl", "submission", "dnskey-sync", "policy", "template", "zone",
))  # fmt: skip
_STORAGE: Final = "/var/lib/knot"
_FILE_PART: Final = re.compile(r"%(%|s|c\[(\d+)(?:-(\d+))?\]|l\[(\d+)\])")
_YES: Final = ("on", "true", "yes")


def read_knot_conf(path: str, read: ReadFiles) -> OtherConfiguration:
    """Parse the ``knot.conf`` at *path* and all files that it includes. Raises InputError if a file
    can't be read or is invalid."""
    blocks = read_blocks(path, read, SECTIONS)
    known: dict[str, dict[str, Block]] = {}
    for block in blocks:
        known.setdefault(block.section, {})[block.value("id") or block.value("target")] = block
    left: list[Problem] = []
    modules = read_modules(known.get(GEOIP, {}), read, os.path.dirname(path), left)
    reader = _Reader(known, modules, left)
    zones = tuple(
        reader.zone(block) for block in blocks if block.section == "zone" and block.value("domain")
    )
    settings = {}
    listen = [text for one in blocks if one.section == "server" for text in one.values("listen")]
    if listen:
        settings["query_loc"] = listen_addresses(listen)
    keys = tuple(
        TsigKeyText(name, key.value("algorithm", "hmac-sha256"), key.value("secret"))
        for name, key in known.get("key", {}).items()
        if name
    )
    return OtherConfiguration(zones, keys, settings, tuple(dict.fromkeys(left)))


@dataclass(slots=True)
class _Reader:
    known: Mapping[str, Mapping[str, Block]]
    """The parsed blocks of ``knot.conf``, by section and then by id."""
    modules: Mapping[str, DynamicAnswers]
    """The geo records and pools of each geoip module, by names like ``mod-geoip/ID``."""
    left: list[Problem]

    def zone(self, zone: Block) -> ConfiguredZone:
        """Return the configured zone, with defaults from its template."""
        apex = read_apex(zone.value("domain"), zone.where)
        template = self.known.get("template", {}).get(zone.value("template", "default"))
        parts = Block("zone", zone.where, {**(template.lines if template else {}), **zone.lines})
        name = name_text(apex)
        if parts.value("dnssec-signing").lower() in _YES:
            self.left.append(signing_problem(zone.where, apex, "Knot DNS"))
        primaries = tuple(self._servers(parts.values("master")))
        tailoring = DynamicAnswers()
        for option in ("module", "catalog-role"):
            for value in parts.values(option):
                if value in self.modules and not primaries:
                    tailoring += self.modules[value].within(apex)
                elif value not in ("none", "member"):
                    what = f"{option} {value} was not imported."
                    self.left.append(zone_problem(zone.where, apex, what))
        storage = parts.value("storage", _STORAGE)
        file = _expand(parts.value("file", "%s.zone"), name.removesuffix(".") or ".")
        return ConfiguredZone(
            apex, zone.where, "" if primaries else os.path.join(storage, file), "", primaries,
            tuple(self._grants(parts)), tuple(self._servers(parts.values("notify"))),
            tailoring=tailoring,
        )  # fmt: skip

    def _servers(self, names: tuple[str, ...]) -> Iterator[OtherServer]:
        for name in names:
            if group := self.known.get("remotes", {}).get(name):
                yield from self._servers(group.values("remote"))
            elif remote := self.known.get("remote", {}).get(name):
                for address in remote.values("address"):
                    if server := read_place(address, remote.value("key")):
                        yield server

    def _grants(self, zone: Block) -> Iterator[Grant]:
        for name in zone.values("acl"):
            acl = self.known.get("acl", {}).get(name)
            if acl is None:
                self._report_once(zone.where, f"there is no acl {name}.")
            elif acl.value("deny").lower() in _YES:
                if acl.value("update-owner"):
                    self._report_once(
                        acl.where, f"acl {name}: here it denies updates of all names."
                    )
                yield from self._rights(acl, is_denial=True)
            elif acl.value("update-owner"):
                what = f"acl {name}: write its update-owner as the names of a rule."
                self._report_once(acl.where, what)
            else:
                yield from self._rights(acl)

    def _rights(self, acl: Block, *, is_denial: bool = False) -> Iterator[Grant]:
        if acl.values("remote"):
            remotes = tuple(self._servers(acl.values("remote")))
            clients = [
                (tuple(remote.host for remote in remotes if remote.key == key), key)
                for key in dict.fromkeys(remote.key for remote in remotes)
            ]
        else:
            networks = tuple(filter(None, map(read_network, acl.values("address"))))
            if len(networks) < len(acl.values("address")):
                self._report_once(acl.where, "invalid address or network.")
                if not is_denial:
                    return
                networks = ()
            clients = [(networks, key) for key in acl.values("key") or ("",)]
        verbs = "transfer", "update", "notify"
        # An ACL without actions refuses all of them to the clients that it matches.
        actions = acl.values("action")
        for verb in (each for each in actions or verbs if each in verbs):
            types = acl.values("update-type") if actions and verb == "update" else ()
            for networks, key in clients:
                yield Grant(verb, networks, key, types=types, is_denial=is_denial or not actions)

    def _report_once(self, where: str, what: str) -> None:
        """Record a problem only once, even if it affects many zones."""
        if (problem := Problem(where, what)) not in self.left:
            self.left.append(problem)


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
