"""scripts/lock, the launcher and the real pip, with a package index on this machine."""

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

import pytest

from scripts.lib.lock_files import ROOT, versions
from tests.needs import SYSTEM_PYTHON

pytestmark = pytest.mark.long

SETUP = """
[options]
install_requires = apple < 3
[options.extras_require]
charts = cherry
kerberos = kiwi
"""
PROJECT = """
build-system.requires = ["kiwi"]
dependency-groups = {}
"""


@contextmanager
def serving(folder, tls=None):
    handler = partial(SimpleHTTPRequestHandler, directory=folder)
    with ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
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
        self.checkout = home / "my checkout"
        self.locks = self.checkout / "deploy/requirements"
        for folder in self.locks, self.checkout / "scripts/lib", self.checkout / "dns_node":
            folder.mkdir(parents=True)
        for name in "dns-node", ".python-version", "scripts/lib/lock_files.py":
            shutil.copy(ROOT / name, self.checkout / name)
        (self.checkout / "setup.cfg").write_text(SETUP)
        (self.checkout / "pyproject.toml").write_text(PROJECT)
        (self.checkout / "dns_node/__main__.py").write_text("import apple; print(apple.VERSION)")
        for name in "apple", "cherry", "kiwi":
            self.publish(name, 1)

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
            "UV_DEFAULT_INDEX": self.url,
            "UV_NO_CACHE": "1",
            # This proxy refuses CONNECT, so a mistake can't lead to the public index.
            "HTTPS_PROXY": self.url,
        }
        done = subprocess.run(
            command, env=environment | variables, cwd=self.home, capture_output=True, text=True
        )
        sys.stderr.write(done.stderr)
        return done

    def lock(self, *words):
        return self.run(sys.executable, self.checkout / "scripts/lib/lock_files.py", *words)

    def locked(self, name):
        return versions("".join(path.read_text() for path in self.locks.iterdir()))[name]

    def launch(self, **variables):
        variables.setdefault("DNS_NODE_PYTHON", os.path.realpath(sys.executable))
        done = self.run(self.checkout / "dns-node", "-h", **variables)
        return done.returncode, done.stdout.strip()


@pytest.fixture
def machine(tmp_path):
    with serving(tmp_path / "index") as url:
        yield Machine(tmp_path, url)


def serving_with_tls(machine):
    """Serve the index with the self-signed certificate cert.pem."""
    command = (
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=index "
        "-keyout key.pem -out cert.pem -addext subjectAltName=IP:127.0.0.1"
    )
    machine.run(*command.split()).check_returncode()
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(machine.home / "cert.pem", machine.home / "key.pem")
    return serving(machine.home / "index", tls)


@pytest.mark.needs("openssl", "venv")
def test_the_launcher_trusts_only_the_certificates_that_pip_trusts(machine):
    machine.lock().check_returncode()
    with serving_with_tls(machine) as url:
        launch = partial(machine.launch, PIP_INDEX_URL=url, NO_PROXY="127.0.0.1")
        assert launch() == (69, "")
        assert launch(PIP_CERT="cert.pem") == (0, "1")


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


@pytest.fixture
def dead_url():
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        yield f"http://127.0.0.1:{closed.getsockname()[1]}"


@pytest.mark.needs("venv")
@pytest.mark.parametrize(
    "variables",
    [
        {"PIP_EXTRA_INDEX_URL": "{dead}", "PIP_USER": "true"},
        {"PIP_INDEX_URL": "{dead}", "PIP_EXTRA_INDEX_URL": "{url}", "PIP_TARGET": "elsewhere"},
        {
            "PIP_EXTRA_INDEX_URL": "{url}/rebuilt",
            "PIP_PREFIX": "elsewhere",
            "PIP_ROOT": "elsewhere",
        },
    ],
    ids=str,
)
def test_the_launcher_installs_the_locked_file_however_pip_is_configured(
    machine, dead_url, variables
):
    machine.lock().check_returncode()
    machine.publish("apple", 1, code="VERSION = 'rebuilt'", index="index/rebuilt")
    variables = {k: v.format(url=machine.url, dead=dead_url) for k, v in variables.items()}
    assert machine.launch(**variables) == (0, "1")
    assert not (machine.home / "elsewhere").exists()


@pytest.mark.needs("venv")
def test_the_launcher_replaces_an_environment_of_an_older_python(machine):
    machine.lock().check_returncode()
    venv = machine.checkout / ".venv"
    machine.run(SYSTEM_PYTHON, "-m", "venv", "--without-pip", venv).check_returncode()
    (venv / "no-download").touch()
    assert machine.launch() == (0, "1")
    assert (venv / "bin/python").samefile(sys.executable) and (venv / "no-download").exists()


@pytest.mark.needs("venv")
def test_the_launcher_fails_without_an_index_and_succeeds_once_there_is_one(machine, dead_url):
    machine.lock().check_returncode()
    assert machine.launch(PIP_INDEX_URL=dead_url) == (69, "")
    assert machine.launch() == (0, "1")
