"""Which of the old server's DNSSEC keys an import takes over."""

import base64
from pathlib import Path

import pytest

from dns_node.diagnostics.errors import InputError
from dns_node.dns.dnssec.records import key_tag
from dns_node.dns.dnssec.signing import read_key
from dns_node.integrations.importing.knot.kasp import KaspDatabase, KaspKeys, parse_lifetimes
from dns_node.integrations.importing.signed_zones import UnusableKeys, plan_takeover
from dns_node.integrations.importing.source import Folder, open_configuration
from dns_node.integrations.importing.zone_plan import read_zone
from dns_node.wire.names import parse_name

NOW_S = 1_800_000_000
PAST, FUTURE = "20200101000000", "20400101000000"


def write_key(root: Path, number: int, flags: int, times: str = "", state: str = "") -> Path:
    secret, stem = bytes([number]) * 32, root / f"Ka.example.+015+{number:05}"
    public, private = (
        base64.b64encode(x).decode() for x in (read_key(15, secret).dnskey[4:], secret)
    )
    texts = {
        "key": f"; A key\na.example. 3600 IN DNSKEY {flags} 3 15 {public}\n",
        "private": f"Private-key-format: v1.3\nAlgorithm: 15\nPrivateKey: {private}\n{times}\n",
        "state": state,
    }
    for suffix, text in texts.items():
        Path(f"{stem}.{suffix}").write_text(text, encoding="utf-8-sig", newline="\r\n")
    return Path(f"{stem}.private")


def plan(root: Path, policy: str = ""):
    """Return the takeover and the warnings for a zone with a KSK, and the keys in *root*."""
    write_key(root, 1, 257)
    (root / "db").write_text("$TTL 60\n@ SOA ns.b. h.b. 1 60 60 60 60\n@ NS ns.b.\n")
    (root / "named.conf").write_text(
        'zone "A.example" { type primary; file "db"; dnssec-policy p; };'
        f"dnssec-policy p {{ {policy} }};"
    )
    source = open_configuration(str(root / "named.conf"), str(root), None)
    [zone] = source.configuration.zones
    return plan_takeover(read_zone(zone, source.read), source.files, NOW_S)[1:]


@pytest.mark.parametrize(
    ("times", "state", "published", "active"),
    [
        (f"Activate: {PAST}", "", 2, 2),
        (f"Created: {PAST}", "", 1, 1),
        (f"Publish: {PAST}\nActivate: {FUTURE}", "", 2, 1),
        (f"Activate: {PAST}\nInactive: {PAST}", "", 2, 1),
        (f"Activate: {PAST}\nDelete: {PAST}", "", 1, 1),
        (f"Activate: {PAST}", "DNSKEYState: rumoured\nZRRSIGState: hidden", 2, 1),
        (f"Delete: {PAST}", "DNSKEYState: omnipresent\nZRRSIGState: omnipresent", 2, 2),
    ],
)
def test_the_state_decides_and_otherwise_the_times(tmp_path, times, state, published, active):
    write_key(tmp_path, 2, 256, times, state)
    takeover, _ = plan(tmp_path)
    assert (len(takeover.keys.published), len(takeover.keys.active)) == (published, active)


def test_a_missing_private_key_is_named(tmp_path):
    path = write_key(tmp_path, 2, 256)
    path.unlink()
    unusable, _ = plan(tmp_path)
    [refusal] = unusable.refusals()
    assert path.name in refusal.what


def test_the_key_tag_in_the_file_name_replaces_a_missing_public_file(tmp_path):
    path = write_key(tmp_path, 2, 256)
    path.with_suffix(".key").unlink()
    assert isinstance(plan(tmp_path)[0], UnusableKeys)
    zsk = b"\1\0" + read_key(15, b"\2" * 32).dnskey[2:]
    path.rename(tmp_path / f"Ka.example.+015+{key_tag(zsk):05}.private")
    assert zsk in plan(tmp_path)[0].keys.published


def test_no_key_is_chosen_during_a_ksk_rollover(tmp_path):
    write_key(tmp_path, 2, 257, f"Publish: {PAST}")
    assert isinstance(plan(tmp_path)[0], UnusableKeys)


def test_a_damaged_kasp_database_is_refused(tmp_path):
    (tmp_path / "data.mdb").write_bytes(b"damaged" * 2000)
    store = KaspKeys(KaspDatabase(str(tmp_path)), "keys", "nsec")
    with pytest.raises(InputError):
        store.read(parse_name("a.example."), Folder(), NOW_S)


@pytest.mark.parametrize(
    ("lifetime", "days"),
    [("P1Y", 365), ("p2m3d", 65), ("P2W", 14), ("PT2880M", 2), ("90d", 90), ("60", 1)],
)
def test_the_keys_keep_the_lifetimes_of_their_policy(tmp_path, lifetime, days):
    write_key(tmp_path, 2, 256)
    ksk, zsk = "ksk lifetime unlimited", f"zsk key-directory lifetime {lifetime}"
    policy = f"keys {{ {ksk} algorithm 15; {zsk} algorithm 15; }};"
    assert plan(tmp_path, policy)[0].lifetime_orders == [f"lifetime {days * 86_400}s zsk"]
    assert not plan(tmp_path, f"{policy} manual-mode yes;")[0].lifetime_orders


def test_a_combined_key_of_knot_has_the_lifetime_of_the_ksk():
    assert dict(parse_lifetimes("", "2d", "0")) == {"csk": 172_800, "ksk": 172_800, "zsk": 0}
