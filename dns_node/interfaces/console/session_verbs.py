"""The grammar of the verbs that `Session` carries out itself, without an action."""

from collections.abc import Sequence
from typing import Annotated, Final

from dns_node.service.actions.grammar import Kind, form
from dns_node.service.actions.options import ADDING, DRY_RUN, TIMES
from dns_node.service.actions.verb import INTERACTIVE, Invocation, Topic, Verb

BEGIN: Final = Verb(
    "BEGIN",
    "begin a transaction",
    "Changes of records, comments, keys and settings, and deletions of zones, are collected over "
    "any zones. COMMIT makes them one change, and ABORT discards them. Options are given at BEGIN "
    "or at COMMIT, and apply to the whole transaction.",
    rank=60,
    topic=Topic.HISTORY,
    may_lag=True,
    interfaces=INTERACTIVE,
)
COMMIT: Final = Verb(
    "COMMIT",
    "apply the collected lines as one change",
    "If one line was wrong, or any change is refused, nothing changes.",
    rank=70,
    topic=Topic.HISTORY,
    may_lag=True,
    interfaces=INTERACTIVE,
)
ABORT: Final = Verb(
    "ABORT",
    "discard the collected lines",
    rank=80,
    topic=Topic.HISTORY,
    may_lag=True,
    interfaces=INTERACTIVE,
)
HELP: Final = Verb(
    "HELP",
    "explain a verb or a setting, or search for a word",
    "In the forms, words in capitals stand for your values, [ ] encloses what may be left out, and "
    "... follows what may be repeated. Double quotes keep words together, and make a value of a "
    "word that would be a keyword or an option. Options can also be written as in a shell, such "
    "as --dry-run or --view kids.",
    rank=400,
    topic=Topic.CONSOLE,
    may_lag=True,
)
QUIT: Final = Verb(
    "QUIT",
    "stop this node; in ./scripts/cluster, stop all nodes",
    "The other nodes go on; the node does not leave the cluster.",
    rank=410,
    topic=Topic.CONSOLE,
    may_lag=True,
    interfaces=("console",),
)


@form(BEGIN, "", BEGIN.summary, example='BEGIN reason="new web server"', writes=(*ADDING, *TIMES))
@form(COMMIT, "", COMMIT.summary, example="COMMIT wait=all", writes=(*ADDING, *TIMES))
@form(ABORT, "", ABORT.summary, example="ABORT", writes=(DRY_RUN,))
@form(QUIT, "", QUIT.summary, example="QUIT", writes=(DRY_RUN,))
def control_session() -> Invocation:
    return Invocation()


@form(HELP, "[WORD...]", HELP.summary, example=("HELP ADD", "HELP recursion.mode", "HELP token"))
def show_help(word: Sequence[Annotated[str, Kind("WORD", is_verbatim=True)]] = ()) -> Invocation:
    return Invocation(body=tuple(word))
