"""HTTP actions on views: groups of clients that see their own version of some zones."""

from collections.abc import Sequence
from dataclasses import dataclass

from msgspec import Struct

from dns_node.cluster.operations.needs import plain
from dns_node.features.views.changes import clear_view
from dns_node.service.access.read_filter import ReadFilter
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import Access, action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.messages import Changed, ChangeOptions
from dns_node.service.actions.paging import read_parameter
from dns_node.service.actions.results import Result, options_of
from dns_node.service.actions.rights import in_some_zone
from dns_node.service.known_views import ViewSummary, list_views
from dns_node.service.reports.answer import Answer
from dns_node.wire.names import name_text, parse_name

READ = Need("read")


class DifferingZone(Struct):
    """A zone in which a view overrides or hides records, and the number of *names* affected."""

    name: str
    names: int


class View(Struct):
    """A group of clients.

    *private_zones* exist only for the views that list them; *zones* are the zones in which the view
    has differences.  If *configured* is false, the setting `views` no longer lists the view, and no
    client gets its records.  *within* is the view from which it inherits.  That, and the criteria
    that match clients, are shown only to accounts that may read everything.
    """

    name: str
    configured: bool
    networks: list[str]
    countries: list[str]
    continents: list[str]
    keys: list[str]
    private_zones: list[str]
    zones: list[DifferingZone]
    devices: list[str] = []
    within: str | None = None


class Views(Struct):
    """All views, in the order in which clients are matched."""

    views: list[View]


class ClearQuery(ChangeOptions, kw_only=True):
    """Parameters for deleting a view's records. *zone* limits the deletion to one zone."""

    zone: str | None = None


@dataclass(frozen=True, slots=True)
class ViewList(Result):
    """The result of listing views: *summaries* for the console, and the API
    representation of those *visible* to the account."""

    summaries: Sequence[ViewSummary]
    visible: Views

    def document(self) -> Views:
        """Return the views as the account may see them."""
        return self.visible


@action(
    "GET /v1/views",
    Views,
    right=in_some_zone("read", "update"),
    is_search=True,
)
async def show_views(call: Call) -> ViewList:
    """List the views, with the zones that the account may read. An account that may not read
    everything gets only the views that have records or a private zone among its zones."""
    with call.api.store.snapshot() as snapshot:
        summaries = await list_views(snapshot, call.api.settings, call.api.reactor)
    shown = call.read_filter()
    summaries = [each for each in summaries if _may_name(shown, each)]
    found = (_describe(call, each) for each in summaries)
    return ViewList(summaries, Views([each for each in found if each.configured or each.zones]))


def _may_name(shown: ReadFilter, summary: ViewSummary) -> bool:
    private = map(parse_name, summary.section.zones if summary.section else ())
    return shown.may_read_all or any(map(shown.may_read_in_zone, (*summary.zones, *private)))


def _describe(call: Call, summary: ViewSummary) -> View:
    section = summary.section
    found = View(summary.name, section is not None, [], [], [], [], [], [])
    for apex, names in summary.zones.items():
        if call.may(Need("read", plain(apex))):
            found.zones.append(DifferingZone(name_text(apex), names))
    if section is None:
        return found
    private = map(parse_name, section.zones)
    found.private_zones = [name_text(z) for z in private if call.may(Need("read", plain(z)))]
    if call.may(READ):
        found.networks, found.keys = list(section.networks), list(section.keys)
        found.devices, found.within = list(section.devices), section.within
        found.countries, found.continents = list(section.countries), list(section.continents)
    return found


@action("DELETE /v1/views/{view}/records", Changed, right=Access.BY_CHANGE, query=ClearQuery)
async def delete_differences(call: Call[ClearQuery, object]) -> Answer:
    """Remove a view's own records and unhide the records that it hides, in one zone or in all."""
    apex = read_parameter("zone", parse_name, call.query.zone)
    api, options = call.api, options_of(call, call.query)
    return await clear_view(api.store, api.settings, call.actor, options, apex, call.path["view"])
