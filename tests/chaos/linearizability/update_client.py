"""A client of DNS UPDATE."""

import itertools
import socket

import dns.edns
import dns.message
import dns.rcode
import dns.tsig
import dns.update

from tests.chaos.linearizability.client import REPLY_S, TTL_S, Client, NotSentError, texts_of
from tests.chaos.linearizability.history import Change, Kind, Reply, Result, Verb
from tests.chaos.nodes import DNS_PORT

_message_ids = itertools.count()


class UpdateClient(Client):
    """DNS UPDATE over UDP, without retransmission.  The TSIG key chooses the view. A condition
    on a TSIG key means that the update is signed with that secret."""

    def _change(self, change: Change) -> Reply:
        message = self._compose(change)
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as link:
            link.settimeout(REPLY_S)
            link.connect((self._target.address, DNS_PORT))
            link.send(message.to_wire())
            try:
                octets = link.recv(65535)
            except ConnectionRefusedError:
                raise NotSentError("port unreachable") from None
        if octets[3] & 0xF == dns.rcode.SERVFAIL:
            # It is not signed if the worker can't reach the process that has the keys.
            return Reply(Result.UNKNOWN, "SERVFAIL")
        try:
            response = dns.message.from_wire(octets, message.keyring, message.mac)
        except (dns.tsig.PeerBadKey, dns.tsig.PeerBadSignature) as error:
            return Reply(Result.REFUSED, type(error).__name__)
        except dns.tsig.PeerError as error:
            return Reply(Result.NOT_MADE, type(error).__name__)
        reasons = (each.text or "" for each in response.options if each.otype == dns.edns.EDE)
        text = " ".join([dns.rcode.to_text(response.rcode()), *reasons])
        match response.rcode():
            case dns.rcode.NOERROR:
                return Reply(Result.ACCEPTED)
            case dns.rcode.NXRRSET | dns.rcode.YXRRSET | dns.rcode.REFUSED | dns.rcode.NOTAUTH:
                return Reply(Result.REFUSED, text)
        return Reply(Result.NOT_MADE, text)

    def _compose(self, change: Change) -> dns.update.UpdateMessage:
        key = change.keys[0]
        # A message with the same octets may be a retransmission, so ids must differ.
        message = dns.update.UpdateMessage(
            key.zone, keyring=self._target.tsig_keys[key.view], id=next(_message_ids) % 65536
        )
        message.use_edns()
        for condition in change.conditions:
            name = f"{condition.key.name}."
            if condition.key.kind is Kind.TSIG:
                message.use_tsig(dns.tsig.Key(name, *texts_of(condition)))
            elif condition.verb is Verb.EXISTS or condition.values:
                message.present(name, "A", *texts_of(condition))
            else:
                message.absent(name, "A")
        for edit in change.edits:
            name = f"{edit.key.name}."
            if edit.verb is not Verb.ADD:
                message.delete(name, "A", *(texts_of(edit) if edit.verb is Verb.REMOVE else ()))
            if edit.verb is not Verb.REMOVE and edit.values:
                message.add(name, TTL_S, "A", *texts_of(edit))
        return message
