"""Find and index the source code of an answer, in files or in a notebook's cells."""

from __future__ import annotations

import ast
import contextlib
import dataclasses
import functools
import inspect
import linecache
import warnings
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, TypeVar

from labsupport.checks.answer import Answer
from labsupport.copying.packing import EVERYWHERE, INSTALLED
from labsupport.node.text import cut
from labsupport.observe.child.failures import display_name
from labsupport.processes.notebook_kernel import ipython_shell

N = TypeVar("N", bound=ast.AST)
Function = ast.FunctionDef | ast.AsyncFunctionDef
MAX_QUOTED_CHARS = 120


@dataclasses.dataclass(frozen=True)
class Slip:
    """A Python mistake on one line. `text` says what is wrong and what to do.

    Attributes:
        is_certain: Whether it is a defect whatever the learner intended.
        is_cause: Whether it has made this check fail. The line may still be right, and only lack error handling.
        raised: The exception that the line has raised, if nothing else speaks against the line.
        when: Words that follow the exception if it is not from the failing test case.
    """

    file: str
    line: int
    source: str
    text: str
    is_certain: bool = True
    is_cause: bool = False
    raised: str = ""
    when: str = ""

    @property
    def place(self) -> str:
        return f"line {self.line} of {display_name(self.file)}"

    def __str__(self) -> str:
        opening = "First fix" if self.is_certain else "Look at"
        return f"{opening} {self.place}: `{cut(self.source.strip(), MAX_QUOTED_CHARS)}`\n{self.text}"


class Code:
    """The syntax trees of the learner's code, which are built on first use.

    Args:
        sources: The text of each file or cell, by its name in tracebacks.
        namespace: The global names that other cells have defined.
        roots: The names of the answer's objects. Without them, all the code counts as used.
    """

    def __init__(self, sources: Mapping[str, str], namespace: Iterable[str] = (), roots: Iterable[str] = ()) -> None:
        self.roots = set(roots)
        self.sources = sources
        self.namespace = set(namespace)
        self._parents: dict[ast.AST, ast.AST] = {}
        self._files: dict[ast.AST, str] = {}

    @classmethod
    def of_files(cls, answer: Answer) -> Code:
        """Return the code of an answer that was read from files."""
        main = {answer.name: answer.data.decode(errors="replace")} if answer.kind == "source" else {}
        return cls({**main, **answer.files}, roots=answer.takes)

    @classmethod
    def of_objects(cls, objects: Iterable[Any]) -> Code:
        """Return the cells or files that define these functions and classes, and the learner's helpers in them."""
        sources: dict[str, str] = {}
        namespace: set[str] = set()
        pending = list(objects)
        seen: set[int] = set()
        roots: set[str] = set()
        while pending:
            value = pending.pop()
            if id(value) in seen or not (inspect.isclass(value) or inspect.isfunction(value)):
                continue
            seen.add(id(value))
            pending.append(vars(value).get("__wrapped__"))
            if str(value.__module__).partition(".")[0] in EVERYWHERE:
                continue
            roots.add(value.__qualname__.partition(".")[0])
            if inspect.isclass(value):
                pending += [*value.__bases__, *vars(value).values()]
            elif not (file := value.__code__.co_filename).startswith(INSTALLED) and "_pb2" not in file:
                sources[file] = "".join(linecache.getlines(file))
                namespace.update(value.__globals__)
                pending += map(value.__globals__.get, value.__code__.co_names)
        return cls(sources, namespace, roots)

    def as_typed(self) -> list[str]:
        """Return the sources as the notebook has them. IPython changes their white space before it runs them."""
        history = getattr(ipython_shell(), "history_manager", None)
        cells = zip(history.input_hist_parsed, history.input_hist_raw, strict=False) if history else ()
        typed = {parsed.strip(): raw for parsed, raw in cells}
        return [typed.get(source.strip(), source) for source in self.sources.values()]

    @functools.cached_property
    def definitions(self) -> set[str]:
        """The names of the top-level classes and functions, including the unused ones that `nodes` leaves out."""
        statements = [statement for source in self.sources.values() for statement in parse(source).body]
        return {one.name for one in statements if isinstance(one, Function | ast.ClassDef)}

    @functools.cached_property
    def nodes(self) -> list[ast.AST]:
        found = []
        trees = {file: parse(source) for file, source in self.sources.items()}
        unused = _unused_definitions(trees.values(), self.roots)
        for file, tree in trees.items():
            tree.body = [statement for statement in tree.body if statement not in unused]
            self._files[tree] = file
            for node in ast.walk(tree):
                found.append(node)
                self._parents.update(dict.fromkeys(ast.iter_child_nodes(node), node))
        return found

    def all(self, kind: type[N], within: ast.AST | None = None) -> list[N]:
        """Return the nodes of one type, in all the code or in a part of it."""
        return [node for node in (ast.walk(within) if within else self.nodes) if isinstance(node, kind)]

    @functools.cached_property
    def functions(self) -> list[Function]:
        return [node for node in self.nodes if isinstance(node, Function)]

    @functools.cached_property
    def strings(self) -> list[tuple[ast.Constant, str]]:
        """The string literals and their values, without docstrings."""
        constants = [node for node in self.all(ast.Constant) if not isinstance(self.parent(node), ast.Expr)]
        return [(node, node.value) for node in constants if isinstance(node.value, str)]

    def calls(self, name: str) -> list[ast.Call]:
        """Return the calls of any function or method with this name."""
        return [call for call in self.all(ast.Call) if name_of(call.func) == name]

    def parent(self, node: ast.AST) -> ast.AST | None:
        return self._parents.get(node)

    def ancestors(self, node: ast.AST) -> Iterator[ast.AST]:
        while node in self._parents:
            node = self._parents[node]
            yield node

    def function_of(self, node: ast.AST) -> Function | None:
        return next((outer for outer in self.ancestors(node) if isinstance(outer, Function)), None)

    def slip(self, node: Any, text: str, is_certain: bool = True) -> Slip:
        """Return a slip on the line of `node`."""
        *_, tree = self.ancestors(node)
        file = self._files[tree]
        line = self.sources[file].encode(errors="replace").splitlines()[node.lineno - 1]
        return Slip(file, node.lineno, line.decode(), text, is_certain)


def _unused_definitions(trees: Iterable[ast.Module], roots: set[str]) -> set[ast.stmt]:
    """Return the top-level classes and functions that neither `roots` nor any other top-level statement can reach.

    A decorated definition counts as used, because a decorator such as `message` may register it.
    """
    statements = [statement for tree in trees for statement in tree.body]
    definitions = [one for one in statements if isinstance(one, Function | ast.ClassDef)]
    if not any(one.name in roots for one in definitions):
        return set()
    unused = {one for one in definitions if not one.decorator_list and one.name not in roots}
    pending = [one for one in statements if one not in unused]
    while pending:
        names = {node.name if isinstance(node, ast.alias) else name_of(node) for node in ast.walk(pending.pop())}
        reached = {one for one in unused if one.name in names}
        unused -= reached
        pending += reached
    # A handler outside its class is unreachable, but that is a slip in itself.
    return {one for one in unused if isinstance(one, ast.ClassDef) or "self" not in (arg.arg for arg in one.args.args)}


def parse(source: str) -> ast.Module:
    """Return the syntax tree of `source`, which is empty if it is not plain Python."""
    with contextlib.suppress(SyntaxError, ValueError, RecursionError), warnings.catch_warnings():
        warnings.simplefilter("ignore")
        return ast.parse(source)
    return ast.Module([], [])


def name_of(node: ast.AST | None) -> str:
    """Return "c" for the expressions ``c`` and ``a.b.c``, and "" for any other."""
    return getattr(node, "attr", "") or getattr(node, "id", "")


def is_own(node: ast.AST) -> bool:
    """Return whether `node` has the form ``self.name``."""
    return isinstance(node, ast.Attribute) and name_of(node.value) == "self"
