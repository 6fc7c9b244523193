//! The settings of workers, with the names that they have in the configuration.
//!
//! Written by `scripts/generate` from `dns_node/config/worker_settings.py`.

use serde::Deserialize;

use crate::access::Networks;
use crate::device_rules::DeviceRules;
use crate::devices::Devices;
use crate::views::Views;

/// The settings of one node's workers.
#[derive(Clone, Debug, Deserialize)]
#[serde(default)]
pub struct WorkerSettings {
    /// `access`.
    pub access: Access,
    /// `limits`.
    pub limits: ResourceLimits,
    /// `rate_limit`.
    pub rate_limit: RateLimit,
    /// `cookies`.
    pub cookies: Cookies,
    /// `recursion`.
    pub recursion: RecursionSection,
    /// `logging`.
    pub logging: Logging,
    /// `encrypted_dns`.
    pub encrypted_dns: EncryptedDns,
    /// `identity`.
    pub identity: Identity,
    /// `views`.
    pub views: Views,
    /// `devices`.
    pub devices: Devices,
    /// `device_rules`.
    pub device_rules: DeviceRules,
    /// `round_robin`.
    pub round_robin: bool,
    /// `geo_database`.
    pub geo_database: Option<String>,
}

impl Default for WorkerSettings {
    fn default() -> Self {
        WorkerSettings {
            access: Access::default(),
            limits: ResourceLimits::default(),
            rate_limit: RateLimit::default(),
            cookies: Cookies::default(),
            recursion: RecursionSection::default(),
            logging: Logging::default(),
            encrypted_dns: EncryptedDns::default(),
            identity: Identity::default(),
            views: Views::of(&[]),
            devices: Devices::of(&[]),
            device_rules: DeviceRules::of(&[]),
            round_robin: false,
            geo_database: None,
        }
    }
}

/// `access`: the networks that may use each service. Entries are addresses, networks or `any`.
#[derive(Clone, Debug, Deserialize)]
#[serde(default)]
pub struct Access {
    /// Only these addresses and networks get answers. Others get REFUSED.
    pub query: Networks,
    /// These clients may look up names outside the cluster's zones. Others get a referral or
    /// REFUSED. `127.0.0.1` includes the node's own addresses in `query_loc`.
    pub recursion: Networks,
    /// This node's default for `access.recursion`. Unlike that key in a file, it yields to the
    /// cluster's setting. The container image lists the loopback addresses here.
    pub recursion_default: Option<Networks>,
    /// Proxies that may name the client in a PROXY header, version 1 or 2; others are refused.
    pub proxy: Networks,
    /// Resolvers whose EDNS Client Subnet option (RFC 7871) chooses the view's records and the
    /// nearest member of a pool. From others, the option is ignored.
    pub client_subnet: Networks,
    /// Routers that add their client's address or MAC address to the queries that they forward.
    /// That client's view applies, including its private zones. From others, these EDNS options are
    /// ignored.
    pub routers: Networks,
    /// Networks that may use the key-value protocol. By default, only loopback may.
    pub kv: Option<Networks>,
}

impl Default for Access {
    fn default() -> Self {
        Access {
            query: Networks::of(&["any"]),
            recursion: Networks::of(&["127.0.0.0/8", "::1/128"]),
            recursion_default: None,
            proxy: Networks::of(&[]),
            client_subnet: Networks::of(&[]),
            routers: Networks::of(&[]),
            kv: None,
        }
    }
}

/// `limits`: resource limits. Those for connections apply to all workers of a node together.
#[derive(Clone, Debug, Deserialize)]
#[serde(default)]
pub struct ResourceLimits {
    /// How many TCP connections a node keeps open. At the limit, a new one replaces the longest
    /// idle one of the network with the most connections.
    pub tcp_connections: u32,
    /// How many TCP connections one IPv4 address or IPv6 /64 may have. At the limit, a new one
    /// replaces the longest idle one.
    pub tcp_connections_per_address: u32,
    /// A TCP connection without a query for this long is closed.
    pub tcp_idle_s: u32,
    /// A node with less free disk space accepts no changes and lets another node lead. The reserve
    /// is at most a tenth of the file system. 0 means none.
    pub disk_reserve_mib: u32,
    /// A change needs confirmation (`force`) if it removes more than this share of a zone (at least
    /// 100 records) or of all zones (at least 3). 100 turns this off.
    pub mass_delete_percent: u32,
    /// A zone file with more records is refused. Generated and included records count.
    pub zone_file_records: u32,
    /// A larger zone file is refused. Included files count.
    pub zone_file_mib: u32,
    /// A zone file that takes more processor time to read is refused.
    pub zone_file_s: u32,
}

impl Default for ResourceLimits {
    fn default() -> Self {
        ResourceLimits {
            tcp_connections: 1000,
            tcp_connections_per_address: 100,
            tcp_idle_s: 10,
            disk_reserve_mib: 256,
            mass_delete_percent: 50,
            zone_file_records: 5000000,
            zone_file_mib: 512,
            zone_file_s: 300,
        }
    }
}

/// `rate_limit`: how many UDP responses the clients of one netblock get from a node.
#[derive(Clone, Debug, Deserialize)]
#[serde(default)]
pub struct RateLimit {
    /// Limit UDP answers, so that attackers can't use the node to flood others. `log` only logs and
    /// counts what would be limited.
    pub mode: String,
    /// Identical answers per second to one netblock; 0 means no limit. Nonexistent names, wildcard
    /// matches and delegated names are counted per zone.
    pub answers_per_s: u32,
    /// Errors (REFUSED, FORMERR, SERVFAIL, …) per second to one netblock; 0 means no limit.
    pub errors_per_s: u32,
    /// By how many octets per second the replies to one netblock may exceed its queries; 0 means no
    /// limit. Further replies are replaced by short ones (see `slip`).
    pub octets_per_s: u32,
    /// One in this many answers above `answers_per_s` gets a short reply (TC, or BADCOOKIE with
    /// cookies), so that real clients can retry. The rest are dropped, as are errors above
    /// `errors_per_s`. Above `octets_per_s`, clients without cookies always get TC. 0 drops these
    /// replies too.
    pub slip: u32,
    /// IPv4 clients that share this many bits form one netblock.
    pub ipv4_prefix: u32,
    /// IPv6 clients that share this many bits form one netblock.
    pub ipv6_prefix: u32,
    /// These networks are never limited. Nor are TCP and clients with a valid cookie.
    pub exempt: Networks,
}

impl Default for RateLimit {
    fn default() -> Self {
        RateLimit {
            mode: "on".to_owned(),
            answers_per_s: 200,
            errors_per_s: 50,
            octets_per_s: 500000,
            slip: 2,
            ipv4_prefix: 24,
            ipv6_prefix: 56,
            exempt: Networks::of(&["127.0.0.0/8", "::1/128"]),
        }
    }
}

/// `cookies`: DNS cookies (RFC 7873, RFC 9018), based on a secret that all nodes share.
#[derive(Clone, Debug, Deserialize)]
#[serde(default)]
pub struct Cookies {
    /// DNS cookies let clients prove their address, and detect forged replies.
    pub enabled: bool,
    /// The age at which the cluster renews the secret for its cookies (RFC 7873 section 7.1).
    /// Clients notice nothing.
    pub secret_age_max_d: u32,
}

impl Default for Cookies {
    fn default() -> Self {
        Cookies {
            enabled: true,
            secret_age_max_d: 30,
        }
    }
}

/// `recursion`: how names are resolved for the clients in `access.recursion`.
#[derive(Clone, Debug, Deserialize)]
#[serde(default)]
pub struct RecursionSection {
    /// `recursive` starts at the root servers, `forwarding` asks the best upstream, and `parallel`
    /// asks several and takes the first good answer.
    pub mode: String,
    /// Use TLS (RFC 7858) for upstreams that are not URLs, by default on port 853. Those with a
    /// name after `#`, or with port 853, always use it.
    pub upstream_tls: bool,
    /// How many upstreams the mode `parallel` asks at once.
    pub parallel_upstreams: u32,
    /// Resolve from the root when no upstream answers within 1.5 seconds. These queries are not
    /// encrypted, and bypass an upstream's filter.
    pub fallback: bool,
    /// Query other servers over IPv4.
    pub ipv4: bool,
    /// Query other servers over IPv6.
    pub ipv6: bool,
    /// Tell each server only as much of a name as it needs (RFC 9156).
    pub qname_minimisation: bool,
    /// Send names in random upper and lower case, which the reply must repeat. This makes forgery
    /// harder.
    pub mixed_case: bool,
    /// Send DNS cookies (RFC 7873), which make forged replies harder.
    pub cookies: bool,
    /// Check DNSSEC signatures, and reject forged answers.
    pub validation: bool,
    /// Use validated NSEC and NSEC3 records in the cache to answer other questions that they cover
    /// (RFC 8198).
    pub aggressive_nsec: bool,
    /// How much the questions of clients may cost.
    pub limits: QuestionLimitsSection,
    /// The caches of the node.
    pub cache: Cache,
    /// A cache that workers of all nodes share.
    pub shared_cache: SharedCacheSection,
    /// Names and addresses whose answers are changed.
    pub policy: PolicySection,
}

impl Default for RecursionSection {
    fn default() -> Self {
        RecursionSection {
            mode: "recursive".to_owned(),
            upstream_tls: false,
            parallel_upstreams: 3,
            fallback: false,
            ipv4: true,
            ipv6: true,
            qname_minimisation: true,
            mixed_case: true,
            cookies: true,
            validation: true,
            aggressive_nsec: true,
            limits: QuestionLimitsSection::default(),
            cache: Cache::default(),
            shared_cache: SharedCacheSection::default(),
            policy: PolicySection::default(),
        }
    }
}

/// `recursion.limits`: the resources that clients' questions may use.
#[derive(Clone, Debug, Deserialize)]
#[serde(default)]
pub struct QuestionLimitsSection {
    /// Questions that one worker resolves at once.
    pub questions: u32,
    /// Questions from one client that the node resolves at once, over all workers.
    pub questions_per_client: u32,
    /// Questions resolved at once for a client that has proved its address with TCP or a cookie.
    pub questions_per_known_client: u32,
    /// Questions about one name and type that the node resolves at once, over all workers.
    pub questions_per_name: u32,
    /// Negative answers and failures that one client may cause per second in one zone. Above that,
    /// it gets only cached answers for the zone. Of these, 100 or 2 %, whichever is more, may be
    /// failures.
    pub negative_answers_per_s: u32,
    /// A slower answer over UDP is cached but not sent, since the client has retried or asked
    /// elsewhere by then.
    pub discard_ms: u32,
    /// How many queries the resolver may send for one question.
    pub queries: u32,
    /// Additional queries for each alias (CNAME) that a question follows. The default is 6, or 0 if
    /// you have changed `queries`.
    pub queries_per_alias: Option<u32>,
    /// How much data the resolver may receive for one question.
    pub received_kib: u32,
    /// How long resolving one question may take.
    pub time_ms: u32,
}

impl Default for QuestionLimitsSection {
    fn default() -> Self {
        QuestionLimitsSection {
            questions: 512,
            questions_per_client: 200,
            questions_per_known_client: 2000,
            questions_per_name: 100,
            negative_answers_per_s: 5000,
            discard_ms: 1900,
            queries: 50,
            queries_per_alias: None,
            received_kib: 64,
            time_ms: 6000,
        }
    }
}

/// `recursion.cache`: the caches of a node.
#[derive(Clone, Debug, Deserialize)]
#[serde(default)]
pub struct Cache {
    /// Size of the cache of whole replies, which is divided among the workers. On the Python data
    /// path, it also holds replies from zones.
    pub messages_mib: u32,
    /// Size of the cache of RRsets, which all workers share.
    pub rrsets_mib: u32,
    /// Shorter TTLs are raised to this value.
    pub ttl_min_s: u32,
    /// Longer TTLs are lowered to this value.
    pub ttl_max_s: u32,
    /// The longest time to cache that a name or type does not exist (RFC 2308).
    pub negative_ttl_max_s: u32,
    /// How long the resolver waits before it retries a failed question (RFC 9520).
    pub failure_ttl_s: u32,
    /// How long expired answers may be served while no server can be reached (RFC 8767). 0 turns
    /// this off.
    pub stale_max_s: u32,
    /// Refresh answers in use before they expire, so that clients don't wait.
    pub prefetch: bool,
    /// A cached answer is refreshed only after this many uses.
    pub prefetch_uses: u32,
    /// An answer is refreshed if it is used with at most this share of its TTL left.
    pub prefetch_percent: u32,
    /// Save the cache in the data directory when the node stops, for the next start.
    pub persistent: bool,
}

impl Default for Cache {
    fn default() -> Self {
        Cache {
            messages_mib: 32,
            rrsets_mib: 64,
            ttl_min_s: 0,
            ttl_max_s: 86400,
            negative_ttl_max_s: 3600,
            failure_ttl_s: 5,
            stale_max_s: 86400,
            prefetch: true,
            prefetch_uses: 1,
            prefetch_percent: 10,
            persistent: true,
        }
    }
}

/// `recursion.shared_cache`: the Redis in which workers share what they have resolved.
#[derive(Clone, Debug, Deserialize)]
#[serde(default)]
pub struct SharedCacheSection {
    /// What `servers` are: one Redis server, Sentinels, or nodes of a Redis Cluster.
    pub kind: String,
    /// The name under which the Sentinels watch Redis.
    pub service: String,
    /// The Redis user, if not the default one.
    pub username: Option<String>,
    /// The file whose first line is the password for Redis. It is read at each connection.
    pub password_file: Option<String>,
    /// The file with the password for the Sentinels.
    pub sentinel_password_file: Option<String>,
    /// Whether to connect with TLS and check the certificates, those of Sentinels too.
    pub tls: bool,
    /// The authorities that may sign the servers' certificates, if not the system's.
    pub ca_file: Option<String>,
    /// How long a query waits for the shared cache at most, before other servers are asked.
    pub wait_ms: u32,
}

impl Default for SharedCacheSection {
    fn default() -> Self {
        SharedCacheSection {
            kind: "single".to_owned(),
            service: "mymaster".to_owned(),
            username: None,
            password_file: None,
            sentinel_password_file: None,
            tls: false,
            ca_file: None,
            wait_ms: 5,
        }
    }
}

/// `recursion.policy`: names and addresses whose answers are changed.
#[derive(Clone, Debug, Deserialize)]
#[serde(default)]
pub struct PolicySection {
    /// The node itself answers for special-use names (localhost, test, onion, …) and locally served
    /// zones (10.in-addr.arpa, home.arpa, …). See RFC 6303 and RFC 6761.
    pub special_names: bool,
    /// Look up the addresses of names without a dot on the Internet. Otherwise they get NXDOMAIN,
    /// unless a zone, local name or route answers.
    pub resolve_short_names: bool,
    /// Remove addresses in `private_networks` from resolved answers, so that names on the Internet
    /// can't lead to internal hosts.
    pub rebinding_protection: bool,
    /// Names with only IPv4 addresses get IPv6 addresses in these prefixes (RFC 6147), in the
    /// cluster's zones too. Only clients in `access.recursion` get them.
    pub dns64: Networks,
    /// The time between two downloads of each list.
    pub block_lists_refresh_s: u32,
    /// The URL of the list of services that can be blocked. The default is AdGuard's, loaded only
    /// while a service is blocked.
    pub services_url: Option<String>,
    /// The answer for a blocked name: `null` gives 0.0.0.0 or ::, and `address` gives
    /// `blocking_addresses`. It does not apply to `recursion.policy.zones`.
    pub blocking_mode: String,
    /// Until this time, block lists and `blocked_names` block nothing, in any view. Schedules, safe
    /// search and `zones` stay in force.
    pub paused_until: Option<String>,
    /// If this is false, a pause also lifts the rules of views and devices.
    pub pause_keeps_own_rules: Option<bool>,
    /// Remove AAAA records from all resolved answers, so that clients use IPv4.
    pub filter_aaaa: bool,
    /// Make search engines and YouTube hide adult content.
    pub safe_search: bool,
    /// With safe search, also turn on YouTube's restricted mode.
    pub safe_search_youtube: bool,
    /// Tell clients with blocking not to bypass the resolver through Firefox's DNS over HTTPS or
    /// iCloud Private Relay.
    pub canary_domains: bool,
    /// Schedules follow this time zone, such as `Europe/Oslo`. The first schedule sets it to the
    /// machine's time zone.
    pub time_zone: Option<String>,
    /// Apply block lists and policy zones even if a client asks for signatures (DO). Otherwise any
    /// client can reach blocked names in signed zones.
    pub rewrite_signed: bool,
}

impl Default for PolicySection {
    fn default() -> Self {
        PolicySection {
            special_names: true,
            resolve_short_names: true,
            rebinding_protection: false,
            dns64: Networks::of(&[]),
            block_lists_refresh_s: 86400,
            services_url: None,
            blocking_mode: "nxdomain".to_owned(),
            paused_until: None,
            pause_keeps_own_rules: None,
            filter_aaaa: false,
            safe_search: false,
            safe_search_youtube: true,
            canary_domains: true,
            time_zone: None,
            rewrite_signed: true,
        }
    }
}

/// `logging`: the log on standard error, and the query logs.
#[derive(Clone, Debug, Deserialize)]
#[serde(default)]
pub struct Logging {
    /// The least severe messages to log.
    pub level: String,
    /// Human-readable lines, or one JSON object per line.
    pub format: String,
    /// Each node stores the queries that it answers in its data directory. Turning this off deletes
    /// them.
    pub keep_queries: bool,
    /// Older queries are deleted from the cluster's query log.
    pub query_log_days: u32,
    /// A file to log all queries to, one JSON object per line. It never delays answers: queries
    /// that can't be written in time are left out and counted.
    pub query_log: Option<String>,
    /// Disk space on each node for the cluster's query log. The file `query_log` with FILE.1 to
    /// FILE.4 may take as much, and rotates at a fifth of it. 0 means no limit and no rotation, as
    /// logrotate needs.
    pub query_log_mib: u32,
    /// Keep the most frequent clients and names for 30 days. Turning this off deletes them.
    pub top_lists: bool,
    /// The UNIX socket of a dnstap collector (Frame Streams).
    pub dnstap: Option<String>,
}

impl Default for Logging {
    fn default() -> Self {
        Logging {
            level: "info".to_owned(),
            format: "text".to_owned(),
            keep_queries: false,
            query_log_days: 7,
            query_log: None,
            query_log_mib: 1024,
            top_lists: true,
            dnstap: None,
        }
    }
}

/// `encrypted_dns`: what `tls_loc`, `https_loc`, `quic_loc` and `http3_loc` have in common.
#[derive(Clone, Debug, Deserialize)]
#[serde(default)]
pub struct EncryptedDns {
    /// The certificate, followed by those of its issuers. It is read again when it changes. The
    /// default is `http.certificate`, else the one from `acme`, else the node's own.
    pub certificate: Option<String>,
    /// The certificate's private key, if it is not in the same file.
    pub key: Option<String>,
    /// The resolver's name in its certificate. If it is set, the resolver's clients can discover
    /// its encrypted addresses (RFC 9462).
    pub name: Option<String>,
}

impl Default for EncryptedDns {
    fn default() -> Self {
        EncryptedDns {
            certificate: None,
            key: None,
            name: None,
        }
    }
}

/// `identity`: what a node reveals about itself.
#[derive(Clone, Debug, Deserialize)]
#[serde(default)]
pub struct Identity {
    /// The answer to a CHAOS TXT query for `version.bind`.
    pub version: Option<String>,
    /// The answer to a CHAOS TXT query for `id.server`, and the NSID (RFC 5001).
    pub server_id: Option<String>,
}

impl Default for Identity {
    fn default() -> Self {
        Identity {
            version: Some("dns-node".to_owned()),
            server_id: Some("{id}".to_owned()),
        }
    }
}
