"""Alarms about the certificate for encrypted DNS."""

from datetime import UTC, datetime

import pytest
from cryptography import x509

from dns_node.config.http_section import Http
from dns_node.features.serving.dns_certificate import evaluate
from dns_node.transports.server_certificate import FILE_NAME, ServerCertificate
from tests.worlds import WORLD


@pytest.fixture(scope="module")
def certificate(tmp_path_factory):
    """Return a certificate for some names, which ends with the year 2049."""
    directory = tmp_path_factory.mktemp("certificate")
    names = ["dns.example.net", "*.example.org", "192.0.2.1"]
    ServerCertificate(str(directory), names, lambda: Http(None, None, ()), rng=WORLD.rng)
    (found,) = x509.load_pem_x509_certificates((directory / FILE_NAME).read_bytes())
    return found


@pytest.mark.parametrize(
    ("name", "is_good"),
    [
        ("dns.example.net.", True), ("DNS.example.net", True), ("a.example.org.", True),
        (None, True), ("a.example.net.", False), ("a.b.example.org.", False),
    ],
)  # fmt: skip
def test_a_name_that_the_certificate_lacks_is_told(certificate, name, is_good):
    assert (evaluate(certificate, name, datetime(2030, 1, 1, tzinfo=UTC)) == "") == is_good


def test_the_end_of_the_certificate_is_told_a_week_before(certificate):
    assert not evaluate(certificate, None, datetime(2049, 12, 20, tzinfo=UTC))
    assert "2049-12-31" in evaluate(certificate, None, datetime(2049, 12, 25, tzinfo=UTC))
