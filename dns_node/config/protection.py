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
        "Whether answers are limited. `log` limits nothing, but logs and counts the answers that "
        "would have been limited.",
        "on",
        is_live=True,
    )
    answers_per_s: int = setting(
        whole(0, 1_000_000, "answers per second"),
        "Identical answers per second to one netblock; 0: no limit. Answers about nonexistent "
        "names, wildcard matches and delegated names are counted per zone, not per name.",
        200,
        is_live=True,
    )
    errors_per_s: int = setting(
        whole(0, 1_000_000, "answers per second"),
        "Errors (REFUSED, FORMERR, SERVFAIL, …) per second to one netblock; 0: no limit.",
        50,
        is_live=True,
    )
    octets_per_s: int = setting(
        whole(0, 1_000_000_000, "octets per second"),
        "By how many octets per second the replies to one netblock may exceed its queries in "
        "total; 0: no limit. Each reply above the limit is replaced by a short one (see `slip`).",
        500_000,
        is_live=True,
    )
    slip: int = setting(
        whole(0, 7),
        "One in this many answers above `answers_per_s` is replaced by a short one (BADCOOKIE for "
        "clients with cookies, otherwise TC), so that real clients can retry; the others are "
        "dropped. 0: all are dropped. Errors above `errors_per_s` are always dropped. Above "
        "`octets_per_s`, clients without cookies get TC for every reply, unless this is 0.",
        2,
        is_live=True,
    )
    ipv4_prefix: int = setting(
        whole(8, 32), "The size of a netblock of IPv4 clients.", 24, is_live=True
    )
    ipv6_prefix: int = setting(
        whole(16, 128), "The size of a netblock of IPv6 clients.", 56, is_live=True
    )
    exempt: Networks = setting(
        list_of(client_network()),
        "Networks without limits. TCP, and clients with a valid cookie, are never limited.",
        ["127.0.0.0/8", "::1"],
        is_live=True,
    )


@dataclass(frozen=True, slots=True)
class Cookies:
    """`cookies`: DNS cookies (RFC 7873, RFC 9018), based on a secret that all nodes share."""

    enabled: bool = setting(boolean(), "Whether clients get DNS cookies.", True, is_live=True)
    secret_age_max_d: int = setting(
        whole(1, 36, "days"),
        "The age at which the cluster renews the secret for its cookies (RFC 7873 section 7.1). "
        "Clients notice nothing.",
        30,
        is_live=True,
    )
