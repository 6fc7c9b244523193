"""Asks one server over HTTP and DNS, and returns its replies as dictionaries for comparison.

Only what has no meaning is left out: the order of lists, the letter case of names in DNS answers,
the wording of errors, and the ids and random material of keys.
"""

import json
import re
import socket
import time
from typing import Any

import dns.dnssec
import dns.flags
import dns.message
import dns.query
import dns.rcode
import dns.rdata
import dns.rrset
import dns.tsig
import dns.update
from dns.rdatatype import RdataType

from tests.end_to_end.differential.sequences import LONG, SECRETS, TSIG_NAMES, ZONE, Request
from tests.end_to_end.dns_client import HOST
from tests.end_to_end.powerdns_server import ZONES, ask

TIMEOUT_S = 20
_NO_KEY = 999_999
_KEY_ID = re.compile(r"/cryptokeys/(\d+)")
_SERIAL = re.compile(r"(\S+ \S+) (\d+)(.*)")


class Observer:
    """A client of the API at *port* and of DNS at *dns_port*. *primary* is the address of the
    server that secondary zones come from."""

    def __init__(self, port: int, token: str, dns_port: int, primary: str):
        self.port, self.token, self._dns_port, self.primary = port, token, dns_port, primary
        self._key_ids: list[int] = []
        """The ids of DNSSEC keys, in order of appearance. `$key0` in a path names the first."""
        self._uploaded: set[int] = set()
        self.error = ""
        """The message of the last reply, if that was an error."""

    def request(self, request: Request) -> dict[str, Any]:
        """Return the status, the content type and the body of the reply to *request*."""
        target = re.sub(r"\$key(\d)", lambda found: self._key_id(int(found[1])), request.target)
        sent = json.loads(json.dumps(request.body).replace("$primary", self.primary))
        status, kind, body = ask(self.port, self.token, request.method, target, sent)
        self.error = str(body) if status >= 400 else ""
        if status >= 400 and isinstance(body, dict):
            body = {"error": bool(body.get("error"))}
        elif status == 200 and target.endswith("/export"):
            body = _parse_export(body)
        elif status == 201 and "privatekey" in sent:
            self._uploaded.add(body["id"])
        elif request.method == "DELETE" and status == 204 and (key := _KEY_ID.search(target)):
            self._forget_key(int(key[1]))
        return {"status": status, "content_type": kind, "body": self._normalize(body)}

    def delete_keys(self) -> None:
        """Delete the DNSSEC keys of the main zone, and start numbering keys from zero again."""
        for key in ask(self.port, self.token, "GET", f"{ZONE}/cryptokeys")[2]:
            reply = self.request(Request("DELETE", f"{ZONE}/cryptokeys/{key['id']}?force=true"))
            assert reply["status"] == 204, self.error
        self._key_ids.clear()
        self._uploaded.clear()

    def _forget_key(self, key_id: int) -> None:
        # PowerDNS reuses the ids of deleted keys.
        self._key_ids = [_NO_KEY if each == key_id else each for each in self._key_ids]
        self._uploaded.discard(key_id)

    def _key_id(self, index: int) -> str:
        return str(self._key_ids[index] if index < len(self._key_ids) else _NO_KEY)

    def _normalize(self, value: Any) -> Any:
        if isinstance(value, list):
            found: dict[str, Any] = {}
            for item in map(self._normalize, value):
                name = _identity(item)
                while name in found:
                    name += " again"
                found[name] = item
            return found
        if not isinstance(value, dict):
            return value
        if value.get("type") == "SOA" and "records" in value:
            value = value | {"records": list(map(_split_serial, value["records"]))}
        elif value.get("type") == "SOA" and value.get("object_type") != "comment":
            value = _split_serial(value)
        elif value.get("type") == "Cryptokey":
            value = self._normalize_key(value)
        if time.time() - value.get("modified_at", 0) < 3600:
            value = value | {"modified_at": "now"}
        return {name: self._normalize(each) for name, each in value.items()}

    def _normalize_key(self, key: dict[str, Any]) -> dict[str, Any]:
        if key["id"] not in self._key_ids:
            self._key_ids.append(key["id"])
        found = key | {"id": self._key_ids.index(key["id"])}
        is_known = key["id"] in self._uploaded
        for name in {"ds", "cds"} & set(key):
            found[name] = {text.split()[2]: text if is_known else "random" for text in key[name]}
        return found if is_known else found | {"dnskey": key["dnskey"].split()[:3]}

    def answer(self, name: str, rrtype: str) -> dict[str, Any]:
        """Return the reply to a DNS query."""
        reply = self._exchange(dns.message.make_query(name, rrtype, flags=0))
        return {
            "rcode": dns.rcode.to_text(reply.rcode()),
            "flags": dns.flags.to_text(reply.flags),
            "answer": self._section(reply.answer),
            "authority": self._section(reply.authority),
        }

    def _section(self, rrsets: list[dns.rrset.RRset]) -> dict[str, Any]:
        return self._normalize([
            {
                "name": rrset.name.to_text().lower(), "type": RdataType.to_text(rrset.rdtype),
                "ttl": rrset.ttl, "records": [{"content": _canonical(each)} for each in rrset],
            }
            for rrset in rrsets
        ])  # fmt: skip

    def signing(self, apex: str) -> dict[str, Any]:
        """Return the numbers of the keys that DNS shows as published and as signing, and the type
        of the zone's proofs of nonexistence."""
        path = f"{ZONES}/{apex}/cryptokeys"
        numbers = {
            dns.dnssec.key_id(dns.rdata.from_text("IN", "DNSKEY", key["dnskey"])):
            self._normalize_key(key)["id"]
            for key in ask(self.port, self.token, "GET", path)[2]
        }  # fmt: skip
        found: dict[str, Any] = {"published": set(), "DNSKEY": set(), "SOA": set(), "proof": None}
        for rrtype in "DNSKEY", "SOA", "NULL":
            reply = self._exchange(dns.message.make_query(apex, rrtype, want_dnssec=True, flags=0))
            for each in (rdata for rrset in reply.answer + reply.authority for rdata in rrset):
                if each.rdtype == RdataType.DNSKEY:
                    found["published"].add(numbers.get(dns.dnssec.key_id(each)))
                elif each.rdtype == RdataType.RRSIG and each.type_covered.name == rrtype:
                    found[rrtype].add(numbers.get(each.key_tag))
                elif each.rdtype == RdataType.NSEC:
                    found["proof"] = "NSEC"
                elif each.rdtype == RdataType.NSEC3:
                    found["proof"] = each.flags, each.iterations, each.salt
        return found

    def access(self, apex: str) -> dict[str, Any]:
        """Return a zone's metadata, and which addresses and keys may transfer and update it."""
        listed = self.request(Request("GET", f"{ZONES}/{apex}/metadata"))["body"]
        metadata = {kind: each["metadata"] for kind, each in listed.items()}
        found: dict[str, Any] = {"metadata": metadata, "transfer": {}, "update": {}}
        for source in "127.0.0.1", "127.0.0.2":
            for key_name in "", *TSIG_NAMES:
                update = dns.update.UpdateMessage(apex)
                update.delete("absent", "A")
                transfer = dns.message.make_query(apex, "AXFR")
                for name, message in ("transfer", transfer), ("update", update):
                    if key_name:
                        message.use_tsig(dns.tsig.Key(key_name, SECRETS[0]))
                    found[name][f"{source} {key_name}".strip()] = self._is_allowed(message, source)
        return found

    def _is_allowed(self, message: dns.message.Message, source: str) -> bool:
        # Only the header is read, because dnspython rejects the unsigned TSIG of a refusal.
        with socket.create_connection((HOST, self._dns_port), TIMEOUT_S, (source, 0)) as connection:
            connection.sendall(message.to_wire(prepend_length=True))
            with connection.makefile("rb") as stream:
                return stream.read(6)[5] & 0x0F == dns.rcode.NOERROR

    def _exchange(self, query: dns.message.Message) -> dns.message.Message:
        return dns.query.udp_with_fallback(query, HOST, TIMEOUT_S, self._dns_port)[0]


def _canonical(rdata: dns.rdata.Rdata) -> str:
    octets = rdata.to_digestable()
    return dns.rdata.from_wire(rdata.rdclass, rdata.rdtype, octets, 0, len(octets)).to_text()


def _identity(item: Any) -> str:
    """Return the text that identifies *item* in its list."""
    if not isinstance(item, dict):
        return str(item)
    if "id" in item or "kind" in item:
        return str(item.get("id", item.get("kind")))
    return " ".join(
        item[name] for name in ("object_type", "name", "type", "content") if name in item
    )


def _split_serial(record: dict[str, Any]) -> dict[str, Any]:
    found = _SERIAL.fullmatch(record["content"])
    assert found, record
    return record | {"content": found[1] + found[3], "serial": int(found[2])}


def _parse_export(text: str) -> list[dict[str, str]]:
    found = []
    for line in text.splitlines():
        name, ttl, rrclass, rrtype, content = line.split("\t")
        content = content.replace(LONG, f'{LONG[:255]}" "{LONG[255:]}')  # As dnspython needs it.
        content = _canonical(dns.rdata.from_text(rrclass, rrtype, content))
        found.append({"name": name.lower(), "ttl": ttl, "type": rrtype, "content": content})
    return found
