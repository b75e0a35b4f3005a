"""Find code in an answer that the simulator cannot give to each node, so that its failure is not a final mark.

`node.image` states where the isolation ends. This module reads the source only, and treats equal names in all of the
answer's cells and files as one. It can therefore list a wrong answer for review, but it never awards points.
"""

from __future__ import annotations

import ast
import collections
import contextlib
from collections.abc import Iterable, Iterator

from labsupport import statements

CLOCKS_AND_RANDOMNESS = frozenset({"time", "datetime", "random", "uuid", "secrets", "urandom"})
LOOKUPS_BY_NAME = frozenset({"import_module", "exec_module", "__import__", "globals"})
MUTABLE = (ast.List, ast.Dict, ast.Set, ast.ListComp, ast.DictComp, ast.SetComp, ast.Call)
FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef)


def doubt(sources: Iterable[str]) -> str:
    """Return why a simulated run of these cells and files may differ from real processes, or an empty string."""
    top_level: list[ast.stmt] = []
    for source in sources:
        with contextlib.suppress(*statements.UNREADABLE):
            top_level += ast.parse(statements.as_python(source)).body
    nodes = [node for statement in top_level for node in ast.walk(statement)]
    # A module that a top-level statement has loaded is copied like any other.
    inner = (node for one in top_level if isinstance(one, (*FUNCTIONS, ast.ClassDef)) for node in ast.walk(one))
    if found := LOOKUPS_BY_NAME.intersection(_last_name(node) for node in inner if isinstance(node, ast.Call)):
        return f"the answer may be right, but the simulator cannot copy what `{min(found)}` returns to each node"
    modules = {alias.asname or alias.name.rpartition(".")[2] for alias in nodes if isinstance(alias, ast.alias)}
    per_node = _per_node_names(top_level, nodes, modules)
    for kind in (node for node in nodes if isinstance(node, ast.ClassDef)):
        if "message" in map(_last_name, kind.decorator_list):
            used = {name for part in _deferred(kind) for name in _names(part, modules)}
            if shared := used & per_node:
                return (
                    f"the answer may be right, but the message class {kind.name:.60} uses `{min(shared):.60}`, "
                    "and the simulator gives the nodes no copies of their own of a message class"
                )
    return ""


def _per_node_names(top_level: list[ast.stmt], nodes: list[ast.AST], modules: set[str]) -> set[str]:
    """Return the names of clocks, random sources and mutable globals, and of the definitions that use them."""
    found = {"urandom"}
    for node in nodes:
        if isinstance(node, ast.Global):
            found.update(node.names)
        elif isinstance(node, ast.Import | ast.ImportFrom):
            module = getattr(node, "module", "")
            found.update(one.asname or one.name for one in node.names if {module, one.name} & CLOCKS_AND_RANDOMNESS)
    users: dict[str, list[str]] = collections.defaultdict(list)
    for statement in top_level:
        defined = ""
        if isinstance(statement, (*FUNCTIONS, ast.ClassDef)):
            defined = statement.name
        elif isinstance(statement, ast.Assign | ast.AnnAssign):
            defined = _last_name(statement.targets[0] if isinstance(statement, ast.Assign) else statement.target)
            if isinstance(statement.value, MUTABLE):
                found.add(defined)
        for name in _names(statement, modules):
            users[name].append(defined)
    pending = list(found)
    while pending:
        reached = users.pop(pending.pop(), [])
        found.update(reached)
        pending += reached
    return found


def _deferred(kind: ast.ClassDef) -> Iterator[ast.AST]:
    """Yield the parts of a class that run while a node uses it: its methods and default factories."""
    for statement in kind.body:
        if isinstance(statement, FUNCTIONS):
            yield statement
        else:
            yield from (node for node in ast.walk(statement) if getattr(node, "arg", "") == "default_factory")


def _names(tree: ast.AST, modules: set[str]) -> Iterator[str]:
    """Yield the variables that `tree` reads, including the attributes of `modules`."""
    for node in ast.walk(tree):
        if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Load):
            yield node.id
        elif isinstance(node, ast.Attribute) and _last_name(node.value) in modules:
            yield node.attr


def _last_name(node: ast.AST) -> str:
    """Return "b" for any of `b`, `a.b` and `a.b(...)`."""
    named = node.func if isinstance(node, ast.Call) else node
    return getattr(named, "id", "") or getattr(named, "attr", "")
