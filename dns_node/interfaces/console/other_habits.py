"""Explains invalid lines that follow the habits of other programs."""

import re
from collections.abc import Collection, Mapping, Sequence
from typing import Final

from dns_node.diagnostics.errors import InputError
from dns_node.interfaces.console.synonyms import noun_for
from dns_node.service.actions.arguments import TYPE_NAMES
from dns_node.service.actions.foreign_terms import HINTS, hint_for
from dns_node.service.actions.options import bad_line
from dns_node.service.actions.tokens import Word

_HINTS: Final = (
    ("UPSTREAMS", r"add|remove|set|[\d.]+", "They are a setting; see: HELP recursion.upstreams"),
    ("ZONE", "slave|secondary", HINTS["secondary"]),
    ("ZONE", "forward", "To forward a domain, see: HELP ROUTE"),
    ("ZONE", "reload", HINTS["reconfig"]),
    ("ZONE", "rename|copy|clone", HINTS["copy"]),
    ("ZONE", "edit", HINTS["edit"]),
    ("ZONE", "notify", HINTS["notify"]),
    ("LOCAL", "rename|mv", "Use LOCAL add for the new name, then LOCAL remove for the old one."),
    ("LIST", "keys?", HINTS["key"]),
    ("QUERIES", "on|off|enable|disable", "The log is a setting; see: HELP logging.keep_queries"),
    ("REMOVE", "-rf?", "ZONE remove deletes a whole zone; for records, see HELP REMOVE."),
    ("WHY", "[@+].+", "Run dig in a shell. Here, WHY NAME [TYPE] shows this node's answer."),
    ("WHY", "from|as", "To ask as a certain client, add client=ADDRESS."),
    ("KV", "list|ls|keys", "The console can't list keys. KV get KEY prints one value."),
    ("EXPORT", ">.*", "To save it, run this in a shell: dns-node ctl EXPORT ZONE > FILE"),
)
"""A verb, a pattern for words that it does not take, and what to do instead."""
_JOINED_FIELDS: Final = re.compile(r"[\w*.-]+\.[a-z]+\.?[:=,|]\S+", re.IGNORECASE)
GENERAL_VERBS: Final = {"ADD": "set", "REMOVE": "remove", "SHOW": "get", "LIST": "", "DROP": ""}
"""Verbs that people put before any noun, each with the subcommand of KV that they may mean."""
_PREPOSITIONS: Final = frozenset(("to", "from", "for", "in", "into", "with", "as"))
_PLAIN_WORD: Final = re.compile(r"[a-z/][\w/-]*[:;?]?", re.IGNORECASE)


def explain_habit(verb_name: str, words: Sequence[Word]) -> InputError | None:
    """Return a better error for an invalid line with *words* after its verb, or None."""
    texts = [word.raw.lower().rstrip(";") for word in words if not word.raw.startswith("--")]
    is_record = verb_name in ("ADD", "REMOVE", "REPLACE")
    if is_record and len(texts) == 1 and _JOINED_FIELDS.fullmatch(texts[0]):
        hint = f"For example: {verb_name}: www.example.com A 192.0.2.1"
        return bad_line("spaces must separate the name, the type and the data.", hint)
    if "|" in texts and not is_record:
        return bad_line("the console has no pipes.", "Use SEARCH, or dns-node ctl in a shell.")
    if verb_name == "BLOCKING" and texts[:1] in (["add"], ["remove"], ["catalog"]):
        return bad_line(f'"{texts[0]}" is unexpected.', f"See HELP LIST {texts[0]}.")
    if verb_name == "ACCOUNT" and texts[1:] and texts[0] in ("list", "ls"):
        hint = "Write ACCOUNT show NAME, or to change an account, ACCOUNT set NAME RULES."
        return bad_line(f'"{texts[1][:40]}" is unexpected.', hint)
    for name, pattern, hint in _HINTS:
        if name == verb_name and (found := [text for text in texts if re.fullmatch(pattern, text)]):
            return bad_line(f'"{found[0][:40]}" is unexpected.', hint)
    return None


def topic_hint(words: Sequence[Word], keywords: Mapping[str, Collection[str]]) -> str:
    """Return where to read about the first of *words* that names a feature, or ''. *keywords* has
    the keywords of each verb."""
    for word in words:
        text = word.raw.lower().rstrip(":;?")
        if text.removesuffix("s") == "record":
            return "See HELP ADD, HELP REMOVE, HELP REPLACE or HELP SEARCH."
        if hint := hint_for(text):
            return hint
        verb = noun_for(text, keywords)
        if verb and (verb not in GENERAL_VERBS or text in ("adlist", "blocklist")):
            return f"See HELP {verb}."
    return ""


def explain_noun(
    verb_name: str, words: Sequence[Word], keywords: Mapping[str, Collection[str]]
) -> InputError | None:
    """Return a better error if the *words* after a general verb are a phrase instead of a record,
    as in ``create token for alice``; otherwise None."""
    if verb_name not in GENERAL_VERBS or not words:
        return None
    first, *others = (word.raw for word in words)
    if first.lower() in keywords[verb_name] or any(each.upper() in TYPE_NAMES for each in others):
        return None
    topic = topic_hint(words, keywords)
    example = f"A record is written as in {verb_name}: www.example.com A"
    if verb_name == "ADD":
        example += " 192.0.2.1"
    subcommand = GENERAL_VERBS[verb_name]
    if not _PLAIN_WORD.fullmatch(first):
        if subcommand and others and others[0].lower() in _PREPOSITIONS - {"in"}:
            return bad_line(f'"{others[0]}" is unexpected.', topic or example)
        return None
    if topic:
        return bad_line(f'"{first[:40]}" is unexpected.', topic)
    if not subcommand or first.upper() in TYPE_NAMES or any("." in each for each in others):
        return None
    what = f'"{first[:40]}" is not a whole domain name.'
    return bad_line(what, f"{example}. For the key-value store, see HELP KV {subcommand}.")
