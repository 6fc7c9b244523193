"""Unbound's files are read as Unbound reads them, and their block lists become blocking rules."""

import subprocess

import pytest

from dns_node.diagnostics.errors import InputError
from dns_node.integrations.importing.model.differences import is_harmful
from dns_node.integrations.importing.resolvers.unbound_syntax import UnboundLexer
from dns_node.integrations.importing.source import Folder, open_configuration
from tests.integrations.importing.test_resolvers import Imported

TEXTS = [
    'server:identity:a domain-insecure:"a.lan A 10.0.0.1"domain-insecure:\'a.lan TXT "#x"\'',
    "server: identity: fd00::1 access-control:fd00::/8 allow access-control: ::1 deny",
    "server: identity: a#b # identity: c\n access-control:\n # 10.0.0.0/8\n 10.1.0.0/16\n allow",
    "server:identity:version:1",
    "server:include:DIR/part.*conf",
    'server: include: "DIR/part.{a,b,missing}.conf" identity: last',
    "server: identity: include: DIR/word\n",
    "server: identity: a include-toplevel:DIR/clause\nserver: access-control: 10.0.0.0/8 deny",
    "server: directory: DIR/sub include: inner",
]
FILES = {
    "part.a.conf": 'domain-insecure: "a.lan A 10.0.0.1" identity: a\n',
    "part.b.conf": 'domain-insecure: "b.lan A 10.0.0.2" identity: b\n',
    "word": "included\n",
    "clause": "server:identity:b\n",
    "sub/inner": "identity: inner\n",
}


@pytest.mark.needs("unbound")
@pytest.mark.parametrize("text", TEXTS)
def test_options_have_the_values_that_unbound_reads(tmp_path, text):
    (tmp_path / "sub").mkdir()
    text = text.replace("DIR", str(tmp_path)) + "\n"
    for name, content in (FILES | {"unbound.conf": text}).items():
        (tmp_path / name).write_text(content)
    path = str(tmp_path / "unbound.conf")
    lexer = UnboundLexer(path, Folder().read)
    lexer.read(path, text)
    for name in ("identity", "domain-insecure", "access-control"):
        values = [" ".join(each.words) for each in lexer.options if each.name == name]
        done = subprocess.run(
            ["unbound-checkconf", "-o", name, path], capture_output=True, text=True, check=True
        )
        expected = sorted(filter(None, done.stdout.splitlines()))
        assert sorted(values[-1:] if name == "identity" else values) == expected


def test_a_quotation_that_does_not_end_is_refused(tmp_path):
    with pytest.raises(InputError, match=":2"):
        Imported(tmp_path, "unbound.conf", 'server:\nlocal-data: "a.lan A 10.0.0.1\n')


def test_a_copy_without_its_included_files_is_incomplete(tmp_path):
    path = tmp_path / "unbound.conf"
    for pattern, is_incomplete in (("conf.d/*", False), (f"{tmp_path}-elsewhere/*", True)):
        path.write_text(f"server:include: {pattern}\n")
        found = open_configuration(str(path), "", None).resolver
        assert any(map(is_harmful, found.problems())) == is_incomplete


def test_the_list_of_pfblocker_becomes_blocking_rules(tmp_path):
    (tmp_path / "pfb_dnsbl.conf").write_text(
        'local-data: "ads.example 60 IN A 10.9.9.9" local-data: "ads.example 60 IN AAAA ::1"\n'
        'local-zone: "bad.example" redirect local-data: "bad.example 60 IN A 10.9.9.9"\n'
        'local-zone: "ads.gone" always_refuse\n'
    )
    done = Imported(tmp_path, "unbound.conf", "server:include: /pfb_dnsbl.*conf\n")
    lines = done.zones["unbound-common.rpz."]
    blocked = {line.partition(".unbound-")[0] for line in lines if line.endswith("CNAME .")}
    assert blocked == {"ads.example", "bad.example", "*.bad.example", "ads.gone", "*.ads.gone"}
    assert not done.names


@pytest.mark.parametrize(
    ("name", "address", "rule"),
    [
        ("ads{}.example", "10.10.10.1", "CNAME ."),
        ("ads{}.example", "127.0.0.1", "CNAME ."),
        ("ads{}.example", "192.168.1.2", "A 192.168.1.2"),
        ("app{}.home.example", "192.168.1.2", None),
    ],
)
def test_many_domains_at_one_address_are_a_block_list(tmp_path, name, address, rule):
    lines = (f'local-data: "{name.format(n)} A {address}"\n' for n in range(200))
    done = Imported(tmp_path, "unbound.conf", "server:\n" + "".join(lines))
    rules = [each for each in done.zones.get("unbound-common.rpz.", ()) if each.endswith(rule)]
    assert (len(rules), len(done.names)) == ((200, 0) if rule else (0, 200))
