"""Runs one import of many zones into the running node, and collects its results."""

import io
import json
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import batched
from typing import Final

from dns_node.cluster.operations.note_keys import zone_key
from dns_node.config.address import Address
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.printable import counted
from dns_node.dns.zone.contents import ZoneContents
from dns_node.dns.zone.nsec_chain import OF_SIGNER
from dns_node.dns.zone.signed import is_signed
from dns_node.integrations.importing.disabled_records import import_disabled
from dns_node.integrations.importing.groups import Group, find_groups
from dns_node.integrations.importing.import_state import (
    Remembered,
    RememberedZone,
    StoredClients,
    read_remembered,
    save_remembered,
)
from dns_node.integrations.importing.model.configuration import ConfiguredZone
from dns_node.integrations.importing.model.differences import is_harmful
from dns_node.integrations.importing.node_client import Loaded, RunningNode
from dns_node.integrations.importing.overlay_import import Overlays
from dns_node.integrations.importing.printed import in_groups
from dns_node.integrations.importing.report import ImportFile
from dns_node.integrations.importing.signed_zones import (
    OtherKeysError,
    Takeover,
    UnusableKeys,
    find_undelegated,
    plan_takeover,
    without_signatures,
)
from dns_node.integrations.importing.source import Source
from dns_node.integrations.importing.verify.comparison import find_signed
from dns_node.integrations.importing.view_import import ViewsSetting
from dns_node.integrations.importing.views_setting import Listing
from dns_node.integrations.importing.zone_plan import (
    ReadZone,
    ZonePlan,
    find_files,
    plan_zone,
    read_zone,
    splits_of,
)
from dns_node.interfaces.console.ctl import ask_node
from dns_node.service.actions.replies import describe_extent
from dns_node.service.reports.extent import Extent
from dns_node.system.privileges import acting_as
from dns_node.wire.names import ancestors, name_text, parse_name
from dns_node.wire.rdata import parse_rdata
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import DNSKEY, NSEC3PARAM, SOA

AT_ONCE: Final = 500
"""Number of zones loaded into the node per batch."""
READERS: Final = 8
BATCH_OCTETS: Final = 50_000


# Tells whether a transfer holds the public view of a zone. The old server chooses the view.
def find_inner_name(node: RunningNode, contents: ZoneContents, last: RememberedZone) -> str | None:
    """Return a name at which both the transferred *contents* and a view of the *last* import differ
    from the base zone in *node*, or None if there is none."""
    names = sorted({name for digests in last.views.values() for name in digests})
    if not names:
        return None
    zone = name_text(contents.origin)
    base = node.record_texts(zone) if zone in node.zone_names() else {}
    for name in names:
        owner = parse_name(name)
        here, there = base.get(owner, {}), contents.nodes.get(owner, {})
        for rrtype in {*here, *there} - {SOA, *OF_SIGNER}:
            rdatas = {parse_rdata(rrtype, text) for text in here.get(rrtype, ())}
            if rdatas != set(there[rrtype].rdatas if rrtype in there else ()):
                return name
    return None


def import_notes(node: RunningNode, notes: Mapping[str, str]) -> Iterator[str]:
    """Store *notes*, which are given by their keys, on *node*. Yield the warnings."""
    for batch in () if node.is_dry_run else _batches(notes):
        said = io.StringIO()
        with acting_as(node.user):
            status = ask_node(
                node.data_dir,
                {"notes": batch, "replace": node.is_replacing},
                said,
                world=node.world,
            )
        if status:
            why = " ".join(said.getvalue().split())
            yield f"some accounts and kinds of zones, or details of comments, are left out: {why}"
        else:
            yield from said.getvalue().splitlines()


def _batches(notes: Mapping[str, str]) -> Iterator[dict[str, str]]:
    batch: dict[str, str] = {}
    size_octets = 0
    for key, value in notes.items():
        batch[key] = value
        size_octets += len(json.dumps((key, value)))
        if size_octets >= BATCH_OCTETS:
            yield batch
            batch, size_octets = {}, 0
    if batch:
        yield batch


@dataclass(slots=True)
class ImportRun:
    """One run of the importer. It copies zones from *source* into the running *node*. *name*
    identifies the old server across imports, and *here* is the node's DNS address."""

    node: RunningNode
    here: Address
    source: Source
    name: str
    file_clients: Sequence[str] = ()
    """The value of `access.recursion` on this node, which matters if its file sets the key."""
    file_querying: Sequence[str] = ()
    """Likewise, the value of `access.query`."""
    dhcp_host: str = ""
    """The operator's choice of the machine that takes over a Pi-hole's DHCP."""
    is_saving_files: bool = False
    """Whether *files* go into the data directory. Otherwise, the caller passes them on."""
    files: list[ImportFile] = field(default_factory=list)
    facts: set[str] = field(default_factory=set)
    """Digests of everything that a resolver has, by which a later import recognizes it."""
    suffix: str = ""
    """Distinguishes the folders and catalogs of a nameserver from those of other imports."""
    has_losses: bool = False
    """Whether records were left out of a zone."""
    taken: set[str] = field(default_factory=set)
    changed: set[str] = field(default_factory=set)
    left_out: set[WireName] = field(default_factory=set)
    """Private zones that were skipped because, without their views, they would be public."""
    lacks_views: bool = False
    """Whether creating the views failed."""
    extent: Extent = Extent()
    problems: list[Problem] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    told: list[str] = field(default_factory=list)
    takeovers: dict[WireName, Takeover] = field(default_factory=dict)
    """The zones that have yet to be signed with the old server's keys."""
    unusable: dict[WireName, UnusableKeys] = field(default_factory=dict)
    """The zones that the old server signs with keys that can't be taken over."""
    signed: int = 0
    """The number of zones whose keys were taken over."""
    key_warnings: list[Problem] = field(default_factory=list)
    _repeated: set[str] = field(default_factory=set)
    """The warnings about the source's files, as the node repeats them when it loads the zones."""

    def rehearsal(self) -> ImportRun:
        """Return a new dry run of the same import."""
        node = replace(self.node, is_dry_run=True)
        return ImportRun(
            node, self.here, self.source, self.name, self.file_clients, suffix=self.suffix
        )

    def check_views(self, zones: Sequence[ConfiguredZone]) -> None:
        """In a dry run, note the problems of the configured views, without reading *zones*."""
        with acting_as(self.node.user):
            remembered = read_remembered(self.node.data_dir)
        groups, named = self._find_groups((), remembered), {name_text(z.apex): z for z in zones}
        private = {n: set(find_files(zone, groups)) for n, zone in named.items() if zone.is_private}
        if private or self.source.configuration.views:
            self._prepare(ViewsSetting(self.node, self.name, remembered), groups, private, named)

    def run(self, zones: Sequence[ConfiguredZone]) -> None:
        """Import *zones*. Zones with variants, geo records or pools are loaded last, once all views
        are known."""
        with acting_as(self.node.user):
            remembered = read_remembered(self.node.data_dir)
        files, waiting = [zone for zone in zones if zone.file], []
        with self.node.world.new_pool("reader", READERS) as pool:
            for batch in batched(files, AT_ONCE):
                plain = []
                for read in self._noted(pool.map(self._read, batch)):
                    last = remembered.zones.get(name_text(read.zone.apex))
                    contents, _ = read.files[read.zone.file]
                    if last and self._may_be_inner_view(contents, last):
                        continue
                    if read.is_plain and last is None:
                        plain.append(ZonePlan(contents))
                    elif read.is_plain and last and self._keeps_overlays(contents, last):
                        self._load([ZonePlan(contents)], self.node.zone_names())
                    else:
                        waiting.append(read)
                self._load(plain)
        copied = [zone for zone in zones if zone.primaries]
        if waiting or self.source.configuration.views or remembered.views.get(self.name) or any(
            zone.is_private or name_text(zone.apex) in remembered.zones for zone in copied
        ):  # fmt: skip
            try:
                self._run_with_views(waiting, copied, remembered)
            finally:
                if not self.node.is_dry_run:
                    with acting_as(self.node.user):
                        save_remembered(self.node.data_dir, remembered)
        kept = (zone for zone in zones if zone.primaries or name_text(zone.apex) in self.taken)
        self.notes += import_notes(self.node, {zone_key(z.apex): z.note for z in kept if z.note})
        self.notes += map(str, in_groups(self.key_warnings))

    def _is_other_transfer(self, last: RememberedZone) -> bool:
        """Return whether a transfer replaces a zone that another source imported (*last*)."""
        return self.source.has_unknown_view and self.node.is_replacing and last.source != self.name

    def _keeps_overlays(self, contents: ZoneContents, last: RememberedZone) -> bool:
        """Return whether *contents* replace only the base zone, and leave its views and pools."""
        has_signatures = is_signed(contents.nodes[contents.origin])
        return self._is_other_transfer(last) and (has_signatures or not self.node.is_forced)

    def _may_be_inner_view(self, contents: ZoneContents, last: RememberedZone) -> bool:
        """Return whether *contents* could publish an inner view, and report that as a problem."""
        if self.node.is_forced or not self._is_other_transfer(last):
            return False
        if name := find_inner_name(self.node, contents, last):
            what = (
                f"it has views in {last.source}, and the transfer differs from the public one at "
                f"{name} It may contain an inner view, which all clients would then get."
            )
            hint = "Check that the server transfers the public version, then add --force."
            self.problems.append(Problem(name_text(contents.origin), what, hint))
        return name is not None

    def _read(self, zone: ConfiguredZone) -> ReadZone | InputError:
        try:
            return read_zone(zone, self.source.read)
        except InputError as error:
            return error

    def _noted(self, results: Iterable[ReadZone | InputError]) -> Iterator[ReadZone]:
        for result in results:
            if isinstance(result, InputError):
                self.problems += result.problems
            else:
                for contents, _ in result.files.values():
                    self.notes += map(str, contents.warnings)
                    self.has_losses |= any(map(is_harmful, contents.warnings))
                    name = name_text(contents.origin)
                    self._repeated.update(f"{name}: {each.what}" for each in contents.warnings)
                read, takeover, warnings = plan_takeover(
                    result, self.source.files, int(self.node.world.clock.time())
                )
                self.key_warnings += warnings
                if isinstance(takeover, Takeover):
                    self.takeovers[takeover.apex] = takeover
                elif takeover is not None:
                    self.unusable[takeover.apex] = takeover
                yield read

    def _run_with_views(
        self, reads: Sequence[ReadZone], copied: Sequence[ConfiguredZone], remembered: Remembered
    ) -> None:
        zones = {name_text(zone.apex): zone for zone in (*(read.zone for read in reads), *copied)}
        groups = self._find_groups(reads, remembered)
        private = {n: set(find_files(zone, groups)) for n, zone in zones.items() if zone.is_private}
        setting = ViewsSetting(self.node, self.name, remembered)
        has_views = self._prepare(setting, groups, private, zones)
        reads = [read for read in reads if read.zone.apex not in self.left_out]
        there = self.node.zone_names()
        plans = {name_text(plan.base.origin): plan for plan in self._plan(reads, groups)}
        for some in batched(list(plans.values()), AT_ONCE):
            self._load(some, there)
        for name in self.taken.intersection(plans).union(name_text(z.apex) for z in copied):
            last = remembered.zones.setdefault(name, RememberedZone(self.name))
            if name not in there:
                last.views, last.pools = {}, {}
        for read in reads:
            if (name := name_text(read.zone.apex)) in self.taken:
                remembered.zones[name].splits = tuple(
                    StoredClients.of(each) for _, each in read.splits()
                )
        self._take_overlays(
            {n: p for n, p in plans.items() if n in self.taken}, remembered, has_views
        )
        done = [name for name, zone in zones.items() if name in self.taken or zone.primaries]
        was_private = [name for name in done if remembered.zones[name].listed is not None]
        try:
            if has_views:
                shown = {name: private[name] for name in done if name in private}
                public = [name for name in was_private if name not in private]
                setting.finish(shown, public, self._public_children())
                self.told += [f"{counted(len(shown), 'zone')} private."] if shown else []
        except InputError as error:
            self.problems += error.problems
        for name in done:
            if remembered.zones[name] == RememberedZone(remembered.zones[name].source):
                del remembered.zones[name]

    def _public_children(self) -> list[str]:
        """Return the loaded zones that the old server shows to all, below its private ones."""
        zones = self.source.configuration.zones
        private = {zone.apex for zone in zones if zone.is_private}
        below = (z for z in zones if not z.is_private and not private.isdisjoint(ancestors(z.apex)))
        return [name for zone in below if (name := name_text(zone.apex)) in self.taken]

    def _find_groups(self, reads: Sequence[ReadZone], remembered: Remembered) -> list[Group]:
        """Return the views needed for the zones in *reads*, and for previously imported zones that
        this run does not touch."""
        whole = self.source.configuration
        names = {name_text(read.zone.apex) for read in reads}
        others = {
            n: z for n, z in remembered.zones.items() if n not in names and z.source == self.name
        }
        groups = find_groups(whole.views, [
            *(split for zone in whole.zones for split in splits_of(zone)),
            *(split for read in reads for split in read.splits()),
            *((None, each.clients) for zone in others.values() for each in zone.splits),
        ])  # fmt: skip
        stale = [name for name, zone in others.items() if zone.views]
        if stale and {g.name for g in groups} != remembered.views.get(self.name, {}).keys():
            self.notes.append(f"the views have changed, so import these too: {' '.join(stale)}")
        return groups

    def _prepare(
        self, setting: ViewsSetting, groups: Sequence[Group], private: Listing,
        zones: dict[str, ConfiguredZone],
    ) -> bool:  # fmt: skip
        """Create the views; return whether that succeeded."""
        try:
            setting.prepare(groups, private)
        except InputError as error:
            self.problems += (Problem("the views", each.what, each.hint) for each in error.problems)
            self.problems += (
                Problem(name, "without its views it would be public.") for name in private
            )
            self.left_out = {zones[name].apex for name in private}
            self.lacks_views = True
            return False
        self.told += setting.lines
        return True

    def _plan(self, reads: Iterable[ReadZone], groups: Sequence[Group]) -> Iterator[ZonePlan]:
        for read in reads:
            try:
                plan = plan_zone(read, groups)
            except InputError as error:
                name = name_text(read.zone.apex)
                self.problems += (Problem(name, each.what, each.hint) for each in error.problems)
                continue
            self.notes += plan.notes
            yield plan

    def _take_overlays(
        self, plans: dict[str, ZonePlan], remembered: Remembered, has_views: bool
    ) -> None:
        overlays = Overlays(self.node)
        differing: dict[str, list[str]] = {}
        for view, zones in self.node.differing_zones().items() if self.node.is_replacing else ():
            if view in remembered.views.get(self.name, ()):
                for zone in zones:
                    differing.setdefault(zone, []).append(view)
        for name, plan in plans.items():
            overlays.import_pools(plan, remembered.zones[name])
            if has_views:
                overlays.import_views(plan, remembered.zones[name], differing.get(name, ()))
        self.changed |= overlays.changed
        self.problems += overlays.problems
        self.notes += overlays.notes
        self.told += overlays.lines()

    def _without_signed(
        self, zones: Sequence[ZoneContents], there: set[str] | None
    ) -> list[ZoneContents]:
        """Return *zones* without those whose import would replace a signed zone with unsigned
        contents, and for which there are no keys.

        Signed zones are normally detected by DNS queries, but queries can't see private zones. If
        the cluster may have private zones, pass the names of all its zones as *there*.
        """
        if self.node.is_forced:
            return list(zones)
        plain = [zone.origin for zone in zones if not is_signed(zone.nodes[zone.origin])]
        plain = [apex for apex in plain if apex not in self.takeovers]
        if there is None:
            suspects = find_signed(self.here, plain, self.node.world)
        else:
            suspects = {apex for apex in plain if name_text(apex) in there}
        # Zones that the cluster signs itself are signed again after the import.
        signed = {apex for apex in suspects if self.node.signer(apex) == "elsewhere"}
        for apex in signed:
            what = "it is signed here, but the imported contents are not."
            hint = "To end its signatures, remove its DS record first, and add --force."
            self.problems.append(Problem(name_text(apex), what, hint))
        return [zone for zone in zones if zone.origin not in signed]

    def _load(self, plans: Sequence[ZonePlan], there: set[str] | None = None) -> None:
        zones = self._without_signed([plan.base for plan in plans], there)
        if any(zone.origin in self.takeovers or zone.origin in self.unusable for zone in zones):
            there = self.node.zone_names()
            zones = [z for z in zones if self._stays_signed(z, name_text(z.origin) not in there)]
            self._load_signed(zones, there)
        else:
            self._load_as_they_are(zones)
        for zone in zones:
            if name_text(zone.origin) in self.taken:
                self.notes += import_disabled(self.node, zone)
                self.notes += import_notes(self.node, zone.notes)

    def _stays_signed(self, zone: ZoneContents, is_new: bool) -> bool:
        """Return whether *zone* can be loaded without losing the old server's signatures, and
        report it if not. A zone that is signed elsewhere gets its keys now."""
        apex = zone.origin
        if unusable := self.unusable.get(apex):
            if is_new and not self.node.is_forced and not is_signed(zone.nodes[apex]):
                self.problems += unusable.refusals()
                return False
            self.key_warnings += unusable.warnings(zone)
        if is_new or apex not in self.takeovers or self.node.signer(apex) != "elsewhere":
            return True
        return self._take_keys(apex)

    def _load_signed(self, zones: Sequence[ZoneContents], there: set[str]) -> None:
        """Load *zones*. Those that are not *there* yet and have keys are signed beforehand."""
        new = {
            zone.origin: zone
            for zone in zones
            if zone.origin in self.takeovers and name_text(zone.origin) not in there
        }
        if first := find_undelegated(zones, new.values()):
            self._load_signed([zone for zone in zones if zone.origin in first], there)
            self._load_signed([zone for zone in zones if zone.origin not in first], there)
            return
        if self.node.is_dry_run:
            new = {}
        now_s = int(self.node.world.clock.time())
        self._load_as_they_are(
            [self.takeovers[z.origin].sign(z, now_s) if z.origin in new else z for z in zones]
        )
        # The next import applies the difference from the file that the node saw last. Without the
        # signatures, that difference has only the edits that were made on the old server.
        taken = [zone for apex, zone in new.items() if name_text(apex) in self.taken]
        if unsigned := [zone for zone in taken if self.node.signer(zone.origin) == "here"]:
            node = replace(self.node, is_replacing=True)
            self.problems += node.load(unsigned, self.source.folder).problems

    def _load_as_they_are(self, zones: Sequence[ZoneContents]) -> None:
        if not zones:
            return
        loaded = self.node.load(zones, self.source.folder)
        if not self._has_refused_signatures(zones, loaded):
            self._note_loaded(zones, loaded)
            return
        refused = [zone for zone in zones if name_text(zone.origin) in loaded.refused]
        self._note_loaded(zones, replace(loaded, problems=[]))
        for zone in refused:
            self._note_loaded([zone], self._load_for_keys(zone))

    def _has_refused_signatures(self, zones: Sequence[ZoneContents], loaded: Loaded) -> bool:
        """Return whether the node refused to replace a zone with a signed transfer."""
        signed = (name_text(zone.origin) for zone in zones if is_signed(zone.nodes[zone.origin]))
        is_transfer = self.source.has_unknown_view and self.node.is_replacing
        return is_transfer and not loaded.refused.isdisjoint(signed)

    def _load_for_keys(self, zone: ZoneContents) -> Loaded:
        """Load *zone* alone. If it is unsigned here and can't have another signer's signatures,
        because of its overlays or its serial, keep only what ``import-keys`` needs of them."""
        name, loaded = name_text(zone.origin), self.node.load([zone], self.source.folder)
        if not self._has_refused_signatures([zone], loaded):
            return loaded
        if name not in self.node.zone_names() or self.node.signer(zone.origin) != "no":
            return loaded
        unsigned = without_signatures(zone, kept=(DNSKEY, NSEC3PARAM))
        loaded = self.node.load([unsigned], self.source.folder)
        if not loaded.refused:
            loaded.notes.append(
                f"zone {name} stays unsigned until you import its keys with import-keys: the old "
                "signatures don't fit the views, pools or serial that it has here."
            )
        return loaded

    def _take_keys(self, apex: WireName) -> bool:
        """Have the cluster sign the zone at *apex*, if the old server's keys were found; return
        whether that succeeded."""
        if (takeover := self.takeovers.pop(apex, None)) is None:
            return False
        name = name_text(apex)
        try:
            is_absent = self.node.is_dry_run and name not in self.node.zone_names()
            if is_absent or takeover.execute(self.node):
                self.changed.add(name)
                self.signed += 1
                self.key_warnings += takeover.warnings()
                self.key_warnings += takeover.set_lifetimes(self.node)
        except OtherKeysError as error:
            self.key_warnings += error.problems
        except InputError as error:
            self.problems += (
                Problem(f"the keys of {name}", e.what, e.hint) for e in error.problems
            )
            return False
        return True

    def _note_loaded(self, zones: Sequence[ZoneContents], loaded: Loaded) -> None:
        self.taken |= {name_text(zone.origin) for zone in zones} - loaded.refused
        self.changed |= {name.lower() for name in loaded.changed}
        self.extent += loaded.extent
        self.problems += loaded.problems
        self.notes += (note for note in loaded.notes if note not in self._repeated)
        for zone in zones:
            if name_text(zone.origin) in self.taken:
                self._take_keys(zone.origin)

    def lines(self) -> Iterator[str]:
        """Yield the lines of the import's summary."""
        yield from describe_extent(self.extent)
        yield from self.told
        if self.signed:
            yield f"{counted(self.signed, 'zone')} signed with the keys of the old server."
        more = " (dry run: nothing was changed)" if self.node.is_dry_run else ""
        same = len(self.taken - self.changed)
        yield f"{counted(len(self.changed), 'zone')} imported, {same} unchanged{more}."
