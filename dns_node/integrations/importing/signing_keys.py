"""``dns-node import-keys``: continues signing a zone with the DNSSEC keys of another nameserver."""

import os
import re
import sys
from collections.abc import Iterator, Sequence
from typing import Final

from dns_node.config.option_parser import add_node_options, new_parser
from dns_node.config.secret_input import STANDARD_INPUT
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.printable import say
from dns_node.diagnostics.utf8 import decode_text_file
from dns_node.features.dnssec.key_files import FoundKey, parse_key_files
from dns_node.integrations.importing.plan_lines import private_key_word
from dns_node.interfaces.console.ctl import run_ctl
from dns_node.interfaces.console.node_selection import select_data_dir
from dns_node.system.world import World

_NAME_OF_BIND: Final = re.compile(r"K(.+)\.\+\d{3}\+\d{5}\.\w+")
"""Matches BIND's key file names, such as ``Kexample.com.+013+31718.private``."""


def import_keys(words: list[str], world: World) -> int:
    """Run ``dns-node import-keys``; returns the exit status, as ``ctl`` does."""
    parser = new_parser(
        "dns-node import-keys",
        "Sign a zone with the keys that another nameserver has signed it with, so that the DS\n"
        "record in the parent zone stays valid. First import the signed zone. FILE is a\n"
        "K….private file of BIND, a PEM file of Knot DNS, or what pdnsutil export-zone-key prints\n"
        "(-: standard input). Give all keys of the zone.\n"
        "Exit status: 0 done, 1 refused, 2 outcome unknown, 3 no such node, 78 unusable files.",
    )
    parser.add_argument("zone", metavar="ZONE")
    parser.add_argument("file", metavar="FILE", nargs="+")
    add_node_options(parser)
    parser.add_argument(
        "--force", action="store_true",
        help="confirm that the parent's DS record matches one of these keys, if the zone has "
             "several key-signing keys",
    )  # fmt: skip
    options = parser.parse_intermixed_args(words)
    for path in options.file:
        _check_zone(path, options.zone)
    keys = list(_choose(options.file, int(world.clock.time())))
    line = " ".join(["DNSSEC", options.zone, "on", *keys, *(["force"] if options.force else [])])
    return run_ctl(select_data_dir(options), [line], world=world)


def _check_zone(path: str, zone: str) -> None:
    """Raise InputError if BIND's name for the file at *path* says that the key is for another
    zone."""
    found = _NAME_OF_BIND.fullmatch(os.path.basename(path))
    if found and found[1].lower() != zone.removesuffix(".").lower():
        raise InputError([Problem(path, f"is a key of {found[1]}, not of {zone}.")])


def _choose(paths: Sequence[str], now_s: int) -> Iterator[str]:
    """Yield the keys in the files at *paths* that are active at *now_s*, in the
    ``ALGORITHM:BASE64`` form of the console command DNSSEC. Raises InputError if no key is
    active."""
    is_used = False
    for path in paths:
        for key in _read(path):
            if key.signs_at(now_s):
                is_used = True
                yield private_key_word(key.pair)
            else:
                say(f"{path}: left out, because it does not sign at present.")
    if not is_used:
        raise InputError([Problem("", "none of these keys signs at present.")])


def _read(path: str) -> list[FoundKey]:
    try:
        if path == STANDARD_INPUT:
            return parse_key_files(decode_text_file(sys.stdin.buffer.read(), "standard input"))
        with open(path, "rb") as file:
            return parse_key_files(decode_text_file(file.read(), path))
    except OSError as error:
        what = f"cannot be read: {(error.strerror or str(error)).lower()}."
        raise InputError([Problem(path, what)]) from None
    except ValueError as error:
        hint = "Give the .private file beside it." if path.endswith(".key") else ""
        raise InputError([Problem(path, f"{error}.", hint)]) from None
