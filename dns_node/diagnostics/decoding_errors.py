"""Rewords the errors of msgspec, which are written for programmers, for users."""

import re
from typing import Final

_PATH: Final = re.compile(r" - at (`key` in )?`\$([^`]*)`$")
_STEP: Final = re.compile(r"\[([^\]]*)\]|\.([^.\[]+)")
_KINDS: Final = {
    "int": "a whole number", "float": "a number", "decimal": "a number", "str": "text",
    "bool": "true or false", "array": "a list", "object": "an object", "null": "null",
    "bytes": "Base64 text", "datetime": "a date and time",
}  # fmt: skip
_BOUNDS: Final = {"<=": "at most", ">=": "at least", "<": "less than", ">": "more than"}
_UNITS: Final = {"str": "character", "array": "item", "object": "key", "bytes": "octet"}
_PREDICATES: Final = {
    r"Expected `\w+` that's a multiple of (\S+)": "must be a multiple of {}",
    r"Expected `array` of (?:(at \w+ )length|length) (\d+(?: to \d+)?).*": "must have {}{} items",
    r"Expected `str` matching regex .*": "does not have the required format",
    r"Expected `\w+` with a timezone component": "needs a time zone",
    r"Expected `\w+` with no timezone component": "must not have a time zone",
    r"Object missing required field `(.*)`": 'needs "{}"',
    r"Object contains unknown field `(.*)`": 'has the unknown key "{}"',
    r"Invalid (?:enum )?value '(.*)'": 'can\'t be "{}"',
    r"Invalid (?:enum )?value (.*)": "can't be {}",
    r"Invalid RFC3339 .*": "must be a date or time in the format 2030-01-31T12:00:00Z",
    r"Invalid base64 .*": "must be Base64 text",
    r"(?:Integer value|Number|Timestamp is|Duration is) out of range ?": "is out of range",
    r"(?:Expected `|Expected a hashable|Invalid (?:UUID|decimal|epoch|ISO8601)).*": "is not valid",
}
"""The wording for each message. The groups of the pattern fill its gaps."""
_QUOTED_MAX: Final = 80


def describe_decoding_error(error: BaseException, whole: str = "the value") -> str:
    """Return what *error* says as a clause without a full stop. *whole* names the decoded
    document. The text of any other exception is returned as it is."""
    text = str(error)
    if found := re.fullmatch(r"JSON is malformed: (.*) \(byte (\d+)\)", text):
        return f"{whole} is not valid JSON: {found[1]} near octet {int(found[2]) + 1}"
    if text == "Input data was truncated":
        return f"{whole} is not valid JSON: it ends too early"
    path = _PATH.search(text)
    subject = _describe_path(path[2], whole) if path else whole
    if path:
        text = text[: path.start()]
        subject = f"a key in {subject}" if path[1] else subject
    if predicate := _reword(text):
        return f"{subject} {predicate}"
    return f"{subject} is not valid: {text}" if path else text


def pointer_of(error: BaseException) -> str:
    """Return the JSON pointer (RFC 6901) to the value that *error* is about."""
    path = _PATH.search(str(error))
    return "".join(f"/{index or key}" for index, key in _STEP.findall(path[2])) if path else ""


def _describe_path(path: str, whole: str) -> str:
    """Return a path such as ``.members[0].weight`` in words, from the inside out."""
    steps = [
        f'"{key}"' if key else f"item {int(index) + 1}" if index.isdigit() else "an entry"
        for index, key in reversed(_STEP.findall(path))
    ]
    return " of ".join(steps) or whole


def _reword(text: str) -> str:
    """Return what msgspec's *text* says about a value, or '' if it is not known."""
    if found := re.fullmatch(r"Expected `(?:int|float)` ([<>]=?) (\S+?)(?:\.0)?", text):
        return f"must be {_BOUNDS[found[1]]} {found[2]}"
    if found := re.fullmatch(r"Expected `(\w+)` of length ([<>]=) (\d+)", text):
        count, unit = int(found[3]), _UNITS.get(found[1], "item")
        if (found[2], count) == (">=", 1):
            return "must not be empty"
        return f"must have {_BOUNDS[found[2]]} {count:,} {unit}{'s' * (count != 1)}"
    if found := re.fullmatch(r"Expected `([\w |]+)`(?:, got `\w+`)?", text):
        kinds = [kind for kind in found[1].split(" | ") if kind != "null"] or ["null"]
        return "must be " + " or ".join(_KINDS.get(kind, f"a {kind}") for kind in kinds)
    for pattern, wording in _PREDICATES.items():
        if found := re.fullmatch(pattern, text, re.DOTALL):
            return wording.format(*(each[:_QUOTED_MAX] for each in found.groups("")))
    return ""
