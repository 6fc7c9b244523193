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
    /// Clients that get answers; others get REFUSED.
    pub query: Networks,
    /// Clients for which names outside the cluster's zones are resolved. All others get a referral
    /// or REFUSED. If `127.0.0.1` is among them, so are the addresses in `query_loc`: they are
    /// those of the machine itself.
    pub recursion: Networks,
    /// This node's default for `access.recursion`. Unlike that key in a file, it yields to the
    /// cluster's setting. The container image lists the private networks here.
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
    /// Clients that may use the key-value protocol; null: only loopback.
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
    /// TCP connections that a node has open at once. At the limit, a new one replaces the one that
    /// has been idle longest in the network with the most connections.
    pub tcp_connections: u32,
    /// TCP connections from one IPv4 address or IPv6 /64 at once. At the limit, a new one replaces
    /// the one that has been idle longest.
    pub tcp_connections_per_address: u32,
    /// A TCP connection without a query for this long is closed.
    pub tcp_idle_s: u32,
    /// A node with less free disk space than this accepts no changes and lets another node lead. If
    /// a tenth of the file system is less than this, the tenth applies. 0: no limit.
    pub disk_reserve_mib: u32,
    /// A change needs `force` if it removes at least 100 records and more than this percentage of a
    /// zone, or at least 3 zones and more than this percentage of all zones. 100: `force` is never
    /// needed.
    pub mass_delete_percent: u32,
    /// Records in one zone file, including generated and included ones. A larger file is refused.
    pub zone_file_records: u32,
    /// Size of one zone file, including the files that it includes. A larger file is refused.
    pub zone_file_mib: u32,
    /// Processor time for reading one zone file. A file that takes longer is refused.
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
    /// Whether answers are limited. `log` limits nothing, but logs and counts the answers that
    /// would have been limited.
    pub mode: String,
    /// Identical answers per second to one netblock; 0: no limit. Answers about nonexistent names,
    /// wildcard matches and delegated names are counted per zone, not per name.
    pub answers_per_s: u32,
    /// Errors (REFUSED, FORMERR, SERVFAIL, …) per second to one netblock; 0: no limit.
    pub errors_per_s: u32,
    /// By how many octets per second the replies to one netblock may exceed its queries in total;
    /// 0: no limit. Each reply above the limit is replaced by a short one (see `slip`).
    pub octets_per_s: u32,
    /// One in this many answers above `answers_per_s` is replaced by a short one (BADCOOKIE for
    /// clients with cookies, otherwise TC), so that real clients can retry; the others are dropped.
    /// 0: all are dropped. Errors above `errors_per_s` are always dropped. Above `octets_per_s`,
    /// clients without cookies get TC for every reply, unless this is 0.
    pub slip: u32,
    /// The size of a netblock of IPv4 clients.
    pub ipv4_prefix: u32,
    /// The size of a netblock of IPv6 clients.
    pub ipv6_prefix: u32,
    /// Networks without limits. TCP, and clients with a valid cookie, are never limited.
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
    /// Whether clients get DNS cookies.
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
    /// `recursive`: from the root servers down; `forwarding`: ask the best upstream; `parallel`:
    /// ask several upstreams at once and take the first good answer.
    pub mode: String,
    /// Whether upstreams that are not URLs are queried over TLS (RFC 7858), on port 853 unless
    /// another port is given. Those with a name after `#`, or with port 853, always are.
    pub upstream_tls: bool,
    /// How many upstreams `parallel` asks at once.
    pub parallel_upstreams: u32,
    /// Whether questions are resolved from the root when no upstream answers within 1.5 seconds.
    /// Those queries are sent in clear text, and bypass the filter of an upstream.
    pub fallback: bool,
    /// Whether servers are queried over IPv4.
    pub ipv4: bool,
    /// Whether servers are queried over IPv6.
    pub ipv6: bool,
    /// Whether servers are told only as much of a name as they need (RFC 9156).
    pub qname_minimisation: bool,
    /// Whether queried names get random upper and lower case, which the reply must repeat. This
    /// makes forged replies harder.
    pub mixed_case: bool,
    /// Whether servers are sent cookies (RFC 7873).
    pub cookies: bool,
    /// Whether answers are validated (DNSSEC).
    pub validation: bool,
    /// Whether validated NSEC and NSEC3 records in the cache are used to answer other questions
    /// that they cover, without asking a server (RFC 8198).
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
    /// The same for a client that has proved its address, by using TCP or a valid cookie.
    pub questions_per_known_client: u32,
    /// Questions about one name and type that the node resolves at once, over all workers.
    pub questions_per_name: u32,
    /// Negative answers (the name or type does not exist) and failures that one client may cause
    /// per second in one zone. Above the limit, the client gets only cached answers for that zone.
    /// Raise it for a mail server that queries block lists.
    pub negative_answers_per_s: u32,
    /// An answer over UDP that takes longer than this is cached but not sent, since the client has
    /// retried or asked elsewhere by then.
    pub discard_ms: u32,
    /// Queries to servers for one question.
    pub queries: u32,
    /// Additional queries for each alias (CNAME) that a question follows; null: 6, or 0 if
    /// `queries` differs from its default.
    pub queries_per_alias: Option<u32>,
    /// Total size of all replies to the queries for one question.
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
            negative_answers_per_s: 100,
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
    /// Size of the cache of whole replies, which is divided among the workers.
    pub messages_mib: u32,
    /// Size of the cache of RRsets, which all workers share.
    pub rrsets_mib: u32,
    /// Shorter TTLs are raised to this value.
    pub ttl_min_s: u32,
    /// TTLs are capped at this value.
    pub ttl_max_s: u32,
    /// How long negative answers are cached at most (RFC 2308).
    pub negative_ttl_max_s: u32,
    /// How long failures are cached (RFC 9520).
    pub failure_ttl_s: u32,
    /// How long expired answers may still be served when no server can be reached (RFC 8767); 0:
    /// never.
    pub stale_max_s: u32,
    /// Whether answers in use are refreshed before they expire.
    pub prefetch: bool,
    /// How often an answer must have been used since it was cached to be refreshed.
    pub prefetch_uses: u32,
    /// An answer is refreshed when it is used while at most this part of its TTL is left.
    pub prefetch_percent: u32,
    /// Whether a node that stops saves its cache in the data directory for the next start.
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
    /// The user at Redis; null: the default one.
    pub username: Option<String>,
    /// The file whose first line is the password for Redis. It is read at each connection.
    pub password_file: Option<String>,
    /// The same for the Sentinels.
    pub sentinel_password_file: Option<String>,
    /// Whether to connect with TLS and check the certificates, those of Sentinels too.
    pub tls: bool,
    /// The certificates that may sign those of the servers; null: those of the system.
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
    /// Whether special-use names (localhost, test, onion, …) and the locally served zones
    /// (10.in-addr.arpa, home.arpa, …) are answered by the node itself (RFC 6303, RFC 6761).
    pub special_names: bool,
    /// Whether the addresses of names without a dot are looked up on the Internet. false: such a
    /// name gets NXDOMAIN, unless a zone, a local name or a route answers for it.
    pub resolve_short_names: bool,
    /// Whether addresses in `private_networks` are removed from resolved answers, so that names on
    /// the Internet can't lead to internal hosts.
    pub rebinding_protection: bool,
    /// The prefixes for the IPv6 addresses that are given to names with only IPv4 addresses (RFC
    /// 6147), in the cluster's zones too. Only clients in `access.recursion` get them.
    pub dns64: Networks,
    /// How often to load the lists again.
    pub block_lists_refresh_s: u32,
    /// The definitions of services; null: AdGuard's, loaded only while a service is blocked.
    pub services_url: Option<String>,
    /// The answer for a blocked name. `null` is 0.0.0.0 or ::, and `address` stands for
    /// `blocking_addresses`. It does not apply to `zones`.
    pub blocking_mode: String,
    /// Until this time, block lists and `blocked_names` block nothing, in any view. Schedules, safe
    /// search and `zones` stay in force.
    pub paused_until: Option<String>,
    /// Whether the pause leaves the rules of views and devices in force.
    pub pause_keeps_own_rules: bool,
    /// Whether AAAA records are removed from all resolved answers.
    pub filter_aaaa: bool,
    /// Whether search engines and YouTube are made to hide adult content.
    pub safe_search: bool,
    /// Whether safe search includes YouTube's restricted mode.
    pub safe_search_youtube: bool,
    /// Whether clients for which names are blocked are told not to bypass the resolver with
    /// Firefox's DNS over HTTPS or with iCloud Private Relay.
    pub canary_domains: bool,
    /// The time zone of all schedules; null: UTC.
    pub time_zone: Option<String>,
    /// Whether block lists and policy zones also hold for signed answers when the client asks for
    /// signatures (DO). With false, any client can reach blocked names in signed zones.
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
            pause_keeps_own_rules: false,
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
    /// Keep the cluster's query log: each node stores the queries that it answers in its data
    /// directory. false: each node deletes those that it has.
    pub keep_queries: bool,
    /// How long the cluster's query log keeps a query.
    pub query_log_days: u32,
    /// The file for a log of all queries, one JSON object per line; null: no log. It never delays
    /// answers: queries that can't be written in time are left out and counted.
    pub query_log: Option<String>,
    /// Disk space on each node for the cluster's query log. The file `query_log` and its
    /// predecessors, FILE.1 to FILE.4, may take as much; it rotates when it reaches a fifth of
    /// this. 0: no limit and no rotation, for use with logrotate.
    pub query_log_mib: u32,
    /// Keep the most frequent clients and names for 30 days. false: the statistics keep no clients
    /// or names, and each node deletes those that it has.
    pub top_lists: bool,
    /// The UNIX socket of a dnstap collector (Frame Streams); null: none.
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
    /// The certificate, followed by those of its issuers. It is read again when it changes. null:
    /// the one in `http.certificate`, else the one from `acme`, else the node's own.
    pub certificate: Option<String>,
    /// The private key of the certificate; null: it is in the same file.
    pub key: Option<String>,
    /// The name of the resolver, as in its certificate. Clients that may use the resolver find its
    /// encrypted addresses by it (RFC 9462). null: they are not told.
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
    /// The answer to `version.bind` CHAOS TXT; null: REFUSED.
    pub version: Option<String>,
    /// The answer to `id.server` CHAOS TXT and NSID (RFC 5001); null: REFUSED and no NSID.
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
