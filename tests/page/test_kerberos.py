"""Updates with Kerberos on the web page."""

import subprocess
from contextlib import ExitStack

import pytest

from tests.end_to_end.cluster import ROOT, Cluster
from tests.end_to_end.ports import free_ports
from tests.end_to_end.realm import PROGRAMS, REALM, Realm
from tests.page.browser import Person

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "npm", *PROGRAMS)]


def test_the_form_lets_the_machines_of_the_realm_change_their_own_names(browser, tmp_path):
    subprocess.run([ROOT / "scripts" / "build-page"], check=True)
    kdc_port, *ports = free_ports(2)
    with Realm(tmp_path, kdc_port) as realm:
        keytab = realm.keytab("dns.keytab", "DNS/ns1.ad.example")
    with ExitStack() as stack:
        own = {"http_loc": f"127.0.0.1:{ports[0]}"}
        settings = {"kerberos": {"keytab": str(keytab)}}
        cluster = Cluster(tmp_path / "cluster", 1, settings=settings, node_settings={0: own})
        stack.callback(cluster.stop)
        cluster.start_all(zones=False)
        person = Person(browser, cluster, ports)
        stack.callback(person.context.close)
        page = person.page
        person.open("access")
        page.get_by_text(f"DNS/ns1.ad.example@{REALM}").wait_for()
        person.click("Let machines change their own names")
        assert not person.find_barriers()
        page.locator("dialog [type=submit]").click()
        page.get_by_text("names self").first.wait_for()
        assert "on ad.example names self" in cluster.done(0, "KERBEROS", f"PC$@{REALM}").out
        assert not person.faults
