"""Requests and parses rtnetlink(7) messages with the message classes of pyroute2.

The package's ``__init__`` imports all of its protocols, which takes 10 MiB instead of 2. So this
module registers the package without running that file; names such as ``pyroute2.IPRoute`` are then
missing. Import pyroute2 nowhere else.
"""

import socket
import sys
from collections.abc import Iterator
from contextlib import suppress
from importlib.util import find_spec, module_from_spec
from typing import Any, Final

if "pyroute2" not in sys.modules and (_spec := find_spec("pyroute2")):
    sys.modules["pyroute2"] = module_from_spec(_spec)

from pyroute2.netlink import NLM_F_DUMP, NLM_F_REQUEST, NLMSG_DONE, rtnl
from pyroute2.netlink.marshal import Marshal
from pyroute2.netlink.rtnl.ifaddrmsg import ifaddrmsg
from pyroute2.netlink.rtnl.ifinfmsg import ifinfmsg
from pyroute2.netlink.rtnl.ndmsg import ndmsg
from pyroute2.netlink.rtnl.rtmsg import rtmsg

_SOL_NETLINK, _NETLINK_GET_STRICT_CHK = 270, 12
_TABLES: Final = {"LINK": ifinfmsg, "ADDR": ifaddrmsg, "ROUTE": rtmsg, "NEIGH": ndmsg}
_CLASSES: Final = {
    getattr(rtnl, f"RTM_{verb}{table}"): message_class
    for table, message_class in _TABLES.items()
    for verb in ("NEW", "DEL", "GET")
}


def parse(octets: bytes) -> Iterator[Any]:
    """Yield the messages in *octets*, each with the name of its type under the key ``event``."""
    marshal = Marshal()
    marshal.msg_map = _CLASSES
    for message in marshal.parse(octets):
        message["event"] = rtnl.RTM_VALUES.get(message["header"].get("type"))
        yield message


def dump(table: str, **fields: int) -> Iterator[Any]:
    """Yield the entries of the kernel's *table*, such as ``LINK``. Since Linux 4.20, the kernel
    leaves out the entries that don't match *fields*. Raises OSError."""
    request = _TABLES[table]()
    request.update(fields)
    request["header"]["type"] = getattr(rtnl, f"RTM_GET{table}")
    request["header"]["flags"] = NLM_F_REQUEST | NLM_F_DUMP
    request.encode()
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW) as kernel:
        with suppress(OSError):
            kernel.setsockopt(_SOL_NETLINK, _NETLINK_GET_STRICT_CHK, bool(fields))
        kernel.send(request.data)
        while True:
            for message in parse(kernel.recv(1 << 16)):
                if error := message["header"].get("error"):
                    raise OSError(*error.args)
                if message["header"]["type"] == NLMSG_DONE:
                    return
                yield message
