"""TSIG keys (RFC 8945) from files."""

import base64
import binascii
import re
from dataclasses import dataclass
from typing import Final

from dns_node.diagnostics.errors import InputError
from dns_node.diagnostics.utf8 import decode_text_file
from dns_node.wire.names import ParseError, parse_name
from dns_node.wire.tsig import TsigKey, parse_algorithm

_KEY: Final = re.compile(
    r'key\s+"?(?P<name>[^\s"{]+)"?\s*\{\s*'
    r'algorithm\s+"?(?P<algorithm>[\w.-]+)"?\s*;\s*'
    r'secret\s+"?(?P<secret>[A-Za-z0-9+/=]+)"?\s*;\s*\}\s*;'
)


class BadKey(Exception):
    """The file holds no usable key; the text says why."""


@dataclass(frozen=True)
class TsigKeyText:
    """A TSIG key in the text form of configuration files; *secret* is in Base64."""

    name: str
    algorithm: str
    secret: str

    def parse(self) -> TsigKey:
        """Return the decoded key. Raises BadKey if its name, algorithm or secret is invalid."""
        algorithm = parse_algorithm(self.algorithm)
        if algorithm is None:
            raise BadKey(f"the algorithm {self.algorithm} is not supported")
        try:
            secret = base64.b64decode(self.secret, validate=True)
            return TsigKey(parse_name(self.name), algorithm, secret)
        except (ParseError, binascii.Error) as error:
            raise BadKey(str(error)) from None


def read_key(path: str) -> TsigKey:
    """Return the key in the file at *path*, which has the format of ``tsig-keygen``. Raises BadKey
    if the file is unreadable or holds no valid key."""
    try:
        with open(path, "rb") as file:
            match = _KEY.search(decode_text_file(file.read(65_536), path))
    except InputError as error:
        raise BadKey(str(error)) from None
    except OSError as error:
        raise BadKey(f"{path} can't be read: {error.strerror}") from None
    if match is None:
        raise BadKey(f"{path} holds no key in the format of tsig-keygen")
    try:
        return TsigKeyText(match["name"], match["algorithm"], match["secret"]).parse()
    except BadKey as error:
        raise BadKey(f"{path} holds no valid key: {error}") from None
