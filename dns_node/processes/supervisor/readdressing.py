"""Adapts the sockets inherited from the previous release to the currently configured addresses."""

import socket
from collections.abc import Mapping, Sequence
from contextlib import ExitStack, closing

from dns_node.system.sockets import (
    WILDCARDS,
    BoundSocket,
    Places,
    WorkerSockets,
    bind_worker,
    resolve_ports,
)
from dns_node.wire.transport import TRANSPORTS


def readdress(
    held: Sequence[WorkerSockets], addresses: Places, encrypted: Mapping[str, Places]
) -> tuple[WorkerSockets, ...]:
    """Return the sockets of each worker for *addresses* and the *encrypted* transports. Sockets in
    *held* are reused if their address is still configured, and closed otherwise.

    Raises InputError if a new address can't be used; nothing is closed then.
    """
    first = held[0]
    addresses, new = _plan(first.tcp, addresses, "query_loc")
    plans = {
        name: _plan(first.encrypted.get(name, []), places, TRANSPORTS[name].port_key)
        for name, places in encrypted.items()
    }
    new_encrypted = {name: places for name, (_, places) in plans.items()}
    with ExitStack() as on_failure:
        made = [on_failure.enter_context(closing(bind_worker(new, new_encrypted))) for _ in held]
        on_failure.pop_all()
    for old, fresh in zip(held, made, strict=True):
        fresh.udp = _pick([*old.udp, *fresh.udp], addresses)
        fresh.tcp = _pick([*old.tcp, *fresh.tcp], addresses)
        for name, (places, _) in plans.items():
            both = [*old.encrypted.get(name, []), *fresh.encrypted[name]]
            fresh.encrypted[name] = _pick(both, places)
        _release_unused(old, fresh)
    return tuple(made)


def _plan(held: Sequence[BoundSocket], wanted: Places, key: str) -> tuple[Places, Places]:
    """Return the *wanted* addresses of the setting *key* with real ports in place of port 0, and
    the subset that is not in *held*. Raises InputError if another program uses one of the new
    addresses."""
    places, new, left = [], [], [(bound.host, bound.port) for bound in held]
    for host, port in wanted:
        place = next((each for each in left if each[0] == host and port in (0, each[1])), None)
        if place is not None:
            left.remove(place)
        else:
            # Skip the probe if it would conflict with one of our own sockets.
            is_own = any(b.port == port and _overlap(b.host, host) for b in held)
            place = (host, port) if is_own else resolve_ports(((host, port),), key)[0]
            new.append(place)
        places.append(place)
    return tuple(places), tuple(new)


def _overlap(host: str, other: str) -> bool:
    return (":" in host) == (":" in other) and (host in WILDCARDS or other in WILDCARDS)


def _pick(sockets: Sequence[BoundSocket], places: Places) -> list[BoundSocket]:
    by_place = {(bound.host, bound.port): bound for bound in sockets}
    return [by_place[place] for place in places]


def _release_unused(old: WorkerSockets, new: WorkerSockets) -> None:
    """Close the sockets of *old* that *new* does not reuse. Sockets that reserve a port still in
    use are moved to *new*."""
    kept: set[socket.socket] = {bound.socket for bound in new.all}
    guarded = {bound.socket.getsockname() for bound in new.streams}
    for guard in old.guards:
        if guard.getsockname() in guarded:
            new.guards.append(guard)
        else:
            guard.close()
    for bound in old.all:
        if bound.socket not in kept:
            bound.socket.close()
