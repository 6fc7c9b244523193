"""Create the sockets of each worker: UDP and TCP for each address, and those for encrypted DNS."""

import contextlib
import errno
import socket
import time
from collections.abc import Mapping
from dataclasses import dataclass, field

from dns_node.config.address import lacks_interface
from dns_node.config.image import is_in_docker
from dns_node.diagnostics.errors import InputError, Problem, UnavailableError
from dns_node.system.local_addresses import (
    location,
    socket_address,
)
from dns_node.wire.transport import ENCRYPTED, TRANSPORTS

BUFFER_OCTETS = 1 << 20
"""Room for about 1,300 small datagrams in each direction.  The kernel doubles it for its own data;
without CAP_NET_ADMIN it allows at most net.core.rmem_max and wmem_max."""

# Linux constants that the socket module lacks
_IP_PKTINFO = 8
_IP_FREEBIND = 15
_IPV6_RECVPKTINFO = 49
_MTU_DISCOVER = {
    socket.AF_INET: (socket.IPPROTO_IP, 10),
    socket.AF_INET6: (socket.IPPROTO_IPV6, 23),
}
_PMTUDISC_DONT, _PMTUDISC_PROBE, _PMTUDISC_OMIT = 0, 3, 5
_BUFFERS = ((33, socket.SO_RCVBUF), (32, socket.SO_SNDBUF))
"""Pairs of (privileged option, normal option) for the buffer sizes. The privileged SO_RCVBUFFORCE
and SO_SNDBUFFORCE can exceed the system's limits."""

BACKLOG = 256
"""Maximum number of connections that can wait while the process that serves them starts."""

BINDS_MAX = 5
BIND_WAIT_S = 0.05

WILDCARDS = ("0.0.0.0", "::")

Places = tuple[tuple[str, int], ...]
"""Hosts and ports."""


@dataclass(frozen=True, slots=True)
class BoundSocket:
    """One bound socket and its configured address, with the real port."""

    socket: socket.socket
    host: str
    port: int

    def description(self) -> dict[str, object]:
        """Describe the socket as JSON for the worker process that inherits it."""
        return {
            "fd": self.socket.fileno(),
            "address": self.host,
            "port": self.port,
            "wildcard": self.host in WILDCARDS,
        }


@dataclass(slots=True)
class WorkerSockets:
    """All sockets of one worker, in the order of the addresses. *encrypted* are the sockets for
    encrypted DNS, by transport. The *guards* reserve the TCP ports (see `_guard`), and are not
    passed to the worker."""

    udp: list[BoundSocket] = field(default_factory=list)
    tcp: list[BoundSocket] = field(default_factory=list)
    encrypted: dict[str, list[BoundSocket]] = field(default_factory=dict)
    guards: list[socket.socket] = field(default_factory=list)

    @property
    def streams(self) -> tuple[BoundSocket, ...]:
        """The TCP sockets, with or without TLS."""
        return (*self.tcp, *self._encrypted(socket.SOCK_STREAM))

    @property
    def quic(self) -> tuple[BoundSocket, ...]:
        """The UDP sockets for QUIC."""
        return self._encrypted(socket.SOCK_DGRAM)

    @property
    def all(self) -> tuple[BoundSocket, ...]:
        """The sockets that serve queries, excluding those that only reserve a port."""
        return (*self.udp, *self.streams, *self.quic)

    def _encrypted(self, kind: socket.SocketKind) -> tuple[BoundSocket, ...]:
        found = (bound for each in self.encrypted.values() for bound in each)
        return tuple(bound for bound in found if bound.socket.type == kind)

    def descriptions(self) -> dict[str, list[dict[str, object]]]:
        """Describe the sockets as JSON, by transport, for the worker that inherits them."""
        kinds = {"udp": self.udp, "tcp": self.tcp, **self.encrypted}
        return {kind: [bound.description() for bound in found] for kind, found in kinds.items()}

    def descriptors(self) -> list[int]:
        """Return the descriptors that the worker inherits."""
        return [bound.socket.fileno() for bound in self.all]

    def listen(self) -> None:
        """Start listening on the TCP sockets, so that connections queue while the worker starts.
        Connections for encrypted DNS are refused until the worker has a certificate."""
        for bound in self.tcp:
            bound.socket.listen(BACKLOG)

    def close(self) -> None:
        """Close all sockets, including those that only reserve a port."""
        for bound in self.all:
            bound.socket.close()
        for guard in self.guards:
            guard.close()


def without_unavailable_ipv6(addresses: Places) -> Places:
    """Return *addresses* without ``::1`` and ``::`` if this machine can't bind them: many
    containers lack ``::1``, and some kernels lack IPv6 altogether.

    If no address would remain, return all of them: an error is better than listening nowhere.
    """
    missing = {host for host, _ in addresses if host in ("::1", "::") and not _can_bind(host)}
    return tuple(address for address in addresses if address[0] not in missing) or addresses


def _can_bind(host: str) -> bool:
    try:
        with socket.socket(socket.AF_INET6, socket.SOCK_STREAM) as probe:
            probe.bind((host, 0))
    except OSError:
        return False
    return True


def resolve_ports(addresses: Places, key: str = "query_loc") -> Places:
    """Check that the addresses in the setting *key* are free, and return them with real ports in
    place of port 0.

    With SO_REUSEPORT, a second node of the same user could bind the same port and take half of the
    queries.  So this binds sockets without that option once, and closes them.  Raises one
    InputError with all problems.
    """
    failed: list[tuple[Problem, OSError]] = []
    resolved = []
    for host, port in addresses:
        try:
            resolved.append((host, _probe(host, port, key)))
        except OSError as error:
            failed.append((_problem(host, port, error, key), error))
    if failed:
        raise _refusal(failed)
    return tuple(resolved)


def bind_worker(addresses: Places, encrypted: Mapping[str, Places] = frozendict()) -> WorkerSockets:
    """Return the sockets of one worker: a UDP and a TCP socket for each of *addresses*, and one
    socket for each address of each *encrypted* transport. All are non-blocking and bound with
    SO_REUSEPORT. TCP sockets don't listen yet.

    Other users can't take the ports until the sockets are closed. On failure, closes all sockets
    and raises one InputError with all problems.
    """
    sockets = WorkerSockets()
    failed: list[tuple[Problem, OSError]] = []
    for host, port in addresses:
        try:
            sockets.udp.append(BoundSocket(_bound(host, port, socket.SOCK_DGRAM), host, port))
            sockets.guards.append(_guard(host, port))
            sockets.tcp.append(BoundSocket(_bound(host, port, socket.SOCK_STREAM), host, port))
        except OSError as error:
            failed.append((_problem(host, port, error), error))
    for name, places in encrypted.items():
        found = sockets.encrypted[name] = []
        for host, port in places:
            try:
                if TRANSPORTS[name].is_quic:
                    found.append(BoundSocket(_bound_for_quic(host, port), host, port))
                else:
                    sockets.guards.append(_guard(host, port))
                    found.append(BoundSocket(_bound(host, port, socket.SOCK_STREAM), host, port))
            except OSError as error:
                key = TRANSPORTS[name].port_key
                failed.append((_problem(host, port, error, key), error))
    if failed:
        sockets.close()
        raise _refusal(failed)
    return sockets


def listen(host: str, port: int) -> socket.socket:
    """Return a non-blocking TCP socket that listens at *host* and *port*; raises OSError.

    A privileged port is bound even if the machine does not have the address yet, because the right
    to bind it is soon given up. Other ports are left to the node process, which reports a missing
    address and retries.
    """
    new = _new_with_free_bind if 0 < port < socket.IPPORT_RESERVED else _new
    made = new(host, socket.SOCK_STREAM)
    try:
        made.setblocking(False)
        made.bind(socket_address(host, port))
        made.listen(BACKLOG)
    except OSError:
        made.close()
        raise
    return made


def _family(host: str) -> socket.AddressFamily:
    return socket.AF_INET6 if ":" in host else socket.AF_INET


def _new(host: str, kind: socket.SocketKind) -> socket.socket:
    made = socket.socket(_family(host), kind)
    if made.family == socket.AF_INET6:
        # A node may listen on 0.0.0.0 and [::] at once, so one socket must not take both.
        made.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 1)
    if kind == socket.SOCK_STREAM:
        made.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)  # despite TIME_WAIT
    return made


def _new_with_free_bind(host: str, kind: socket.SocketKind) -> socket.socket:
    """Return a socket that can be bound to an address that this machine gets only later."""
    made = _new(host, kind)
    with contextlib.suppress(OSError):  # The option is the same for IPv6. Some sandboxes lack it.
        made.setsockopt(socket.IPPROTO_IP, _IP_FREEBIND, 1)
    return made


def _probe(host: str, port: int, key: str) -> int:
    if any(each.is_quic and each.port_key == key for each in ENCRYPTED):
        with _new_with_free_bind(host, socket.SOCK_DGRAM) as udp:
            _bind(udp, (host, port))
            return int(udp.getsockname()[1])
    if key != "query_loc":
        with _new_with_free_bind(host, socket.SOCK_STREAM) as tcp:
            tcp.bind(socket_address(host, port))
            tcp.listen(1)
            return int(tcp.getsockname()[1])
    for _ in range(20):
        with (
            _new_with_free_bind(host, socket.SOCK_DGRAM) as udp,
            _new_with_free_bind(host, socket.SOCK_STREAM) as tcp,
        ):
            _bind(udp, (host, port))
            free = int(udp.getsockname()[1])
            try:
                tcp.bind(socket_address(host, free))
                tcp.listen(1)
            except OSError as error:
                if port == 0 and error.errno == errno.EADDRINUSE:
                    continue
                raise
            return free
    raise OSError(errno.EADDRINUSE, "no port is free for both UDP and TCP")


def _bound(host: str, port: int, kind: socket.SocketKind) -> socket.socket:
    made = _new_with_free_bind(host, kind)
    try:
        made.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
        made.setblocking(False)
        if kind == socket.SOCK_DGRAM:
            _prepare_udp(made, host)
        _bind(made, (host, port))
    except OSError:
        made.close()
        raise
    return made


def _bound_for_quic(host: str, port: int) -> socket.socket:
    made = _bound(host, port, socket.SOCK_DGRAM)
    with contextlib.suppress(OSError):  # Routers must not fragment (RFC 9000 section 14).
        made.setsockopt(*_MTU_DISCOVER[made.family], _PMTUDISC_PROBE)
    return made


def _guard(host: str, port: int) -> socket.socket:
    """Return a socket that keeps other users off the TCP port while no worker listens there.

    The workers' sockets need SO_REUSEADDR, because connections left over from an earlier run would
    otherwise block them. But while all sockets on a port have that option, any user may bind the
    port too, and listen first. The guard clears the option as soon as it is bound, and never
    accepts connections.
    """
    guard = _bound(host, port, socket.SOCK_STREAM)
    try:
        # Until one socket has listened, the kernel remembers that all sockets on this port had the
        # option, and admits the next one without checking.
        guard.listen(0)
        guard.shutdown(socket.SHUT_RDWR)
        guard.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 0)
    except OSError:
        guard.close()
        raise
    return guard


def _bind(made: socket.socket, where: tuple[str, int]) -> None:
    """Bind *made*. Retries for UDP, because a resolver on this machine may briefly use the port as
    a source port."""
    for left in range(BINDS_MAX, 0, -1):
        try:
            made.bind(socket_address(*where))
            return
        except OSError as error:
            is_in_use = error.errno == errno.EADDRINUSE and made.type == socket.SOCK_DGRAM
            if not is_in_use or left == 1:
                raise
            time.sleep(BIND_WAIT_S)


def _prepare_udp(made: socket.socket, host: str) -> None:
    for beyond_limits, within_limits in _BUFFERS:
        _set_first(made, socket.SOL_SOCKET, (beyond_limits, within_limits), BUFFER_OCTETS)
    # Forged ICMP "fragmentation needed" messages must not make this node send fragments: ignore the
    # path MTU that they state; no reply is larger than any link can carry (RFC 9715 section 3.1, R2
    # and R3).
    level, option = _MTU_DISCOVER[made.family]
    for value in (_PMTUDISC_OMIT, _PMTUDISC_DONT):
        with contextlib.suppress(OSError):
            made.setsockopt(level, option, value)
            break
    if host in WILDCARDS:  # replies must come from the address that was queried
        if made.family == socket.AF_INET6:
            made.setsockopt(socket.IPPROTO_IPV6, _IPV6_RECVPKTINFO, 1)
        else:
            made.setsockopt(socket.IPPROTO_IP, _IP_PKTINFO, 1)


def _set_first(made: socket.socket, level: int, options: tuple[int, ...], value: int) -> None:
    """Set the first of the socket *options* that the kernel accepts to *value*."""
    for option in options:
        with contextlib.suppress(OSError):
            made.setsockopt(level, option, value)
            return


def _refusal(failed: list[tuple[Problem, OSError]]) -> InputError:
    transient = errno.EADDRINUSE, errno.EADDRNOTAVAIL, errno.ENODEV
    is_transient = all(error.errno in transient for _, error in failed)
    kind = UnavailableError if is_transient else InputError
    return kind([problem for problem, _ in failed])


def _problem(host: str, port: int, error: OSError, key: str = "query_loc") -> Problem:
    reason = (error.strerror or str(error)).lower()
    if is_in_docker():
        key += f" (the variable DNS_NODE_{key.upper()})"
    if error.errno == errno.EADDRINUSE:
        hint = (f"Another program holds the port: `ss -lunp 'sport = :{port}'` (UDP) and "
                f"`ss -ltnp 'sport = :{port}'` (TCP) show which. Stop that program, or "
                f"choose another address or port in {key}.")  # fmt: skip
    elif error.errno in (errno.EACCES, errno.EPERM) and is_in_docker():
        hint = (
            "On the host's network, create the container with --user root; the node opens its "
            "ports and then switches to the owner of its volume. On another network, add "
            f"--sysctl net.ipv4.ip_unprivileged_port_start={port}."
        )
    elif error.errno in (errno.EACCES, errno.EPERM):
        hint = (f"Ports below 1024 need root or CAP_NET_BIND_SERVICE; or set {key} to a port "
                "above 1023.")  # fmt: skip
    elif error.errno == errno.EADDRNOTAVAIL:
        hint = f"This machine has no such address (`ip addr` lists its addresses); see {key}."
    elif error.errno == errno.ENODEV:
        hint = f"`ip link` shows the interfaces of this machine; see {key}."
    elif lacks_interface(host):
        hint = f'Name its interface in {key}, as in "[{host}%eth0]:{port}".'
    else:
        hint = f"See {key} in the configuration."
    return Problem(f"cannot listen on {location(host, port)}", f"{reason}.", hint)
