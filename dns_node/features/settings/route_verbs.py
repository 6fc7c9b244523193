"""ROUTE: sends the questions for a domain to servers of your choice."""

import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from typing import Annotated, Final, Literal

from msgspec import UNSET

from dns_node.config.route_names import SHORT_NAMES, is_set_name
from dns_node.config.upstream import upstream
from dns_node.diagnostics.errors import InputError
from dns_node.diagnostics.printable import counted
from dns_node.features.settings.arguments import read_as
from dns_node.features.settings.domain_sets import SetEdit, change_set, show_set
from dns_node.features.settings.routes import (
    SUFFIX,
    Route,
    RouteEdit,
    RouteQuery,
    Routes,
    change_route,
    find_routes,
    show_routes,
)
from dns_node.features.settings.verbs import GUARDED
from dns_node.service.actions.arguments import View
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.grammar import Completing, Kind, form
from dns_node.service.actions.options import bad_line
from dns_node.service.actions.tables import table
from dns_node.service.actions.verb import Invocation, Topic, Verb

_SERVER: Final = re.compile(r"\d+(\.\d+){3}|[^/]*:[^/]*|\w+://.*")


def _read_domain(text: str) -> str:
    if text.lower() in ("*", "all", "any", "default"):
        hint = "To forward all names, see HELP recursion.upstreams. End a TLD with a dot."
        raise bad_line(f'"{text}" is not a domain.', hint)
    if text in ("", "//"):
        raise bad_line(
            f'"{text}" is not a domain.', f"Write {SHORT_NAMES} for names without a dot."
        )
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


def _read_set(text: str) -> str:
    if not text.startswith("@"):
        hint = "The set comes first, as in: ROUTE include @regional example.com"
        raise bad_line(f'"{text[:40]}" is not the name of a set.', hint)
    return text


def _routed_domains(context: Completing) -> Iterator[str]:
    with suppress(InputError):
        routes = find_routes(context.api, context.snapshot, context.values.get("view", ""))
        yield from (each.suffix for each in routes)


Domain = Annotated[str, Kind("DOMAIN", complete=_routed_domains)]
NewDomain = Annotated[str, Kind("DOMAIN", _read_domain)]
Servers = Annotated[list[str], Kind("SERVER", _read_servers)]
SetName = Annotated[str, Kind("SET", _read_set)]
Domains = Annotated[list[str], Kind("DOMAIN", lambda text: list(filter(None, text.split(","))))]
RouteKind = Literal["forward", "stub", "recursive"]
Switch = Literal["on", "off"]

ROUTE: Final = Verb(
    "ROUTE",
    "forward a domain to other servers (conditional forwarding)",
    "A route applies to a domain and all names below it. A network, such as 192.168.1.0/24, stands "
    "for its reverse names. A server is an IP address with an optional port, or a URL such as "
    "tls://192.0.2.53. Write kind=stub if the servers are authoritative, not resolvers. With "
    "kind=recursive and no server, the node resolves the names itself. Private names in a domain "
    "that is signed on the Internet need validation=off. With aliases=on, ALIAS records in "
    "public zones may publish the addresses of a general route.\n\n"
    "In place of a domain, @short-names stands for all names without a dot. Any other @NAME is a "
    "set of domains, which ROUTE include fills.\n\n"
    "A view follows the general routes until you change one with view=NAME. From then on, it has "
    "its own copy. To forward all names, see SETTINGS recursion.upstreams.",
    rank=205,
    topic=Topic.RESOLVER,
)


@form(ROUTE, "list", "list the routes", example="ROUTE list", also=("",))
def list_routes(*, view: View = "") -> Invocation:
    return Invocation(show_routes, query=RouteQuery(view), render=_render)


@form(ROUTE, "show DOMAIN", "show the route of a domain", example="ROUTE show corp.internal")
def show_route(domain: Domain, *, view: View = "") -> Invocation:
    return Invocation(show_routes, {"domain": domain}, RouteQuery(view, domain), render=_render)


@form(
    ROUTE, "add DOMAIN [SERVER...]", "send the questions for a domain to these servers",
    example=("ROUTE add corp.internal 192.0.2.53", "ROUTE add 192.168.1.0/24 192.168.1.1"),
    writes=GUARDED,
)  # fmt: skip
def add_route(
    domain: NewDomain, server: Sequence[Servers] = (), *,
    kind: RouteKind | None = None, tls: Switch | None = None, validation: Switch | None = None,
    aliases: Switch | None = None, view: View = "",
) -> Invocation:  # fmt: skip
    if not server and kind != "recursive":
        raise bad_line("SERVER is missing.", "Give the servers, or kind=recursive.")
    return _change(
        domain,
        view,
        RouteEdit("add", _values(server, kind, tls=tls, validation=validation, aliases=aliases)),
    )


@form(
    ROUTE, "remove DOMAIN", "remove a route", example="ROUTE remove corp.internal",
    writes=GUARDED,
)  # fmt: skip
def remove_route(domain: Domain, *, view: View = "") -> Invocation:
    return _change(domain, view, RouteEdit("remove"))


@form(
    ROUTE, "set DOMAIN [SERVER...]", "replace the servers of a route, or change its options",
    example="ROUTE set corp.internal 192.0.2.53 192.0.2.54", writes=GUARDED,
)  # fmt: skip
def set_route(
    domain: Domain, server: Sequence[Servers] = (), *,
    kind: RouteKind | None = None, tls: Switch | None = None, validation: Switch | None = None,
    aliases: Switch | None = None, view: View = "",
) -> Invocation:  # fmt: skip
    if not (values := _values(server, kind, tls=tls, validation=validation, aliases=aliases)):
        raise bad_line(
            "there is nothing to set.", "Give the servers, kind=, tls=, validation= or aliases=."
        )
    if kind == "recursive":
        values = {"servers": [], "tls": False} | values
    return _change(domain, view, RouteEdit("set", values))


@form(
    ROUTE, "rename DOMAIN NEW", "move a route to another domain",
    example="ROUTE rename corp.internal office.internal", writes=GUARDED,
)  # fmt: skip
def rename_route(domain: Domain, new: NewDomain, *, view: View = "") -> Invocation:
    if is_set_name(domain.lower()):
        raise bad_line("a set can't be renamed.", "Include its domains in a new set.")
    return _change(domain, view, RouteEdit("set", {"suffix": new}))


@form(
    ROUTE, "include SET DOMAIN...", "add domains to a set",
    example="ROUTE include @regional example.com example.net", writes=GUARDED,
)  # fmt: skip
def include_domains(set: SetName, domain: Sequence[Domains]) -> Invocation:
    edit = SetEdit(add=[each for word in domain for each in word])
    return Invocation(change_set, {"name": set}, body=edit)


@form(
    ROUTE, "exclude SET DOMAIN...", "remove domains from a set",
    example="ROUTE exclude @regional example.net", writes=GUARDED,
)  # fmt: skip
def exclude_domains(set: SetName, domain: Sequence[Domains]) -> Invocation:
    edit = SetEdit(remove=[each for word in domain for each in word])
    return Invocation(change_set, {"name": set}, body=edit)


@form(ROUTE, "domains SET", "list the domains of a set", example="ROUTE domains @regional")
def list_domains(set: SetName) -> Invocation:
    return Invocation(
        show_set, {"name": set}, render=lambda found, call: found.domains or ["no domains"]
    )


def _values(
    words: Sequence[list[str]], kind: str | None, **switches: str | None
) -> dict[str, object]:
    servers = [each for word in words for each in word]
    values: dict[str, object] = {"servers": servers or None, "kind": kind}
    values |= {key: value == "on" for key, value in switches.items() if value}
    return {key: value for key, value in values.items() if value is not None}


def _change(domain: str, view: str, edit: RouteEdit) -> Invocation:
    if view and edit.values.get("aliases"):
        raise bad_line("ALIAS records use only the general routes.", "Leave out view= or aliases=.")
    return Invocation(change_route, {"domain": domain}, RouteQuery(view, domain), edit)


def _with_count(name: str, domains: int) -> str:
    return f"{name} ({counted(domains, 'domain')})"


def _row(route: Route) -> tuple[str, ...]:
    name = route.suffix if route.domains is UNSET else _with_count(route.suffix, route.domains)
    kind = route.kind + ", TLS" * route.tls + ", not validated" * (route.validation is False)
    kind += ", open to ALIAS" * (route.aliases is True)
    return name, route.view or "-", kind, " ".join(route.servers) or "-"


def _render(found: Routes, call: Call) -> Iterable[str]:
    rows = list(map(_row, found.routes))
    rows += ((_with_count(*each), "-", "no route", "-") for each in found.unused_sets.items())
    if not rows:
        return ["no routes; create one with ROUTE add DOMAIN SERVER"]
    return table(("DOMAIN", "VIEW", "KIND", "SERVERS"), rows)
