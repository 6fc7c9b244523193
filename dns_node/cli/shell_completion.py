"""``dns-node completion``: completion of command lines in shells.

The scripts are short: they call ``dns-node completion words WORD...``, where the last word is the
unfinished one.  When there are no candidates, the shell completes file names.
"""

import contextlib
import io
import os
import re
import sys
from argparse import Namespace
from collections.abc import Callable, Iterable, Mapping, Sequence

from dns_node.cli.ctl_command import OWN_OPTIONS, VERB_OPTIONS, sort_arguments
from dns_node.config.option_parser import EXIT_USAGE, add_node_options, new_parser
from dns_node.diagnostics.errors import DnsNodeError
from dns_node.diagnostics.printable import say
from dns_node.interfaces.console.ctl import completions
from dns_node.interfaces.console.node_selection import AmbiguousNodeError, select_data_dir
from dns_node.system.running_nodes import running_nodes
from dns_node.system.world import World
lazy from dns_node.config.load import load
lazy from dns_node.interfaces.console.verb_table import verb_table
lazy from dns_node.processes.node.features import FEATURES

BASH = r"""# Completion of dns-node for bash; in ~/.bashrc: source <(dns-node completion bash)
_dns_node() {
    local IFS=$'\n' program=${COMP_WORDS[0]/#\~/$HOME}
    local words=("${COMP_WORDS[@]:1:COMP_CWORD}")
    [[ $program != ctl ]] || { program=dns-node; words=(ctl "${words[@]}"); }
    COMPREPLY=($("$program" completion words "${words[@]}" 2>/dev/null))
    [[ ${COMPREPLY[0]-} != *[=/] ]] || compopt -o nospace
}
complete -o default -F _dns_node dns-node ctl
"""

ZSH = r"""#compdef dns-node
# Completion of dns-node for zsh; in ~/.zshrc after compinit: source <(dns-node completion zsh)
_dns_node() {
    local -a found
    found=("${(@f)$(${~words[1]} completion words "${(@)words[2,CURRENT]}" 2>/dev/null)}")
    if [[ -z ${found[1]} ]]; then
        _files
    elif [[ ${found[1]} == *[=/] ]]; then
        compadd -S '' -- "${found[@]}"
    else
        compadd -M 'm:{a-zA-Z}={A-Za-z}' -- "${found[@]}"
    fi
}
compdef _dns_node dns-node
"""

FISH = r"""# Completion of dns-node for fish; in ~/.config/fish/config.fish:
# dns-node completion fish | source
function __dns_node_words
    set -l words (commandline -opc)
    set -l found ($words[1] completion words $words[2..-1] (commandline -ct) 2>/dev/null)
    if test (count $found) -gt 0
        printf '%s\n' $found
    else
        __fish_complete_path (commandline -ct)
    end
end
complete -c dns-node -f -a '(__dns_node_words)'
"""

SCRIPTS = {"bash": BASH, "zsh": ZSH, "fish": FISH}
_FIRST_WORDS = {
    "completion": tuple(SCRIPTS), "key": ("export", "import"), "backup": ("verify",)
}  # fmt: skip
_OPTION = re.compile(r"(?<![\w-])(?:--?|\+)[a-z][a-z-]*=?")


type Subcommands = Mapping[str, Callable[[list[str]], int]]
"""Runs each subcommand with its arguments; '' is ``dns-node`` itself."""


def run(words: Sequence[str], world: World, subcommands: Subcommands) -> int:
    """Print the script for a shell, or the candidates for a command line; return the status."""
    match words:
        case ["words", *typed]:
            if found := candidates(typed or [""], world, subcommands):
                say("\n".join(found))
            return 0
        case [shell] if shell in SCRIPTS:
            say(SCRIPTS[shell].rstrip())
            return 0
    is_help = list(words) in (["-h"], ["--help"])
    usage = "usage: dns-node completion bash|zsh|fish\n\nPrint the completion script of a shell."
    say(usage, sys.stdout if is_help else sys.stderr)
    return 0 if is_help else EXIT_USAGE


def candidates(typed: Sequence[str], world: World, subcommands: Subcommands) -> list[str]:
    """Return the candidates for the last of the words *typed* after ``dns-node``."""
    *before, word = _rejoin(typed)
    # bash replaces only the part of the word that follows the last = or colon.
    kept = len(word) - (0 if typed[-1] in ("=", ":") else len(typed[-1]))
    return [one[kept:] for one in _whole_words(before, word, world, subcommands) if one[kept:]]


def _rejoin(typed: Sequence[str]) -> list[str]:
    """Join the parts into which bash splits ``view=kids`` and ``ADD:``."""
    words: list[str] = []
    for previous, word in zip(("", *typed), typed, strict=False):
        if words and (word in ("=", ":") or previous == "="):
            words[-1] += word
        else:
            words.append(word)
    return words


def _whole_words(
    before: Sequence[str], word: str, world: World, subcommands: Subcommands
) -> list[str]:
    name = before[0] if before and before[0] in subcommands else ""
    previous = before[-1] if before else ""
    if previous in ("-n", "--node"):
        return _matching(word, _node_ids(_node_options(before[:-1]).config))
    if previous in ("-o", "--output"):
        return _matching(word, ("json", "text"))
    if previous in OWN_OPTIONS:
        return []
    rest = sort_arguments(before[bool(name) :]).words
    if name == "ctl":
        return _ctl_words(_node_options(before), rest, word, world)
    if word.startswith(("-", "+")):
        return _matching(word, _options(subcommands[name]))
    if not before:
        return _matching(word, filter(None, subcommands))
    return [] if rest else _matching(word, _FIRST_WORDS.get(name, ()))


def _matching(word: str, offered: Iterable[str]) -> list[str]:
    return [one for one in dict.fromkeys(offered) if one.startswith(word)]


def _node_options(before: Sequence[str]) -> Namespace:
    """Return the options that select a node, from the words *before* the cursor."""
    parser = new_parser("dns-node", "")
    add_node_options(parser)
    own = sort_arguments([os.path.expanduser(word) for word in before]).own
    whole = [word for word in own if word not in (*OWN_OPTIONS, "-h", "--help")]
    return parser.parse_known_args(whole)[0]


def _node_ids(config: str | None) -> Iterable[str]:
    if config is None and (running := running_nodes()):
        return [node.id for node in running]
    try:
        return load(config or "dns-config.json").nodes
    except DnsNodeError:
        return ()


def _ctl_words(options: Namespace, words: Sequence[str], word: str, world: World) -> list[str]:
    if not word.startswith("-") or "--" in words:
        return _console_words(options, [*words, word], world)
    of_verb = _console_words(options, [*words, word], world) if words else VERB_OPTIONS
    return _matching(word, (*of_verb, *OWN_OPTIONS, "--dry-run", "--force", "--help"))


def _console_words(options: Namespace, line: Sequence[str], world: World) -> list[str]:
    """Return the completions that the running node offers for the console command *line*. If it
    offers none or is not running, complete only the command name."""
    with contextlib.suppress(DnsNodeError, AmbiguousNodeError):
        if found := completions(select_data_dir(options), " ".join(line), world=world):
            return [one.rstrip() for one in found]
    if len(line) > 1:
        return []
    return _matching(line[0].upper(), verb_table(FEATURES).names_at("ctl"))


def _options(subcommand: Callable[[list[str]], int]) -> list[str]:
    """Return the options in the help text of *subcommand*."""
    # Wide enough that no option is broken at a hyphen.
    os.environ["COLUMNS"] = "1000"
    with contextlib.redirect_stdout(io.StringIO()) as text, contextlib.suppress(SystemExit):
        subcommand(["--help"])
    return _OPTION.findall(text.getvalue().partition("\nsubcommands:")[0])
