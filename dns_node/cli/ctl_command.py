"""The command line of ``dns-node ctl``. It imports nothing heavy unless it prints help."""

import argparse
import os
import re
import signal
import sys
import threading
from collections.abc import Sequence
from typing import Final, NamedTuple

from dns_node.config.option_parser import add_node_options, new_parser
from dns_node.diagnostics.printable import say
from dns_node.interfaces.console.ctl import DONE, NO_NODE, REFUSED, UNKNOWN, run_ctl
from dns_node.interfaces.console.ctl_words import (
    split_at_end_of_options,
    text_so_far,
    without_options,
)
from dns_node.interfaces.console.node_selection import (
    AmbiguousNodeError,
    describe_nodes,
    select_data_dir,
)
from dns_node.system.running_nodes import running_nodes
from dns_node.system.world import World
lazy from dns_node.cli.verb_overview import OVERVIEW
lazy from dns_node.diagnostics.errors import InputError
lazy from dns_node.interfaces.console.help import COLUMNS
lazy from dns_node.interfaces.console.plain_reader import terminal_columns
lazy from dns_node.interfaces.console.remote_node import RemoteNode
lazy from dns_node.interfaces.console.verb_table import verb_table
lazy from dns_node.processes.node.features import FEATURES

URL_VARIABLE: Final = "DNS_NODE_URL"
_REMOTE_OPTIONS: Final = ("--url", "--token-file", "--ca-file")
OWN_OPTIONS: Final = ("-n", "--node", "-c", "--config", "--data-dir", "-o", "--output",
                      *_REMOTE_OPTIONS)  # fmt: skip
VERB_OPTIONS: Final = ("--view", "--zone", "--device", "--client", "--limit", "--reason", "--wait",
                       "--if-revision", "--operation")  # fmt: skip
"""The options with a value that many verbs share, and that may stand before the verb."""
_SESSION_FLAGS: Final = ("--dry-run", "--force")
_DRY_RUN: Final = re.compile(r"--?dry[-_]?run", re.IGNORECASE)
_ATTACHED: Final = re.compile(r"-o(json|text)|-n\d{1,32}|-c(\.{0,2}/.*|.*\.json)")
"""Short options with an attached value that are unlikely to be data, unlike a token like -cX9f."""


class CommandLine(NamedTuple):
    """The arguments of ``ctl``, sorted by who reads them."""

    own: list[str]
    verb_options: list[str]
    words: list[str]
    """The verb and its arguments."""


def run(arguments: list[str], world: World) -> int:
    """Run ``dns-node ctl`` with *arguments*; return the exit status."""
    parser = _parser()
    command = sort_arguments(arguments)
    if {"-h", "--help"} & set(command.own):
        if command.words in ([], ["-"]):
            say(parser.format_help())
        return _print_help(command.words)
    options = parser.parse_args(command.own)
    if mistake := _find_mistake(command):
        parser.error(mistake)
    try:
        status = _run_on(world, _select_node(parser, options, command), command, options.output)
    except AmbiguousNodeError as error:
        say(error, sys.stderr)
        status = NO_NODE
    verb, *topic = " ".join(command.words).split() or [""]
    if status == NO_NODE and verb.upper() == "HELP" and options.output == "text":
        _print_help(topic)  # The status stays, because scripts may use HELP to wait for a node.
    return status


def _select_node(
    parser: argparse.ArgumentParser, options: argparse.Namespace, command: CommandLine
) -> str | RemoteNode:
    """Return the node at a URL, or a local node's data directory. Options win over variables."""
    is_local = any(word.startswith(("-n", "--node", "-c", "--config", "--data-dir"))
                   for word in command.own)  # fmt: skip
    if is_local and options.url is not None:
        parser.error("--url selects the node, so leave out -n, -c and --data-dir")
    url = options.url if is_local or options.url is not None else os.environ.get(URL_VARIABLE)
    if url or options.url is not None:
        return RemoteNode(url or "", options.token_file, options.ca_file)
    if (options.token_file, options.ca_file) != (None, None):
        parser.error(f"--token-file and --ca-file need --url or {URL_VARIABLE}")
    return select_data_dir(options)


def sort_arguments(arguments: Sequence[str]) -> CommandLine:
    """Separate the options of ``ctl``, which may stand anywhere before ``--`` except in the
    middle of a text, from the verb."""
    before, rest = split_at_end_of_options(arguments)
    own, verb_options, words = command = CommandLine([], [], [])
    unread = enumerate(before)
    for at, word in unread:
        name, equals, _ = word.partition("=")
        if _is_own(word) and _is_text(words, arguments[at:]):
            words.append(word)
        elif name in OWN_OPTIONS or (name in VERB_OPTIONS and not words):
            value = "" if equals else next(unread, (at, "-"))[1]
            if value.startswith("-"):
                own += (word, value) if value != "-" else (word,)  # The parser refuses this.
            else:
                whole = word if equals else f"{name}={value}"
                (own if name in OWN_OPTIONS else verb_options).append(whole)
        elif _is_own(word):
            own.append(word)
        elif _DRY_RUN.fullmatch(word):
            verb_options.append("--dry-run")
        elif words not in ([], ["-"]) or word == "-" or not word.startswith("-"):
            words.append(word)
        else:
            (verb_options if word in ("--force", "--name-only") else own).append(word)
    if not words and rest[1:]:
        words.append(rest.pop(1))
        if not rest[1:]:
            return command
    if rest[1:] or text_so_far(words) is not None:
        words += rest
    return command


def _is_own(word: str) -> bool:
    is_named = word.partition("=")[0] in OWN_OPTIONS or word in ("-h", "--help")
    return is_named or bool(_ATTACHED.fullmatch(word))


def _is_text(words: Sequence[str], unread: Sequence[str]) -> bool:
    """Return whether the first of *unread*, which looks like an option of ``ctl``, belongs to a
    text after *words*."""
    text = text_so_far(words)
    if text is None or unread[0] == "--help":
        return False
    if any(word.partition("=")[0] in _REMOTE_OPTIONS for word in unread):
        return True  # A text such as "curl --url …" must not decide where the token goes.
    if not text:
        return not _has_plausible_value(unread[0], "".join(unread[1:2]))
    following = without_options(unread)
    for word in following:
        value = next(following, "") if word in OWN_OPTIONS else ""
        if not _is_own(word) or not _has_plausible_value(word, value):
            return True
    return False


def _has_plausible_value(option: str, value: str) -> bool:
    """Return False if *value* can't be meant for ``ctl``, as in ``-c 3`` or ``-o wide``."""
    if option in ("-o", "--output"):
        return value in ("text", "json")
    return option != "-c" or "/" in value or "." in value or os.path.exists(value)


def _find_mistake(command: CommandLine) -> str | None:
    words = command.words
    if not words and not (os.isatty(0) and os.isatty(1)):
        return "no verb; try HELP, or - to run the lines of standard input"
    is_session = words[:1] in ([], ["-"])
    if is_session and (words[1:] or set(command.verb_options).difference(_SESSION_FLAGS)):
        return "only --dry-run and --force apply to all lines; put the rest into the lines"
    for at, word in enumerate(split_at_end_of_options(words)[0][1:], 1):
        if re.fullmatch(r"-n[\w-]{1,32}", word) or (word[:2] == "-c" and os.path.isfile(word[2:])):
            if text_so_far(words[:at]) and any(without_options(words[at + 1 :])):
                continue
            return f"{word} may be an option or data; write {word[:2]} {word[2:]}, or put -- first"
    return None


def _run_on(world: World, node: str | RemoteNode, command: CommandLine, output: str) -> int:
    ending = signal.SIGINT

    def interrupt(number: int, _: object) -> None:
        nonlocal ending
        ending = signal.Signals(number)
        raise KeyboardInterrupt

    # The line editor has handlers of its own.
    may_handle = command.words and threading.current_thread() is threading.main_thread()
    numbers = (signal.SIGTERM, signal.SIGHUP) if may_handle else ()
    handled = [each for each in numbers if signal.getsignal(each) == signal.SIG_DFL]
    try:
        for number in handled:
            signal.signal(number, interrupt)
        status = run_ctl(
            node, command.words, output=output, options=command.verb_options, world=world
        )
    except KeyboardInterrupt:
        if command.words != ["-"]:
            say("Interrupted. The node may go on; HISTORY shows its changes.", sys.stderr)
        signal.signal(ending, signal.SIG_DFL)
        signal.raise_signal(ending)  # A shell ends its loop only if the signal kills us.
        return UNKNOWN
    finally:
        for number in handled:
            signal.signal(number, signal.SIG_DFL)
    if status == NO_NODE and isinstance(node, str) and (running := running_nodes()):
        say(f"These nodes are running:\n{describe_nodes(running)}", sys.stderr)
    return status


def _parser() -> argparse.ArgumentParser:
    parser = new_parser(
        "dns-node ctl",
        "Run a console verb on the node of this machine, or on the node at --url. With -\n"
        "as the verb, run the lines of standard input. Without a verb, open a console.\n"
        "Options may stand before or after the verb; all that follows -- is data.\n"
        "Exit status: 0 done, 1 refused, 2 outcome unknown, 3 no such node.",
    )
    parser.usage = "%(prog)s [OPTION...] [VERB [ARGUMENT...] | -]"
    add_node_options(parser)
    parser.add_argument("--url", help=f"a node's HTTP interface (default: ${URL_VARIABLE})")
    parser.add_argument(
        "--token-file", metavar="FILE", help="the token for --url (default: $DNS_NODE_TOKEN)"
    )
    parser.add_argument(
        "--ca-file", metavar="FILE",
        help="trust only this authority, or the node's own certificate "
        "(default: $DNS_NODE_CA_FILE)",
    )  # fmt: skip
    parser.add_argument(
        "-o", "--output", choices=("text", "json"), default="text",
        help="json: print the same JSON as the HTTP interface",
    )  # fmt: skip
    parser.epilog = (
        "options of changes:\n"
        "  --dry-run             say what would happen, and change nothing\n"
        "  --force               make a change that the node would refuse as risky"
    )
    return parser


def _print_help(words: Sequence[str]) -> int:
    topic = [word for word in " ".join(words).replace(":", " ").split() if word[0] != "-"]
    if not topic and max(map(len, OVERVIEW.split("\n"))) <= terminal_columns():
        say(OVERVIEW)
        return DONE
    name = topic[0] if topic else None
    columns = min(terminal_columns(), COLUMNS)
    try:
        say("\n".join(verb_table(FEATURES).help_lines(name, *topic[1:2], columns=columns)))
    except InputError as error:
        say(error, sys.stderr)
        return REFUSED
    return DONE
