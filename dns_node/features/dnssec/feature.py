"""Declares the parts of the ``dnssec`` feature."""

from dns_node.features.dnssec import guards, other_signers, verbs, zone_verification
from dns_node.features.dnssec.actions import SigningActions
from dns_node.features.dnssec.renewal import SignatureRenewer
from dns_node.features.dnssec.rollovers import RolloverSteps
from dns_node.features.dnssec.signal_updates import SignalPublisher
from dns_node.features.dnssec.step_findings import StepFindings
from dns_node.features.dnssec.validity_watch import ValidityCheck
from dns_node.service.features import Feature

FEATURE = Feature(
    "dnssec",
    (
        SigningActions,
        guards,
        other_signers,
        verbs,
        zone_verification,
        ValidityCheck,
        SignatureRenewer,
        RolloverSteps,
        StepFindings,
        SignalPublisher,
    ),
)
