"""Continues the signing of imported zones with the old server's keys.

The importer signs a new zone itself, so that its very first answer validates. The cluster then
takes over the keys, and only after that does the zone get its views and pools, which the cluster
signs. Private keys pass only through the control socket.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.dnssec.signing import (
    CSK,
    KSK,
    ZSK,
    BadSignatureError,
    Signer,
    as_published,
    check_keys,
)
from dns_node.dns.dnssec.validity import SigningTime
from dns_node.dns.zone.contents import ZoneContents
from dns_node.dns.zone.nodes import PlainNodes
from dns_node.dns.zone.nsec3_chain import PARAMETERS_RRSET, Nsec3Zone
from dns_node.dns.zone.nsec_chain import SignedZone, without_signing
from dns_node.dns.zone.signed import is_signed
from dns_node.dns.zone.zone_parts import MemoryRows
from dns_node.integrations.importing.checklist import (
    SwitchTask,
    with_task,
)
from dns_node.integrations.importing.model.configuration import zone_problem
from dns_node.integrations.importing.model.key_store import (
    NoKeysError,
    ServerFiles,
    StoredKeys,
    denial_of,
)
from dns_node.integrations.importing.node_client import RunningNode
from dns_node.integrations.importing.zone_plan import ReadZone
from dns_node.service.keys.zone_keys import (
    KEY_TTL_S,
    LIFETIME_S_MAX,
    LIFETIME_S_MIN,
    advise_rollover,
    take_over,
)
from dns_node.service.signing.signature_life import lifetime_for
from dns_node.wire.names import ancestors, name_text
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import DNSKEY, NS, NSEC3PARAM, SOA, ZONEMD
from dns_node.wire.soa import serial_from, soa_serial, with_serial


@dataclass(frozen=True, slots=True)
class Takeover:
    """The *keys* to sign the zone at *apex* with, and whether it keeps a ZONEMD record."""

    apex: WireName
    keys: StoredKeys
    has_digest: bool

    @property
    def _key_records(self) -> dict[int, RRset]:
        records = {DNSKEY: RRset(DNSKEY, KEY_TTL_S, tuple(sorted(self.keys.published)))}
        return records if self.keys.denial == "nsec" else records | {NSEC3PARAM: PARAMETERS_RRSET}

    @property
    def lifetime_orders(self) -> list[str]:
        """The DNSSEC orders that continue the old server's schedule of rollovers."""
        if any(key.is_deprecated for key in self.keys.active):
            return []
        words = {CSK: ""} if len(self.keys.active) == 1 else {KSK: " ksk", ZSK: " zsk"}
        return [
            f"lifetime {min(max(lifetime_s, LIFETIME_S_MIN), LIFETIME_S_MAX)}s{words[role]}"
            for role, lifetime_s in self.keys.lifetimes
            if lifetime_s and role in words
        ]

    def sign(self, contents: ZoneContents, now_s: int) -> ZoneContents:
        """Return the unsigned *contents* with the old server's DNSKEY records, and with signatures
        that the cluster can keep when it takes over."""
        keys = take_over(self.apex, self.keys.active, self.keys.published, 0, 0)
        lifetime = lifetime_for(contents.nodes[self.apex][SOA])
        signer = Signer(self.apex, keys.signing, SigningTime.at(now_s * 1000), lifetime)
        kind = SignedZone if self.keys.denial == "nsec" else Nsec3Zone
        signed = kind(MemoryRows({}), 0, signer, contents.nodes, self._key_records.values()).sign()
        return replace(contents, nodes=PlainNodes({o: node for o, node in signed.items() if node}))

    def execute(self, node: RunningNode) -> bool:
        """Have *node* sign the zone; return False if it already does. Raises InputError if it
        refuses, or signs with other keys."""
        apex, keys = self.apex, self.keys
        signer = node.signer(apex)
        if signer == "here":
            self._check_published(node)
            return False
        if node.is_dry_run:
            return True
        if signer == "no":
            node.put_key_records(apex, self._key_records)
        node.order_signing(apex, "on", keys.active)
        if keys.denial == "opt-out":
            node.order_signing(apex, "opt-out")
        if self.has_digest:
            node.order_signing(apex, "zonemd")
        return True

    def warnings(self) -> Iterator[Problem]:
        """Yield what the operator has to do after the takeover."""
        if any(key.is_deprecated for key in self.keys.active):
            yield Problem(f"zone {name_text(self.apex)}", advise_rollover(self.apex))

    def set_lifetimes(self, node: RunningNode) -> list[Problem]:
        """Give the keys that were just taken over their lifetimes, and return warnings. A refusal,
        as during an upgrade of the cluster, does not fail the import."""
        try:
            for order in () if node.is_dry_run else self.lifetime_orders:
                node.order_signing(self.apex, order)
        except InputError as error:
            what = f"the lifetimes of its keys were not imported: {error}"
            return [zone_problem("", self.apex, what, "Set them with DNSSEC ZONE lifetime.")]
        what = "its keys keep their lifetimes, which count from now."
        hint = "Stop the old server before the first rollover; DNSSEC ZONE shows the date."
        return [zone_problem("", self.apex, what, hint)] if self.lifetime_orders else []

    def _check_published(self, node: RunningNode) -> None:
        published = {dnskey[2:] for dnskey in node.dnskeys(self.apex)}
        if any(key.dnskey[2:] not in published for key in self.keys.active):
            raise OtherKeysError([Problem(
                name_text(self.apex),
                "the old server signs it with a key that the cluster does not publish.",
                "To take over its keys while resolvers don't ask the cluster yet, give the order "
                f"DNSSEC {name_text(self.apex)} off force, and import again.",
            )])  # fmt: skip


class OtherKeysError(InputError):
    """The cluster and the old server sign a zone with different keys."""


@dataclass(frozen=True, slots=True)
class UnusableKeys:
    """The old server signs the zone at *apex*, which is configured at *where*, but the *problems*
    keep its keys from being taken over."""

    apex: WireName
    where: str
    problems: Sequence[Problem]

    def refusals(self) -> Iterator[Problem]:
        """Yield the reasons for not serving the zone without signatures."""
        what = "the old server signs it, and validating resolvers would reject unsigned answers."
        hint = "Correct that, and import again. To load it without signatures, add --force."
        return (zone_problem(self.where, self.apex, f"{what} {p}", hint) for p in self.problems)

    def warnings(self, contents: ZoneContents) -> Iterator[Problem]:
        """Yield the consequences of loading *contents* without the keys."""
        is_kept = is_signed(contents.nodes[self.apex])
        what = (
            "its DNSSEC keys were not imported. If there is a DS record, validating resolvers will "
            f"reject the answers {'when the signatures expire' if is_kept else 'after the switch'}."
        )
        hint = (
            "Correct that, and import again. If the keys are not available, see "
            '"Move between signers that keep their keys" in docs/reference/signing.md.'
        )
        found = (zone_problem(self.where, self.apex, f"{what} {p}", hint) for p in self.problems)
        return (with_task(each, SwitchTask.SIGNING) for each in found)


def plan_takeover(
    read: ReadZone, files: ServerFiles, now_s: int
) -> tuple[ReadZone, Takeover | UnusableKeys | None, list[Problem]]:
    """Return the zone to load, its takeover or why there can be none, and warnings. The second
    value is None if nothing shows that the old server has signed the zone. Without a takeover, the
    zone is unchanged."""
    zone = read.zone
    signed = [each for each in (zone, *(one.zone for one in zone.versions)) if each.key_store]
    if not signed:
        return read, None, []
    contents, _ = read.files[signed[0].file]
    found: dict[str, StoredKeys] = {}
    differing: list[Problem] = []
    for each in signed:
        assert each.key_store is not None
        try:
            found[each.file] = each.key_store.read(zone.apex, files, now_s)
            if each is signed[0]:
                keys = _completed(found[each.file], contents)
        except InputError as error:
            if each is signed[0]:
                unusable = UnusableKeys(zone.apex, each.where, error.problems)
                if isinstance(error, NoKeysError) and not is_signed(contents.nodes[zone.apex]):
                    return read, None, list(unusable.warnings(contents))
                return read, unusable, []
        if each.file not in found or not found[each.file].published <= keys.published:
            what = f"views share their DNSSEC keys, so this one gets those of {signed[0].where}."
            differing.append(zone_problem(each.where, zone.apex, what, "Update its trust anchors."))
    unsigned = {
        file: (without_signatures(each, found[file].serial if file in found else 0), tailoring)
        for file, (each, tailoring) in read.files.items()
    }
    takeover = Takeover(zone.apex, keys, has_digest=ZONEMD in contents.nodes[zone.apex])
    return replace(read, files=unsigned), takeover, differing


def _completed(keys: StoredKeys, contents: ZoneContents) -> StoredKeys:
    """Return *keys* with what only the zone's *contents* show. Raises InputError if the cluster
    can't take them over."""
    top = contents.nodes[contents.origin]
    published = keys.published.union(top[DNSKEY].rdatas if DNSKEY in top else ())
    if sum(dnskey[1] & 1 for dnskey in published) > 1:
        what = "It has several key-signing keys, and the DS record may refer to any of them."
        raise InputError([Problem("", what, "End their rollover on the old server.")])
    active = tuple(as_published(key, published) for key in keys.active)
    try:
        check_keys(contents.origin, take_over(contents.origin, active, published, 0, 0).signing)
    except BadSignatureError as error:
        raise InputError([Problem("", str(error))]) from None
    return StoredKeys(active, published, keys.denial or denial_of(contents), 0, keys.lifetimes)


def find_undelegated(
    zones: Iterable[ZoneContents], parents: Iterable[ZoneContents]
) -> set[WireName]:
    """Return the apexes of the *zones* that lie in one of *parents* without a delegation. The node
    refuses to create such a zone once its parent is signed."""
    by_apex, found = {each.origin: each for each in parents}, set()
    for zone in zones:
        names = list(ancestors(zone.origin))
        for at, name in enumerate(names[1:], 1):
            if name in by_apex and not any(
                NS in by_apex[name].nodes.get(n, ()) for n in names[:at]
            ):
                found.add(zone.origin)
    return found


def without_signatures(
    contents: ZoneContents, serial_min: int = 0, kept: tuple[int, ...] = ()
) -> ZoneContents:
    """Return *contents* without the signer's records, except for the types *kept* at the apex, and
    with a serial of at least *serial_min*."""
    stripped = ((owner, without_signing(node)) for owner, node in contents.nodes.items())
    nodes: dict[WireName, Mapping[int, RRset]] = {owner: node for owner, node in stripped if node}
    signed, top = contents.nodes[contents.origin], dict(nodes[contents.origin])
    top |= {rrtype: signed[rrtype].with_signatures(()) for rrtype in kept if rrtype in signed}
    top[SOA] = with_serial(top[SOA], serial_from(soa_serial(top[SOA].rdatas[0]), serial_min))
    nodes[contents.origin] = top
    return replace(contents, nodes=PlainNodes(nodes))
