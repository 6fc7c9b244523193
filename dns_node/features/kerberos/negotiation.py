"""Answers TKEY queries, with which clients establish and delete contexts (RFC 3645 section 4)."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from hashlib import sha256
from pathlib import Path
from typing import Final

from msgspec import Struct
from msgspec.structs import replace

from dns_node.diagnostics.errors import WireError
from dns_node.features.kerberos.acceptor import Context, MismatchError, accept
from dns_node.features.kerberos.keytab import KerberosError
from dns_node.wire import tsig
from dns_node.wire.codes import ANY_CLASS, BADKEY, FORMERR, NOERROR, QR, RD, REFUSED
from dns_node.wire.edns import Edns
from dns_node.wire.messages import Message, Record, compose
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import TKEY
from dns_node.wire.tkey import (
    BADALG,
    BADMODE,
    BADNAME,
    GSS_NEGOTIATION,
    KEY_DELETION,
    Tkey,
    compose_tkey,
    parse_tkey,
)
from dns_node.wire.transport import UDP

LIFETIME_S_MAX: Final = 3600
MISMATCH_KEPT_S: Final = 3600
"""How long a ticket that did not fit is reported, unless another ticket is accepted."""
CONTEXTS_MAX: Final = 10_000
PER_PRINCIPAL_MAX: Final = 100


@dataclass(frozen=True, slots=True)
class Established:
    """A *context* that is valid until the Unix time *until_s*. The hash of the client's token and
    our *reply* to it are kept for a client that repeats its request."""

    context: Context
    until_s: int
    token_hash: bytes
    reply: bytes


class Contexts(Mapping[WireName, Context]):
    """The contexts by key name. A new one displaces the oldest of its principal, or else the oldest
    of all, if a limit is reached. The client of that context then negotiates again."""

    def __init__(self, size_max: int = CONTEXTS_MAX, per_principal_max: int = PER_PRINCIPAL_MAX):
        self._size_max, self._per_principal_max = size_max, per_principal_max
        self._by_name: dict[WireName, Established] = {}
        self._names: dict[str, list[WireName]] = {}

    def __getitem__(self, name: WireName) -> Context:
        return self._by_name[name].context

    def __iter__(self) -> Iterator[WireName]:
        return iter(self._by_name)

    def __len__(self) -> int:
        return len(self._by_name)

    def find(self, name: WireName, now_s: int) -> Established | None:
        """Return the context *name* if it is still valid. An expired one is removed."""
        found = self._by_name.get(name)
        if found is not None and now_s >= found.until_s:
            self.remove(name)
            return None
        return found

    def add(self, new: Established) -> None:
        """Keep *new*, whose name must be unused."""
        name, principal = new.context.name, new.context.principal
        assert name not in self._by_name
        if len(own := self._names.get(principal, [])) >= self._per_principal_max:
            self.remove(own[0])
        elif len(self._by_name) >= self._size_max:
            self.remove(next(iter(self._by_name)))
        self._by_name[name] = new
        self._names.setdefault(principal, []).append(name)

    def remove(self, name: WireName) -> None:
        """Remove the context *name*, which must exist."""
        principal = self._by_name.pop(name).context.principal
        self._names[principal].remove(name)
        if not self._names[principal]:
            del self._names[principal]

    def expire(self, now_s: int) -> None:
        """Remove all expired contexts."""
        for name in [name for name, each in self._by_name.items() if now_s >= each.until_s]:
            self.remove(name)


class NegotiationState(Struct, frozen=True):
    """The number of *contexts*, and why the last ticket did not fit the keytab or the clock ('' if
    it did)."""

    contexts: int = 0
    mismatch: str = ""


@dataclass(frozen=True, slots=True)
class TkeyReply:
    """The reply to a TKEY query; *refusal* is the reason if it reports an error."""

    octets: bytes
    refusal: str = ""


class Negotiator:
    """Keeps the `contexts` of one node, whose data directory is *data_dir*."""

    def __init__(self, data_dir: Path):
        self.contexts = Contexts()
        self._data_dir, self._keytab = data_dir, ""
        self._mismatch, self._mismatch_until_s = "", 0

    def use_keytab(self, path: str) -> None:
        """Accept tickets for the keytab at *path* ('' for none). Another path ends all contexts."""
        if path != self._keytab:
            self._keytab, self.contexts, self._mismatch = path, Contexts(), ""

    def state(self, now_s: int) -> NegotiationState:
        """Remove the expired contexts, and return the state."""
        self.contexts.expire(now_s)
        is_recent = 0 < self._mismatch_until_s - now_s <= MISMATCH_KEPT_S
        return NegotiationState(len(self.contexts), self._mismatch if is_recent else "")

    def answer(self, query: Message, now_s: int) -> TkeyReply:
        """Return the reply to the TKEY *query*. If the query is signed, the caller has verified it
        and signs the reply."""
        assert query.question is not None
        if not self._keytab:
            return TkeyReply(_compose(query, rcode=REFUSED), "this node has no Kerberos keytab")
        name = query.question.qname
        records = [each for each in query.additional if (each.owner, each.rrtype) == (name, TKEY)]
        try:
            if len(records) != 1:
                raise WireError("expected one TKEY record with the name of the question")
            asked = parse_tkey(records[0].rdata)
        except WireError as error:
            return TkeyReply(_compose(query, rcode=FORMERR), str(error))
        if asked.mode not in (GSS_NEGOTIATION, KEY_DELETION):
            return _refuse(query, asked, BADMODE, "keys are negotiated only with GSS-API")
        if asked.algorithm not in tsig.GSS_ALGORITHMS:
            return _refuse(query, asked, BADALG, "the algorithm is not gss-tsig")
        if asked.mode == KEY_DELETION:
            return self._delete(query, name, asked)
        return self._establish(query, name, asked, now_s)

    def _establish(self, query: Message, name: WireName, asked: Tkey, now_s: int) -> TkeyReply:
        token_hash = sha256(asked.key_data).digest()
        if known := self.contexts.find(name, now_s):
            if known.token_hash != token_hash or query.tsig is not None:
                return _refuse(query, asked, BADNAME, "the name of the key is in use")
            # The first reply was lost or truncated, and Kerberos accepts a token only once.
            return TkeyReply(query.message_id.to_bytes(2, "big") + known.reply[2:])
        try:
            context, token = accept(
                self._keytab, self._data_dir, name, asked.algorithm, asked.key_data
            )
        except KerberosError as error:
            if isinstance(error, MismatchError):
                self._mismatch, self._mismatch_until_s = str(error), now_s + MISMATCH_KEPT_S
            return _refuse(query, asked, BADKEY, str(error))
        self._mismatch = ""
        until_s = now_s + min(context.lifetime_s, LIFETIME_S_MAX)
        reply = _compose(query, Tkey(asked.algorithm, now_s, until_s, asked.mode, key_data=token))
        if query.tsig is None:
            # Windows requires this signature on the reply to an unsigned query (section 4.1.3).
            reply, _ = tsig.sign(reply, context, now_s)
        self.contexts.add(Established(context, until_s, token_hash, reply))
        return TkeyReply(reply)

    def _delete(self, query: Message, name: WireName, asked: Tkey) -> TkeyReply:
        signature = query.tsig
        if signature is None or not signature.is_gss or signature.key_name != name:
            why = "only a request that is signed with a key can delete it"
            return TkeyReply(_compose(query, rcode=REFUSED), why)
        self.contexts.remove(name)
        return TkeyReply(_compose(query, replace(asked, error=NOERROR, key_data=b"")))


def _refuse(query: Message, asked: Tkey, error: int, why: str) -> TkeyReply:
    """Return a reply whose TKEY record has *error*; its rcode is NOERROR (RFC 2930 section 2.6)."""
    return TkeyReply(_compose(query, replace(asked, error=error, key_data=b"")), why)


def _compose(query: Message, tkey: Tkey | None = None, rcode: int = NOERROR) -> bytes:
    assert query.question is not None
    name, flags = query.question.qname, QR | query.flags & RD
    answer = () if tkey is None else (Record(name, TKEY, ANY_CLASS, 0, compose_tkey(tkey)),)
    edns = query.edns and Edns(UDP.size_octets_max, 0, query.edns.is_do, {})
    return compose(
        Message(query.message_id, query.opcode, flags, rcode, query.question, answer, edns=edns)
    )
