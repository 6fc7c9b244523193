"""Line ends, ACL names and transfer restrictions in ``named.conf``."""

import pytest

from dns_node.diagnostics.errors import InputError
from dns_node.integrations.importing.bind.named_conf import read_named_conf
from dns_node.integrations.importing.model.configuration import OtherConfiguration

ZONE = 'zone "a.test" { type primary; file "a"; };'


def read(text: str) -> OtherConfiguration:
    return read_named_conf("/named.conf", lambda path: [(path, text)])


def test_configuration_without_statements_is_refused() -> None:
    with pytest.raises(InputError):
        read("# nothing\n")


def test_carriage_return_ends_a_comment() -> None:
    assert read(f"# zones\r{ZONE}") == read(f"# zones\n{ZONE}")


def test_acl_names_ignore_case() -> None:
    text = " { 10.1/16; }; view v { match-clients { !guests; 10/8; }; };"
    assert read(f"acl Guests{text}") == read(f"acl guests{text}")


def test_transfer_over_tls_is_not_opened_to_tcp() -> None:
    (zone,) = read("options { allow-transfer transport tls { any; }; };" + ZONE).zones
    assert all(grant.needs_tls for grant in zone.grants)


@pytest.mark.parametrize(
    "element", ["!undefined", "!{ undefined; }", "!{ !{ !undefined; any; }; any; }"]
)
def test_unknown_exception_admits_nobody(element: str) -> None:
    assert not read(f"view v {{ match-clients {{ {element}; any; }}; {ZONE} }};").zones
