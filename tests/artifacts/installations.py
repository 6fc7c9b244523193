"""Builds the artifacts of the last commit with the steps of a release, and installs them."""

import os
import re
import shutil
import sys
from dataclasses import dataclass
from pathlib import Path
from string import Template

from uv import find_uv_bin

from dns_node.transports.native_core import BUILT
from tests.artifacts.dockerfile import Installation, build_image
from tests.artifacts.system import PATH, Process, System, package_names, run
from tests.end_to_end.cluster import ROOT
from tests.needs import PREVIOUS_COMMIT

_STEPS = """
. "$home/scripts/lib/release_steps.sh"
choose "$(dpkg --print-architecture)"
export_source
cp -r "$home/dns_node/page" "$source/dns_node/"
build_python_packages
build_kerberos_wheel
build_debian_package
add_wheels_to_source
"""


@dataclass(frozen=True)
class Release:
    """The results of a build.  *source* is the context of the images."""

    source: Path
    wheel: Path
    debian_package: Path


def install_python(folder: Path) -> Path:
    """Install Python in *folder* as a user does, and return the program."""
    run(sys.executable, ROOT / "scripts/install-python", folder)
    run(folder / "bin/python3", "-m", "ensurepip")  # The operator's base image has pip.
    return (folder / "bin/python3").resolve()


def build_release(folder: Path) -> Release:
    """Build in *folder*, with the web page and the native module that the checkout has built."""
    run(ROOT / "scripts/build-page")
    _run_steps(_STEPS, ROOT, folder)
    (wheel,), (package,) = folder.glob("source/wheels/dns_node*"), folder.glob("dist/*.deb")
    return Release(folder / "source", wheel, package)


def build_previous_package(folder: Path) -> Path:
    """Build the Debian package of the previous release in *folder*, with that release's steps."""
    home = folder / "clone"
    run("git", "clone", "--quiet", ROOT, home)
    run("git", "checkout", "--quiet", PREVIOUS_COMMIT, cwd=home)
    (home / "dns_node/page").symlink_to(ROOT / "dns_node/page")
    steps = _STEPS.replace("cp -r", "cp -rL").replace("build_kerberos_wheel\n", "")
    _run_steps(steps.replace("add_wheels_to_source\n", ""), home, folder)
    (package,) = folder.glob("dist/*.deb")
    return package


def _run_steps(steps: str, home: Path, folder: Path) -> None:
    variables = {
        "home": home, "work": folder, "dist": folder / "dist",
        "PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}",
        "CARGO": Path(__file__).with_name("cargo"), "BUILT_MODULE": BUILT,
        "DPKG_DEB_COMPRESSOR_TYPE": "none",
    }  # fmt: skip
    run("sh", "-euc", steps, env={**os.environ, **variables})


def install_wheel(release: Release, folder: Path, python: Path) -> Installation:
    """Install the wheel as a service, with the libraries that its metadata ask for."""
    system, deploy = System(folder, python), release.source / "deploy"
    system.install(["python3", "passwd", "libstdc++6"])  # manylinux wheels may assume libstdc++.
    for each in (release.wheel, find_uv_bin(), *deploy.glob("requirements/*.txt")):
        shutil.copy(each, system.path("/root"))
    shutil.copytree(deploy / "debian", system.path("/etc/dns-node"))
    system.build("""
        cd /root
        python3 -m venv --without-pip /opt/dns-node
        ./uv pip install --python /opt/dns-node -c run.txt --build-constraints build.txt *.whl
        /opt/dns-node/bin/python -m compileall -q -x /test/ /opt/dns-node/lib
        useradd --system --home /var/lib/dns-node dns-node
    """)
    return _as_service(system, deploy / "dns-node.service")


def install_debian_package(release: Release, folder: Path, _python: Path) -> Installation:
    """Install the package with dpkg, after the packages that it depends on."""
    system = System(folder)
    system.install(package_names(run("dpkg-deb", "--field", release.debian_package, "Depends")))
    os.link(release.debian_package, system.path("/root/new.deb"))
    system.build("dpkg --force-unsafe-io --install /root/new.deb")
    return _as_service(system, system.path("/usr/lib/systemd/system/dns-node.service"))


def install_image(release: Release, folder: Path, python: Path) -> Installation:
    """Build the files of the node's image."""
    return build_image(release.source, "Dockerfile", folder, python, "dns-node")


def _assignments(path: Path) -> dict[str, str]:
    return dict(re.findall(r"^(\w+)=(.*)", path.read_text(), re.MULTILINE))


def _as_service(system: System, unit_file: Path) -> Installation:
    """Return the user, command, capabilities and writable folders that systemd would choose."""
    unit = _assignments(unit_file)
    user, group, state = unit["User"], unit["Group"], f"/var/lib/{unit['StateDirectory']}"
    system.build(f"install -d -o {user} -g {group} -m {unit['StateDirectoryMode']} {state}")
    variables = dict([("PATH", PATH), unit["Environment"].split("=")])
    variables |= _assignments(system.path(unit["EnvironmentFile"]))
    writable = [state, "/tmp"] if unit.get("PrivateTmp") == "yes" else [state]
    capabilities = unit["AmbientCapabilities"].lower().replace("cap_", "").split()
    process = Process(user, group, variables, "/", writable, capabilities)
    return Installation(system, process, Template(unit["ExecStart"]).substitute(variables).split())
