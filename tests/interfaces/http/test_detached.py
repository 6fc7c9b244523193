"""A coroutine that nobody waits for gets results and errors as it would from Twisted."""

import logging

from twisted.internet.defer import Deferred, succeed

from dns_node.interfaces.http.listener import run_detached


def test_it_goes_on_with_each_result_and_each_error():
    first, inner, failing, seen = Deferred(), Deferred(), Deferred(), []

    async def work():
        seen.append(await first)
        seen.append(await succeed(None).addCallback(lambda _: inner))
        try:
            await failing
        except KeyError:
            seen.append(sum([await succeed(1) for _ in range(5000)]))

    run_detached(work())
    first.callback("first")
    assert seen == ["first"]
    inner.callback("chained")
    failing.errback(KeyError())
    assert seen == ["first", "chained", 5000]


def test_an_error_is_logged_and_does_not_reach_the_caller(caplog):
    async def work():
        raise KeyError

    run_detached(work())
    assert [(each.levelno, each.exc_info[0]) for each in caplog.records] == [
        (logging.ERROR, KeyError)
    ]
