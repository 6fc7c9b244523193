"""The cluster's certificate on the web page."""

import subprocess
from contextlib import ExitStack

import pytest

from tests.end_to_end.cluster import ROOT, Cluster
from tests.end_to_end.ports import free_ports
from tests.features.certificates.authority import Authority
from tests.page.browser import Person

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "npm", "pebble")]


def test_a_certificate_is_set_up_and_turned_off(browser, tmp_path):
    subprocess.run([ROOT / "scripts" / "build-page"], check=True)
    with ExitStack() as stack:
        authority, ports = Authority(tmp_path, 86_400), free_ports(1)
        stack.callback(authority.stop)
        cluster = Cluster(tmp_path, 1, node_settings={0: {"http_loc": f"127.0.0.1:{ports[0]}"}})
        stack.callback(cluster.stop)
        cluster.variables[0] = {"SSL_CERT_FILE": authority.trusted}
        cluster.start_all(zones=False).done(0, "ADD: dns.a.test A 192.0.2.1")
        person = Person(browser, cluster, ports)
        stack.callback(person.context.close)
        page = person.page
        person.open("cluster")
        person.click("Get a certificate")
        page.locator("[name=names]").fill("dns.b.test")
        assert "letsencrypt.org" in page.locator("[name=directory]").input_value()
        page.locator("dialog select").select_option("")
        page.locator("[name=directory]:placeholder-shown").fill(authority.url)
        person.click("Save")
        page.locator("dialog").get_by_text("_acme-challenge.dns.b.test").first.wait_for()
        assert not person.find_barriers()
        page.locator("[name=names]").fill("dns.a.test, *.dns.a.test")
        person.click("Save")
        page.get_by_text("Pebble Intermediate").wait_for(timeout=60_000)
        person.click("Turn off")
        person.answer()
        page.get_by_role("button", name="Get a certificate").wait_for()
        assert not person.faults
