"""HTTP actions with which the web page logs users in through the identity provider."""

from typing import Annotated, Final
from urllib.parse import urlsplit

from msgspec import Meta, Struct

from dns_node.config.openid_section import Provider
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.accounts.browsers import browser_of
from dns_node.features.accounts.logins import LoginRefusal
from dns_node.features.accounts.openid.flow import ProviderLogins
from dns_node.features.accounts.sessions import Me, reply_with_session
from dns_node.service.actions.action import Access, action
from dns_node.service.actions.endpoint import Call, WithHeaders
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import ProblemItem

RETURN_PATH: Final = "/openid"


class ProviderOffer(Struct):
    """The identity provider's label for the login page; null if no provider is configured."""

    label: str | None


class ProviderStart(Struct, forbid_unknown_fields=True):
    """A request to start a login.  *origin* is the page's origin as the browser sees it, which may
    be that of a proxy.  The provider redirects only to addresses that are registered with it."""

    origin: Annotated[str, Meta(max_length=300, pattern=r"^https?://[\w.:\[\]-]+$")]


class ProviderVisit(Struct):
    """The provider's login *url* to open, and a *ticket* that the browser must keep until it is
    redirected back to `/openid`."""

    url: str
    ticket: str


class ProviderReturn(Struct, forbid_unknown_fields=True):
    """The *state* and *code* from the provider's redirect, and the *ticket* from the start of the
    login."""

    ticket: Annotated[str, Meta(max_length=4000)]
    state: Annotated[str, Meta(max_length=200)]
    code: Annotated[str, Meta(max_length=8000)]


@action("GET /v1/session/openid", ProviderOffer, right=Access.ANYBODY)
async def show_provider(call: Call) -> ProviderOffer:
    """Return whether users can log in through an identity provider."""
    provider = call.api.settings.openid.provider
    if provider is None:
        return ProviderOffer(None)
    return ProviderOffer(provider.label or urlsplit(provider.issuer).hostname)


class ProviderActions:
    """Logs people in through the identity provider."""

    def __init__(self, openid: ProviderLogins):
        self._openid = openid

    @action("POST /v1/session/openid", ProviderVisit, right=Access.ANYBODY, body=ProviderStart)
    async def visit_provider(self, call: Call[object, ProviderStart]) -> ProviderVisit:
        """Begin a login through the identity provider."""
        back = call.body.origin + RETURN_PATH
        return ProviderVisit(*await self._openid.begin(_provider(call), back, call.origin()))

    @action("PUT /v1/session/openid", Me, right=Access.ANYBODY, body=ProviderReturn)
    async def return_from_provider(self, call: Call[object, ProviderReturn]) -> WithHeaders:
        """Begin a session for a person who has logged in at the identity provider."""
        asked = call.body
        found = await self._openid.finish(
            _provider(call), asked.ticket, asked.state, asked.code, call.origin(), browser_of(call)
        )
        if isinstance(found, LoginRefusal):
            raise ActionError(Code.FORBIDDEN, ProblemItem(found.why), who=found.name)
        return reply_with_session(call, found)


def _provider(call: Call) -> Provider:
    provider = call.api.settings.openid.provider
    if provider is None:
        raise ActionError.of(
            Code.NOT_FOUND, "There is no identity provider.", "Set openid.provider."
        )
    return provider
