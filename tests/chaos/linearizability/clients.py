"""A client for each interface: it sends a request to one node, and classifies the reply."""

import http.client
import itertools
import json
import re
import select
import socket
import ssl
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from typing import Any

import dns.edns
import dns.message
import dns.rcode
import dns.tsig
import dns.update

from dns_node.config.shared_settings import find_setting
from dns_node.processes.supervisor.unix_socket import path_to_connect
from tests.chaos.linearizability.history import (
    ABSENT,
    FOREIGN,
    Change,
    Clause,
    Interface,
    Key,
    Kind,
    Read,
    Reply,
    Request,
    Result,
    Values,
    Verb,
)
from tests.chaos.nodes import DNS_PORT, HTTP_PORT

TTL_S = 60
CONNECT_S = 2.0
REPLY_S = 20.0
"""Longer than a node takes to say that the outcome is unknown."""
STALE_HEADER, STALE_LINE = "DNS-Node-Stale", "MAY BE BEHIND:"

_TEMPORARY = re.compile(
    r"was not made|REPLICATION STOPPED|store is closed|is starting|too many connections"
)
"""The console has one exit status for all refusals; these make no claim about the state."""
_NO_KEYS = "does not have the keys"
"""An edge may refuse any change of a signed zone for this reason, whatever the state is."""
_message_ids = itertools.count()


@dataclass(frozen=True, slots=True)
class Target:
    """How to reach one node.  *tsig_keys* has the key for each view, and for "" that of the base
    zones."""

    address: str
    data_dir: str
    token: str
    tsig_keys: dict[str, dns.tsig.Key]


class NotSentError(Exception):
    """There is no connection, so the node can't have received the request."""


class Client:
    """Sends one request at a time, over a connection that it keeps."""

    def __init__(self, target: Target):
        self._target = target

    def send(self, request: Request) -> Reply:
        """Return the reply to *request*.  A fault is a result, not an exception."""
        try:
            reply = self._read(request) if isinstance(request, Read) else self._change(request)
        except NotSentError as error:
            self.close()
            return Reply(Result.NOT_SENT, str(error))
        except (OSError, http.client.HTTPException) as error:
            self.close()
            result = Result.NOT_MADE if isinstance(request, Read) else Result.UNKNOWN
            return Reply(result, f"no reply: {type(error).__name__}")
        if reply.result is Result.REFUSED and _NO_KEYS in reply.text:
            return replace(reply, result=Result.NOT_MADE)
        if reply.result is Result.DONE and request.keys[0].kind is Kind.POOL:
            # The order of the members is part of a pool, but not of the model.
            return replace(reply, result=Result.ACCEPTED)
        return reply

    def close(self) -> None:
        """Close the connection; the next request opens another."""

    def _read(self, read: Read) -> Reply:
        raise NotImplementedError

    def _change(self, change: Change) -> Reply:
        raise NotImplementedError


# ---- values as the product writes them


def text_of(key: Key, value: int) -> str:
    """Return the address, the list item or the number that *value* stands for."""
    if key.kind is Kind.SETTING:
        return str(100 + value)
    return f"i{value}{key.suffix}" if key.kind is Kind.LIST else f"192.0.2.{value}"


def values_of(key: Key, texts: Iterable[str]) -> Values:
    """Return the values that *texts* stand for; the reverse of `text_of`."""
    known = {text_of(key, value): value for value in range(FOREIGN)}
    return frozenset(known.get(text, FOREIGN) for text in texts)


def _texts(clause: Clause) -> list[str]:
    return [text_of(clause.key, value) for value in sorted(clause.values)]


def _setting_json(clause: Clause) -> Any:
    return int(_texts(clause)[0]) if clause.values else find_setting(clause.key.name).default


def _setting_values(key: Key, value: Any) -> Values:
    if key.kind is Kind.LIST:
        return values_of(key, (item for item in value if item.endswith(key.suffix)))
    return ABSENT if value == find_setting(key.name).default else values_of(key, [str(value)])


def _is_closed(link: socket.socket) -> bool:
    """Return whether the node has closed an idle connection: nothing else makes it readable."""
    poll = select.poll()
    poll.register(link, select.POLLIN)
    return bool(poll.poll(0))


# ---- HTTP and the PowerDNS API


@dataclass(frozen=True, slots=True)
class Response:
    """An HTTP response."""

    status: int
    body: bytes
    is_stale: bool

    def json(self) -> Any:
        """Return the parsed body."""
        return json.loads(self.body)

    def as_read(self, *seen: Values) -> Reply:
        """Return the reply to a read that has *seen* these values."""
        return Reply(Result.STALE if self.is_stale else Result.READ, seen=seen)

    def as_failure(self, result: Result) -> Reply:
        """Return a reply with *result* and the reasons in the body."""
        text = self.body.decode(errors="replace")
        reasons = re.findall(r'"(?:detail|error)": ?"((?:[^"\\]|\\.)*)"', text)
        return Reply(result, f"{self.status} {reasons[0] if reasons else text}")


class HttpsClient(Client):
    """The connection that both interfaces on the HTTP port use."""

    _link: http.client.HTTPSConnection | None = None

    def request(
        self, method: str, path: str, body: Any = None, headers: dict[str, str] | None = None
    ) -> Response:
        """Return the response; NotSentError, OSError or HTTPException without one."""
        link = self._connect()
        octets = None if body is None else json.dumps(body).encode()
        headers = {"Content-Type": "application/json", **self._credentials(), **(headers or {})}
        link.request(method, path, octets, headers)
        response = link.getresponse()
        is_stale = response.getheader(STALE_HEADER) == "true"
        return Response(response.status, response.read(), is_stale)

    def close(self) -> None:
        if self._link is not None:
            self._link.close()
            self._link = None

    def _credentials(self) -> dict[str, str]:
        return {"Authorization": f"Bearer {self._target.token}"}

    def _connect(self) -> http.client.HTTPSConnection:
        if self._link is not None and self._link.sock and not _is_closed(self._link.sock):
            return self._link
        self.close()
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        # The nodes of a run make their own certificates.
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        self._link = http.client.HTTPSConnection(
            self._target.address, HTTP_PORT, timeout=CONNECT_S, context=context
        )
        try:
            self._link.connect()
        except OSError as error:
            raise NotSentError(type(error).__name__) from None
        self._link.sock.settimeout(REPLY_S)
        return self._link

    @staticmethod
    def _failed_change(response: Response) -> Reply:
        if response.status in (404, 409, 412, 422):
            return response.as_failure(Result.REFUSED)
        is_open = response.status >= 500 and response.status != 503
        return response.as_failure(Result.UNKNOWN if is_open else Result.NOT_MADE)


class HttpClient(HttpsClient):
    """The HTTP interface."""

    def _read(self, read: Read) -> Reply:
        key = read.keys[0]
        if len(read.keys) > 1:
            return self._search(read.keys)
        path = {
            Kind.RRSET: _rrset_path(key),
            Kind.POOL: f"/v1/pools/{key.name}",
        }.get(key.kind, "/v1/settings")
        response = self.request("GET", path)
        if response.status == 404 and key.zone:
            return response.as_read(ABSENT)
        if response.status != 200:
            return response.as_failure(Result.NOT_MADE)
        found = response.json()
        if key.kind is Kind.RRSET:
            return response.as_read(values_of(key, found["records"]))
        if key.kind is Kind.POOL:
            return response.as_read(values_of(key, (m["address"] for m in found["members"])))
        (value,) = (each["value"] for each in found["settings"] if each["name"] == key.name)
        return response.as_read(_setting_values(key, value))

    def _search(self, keys: tuple[Key, ...]) -> Reply:
        """Read *keys* of several zones in one request, by the label that their names share."""
        response = self.request("GET", f"/v1/records?type=A&name={keys[0].name.split('.')[1]}")
        if response.status != 200 or response.json()["next"] is not None:
            return response.as_failure(Result.NOT_MADE)
        found = {each["name"]: each["records"] for each in response.json()["rrsets"]}
        return response.as_read(*(values_of(key, found.get(f"{key.name}.", ())) for key in keys))

    def _change(self, change: Change) -> Reply:
        response = self._send_change(change)
        if response.status != 200:
            return self._failed_change(response)
        found = response.json()
        result = Result.DONE if found["changed"] else Result.UNCHANGED
        return Reply(result, f"revision {found['revision']}", revision=found["revision"])

    def _send_change(self, change: Change) -> Response:
        if change.undoes is not None:
            return self.request("POST", f"/v1/history/{change.undoes}/undo")
        edit, key = change.edits[0], change.edits[0].key
        is_replacement = len(change.edits) == 1 and edit.verb is Verb.REPLACE
        is_creation = bool(edit.values) and change.conditions == (Clause(Verb.IS, key, ABSENT),)
        if is_replacement and key.zone and (is_creation or not change.conditions):
            path, body = _rrset_path(key), {"records": _texts(edit), "ttl": TTL_S}
            if key.kind is Kind.POOL:
                path = f"/v1/pools/{key.name}"
                body = {"members": [{"address": each} for each in _texts(edit)]}
            if not edit.values:
                return self.request("DELETE", path)
            return self.request("PUT", path, body, {"If-None-Match": "*"} if is_creation else {})
        if key.kind is Kind.SETTING and not change.conditions:
            return self.request("PUT", f"/v1/settings/{key.name}", {"value": _setting_json(edit)})
        body = {
            "changes": [_edit_json(each) for each in change.edits],
            "preconditions": [_condition_json(each) for each in change.conditions],
        }
        return self.request("POST", "/v1/changes", body)


def _rrset_path(key: Key) -> str:
    return f"/v1/rrsets/{key.name}/A" + (f"?view={key.view}" if key.view else "")


def _rrset_json(key: Key) -> dict[str, Any]:
    return {"name": key.name, "type": "A"} | ({"view": key.view} if key.view else {})


def _edit_json(edit: Clause) -> dict[str, Any]:
    if edit.key.kind is Kind.SETTING:
        return {"do": "set-setting", "name": edit.key.name, "value": _setting_json(edit)}
    if not edit.values:
        return {"do": "remove", **_rrset_json(edit.key)}
    ttl = {} if edit.verb is Verb.REMOVE else {"ttl": TTL_S}
    return {"do": edit.verb, **_rrset_json(edit.key), "records": _texts(edit), **ttl}


def _condition_json(condition: Clause) -> dict[str, Any]:
    if condition.key.kind is Kind.SETTING:
        return {"if": "setting", "name": condition.key.name, "value": _setting_json(condition)}
    return {"if": "records", **_rrset_json(condition.key), "records": _texts(condition)}


class PowerDnsClient(HttpsClient):
    """The PowerDNS API, where a zone in a view is a variant."""

    def _credentials(self) -> dict[str, str]:
        return {"X-API-Key": self._target.token}

    def _read(self, read: Read) -> Reply:
        (key,) = read.keys
        response = self.request("GET", f"{self._path(key)}?rrset_name={key.name}.&rrset_type=A")
        if response.status != 200:
            return response.as_failure(Result.NOT_MADE)
        records = (record for each in response.json()["rrsets"] for record in each["records"])
        return response.as_read(values_of(key, (each["content"] for each in records)))

    def _change(self, change: Change) -> Reply:
        types = {Verb.ADD: "EXTEND", Verb.REMOVE: "PRUNE", Verb.REPLACE: "REPLACE"}
        rrsets = [
            {
                "name": f"{edit.key.name}.",
                "type": "A",
                "ttl": TTL_S,
                "changetype": types[edit.verb] if edit.values else "DELETE",
                "records": [{"content": each, "disabled": False} for each in _texts(edit)],
            }
            for edit in change.edits
        ]
        response = self.request("PATCH", self._path(change.keys[0]), {"rrsets": rrsets})
        return Reply(Result.ACCEPTED) if response.status == 204 else self._failed_change(response)

    @staticmethod
    def _path(key: Key) -> str:
        return f"/api/v1/servers/localhost/zones/{key.zone}." + (f".{key.view}" if key.view else "")


# ---- the console


class ConsoleClient(Client):
    """The console, over the socket that `ctl` uses."""

    _link: socket.socket | None = None

    def close(self) -> None:
        if self._link is not None:
            self._link.close()
            self._link = None

    def _read(self, read: Read) -> Reply:
        (key,) = read.keys
        verb = {Kind.RRSET: f"SHOW {key.name} A{_view_option(key)}", Kind.POOL: f"POOL {key.name}"}
        status, lines = self._run([verb.get(key.kind, f"SETTINGS {key.name}")])
        text = "\n".join(line for line in lines if not line.startswith(STALE_LINE))
        is_stale = any(line.startswith(STALE_LINE) for line in lines)
        if status != 0 and not (key.zone and re.match(r"(there is )?no (pool|.*records)", text)):
            return Reply(Result.NOT_MADE, text)
        if key.kind is Kind.RRSET:
            seen = values_of(key, re.findall(r"^[^;\s]+ \d+ IN A (\S+)", text, re.MULTILINE))
        elif key.kind is Kind.POOL:
            seen = values_of(key, re.findall(r"^([\d.]+):", text, re.MULTILINE))
        else:
            (value,) = re.findall(r"^SETTINGS \S+ (.*)", text, re.MULTILINE)
            seen = _setting_values(key, json.loads(value))
        return Reply(Result.STALE if is_stale else Result.READ, seen=(seen,))

    def _change(self, change: Change) -> Reply:
        script = [line for edit in change.edits for line in _console_lines(edit)]
        if change.undoes is not None:
            script = [f"UNDO {change.undoes}"]
        status, lines = self._run(script if len(script) == 1 else ["BEGIN", *script, "COMMIT"])
        if status == 0:
            (revision,) = re.findall(r"revision (\d+)", lines[-1])
            result = Result.UNCHANGED if lines[-1].startswith("OK nothing") else Result.DONE
            return Reply(result, f"revision {revision}", revision=int(revision))
        if len(script) > 1:
            self.close()  # After a transaction has failed, a script may make no more changes.
        text = " ".join(line for line in lines if line.startswith((" ", "REFUSED", "UNKNOWN")))
        text = re.sub(r"^(REFUSED .*?: nothing changed\.|UNKNOWN .*?:) ", "", text or lines[-1])
        if status == 2:
            return Reply(Result.UNKNOWN, text)
        return Reply(Result.NOT_MADE if _TEMPORARY.search(text) else Result.REFUSED, text)

    def _run(self, script: list[str]) -> tuple[int, list[str]]:
        """Send *script*; return the exit status and the reply of its last line."""
        link = self._connect()
        link.sendall("".join(f"{json.dumps({'line': line})}\n" for line in script).encode())
        statuses, lines = [], []
        with link.makefile("rb") as replies:
            for raw in replies:
                if not raw.endswith(b"\n"):
                    break
                reply = json.loads(raw)
                if "text" in reply:
                    lines.append(reply["text"])
                elif "exit" in reply:
                    statuses.append(reply["exit"])
                    if len(statuses) == len(script):
                        return statuses[-1], lines
                    lines = []
        raise ConnectionResetError

    def _connect(self) -> socket.socket:
        if self._link is not None and not _is_closed(self._link):
            return self._link
        self.close()
        self._link = socket.socket(socket.AF_UNIX)
        self._link.settimeout(REPLY_S)
        try:
            with path_to_connect(self._target.data_dir) as path:
                self._link.connect(path)
        except OSError as error:
            raise NotSentError(type(error).__name__) from None
        return self._link


def _view_option(key: Key) -> str:
    return f" view={key.view}" if key.view else ""


def _console_lines(edit: Clause) -> Iterator[str]:
    key, texts = edit.key, _texts(edit)
    order = "" if edit.verb is Verb.REPLACE else f"{edit.verb} "
    if key.kind is Kind.POOL:
        yield f"POOL {key.name} {order}{' '.join(texts) or 'remove'}"
    elif key.kind is not Kind.RRSET:
        yield f"SETTINGS {key.name} {order}{' '.join(texts) or 'default'}"
    elif not texts:
        yield f"REMOVE: {key.name} A{_view_option(key)}"
    else:
        ttl = "" if edit.verb is Verb.REMOVE else f" {TTL_S}"
        for n, text in enumerate(texts):
            verb = Verb.ADD if n and edit.verb is Verb.REPLACE else edit.verb
            yield f"{verb.upper()}: {key.name}{ttl} A {text}{_view_option(key)}"


# ---- DNS UPDATE


class UpdateClient(Client):
    """DNS UPDATE over UDP, without retransmission.  The TSIG key chooses the view."""

    def _change(self, change: Change) -> Reply:
        message = self._compose(change)
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as link:
            link.settimeout(REPLY_S)
            link.connect((self._target.address, DNS_PORT))
            link.send(message.to_wire())
            try:
                octets = link.recv(65535)
            except ConnectionRefusedError:
                raise NotSentError("port unreachable") from None
        if octets[3] & 0xF == dns.rcode.SERVFAIL:
            # It is not signed if the worker can't reach the process that has the keys.
            return Reply(Result.UNKNOWN, "SERVFAIL")
        try:
            response = dns.message.from_wire(octets, message.keyring, message.mac)
        except dns.tsig.PeerError as error:
            return Reply(Result.NOT_MADE, type(error).__name__)
        reasons = (each.text or "" for each in response.options if each.otype == dns.edns.EDE)
        text = " ".join([dns.rcode.to_text(response.rcode()), *reasons])
        match response.rcode():
            case dns.rcode.NOERROR:
                return Reply(Result.ACCEPTED)
            case dns.rcode.NXRRSET | dns.rcode.YXRRSET | dns.rcode.REFUSED:
                return Reply(Result.REFUSED, text)
        return Reply(Result.NOT_MADE, text)

    def _compose(self, change: Change) -> dns.update.UpdateMessage:
        key = change.keys[0]
        # A node takes a message with the same octets for a retransmission, so ids must differ.
        message = dns.update.UpdateMessage(
            key.zone, keyring=self._target.tsig_keys[key.view], id=next(_message_ids) % 65536
        )
        message.use_edns()
        for condition in change.conditions:
            name = f"{condition.key.name}."
            if condition.verb is Verb.EXISTS or condition.values:
                message.present(name, "A", *_texts(condition))
            else:
                message.absent(name, "A")
        for edit in change.edits:
            name = f"{edit.key.name}."
            if edit.verb is not Verb.ADD:
                message.delete(name, "A", *(_texts(edit) if edit.verb is Verb.REMOVE else ()))
            if edit.verb is not Verb.REMOVE and edit.values:
                message.add(name, TTL_S, "A", *_texts(edit))
        return message


CLIENTS: dict[Interface, type[Client]] = {
    Interface.HTTP: HttpClient,
    Interface.CONSOLE: ConsoleClient,
    Interface.UPDATE: UpdateClient,
    Interface.POWERDNS: PowerDnsClient,
}
