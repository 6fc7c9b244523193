"""The names that a route can have in place of a domain: ``@NAME`` for a domain set, and
``@short-names`` for all names without a dot.

Parsed routes carry such a name as a domain with one label, which is their *key*.
"""

import re
from typing import Final

from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

ROUTES: Final = "recursion.routes"
PUBLISHED_NAMES: Final = "recursion.published_names"
DOMAIN_SETS: Final = "domain_sets"
"""The name under which the store and the history keep the domains of all sets."""
SETS_SINCE: Final = 15
ALIASES_SINCE: Final = 19
"""From this schema on, an ALIAS record in a public zone uses only the routes that allow it."""
SHORT_NAMES: Final = "@short-names"

_SET_NAME: Final = re.compile(r"@[a-z0-9][a-z0-9_-]{0,61}")


def is_set_name(text: str) -> bool:
    """Return whether *text* has the form ``@NAME``, in lower case."""
    return _SET_NAME.fullmatch(text) is not None


def set_key(name: str) -> WireName:
    """Return the key of the route for the set *name*."""
    return b"%c%b\0" % (len(name), name.encode())


def is_set_key(key: WireName) -> bool:
    """Return whether the route with *key* is for a set or for short names."""
    return key[1:2] == b"@" and len(key) == key[0] + 2


def route_text(key: WireName) -> str:
    """Return the domain or the set of the route with *key*, as users write it."""
    return name_text(key)[:-1].removeprefix("\\" * is_set_key(key))


SHORT_NAMES_KEY: Final = set_key(SHORT_NAMES)
