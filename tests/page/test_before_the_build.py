"""A new user opens the login link while the page is still being built."""

import shutil
import subprocess

import pytest

from tests.end_to_end.cluster import ROOT, Cluster
from tests.end_to_end.ports import free_ports
from tests.page.conftest import RESOLVER

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "npm")]


def test_a_login_link_leads_to_the_page_once_it_is_built(browser, tmp_path, request):
    subprocess.run([ROOT / "scripts" / "build-page"], check=True)
    package = tmp_path / "checkout" / "dns_node"
    shutil.copytree(ROOT / "dns_node", package, ignore=shutil.ignore_patterns("*.so", "*.pyc.*"))
    built = (package / "page").rename(tmp_path / "page")
    http = {"http_loc": f"127.0.0.1:{free_ports(1)[0]}"}
    cluster = Cluster(tmp_path, nodes=1, settings={"recursion": RESOLVER}, node_settings={0: http})
    request.addfinalizer(cluster.stop)
    cluster.releases[0] = package.parent
    cluster.start_all(zones=False)

    tab = browser.new_page()
    assert "/page.js" not in tab.goto(cluster.done(0, "LOGIN").lines[0]).text()
    built.rename(package / "page")
    tab.get_by_role("button", name="Log in as admin").click()
    tab.wait_for_selector(".bar nav")
