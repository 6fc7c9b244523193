"""Changes that the node process makes to Twisted's reactor."""

import random
import sys
from typing import Any, Final

from dns_node.cluster.members.any_address import AnyAddress
from dns_node.processes.node.quick_turns import QuickTurns
from dns_node.transports.timers import make_steady

SWITCH_S: Final = 0.001
"""Another thread of the interpreter gives way to the reactor after this time: by default after five
milliseconds, and each one that has work makes the reactor wait so long, again and again."""


def prepare(reactor: Any) -> None:
    """Make *reactor* fit for a node; call this before its first timer."""
    sys.setswitchinterval(SWITCH_S)
    make_steady(reactor)
    QuickTurns(reactor).install()
    reactor.installNameResolver(AnyAddress(reactor.nameResolver, random.Random()))
