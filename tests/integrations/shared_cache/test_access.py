"""How Redis knows the node, and the node Redis."""

import asyncio

import msgspec
import pytest

from dns_node.config.shared_cache_section import SharedCacheSection
from dns_node.integrations.shared_cache.redis_store import (
    FAILURES,
    VALUE_OCTETS_MAX,
    RedisStore,
)
from tests.end_to_end.ports import free_ports
from tests.integrations.shared_cache.cache_process import CacheProcess, section_of
from tests.integrations.shared_cache.servers import RedisClusterServers, RedisServer
from tests.needs import need
from tests.resolver.pipeline.certificates import write_certificate


@pytest.fixture(scope="module")
def secured(tmp_path_factory):
    """A Redis with a password and TLS; *tls_port* and *certificate* say how to reach it."""
    need("redis-server")
    folder = tmp_path_factory.mktemp("secured")
    certificate = folder / "both.pem"
    write_certificate(certificate, "localhost")
    (tls_port,) = free_ports(1)
    server = RedisServer(
        folder / "redis", "requirepass secret", f"tls-port {tls_port}", "tls-auth-clients no",
        f"tls-cert-file {certificate}", f"tls-key-file {certificate}",
        f"tls-ca-cert-file {certificate}",
    )  # fmt: skip
    server.tls_port, server.certificate = tls_port, certificate
    yield server
    server.stop()


def test_a_password_that_was_corrected_is_used_at_once(secured, tmp_path):
    password = tmp_path / "password"
    password.write_text("wrong\n")
    with CacheProcess(tmp_path, servers=[secured.place], password_file=str(password)) as cache:
        cache.await_problem("password")
        password.write_text("secret\n")
        cache.await_problem("")


def test_over_tls_the_certificate_has_to_be_good(secured, tmp_path):
    password = tmp_path / "password"
    password.write_text("secret\n")
    keys = {"tls": True, "password_file": str(password), "wait_ms": 100}
    good = {**keys, "ca_file": str(secured.certificate)}
    port = secured.tls_port
    with CacheProcess(tmp_path, servers=[f"localhost:{port}"], **good) as cache:
        cache.await_problem("")
    with CacheProcess(tmp_path, servers=[f"127.0.0.1:{port}"], **good) as cache:
        cache.await_problem("CERTIFICATE_VERIFY_FAILED")
    with CacheProcess(tmp_path, servers=[f"localhost:{port}"], **keys) as cache:
        cache.await_problem("CERTIFICATE_VERIFY_FAILED")


def test_a_huge_value_is_not_fetched(redis):
    """Somebody who may write to Redis could otherwise fill the memory of every node."""
    redis.client.mset({"long": bytes(1 << 20), "short": b"value"})
    section = msgspec.convert(section_of(servers=[redis.place]), SharedCacheSection)
    read = RedisStore(section).read([b"long", b"short", b"none"])
    assert asyncio.run(read) == [bytes(VALUE_OCTETS_MAX), b"value", None]


@pytest.mark.needs("redis-server", "redis-cli")
def test_the_other_nodes_of_a_cluster_are_used_when_one_is_lost(tmp_path):
    cluster = RedisClusterServers(tmp_path, "cluster-require-full-coverage no")
    section = section_of(kind="cluster", servers=[one.place for one in cluster.servers])
    keys = [f"key {number}".encode() for number in range(60)]

    async def read():
        store = RedisStore(msgspec.convert(section, SharedCacheSection))
        await store.write((key, key, 60_000) for key in keys)
        assert await store.read(keys) == keys
        cluster.servers[0].stop()
        for _ in range(3):
            found = await store.read(keys)
            assert 10 < sum(value is None for value in found) < 50
        assert [await store.read([key]) for key in keys] == [[value] for value in found]
        for server in cluster.servers[1:]:
            server.stop()
        with pytest.raises(FAILURES):
            for _ in range(3):
                await store.read(keys)

    try:
        asyncio.run(read())
    finally:
        cluster.stop()


def test_a_cluster_that_cannot_be_reached_is_an_expected_failure():
    section = section_of(kind="cluster", servers=[f"127.0.0.1:{free_ports(1)[0]}"])
    store = RedisStore(msgspec.convert(section, SharedCacheSection))
    with pytest.raises(FAILURES):
        asyncio.run(store.read([b"key"]))
