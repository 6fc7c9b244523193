"""Compare with BIND, NSD and Knot: a zone file that two of them load is loaded here too."""

import re
import subprocess
from pathlib import Path

import pytest

from dns_node.diagnostics.errors import InputError
from dns_node.dns.zone.file_formats import read_zone_file
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import NS
from tests.needs import need

TOOLS = ("named-checkzone", "nsd-checkzone", "knotc")

SOA = "@ IN SOA ns1 hostmaster 7 1h 10m 2w 5m\n"
HEAD = f"$ORIGIN example.com.\n$TTL 1h\n{SOA}@ NS ns1\nns1 A 192.0.2.1\n"

FILES = {
    "Latin-1 in a comment": HEAD + "a A 192.0.2.1 ; B\xfcro\n",
    "Latin-1 in a string": HEAD + 'a TXT "B\xfcro"\n',
    "Latin-1 in an owner": HEAD + "b\xfcro A 192.0.2.1\n",
    "Latin-1 in a target": HEAD + "a CNAME b\xfcro\n",
    "zero octet in a comment": HEAD + "; a\0b\n",
    "control character in a string": HEAD + 'a TXT "a\x01b"\n',
    "CR LF": HEAD.replace("\n", "\r\n"),
    "no line end at the end": HEAD[:-1],
    "class by number": HEAD + "a CLASS1 A 192.0.2.1\n",
    "class of the SOA by number": HEAD.replace("IN SOA", "CLASS1 SOA"),
    "another class by number": HEAD + "a CLASS3 TXT x\n",
    "CHAOS": HEAD + "a CH TXT x\n",
    "TTL 2^31": HEAD + "a 2147483648 A 192.0.2.1\n",
    "TTL 2^32 - 1": HEAD + "a 4294967295 A 192.0.2.1\n",
    "TTL 2^32": HEAD + "a 4294967296 A 192.0.2.1\n",
    "TTL above 2^31 in weeks": HEAD + "a 5000w A 192.0.2.1\n",
    "default TTL above 2^31": HEAD.replace("$TTL 1h", "$TTL 3000000000"),
    "units in any order": HEAD + "a 1m1h A 192.0.2.1\n",
    "unit missing": HEAD + "a 1h30 A 192.0.2.1\n",
    "no TTL at all": HEAD.replace("$TTL 1h\n", ""),
    "escaped dot in the mailbox": HEAD.replace("hostmaster", r"host\.master"),
    "escaped number in the mailbox": HEAD.replace("hostmaster", r"host\046master"),
    "@ in the mailbox": HEAD.replace("hostmaster", "hostmaster@example.com."),
    "escaped @ in the mailbox": HEAD.replace("hostmaster", r"hostmaster\@example.com."),
    "timers above 2^31": HEAD.replace("1h 10m", "4294967295 2147483648"),
    "serial 0": HEAD.replace(" 7 ", " 0 "),
    "serial 2^32": HEAD.replace(" 7 ", " 4294967296 "),
    "serial with a unit": HEAD.replace(" 7 ", " 1h "),
    "SOA after others": HEAD.replace(SOA, "") + SOA,
    "SOA twice": HEAD + SOA,
    "two SOA": HEAD + SOA.replace(" 7 ", " 8 "),
    "no SOA": HEAD.replace(SOA, ""),
    "no NS": HEAD.replace("@ NS ns1\n", ""),
    "NS without an address": HEAD.replace("ns1 A 192.0.2.1\n", ""),
    "NS is a CNAME": HEAD + "@ NS a\na CNAME ns1\n",
    "MB": HEAD + "a MB b\n",
    "MG": HEAD + "a MG b\n",
    "MR": HEAD + "a MR b\n",
    "MINFO": HEAD + "a MINFO b c\n",
    "MD": HEAD + "a MD b\n",
    "MF": HEAD + "a MF b\n",
    "NULL": HEAD + "a NULL \\# 2 0102\n",
    "NULL as text": HEAD + "a NULL abcd\n",
    "WKS": HEAD + "a WKS 192.0.2.1 tcp smtp telnet\n",
    "WKS by number": HEAD + "a WKS 192.0.2.1 17 53\n",
    "HINFO": HEAD + "a HINFO PC Linux\n",
    "X25": HEAD + "a X25 311061700956\n",
    "ISDN": HEAD + "a ISDN 150862028003217\n",
    "RT": HEAD + "a RT 10 b\n",
    "PX": HEAD + "a PX 50 b c\n",
    "SPF": HEAD + 'a SPF "v=spf1 -all"\n',
    "unknown type": HEAD + "a TYPE65534 \\# 2 0102\n",
    "known type in the unknown form": HEAD + "a A \\# 4 0a000001\n",
    "ANY": HEAD + "a ANY x\n",
    "outside the zone": HEAD + "www.example.org. A 192.0.2.1\n",
    "origin outside the zone": HEAD + "$ORIGIN example.org.\na A 192.0.2.1\n",
    "CNAME twice": HEAD + "a CNAME b\na CNAME b\n",
    "two CNAME": HEAD + "a CNAME b\na CNAME c\n",
    "CNAME and A": HEAD + "a CNAME b\na A 192.0.2.1\n",
    "below a DNAME": HEAD + "a DNAME b\nx.a A 192.0.2.1\n",
    "below a cut": HEAD + "a NS ns1\nx.a TXT x\n",
    "DS without NS": HEAD + f"a DS 1 8 1 {'aa' * 20}\n",
    "DS of another length": HEAD + "a NS ns1\na DS 1 8 2 aabb\n",
    "SSHFP of another length": HEAD + "a SSHFP 4 2 abcd\n",
    "SSHFP with half an octet": HEAD + "a SSHFP 4 2 abc\n",
    "TLSA of another length": HEAD + "a TLSA 3 1 1 aabb\n",
    "digest in two parts": HEAD + f"a SSHFP 1 1 {'aa' * 10} {'bb' * 10}\n",
    "alias with parameters": HEAD + "a SVCB 0 b alpn=h2\n",
    "locator without leading zeros": HEAD + "a L64 10 14:4fff:ff20:ee64\n",
    "unknown service parameter": HEAD + "a HTTPS 1 . key667=hi\n",
    "signature of nothing": HEAD
    + "a RRSIG A 13 3 300 20300101000000 20250101000000 1 example.com. AQID\n",
    "MX to an address": HEAD + "@ MX 10 192.0.2.1\n",
    "MX without preference": HEAD + "@ MX a\n",
    "owner in quotes": HEAD + '"a" A 192.0.2.1\n',
    "escaped dot in an owner": HEAD + "a\\.b A 192.0.2.1\n",
    "escaped blank in an owner": HEAD + "a\\ b A 192.0.2.1\n",
    "underscore": HEAD + "a_b A 192.0.2.1\n",
    "asterisk within": HEAD + "a.*.b A 192.0.2.1\n",
    "label of 64 octets": HEAD + "a" * 64 + " A 192.0.2.1\n",
    "empty label": HEAD + "a..b A 192.0.2.1\n",
    "address with zeros in front": HEAD + "a A 192.000.002.001\n",
    "short address": HEAD + "a A 10.1\n",
    "string without quotes": HEAD + "a TXT v=spf1 -all\n",
    "string with an escaped semicolon": HEAD + "a TXT v=DKIM1\\; k=rsa\n",
    "strings without a blank between": HEAD + 'a TXT "a""b"\n',
    "string of 300 octets": HEAD + f'a TXT "{"x" * 300}"\n',
    "string in typographic quotes": HEAD + "a TXT \xe2\x80\x9cv=spf1 -all\xe2\x80\x9d\n",
    "root as a server": HEAD + "@ NS .\n",
    "time stamps of Windows": HEAD + "a [AGE:3636449] 900 A 192.0.2.1\n",
    "WINS": HEAD + "@ 0 WINS L0 ( 192.0.2.1 )\n@ WINSR L0 ( example.com )\n",
    "LUA": HEAD + """a 60 IN LUA A "pickrandom({'192.0.2.1'})"\n""",
    "@ behind other labels": HEAD + "_sip._tls.@ SRV 1 1 443 sip.@\n",
    "string over two lines": HEAD + 'a TXT "one\ntwo"\n',
    "no string": HEAD + "a TXT\n",
    "directive in lower case": HEAD + "$origin a.example.com.\nb A 192.0.2.1\n",
    "unknown directive": HEAD + "$FOO bar\n",
    "file that is missing": HEAD + "$INCLUDE missing\n",
    "more than the data": HEAD + "a A 192.0.2.1 b\n",
    "comment with #": HEAD + "# comment\n",
}

STRICTER = {
    "NXT": HEAD + "a NXT b A NXT\n",  # DNSSEC as it was before 2004; TYPE30 \# loads
    "placeholder as a server": HEAD + "@ NS REPLACE&ME@SERVER.\n",
    "escaped number above 255": HEAD + "a\\256b A 192.0.2.1\n",  # no octet: which one is meant?
}
"""Data that two of them load and this server refuses."""


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a folder with the configuration that Knot needs."""
    need(*TOOLS)
    made = tmp_path_factory.mktemp("zones")
    (made / "knot.conf").write_text(
        f"server:\n  rundir: {made}\ndatabase:\n  storage: {made}\n"
        f"zone:\n  - domain: example.com.\n    file: {made}/zone\n"
    )
    return made


def votes(folder: Path) -> int:
    """Return how many of the three load the file."""
    path = str(folder / "zone")
    return sum(
        subprocess.run(command, capture_output=True, timeout=30).returncode == 0
        for command in (
            ["named-checkzone", "-k", "warn", "example.com", path],
            ["nsd-checkzone", "example.com", path],
            ["knotc", "-c", str(folder / "knot.conf"), "zone-check", "example.com"],
        )
    )


def warnings_of(path: Path) -> list[str] | None:
    """Return the warnings about the zone in the file, None when it is refused."""
    try:
        (zone,) = read_zone_file(str(path), parse_name("example.com"))
    except InputError:
        return None
    return [*map(str, zone.warnings)]


@pytest.mark.parametrize("name", FILES)
def test_what_two_of_bind_nsd_and_knot_load_is_loaded(folder: Path, name: str) -> None:
    (folder / "zone").write_bytes(FILES[name].encode("latin-1"))
    is_loaded = warnings_of(folder / "zone") is not None
    assert is_loaded or votes(folder) < 2


@pytest.mark.parametrize("name", STRICTER)
def test_the_exceptions_are_exceptions(folder: Path, name: str) -> None:
    (folder / "zone").write_bytes(STRICTER[name].encode("latin-1"))
    assert warnings_of(folder / "zone") is None
    assert votes(folder) >= 2


@pytest.mark.parametrize(
    ("name", "warning"),
    [
        ("Latin-1 in a string", ":6: octet 0xfc is not UTF-8; in records it is served unchanged"),
        ("TTL 2^31", ":6: the TTL 2147483648 is above 2147483647; it counts as 0"),
        ("default TTL above 2^31", ":2: the TTL 3000000000 is above 2147483647; it counts as 0"),
        ("@ in the mailbox", r":3: .* write hostmaster.example.com. \(RFC 1035 section 8\)"),
        ("MINFO", ":6: the type MINFO is obsolete"),
        ("outside the zone", ":6: www.example.org. is outside the zone .* it is left out"),
        ("TLSA of another length", ":6: TLSA needs .* it is served unchanged"),
        ("string in typographic quotes", ":6: typographic quotes"),
        ("root as a server", ":6: the root is not a server"),
        ("time stamps of Windows", r":6: \[AGE:3636449\], a time stamp"),
        ("WINS", ":7: WINSR records only work on Windows"),
        ("LUA", ":6: LUA records only work on PowerDNS"),
        ("@ behind other labels", ":6: the trailing @"),
        ("no NS", ": example.com. has no NS record at its apex"),
    ],
)
def test_what_is_not_quite_right_loads_with_a_warning_that_names_the_line(
    tmp_path: Path, name: str, warning: str
) -> None:
    path = tmp_path / "zone"
    path.write_bytes(FILES[name].encode("latin-1"))
    found = warnings_of(path)
    assert found is not None
    assert any(re.search(warning, line) for line in found), found


def test_a_zone_whose_server_is_the_root_keeps_its_ns_records(tmp_path: Path) -> None:
    path = tmp_path / "zone"
    path.write_text("$TTL 60\n@ SOA . . 1 2 3 4 5\n@ NS .\nsub NS .\n")
    (zone,) = read_zone_file(str(path), parse_name("example.com"))
    assert all(NS in node for node in zone.nodes.values()) and len(zone.nodes) == 2
