"""The configurations that `check`, RELOAD and the upgrade trial accept."""

import json

import pytest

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
