"""The keys of the configuration: types, defaults and documentation, in one place.

Only `load.load` (or `load.parse_settings`, from a dictionary) fills the sections.  Each field
is declared with `setting`, with its default as it would appear in the file, and documented by the
string below it.  Paths in a filled section are absolute.
``docs/reference/configuration.md`` is generated from this file.
"""

from collections.abc import Collection, Iterator
from dataclasses import dataclass, field
from typing import Any

from dns_node.config.acme_section import AcmeSection
from dns_node.config.backends_section import BackendsSection
from dns_node.config.device_rules import DeviceRules, find_unmatched_rules
from dns_node.config.devices_section import DeviceSection, device_list
from dns_node.config.directadmin_section import DirectAdminSection
from dns_node.config.encrypted_dns_section import EncryptedDns
from dns_node.config.http_section import Http
from dns_node.config.limits_section import ResourceLimits
from dns_node.config.local_names import LocalNameSection, local_name_list
from dns_node.config.new_zone_names import mailbox, name_server
from dns_node.config.nodes import NodeEntry, NodeSettings, ZoneFile, zone_file
from dns_node.config.openid_section import OpenIdSection
from dns_node.config.protection import Cookies, RateLimit
from dns_node.config.recursion import RecursionSection
from dns_node.config.recursion_checks import check_recursion
from dns_node.config.section import section_shape
from dns_node.config.transfers_section import TransfersSection
from dns_node.config.typed_values import (
    ParseContext,
    Shape,
    boolean,
    by_name,
    client_network,
    duration,
    file_path,
    for_node,
    list_of,
    network,
    optional,
    plain_name,
    setting,
    text,
    web_address,
    whole,
)
from dns_node.config.unserved_clients import (
    find_unknown_ignored_clients,
    find_unmatched_devices,
    find_unserved_clients,
)
from dns_node.config.upstream import domain_name
from dns_node.config.view_checks import view_list
from dns_node.config.views_section import Group, ViewSection, is_resolving
from dns_node.config.worker_settings import Access, Identity, Logging
from dns_node.diagnostics.errors import Problem
from dns_node.wire.transport import ENCRYPTED

SECOND_MAX = 2**31 - 1
"""The largest TTL (RFC 2181 section 8)."""


@dataclass(frozen=True, slots=True)
class ZoneChecksSection:
    """`zone_checks`: checks of delegations, name servers and records."""

    daily: bool = setting(boolean(), False)
    """The leader checks every zone once a day, and raises alarms for mistakes."""
    ignored_zones: tuple[str, ...] = setting(
        list_of(plain_name(domain_name(), "It includes all zones below it.")), []
    )
    """The daily check leaves out these zones and all zones below them."""
    allowed_networks: tuple[str, ...] = setting(list_of(network()), [])
    """Checks may query name servers in these internal networks. Otherwise they query only public
    addresses."""


@dataclass(frozen=True, slots=True)
class MembersSection:
    """`members`: preferred leaders, sites, and the expiry of absent edge nodes."""

    preferred_leaders: tuple[str, ...] = setting(list_of(text("the id of a voter")), [])
    """The voters that should lead. Another one leads only while none of them can."""
    sites: dict[str, tuple[str, ...]] = setting(by_name(list_of(text("the id of a node"))), {})
    """The names of your sites, each with the ids of its nodes. `STATUS` then tells you if the loss
    of a site would stop changes."""
    edge_absence_s_max: int = setting(whole(10, 31_536_000, "seconds"), 86_400)
    """The cluster removes an edge with a generated id after this absence. The edge can return while
    its join token is valid."""

    def find_unknown_nodes(self, nodes: Collection[str]) -> Iterator[Problem]:
        """Yield a problem if `preferred_leaders` or `sites` lists node ids and none of them is
        among the cluster's *nodes*. One known id is enough, because nodes come and go."""
        at_sites = tuple(each for ids in self.sites.values() for each in ids)
        for key, ids in (("preferred_leaders", self.preferred_leaders), ("sites", at_sites)):
            if ids and not any(each in nodes for each in ids):
                hint = f"Write the ids of nodes, such as {', '.join(sorted(nodes)[:5])}."
                yield Problem(f"members.{key}", f"the cluster has no node {ids[0]}.", hint)


# The `kerberos` section: dynamic updates that are signed with GSS-TSIG (RFC 3645).
@dataclass(frozen=True, slots=True)
class KerberosSection:
    """`kerberos`: dynamic updates with Kerberos."""

    keytab: str | None = setting(optional(file_path("a file", is_per_node=True)), None)
    """The keytab of the service `DNS/NAME@REALM`. It is read again when it changes. Without a
    keytab, updates with Kerberos are refused."""

    def keytab_of(self, node_id: str) -> str:
        """Return the path of the keytab of the node *node_id*, or '' if there is none."""
        return for_node(self.keytab or "", node_id)


@dataclass(frozen=True, slots=True)
class Cluster:
    """`cluster`: the connections between nodes."""

    command_timeout_s: int = setting(whole(1, 300, "seconds"), 5, needs_restart=True)
    """How long a change may take before the answer is `UNKNOWN`, and how long a read waits for the
    leader."""
    log_size_max_mib: int = setting(whole(1, 1_048_576, "MiB"), 256, needs_restart=True)
    """How much of the Raft log is kept for a member that is offline. A member that has missed more
    gets a snapshot."""
    log_age_max_h: int = setting(whole(1, 8760, "hours"), 24, needs_restart=True)
    """How long the Raft log is kept for a member that is offline."""
    snapshot_rate_mib_s: int = setting(whole(0, 65_536, "MiB per second"), 64)
    """How fast a node sends snapshots to other members, after compression; 0 means no limit."""


@dataclass(frozen=True, slots=True)
class BackupsSection:
    """`backups`: regular backups."""

    every: str | None = setting(optional(duration()), None)
    """How often each voter backs itself up, such as `6h` or `1d`. By default, backups are made only
    on request."""
    keep: int = setting(whole(1, 1000), 7)
    """How many scheduled backups a node keeps. It never deletes those that you make."""
    directory: str | None = setting(optional(file_path("a directory", is_per_node=True)), None)
    """The directory for the backups. The default is `backups` in the node's data directory."""


@dataclass(frozen=True, slots=True)
class AlarmsSection:
    """`alarms`: where nodes send their alarms."""

    webhook: str | None = setting(optional(web_address(may_have_login=True)), None)
    """Each node posts to this URL when an alarm begins or ends. Slack, Discord, ntfy, Gotify and
    Alertmanager get their own formats. Keys in the URL are stored encrypted."""
    ignored_networks: tuple[str, ...] = setting(list_of(client_network()), [])
    """The web page, STATUS and the log don't warn about refused clients in these connected private
    networks."""


@dataclass(frozen=True, slots=True)
class AutoZones:
    """`auto_zones`: the zone that is created when an added name has no enclosing zone."""

    enabled: bool = setting(boolean(), True)
    """Create a zone when a new record belongs to none."""
    name_servers: tuple[str, ...] = setting(list_of(name_server(), least=1), ["localhost."])
    """The NS records of new zones; the first is also the SOA's MNAME. `{zone}` stands for the
    zone's name. The default, localhost, applies only while all nodes listen on loopback alone."""
    rname: str = setting(mailbox(), "hostmaster.{zone}")
    """The e-mail address in a new zone's SOA record (RNAME), with `@` or as a domain name."""
    ttl_s: int = setting(whole(0, SECOND_MAX, "seconds"), 3600)
    """How long resolvers may cache a new zone's SOA and NS records."""
    negative_ttl_s: int = setting(whole(0, SECOND_MAX, "seconds"), 300)
    """How long resolvers may cache that a name does not exist (RFC 2308)."""
    refresh_s: int = setting(whole(1, SECOND_MAX, "seconds"), 3600)
    """How often secondary servers check a new zone for changes (SOA REFRESH)."""
    retry_s: int = setting(whole(1, SECOND_MAX, "seconds"), 600)
    """How long secondary servers wait after a failed check (SOA RETRY)."""
    expire_s: int = setting(whole(1, SECOND_MAX, "seconds"), 1_209_600)
    """How long secondary servers keep answering without a successful check (SOA EXPIRE)."""


@dataclass(frozen=True, slots=True)
class Kv:
    """`kv`: limits of the `kv` text protocol."""

    connections: int = setting(whole(1, 65535), 128)
    """How many connections may be open at once."""
    idle_s: int = setting(whole(1, 3600, "seconds"), 10)
    """A connection whose request takes longer than this to arrive is closed."""
    value_size_octets_max: int = setting(whole(1, 1_048_576, "octets"), 65536)
    """The maximum size of a key and its value together."""
    size_max_mib: int = setting(whole(1, 1_048_576, "MiB"), 64)
    """The maximum total size of all keys, values and comments. Accounts that may not set every key
    can fill half of it."""


@dataclass(frozen=True, slots=True)
class History:
    """`history`: how far back UNDO and HISTORY reach. The newest 1,000 revisions are kept
    regardless of age, unless they exceed `size_max_mib`. But large changes among them, such as
    uploads and deleted zones, can't be undone after `age_max_h`."""

    age_max_h: int = setting(whole(1, 876_000, "hours"), 2160, needs_restart=True)
    """How long the history is kept."""
    rows_max: int = setting(whole(1000, 2**31 - 1), 1_000_000, needs_restart=True)
    """How many revisions the history keeps."""
    size_max_mib: int = setting(whole(1, 1_048_576, "MiB"), 1024, needs_restart=True)
    """The maximum disk space for the history, capped at a quarter of the file system. Changes that
    affect only the key-value store may use a quarter of this space."""


def _auto_zones() -> Shape:
    inner = section_shape(AutoZones)

    def read(value: object, path: str, reading: ParseContext) -> object:
        return inner.read({"enabled": value} if isinstance(value, bool) else value, path, reading)

    return Shape("an object, true or false", read)


@dataclass(frozen=True, slots=True)
class General:
    """The top-level keys other than `nodes`: the settings that all nodes share."""

    workers: int = setting(whole(0, 256), 0)
    """How many processes answer DNS. 0 means one per usable processor core, or fewer if memory is
    short. More than that may need a restart."""
    data_dir: str = setting(
        file_path("a directory", is_per_node=True), "data/node-{id}", needs_restart=True
    )
    """The directory for a node's records and log."""
    zone_files: tuple[ZoneFile, ...] = setting(list_of(zone_file()), [])
    """Zone files that every node loads when it starts and reads again on `RELOAD`."""
    zone_dir: str | None = setting(optional(file_path("a directory")), None)
    """The directory from which `$INCLUDE` may read files. The default is the zone file's
    directory."""
    auto_zones: AutoZones = setting(_auto_zones(), {})
    """The zone that is created when you add a record whose name is in no zone. `false` for the
    whole section turns this off."""
    zone_templates: dict[str, tuple[str, ...]] = setting(
        by_name(list_of(text("a record", size_max=4096))), {}
    )
    """Named lists of records that a new zone can start with. `{zone}` stands for the zone's
    name."""
    default_ttl_s: int = setting(whole(0, SECOND_MAX, "seconds"), 3600)
    """The TTL of a record that is added without one, if the name has no record of that type yet."""
    round_robin: bool = setting(boolean(), False)
    """Vary the order of A and AAAA records in answers from the cluster's zones. The resolver always
    does."""
    views: tuple[ViewSection, ...] = setting(view_list(), [])
    """Groups of clients that get their own answers. The first matching view applies."""
    devices: tuple[DeviceSection, ...] = setting(device_list(), [])
    """Names for clients. The query log, the top lists, views and block lists use them."""
    device_rules: tuple[DeviceRules, ...] = setting(list_of(section_shape(DeviceRules)), [])
    """Blocking rules for single devices, in addition to those of their views."""
    local_names: tuple[LocalNameSection, ...] = setting(local_name_list(), [])
    """Records that the resolver answers itself, without a zone."""
    geo_database: str | None = setting(optional(file_path("a file")), None)
    """A database in MaxMind's format with the countries and locations of addresses, for views and
    pools. It is read again when it changes."""
    access: Access = setting(section_shape(Access), {})
    """Access control."""
    limits: ResourceLimits = setting(section_shape(ResourceLimits), {})
    """Resource limits."""
    rate_limit: RateLimit = setting(section_shape(RateLimit), {})
    """Response rate limiting over UDP."""
    cookies: Cookies = setting(section_shape(Cookies), {})
    """DNS cookies."""
    recursion: RecursionSection = setting(section_shape(RecursionSection), {})
    """How names outside the cluster's zones are resolved."""
    logging: Logging = setting(section_shape(Logging), {})
    """Logs."""
    cluster: Cluster = setting(section_shape(Cluster), {})
    """How the nodes talk to each other."""
    members: MembersSection = setting(section_shape(MembersSection), {})
    """Leadership and membership."""
    http: Http = setting(section_shape(Http), {})
    """HTTPS and reverse proxies."""
    openid: OpenIdSection = setting(section_shape(OpenIdSection), {})
    """Logins through an identity provider."""
    encrypted_dns: EncryptedDns = setting(section_shape(EncryptedDns), {})
    """DNS over TLS, HTTPS and QUIC."""
    acme: AcmeSection = setting(section_shape(AcmeSection), {})
    """The certificate that the cluster gets from an ACME authority."""
    kv: Kv = setting(section_shape(Kv), {})
    """Limits of the key-value protocol."""
    identity: Identity = setting(section_shape(Identity), {})
    """How a node identifies itself. If a key is null, its query gets REFUSED; without `server_id`,
    there is no NSID."""
    history: History = setting(section_shape(History), {})
    """How long changes are remembered."""
    backups: BackupsSection = setting(section_shape(BackupsSection), {})
    """Regular backups."""
    backends: BackendsSection = setting(section_shape(BackendsSection), {})
    """Nameservers and databases that get the zones."""
    transfers: TransfersSection = setting(section_shape(TransfersSection), {})
    """Zone transfers and dynamic updates."""
    kerberos: KerberosSection = setting(section_shape(KerberosSection), {})
    """Dynamic updates with Kerberos."""
    alarms: AlarmsSection = setting(section_shape(AlarmsSection), {})
    """Where alarms are sent."""
    zone_checks: ZoneChecksSection = setting(section_shape(ZoneChecksSection), {})
    """Checks of delegations, name servers and records."""
    directadmin: DirectAdminSection = setting(section_shape(DirectAdminSection), {})
    """DirectAdmin servers that send their zones."""
    user: str | None = setting(optional(text("a user name")), None, needs_restart=True)
    """The user to which a node switches if it was started as root. The default is the owner of its
    data directory."""
    leave_on_stop: bool = setting(boolean(), False, needs_restart=True)
    """Whether a node leaves the cluster permanently when it is stopped. A node that crashes remains
    a member."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Settings(General):
    """A complete, validated configuration: the general keys as attributes, and the nodes.

    *source* is the configuration file ('' for the embedded default), and *base_dir* the base of
    relative paths. *advice* lists settings that work but may surprise. *given* lists the JSON paths
    of the keys that the file sets, and *written* holds their raw values. *warnings* describe values
    in the file that have no effect.
    """

    nodes: dict[str, NodeEntry]
    source: str
    base_dir: str
    advice: tuple[str, ...]
    given: tuple[str, ...] = ()
    warnings: tuple[Problem, ...] = ()
    written: dict[str, Any] = field(default_factory=dict, compare=False, repr=False)

    @property
    def groups(self) -> tuple[Group, ...]:
        """The views, and the rules of single devices."""
        return (*self.views, *self.device_rules)

    @property
    def is_resolving(self) -> bool:
        """Whether recursion is enabled for any client."""
        return is_resolving(self.access.recursion, self.views)

    def find_ineffective(self) -> Iterator[Problem]:
        """Yield warnings about settings for clients that `access` refuses, and about upstreams and
        routes that can't work."""
        yield from find_unserved_clients(self.access, self.views)
        yield from find_unmatched_devices(self.access, self.devices, self.views)
        yield from find_unmatched_rules(self.device_rules, self.devices)
        yield from find_unknown_ignored_clients(self.logging, self.devices, self.views)
        yield from check_recursion(self.recursion, self.views, self.nodes, self.given)

    def node(self, node_id: str) -> NodeSettings:
        """Return the settings of one node, with `{id}` filled in; raises KeyError for an id that is
        not configured."""
        entry = self.nodes[node_id]
        return NodeSettings(
            id=node_id,
            raft_loc=entry.raft_loc,
            raft_listen=entry.raft_listen or entry.raft_loc,
            query_loc=entry.query_loc,
            encrypted={each.name: getattr(entry, each.port_key) for each in ENCRYPTED},
            kv_loc=entry.kv_loc,
            http_loc=entry.http_loc,
            metrics_loc=entry.metrics_loc,
            directadmin_loc=entry.directadmin_loc,
            data_dir=for_node(entry.data_dir or self.data_dir, node_id),
            role=entry.role,
            source_addresses=entry.source_addresses,
            zone_files=self.zone_files + entry.zone_files,
            server_id=self.identity.server_id and for_node(self.identity.server_id, node_id),
        )
