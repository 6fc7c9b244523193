"""The command line and the launcher, as a user calls them."""

import os
import re
import shutil
import socket
import subprocess
import sys
from pathlib import Path

import pytest

from dns_node import __version__
from tests.end_to_end.waiting import eventually
from tests.fork_server import ROOT, run

LIGHT = "import dns_node.__main__, sys; print(*sorted(m.split('.')[0] for m in sys.modules))"


def test_the_version_is_that_of_the_package_with_its_commit():
    done = run("--version")
    assert done.returncode == 0
    assert re.fullmatch(
        rf"dns-node {re.escape(__version__)} \(commit [0-9a-f]{{12}}\)\n", done.stdout
    )


def test_the_command_line_starts_without_the_heavy_libraries():
    done = subprocess.run(
        [sys.executable, "-c", LIGHT], capture_output=True, text=True, cwd=ROOT, check=True
    )
    heavy = {"twisted", "lmdb", "dns", "pysyncobj", "OpenSSL", "cryptography", "publicsuffixlist"}
    assert heavy.isdisjoint(done.stdout.split())


def test_check_says_that_the_shipped_configuration_is_good():
    done = run("check", "-c", "dns-config.json")
    assert (done.returncode, done.stdout) == (0, "dns-config.json: good, 3 nodes.\n")


@pytest.mark.parametrize("section", ["encrypted_dns", "http"])
@pytest.mark.parametrize("text", [None, "no certificate"])
def test_check_names_a_certificate_that_cannot_be_used(tmp_path, text, section):
    node = '{"0": {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:10053"}}'
    config = f'{{"nodes": {node}, "{section}": {{"certificate": "dns.pem"}}}}'
    (tmp_path / "c.json").write_text(config)
    if text:
        (tmp_path / "dns.pem").write_text(text)
    done = run("check", "-c", "c.json", cwd=tmp_path)
    assert done.returncode == 0 and "dns.pem" in done.stdout
    assert "good" not in done.stdout.splitlines()[-1]


@pytest.mark.parametrize("node", ["1", ""])
def test_check_sees_the_variables_of_a_joining_node_that_is_not_in_the_file(tmp_path, node):
    (tmp_path / "c.json").write_text("{}")
    variables = {"DNS_NODE_CONFIG": "c.json", "DNS_NODE_ID": node, "DNS_NODE_JOIN": "127.0.0.1:1/t"}
    assert run("check", cwd=tmp_path, **variables).returncode == 0
    variables |= {"DNS_NODE_QUERY_LOC": "127.0.0.1:5300", "DNS_NODE_HTTP_LOC": "127.0.0.1:5300"}
    assert run("check", cwd=tmp_path, **variables).returncode == 78
    assert os.listdir(tmp_path) == ["c.json"]


def test_check_refuses_an_unknown_node_that_has_not_joined():
    assert run("check", "-n", "9", "-c", "dns-config.json").returncode == 78


def test_check_says_every_problem_with_its_file_and_path_and_starts_nothing(tmp_path):
    (tmp_path / "c.json").write_text('{"nodes": {"0": {"raft_lok": 1}}, "workers": -1}')
    done = run("check", "-c", "c.json", cwd=tmp_path)
    assert done.returncode == 78
    lines = done.stderr.splitlines()
    assert len(lines) == 4
    assert all(line.startswith("c.json: ") for line in lines)
    assert any("nodes.0.raft_lok" in line and '"raft_loc"' in line for line in lines)
    assert sorted(os.listdir(tmp_path)) == ["c.json"]


@pytest.mark.parametrize(
    ("words", "said"),
    [
        (["-c", "dns-config.json"], "-n ID"),
        (["-n", "9", "-c", "dns-config.json"], "0, 1, 2"),
        (["-n", "0", "-c", "absent.json"], "absent.json"),
        (["-n", "3", "--join", "nowhere"], "--join"),
        (["-n", "3", "--join", "127.0.0.1:1"], "DNS_NODE_JOIN_TOKEN"),
        (["--data-dir", "/nowhere/at/all", "--token-file", "t"], "Add --join HOST:PORT"),
    ],
)
def test_what_can_not_be_run_says_so_in_one_line_and_ends_with_78(words, said):
    done = run(*words)
    assert done.returncode == 78
    assert said in done.stderr
    assert len(done.stderr.splitlines()) == 1


def test_an_address_that_may_become_free_has_an_exit_status_of_its_own(tmp_path):
    with socket.create_server(("127.0.0.1", 0)) as other:
        place = f"127.0.0.1:{other.getsockname()[1]}"
        done = run("--query-loc", place, "--data-dir", tmp_path)
    assert done.returncode == 75 and place in done.stderr, done


def test_a_join_token_without_a_cluster_to_join_is_not_left_alone_silently():
    done = run("--data-dir", "/nowhere/at/all", DNS_NODE_JOIN_TOKEN="5" * 64)
    assert (done.returncode, done.stderr) == (
        78,
        "DNS_NODE_JOIN_TOKEN: there is a join token, but no cluster to join. "
        "Add --join HOST:PORT, or leave out the token.\n",
    )


@pytest.mark.parametrize("words", [["--frob"], ["ctl"], ["check"], ["--workers", "x"]])
def test_a_command_line_that_makes_no_sense_shows_its_usage_and_ends_with_64(words):
    done = run(*words)
    assert done.returncode == 64
    assert "usage: dns-node" in done.stderr


@pytest.mark.parametrize("words", [["--help"], ["ctl", "--help"], ["check", "-h"]])
def test_help_ends_with_0_and_names_the_program(words):
    done = run(*words)
    assert done.returncode == 0
    assert "dns-node" in done.stdout


@pytest.mark.parametrize(
    "words", [["--help"], ["query", "--help"], ["check", "-c", "dns-config.json"]]
)
def test_it_succeeds_silently_when_nobody_reads_its_output(words):
    reader, writer = os.pipe()
    os.close(reader)
    # As in a shell: argparse swallows the error where its help is not buffered.
    environment = {**os.environ, "PYTHONPATH": str(ROOT), "PYTHONUNBUFFERED": ""}
    done = subprocess.run(
        [sys.executable, "-m", "dns_node", *words],
        cwd=ROOT, env=environment, stdout=writer, stderr=subprocess.PIPE, text=True, timeout=30,
    )  # fmt: skip
    os.close(writer)
    assert (done.returncode, done.stderr) == (0, "")


def test_ctl_ends_with_3_when_no_node_runs_there(tmp_path):
    done = run("ctl", "--data-dir", tmp_path, "STATUS")
    assert done.returncode == 3
    assert "Traceback" not in done.stderr


# ---- the launcher

FAKE_PYTHON = """#!/bin/sh
# Stands for python3: makes an environment whose python notes what it is asked to do.
case "$*" in
*"-m venv "*)
    for last; do :; done
    mkdir -p "$last/bin" "$last/lib/python3/site-packages"
    ln -s "$0" "$last/bin/python" ;;
*sys.executable*) echo "$0" ;;
*"-m ensurepip"*) [ -z "${NO_PIP:-}" ] ;;
*"toolchain.py plan "*) echo "${TOO_SMALL:-tools}"; [ -z "${TOO_SMALL:-}" ] ;;
*"toolchain.py install "*)
    echo download >>"$LOG-tools"
    [ -z "${NO_DOWNLOAD:-}" ] && mkdir "$4/bin" && cp "${LOG%/*}/bin/cargo" "$4/bin" ;;
*" pip "*"install "*)
    echo "$*" >>"$LOG"
    [ -z "${NO_NETWORK:-}" ] || { echo 'Connection refused'; exit 1; } ;;
*"import pip"*) [ -z "${NO_PIP:-}" ] || exit 1 ;;
*dns_node*) echo "node $*" ;;
*) [ -z "${TOO_OLD:-}" ] || exit 1 ;;
esac
"""

FAKE_CARGO = """#!/bin/sh
# Stands for cargo: builds once the file that GO names is there; without GO it fails.
[ "$1" != --version ] || exec echo "cargo ${CARGO_VERSION:-1.100.0}"
echo build >>"$LOG-cargo"
[ -n "${GO:-}" ] || exit 1
for _ in $(seq 1000); do [ -e "$GO" ] && break; sleep 0.02; done
while [ "$1" != --profile ]; do shift; done
mkdir -p "$CARGO_TARGET_DIR/$2"
printf %s "$2" >"$CARGO_TARGET_DIR/$2/lib_native.so"
"""

PRINT_PROFILE = """
import importlib.util
if found := importlib.util.find_spec("dns_node._native"):
    print(open(found.origin).read(), end="")
"""
IN_TESTS = {"TEST_NATIVE_BUILD": "1"}


class Checkout:
    """A copy of the launcher with a python and a cargo that only note."""

    def __init__(self, folder: Path):
        self.folder = folder
        self.log = folder / "log"
        for name in "scripts", "native", "dns_node", "bin":
            (folder / name).mkdir()
        scripts = "scripts/beside", "scripts/build-native", "scripts/build-page"
        shutil.copytree(ROOT / "deploy/requirements", folder / "deploy/requirements")
        for name in "dns-node", "dns_node/__init__.py", *scripts:
            shutil.copy(ROOT / name, folder / name)
        programs = {"fake-python": FAKE_PYTHON, "bin/cargo": FAKE_CARGO, "bin/cc": "#!/bin/sh\n"}
        for name, text in programs.items():
            (folder / name).write_text(text)
            (folder / name).chmod(0o755)
        self.core = folder / "dns_node" / "_native.abi3.so"

    def start(self, *words, program="dns-node", **environment):
        return subprocess.Popen(
            [self.folder / program, *words],
            env={**os.environ, "DNS_NODE_PYTHON": str(self.folder / "fake-python"),
                 "PATH": f"{self.folder / 'bin'}:{os.environ['PATH']}", "TEST_NATIVE_BUILD": "",
                 "CARGO_TARGET_DIR": "target", "LOG": str(self.log), **environment},
            stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
        )  # fmt: skip

    def run(self, *words, **environment):
        process = self.start(*words, **environment)
        out, err = process.communicate(timeout=30)
        return process.returncode, out, err

    def prepare(self, **environment):
        """Prepare the environment, and wait for a build that succeeds."""
        assert self.run(DNS_NODE_PREPARE="test", GO=str(self.folder), **environment)[0] == 0

    def profile(self, **environment) -> str:
        """Return the profile of the native module that Python finds, or "" if it finds none."""
        command = sys.executable, "-S", "-c", PRINT_PROFILE
        return subprocess.check_output(command, cwd=self.folder, env=environment, text=True)

    @property
    def installs(self) -> int:
        return self.log.read_text().count("/run.txt") if self.log.exists() else 0

    @property
    def builds(self) -> int:
        log = self.folder / "log-cargo"
        return len(log.read_text().splitlines()) if log.exists() else 0

    @property
    def downloads(self) -> int:
        log = self.folder / "log-tools"
        return len(log.read_text().splitlines()) if log.exists() else 0

    @property
    def why_no_core(self) -> str:
        reason = self.folder / ".venv" / "no-native"
        return reason.read_text() if reason.exists() else ""


@pytest.fixture
def checkout(tmp_path):
    return Checkout(tmp_path)


def test_the_launcher_prepares_once_says_so_and_hands_all_words_over(checkout):
    status, out, err = checkout.run("-n", "0", "two words")
    assert status == 0
    assert out == "node -P -m dns_node -n 0 two words\n"
    assert "preparing" in err
    status, out, err = checkout.run("--version")
    assert (status, out, err) == (0, "node -P -m dns_node --version\n", "")
    assert checkout.installs == 1


def test_the_launcher_prepares_again_when_the_requirements_changed(checkout):
    checkout.run()
    with (checkout.folder / "deploy/requirements/run.txt").open("a") as file:
        file.write("# newer\n")
    assert "preparing" in checkout.run()[2]
    assert checkout.installs == 2


def test_the_environment_avoids_a_link_to_python_but_notices_its_new_target(checkout):
    link, venv = checkout.folder / "python3", checkout.folder / ".venv"
    for installs, name in enumerate(("old-python", "new-python"), 1):
        python = Path(shutil.copy(checkout.folder / "fake-python", checkout.folder / name))
        link.unlink(missing_ok=True)
        link.symlink_to(python)
        for _ in range(2):
            assert checkout.run("--version", DNS_NODE_PYTHON=str(link))[0] == 0
        assert (venv / "bin/python").readlink() == python.resolve()
        assert checkout.installs == installs
    link.unlink()  # The same as for a user who may not follow it.
    assert checkout.run("--version") == (0, "node -P -m dns_node --version\n", "")


def test_a_python_without_pip_and_ensurepip_is_refused_with_the_package_to_install(checkout):
    status, _, err = checkout.run("--version", NO_PIP="1")
    assert (status, "python3-venv" in err, checkout.installs) == (69, True, 0)


def test_two_launchers_at_once_prepare_once(checkout):
    both = [checkout.start(str(number)) for number in range(2)]
    for number, process in enumerate(both):
        out, _ = process.communicate(timeout=30)
        assert out == f"node -P -m dns_node {number}\n"
    assert checkout.installs == 1


def test_the_test_environment_serves_the_node_too(checkout):
    assert checkout.run(DNS_NODE_PREPARE="test")[1] == ""
    assert "requirements/test.txt" in checkout.log.read_text()
    assert checkout.run()[2] == ""


def test_nodes_start_while_the_native_core_is_built_once_beside_them(checkout):
    go = checkout.folder / "go"
    for _ in range(2):
        assert checkout.run("-n", "0", GO=str(go))[1] == "node -P -m dns_node -n 0\n"
        eventually(lambda: checkout.builds == 1, 20)
        assert "is being built" in checkout.why_no_core and not checkout.core.exists()
    go.touch()
    eventually(lambda: checkout.core.exists() and not checkout.why_no_core, 20)
    checkout.run("-n", "0")
    assert checkout.run(DNS_NODE_PREPARE="test")[0] == 0
    assert checkout.builds == 1


def test_a_core_of_other_sources_is_out_of_the_way_before_a_node_starts(checkout):
    (checkout.folder / "go").touch()
    checkout.run(DNS_NODE_PREPARE="test", GO=str(checkout.folder / "go"))
    assert checkout.core.exists()
    (checkout.folder / "native" / "Cargo.toml").write_text("newer")
    checkout.run("ctl", "STATUS")
    assert checkout.core.exists(), "no node has started"
    checkout.run(GO=str(checkout.folder / "never"))
    assert not checkout.core.exists()
    (checkout.folder / "never").touch()
    eventually(checkout.core.exists, 20)


def test_only_tests_and_their_nodes_use_the_test_build(checkout):
    checkout.prepare(**IN_TESTS)
    checkout.run("-n", "0", **IN_TESTS)
    assert (checkout.profile(**IN_TESTS), checkout.profile()) == ("quick", "")
    assert (checkout.builds, checkout.why_no_core) == (1, "")


def test_alternating_between_tests_and_nodes_builds_each_profile_once(checkout):
    for _ in range(2):
        checkout.prepare(**IN_TESTS)
        checkout.prepare()
    assert checkout.profile() == checkout.profile(**IN_TESTS) == "release"
    assert checkout.builds == 2


def test_tests_use_the_optimized_module_until_the_sources_change(checkout):
    checkout.prepare()
    checkout.prepare(**IN_TESTS)
    assert (checkout.profile(**IN_TESTS), checkout.builds) == ("release", 1)
    (checkout.folder / "native" / "Cargo.toml").write_text("newer")
    checkout.prepare(**IN_TESTS)
    assert checkout.profile(**IN_TESTS) == "quick"


def test_a_running_node_keeps_waiting_for_its_own_build_while_tests_build(checkout):
    go = checkout.folder / "go"
    checkout.run("-n", "0", GO=str(go))
    eventually(lambda: checkout.builds == 1, 20)
    checkout.prepare(**IN_TESTS)
    assert checkout.why_no_core and not checkout.profile()
    go.touch()
    eventually(lambda: checkout.profile() == "release", 20)


def test_a_failed_test_build_leaves_no_older_module(checkout):
    checkout.prepare(**IN_TESTS)
    (checkout.folder / "native" / "Cargo.toml").write_text("broken")
    checkout.run(DNS_NODE_PREPARE="test", **IN_TESTS)
    assert not checkout.profile(**IN_TESTS)


def test_a_failed_build_stops_no_node_and_says_where_to_read_why(checkout):
    assert checkout.run()[0] == 0
    eventually(lambda: "native.log" in checkout.why_no_core, 20)
    status, _, err = checkout.run(DNS_NODE_PREPARE="test")
    assert status == 0 and "native.log" in err


OLD_RUST = {"CARGO_VERSION": "1.95.0"}


def wait_for_background_build(checkout):
    """Tests wait for it, and download nothing themselves."""
    assert checkout.run(DNS_NODE_PREPARE="test", **OLD_RUST, **IN_TESTS)[0] == 0


def test_missing_tools_are_announced_and_downloaded_once_and_then_deleted(checkout):
    checkout.run("--version")
    go, tools = checkout.folder / "go", checkout.folder / ".venv/toolchain"
    _, out, err = checkout.run("-n", "0", GO=str(go), **OLD_RUST)
    assert out.startswith("node") and len(err.splitlines()) == 1 and "--decline" in err
    assert checkout.run("-n", "1", GO=str(go), **OLD_RUST)[2] == ""
    eventually(lambda: checkout.builds == 1, 20)
    assert tools.exists()
    go.touch()
    wait_for_background_build(checkout)
    assert checkout.core.exists() and not checkout.why_no_core
    assert checkout.downloads == 1 and not tools.exists()
    assert not (checkout.folder / "native/target").exists()


def test_declining_stops_the_build_and_lasts_until_somebody_asks_for_one(checkout):
    script = checkout.folder / "scripts/build-native"
    checkout.run(GO=str(checkout.folder / "never"), **OLD_RUST)
    eventually(lambda: checkout.builds == 1, 20)
    assert checkout.run("--decline", program=script, **OLD_RUST)[0] == 0
    assert not (checkout.folder / ".venv/toolchain").exists()
    assert checkout.run(GO=str(checkout.folder), **OLD_RUST)[2] == ""
    wait_for_background_build(checkout)
    assert checkout.downloads == 1 and not checkout.core.exists()
    declined, go = checkout.why_no_core, checkout.folder / "go"
    build = checkout.start(program=script, GO=str(go), **OLD_RUST)
    eventually(lambda: checkout.builds == 2, 20)
    assert checkout.why_no_core not in ("", declined)
    go.touch()
    build.communicate(timeout=30)
    assert checkout.core.exists()


@pytest.mark.parametrize(
    "variables", [{"DNS_NODE_DATA_PATH": "python"}, {"TOO_SMALL": "too small"}, IN_TESTS]
)
def test_nothing_is_downloaded_for_python_a_small_machine_or_tests(checkout, variables):
    status, _, err = checkout.run(**OLD_RUST, **variables)
    wait_for_background_build(checkout)
    assert (status, checkout.downloads) == (0, 0)
    reason = variables.get("TOO_SMALL", "")
    assert reason in err and reason in checkout.why_no_core


@pytest.mark.parametrize(("variables", "downloads"), [({"NO_DOWNLOAD": "1"}, 2), ({}, 1)])
def test_a_failed_download_is_repeated_but_not_a_failed_build(checkout, variables, downloads):
    for _ in range(2):
        assert checkout.run(**OLD_RUST, **variables)[0] == 0
        wait_for_background_build(checkout)
    assert checkout.downloads == downloads and "native.log" in checkout.why_no_core
    assert not (checkout.folder / ".venv/toolchain").exists()


def test_a_launcher_without_network_says_so_and_tries_again_next_time(checkout):
    status, _, err = checkout.run(NO_NETWORK="1")
    assert status == 69
    assert "Connection refused" in err
    assert checkout.run()[0] == 0


def test_a_python_that_is_absent_or_too_old_is_named(checkout):
    status, _, err = checkout.run(DNS_NODE_PYTHON="no-such-python")
    assert (status, "no-such-python" in err) == (69, True)
    status, _, err = checkout.run(TOO_OLD="1")
    assert (status, "3.15 or later" in err) == (69, True)


def test_without_a_recent_python_the_launcher_gives_the_command_that_installs_one(checkout):
    for name in "python3", "python3.15":
        (checkout.folder / "bin" / name).symlink_to("/bin/false")
    status, _, err = checkout.run("--version", DNS_NODE_PYTHON="")
    assert (status, f"{checkout.folder}/scripts/install-python" in err) == (69, True)
    (checkout.folder / ".python/bin").mkdir(parents=True)
    shutil.copy(checkout.folder / "fake-python", checkout.folder / ".python/bin/python3")
    assert checkout.run("--version", DNS_NODE_PYTHON="")[0] == 0


def test_the_launcher_works_through_a_link_from_another_directory(checkout, tmp_path_factory):
    elsewhere = tmp_path_factory.mktemp("elsewhere")
    link = elsewhere / "dns-node"
    link.symlink_to(checkout.folder / "dns-node")
    checkout.run()
    done = subprocess.run([link, "--version"], cwd=elsewhere, capture_output=True, text=True)
    assert done.stdout == "node -P -m dns_node --version\n"
