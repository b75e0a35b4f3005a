"""Analyze a notebook cell without running it: what each top-level statement binds, changes and uses."""

from __future__ import annotations

import ast
import builtins
import contextlib
import copy
import dataclasses
import functools
import re
import symtable
import warnings
from collections.abc import Iterator

# Converting IPython syntax such as `%magic` to Python is slow, because IPython rereads the whole cell for each such
# line. A cell is not converted if the number of such lines times the cell's length exceeds this limit.
MAX_REWRITE_COST = 100_000
ONLY_IPYTHON = re.compile(r"^[ \t]*[%!?,;/]|=[ \t]*[%!]|\?[ \t]*$", re.MULTILINE)
# These patterns match IPython magics that only time code or capture its output. The code still runs in the notebook's
# namespace, so the magic can be removed before the analysis.
TRANSPARENT_CELL_MAGIC = re.compile(r"\A(\s*)%%(?:time|capture|prun)\b[^\n]*")
TRANSPARENT_LINE_MAGIC = re.compile(r"^([ \t]*(?:[\w., ]+=[ \t]*)?)%time[ \t]+", re.MULTILINE)
BUILTIN = frozenset(dir(builtins)) | {"get_ipython", "display", "__name__", "__file__", "__annotations__"}
UNREADABLE = (SyntaxError, ValueError, RecursionError, MemoryError)  # The parser raises these for invalid source.
# The first argument of these functions is an exercise ID.
COURSE_CALLS = frozenset({"check", "check_file", "hint", "replay", "search_seeds", "debug"})
EXERCISE_ID = re.compile(r"(?:\d\d|P|T)\.\d+")  # The primer's tasks start with P, and the tour's with T.
FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef, ast.Lambda)


@dataclasses.dataclass(frozen=True)
class CourseCall:
    """A call such as ``check("12.1", worker)``, with the source text of the arguments after the exercise ID."""

    function: str
    exercise: str
    arguments: tuple[str, ...]


@dataclasses.dataclass(frozen=True)
class Statement:
    """One top-level statement of a cell.

    Attributes:
        first, last: Its first and last line, counted from 1.
        binds: The global names that it assigns, defines or imports.
        changes: The names whose objects it may modify, as ``a.b = 1``, ``a[0] = 1`` and ``a.append(1)`` do.
        uses_now: The global names that it reads when it runs.
        uses_later: The global names that the functions which it defines read when they are called.
        is_import: Whether it is an import statement.
        is_message: Whether it defines a class with the decorator `message`.
        binds_anything: Whether it binds names that cannot be known, as ``from m import *`` and ``%run`` do.
        course_calls: Its calls of `check`, `hint` and `replay`.
    """

    first: int
    last: int
    binds: frozenset[str]
    changes: frozenset[str]
    uses_now: frozenset[str]
    uses_later: frozenset[str]
    is_import: bool
    is_message: bool
    binds_anything: bool
    course_calls: tuple[CourseCall, ...]


@functools.lru_cache(maxsize=4096)
def statements(source: str) -> tuple[Statement, ...]:
    """Return the top-level statements of a cell, or none if it is not valid Python."""
    try:
        with _without_warnings():
            return tuple(map(analyze, ast.parse(as_python(source)).body))
    except UNREADABLE:
        return ()


def parsed(source: str) -> list[ast.stmt]:
    """Return the syntax tree of each of a cell's `statements`."""
    with _without_warnings():
        return ast.parse(as_python(source)).body if statements(source) else []


def is_valid(source: str) -> bool:
    """Return whether a cell can be parsed."""
    return bool(statements(source)) or not form(source).strip()


@functools.lru_cache(maxsize=4096)
def form(source: str) -> str:
    """Return the source without comments and in a standard layout, or unchanged if it is not valid Python."""
    try:
        with _without_warnings():
            return ast.unparse(ast.parse(source))
    except UNREADABLE:
        return source


def bound(source: str) -> frozenset[str]:
    """Return the global names that a cell binds."""
    return frozenset().union(*(statement.binds for statement in statements(source)))


def used(source: str) -> frozenset[str]:
    """Return the global names that a cell needs from other cells."""
    needed: set[str] = set()
    bound_so_far: set[str] = set()
    for statement in statements(source):
        needed |= statement.uses_now - bound_so_far
        bound_so_far |= statement.binds
    for statement in statements(source):
        needed |= statement.uses_later - bound_so_far
    return frozenset(needed - BUILTIN)


@functools.lru_cache(maxsize=64)
def as_python(source: str) -> str:
    """Rewrite IPython's own syntax (``%magic``, ``!command``, ``name?``) as Python.

    Raises:
        SyntaxError: The cell has so much of that syntax that rewriting it would take minutes.
    """
    try:
        with _without_warnings():
            ast.parse(source)
        return source
    except UNREADABLE:
        lines = len(ONLY_IPYTHON.findall(source))
    if lines * len(source) > 10 * MAX_REWRITE_COST:
        raise SyntaxError("too much IPython syntax to rewrite")
    while TRANSPARENT_CELL_MAGIC.match(source):
        source = TRANSPARENT_CELL_MAGIC.sub(r"\1", source)
    source = TRANSPARENT_LINE_MAGIC.sub(r"\1", source)
    lines = len(ONLY_IPYTHON.findall(source))
    if lines * len(source) > MAX_REWRITE_COST:
        raise SyntaxError("too much IPython syntax to rewrite")
    if not lines and not source[:1].isspace():
        return source
    from IPython.core.inputtransformer2 import TransformerManager

    # IPython drops leading blank lines. They are put back, so that tracebacks show the cell's own line numbers.
    blank_lines = source[: len(source) - len(source.lstrip())].count("\n")
    return "\n" * blank_lines + TransformerManager().transform_cell(source)


@contextlib.contextmanager
def _without_warnings() -> Iterator[None]:
    """Hide Python's warnings about a learner's code, which mean nothing to the instructor."""
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")
        yield


class _ForSymtable(ast.NodeTransformer):
    """Rewrite a statement so that `symtable` reports the same names on every version of Python.

    Since Python 3.12 a comprehension's variables count as the cell's own, unlike a generator's. Since 3.14 `symtable`
    rejects `await` outside a function, which a cell may contain.
    """

    REWRITTEN = (ast.Await, ast.AsyncFor, ast.AsyncWith, ast.comprehension)

    def generic_visit(self, node: ast.AST) -> ast.AST:
        node = super().generic_visit(node)
        if isinstance(node, ast.Await):
            return node.value
        if isinstance(node, (ast.AsyncFor, ast.AsyncWith)):
            return (ast.For if isinstance(node, ast.AsyncFor) else ast.With)(**vars(node))
        if isinstance(node, ast.comprehension):
            node.is_async = 0
        if isinstance(node, ast.DictComp):
            parts = list(filter(None, [node.key, node.value]))  # Python 3.15's `{**row for row in rows}` has no value.
            return ast.GeneratorExp(ast.Tuple(parts, ast.Load()), node.generators)
        return ast.GeneratorExp(node.elt, node.generators) if isinstance(node, (ast.ListComp, ast.SetComp)) else node


def analyze(node: ast.stmt) -> Statement:
    """Return the names that one top-level statement binds, changes and uses."""
    evaluated = list(executed(node))
    binds: set[str] = set()
    uses_now: set[str] = set()
    uses_later: set[str] = set()
    parts = list(ast.walk(node))
    needs_rewriting = any(isinstance(part, _ForSymtable.REWRITTEN) for part in parts)  # Copying a tree is slow.
    portable = _ForSymtable().visit(copy.deepcopy(node)) if needs_rewriting else node
    table = symtable.symtable(ast.unparse(portable), "cell", "exec")
    _collect(table, binds, uses_now, uses_later)
    # A name that a statement both assigns and reads, such as a loop variable, usually needs no earlier definition. An
    # update such as `total += 1` is the exception.
    uses_now -= binds
    uses_now |= binds & {name for part in evaluated for name in _updated_names(part)}
    # An `if` without `else` may skip its assignments, so the earlier values of the assigned names are needed too.
    if isinstance(node, ast.If) and not node.orelse:
        uses_now |= binds
    for part in parts:
        name = getattr(part, "name", None) or getattr(part, "attr", None)
        if isinstance(part, (ast.FunctionDef, ast.AsyncFunctionDef, ast.Attribute)) and str(name).startswith("on_"):
            # A handler such as `on_request_vote` needs its message class, `RequestVote`, even if the code never names
            # that class.
            uses_later.add(str(name)[3:].title().replace("_", ""))
    return Statement(
        first=min([node.lineno, *(decorator.lineno for decorator in getattr(node, "decorator_list", []))]),
        last=node.end_lineno or node.lineno,
        binds=frozenset(binds),
        changes=frozenset(filter(None, map(_changed_name, evaluated))) & uses_now,
        uses_now=frozenset(uses_now),
        uses_later=frozenset(uses_later),
        is_import=isinstance(node, (ast.Import, ast.ImportFrom)),
        is_message=isinstance(node, ast.ClassDef) and any(map(_is_message_decorator, node.decorator_list)),
        binds_anything=any(map(_binds_anything, evaluated)),
        course_calls=tuple(filter(None, map(_course_call, evaluated))),
    )


def _is_message_decorator(node: ast.expr) -> bool:
    return ast.unparse(node).partition("(")[0].rpartition(".")[2] == "message"


def executed(node: ast.AST) -> Iterator[ast.AST]:
    """Yield the AST nodes of a statement that are evaluated when it runs. Function bodies are left out."""
    yield node
    if isinstance(node, FUNCTIONS):
        # A decorator is a call, with or without parentheses.
        children: list[ast.AST] = [ast.Call(decorator, [], []) for decorator in getattr(node, "decorator_list", [])]
    else:
        children = list(ast.iter_child_nodes(node))
    for child in children:
        yield from executed(child)


def _updated_names(node: ast.AST) -> set[str]:
    """Return the names that an assignment or a class definition both reads and rebinds, as in ``x = x + 1``."""
    if isinstance(node, ast.AugAssign):
        return _names(node.target, ast.Store)
    if isinstance(node, (ast.Assign, ast.AnnAssign)):
        return _names(node, ast.Store) & _names(node, ast.Load)
    if isinstance(node, ast.ClassDef):
        return {node.name} & _names(node, ast.Load)
    return set()


def _names(node: ast.AST, context: type[ast.expr_context]) -> set[str]:
    return {part.id for part in executed(node) if isinstance(part, ast.Name) and isinstance(part.ctx, context)}


def _changed_name(node: ast.AST) -> str:
    """Return the name of the variable that this expression may modify in place, or an empty string."""
    target: ast.AST
    if isinstance(node, (ast.Attribute, ast.Subscript)) and not isinstance(node.ctx, ast.Load):
        target = node
    elif isinstance(node, ast.Call) and isinstance(node.func, ast.Attribute):
        target = node.func
    elif isinstance(node, ast.Call) and getattr(node.func, "id", "") in ("setattr", "delattr") and node.args:
        target = node.args[0]
    else:
        return ""
    while isinstance(target, (ast.Attribute, ast.Subscript)):
        target = target.value
    return target.id if isinstance(target, ast.Name) else ""


def _binds_anything(node: ast.AST) -> bool:
    if isinstance(node, ast.ImportFrom):
        return node.names[0].name == "*"
    is_magic = isinstance(node, ast.Call) and getattr(node.func, "attr", "") == "run_line_magic"
    return is_magic and isinstance(node, ast.Call) and [getattr(one, "value", "") for one in node.args[:1]] == ["run"]


def _course_call(node: ast.AST) -> CourseCall | None:
    if not isinstance(node, ast.Call) or not node.args:
        return None
    function = getattr(node.func, "id", "") or getattr(node.func, "attr", "")
    exercise = getattr(node.args[0], "value", None)
    if function in COURSE_CALLS and isinstance(exercise, str) and EXERCISE_ID.fullmatch(exercise):
        return CourseCall(function, exercise, tuple(map(ast.unparse, node.args[1:])))
    return None


def _collect(table: symtable.SymbolTable, binds: set[str], uses: set[str], uses_later: set[str]) -> None:
    """Collect the global names that the scope `table` and its inner scopes define or read.

    Defined names are added to `binds`. Names that are read immediately are added to `uses`, and names that are read
    only when a function is called are added to `uses_later`.
    """
    is_module = table.get_type() == "module"
    for symbol in table.get_symbols():
        if is_module or symbol.is_global():
            if symbol.is_referenced():
                uses.add(symbol.get_name())
            if is_module and (symbol.is_assigned() or symbol.is_imported() or symbol.is_namespace()):
                binds.add(symbol.get_name())
            # Here a function assigns the name through `global`. The function may never be called, so the name is
            # recorded as used instead of as defined.
            elif symbol.is_assigned():
                uses.add(symbol.get_name())
        elif table.get_type() == "class" and symbol.is_referenced():
            uses.add(symbol.get_name())  # In a class body, `timeout = timeout` reads the global.
    for child in table.get_children():
        is_deferred = child.get_type() == "function" and child.get_name() != "genexpr"
        _collect(child, binds, uses_later if is_deferred else uses, uses_later)
