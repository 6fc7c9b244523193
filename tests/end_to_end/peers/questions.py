"""The questions of clients, and their results in a form that can be compared."""

from dataclasses import dataclass, field
from enum import Enum

import dns.flags
import dns.message
import dns.name
import dns.rcode
import dns.rdatatype
from dns.rdatatype import CNAME


class Client(Enum):
    """How a question reaches the resolver."""

    PLAIN = "without DO"
    DO = "with DO"
    CD = "with CD"
    CD_DO = "with CD and DO"
    VALIDATOR = "through a validator"

    @property
    def is_cd(self) -> bool:
        """Whether the client turns validation off."""
        return self in (Client.CD, Client.CD_DO)


@dataclass(frozen=True)
class Result:
    """A response code, and the data at the end of the aliases. Equality ignores the rest."""

    rcode: str
    values: tuple[str, ...] = ()
    is_secure: bool = field(default=False, compare=False)
    remark: str = field(default="", compare=False)
    """The extended errors, or the reason why there is no usable reply."""

    def __str__(self) -> str:
        words = [self.rcode, *(value[:40] for value in self.values[:2])]
        if len(self.values) > 2:
            words.append(f"and {len(self.values) - 2} more")
        if self.is_secure:
            words.append("AD")
        if self.remark:
            words.append(f"({self.remark})")
        return " ".join(words)


FAILURE = Result("SERVFAIL")
NO_REPLY = Result("SERVFAIL", remark="no reply")


@dataclass(frozen=True)
class Question:
    """A question, and the client that asks it first."""

    name: dns.name.Name
    rrtype: int
    client: Client

    def __str__(self) -> str:
        return f"{self.name} {dns.rdatatype.to_text(self.rrtype)}"


def result_of(reply: dns.message.Message) -> Result:
    """Return what a stub resolver, which reads the answer section in order, finds in *reply*."""
    name = reply.question[0].name
    values: list[str] = []
    for rrset in reply.answer:
        if rrset.name != name or reply.rcode() != dns.rcode.NOERROR:
            continue
        if rrset.rdtype == reply.question[0].rdtype:
            values += [rdata.to_text().lower() for rdata in rrset]
        elif rrset.rdtype == CNAME:
            name = rrset[0].target
    return Result(
        dns.rcode.to_text(reply.rcode()),
        tuple(sorted(values)),
        bool(reply.flags & dns.flags.AD),
        "; ".join(error.to_text() for error in reply.extended_errors()),
    )
