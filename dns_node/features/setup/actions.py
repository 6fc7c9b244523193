"""The actions of the first run, and those about refused clients."""

from collections.abc import Callable
from typing import Annotated, Any

from msgspec import Meta, Struct
from msgspec.structs import replace

from dns_node.config.devices_section import Devices, parse_address
from dns_node.config.shared_settings import in_force
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.setup.edits import EDITED, QUERY, AdBlocking, SetupEditor, suggested_networks
from dns_node.features.setup.first_run import is_first_run
from dns_node.features.setup.instructions import (
    Instruction,
    listening_steps,
    page_steps,
    router_steps,
)
from dns_node.features.setup.refusals import (
    CLIENTS_SHOWN,
    RefusalWatch,
    RefusedNetwork,
    RefusedNetworks,
)
from dns_node.features.statistics.history import Report
from dns_node.features.statistics.messages import Question
from dns_node.features.statistics.traffic import TrafficStatistics
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import Changed, ChangeOptions
from dns_node.service.actions.settings_draft import SettingsDraft, edit_settings
from dns_node.service.local_networks import Lan, NetworkReader
from dns_node.service.reports.answer import Answer

_CHANGE: dict[str, Any] = {"right": Need("settings"), "query": ChangeOptions}


class Setup(Struct):
    """How far the node is set up.

    - *is_first_run*: the cluster has no zones of its own, and its resolver is not configured.
    - *is_blocking*: it has a block list.
    - *networks* are suggested as those that may ask.
    - *listening* makes the node reachable for other devices, and is empty if it is.
    - *router* sends their queries to it.
    - *clients* are some other machines that asked it within the last hour, and may; null if the
      statistics keep no clients, or the account may not see them.
    - *page* lets browsers on other machines reach the web page, and is empty if they can.
    """

    is_first_run: bool
    is_blocking: bool
    networks: list[str]
    listening: list[Instruction]
    router: list[Instruction]
    clients: list[str] | None
    refused: list[RefusedNetwork]
    page: list[Instruction]


class ClientNetworks(Struct, forbid_unknown_fields=True):
    """Addresses or networks of clients."""

    networks: Annotated[list[str], Meta(min_length=1, max_length=100)]


class SetupActions:
    """The actions behind SETUP and the first steps on the web page."""

    def __init__(self, networks: NetworkReader, refusals: RefusalWatch, traffic: TrafficStatistics):
        self._networks, self._refusals, self._traffic = networks, refusals, traffic

    @action("GET /v1/setup", Setup, right=Need("read"))
    async def show_setup(self, call: Call) -> Setup:
        """Show how far the node is set up, and what remains to be done."""
        api, lan = call.api, await self._networks.read()
        with api.store.snapshot() as snapshot:
            settings = in_force(api.settings, dict(snapshot.settings()))
        return Setup(
            is_first_run(api),
            bool(settings.recursion.policy.block_lists),
            suggested_networks(api.launch, lan),
            list(listening_steps(api, lan)),
            list(router_steps(api, lan)),
            await self._clients(call, lan),
            (await self.show_refused(call)).networks,
            list(page_steps(api, lan)),
        )

    async def _clients(self, call: Call, lan: Lan) -> list[str] | None:
        api, access = call.api, call.api.settings.access
        if not api.settings.logging.top_lists or not call.may(Need("resolver")):
            return None
        question = Question("1h", api.store.now_ms() // 1000)
        report = (await self._traffic.ask([api.node_id], question))[api.node_id]
        assert isinstance(report, Report), "a node always has its own report"
        lists = lan.expand(access.query), lan.recursion_clients(access.recursion)
        return [
            key
            for key in map(Devices(api.settings.devices).as_listed, report.top.clients)
            if not parse_address(key) or (all(n.lists(key) for n in lists) and not lan.is_own(key))
        ][:CLIENTS_SHOWN]

    @action("GET /v1/setup/refused", RefusedNetworks, right=Need("read"), may_lag=True)
    async def show_refused(self, call: Call) -> RefusedNetworks:
        """List the private networks whose clients are being refused, on all nodes.
        Their addresses are shown to accounts with the right `resolver`."""
        found = await self._refusals.of_cluster()
        if not call.may(Need("resolver")):
            found = [replace(each, clients=[]) for each in found]
        return RefusedNetworks(found)

    @action("POST /v1/setup/ads", Changed, body=AdBlocking, **_CHANGE)
    async def block_ads(self, call: Call[object, AdBlocking]) -> Answer:
        """Set who may ask, the upstreams and a block list, in one change."""
        return await self._change(
            call, lambda editor: editor.block_ads(call.body, is_first_run=is_first_run(call.api))
        )

    @action("POST /v1/setup/allow", Changed, body=ClientNetworks, **_CHANGE)
    async def allow_clients(self, call: Call[object, ClientNetworks]) -> Answer:
        """Add networks, or `connected`, to `access.recursion`, and if needed to `access.query`."""
        return await self._change(call, lambda editor: editor.allow(call.body.networks))

    @action("POST /v1/setup/ignore", Changed, body=ClientNetworks, **_CHANGE)
    async def ignore_clients(self, call: Call[object, ClientNetworks]) -> Answer:
        """Stop reporting that the clients of these networks are refused."""
        return await self._change(call, lambda editor: editor.ignore(call.body.networks))

    async def _change(self, call: Call, edit: Callable[[SetupEditor], None]) -> Answer:
        lan = await self._networks.read()

        def plan(draft: SettingsDraft) -> None:
            edit(editor := SetupEditor(draft, call.api.launch, lan))
            if editor.overrides:
                raise ActionError.of(Code.CONFLICT, " ".join(editor.overrides))
            if not draft.edits().operations:
                draft[QUERY] = draft[QUERY]  # The reply is then "nothing to change".

        return await edit_settings(call, EDITED, plan)
