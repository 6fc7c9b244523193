"""The node's own zones in a scenario: those of `local` and `copy` statements."""

import re

import msgspec

from dns_node.dns.zone.owner import Secondary, compose_owner
from dns_node.resolver.own_zones import find_own_data
from dns_node.wire.names import parse_name
from tests.dns.answer.dict_view import DictView, zone_from_text
from tests.resolver.scenario import signed


def find_own(zones, texts, copies, question):
    """Return what the own zones with the *texts*, and the *copies* of *zones*, have."""
    by_name = {zone.apex.to_text(): zone for zone in zones}

    def ds_of(match):
        return f"DS {signed.ds_records(by_name[match[1]])[0]}"

    own = [
        zone_from_text(name, re.sub(r"DS of (\S+)", ds_of, text), number)
        for number, (name, text) in enumerate(texts.items(), 1)
    ]
    for name, statement in copies.items():
        lines = [rrset.to_text() for rrset in rrsets_of(by_name[name])]
        kept = (line for line in "\n".join(lines).splitlines() if not _is_left_out(line, statement))
        copy = zone_from_text(name, "\n".join(kept), len(own) + 1)
        copy.header = msgspec.structs.replace(copy.header, origin=compose_owner(Secondary()))
        own.append(copy)
    expired = {parse_name(name) for name, each in copies.items() if "expired" in each.words}
    return find_own_data(DictView(*own), question, expired=expired)


def rrsets_of(zone):
    """Return all RRsets of *zone*, with its proofs and signatures."""
    data = [rrset for node in zone.nodes.values() for rrset in node.values()]
    return [*data, *zone.denial.rrsets(), *zone.signatures.values()]


def _is_left_out(line, statement):
    return any(re.search(pattern, line) for pattern in statement.block)
