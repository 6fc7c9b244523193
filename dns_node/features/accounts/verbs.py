"""The console commands ACCOUNT, which manages accounts and their tokens, and LOGIN, which prints a
login link for the web page."""

import re
from collections.abc import Awaitable, Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from typing import Annotated, Final

from msgspec import structs

from dns_node.config.address import Address
from dns_node.config.durations import parse_duration
from dns_node.config.image import is_in_docker
from dns_node.config.nodes import NodeSettings
from dns_node.diagnostics.errors import InputError, StoreError
from dns_node.diagnostics.messages import warning_line
from dns_node.diagnostics.printable import counted
from dns_node.diagnostics.suggestions import did_you_mean, nearest
from dns_node.features.accounts import accounts, actions
from dns_node.features.accounts.accounts import ADMINISTRATOR, NewAccount
from dns_node.features.accounts.actions import AccountActions
from dns_node.features.accounts.links import LINK_S, LINK_S_MAX, LinkOptions, Links
from dns_node.features.accounts.passwords import SALT_OCTETS, hash_password
from dns_node.features.accounts.tsig_keys import MD5
from dns_node.service.access.rule_warnings import find_rule_warnings
from dns_node.service.access.rules import (
    DAY_S,
    INTERFACES,
    TEMPLATES,
    VERBS,
    Need,
    expand_role,
    known_rules,
    role_parameter,
)
from dns_node.service.actions.action import action
from dns_node.service.actions.arguments import TYPE_NAMES, zone_names
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.grammar import Completing, Kind, Remainder, form
from dns_node.service.actions.options import DRY_RUN, NAMES, bad_line
from dns_node.service.actions.replies import REFUSED, Detail, VerbReply, refused, reply_to
from dns_node.service.actions.results import options_of
from dns_node.service.actions.tokens import Word, quote
from dns_node.service.actions.verb import (
    INTERACTIVE,
    Invocation,
    Topic,
    Verb,
    as_parse_error,
    if_missing,
)
from dns_node.service.local_networks import NetworkReader
from dns_node.service.node import NodeApi
from dns_node.service.requests.request import Actor
from dns_node.system.threads import run_in_pool
from dns_node.wire.account_names import account_name, display_name

ACCOUNT: Final = Verb(
    "ACCOUNT",
    "list or change accounts, their tokens and TSIG keys",
    "A new account gets a token for the HTTP interface, which is shown only once. A TSIG key is "
    "for transfers and updates, and is named after its account. To use a key that you have "
    "already, give its SECRET as ALGORITHM:BASE64. For a client that needs the obsolete "
    "hmac-md5, write that word as the SECRET.\n\n"
    "RULES are separated by semicolons, or one of these roles stands for them:\n\n"
    f"  {', '.join(name for name, rules in TEMPLATES.items() if '{' not in rules[0])}\n"
    "  device-pauser DEVICE only pause blocking for one device\n"
    "  zone ZONE            read and change the records of one zone\n"
    "  zone-viewer ZONE     only read one zone\n"
    "  certificates ZONE    only the TXT records at _acme-challenge\n\n"
    "The first rule that matches decides. A rule has this form:\n\n"
    "  allow|deny VERBS [on ZONES] [names NAMES] [types TYPES] [from NETWORKS]\n"
    "    [until DATE] [through INTERFACES] [principals KERBEROS-PRINCIPALS]\n"
    "  allow pause devices DEVICES\n\n"
    f"The VERBS are all, {', '.join(VERBS)}.",
    rank=380,
    topic=Topic.ACCESS,
)
_KEY_OPTIONS: Final = tuple(name for name in NAMES if name != "operation")
_SUBCOMMANDS: Final = ("list", "show", "add", "remove", "set", "delete", "create")
_MISPLACED: Final = {
    "for": "To limit a rule in time, end it with: until 2027-01-31",
    "force": "ACCOUNT needs no force.",
    "password": "People set their own password, with a link from: LOGIN NAME reset",
    "rename": "An account can't be renamed; add another, and remove this one.",
    "token": "For a new token, write: ACCOUNT set NAME token",
    "tsig": "For a TSIG key, write: ACCOUNT add NAME tsig RULES",
}
"""Hints for words that people write in the place of a name or among the rules."""
_FIRST_WORDS: Final = (*TEMPLATES, "allow", "deny")
_ROLES: Final = [f"{name} {role_parameter(name).upper()}".strip() for name in TEMPLATES]
_ROLES_HINT: Final = f"Write a role ({', '.join(_ROLES)}), or rules as HELP ACCOUNT explains."
_CLAUSES: Final = ("on", "names", "types", "from", "until", "through", "principals")


def _account_names(context: Completing) -> list[str]:
    with context.api.store.snapshot() as snapshot:
        return [display_name(name) for name, _ in snapshot.accounts()]


def _shown(name: str) -> str:
    """Return the stored *name* as people type it on the console."""
    return quote(display_name(name))


def _read_new_name(text: str) -> str:
    if text.lower() in ("tsig", "allow", "deny"):
        raise bad_line(f'the name of the account is missing before "{text}".')
    return account_name(text)


def _read_secret(text: str) -> str:
    if text.lower() != MD5 and (":" not in text or " " in text):
        raise bad_line("a TSIG secret is written as ALGORITHM:BASE64.")
    return text


def _join_rules(words: Sequence[Word]) -> str:
    """Return *words* as one text. Several words in quotes are a rule of their own."""
    texts = (f";{each.text};" if len(each.text.split()) > 1 else each.text for each in words)
    return " ".join(texts).replace('"', ";").strip("; ")


def _complete_rules(context: Completing) -> Iterable[str]:
    words = " ".join(context.words).rpartition(";")[2].lower().split()
    if not words:
        return ("allow", "deny") if context.words else _FIRST_WORDS
    if words[0] in TEMPLATES:
        return zone_names(context) if role_parameter(words[-1]) == "zone" else ()
    if len(words) > 1 and words[-1] not in _CLAUSES and not words[-1].endswith(","):
        return (each for each in _CLAUSES if each not in words)
    values: dict[str, Iterable[str]] = {
        "": ("all", *VERBS),
        "on": zone_names(context),
        "types": TYPE_NAMES,
        "through": INTERFACES,
    }
    return values.get(next((each for each in reversed(words) if each in _CLAUSES), ""), ())


Account = Annotated[str, Kind("NAME", account_name, _account_names)]
NewName = Annotated[str, Kind("NAME", _read_new_name)]
Secret = Annotated[str, Kind("SECRET", _read_secret)]
Rules = Annotated[str, Remainder(_join_rules, _complete_rules, hint=_ROLES_HINT)]


@form(ACCOUNT, "list", "list the accounts and their rules", example="ACCOUNT list", also=("", "ls"))
def list_accounts() -> Invocation:
    return Invocation(actions.list_accounts, render=_render_list)


@form(
    ACCOUNT,
    "show NAME",
    "show an account's rules and kinds of credentials",
    example="ACCOUNT show anna",
    also=("NAME",),
)
def show_account(name: Account) -> Invocation:
    return Invocation(actions.show_account, {"name": name}, render=_render_one, explain=_explain)


@form(
    ACCOUNT,
    "add NAME RULES",
    "create an account with a token",
    example=(
        "ACCOUNT add anna operator",
        "ACCOUNT add web allow read, update on example.com types A, AAAA",
    ),
    also=("create|new NAME RULES",),
    writes=NAMES,
)
def add_account(name: NewName, rules: Rules) -> Invocation:
    return _save(AccountActions.add_account, name, rules)


@form(
    ACCOUNT,
    "add NAME tsig [SECRET] RULES",
    "create an account with a TSIG key",
    example="ACCOUNT add ns2 tsig allow transfer on example.com",
    also=("create|new NAME tsig [SECRET] RULES",),
    writes=_KEY_OPTIONS,
)
def add_key(name: NewName, rules: Rules, secret: Secret = "") -> Invocation:
    # RULES is required, so it gets a secret that ends the line.
    if rules.lower().startswith("hmac-") and " " not in rules:
        hint = "Add what the key may do, such as: allow transfer on example.com"
        raise bad_line("the rules are missing after the secret.", hint)
    return _save(AccountActions.add_account, name, rules, secret)


@form(
    ACCOUNT,
    "remove NAME",
    "delete an account with its token and key",
    example="ACCOUNT remove anna",
    also=("delete|del|rm NAME", "NAME delete|remove|del|rm"),
    writes=NAMES,
)
def remove_account(name: Account) -> Invocation:
    return Invocation(
        actions.delete_account, {"name": name}, render=_render_deleted, explain=_explain
    )


@form(
    ACCOUNT,
    "set NAME RULES",
    "replace all rules of an account; its token and key stay",
    example="ACCOUNT set anna zone example.com",
    writes=NAMES,
)
def set_rules(name: Account, rules: Rules) -> Invocation:
    return _save(AccountActions.set_account, name, rules)


@form(
    ACCOUNT,
    "set NAME token",
    "replace the token of an account; each may replace its own",
    example="ACCOUNT set anna token",
    also=("NAME token",),
    writes=NAMES,
)
def set_token(name: Account) -> Invocation:
    return Invocation(
        AccountActions.renew_token,
        {"name": name},
        render=_render_saved,
        explain=_explain,
        is_text_only=True,
    )


@form(
    ACCOUNT,
    "set NAME tsig [SECRET] [RULES]",
    "replace the TSIG key of an account",
    example="ACCOUNT set ns2 tsig",
    writes=_KEY_OPTIONS,
)
def set_key(name: Account, secret: Secret = "", rules: Rules = "") -> Invocation:
    return _save(AccountActions.set_account, name, rules, secret)


@form(ACCOUNT, "NAME RULES", writes=NAMES)
def put_rules(name: Account, rules: Rules) -> Invocation:
    near = nearest(name, _SUBCOMMANDS, 0.8)
    hint = f"Did you mean ACCOUNT {near}?" if near else _MISPLACED.get(name)
    if hint and _first_word(rules) not in _FIRST_WORDS:
        raise bad_line(f'"{name}" is not a form of ACCOUNT.', hint)
    invocation = _save(AccountActions.put_account, name, rules)
    if not near or name in _SUBCOMMANDS:
        return invocation
    # Scripts read the token from the first line, so the warning has to follow it.
    warning = warning_line(f'"{name}" is taken for the name of an account. {hint}')
    return structs.replace(invocation, render=partial(_render_saved, warning=warning))


@form(ACCOUNT, "NAME tsig [SECRET] [RULES]", writes=_KEY_OPTIONS)
def put_key(name: Account, secret: Secret = "", rules: Rules = "") -> Invocation:
    return _save(AccountActions.put_account, name, rules, secret)


def _save(
    run: Callable[..., Awaitable[actions.AccountSaved]],
    name: str,
    rules: str,
    secret: str | None = None,
) -> Invocation:
    body = actions.NewAccount(list(_expand(rules)), tsig=secret)
    return Invocation(run, {"name": name}, body=body, render=_render_saved, explain=_explain)


def _expand(rules: str) -> tuple[str, ...]:
    """Return the single rules in *rules*, which may be a role. Raises InputError."""
    first = _first_word(rules)
    if not first or first in _FIRST_WORDS:
        expanded = expand_role(rules)
        _refuse_stray_words(expanded)
        return expanded
    if first in _MISPLACED or "=" in first.partition(":")[0]:
        hint = _MISPLACED.get(first, "Write the role alone, as in: ACCOUNT add anna viewer")
        raise bad_line(f'"{first.partition("=")[0][:40]}" is unexpected.', hint)
    if first.startswith("hmac-"):
        hint = "Write: ACCOUNT add NAME tsig ALGORITHM:BASE64 RULES"
        raise bad_line("a TSIG secret goes between the word tsig and the rules.", hint)
    near = [each for each in _FIRST_WORDS if each.startswith(first)]
    near += [f"allow {first}"] if first in ("all", *VERBS) else []
    near += filter(None, [nearest(first, _FIRST_WORDS)])
    hint = "HELP ACCOUNT shows the forms, roles and rules."
    raise bad_line(
        f'"{first[:40]}" is neither a role nor the start of a rule.',
        f"Did you mean {near[0]}? {hint}" if near else hint,
    )


def _first_word(rules: str) -> str:
    return re.split(r"[\s,;]", rules)[0].lower()


def _refuse_stray_words(rules: tuple[str, ...]) -> None:
    """Raise InputError for a misplaced word that would become one more zone of a rule. A zone of
    that name can be written with a final dot."""
    for rule in known_rules(rules):
        for word in rule.text.lower().split():
            if word in rule.zones[1:] and (word in _MISPLACED or "=" in word):
                hint = _MISPLACED.get(word, "HELP ACCOUNT shows the parts of a rule.")
                raise bad_line(f'"{word[:40]}" is unexpected after the zones.', hint)


def _explain(error: Exception, call: Call) -> VerbReply | None:
    name, near = _shown(call.path["name"]), ""
    with suppress(StoreError), call.api.store.snapshot() as snapshot:
        near = did_you_mean(name, (_shown(each) for each, _ in snapshot.accounts()))
    hint = f". {near}" if near else "; ACCOUNT lists them"
    missing = if_missing(f"there is no account {name}{hint}")
    return missing(error, call) or as_parse_error(error, call)


def _render_one(found: actions.Accounts, call: Call) -> Iterator[str]:
    yield from _render_list(found, call)
    for each in found.accounts:
        kinds = {
            "token": each.has_token,
            "TSIG key": each.has_tsig,
            "password": each.has_password,
            "one-time passwords": each.has_totp,
            "identity provider": each.has_provider,
        }
        yield f"credentials: {', '.join(kind for kind in kinds if kinds[kind]) or 'none'}"


def _render_list(found: actions.Accounts, call: Call) -> Iterator[str]:
    for each in found.accounts:
        made_by = " ".join(map(display_name, each.made_by.split()))
        yield f"{_shown(each.name)}  {'; '.join(each.rules)}  (made by {made_by})"
    if not found.accounts:
        yield "no accounts yet"
    for each in found.accounts:
        yield from (warning_line(one) for one in find_rule_warnings(each.rules, each.display_name))


def _render_saved(saved: actions.AccountSaved, call: Call, warning: str = "") -> Iterator[str]:
    name = _shown(saved.credentials.name)
    yield from filter(None, (saved.credentials.token, saved.tsig_clause, saved.credentials.tsig))
    if saved.keeps_token:
        yield f"the token stays; ACCOUNT set {name} token makes a new one"
    yield from map(Detail, filter(None, (*saved.effects, warning)))
    yield from (Detail(warning_line(each)) for each in saved.credentials.warnings)
    yield from reply_to(saved.done, f"ACCOUNT {name}", options_of(call)).lines


def _render_deleted(deleted: actions.AccountDeleted, call: Call) -> Iterator[str]:
    name, options = _shown(call.path["name"]), options_of(call)
    what = "would remove" if options.is_dry_run else "removed"
    yield Detail(f"{what} the account {name} with the rules: {'; '.join(deleted.rules)}")
    yield from reply_to(deleted.done, f"ACCOUNT {name}", options).lines


async def import_account(
    api: NodeApi, actor: Actor, name: str, password: str, rules: tuple[str, ...]
) -> VerbReply:
    """Create the account *name* with a password carried over from another product, which is exempt
    from the minimum length. Refuse if the account exists with different rules."""
    with api.store.snapshot() as snapshot:
        known = snapshot.account(name)
    if known is not None and known.rules != rules:
        why = f"there is an account {name} with other rules"
        return refused(f"ACCOUNT {name}", f"{why}; delete it first: ACCOUNT remove {name}")
    salt = api.rng.randbytes(SALT_OCTETS)
    hashed = await run_in_pool(api.reactor, hash_password, password, salt)
    try:
        made = await accounts.make_account(api.store, actor, name, rules, None, hashed, rng=api.rng)
    except InputError as error:
        return VerbReply(tuple(map(str, error.problems)), REFUSED)
    return reply_to(made.done if isinstance(made, NewAccount) else made, f"ACCOUNT {name}")


LOGIN: Final = Verb(
    "LOGIN",
    "print a login link for the web page",
    "The link works once, within ten minutes. Without an account it is for admin, who may do "
    "everything; the first LOGIN makes that account. People set a password once they are in.\n\n"
    "An invitation or a reset link can last up to 30 days, and works on every voter. Using a reset "
    "link ends the account's other logins. With totp, it also turns off one-time passwords.",
    rank=390,
    topic=Topic.ACCESS,
    interfaces=INTERACTIVE,
)


@form(LOGIN, "[ACCOUNT]", "print a link that logs you in", example="LOGIN anna", writes=(DRY_RUN,))
def print_link(account: Account = ADMINISTRATOR) -> Invocation:
    return Invocation(LoginLinks.login, {"name": account}, query=LinkOptions())


def _read_lifetime(text: str) -> int:
    lifetime_s = parse_duration(text)
    if not lifetime_s or lifetime_s > LINK_S_MAX:
        raise bad_line(f"a link lasts up to {_lifetime_text(LINK_S_MAX)}.", "For example: for 3d")
    return lifetime_s


def _lifetime_text(lifetime_s: int) -> str:
    for unit, unit_s in (("day", DAY_S), ("hour", 3600), ("minute", 60)):
        if lifetime_s % unit_s == 0:
            return counted(lifetime_s // unit_s, unit)
    return counted(lifetime_s, "second")


Lifetime = Annotated[int, Kind("TIME", _read_lifetime, lambda _: ("1h", "1d", "7d"))]


@form(
    LOGIN,
    "ACCOUNT for TIME",
    "print an invitation that lasts longer",
    example="LOGIN anna for 3d",
    writes=(DRY_RUN,),
)
def print_invitation(account: Account, time: Lifetime) -> Invocation:
    return Invocation(LoginLinks.login, {"name": account}, query=LinkOptions(time))


@form(
    LOGIN,
    "ACCOUNT reset [totp] [for TIME]",
    "print a link that resets a forgotten password",
    example="LOGIN anna reset",
    writes=(DRY_RUN,),
)
def print_reset_link(account: Account, totp: bool = False, time: Lifetime = LINK_S) -> Invocation:
    wanted = LinkOptions(time, reset_password=True, reset_totp=totp)
    return Invocation(LoginLinks.login, {"name": account}, query=wanted)


class LoginLinks:
    """Prints links with which people log in to the web page."""

    def __init__(self, links: Links, networks: NetworkReader):
        self._links, self._networks = links, networks

    @action(right=Need("accounts"))
    async def login(self, call: Call[LinkOptions]) -> VerbReply:
        """Print a link with which one browser can log in."""
        if not call.api.launch.node.http_loc:
            why = "this node has no HTTP interface (http_loc). SETUP page shows how to turn it on"
            return refused("LOGIN", why)
        name, is_reset = call.path["name"], call.query.reset_password
        shown = _shown(name)
        with call.api.store.snapshot() as snapshot:
            row = snapshot.account(name)
        if row is None and (name != ADMINISTRATOR or is_reset):
            with call.api.store.snapshot() as snapshot:
                names = [_shown(each) for each, _ in snapshot.accounts()]
            hint = did_you_mean(shown, names) or f"ACCOUNT add {shown} ROLE creates it."
            return refused("LOGIN", f"There is no account {shown}. {hint}")
        if options_of(call).is_dry_run:
            accounts.require_local(name, row)
            who = shown if row else f"a new account {name} that may do everything"
            return VerbReply((f"OK would print a link for {who} (dry run: nothing was changed)",))
        if row is None:
            rules = TEMPLATES["administrator"]
            made = await accounts.make_account(
                call.api.store, call.actor, name, rules, None, rng=call.api.rng
            )
            if not isinstance(made, NewAccount):
                return reply_to(made, f"ACCOUNT {name}")
        issued = await self._links.make_link(call)
        screen, effect = (
            ("reset", "sets a password for") if is_reset else ("login", "logs you in as")
        )
        origin, path = call.api.settings.http.public_origin, f"/#/{screen}/{issued.link}"
        lines = [origin + path] if origin else await self._link_lines(call.api.launch.node, path)
        if is_reset and row is not None and row.has_totp and not call.query.reset_totp:
            hint = f"If its device is lost, write: LOGIN {shown} reset totp"
            lines.append(Detail(f"the link asks for the one-time password. {hint}"))
        if is_reset and row is not None and row.token_hash:
            lines.append(Detail(f"the token stays; ACCOUNT set {shown} token makes a new one"))
        lifetime = _lifetime_text(issued.valid_s)
        return VerbReply((*lines, f"OK the link {effect} {shown}, once, within {lifetime}"))

    async def _link_lines(self, node: NodeSettings, path: str) -> list[str]:
        """Return the link to *path*, and for a container also the link for other machines."""
        place = node.http_loc[0]
        lines = [place.base_url + path]
        if place.is_wildcard and is_in_docker():
            lan = await self._networks.read()
            hosts = [] if lan.is_behind_host else lan.addresses
            if not (node.raft_loc.is_loopback or node.raft_loc.is_name):
                hosts.append(node.raft_loc.host)
            outside = Address(hosts[0] if hosts else "HOST", place.port)
            condition = f", if port {place.port} is published" if lan.is_behind_host else ""
            lines.append(f"From another machine{condition}: https://{outside}{path}")
        return lines
