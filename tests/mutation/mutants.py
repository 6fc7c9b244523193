"""The mutants of each area: mutmut's in its core modules, and a removed check anywhere else."""

import ast
import re
from collections.abc import Iterator
from functools import cache
from operator import attrgetter
from pathlib import Path
from typing import NamedTuple, get_args

import libcst
from mutmut.mutation.mutators import mutation_operators

from dns_node.cluster.operations.conditions import Precondition

PRODUCT = Path("dns_node")
CORE_MODULES = {
    "rights": """
        service/access/rules.py service/access/*_filter.py service/access/zone_access.py
        service/access/principals.py service/requests/rights.py service/requests/request.py
        service/reports/readable_answer.py service/requests/zone_grants.py
        cluster/operations/needs.py cluster/operations/rights.py
        features/references/access_rules.py service/requests/tenants.py
        features/references/former_owners.py features/references/zone_grants.py
    """,
    "preconditions": """
        cluster/operations/conditions.py service/requests/read_set.py service/changes/entry_edits.py
        service/changes/update_message.py service/actions/settings_draft.py
    """,
    "validation": """
        resolver/validator/signature.py resolver/validator/*proofs.py
        resolver/validator/claim_validation.py resolver/validator/chain_of_trust.py wire/tsig.py
        cluster/operations/well_formed.py service/requests/mass_removal.py
    """,
}

_CONDITIONS = "|".join(each.__name__ for each in get_args(Precondition))
_ALWAYS_MET = "__import__('dns_node').cluster.operations.conditions.SecretIs('unused', None)"
RIGHT = re.compile(
    r"\b(?:_?call|actor|shown|draft|read_filter\(\))"
    r"\.(?:may_read_all\b|(?:require|may\w*|has_right_at)\()"
)
REMOVALS = {
    "rights": (RIGHT, "True"),
    "preconditions": (re.compile(rf"\b(?:{_CONDITIONS})(?:\.of|\.now)?\("), _ALWAYS_MET),
    "validation": (re.compile(r"\bSecurity\.INSECURE\b"), "Security.SECURE"),
}
"""For each area, the expressions that are checks, and the expression that disables one."""

_WORDING = re.compile(r"^f?'|Problem\(|\.tell\(")
_span = attrgetter("lineno", "col_offset", "end_lineno", "end_col_offset")


class Mutant(NamedTuple):
    """In the file *path*, *text* replaces *node*, a part of the statement that begins at *line*."""

    group: str
    path: Path
    line: int
    node: ast.AST
    text: str

    def __str__(self) -> str:
        text = self.text.replace(_ALWAYS_MET, "always met")
        place = f"{self.path}:{self.node.lineno}:{self.node.col_offset}"
        return f"{place} {ast.unparse(self.node)} -> {text}"

    def rewrite(self, node: ast.AST) -> ast.AST:
        """Return the replacement for a *node* of the module's syntax tree."""
        if type(node) is type(self.node) and _span(node) == _span(self.node):
            return ast.parse(self.text, mode="eval").body
        return node


@cache
def statements(path: Path) -> list[ast.stmt]:
    """Return the statements inside the functions of a module."""
    nodes = ast.walk(ast.parse(path.read_text()))
    functions = (each for each in nodes if isinstance(each, ast.FunctionDef | ast.AsyncFunctionDef))
    inner = (node for each in functions for part in each.body for node in ast.walk(part))
    return list(dict.fromkeys(each for each in inner if isinstance(each, ast.stmt)))


def is_check(node: ast.AST, pattern: re.Pattern[str]) -> bool:
    """Return whether *node* is a call or an attribute that ends with *pattern*."""
    if isinstance(node, ast.Call):
        text = f"{ast.unparse(node.func)}("
    elif isinstance(node, ast.Attribute) and isinstance(node.ctx, ast.Load):
        text = ast.unparse(node)
    else:
        return False
    return any(each.end() == len(text) for each in pattern.finditer(text))


def _expressions(path: Path) -> Iterator[tuple[int, ast.expr]]:
    for statement in statements(path):
        for field in ("test", "iter", "value"):
            if (node := getattr(statement, field, None)) and not isinstance(statement, ast.Assert):
                yield statement.lineno, node
        for item in getattr(statement, "items", ()):
            yield statement.lineno, item.context_expr


def removed_checks(area: str) -> Iterator[Mutant]:
    """Yield a mutant for each check of *area* in the whole product."""
    pattern, text = REMOVALS[area]
    for path in sorted(PRODUCT.rglob("*.py")):
        if not pattern.search(path.read_text()):
            continue
        for line, expression in _expressions(path):
            for node in ast.walk(expression):
                if is_check(node, pattern):
                    yield Mutant(f"{area}, removed checks", path, line, node, text)


def core_mutants(area: str) -> Iterator[Mutant]:
    """Yield mutmut's mutants of the expressions in the core modules of *area*."""
    for pattern in CORE_MODULES[area].split():
        paths = sorted(PRODUCT.glob(pattern))
        assert paths, f"{pattern} matches no module"
        for path in paths:
            for line, node in _expressions(path):
                source = ast.unparse(node)
                if _WORDING.search(source):
                    continue
                for text in dict.fromkeys(_variants(source)):
                    yield Mutant(f"{area}, mutmut", path, line, node, text)


def _variants(source: str) -> Iterator[str]:
    module = libcst.parse_module(f"({source})")
    nodes: list[libcst.CSTNode] = [module]
    for node in nodes:
        nodes += node.children
        for kind, operator in mutation_operators:
            # Mutants of calls lose an argument, and nearly all of them simply crash.
            if isinstance(node, kind) and not isinstance(node, libcst.BaseString | libcst.Call):
                for changed in operator(node):
                    yield module.deep_replace(node, changed).code
