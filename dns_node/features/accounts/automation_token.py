"""Gives the programs that set up a cluster an account, with a token that they put into a file."""

import os
import re
from typing import Final

from msgspec.structs import replace

from dns_node.config.secret_input import SecretSpec, find_secret
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.features.accounts import accounts
from dns_node.service.access.rules import TEMPLATES
from dns_node.service.alarms import Place
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Done, Refused
from dns_node.service.requests.request import Actor
from dns_node.service.scheduler import task
from dns_node.store.rows import AccountRow

FILE: Final = "DNS_NODE_AUTOMATION_TOKEN_FILE"
TOKEN: Final = SecretSpec("automation token", "", "")
RULES: Final = TEMPLATES["administrator"]
_FORM: Final = re.compile(rf"([a-z0-9.-]+)_[0-9a-f]{{{2 * accounts.SECRET_OCTETS}}}")


class AutomationToken:
    """Follows the file that the variable `FILE` names, which may appear or change at any time."""

    def __init__(self, api: NodeApi):
        self._api = api
        self._file = os.environ.get(FILE, "")
        self._stored = ""

    @task(
        "storing the automation token",
        interval_s=1.0,
        has_work=lambda self: self._file,
        place=Place("accounts"),
    )
    async def follow(self) -> None:
        """Give the token to the account that it names, after the start and when the file has
        changed. Storing it only once keeps nodes whose files differ from undoing each other's
        changes forever. Raises InputError if the token is malformed or refused."""
        if not self._file or not os.path.exists(self._file):
            return
        token = find_secret(TOKEN, self._file, {}) or ""
        if token != self._stored and not self._api.find_obstacle():
            await self._store(token)

    async def _store(self, token: str) -> None:
        if (found := _FORM.fullmatch(token)) is None:
            what = "expected the name of an account, _ and 48 hexadecimal digits, in lower case."
            raise InputError([Problem(self._file, what)])
        name, actor = found[1], Actor("environment", found[1])
        accounts.check_account(name, RULES)
        identity = self._api.rng.randbytes(accounts.IDENTITY_OCTETS).hex()

        def edit(row: AccountRow | None) -> AccountRow:
            accounts.require_local(name, row)
            row = row or AccountRow("", RULES, str(actor), identity=identity)
            return replace(row, token_hash=accounts.hash_of(token))

        answer = await accounts.change_account(self._api.store, actor, name, edit)
        if isinstance(answer, Done):
            self._stored = token
        elif isinstance(answer, Refused) and not answer.is_temporary:
            raise InputError([Problem(self._file, reason) for reason in answer.reasons])
