"""Single keys and NSEC3 through the PowerDNS API."""

import base64
from contextlib import closing

import dns.dnssec
import dns.zone
import pytest
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from dns_node.features.dnssec import signing_plans
from dns_node.service.keys.parent_ds import FORMER_TTL_S, ParentDs
from dns_node.wire.names import parse_name
from dns_node.wire.rdata import parse_rdata
from dns_node.wire.rrtypes import DS, A
from tests.interfaces.programs import ZONES, Program, rrset
from tests.service.signed_node import DAY_S, SignedNode

NAME = "example.com"
ZONE, WWW = f"{ZONES}/{NAME}.", f"www.{NAME}."
KEYS = f"{ZONE}/cryptokeys"
SECRET = bytes(range(100, 132))
SECRET_TEXT = base64.b64encode(SECRET).decode()
PRIVATE = f"Private-key-format: v1.2\nAlgorithm: 15 (ED25519)\nPrivateKey: {SECRET_TEXT}\n"


class Panel(Program):
    """Manages the keys of one zone."""

    def add(self, keytype, **fields):
        status, key = self.ask("POST", KEYS, {"keytype": keytype, "active": True, **fields})
        assert status == 201, key
        return key["id"]

    def put(self, key, **fields):
        return self.ask("PUT", f"{KEYS}/{key}", {"active": True, **fields})[0]

    def delete(self, key, query=""):
        return self.ask("DELETE", f"{KEYS}/{key}{query}")[0]

    def listed(self):
        return {key["id"]: key for key in self.ask("GET", KEYS)[1]}

    def register(self, key):
        """Give the parent zone the DS record of *key* alone."""
        records = frozenset(parse_rdata(DS, text) for text in self.listed()[key]["ds"])
        self.node.parents[NAME] = ParentDs(records, records, 3600)

    def served(self):
        """Let a new leader work for a day, and validate the zone. Return the tags of the published
        keys, and of those that sign an address."""
        self.node.restart_tasks()
        self.node.wait(DAY_S)
        zone = dns.zone.from_text(self.node.text(NAME), NAME, relativize=False)
        keys = zone.find_rrset(zone.origin, "DNSKEY")
        for name, rrtype in ((zone.origin, "DNSKEY"), (zone.origin, "CDS"), (WWW, "A")):
            data, signatures = zone.find_rrset(name, rrtype), zone.find_rrset(name, "RRSIG", rrtype)
            dns.dnssec.validate(data, signatures, {zone.origin: keys}, now=self.node.now_s)
        assert bytes(5) not in self.node.rdatas(NAME, "CDS")
        return set(map(dns.dnssec.key_id, keys)), {each.key_tag for each in signatures}


@pytest.fixture
def panel(tmp_path, monkeypatch):
    node = SignedNode(tmp_path, monkeypatch)
    node.do(f"ADD: {WWW} 60 A 192.0.2.1")
    yield Panel(node, f"allow all on {NAME}")
    node.close()


@pytest.mark.parametrize("keytypes", [("csk",), ("ksk", "zsk"), ("zsk", "ksk")], ids=" ".join)
@pytest.mark.parametrize("way", ["field", "deletion"])
def test_the_signatures_outlast_a_ds_record_that_was_just_removed(panel, keytypes, way):
    keys = {keytype: panel.add(keytype) for keytype in keytypes}
    assert panel.put(entry := keys.get("csk") or keys["ksk"], active=False) == 422
    if way == "field":
        assert panel.ask("PUT", ZONE, {"dnssec": False})[0] == 204
    else:
        assert {panel.delete(key) for key in keys.values()} == {204}
    panel.node.wait(FORMER_TTL_S)
    assert panel.listed()[entry]["active"] and panel.node.rdatas(NAME, "DNSKEY")
    panel.node.wait(DAY_S)
    assert not panel.listed() and not panel.node.rdatas(NAME, "DNSKEY")


def test_a_zsk_is_published_ahead_and_then_replaces_the_old_one(panel):
    ksk, old = panel.add("ksk"), panel.add("zsk")
    panel.register(ksk)
    new = panel.add("zsk", active=False)
    assert panel.served() == ({ksk, old, new}, {old})
    assert [key for key, shown in panel.listed().items() if "ds" in shown] == [ksk]
    assert panel.put(new) == panel.put(old, active=False) == 204
    assert panel.served() == ({ksk, old, new}, {new})
    assert panel.delete(old) == 204
    assert panel.served() == ({ksk, new}, {new})
    assert panel.put(new, active=False) == 204
    assert panel.served() == ({ksk, new}, {ksk})
    assert panel.delete(new) == 204
    assert panel.served() == ({ksk}, {ksk})


@pytest.mark.parametrize("keytype", ["csk", "ksk"])
def test_the_key_of_the_ds_record_stays_until_the_parent_has_another(panel, keytype):
    zsks = {panel.add("zsk")} if keytype == "ksk" else set()
    panel.register(old := panel.add(keytype))
    assert panel.put(old, active=False) == 422
    new = panel.add(keytype)
    assert panel.delete(old) == panel.put(old, active=False) == 422
    assert panel.put(old, published=False) == 422
    assert panel.served() == ({old, new, *zsks}, zsks or {old, new})
    panel.register(new)
    assert panel.delete(old) == 204
    assert panel.served() == ({new, *zsks}, zsks or {new})


def test_deleting_the_only_key_ends_signing_once_the_ds_record_is_gone(panel):
    panel.register(key := panel.add("csk"))
    assert panel.delete(key) == 204
    assert panel.node.rdatas(NAME, "DNSKEY") and bytes(5) in panel.node.rdatas(NAME, "CDS")
    panel.node.parents[NAME] = ParentDs()
    for _ in range(3):
        panel.node.wait(DAY_S)
    assert not panel.node.rdatas(NAME, "DNSKEY")


def test_an_algorithm_signs_before_and_after_it_is_published(panel):
    old = [panel.add(each) for each in ("ksk", "zsk")]
    panel.register(old[0])
    assert panel.ask("POST", KEYS, {"algorithm": "ecdsa384", "active": False})[0] == 422
    new = [panel.add(each, algorithm="ecdsa384", published=False) for each in ("ksk", "zsk")]
    assert panel.served() == ({*old}, {old[1], new[1]})
    for key in new:
        assert panel.put(key, published=True) == 204
        assert key in set.intersection(*panel.served())
    panel.register(new[0])
    assert [panel.put(key, published=False) for key in old] == [204, 204]
    assert panel.served() == ({*new}, {old[1], new[1]})
    assert [panel.delete(key) for key in old] == [204, 204]
    assert panel.served() == ({*new}, {new[1]})


def test_automatic_and_manual_rollovers_wait_for_each_other(panel):
    ksk, old = panel.add("ksk"), panel.add("zsk")
    panel.node.do(f"DNSSEC {NAME} lifetime 1d zsk")
    new = panel.add("zsk")
    for order in ("roll", "step", "lifetime 2d"):
        assert panel.node.say(f"DNSSEC {NAME} {order}").exit_status
    assert panel.served() == panel.served() == ({ksk, old, new}, {old, new})
    assert panel.delete(old) == 204
    assert len(panel.served()[1] - {new}) == 1
    assert (panel.delete(new), panel.put(new)) == (422, 204)


def test_an_uploaded_key_signs_once_it_is_active_and_stays_secret(panel, tmp_path):
    key = panel.add("csk", privatekey=PRIVATE, active=False)
    panel.node.wait(DAY_S)
    assert not panel.node.rdatas(NAME, "DNSKEY")
    assert panel.put(key) == 204
    assert panel.served() == ({key}, {key})
    public = Ed25519PrivateKey.from_private_bytes(SECRET).public_key().public_bytes_raw()
    assert panel.node.rdatas(NAME, "DNSKEY")[0][4:] == public
    again = panel.raw("POST", KEYS, {"privatekey": PRIVATE})
    assert again.status == 422
    stored = [path.read_bytes() for path in tmp_path.rglob("*") if path.is_file()]
    assert any(public in octets for octets in stored)
    for octets in (*stored, again.octets, panel.raw("GET", f"{KEYS}/{key}").octets):
        assert SECRET not in octets and SECRET_TEXT.encode() not in octets


@pytest.mark.parametrize("is_large", [False, pytest.param(True, marks=pytest.mark.long)])
def test_a_deleted_last_key_does_not_come_back(panel, monkeypatch, is_large):
    key = panel.add("csk")
    if is_large:
        monkeypatch.setattr(signing_plans, "SIGNED_AT_ONCE", 0)
    panel.node.parents[NAME] = ParentDs(problem="nobody answers")
    assert (panel.put(key, active=False), panel.delete(key, "?force=true")) == (422, 204)
    panel.node.say(f"UNDO {panel.node.store.shared_snapshot().revision()} force")
    assert not panel.listed() and not panel.node.rdatas(NAME, "DNSKEY")
    spare = panel.add("zsk", active=False)
    assert panel.ask("PUT", ZONE, {"dnssec": True})[0] == 204
    published, signing = panel.served()
    assert published - signing == {spare} and key not in published


def test_a_view_follows_the_keys_of_its_zone(panel):
    admin = Program(panel.node, "allow all", name="admin")
    admin.ask("PUT", "/api/v1/servers/localhost/networks/10.0.0.0/8", {"view": "office"})
    variant = {"name": f"{NAME}..office", "kind": "Native", "rrsets": [rrset(WWW, "A", "10.0.0.1")]}
    assert admin.ask("POST", ZONES, variant)[0] == 201
    _, zsk, _ = panel.add("ksk"), panel.add("zsk"), panel.add("zsk", active=False)
    with panel.node.store.snapshot() as snapshot:
        (overlay,) = snapshot.zone(parse_name(NAME)).overlays
        signatures = snapshot.node(overlay.published_id, parse_name(WWW))[A].signatures
    assert [int.from_bytes(each[16:18]) for each in signatures] == [zsk]


def test_fields_are_applied_or_refused(panel):
    for fields in (
        {"keytype": "key"}, {"algorithm": "rsasha1"}, {"bits": 384}, {"active": []},
        {"algorithm": 8, "bits": 65536}, {"privatekey": "x"}, {"published": False},
        {"privatekey": PRIVATE, "algorithm": 13}, {"privatekey": PRIVATE * 2}, {"flags": 385},
    ):  # fmt: skip
        assert panel.ask("POST", KEYS, fields)[0] == 422, fields
    key = panel.add("ksk", algorithm="rsasha512", bits=1280)
    shown = [(k["id"], k["algorithm"], k["bits"]) for k in panel.listed().values()]
    assert shown == [(key, "RSASHA512", 1280)]


def test_an_account_that_only_edits_records_can_not_change_keys(panel):
    key, editor = panel.add("csk"), Panel(panel.node, f"allow update on {NAME}", name="editor")
    assert editor.ask("POST", KEYS, {})[0] == editor.put(key) == editor.delete(key) == 403
    assert editor.ask("PUT", ZONE, {"nsec3param": "1 0 0 -"})[0] == 403


def test_nsec3_parameters_are_applied_or_refused(panel):
    assert panel.ask("PUT", ZONE, {"nsec3param": "1 0 0 -"})[0] == 422
    for fields in ({"nsec3param": "1 0 1 ab"}, {"nsec3narrow": True}):
        assert panel.ask("PUT", ZONE, {"dnssec": True, **fields})[0] == 422
    assert not panel.listed()
    for text in ("1 1 0 -", "1 0 0 -", ""):
        assert panel.ask("PUT", ZONE, {"dnssec": True, "nsec3param": text})[0] == 204
        assert panel.ask("GET", ZONE)[1]["nsec3param"] == text
        assert bool(panel.node.rdatas(NAME, "NSEC3PARAM")) == bool(text)


def test_a_zone_that_was_signed_elsewhere_is_taken_over_key_by_key(panel, tmp_path, monkeypatch):
    uploads = {"ksk": PRIVATE, "zsk": PRIVATE.replace(SECRET_TEXT, f"{'A' * 43}=")}
    (tmp_path / "former").mkdir()
    with closing(SignedNode(tmp_path / "former", monkeypatch)) as node:
        node.do(f"ADD: {WWW} 60 A 192.0.2.1")
        former = Panel(node, "allow all")
        ksk, zsk = (former.add(keytype, privatekey=text) for keytype, text in uploads.items())
        panel.node.load(NAME, node.nodes(NAME))
    assert panel.node.state(NAME).is_elsewhere and panel.ask("POST", KEYS, {})[0] == 422
    for keytype, text in uploads.items():
        panel.add(keytype, privatekey=text)
        assert panel.listed().keys() == {ksk, zsk}
    assert panel.served() == ({ksk, zsk}, {zsk})


def test_signing_ends_and_resumes_with_the_field_of_the_zone(panel):
    panel.register(key := panel.add("csk"))
    assert panel.ask("PUT", ZONE, {"dnssec": False})[0] == 204
    assert panel.node.rdatas(NAME, "CDS") == (bytes(5),)
    assert panel.ask("PUT", ZONE, {"dnssec": True})[0] == 204
    assert panel.served() == ({key}, {key})


def test_force_ends_signing_without_the_parent(panel):
    panel.register(panel.add("csk"))
    assert panel.ask("PUT", f"{ZONE}?force=true", {"dnssec": False})[0] == 204
    assert panel.ask("GET", ZONE)[1]["dnssec"] is False


def test_a_zsk_stays_published_while_caches_may_have_its_signatures(panel):
    ksk, old = panel.add("ksk"), panel.add("zsk")
    panel.register(ksk)
    new = panel.add("zsk", active=False)
    panel.node.wait(DAY_S)
    assert panel.delete(old) == 422
    assert panel.put(new) == 204
    assert panel.delete(old) == panel.put(old, published=False) == 422
    assert panel.served() == ({ksk, old, new}, {old, new})
    assert panel.delete(old) == 204
    assert panel.delete(new, "?force=true") == 204
