"""The rights of Kerberos principals in BIND's `update-policy`."""

import pytest

from dns_node.integrations.importing.bind.named_conf import read_named_conf
from dns_node.integrations.importing.rights import rules_by_key
from dns_node.service.access.rule_warnings import check_new_rules
from dns_node.service.access.rules import Need
from dns_node.service.requests.request import principal_actor
from dns_node.store.rows import AccountRow
from dns_node.wire.rdata import parse_type

KEYTAB = 'tkey-gssapi-keytab "/etc/dns.keytab";'
HOST, COMPUTER, USER = "host/pc.ad.example@AD.EXAMPLE", "PC$@AD.EXAMPLE", "alice@AD.EXAMPLE"
ALL = "grant alice@AD.EXAMPLE zonesub ANY"


def read(policy, options=KEYTAB):
    text = f"""options {{ recursion no; {options} allow-transfer {{ none; }}; }};
    zone "ad.example" {{ type primary; file "z"; update-policy {{ {policy}; }}; }};"""
    return read_named_conf("/named.conf", lambda path: [(path, text)])


@pytest.mark.parametrize(
    ("policy", "principal", "allowed", "refused"),
    [
        ("grant AD.EXAMPLE krb5-self * A", HOST, "pc/A", "pc/TXT a.pc/A www/A"),
        ("grant AD.EXAMPLE krb5-self . A", COMPUTER, "", "pc/A"),
        ("grant ad.example krb5-self . A", HOST, "", "pc/A"),
        ("grant * krb5-self . A", HOST, "", "pc/A"),
        ("grant AD.EXAMPLE. krb5-selfsub .", HOST, "pc/A a.pc/TXT", "a.pc/NS www/A"),
        ("grant AD.EXAMPLE ms-self . A", COMPUTER, "pc/A", "a.pc/A"),
        ("grant AD.EXAMPLE ms-selfsub . ANY", COMPUTER, "a.pc/NS", "www/A"),
        ("grant AD.EXAMPLE ms-subdomain d.ad.example A", COMPUTER, "d/A a.d/A", "pc/A"),
        ("grant AD.EXAMPLE ms-subdomain ad.example A", "a$b$@AD.EXAMPLE", "", "pc/A"),
        ("grant AD.EXAMPLE krb5-subdomain example A", HOST, "www/A", "www/TXT"),
        ("grant AD.EXAMPLE krb5-subdomain other.example A", HOST, "", "www/A"),
        ("grant AD.EXAMPLE krb5-subdomain-self-rhs ad.example PTR", HOST, "", "a/PTR"),
        ("grant pc$@ad.example wildcard * A SRV", COMPUTER, "a.b/SRV", "a/TXT"),
        (r"grant host\047pc.ad.example@AD.EXAMPLE name www.ad.example A", HOST, "www/A", "pc/A"),
        ('grant "*.ad.example@AD.EXAMPLE" zonesub A', HOST, "www/A", "www/TXT"),
        ('grant "*@AD.EXAMPLE" zonesub A', USER, "", "www/A"),
        ("grant alice@AD.EXAMPLE zonesub A(1) TXT", USER, "www/TXT", "www/A"),
        (f"deny ALICE@ad.example name www.ad.example A; {ALL}", USER, "pc/A", "www/A"),
        (f"deny * name www.ad.example A; {ALL}", USER, "", "www/A"),
        (f"deny local:/socket external * A; {ALL}", USER, "", "www/A"),
        (
            "deny AD.EXAMPLE ms-subdomain-self-rhs ad.example PTR; grant PC$@AD.EXAMPLE zonesub",
            COMPUTER, "a/A", "a/PTR",
        ),
    ],
)  # fmt: skip
def test_a_principal_may_do_no_more_than_in_bind(policy, principal, allowed, refused):
    rules = rules_by_key(read(policy).zones).get("kerberos", ())
    check_new_rules(rules, ())
    actor = principal_actor(principal, {"kerberos": AccountRow("", rules)}, "192.0.2.1")

    def may(change):
        name, rrtype = change.split("/")
        return actor.may(Need("update", "ad.example", f"{name}.ad.example", parse_type(rrtype)), 0)

    assert list(filter(may, f"{allowed} {refused}".split())) == allowed.split()


def test_the_keytab_is_imported_and_without_one_principals_get_no_rights():
    found = read(ALL)
    assert (found.settings["kerberos"], found.left) == ({"keytab": "/etc/dns.keytab"}, ())
    found = read(ALL, options="")
    assert (rules_by_key(found.zones), len(found.left)) == ({}, 1)
