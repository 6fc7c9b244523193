"""The actions and the verb SERVICE, which block whole services such as YouTube."""

from collections.abc import Iterable, Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import Final

from msgspec import Struct

from dns_node.diagnostics.messages import warning_line
from dns_node.features.blocking import arguments, controls, requests
from dns_node.features.blocking.draft import current_settings
from dns_node.features.blocking.edits import services as edits
from dns_node.features.blocking.overview import BlockingOverview
from dns_node.features.blocking.parents import make_exception
from dns_node.features.blocking.verbs import TEMPORARY, change, groups_for, until
from dns_node.resolver.feeds.policy_settings import service_feeds, services_source
from dns_node.resolver.feeds.policy_tables import policy_directory, read_state
from dns_node.resolver.feeds.services import DEFAULT_URL, stored_services
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.arguments import View
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.exceptions_right import unless_excepted
from dns_node.service.actions.grammar import form
from dns_node.service.actions.messages import Changed, ChangeOptions
from dns_node.service.actions.options import NAMES
from dns_node.service.actions.tables import table
from dns_node.service.actions.verb import Invocation, Topic, Verb
from dns_node.service.reports.answer import Answer
from dns_node.wire.names import parse_name


class KnownService(Struct):
    """A service that can be blocked by its *id*."""

    id: str
    name: str


class KnownServices(Struct):
    """The *services* that this node has loaded from *url*, which it does only if the cluster
    *is_subscribed*. *problem* says why the last download failed, and *problem_summary* does so
    without the URL."""

    url: str
    is_subscribed: bool
    problem: str | None
    problem_summary: str | None
    services: list[KnownService]


@action("GET /v1/blocking/services", KnownServices, right=Need("read"))
async def show_services(call: Call) -> KnownServices:
    """List the services that can be blocked."""
    settings = current_settings(call)
    source, url = services_source(settings.recursion.policy)
    directory, apex = policy_directory(Path(call.api.launch.node.data_dir)), parse_name(source)
    stored = stored_services(directory, apex)
    return KnownServices(
        url,
        bool(service_feeds(settings.recursion, settings.groups)),
        *read_state(directory, apex)[1:],
        [KnownService(key, stored[key].name or key) for key in sorted(stored)],
    )


@action(
    "POST /v1/blocking/services",
    Changed,
    right=lambda call: unless_excepted(call, "settings"),
    query=requests.ClientOptions,
    body=requests.ServiceChange,
    may_be_local=True,
)
async def change_services(call: Call[requests.ClientOptions, requests.ServiceChange]) -> Answer:
    """Block or unblock services. Those of a view are additional."""
    return await make_exception(call, edits.change_services)


@action(
    "POST /v1/blocking/services/source",
    Changed,
    right=Need("settings"),
    query=ChangeOptions,
    body=requests.ServiceSource,
)
async def subscribe_to_services(call: Call[object, requests.ServiceSource]) -> Answer:
    """Make all nodes load the definitions of services, and keep them up to date."""
    url = DEFAULT_URL if call.body.url is None else call.body.url
    return await controls.set_policy(call, services_url=url)


SERVICE: Final = Verb(
    "SERVICE",
    "block whole services, such as YouTube or TikTok",
    "A change is for all clients, unless it names a view or a device. The definitions of the "
    "services are downloaded like a list, by default from AdGuard. "
    f"{TEMPORARY}\n\n"
    "To block a service at certain hours, give service=ID to BLOCKING schedule add.",
    rank=327,
    topic=Topic.BLOCKING,
)


@form(SERVICE, "list", "list the blocked services", example="SERVICE list", also=("",))
def list_services(
    *, view: View | None = None, device: arguments.Device | None = None
) -> Invocation:
    query = requests.DeviceFilter(device)
    return Invocation(
        controls.show_blocking, query=query, render=partial(_render_blocked, view, "")
    )


@form(SERVICE, "show ID", "show for whom a service is blocked", example="SERVICE show tiktok")
def show_service(
    id_: arguments.ServiceId, *, view: View | None = None, device: arguments.Device | None = None
) -> Invocation:
    query, render = requests.DeviceFilter(device), partial(_render_blocked, view, id_.lower())
    return Invocation(controls.show_blocking, query=query, render=render, is_text_only=True)


@form(
    SERVICE,
    "add ID... [for TIME] [until END...]",
    "block services",
    example=("SERVICE add tiktok device=Tablet", "SERVICE add youtube until 18:00 view=kids"),
    also=("block ID... [for TIME] [until END...]",),
    writes=NAMES,
)
def block_services(
    id_: Sequence[arguments.ServiceId],
    time: arguments.Duration | None = None,
    end: Sequence[arguments.End] = (),
    *,
    view: View | None = None,
    device: arguments.Device | None = None,
) -> Invocation:
    wanted = requests.ServiceChange([*id_], duration_s=time)
    return change("SERVICE", change_services, view, device, wanted, until(time, end))


@form(
    SERVICE,
    "remove ID... [for TIME] [until END...]",
    "stop blocking services, or exempt a view or a device",
    example=("SERVICE remove tiktok device=Tablet", "SERVICE remove youtube for 30m view=kids"),
    also=("unblock ID... [for TIME] [until END...]",),
    writes=NAMES,
)
def unblock_services(
    id_: Sequence[arguments.ServiceId],
    time: arguments.Duration | None = None,
    end: Sequence[arguments.End] = (),
    *,
    view: View | None = None,
    device: arguments.Device | None = None,
) -> Invocation:
    wanted = requests.ServiceChange(remove=[*id_], duration_s=time)
    return change("SERVICE", change_services, view, device, wanted, until(time, end))


@form(SERVICE, "catalog", "list the services that can be blocked", example="SERVICE catalog")
def show_catalog() -> Invocation:
    return Invocation(show_services, render=_render_catalog)


@form(
    SERVICE,
    "subscribe [URL]",
    "load the definitions, by default from AdGuard",
    example="SERVICE subscribe file:///etc/dns-node/services.json",
    writes=NAMES,
)
def subscribe(url: arguments.Url | None = None) -> Invocation:
    return Invocation(subscribe_to_services, body=requests.ServiceSource(url))


def _render_blocked(
    view: str | None, only: str, found: BlockingOverview, call: Call
) -> Iterable[str]:
    rows = []
    for label, group in groups_for(found, view):
        rows += [(each, label, "always") for each in group.blocked_services]
        rows += [(each, label, "exempt") for each in group.exempt_services]
        for rule in (each for each in group.temporary_rules if each.kind == "service"):
            rows.append(
                (rule.value, label, "allowed " * (not rule.enabled) + f"until {rule.until}")
            )
        for period in (each.period for each in group.schedule):
            when = f"{period.start}-{period.end} {','.join(period.days)}"
            rows += [(each, label, when) for each in period.blocked_services]
    if only and not (rows := [row for row in rows if row[0] == only]):
        return [f"{only} is not among the blocked services; SERVICE list shows them"]
    if not rows:
        return ["no services are blocked; SERVICE catalog shows those that can be"]
    return table(("SERVICE", "FOR", "WHEN"), rows)


def _render_catalog(found: KnownServices, call: Call) -> Iterator[str]:
    if found.services:
        yield from table(("ID", "SERVICE"), [(each.id, each.name) for each in found.services])
    elif not found.is_subscribed:
        yield f"no definitions are loaded; SERVICE subscribe loads them from {found.url}"
    elif not found.problem:
        yield "the definitions are being loaded; try again in a moment"
    if found.problem:
        yield warning_line(f"the definitions can't be loaded: {found.problem}")
