"""An installation of the chart, and what its administrator does with Helm, kubectl and HTTP."""

import json
import os
import subprocess
from http.client import HTTPException
from pathlib import Path
from typing import Any

from tests.chaos.cleanup import Cleanup
from tests.deploy.api_server import ApiServer
from tests.deploy.machine import NAME, Machine
from tests.deploy.pods import SCRIPT, load_script, log_in
from tests.end_to_end.dns_client import NOT_YET
from tests.end_to_end.waiting import eventually

CHART = SCRIPT.parents[1]
DEADLINE_S = 300
HOST, ADDRESS = "www.example.com", "192.0.2.7"
VALUES = ("service.type=ClusterIP", "service.drainSeconds=0", "workers.replicas=1")

script = load_script()
UNANSWERED = (OSError, HTTPException, script.Refused)


class Installation:
    """The Helm release `NAME` in a new namespace, with the `machine` that runs its pods."""

    def __init__(self, server: ApiServer, folder: Path, cleanup: Cleanup):
        self._server, self._folder, self._namespace = server, folder, folder.name
        self.kubectl("create", "namespace", self._namespace)
        restricted = "pod-security.kubernetes.io/enforce=restricted"
        self.kubectl("label", "namespace", self._namespace, restricted)
        self.machine = Machine(server, self._namespace, folder, cleanup)

    def _run(self, *words: str) -> subprocess.CompletedProcess[str]:
        options = f"--kubeconfig={self._server.config}", f"--namespace={self._namespace}"
        variables = {"PATH": os.environ["PATH"], "HOME": str(self._folder)}
        return subprocess.run(
            [*words, *options], env=variables, capture_output=True, text=True,
            timeout=2 * DEADLINE_S,
        )  # fmt: skip

    def kubectl(self, *words: str) -> str:
        """Return the output of kubectl, which must succeed."""
        done = self._run("kubectl", *words)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def helm(self, command: str, *values: str, chart: Path = CHART) -> str:
        """Install or upgrade with *values*; return Helm's error, '' after a success."""
        options = [f"--set={each}" for each in (*VALUES, *values)]
        done = self._run("helm", *command.split(), NAME, str(chart), *options)
        return f"{done.returncode}: {done.stderr}" if done.returncode else ""

    def uninstall(self) -> None:
        """Uninstall, and wait until the pods are gone."""
        done = self._run("helm", "uninstall", NAME)
        assert done.returncode == 0, done.stderr
        eventually(lambda: not self.machine.pods, DEADLINE_S, "the end of all pods", 0.2)

    def delete_pods(self, *names: str, with_volumes: bool = False) -> None:
        """Delete pods, and wait until they are gone."""
        old = {uid for uid, pod in list(self.machine.pods.items()) if pod.name in names}
        claims = [f"pvc/data-{name}" for name in names if with_volumes]
        self.kubectl("delete", "--wait=false", *claims, *(f"pod/{name}" for name in names))
        eventually(lambda: not old & set(self.machine.pods), DEADLINE_S, f"the end of {names}", 0.2)

    def secret(self, part: str, key: str) -> str:
        """Return a value in the Secret NAME-*part*."""
        found = json.loads(self.kubectl("get", "secret", f"{NAME}-{part}", "--output=json"))
        return script.value_of(found, key)

    def log_in(self, password: str = "") -> None:
        """Log in as the administrator, by default with the first password."""
        place = f"https://localhost:{self.machine.http_port}", self.secret("https", "tls.crt")
        password = password or self.secret("founding", "password")
        self._session = script.Server(*place, _retry(log_in, *place, password))

    def change_password(self, new: str) -> None:
        """Replace the administrator's first password."""
        change = {"current": self.secret("founding", "password"), "new": new}
        self.ask("PUT", "/v1/session/password", change)
        self.log_in(new)

    def ask(self, method: str, path: str, body: Any = None) -> Any:
        """Return the reply to a request of the administrator."""
        return _retry(self._session.ask, method, path, body)

    def setting(self, name: str) -> Any:
        """Return the value of a setting."""
        found = self.ask("GET", "/v1/settings")["settings"]
        return next(each["value"] for each in found if each["name"] == name)

    def add_record(self) -> None:
        """Give `HOST` its `ADDRESS`."""
        change = {"do": "add", "name": f"{HOST}.", "type": "A", "ttl": 60, "records": [ADDRESS]}
        self.ask("POST", "/v1/zones", {"name": "example.com."})
        self.ask("POST", "/v1/changes", {"changes": [change]})

    def wait_for_pods(self, count: int) -> None:
        """Wait until *count* pods are ready."""
        eventually(lambda: len(self.machine.ready()) == count, DEADLINE_S, f"{count} pods", 0.2)

    def wait_for_record(self, count: int) -> None:
        """Wait until *count* pods are ready, and all of them have the record."""

        def all_answer() -> bool:
            ask, slots = self.machine.containers.ask, self.machine.ready().values()
            return [ask(slot, HOST, port=5353) for slot in slots] == [[ADDRESS]] * count

        eventually(all_answer, DEADLINE_S, f"the record on {count} pods", 0.5, ignore=NOT_YET)

    def wait_for_voters(self, count: int) -> None:
        """Wait until the cluster has *count* voters."""

        def have_votes() -> bool:
            members = self.ask("GET", "/v1/members")["members"]
            return sum(each["role"] == "voter" for each in members) == count

        eventually(have_votes, DEADLINE_S, f"{count} voters", 0.5)


def _retry(call: Any, *arguments: Any) -> Any:
    """Return the result of a request, which may fail while a pod or the leader is replaced."""
    return eventually(lambda: [call(*arguments)], 90, "a reply", 1, ignore=UNANSWERED)[0]
