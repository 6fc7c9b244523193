r"""Parses Pi-hole's regular expressions: one on a line, without slashes, followed by options, as in
``^ads?[0-9]*\.;querytype=AAAA``."""

import re
from typing import Final

from dns_node.resolver.policy.filter_options import keys_of_expression, read_record, read_type
from dns_node.resolver.policy.filters import NODATA, Choice, Filter, FilterLine, Rank
from dns_node.resolver.policy.list_rules import BLOCK, EXEMPT, TTL_S, LeftOut
from dns_node.resolver.policy.rpz_rules import Action, ActionKind
from dns_node.wire.rrtypes import AAAA, A

_OPTIONS: Final = re.compile(r"[^\s;]+;(?:querytype=|invert|reply=)\S*", re.IGNORECASE)
_ATOM: Final = re.compile(r"\\.|\[(?:\[:\w+:\]|[^\][])+\]|\{[0-9,]+\}")
_SKELETON: Final = re.compile(
    r"(?![|*+?])(?:[\w.*+?|)-]|\((?:\?[:i!=])?|(?<![^(|:)])\^|\$(?![^)|]))++(?<!\|)", re.ASCII
)
"""An expression that can match a domain name, after its `_ATOM`s have been replaced by letters."""
_EVIDENCE: Final = re.compile(r"[\\[(|{]|^\^|\$$|^\.[*+]|\.\+")
"""Marks that distinguish an expression from a name, and from an ad blocker's pattern."""
_REPLIES: Final = {
    "nxdomain": BLOCK,
    "refused": BLOCK,
    "ip": BLOCK,
    "nodata": NODATA,
    "none": Action(ActionKind.DROP, TTL_S),
}


def is_pi_hole_line(line: str) -> bool:
    """Return whether *line*, which may begin with ``@@``, can only be a regular expression."""
    rule = line.removeprefix("@@")
    if _OPTIONS.fullmatch(rule):
        return rule[0] not in "|/"
    return bool(_EVIDENCE.search(rule) and _SKELETON.fullmatch(_ATOM.sub("x", rule)))


def read_pi_hole_line(line: str) -> FilterLine:
    """Parse *line*; a leading ``@@`` makes it an exception. Raises LeftOut."""
    expression, *options = line.removeprefix("@@").split(";")
    types, is_inverted, replies = Choice(), False, list[Action]()
    for option in filter(None, options):
        name, _, value = option.lower().partition("=")
        if name == "querytype" and not types:
            numbers = tuple(str(read_type(each)) for each in value.removeprefix("!").split(","))
            types = Choice((), numbers) if value[:1] == "!" else Choice(numbers)
        elif name == "reply":
            replies.append(_REPLIES.get(value) or read_record(AAAA if ":" in value else A, value))
        elif option.lower() == "invert":
            is_inverted = True
        else:
            raise LeftOut(f"the option {name[:40]} is unknown or repeated")
    action, rank = replies[-1] if replies else BLOCK, Rank.PLAIN
    if line.startswith("@@"):
        action, rank = EXEMPT, Rank.EXCEPTION
    elif rrsets := {rrset.rrtype: rrset for reply in replies for rrset in reply.rrsets}:
        action = Action(ActionKind.DATA, TTL_S, tuple(rrsets.values()))
    rule = Filter(line, action, rank, types, is_inverted=is_inverted)
    return FilterLine(keys_of_expression(expression, is_inverted=is_inverted), rule, line)
