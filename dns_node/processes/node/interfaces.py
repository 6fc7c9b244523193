"""The node's network listeners, and the routing of HTTP requests to the different APIs."""

import dataclasses
from collections.abc import Callable, Mapping, Sequence
from functools import cached_property
from typing import Any, Final

from msgspec.structs import replace

from dns_node.config.address import Address
from dns_node.features.accounts.logins import Logins
from dns_node.features.alarms.refused_changes import RefusedChanges
from dns_node.features.zone_files.managed_files import ManagedFiles
from dns_node.integrations.directadmin.router import PanelRouter
from dns_node.interfaces.http.listener import DYNDNS_PREFIX, HttpListener
from dns_node.interfaces.http.router import HttpReply, HttpRequest, Router, endpoints_of
from dns_node.interfaces.kv import KvListener
from dns_node.interfaces.listening import Ports
from dns_node.service.alarms import AlarmKind, Subject, Urgency, alarm_check
from dns_node.service.features import Features
from dns_node.service.node import NodeApi
from dns_node.system.sockets import without_unavailable_ipv6
from dns_node.transports.clients import Proxies, parse_proxies
from dns_node.transports.server_certificate import ServerCertificate
lazy from dns_node.integrations.dyndns.router import DynDnsRouter
lazy from dns_node.integrations.external_dns import webhook
lazy from dns_node.integrations.pihole.router import PiholeRouter
lazy from dns_node.integrations.powerdns import (
    keys,
    metadata,
    replies,
    server,
    tsig_keys,
    view_endpoints,
    zone_endpoints,
)

NOT_LISTENING: Final = AlarmKind("{}", urgency=Urgency.OUTAGE)

MONITORING_PATHS: Final = ("/health/", "/metrics")
PIHOLE_PATHS: Final = ("/api/auth", "/api/dns/", "/api/history", "/api/info/", "/api/stats/")
API_KEY: Final = "x-api-key"

_Translated = tuple[Router, Callable[[HttpReply], HttpReply]]
"""The router of another product's API, and the function that gives its replies that API's form."""


class Listeners:
    """The network listeners that the configuration asks for.  *inherited* are the sockets that the
    supervisor has opened for them; *say* prints a line for the user."""

    def __init__(
        self,
        reactor: Any,
        api: NodeApi,
        files: ManagedFiles,
        features: Features,
        inherited: Sequence[dict[str, Any]],
        say: Callable[..., None],
    ):
        self._reactor, self._api, self._files, self._features = reactor, api, files, features
        self._node, self._inherited, self._say = api.launch.node, inherited, say
        self._listeners: list[KvListener | HttpListener] = []

    def start(self) -> None:
        """Open the ports."""
        ports = {
            listener: self._ports(listener, places)
            for listener, places in self._node.listeners.items()
            if places
        }
        if "kv" in ports:
            self._listeners.append(KvListener(self._reactor, self._api, ports["kv"]))
        if "http" in ports:
            self._listeners.append(self._make_http_listener(ports["http"]))
        if "metrics" in ports:
            router = route_metrics(self._api, self._features)
            self._listeners.append(
                HttpListener(self._api, router, ports["metrics"], None, self._proxies)
            )
        if "directadmin" in ports:
            logins, refused = self._features.get(Logins), self._features.get(RefusedChanges)
            panels = PanelRouter(self._api, self._files, logins, refused)
            https = self._make_certificate(), self._proxies
            self._listeners.append(
                HttpListener(self._api, panels, ports["directadmin"], *https, redirects=False)
            )
        for listener in self._listeners:
            listener.start()

    async def stop(self) -> None:
        """Close the ports."""
        for listener in self._listeners:
            await listener.stop()

    @alarm_check()
    def problems(self) -> dict[Subject, str]:
        """Return {listener name: reason why its ports can't be opened}, with '' for a listener that
        has no problem."""
        return {
            NOT_LISTENING.about(each.ports.listener): each.ports.problem for each in self._listeners
        }

    def _make_http_listener(self, ports: Ports) -> HttpListener:
        urls = (
            f"{'http' if place.is_loopback or place.is_wildcard else 'https'}://{place}"
            for place in self._node.http_loc
        )
        self._say(f"HTTP at {', '.join(urls)}")
        router = Interfaces(self._api, self._files, self._features)
        return HttpListener(self._api, router, ports, self._make_certificate(), self._proxies)

    def _make_certificate(self) -> ServerCertificate:
        node, settings = self._node, lambda: self._api.settings.http
        names = ["localhost", *node.hosts]
        return ServerCertificate(node.data_dir, names, settings, rng=self._api.rng)

    def _proxies(self) -> Proxies:
        settings = self._api.settings
        return parse_proxies(settings.access.proxy, settings.http.proxies)

    def _ports(self, listener: str, addresses: Sequence[Address]) -> Ports:
        places = tuple((address.host, address.port) for address in addresses)
        return Ports(self._reactor, listener, without_unavailable_ipv6(places), self._inherited)


class Interfaces:
    """Dispatches each HTTP request to an API by its path prefix.

    `PIHOLE_PATHS` are Pi-hole's API, the rest of ``/api`` is that of PowerDNS, ``/external-dns`` is
    the ExternalDNS webhook, and ``/nic`` dyndns2. They accept only tokens; browser sessions are
    valid only for the native API.
    """

    def __init__(self, api: NodeApi, files: ManagedFiles, features: Features):
        self._api, self._files, self._features = api, files, features
        self._logins, self._refused = features.get(Logins), features.get(RefusedChanges)
        self._own = Router(api, self._logins, endpoints_of(features))

    # Most nodes never need the other APIs, so each is imported at its first request.

    @cached_property
    def _powerdns(self) -> _Translated:
        endpoints = (
            *server.ENDPOINTS,
            *zone_endpoints.endpoints(self._files, self._features),
            *keys.ENDPOINTS,
            *metadata.ENDPOINTS,
            *tsig_keys.ENDPOINTS,
            *view_endpoints.ENDPOINTS,
        )
        return Router(self._api, self._logins, endpoints, "PowerDNS API"), replies.translate

    @cached_property
    def _external_dns(self) -> _Translated:
        endpoints = webhook.endpoints(self._refused)
        return Router(self._api, self._logins, endpoints, "ExternalDNS"), webhook.translate

    @cached_property
    def _dyndns(self) -> DynDnsRouter:
        return DynDnsRouter(self._api, self._logins, self._refused)

    @cached_property
    def _pihole(self) -> PiholeRouter:
        return PiholeRouter(self._api, self._features)

    async def answer(self, request: HttpRequest) -> HttpReply:
        """Dispatch *request* to the API that its path selects, and return the reply."""
        if request.target.startswith("/v1/"):  # The common case.
            return await self._own.answer(request)
        if request.target.startswith(DYNDNS_PREFIX):
            return await self._dyndns.answer(request)
        if request.target.startswith(PIHOLE_PATHS):
            return await self._pihole.answer(request)
        match request.target.partition("?")[0].split("/")[1:2]:
            case ["api"]:
                router, translate = self._powerdns
            case ["external-dns"]:
                router, translate = self._external_dns
            case _:
                return await self._own.answer(request)
        headers = _with_token(request.headers)
        only = {"authorization": headers["authorization"]} if "authorization" in headers else {}
        return translate(await router.answer(replace(request, headers=only)))

    def find_account(self, headers: Mapping[str, str]) -> str:
        """Return the account whose token, or whose session's cookie, is in *headers*; '' if there
        is none."""
        return self._own.find_account(_with_token(headers))


def route_metrics(api: NodeApi, features: Features) -> Router:
    """Return the router for the monitoring port: only health checks and metrics, with no token
    needed."""
    endpoints = (each for each in endpoints_of(features) if each.path.startswith(MONITORING_PATHS))
    opened = [dataclasses.replace(each, is_open=True) for each in endpoints]
    return Router(api, features.get(Logins), opened)


def _with_token(headers: Mapping[str, str]) -> Mapping[str, str]:
    """Return *headers* with a PowerDNS X-API-Key, if present, converted to a bearer token."""
    key = headers.get(API_KEY, "")
    return {**headers, "authorization": f"Bearer {key}"} if key else headers
