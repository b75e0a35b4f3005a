"""Generate mutants for mutation testing: programs that differ from a given program in exactly one place.

The operators are those of mutation testing on Python's syntax tree (Offutt et al., An Experimental Determination of
Sufficient Mutant Operators, 1996), and two more: one omits a statement, and the other omits a keyword argument of a
call or replaces a positional argument with None.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator
from typing import Any, NamedTuple

OPPOSITE: dict[type[ast.AST], type[ast.AST]] = {
    ast.Lt: ast.LtE,
    ast.LtE: ast.Lt,
    ast.Gt: ast.GtE,
    ast.GtE: ast.Gt,
    ast.Eq: ast.NotEq,
    ast.NotEq: ast.Eq,
    ast.In: ast.NotIn,
    ast.NotIn: ast.In,
    ast.Is: ast.IsNot,
    ast.IsNot: ast.Is,
    ast.And: ast.Or,
    ast.Or: ast.And,
    ast.Add: ast.Sub,
    ast.Sub: ast.Add,
    ast.Mult: ast.Div,
    ast.Div: ast.Mult,
    ast.Break: ast.Continue,
    ast.Continue: ast.Break,
}
REMOVABLE_STATEMENTS = (ast.Expr, ast.Assign, ast.AugAssign, ast.Return, ast.Raise, ast.Delete)


class Mutant(NamedTuple):
    """One mutation: the affected code before and after the change, and the source of the whole mutated program."""

    before: str
    after: str
    source: str

    def __str__(self) -> str:
        return f"{self.before}  =>  {self.after}"


class Change(NamedTuple):
    """The replacement ``holder[key] = new``, where `holder` is a list in the syntax tree or the `vars` of a node."""

    shown: ast.AST  # This is the smallest piece of code that shows the change.
    holder: Any
    key: Any
    new: Any


def mutants(source: str, given: str = "") -> Iterator[Mutant]:
    """Yield every mutant of `source`. Each one starts with the code `given`, which is never mutated."""
    tree = ast.parse(given + source)
    given_lines = given.count("\n")
    parents = {child: node for node in ast.walk(tree) for child in ast.iter_child_nodes(node)}
    for node in [one for part in tree.body if part.lineno > given_lines for one in ast.walk(part)]:
        for shown, holder, key, new in list(_changes(node)):
            # A constant alone does not identify the place, so show the code around it.
            shown = parents[shown] if isinstance(shown, ast.Constant) else shown
            old, before = holder[key], _one_line(shown)
            holder[key] = new
            yield Mutant(before, _one_line(new if shown is old else shown), ast.unparse(tree))
            holder[key] = old


def _changes(node: ast.AST) -> Iterator[Change]:
    match node:
        case ast.Compare():
            for index, operator in enumerate(node.ops):
                yield Change(node, node.ops, index, OPPOSITE[type(operator)]())
        case ast.BoolOp() | ast.BinOp() | ast.AugAssign() if type(node.op) in OPPOSITE:
            yield Change(node, vars(node), "op", OPPOSITE[type(node.op)]())
        case ast.If() | ast.While() | ast.IfExp() if not isinstance(node.test, ast.Constant):
            yield Change(node.test, vars(node), "test", ast.UnaryOp(ast.Not(), node.test))
        case ast.Constant(value=bool()):
            yield Change(node, vars(node), "value", not node.value)
        case ast.Constant(value=int() | float()):
            yield Change(node, vars(node), "value", node.value + 1)
        case ast.Call():
            for index, argument in enumerate(node.args):
                if ast.unparse(argument) != "None":
                    yield Change(node, node.args, index, ast.Constant(None))
            for keyword in node.keywords:
                yield Change(node, vars(node), "keywords", [one for one in node.keywords if one is not keyword])
    for body in (getattr(node, name, None) for name in ("body", "orelse", "finalbody")):
        for index, statement in enumerate(body if isinstance(body, list) else ()):
            if type(statement) in OPPOSITE:
                yield Change(statement, body, index, OPPOSITE[type(statement)]())
            elif isinstance(statement, REMOVABLE_STATEMENTS) and not _is_docstring(statement):
                yield Change(statement, body, index, ast.Pass())


def _is_docstring(statement: ast.stmt) -> bool:
    return isinstance(statement, ast.Expr) and isinstance(statement.value, ast.Constant)


def _one_line(node: ast.AST) -> str:
    return " ".join(ast.unparse(node).split())
