"""``dns-node health``: checks whether the node on this machine answers DNS.

It checks only this node, so that trouble elsewhere in the cluster does not get a healthy node
restarted. It queries the workers directly, since they answer even without the node process. It
imports nothing heavy, because it runs every few seconds.
"""

import io
import os
import sys
from contextlib import suppress
from typing import Final

from dns_node.config.option_parser import add_node_options, new_parser
from dns_node.diagnostics.printable import say
from dns_node.interfaces.console.ctl import DONE, REFUSED, ask_node
from dns_node.interfaces.console.node_selection import AmbiguousNodeError, select_data_dir
from dns_node.system.local_addresses import location, reachable_here
from dns_node.system.running_nodes import REMOVED_FILE, listening
from dns_node.system.world import World
from dns_node.transports.dns_client import Stream, ask_udp
from dns_node.wire.codes import SERVFAIL
from dns_node.wire.health_probe import PROBE

EXIT_HEALTHY, EXIT_UNHEALTHY = 0, 1

TRIES: Final = ("udp", "udp", "tcp")
"""The transport of each attempt. The last uses TCP, because a flood may fill the UDP sockets, and
UDP answers are rate limited."""
REPLY_S: Final = 2.0


def health_command(words: list[str], world: World) -> int:
    """Run ``dns-node health``; return the exit status."""
    parser = new_parser(
        "dns-node health",
        "Check whether the node on this machine answers DNS, regardless of the cluster's state.\n"
        "A witness serves no DNS, so its status is checked. Meant for container health checks.\n"
        "Exit status: 0 it answers, 1 it does not.",
    )
    add_node_options(parser)
    try:
        return run(select_data_dir(parser.parse_args(words)), world)
    except AmbiguousNodeError as error:
        say(error, sys.stderr)
        return EXIT_UNHEALTHY


def run(data_dir: str, world: World) -> int:
    """Print whether the node that uses *data_dir* answers DNS; return the exit status."""
    try:
        places = listening(data_dir)
    except OSError as error:
        say(f"cannot read the data directory {data_dir}: {error.strerror}.", sys.stderr)
        return EXIT_UNHEALTHY
    if os.path.exists(os.path.join(data_dir, REMOVED_FILE)):
        say("the node was removed from its cluster, and refuses all queries.", sys.stderr)
        return EXIT_UNHEALTHY
    if not places:
        text = io.StringIO()
        request = {"line": "STATUS", "cwd": os.getcwd(), "output": "text"}
        if ask_node(data_dir, request, text, world=world) in (
            DONE,
            REFUSED,
        ):  # refused: it has alarms
            say("The node runs; it does not answer DNS.")
            return EXIT_HEALTHY
        say(text.getvalue().rstrip(), sys.stderr)
        return EXIT_UNHEALTHY
    for host, port in places:
        for local in reachable_here([(host, port)]):
            if any(answers(*local, transport, world) for transport in TRIES):
                say(f"DNS is answered at {location(host, port)}.")
                return EXIT_HEALTHY
    where = ", ".join(location(host, port) for host, port in places)
    say(f"no answer to DNS queries at {where}; `dns-node ctl STATUS` may say why.", sys.stderr)
    return EXIT_UNHEALTHY


def answers(host: str, port: int, transport: str, world: World) -> bool:
    """Return whether a nameserver answers at *host* and *port*. SERVFAIL counts as a failure: a
    node returns it if it can't read its store."""
    query = world.rng.randbytes(2) + PROBE
    # Only probes from the loopback address stay out of the query log.
    source = next(iter(reachable_here([("::1" if ":" in host else "127.0.0.1", 0)])), None)
    with suppress(OSError):
        if transport == "udp":
            reply = ask_udp((host, port), [query], REPLY_S, source=source, world=world).get(0)
        else:
            with Stream((host, port), REPLY_S, source=source, world=world) as stream:
                reply = stream.ask(query, world.clock.monotonic() + REPLY_S)
        return reply is not None and reply[3] & 15 != SERVFAIL
    return False
