"""Decides whether a configuration is accepted, for ``check``, RELOAD and the upgrade trial.

A start only parses the configuration: a node with a flawed rule and an alarm is better than none.
"""

from collections.abc import Collection, Iterator
from operator import attrgetter
from typing import Final

from dns_node.config.launch import Launch
from dns_node.config.nodes import NodeSettings
from dns_node.config.reload import Plan, reread
from dns_node.config.schema import Settings
from dns_node.config.shared_settings import in_force
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.features.configuration.outputs import find_unwritable
from dns_node.features.configuration.overridden_edits import find_overridden_edits
from dns_node.transports.certificate import check_certificate, explain_missing_chain
from dns_node.transports.client_tls import client_context
lazy from dns_node.features.accounts.openid.people import find_bad_roles
lazy from dns_node.service.access.rules import find_bad_rules
lazy from dns_node.service.requests.zone_templates import find_bad_templates

_templates_and_rules: Final = attrgetter("zone_templates", "transfers.rules", "openid.groups")
_SHARED_CACHE: Final = "recursion.shared_cache"


def accept_configuration(
    settings: Settings, *, running: Settings | None = None, successor: NodeSettings | None = None
) -> list[Problem]:
    """Raise InputError with the mistakes in the parsed *settings*, or return warnings.

    Mistakes that are in force in the *running* settings are only warnings, so that a node that has
    started with them can still reload. So are unusable files, because a running node keeps what it
    has loaded, and ``check`` may run on another machine. But they are mistakes if the *successor*
    in an upgrade needs them.
    """
    mistakes: list[Problem] = []
    warnings: list[Problem] = []
    own = in_force(settings, {})  # No edit of the file could correct the cluster's settings.
    problems = _find_unusable(own, settings)
    # Invalid roles alone are warnings, because scripts rely on the exit status of `check`.
    is_strict = own.zone_templates or own.transfers.rules
    is_in_force = (
        running is not None
        and _templates_and_rules(running) == _templates_and_rules(settings)
        and _find_unusable(own, running) == problems
    )
    if is_strict and not is_in_force:
        mistakes += problems
    else:
        warnings += problems
    needed = () if successor is None else _sections_used_by(successor, settings)
    for problem in (*_find_bad_certificates(settings), *_find_bad_cache_files(settings)):
        if problem.where in needed:
            mistakes.append(problem)
        else:
            warnings.append(problem)
    for name in ("encrypted_dns", "http"):
        path = getattr(settings, name).certificate
        if path and (why := explain_missing_chain(path, may_be_root=True)):
            warnings.append(Problem(name, why))
    if mistakes:
        raise InputError(mistakes)
    return warnings


def prepare_reload(launch: Launch) -> tuple[Launch, Plan, list[Problem]]:
    """Read the configuration of the running *launch* again. Return the new launch, the changed keys
    and warnings, or raise InputError."""
    new, changes = reread(launch)
    known = find_overridden_edits(launch)  # Edits from before the start don't stop a reload.
    if edits := [each for each in find_overridden_edits(new) if each not in known]:
        raise InputError(edits)
    warnings = accept_configuration(new.settings, running=launch.settings)
    return new, changes, [*warnings, *find_unwritable(new.settings, new.node.id)]


def find_unusable_settings(settings: Settings) -> list[Problem]:
    """Return the problems of *settings* that have a valid shape but still can't be used."""
    if not any(_templates_and_rules(settings)):
        return []
    return [
        *find_bad_templates(settings),
        *find_bad_rules(settings.transfers.rules, "transfers.rules"),
        *find_bad_roles(settings.openid.groups),
    ]


def _find_unusable(own: Settings, effective: Settings) -> list[Problem]:
    """Return the problems of a node's *own* settings that the *effective* ones have too."""
    remaining = find_unusable_settings(effective)
    return [problem for problem in find_unusable_settings(own) if problem in remaining]


def _sections_used_by(node: NodeSettings, settings: Settings) -> Collection[str]:
    sections = set()
    if node.listeners.get("http") or node.listeners.get("directadmin"):
        sections.add("http")
    if any(node.encrypted.values()):
        sections.add("encrypted_dns" if settings.encrypted_dns.certificate else "http")
    if not node.is_witness:
        sections.add(_SHARED_CACHE)
    return sections


def _find_bad_certificates(settings: Settings) -> Iterator[Problem]:
    for name in ("encrypted_dns", "http"):
        section = getattr(settings, name)
        paths = [path for path in (section.certificate, section.key) if path]
        if section.certificate and (why := check_certificate(paths)):
            yield Problem(name, f"can't use {' and '.join(paths)}: {why}.")


def _find_bad_cache_files(settings: Settings) -> Iterator[Problem]:
    cache = settings.recursion.shared_cache
    if not cache.servers:
        return
    sentinel_file = cache.sentinel_password_file if cache.kind == "sentinel" else None
    for path in filter(None, (cache.password_file, sentinel_file)):
        try:
            with open(path, "rb"):
                pass
        except OSError as error:
            yield Problem(_SHARED_CACHE, f"can't use {path}: {error.strerror}.")
    if cache.tls and cache.ca_file:
        try:
            client_context(ca_file=cache.ca_file)
        except OSError as error:
            yield Problem(_SHARED_CACHE, f"can't use {cache.ca_file}: {error.strerror}.")
