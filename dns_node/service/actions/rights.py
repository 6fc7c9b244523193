"""Functions that compute the rights required for a call, shared by several actions."""

from collections.abc import Callable
from functools import partial

from dns_node.cluster.operations.needs import plain
from dns_node.service.access.refusals import describe_need
from dns_node.service.access.rules import Need
from dns_node.service.actions.endpoint import Call


def to_read_zone(call: Call) -> list[Need]:
    """Require the right to read the zone in the path, which need not exist."""
    return [Need("read", plain(call.name("zone")))]


def to_edit_in_zone(call: Call) -> list[Need]:
    """Require the right to update at least part of the zone in the path."""
    need = Need("update", plain(call.name("zone")))
    is_allowed_at = partial(call.actor.may_somewhere, need)
    if not is_allowed_at(call.api.store.now_ms()):
        raise call.forbidden(f"update {need.zone}", is_allowed_at)
    return []


def in_some_zone(*verbs: str) -> Callable[[Call], list[Need]]:
    """Return a requirement that the actor may do one of *verbs* in at least one zone. The error
    message names the first verb."""

    def needs(call: Call) -> list[Need]:
        def is_allowed_at(at_ms: int) -> bool:
            return any(call.actor.may_in_some_zone(verb, at_ms) for verb in verbs)

        if not is_allowed_at(call.api.store.now_ms()):
            raise call.forbidden(describe_need(Need(verbs[0]), "any zone"), is_allowed_at)
        return []

    return needs
