"""Recognizes the configuration of a resolver, and passes it to its reader."""

import os
from collections.abc import Mapping

from dns_node.config.load import parse_yaml
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.integrations.importing.model.configuration import ReadFiles, view_name
from dns_node.integrations.importing.resolvers.adguard_home import (
    is_adguard_yaml,
    read_adguard_home,
)
from dns_node.integrations.importing.resolvers.dnsmasq import DnsmasqReader, is_dnsmasq_conf
from dns_node.integrations.importing.resolvers.hosts import is_hosts_file, number_lines, read_hosts
from dns_node.integrations.importing.resolvers.openwrt import is_uci, read_openwrt
from dns_node.integrations.importing.resolvers.other_resolver import OtherResolver
from dns_node.integrations.importing.resolvers.pi_hole import is_pihole_toml, read_pihole_toml
from dns_node.integrations.importing.resolvers.unbound import UnboundReader, is_unbound_conf


def read_resolver(path: str, text: str, read_files: ReadFiles) -> OtherResolver | None:
    """Convert the file *path*, which has *text*; return None if it does not belong to a resolver.
    Raises InputError."""
    file = os.path.basename(path)
    if is_uci(text):
        return read_openwrt(path, text, read_files)
    if is_pihole_toml(text):
        return read_pihole_toml(path, text, read_files)
    if is_adguard_yaml(text):
        document = parse_yaml(path, text)
        if not isinstance(document, Mapping):
            raise InputError([Problem(path, "this is not a configuration of AdGuard Home.")])
        return read_adguard_home(path, document, read_files)
    if file in ("setupVars.conf", "pihole-FTL.conf"):
        hint = "Import the archive from Settings, Teleporter instead."
        raise InputError([Problem(path, "this is only a part of a Pi-hole.", hint)])
    if is_unbound_conf(path, text):
        found = OtherResolver(_name("unbound", file), "unbound")
        UnboundReader(found, read_files).read(path, text)
    elif is_hosts_file(text):
        found = OtherResolver(_name("hosts", file), "hosts", serves_clients=False)
        read_hosts(found, number_lines(path, text))
    elif is_dnsmasq_conf(text) or file == "dnsmasq.conf":
        found = OtherResolver(_name("dnsmasq", file), "dnsmasq")
        lines = list(number_lines(path, text))
        if file == "dnsmasq.conf":  # Debian adds this on the command line.
            directory = os.path.join(os.path.dirname(path), "dnsmasq.d")
            lines.append((path, f'conf-dir="{directory}",.dpkg-dist,.dpkg-old,.dpkg-new'))
        DnsmasqReader(found, read_files).read(lines)
    else:
        return None
    return found


def _name(program: str, file: str) -> str:
    """Return the identifier of a *program*'s *file*; different files are different sources."""
    stem = view_name(file.removesuffix(".conf"))[:20]
    return program if stem == program else f"{program}-{stem}"
