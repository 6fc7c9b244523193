"""After the first run of a declarative tool, it reads back what it has declared.

Each test sends the requests of one tool to a node, and to PowerDNS as a check of the test. Those of
Ansible's collection go through its client library, which is built from `/api/docs`.
"""

from collections.abc import Iterator
from typing import Any

import pytest

from tests.end_to_end.differential.comparison import Comparison, start
from tests.end_to_end.differential.observations import Observer
from tests.end_to_end.differential.sequences import COPIED
from tests.end_to_end.powerdns_server import ZONES, ask
from tests.end_to_end.waiting import eventually
from tests.interfaces.programs import rrset

pytestmark = pytest.mark.needs("pdns_server")

SERVERS = ["ns1.example.net.", "ns2.example.net."]
RECORDS = {
    "A": ["192.0.2.1", "192.0.2.2"],
    "AAAA": ["2001:db8::1"],
    "MX": ["10 mail.example.net."],
    "TXT": ['"a; b"', f'"{"k" * 255}" "rest"'],
    "CAA": ['0 issue "ca.example"'],
    "SRV": ["1 2 3 sip.example.net."],
    "TLSA": [f"3 1 1 {'ab' * 32}"],
    "HTTPS": ["1 . alpn=h2,h3"],
}
METADATA = {
    "ALLOW-AXFR-FROM": ["192.0.2.0/24", "2001:db8::1/128"],
    "SOA-EDIT-DNSUPDATE": ["DEFAULT"],
    "PUBLISH-CDS": ["2"],
    "PUBLISH-CDNSKEY": ["1"],
}


@pytest.fixture(scope="module")
def both(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Comparison]:
    with start(tmp_path_factory.mktemp("tools")) as started:
        yield started


@pytest.fixture(params=["theirs", "ours"])
def server(both: Comparison, request: pytest.FixtureRequest) -> Observer:
    return getattr(both, request.param)


def send(server: Observer, method: str, path: str, body: Any = None) -> Any:
    status, _, found = ask(server.port, server.token, method, ZONES + path, body)
    assert status < 300, found
    return found


def records_of(zone: dict[str, Any]) -> dict[str, list[str]]:
    return {
        each["type"]: sorted(record["content"] for record in each["records"])
        for each in zone["rrsets"]
        if each["type"] != "SOA"
    }


@pytest.mark.parametrize(
    ("policy", "servers"), [("", SERVERS), ("", []), ("INCEPTION-INCREMENT", SERVERS)]
)
def test_terraform_applies_refreshes_and_destroys_a_zone(
    server: Observer, policy: str, servers: list[str]
) -> None:
    """One provider creates a zone with its name servers, and another adds them as records."""
    name = "terraform.test."
    declared = {"name": name, "kind": "Native", "account": "admin", "soa_edit_api": policy}
    send(server, "POST", "", {**declared, "id": "", "url": "", "serial": 0, "nameservers": servers})
    resources = RECORDS if servers else RECORDS | {"NS": SERVERS}
    for rrtype in resources:
        body = rrset(name, rrtype, *resources[rrtype])
        for record in body["records"]:
            record |= {"name": name, "type": rrtype, "ttl": 60, "set-ptr": False}
        send(server, "PATCH", f"/{name}", {"rrsets": [body]})
    zone = send(server, "GET", f"/{name}")
    assert zone == zone | declared | {"catalog": ""}
    assert records_of(zone) == RECORDS | {"NS": SERVERS}
    for rrtype in resources:
        deletion = {"name": name, "type": rrtype, "changetype": "DELETE", "ttl": 0}
        send(server, "PATCH", f"/{name}", {"rrsets": [deletion]})
    send(server, "DELETE", f"/{name}")


def test_terraform_finds_the_metadata_of_a_new_secondary_zone_after_its_transfer(
    server: Observer,
) -> None:
    declared = {"name": COPIED, "kind": "Slave", "masters": [server.primary], "account": "admin"}
    declared["soa_edit_api"] = ""
    send(server, "POST", "", declared | {"nameservers": []})
    for kind, values in METADATA.items():
        send(server, "PUT", f"/{COPIED}/metadata/{kind}", {"kind": kind, "metadata": values})
    send(server, "PUT", f"/{COPIED}/axfr-retrieve")
    eventually(lambda: send(server, "GET", f"/{COPIED}")["rrsets"], 60)
    zone = send(server, "GET", f"/{COPIED}")
    assert zone == zone | declared
    for kind, values in METADATA.items():
        assert send(server, "GET", f"/{COPIED}/metadata/{kind}")["metadata"] == values


@pytest.mark.parametrize("servers", [SERVERS, []])
def test_dnscontrol_has_no_corrections_after_a_push(server: Observer, servers: list[str]) -> None:
    name = f"dnscontrol{len(servers)}.test."
    declared = RECORDS | {"NS": servers} if servers else RECORDS
    new = {"name": name, "type": "Zone", "kind": "Native", "nameservers": servers}
    for rrtype in records_of(send(server, "POST", "", new)).keys() - declared.keys():
        deletion = rrset(name, rrtype, changetype="DELETE", ttl=0, records=None, comments=None)
        send(server, "PATCH", f"/{name}", {"rrsets": [deletion]})
    rrsets = [rrset(name, rrtype, *declared[rrtype], ttl=300, comments=None) for rrtype in declared]
    send(server, "PATCH", f"/{name}", {"rrsets": rrsets})
    key = {"keytype": "csk", "active": True, "published": True}
    send(server, "POST", f"/{name}/cryptokeys", key)
    zone = send(server, "GET", f"/{name}")
    assert (records_of(zone), zone["soa_edit_api"]) == (declared, "DEFAULT")
    assert {each["ttl"] for each in zone["rrsets"] if each["type"] != "SOA"} == {300}
    (found,) = send(server, "GET", f"/{name}/cryptokeys")
    assert found == found | key


@pytest.mark.filterwarnings("ignore::DeprecationWarning")  # bravado uses old parts of jsonschema.
@pytest.mark.parametrize("kind", ["Master", "Slave"])
def test_the_client_of_ansible_reads_back_keys_zones_and_metadata(
    both: Comparison, server: Observer, kind: str
) -> None:
    pytest.importorskip("bravado")
    from bravado.client import SwaggerClient
    from bravado.exception import HTTPUnprocessableEntity
    from bravado.requests_client import RequestsClient

    http, host = RequestsClient(), f"127.0.0.1:{server.port}"
    http.session.trust_env = False
    http.set_api_key(host, server.token, param_name="X-API-Key", param_in="header")
    headers = {"Accept": "application/json", "X-API-Key": server.token}
    config = {"validate_swagger_spec": server is both.ours}  # The validator fails on PowerDNS 4.7.
    api = SwaggerClient.from_url(f"http://{host}/api/docs", http, headers, config)

    def call(operation: Any, **arguments: Any) -> Any:
        return operation(server_id="localhost", **arguments).result(timeout=30)

    declared_key = {"name": "ansible", "algorithm": "hmac-md5"}
    key = call(api.tsigkey.createTSIGKey, tsigkey=declared_key)
    assert [each["name"] for each in call(api.tsigkey.listTSIGKeys)] == ["ansible"]
    assert call(api.tsigkey.getTSIGKey, tsigkey_id=key["id"]) == key | declared_key

    name = f"ansible-{kind.lower()}.test."
    declared = {"name": name, "kind": kind, "master_tsig_key_ids": [key["id"]]}
    declared |= {"soa_edit_api": "DEFAULT", "soa_edit": "INCEPTION-EPOCH"}
    more: dict[str, Any] = {"api_rectify": "1"}
    if kind == "Slave":
        declared |= {"masters": [server.primary], "slave_tsig_key_ids": [key["id"]]}
    else:
        apex = {"SOA": [f"{SERVERS[0]} admin.{name} 1 86400 7200 3600000 172800"], "NS": SERVERS}
        more["rrsets"] = [rrset(name, rrtype, *apex[rrtype], ttl="86400") for rrtype in apex]
        more["nameservers"] = []
    assert call(api.zones.listZones, zone=name) == []
    call(api.zones.createZone, rrsets=False, zone_struct=declared | more)
    (zone_id,) = (each["id"] for each in call(api.zones.listZones, zone=name))
    for each, values in METADATA.items():
        body = {"metadata": values}
        call(api.zonemetadata.modifyMetadata, zone_id=zone_id, metadata_kind=each, metadata=body)
    zone = call(api.zones.listZone, zone_id=zone_id, rrsets=False)
    assert zone == zone | declared
    listed = call(api.zonemetadata.listMetadata, zone_id=zone_id)
    assert METADATA.items() <= {each["kind"]: each["metadata"] for each in listed}.items()

    if kind == "Master":
        rrsets = [rrset(name, rrtype, *RECORDS[rrtype]) for rrtype in RECORDS]
        call(api.zones.patchZone, zone_id=zone_id, zone_struct={"rrsets": rrsets})
        zone = call(api.zones.listZone, zone_id=zone_id, rrsets=True)
        assert records_of(zone) == RECORDS | {"NS": SERVERS}
        order = {"keytype": "csk", "active": False, "published": True, "algorithm": "ed25519"}
        made = call(api.zonecryptokey.createCryptokey, zone_id=zone_id, cryptokey=order)
        call(api.zonecryptokey.getCryptokey, zone_id=zone_id, cryptokey_id=str(made["id"]))
        assert len(call(api.zonecryptokey.listCryptokeys, zone_id=zone_id)) == 1
    with pytest.raises(HTTPUnprocessableEntity) as refusal:
        call(api.zones.patchZone, zone_id=zone_id, zone_struct={})
    assert refusal.value.swagger_result["error"]
    call(api.zones.putZone, zone_id=zone_id, zone_struct={"account": "other"})
    call(api.zonemetadata.deleteMetadata, zone_id=zone_id, metadata_kind="ALLOW-AXFR-FROM")
    call(api.zones.deleteZone, zone_id=zone_id)
    call(api.tsigkey.deleteTSIGKey, tsigkey_id=key["id"])
    http.session.close()
