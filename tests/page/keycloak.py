"""A real Keycloak on a loopback port, set up with the commands in ``docs/guides/openid.md``."""

import json
import os
import re
import signal
import subprocess
import urllib.request
from pathlib import Path

from tests.end_to_end.cluster import ROOT
from tests.end_to_end.ports import free_ports
from tests.end_to_end.waiting import eventually

SECRET, PASSWORD = "a secret: +/%", "the same for all"
PEOPLE = {"anna": ["dns-admins"], "ben": ["shop"], "carl": []}


class Keycloak:
    """Keeps its data in memory, and its log in *folder*."""

    def __init__(self, folder: Path):
        (port,) = free_ports(1)
        self._base, self._folder = f"http://127.0.0.1:{port}", folder
        self.issuer = f"{self._base}/realms/staff"
        admin = {"KC_BOOTSTRAP_ADMIN_USERNAME": "root", "KC_BOOTSTRAP_ADMIN_PASSWORD": PASSWORD}
        with (folder / "keycloak.log").open("w") as log:
            self._process = subprocess.Popen(
                ["kc.sh", "start-dev", "--db=dev-mem", "--http-host=127.0.0.1",
                 f"--http-port={port}"],
                env=os.environ | admin | {"JAVA_OPTS_APPEND": "-XX:TieredStopAtLevel=1"},
                stdout=log, stderr=log, start_new_session=True,
            )  # fmt: skip

    def set_up(self, origin: str) -> None:
        """Make the realm with `PEOPLE`, and the client for the page at *origin*."""
        eventually(self._is_up, 300, "Keycloak")
        users = [
            {
                "username": name, "firstName": name, "lastName": "Test", "enabled": True,
                "email": f"{name}@example.com", "groups": groups,
                "credentials": [{"type": "password", "value": PASSWORD}],
            }
            for name, groups in PEOPLE.items()
        ]  # fmt: skip
        groups = [{"name": name} for names in PEOPLE.values() for name in names]
        realm = {"realm": "staff", "enabled": True, "groups": groups, "users": users}
        (self._folder / "realm.json").write_text(json.dumps(realm))
        page = (ROOT / "docs/guides/openid.md").read_text()
        (manual,) = re.findall(r"```\n(id=.*?)```", page, re.DOTALL)
        script = (
            f"kcadm.sh config credentials --server {self._base} --realm master --user root "
            f"--password '{PASSWORD}'\nkcadm.sh create realms -f realm.json\n"
        ) + manual.replace("https://dns.example.com", origin)
        options = f"-Duser.home={self._folder} -XX:TieredStopAtLevel=1"
        given = os.environ | {"SECRET": SECRET, "KC_OPTS": options}
        subprocess.run(["sh", "-ec", script], cwd=self._folder, env=given, check=True)

    def _is_up(self) -> bool:
        if self._process.poll() is not None:
            raise RuntimeError((self._folder / "keycloak.log").read_text())
        try:
            with urllib.request.urlopen(f"{self._base}/realms/master", timeout=5):  # noqa: S310
                return True
        except OSError:
            return False

    def stop(self) -> None:
        """End it, if it still runs."""
        if self._process.poll() is None:
            os.killpg(self._process.pid, signal.SIGKILL)
            self._process.wait()
