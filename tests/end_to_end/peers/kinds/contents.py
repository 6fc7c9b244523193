"""Correct servers with demanding contents: aliases, wildcards, large RRsets and deep names."""

import dns.dnssec
import dns.edns
import dns.flags
import dns.name
import dns.rdata
import dns.rrset
from dns.rdatatype import (
    DNSKEY,
)

from tests.end_to_end.peers.kinds.registry import kind
from tests.end_to_end.peers.servers import Exchange
from tests.end_to_end.peers.sites import (
    DEEP_NAME,
    OPT_OUT,
    SIGNED,
    UNSIGNED,
    Site,
    add,
)


def _alias_chain(site: Site, length: int, has_glue: bool) -> None:
    target = "edge.cdn.beta."
    for number in range(length):
        hoster = None if has_glue else site.hoster()
        zone = site.zone(site.domain(f"z{number}-"), f"www CNAME {target}", hoster=hoster)
        target = f"www.{zone.apex}"
    site.ask_in_turn(f"{target} A", f"{target} AAAA")


@kind
def six_aliases(site: Site) -> None:
    """Six aliases lead through zones with glue."""
    _alias_chain(site, 6, has_glue=True)


@kind
def ten_glueless_aliases(site: Site) -> None:
    """Ten aliases lead through zones without glue."""
    _alias_chain(site, 10, has_glue=False)


@kind
def eleven_aliases(site: Site) -> None:
    """Eleven aliases lead through zones with glue."""
    _alias_chain(site, 11, has_glue=True)


@kind
def wildcard_alias_chain(site: Site) -> None:
    """Seven aliases in one zone are wildcards, so each needs its own proof."""
    lines = [f"*.w{number} CNAME a.w{number + 1}" for number in range(7)]
    site.zone(site.apex, *lines, "*.w7 A 192.0.2.1", signing=SIGNED)
    site.ask_in_turn("a.w0 A", "a.w0 AAAA", "b.w3 A")


@kind
def alias_loop(site: Site) -> None:
    """Aliases form a loop, and other names of the zone must still resolve."""
    site.zone(site.apex, "one CNAME two", "two CNAME one", "www A 192.0.2.1")
    site.ask_in_turn("one A", "one CNAME", "www A")


@kind
def alias_at_apex(site: Site) -> None:
    """An unsigned zone has a CNAME at its apex."""
    site.zone(site.apex, "@ CNAME edge.cdn.beta.", "www A 192.0.2.1", signing=UNSIGNED)
    site.ask_in_turn("@ A", "www A", "@ DS")


@kind
def names_below_alias(site: Site) -> None:
    """Names and a delegation exist below aliases, of which one has no target."""
    site.zone(site.apex, "a CNAME gone", "www.a A 192.0.2.1", "b CNAME edge.cdn.beta.")
    site.zone(f"child.b.{site.apex}", "www A 192.0.2.2")
    site.ask_in_turn("a A", "www.a A", "b A", "www.child.b A", "a CNAME", "missing.b A")


@kind
def aliases_across_a_cut(site: Site) -> None:
    """Aliases lead from a parent into its child and back."""
    site.zone(site.apex, "www CNAME www.child", "end A 192.0.2.1", "*.w CNAME gone.child")
    site.zone(f"child.{site.apex}", f"www CNAME end.{site.apex}")
    site.ask_in_turn("www A", "www AAAA", "a.w A", "www.child A")


@kind
def dnames(site: Site) -> None:
    """DNAME records lead within the zone, out of it, and to one another."""
    add(
        site.common_zone(SIGNED + UNSIGNED), "in DNAME wild", "out DNAME cdn.beta.", "two DNAME out"
    )
    site.ask_in_turn("a.in A", "b.in AAAA", "edge.out A", "gone.out A", "a.pool.two A", "out A")
    site.ask("out DNAME", "c.in CNAME", "edge.out CNAME", "edge.two TXT")


@kind
def dname_at_apex(site: Site) -> None:
    """A whole zone is redirected by a DNAME at its apex."""
    site.zone(site.apex, "@ DNAME cdn.beta.", "@ A 192.0.2.1", hoster=site.hoster())
    site.ask_in_turn("edge A", "@ A", "@ DS", "gone A", "a.b.pool A", "@ MX")


@kind
def wildcards(site: Site) -> None:
    """Wildcards are next to names and empty non-terminals that hide them (RFC 4592)."""
    lines = ("* A 192.0.2.1", "a.empty TXT a", "sub.* TXT b", "*.shop CNAME edge.cdn.beta.")
    site.zone(site.apex, *lines, signing=SIGNED)
    site.ask_in_turn("one A", "two AAAA", "two A", "a.b.c A", "empty A", "b.empty A", "* A")
    site.ask_in_turn("sub.* TXT", "gone.* A", "a.shop AAAA", "a.shop A", "b.shop CNAME", "one DS")


@kind
def wildcard_with_opt_out(site: Site) -> None:
    """A zone with opt-out has a wildcard."""
    site.zone(site.apex, "* A 192.0.2.1", signing=OPT_OUT)
    site.ask_in_turn("one A", "two A", "three AAAA", "three A")


@kind
def random_tree(site: Site) -> None:
    """Random names from a few labels test the answers that are derived from cached proofs."""

    def name() -> str:
        return ".".join(site.rng.choices("abc", k=site.rng.randint(1, 4)))

    values = ("A 192.0.2.1", "TXT text", "CNAME edge.cdn.beta.")
    records = {site.rng.choice(("", "", "*.")) + name(): site.rng.choice(values) for _ in range(12)}
    site.zone(site.apex, *map(" ".join, records.items()), signing=SIGNED)
    for _ in range(10):
        site.ask(*(f"{name()} {rrtype}" for rrtype in ("A", "A", "TXT", "MX")))


@kind
def many_records(site: Site) -> None:
    """RRsets have 120 TXT records, 99 addresses and 300 addresses."""
    zone = site.zone(site.apex)
    add(zone, *(f"@ TXT verification={number:040}" for number in range(120)))
    add(zone, *(f"pool A 192.0.2.{number}" for number in range(99)))
    add(zone, *(f"pool AAAA 2001:db8:aaaa::{number}" for number in range(300)))
    site.ask("@ TXT", "pool A", "pool AAAA")


@kind
def huge_answer(site: Site) -> None:
    """An answer has 60,000 octets."""
    site.zone(site.apex, *("big TXT" + f" {number:0249}" * 4 for number in range(59)))
    site.ask("big TXT")


@kind
def deep_names(site: Site) -> None:
    """Names are 12 and 32 labels below the apex of a zone with NSEC3."""
    nibbles = ".".join("0123456789abcdef" * 2)
    options = tuple(f"signed nsec3 iterations={count}" for count in (0, 10, 30))
    site.zone(site.apex, f"{DEEP_NAME} A 192.0.2.1", f"{nibbles} PTR www", signing=options)
    site.ask_in_turn(f"{DEEP_NAME} A", f"{nibbles} PTR", f"a.{nibbles} PTR", f"{nibbles}.gone PTR")


@kind
def odd_labels(site: Site) -> None:
    """Labels have dots, zeros, high octets, or the maximum length."""
    labels = (r"a\.b", r"\000", r"\200\255", "0/25", "-", r"a\032b", "l" * 63, "[")
    site.zone(site.apex, *(f"{label} A 192.0.2.1" for label in labels), signing=SIGNED)
    site.ask(*(f"gone.{label} A" for label in labels))
    site.ask(*(f"{label} A" for label in labels))


@kind
def record_types(site: Site) -> None:
    """Records have rare and unknown types, and capitals in their data."""
    records = (
        "SRV 0 0 1 Host.Example.", 'NAPTR 1 1 "u" "sip" "" Host.Example.', 'CAA 0 issue ";"',
        "HTTPS 1 Host.Example. alpn=h2", "MX 0 .", 'TXT ""', "RP Mail.Example. Text.Example.",
        "AFSDB 1 Host.Example.", "KX 1 Host.Example.", r"TYPE65280 \# 0", r"NULL \# 1 00",
        "TLSA 3 1 0 abcd", "HINFO a b", "A 0.0.0.0", "AAAA ::ffff:192.0.2.1",
    )  # fmt: skip
    site.zone(site.apex, *(f"www {record}" for record in records), signing=SIGNED)
    site.ask(*(f"www {record.split()[0]}" for record in records))


@kind
def apex_types(site: Site) -> None:
    """Clients ask for the records on both sides of a zone cut."""
    site.common_zone()
    questions = ("@ NS", "@ SOA", "@ DS", "@ DNSKEY", "@ CDS", "@ A", "www DS", "www NS", "gone DS")
    site.ask_in_turn(*site.rng.sample(questions, len(questions)))


@kind
def longest_names(site: Site) -> None:
    """Names have 255 octets, and a DNAME would make one longer than that."""
    room_octets = 255 - len(dns.name.from_text(site.apex).to_wire())
    name = "a." * (room_octets // 2 - 1) + "b" * (1 + room_octets % 2)
    site.zone(site.apex, f"{name} A 192.0.2.1", f"old DNAME {name}")
    site.ask_in_turn(f"{name} A", f"{name} AAAA", f"c{name[1:]} A", "www.old A")


@kind
def signed_alias_at_apex(site: Site) -> None:
    """A signed zone has a CNAME at its apex, and still answers for its keys."""

    def send_keys(exchange: Exchange) -> None:
        if exchange.rrtype == DNSKEY and exchange.name == zone.apex:
            exchange.reply.answer = [
                zone.find(zone.apex, DNSKEY),
                zone.signatures[zone.apex, DNSKEY],
            ]

    zone = site.zone(site.apex, "@ CNAME edge.cdn.beta.", "www A 192.0.2.1", signing=SIGNED)
    site.misbehave(zone, send_keys, 2)
    site.ask_in_turn("@ A", "www A", "missing A")


@kind
def wildcard_alias_at_top(site: Site) -> None:
    """A wildcard alias answers the minimised queries for deep names."""
    site.zone(site.apex, "* CNAME edge.cdn.beta.", "*.a.b A 192.0.2.1")
    site.zone(f"child.c.{site.apex}", "* A 192.0.2.2")
    site.ask_in_turn("p.q.r A", "p.q.a.b A", "b A", "p.child.c A", "_sip._tcp.p SRV")
