"""Declares the serving feature and its components."""

from dns_node.features.serving import verbs
from dns_node.features.serving.actions import CookieActions
from dns_node.features.serving.dns_certificate import DnsCertificate
from dns_node.features.serving.hanging_workers import HangingWorkers
from dns_node.features.serving.key_rotation import KeyRotation
from dns_node.features.serving.missing_addresses import MissingAddresses
from dns_node.features.serving.protection import Protection
from dns_node.features.serving.worker_keeper import WorkerManager
from dns_node.service.features import Feature

FEATURE = Feature(
    "serving",
    (
        verbs,
        Protection,
        WorkerManager,
        HangingWorkers,
        MissingAddresses,
        DnsCertificate,
        CookieActions,
        KeyRotation,
    ),
)
