"""The console commands ACCOUNT, which manages accounts and their tokens, and LOGIN, which prints a
login link for the web page."""

import secrets
from collections.abc import Iterator

from dns_node.config.address import Address
from dns_node.diagnostics.errors import InputError
from dns_node.features.accounts import accounts, actions
from dns_node.features.accounts.accounts import ADMINISTRATOR, NewAccount
from dns_node.features.accounts.logins import LINK_S, Logins
from dns_node.features.accounts.passwords import SALT_OCTETS, hash_password
from dns_node.service.access.rule_warnings import find_rule_warnings
from dns_node.service.access.rules import TEMPLATES, Need, expand_role
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.options import bad_line
from dns_node.service.actions.replies import REFUSED, VerbReply, refused, reply_to
from dns_node.service.actions.verb import (
    INTERACTIVE,
    Invocation,
    Verb,
    as_parse_error,
    if_missing,
    verb,
)
from dns_node.service.changes.request import Actor
from dns_node.service.node import NodeApi
from dns_node.wire.key_names import canonical_key_name

USAGE = "ACCOUNT [name [rules | token | tsig [secret] [rules] | delete]]"
DETAILS = (
    "Without rules it lists the accounts. A new account gets a token, which is shown only once:\n"
    "a program sends it to the HTTP interface. Changing the rules keeps the token; the word\n"
    "token makes another, and the old one is refused from then on.\n"
    "A TSIG key is for transfers and updates, and is named after its account. tsig makes a new\n"
    "one; with ALGORITHM:BASE64, as in dig -y, the account gets one that you have already:\n"
    "  ACCOUNT ns2 tsig allow transfer on example.com\n"
    "  ACCOUNT ns2 tsig hmac-sha256:c2VjcmV0IGJldHdlZW4gdXM= allow transfer\n"
    "The rules are separated by semicolons, or one of these words stands for them:\n"
    f"  {', '.join(name for name, rules in TEMPLATES.items() if '{' not in rules[0])}\n"
    "  zone ZONE            read and change the records of one zone\n"
    "  zone-viewer ZONE     only read one zone\n"
    "  certificates ZONE    only the TXT records at _acme-challenge\n"
    "A rule: allow VERBS [on ZONES] [names NAMES] [types TYPES] [from NETWORKS] [until DATE]\n"
    "  [through INTERFACES] [principals KERBEROS-PRINCIPALS]\n"
    "  allow update on example.com names www.* types A, AAAA from 192.0.2.0/24\n"
    "A rule that begins with deny refuses instead. The first rule that matches decides:\n"
    "  deny update types NS; allow update on example.com"
)


@verb(Verb(USAGE, "list or change accounts, and their tokens", DETAILS, rank=380, is_write=True))
def read_account(text: str, default_ttl_s: int) -> Invocation:
    """Parse the arguments of ACCOUNT: ``[name [rules | token | tsig [secret] [rules] |
    delete]]``."""
    name, _, rest = text.strip().partition(" ")
    name, tsig = canonical_key_name(name), None
    if rest.split(maxsplit=1)[:1] in (["tsig"], ["TSIG"]):
        rest = rest[len("tsig") :].strip()
        secret, _, others = rest.partition(" ")
        tsig, rest = (secret, others) if ":" in secret else ("", rest)
    # A shell passes each rule in quotes.
    rest = rest.replace('"', ";").strip("; ")
    path = {"name": name} if name else {}
    missing = if_missing(f"there is no account {name}; ACCOUNT lists them")
    if rest.lower() == "token":
        return Invocation(
            actions.AccountActions.renew_token,
            path,
            render=_render_saved,
            explain=lambda error, call: missing(error, call) or as_parse_error(error, call),
            is_text_only=True,
        )
    if tsig is None and not rest:
        return Invocation(actions.list_accounts, path, render=_render_list)
    if tsig is None and rest.lower() == "delete":
        return Invocation(actions.delete_account, path, explain=missing)
    try:
        rules = expand_role(rest)
    except InputError:
        raise bad_line(f"usage: {USAGE}.", "HELP ACCOUNT shows examples.") from None
    body = actions.NewAccount(list(rules), tsig=tsig)
    return Invocation(
        actions.AccountActions.put_account,
        path,
        body=body,
        render=_render_saved,
        explain=as_parse_error,
    )


def _render_list(found: actions.Accounts, call: Call) -> Iterator[str]:
    for each in found.accounts:
        yield f"{each.name}  {'; '.join(each.rules)}  (made by {' '.join(each.made_by.split())})"
    if not found.accounts:
        yield "there is no such account" if call.path else "no accounts yet"
    for each in found.accounts:
        yield from (f"warning: {one}" for one in find_rule_warnings(each.rules, each.name))


def _render_saved(saved: actions.AccountSaved, call: Call) -> Iterator[str]:
    name = saved.credentials.name
    yield from filter(None, (saved.credentials.token, saved.tsig_clause, saved.credentials.tsig))
    if saved.keeps_token:
        yield f"the token stays; ACCOUNT {name} token makes a new one"
    yield from reply_to(saved.done, f"ACCOUNT {name}").lines


async def import_account(
    api: NodeApi, logins: Logins, actor: Actor, name: str, password: str, rules: tuple[str, ...]
) -> VerbReply:
    """Create the account *name* with a password carried over from another product, which is exempt
    from the minimum length. Refuse if the account exists with different rules."""
    with api.store.snapshot() as snapshot:
        known = snapshot.account(name)
    if known is not None and known.rules != rules:
        why = f"there is an account {name} with other rules"
        return refused(f"ACCOUNT {name}", f"{why}; delete it first: ACCOUNT {name} delete")
    salt = secrets.token_bytes(SALT_OCTETS)
    hashed = await logins.in_thread(hash_password, password, salt)
    try:
        made = await accounts.make_account(api.store, actor, name, rules, None, hashed)
    except InputError as error:
        return VerbReply(tuple(map(str, error.problems)), REFUSED)
    return reply_to(made.done if isinstance(made, NewAccount) else made, f"ACCOUNT {name}")


def _read_login(text: str, default_ttl_s: int) -> Invocation:
    words = text.split()
    if len(words) > 1:
        raise bad_line("LOGIN takes one account.", "ACCOUNT lists them.")
    return Invocation(path={"name": canonical_key_name(words[0]) if words else ADMINISTRATOR})


_LOGIN = Verb(
    "LOGIN [account]", "print a login link for the web page",
    "It works once, within ten minutes. Without an account it is for admin, who may do\n"
    "everything; the first LOGIN makes that account. People set a password once they are in.",
    rank=390, read=_read_login, is_write=True, interfaces=INTERACTIVE,
)  # fmt: skip


class LoginLinks:
    """Prints links with which people log in to the web page."""

    def __init__(self, logins: Logins):
        self._logins = logins

    @action(right=Need("accounts"), verb=_LOGIN)
    async def login(self, call: Call) -> VerbReply:
        """Print a link with which one browser can log in."""
        places = call.api.launch.node.http_loc
        if not places:
            why = "this node has no HTTP interface; set http_loc in its configuration"
            return refused("LOGIN", why)
        name = call.path["name"]
        with call.api.store.snapshot() as snapshot:
            is_known = snapshot.account(name) is not None
        if not is_known and name != ADMINISTRATOR:
            return refused("LOGIN", f"there is no account {name}; ACCOUNT {name} operator makes it")
        if not is_known:
            rules = TEMPLATES["administrator"]
            made = await accounts.make_account(call.api.store, call.actor, name, rules, None)
            if not isinstance(made, NewAccount):
                return reply_to(made, f"ACCOUNT {name}")
        code = self._logins.make_link(name)
        return VerbReply((
            f"{_base_url(places[0])}/#/login/{code}",
            f"OK the link logs you in as {name}, once, within {LINK_S // 60} minutes",
        ))  # fmt: skip


def _base_url(place: Address) -> str:
    if place.is_wildcard:
        return f"http://localhost:{place.port}"
    return f"{'http' if place.is_loopback else 'https'}://{place}"
