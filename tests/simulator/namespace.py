"""Runs a function on a machine of its own, made of Linux namespaces.

There, every address in `NETWORKS` is local, every port is free, no packet can leave, and `FOLDER`
is an empty disk in memory. So a simulation can play the whole Internet, and replays exactly.
"""

import ctypes
import fcntl
import functools
import json
import os
import socket
import struct
import sys
import traceback
from importlib import import_module
from ipaddress import ip_network
from pathlib import Path
from tempfile import TemporaryFile

from tests import fork_server
from tests.simulator.running import simulating

NETWORKS = "192.0.2.0/24", "198.51.100.0/24", "203.0.113.0/24", "10.0.0.0/8"
FOLDER = Path("/dev/shm")

_NEW_MOUNTS, _NEW_USERS, _NEW_NETWORK = 0x20000, 0x10000000, 0x40000000
_MS_REMOUNT, _MS_RECURSIVE_PRIVATE = 0x20, 0x44000
_SET_FLAGS, _SET_ADDRESS, _SET_MASK, _IS_UP = 0x8914, 0x8916, 0x891C, 1
_RESULT = 3
"""The descriptor of the file for the result."""

_libc = ctypes.CDLL(None, use_errno=True)
is_inside = False


def run_isolated(function, *arguments):
    """Return the result of a module-level *function*. It and the *arguments* must be JSON."""
    words = [function.__module__, function.__name__, json.dumps(arguments)]
    with TemporaryFile("w+") as file:
        descriptors = {1: 1, 2: 2, _RESULT: file.fileno()}
        process = fork_server.ForkedProcess(fork_server.ISOLATED, descriptors, words=words)
        try:
            status = process.wait()
        finally:
            process.kill()
        file.seek(0)
        assert status == 0, file.read()
        return json.load(file)


def isolated(test):
    """Run *test* in simulated time, on a machine of its own."""

    @functools.wraps(test)
    def run(**arguments):
        run_isolated(_run_test, test.__module__, test.__name__, arguments)

    return run


def _run_test(module, name, arguments):
    with simulating(seed=1):
        getattr(import_module(module), name).__wrapped__(**arguments)


def mount_disk(folder: Path, size_octets: int) -> None:
    """Put a disk in memory at *folder*, or change its size, which can't be less than is in use."""
    folder.mkdir(parents=True, exist_ok=True)
    flags = _MS_REMOUNT if folder.is_mount() else 0
    _call("mount", b"disk", bytes(folder), b"tmpfs", flags, b"mode=700,size=%d" % size_octets)


def _call(name: str, *arguments) -> None:
    if getattr(_libc, name)(*arguments):
        raise OSError(ctypes.get_errno(), f"{name}: {os.strerror(ctypes.get_errno())}")


def _enter() -> None:
    user, group = os.getuid(), os.getgid()
    _call("unshare", _NEW_MOUNTS | _NEW_NETWORK | (_NEW_USERS if user else 0))
    if user:
        Path("/proc/self/setgroups").write_text("deny")
        Path("/proc/self/uid_map").write_text(f"{user} {user} 1")
        Path("/proc/self/gid_map").write_text(f"{group} {group} 1")
    _call("mount", None, b"/", None, _MS_RECURSIVE_PRIVATE, None)
    _call("mount", b"disk", bytes(FOLDER), b"tmpfs", 0, b"size=8g")
    with socket.socket() as control:
        fcntl.ioctl(control, _SET_FLAGS, struct.pack("16sH22x", b"lo", _IS_UP))
        for number, network in enumerate(map(ip_network, NETWORKS)):
            for request, address in (_SET_ADDRESS, network[-2]), (_SET_MASK, network.netmask):
                fields = b"lo:%d" % number, socket.AF_INET, address.packed
                fcntl.ioctl(control, request, struct.pack("16sH2x4s16x", *fields))


def main(_real_world) -> int:
    """Run the function in the new process."""
    global is_inside
    module, name, arguments = sys.argv[1:]
    _enter()
    is_inside = True
    fork_server.serve_from_this_process()
    with open(_RESULT, "w") as file:
        try:
            json.dump(getattr(import_module(module), name)(*json.loads(arguments)), file)
        except Exception:
            traceback.print_exc(file=file)
            return 1
    return 0
