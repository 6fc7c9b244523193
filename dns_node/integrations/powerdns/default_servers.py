"""The NS records of zones that a client has created without name servers.

In PowerDNS such a zone has no NS records, and declarative clients return to that state by deleting
them. Here the zone then gets the default name servers again, and its document omits them.
"""

from collections.abc import Callable, Iterator, Sequence

from msgspec.structs import replace

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.note_keys import zone_key
from dns_node.cluster.operations.record_notes import write
from dns_node.integrations.powerdns.lookup import Found, Variant, search_rrsets
from dns_node.integrations.powerdns.notes import read_zone_note
from dns_node.integrations.powerdns.rrsets import RRsetEdit
from dns_node.service.actions.endpoint import Call
from dns_node.service.requests.compose import zone_template
from dns_node.service.requests.name_servers import choose_name_servers
from dns_node.store.reader import LmdbReader
from dns_node.wire.names import name_text
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import NS


def with_default_servers(
    call: Call, snapshot: LmdbReader, variant: Variant, edits: Sequence[RRsetEdit]
) -> tuple[Sequence[RRsetEdit], list[Operation]]:
    """Return *edits* with the default name servers in place of a deletion of the zone's own, and
    the operations that update the zone's note."""
    apex = variant.apex
    at_apex = [each for each in edits if (each.owner, each.rrtype) == (apex, NS)]
    if not at_apex or variant.view_name:
        return edits, []
    note, last = read_zone_note(snapshot, apex), at_apex[-1]
    if not note.may_omit_servers:
        return edits, []
    omitted: tuple[str, ...] = ()
    if last.change == "DELETE":
        settings, host = call.api.settings, call.api.store.host
        chosen = choose_name_servers(snapshot, apex, settings, host, may_ask=False)
        rrset = zone_template(apex, chosen).ns
        default = RRsetEdit(apex, NS, "REPLACE", rrset.ttl_s, rrset.rdatas, comments=())
        edits = [default if each is last else each for each in edits]
        omitted = _names(rrset)
    return edits, list(write(snapshot, zone_key(apex), replace(note, omitted_servers=omitted)))


def search_shown_rrsets(
    call: Call, snapshot: LmdbReader, variant: Variant, name: str = ""
) -> Iterator[Found | None]:
    """Yield the results of `search_rrsets` that belong in the zone's document."""
    return filter(shown_filter(snapshot, variant), search_rrsets(call, snapshot, variant, name))


def shown_filter(snapshot: LmdbReader, variant: Variant) -> Callable[[Found | None], bool]:
    """Return a test that fails only for the RRset that the zone's document omits."""
    omitted = read_zone_note(snapshot, variant.apex, variant.view_name).omitted_servers

    def is_shown(found: Found | None) -> bool:
        if not omitted or found is None:
            return True
        owner, rrtype, rrset, _ = found
        return not ((owner, rrtype) == (variant.apex, NS) and rrset and _names(rrset) == omitted)

    return is_shown


def _names(rrset: RRset) -> tuple[str, ...]:
    return tuple(sorted(map(name_text, rrset.rdatas)))
