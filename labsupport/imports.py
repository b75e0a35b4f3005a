"""Find the import statements in a cell or a module, without parsing it.

It therefore also reads a half-finished cell, IPython's syntax and that of a newer Python. It needs linear time, and is
safe for submitted code outside the sandbox. It reads strings like code, because a program can be in a string.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import NamedTuple

# The closing parenthesis is optional, so that the pattern never backtracks. An unclosed list ends at the next import.
_IN_PARENTHESES = r"\((?:(?!(?:from|import)\b)\w+|[\s,]+|#.*){0,2000}\)?"
STATEMENT = re.compile(rf"\b(?:from[ \t]+([\w.]{{1,200}})[ \t]+)?import\b[ \t]*({_IN_PARENTHESES}|[\w.*, \t]*)")
_ITEM = re.compile(r"(?:^\(?|,)\s*(\w[\w.]*|\*)(?:\s+as\s+(\w+))?")


class Import(NamedTuple):
    """A ``from`` statement, or one module of an ``import`` statement.

    Attributes:
        module: The module as the code spells it, such as "os.path" or "..log".
        names: The names that a ``from`` statement imports, by the names that it gives them.
        indent: The indentation of its line, or None if it follows other text, as in a comment or after ``try:``.
    """

    module: str
    names: dict[str, str]
    indent: str | None

    @property
    def package(self) -> str:
        """The top-level module, or "" for a relative import."""
        return self.module.partition(".")[0]

    @property
    def paths(self) -> list[str]:
        """The dotted path of everything that it imports, such as "os.path.join"."""
        prefix = self.module if self.module.endswith(".") else f"{self.module}."
        return [prefix + name for name in self.names.values()] or [self.module]


def find(code: str) -> list[Import]:
    """Return the imports on the lines that begin with one."""
    return [one for one in anywhere(code) if one.indent is not None]


def anywhere(code: str) -> Iterator[Import]:
    """Yield all text that reads like an import, even in a comment or in the middle of a line."""
    indent: str | None = None
    start = 0
    for number, match in enumerate(STATEMENT.finditer(code)):
        _, newline, before = code[start : match.start()].rpartition("\n")
        start = match.start()
        if newline or number == 0:
            indent = None if before.strip(" \t") else before
        elif "#" in before or not before.rstrip().endswith(";"):
            indent = None
        items = _ITEM.findall(re.sub("#.*", "", match[2]))
        if match[1]:
            yield Import(match[1], {alias or name: name for name, alias in items}, indent)
        else:
            yield from (Import(name, {}, indent) for name, _ in items)
