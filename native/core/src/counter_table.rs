//! What is counted here.  Made by `scripts/generate` from `dns_node.diagnostics.metrics`.

/// The counters, in the order of `NAMES`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Counter {
    /// Datagrams received.
    QueriesUdp,
    /// Messages received over TCP or QUIC.
    QueriesTcp,
    /// Messages received over IPv6.
    QueriesIpv6,
    /// Datagrams sent.
    RepliesUdp,
    /// Messages sent over TCP or QUIC.
    RepliesTcp,
    /// Messages that get no answer (responses, fewer than 12 octets, port 0).
    Dropped,
    /// Replies with rcode NOERROR.
    Noerror,
    /// Replies with rcode FORMERR.
    Formerr,
    /// Replies with rcode SERVFAIL.
    Servfail,
    /// Replies with rcode NXDOMAIN.
    Nxdomain,
    /// Replies with rcode NOTIMP.
    Notimp,
    /// Replies with rcode REFUSED.
    Refused,
    /// Replies with any other rcode.
    OtherRcodes,
    /// Replies with TC.
    Truncated,
    /// Replies NOERROR without an answer.
    Nodata,
    /// Queries with EDNS.
    EdnsQueries,
    /// Replies that the kernel did not take.
    SendFailures,
    /// Times the UDP sockets were read.
    Batches,
    /// Octets received over UDP and TCP.
    ReceivedOctets,
    /// Octets sent over UDP and TCP.
    SentOctets,
    /// Answers that were not sent because of rate_limit.
    RateDropped,
    /// Answers replaced by TC or BADCOOKIE because of rate_limit.
    RateSlipped,
    /// Answers that rate_limit would drop or replace if it were on.
    RateNoted,
    /// Answers that exceeded rate_limit.octets_per_s.
    RateOctets,
    /// Queries with a well-formed COOKIE option.
    CookieQueries,
    /// Queries with a good server cookie.
    CookieGood,
    /// Replies with rcode BADCOOKIE.
    Badcookie,
    /// Queries that the native core passed to Python.
    NativePunts,
    /// Queries at which the native core failed; Python answered them.
    NativePanics,
    /// Queries answered from the message cache.
    MessageCacheHits,
    /// Queries without an answer in the message cache.
    MessageCacheMisses,
    /// Total microseconds from receipt to reply.
    LatencySumUs,
    /// Questions accepted for resolution.
    RecursionQuestions,
    /// Questions being resolved now.
    RecursionInFlight,
    /// Replies to questions that were resolved.
    RecursionAnswered,
    /// Replies resolved by the native core alone.
    RecursionNative,
    /// Questions that shared the resolution of an equal one.
    RecursionJoined,
    /// Questions beyond the limit of a worker.
    RecursionOverWorker,
    /// Questions beyond the limit of a client.
    RecursionOverClient,
    /// Questions beyond the limit of a name.
    RecursionOverName,
    /// Questions beyond the limit of negative answers.
    RecursionOverFruitless,
    /// Questions whose answer was validated.
    RecursionSecure,
    /// Questions that a policy rule decided.
    RecursionPolicy,
    /// Queries sent to servers.
    UpstreamQueries,
    /// Queries to servers that were not answered in time.
    UpstreamTimeouts,
    /// Queries sent to servers over TCP, TLS, HTTPS or QUIC.
    UpstreamStreams,
    /// Stage listener: in it now.
    StageListenerInFlight,
    /// Stage listener: that went through.
    StageListenerDone,
    /// Stage listener: microseconds that they took in total.
    StageListenerSumUs,
    /// Stage listener: that took at most 10 us.
    StageListener10Us,
    /// Stage listener: that took at most 100 us.
    StageListener100Us,
    /// Stage listener: that took at most 1000 us.
    StageListener1000Us,
    /// Stage listener: that took at most 10000 us.
    StageListener10000Us,
    /// Stage listener: that took at most 100000 us.
    StageListener100000Us,
    /// Stage listener: that took at most 1000000 us.
    StageListener1000000Us,
    /// Stage listener: that took at most 10000000 us.
    StageListener10000000Us,
    /// Stage listener: that took longer.
    StageListenerOver,
    /// Stage zone manager: in it now.
    StageZoneManagerInFlight,
    /// Stage zone manager: that went through.
    StageZoneManagerDone,
    /// Stage zone manager: microseconds that they took in total.
    StageZoneManagerSumUs,
    /// Stage zone manager: that took at most 10 us.
    StageZoneManager10Us,
    /// Stage zone manager: that took at most 100 us.
    StageZoneManager100Us,
    /// Stage zone manager: that took at most 1000 us.
    StageZoneManager1000Us,
    /// Stage zone manager: that took at most 10000 us.
    StageZoneManager10000Us,
    /// Stage zone manager: that took at most 100000 us.
    StageZoneManager100000Us,
    /// Stage zone manager: that took at most 1000000 us.
    StageZoneManager1000000Us,
    /// Stage zone manager: that took at most 10000000 us.
    StageZoneManager10000000Us,
    /// Stage zone manager: that took longer.
    StageZoneManagerOver,
    /// Stage resolver: in it now.
    StageResolverInFlight,
    /// Stage resolver: that went through.
    StageResolverDone,
    /// Stage resolver: microseconds that they took in total.
    StageResolverSumUs,
    /// Stage resolver: that took at most 10 us.
    StageResolver10Us,
    /// Stage resolver: that took at most 100 us.
    StageResolver100Us,
    /// Stage resolver: that took at most 1000 us.
    StageResolver1000Us,
    /// Stage resolver: that took at most 10000 us.
    StageResolver10000Us,
    /// Stage resolver: that took at most 100000 us.
    StageResolver100000Us,
    /// Stage resolver: that took at most 1000000 us.
    StageResolver1000000Us,
    /// Stage resolver: that took at most 10000000 us.
    StageResolver10000000Us,
    /// Stage resolver: that took longer.
    StageResolverOver,
    /// Stage sender: in it now.
    StageSenderInFlight,
    /// Stage sender: that went through.
    StageSenderDone,
    /// Stage sender: microseconds that they took in total.
    StageSenderSumUs,
    /// Stage sender: that took at most 10 us.
    StageSender10Us,
    /// Stage sender: that took at most 100 us.
    StageSender100Us,
    /// Stage sender: that took at most 1000 us.
    StageSender1000Us,
    /// Stage sender: that took at most 10000 us.
    StageSender10000Us,
    /// Stage sender: that took at most 100000 us.
    StageSender100000Us,
    /// Stage sender: that took at most 1000000 us.
    StageSender1000000Us,
    /// Stage sender: that took at most 10000000 us.
    StageSender10000000Us,
    /// Stage sender: that took longer.
    StageSenderOver,
    /// Queries whose answer a policy replaced, cached ones too.
    RecursionBlocked,
    /// Queries that got a cached SERVFAIL.
    MessageCacheFailures,
    /// Questions answered from the RRset cache, without asking a server or the shared cache.
    RrsetCacheHits,
    /// Blocked queries that got NOERROR instead of NXDOMAIN.
    BlockedNoerror,
    /// Blocked queries that got REFUSED instead of NXDOMAIN.
    BlockedRefused,
    /// Blocked queries that got another error, or no reply.
    BlockedOther,
    /// The share of uncounted clients in queries_udp.
    UncountedQueriesUdp,
    /// The share of uncounted clients in queries_tcp.
    UncountedQueriesTcp,
    /// The share of uncounted clients in noerror.
    UncountedNoerror,
    /// The share of uncounted clients in nxdomain.
    UncountedNxdomain,
    /// The share of uncounted clients in servfail.
    UncountedServfail,
    /// The share of uncounted clients in refused.
    UncountedRefused,
    /// The share of uncounted clients in formerr.
    UncountedFormerr,
    /// The share of uncounted clients in notimp.
    UncountedNotimp,
    /// The share of uncounted clients in badcookie.
    UncountedBadcookie,
    /// The share of uncounted clients in other_rcodes.
    UncountedOtherRcodes,
    /// The share of uncounted clients in message_cache_hits.
    UncountedMessageCacheHits,
    /// The share of uncounted clients in message_cache_misses.
    UncountedMessageCacheMisses,
    /// The share of uncounted clients in rrset_cache_hits.
    UncountedRrsetCacheHits,
    /// The share of uncounted clients in recursion_questions.
    UncountedRecursionQuestions,
    /// The share of uncounted clients in recursion_blocked.
    UncountedRecursionBlocked,
    /// The share of uncounted clients in blocked_noerror.
    UncountedBlockedNoerror,
    /// The share of uncounted clients in blocked_refused.
    UncountedBlockedRefused,
    /// The share of uncounted clients in blocked_other.
    UncountedBlockedOther,
}

/// Their names in Python.
#[rustfmt::skip]
pub const NAMES: [&str; 114] = [
    "queries_udp", "queries_tcp", "queries_ipv6", "replies_udp", "replies_tcp", "dropped",
    "noerror", "formerr", "servfail", "nxdomain", "notimp", "refused", "other_rcodes", "truncated",
    "nodata", "edns_queries", "send_failures", "batches", "received_octets", "sent_octets",
    "rate_dropped", "rate_slipped", "rate_noted", "rate_octets", "cookie_queries", "cookie_good",
    "badcookie", "native_punts", "native_panics", "message_cache_hits", "message_cache_misses",
    "latency_sum_us", "recursion_questions", "recursion_in_flight", "recursion_answered",
    "recursion_native", "recursion_joined", "recursion_over_worker", "recursion_over_client",
    "recursion_over_name", "recursion_over_fruitless", "recursion_secure", "recursion_policy",
    "upstream_queries", "upstream_timeouts", "upstream_streams", "stage_listener_in_flight",
    "stage_listener_done", "stage_listener_sum_us", "stage_listener_10us", "stage_listener_100us",
    "stage_listener_1000us", "stage_listener_10000us", "stage_listener_100000us",
    "stage_listener_1000000us", "stage_listener_10000000us", "stage_listener_over",
    "stage_zone_manager_in_flight", "stage_zone_manager_done", "stage_zone_manager_sum_us",
    "stage_zone_manager_10us", "stage_zone_manager_100us", "stage_zone_manager_1000us",
    "stage_zone_manager_10000us", "stage_zone_manager_100000us", "stage_zone_manager_1000000us",
    "stage_zone_manager_10000000us", "stage_zone_manager_over", "stage_resolver_in_flight",
    "stage_resolver_done", "stage_resolver_sum_us", "stage_resolver_10us", "stage_resolver_100us",
    "stage_resolver_1000us", "stage_resolver_10000us", "stage_resolver_100000us",
    "stage_resolver_1000000us", "stage_resolver_10000000us", "stage_resolver_over",
    "stage_sender_in_flight", "stage_sender_done", "stage_sender_sum_us", "stage_sender_10us",
    "stage_sender_100us", "stage_sender_1000us", "stage_sender_10000us", "stage_sender_100000us",
    "stage_sender_1000000us", "stage_sender_10000000us", "stage_sender_over", "recursion_blocked",
    "message_cache_failures", "rrset_cache_hits", "blocked_noerror", "blocked_refused",
    "blocked_other", "uncounted_queries_udp", "uncounted_queries_tcp", "uncounted_noerror",
    "uncounted_nxdomain", "uncounted_servfail", "uncounted_refused", "uncounted_formerr",
    "uncounted_notimp", "uncounted_badcookie", "uncounted_other_rcodes",
    "uncounted_message_cache_hits", "uncounted_message_cache_misses", "uncounted_rrset_cache_hits",
    "uncounted_recursion_questions", "uncounted_recursion_blocked", "uncounted_blocked_noerror",
    "uncounted_blocked_refused", "uncounted_blocked_other",
];

/// The upper bounds of the latency histogram's buckets.
#[rustfmt::skip]
pub const LATENCY_BOUNDS_US: [u64; 40] = [
    1, 2, 3, 4, 6, 8, 12, 16, 24, 32, 48, 64, 96, 128, 192, 256, 384, 512, 768, 1024, 1536, 2048,
    3072, 4096, 6144, 8192, 12288, 16384, 24576, 32768, 49152, 65536, 98304, 131072, 196608, 262144,
    393216, 524288, 786432, 1048576,
];

/// The upper bounds of the buckets of a stage's histogram.
#[rustfmt::skip]
pub const STAGE_BOUNDS_US: [u64; 7] = [
    10, 100, 1000, 10000, 100000, 1000000, 10000000,
];
