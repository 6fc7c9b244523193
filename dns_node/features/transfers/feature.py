"""Declares the transfers feature and its components."""

from dns_node.features.transfers import (
    actions,
    awaited_zones,
    conversion,
    deletion,
    primaries,
    promotion,
    setting_warnings,
)
from dns_node.features.transfers.actions import SecondaryZoneActions
from dns_node.features.transfers.catalog_zone import CatalogUpdater
from dns_node.features.transfers.exchange import TransferServer
from dns_node.features.transfers.notify import NotifiedServers
from dns_node.features.transfers.notify_requests import NotifyRequests
from dns_node.features.transfers.secondary_listing import SecondaryListing
from dns_node.features.transfers.secondary_serials import SecondarySerials
from dns_node.features.transfers.secondary_servers import SecondaryServerActions
from dns_node.features.transfers.secondary_zones import SecondaryZones
from dns_node.features.transfers.view_serials import ViewSerials
from dns_node.service.features import Feature

FEATURE = Feature(
    "transfers",
    (
        actions,
        awaited_zones,
        conversion,
        deletion,
        primaries,
        promotion,
        setting_warnings,
        TransferServer,
        SecondaryZones,
        SecondaryListing,
        CatalogUpdater,
        ViewSerials,
        NotifiedServers,
        SecondarySerials,
        NotifyRequests,
        SecondaryServerActions,
        SecondaryZoneActions,
    ),
)
