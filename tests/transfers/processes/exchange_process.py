"""The update path of the exchange process, connected to a fake node without sockets."""

import asyncio

from twisted.internet.task import Clock

from dns_node.features.accounts.tsig_keys import open_key, tsig_accounts
from dns_node.features.transfers.forwarded_updates import ForwardedUpdates
from dns_node.features.transfers.processes.clients import KeysAndRules
from dns_node.features.transfers.processes.current_views import CurrentViews
from dns_node.features.transfers.processes.exchange_control import CatchUp, UpdateResult
from dns_node.features.transfers.processes.node_requests import NodeRequests
from dns_node.features.transfers.processes.updates import UpdateResponder
from dns_node.wire.codes import NOERROR, SERVFAIL
from tests.worlds import WORLD


class ExchangeProcess:
    """Answers the updates for *node*, from which it gets keys only at a catch-up. *batches* are the
    updates that the node has received, and *meanwhile()* runs before it takes them."""

    def __init__(self, node, folder, negotiator=None):
        self._node, self._clock, self._sent = node, Clock(), []
        self.batches, self.meanwhile = [], lambda: None
        self._requests = NodeRequests(
            self._send, lambda call: self._clock.callLater(0, call), WORLD.clock
        )
        self._forwarded = ForwardedUpdates(self._clock, node, self._take_results)
        self._responder = UpdateResponder(
            node.store, CurrentViews(folder), negotiator, self._requests, WORLD
        )
        self._load_keys()

    def answer(self, *requests):
        """Return the replies to *requests*, which arrive together."""
        replies = [[] for _ in requests]
        for request, own in zip(requests, replies, strict=True):
            self._responder.answer(request, own.append)
        self._clock.advance(0)
        while self._sent:
            self._serve(self._sent.pop(0))
            self._clock.advance(0)
        return [reply for [reply] in replies]

    def _send(self, message):
        self._sent.append(message)
        return True

    def _serve(self, message):
        if isinstance(message, CatchUp):
            refusal = asyncio.run(self._node.store.refuse_if_behind())
            self._load_keys()
            self._requests.take(UpdateResult(message.number, SERVFAIL if refusal else NOERROR))
        else:
            self.meanwhile()
            self.batches.append(message.updates)
            self._forwarded.take(message.updates)

    def _take_results(self, message):
        for result in message.results:
            self._requests.take(result)

    def _load_keys(self):
        keys, sources = {}, {}
        with self._node.store.snapshot() as snapshot:
            for name, sealed in tsig_accounts(snapshot):
                if key := open_key(snapshot, name, sealed, self._node.store.keys()):
                    keys[key.name], sources[name] = key, (snapshot.account(name).identity, sealed)
        self._responder.configure(KeysAndRules(keys, (), True, sources))
