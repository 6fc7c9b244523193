"""Record data in the forms that people read and edit."""

from msgspec import UNSET, Struct

from dns_node.dns.zone.entered_values import value_fields
from dns_node.service.actions.messages import RecordSet
from dns_node.wire.display import display_name, display_rdata, may_differ
from dns_node.wire.rdata import rdata_text
from dns_node.wire.rrset import RRset, WireName


class RecordValue(Struct):
    """The data of one record in three forms: *data* as accepted by change requests, *display* with
    Unicode in names and strings, and split into *fields* for an input form."""

    data: str
    display: str
    fields: list[str]


def describe_value(rrtype: int, rdata: bytes) -> RecordValue:
    """Return *rdata* as zone file text, as Unicode text for display, and as form fields."""
    display = display_rdata(rrtype, rdata)
    return RecordValue(rdata_text(rrtype, rdata), display, value_fields(rrtype, rdata, display))


def add_display(found: RecordSet, owner: WireName, rrset: RRset) -> None:
    """Fill in the display fields of *found*, the API representation of *rrset* at *owner*: the name
    and data in Unicode, and the data split for an input form. A field that would only repeat the
    plain text is left unset."""
    name = display_name(rrset.spelled_owner or owner)
    found.display_name = UNSET if name == found.name else name
    display, fields = [], []
    for rdata, plain in zip(rrset.written_rdatas, found.records, strict=False):
        display.append(display_rdata(rrset.rrtype, rdata) if may_differ(rdata) else plain)
        fields.append(value_fields(rrset.rrtype, rdata, display[-1]))
    found.display = UNSET if display == found.records else display
    found.fields = UNSET if fields == [[text] for text in display] else fields
