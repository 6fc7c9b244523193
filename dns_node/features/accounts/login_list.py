"""The actions and the verb LOGINS, with which people see and end their logins."""

from collections.abc import Iterator
from contextlib import suppress
from typing import Annotated, Final

from msgspec import Meta, Struct, structs

from dns_node.config.schedules import compose_instant
from dns_node.diagnostics.messages import Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.accounts.accounts import hash_of
from dns_node.features.accounts.actions import existing_account, unless_own_account
from dns_node.features.accounts.open_sessions import OpenSessions, StaleAccountError, began_ms
from dns_node.features.accounts.verbs import Account
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.grammar import Kind, form
from dns_node.service.actions.messages import Changed
from dns_node.service.actions.options import DRY_RUN
from dns_node.service.actions.results import options_of
from dns_node.service.actions.tokens import quote
from dns_node.service.actions.verb import Invocation, Topic, Verb
from dns_node.service.reports.answer import LOCAL_REVISION, Answer, Done
from dns_node.service.requests.request import Actor
from dns_node.store.rows import LoginSession
from dns_node.wire.account_names import account_name, display_name

ID_DIGITS: Final = 12
ALL: Final = "all"
_ENDED_HERE: Final = Message.warning(
    "login_ended_here",
    "the login has ended only at this node, which tells the others when it can. If it restarts "
    "before that, end the login again",
)


class LoginFilter(Struct, forbid_unknown_fields=True):
    """With *account*, only its logins are listed."""

    account: Annotated[str, Meta(min_length=1, max_length=300)] | None = None


class OpenLogin(Struct):
    """A login of *account*, with the Unix times of its start, last use and end. *address* is the
    client's at the last use; a use at another node shows up within an hour. *browser* and *address*
    are empty if they are unknown. *is_current* marks the login that has sent this request."""

    id: str
    account: str
    display_name: str
    browser: str
    address: str
    began_ms: int
    used_ms: int
    until_ms: int
    is_current: bool


class OpenLogins(Struct):
    """Logins, the most recently used first."""

    logins: list[OpenLogin]


def _right_to_end(call: Call) -> list[Need]:
    is_own_session = call.session and call.actor.name == account_name(call.path["name"])
    return [] if is_own_session else unless_own_account(call)


def _right_to_list(call: Call[LoginFilter]) -> list[Need]:
    name = call.query.account or call.actor.name
    return _right_to_end(structs.replace(call, path={"name": name}))


def _describe(name: str, session: LoginSession, own_hash: str) -> OpenLogin:
    began = began_ms(session)
    return OpenLogin(
        session.cookie_hash[:ID_DIGITS], name, display_name(name), session.browser, session.address,
        began, session.used_ms or began, session.until_ms, session.cookie_hash == own_hash,
    )  # fmt: skip


class LoginList:
    """Lists and ends logins."""

    def __init__(self, sessions: OpenSessions):
        self._sessions = sessions

    @action("GET /v1/logins", OpenLogins, right=_right_to_list, query=LoginFilter)
    async def list_logins(self, call: Call[LoginFilter]) -> OpenLogins:
        """List the logins of the caller's account; with the right `accounts`, of all accounts."""
        if call.query.account is None and call.may(Need("accounts")):
            accounts = list(call.api.store.shared_snapshot().accounts())
        else:
            wanted = call.query.account or call.actor.name
            accounts = [existing_account(structs.replace(call, path={"name": wanted}))]
        own_hash = hash_of(call.session)
        found = [
            _describe(name, session, own_hash)
            for name, row in accounts
            for session in self._sessions.of_account(name, row)
        ]
        return OpenLogins(sorted(found, key=lambda each: -each.used_ms))

    @action(
        "DELETE /v1/accounts/{name}/logins/{id}", Changed, right=_right_to_end, may_be_local=True
    )
    async def end_login(self, call: Call) -> Answer:
        """End one login of an account, or all of them if the id is `all`. An account needs no right
        to end its own logins."""
        (name, row), wanted = existing_account(call), call.path["id"].lower()
        hashes = [each.cookie_hash for each in self._sessions.of_account(name, row)]
        hashes = [each for each in hashes if wanted in (ALL, each[:ID_DIGITS])]
        if hashes or wanted == ALL:
            actor, options = call.actor, options_of(call)
            if not call.may(Need("accounts")):  # The write path would ask for this right.
                actor = Actor(actor.interface, name, reader=actor)
            with suppress(StaleAccountError):
                answer = await self._sessions.end(actor, name, row, hashes, options)
                if not isinstance(answer, Done) and hashes and not options.is_dry_run:
                    return Done(LOCAL_REVISION, has_changed=True, notes=(_ENDED_HERE,))
                return answer
        raise ActionError.of(Code.NOT_FOUND, f"{display_name(name)} has no login {wanted[:40]}.")


LOGINS: Final = Verb(
    "LOGINS",
    "list or end the logins to the web page",
    "Each account may see and end its own logins. Those of others need the right accounts.",
    rank=395,
    topic=Topic.ACCESS,
)

LoginId = Annotated[str, Kind("ID", str, lambda _: (ALL,))]


@form(LOGINS, "list [ACCOUNT]", "list the open logins", example="LOGINS list", also=("",))
def list_logins(account: Account | None = None) -> Invocation:
    return Invocation(LoginList.list_logins, query=LoginFilter(account), render=_render)


@form(
    LOGINS,
    "end ACCOUNT ID",
    "end a login; the ID all stands for all of the account's",
    example="LOGINS end anna all",
    writes=(DRY_RUN,),
)
def end_login(account: Account, id: LoginId) -> Invocation:  # noqa: A002
    return Invocation(LoginList.end_login, {"name": account, "id": id})


def _render(found: OpenLogins, call: Call) -> Iterator[str]:
    for each in found.logins:
        began, used, until = (
            compose_instant(at_ms // 1000) for at_ms in (each.began_ms, each.used_ms, each.until_ms)
        )
        client = f"{each.browser or 'unknown browser'}  {each.address or 'unknown address'}"
        times = f"since {began}, last used {used}, until {until}"
        yield f"{quote(each.display_name)}  {each.id}  {client}  {times}"
    if not found.logins:
        yield "no open logins"
