"""Lists that work only in certain modes, and that therefore choose such a mode by themselves."""

from operator import attrgetter
from typing import Final, NamedTuple

from dns_node.config.schema import Settings


class ImpliedMode(NamedTuple):
    """The list *items_key* is used only if the key *mode_key* has one of the *modes*. The list
    implies the first of them."""

    items_key: str
    mode_key: str
    modes: tuple[str, ...]


IMPLIED_MODES: Final = (
    ImpliedMode("recursion.upstreams", "recursion.mode", ("forwarding", "parallel")),
    ImpliedMode(
        "recursion.policy.blocking_addresses", "recursion.policy.blocking_mode", ("address",)
    ),
)


def implied_by_file(settings: Settings, name: str) -> str | None:
    """Return the mode that a list in the node's own configuration implies for the key *name*. The
    result is None if there is no such list, or if the configuration has the key too."""
    for items_key, mode_key, modes in IMPLIED_MODES:
        if mode_key == name and name not in settings.given and items_key in settings.given:
            return modes[0] if attrgetter(items_key)(settings) else None
    return None
