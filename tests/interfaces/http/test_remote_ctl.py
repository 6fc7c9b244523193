"""`dns-node ctl` over the HTTP interface, with a real reactor and real sockets."""

import contextlib
import io
import json
import os
import socket
import ssl
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest
from twisted.internet import reactor
from twisted.internet.threads import blockingCallFromThread

from dns_node.__main__ import main
from dns_node.config.http_section import Http
from dns_node.features.zone_checks.changes import SEARCHED_MAX
from dns_node.features.zone_files.managed_files import ManagedFiles
from dns_node.interfaces.console.ctl import completions, run_ctl
from dns_node.interfaces.console.ctl_listener import REQUEST_OCTETS_MAX, ControlListener
from dns_node.interfaces.console.remote_node import RemoteNode
from dns_node.interfaces.http.client_request import BODIES, REQUESTS
from dns_node.interfaces.http.listener import HttpListener
from dns_node.interfaces.listening import Ports
from dns_node.transports.server_certificate import FILE_NAME, ServerCertificate
from tests.interfaces.fake_node import features_of, router_of, session_at
from tests.interfaces.test_listeners import InterfaceTest, in_thread
from tests.worlds import WORLD

ROOT = Path(__file__).resolve().parents[3]
ADD = "ADD: www.own.example A 192.0.2.1"


class RemoteTest(InterfaceTest):
    """A node that listens for HTTP, HTTPS and a local `ctl`."""

    timeout = 120

    def begin(self) -> None:
        """Listen."""
        self.ca_file, certificate = self.make_certificate(self.folder)
        ports = Ports(reactor, "http", [("127.0.0.1", 0)])
        self.listener = HttpListener(self.node, router_of(self.node), ports, certificate)
        (self.port,) = self.listener.start()
        self.url = f"https://127.0.0.1:{self.port}"
        self.local = ControlListener(reactor, self.node, self.node.features, str(self.folder))
        self.local.start()

    async def end(self) -> None:
        """Stop."""
        await self.local.stop()
        await self.listener.stop()

    def make_certificate(self, folder: Path) -> tuple[str, ServerCertificate]:
        """Return a self-signed certificate that lacks the node's address, and its file."""
        section = Http(None, None, ())
        made = ServerCertificate(str(folder), ["localhost"], lambda: section, rng=WORLD.rng)
        return str(folder / FILE_NAME), made

    async def admin(self, line: str) -> tuple[str, ...]:
        """Run *line* as the machine's administrator."""
        reply = await session_at(self.node).handle(line)
        assert reply.exit_status == 0, reply
        return reply.lines

    async def account(self, rules: str, name: str = "team") -> RemoteNode:
        """Return the node as a new account reaches it."""
        self.token_file = self.root / name
        self.token_file.write_text((await self.admin(f"ACCOUNT add {name} {rules}"))[0] + "\r\n")
        return RemoteNode(self.url, str(self.token_file), self.ca_file)

    async def ctl(self, node: Any, *lines: Any, script: Any = None, **more: Any) -> tuple[int, str]:
        """Return the exit status and the output of a script."""
        out = io.StringIO()
        script = script or iter(lines)
        status = await in_thread(run_ctl, node, ["-"], out, out, script, world=WORLD, **more)
        return status, out.getvalue()

    def process(self, *words: str, **variables: str) -> Any:
        """Run the command in a process of its own."""
        command, environment = [sys.executable, "-m", "dns_node", "ctl"], os.environ | variables
        how = {"cwd": ROOT, "env": environment, "capture_output": True, "text": True, "input": ""}
        return in_thread(subprocess.run, [*command, *words], **how)

    async def test_the_output_and_the_status_are_those_of_a_local_ctl(self) -> None:
        remote = await self.account("administrator")
        script = ["BEGIN", *(f"ADD: h{n}.own.example A 192.0.2.1" for n in range(300)), "COMMIT"]
        assert (await self.ctl(remote, *script))[0] == 0
        for line in ("EXPORT own.example", "SHOW no.example", "ZONES", "HISTORY", "HELP", "FROB"):
            for output in ("text", "json"):
                local = await self.ctl(str(self.folder), line, output=output)
                assert await self.ctl(remote, line, output=output) == local
        assert (await self.ctl(remote, ADD, "UNDO", "SHOW www.own.example"))[0] == 1

    async def test_a_team_works_in_its_zone_and_nowhere_else(self) -> None:
        await self.admin("ADD: own.example TXT a")
        await self.admin("ADD: secret.example TXT a")
        remote = await self.account("zone own.example")
        reads = "EXPORT own.example", "ZONES"
        for output in ("text", "json"):
            status, text = await self.ctl(remote, ADD, *reads, "HISTORY", output=output)
            assert (status, "secret" in text, "team" in text) == (0, False, True), text
        other = "ADD: secret.example A 192.0.2.1"
        for lines in (["EXPORT secret.example"], [other, other], ["BEGIN", ADD, other, "COMMIT"]):
            assert (await self.ctl(remote, *lines))[0] == 1
        assert self.node.refusals.counts["HTTP"] == 4

    async def test_load_takes_the_clients_files_within_the_accounts_rights(self) -> None:
        node = self.node
        where = "0", node.store, lambda: node.settings, node.alarms
        features_of(node, ManagedFiles(*where, world=node.world, reactor=reactor))
        await self.admin("ZONE add example")
        remote = await self.account("allow read, update, apex, create on own.example")
        (self.root / "hosts").write_text("www 60 A 192.0.2.9\n")
        for zone, status in (("own.example", 0), ("other.example", 1)):
            apex = "@ 60 SOA a.test. b.test. 1 1 1 1 1\n@ 60 NS a.test.\n"
            (self.root / zone).write_text(f"$ORIGIN {zone}.\n{apex}$INCLUDE hosts\n")
            reply = await self.ctl(remote, f"LOAD {self.root / zone}")
            assert reply[0] == status and "DELEGATE" not in str(reply)
        assert "192.0.2.9" in (await self.admin("SHOW www.own.example"))[0]

    async def test_a_large_zone_is_searched_for_mistakes_as_on_the_node(self) -> None:
        remote = await self.account("operator")
        many = (f"ADD: a{number}.big.example A 192.0.2.9" for number in range(SEARCHED_MAX + 1))
        await self.ctl(
            remote, "BEGIN", *many, "ADD: zz.big.example CNAME a0.big.example.", "COMMIT"
        )
        assert "zz.big.example" in str(await self.ctl(remote, "REMOVE: a0.big.example A"))

    async def test_rules_for_http_apply(self) -> None:
        remote = await self.account('"deny create through http; allow all"')
        assert (await self.ctl(remote, ADD))[0] == 1

    async def test_new_rules_apply_at_once_and_a_revoked_token_ends_the_session(self) -> None:
        for name, change in (("a", "set a parent"), ("b", "set b token"), ("c", "remove c")):
            await self.admin(f"KV SET {name} secret")

            def script(name: str = name, change: str = change) -> Any:
                yield "ZONES"
                run_ctl(str(self.folder), [f"ACCOUNT {change}"], io.StringIO(), world=WORLD)
                yield from [f"KV GET {name}"] * 3

            status, text = await self.ctl(await self.account("viewer", name), script=script())
            assert (status, "secret" in text) == (1, False), text

    async def test_a_wrong_token_is_refused(self) -> None:
        remote = await self.account("viewer")
        await self.admin("ACCOUNT set team token")
        out = io.StringIO()
        ask = remote, ["ZONES"], out, io.StringIO(), None, "json"
        assert await in_thread(run_ctl, *ask, world=WORLD) == 1
        assert json.loads(out.getvalue())["status"] == 401

    async def test_the_outcome_is_unknown_if_the_connection_is_lost(self) -> None:
        remote = await self.account("administrator")

        def script() -> Any:
            yield "ZONES"
            reactor.callFromThread(lambda: self.local.run(self.listener.stop()))
            while True:
                yield ADD

        assert (await self.ctl(remote, script=script()))[0] == 2
        assert (await self.ctl(remote, "ZONES"))[0] == 3
        assert REQUESTS.total == BODIES.total == 0

    async def test_input_that_the_node_holds_counts_towards_the_accounts_share(self) -> None:
        remote, held = await self.account("operator"), []

        def script() -> Any:
            for line in ("BEGIN", f"KV SET k {'v' * 10_000}", "ABORT", "ZONES"):
                yield line
                held.append(blockingCallFromThread(reactor, lambda: BODIES.total))

        assert (await self.ctl(remote, script=script()))[0] == 0
        assert held[1] > 10_000 > held[3]

    async def test_a_line_without_end_closes_the_session(self) -> None:
        remote = await self.account("viewer")

        def flood() -> None:
            with remote.connect(WORLD, 30) as link, link.makefile("rb") as replies:
                link.sendall(b"x" * (REQUEST_OCTETS_MAX + 1))
                assert [*map(json.loads, replies)][-1]["exit"] == 1

        await in_thread(flood)
        assert (await self.ctl(remote, "ZONES"))[0] == 0

    async def test_only_a_trusted_certificate_gets_the_token(self) -> None:
        await self.account("viewer")
        (self.root / "other").mkdir()
        for ca_file in (None, self.make_certificate(self.root / "other")[0]):
            remote = RemoteNode(self.url, str(self.token_file), ca_file)
            with pytest.raises(ssl.SSLCertVerificationError):
                await in_thread(remote.connect, WORLD, 10)

    async def test_variables_or_options_select_the_node(self) -> None:
        await self.account("operator")
        token, plain = self.token_file.read_text().strip(), f"http://localhost:{self.port}/"
        options = "--url", self.url, "--token-file", str(self.token_file), "--ca-file", self.ca_file
        assert (await self.process("ZONES", *options)).returncode == 0
        variables = {"DNS_NODE_URL": plain, "DNS_NODE_TOKEN": token, "SUDO_USER": "anna"}
        text = "KV", "SET", "k", "curl", "--url", "https://localhost:1"
        assert (await self.process(*text, **variables)).returncode == 0
        assert await self.admin("KV GET k") == ("curl --url https://localhost:1",)
        assert "by http team" in (await self.admin("HISTORY 1"))[0]
        done = await self.process("--data-dir", str(self.folder), "KV SET k v", **variables)
        assert done.returncode == 0
        assert ("by ctl anna" in (await self.admin("HISTORY 1"))[0]) == (os.getuid() == 0)

    async def test_even_an_administrator_gets_nothing_from_the_machine(self) -> None:
        remote = await self.account("administrator")
        await self.admin(ADD)
        for line in ("RELOAD", "CACHE dump", "CACHE load", "KEY-EXPORTED 1", "QUIT"):
            status, text = await self.ctl(remote, line, output="json")
            assert status == 1 and json.loads(text)["status"] in (403, 422), text
        assert self.node.files.loaded == self.node.workers.asked == []
        for line in (f"LOAD {self.root}/", "EXPORT ow", "HELP EXPORT ow", "SHOW a zone=ow"):
            assert await in_thread(completions, remote, line, world=WORLD) == []
        assert await in_thread(completions, remote, "ACCOUNT sh", world=WORLD) == ["show "]

        def ask(line: bytes) -> int:
            with remote.connect(WORLD, 10) as link, link.makefile("rb") as replies:
                link.sendall(line + b"\n")
                return next(each["exit"] for each in map(json.loads, replies) if "exit" in each)

        weak = {"account": "new", "password": "x", "rules": ["allow all"]}
        load = {"line": "LOAD on-the-node.zone", "cwd": str(self.root)}
        for line in (*(json.dumps(each).encode() for each in (weak, load)), b"[" * 500_000):
            assert await in_thread(ask, line) == 1
        assert self.node.files.loaded == []


@pytest.mark.parametrize(
    "url", ["http://192.0.2.1:8080", "http://node.example", "node.example", "https://a:b@localhost"]
)
def test_an_unsafe_or_malformed_url_is_refused_before_connecting(url, monkeypatch) -> None:
    monkeypatch.setenv("DNS_NODE_TOKEN", "team_0")
    monkeypatch.delattr(socket, "create_connection")
    with contextlib.redirect_stderr(io.StringIO()):
        assert main(["ctl", "--url", url, "ZONES"]) == 78


@pytest.mark.parametrize("line", ["--url https://localhost -n 0", "--token-file t", "--token t"])
def test_contradictory_options_are_a_usage_error(line: str) -> None:
    with pytest.raises(SystemExit, match="64"):
        main(["ctl", *line.split(), "ZONES"])
