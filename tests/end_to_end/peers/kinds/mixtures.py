"""Harmless defects, chosen at random, on all zones that one question needs."""

from tests.end_to_end.peers.kinds import odd_records, odd_transport
from tests.end_to_end.peers.kinds.registry import register
from tests.end_to_end.peers.sites import Site

DEFECTS = (
    odd_records.alias_not_followed,
    odd_records.duplicate_records,
    odd_records.reversed_records,
    odd_records.root_ns_in_answers,
    odd_records.scattered_rrsets,
    odd_records.ttl_zero,
    odd_transport.always_truncates,
    odd_transport.do_not_copied,
    odd_transport.echoes_options,
    odd_transport.extra_flags,
    odd_transport.lower_case,
    odd_transport.no_aa,
    odd_transport.one_query_per_connection,
    odd_transport.ra_without_aa,
    odd_transport.requires_server_cookie,
    odd_transport.trailing_octets,
)


def _build(site: Site) -> None:
    site.zone(site.apex)
    site.apex = f"child.{site.apex}"
    site.common_zone(hoster=site.hoster())
    for zone in site.zones:
        defect = site.rng.choice(DEFECTS)
        site.notes.append(f"{zone.apex} {defect.__name__}")
        site.misbehave(zone, defect)
    site.ask_common()


for _number in range(8):
    register(f"mixture-{_number}", "A zone, its parent and its hoster have a defect each.", _build)
