"""Creates the first administrator account on machines that are set up without a terminal, such as
containers."""

import os
from typing import Final

from dns_node.config.secret_input import SecretSpec, find_secret
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.diagnostics.errors import InputError
from dns_node.features.accounts.accounts import IDENTITY_OCTETS, change_account
from dns_node.features.accounts.logins import Logins
from dns_node.service.access.rules import TEMPLATES
from dns_node.service.alarms import AlarmKind, Place
from dns_node.service.lifecycle import NodeEvent, on
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Refused, refusal_text
from dns_node.service.requests.request import Actor
from dns_node.store.rows import AccountRow

ALARM: Final = AlarmKind("first administrator", place=Place("accounts")).about()

NAME: Final = "admin"
PASSWORD: Final = SecretSpec("administrator's password", "", "DNS_NODE_ADMIN_PASSWORD")
FILE: Final = "DNS_NODE_ADMIN_PASSWORD_FILE"


class FirstAdministrator:
    """Creates the first account when the node has caught up with its cluster."""

    def __init__(self, api: NodeApi, logins: Logins):
        self._api, self._logins = api, logins

    @on(NodeEvent.CAUGHT_UP)
    async def create(self) -> None:
        """Create the account `NAME` with the password in the environment variable `PASSWORD`, or in
        the file that the variable `FILE` names.  An account that exists stays as it is."""
        api, problem = self._api, ""
        try:
            password = find_secret(PASSWORD, os.environ.pop(FILE, None))
            with api.store.snapshot() as snapshot:
                is_known = snapshot.account(NAME) is not None
            if password is None or is_known:
                return
            hashed = await self._logins.hash(password)
            actor = Actor("environment", NAME)
            identity = api.rng.randbytes(IDENTITY_OCTETS).hex()
            new = AccountRow("", TEMPLATES["administrator"], str(actor), hashed, identity=identity)
            answer = await change_account(api.store, actor, NAME, lambda row: row or new)
            if isinstance(answer, Refused):
                problem = refusal_text(answer)
        except InputError as error:
            problem = str(error)
        api.alarms.note(ALARM, problem and AlarmText.of("there is no administrator: ", problem))
