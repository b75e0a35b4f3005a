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

nodes = functools.lru_cache(maxsize=1024)(statements.parsed)


def reads(source: str) -> set[str]:
    """Return the names that code takes from earlier cells. An answer may have the name of a built-in function."""
    everything = {name for one in statements.statements(source) for name in one.uses_now | one.uses_later}
    return (everything - statements.bound(source)) | statements.used(source)


def servers_in(sources: Sequence[str]) -> set[str]:
    """Return the class names of the course's servers that some cells may start."""
    code = "\n".join(sources)
    if "labsupport" not in code or not (found := SERVER.findall(code)):
        return set()
    from labsupport.services import SYSTEMS  # Most questions do not need this slow import.

    return SYSTEMS.keys() & found


class Names:
    """The names of some cells, regardless of their order. It errs on the side of finding a connection.

    Attributes:
        mutable: The names whose objects a call could change. Those of libraries are not among them.
    """

    def __init__(self, sources: Sequence[str]) -> None:
        self.statements: dict[Position, statements.Statement] = {}
        self.nodes: dict[Position, ast.stmt] = {}
        self.mutable: set[str] = set()
        self._uses: dict[str, set[str]] = {}
        imported: set[str] = set()
        for cell, source in enumerate(sources):
            for index, (one, node) in enumerate(zip(statements.statements(source), nodes(source), strict=True)):
                self.statements[Position(cell, index)] = one
                self.nodes[Position(cell, index)] = node
                if one.is_import:
                    imported |= one.binds
                for name in one.binds:
                    self._uses.setdefault(name, set()).update(one.uses_now | one.uses_later)
                is_constant = isinstance(node, ast.Assign) and isinstance(node.value, ast.Constant)
                self.mutable |= one.changes if is_constant or isinstance(node, DEFINITIONS) else one.changes | one.binds
                self.mutable.update(*(part.names for part in ast.walk(node) if isinstance(part, ast.Global)))
                if isinstance(node, ast.ClassDef) and any(isinstance(part, ast.Assign) for part in node.body):
                    self.mutable.add(node.name)
        self.mutable -= imported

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

    def depending_on(self, positions: Collection[Position]) -> set[Position]:
        """Return `positions`, and the later statements that would fail without them."""
        found: set[Position] = set()
        missing: set[str] = set()
        for position, one in self.statements.items():
            if position in positions or self.touched(position) & missing:
                found.add(position)
                missing |= one.binds
            else:
                missing -= one.binds
        return found
