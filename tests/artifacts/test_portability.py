"""Architecture rules that keep the code independent of the Python that it runs on."""

import configparser
import os
import re
import sys
from importlib.metadata import packages_distributions

import pytest
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

from dns_node.system.memory_file import create_memory_file
from tests.test_architecture import MODULES, ROOT, imports_of, name_of

CLIENT_TLS = {"transports/client_tls"}


@pytest.mark.parametrize(
    ("pattern", "owners"),
    [
        (r"memfd_create|MFD_", {"system/memory_file"}),
        (r"create_default_context|PROTOCOL_TLS_CLIENT|ssl_ca|ssl_verify", CLIENT_TLS),
        (r"""(ssl=|"ssl": )(True|\{)|optionsForClientTLS""", CLIENT_TLS),
        (r"SSLContext\((?!ssl.PROTOCOL_TLS_SERVER)", CLIENT_TLS),
        (r"QuicConfiguration\((?![^)]*is_client=False)", CLIENT_TLS),
        (r"SSL\.Context\(", {*CLIENT_TLS, "cluster/members/node_key"}),
        (r"urlopen|build_opener|HTTPSConnection|twisted\.web\.client", {"transports/http/client"}),
        # This module gives `requests` an adapter that calls our HTTP client.
        (r"\n *(lazy )?(import|from) (requests|urllib3)\b", {"features/certificates/authority"}),
    ],
)
def test_memory_files_and_client_tls_contexts_are_each_made_in_one_place(pattern, owners):
    users = {name_of(path) for path in MODULES if re.search(pattern, path.read_text("utf-8"))}
    assert users == owners, f"Use the functions of {max(owners)}.py."


@pytest.mark.long
def test_every_imported_library_is_declared():
    setup = configparser.ConfigParser()
    setup.read(ROOT / "setup.cfg")
    lines = setup["options"]["install_requires"].strip().splitlines()
    declared = {canonicalize_name(Requirement(line).name) for line in lines}
    declared.add("zope-interface")  # It is part of Twisted's public interface.
    provided = {
        module
        for module, packages in packages_distributions().items()
        if declared.intersection(map(canonicalize_name, packages))
    }
    imported = {name.partition(".")[0] for path in MODULES for _, name in imports_of(path)}
    undeclared = imported - declared - provided - sys.stdlib_module_names - {"dns_node", "gssapi"}
    assert not undeclared, "Add them to install_requires in setup.cfg."


def test_child_processes_do_not_inherit_a_memory_file():
    with open(create_memory_file("test"), "rb") as file:
        assert not os.get_inheritable(file.fileno())


def test_a_memory_file_that_the_kernel_refuses_raises_an_error():
    with pytest.raises(OSError):
        create_memory_file("x" * 300)
