"""A release after this one, made of a copy of it: the next schema, with one operation more.

Each edit must fit exactly once, so that a change of this release that the recipe for the next one
(CONTRIBUTING.md, "Change the storage format") does not know of is noticed.
"""

import shutil
from pathlib import Path

from dns_node.store.layout import OLDEST_SCHEMA, STORE_SCHEMA
from tests.end_to_end.cluster import ROOT

NEXT_SCHEMA = STORE_SCHEMA + 1

EDITS = {
    "__init__.py": [("return VERSION", 'return f"next-{VERSION}"')],
    "store/layout.py": [
        (f"\nSTORE_SCHEMA = {STORE_SCHEMA}\n", f"\nSTORE_SCHEMA = {NEXT_SCHEMA}\n"),
        (f"\nOLDEST_SCHEMA = {OLDEST_SCHEMA}\n", f"\nOLDEST_SCHEMA = {STORE_SCHEMA}\n"),
    ],
    "cluster/operations/key_values.py": [
        (
            "\n\ndef set_key(",
            '\n\nclass RenameKey(LogOperation, frozen=True, tag="ren"):\n'
            "    key: str\n"
            "    to: str\n\n"
            f"    since = {NEXT_SCHEMA}\n\n"
            "    def execute(self, draft: Draft) -> None:\n"
            "        value = draft.snapshot.value(self.key)\n"
            "        if value is None:\n"
            '            draft.refuse(f"there is no key {self.key}")\n'
            "            return\n"
            "        set_key(draft, self.key, None)\n"
            "        set_key(draft, self.to, value)\n\n"
            "\n\ndef set_key(",
        ),
    ],
    "cluster/operations/command.py": [
        ("import DeleteKey, PutKey\n", "import DeleteKey, PutKey, RenameKey\n"),
        ("| PutKey | DeleteKey", "| PutKey | DeleteKey | RenameKey"),
    ],
    "features/key_values/verbs.py": [
        ("import DeleteKey, PutKey\n", "import DeleteKey, PutKey, RenameKey\n"),
        (
            '@form(KV, "get KEY"',
            '@form(KV, "rename KEY TO", writes=NAMES)\n'
            "def rename_key(key: Key, to: Key) -> Invocation:\n"
            '    return Invocation(change_key, body=Change(RenameKey(key, to), f"key {key}"))\n\n\n'
            '@form(KV, "get KEY"',
        ),
    ],
}


def make_next_release(folder: Path) -> Path:
    """Copy the package into *folder* as the next release; return what goes before it in
    PYTHONPATH."""
    root = folder / "next"
    # The bytecode is copied too, except for files that another process is still writing.
    shutil.copytree(ROOT / "dns_node", root / "dns_node", ignore=shutil.ignore_patterns("*.pyc.*"))
    (root / "native").symlink_to(ROOT / "native")
    for name, edits in EDITS.items():
        file = root / "dns_node" / name
        text = file.read_text()
        for old, new in edits:
            assert text.count(old) == 1, f"{name} holds {text.count(old)} times: {old}"
            text = text.replace(old, new)
        file.write_text(text)
    return root
