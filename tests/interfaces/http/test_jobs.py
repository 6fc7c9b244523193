"""Requests that run in the background when the client asks for it."""

import asyncio
import json
from tempfile import SpooledTemporaryFile

from msgspec.structs import replace
from twisted.internet.defer import Deferred

from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.key_values.actions import Key
from dns_node.service.actions.endpoint import Endpoint, Upload
from dns_node.service.actions.errors import ActionError
from tests.interfaces.fake_node import router_of
from tests.interfaces.http.conftest import Client

ASYNC = {"prefer": "wait=5, respond-async"}


def router_with(client, waits):
    """Return a router with a request that ends when *waits* does."""

    async def work(call):
        """Work."""
        call.progress(3, 9)
        if call.actor.name == "nobody":
            raise ActionError.of(Code.FORBIDDEN, "No.")
        return Key("found", await waits)

    endpoint = Endpoint("POST", "/v1/work", work, Key, is_long=True)
    return router_of(client.node, None, endpoint)


def test_a_job_tells_its_progress_and_finally_what_the_request_would_have_answered(client):
    waits = Deferred()
    client.router = router_with(client, waits)
    reply = client.raw("POST", "/v1/work", idempotency_key="k", **ASYNC)
    job = json.loads(reply.octets)
    where = dict(reply.headers)["Location"]
    assert reply.status == 202 and (job["state"], job["done"], job["total"]) == ("running", 3, 9)
    assert client.ask("POST", "/v1/work", idempotency_key="k", **ASYNC)[1]["id"] == job["id"]
    waits.callback("it")
    status, job = client.ask("GET", where)
    assert (status, job["state"], job["result"]) == (200, "done", {"key": "found", "value": "it"})


def test_a_job_that_fails_keeps_its_problem(client):
    waits = Deferred()
    client.router = router_with(client, waits)
    _, job = client.ask("POST", "/v1/work", **ASYNC)
    waits.errback(ActionError.of(Code.CONFLICT, "It is taken."))
    (job,) = client.ask("GET", "/v1/jobs")[1]["jobs"]
    assert (job["state"], job["problem"]["status"]) == ("failed", 409)


def test_only_its_account_and_administrators_see_a_job(client):
    client.router = router_with(client, Deferred())
    mine = Client(client.node, "allow read", name="mine")
    other = Client(client.node, "allow read", name="other")
    mine.router = client.router
    _, job = mine.ask("POST", "/v1/work", **ASYNC)
    assert client.ask("GET", f"/v1/jobs/{job['id']}")[0] == 200
    assert other.ask("GET", f"/v1/jobs/{job['id']}")[0] == 404
    assert other.ask("GET", "/v1/jobs")[1] == {"jobs": []}


def test_what_is_refused_at_once_is_no_job(client):
    nobody = Client(client.node, "allow read", name="nobody")
    nobody.router = router_with(client, Deferred())
    assert nobody.ask("POST", "/v1/work", **ASYNC)[0] == 403
    assert client.ask("GET", "/v1/jobs")[1] == {"jobs": []}


def test_a_job_reads_its_file_after_the_request_has_ended(client):
    waits = Deferred()

    async def work(call):
        """Work."""
        await waits
        return Key("file", call.body.read().decode())

    endpoint = Endpoint("PUT", "/v1/work", work, Key, body=Upload, is_long=True)
    client.router = router_of(client.node, None, endpoint)
    with SpooledTemporaryFile() as file:
        file.write(b"octets")
        file.seek(0)
        request = replace(client.request("PUT", "/v1/work", **ASYNC), file=file)
        reply = asyncio.run(client.router.answer(request))
    waits.callback(None)
    status, job = client.ask("GET", dict(reply.headers)["Location"])
    assert (status, job["result"]) == (200, {"key": "file", "value": "octets"})
