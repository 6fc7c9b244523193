"""`rate_limit` and `cookies`: they keep this server from being used to attack others."""

from dataclasses import dataclass

from dns_node.config.typed_values import (
    Networks,
    boolean,
    choice,
    client_network,
    list_of,
    setting,
    whole,
)


@dataclass(frozen=True, slots=True)
class RateLimit:
    """`rate_limit`: how many UDP responses the clients of one netblock get from a node."""

    mode: str = setting(
        choice("on", "log", "off"),
        "Limit UDP answers, so that attackers can't use the node to flood others. `log` only logs "
        "and counts what would be limited.",
        "on",
        is_live=True,
    )
    answers_per_s: int = setting(
        whole(0, 1_000_000, "answers per second"),
        "Identical answers per second to one netblock; 0 means no limit. Nonexistent names, "
        "wildcard matches and delegated names are counted per zone.",
        200,
        is_live=True,
    )
    errors_per_s: int = setting(
        whole(0, 1_000_000, "answers per second"),
        "Errors (REFUSED, FORMERR, SERVFAIL, …) per second to one netblock; 0 means no limit.",
        50,
        is_live=True,
    )
    octets_per_s: int = setting(
        whole(0, 1_000_000_000, "octets per second"),
        "By how many octets per second the replies to one netblock may exceed its queries; 0 "
        "means no limit. Further replies are replaced by short ones (see `slip`).",
        500_000,
        is_live=True,
    )
    slip: int = setting(
        whole(0, 7),
        "One in this many answers above `answers_per_s` gets a short reply (TC, or BADCOOKIE with "
        "cookies), so that real clients can retry. The rest are dropped, as are errors above "
        "`errors_per_s`. Above `octets_per_s`, clients without cookies always get TC. 0 drops "
        "these replies too.",
        2,
        is_live=True,
    )
    ipv4_prefix: int = setting(
        whole(8, 32), "IPv4 clients that share this many bits form one netblock.", 24, is_live=True
    )
    ipv6_prefix: int = setting(
        whole(16, 128),
        "IPv6 clients that share this many bits form one netblock.",
        56,
        is_live=True,
    )
    exempt: Networks = setting(
        list_of(client_network()),
        "These networks are never limited. Nor are TCP and clients with a valid cookie.",
        ["127.0.0.0/8", "::1"],
        is_live=True,
    )


@dataclass(frozen=True, slots=True)
class Cookies:
    """`cookies`: DNS cookies (RFC 7873, RFC 9018), based on a secret that all nodes share."""

    enabled: bool = setting(
        boolean(),
        "DNS cookies let clients prove their address, and detect forged replies.",
        True,
        is_live=True,
    )
    secret_age_max_d: int = setting(
        whole(1, 36, "days"),
        "The age at which the cluster renews the secret for its cookies (RFC 7873 section 7.1). "
        "Clients notice nothing.",
        30,
        is_live=True,
    )
