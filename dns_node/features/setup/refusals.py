"""Finds the clients of local networks whose queries are refused.

This is not an alarm: an authoritative server that refuses to resolve names is healthy, and its
health checks must say so.
"""

import logging
from collections.abc import Iterable
from functools import partial
from ipaddress import ip_network
from typing import Annotated, Any, Final

import msgspec
from msgspec import Meta, Struct
from twisted.internet.defer import DeferredLock

from dns_node.cluster.members.local_member import LocalMember
from dns_node.config.devices_section import Devices
from dns_node.config.image import is_in_docker
from dns_node.config.network_ranges import CONNECTED, PRIVATE
from dns_node.control.worker_requests import TakeRefused
from dns_node.dns.answer.views import Views, unknown_place
from dns_node.features.setup.instructions import describe_override
from dns_node.features.setup.proxied_networks import PROXIED_ADVICE
from dns_node.features.statistics.cluster_statistics import MemberStatistics
from dns_node.features.statistics.messages import parse_message
from dns_node.query_log.ignored_queries import Ignored
from dns_node.service.local_networks import Lan, NetworkReader, is_private, is_within
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task
from dns_node.service.status import NodeStatus, reports
from dns_node.service.workers import Workers

REMEMBERED_S: Final = 3600
CLIENTS_MAX: Final = 256
CLIENTS_SHOWN: Final = 5
ROUTED_NETWORKS_MAX: Final = 5
"""Maximum number of reported networks that a container reaches only through its host."""

_IF_NO_PROXY: Final = (
    "Allow them only if they are your own devices, and not a proxy or load balancer that passes on "
    "clients from the Internet."
)
_Word = Annotated[str, Meta(pattern=r"^[\w.:/-]{1,64}$")]
_log = logging.getLogger("dns_node")


class RefusedNetwork(Struct, frozen=True):
    """A *network* of *node* with refused clients. *clients* are the latest ones, unless the
    settings say not to keep them. *allow* is the item of an access list that admits them, or
    empty if that would be unsafe. *override* says what to do instead in that case, and if the
    node's own configuration has that list."""

    node: _Word
    network: _Word
    clients: list[_Word]
    allow: Annotated[str, Meta(pattern=r"^[\w.:/-]{0,64}$")]
    override: Annotated[str, Meta(max_length=2000)] = ""

    def __post_init__(self) -> None:
        # Another member's report must not lead an administrator to open the resolver.
        if self.allow not in ("", CONNECTED) and not is_private(self.allow):
            raise ValueError(f"{self.allow} is not a private network")

    def describe(self) -> str:
        """Return the problem and its remedies, for the console."""
        examples = f" ({', '.join(self.clients)})" if self.clients else ""
        remedy = self.override or f"To allow them, run SETUP allow {self.allow}"
        return (
            f"node {self.node} refuses clients in {self.network}{examples}. {remedy} "
            f"(if refusing them is intended: SETUP ignore {self.network})"
        )


class RefusedNetworks(Struct):
    """The local networks with clients that were refused within the last hour, and still are."""

    networks: list[RefusedNetwork]


def _sees_no_lan(lan: Lan) -> bool:
    return is_in_docker() and bool(lan.proxied)


class RefusalWatch:
    """Collects refused clients from the workers, and exchanges them with the other members."""

    def __init__(
        self, reactor: Any, api: NodeApi, member: LocalMember, workers: Workers,
        networks: NetworkReader,
    ):  # fmt: skip
        self._reactor, self._api, self._workers, self._reader = reactor, api, workers, networks
        exchange = member.serve_questions("refused", self._answer)
        self._members = MemberStatistics(
            reactor, lambda node: exchange.ask(node, b"{}"), partial(parse_message, RefusedNetworks)
        )
        self._lan, self._counted = Lan(), 0
        self._seen_s: dict[str, float] = {}
        """When each client was last refused, oldest first."""
        self._logged: set[str] = set()
        self._collecting = DeferredLock()

    def _count(self) -> int:
        return self._workers.totals(("refused",))["refused"]

    def has_work(self) -> bool:
        """Return whether queries were refused since the last `collect`."""
        return self._count() != self._counted

    @task("watching for refused clients", interval_s=5.0, has_work=has_work)
    async def collect(self) -> None:
        """Take the refused clients from the workers, and log each affected network once."""
        async with self._collecting:  # A concurrent caller needs the result too.
            if self.has_work():
                await self._take_refused()

    async def _take_refused(self) -> None:
        self._counted = self._count()
        replies = await self._api.ask_workers(TakeRefused())
        addresses = [each for reply in replies.values() for each in reply.get("clients", ())]
        if not addresses:
            return
        lan = self._lan = await self._reader.read()
        # A container can't see which networks its host is connected to.
        local = lan.expand((*lan.local, *PRIVATE) if _sees_no_lan(lan) else lan.local)
        for address in self._unintended(filter(local.lists, addresses)):
            self._seen_s.pop(address, None)
            self._seen_s[address] = self._reactor.seconds()
        self._seen_s = dict(list(self._seen_s.items())[-CLIENTS_MAX:])
        for found in self.own(shows_clients=False):
            if found.network not in self._logged and len(self._logged) < CLIENTS_MAX:
                self._logged.add(found.network)
                _log.warning("%s", found.describe())

    def _unintended(self, addresses: Iterable[str]) -> list[str]:
        """Return the *addresses* that the access lists refuse now, without those for which a view
        or `alarms.ignored_networks` says that this is intended."""
        settings, lan = self._api.settings, self._lan
        ignored = lan.expand(settings.alarms.ignored_networks)
        found = [each for each in addresses if not ignored.lists(each) and not lan.is_own(each)]
        if not found:
            return []
        views = Views(settings.views, unknown_place, Devices(settings.devices))
        query = lan.expand(settings.access.query)
        recursion = lan.recursion_clients(settings.access.recursion)

        def is_refused(address: str) -> bool:
            is_up_to_view = views.recursion.get(views.name_of(address)) is not None
            return not (query.lists(address) and (is_up_to_view or recursion.lists(address)))

        return list(filter(is_refused, found))

    def own(self, *, shows_clients: bool = True) -> list[RefusedNetwork]:
        """Return the networks whose clients this node refuses."""
        since_s = self._reactor.seconds() - REMEMBERED_S
        refused = self._unintended(each for each, at_s in self._seen_s.items() if at_s > since_s)
        clients: dict[str, list[str]] = {}
        for address in refused:
            if network := self._network_of(address):
                clients.setdefault(network, []).append(address)
        routed = [each for each in clients if each not in self._lan.local][-ROUTED_NETWORKS_MAX:]
        return [
            self._describe(network, clients[network], shows_clients)
            for network in (*self._lan.local, *routed)
            if network in clients
        ]

    def _network_of(self, address: str) -> str:
        """Return the network under which the client at *address* is reported, or ''."""
        lan = self._lan
        for network in (*lan.local, *lan.proxied):
            if lan.expand([network]).lists(address):
                return network
        usual = str(ip_network((address, 64 if ":" in address else 24), strict=False))
        return usual if _sees_no_lan(lan) and is_private(usual) else ""

    def _describe(self, network: str, clients: list[str], shows_clients: bool) -> RefusedNetwork:
        api, settings = self._api, self._api.settings
        ignored = Ignored(settings.logging, settings.devices)
        shown = [each for each in clients if not ignored.has_client(each)][-CLIENTS_SHOWN:]
        shown = shown if shows_clients and settings.logging.has_top_clients else []
        if is_within(network, self._lan.proxied):
            return RefusedNetwork(api.node_id, network, shown, "", PROXIED_ADVICE)
        # A global IPv6 prefix changes, and then belongs to somebody else.
        item = network if is_private(network) else CONNECTED
        overrides = (
            describe_override(api.launch, f"access.{key}", None, [item])
            for key in ("query", "recursion")
            if not self._lan.includes(getattr(settings.access, key), network)
        )
        advice = " ".join(overrides).strip()
        if network not in self._lan.local:
            advice = f"{_IF_NO_PROXY} {advice or f'Run dns-node ctl SETUP allow {item}'}"
        return RefusedNetwork(api.node_id, network, shown, item, advice)

    def _answer(self, node: str, _question: bytes) -> bytes:
        # An edge may run at an untrusted site, so it learns nothing about other nodes' networks.
        is_trusted = any(one.node == node and one.role != "edge" for one in self._api.members())
        return msgspec.json.encode(RefusedNetworks(self.own() if is_trusted else []))

    async def of_cluster(self) -> list[RefusedNetwork]:
        """Return the refused networks of this node, and of the members that answer."""
        await self.collect()
        others = {each.node for each in self._api.members() if each.is_connected}
        answers = await self._members.gather(sorted(others - {self._api.node_id}))
        lists = (each.networks for each in answers.values() if isinstance(each, RefusedNetworks))
        return [*self.own(), *(network for each in lists for network in each)]

    @reports(NodeStatus, "refused_clients")
    def report(self) -> str:
        """Return the warning that STATUS shows, or ''."""
        return "; ".join(each.describe() for each in self.own(shows_clients=False))
