"""Compute a hash of an answer that changes when the learner edits its code.

Comments, docstrings, layout, cell numbers and unrelated statements have no effect on it.
"""

from __future__ import annotations

import ast
import contextlib
import hashlib

from labsupport.checks.answer import Answer
from labsupport.notebook.slips.code import Code, name_of, parse

Definition = ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef


def digest(answer: Answer, code: Code) -> str:
    """Return the hash of an answer's statements, or of its bytes if Python has not kept the source."""
    text = ""
    with contextlib.suppress(RecursionError):  # Python can compile a longer expression than `ast.unparse` can print.
        text = "\n".join(sorted(map(_normalized, _used_statements(code))))
    return hashlib.sha256(text.encode(errors="replace") or answer.data).hexdigest()[:12]


def _used_statements(code: Code) -> list[ast.stmt]:
    """Return the top-level statements that define the answer's objects, and those that they depend on."""
    targets = {one: _targets(one) for source in code.sources.values() for one in parse(source).body}
    wanted = set(code.roots)
    while True:
        found = [statement for statement, names in targets.items() if names & wanted]
        used = {name for statement in found for name in _uses(statement)}
        if used <= wanted:
            return found
        wanted |= used


def _uses(statement: ast.AST) -> set[str]:
    """Return the names that a statement reads. A function's own variables may share a name with an experiment's."""
    if isinstance(statement, ast.ClassDef):
        return set().union(*map(_uses, ast.iter_child_nodes(statement)))
    nodes = list(ast.walk(statement))
    names = {node.name if isinstance(node, ast.alias) else name_of(node) for node in nodes}
    local = {node.arg for node in nodes if isinstance(node, ast.arg)}
    local |= {node.id for node in nodes if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store)}
    return names - local


def _targets(node: ast.AST) -> set[str]:
    """Return the names that a statement defines, or whose items or attributes it assigns."""
    if isinstance(node, Definition):
        return {node.name}
    if isinstance(node, ast.alias):
        return {node.asname or node.name}
    if isinstance(getattr(node, "ctx", None), ast.Store):
        return {one.id for one in ast.walk(node) if isinstance(one, ast.Name)}
    return set().union(*map(_targets, ast.iter_child_nodes(node)))


def _normalized(statement: ast.stmt) -> str:
    for node in ast.walk(statement):
        if isinstance(node, Definition) and ast.get_docstring(node) is not None:
            del node.body[0]
    return ast.unparse(statement)
