"""A dnsmasq with many routed domains is imported into a node with two workers."""

import re
from contextlib import ExitStack
from io import StringIO

import pytest

from dns_node.interfaces.console.ctl import run_ctl
from tests.end_to_end.old_resolvers.home import Home, OldResolver, ask
from tests.end_to_end.test_moving_resolvers import RESOLVED, ROUTED
from tests.resolver.pipeline.upstream import Upstream
from tests.worlds import WORLD

pytestmark = [pytest.mark.long, pytest.mark.needs("dnsmasq")]

HEAD = "port=PORT listen-address=127.0.0.1 bind-interfaces no-resolv no-hosts pid-file= user=root"
UNUSUAL = ["lab.test", "sub.lan", "ad.hosted.example"]
DOMAINS = [*UNUSUAL, *(f"d{number}.example" for number in range(600))]


def check_forward_zones(home):
    def take(numbers):
        zones = (f"zone f{n}.example {{ type forward; forwarders {{ ::1; }}; }};" for n in numbers)
        exempt = "zone dnsbl.example { type forward; forwarders { }; };"
        return home.take(
            "named.conf", f"options {{ forwarders {{ ::1; }}; }}; {exempt} {' '.join(zones)}"
        )

    report = take(range(300))
    assert '"kind": "recursive"' in report
    name = re.search(r"@[\w-]+", report)[0]
    home.cluster.done(0, f"ROUTE exclude {name} f1.example")
    take(range(1, 301))
    listed = home.cluster.done(0, f"ROUTE domains {name}").out.split()
    assert set(listed) == {f"f{n}.example" for n in range(2, 301)}


def test_routes_answer_as_in_dnsmasq_and_follow_later_changes(tmp_path):
    def wait_for(**answers):
        clients = [f"127.0.0.{number}" for number in range(1, 9)]
        home.wait_for(
            {(f"{one}.example", each): answers[one] for one in answers for each in clients}
        )

    with Upstream() as upstream, Upstream() as router, ExitStack() as stack:
        router.address = "192.0.2.2"
        home = Home(tmp_path, upstream)
        home.cluster.config["workers"] = 2
        home.cluster.write_config()
        stack.callback(home.cluster.stop)
        home.cluster.start_all(zones=False)
        home.cluster.done(0, "ADD: www.hosted.example A 192.0.2.9")
        lines = [*HEAD.split(), f"server=127.0.0.1#{upstream.port}", "local=/lan/"]
        lines += [f"server=/{each}/127.0.0.1#{router.port}" for each in ("", *DOMAINS)]
        text = "\n".join([*lines, "server=/www.d7.example/#"])
        old = OldResolver(tmp_path / "old", "dnsmasq.conf", text, awaited="lan")
        old.start()
        stack.callback(old.stop)
        text = old.file.read_text()
        home.take("dnsmasq.conf", text)
        wait_for(d1=ROUTED, d2=ROUTED, new=RESOLVED)
        names = ["pc.lan", "xd1.example", *(f"www.{each}" for each in DOMAINS[:20])]
        assert {n: ask(home.port, n) for n in names} == {n: ask(old.port, n) for n in names}

        home.cluster.done(0, "ROUTE remove d1.example")
        wait_for(d1=RESOLVED)
        home.take(
            "dnsmasq.conf", text.replace("/d2.example/", "/new.example/"), "--server", "dnsmasq"
        )
        wait_for(d1=RESOLVED, d2=RESOLVED, d3=ROUTED, new=ROUTED)

        check_forward_zones(home)

        # A long line is either taken whole or refused.
        for gap, status in ((3 << 20, 0), (5 << 20, 1)):
            lines = iter([f"ROUTE include @long a.example{',' * gap}b{status}.example"])
            data_dir, out = str(home.cluster.data_dir(0)), StringIO()
            assert min(1, run_ctl(data_dir, ["-"], out, out, lines, world=WORLD)) == status
        assert home.cluster.done(0, "ROUTE domains @long").out.split() == [
            "a.example",
            "b0.example",
        ]

        home.cluster.done(0, "SETTINGS recursion.validation true")
        home.cluster.stop()
        home.cluster.start_all(zones=False)
        assert ask(home.port, "d99.example") == ROUTED
        assert ask(home.port, "printer")[0] == "NOERROR"
        assert "printer" in str(router.asked).lower()
        assert "printer" not in str(upstream.asked).lower()
