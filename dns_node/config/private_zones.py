"""The rows of the settings that say which zones are private.

The row ``private NAME`` stays until the zone is published, whatever happens to the views, to the
configuration files or to the zone itself. The row ``private`` is a digest of all the others.
"""

from collections.abc import Mapping
from typing import Final, NamedTuple

from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrset import WireName

PRIVACY_SINCE: Final = 19
PRIVACY: Final = "private"
PRIVATE_PREFIX: Final = f"{PRIVACY} "
OWN: Final = '"own"'
"""The value for a name that a view has listed."""
INHERITED: Final = '"inherited"'
"""The value for a zone that was created below a private one."""


def privacy_name(apex: WireName) -> str:
    """Return the name of the row for the zone at *apex*."""
    return PRIVATE_PREFIX + name_text(apex)


class Privacy(NamedTuple):
    """The private names. Those in *own* exist for the views that list them, and the *inherited*
    ones for the views that list the closest of those above them."""

    own: frozenset[WireName] = frozenset()
    inherited: frozenset[WireName] = frozenset()

    def with_rows(self, settings: Mapping[str, str | None]) -> Privacy:
        """Return the private names after the rows among *settings* have been written."""
        rows = {
            parse_name(name.removeprefix(PRIVATE_PREFIX)): value
            for name, value in settings.items()
            if name.startswith(PRIVATE_PREFIX)
        }
        if not rows:
            return self
        inherited = {apex for apex, value in rows.items() if value == INHERITED}
        own = {apex for apex, value in rows.items() if value not in (None, INHERITED)}
        return Privacy(self.own.difference(rows) | own, self.inherited.difference(rows) | inherited)
