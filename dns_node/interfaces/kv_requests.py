"""Parses requests in the kv text protocol of dns-raft, and rejects keys that denote DNS records."""

import re
from dataclasses import dataclass

from dns_node.cluster.operations.join_tokens import is_token
from dns_node.diagnostics.errors import InputError
from dns_node.features.key_values.verbs import check_key
from dns_node.service.actions.options import bad_line
from dns_node.wire.names import ParseError, name_text, parse_name
from dns_node.wire.rdata import type_text

PREFIX = b"kv "
_RECORD_KEY = re.compile(r"(\S+\.)_(\d{1,5})", re.ASCII)


@dataclass(frozen=True, slots=True)
class Ping:
    """The request ``kv ping``, which tests the connection."""


@dataclass(frozen=True, slots=True)
class Get:
    """The request ``kv get KEY``."""

    key: str


@dataclass(frozen=True, slots=True)
class Set:
    """The request ``kv set KEY VALUE``."""

    key: str
    value: str


@dataclass(frozen=True, slots=True)
class Delete:
    """The request ``kv del KEY``."""

    key: str


@dataclass(frozen=True, slots=True)
class Join:
    """The request ``kv join RAFTADDR ID TOKEN``, which reserves membership for a new node."""

    raft_loc: str
    node: str
    token: str


@dataclass(frozen=True, slots=True)
class Leave:
    """The request ``kv leave ID TOKEN``, which removes a node. *token* is the one it joined
    with."""

    node: str
    token: str


KvRequest = Ping | Get | Set | Delete | Join | Leave


def parse_request(line: str) -> KvRequest | None:
    """Parse one line, without its line ending. Return None for an unknown verb, a wrong number of
    arguments or an overlong key; the reply is then ``ERROR``."""
    words = line.split()
    if not words or words[0].lower() != "kv":
        return None
    match [words[1].lower(), *words[2:]] if len(words) > 1 else []:
        case ["ping"]:
            return Ping()
        case ["get", key] if _is_key(key):
            return Get(key)
        case ["set", key, _, *_] if _is_key(key):
            return Set(key, line.split(None, 3)[3].rstrip())
        case ["del", key] if _is_key(key):
            return Delete(key)
        case ["join", raft_loc, node, token] if is_token(token):
            return Join(raft_loc, node, token)
        case ["leave", node, token] if is_token(token):
            return Leave(node, token)
    return None


def _is_key(key: str) -> bool:
    try:
        check_key(key)
    except InputError:
        return False
    return True


def refuse_record(key: str) -> None:
    """Raise InputError for a key that denotes a DNS record, such as ``www.example.com._1`` (owner
    and type number). This protocol is unauthenticated, so it must not access records."""
    match = _RECORD_KEY.fullmatch(key)
    if match is None or not 1 <= int(match[2]) <= 65_535:
        return
    try:
        owner = name_text(parse_name(match[1]))
    except ParseError:
        return
    record = f"{owner} {type_text(int(match[2]))}"
    raise bad_line(f"{key} stands for the DNS record {record}, and kv takes plain keys only.",
                   f"Use the console or `dns-node ctl`, for example SHOW {record}")  # fmt: skip
