"""CHECK finds delegations without glue, invalid host names, and missing final dots."""

import asyncio
import io
import subprocess

import pytest
from msgspec.structs import replace

from tests.features.zone_checks.test_check import do

pytestmark = pytest.mark.usefixtures("no_threads")

ZONE, REVERSE = "a.test.", "10.in-addr.arpa."
HEAD = "$TTL 60\n@ SOA ns.example. me.example. 1 60 60 60 60\n@ NS ns.example.\n"


def create(client, zone):
    request = client.request("PUT", f"/v1/zones/{zone}/file")
    reply = asyncio.run(client.router.answer(replace(request, file=io.BytesIO(HEAD.encode()))))
    assert reply.status < 300, reply.octets


def check(node, client, records, zone=ZONE):
    """Return the mistakes in a zone with *records*, whose owners are relative."""
    create(client, zone)
    do(node, f"ADD: host.{zone} A 192.0.2.1")
    for record in records.split("; "):
        name, rest = record.split(maxsplit=1)
        do(node, f"ADD: zone={zone} {name}.{zone} {rest}" + " force" * rest.startswith("NS"))
    status, report = client.ask("POST", f"/v1/zones/{zone}/check")
    assert (status, report.get("queries")) == (200, 0), report
    return [each for each in report["findings"] if each["severity"] in ("error", "warning")]


@pytest.mark.parametrize(
    ("records", "kinds"),
    [
        ("sub NS ns.sub.a.test.", ["child_glue_missing"]),
        ("sub NS sub.a.test.", ["child_glue_missing"]),
        ("sub NS ns.sub.a.test.; * A 192.0.2.2", ["child_glue_missing"]),
        ("sub NS a.sub.a.test.; sub NS b.sub.a.test.; a.sub A 192.0.2.2", ["child_glue_missing"]),
        ("sub NS gone.a.test.", ["ns_dangling"]),
        ("sub NS link.a.test.; link CNAME host.a.test.", ["target_is_alias"]),
        ("sub NS ns.sub.a.test.; ns.sub AAAA 2001:db8::1", []),
        ("sub NS host.a.test.; sub NS ns.example.org.; other NS ns.sub.a.test.", []),
        ("hidden.sub NS ns.hidden.sub.a.test.; sub NS host.a.test.", []),
    ],
)
def test_the_name_servers_of_a_delegation_need_addresses(node, client, records, kinds):
    assert [each["kind"] for each in check(node, client, records)] == kinds


def test_a_child_zone_on_the_cluster_does_not_replace_the_glue(node, client):
    create(client, "sub.a.test.")
    do(node, "ADD: ns.sub.a.test A 192.0.2.2")
    (found,) = check(node, client, "sub NS ns.sub.a.test.")
    assert (found["kind"], found["name"]) == ("child_glue_missing", "sub.a.test.")


HOST_NAMES = [
    *((ZONE, record, False) for record in (
        "my_pc A 192.0.2.2", "x.my_lan AAAA 2001:db8::1", "pc- A 192.0.2.2", "x.* A 192.0.2.2",
        "_mail MX 1 host.a.test.", "x MX 1 my_mx.example.org.", "sub NS my_ns.example.org.",
        "_sip._tcp SRV 0 0 1 -x.example.org.", "x HTTPS 1 my_web.example.org.",
        "x._spf AAAA 2001:db8::1",
    )),
    *((ZONE, record, True) for record in (
        "* A 192.0.2.2", "*.x MX 0 .", "3com.xn--bcher-kva A 192.0.2.2", "gc._msdcs A 192.0.2.2",
        "1.2.0.192._spf A 127.0.0.2", "_dmarc TXT x", "_x CNAME _y.example.org.",
        "_msdcs NS host.a.test.", "_sip._tcp SRV 0 0 1 host.a.test.", "x HTTPS 0 _y.example.org.",
        "x HTTPS 1 Web.Example.org.", "_ipp._tcp PTR my_printer._ipp._tcp.a.test.",
    )),
    (REVERSE, "1.0.0 PTR my_pc.example.org.", False),
    (REVERSE, "1.0.0 PTR pc.example.org.", True),
    (REVERSE, "b._dns-sd._udp.0.0.0 PTR _x.example.org.", True),
]  # fmt: skip


@pytest.mark.parametrize(("zone", "record", "is_valid"), HOST_NAMES)
def test_host_names_have_only_letters_digits_and_inner_hyphens(
    node, client, zone, record, is_valid
):
    kinds = [each["kind"] for each in check(node, client, record, zone)]
    assert kinds == ([] if is_valid else ["invalid_host_name"])


@pytest.mark.needs("named-checkzone")
@pytest.mark.parametrize(("zone", "record", "is_valid"), HOST_NAMES)
def test_bind_agrees_about_host_names(tmp_path, zone, record, is_valid):
    (path := tmp_path / "zone").write_text(f"{HEAD}{record}\n")
    command = ["named-checkzone", "-i", "none", "-k", "fail", zone, path]
    assert (subprocess.run(command, capture_output=True, check=False).returncode == 0) == is_valid


@pytest.mark.parametrize(
    ("zone", "records", "kind", "meant"),
    [
        (ZONE, "x MX 1 host.a.test.a.test.", "mx_dangling", "host.a.test."),
        (ZONE, "x CNAME a.test.a.test.", "alias_dangling", "a.test."),
        (ZONE, "x NS ns.example.org.a.test.", "ns_dangling", "ns.example.org."),
        (ZONE, "x MX 1 host.a.test.a.test.; * A 192.0.2.2", "final_dot_missing", "host.a.test."),
        (ZONE, "x HTTPS 1 host.a.test.a.test.", "final_dot_missing", "host.a.test."),
        (ZONE, "w.a.test A 192.0.2.2; w.a.test TXT x", "final_dot_missing", "w.a.test."),
        (REVERSE, f"1.0.0 PTR pc.example.org.{REVERSE}", "final_dot_missing", "pc.example.org."),
    ],
)
def test_the_hint_has_the_name_with_its_final_dot(node, client, zone, records, kind, meant):
    (found,) = check(node, client, records, zone)
    assert found["kind"] == kind and f'"{meant}"' in found["hint"]


def test_names_that_only_contain_a_domain_lack_no_dot(node, client):
    records = "api.dev A 192.0.2.2; x CNAME api.dev.a.test.; a.test._report._dmarc TXT v=DMARC1"
    assert check(node, client, records) == []
