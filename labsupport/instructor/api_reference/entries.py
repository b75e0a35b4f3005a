"""Read the signature and docstring of a public object from its source file.

Reading the source, instead of using `inspect.signature`, gives the same result on every version of Python.
"""

from __future__ import annotations

import ast
import dataclasses
import functools
import importlib
import inspect
import sys
from typing import Any

from labsupport.instructor.api_reference.contents import (
    CREATED_BY_AUTHORS,
    FOR_AUTHORS,
    INTERNAL_MEMBERS,
    LESSON_LIBRARIES,
    SUPPORTING_TYPES,
    TOPICS,
)
from labsupport.node.contract import Node
from labsupport.node.runner import Context

PROPERTY_DECORATORS = {"property", "functools.cached_property"}


@dataclasses.dataclass(frozen=True)
class Entry:
    """The documentation of one public object.

    Attributes:
        name: The name under which users access it.
        docstring: Its docstring, or "" if it has none.
        parameters: The parameters as source text, or None if the object is not called.
        members: The public methods and properties of a class.
        bases: The names of the base classes that have their own entries.
    """

    name: str
    docstring: str
    parameters: tuple[str, ...] | None = None
    members: tuple[Entry, ...] = ()
    bases: tuple[str, ...] = ()


@functools.cache
def _parse(module_name: str) -> tuple[str, ast.Module]:
    source = inspect.getsource(sys.modules[module_name])
    return source, ast.parse(source)


def _definition(value: Any) -> Any:
    """Return the syntax tree of a top-level class or function."""
    _, tree = _parse(value.__module__)
    return next(node for node in tree.body if getattr(node, "name", None) == value.__name__)


def _parameter(name: str, default: ast.expr | None, module_name: str) -> str:
    """Format a parameter and its default value for a signature.

    If the default is a named constant, a number is shown as its value, and anything else as "...".
    """
    if default is None:
        return name
    if isinstance(default, ast.Name):
        value = vars(sys.modules[module_name]).get(default.id)
        return f"{name}={value if isinstance(value, (int, float)) else '...'}"
    if isinstance(default, ast.Call) and ast.unparse(default.func) in ("dataclasses.field", "field"):
        field_default = next((keyword.value for keyword in default.keywords if keyword.arg == "default"), None)
        return _parameter(name, field_default, module_name) if field_default else f"{name}=..."
    source, _ = _parse(module_name)
    return f"{name}={ast.get_source_segment(source, default)}"


def _function_parameters(function: ast.FunctionDef | ast.AsyncFunctionDef, module_name: str) -> tuple[str, ...]:
    arguments = function.args
    positional = [*arguments.posonlyargs, *arguments.args]
    defaults = [*[None] * (len(positional) - len(arguments.defaults)), *arguments.defaults]
    parameters = [
        _parameter(argument.arg, default, module_name)
        for argument, default in zip(positional, defaults, strict=True)
        if argument.arg != "self"
    ]
    if function.col_offset and parameters[:1] == ["cls"]:
        del parameters[0]
    if arguments.vararg:
        parameters.append(f"*{arguments.vararg.arg}")
    elif arguments.kwonlyargs:
        parameters.append("*")
    for argument, default in zip(arguments.kwonlyargs, arguments.kw_defaults, strict=True):
        parameters.append(_parameter(argument.arg, default, module_name))
    if arguments.kwarg:
        parameters.append(f"**{arguments.kwarg.arg}")
    return tuple(parameters)


def _own_hierarchy(cls: type) -> list[type]:
    """Return the class and those of its bases that this package defines, in method resolution order."""
    return [base for base in cls.__mro__ if base.__module__.startswith("labsupport.")]


def _methods(cls: type) -> list[ast.FunctionDef | ast.AsyncFunctionDef]:
    return [node for node in _definition(cls).body if isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef))]


def _constructor_parameters(cls: type) -> tuple[str, ...] | None:
    if dataclasses.is_dataclass(cls):
        return tuple(
            _parameter(node.target.id, node.value, base.__module__)
            for base in reversed(_own_hierarchy(cls))
            if dataclasses.is_dataclass(base)
            for node in _definition(base).body
            if isinstance(node, ast.AnnAssign) and isinstance(node.target, ast.Name)
        )
    for base in _own_hierarchy(cls):
        for method in _methods(base):
            if method.name in ("__init__", "__new__"):
                return _function_parameters(method, base.__module__)
    return None


def _members(cls: type, documented_bases: list[type]) -> tuple[Entry, ...]:
    """Return the documentation of a class's public members, except those inherited from `documented_bases`."""
    covered = {ancestor for base in documented_bases for ancestor in base.__mro__}
    names: dict[str, None] = {}
    described: dict[str, tuple[Entry, type]] = {}
    for base in _own_hierarchy(cls):
        for method in _methods(base):
            if method.name.startswith("_"):
                continue
            names[method.name] = None
            docstring = ast.get_docstring(method)
            # An override without a docstring inherits the docstring of the method that it overrides.
            if docstring and method.name not in described:
                is_property = any(ast.unparse(node) in PROPERTY_DECORATORS for node in method.decorator_list)
                parameters = None if is_property else _function_parameters(method, base.__module__)
                described[method.name] = (Entry(method.name, docstring, parameters), base)
    internal = INTERNAL_MEMBERS.get(cls.__name__, "").split()
    members = [described.get(name, (Entry(name, ""), cls)) for name in names if name not in internal]
    return tuple(entry for entry, owner in members if owner not in covered)


def _constant_docstring(module_name: str, name: str) -> str:
    """Return the string literal that follows the assignment of a constant, or "" if there is none."""
    _, tree = _parse(module_name)
    for statement, following in zip(tree.body, tree.body[1:], strict=False):
        assigns_name = isinstance(statement, ast.Assign) and ast.unparse(statement.targets[0]) == name
        if assigns_name and isinstance(following, ast.Expr):
            return inspect.cleandoc(ast.literal_eval(following.value))
    return ""


@functools.cache
def _documented_classes() -> frozenset[type]:
    values = []
    for module_name, names in {"labsupport": " ".join(TOPICS.values()), **SUPPORTING_TYPES, **FOR_AUTHORS}.items():
        values += [getattr(importlib.import_module(module_name), name) for name in names.split()]
    return frozenset(value for value in values if isinstance(value, type))


def describe(module_name: str, name: str) -> Entry:
    """Return the documentation of the object that ``from module_name import name`` imports."""
    value = getattr(importlib.import_module(module_name), name)
    if not callable(value):
        return Entry(name, _constant_docstring(module_name, name))
    definition = _definition(value)
    docstring = ast.get_docstring(definition) or ""
    if not isinstance(value, type):
        return Entry(name, docstring, _function_parameters(definition, value.__module__))
    bases = [base for base in value.__mro__[1:] if base in _documented_classes()]
    # Inherited methods of a lesson's class are left out. They include the methods that the exercises ask for, whose
    # docstrings would reveal the solutions. The bases of a class for authors are internal, or have their own entries.
    has_own_members_only = module_name in LESSON_LIBRARIES or module_name in FOR_AUTHORS
    members = _members(value, _own_hierarchy(value)[1:] if has_own_members_only else bases)
    if has_own_members_only:
        members = tuple(member for member in members if member.docstring)
    # The simulator or the cluster creates `Node` and `Context` objects for the user, so their constructors are not
    # documented. The same goes for most classes of a check.
    is_provided = issubclass(value, (Node, Context)) or (module_name in FOR_AUTHORS and name not in CREATED_BY_AUTHORS)
    parameters = None if is_provided else _constructor_parameters(value)
    return Entry(name, docstring, parameters, members, tuple(base.__name__ for base in bases))
