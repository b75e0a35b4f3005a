"""Detect two changes to a lesson that break a learner's code: a renamed server, and a function's new parameters."""

from __future__ import annotations

import ast
import re

from labsupport import statements

CONSTRUCTION = re.compile(r"^ *(\w+) = ([A-Z]\w*)(?:\.shared)?\(", re.MULTILINE)


def renamed_servers(old: str, new: str) -> dict[str, str]:
    """Return the new name of each server that two versions of a cell start under different names."""
    before, after = _servers(old), _servers(new)
    renamed = {}
    for kind in set(before.values()):
        gone = [name for name in before if before[name] == kind and name not in after]
        added = [name for name in after if after[name] == kind and name not in before]
        if len(gone) == len(added) == 1:
            renamed[gone[0]] = added[0]
    return renamed


def _servers(source: str) -> dict[str, str]:
    """Return the class of each object that a cell constructs and starts, by the object's name."""
    constructed = CONSTRUCTION.findall(source)
    return {name: kind for name, kind in constructed if re.search(rf"\b{name}( = .*)?\.start\(", source)}


def with_name_replaced(source: str, old: str, new: str) -> str:
    """Return a statement in which the variable `new` takes the place of `old`."""
    tree = ast.parse(source)
    for node in ast.walk(tree):
        if isinstance(node, ast.Name) and node.id == old:
            node.id = new
    return ast.unparse(tree)


def changed_signatures(old: str, new: str) -> tuple[str, str] | None:
    """Return both signatures if two statements define functions, and a call of the old one may not fit the new one."""
    try:
        before, after = (ast.parse(source).body[0] for source in (old, new))
    except statements.UNREADABLE:
        return None
    functions = (ast.FunctionDef, ast.AsyncFunctionDef)
    if not (isinstance(before, functions) and isinstance(after, functions)):
        return None
    if type(before) is type(after) and _accepts(after.args, before.args):
        return None
    return _signature(before), _signature(after)


def _accepts(new: ast.arguments, old: ast.arguments) -> bool:
    positional = _names(old.posonlyargs + old.args)
    return (
        _names(new.posonlyargs + new.args)[: len(positional)] == positional
        and set(_names(old.kwonlyargs)) <= set(_names(new.args + new.kwonlyargs))
        and _required(new) <= _required(old)
        and bool(new.vararg or not old.vararg)
        and bool(new.kwarg or not old.kwarg)
    )


def _names(parameters: list[ast.arg]) -> list[str]:
    return [parameter.arg for parameter in parameters]


def _required(parameters: ast.arguments) -> set[str]:
    positional = _names(parameters.posonlyargs + parameters.args)
    keywords = zip(_names(parameters.kwonlyargs), parameters.kw_defaults, strict=True)
    required = positional[: len(positional) - len(parameters.defaults)]
    return {*required, *(name for name, default in keywords if default is None)}


def _signature(function: ast.FunctionDef | ast.AsyncFunctionDef) -> str:
    prefix = "await " if isinstance(function, ast.AsyncFunctionDef) else ""
    return f"{prefix}{function.name}({ast.unparse(function.args)})"
