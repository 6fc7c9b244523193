"""What some tests need beside Python, and the Debian packages that have it.

    @pytest.mark.needs("dig", "root")

skips a test unless all of them are there; in a fixture, `need("dig", "root")` does the same. A run
ends with one line that names the packages to install. With `CI=true` such a test fails instead, and
so does one that starts a program without having named it.
`python3 -m tests.needs` prints all packages.
"""

import functools
import importlib.util
import os
import shutil
import socket
import subprocess
import sys
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

SYSTEM_PYTHON = "/usr/bin/python3"
"""Debian's own Python, on which the previous release runs."""

PREVIOUS_COMMIT = "506aef41df070aa906b43aa2ca9e815ca10b4578"
"""The release from which tests/end_to_end/upgrade starts."""

NGINX_STREAM_MODULE = Path("/usr/lib/nginx/modules/ngx_stream_module.so")

PACKAGES = {
    "adduser": "adduser",
    "bash": "bash",
    "bird": "bird2",
    "caddy": "caddy",
    "certbot": "python3-certbot-dns-rfc2136",
    "curl": "curl",
    "ddclient": "ddclient libio-socket-ssl-perl",
    "delv": "bind9-dnsutils",
    "dhclient": "isc-dhcp-client",
    "dhcpd": "isc-dhcp-server",
    "dig": "bind9-dnsutils",
    "nsupdate": "bind9-dnsutils",
    "dnsdist": "dnsdist",
    "dnsmasq": "dnsmasq-base",
    "dnsperf": "dnsperf",
    "dnssec-keygen": "bind9-utils",
    "dnssec-signzone": "bind9-utils",
    "dpkg": "dpkg",
    "etcd": "etcd-server",
    "drill": "ldnsutils",
    "faketime": "faketime",
    "git": "git",
    "groff": "groff-base",
    "haproxy": "haproxy",
    "inadyn": "inadyn",
    "ip": "iproute2",
    "jq": "jq",
    "kadmin.local": "krb5-admin-server",
    "kdb5_util": "krb5-kdc",
    "kinit": "krb5-user",
    "krb5kdc": "krb5-kdc",
    "kdig": "knot-dnsutils",
    "kea-dhcp-ddns": "kea-dhcp-ddns-server",
    "kea-dhcp4": "kea-dhcp4-server",
    "keepalived": "keepalived",
    "kresd": "knot-resolver",
    "kzonecheck": "knot-dnssecutils",
    "kzonesign": "knot-dnssecutils",
    "ldns-verify-zone": "ldnsutils",
    "dnssec-verify": "bind9-utils",
    "knsupdate": "knot-dnsutils",
    "keymgr": "knot",
    "knotc": "knot",
    "knotd": "knot",
    "ldns-keygen": "ldnsutils",
    "ldns-signzone": "ldnsutils",
    "lego": "lego",
    "make": "make",
    "mariadb": "mariadb-client",
    "mariadb-install-db": "mariadb-server",
    "mariadbd": "mariadb-server",
    "mkfs.ext4": "e2fsprogs",
    "mount": "mount",
    "named": "bind9",
    "named-checkconf": "bind9-utils",
    "named-checkzone": "bind9-utils",
    "named-compilezone": "bind9-utils",
    "nc": "netcat-openbsd",
    "nft": "nftables",
    "nghttp": "nghttp2-client",
    "nginx": "nginx-light",
    "nsd": "nsd",
    "nsd-checkconf": "nsd",
    "nsd-checkzone": "nsd",
    "nsd-control": "nsd",
    "nsenter": "util-linux",
    "openssl": "openssl",
    "pdns_recursor": "pdns-recursor",
    "pdns_server": "pdns-backend-sqlite3",
    "pdnsutil": "pdns-server",
    "pebble": "pebble",
    "promtool": "prometheus",
    "redis-cli": "redis-tools",
    "redis-sentinel": "redis-sentinel",
    "redis-server": "redis-server",
    "rndc": "bind9-utils",
    "rsync": "rsync",
    "setpriv": "util-linux",
    "tsig-keygen": "bind9",
    "unbound": "unbound",
    "unshare": "util-linux",
}
"""Programs, each with its package."""


@dataclass(frozen=True, slots=True)
class Condition:
    """Something other than a program: what to tell the user, and how to check for it."""

    advice: str
    is_met: Callable[[], bool]
    programs: tuple[str, ...] = ()
    """What has to be installed before it can be checked or used."""
    package: str = ""
    """The Debian packages that meet it, if there are any, separated by spaces."""


@functools.cache
def _has_native_core() -> bool:
    from dns_node.transports.native_core import NoNativeError, load_core

    try:
        load_core({})
    except NoNativeError:
        return False
    return True


def _has_ipv6() -> bool:
    try:
        with socket.socket(socket.AF_INET6, socket.SOCK_DGRAM) as probe:
            probe.bind(("::1", 0))
    except OSError:
        return False
    return True


def _has_samba() -> bool:
    """Return whether Samba is there with the parts of a domain controller, which are optional."""
    parts = "share/samba/setup", "lib/*/samba/ldb/samba_dsdb.so", "lib/*/samba/vfs/xattr_tdb.so"
    return bool(shutil.which("samba_dnsupdate")) and all(any(Path("/usr").glob(p)) for p in parts)


@functools.cache
def _root_can(*command: str) -> bool:
    if os.geteuid() != 0:
        return True  # `root` is what is missing
    return _works(*command)


def _works(*command: str) -> bool:
    return subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True).returncode == 0


def _program(name: str, advice: str) -> Condition:
    return Condition(advice, lambda: bool(shutil.which(name)))


CONDITIONS = {
    "acme.sh": _program("acme.sh", "install acme.sh"),
    "adguard-home": _program(
        "AdGuardHome", "go install github.com/AdguardTeam/AdGuardHome@v0.107.52"
    ),
    "ansible": Condition(
        "install ansible (not only ansible-core) and python3-dnspython",
        lambda: _works("sh", "-c", "ansible-doc community.general.nsupdate | grep -q key_name"),
    ),
    "cc": Condition(
        "install gcc and libc6-dev", lambda: bool(shutil.which("cc")), package="gcc libc6-dev"
    ),
    "chromium": Condition(
        "install chromium-headless-shell",
        lambda: bool(shutil.which("chromium-headless-shell")),
        package="chromium chromium-headless-shell",
    ),
    "docker-compose": Condition(
        "install Docker Compose 2 as docker-compose",
        lambda: _works("sh", "-c", "docker-compose --help | grep -q dry-run"),
    ),
    "keycloak": _program("kc.sh", "put the bin folder of Keycloak on the PATH"),
    "kubectl": _program("kubectl", "install kubectl"),
    "kustomize": _program("kustomize", "install Kustomize"),
    "venv": Condition(
        "install python3-venv",
        lambda: _works("sh", "-c", f"{SYSTEM_PYTHON} -c 'import ensurepip'"),
        package="python3-venv",
    ),
    "coredns": _program("coredns", "build CoreDNS"),
    "external-dns": _program("external-dns", "go install sigs.k8s.io/external-dns@v0.17.0"),
    "go": _program("go", "install Go 1.19 or later (Debian: golang-go)"),
    "gssapi": Condition(
        "install gcc and libkrb5-dev, then run DNS_NODE_PREPARE=kerberos ./dns-node",
        lambda: importlib.util.find_spec("gssapi") is not None,
        package="gcc libc6-dev libkrb5-dev",
    ),
    "helm": _program("helm", "install Helm"),
    "ipv6": Condition("enable IPv6", _has_ipv6),
    "knot-geoip": Condition(
        "install knot-module-geoip",
        lambda: any(Path("/usr/lib").glob("*/knot/*/geoip.so")),
        ("knotd",),
        package="knot-module-geoip",
    ),
    "pdns-bind": Condition(
        "install pdns-backend-bind",
        lambda: any(Path("/usr/lib").glob("*/pdns/libbindbackend.so")),
        ("pdns_server",),
        package="pdns-backend-bind",
    ),
    "kube-apiserver": _program("kube-apiserver", "install kubernetes-server from conda-forge"),
    "kube-controller-manager": _program(
        "kube-controller-manager", "install kubernetes-server from conda-forge"
    ),
    "loop": Condition("use a kernel with loop devices", Path("/dev/loop-control").exists),
    "mounts": Condition(
        "allow mounts (in a container: --privileged)",
        lambda: _root_can("unshare", "--mount", "mount", "-t", "tmpfs", "test", "/tmp"),
        ("mount", "unshare"),
    ),
    "native": Condition("build the native data path (install cargo)", _has_native_core),
    "netns": Condition(
        "allow network namespaces (in a container: --privileged)",
        lambda: _root_can("unshare", "--net", "true"),
        ("ip", "nsenter", "unshare"),
    ),
    "nginx-stream": Condition(
        "install libnginx-mod-stream",
        NGINX_STREAM_MODULE.exists,
        ("nginx",),
        package="libnginx-mod-stream",
    ),
    "npm": _program("npm", "install Node.js with npm"),
    "nspawn": Condition(
        "install debootstrap and systemd-container",
        lambda: all(map(shutil.which, ("debootstrap", "systemd-nspawn"))),
    ),
    "namespaces": Condition(
        "run as root, or allow user namespaces",
        lambda: _works(
            "unshare", "-rnm" if os.geteuid() else "-nm", "mount", "-ttmpfs", "x", "/mnt"
        ),
    ),
    "previous-release": Condition(
        "use a clone with the whole history (git fetch --unshallow)",
        lambda: _works("git", "-C", str(Path(__file__).parent), "cat-file", "-e", PREVIOUS_COMMIT),
        ("git",),
    ),
    "root": Condition("run as root", lambda: os.geteuid() == 0),
    "samba": Condition(
        "install samba, samba-ad-provision, samba-dsdb-modules and samba-vfs-modules", _has_samba
    ),
    "terraform": Condition(
        "put terraform and terraform-provider-dns on the PATH",
        lambda: all(map(shutil.which, ("terraform", "terraform-provider-dns"))),
    ),
}
"""The other needs by name; `netns` and `mounts` go with `root`."""


def missing(*needs: str) -> list[str]:
    """Return which of *needs* are not there, or the programs that one of them needs itself."""
    return list(dict.fromkeys(found for name in needs for found in _missing(name)))


def _missing(name: str) -> tuple[str, ...]:
    if condition := CONDITIONS.get(name):
        programs = missing(*condition.programs)
        return tuple(programs) or (() if condition.is_met() else (name,))
    assert name in PACKAGES, f"add {name} with its Debian package to PACKAGES in tests/needs.py"
    return () if shutil.which(name) else (name,)


def programs_of(*needs: str) -> set[str]:
    """Return the programs among *needs*, and those that belong to one of them."""
    return {
        program
        for name in needs
        for program in (CONDITIONS[name].programs if name in CONDITIONS else (name,))
    }


named: set[str] = set()
"""The programs that were named with `need` in the folder of the running test."""


def note_programs(started: set[str]) -> None:
    """From now on, add the programs in `PACKAGES` that this process starts to *started*."""

    def note(event: str, arguments: tuple[object, ...]) -> None:
        if event == "subprocess.Popen":
            program = os.path.basename(str(arguments[0]))
            if program in PACKAGES:
                started.add(program)

    sys.addaudithook(note)


def need(*needs: str) -> None:
    """Skip the running test unless all *needs* are there."""
    import pytest  # not needed to print the packages

    named.update(programs_of(*needs))
    if found := missing(*needs):
        pytest.skip(f"needs {', '.join(found)}")


def how_to_get(*names: str) -> str:
    """Return in one line how to get what `missing` named; "" for nothing."""
    packages = sorted({PACKAGES[name] for name in names if name in PACKAGES})
    install = [f"apt install {' '.join(packages)}"] if packages else []
    return "; ".join(install + sorted({CONDITIONS[n].advice for n in names if n in CONDITIONS}))


if __name__ == "__main__":
    print(*sorted({*PACKAGES.values(), *(each.package for each in CONDITIONS.values())} - {""}))
