"""Turns safe search and the AAAA filter on and off."""

from typing import Final

from dns_node.config.block_lists import whole_domain
from dns_node.diagnostics.messages import Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.blocking import requests
from dns_node.features.blocking.draft import Draft
from dns_node.features.blocking.edits.higher_layers import NAMES_NOTED, choice_of
from dns_node.features.blocking.edits.refusals import about_target, read_value, require
from dns_node.features.blocking.edits.temporary import add_temporary, end_temporary
from dns_node.features.blocking.name_checks import check_name
from dns_node.service.actions.errors import ActionError

AAAA_NAMES: Final = "filter_aaaa_names"


def set_safe_search(draft: Draft, wanted: requests.SafeSearch) -> None:
    """Turn safe search on or off, or restore its default."""
    _set_switch(draft, "safe_search", wanted.enabled, wanted.duration_s)
    if wanted.youtube is not None or (wanted.enabled is None and not draft.is_common):
        _set_switch(draft, "safe_search_youtube", wanted.youtube, wanted.duration_s)
    _note_other_choices(draft, "safe_search", wanted.enabled)


def set_aaaa_filter(draft: Draft, wanted: requests.AaaaFilter) -> None:
    """Turn the AAAA filter on or off for all names or some domains, or restore its default."""
    if wanted.names:
        _change_domains(draft, wanted)
    else:
        _set_switch(draft, "filter_aaaa", wanted.enabled, wanted.duration_s)
    _note_other_choices(draft, "filter_aaaa", wanted.enabled)
    if not wanted.enabled and not wanted.names and draft.target.filter_aaaa_names:
        text = "AAAA records are still removed for {domains}"
        domains = ", ".join(draft.target.filter_aaaa_names[:NAMES_NOTED])
        draft.notes.append(Message.warning("aaaa_still_filtered", text, domains=domains))


def _set_switch(draft: Draft, key: str, is_on: bool | None, duration_s: int | None) -> None:
    if duration_s is None:
        end_temporary(draft, key)
        draft.set(key, is_on)
        return
    require(is_on is not None, "A temporary rule is either on or off.")
    is_lasting = not draft.outer and getattr(draft.target, key) == is_on
    add_temporary(draft, duration_s, key, enabled=bool(is_on), is_lasting=is_lasting)


def _change_domains(draft: Draft, wanted: requests.AaaaFilter) -> None:
    domains = {read_value(whole_domain(), text): text for text in draft.get(AAAA_NAMES) or ()}
    for text in dict.fromkeys(map(str.strip, wanted.names)):
        if wanted.enabled:
            check_name(text)
        domain = read_value(whole_domain(), text)
        is_known = domain in domains or choice_of(draft, draft.target, "filter_aaaa", domain)
        if not (wanted.enabled or is_known):
            what = about_target(draft, f"{text} is not among the domains without AAAA records for")
            hint = "A single domain can't be exempted from a wider filter."
            raise ActionError.of(Code.NOT_FOUND, what, hint)
        if wanted.duration_s is not None:
            is_on = bool(wanted.enabled)
            is_lasting = is_on and domain in domains
            add_temporary(
                draft,
                wanted.duration_s,
                "filter_aaaa",
                domain,
                enabled=is_on,
                is_lasting=is_lasting,
            )
            continue
        end_temporary(draft, "filter_aaaa", domain)
        if wanted.enabled:
            domains.setdefault(domain, text.lower())
        else:
            domains.pop(domain, None)
    if wanted.duration_s is None:
        draft.set(AAAA_NAMES, list(domains.values()) or None)
    is_for_all = any(rule.is_active and rule.value == "." for rule in draft.layers.aaaa_domains)
    if is_for_all and not wanted.enabled:
        text = "AAAA records are still removed for all names"
        draft.notes.append(Message.warning("aaaa_still_filtered", text))


def _note_other_choices(draft: Draft, key: str, is_on: bool | None) -> None:
    if labels := draft.labels(each for each in draft.higher if getattr(each, key) == (not is_on)):
        text = "these clients keep their own choice: {views}"
        draft.notes.append(Message.note("views_keep_choice", text, views=labels))
