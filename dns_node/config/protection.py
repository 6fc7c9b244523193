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

    mode: str = setting(choice("on", "log", "off"), "on")
    """Limit UDP answers, so that attackers can't use the node to flood others. `log` only logs and
    counts what would be limited."""
    answers_per_s: int = setting(whole(0, 1_000_000, "answers per second"), 200)
    """Identical answers per second to one netblock; 0 means no limit. Nonexistent names, wildcard
    matches and delegated names are counted per zone."""
    errors_per_s: int = setting(whole(0, 1_000_000, "answers per second"), 50)
    """Errors (REFUSED, FORMERR, SERVFAIL, …) per second to one netblock; 0 means no limit."""
    octets_per_s: int = setting(whole(0, 1_000_000_000, "octets per second"), 500_000)
    """By how many octets per second the replies to one netblock may exceed its queries; 0 means no
    limit. Further replies are replaced by short ones (see `slip`)."""
    slip: int = setting(whole(0, 7), 2)
    """One in this many answers above `answers_per_s` gets a short reply (TC, or BADCOOKIE with
    cookies), so that real clients can retry. The rest are dropped, as are errors above
    `errors_per_s`. Above `octets_per_s`, clients without cookies always get TC. 0 drops these
    replies too."""
    ipv4_prefix: int = setting(whole(8, 32), 24)
    """IPv4 clients that share this many bits form one netblock."""
    ipv6_prefix: int = setting(whole(16, 128), 56)
    """IPv6 clients that share this many bits form one netblock."""
    exempt: Networks = setting(list_of(client_network()), ["127.0.0.0/8", "::1"])
    """These networks are never limited. Nor are TCP and clients with a valid cookie."""


@dataclass(frozen=True, slots=True)
class Cookies:
    """`cookies`: DNS cookies (RFC 7873, RFC 9018), based on a secret that all nodes share."""

    enabled: bool = setting(boolean(), True)
    """DNS cookies let clients prove their address, and detect forged replies."""
    secret_age_max_d: int = setting(whole(1, 36, "days"), 30)
    """The age at which the cluster renews the secret for its cookies (RFC 7873 section 7.1).
    Clients notice nothing."""
