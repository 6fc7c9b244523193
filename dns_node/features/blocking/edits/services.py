"""Blocks services, and exempts views and devices from inherited ones."""

from math import inf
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
from dns_node.features.blocking.edits.higher_layers import choice_of, own_services
from dns_node.features.blocking.edits.refusals import about_target, read_value, require
from dns_node.features.blocking.edits.temporary import add_temporary, end_temporary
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
    removed = list(dict.fromkeys(read_value(service_id(), text) for text in wanted.remove))
    added = list(dict.fromkeys(read_services(draft, wanted.add)))
    if wanted.duration_s is None:
        _change_for_good(draft, added, removed)
    else:
        _change_temporarily(draft, added, removed, wanted.duration_s)
    for service in removed:
        if labels := draft.labels(
            each for each in draft.higher if service in own_services(draft, each)
        ):
            text = "{service:word} stays blocked for {clients}"
            draft.notes.append(
                Message.note("own_rules_kept", text, service=service, clients=labels)
            )
    for service in added:
        if labels := draft.labels(
            each
            for each in draft.higher
            if service in each.exempt_services
            or choice_of(draft, each, "service", service) is False
        ):
            text = "{service:word} is not blocked for these exempt clients: {clients}"
            draft.notes.append(
                Message.warning("clients_exempt", text, service=service, clients=labels)
            )


def _change_for_good(draft: Draft, added: list[str], removed: list[str]) -> None:
    blocked = [each.lower() for each in draft.get(SERVICES) or ()]
    exempt = [] if draft.is_common else [each.lower() for each in draft.get(EXEMPT) or ()]
    lasting = _inherited(draft, inf)
    present = _inherited(draft, draft.now_s)
    inherited = present | lasting
    for service in removed:
        is_inherited = service in inherited and service not in exempt
        if end_temporary(draft, "service", service) or service in blocked:
            blocked = [each for each in blocked if each != service]
            if is_inherited:
                _warn_still_blocked(draft, service, inherited[service])
        elif is_inherited:
            exempt.append(service)
        else:
            raise _not_blocked(draft, service)
        if any(service in rule.value.blocked_services for rule in draft.layers.periods):
            text = "a schedule still blocks {service:word} at certain hours"
            draft.notes.append(Message.note("service_scheduled", text, service=service))
    for service in added:
        end_temporary(draft, "service", service)
        if not (service in exempt and service in lasting and service in present):
            blocked.append(service)
        exempt = [each for each in exempt if each != service]
    draft.set(SERVICES, list(dict.fromkeys(blocked)) or None)
    if not draft.is_common:
        draft.set(EXEMPT, exempt or None)


def _change_temporarily(
    draft: Draft, added: list[str], removed: list[str], duration_s: int
) -> None:
    layers = draft.layers
    scheduled = (each for period in layers.periods for each in layers.services_of(period))
    blocked = {each.value for each in (*layers.services, *scheduled)}
    for service in removed:
        if service not in blocked:
            raise _not_blocked(draft, service)
        add_temporary(draft, duration_s, "service", service, enabled=False)
    if removed and _is_all_blocked(layers):
        hint = Hint("; see BLOCKING more-time and BLOCK remove all")
        text = "a bedtime or a block of all names still applies"
        draft.notes.append(Message.warning("all_blocked", text, hint))
    # The sections of a nested view include what it has inherited.
    lasting = draft.get(SERVICES) or () if draft.outer else draft.target.blocked_services
    for service in added:
        is_lasting = service in lasting
        add_temporary(draft, duration_s, "service", service, enabled=True, is_lasting=is_lasting)


def _is_all_blocked(layers: Layers) -> bool:
    is_bedtime = any(each.is_active and each.value.block_all for each in layers.periods)
    return is_bedtime or layers.blocks_all_names()


def _not_blocked(draft: Draft, service: str) -> ActionError:
    what = about_target(draft, f"{service} is not among the blocked services of")
    return ActionError.of(Code.NOT_FOUND, what, Hint("SERVICE list shows them."))


def _inherited(draft: Draft, at_s: float) -> dict[str, Section]:
    """Return the services that the layers below the target block for it at the Unix time *at_s*,
    with their layers."""
    if draft.is_common:
        return {}
    view = draft.layers.view if isinstance(draft.target, DeviceRules) else [None, *draft.outer][-1]
    lower = Layers(draft.policy, view, None, at_s)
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
