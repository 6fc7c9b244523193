"""Validates changes of the settings `acme`, from any interface, including UNDO."""

from dataclasses import replace
from functools import partial

from dns_node.cluster.operations.needs import Need, plain
from dns_node.cluster.operations.settings import changed_settings
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.certificates.challenges import ChallengePlaces
from dns_node.features.certificates.state import SETTINGS, effective_section
from dns_node.service.access.refusals import explain_expiry
from dns_node.service.changes.validation import PendingChange, Stage, guard
from dns_node.service.reports.answer import Refused
from dns_node.service.requests.sealed_settings import find_password
from dns_node.wire.rrtypes import TXT


@guard(Stage.NOT_SMALL)
def check_certificate_settings(change: PendingChange) -> Refused | None:
    """Refuse names for which the cluster can't publish challenges, or for which the actor may not.
    Raises InputError."""
    snapshot, changed = change.snapshot, changed_settings(change.edits.operations)
    if SETTINGS.keys().isdisjoint(changed):
        return None
    # Ignore the overrides in this node's file, because other nodes may not have them.
    section = effective_section(snapshot, replace(change.settings, given=()), changed)
    account = section.external_account if changed.get("acme.external_account") else None
    if account and find_password(snapshot, account, change.keys) == "":
        what = "is missing: the authority gives an HMAC key together with the key id."
        raise InputError([Problem("acme.external_account.password", what)])
    if not section.is_enabled and "acme.names" not in changed:
        return None
    places = ChallengePlaces(snapshot, change.settings, section)
    for name in section.ordered_names:
        for apex, owner in places.find(name):
            may = partial(change.actor.may, Need("update", plain(apex), plain(owner), TXT))
            if not may(change.now_ms):
                denial = Message.quoting(
                    "{account:public} has no right to publish the challenge for {name:name}"
                    "{expiry:public}.",
                    account=change.actor.name,
                    name=name,
                    expiry=explain_expiry(change.actor.rules, change.now_ms, may),
                )
                return Refused.because(Code.FORBIDDEN, denial)
    return None
