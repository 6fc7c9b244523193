"""A search finds the addresses in a network, and an address in any spelling."""

from contextlib import closing
from urllib.parse import quote

import pytest

from tests.features.local_names.test_actions import do
from tests.features.records.test_many_zones import hoster
from tests.interfaces.fake_node import ask, session_at
from tests.interfaces.http.conftest import Client

RECORDS = (
    "low A 10.1.20.0", "high A 10.1.20.255", "high A 10.1.21.0", "out A 10.1.19.255",
    "six AAAA 2001:db8:0:1::a", "other AAAA 2001:db8:0:2::a", "alias CNAME 10.1.20.1.example.",
    'spf TXT "v=spf1 ip4:10.1.20.7 ip6:2001:db8:0:1::b -all"', 'range TXT "172.16.0.0/12"',
)  # fmt: skip


@pytest.fixture(scope="module")
def reader(tmp_path_factory):
    """A client of a node whose last zone, after many others, has the `RECORDS`."""
    with closing(hoster(tmp_path_factory.mktemp("n"), 20)) as node:
        do(node, "ADD: z.test TXT here", "LOCAL set nas 10.1.20.9")
        do(node, *(f"ADD: {each.replace(' ', '.z.test ', 1)}" for each in RECORDS))
        yield Client(node, "allow read", name="reader")


@pytest.mark.parametrize(
    ("word", "names"),
    [
        ("10.1.20.0/24", "high low spf"),
        ("10.1.20.77/255.255.255.0", "high low spf"),
        ("10.1.20.128/25", "high"),
        ("10.1/16", "high low out spf"),
        ("010.001.020.255", "high"),
        ("2001:DB8:0:1::/64", "six spf"),
        ("2001:db8::/32", "other six spf"),
        ("2001:0db8:0000:0001:0000:0000:0000:000A", "six"),
        ("[2001:db8::1:0:0:0:a]", "six"),
        ("172.16.0.0/12", "range"),
        ("10.2.0.0/16", ""),
    ],
)
def test_every_interface_finds_the_same_names(reader, word, names):
    for parameter in ("search", "content"):
        found = reader.ask("GET", f"/v1/records?{parameter}={quote(word)}")[1]["rrsets"]
        assert [each["name"].split(".")[0] for each in found] == names.split()
    lines = do(reader.node, f"SEARCH {word}").split()
    assert {each.split(".")[0] for each in lines if each.endswith(".z.test.")} == {*names.split()}


def test_the_console_prints_only_the_addresses_in_the_network_and_also_local_names(reader):
    text = do(reader.node, "SEARCH 10.1.20.0/24")
    assert "10.1.20.255" in text and "10.1.20.9" in text and "10.1.21.0" not in text


@pytest.mark.parametrize("word", ["10.1.20.0/33", "10.1.300.0/24", "2001:db8::/129"])
def test_an_invalid_network_is_refused(reader, word):
    assert ask(session_at(reader.node), f"SEARCH {word}").exit_status != 0
    assert reader.ask("GET", f"/v1/records?search={word}")[0] in (400, 422)
