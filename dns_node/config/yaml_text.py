"""A YAML loader that keeps all mapping keys as strings, as in JSON: a key such as ``0``, ``no`` or
``2027-01-31`` does not become a number, a boolean or a date.

This is a separate module because few files are YAML, and the library takes 0.1 s to import.
"""

from typing import Any

from ruamel.yaml import YAML
from ruamel.yaml.constructor import ConstructorError, SafeConstructor
from ruamel.yaml.nodes import MappingNode, ScalarNode

_TEXT = "tag:yaml.org,2002:str"
_MERGE = "tag:yaml.org,2002:merge"


class _Constructor(SafeConstructor):
    def construct_mapping(self, node: MappingNode, deep: bool = False) -> Any:
        for key, _ in node.value:
            if not isinstance(key, ScalarNode):
                what = "a key must be text, not a list or an object"
                raise ConstructorError(None, None, what, key.start_mark)
            if key.tag != _MERGE:
                key.tag = _TEXT
        return super().construct_mapping(node, deep)


def load_yaml(text: str) -> Any:
    """Return the document in *text*; raises YAMLError, ValueError or RecursionError."""
    reader = YAML(typ="safe", pure=True)
    reader.Constructor = _Constructor
    return reader.load(text)
