"""Generated ids for edge nodes.

An edge without a configured id may be started and stopped automatically, for example by an
autoscaler. The leader recognizes these edges by their generated ids and removes them after a period
of absence. Members with a configured id are never removed automatically.
"""

import re
from collections.abc import Callable

_SITE = re.compile(r"[a-z0-9-]{1,14}")  # an id has 32 characters at most
_NAME = re.compile(rf"edge-(?:{_SITE.pattern}-)?[0-9a-f]{{12}}")


def make_edge_name(rng: Callable[[int], bytes], site: str = "") -> str:
    """Return a new edge id, which includes *site* if given. *rng(n)* returns n random octets."""
    return "-".join(filter(None, ("edge", site, rng(6).hex())))


def is_site(text: str) -> bool:
    """Return whether *text* is a valid site name, the part of a generated edge id that says where
    the edge runs."""
    return _SITE.fullmatch(text) is not None


def is_generated_edge_name(node: str) -> bool:
    """Return whether the id *node* has the form that `make_edge_name` generates."""
    return _NAME.fullmatch(node) is not None
