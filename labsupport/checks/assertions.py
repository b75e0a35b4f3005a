"""Compile an instructor's code so that a failed ``assert`` shows its values, and can be told from anybody else's.

pytest rewrites each ``assert`` into statements that keep the intermediate values, and explain them in an
`AssertionError`. We replace that class with `FailedAssertion`. The course's code, the libraries and the learner's
answer are never rewritten, so only the instructor's assertions raise it.
"""

from __future__ import annotations

import ast
import contextlib
import re
from collections.abc import Sequence
from importlib.machinery import SourceFileLoader
from types import CodeType, SimpleNamespace
from typing import Any

from labsupport.sim.scripted import BrokenInvariant

MAX_LINES = 20
MAX_LINE_LENGTH = 300
HELPERS = "@assertions"  # Rewritten code knows this module by a name that no variable can have.
VERBOSITY_ADVICE = re.compile(r"(, u|^U)se '?-vv?'? to (show|get more diff)$")  # A check has no such option.
# Without memory addresses, the same mistake always gets the same verdict.
ADDRESS = re.compile(r"<function (?:\S+\.)?(\S+) at 0x[0-9a-f]+>|<built-in method (\w+) of [^>]*>| at 0x[0-9a-f]+(?=>)")
# These lines only say which of the check's objects a method belongs to, as in "where result = <Child>.result".
METHOD_LOOKUP = re.compile(r"^ \+( +)where (\w+) = (?:<|namespace\().*\.\2$(?:\n \+\1 .*)*", re.MULTILINE)


class FailedAssertion(BrokenInvariant, AssertionError):
    """An instructor's assertion that did not hold. Its text has the statement, and then pytest's explanation."""

    def __init__(self, statement: str, explanation: str) -> None:
        explanation = METHOD_LOOKUP.sub("", ADDRESS.sub(r"\1\2", explanation))
        lines = [f"the test `{statement}` failed", *filter(str.strip, explanation.splitlines())]
        shown = [line if len(line) <= MAX_LINE_LENGTH else f"{line[:MAX_LINE_LENGTH]}..." for line in lines]
        super().__init__("\n".join(shown[:MAX_LINES]))


class RewritingLoader(SourceFileLoader):
    """Loads a module with rewritten assertions. It ignores cached bytecode, which has the plain ones."""

    def get_code(self, fullname: str) -> CodeType:
        tree = rewritten(self.get_source(fullname) or "", self.path)
        return compile(tree, self.path, "exec", dont_inherit=True)


def rewritten(source: str, filename: str) -> ast.Module:
    """Parse `source`, and make its ``assert`` statements raise `FailedAssertion`. Line numbers stay the same."""
    tree = ast.parse(source, filename)
    statements = {
        (node.lineno, node.col_offset): f"assert {ast.unparse(node.test)}"
        for node in ast.walk(tree)
        if isinstance(node, ast.Assert)
    }
    if not statements:
        return tree
    from _pytest.assertion.rewrite import rewrite_asserts  # This import is slow.

    rewrite_asserts(tree, source.encode(), filename)
    helpers = ast.Name(HELPERS, ast.Load())
    for node in ast.walk(tree):
        match node:
            case ast.Import(names=[ast.alias(asname="@pytest_ar")]):
                node.names.append(ast.alias(__name__, HELPERS))
            case ast.Attribute(value=ast.Name("@pytest_ar"), attr="_call_reprcompare"):
                node.value = helpers
                node.attr = _explain_comparison.__name__
            case ast.Raise(exc=ast.Call() as call) if (node.lineno, node.col_offset) in statements:
                call.func = ast.Attribute(helpers, FailedAssertion.__name__, ast.Load())
                call.args.insert(0, ast.Constant(statements[node.lineno, node.col_offset]))
    return ast.fix_missing_locations(tree)


def _explain_comparison(
    operators: Sequence[str], results: Sequence[object], texts: Sequence[str], operands: Sequence[object]
) -> str:
    """Describe a comparison with pytest's details, such as the first index at which two long lists differ.

    pytest itself adds them only during one of its sessions, whose default settings `config` stands in for.
    """
    from _pytest.assertion import pytest_assertrepr_compare

    config: Any = SimpleNamespace(
        get_verbosity=lambda *_: 0,
        getini={"assertion_text_diff_style": "ndiff"}.get,
        get_terminal_writer=lambda: SimpleNamespace(_highlight=lambda text, *_, **__: text),
        pluginmanager=SimpleNamespace(has_plugin=lambda name: False),
    )
    index = 0
    with contextlib.suppress(Exception):  # An odd value or another version of pytest may cost the details only.
        index = next((number for number, holds in enumerate(results) if not holds), len(results) - 1)
        if lines := pytest_assertrepr_compare(config, operators[index], operands[index], operands[index + 1]):
            shown = [VERBOSITY_ADVICE.sub("", line).replace("\n", "\\n") for line in lines]
            return "\n~".join(shown).replace("%", "%%")  # The result becomes a part of pytest's format string.
    return texts[index]
