"""The lines of a `WHY` trace. They are messages, so the node can filter their arguments."""

from typing import Final

from dns_node.diagnostics.messages import Message, Severity, split_template
from dns_node.wire.messages import Question
from dns_node.wire.names import name_text
from dns_node.wire.rdata import type_text

BLOCKED: Final = "blocked"
COST: Final = "cost"
DIAGNOSIS: Final = "diagnosis"
"""The codes of the lines that the node treats specially."""

RawLine = tuple[str, tuple[object, ...]]
"""The template and the values of a line that is formatted only if a trace is wanted."""


def trace_line(template: str, *values: object, code: str = "step", fallback: str = "") -> Message:
    """Return a line with *values*, which are in the order of *template*. Octets are a domain name,
    and a question fills two arguments: its name and its type.

    Give no kind to text that may contain names, such as a URL or an extended error.
    """
    texts: list[str] = []
    for value in values:
        if isinstance(value, Question):
            texts += name_text(value.qname), type_text(value.qtype)
        else:
            texts.append(name_text(value) if isinstance(value, bytes) else str(value))
    names = (name for _, name, _ in split_template(template) if name)
    arguments = tuple(zip(names, texts, strict=True))
    return Message(code, Severity.NOTE, template, arguments, fallback=fallback)


def joined(first: Message, second: Message) -> Message:
    """Return *first* continued by *second*. Their arguments must have different names."""
    arguments = first.arguments + second.arguments
    return first.replace(template=first.template + second.template, arguments=arguments)
