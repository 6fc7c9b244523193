"""The actions of the first run, and those about refused clients."""

from collections.abc import Callable, Sequence
from typing import Annotated, Any

from msgspec import Meta, Struct
from msgspec.structs import replace

from dns_node.config.devices_section import Devices, parse_address
from dns_node.config.list_passwords import hide_secrets
from dns_node.config.shared_settings import in_force
from dns_node.diagnostics.errors import Problem
from dns_node.diagnostics.messages import Hint, Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.resolver.upstream_trials import Trial, UpstreamTrials
from dns_node.features.setup.edits import (
    EDITED,
    QUERY,
    AdBlocking,
    SetupEditor,
    other_operators,
    suggested_networks,
)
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
from dns_node.service.actions.results import options_of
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

    def __init__(
        self,
        networks: NetworkReader,
        refusals: RefusalWatch,
        traffic: TrafficStatistics,
        trials: UpstreamTrials,
    ):
        self._networks, self._refusals, self._traffic = networks, refusals, traffic
        self._trials = trials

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
        if not api.settings.logging.has_top_clients or not call.may(Need("resolver")):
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
        """Set who may ask, the upstreams and a block list, in one change. New upstreams are tried
        first. If none of them works, the change needs `force`."""
        api, lan = call.api, await self._networks.read()

        def edit(editor: SetupEditor) -> None:
            editor.block_ads(call.body, is_first_run=is_first_run(api))

        with api.store.snapshot() as snapshot:
            editor = SetupEditor(draft := SettingsDraft(snapshot, api.settings), api.launch, lan)
            before = editor.upstreams
            edit(editor)
            draft.edits()  # An invalid request is refused before any server is asked.
            after = editor.upstreams
        if editor.overrides or editor.too_wide or _is_forced(call):
            return await self._change(call, edit)
        return await self._change(call, edit, await self._try(call, after, is_new=after != before))

    async def _try(self, call: Call, upstreams: list[str], *, is_new: bool) -> list[Message]:
        """Return a warning for each of *upstreams* that fails. Raises ActionError if they are new
        and all fail. No other operator is asked, because the user has not chosen it."""
        tried = await self._trials.run(Trial(upstreams, call.api.settings.recursion.upstream_tls))
        failed = {hide_secrets(each.server): each.text for each in tried if not each.works}
        if is_new and failed and not any(each.works for each in tried):
            choices = ", ".join(f"upstream={name}" for name in other_operators(upstreams))
            hint = Hint(
                f"Choose another operator with {choices or 'upstream=ADDRESS'}, or the root "
                "servers with upstream=none. To set it up anyway, as when offline, add force.",
                page="Choose another operator, or set it up anyway.",
            )
            what = " ".join(f"The upstream {each} fails. {why}" for each, why in failed.items())
            raise ActionError(Code.NEEDS_FORCE, Problem("", what, hint), pointer="/force")
        template = "the upstream {server} fails. {why}"
        return [
            Message.warning("failing_upstream", template, server=server, why=why)
            for server, why in failed.items()
        ]

    @action("POST /v1/setup/allow", Changed, body=ClientNetworks, **_CHANGE)
    async def allow_clients(self, call: Call[object, ClientNetworks]) -> Answer:
        """Add networks, or `connected`, to `access.recursion`, and if needed to `access.query`."""
        return await self._change(call, lambda editor: editor.allow(call.body.networks))

    @action("POST /v1/setup/ignore", Changed, body=ClientNetworks, **_CHANGE)
    async def ignore_clients(self, call: Call[object, ClientNetworks]) -> Answer:
        """Stop reporting that the clients of these networks are refused."""
        return await self._change(call, lambda editor: editor.ignore(call.body.networks))

    async def _change(
        self, call: Call, edit: Callable[[SetupEditor], None], notes: Sequence[Message] = ()
    ) -> Answer:
        lan = await self._networks.read()

        def plan(draft: SettingsDraft) -> None:
            edit(editor := SetupEditor(draft, call.api.launch, lan))
            draft.notes += notes
            if editor.overrides:
                raise ActionError.of(Code.CONFLICT, " ".join(editor.overrides))
            if editor.too_wide and not _is_forced(call):
                what = f"{editor.too_wide[0]} would open the resolver to much of the Internet."
                hint = Hint("Check the network, or add force.", page="Check the network.")
                raise ActionError(Code.NEEDS_FORCE, Problem("", what, hint), pointer="/force")
            if not draft.edits().operations:
                draft[QUERY] = draft[QUERY]  # The reply is then "nothing to change".

        return await edit_settings(call, EDITED, plan)


def _is_forced(call: Call) -> bool:
    assert call.query is None or isinstance(call.query, ChangeOptions), "the action is a change"
    return options_of(call, call.query).is_forced
