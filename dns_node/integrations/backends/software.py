"""The differences between BIND, NSD and CoreDNS as backends: their zone configuration and their
limitations."""

import re
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.diagnostics.messages import Hint
from dns_node.integrations.backends.zone_copy import ZoneCopy
from dns_node.integrations.backends.zone_directory import file_name

Version = tuple[int, ...]
"""The version of a server, () if it is unknown."""

_VERSION: Final = re.compile(r"BIND (\d+)\.(\d+)\.(\d+)")


def read_bind_version(status: str) -> Version:
    """Parse the BIND version from the output of ``rndc status``."""
    found = _VERSION.search(status)
    return tuple(map(int, found.groups())) if found else ()


def bind_stanza(zone: str, file: Path, version: Version) -> str:
    """Return BIND's `zone` statement for *zone*. It overrides global options, so that BIND serves
    the file as it is and neither signs nor changes it."""
    # dns-node has checked the names, and accepts some that BIND would refuse by default.
    statements = [
        f"type primary; file {_quoted(str(file))}; masterfile-format text;",
        "allow-update { none; }; check-names ignore; check-integrity no; check-mx ignore;",
    ]
    # BIND refuses its whole configuration for a statement that it doesn't know.
    if not version or version >= (9, 16):
        statements.append("dnssec-policy none;")
    if version >= (9, 20) or (9, 18, 28) <= version < (9, 19):
        statements.append("max-records-per-type 0; max-types-per-name 0;")
    return f"zone {_quoted(zone)} {{ {' '.join(statements)} }};\n"


def _nsd_stanza(zone: str, file: Path, _: Version) -> str:
    return f"zone:\n  name: {_quoted(zone)}\n  zonefile: {_quoted(str(file))}\n"


def _quoted(text: str) -> str:
    assert '"' not in text.replace('\\"', ""), text
    return f'"{text}"'


def find_bind_fault(copy: ZoneCopy) -> str:
    """Return the likely reason why BIND refused the zone *copy*, or '' if it is unknown."""
    owners = {(record.owner, record.type) for record in copy.records}
    for record in copy.records:
        if record.type == "NS" and record.owner.startswith("*"):
            return (
                f"is refused by BIND for the NS record at {record.owner}: it can't be a wildcard."
            )
        if record.type == "NS" and record.owner == "@" and record.data.endswith(f".{copy.name}"):
            host = record.data.removesuffix(f".{copy.name}")
            if (host, "CNAME") in owners:
                return f"is refused by BIND because its name server {record.data} is a CNAME."
            if not {(host, "A"), (host, "AAAA")} & owners:
                return (
                    f"is refused by BIND because its name server {record.data} has no address. Add "
                    "an A record for it."
                )
    return ""


@dataclass(frozen=True, slots=True)
class Software:
    """Describes one nameserver implementation.

    *stanza* returns the configuration text for a zone. *looks* is true if the server scans for new
    zone files itself, and so needs no zone list and no control commands. *load_s* is the base time
    allowed for loading zones. *explain* returns the likely reason why the server refused a zone, or
    '' if it is unknown.
    """

    title: str
    stanza: Callable[[str, Path, Version], str]
    looks: bool = False
    load_s: float = 10.0
    explain: Callable[[ZoneCopy], str] = lambda _: ""


SOFTWARE: Final = {
    "bind": Software("BIND", bind_stanza, explain=find_bind_fault),
    "nsd": Software("NSD", _nsd_stanza),
    # By default, CoreDNS scans the directory once a minute.
    "coredns": Software("CoreDNS", lambda *_: "", looks=True, load_s=70.0),
}


def check_coredns_support(copy: ZoneCopy) -> str:
    """Return why CoreDNS can't serve a zone, '' if it can."""
    if any(record.type == "NSEC3PARAM" for record in copy.records):
        plain = copy.name.removesuffix(".")
        hint = Hint(f"DNSSEC {plain} nsec", page="switching it to NSEC")
        return AlarmText.of(
            "is signed with NSEC3, which CoreDNS can't serve; ", hint, " changes that."
        )
    if file_name(copy.name) != f"{copy.name.lower()}zone":
        return "has characters in its name that CoreDNS can't read from the name of a file."
    return ""
