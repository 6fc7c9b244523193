"""Certificates by the programs that the manual names, with its own lines."""

import pytest

from tests.end_to_end.pages.authority import start_authority
from tests.end_to_end.pages.machine import NEEDS
from tests.end_to_end.pages.reader import Reader

pytestmark = [pytest.mark.slow, pytest.mark.needs(*NEEDS, "curl", "pebble")]


@pytest.mark.needs("certbot")
def test_certbot_gets_a_certificate() -> None:
    with Reader("guides/updates.md") as reader:
        start_authority(reader)
        reader.follow(reader.find("$ ctl ACCOUNT add certbot"))
        reader.save(reader.find("dns_rfc2136_server").text, "/etc/letsencrypt/rfc2136.ini")
        reader.follow(reader.find("certbot certonly"))
        reader.do("openssl x509 -in /etc/letsencrypt/live/www.example.com/cert.pem -noout")


@pytest.mark.needs("lego")
def test_lego_gets_a_certificate_for_all_names() -> None:
    with Reader("guides/powerdns-api.md") as reader:
        start_authority(reader)
        reader.follow(reader.find("$ ctl ACCOUNT add acme"))
        reader.follow(reader.find("export PDNS_API_URL"))
        names = reader.do("openssl x509 -in .lego/certificates/example.com.crt -noout -text")
        assert "DNS:*.example.com" in names


@pytest.mark.needs("acme.sh", "dig")
def test_acme_sh_gets_a_certificate_for_all_names_and_removes_its_proofs() -> None:
    with Reader("guides/powerdns-api.md") as reader:
        start_authority(reader)
        reader.follow(reader.find("$ ctl ACCOUNT add acme"))
        reader.follow(reader.find("export PDNS_Url"))
        names = reader.do("openssl x509 -in ~/.acme.sh/example.com_ecc/fullchain.cer -noout -text")
        assert "DNS:*.example.com" in names
        assert reader.do("dig _acme-challenge.example.com TXT +short") == ""
