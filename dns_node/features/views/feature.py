"""Declares the components of the views feature."""

from dns_node.features.views import (
    actions,
    guard,
    nesting,
    privacy,
    private_names,
    renaming,
    versions,
)
from dns_node.features.views.geo_database import GeoWatch
from dns_node.features.views.privacy import PrivacyRecorder
from dns_node.features.views.renaming import ViewIndexer
from dns_node.service.features import Feature

FEATURE = Feature(
    "views",
    (
        actions,
        guard,
        nesting,
        renaming,
        private_names,
        privacy,
        versions,
        GeoWatch,
        ViewIndexer,
        PrivacyRecorder,
    ),
)
