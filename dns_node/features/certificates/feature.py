"""Declares the components of the certificates feature."""

from dns_node.features.certificates import actions, validation, verbs
from dns_node.features.certificates.tasks import CertificateTasks
from dns_node.service.features import Feature

FEATURE = Feature("certificates", (actions, verbs, validation, CertificateTasks))
