"""Imports the rights of secondary servers and update clients, as account rules and
`transfers.rules`."""

import json
import re
import shlex
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import filterfalse
from typing import Final

from dns_node.cluster.operations.needs import is_denial, names_principals
from dns_node.config.cluster_settings import VALUE_CHARACTERS_MAX
from dns_node.config.patterns import matches
from dns_node.config.spellings import unmatched_network_hint
from dns_node.config.transfers_section import TRANSFER_RULE_OCTETS_MAX
from dns_node.diagnostics.errors import InputError
from dns_node.diagnostics.messages import Message
from dns_node.diagnostics.printable import to_copy
from dns_node.features.accounts.accounts import RULES_OCTETS_MAX, check_account
from dns_node.features.accounts.tsig_keys import parse_secret
from dns_node.integrations.importing.checklist import LostRight
from dns_node.integrations.importing.import_state import ImportedRules
from dns_node.integrations.importing.model.configuration import (
    ConfiguredZone,
    Grant,
    OtherConfiguration,
    OtherServer,
)
from dns_node.integrations.importing.node_client import RunningNode, account_word
from dns_node.service.access.rules import TRANSFER_OVER_TLS, known_rules, plain_pattern
from dns_node.transfers.tsig_key import TsigKeyText
from dns_node.wire.key_names import canonical_key_name, is_key_text
from dns_node.wire.names import name_text

SETTING: Final = "transfers.rules"
WIDE_RULE: Final = "wide_rule"
"""The code of the warning about a rule that allows more than the old server."""
RULE_OCTETS_MAX: Final = 900
"""Maximum length of the zone list in one rule."""
SIGNED_REQUESTS: Final = (
    "A signed request has only the rights of its key, not of its address. If a secondary server "
    "at one of these addresses signs its requests, give its key the right to transfer too."
)
_NO_RIGHT: Final = "allow notify on invalid"
"""A rule that allows nothing useful, for a key that only selects a view: every account needs a
rule."""
_VERBS: Final = frozenset({"transfer", "update", "notify"})
_ZONES: Final = re.compile(r" on .*?(?= names | types | from | through | principals |$)")
_LIST: Final = re.compile(r"[^\s,]+(?:, [^\s,]+)+")
_UNSAFE: Final = re.compile(r"""[\s,;"'`$\\]""")
"""Characters that separate words in a rule or are special to a shell. A name containing them could
inject extra rights into a rule, or a command into a line that the operator is meant to paste."""


def rules_by_key(
    zones: Iterable[ConfiguredZone], *, are_all: bool = False
) -> dict[str, tuple[str, ...]]:
    """Return the grants of *zones* as rules (see `access.rules`), keyed by the account name of
    their TSIG key, or '' for unsigned clients. If *are_all* is set, *zones* are all of the
    cluster's zones, and a grant that all of them inherit from the old server's defaults becomes one
    rule without a zone list."""
    zones = list(zones)
    general = {verb for verb in _VERBS if all(verb in zone.inherited for zone in zones)}
    names: dict[tuple[Grant, ...], list[str]] = {}
    for zone in zones:
        for chain in _chains(zone.grants):
            names.setdefault(chain, []).append(name_text(zone.apex)[:-1] or ".")
    found: dict[str, list[str]] = {}
    for chain, apexes in names.items():
        is_general = are_all and chain[0].verb in general and len(apexes) == len(zones) > 1
        found.setdefault(canonical_key_name(chain[0].key), []).extend(
            _rule(grant, part)
            for part in ([[]] if is_general else _parts(apexes))
            for grant in chain
        )
    return {key: tuple(_split_long_rules(key, rules)) for key, rules in found.items()}


def _split_long_rules(name: str, rules: Iterable[str]) -> Iterator[str]:
    """Yield equivalent *rules* that the account *name* ('' for `transfers.rules`) accepts. Only the
    setting limits the length of a rule; a longer rule's longest list is divided between two."""
    for rule in rules:
        lists = list(_LIST.finditer(rule))
        if name or len(rule) <= TRANSFER_RULE_OCTETS_MAX or not lists:
            yield rule
            continue
        longest = max(lists, key=lambda match: len(match[0]))
        items = longest[0].split(", ")
        middle = len(items) // 2
        for half in (items[:middle], items[middle:]):
            shorter = rule[: longest.start()] + ", ".join(half) + rule[longest.end() :]
            yield from _split_long_rules(name, [shorter])


def _chains(grants: Iterable[Grant]) -> Iterator[tuple[Grant, ...]]:
    """Yield *grants* in groups whose order among each other does not matter. The grants of one key
    and verb stay together if one of them denies. Final denials have no effect, and are left out."""
    chains: dict[tuple[str, str], list[Grant]] = {}
    for grant in dict.fromkeys(grants):
        chains.setdefault(_subject(grant), []).append(grant)
    for chain in chains.values():
        while chain and chain[-1].is_denial:
            chain.pop()
        if any(grant.is_denial for grant in chain):
            yield tuple(chain)
        else:
            yield from ((grant,) for grant in chain)


def _subject(grant: Grant) -> tuple[str, str]:
    return canonical_key_name(grant.key), grant.verb


def _parts(names: Sequence[str]) -> Iterator[list[str]]:
    """Yield *names* in groups that fit into one rule."""
    part: list[str] = []
    for name in names:
        if part and sum(len(one) + 2 for one in part) + len(name) > RULE_OCTETS_MAX:
            yield part
            part = []
        part.append(name)
    yield part


def _rule(grant: Grant, zones: Iterable[str]) -> str:
    parts = {"on": zones, "names": grant.names, "types": grant.types, "from": grant.networks}
    parts["principals"] = grant.principals
    if grant.needs_tls and grant.verb == "transfer":
        parts["through"] = (TRANSFER_OVER_TLS,)
    said = (f" {word} {', '.join(values)}" for word, values in parts.items() if values)
    effect = "deny" if grant.is_denial else "allow"
    return f"{effect} {grant.verb}{''.join(said)}"


def notify_entries(zones: Iterable[ConfiguredZone]) -> list[str]:
    """Return the `transfers.notify` entries for the NOTIFY targets of *zones*. A server that is
    notified for every zone gets a single entry; other servers get one entry with ``on ZONE`` per
    zone."""
    zones = list(zones)
    found: dict[OtherServer, list[str]] = {}
    for zone in zones:
        for server in dict.fromkeys(zone.notified):
            found.setdefault(server, []).append(name_text(zone.apex)[:-1] or ".")
    entries = []
    for server, names in found.items():
        text = server.with_port + (f" key {canonical_key_name(server.key)}" if server.key else "")
        is_general = len(names) == len(zones)
        entries += [text] if is_general else [f"{text} on {name}" for name in names]
    return entries


def import_rights(
    node: RunningNode,
    found: OtherConfiguration,
    zones: Sequence[ConfiguredZone],
    imported: ImportedRules,
    *,
    lacks_views: bool = False,
) -> Iterator[str | Message]:
    """Grant in *node* the rights to *zones* that TSIG keys and addresses have in the old
    configuration *found*, and yield the lines to print.

    *imported* describes earlier imports from this source, and is updated. Their rule lists are
    replaced, unless a list was edited here or *zones* lack one of their zones. Other lists only
    gain rules.

    *lacks_views* means that the views could not be created. Keys that belong to a view are then
    skipped, because they would reach the public zones.
    """
    for zone in zones:
        if any(not _is_plain(zone, grant) for grant in zone.grants):
            why = "a name in it has a space or a special character"
            yield LostRight(f"{zone.where}: a right was not taken over: {why}.")
        if zone.grants and _is_restricted(zone):
            name = name_text(zone.apex)
            yield Message.warning(
                "private_zone",
                "{zone} is private, so its rights count only for clients of its views.",
                zone=name,
            )
        if any(map(_loses_tls, zone.grants)):
            yield LostRight(
                f"{zone.where}: a right was not taken over: only transfers can require TLS."
            )
    networks = {each for zone in zones for grant in zone.grants for each in grant.networks}
    if unmatched := sorted(filter(unmatched_network_hint, networks)):
        yield f"Left out of the rules, since no client can match: {', '.join(unmatched[:8])}"
    zones = [replace(zone, grants=tuple(_usable_grants(zone))) for zone in zones]
    are_all = node.zone_names() <= {name_text(zone.apex) for zone in zones}
    rules = rules_by_key(zones, are_all=are_all)
    before, names = _rule_lists(node), {name_text(zone.apex) for zone in zones}
    for name in [name for name, wanted in rules.items() if not _fits(name, wanted)]:
        rules[name], advice = _without_long_lists(name, zones, before.get(name, ()))
        yield from advice
    unedited = [name for name, last in imported.lists.items() if before.get(name) == last]
    known = dict(before)
    for name in unedited if imported.zones <= names and not lacks_views else ():
        wanted = rules.get(name, ())
        known[name] = (list(wanted) or [_NO_RIGHT]) if name else _without_updates(wanted)
        if known[name] != before[name]:
            yield _replace_rules(node, name, known[name])
    yield from _add_rules(node, found, zones, rules, known, lacks_views=lacks_views)
    for name, present in _rule_lists(node).items():
        if name in unedited or (name in rules and not before.get(name)):
            imported.lists[name] = present
        known_general = (*imported.general.get(name, ()), *rules.get(name, ()))
        if general := [rule for rule in present if rule in known_general and _is_general(rule)]:
            imported.general[name] = general
    imported.zones |= names


def _is_restricted(zone: ConfiguredZone) -> bool:
    """Return whether *zone* may be hidden from clients that have a right to it."""
    if not zone.has_public_base:
        return True
    return zone.is_private and any(each.among is not None for each in zone.versions[1:])


def _is_general(rule: str) -> bool:
    return not is_denial(rule) and not _ZONES.search(rule)


def _holder(name: str) -> str:
    return f"the account {name}" if name else SETTING


def _fits(name: str, rules: Sequence[str]) -> bool:
    """Return whether the account *name* ('' for `transfers.rules`) has room for *rules*."""
    if name:
        return len("; ".join(rules)) <= RULES_OCTETS_MAX
    return len(json.dumps(_without_updates(rules))) <= VALUE_CHARACTERS_MAX


def _without_long_lists(
    name: str, zones: Sequence[ConfiguredZone], present: Collection[str]
) -> tuple[tuple[str, ...], list[str]]:
    """Return the rules for the account *name*, which has no room to list its *zones*, and the lines
    to print. A rule for all zones would grant more, so it is used only if it is *present*."""
    wide = rules_by_key((replace(zone, inherited=_VERBS) for zone in zones), are_all=True)[name]
    wide = wide if name else tuple(_without_updates(wide))
    if wide and all(rule in present for rule in wide):
        return wide, []
    lines: list[str] = [
        LostRight(f"Rights of {_holder(name)} not taken over: they name too many single zones.")
    ]
    if not _fits(name, wide):
        lines.append("  Write rules with patterns for these zones, such as: on *.example")
    else:
        command = f"ACCOUNT set {_word(name)} {shlex.quote('; '.join(wide))}"
        if not name:
            command = f"SETTINGS {SETTING} add {shlex.quote(json.dumps(wide))}"
        command = to_copy(f"dns-node ctl {command}")
        lines.append(f"  To grant them for all zones, also for later ones: {command}")
    return (_NO_RIGHT,) if name and not present else (), lines


def confine_rules(
    node: RunningNode, others: Mapping[str, ImportedRules], zones: Sequence[ConfiguredZone]
) -> Iterator[str | Message]:
    """Limit the rules for all zones that came from the sources *others* to the zones that they
    cover now, if *zones* adds new ones that don't inherit the same rule. Update *others*, and yield
    the lines to print."""
    names = {name_text(zone.apex) for zone in zones}
    usable = (replace(zone, grants=tuple(_usable_grants(zone))) for zone in zones)
    own = rules_by_key(usable, are_all=True)
    for source, imported in others.items():
        # Earlier releases did not record `general`.
        made = {name: [*imported.lists.get(name, ()), *imported.general.get(name, ())]
                for name in (*imported.lists, *imported.general)}  # fmt: skip
        if not any(_is_general(rule) for rules in made.values() for rule in rules):
            continue
        covered = node.zone_names() | imported.zones
        if names <= covered:
            continue
        plain = sorted(name[:-1] or "." for name in covered if not _UNSAFE.search(name))
        for name, present in _rule_lists(node).items():
            wide = [rule for rule in present if rule in made.get(name, ()) and _is_general(rule)]
            # A key of the same name is the same key only if this is a copy of that server.
            shared = own.get(name, ()) if not name or imported.zones <= names else ()
            if not any(map(is_denial, shared)):
                wide = [rule for rule in wide if rule not in shared]
            if not wide:
                continue
            rules = [
                each
                for rule in present
                for each in (_with_zones(rule, plain) if rule in wide else [rule])
            ]
            rules = list(_split_long_rules(name, rules))
            if not _fits(name, rules):
                what = f"these rules of {_holder(name)}, from {source}, also cover the new zones"
                yield Message.warning(
                    WIDE_RULE, "{what}: {rules}", what=what, rules="; ".join(wide)
                )
                yield "  They cover too many zones to list them. Put a deny rule before them."
                continue
            yield f"The rules from {source} no longer cover new zones."
            yield _replace_rules(node, name, rules)
            if imported.lists.get(name) == present:
                imported.lists[name] = rules


def _with_zones(rule: str, zones: Sequence[str]) -> Iterator[str]:
    """Yield rules that limit *rule*, which has one verb and no zone list, to *zones*."""
    effect, verb, *conditions = rule.split(" ")
    return (" ".join((effect, verb, "on", ", ".join(part), *conditions)) for part in _parts(zones))


def _rule_lists(node: RunningNode) -> dict[str, list[str]]:
    return {"": list(node.setting(SETTING).value), **node.accounts()}


def _replace_rules(node: RunningNode, name: str, rules: list[str]) -> str:
    """Store the *rules* of the account *name* ('' for `transfers.rules`); return a report line."""
    if not name:
        node.put_setting(SETTING, rules)
    elif node.is_dry_run:
        check_account(name, tuple(rules))
    else:
        node.put_rules(name, rules)
    return f"New rules of {name or SETTING}: {'; '.join(rules) or 'none'}"


def _without_updates(rules: Iterable[str]) -> list[str]:
    return [rule for rule in rules if not rule.startswith(("allow update", "deny update"))]


def _add_rules(
    node: RunningNode,
    found: OtherConfiguration,
    zones: Sequence[ConfiguredZone],
    rules: dict[str, tuple[str, ...]],
    known: dict[str, list[str]],
    *,
    lacks_views: bool,
) -> Iterator[str | Message]:
    """Add those *rules* that the *known* lists lack, and yield the lines to print."""
    rules = dict(rules)
    of_views = [key for view in found.views for key in view.clients.keys if is_key_text(key)]
    keys = {canonical_key_name(key.name): key for key in found.keys}
    for name in ("", *keys):
        present = known.get(name, ())
        for rule in _surplus_rules(present, rules.get(name, ()), zones):
            what = f"{_holder(name)} keeps a rule that may allow more than the old server"
            yield Message.warning(WIDE_RULE, "{what}: {rules}", what=what, rules=rule)
    lines = list(_import_address_rules(node, rules.pop("", ()), known[""]))
    yield from lines
    if lines and keys:
        yield SIGNED_REQUESTS
    rules |= {key: (_NO_RIGHT,) for key in of_views if key not in rules and key not in known}
    for name in of_views if lacks_views else ():
        if rules.pop(name, None):
            yield LostRight(
                f"Key {name} not taken over: without its view, it would reach the public zones."
            )
    for name, wanted in rules.items():
        before = known.get(name, ())
        if new := _new_rules(wanted, before):
            all_rules = _merge(before, new)
            yield _import_key(node, name, keys.get(name), all_rules, is_known=name in known)


def _loses_tls(grant: Grant) -> bool:
    """Return whether *grant* allows something only over TLS that a rule can't restrict to TLS."""
    return grant.needs_tls and not grant.is_denial and grant.verb != "transfer"


def _usable_grants(zone: ConfiguredZone) -> Iterator[Grant]:
    """Yield the grants of *zone* that rules can express. A denial that they can't express takes
    the later grants of its key and verb with it."""
    closed = set()
    for grant in zone.grants:
        if not _is_plain(zone, grant):
            if grant.is_denial:
                closed.add(_subject(grant))
        elif _subject(grant) not in closed and not _loses_tls(grant):
            networks = tuple(filterfalse(unmatched_network_hint, grant.networks))
            if networks or not grant.networks:
                yield replace(grant, networks=networks)


def _surplus_rules(
    present: Collection[str], wanted: Collection[str], zones: Sequence[ConfiguredZone]
) -> Iterator[str]:
    """Yield the *present* rules that allow something in one of *zones* for which the *wanted* rules
    have no counterpart."""
    names = {plain_pattern(name_text(zone.apex)) for zone in zones}
    # An older form of a wanted rule would stay ahead of the denials.
    denials = set(filter(is_denial, wanted))
    given: dict[str, set[str]] = {}
    for rule in known_rules(tuple(wanted)):
        if not denials or {rule.text, *denials} <= set(present):
            given.setdefault(_ZONES.sub("", rule.text), set()).update(rule.zones or names)
    for rule in known_rules(tuple(present)):
        others = names - given.get(_ZONES.sub("", rule.text), set())
        patterns = rule.zones or ("*",)
        if not rule.is_denial and any(matches(one, name) for one in patterns for name in others):
            yield rule.text


def _merge(before: Iterable[str], new: Sequence[str]) -> tuple[str, ...]:
    """Return the rules *before*, then the *new* ones. An allowing rule that is in both moves to its
    new place, behind the denials that restrict it."""
    return *(rule for rule in before if is_denial(rule) or rule not in new), *new


def _is_plain(zone: ConfiguredZone, grant: Grant) -> bool:
    """Return whether *grant* and the name of *zone* are safe to put into a rule: they contain no
    separators or shell characters."""
    words = name_text(zone.apex), *grant.names, *grant.types, *grant.networks
    # The names of computer accounts end with a dollar sign; commands quote their rules.
    words += tuple(each.replace("$@", "@") for each in grant.principals)
    is_key_plain = not grant.key or is_key_text(canonical_key_name(grant.key))
    return is_key_plain and not any(map(_UNSAFE.search, words))


def _new_rules(wanted: Sequence[str], known: Collection[str]) -> list[str]:
    """Return the *wanted* rules that the *known* rules don't cover. A rule is covered by an
    identical rule, or by the same rule without a zone list. With a denial, order matters: all
    rules are returned unless they are known in this order."""
    if any(map(is_denial, wanted)):
        remaining = iter(known)
        return [] if all(rule in remaining for rule in wanted) else list(wanted)
    return [rule for rule in wanted if rule not in known and _ZONES.sub("", rule) not in known]


def _import_key(
    node: RunningNode,
    name: str,
    key: TsigKeyText | None,
    rules: tuple[str, ...],
    *,
    is_known: bool,
) -> str:
    """Create the account *name* with the TSIG *key* and *rules*; return a line that reports the
    result. An account for Kerberos principals has no key."""
    text, why = "; ".join(rules), ""
    if key is None and any(map(names_principals, rules)):
        return _import_principals(node, name, rules, is_known=is_known)
    if is_known:
        why = "there is an account of this name with other rules; "
        why += to_copy(f"dns-node ctl ACCOUNT set {_word(name)} {_quoted(text)}")
        why += " adds the imported ones"
    elif key is None:
        why = "the configuration does not have its secret"
    elif _UNSAFE.search(f"{key.algorithm}{key.secret}"):
        why = "its secret is not in Base64"
    elif len(text) > RULES_OCTETS_MAX:
        why = "it has rights to too many single zones; make the account yourself, with a pattern"
    else:
        try:
            check_account(name, rules)
            shared = parse_secret(f"{key.algorithm}:{key.secret}")
            text += "".join(f". Warning: {each}" for each in shared.warnings)
            if not node.is_dry_run:
                node.put_account(name, key, rules)
        except InputError as error:
            why = " ".join(map(str, error.problems)).rstrip(".")
    return LostRight(f"Key {name} not taken over: {why}.") if why else f"Key {name} may: {text}"


def _word(name: str) -> str:
    return shlex.quote(account_word(name))


def _quoted(rules: str) -> str:
    return shlex.quote(rules) if "$" in rules else f'"{rules}"'


def _import_principals(
    node: RunningNode, name: str, rules: tuple[str, ...], *, is_known: bool
) -> str:
    """Create the account *name* with *rules* for principals; return a line about the result."""
    text, refused = "; ".join(rules), "Rules for Kerberos not taken over"
    if is_known:
        command = to_copy(f"dns-node ctl ACCOUNT set {_word(name)} {_quoted(text)}")
        return LostRight(
            f"{refused}: the account {name} has other rules; {command} adds the imported ones."
        )
    try:
        check_account(name, rules)
        if not node.is_dry_run:
            node.put_rules(name, rules)
    except InputError as error:
        return LostRight(f"{refused}: {' '.join(map(str, error.problems))}")
    return f"Kerberos principals may, by the account {name}: {text}"


def _import_address_rules(
    node: RunningNode, rules: Sequence[str], before: Sequence[str]
) -> Iterator[str]:
    """Add the address-based *rules* to `transfers.rules`, and yield the lines to print. Update
    rules are skipped, because source addresses can be spoofed."""
    wanted = _without_updates(rules)
    new = _new_rules(wanted, before)
    if new:
        node.put_setting(SETTING, list(_merge(before, new)))
    yield from (f"Without a key: {rule}" for rule in new)
    if updates := "; ".join(rule for rule in rules if rule not in wanted):
        yield LostRight(f"Not taken over, since it needs no key: {updates}")
        command = to_copy(f'dns-node ctl ACCOUNT add NAME tsig "{updates}"')
        yield f"  Give the client a key: {command}"
