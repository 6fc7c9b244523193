"""Feeds a BIND, NSD or CoreDNS on this node's machine through zone files.

BIND and NSD get a control command when files have changed. CoreDNS scans for changes itself, with
its plugin *auto*.
"""

import subprocess
from collections.abc import Iterable, Mapping, Sequence
from itertools import batched
from pathlib import Path
from typing import Final

import dns.exception
import dns.flags
import dns.message
import dns.rdatatype

from dns_node.config.backends_section import BackendSection, port_of
from dns_node.integrations.backends.software import (
    SOFTWARE,
    Version,
    check_coredns_support,
    read_bind_version,
)
from dns_node.integrations.backends.target import Inspection, Target, TargetError
from dns_node.integrations.backends.zone_copy import ZoneCopy
from dns_node.integrations.backends.zone_directory import ZoneDirectory
from dns_node.system.world import World
from dns_node.transports.dns_client import Endpoint, ask_udp, resolve_address
from dns_node.transports.source_addresses import Sources, bind_address

COMMAND_S: Final = 60
ZONES_PER_S: Final = 100
RECORDS_PER_S: Final = 20_000
"""The assumed loading speed: the timeout for a load grows by one second per `ZONES_PER_S` zones and
per `RECORDS_PER_S` records."""
RELOADED_ONE_BY_ONE: Final = 20
"""Maximum number of zones to reload individually; for more, one command reloads all zones."""
POLL_S: Final = 0.05
ASKED_AT_ONCE: Final = 50
ANSWER_S: Final = 1.0


def ask_serials(
    host: str,
    port: int,
    zones: Iterable[str],
    sources: Sources | None = None,
    *,
    world: World,
) -> dict[str, int | None]:
    """Return the serials of *zones* by name, with None for a zone for which the server is not
    authoritative. Zones without an answer within a second are left out. The source addresses in
    *sources* are tried in order until the server returns a serial. Raises OSError."""
    sources, names = sources or Sources(), list(zones)
    server = resolve_address(host, port)
    peer = server[0].partition("%")[0]
    found: dict[str, int | None] = {}
    for source in sources.candidates(peer):
        local = bind_address(source, peer)
        for batch in batched(names, ASKED_AT_ONCE):
            found |= _ask(server, local, batch, world)
        if any(serial is not None for serial in found.values()):
            sources.note_success(peer, source)
            break
    return found


def _ask(
    server: Endpoint, source: Endpoint, zones: Sequence[str], world: World
) -> Mapping[str, int | None]:
    queries = [
        dns.message.make_query(zone, dns.rdatatype.SOA, id=world.rng.getrandbits(16), flags=0)
        for zone in zones
    ]
    replies = ask_udp(
        server, [query.to_wire() for query in queries], ANSWER_S, source=source, world=world
    )
    found = {}
    for index, octets in replies.items():
        try:
            reply = dns.message.from_wire(octets, ignore_trailing=True)
        except dns.exception.DNSException, ValueError:
            continue
        if queries[index].is_response(reply):
            found[zones[index]] = _serial_in(reply)
    return found


def _serial_in(reply: dns.message.Message) -> int | None:
    if reply.flags & dns.flags.AA:
        for rrset in reply.answer:
            if rrset.rdtype == dns.rdatatype.SOA and rrset.name == reply.question[0].name:
                return int(rrset[0].serial)
    return None


class ZoneFileServer(Target):
    """A nameserver that reads zone files from *directory*, which belongs to *cluster* (a uuid).
    *command* is its control program. DNS queries to the server are sent from one of the addresses
    in *sources*."""

    zones_at_once = 2000

    def __init__(
        self, backend: BackendSection, directory: Path, command: Sequence[str], cluster: str,
        sources: Sources | None = None, *, world: World,
    ):  # fmt: skip
        self._sources, self._world = sources, world
        self._host, self._port = backend.host, port_of(backend)
        self._software = SOFTWARE[backend.type]
        self._command = [word.replace("{name}", backend.name) for word in command]
        self._version: Version = ()
        self._files = ZoneDirectory(directory, self._stanza, cluster)

    def _stanza(self, zone: str, file: Path) -> str:
        return self._software.stanza(zone, file, self._version)

    def open(self) -> Mapping[str, str]:
        """Load the log of written zones, check that the server responds, and return {zone name:
        version} from the log."""
        self._files.open()
        if self._software.looks and not self.is_there():
            raise TargetError(self._describe_unreachable(), is_away=True)
        self._version = self._find_version()
        self._files.include()
        # Always reconfigure: the last attempt may have failed after the list was written.
        self._control("reconfig")
        return {name: zone.version for name, zone in self._files.written.items()}

    def _find_version(self) -> Version:
        try:
            return read_bind_version(self._control("status"))
        except TargetError as error:
            if error.is_away:
                raise
            return ()  # The control command may be restricted, and not allow "status".

    def write(
        self, fresh: Sequence[ZoneCopy], gone: Sequence[str], revision: int
    ) -> Mapping[str, str]:
        """Write the files of the zones in *fresh*, remove the zones in *gone*, and have the server
        reload. Then verify the serials that it serves.

        Return {zone name: reason} for the zones that were skipped or that the server refused.
        """
        known = set(self._files.written)
        if self._software.looks:
            left_out = {copy.name: why for copy in fresh if (why := check_coredns_support(copy))}
        else:
            left_out = self._find_taken(copy.name for copy in fresh if copy.name not in known)
        fresh = [copy for copy in fresh if copy.name not in left_out]
        if self._software.looks:
            self._files.clean(gone)
            self._withdraw(fresh)
        self._files.put(fresh)
        self._files.forget(gone)
        # Composing the list of 100,000 zones takes a while.
        is_listed = not gone and all(copy.name in known for copy in fresh)
        if not is_listed and self._files.include():
            self._control("reconfig")
        self._reload([copy.name for copy in fresh if copy.name in known])
        serials = {copy.name: copy.serial for copy in fresh} | dict.fromkeys(gone)
        records = sum(len(copy.records) for copy in fresh)
        wait_s = self._software.load_s + len(serials) / ZONES_PER_S + records / RECORDS_PER_S
        refused = self._wait(serials, wait_s)
        for copy in fresh:
            if copy.name not in refused:
                self._files.acknowledge(copy)
            elif why := self._software.explain(copy):
                refused[copy.name] = why
        self._files.clean(gone)
        self._files.save([*serials])
        return refused | left_out

    def _withdraw(self, copies: Iterable[ZoneCopy]) -> None:
        """Make CoreDNS unload the zones that are rewritten with an unchanged serial, as when a
        modified file is repaired. CoreDNS reloads a file only if its serial has changed."""
        written = self._files.written
        names = [
            copy.name
            for copy in copies
            if copy.name in written and written[copy.name].version.endswith(f"-{copy.serial}")
        ]
        if names:
            self._files.clean(names)
            self._wait(dict.fromkeys(names), self._software.load_s)

    def _find_taken(self, names: Iterable[str]) -> dict[str, str]:
        """Return {zone name: reason} for the zones in *names* that the server already has in its
        own configuration. They must be skipped, because the server would reject the whole zone
        list."""
        why = f"is in the configuration of {self._software.title} already; remove it there."
        # BIND's built-in empty zones have serial 0, and may be overridden.
        return {name: why for name, serial in self._ask(names).items() if serial}

    def _reload(self, names: Sequence[str]) -> None:
        if len(names) > RELOADED_ONE_BY_ONE:
            self._control("reload")
            return
        for name in names:
            try:
                self._control("reload", name)
            except TargetError as error:
                if error.is_away:
                    raise
                # The error may concern only this zone; the serial check will detect that.

    def _wait(self, serials: Mapping[str, int | None], wait_s: float) -> dict[str, str]:
        """Wait up to *wait_s* until the server serves each zone with its serial in *serials* (None:
        until it no longer serves the zone). Return {zone name: problem} for the zones that timed
        out."""
        until_s = self._world.clock.monotonic() + wait_s
        waiting = dict(serials)
        served: dict[str, int | None] = {}
        while True:
            served |= self._ask(waiting)
            waiting = {
                name: serial
                for name, serial in waiting.items()
                if name not in served or served[name] != serial
            }
            if not waiting or self._world.clock.monotonic() > until_s:
                break
            self._world.clock.sleep(POLL_S)
        if waiting and not served:
            raise TargetError(self._describe_unreachable(), is_away=True)
        return {name: self._describe(serial, served.get(name)) for name, serial in waiting.items()}

    def _describe_unreachable(self) -> str:
        return f"{self._software.title} does not answer at {self._host} port {self._port}."

    def _describe(self, wanted: int | None, served: int | None) -> str:
        title = self._software.title
        if wanted is None:
            return f"is still served by {title}: its own configuration has the zone too."
        if served is None:
            return f"is not served by {title}; its log says why."
        return f"is served by {title} with serial {served} instead of {wanted}; its log says why."

    def _ask(self, names: Iterable[str]) -> dict[str, int | None]:
        try:
            return ask_serials(self._host, self._port, names, self._sources, world=self._world)
        except OSError:  # Such as "connection refused" while it starts.
            return {}

    def _control(self, *words: str) -> str:
        """Run one control command and return its output; raises TargetError if it fails."""
        if self._software.looks:
            return ""
        # A zone can have a name that looks like an option.
        command = [*self._command, "--", *words]
        try:
            done = subprocess.run(
                command, stdin=subprocess.DEVNULL, capture_output=True, text=True,
                errors="replace", timeout=COMMAND_S,
            )  # fmt: skip
        except OSError as error:
            reason = (error.strerror or str(error)).lower()
            raise TargetError(f"{command[0]} can't be run: {reason}.") from None
        except subprocess.TimeoutExpired:
            raise TargetError(f"{' '.join(command)} took longer than {COMMAND_S} s.") from None
        if done.returncode:
            said = " ".join((done.stderr or done.stdout).split())[:200]
            what = f"{' '.join(command)} failed: {said or f'exit status {done.returncode}'}"
            raise TargetError(f"{what.rstrip('.')}.", is_away=not self.is_there())
        return done.stdout

    def inspect(self) -> Inspection:
        """Compare the zone files with what was written. If the zone list was modified, restore it
        and reconfigure the server."""
        if self._files.include():
            self._control("reconfig")
        return Inspection(tuple(self._files.find_damaged()))

    def close(self) -> None:
        """Do nothing: no connection is open."""

    def is_there(self) -> bool:
        """Return whether the server answers DNS."""
        return bool(self._ask(["."]))
