"""One network namespace for each node, joined by the relay and by nothing else.

The namespaces have no names, so the kernel removes them together with their last process.
"""

import contextlib
import ctypes
import fcntl
import itertools
import multiprocessing
import os
import socket
import struct
import subprocess
from collections.abc import Iterator, Mapping
from multiprocessing.connection import Connection

from scripts.benchmarks.far import relay

SITES = ("0", "1", "2", "3")
"""The ids of the three nodes, and of the node that joins them."""

RoundTrips = Mapping[tuple[str, str], float]
"""Milliseconds for each pair of sites."""

_CLONE_NEWNET = 0x40000000
_TUNSETIFF, _IFF_TUN, _IFF_NO_PI = 0x400454CA, 0x0001, 0x1000
_OWN_NAMESPACE = "/proc/thread-self/ns/net"
_libc = ctypes.CDLL(None, use_errno=True)


def address(site: str) -> str:
    """Return the IP address of *site*, from the range for benchmarks (RFC 2544)."""
    return f"198.18.0.{int(site) + 1}"


def equal_round_trips(round_trip_ms: float) -> RoundTrips:
    """Return the same round trip for all pairs of sites."""
    return dict.fromkeys(itertools.combinations(SITES, 2), round_trip_ms)


class Network:
    """The namespaces and the relay, which *stack* removes. Links begin without delay or loss."""

    def __init__(self, stack: contextlib.ExitStack, congestion_control: str, seed: int):
        self._namespaces: dict[str, int] = {}
        devices = {}
        for site in SITES:
            with _restoring_namespace():
                if _libc.unshare(_CLONE_NEWNET):
                    raise OSError(ctypes.get_errno(), "cannot create a network namespace")
                self._namespaces[site] = os.open(_OWN_NAMESPACE, os.O_RDONLY)
                stack.callback(os.close, self._namespaces[site])
                devices[_packed(site)] = device = _open_device(site, congestion_control)
                stack.callback(os.close, device)
        self._control, other_end = multiprocessing.Pipe()
        process = multiprocessing.get_context("fork").Process(
            target=self._run_relay, args=(devices, other_end, seed)
        )
        process.start()
        other_end.close()
        stack.callback(self._control.close)
        stack.callback(process.join)
        stack.callback(process.kill)

    def _run_relay(self, devices: dict[bytes, int], control: Connection, seed: int) -> None:
        self._control.close()  # Otherwise the relay would outlive a benchmark that is killed.
        with contextlib.suppress(OSError):
            os.nice(-10)  # A relay that waits for a processor adds to the delay.
        relay.run(devices, control, seed)

    @contextlib.contextmanager
    def at(self, site: str) -> Iterator[None]:
        """Move this thread to *site*. Sockets and processes that it creates stay there."""
        with _restoring_namespace():
            _enter(self._namespaces[site])
            yield

    def shape(
        self, round_trips: RoundTrips, loss: float, rate_bits_s: float, cut: str = ""
    ) -> None:
        """Set both directions of all links. The links of the site *cut* lose every packet."""
        shapes = {}
        for pair, round_trip_ms in round_trips.items():
            shape = relay.Shape(round_trip_ms / 2000, 1.0 if cut in pair else loss, rate_bits_s)
            one, other = map(_packed, pair)
            shapes[one, other] = shapes[other, one] = shape
        self._control.send(shapes)
        self._control.recv()

    def sent_octets(self) -> int:
        """Return the size of all IP packets so far, on all links and in both directions."""
        self._control.send({})
        return self._control.recv()


def _packed(site: str) -> bytes:
    return socket.inet_aton(address(site))


def _enter(namespace: int) -> None:
    if _libc.setns(namespace, _CLONE_NEWNET):
        raise OSError(ctypes.get_errno(), "cannot enter a network namespace")


@contextlib.contextmanager
def _restoring_namespace() -> Iterator[None]:
    with open(_OWN_NAMESPACE, "rb") as original:
        try:
            yield
        finally:
            _enter(original.fileno())


def _open_device(site: str, congestion_control: str) -> int:
    """Return a new TUN device in this thread's namespace, with a route to the other sites only."""
    device = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
    fcntl.ioctl(device, _TUNSETIFF, struct.pack("16sH22x", b"far", _IFF_TUN | _IFF_NO_PI))
    # The algorithm belongs to the route, because the sysctl of a namespace accepts only those in
    # the host's net.ipv4.tcp_allowed_congestion_control.
    commands = f"""link set lo up
address add {address(site)}/32 dev far
link set far txqueuelen 4096 up
route add 198.18.0.0/24 dev far congctl {congestion_control}
"""
    subprocess.run(["ip", "-batch", "-"], input=commands, text=True, check=True)
    return device
