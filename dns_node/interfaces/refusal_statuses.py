"""Renders failed requests as problem documents (RFC 9457), for HTTP and ``ctl -o json``."""

from dns_node.diagnostics.refusal_codes import Code
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import ProblemDocument

CONTENT_TYPE = "application/problem+json"

TITLES = {
    400: "The request can't be understood",
    401: "A token is needed",
    403: "Not allowed",
    404: "Not found",
    405: "The method is not supported here",
    409: "The change was refused",
    410: "The history no longer has this",
    412: "It exists already",
    413: "The request is too large",
    421: "The host name does not belong to this machine",
    422: "The request is invalid",
    429: "Too many attempts",
    500: "Internal error",
    503: "Not possible at the moment",
    504: "The outcome is not known",
}
"""The title of each error status."""

STATUSES = {
    Code.MALFORMED: 400,
    Code.UNAUTHENTICATED: 401,
    Code.FORBIDDEN: 403,
    Code.NOT_FOUND: 404,
    Code.METHOD_NOT_ALLOWED: 405,
    Code.ALREADY_EXISTS: 409,
    Code.CONFLICT: 409,
    Code.NEEDS_FORCE: 409,
    Code.COMPACTED: 410,
    Code.PRECONDITION_FAILED: 412,
    Code.TOO_LARGE: 413,
    Code.MISDIRECTED: 421,
    Code.INVALID: 422,
    Code.RATE_LIMITED: 429,
    Code.INTERNAL: 500,
    Code.UNAVAILABLE: 503,
    Code.OUTCOME_UNKNOWN: 504,
}
"""The HTTP status of each code."""


def problem_document(error: ActionError) -> ProblemDocument:
    """Return the body of the reply to a request that failed with *error*."""
    status = STATUSES[error.code]
    title = error.title or TITLES[status]
    return ProblemDocument(title, status, error.summary, list(error.problems), error.operation)
