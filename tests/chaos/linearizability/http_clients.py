"""Clients of the HTTP interface and of the PowerDNS API."""

import http.client
import json
import re
import ssl
from dataclasses import dataclass
from typing import Any

from tests.chaos.linearizability.client import (
    CONNECT_S,
    REPLY_S,
    STALE_HEADER,
    TTL_S,
    Client,
    NotSentError,
    is_closed,
    names_ttl,
    setting_json,
    setting_values,
    texts_of,
    values_of,
)
from tests.chaos.linearizability.history import (
    ABSENT,
    Change,
    Clause,
    Key,
    Kind,
    Read,
    Reply,
    Result,
    Values,
    Verb,
)
from tests.chaos.nodes import HTTP_PORT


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
        if self._link is not None and self._link.sock and not is_closed(self._link.sock):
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
        return response.as_read(setting_values(key, value))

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
            path, body = _rrset_path(key), {"records": texts_of(edit), **_ttl_json(edit)}
            if key.kind is Kind.POOL:
                path = f"/v1/pools/{key.name}"
                body = {"members": [{"address": each} for each in texts_of(edit)]}
            if not edit.values:
                return self.request("DELETE", path)
            return self.request("PUT", path, body, {"If-None-Match": "*"} if is_creation else {})
        if key.kind is Kind.SETTING and not change.conditions:
            return self.request("PUT", f"/v1/settings/{key.name}", {"value": setting_json(edit)})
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
        return {"do": "set-setting", "name": edit.key.name, "value": setting_json(edit)}
    if not edit.values:
        return {"do": "remove", **_rrset_json(edit.key)}
    found = {"do": edit.verb, **_rrset_json(edit.key), "records": texts_of(edit), **_ttl_json(edit)}
    if edit.verb is Verb.REPLACE and len(edit.values) > 1:
        found["disabled"] = []  # As the web page sends it; the node plans such a change.
    return found


def _ttl_json(edit: Clause) -> dict[str, int]:
    return {"ttl": TTL_S} if edit.verb is not Verb.REMOVE and names_ttl(edit) else {}


def _condition_json(condition: Clause) -> dict[str, Any]:
    if condition.key.kind is Kind.SETTING:
        return {"if": "setting", "name": condition.key.name, "value": setting_json(condition)}
    return {"if": "records", **_rrset_json(condition.key), "records": texts_of(condition)}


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
                "records": [{"content": each, "disabled": False} for each in texts_of(edit)],
            }
            for edit in change.edits
        ]
        response = self.request("PATCH", self._path(change.keys[0]), {"rrsets": rrsets})
        return Reply(Result.ACCEPTED) if response.status == 204 else self._failed_change(response)

    @staticmethod
    def _path(key: Key) -> str:
        return f"/api/v1/servers/localhost/zones/{key.zone}." + (f".{key.view}" if key.view else "")
