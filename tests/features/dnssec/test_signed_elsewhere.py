"""Zones that other programs have signed get an alarm if dnssec-verify rejects them."""

import base64
import re
import shlex
import subprocess
import time
from contextlib import closing
from functools import cache

import dns.dnssec
import dns.query
import dns.rdataset
import dns.zone
import pytest
from cryptography.hazmat.primitives.serialization import load_der_private_key

from dns_node.dns.dnssec.signing import read_key
from dns_node.features.dnssec.validity_faults import SIGN_AGAIN
from dns_node.features.dnssec.validity_watch import ValidityCheck
from dns_node.features.zone_files.managed_files import ManagedFiles
from tests.end_to_end.powerdns_server import PowerDns
from tests.service.background import run_tasks
from tests.service.signed_node import DAY_S, SignedNode
from tests.worlds import WORLD

pytestmark = [
    pytest.mark.long,
    pytest.mark.needs("dnssec-keygen", "dnssec-signzone", "dnssec-verify"),
]

ZONE = "z.example."
DS = f"1 13 2 {'ab' * 32}"
CONTENTS = f"""$ORIGIN {ZONE}
$TTL 300
@ 3600 SOA ns me 1 3600 600 86400 300
@ NS ns
@ MX 10 Mail
ns A 192.0.2.1
Mail A 192.0.2.2
www A 192.0.2.3
www A 192.0.2.4
www TXT text
www HTTPS 1 Mail
alias CNAME WWW
moved DNAME Other.example.
*.wild A 192.0.2.5
a.b.deep A 192.0.2.6
c.b.deep A 192.0.2.6
secure NS ns.secure
secure DS {DS}
ns.secure A 192.0.2.7
insecure NS insecure
insecure A 192.0.2.8
hidden.insecure TXT text
only.cuts NS ns.other.example.
a.mixed NS ns.other.example.
b.mixed A 192.0.2.9
zzz A 192.0.2.10
"""
KEYS = ("-a 13 -f KSK", "-a 13")
BIND = {
    "nsec": ("", KEYS),
    "nsec3": ("-3 -", KEYS),
    "opt-out": ("-3 - -A", KEYS),
    "salted": ("-3 aabb -H 5", KEYS),
    "two algorithms": ("", (*KEYS, "-a 15 -f KSK", "-a 15")),
    "two KSKs and ZSKs": ("", KEYS * 2),
    "future and retired keys": ("", (*KEYS, "-a 13 -P now -A +9d", "-a 13 -A -9d -I -1d")),
    "revoked KSK": ("", (*KEYS, "-a 13 -f KSK -A -9d -R -1d")),
    "standby algorithm": ("", (*KEYS, "-a 15 -P now -A +9d")),
    "no KSK": ("-z", ("-a 13",)),
    **{f"algorithm {n}": ("-z", (f"-a {n} -f KSK",)) for n in (14, 15, 16)},
    **{f"algorithm {n}": ("-z", (f"-a {n} -b 1024 -f KSK",)) for n in (5, 7, 8, 10)},
}


def run(folder, command):
    done = subprocess.run(
        shlex.split(command), cwd=folder, capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done
    return done.stdout.strip()


@pytest.fixture(scope="module")
def signed_by_bind(tmp_path_factory):
    """Return the folder with the keys and the file `signed` for an entry of `BIND`."""

    @cache
    def sign(kind, serial=1):
        folder, (options, keys) = tmp_path_factory.mktemp("bind"), BIND[kind]
        (folder / "zone").write_text(CONTENTS.replace("me 1", f"me {serial}"))
        for each in keys:
            run(folder, f"dnssec-keygen {each} {ZONE}")
        run(folder, f"dnssec-signzone -S -x {options} -o {ZONE} -f signed zone")
        return folder

    return sign


class Site(SignedNode):
    """A node at the present time."""

    def load_text(self, text, options=""):
        """Load the zone, and return the warnings of the reply that ask for new signatures."""
        (self._folder / "loaded").write_text(text)
        self.now_s = int(time.time())
        lines = self.do(f"LOAD {self._folder}/loaded replace force {options}")
        return [line for line in lines if SIGN_AGAIN in line]

    def alarms_for(self, text):
        warnings = self.load_text(text)
        run_tasks(self, ValidityCheck)
        assert self.alarms.texts() or not warnings
        return self.alarms.texts()


@pytest.fixture
def node(tmp_path, monkeypatch):
    with closing(Site(tmp_path, monkeypatch)) as made:
        made.files = ManagedFiles(
            "0",
            made.store,
            lambda: made.settings,
            made.alarms,
            (),
            tuple,
            world=WORLD,
            reactor=made.reactor,
        )
        yield made
        made.files.stop()


class Damage:
    """Edits the zone that BIND has signed in *folder*. ``#www`` is the NSEC3 owner for ``www``."""

    def __init__(self, folder):
        self._folder = folder
        self.zone = dns.zone.from_file(str(folder / "signed"), ZONE, relativize=False)

    def text(self):
        return self.zone.to_text(relativize=False)

    def _name(self, name):
        if name.startswith("#"):
            name = dns.dnssec.nsec3_hash(self._name(name[1:]), None, 0, 1)
        return dns.name.from_text(name, self.zone.origin)

    def records(self, name, rrtype):
        return self.zone.find_rdataset(self._name(name), *rrtype.split(), create=True)

    def add(self, name, rrtype, data):
        rdata = dns.rdata.from_text("IN", rrtype.split()[0], data, self.zone.origin, False)
        self.records(name, rrtype).add(rdata, 300)
        return self

    def drop(self, name, rrtype=None, pattern=""):
        if rrtype is None:
            self.zone.delete_node(self._name(name))
            return self
        records = self.records(name, rrtype)
        for each in [each for each in records if re.search(pattern, str(each))]:
            records.remove(each)
        if not records:
            self.zone.delete_rdataset(self._name(name), *rrtype.split())
        return self

    def edit(self, name, rrtype, pattern, replacement):
        first = str(self.records(name, rrtype)[0])
        edited = re.sub(pattern, replacement, first, count=1)
        assert edited != first
        return self.drop(name, rrtype, re.escape(first)).add(name, rrtype, edited)

    def sign(self, name, rrtype, days=0, is_added=False):
        """Sign the records correctly with the ZSK, *days* from now."""
        key = next(each for each in self.records("@", "DNSKEY") if each.flags == 256)
        text = (self._folder / f"K{ZONE}+013+{dns.dnssec.key_id(key):05}.private").read_text()
        secret = base64.b64decode(re.search(r"PrivateKey: (\S+)", text)[1])
        private = load_der_private_key(read_key(13, secret).private, None)
        records, inception_s = self.records(name, rrtype), int(time.time()) + (days - 1) * DAY_S
        rrset = self._name(name), records
        made = dns.dnssec.sign(
            rrset, private, self.zone.origin, key, inception_s, lifetime=9 * DAY_S
        )
        if not is_added:
            self.drop(name, f"RRSIG {rrtype}")
        self.records(name, f"RRSIG {rrtype}").add(made, records.ttl)
        return self

    def forge(self, name, rrtype, pattern, replacement):
        return self.edit(name, rrtype, pattern, replacement).sign(name, rrtype)

    def insert(self, name, rrtype, data):
        return self.add(name, rrtype, data).sign(name, rrtype)

    def remove(self, name, rrtype):
        return self.drop(name, rrtype).drop(name, f"RRSIG {rrtype}")

    def unlink(self, name):
        """Remove an NSEC3 record, and close the chain."""
        label, following = self._name(name)[0].decode().lower(), str(self.records(name, "NSEC3")[0])
        before = next(n for n, _, each in self.zone.iterate_rdatas("NSEC3") if label in str(each))
        return self.drop(name).forge(str(before), "NSEC3", label, following.split()[4])


def corrupt(match):
    return "B" if match[0] == "A" else "A"


SIGNATURE = r"(?<=example\. )."
ELSEWHERE = "ns.other.example."
NSEC_DAMAGE = {
    "edited address": lambda z: z.edit("www", "A", "192", "193"),
    "edited wildcard": lambda z: z.edit("*.wild", "A", "192", "193"),
    "edited serial": lambda z: z.edit("@", "SOA", " 1 ", " 2 "),
    "edited DS": lambda z: z.edit("secure", "DS", "ab", "cd"),
    "edited TTL": lambda z: z.records("www", "A").update_ttl(60),
    "further address": lambda z: z.add("zzz", "A", "192.0.2.99"),
    "one address removed": lambda z: z.drop("www", "A", "4$"),
    "unsigned name": lambda z: z.add("shop", "A", "192.0.2.99"),
    "unsigned SOA": lambda z: z.drop("@", "RRSIG SOA"),
    "unsigned NS": lambda z: z.drop("@", "RRSIG NS"),
    "unsigned DS": lambda z: z.drop("secure", "RRSIG DS"),
    "unsigned NSEC": lambda z: z.drop("insecure", "RRSIG NSEC"),
    "unsigned DNSKEY": lambda z: z.drop("@", "RRSIG DNSKEY"),
    "corrupt signature": lambda z: z.edit("alias", "RRSIG CNAME", SIGNATURE, corrupt),
    "other signer": lambda z: z.edit("www", "RRSIG A", ZONE, "example."),
    "wrong labels": lambda z: z.edit("www", "RRSIG A", "13 3", "13 2"),
    "expired": lambda z: z.sign("www", "A", -30),
    "not valid yet": lambda z: z.sign("www", "A", 30),
    "between two signatures": lambda z: z.sign("www", "A", -30).sign("www", "A", 30, True),
    "only the expired one fits": lambda z: z.edit("ns", "A", "192", "193").sign(
        "ns", "A", -30, True
    ),
    "no ZSK": lambda z: z.drop("@", "DNSKEY", "^256"),
    "no keys": lambda z: z.remove("@", "DNSKEY"),
    "KSK does not sign": lambda z: z.sign("@", "DNSKEY"),
    "no NSEC": lambda z: z.remove("www", "NSEC"),
    "no NSEC at the apex": lambda z: z.remove("@", "NSEC"),
    "NSEC skips a name": lambda z: z.forge("ns", "NSEC", "^secure", "www"),
    "NSEC ends early": lambda z: z.forge("www", "NSEC", r"^zzz\.", ""),
    "NSEC does not close": lambda z: z.forge("zzz", "NSEC", "^", "www."),
    "NSEC lists glue": lambda z: z.forge("insecure", "NSEC", " NS ", " A NS "),
    "NSEC at glue": lambda z: z.insert("ns.secure", "NSEC", "www A RRSIG NSEC"),
    "delegation added": lambda z: z.add("new", "NS", ELSEWHERE),
    "two NSECs": lambda z: z.insert("www", "NSEC", "zzz A RRSIG NSEC"),
}
CHAIN_DAMAGE = {
    "name removed": lambda z: z.drop("www"),
    "type removed": lambda z: z.remove("www", "TXT"),
    "DS removed": lambda z: z.remove("secure", "DS"),
    "signed name added": lambda z: z.insert("shop", "A", "192.0.2.99"),
    "signed type added": lambda z: z.insert("ns", "TXT", "text"),
    "delegation above data": lambda z: z.add("deep", "NS", ELSEWHERE),
    "glue without delegation": lambda z: z.drop("secure"),
}
NSEC3_DAMAGE = {
    "record removed": lambda z: z.drop("#www"),
    "name left out": lambda z: z.unlink("#www"),
    "empty non-terminal left out": lambda z: z.unlink("#deep"),
    "types at an empty non-terminal": lambda z: z.forge("#deep", "NSEC3", "$", " A"),
    "wrong next hash": lambda z: z.forge("#www", "NSEC3", r"\w{32}", "0" * 32),
    "unsigned record": lambda z: z.drop("#www", "RRSIG NSEC3"),
    "other salt": lambda z: z.forge("@", "NSEC3PARAM", "-", "ab"),
    "other iterations": lambda z: z.forge("#www", "NSEC3", "0 -", "1 -"),
    "no parameters": lambda z: z.remove("@", "NSEC3PARAM"),
}
DAMAGE = {
    "nsec": NSEC_DAMAGE | CHAIN_DAMAGE,
    "nsec3": NSEC3_DAMAGE | CHAIN_DAMAGE,
    "opt-out": {
        "secure delegation left out": lambda z: z.unlink("#secure"),
        "DS added": lambda z: z.insert("insecure", "DS", DS),
    },
    "two algorithms": {"one is missing": lambda z: z.drop("www", "RRSIG A", "^A 15")},
    **{
        kind: {"edited": NSEC_DAMAGE["edited address"]}
        for kind in BIND
        if kind.startswith("algorithm")
    },
}
HARMLESS = {
    "nsec": {
        "signed again": lambda z: z.forge("www", "A", "192", "193"),
        "glue edited": lambda z: z.edit("ns.secure", "A", "192", "193"),
        "glue signed": lambda z: z.sign("ns.secure", "A", -30),
        "name server added": lambda z: z.add("secure", "NS", ELSEWHERE),
        "old signature kept": lambda z: z.sign("www", "A", -30, True),
    },
    "opt-out": {"delegation added": lambda z: z.add("x.y.new", "NS", ELSEWHERE)},
    "two KSKs and ZSKs": {"one signs": lambda z: z.sign("www", "A")},
}


def cases(table):
    return [
        pytest.param(kind, edit, id=f"{kind}: {name}")
        for kind, edits in table.items()
        for name, edit in edits.items()
    ]


def is_accepted_by_bind(folder, text):
    (folder / "verified").write_text(text)
    options = [] if " DNSKEY 256 " in text else ["-z"]
    command = ["dnssec-verify", *options, "-o", ZONE, folder / "verified"]
    return subprocess.run(command, capture_output=True, check=False).returncode == 0


@pytest.mark.parametrize(("kind", "edit"), cases(DAMAGE))
def test_a_damaged_zone_has_an_alarm_until_it_is_repaired(
    node, signed_by_bind, tmp_path, kind, edit
):
    zone = Damage(signed_by_bind(kind))
    edit(zone)
    (alarm,) = node.alarms_for(zone.text())
    assert not is_accepted_by_bind(tmp_path, zone.text())
    assert alarm in node.do(f"DNSSEC {ZONE}")
    assert node.alarms_for((signed_by_bind("nsec3", 9) / "signed").read_text()) == []


@pytest.mark.parametrize(("kind", "edit"), cases(HARMLESS))
def test_a_harmless_edit_raises_no_alarm(node, signed_by_bind, tmp_path, kind, edit):
    text = edit(Damage(signed_by_bind(kind))).text()
    assert is_accepted_by_bind(tmp_path, text)
    assert node.alarms_for(text) == []


def test_rfc5155_7_1_a_delegation_needs_nsec3_or_opt_out(node, signed_by_bind):
    """The dnssec-verify of BIND 9.18 overlooks this fault."""
    assert node.alarms_for(Damage(signed_by_bind("nsec3")).add("new", "NS", ELSEWHERE).text())


def test_opt_out_does_not_excuse_an_empty_non_terminal_above_signed_data(node, signed_by_bind):
    assert node.alarms_for(Damage(signed_by_bind("opt-out")).unlink("#mixed").text())


@pytest.mark.parametrize("is_complete", [False, True])
def test_a_new_algorithm_may_be_missing_while_bind_adds_it(
    node, signed_by_bind, tmp_path, is_complete
):
    keys = signed_by_bind("two algorithms")
    (tmp_path / "zone").write_text(f"{CONTENTS}@ TYPE65534 \\# 5 0f123400{is_complete:02}\n")
    run(tmp_path, f"dnssec-signzone -S -K {keys} -o {ZONE} -f signed zone")
    text = Damage(tmp_path).drop("www", "RRSIG A", "^A 15").text()
    assert bool(node.alarms_for(text)) == is_complete


def test_too_many_signatures_raise_an_alarm(node, signed_by_bind):
    zone = Damage(signed_by_bind("nsec"))
    for days in range(20):
        zone.sign("www", "A", days, True)
    assert node.alarms_for(zone.text())


@pytest.mark.parametrize("options", ["", "dry-run"])
@pytest.mark.parametrize("kind", ["nsec", "nsec3"])
def test_the_reply_warns_and_names_the_record(node, signed_by_bind, kind, options):
    for serial in (1, 3):
        damaged = Damage(signed_by_bind(kind, serial)).edit("@", "MX", "10", "20").text()
        correct = Damage(signed_by_bind(kind, serial + 1)).text()
        (warning,) = node.load_text(damaged, options)
        assert f"{ZONE} MX" in warning
        assert node.load_text(correct, options) == node.load_text(correct) == []


@pytest.mark.parametrize("kind", BIND)
def test_zones_from_bind_raise_no_alarm(node, signed_by_bind, kind):
    assert node.alarms_for((signed_by_bind(kind) / "signed").read_text()) == []


@pytest.mark.needs("ldns-signzone")
@pytest.mark.parametrize("options", ["", "-n -s ab", "-n -p", "-A -z 1:1"])
def test_zones_from_ldns_raise_no_alarm(node, signed_by_bind, tmp_path, options):
    folder = signed_by_bind("two algorithms")
    keys = " ".join(each.stem for each in folder.glob("*.key"))
    run(folder, f"ldns-signzone {options} -f {tmp_path}/signed zone {keys}")
    assert node.alarms_for((tmp_path / "signed").read_text()) == []


@pytest.mark.needs("kzonesign")
@pytest.mark.parametrize(("nsec3", "opt_out"), [("off", "off"), ("on", "off"), ("on", "on")])
def test_zones_from_knot_raise_no_alarm_in_an_algorithm_rollover(node, tmp_path, nsec3, opt_out):
    for minutes, algorithm in ((600, "ecdsap256sha256"), (400, "ed25519"), (200, "ed25519")):
        (tmp_path / "zone").write_text(CONTENTS.replace("me 1", f"me {1000 - minutes}"))
        (tmp_path / "knot.conf").write_text(
            f"database:\n  storage: {tmp_path}\n"
            f"policy:\n  - id: p\n    algorithm: {algorithm}\n"
            f"    nsec3: {nsec3}\n    nsec3-opt-out: {opt_out}\n"
            f"zone:\n  - domain: {ZONE}\n    dnssec-signing: on\n    dnssec-policy: p\n"
            f"    storage: {tmp_path}\n    file: zone\n"
        )
        run(
            tmp_path,
            f"kzonesign -c knot.conf -r -t {int(time.time()) - minutes * 60} -o out {ZONE}",
        )
        assert node.alarms_for((tmp_path / "out/zone").read_text()) == []
    assert {key[3] for key in node.rdatas(ZONE, "DNSKEY")} == {13, 15}


@pytest.mark.needs("pdns_server", "pdnsutil")
def test_zones_from_powerdns_raise_no_alarm(node, tmp_path):
    # PowerDNS makes a wrong signature for an HTTPS record with capital letters.
    (tmp_path / "zone").write_text(CONTENTS.replace("1 Mail", "1 mail"))
    (tmp_path / "pdns.conf").write_text(
        f"launch=gsqlite3\ngsqlite3-database={tmp_path}/pdns.db\ngsqlite3-dnssec=yes\n"
    )
    server = PowerDns(
        tmp_path,
        "--zone-cache-refresh-interval=0",
        "--dnssec-key-cache-ttl=0",
        "--zone-metadata-cache-ttl=0",
    )
    try:
        run(tmp_path, f"pdnsutil --config-dir=. load-zone {ZONE} zone")
        for command in (
            f"secure-zone {ZONE}",
            f"set-nsec3 {ZONE} '1 0 0 -'",
            f"set-nsec3 {ZONE} '1 1 1 ab'",
            f"add-zone-key {ZONE} ksk active unpublished ed25519",
            f"publish-zone-key {ZONE} 2",
        ):
            run(tmp_path, f"pdnsutil --config-dir=. {command}")
            run(tmp_path, f"pdnsutil --config-dir=. increase-serial {ZONE}")
            run(tmp_path, f"pdnsutil --config-dir=. rectify-zone {ZONE}")
            messages = dns.query.xfr("127.0.0.1", ZONE, port=server.dns_port, relativize=False)
            text = dns.zone.from_xfr(messages, relativize=False).to_text(relativize=False)
            assert "RRSIG" in text and node.alarms_for(text) == [], command
    finally:
        server.stop()
