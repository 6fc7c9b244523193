"""Keeps users from opening the resolver to everybody behind a container engine's proxy."""

import dataclasses
import json
from typing import Final

from msgspec.structs import replace

from dns_node.cluster.operations.settings import PutSetting, changed_settings
from dns_node.config.cluster_settings import RECURSION, parse_setting
from dns_node.config.network_ranges import CONNECTED
from dns_node.config.recursion_default import stored_or_own_default
from dns_node.config.shared_settings import LIVE, read_shared
from dns_node.diagnostics.messages import Hint, Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.service.changes.validation import PendingChange, Stage, guard, only_for, rewrite
from dns_node.service.local_networks import is_within
from dns_node.service.reports.answer import Refused
from dns_node.service.requests.request import Edits

PROXIED_ADVICE: Final = (
    "Don't allow this network: the container engine's proxy passes on other clients from it, "
    "even those on the Internet. Let the host query its own LAN address, and allow other "
    "containers by their addresses. For IPv6 clients, run the container with "
    "--network host --user root"
)


def _added_proxies(change: PendingChange) -> list[str]:
    """Return the addresses of the engine's proxies that *change* asks to admit. A network that is
    wider than the engine's does not count, because workers cut the proxies out of it."""
    proxied = change.host.proxied_networks
    text = changed_settings(change.edits.operations).get(RECURSION)
    if not proxied or text is None:
        return []
    stored = stored_or_own_default(change.settings, RECURSION, change.snapshot.setting(RECURSION))
    before = read_shared(RECURSION, stored)
    after = read_shared(RECURSION, stored_or_own_default(change.settings, RECURSION, text))
    added = [each for each in {*after} - {*before, "any", CONNECTED} if is_within(each, proxied)]
    addresses = (each for each in proxied if each.endswith("/128" if ":" in each else "/32"))
    return [each for each in addresses if each not in before and is_within(each, added)]


@guard(Stage.NOT_SMALL)
@only_for(PutSetting)
def refuse_proxied_clients(change: PendingChange) -> Refused | None:
    """Refuse an unforced *change* that gives the resolver to a proxy of this container's engine."""
    if change.options.is_forced or not (proxies := _added_proxies(change)):
        return None
    reason = Message.error(
        "proxied_clients",
        "The container engine's proxy passes on clients from {address:public}, even those on the "
        "Internet. Allowing this address may let everybody use the resolver.",
        Hint(
            "If the Internet can't reach the container's ports, repeat the command with force.",
            page="Allow it only if the Internet can't reach the container's ports.",
        ),
        address=proxies[0].partition("/")[0],
    )
    return Refused.because(Code.NEEDS_FORCE, reason)


@rewrite
@only_for(PutSetting)
def name_forced_proxies(change: PendingChange) -> Edits:
    """Add the proxies in a forced network to the list, since only their addresses admit them."""
    if not change.options.is_forced or not (proxies := _added_proxies(change)):
        return change.edits
    items = read_shared(RECURSION, changed_settings(change.edits.operations)[RECURSION])
    value = parse_setting(LIVE[RECURSION], json.dumps(list(dict.fromkeys((*items, *proxies)))))
    operations = (
        replace(each, value=value)
        if isinstance(each, PutSetting) and each.name == RECURSION
        else each
        for each in change.edits.operations
    )
    return dataclasses.replace(change.edits, operations=tuple(operations))
