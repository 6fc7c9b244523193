"""Detects rules that match no host name, such as a URL or a wildcard that the format lacks."""

import re
from math import inf
from typing import Final

from dns_node.resolver.policy.pattern_syntax import translate
from dns_node.resolver.policy.rpz_rules import RuleKey, Trigger
from dns_node.wire.names import name_text

NEVER_MATCHES: Final = "no host name can match the rule"

_HOST_NAME: Final = re.compile(r"(?:\*\.)*+(?!-\.)(?:[\w-]++\.)*+", re.ASCII)
_REVERSE_NAME: Final = re.compile(r"(?:\*\.)?[0-9./]+\.in-addr\.arpa\.")
"""Reverse names may have a slash (RFC 2317)."""
_ADDRESS: Final = re.compile(r"(?:\*\.)?(?:[0-9]+\.){4}")


def can_match(key: RuleKey) -> bool:
    """Return False if the rule *key* is a name or a valid pattern that no host name matches."""
    if key[0] == Trigger.PATTERN:
        return translate(key[1:].decode()).length_min != inf
    if key[0] not in (Trigger.QNAME, Trigger.NSDNAME):
        return True
    text = name_text(key[1:])
    if _ADDRESS.fullmatch(text):
        return False
    return bool(_HOST_NAME.fullmatch(text) or _REVERSE_NAME.fullmatch(text))
