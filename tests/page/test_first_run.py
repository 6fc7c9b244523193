"""The first run on a phone, in a network of its own."""

import subprocess
from contextlib import ExitStack

import dns.message
import dns.rcode
import pytest

from tests.end_to_end.cluster import ROOT, Cluster
from tests.end_to_end.hierarchy.namespace import Namespace
from tests.page.browser import CHROMIUM, Person

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "npm", "root", "netns")]
NODE, TABLET = "192.168.1.2", "192.168.1.20"
LIST = "http://127.0.0.1:9/ads,trackers.txt"


@pytest.fixture
def home(browser, tmp_path):
    """Somebody at the page of a new node, and the socket of a tablet in its network."""
    subprocess.run([ROOT / "scripts" / "build-page"], check=True)
    with Namespace() as server, Namespace() as tablet, ExitStack() as stack:
        server.run(*f"ip link add lan type veth peer name lan netns {tablet.pid}".split())
        for space, address in ((server, NODE), (tablet, TABLET)):
            space.run("ip", "-b", "-", given=f"address add {address}/24 dev lan\nlink set lan up\n")
        places = {"query_loc": f"{NODE}:53", "http_loc": "127.0.0.1:8080"}
        cluster = Cluster(tmp_path, nodes=1, node_settings={0: places})
        del cluster.config["access"]
        cluster.write_config()
        cluster.wrapper = list(server.prefix)
        stack.callback(cluster.stop)
        cluster.start_all(zones=False)
        program = tmp_path / "browser"
        words = " ".join((*server.prefix, CHROMIUM["executable_path"]))
        program.write_text(f'#!/bin/sh\nexec {words} "$@"\n')
        program.chmod(0o755)
        inside = browser.browser_type.launch(**CHROMIUM | {"executable_path": program})
        stack.callback(inside.close)
        person = Person(inside, cluster, [8080], viewport={"width": 390, "height": 844})
        yield person, stack.enter_context(tablet.socket())


def rcode_for(tablet):
    tablet.settimeout(20)
    tablet.sendto(dns.message.make_query("localhost", "A").to_wire(), (NODE, 53))
    return dns.message.from_wire(tablet.recv(4096)).rcode()


def test_a_refused_tablet_is_shown_and_arrives_after_the_setup(home):
    person, tablet = home
    page = person.page
    assert rcode_for(tablet) == dns.rcode.REFUSED
    page.reload()
    page.locator(".refused-clients", has_text=TABLET).wait_for()
    assert page.locator(".health.warning").count() == 1
    person.click(page.locator(".purposes button").first)
    person.click(page.locator(".refused-clients .main"))
    page.locator(".refused-clients").wait_for(state="detached")
    assert rcode_for(tablet) == dns.rcode.NOERROR
    page.locator("[name=log]").check()
    page.locator(".setup [name=upstream]").select_option("other")
    page.locator(".setup [name=servers]").fill("127.0.0.1:9")
    page.locator(".setup [name=list]").select_option("other")
    page.locator(".setup [name=address]").fill(LIST)
    assert person.find_barriers() == []
    person.click(page.locator(".setup [type=submit]"))
    page.locator(".setup [role=alert]", has_text="127.0.0.1").wait_for()
    page.locator(".setup [name=upstream]").select_option("quad9")
    person.click(page.locator(".setup [type=submit]").first)
    page.locator(".setup [role=alert]", has_text="quad9").wait_for()  # This network has no way out.
    assert "quad9" not in person.cluster.done(0, "SETTINGS").out
    person.click(page.locator(".setup [name=force]"))
    page.locator(".setup pre", has_text=NODE).wait_for()
    page.reload()
    page.locator(".arrived", has_text=TABLET).wait_for()
    assert page.locator(".home").evaluate("it => it.scrollWidth <= it.clientWidth")
    settings = "\n".join(person.cluster.done(0, "SETTINGS").lines)
    assert all(word in settings for word in ("quad9", LIST, "keep_queries"))
    assert not person.faults
