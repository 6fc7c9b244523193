"""Requests that run as jobs, for clients that send ``Prefer: respond-async`` (RFC 7240)."""

from typing import Any, Literal

import msgspec
from msgspec import Struct

from dns_node.diagnostics.refusal_codes import Code
from dns_node.service import jobs
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import Access, action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError


class Job(Struct):
    """A request that runs in the background.

    *done* and *total* report progress, in octets for a backup and in names for a zone; *total* is
    null if unknown. *result* is the response on success, and *problem* the error on failure. Times
    are Unix times in milliseconds.
    """

    id: str
    request: str
    account: str
    state: Literal["running", "done", "failed"]
    began_at_ms: int
    ended_at_ms: int | None = None
    done: int = 0
    total: int | None = None
    result: Any = None
    problem: Any = None


class JobList(Struct):
    """The most recent jobs on this node, newest first."""

    jobs: list[Job]


def is_wanted(prefer: str) -> bool:
    """Return whether the Prefer header value *prefer* contains ``respond-async``."""
    return any(
        preference.partition(";")[0].strip().lower() == "respond-async"
        for preference in prefer.split(",")
    )


def describe_job(job: jobs.Job) -> Job:
    """Return the API representation of *job*."""
    found = Job(
        job.number, job.request, job.account, "running", job.began_at_ms, job.ended_at_ms,
        job.done, job.total,
    )  # fmt: skip
    if job.outcome is not None and job.outcome.status == 200:
        found.state, found.result = "done", msgspec.Raw(job.outcome.octets)
    elif job.outcome is not None:
        found.state, found.problem = "failed", msgspec.Raw(job.outcome.octets)
    return found


def visible_jobs(call: Call) -> list[jobs.Job]:
    """Return the jobs that the caller may see: its own, or all for an administrator."""
    own = call.actor.name, call.actor.account
    known = call.api.jobs.listed()
    return [job for job in known if call.may(Need("all")) or (job.account, job.identity) == own]


@action("GET /v1/jobs", JobList, right=Access.FILTERED, may_lag=True)
async def list_jobs(call: Call) -> JobList:
    """List your jobs on this node. Administrators see the jobs of all accounts."""
    return JobList(list(map(describe_job, visible_jobs(call))))


@action("GET /v1/jobs/{id}", Job, right=Access.FILTERED, may_lag=True)
async def show_job(call: Call) -> Job:
    """Return the progress of a job and, once it has finished, its result or error."""
    for job in visible_jobs(call):
        if job.number == call.path["id"]:
            return describe_job(job)
    raise ActionError.of(
        Code.NOT_FOUND,
        "This node has no such job.",
        "Only recent jobs are kept, until it restarts.",
    )
