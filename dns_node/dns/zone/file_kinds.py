"""Recognizes a file that was given to the wrong command, and names the right one."""

import re
from typing import Final, Literal, NamedTuple

from dns_node.config.other_programs import name_by_text
from dns_node.diagnostics.errors import InputError, Problem

_HEAD_CHARACTERS: Final = 100_000
_STATEMENT_CHARACTERS: Final = 4000
"""Lengths that are examined: of the file, and of what remains without comment lines."""


class FileKind(NamedTuple):
    """A kind of file, the *command* that reads it ('' for neither), and a *hint* how to use it."""

    name: str
    command: Literal["load", "import", ""] = "import"
    hint: str = "Import it with: dns-node import FILE"

    def refusal(self, path: str) -> InputError:
        """Return the error for the file at *path*, which another command was asked to read."""
        return InputError([Problem(path, f"this is {self.name}.", self.hint)])


_LOAD: Final = "Load it with: dns-node ctl LOAD FILE"
_TRANSFER: Final = "Transfer the zones from the running server: dns-node import @ADDRESS ZONE..."
_API: Final = "Import from its HTTP API: dns-node import http://ADDRESS:8081 --key FILE"
_SUBSCRIBE: Final = "Subscribe to it with: dns-node ctl LIST add URL"
_ZONE_FILE: Final = FileKind("a zone file", "load", _LOAD)
_SIGNS: Final = {
    r"\A(?i:\$(?:origin|ttl|include)\s)"
    r"|\A\S+[ \t]+(?:(?:\d\w*|IN)[ \t]+){0,2}(?:SOA|NS|A|AAAA|CNAME|MX|TXT|PTR|SRV)[ \t]+[^{\s]":
        _ZONE_FILE,
    r'\b(?:ResourceRecordSets|ResourceRecords|rrdatas)"?\s*:':
        FileKind("a hoster's export of a zone", "load", _LOAD),
    r"\A(?:\d+(?:\.\d+){3}|[0-9a-f]*:[0-9a-f]*:[0-9a-f:]*)[ \t]+[A-Za-z0-9]":
        FileKind("a hosts file"),
    r"\A(?:\[Adblock|(?:@@)?\|\|)": FileKind("a block list", "", _SUBSCRIBE),
    r"^launch\+?=": FileKind("the configuration of PowerDNS", "", _API),
    r"\A(?:\.|[\w.:/-]+:\d+)[ \t]*\{"
    r"|\A(?!(?s:.*?);[ \t]*(?:$|\}))[^{\"]+\{(?s:.*)(?<![\w-])"
    r"(?:forward|file|auto|hosts|kubernetes|etcd|cache|errors|log|whoami|secondary|import)\s":
        FileKind("a Corefile, the configuration of CoreDNS", "", _TRANSFER),
    r"\A[.Z&=+][\w.*-]+:[\w.-]*:": FileKind("the data file of tinydns", "", _TRANSFER),
    r"^config '?dnsmasq": FileKind("the configuration of OpenWrt"),
    r"^\[dns\]": FileKind("the configuration of Pi-hole"),
    r"^upstream_dns:": FileKind("the configuration of AdGuard Home"),
    r"^(?:(?:server|address|dhcp-range|interface|conf-dir)=|domain-needed$)":
        FileKind("the configuration of dnsmasq"),
}  # fmt: skip
"""The first pattern that matches decides. Indentation and comment lines are removed before."""


def detect_kind(text: str) -> FileKind | None:
    """Guess the kind of a file from its *text*."""
    lines = (line.strip() for line in text[:_HEAD_CHARACTERS].splitlines())
    kept = (line for line in lines if line and not line.startswith(("#", ";", "//", "!")))
    head = "\n".join(kept)[:_STATEMENT_CHARACTERS]
    # A zone file with a mistake in its first line can resemble anything.
    if re.search(r"^[^\s:]+[ \t]+(?:(?:\d\w*|in)[ \t]+){0,2}soa[ \t]+[\w@]", head, re.I | re.M):
        return _ZONE_FILE
    for pattern, kind in _SIGNS.items():
        if re.search(pattern, head, re.MULTILINE):
            return kind
    if program := name_by_text(head):
        return FileKind(f"the configuration of {program}")
    return FileKind("the configuration of a nameserver") if head.startswith("server:") else None
