"""Follow names through a notebook's statements, to tell which of them can matter to a test."""

from __future__ import annotations

import ast
import functools
import re
from collections.abc import Collection, Iterable, Sequence

from labsupport import statements
from labsupport.slicing import Position

# This matches `Redis()`, `Redis.shared()` and `labsupport.Redis()`, but not the client, `redis.Redis(...)`.
SERVER = re.compile(r"(?<![\w.])(?:labsupport\.)?([A-Z]\w+)(?:\.shared)?\(")
DEFINITIONS = (ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef, ast.Import, ast.ImportFrom)
OWN_MODULES = "the modules beside the notebook"  # This name stands for any state that they share.
STATELESS = {"time"}  # Its use by two statements is no connection between them.


def reads(source: str) -> set[str]:
    """Return the names that code takes from earlier cells. An answer may have the name of a built-in function."""
    everything = {name for one in statements.statements(source) for name in one.uses_now | one.uses_later}
    return (everything - statements.bound(source)) | statements.used(source)


@functools.lru_cache(maxsize=1024)
def nodes(source: str) -> Sequence[ast.stmt]:
    """Return the syntax tree of each of a cell's `statements.statements`."""
    return ast.parse(statements.as_python(source)).body if statements.statements(source) else ()


def servers_in(code: str) -> set[str]:
    """Return the class names of the course's servers that code may start."""
    if not (found := SERVER.findall(code)):
        return set()
    from labsupport.services import SYSTEMS  # Most questions do not need this slow import.

    return SYSTEMS.keys() & found


def _libraries(node: ast.stmt) -> set[str]:
    """Return the top-level packages that an import statement loads."""
    if isinstance(node, ast.Import):
        return {alias.name.partition(".")[0] for alias in node.names}
    return {(getattr(node, "module", "") or "").partition(".")[0]}


class Names:
    """The names of some cells, regardless of their order. It errs on the side of finding a connection.

    Args:
        modules: The modules beside the notebook.

    Attributes:
        mutable: The names whose objects a call could change. Those of libraries are not among them.
    """

    def __init__(self, sources: Sequence[str], modules: Collection[str] = ()) -> None:
        self.statements: dict[Position, statements.Statement] = {}
        self.nodes: dict[Position, ast.stmt] = {}
        self.mutable = {OWN_MODULES}
        self._uses: dict[str, set[str]] = {}
        self._imported: set[str] = set()
        for cell, source in enumerate(sources):
            for index, (one, node) in enumerate(zip(statements.statements(source), nodes(source), strict=True)):
                self.statements[Position(cell, index)] = one
                self.nodes[Position(cell, index)] = node
                uses = set(one.uses_now | one.uses_later)
                if one.is_import:
                    self._imported |= one.binds
                    if not set(re.findall(r"\w+", ast.unparse(node))).isdisjoint(modules):
                        uses.add(OWN_MODULES)
                    uses.update(f"the library {name}" for name in _libraries(node) - STATELESS)
                for name in one.binds:
                    self._uses.setdefault(name, set()).update(uses)
                is_constant = isinstance(node, ast.Assign) and isinstance(node.value, ast.Constant)
                self.mutable |= one.changes if is_constant or isinstance(node, DEFINITIONS) else one.changes | one.binds
                self.mutable.update(*(part.names for part in ast.walk(node) if isinstance(part, ast.Global)))
                if isinstance(node, ast.ClassDef) and any(isinstance(part, ast.Assign) for part in node.body):
                    self.mutable.add(node.name)
        self.mutable -= self._imported

    def reach(self, names: Iterable[str]) -> set[str]:
        """Return `names`, and all those that their definitions use, directly or not."""
        found = set(names)
        pending = list(found)
        while pending:
            new = self._uses.get(pending.pop(), set()) - found
            found |= new
            pending += new
        return found

    def touched(self, position: Position) -> set[str]:
        """Return the names that a statement may read when it runs."""
        return self.reach(self.statements[position].uses_now)

    def affecting(
        self, names: Iterable[str], also: Iterable[Position], doubtful: Collection[Position]
    ) -> set[Position]:
        """Return the statements that may define or change anything that `names` or the statements `also` reach.

        A `doubtful` statement, or one that uses its results, may also change any function, class or library.
        """
        wanted = self.reach(names)
        found: set[Position] = set()
        new = set(also)
        touched = {position: self.touched(position) for position in self.statements}
        changed = {position: used & self.mutable for position, used in touched.items()}
        libraries = set().union(*(self._uses[name] for name in self._imported))
        stateful = (self._uses.keys() - self._imported) | libraries | self.mutable
        calls = [position for position in doubtful if not self.statements[position].is_import]
        for position in {*doubtful, *self.depending_on(calls, kept=())}:
            changed[position] = (touched[position] | self.reach(self.statements[position].binds)) & stateful
        while True:
            for position, one in self.statements.items():
                if one.binds & wanted or one.binds_anything or changed[position] & wanted:
                    new.add(position)
            if new <= found:
                return found
            found |= new
            wanted = wanted.union(*(touched[position] for position in found))

    def depending_on(self, positions: Collection[Position], kept: Collection[Position]) -> set[Position]:
        """Return `positions`, and the later statements other than `kept` that would fail without them."""
        found: set[Position] = set()
        missing: set[str] = set()
        for position, one in self.statements.items():
            if position not in kept and (position in positions or self.touched(position) & missing):
                found.add(position)
                missing |= one.binds
            else:
                missing -= one.binds
        return found
