"""The configurations that `check`, RELOAD and the upgrade trial accept."""

import json
from datetime import UTC, datetime

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from dns_node.config.launch import Arguments, prepare, with_shared
from dns_node.diagnostics.errors import InputError
from dns_node.features.configuration.acceptance import accept_configuration, prepare_reload

BAD_RULES = ["allow transfer from 192.0.2.300"]
MISTAKES = [{"transfers": {"rules": BAD_RULES}}, {"zone_templates": {"web": ["www A 192.0.2.300"]}}]
ABSENT = {"certificate": "absent"}


@pytest.fixture
def configure(tmp_path):
    def write(general, *ports):
        node = {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:10053"}
        node |= dict.fromkeys(ports, "127.0.0.1:8443")
        path = tmp_path / "dns-config.json"
        path.write_text(json.dumps({"nodes": {"0": node}, **general}))
        return prepare(Arguments(node_id="0", config=str(path)))

    return write


def shared_cache(**keys):
    return {"recursion": {"shared_cache": {"servers": ["127.0.0.1:6379"], **keys}}}


@pytest.mark.parametrize("mistake", MISTAKES)
def test_a_reload_refuses_a_new_mistake(configure, mistake):
    running = configure({})
    configure(mistake)
    with pytest.raises(InputError):
        prepare_reload(running)


@pytest.mark.parametrize("mistake", MISTAKES)
def test_a_node_that_started_with_a_mistake_reloads_other_keys(configure, mistake):
    running = configure(mistake)
    configure(mistake | {"logging": {"level": "debug"}})
    new, _, warnings = prepare_reload(running)
    assert new.settings.logging.level == "debug" and warnings


def test_a_mistake_in_the_settings_of_the_cluster_is_not_blamed_on_the_file(configure):
    launch = with_shared(configure({}), {"transfers.rules": json.dumps(BAD_RULES)})
    assert launch.settings.transfers.rules
    assert not accept_configuration(launch.settings, successor=launch.node)


def test_an_invalid_role_alone_is_a_warning(configure):
    running = configure({})
    configure({"openid": {"groups": {"staff": ["veiwer"]}}})
    assert prepare_reload(running)[2]


@pytest.mark.parametrize(
    ("general", "port"),
    [
        ({"http": ABSENT}, "http_loc"),
        ({"http": ABSENT}, "directadmin_loc"),
        ({"http": ABSENT}, "tls_loc"),
        ({"encrypted_dns": ABSENT}, "quic_loc"),
        (shared_cache(password_file="absent"), "kv_loc"),
        (shared_cache(tls=True, ca_file="absent"), "kv_loc"),
    ],
)
def test_a_missing_file_prevents_only_an_upgrade(configure, general, port):
    launch = configure(general, port)
    assert accept_configuration(launch.settings)
    with pytest.raises(InputError, match="absent"):
        accept_configuration(launch.settings, successor=launch.node)


def test_an_upgrade_needs_no_certificate_that_only_other_nodes_use(configure):
    launch = configure({"encrypted_dns": ABSENT}, "http_loc")
    assert accept_configuration(launch.settings, successor=launch.node)


def certify(key, subject, issuer, has_link):
    """Return a certificate as PEM, which *has_link* to that of its *issuer* or not."""
    own, other = (x509.Name.from_rfc4514_string(f"CN={name}") for name in (subject, issuer))
    dates = datetime(2020, 1, 1, tzinfo=UTC), datetime(2049, 1, 1, tzinfo=UTC)
    builder = x509.CertificateBuilder(other, own, key.public_key(), 1, *dates)
    if has_link:
        url = x509.UniformResourceIdentifier("http://ca.test/issuer")
        link = x509.AccessDescription(x509.OID_CA_ISSUERS, url)
        builder = builder.add_extension(x509.AuthorityInformationAccess([link]), critical=False)
    builder = builder.add_extension(x509.BasicConstraints(subject != "dns", None), critical=True)
    return builder.sign(key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM)


@pytest.mark.parametrize(
    ("chain", "is_warned"),
    [
        ([("dns", "intermediate", True)], True),
        ([("dns", "intermediate", True), ("root", "root", False)], True),
        ([("dns", "intermediate", True), ("intermediate", "root", True)], False),
        ([("dns", "dns", True)], False),
        ([("dns", "private", False)], True),
        ([("dns", "private", False), ("private", "private", False)], False),
        ([("dns", "root", True)], False),
    ],
)
def test_a_certificate_without_its_chain_gets_a_warning(
    configure, tmp_path, monkeypatch, chain, is_warned
):
    key, pem = ec.generate_private_key(ec.SECP256R1()), serialization.Encoding.PEM
    secret = key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    (tmp_path / "dns.pem").write_bytes(secret + b"".join(certify(key, *each) for each in chain))
    (tmp_path / "root.pem").write_bytes(certify(key, "root", "root", False))
    monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "root.pem"))
    launch = configure({"encrypted_dns": {"certificate": "dns.pem"}}, "tls_loc")
    warnings = accept_configuration(launch.settings, successor=launch.node)
    assert bool(warnings) == is_warned
