"""scripts/lock, the launcher and the real uv, with a package index on this machine."""

import hashlib
import os
import shutil
import socket
import ssl
import subprocess
import sys
import threading
import zipfile
from contextlib import contextmanager
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import urlsplit

import pytest
from uv import find_uv_bin

from scripts.lib.lock_files import ROOT, versions
from tests.needs import PYTHONS

pytestmark = pytest.mark.long

SETUP = """
[metadata]
classifiers = Programming Language :: Python :: 3.11
[options]
install_requires = apple < 3
[options.extras_require]
charts = cherry
kerberos = kiwi
"""
PROJECT = """
build-system.requires = ["kiwi"]
dependency-groups = {installer = ["uv"]}
"""


class Handler(SimpleHTTPRequestHandler):
    """Serves a folder.  As a proxy, it serves the same folder at the path /proxied."""

    def translate_path(self, path):
        url = urlsplit(path)
        return super().translate_path(url.path.removeprefix("/proxied") if url.scheme else path)


@contextmanager
def serving(folder, tls=None):
    with ThreadingHTTPServer(("127.0.0.1", 0), partial(Handler, directory=folder)) as server:
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=[0.02], daemon=True).start()
        try:
            yield f"{'https' if tls else 'http'}://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


class Machine:
    """A home folder, a checkout with small requirements, and an index that has them."""

    def __init__(self, home, url):
        self.home, self.url = home, url
        self.advice = ""  # The last line of the launcher's messages.
        self.checkout = home / "my checkout"
        self.locks = self.checkout / "deploy/requirements"
        for folder in self.locks, self.checkout / "scripts/lib", self.checkout / "dns_node":
            folder.mkdir(parents=True)
        for name in "dns-node", "scripts/lib/run_uv.py", "scripts/lib/lock_files.py":
            shutil.copy(ROOT / name, self.checkout / name)
        (self.checkout / "setup.cfg").write_text(SETUP)
        (self.checkout / "pyproject.toml").write_text(PROJECT)
        (self.checkout / "dns_node/__main__.py").write_text("import apple; print(apple.VERSION)")
        for name in "apple", "cherry", "kiwi":
            self.publish(name, 1)
        self.publish("uv", 1, code=f"def find_uv_bin(): return {find_uv_bin()!r}")

    def publish(self, name, version, code="", tag="py3-none-any", index="index"):
        folder = self.home / index / name
        folder.mkdir(parents=True, exist_ok=True)
        with zipfile.ZipFile(folder / f"{name}-{version}-{tag}.whl", "w") as wheel:
            info = f"{name}-{version}.dist-info"
            files = {
                f"{name}.py": f"VERSION = {version}\n{code}\n",
                f"{info}/METADATA": f"Metadata-Version: 2.1\nName: {name}\nVersion: {version}\n",
                f"{info}/WHEEL": f"Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: {tag}\n",
            }
            files[f"{info}/RECORD"] = "".join(f"{path},,\n" for path in (*files, f"{info}/RECORD"))
            for path, text in files.items():
                wheel.writestr(path, text)
        with (folder / "index.html").open("w") as page:
            for path in folder.glob("*.whl"):
                checksum = hashlib.sha256(path.read_bytes()).hexdigest()
                page.write(f'<a href="{path.name}#sha256={checksum}">{path.name}</a>\n')

    def run(self, *command, **variables):
        environment = {
            "HOME": str(self.home),
            "PATH": os.environ["PATH"],
            "PIP_CONFIG_FILE": os.devnull,
            "PIP_INDEX_URL": self.url,
            "PIP_NO_CACHE_DIR": "1",
            "PIP_RETRIES": "0",
            # This proxy refuses CONNECT, so a mistake can't lead to the public index.
            "HTTPS_PROXY": self.url,
        }
        done = subprocess.run(
            command, env=environment | variables, cwd=self.home, capture_output=True, text=True
        )
        sys.stderr.write(done.stderr)
        return done

    def can_install(self, **variables):
        uv = sys.executable, self.checkout / "scripts/lib/run_uv.py"
        words = "pip", "install", "--dry-run", "--python", sys.executable, "--target", "t", "apple"
        return self.run(*uv, *words, **variables).returncode == 0

    def lock(self, *words):
        return self.run(sys.executable, self.checkout / "scripts/lib/lock_files.py", *words)

    def locked(self, name):
        return versions("".join(path.read_text() for path in self.locks.iterdir()))[name]

    def launch(self, **variables):
        variables.setdefault("DNS_NODE_PYTHON", os.path.realpath(sys.executable))
        done = self.run(self.checkout / "dns-node", "-h", **variables)
        self.advice = done.stderr.strip().rpartition("\n")[2]
        return done.returncode, done.stdout.strip()


@pytest.fixture
def machine(tmp_path):
    with serving(tmp_path / "index") as url:
        yield Machine(tmp_path, url)


@pytest.mark.parametrize(
    "variables",
    [
        {"PIP_INDEX_URL": "index"},
        {"PIP_INDEX_URL": "URL/empty", "PIP_EXTRA_INDEX_URL": "URL/other\nURL"},
        {"PIP_INDEX_URL": "URL/empty", "UV_DEFAULT_INDEX": "URL"},
        {"PIP_INDEX_URL": "URL/proxied", "PIP_PROXY": "URL"},
        {"PIP_INDEX_URL": "", "PIP_NO_INDEX": "yes", "PIP_FIND_LINKS": "missing ~/index/apple"},
        {"PIP_DEFAULT_TIMEOUT": "90.5"},
        {"PIP_NO_CACHE_DIR": "", "HOME": os.devnull},
    ],
    ids=" ".join,
)
def test_uv_works_with_the_variables_that_pip_works_with(machine, variables):
    assert machine.can_install(**{k: v.replace("URL", machine.url) for k, v in variables.items()})


def test_variables_override_the_install_section_which_overrides_the_global_one(machine):
    file = machine.home / ".config/pip/pip.conf"
    file.parent.mkdir(parents=True)
    empty = f"{machine.url}/empty"
    file.write_text(f"[install]\nindex_url = {machine.url}\n[global]\nindex-url = {empty}\n")
    assert machine.can_install(PIP_CONFIG_FILE="", PIP_INDEX_URL="")
    assert not machine.can_install(PIP_CONFIG_FILE="", PIP_INDEX_URL=empty)


def serving_with_tls(machine, is_authority):
    """Serve the index with the self-signed certificate cert.pem."""
    command = (
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=index "
        "-keyout key.pem -out cert.pem -addext subjectAltName=IP:127.0.0.1 "
        f"-addext basicConstraints=critical,CA:{str(is_authority).upper()}"
    )
    machine.run(*command.split()).check_returncode()
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(machine.home / "cert.pem", machine.home / "key.pem")
    return serving(machine.home / "index", tls)


@pytest.mark.needs("openssl", "venv")
def test_the_launcher_works_with_a_trusted_certificate_that_uv_refuses(machine):
    machine.lock().check_returncode()
    with serving_with_tls(machine, is_authority=True) as url:
        launch = partial(machine.launch, PIP_INDEX_URL=url, NO_PROXY="127.0.0.1")
        assert launch() == (69, "")
        assert "PIP_CERT" in machine.advice
        assert launch(PIP_CERT="cert.pem") == (0, "1")


@pytest.mark.needs("openssl")
def test_uv_trusts_the_servers_that_pip_trusts(machine):
    with serving_with_tls(machine, is_authority=False) as url:
        can_install = partial(machine.can_install, PIP_INDEX_URL=url, NO_PROXY="127.0.0.1")
        assert not can_install()
        assert can_install(PIP_CERT="cert.pem")
        assert can_install(REQUESTS_CA_BUNDLE="cert.pem")
        assert can_install(PIP_TRUSTED_HOST="127.0.0.1")


def test_versions_are_listed_beyond_bounds_and_upgraded_within_them_on_request(machine):
    machine.lock().check_returncode()
    for name, version in ("apple", 2), ("apple", 3), ("kiwi", 2):
        machine.publish(name, version)
    assert machine.lock("--outdated").stdout == "apple: 1 -> 3\nkiwi: 1 -> 2\n"
    for words, apple, kiwi in ("", "1", "1"), ("--upgrade Kiwi", "1", "2"), ("--upgrade", "2", "2"):
        machine.lock(*words.split()).check_returncode()
        assert (machine.locked("apple"), machine.locked("kiwi")) == ({apple}, {kiwi})
    assert "127.0.0.1" not in (machine.locks / "run.txt").read_text()


def test_a_version_without_a_wheel_for_arm64_is_not_locked(machine):
    machine.lock().check_returncode()
    machine.publish("apple", 2, tag="py3-none-manylinux_2_17_x86_64")
    assert machine.lock("--upgrade").returncode == 1
    assert machine.locked("apple") == {"1"}


@pytest.mark.needs("venv")
def test_the_launcher_installs_exactly_what_is_locked_and_keeps_the_extras(machine):
    machine.lock().check_returncode()
    machine.publish("apple", 2)
    assert machine.launch() == (0, "1")
    for extra in "charts", "kerberos":
        assert machine.launch(DNS_NODE_PREPARE=extra) == (0, "")
    machine.lock("--upgrade").check_returncode()
    assert machine.launch() == (0, "2")
    (packages,) = machine.checkout.glob(".venv/lib/*/site-packages")
    for name in "apple", "cherry", "kiwi":
        assert (packages / f"{name}.py").exists() and any(packages.glob(f"__pycache__/{name}.*"))

    machine.publish("apple", 2.1)
    machine.lock("--upgrade").check_returncode()
    machine.publish("apple", 2.1, code="# Changed after it was locked.")
    assert machine.launch() == (69, "")
    assert "checksum" in machine.advice


@pytest.fixture
def dead_url():
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        yield f"http://127.0.0.1:{closed.getsockname()[1]}"


@pytest.mark.needs("venv")
@pytest.mark.parametrize(
    ("variables", "installer"),
    [
        ({"PIP_EXTRA_INDEX_URL": "{url}/rebuilt"}, "uv"),
        ({"PIP_EXTRA_INDEX_URL": "{dead}", "PIP_USER": "true"}, "uv"),
        ({"PIP_INDEX_URL": "{dead}", "PIP_EXTRA_INDEX_URL": "{url}"}, "uv"),
        ({"PIP_TARGET": "elsewhere", "PIP_REQUIRE_VIRTUALENV": "1"}, "uv"),
        ({"UV_DEFAULT_INDEX": "{dead}", "PIP_PREFIX": "elsewhere", "PIP_ROOT": "elsewhere"}, "pip"),
    ],
    ids=str,
)
def test_the_launcher_installs_the_locked_file_however_pip_is_configured(
    machine, dead_url, variables, installer
):
    machine.lock().check_returncode()
    machine.publish("apple", 1, code="VERSION = 'rebuilt'", index="index/rebuilt")
    variables = {k: v.format(url=machine.url, dead=dead_url) for k, v in variables.items()}
    assert machine.launch(**variables) == (0, "1")
    (file,) = machine.checkout.glob(".venv/lib/*/site-packages/apple-*/INSTALLER")
    assert file.read_text().strip() == installer
    assert not (machine.home / "elsewhere").exists()


@pytest.mark.needs("venv")
@pytest.mark.needs("pythons")
def test_the_launcher_survives_a_change_of_pythons_version(machine):
    machine.lock().check_returncode()
    prefix = machine.home / "usr"
    for python in PYTHONS:
        prefix.unlink(missing_ok=True)
        prefix.symlink_to(Path(python).parents[1])
        assert machine.launch(DNS_NODE_PYTHON=str(prefix / "bin/python3")) == (0, "1")
        assert machine.checkout.joinpath(".venv/bin/python").samefile(python)


def test_the_launcher_blames_the_network_only_if_the_index_is_unreachable(machine, dead_url):
    machine.lock().check_returncode()
    for url, cause in (dead_url, "network"), (f"{machine.url}/empty", "version"):
        assert machine.launch(PIP_INDEX_URL=url) == (69, "")
        assert cause in machine.advice
