"""A zone moves here from a signer that keeps its key, while Unbound validates every answer."""

import time
from collections import Counter
from contextlib import ExitStack
from functools import partial
from itertools import count
from pathlib import Path

import dns.flags
import dns.message
import dns.query
import pytest

from tests.end_to_end.cluster import Cluster
from tests.end_to_end.continuous_queries import (
    PAUSE_S,
    VALIDATED,
    ContinuousQueries,
    ask_resolver,
    ask_server,
    fetch_keys,
)
from tests.end_to_end.dns_client import values
from tests.end_to_end.signed_parents import Parents, SignedDomain, Unbound
from tests.end_to_end.waiting import eventually

ZONE = "z.example."
CACHED_S = 2
NUMBERS = count()

pytestmark = [
    pytest.mark.long,
    pytest.mark.needs("root", "nsd", "nsd-control", "unbound", "ldns-keygen", "ldns-signzone"),
]


def validate_until_caches_expire(resolver: Unbound) -> Counter[str]:
    """Ask for new names for longer than a TTL; return the number of answers of each signer."""
    found: Counter[str] = Counter()
    end_s = time.monotonic() + CACHED_S + 1
    while time.monotonic() < end_s:
        query = dns.message.make_query(f"n{next(NUMBERS)}.wild.{ZONE}", "TXT", want_dnssec=True)
        reply = dns.query.udp(query, "127.0.0.1", 10, resolver.port)
        assert reply.flags & dns.flags.AD, reply
        found.update(values(reply, "TXT"))
        time.sleep(PAUSE_S)
    return found


def publish(server: SignedDomain, records: str) -> None:
    server.write(records)
    server.reload()
    eventually(server.is_up, 30, "the new records")


def test_every_answer_validates_during_the_move(tmp_path: Path) -> None:
    cluster = Cluster(tmp_path, nodes=1)
    parents = Parents(tmp_path, cluster)
    old = SignedDomain(tmp_path / "old", ZONE, parents.root.address.removesuffix("1") + "3")
    resolver = Unbound(tmp_path / "unbound", parents.root, {})
    with (resolver.folder / "unbound.conf").open("a") as file:
        file.write(f"server:\n  cache-max-ttl: {CACHED_S}\n  aggressive-nsec: no\n")
    old_ns, new_ns = f"{ZONE} NS ns.{ZONE}\nns.{ZONE} {old.address_record}\n", parents.name_servers
    old.write("*.wild TXT old\n*.wild A 192.0.2.1")
    parents.domain.write(old_ns + old.ds)
    (tmp_path / "zone").write_text(
        f"$ORIGIN {ZONE}\n$TTL 60\n@ SOA ns0 h 1 3600 600 86400 60\n*.wild TXT new\n"
        f"*.wild A 192.0.2.1\nns {old.address_record}\n{new_ns}"
    )
    with ExitStack() as stack:
        stack.callback(cluster.stop)
        for server in (parents.root, parents.domain, old, resolver):
            stack.callback(server.stop)
            server.start()
        cluster.start_all()
        client = stack.enter_context(ContinuousQueries(partial(ask_resolver, resolver.port, ZONE)))
        cluster.done(0, "LOAD", str(tmp_path / "zone"))
        [ds] = [line for line in cluster.done(0, "DNSSEC", ZONE, "on").lines if " IN DS " in line]
        [new_key] = cluster.done(0, "SHOW", ZONE, "DNSKEY").lines
        reply = dns.query.udp(dns.message.make_query(ZONE, "DNSKEY"), old.address, 10)
        [old_key] = values(reply, "DNSKEY")
        own = partial(ask_server, cluster.ports[0], "127.0.0.1", fetch_keys(cluster.ports[0], ZONE))
        direct = stack.enter_context(ContinuousQueries(own))

        cluster.done(0, "DNSSEC", ZONE, "add-key", *old_key.split())
        publish(old, f"{old.records}\n@ DNSKEY {new_key.partition(' DNSKEY ')[2]}\n")
        publish(parents.domain, f"{old_ns}{old.ds}\n{ds}")
        assert set(validate_until_caches_expire(resolver)) == {'"old"'}

        # With both in the NS records, Unbound combines the keys of one and signatures of the other.
        cluster.done(0, "ADD:", ZONE, "3600", "NS", f"ns.{ZONE}")
        publish(old, old.records + new_ns)
        publish(parents.domain, f"{old_ns}{new_ns}{old.ds}\n{ds}")
        validate_until_caches_expire(resolver)

        cluster.done(0, "LOAD", str(tmp_path / "zone"), "replace", "force")
        parents.replace_ds(f"{old.ds}\n{ds}")
        validate_until_caches_expire(resolver)
        parents.replace_ds(ds)
        validate_until_caches_expire(resolver)
        cluster.done(0, "DNSSEC", ZONE, "remove-key", *old_key.split())
        assert set(validate_until_caches_expire(resolver)) == {'"new"'}
    print("Unbound:", dict(client.outcomes), "the node:", dict(direct.outcomes))
    assert client.outcomes.keys() == direct.outcomes.keys() == {VALIDATED}
