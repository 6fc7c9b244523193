"""Names for the callers that still expect text."""


class AboutChange:
    """No message has this type any more."""


def parse_reason(line: object) -> object:
    """Return *line*."""
    return line


def compose_place(number: int) -> str:
    """Return the label of a change."""
    return f"change {number}"
