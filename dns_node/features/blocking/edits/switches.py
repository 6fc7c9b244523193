"""Turns safe search and the AAAA filter on and off."""

from typing import Final

from dns_node.config.block_lists import whole_domain
from dns_node.diagnostics.messages import Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.blocking import requests
from dns_node.features.blocking.draft import Draft
from dns_node.features.blocking.edits.higher_layers import NAMES_NOTED
from dns_node.features.blocking.edits.refusals import about_target, read_value
from dns_node.features.blocking.name_checks import check_name
from dns_node.service.actions.errors import ActionError

AAAA_NAMES: Final = "filter_aaaa_names"


def set_safe_search(draft: Draft, wanted: requests.SafeSearch) -> None:
    """Turn safe search on or off, or restore its default."""
    draft.set("safe_search", wanted.enabled)
    if wanted.youtube is not None or (wanted.enabled is None and not draft.is_common):
        draft.set("safe_search_youtube", wanted.youtube)
    _note_other_choices(draft, "safe_search", wanted.enabled)


def set_aaaa_filter(draft: Draft, wanted: requests.AaaaFilter) -> None:
    """Turn the AAAA filter on or off for all names or some domains, or restore its default."""
    if wanted.names:
        _change_domains(draft, wanted)
    else:
        draft.set("filter_aaaa", wanted.enabled)
    _note_other_choices(draft, "filter_aaaa", wanted.enabled)
    if not wanted.enabled and not wanted.names and draft.target.filter_aaaa_names:
        text = "AAAA records are still removed for {domains}"
        domains = ", ".join(draft.target.filter_aaaa_names[:NAMES_NOTED])
        draft.notes.append(Message.warning("aaaa_still_filtered", text, domains=domains))


def _change_domains(draft: Draft, wanted: requests.AaaaFilter) -> None:
    domains = {read_value(whole_domain(), text): text for text in draft.get(AAAA_NAMES) or ()}
    for text in dict.fromkeys(map(str.strip, wanted.names)):
        if wanted.enabled:
            check_name(text)
        domain = read_value(whole_domain(), text)
        if wanted.enabled:
            domains.setdefault(domain, text.lower())
        elif domains.pop(domain, None) is None:
            what = about_target(draft, f"{text} is not among the domains without AAAA records for")
            hint = "A single domain can't be exempted from a wider filter."
            raise ActionError.of(Code.NOT_FOUND, what, hint)
    draft.set(AAAA_NAMES, list(domains.values()) or None)
    is_for_all = any(rule.is_active and rule.value == "." for rule in draft.layers.aaaa_domains)
    if is_for_all and not wanted.enabled:
        text = "AAAA records are still removed for all names"
        draft.notes.append(Message.warning("aaaa_still_filtered", text))


def _note_other_choices(draft: Draft, key: str, is_on: bool | None) -> None:
    if labels := draft.labels(each for each in draft.higher if getattr(each, key) == (not is_on)):
        text = "these clients keep their own choice: {views}"
        draft.notes.append(Message.note("views_keep_choice", text, views=labels))
