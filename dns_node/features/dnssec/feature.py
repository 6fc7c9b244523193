"""Declares the parts of the ``dnssec`` feature."""

from dns_node.features.dnssec import actions, other_signers, verbs
from dns_node.features.dnssec.expiry_alarm import SignatureExpiry
from dns_node.features.dnssec.renewal import SignatureRenewer
from dns_node.features.dnssec.signal_updates import SignalPublisher
from dns_node.service.features import Feature

FEATURE = Feature(
    "dnssec", (actions, other_signers, verbs, SignatureExpiry, SignatureRenewer, SignalPublisher)
)
