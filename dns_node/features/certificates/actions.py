"""The actions that show, set up, renew and turn off the cluster's certificate."""

import json
from collections.abc import Iterator
from dataclasses import replace
from typing import Any, Final, Literal

from cryptography.hazmat.primitives.hashes import SHA256
from msgspec import Struct, structs, to_builtins

from dns_node.cluster.operations.conditions import SettingIs
from dns_node.cluster.operations.settings import PutSetting
from dns_node.cluster.replication.proposer import answer_of
from dns_node.config.acme_section import AcmeSection
from dns_node.config.cluster_settings import parse_setting
from dns_node.config.list_passwords import hide_keys
from dns_node.config.schema import Settings
from dns_node.config.shared_settings import find_setting, is_in_file
from dns_node.diagnostics.messages import Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.certificates import schedule
from dns_node.features.certificates.accounts import connect, log_in, replace_key, write_key
from dns_node.features.certificates.challenges import ChallengePlaces
from dns_node.features.certificates.state import (
    SETTINGS,
    Issued,
    OrderError,
    effective_section,
    read_state,
    write_state,
)
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import Changed, ChangeOptions
from dns_node.service.actions.results import options_of, submit
from dns_node.service.actions.versions import check_version, version_of
from dns_node.service.keys.zone_keys import time_text
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Answer, Done, Refused, answer_to
from dns_node.service.requests.operation_ids import resolve_id
from dns_node.service.requests.request import Actor, Edits

_SETTINGS: Final = Need("settings")
_QUIET: Final = "the cluster is quiet, and orders no certificate until that setting is false."
_NO_SUBJECT: Final = (
    "the authority has left the certificate's subject empty. That is valid, but some clients, such "
    "as kdig 3.2, can't connect. If you need them, choose a profile that has a common name."
)


class ExternalAccountKey(Struct, forbid_unknown_fields=True, omit_defaults=True):
    """The credentials for external account binding. *password* is the HMAC key. It is never shown,
    and may be left out if it was given before."""

    key_id: str
    password: str | None = None


class CertificateSettings(Struct, forbid_unknown_fields=True):
    """The settings under `acme`; *directory* is the URL of the authority's ACME directory."""

    names: list[str]
    directory: str
    email: str | None = None
    profile: str | None = None
    alias: str | None = None
    external_account: ExternalAccountKey | None = None


class IssuedCertificate(Struct):
    """A certificate that the cluster has got; *fingerprint* is its SHA-256 in hexadecimal."""

    names: list[str]
    issuer: str
    expires_at_ms: int
    fingerprint: str


class CertificateStatus(Struct):
    """The cluster's certificate. *state* is `ordering` while a new one is due, and `failing` if the
    last attempt has failed because of *problem*. *next_order_at_ms* is the time of the renewal or
    the next attempt. *overridden*: the configuration file of this node has the settings.
    *version* is that of the *settings*, for `If-Match`."""

    state: Literal["off", "ordering", "failing", "valid"]
    settings: CertificateSettings | None = None
    certificate: IssuedCertificate | None = None
    next_order_at_ms: int | None = None
    problem: str = ""
    warnings: list[str] = []
    overridden: bool = False
    version: str = ""


@action("GET /v1/certificate", CertificateStatus, right=Need("read"))
async def show_certificate(call: Call) -> CertificateStatus:
    """Show the certificate that the cluster gets by ACME, and when it is renewed."""
    api, now_s = call.api, call.api.store.now_ms() / 1000
    with api.store.snapshot() as snapshot:
        section = effective_section(snapshot, api.settings)
        status = CertificateStatus("off", overridden=is_in_file(api.settings, "acme"))
        status.settings = _shown_settings(section)
        status.version = version_of(status.settings)
        if not section.is_enabled:
            return status
        state = read_state(snapshot, api.store.keys())
    status.state = "valid"
    if now_s >= schedule.needed_time(state, section):
        status.problem = state.attempts_for(section).problem
        status.state = "failing" if status.problem else "ordering"
    if (order_s := schedule.order_time(state, section, now_s)) > now_s:
        status.next_order_at_ms = int(order_s * 1000)
    status.certificate = _describe(state.issued) if state.issued else None
    status.warnings = _find_warnings(api, section)
    if state.issued and not state.issued.certificate().subject:
        status.warnings.append(_NO_SUBJECT)
    return status


def _shown_settings(section: AcmeSection) -> CertificateSettings | None:
    if not section.is_enabled:
        return None
    external = section.external_account
    return CertificateSettings(
        list(section.names), hide_keys(section.directory or ""), section.email, section.profile,
        section.alias, ExternalAccountKey(external.key_id) if external else None,
    )  # fmt: skip


@action(
    "PUT /v1/certificate",
    Changed,
    right=_SETTINGS,
    query=ChangeOptions,
    body=CertificateSettings,
    is_versioned=True,
)
async def put_certificate(call: Call[ChangeOptions, CertificateSettings]) -> Answer:
    """Have the cluster get and renew a certificate. This accepts the authority's terms of service.
    The authority must be reachable; the certificate itself is ordered in the background."""
    api, options = call.api, options_of(call, call.query)
    changed = _parse_settings(api.settings, to_builtins(call.body))
    edits = Edits(tuple(PutSetting(*each) for each in changed.items()))
    if refusal := await api.store.refuse_if_behind():
        return refusal
    await api.store.begin()
    with api.store.snapshot() as snapshot:
        section = effective_section(snapshot, api.settings, changed)
        if call.if_match is not None:
            stored = _shown_settings(effective_section(snapshot, api.settings))
            check_version(call.if_match, "The setup of the certificate", version_of(stored))
            unchanged = tuple(SettingIs(name, snapshot.setting(name)) for name in changed)
            edits = replace(edits, preconditions=unchanged)
    if not section.is_enabled:
        raise ActionError.of(Code.INVALID, "A certificate needs a name and a directory.")
    # No request goes to the authority for a change that would be refused.
    if not isinstance(answer := await _try(call, edits), Done):
        return answer
    try:
        authority = await connect(section, call.api)
        authority.check_profile()
        account = None if options.is_dry_run else await log_in(authority, section, api)
    except OrderError as error:
        return Refused.because(Code.CONFLICT, str(error))
    if not options.is_dry_run:
        answer = await submit(call, edits) if account is None else await _set(call, edits, account)
    if not isinstance(answer, Done):
        return answer
    notes = [
        Message.warning("certificate", "{text:public}", text=each)
        for each in _find_warnings(api, section)
    ]
    notes += (
        [
            Message.note(
                "terms_of_service",
                "the authority's terms of service: {url:public}",
                url=authority.terms,
            )
        ]
        if authority.terms
        else []
    )
    return structs.replace(answer, notes=tuple(notes))


async def _set(call: Call[ChangeOptions], edits: Edits, account: Edits) -> Answer:
    """Store the settings in *edits* and the key of a new *account* in one change."""
    # The caller may have lost its rights while the authority was answering.
    if not isinstance(answer := await _try(call, edits), Done):
        return answer
    both = replace(
        account,
        operations=(*edits.operations, *account.operations),
        preconditions=(*edits.preconditions, *account.preconditions),
    )
    return await call.api.store.change(_unrestricted(call), both, options_of(call, call.query))


async def _try(call: Call[ChangeOptions], edits: Edits) -> Answer:
    options = structs.replace(options_of(call, call.query), is_dry_run=True)
    return await call.api.store.change(call.actor, edits, options)


@action("DELETE /v1/certificate", Changed, right=_SETTINGS, query=ChangeOptions)
async def delete_certificate(call: Call) -> Answer:
    """Stop using and renewing the certificate. It is not revoked, and UNDO brings it back."""
    changed = _parse_settings(call.api.settings, {})
    answer = await submit(call, Edits(tuple(PutSetting(*each) for each in changed.items())))
    return structs.replace(answer, notes=()) if isinstance(answer, Done) else answer


@action("POST /v1/certificate/renew", Changed, right=_SETTINGS, query=ChangeOptions)
async def renew_certificate(call: Call[ChangeOptions]) -> Answer:
    """Order a certificate with a new key now. If the authority has asked the cluster to wait, this
    needs `force`."""
    store, options = call.api.store, options_of(call, call.query)

    async def plan() -> Edits | Refused:
        snapshot = store.shared_snapshot()
        section = effective_section(snapshot, call.api.settings)
        if not section.is_enabled:
            return Refused.because(Code.CONFLICT, "no certificate is set up.")
        state = read_state(snapshot, store.keys())
        attempts = state.attempts_for(section)
        now_s = store.now_ms() / 1000
        if now_s < schedule.held_until(attempts, now_s) and not options.is_forced:
            until = time_text(attempts.held_until_s * 1000)
            what = f"the certificate authority has asked the cluster to wait until {until}."
            return Refused.because(Code.NEEDS_FORCE, what)
        attempts = structs.replace(attempts, order=None, problem="", retry_s=0.0, held_until_s=0.0)
        state = structs.replace(state, attempts=attempts, is_renewal_requested=True)
        edits = write_state(snapshot, state, store.keys(), call.api.rng)
        notes = (Message.warning("quiet", _QUIET),) if call.api.quiet_reason() else ()
        return replace(edits, reason="certificate renewal requested", notes=notes)

    return await store.change_as_planned(_unrestricted(call), (), plan, options)


@action("POST /v1/certificate/account-key", Changed, right=_SETTINGS, query=ChangeOptions)
async def replace_account_key(call: Call[ChangeOptions]) -> Answer:
    """Replace the key of the cluster's account at the authority. The old key stops working; the
    certificate stays. UNDO can't reverse this."""
    store, options = call.api.store, options_of(call, call.query)
    if refusal := await store.refuse_if_behind():
        return refusal
    with store.snapshot() as snapshot:
        section = effective_section(snapshot, call.api.settings)
        # A repeated request would change the key again, but not store it.
        if options.operation:
            outcome = resolve_id(snapshot, options.operation)
            if not isinstance(outcome, bytes):
                return answer_to(answer_of(outcome, options.operation))
    if not section.is_enabled:
        return Refused.because(Code.CONFLICT, "no certificate is set up.")
    if call.api.quiet_reason():
        # A cluster that was restored for a test has the same account as the original.
        return Refused.because(Code.CONFLICT, "the cluster is quiet, and leaves the account alone.")
    # No request goes to the authority for a change that would be refused.
    actor, trial = _unrestricted(call), structs.replace(options, is_dry_run=True)
    answer = await store.change(actor, write_key(b"", section, call.api), trial)
    if not isinstance(answer, Done) or options.is_dry_run:
        return answer
    try:
        edits = replace(await replace_key(section, call.api), reason="ACME account key replaced")
    except OrderError as error:
        why = Message.private(str(error), "the certificate authority has not replaced the key.")
        return Refused.because(Code.CONFLICT, why)
    # The authority accepts only the new key, so store it even if the revision has changed.
    return await store.change(actor, edits, structs.replace(options, if_revision=None))


def _unrestricted(call: Call) -> Actor:
    """Return the caller with the right to write secrets, which is otherwise for administrators.
    The action must have checked the caller's own rights."""
    return Actor(call.actor.interface, call.actor.name, address=call.actor.address)


def _parse_settings(settings: Settings, values: dict[str, Any]) -> dict[str, str | None]:
    """Return the value to store for each setting under `acme`; those that *values* lacks get their
    default. Raises InputError, and ActionError if the configuration file has the section."""
    if is_in_file(settings, "acme"):
        what = "The configuration file of this node has acme, and takes precedence."
        raise ActionError.of(Code.CONFLICT, what, "Change it there, or remove it from there.")
    return {
        name: parse_setting(find_setting(name), json.dumps(values[key])) if key in values else None
        for name, key in SETTINGS.items()
    }


def _describe(issued: Issued) -> IssuedCertificate:
    certificate = issued.certificate()
    return IssuedCertificate(
        list(issued.request.names),
        certificate.issuer.rfc4514_string(),
        int(issued.expires_s * 1000),
        certificate.fingerprint(SHA256()).hex(),
    )


def _find_warnings(api: NodeApi, section: AcmeSection) -> list[str]:
    with api.store.snapshot() as snapshot:
        places = ChallengePlaces(snapshot, api.settings, section)
        found = list(dict.fromkeys(places.find_warnings()))
    return [*found, *_find_overrides(api), *([_QUIET] if api.quiet_reason() else [])]


def _find_overrides(api: NodeApi) -> Iterator[str]:
    node, settings = api.node_id, api.settings
    if settings.http.certificate:
        yield f"node {node} keeps using certificate files, because it has http.certificate."
    elif settings.encrypted_dns.certificate:
        yield f"for encrypted DNS, node {node} keeps using the file in encrypted_dns.certificate."
