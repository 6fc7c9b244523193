"""Creates the certificate for encrypted DNS if there is none, and monitors it."""

from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from typing import Final

from cryptography import x509

from dns_node.config.encrypted_dns_section import EncryptedDns
from dns_node.config.http_section import Http
from dns_node.service.alarms import AlarmKind, Place, Subject, alarm_check
from dns_node.service.node import NodeApi
from dns_node.transports.certificate import explain_missing_chain
from dns_node.transports.quic_keys import explain_unusable_key
from dns_node.transports.server_certificate import ServerCertificate
from dns_node.wire.transport import HTTP3, QUIC

ALARM: Final = AlarmKind("certificate", place=Place("setting", "certificate")).about()

WARNING: Final = timedelta(days=7)
"""An alarm is raised this long before the certificate expires."""


class DnsCertificate:
    """The certificate that this node shows to clients of encrypted DNS."""

    def __init__(self, api: NodeApi):
        self._api, launch = api, api.launch
        self._found: ServerCertificate | None = None
        self._has_quic = any(launch.node.encrypted.get(each.name) for each in (QUIC, HTTP3))
        if any(launch.node.encrypted.values()):
            names = ["localhost", *launch.node.hosts]
            self._found = ServerCertificate(launch.node.data_dir, names, self._section, rng=api.rng)

    @property
    def is_used(self) -> bool:
        """Whether the node has a port for encrypted DNS."""
        return self._found is not None

    def _section(self) -> EncryptedDns | Http:
        settings = self._api.settings
        return settings.encrypted_dns if settings.encrypted_dns.certificate else settings.http

    @alarm_check(may_begin=lambda self: self.is_used)
    def problems(self) -> dict[Subject, str]:
        """Return any problem that would make clients reject the certificate, by alarm subject."""
        return {ALARM: self._find_problem()}

    def _find_problem(self) -> str:
        if self._found is None:
            return ""
        self._found.refresh()
        path = self._section().certificate
        if self._has_quic and path and (why := explain_unusable_key(path)):
            return why
        name, issued = self._api.settings.encrypted_dns.name, self._api.settings.acme
        if self._found.problem or not path:
            # The expiry of the cluster's own certificate has its own alarm.
            is_issued = issued.is_enabled and not path
            return self._found.problem or (_check_name(issued.names, name) if is_issued else "")
        now = datetime.fromtimestamp(self._api.clock.time(), UTC)
        return evaluate(self._found.certificate, name, now) or explain_missing_chain(path)


def evaluate(certificate: x509.Certificate, name: str | None, now: datetime) -> str:
    """Return why clients refuse *certificate* for *name*, or soon will; '' if they don't."""
    end = certificate.not_valid_after_utc
    if end - now < WARNING:
        return f"the certificate for encrypted DNS expires on {end:%Y-%m-%d}. Renew it."
    try:
        found = certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
        names = found.get_values_for_type(x509.DNSName)
    except x509.ExtensionNotFound:
        names = []
    return _check_name(names, name)


def _check_name(names: Sequence[str], name: str | None) -> str:
    host = (name or "").rstrip(".").lower()
    if host and not {host, f"*.{host.partition('.')[2]}"} & {each.lower() for each in names}:
        return (
            f"the certificate for encrypted DNS is not for {host} (encrypted_dns.name), so "
            "clients refuse it."
        )
    return ""
