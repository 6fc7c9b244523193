"""Declares the records feature and its components."""

from dns_node.features.records import (
    actions,
    change_verbs,
    changes,
    entries,
    entry_search,
    hiding_guard,
    lowered_ttls,
    record_verbs,
    search_verb,
    served_addresses,
    zone_states,
    zone_text,
    zones,
)
from dns_node.features.records.actions import RecordListing
from dns_node.features.records.name_server_reminder import NameServerWatch
from dns_node.features.records.zones import ZoneListing
from dns_node.service.features import Feature

FEATURE = Feature(
    "records",
    (
        change_verbs,
        record_verbs,
        search_verb,
        search_verb.Search,
        served_addresses,
        hiding_guard,
        RecordListing,
        actions,
        changes.Changes,
        changes,
        entries,
        entry_search,
        zone_text,
        zones,
        zone_states,
        lowered_ttls,
        NameServerWatch,
        ZoneListing,
    ),
)
