"""One account can't have all the turns."""

import asyncio

import pytest

from dns_node.diagnostics.refusal_codes import Code
from dns_node.interfaces.http.searches import AT_ONCE, WAITING_MAX, RequestLimiter
from dns_node.service.actions.errors import ActionError


def test_an_account_searches_a_few_times_at_once_and_others_are_not_kept_waiting():
    searches, running, ended = RequestLimiter(), [], []

    def begin(account):
        search = searches.run(account, lambda: held(account))
        ended.append(search)
        search.send(None)

    async def held(account):
        running.append(account)
        await asyncio.sleep(0)

    for _ in range(AT_ONCE + WAITING_MAX):
        begin("anna")
    assert running == ["anna"] * AT_ONCE
    with pytest.raises(ActionError) as refused:
        begin("anna")
    assert refused.value.code is Code.RATE_LIMITED
    begin("berta")
    assert running[-1] == "berta"
    for search in ended:
        search.close()
