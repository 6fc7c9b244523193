"""``dns-node completion``: completion of command lines in shells.

The scripts are short: they call ``dns-node completion words WORD...``, where the last word is the
unfinished one.  When there are no candidates, the shell completes file names.
"""

import contextlib
import io
import os
import re
import sys
from collections.abc import Callable, Iterable, Mapping, Sequence

from dns_node.config.launch import Arguments, data_dir_of
from dns_node.config.load import load
from dns_node.config.option_parser import EXIT_USAGE
from dns_node.diagnostics.errors import DnsNodeError
from dns_node.diagnostics.printable import say

BASH = r"""# Completion of dns-node for bash; in ~/.bashrc: source <(dns-node completion bash)
_dns_node() {
    local IFS=$'\n' program=${COMP_WORDS[0]/#\~/$HOME}
    COMPREPLY=($("$program" completion words "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null))
    [[ ${COMPREPLY[0]-} != *= ]] || compopt -o nospace
}
complete -o default -F _dns_node dns-node
"""

ZSH = r"""#compdef dns-node
# Completion of dns-node for zsh; in ~/.zshrc after compinit: source <(dns-node completion zsh)
_dns_node() {
    local -a found
    found=("${(@f)$(${~words[1]} completion words "${(@)words[2,CURRENT]}" 2>/dev/null)}")
    if [[ -z ${found[1]} ]]; then
        _files
    elif [[ ${found[1]} == *= ]]; then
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
_VALUE_OPTIONS = {"-n": "node", "--node": "node", "-c": "config", "--config": "config",
           "--data-dir": "data_dir", "-o": "output", "--output": "output"}  # fmt: skip
_FIRST_WORDS = {
    "completion": tuple(SCRIPTS), "key": ("export", "import"), "backup": ("verify",)
}  # fmt: skip
_OPTION = re.compile(r"(?<![\w-])(?:--?|\+)[a-z][a-z-]*=?")

Subcommands = Mapping[str, Callable[[list[str]], int]]


def run(words: Sequence[str], subcommands: Subcommands, home: str) -> int:
    """Print the script for a shell, or the candidates for a command line; return the exit status.

    *subcommands* contains ``dns-node`` itself under the name ''; *home* is where a node without a
    configuration keeps its data.
    """
    match words:
        case ["words", *typed]:
            if found := candidates(typed or [""], subcommands, home):
                say("\n".join(found))
            return 0
        case [shell] if shell in SCRIPTS:
            say(SCRIPTS[shell].rstrip())
            return 0
    is_help = list(words) in (["-h"], ["--help"])
    usage = "usage: dns-node completion bash|zsh|fish\n\nPrint the completion script of a shell."
    say(usage, sys.stdout if is_help else sys.stderr)
    return 0 if is_help else EXIT_USAGE


def candidates(typed: Sequence[str], subcommands: Subcommands, home: str) -> list[str]:
    """Return the candidates for the last of the words *typed* after ``dns-node``."""
    *before, word = typed
    values, rest = _split(before)
    if before and before[-1] in ("-n", "--node"):
        return _matching(word, _node_ids(values.get("config")))
    if before and before[-1] in ("-o", "--output"):
        return _matching(word, ("json", "text"))
    if before and before[-1] in _VALUE_OPTIONS:
        return []
    name = rest[0] if rest and rest[0] in subcommands else ""
    if name == "ctl" and (rest[1:] or not word.startswith("-")):
        return _console_words(values, [*rest[1:], word], home)
    if word.startswith(("-", "+")):
        return _matching(word, _options(subcommands[name]))
    if not before:
        return _matching(word, filter(None, subcommands))
    return _matching(word, _FIRST_WORDS.get(name, ())) if len(rest) == 1 else []


def _matching(word: str, offered: Iterable[str]) -> list[str]:
    return [one for one in dict.fromkeys(offered) if one.startswith(word)]


def _split(before: Sequence[str]) -> tuple[dict[str, str], list[str]]:
    """Split the words *before* the cursor into the options that locate the node (its id,
    configuration file and data directory) and the remaining words."""
    values, rest = {}, []
    words = iter(before)
    for word in words:
        if word in _VALUE_OPTIONS:
            values[_VALUE_OPTIONS[word]] = next(words, "")
        elif word != ":":  # bash splits "ADD:" into two words
            rest.append(word)
    return values, rest


def _node_ids(config: str | None) -> Iterable[str]:
    try:
        return load(os.path.expanduser(config or "dns-config.json")).nodes
    except DnsNodeError:
        return ()


def _console_words(values: Mapping[str, str], line: Sequence[str], home: str) -> list[str]:
    """Return the completions that the running node offers for the console command *line*. If it
    offers none or is not running, complete only the command name."""
    from dns_node.interfaces.console.ctl import completions

    paths = {name: os.path.expanduser(text) for name, text in values.items()}
    node, config, data_dir = map(paths.get, ("node", "config", "data_dir"))
    with contextlib.suppress(DnsNodeError):
        arguments = Arguments(node_id=node, config=config, data_dir=data_dir, home=home)
        if found := completions(data_dir_of(arguments), " ".join(line)):
            return [one.rstrip() for one in found]
    if len(line) > 1:
        return []
    from dns_node.interfaces.console.verb_table import verb_table
    from dns_node.processes.node.features import FEATURES

    return _matching(line[0].upper(), verb_table(FEATURES).names_at("ctl"))


def _options(subcommand: Callable[[list[str]], int]) -> list[str]:
    """Return the options in the help text of *subcommand*."""
    # Wide enough that no option is broken at a hyphen.
    os.environ["COLUMNS"] = "1000"
    with contextlib.redirect_stdout(io.StringIO()) as text, contextlib.suppress(SystemExit):
        subcommand(["--help"])
    return _OPTION.findall(text.getvalue().partition("\nsubcommands:")[0])
