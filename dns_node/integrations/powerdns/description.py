"""Builds the Swagger 2.0 document at `/api/docs` from `support.TABLE`.

Clients generate their methods from it, so tags, operations and arguments have PowerDNS's names.
"""

import re
from collections.abc import Iterator, Mapping
from typing import Any, Final, NamedTuple

from dns_node.integrations.powerdns.support import REFUSED, TABLE, Row, find_row, requests

_Json = dict[str, Any]
_BASE: Final = "/api/v1"
_MANUAL_LINK: Final = re.compile(r"\[([^]]+)\]\([^)]+\)")


class _Operation(NamedTuple):
    """The *name* of a request, the *status* and type of its *result*, the type of its *body*, and
    its *query* parameters, separated by spaces. A type in brackets is a list."""

    name: str
    status: int = 200
    result: str = ""
    body: str = ""
    query: str = ""


_OPERATIONS: Final[Mapping[str, Mapping[str, _Operation]]] = {
    "servers": {
        "GET /servers": _Operation("listServers", 200, "[Object]"),
        "GET /servers/localhost": _Operation("listServer", 200, "Object"),
        "PUT cache/flush": _Operation("cacheFlushByName", 200, "Object", query="domain"),
    },
    "config": {"GET config": _Operation("getConfig", 200, "[Object]")},
    "stats": {
        "GET statistics": _Operation("getStats", 200, "[Object]", query="statistic includerings")
    },
    "search": {
        "GET search-data": _Operation("searchData", 200, "[Object]", query="q max object_type")
    },
    "zones": {
        "GET zones": _Operation("listZones", 200, "[Zone]", query="zone dnssec"),
        "POST zones": _Operation("createZone", 201, "Zone", "Zone", "rrsets"),
        "GET zones/{zone}": _Operation(
            "listZone", 200, "Zone",
            query="rrsets rrset_name rrset_type include_disabled record_count",
        ),
        "PUT zones/{zone}": _Operation("putZone", 204, body="Zone"),
        "PATCH zones/{zone}": _Operation("patchZone", 204, body="Zone"),
        "DELETE zones/{zone}": _Operation("deleteZone", 204),
        "GET zones/{zone}/export": _Operation("axfrExportZone", 200, "string"),
        "PUT zones/{zone}/axfr-retrieve": _Operation("axfrRetrieveZone", 200, "Object"),
        "PUT zones/{zone}/notify": _Operation("notifyZone", 200, "Object"),
        "PUT zones/{zone}/rectify": _Operation("rectifyZone", 200, "Object"),
    },
    "zonecryptokey": {
        "GET zones/{zone}/cryptokeys": _Operation("listCryptokeys", 200, "[Cryptokey]"),
        "POST zones/{zone}/cryptokeys":
            _Operation("createCryptokey", 201, "Cryptokey", "Cryptokey"),
        "GET zones/{zone}/cryptokeys/{key}": _Operation("getCryptokey", 200, "Cryptokey"),
        "PUT zones/{zone}/cryptokeys/{key}": _Operation("modifyCryptokey", 204, body="Cryptokey"),
        "DELETE zones/{zone}/cryptokeys/{key}": _Operation("deleteCryptokey", 204),
    },
    "zonemetadata": {
        "GET zones/{zone}/metadata": _Operation("listMetadata", 200, "[Metadata]"),
        "POST zones/{zone}/metadata": _Operation("createMetadata", 201, "Metadata", "Metadata"),
        "GET zones/{zone}/metadata/{kind}": _Operation("getMetadata", 200, "Metadata"),
        "PUT zones/{zone}/metadata/{kind}":
            _Operation("modifyMetadata", 200, "Metadata", "Metadata"),
        "DELETE zones/{zone}/metadata/{kind}": _Operation("deleteMetadata", 204),
    },
    "tsigkey": {
        "GET tsigkeys": _Operation("listTSIGKeys", 200, "[TSIGKey]"),
        "POST tsigkeys": _Operation("createTSIGKey", 201, "TSIGKey", "TSIGKey"),
        "GET tsigkeys/{key}": _Operation("getTSIGKey", 200, "TSIGKey"),
        "PUT tsigkeys/{key}": _Operation("putTSIGKey", 200, "TSIGKey", "TSIGKey"),
        "DELETE tsigkeys/{key}": _Operation("deleteTSIGKey", 204),
    },
    "views": {
        "GET views": _Operation("listViews", 200, "Object"),
        "GET views/{view}": _Operation("listView", 200, "Object"),
        "POST views/{view}": _Operation("addToView", 204, body="Object"),
        "DELETE views/{view}/{zone}": _Operation("deleteFromView", 204),
    },
    "networks": {
        "GET networks": _Operation("listNetworks", 200, "Object"),
        "GET networks/{address}/{prefix}": _Operation("getNetwork", 200, "Object"),
        "PUT networks/{address}/{prefix}": _Operation("setNetwork", 204, body="Object"),
    },
    "autoprimary": {"GET autoprimaries": _Operation("getAutoprimaries", 200, "[Autoprimary]")},
}  # fmt: skip
"""The requests of the table that are not refused, by tag."""

_PATH_ARGUMENTS: Final = {
    "localhost": "{server_id}",
    "zones/{zone}": "zones/{zone_id}",
    "{view}/{zone}": "{view}/{id}",
    "cryptokeys/{key}": "cryptokeys/{cryptokey_id}",
    "tsigkeys/{key}": "tsigkeys/{tsigkey_id}",
    "{kind}": "{metadata_kind}",
    "{address}/{prefix}": "{ip}/{prefixlen}",
}
_BODY_ARGUMENTS: Final = {
    "Zone": "zone_struct", "Cryptokey": "cryptokey", "Metadata": "metadata", "TSIGKey": "tsigkey",
    "Object": "body",
}  # fmt: skip
_PARAMETER_TYPES: Final = {
    "boolean": "dnssec rrsets record_count include_disabled includerings",
    "integer": "max",
}
_FIELD_TYPES: Final[Mapping[str, Mapping[str, str]]] = {
    "Zone": {
        "boolean": "dnssec api_rectify nsec3narrow presigned",
        "integer": "serial edited_serial notified_serial last_check record_count",
        "[string]": "nameservers masters master_tsig_key_ids slave_tsig_key_ids",
        "[RRSet]": "rrsets",
    },
    "RRSet": {
        "boolean": "write_unchanged",
        "integer": "ttl",
        "[Record]": "records",
        "[Comment]": "comments",
    },
    "Record": {"boolean": "disabled", "integer": "modified_at"},
    "Comment": {"integer": "modified_at"},
    "Cryptokey": {"boolean": "active published", "integer": "id bits flags", "[string]": "ds cds"},
    "Metadata": {"[string]": "metadata"},
    "TSIGKey": {},
    "Autoprimary": {},
}
"""The fields of each object that are not strings, by type."""


def build_description(version: str) -> _Json:
    """Return the document for the API of this *version*."""
    # With "type": "object", bravado would return models where its callers expect dictionaries,
    # and refuse to send the TTLs that they give as strings.
    definitions: _Json = {name: {"properties": _properties(name)} for name in _FIELD_TYPES}
    definitions["Object"] = {"description": "A JSON object."}
    definitions["Error"] = {
        "properties": {"error": _schema("string"), "errors": _schema("[string]")}
    }
    return {
        "swagger": "2.0",
        "info": {"title": "The PowerDNS-compatible API of dns-node", "version": version},
        "basePath": _BASE,
        "consumes": ["application/json"],
        "produces": ["application/json"],
        "securityDefinitions": {"token": {"type": "apiKey", "in": "header", "name": "X-API-Key"}},
        "security": [{"token": []}],
        "paths": _paths(),
        "definitions": definitions,
    }


def _paths() -> _Json:
    tags = {request: tag for tag, group in _OPERATIONS.items() for request in group}
    paths: _Json = {}
    for method, full_path, row in requests():
        if row.support is REFUSED:
            continue
        path = full_path.removeprefix(_BASE)
        request = f"{method} {path.removeprefix('/servers/localhost/')}"
        operation = _OPERATIONS[tags[request]][request]
        for ours, theirs in _PATH_ARGUMENTS.items():
            path = path.replace(ours, theirs)
        paths.setdefault(path, {})[method.lower()] = {
            "operationId": operation.name,
            "tags": [tags[request]],
            "description": _explain("request", row),
            "parameters": list(_parameters(path, operation)),
            "responses": _responses(operation),
        }
    return paths


def _parameters(path: str, operation: _Operation) -> Iterator[_Json]:
    for name in re.findall(r"{(\w+)}", path):
        yield {"name": name, "in": "path", "required": True, "type": "string"}
    for name in operation.query.split():
        row = find_row("Parameter", name)
        assert row is not None, name
        schema = _schema_of(name, _PARAMETER_TYPES)
        yield {"name": name, "in": "query", "description": _explain("parameter", row), **schema}
    if operation.body:
        name = _BODY_ARGUMENTS[operation.body]
        yield {"name": name, "in": "body", "required": True, "schema": _schema(operation.body)}


def _responses(operation: _Operation) -> _Json:
    success: _Json = {"description": "The request succeeded."}
    if operation.result:
        success["schema"] = _schema(operation.result)
    failure = {"description": "The request failed.", "schema": _schema("Error")}
    return {str(operation.status): success, "default": failure}


def _properties(section: str) -> _Json:
    return {
        name: {"description": _explain("field", row), **_schema_of(name, _FIELD_TYPES[section])}
        for row in TABLE[section]
        for name in row.names
        if "=" not in name
    }


def _schema_of(name: str, types: Mapping[str, str]) -> _Json:
    return _schema(next((kind for kind in types if name in types[kind].split()), "string"))


def _schema(kind: str) -> _Json:
    if kind.startswith("["):
        return {"type": "array", "items": _schema(kind[1:-1])}
    if kind.islower():
        return {"type": kind}
    return {"$ref": f"#/definitions/{kind}"}


def _explain(noun: str, row: Row) -> str:
    difference = _MANUAL_LINK.sub(r"\1", row.difference)
    return f"This {noun} is {row.support.value}. {difference}".strip()
