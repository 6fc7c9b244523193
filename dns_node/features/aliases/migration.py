"""Lets the ALIAS records of a cluster from before `ALIASES_SINCE` keep their routes.

The routed names that these records publish already are added to `recursion.published_names`. The
routes themselves stay closed, so a new record can't reach any other name.
"""

from twisted.internet.defer import DeferredSemaphore, ensureDeferred, gatherResults

from dns_node.cluster.operations.conditions import SettingIs
from dns_node.cluster.operations.derived_marks import UNCHECKED_ALIASES
from dns_node.cluster.operations.settings import PutSetting
from dns_node.config.route_names import PUBLISHED_NAMES
from dns_node.config.shared_settings import read_shared
from dns_node.config.stored_json import compose_value
from dns_node.diagnostics.errors import StoreError
from dns_node.features.aliases.addresses import REFRESH_INTERFACE, find_marked
from dns_node.features.aliases.routes import RouteFinder
from dns_node.features.aliases.targets import TARGETS_MAX, follow_chain
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Done, refusal_text
from dns_node.service.requests.request import Actor, Edits
from dns_node.wire.rrset import WireName


async def keep_published_names(api: NodeApi, *, may_retry: bool) -> bool:
    """Allow the routed names that ALIAS records lead to, and remove `UNCHECKED_ALIASES`.

    If a lookup fails and the caller *may_retry*, change nothing and return False. Raises StoreError
    if a change can't be stored.
    """
    with api.store.snapshot() as snapshot:
        routes, marked = RouteFinder(snapshot, api.settings), find_marked(snapshot)
        targets = {target for name, target in marked.items() if routes.restricts(name.apex)}

    slots = DeferredSemaphore(TARGETS_MAX)

    async def follow(target: WireName) -> tuple[list[WireName], bool]:
        async with slots:
            return await follow_chain(api, target, stops_at_routes=False)

    lookups = [ensureDeferred(follow(each)) for each in targets]
    chains = await gatherResults(lookups, consumeErrors=True)
    if may_retry and any(has_failed for _, has_failed in chains):
        return False
    with api.store.snapshot() as snapshot:
        routes, stored = RouteFinder(snapshot, api.settings), snapshot.setting(PUBLISHED_NAMES)
        names = {each.name for chain, _ in chains for each in routes.find_forbidden(chain)}
    if names:  # In a change of its own, so that UNDO does not start the migration again.
        value = compose_value(sorted(names.union(read_shared(PUBLISHED_NAMES, stored))))
        await _put(api, PutSetting(PUBLISHED_NAMES, value), SettingIs(PUBLISHED_NAMES, stored))
    await _put(api, PutSetting(UNCHECKED_ALIASES, None))
    return True


async def _put(api: NodeApi, setting: PutSetting, *conditions: SettingIs) -> None:
    edits = Edits((setting,), conditions, "existing ALIAS records keep their routes")
    answer = await api.store.change(Actor.of_node(REFRESH_INTERFACE, api.node_id), edits)
    if not isinstance(answer, Done):
        raise StoreError(refusal_text(answer))
