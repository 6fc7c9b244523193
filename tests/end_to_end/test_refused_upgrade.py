"""A node keeps working if the installed release or the configuration file could not run it."""

import json
import shutil
import signal
import subprocess

import pytest

from dns_node.__main__ import main
from tests.end_to_end.cluster import READY, ROOT, Cluster
from tests.end_to_end.upgrade.releases import old_variables
from tests.end_to_end.waiting import eventually

DEADLINE_S = 90
RELEASE_1_4 = "b11e826d"
MISTYPED = {"rules": ["allow transfer from 192.0.2.300"]}
IN_WORKERS = "import sys, os\nif 'worker_start' in sys.orig_argv[-1]:\n    "


@pytest.fixture(scope="module")
def one(tmp_path_factory):
    """A node whose new processes run the file sitecustomize.py in its folder."""
    cluster = Cluster(tmp_path_factory.mktemp("one"), nodes=1)
    cluster.variables[0] = {"PYTHONPATH": f"{ROOT}:{cluster.folder}"}
    try:
        yield cluster.start_all(DEADLINE_S)
    finally:
        cluster.stop()


def signal_and_expect(one, number, cause):
    one.processes[0].signal(number)
    eventually(lambda: cause in one.say(0, "STATUS", "full").out, DEADLINE_S, cause, 0.3)
    assert one.values(0, "example.com", "SOA", timeout_s=10)


def test_a_refused_reload_is_an_alarm_until_the_file_is_corrected(one):
    one.config_file.write_text('{"wokers": 1}')
    signal_and_expect(one, signal.SIGHUP, "wokers")
    one.write_config()
    one.done(0, "RELOAD")
    assert "wokers" not in one.say(0, "STATUS", "full").out


def test_reload_and_its_dry_run_refuse_a_rule_that_check_refuses(one):
    one.config_file.write_text(json.dumps(one.config | {"transfers": MISTYPED}))
    assert main(["check", "-c", str(one.config_file)]) == 78
    assert one.say(0, "RELOAD", "dry-run").status == one.say(0, "RELOAD").status == 1
    one.write_config()
    one.done(0, "RELOAD")


@pytest.mark.parametrize(
    ("key", "value", "cause"),
    [
        ("acess", "elsewhere", "acess"),
        ("data_dir", "elsewhere", "elsewhere"),
        ("transfers", MISTYPED, "192.0.2.300"),
    ],
)
def test_an_upgrade_is_refused_for_a_configuration_that_it_could_not_use(one, key, value, cause):
    one.config[key] = value
    one.write_config()
    del one.config[key]
    signal_and_expect(one, signal.SIGUSR2, cause)
    one.write_config()


@pytest.mark.parametrize(
    ("fault", "cause"),
    [
        ("os._exit(47)", "status 47"),
        pytest.param(
            "sys.modules['dns_node._native'] = None", "_native", marks=pytest.mark.needs("native")
        ),
    ],
)
def test_an_upgrade_is_refused_if_its_worker_fails(one, fault, cause):
    (one.folder / "sitecustomize.py").write_text(IN_WORKERS + fault)
    signal_and_expect(one, signal.SIGUSR2, cause)
    (one.folder / "sitecustomize.py").unlink()


def test_the_alarm_outlasts_the_node_process_and_ends_with_an_upgrade(one):
    process = one.processes[0]
    one.config_file.write_text('{"loging": 1}')
    signal_and_expect(one, signal.SIGUSR2, "loging")
    one.write_config()
    said = process.out.position()
    one.kill(0, which="node")
    process.out.wait_for(READY, said, DEADLINE_S)
    assert "loging" in one.say(0, "STATUS", "full").out
    said = process.out.position()
    process.signal(signal.SIGUSR2)
    process.out.wait_for(READY, said, DEADLINE_S)
    assert "loging" not in one.say(0, "STATUS", "full").out


@pytest.mark.slow
@pytest.mark.needs("previous-release")
def test_release_1_4_keeps_running_and_the_new_release_starts_after_a_stop(cluster_of, tmp_path):
    installed = tmp_path / "installed"
    installed.mkdir()
    archive = subprocess.check_output(["git", "archive", RELEASE_1_4, "dns_node"], cwd=ROOT)
    subprocess.run(["tar", "-x"], input=archive, cwd=installed, check=True)
    one = cluster_of(nodes=1)
    one.releases[0], one.variables[0] = installed, old_variables(installed)
    process = one.start_all(DEADLINE_S).processes[0]
    worker = process.pid_of("worker")

    shutil.rmtree(installed / "dns_node")
    (installed / "dns_node").symlink_to(ROOT / "dns_node")
    process.signal(signal.SIGUSR2)
    process.err.wait_for("refused.*before 2.0", deadline_s=DEADLINE_S)
    assert process.pid_of("worker") == worker
    assert one.values(0, "example.com", "SOA", timeout_s=10)

    one.kill(0, signal.SIGTERM)
    one.restart(0, DEADLINE_S)
    one.done(0, "ADD: new.example.com A 192.0.2.1")
