"""The action that renews the secret for DNS cookies."""

from dns_node.features.serving.protection import Protection
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.results import options_of
from dns_node.service.reports.answer import Answer


class CookieActions:
    """Renews the secret for DNS cookies on request."""

    def __init__(self, protection: Protection):
        self._protection = protection

    @action(right=Need("all"))
    async def roll_cookies(self, call: Call[object, bool]) -> Answer:
        """Roll over the cluster's cookie secret. The request body is a boolean: if true, the old
        secret expires at once."""
        return await self._protection.roll_cookies(call.body, options_of(call))
