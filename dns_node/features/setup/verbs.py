"""SETUP: the steps of the first run, and refused clients."""

from collections.abc import Iterable, Iterator, Sequence
from typing import Annotated, Final

from dns_node.config.image import is_in_docker
from dns_node.diagnostics.messages import warning_line
from dns_node.features.blocking.catalog import CATALOG
from dns_node.features.setup.actions import ClientNetworks, Setup, SetupActions
from dns_node.features.setup.edits import FIRST_LIST, NO_UPSTREAM, PROVIDERS, AdBlocking
from dns_node.features.setup.instructions import Instruction
from dns_node.service import docker_commands as docker
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.grammar import Kind, form
from dns_node.service.actions.options import NAMES
from dns_node.service.actions.replies import VerbReply, reply_to
from dns_node.service.actions.results import options_of
from dns_node.service.actions.verb import Invocation, Topic, Verb
from dns_node.service.reports.answer import Answer, Done
from dns_node.service.requests.request import FORCE

Network = Annotated[str, Kind("NETWORK", str.lower)]
Upstream = Annotated[str, Kind("SERVER", complete=lambda _: (*PROVIDERS, NO_UPSTREAM))]
BlockList = Annotated[str, Kind("LIST", complete=lambda _: (each.id for each in CATALOG))]

SETUP: Final = Verb(
    "SETUP",
    "begin here: block ads, host zones, or import a server",
    "SETUP ads is one change, which UNDO reverses. By default, it allows the private networks of "
    f"this machine, and adds the list {FIRST_LIST}. A new node also forwards to Quad9 over "
    "HTTPS. An upstream is "
    f"an address, a URL, {', '.join(PROVIDERS)}, or none to ask the root servers. If a new "
    "upstream fails a test, nothing is changed unless you add force. With query-log, "
    "the node records which device asks for which name.",
    rank=185,
    topic=Topic.CLUSTER,
)

_ZONES: Final = (
    Instruction("Name your name server:", "SETTINGS auto_zones.name_servers ns1.example.com"),
    Instruction("Add a record, which creates its zone:", "ADD: ns1.example.com A 192.0.2.1"),
    Instruction("Or load a zone file:", "LOAD example.com.zone"),
    Instruction("Check the zone and its delegation:", "CHECK example.com"),
)


@form(SETUP, "", "show the next steps, and the clients that arrive or are refused", example="SETUP")
def show_setup() -> Invocation:
    return Invocation(SetupActions.show_setup, render=_render_setup)


@form(
    SETUP, "ads [NETWORK...]", "block ads for a network",
    example="SETUP ads 192.168.1.0/24 query-log", writes=(*NAMES, FORCE),
)  # fmt: skip
def block_ads(
    network: Sequence[Network] = (), *,
    upstream: Sequence[Upstream] = (), list_: Sequence[BlockList] = (), query_log: bool = False,
) -> Invocation:  # fmt: skip
    wanted = AdBlocking(list(network), list(upstream), list(list_), query_log or None)
    return Invocation(SetupActions.block_ads, body=wanted, render=_render_change)


@form(SETUP, "zones", "show how to host a zone", example="SETUP zones")
def host_zones() -> Invocation:
    return _show_steps(_ZONES)


@form(SETUP, "import", "show how to move from another server", example="SETUP import")
def import_server() -> Invocation:
    program = f"{docker.copy_to_volume('FILE')}\n{docker.EXEC}" if is_in_docker() else "dns-node"
    preview = Instruction(
        "Copy Pi-hole's Teleporter archive to this machine, or the configuration of AdGuard Home, "
        "dnsmasq, Unbound, BIND, NSD or Knot DNS. In a shell, see what the import would do:",
        f"{program} import FILE --dry-run",
    )
    run = Instruction("Then run it without --dry-run. For PowerDNS, see dns-node import --help.")
    return _show_steps((preview, run))


@form(SETUP, "page", "show how to open the web page to your network", example="SETUP page")
def open_page() -> Invocation:
    return Invocation(SetupActions.show_setup, render=_render_page, is_text_only=True)


@form(
    SETUP, "allow NETWORK...", "resolve names for the clients of a network",
    example="SETUP allow 192.168.1.0/24", writes=(*NAMES, FORCE),
)  # fmt: skip
def allow_clients(network: Sequence[Network]) -> Invocation:
    return Invocation(SetupActions.allow_clients, body=ClientNetworks(list(network)))


@form(
    SETUP, "ignore NETWORK...", "stop warning that the clients of a network are refused",
    example="SETUP ignore 10.0.0.0/8", writes=NAMES,
)  # fmt: skip
def ignore_clients(network: Sequence[Network]) -> Invocation:
    return Invocation(SetupActions.ignore_clients, body=ClientNetworks(list(network)))


def _show_steps(steps: Sequence[Instruction]) -> Invocation:
    return Invocation(
        SetupActions.show_setup,
        render=lambda found, call: _lines([*found.listening, *steps]),
        is_text_only=True,
    )


def _render_change(answer: Answer, call: Call) -> VerbReply:
    options = options_of(call)
    reply = reply_to(answer, "SETUP", options)
    if not isinstance(answer, Done) or options.is_dry_run:
        return reply
    *lines, last = reply.lines
    return VerbReply((*lines, "When you want to connect your devices, SETUP shows how.", last))


def _render_setup(found: Setup, call: Call) -> Iterator[str]:
    yield from (warning_line(each.describe()) for each in found.refused)
    if not found.is_blocking:
        yield "What is this node for?" if found.is_first_run else "You can set up:"
        ads = "SETUP ads" if found.networks else "SETUP ads NETWORK"
        yield f"  {ads:<19} block ads for {', '.join(found.networks) or 'a network'}"
        yield "  SETUP zones         host zones"
        yield "  SETUP import        move from Pi-hole, AdGuard Home, BIND or another server"
        if found.page:
            yield "  SETUP page          use the web page from another machine"
        yield "Add query-log to SETUP ads to record the queries. HELP SETUP has its defaults."
    elif found.listening:
        yield from _lines(found.listening)
        yield "Then run SETUP again."
    else:
        yield from _lines(found.router)
        if found.clients:
            yield f"Queries arrive from {', '.join(found.clients)}."
        elif found.clients is not None:
            yield "No other device has asked yet. SETUP shows the first one within 10 seconds."
        yield from (f"alarm: {text}" for text in call.api.alarms.texts())
        if found.page:
            yield "SETUP page shows how to use the web page from another machine."
        else:
            yield from _render_page(found, call)


def _render_page(found: Setup, call: Call) -> Iterator[str]:
    yield from _lines(found.page)
    yield "LOGIN prints a link to the web page."
    yield "Your browser will warn you if the page's certificate is self-signed."


def _lines(steps: Iterable[Instruction]) -> Iterator[str]:
    for step in steps:
        yield step.text
        yield from (f"  {line}" for line in step.code.splitlines())
