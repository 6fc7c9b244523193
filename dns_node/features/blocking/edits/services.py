"""Blocks services, and exempts views and devices from inherited ones."""

from typing import Final

from dns_node.config.block_lists import (
    service_id,
)
from dns_node.config.device_rules import DeviceRules
from dns_node.diagnostics.messages import Hint, Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.diagnostics.suggestions import did_you_mean
from dns_node.features.blocking import requests
from dns_node.features.blocking.draft import Draft
from dns_node.features.blocking.edits.refusals import about_target, read_value, require
from dns_node.resolver.feeds.layers import Layers, RuleState, Section
from dns_node.resolver.feeds.policy_settings import services_source
from dns_node.resolver.feeds.policy_tables import read_state
from dns_node.resolver.feeds.services import stored_services
from dns_node.service.actions.errors import ActionError
from dns_node.wire.names import parse_name

SERVICES: Final = "blocked_services"
EXEMPT: Final = "exempt_services"


def change_services(draft: Draft, wanted: requests.ServiceChange) -> None:
    """Block and unblock services. Those of a view or a device add to the inherited ones."""
    require(wanted.add or wanted.remove, "Give the services to add or to remove.")
    blocked = [each.lower() for each in draft.get(SERVICES) or ()]
    exempt = [] if draft.is_common else [each.lower() for each in draft.get(EXEMPT) or ()]
    inherited = _inherited(draft)
    for service in dict.fromkeys(read_value(service_id(), text) for text in wanted.remove):
        is_inherited = service in inherited and service not in exempt
        if service in blocked:
            blocked = [each for each in blocked if each != service]
            if is_inherited:
                _warn_still_blocked(draft, service, inherited[service])
        elif is_inherited:
            exempt.append(service)
        else:
            what = about_target(draft, f"{service} is not among the blocked services of")
            raise ActionError.of(Code.NOT_FOUND, what, Hint("SERVICE list shows them."))
        if labels := draft.labels(
            each for each in draft.higher if service in each.blocked_services
        ):
            text = "{service:word} stays blocked for {clients}"
            draft.notes.append(
                Message.note("own_rules_kept", text, service=service, clients=labels)
            )
        if any(service in rule.value.blocked_services for rule in draft.layers.periods):
            text = "a schedule still blocks {service:word} at certain hours"
            draft.notes.append(Message.note("service_scheduled", text, service=service))
    for service in dict.fromkeys(read_services(draft, wanted.add)):
        if service not in exempt or service not in inherited:
            blocked.append(service)
        exempt = [each for each in exempt if each != service]
        if labels := draft.labels(each for each in draft.higher if service in each.exempt_services):
            text = "{service:word} is not blocked for these exempt clients: {clients}"
            draft.notes.append(
                Message.warning("clients_exempt", text, service=service, clients=labels)
            )
    draft.set(SERVICES, list(dict.fromkeys(blocked)) or None)
    if not draft.is_common:
        draft.set(EXEMPT, exempt or None)


def _inherited(draft: Draft) -> dict[str, Section]:
    """Return the services that the layers below the target block for it, with their layers."""
    if draft.is_common:
        return {}
    view = draft.layers.view if isinstance(draft.target, DeviceRules) else [None, *draft.outer][-1]
    lower = Layers(draft.policy, view, None, draft.now_s)
    rules = (rule for rule in lower.services if rule.state is not RuleState.OFF)
    return {rule.value: lower.sections[rule.layer] for rule in rules}


def _warn_still_blocked(draft: Draft, service: str, section: Section) -> None:
    draft.notes.append(
        Message.warning(
            "service_still_blocked",
            "{service:word} is still blocked for {clients:public}",
            Hint("; repeat this command to make an exemption"),
            service=service,
            clients="all clients" if section is draft.policy else "the view that applies to it",
        )
    )


def read_services(draft: Draft, texts: list[str]) -> list[str]:
    """Return the ids in *texts*, which must be in the definitions if this node has loaded them."""
    if not (ids := [read_value(service_id(), text) for text in texts]):
        return ids
    source = parse_name(services_source(draft.policy)[0])
    if not (known := stored_services(draft.directory, source)):
        has_failed = read_state(draft.directory, source)[1] is not None
        state = "could not be loaded" if has_failed else "are not loaded yet"
        draft.notes.append(
            Message.warning(
                "services_unchecked",
                "the definitions of services {state:public}, so these ids are not checked: "
                "{ids:public}. Blocking begins when the definitions arrive; a failed download or "
                "an unknown service raises an alarm.",
                state=state,
                ids=", ".join(ids),
            )
        )
    elif unknown := [each for each in ids if each not in known]:
        hint = did_you_mean(unknown[0], known) or Hint("SERVICE catalog lists the ids.")
        raise ActionError.of(Code.NOT_FOUND, f"There is no service {unknown[0]}.", hint)
    return ids
