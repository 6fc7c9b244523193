"""The OpenAPI 3.1 document of the endpoints."""

import functools
import re
from collections.abc import Iterable, Iterator
from typing import Any

import msgspec

from dns_node import __version__
from dns_node.interfaces.http.jobs import Job
from dns_node.interfaces.refusal_statuses import TITLES
from dns_node.service.actions.action import Access, Action, action
from dns_node.service.actions.endpoint import Call, Endpoint, Stream, Text, Upload
from dns_node.service.actions.messages import Changed, Credentials, JoinToken, ProblemDocument
from dns_node.service.features import Feature, Features, declarations

UPLOADED = "text/dns"
"""The media type of uploaded zone files."""

IDEMPOTENCY_KEY = {
    "name": "Idempotency-Key",
    "in": "header",
    "required": False,
    "description": "A request that is repeated with the same value is carried out once. A reply "
    "with a token is not repeated: it is shown only once.",
    "schema": {"type": "string"},
}
IF_NONE_MATCH = {
    "name": "If-None-Match",
    "in": "header",
    "required": False,
    "description": "With `*`, the request creates something, or is refused with status 412 if that "
    "exists already.",
    "schema": {"type": "string", "enum": ["*"]},
}
IF_MATCH = {
    "name": "If-Match",
    "in": "header",
    "required": False,
    "description": "The `version` that was read, in double quotes. If the object has another "
    "version by now, the request is refused with status 412.",
    "schema": {"type": "string"},
}
STALE_HEADER = "DNS-Node-Stale"
STALE = {
    "description": "Present if the node can't confirm that it has all acknowledged changes, for "
    "example without a majority. The reply may then be out of date. Errors can have it too.",
    "schema": {"type": "string", "enum": ["true"]},
}
ONCE = (Changed, Credentials, JoinToken)
"""The reply types of the endpoints that accept an Idempotency-Key."""

_NO_JSON = (None, Text, Stream, Upload)
_REFERENCE = "#/components/schemas/{name}"


class Document:
    """Serves the OpenAPI document for the actions of *features*."""

    def __init__(self, features: Features):
        self._features = features.listed

    @action("GET /v1/openapi.json", Text, right=Access.ANYBODY, content="application/json")
    async def document(self, call: Call) -> Text:
        """Return the OpenAPI document of this interface."""
        return Text(_encode_document(tuple(self._features)), "application/json")


@functools.cache
def _encode_document(features: tuple[Feature, ...]) -> bytes:
    """Return the OpenAPI document as JSON. Cached, because building it takes 0.1 s."""
    return msgspec.json.encode(compose_document(features))


def compose_document(features: Iterable[Feature]) -> dict[str, Any]:
    """Build the OpenAPI document for the actions of *features*."""
    endpoints = [
        each.endpoint(run) for each, run, _ in declarations(features, Action) if each.route
    ]
    shapes: dict[Any, None] = {ProblemDocument: None, Job: None}
    for endpoint in endpoints:
        found = (endpoint.reply, endpoint.query, endpoint.body)
        shapes |= dict.fromkeys(shape for shape in found if shape not in _NO_JSON)
    listed, components = msgspec.json.schema_components(shapes, ref_template=_REFERENCE)
    schemas = dict(zip(shapes, listed, strict=True))
    paths: dict[str, dict[str, Any]] = {}
    for endpoint in endpoints:
        paths.setdefault(endpoint.path, {})[endpoint.method.lower()] = _operation(
            endpoint, schemas, components
        )
    for endpoint in endpoints:  # Query parameters are inlined in the operations.
        components.pop(endpoint.query.__name__, None)
    return {
        "openapi": "3.1.0",
        "info": {"title": "dns-node", "version": __version__},
        "security": [{"token": []}],
        "paths": paths,
        "components": {
            "schemas": components,
            "headers": {STALE_HEADER: STALE},
            "securitySchemes": {"token": {"type": "http", "scheme": "bearer"}},
        },
    }


def _operation(
    endpoint: Endpoint, schemas: dict[Any, Any], components: dict[str, Any]
) -> dict[str, Any]:
    parameters = [
        {"name": name, "in": "path", "required": True, "schema": {"type": "string"}}
        for name in re.findall(r"\{(\w+)\}", endpoint.path)
    ]
    query = components[endpoint.query.__name__]
    parameters += list(_parameters(query))
    if endpoint.reply in ONCE:
        parameters.append(IDEMPOTENCY_KEY)
    if endpoint.may_create:
        parameters.append(IF_NONE_MATCH)
    if endpoint.is_versioned:
        parameters.append(IF_MATCH)
    text = " ".join((endpoint.run.__doc__ or "").split())
    operation: dict[str, Any] = {
        "operationId": endpoint.run.__name__,
        "summary": text,
        "parameters": parameters,
        "responses": dict(_responses(endpoint, schemas)),
    }
    if _may_be_stale(endpoint):
        for status in ("200", "404"):
            operation["responses"][status]["headers"] = {
                STALE_HEADER: {"$ref": f"#/components/headers/{STALE_HEADER}"}
            }
    if endpoint.is_open:
        operation["security"] = []
    if endpoint.body is Upload:
        operation["requestBody"] = {
            "required": True, "content": {UPLOADED: {"schema": {"type": "string"}}}
        }  # fmt: skip
    elif endpoint.body is not None:
        content = {"application/json": {"schema": schemas[endpoint.body]}}
        operation["requestBody"] = {"required": True, "content": content}
    return operation


def _may_be_stale(endpoint: Endpoint) -> bool:
    """Return whether *endpoint* still answers, possibly with stale data, when the node fails to
    catch up with the leader."""
    if endpoint.is_open:
        return endpoint.body is not None  # A login.
    return endpoint.may_be_local or (not endpoint.may_lag and endpoint.reply not in ONCE)


def _parameters(query: dict[str, Any]) -> Iterator[dict[str, Any]]:
    for name, schema in query.get("properties", {}).items():
        is_required = name in query.get("required", ())
        yield {"name": name, "in": "query", "required": is_required, "schema": schema}


def _responses(endpoint: Endpoint, schemas: dict[Any, Any]) -> Iterator[tuple[str, Any]]:
    is_text = endpoint.reply in (Text, Stream)
    kinds = [endpoint.content if is_text else "application/json"]
    kinds += [endpoint.on_request] if endpoint.on_request else []
    schema = {"type": "string"} if is_text else schemas[endpoint.reply]
    if is_text and endpoint.content.endswith("+json"):
        schema = {"type": "object"}
    yield "200", {"description": "Done", "content": dict.fromkeys(kinds, {"schema": schema})}
    if endpoint.is_long:
        job = {"application/json": {"schema": schemas[Job]}}
        yield "202", {"description": "It runs as a job (Prefer: respond-async)", "content": job}
    problem = {"application/problem+json": {"schema": schemas[ProblemDocument]}}
    for status, title in TITLES.items():
        yield str(status), {"description": title, "content": problem}
