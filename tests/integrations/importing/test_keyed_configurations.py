"""What `nsd.conf` and `knot.conf` say, as operators write them."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.diagnostics.errors import InputError
from dns_node.integrations.importing.knot.knot_conf import read_knot_conf
from dns_node.integrations.importing.model.configuration import Grant, OtherServer
from dns_node.integrations.importing.model.keyed_lines import read_blocks
from dns_node.integrations.importing.nsd.nsd_conf import SECTIONS, read_nsd_conf
from dns_node.transfers.tsig_key import TsigKeyText
from tests.integrations.importing.test_named_conf import read as read_file
from tests.integrations.importing.test_named_conf import texts, zones_of

SECRET = "c2VjcmV0IG9mIHRoZSB0ZXN0cw=="


def read(path):
    return read_file(path.replace("[t]", "t"))


def test_nsd_has_zones_in_sections_patterns_and_its_own_list():
    found = read_nsd_conf("/etc/nsd/nsd.conf", read)
    zones = zones_of(found)
    assert {name: zone.file for name, zone in zones.items()} == {
        "example.com.": "/srv/zones/com/e/example.com.zone",
        "example.org.": "/srv/zones/special/org",
        "partner.example.": "",
        "blocked.example.": "/srv/zones/blocked",
        "shop.example.net.": "/srv/zones/net/s/shop.example.net.zone",
    }
    assert found.keys == (TsigKeyText("axfr.key.", "hmac-sha256", SECRET),)
    assert found.settings == {"query_loc": ["192.0.2.53:53", "[2001:db8::53]:5353"]}
    assert zones["example.com."].grants == (
        Grant("transfer", ("198.51.100.0/24",), "axfr.key."),
        Grant("transfer", ("203.0.113.4/30", "2001:db8::/32")),
    )
    assert zones["example.com."].notified == (OtherServer("198.51.100.2"),)
    assert zones["example.org."].grants == (Grant("transfer"),)
    assert zones["partner.example."].primaries == (OtherServer("203.0.113.1", 5300, "axfr.key."),)
    assert [problem.where for problem in found.left] == ["/etc/nsd/partners.conf:6"]
    assert not zones["blocked.example."].grants


def test_knot_has_zones_with_templates():
    found = read_knot_conf("/etc/knot/knot.conf", read)
    zones = zones_of(found)
    assert {name: zone.file for name, zone in zones.items()} == {
        "example.com.": "/var/lib/knot/zones/example.com.zone",
        "example.org.": "/srv/ex/example.org.signed",
        "0/25.2.0.192.in-addr.arpa.": "/var/lib/knot/zones/0_25.2.0.192.in-addr.arpa.zone",
        "dyn.example.": "/srv/dyn",
        "partner.example.": "",
    }
    assert found.keys[0] == TsigKeyText("axfr", "hmac-sha512", SECRET)
    assert found.settings == {"query_loc": ["0.0.0.0:53", "[::]:53", "192.0.2.53:5353"]}
    assert zones["partner.example."].primaries == (
        OtherServer("203.0.113.1", 53, "axfr"), OtherServer("2001:db8::1", 5300, "axfr"),
    )  # fmt: skip
    assert zones["example.com."].grants == (Grant("transfer", ("198.51.100.2", "198.51.100.3")),)
    assert zones["dyn.example."].grants == tuple(
        Grant("update", ("10.0.0.0/8",), key, types=("TXT",)) for key in ("acme", "dhcp")
    ) + tuple(
        Grant(verb, ("192.0.2.66",), is_denial=True) for verb in ("transfer", "update", "notify")
    )
    words = ["example.org.", "owners"]
    assert [word for word in words for problem in found.left if word in problem.what] == words


@pytest.mark.parametrize(("text", "place"), [
    ("name: x", "/main:1"),
    ("zone:\n  name: x\n\n  include-pattern: lost", "/main:1"),
    ('zone:\n  name: "x', "/main:2"),
    ("include: main", "/main"),
])  # fmt: skip
def test_mistakes_have_a_place(text, place):
    def read(path):
        return [] if "[" in path else texts(main=text)(path)

    with pytest.raises(InputError) as error:
        read_nsd_conf("/main", read)
    assert error.value.problems[0].where == place


@given(st.text(alphabet="zone: -[],\"'#\nkey", max_size=60))
def test_any_text_is_read_or_refused(text):
    try:
        read_blocks("main", texts(main=text), SECTIONS)
    except InputError as error:
        assert error.problems[0].where.startswith("main:")
