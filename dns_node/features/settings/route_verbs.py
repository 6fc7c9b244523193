"""ROUTE: sends the questions for a domain to servers of your choice."""

import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from typing import Annotated, Final, Literal

from dns_node.config.upstream import upstream
from dns_node.diagnostics.errors import InputError
from dns_node.features.settings.arguments import read_as
from dns_node.features.settings.routes import (
    SUFFIX,
    RouteEdit,
    RouteQuery,
    Routes,
    change_route,
    find_routes,
    show_routes,
)
from dns_node.service.actions.arguments import View
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.grammar import Completing, Kind, form
from dns_node.service.actions.options import NAMES, bad_line
from dns_node.service.actions.tables import table
from dns_node.service.actions.verb import Invocation, Topic, Verb

_SERVER: Final = re.compile(r"\d+(\.\d+){3}|[^/]*:[^/]*|\w+://.*")


def _read_domain(text: str) -> str:
    if text.lower() in ("*", "all", "any", "default"):
        hint = "To forward all names, see HELP recursion.upstreams. End a TLD with a dot."
        raise bad_line(f'"{text}" is not a domain.', hint)
    if _SERVER.fullmatch(text):
        hint = "The domain comes first, as in: ROUTE add lan 192.0.2.53. For reverse names, give "
        raise bad_line(f'"{text[:40]}" is not a domain.', f"{hint}a network such as 192.0.2.0/24.")
    read_as(SUFFIX, text)
    return text


def _read_servers(text: str) -> list[str]:
    servers = list(filter(None, text.split(",")))
    for each in servers:
        if each.isdigit():
            hint = f"A port follows its address, as in 192.0.2.53:{each[:5]}"
            raise bad_line(f'"{each[:40]}" is not a server.', hint)
        if each.isalpha():
            raise bad_line(f'"{each[:40]}" is not the IP address or the URL of a server.')
        read_as(upstream(), each)
    return servers


def _routed_domains(context: Completing) -> Iterator[str]:
    with suppress(InputError):
        routes = find_routes(context.api, context.snapshot, context.values.get("view", ""))
        yield from (each.suffix for each in routes)


Domain = Annotated[str, Kind("DOMAIN", complete=_routed_domains)]
NewDomain = Annotated[str, Kind("DOMAIN", _read_domain)]
Servers = Annotated[list[str], Kind("SERVER", _read_servers)]
RouteKind = Literal["forward", "stub"]
Switch = Literal["on", "off"]

ROUTE: Final = Verb(
    "ROUTE",
    "forward a domain to other servers (conditional forwarding)",
    "A route applies to a domain and all names below it. A network, such as 192.168.1.0/24, stands "
    "for its reverse names. A server is an IP address with an optional port, or a URL such as "
    "tls://192.0.2.53. Write kind=stub if the servers are authoritative, not resolvers.\n\n"
    "A view follows the general routes until you change one with view=NAME. From then on, it has "
    "its own copy. To forward all names, see SETTINGS recursion.upstreams.",
    rank=205,
    topic=Topic.RESOLVER,
)


@form(ROUTE, "list", "list the routes", example="ROUTE list", also=("", "ls"))
def list_routes(*, view: View = "") -> Invocation:
    return Invocation(show_routes, query=RouteQuery(view), render=_render)


@form(ROUTE, "show DOMAIN", "show the route of a domain", example="ROUTE show corp.internal")
def show_route(domain: Domain, *, view: View = "") -> Invocation:
    return Invocation(show_routes, {"domain": domain}, RouteQuery(view, domain), render=_render)


@form(
    ROUTE, "add DOMAIN SERVER...", "send the questions for a domain to these servers",
    example=("ROUTE add corp.internal 192.0.2.53", "ROUTE add 192.168.1.0/24 192.168.1.1"),
    also=("create|new DOMAIN SERVER...",), writes=NAMES,
)  # fmt: skip
def add_route(
    domain: NewDomain, server: Sequence[Servers], *,
    kind: RouteKind | None = None, tls: Switch | None = None, view: View = "",
) -> Invocation:  # fmt: skip
    return _change(domain, view, RouteEdit("add", _values(server, kind, tls)))


@form(
    ROUTE, "remove DOMAIN", "remove a route", example="ROUTE remove corp.internal",
    also=("delete|del|rm DOMAIN",), writes=NAMES,
)  # fmt: skip
def remove_route(domain: Domain, *, view: View = "") -> Invocation:
    return _change(domain, view, RouteEdit("remove"))


@form(
    ROUTE, "set DOMAIN [SERVER...]", "replace the servers of a route, or change its options",
    example="ROUTE set corp.internal 192.0.2.53 192.0.2.54", writes=NAMES,
)  # fmt: skip
def set_route(
    domain: Domain, server: Sequence[Servers] = (), *,
    kind: RouteKind | None = None, tls: Switch | None = None, view: View = "",
) -> Invocation:  # fmt: skip
    if not (values := _values(server, kind, tls)):
        raise bad_line("there is nothing to set.", "Give the servers, kind= or tls=.")
    return _change(domain, view, RouteEdit("set", values))


@form(
    ROUTE, "rename DOMAIN NEW", "move a route to another domain",
    example="ROUTE rename corp.internal office.internal", writes=NAMES,
)  # fmt: skip
def rename_route(domain: Domain, new: NewDomain, *, view: View = "") -> Invocation:
    return _change(domain, view, RouteEdit("set", {"suffix": new}))


def _values(words: Sequence[list[str]], kind: str | None, tls: str | None) -> dict[str, object]:
    servers = [each for word in words for each in word]
    values = {"servers": servers or None, "kind": kind, "tls": tls == "on" if tls else None}
    return {key: value for key, value in values.items() if value is not None}


def _change(domain: str, view: str, edit: RouteEdit) -> Invocation:
    return Invocation(change_route, {"domain": domain}, RouteQuery(view, domain), edit)


def _render(found: Routes, call: Call) -> Iterable[str]:
    rows = [
        (each.suffix, each.view or "-", each.kind + ", TLS" * each.tls, " ".join(each.servers))
        for each in found.routes
    ]
    if not rows:
        return ["no routes; create one with ROUTE add DOMAIN SERVER"]
    return table(("DOMAIN", "VIEW", "KIND", "SERVERS"), rows)
