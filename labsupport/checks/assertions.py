"""Compile an instructor's code so that a failed ``assert`` shows its values, and can be told from anybody else's.

pytest rewrites each ``assert`` into statements that keep the intermediate values, and explain them in an
`AssertionError`. We replace that class with `FailedAssertion`. The course's code, the libraries and the learner's
answer are never rewritten, so only the instructor's assertions raise it.
"""

from __future__ import annotations

import ast
import contextlib
import re
from collections.abc import Callable, Sequence
from importlib.machinery import SourceFileLoader
from types import CodeType, SimpleNamespace
from typing import Any

from labsupport.node.verdict import FailedAssertion
from labsupport.observe.child import own_work

MAX_LINES = 20
MAX_LINE_LENGTH = 300
CLIENT_MODULES = ("redis.client", "redis.asyncio.client", "pika.adapters.")
VERBOSITY_ADVICE = re.compile(r"(, u|^U)se '?-vv?'? to (show|get more diff)$")  # A check has no such option.
# Without memory addresses, the same mistake always gets the same verdict.
ADDRESS = re.compile(r"<function (?:\S+\.)?(\S+) at 0x[0-9a-f]+>|<built-in method (\w+) of [^>]*>| at 0x[0-9a-f]+(?=>)")
# These lines only say which of the check's objects a method belongs to, as in "where result = <Child>.result".
METHOD_LOOKUP = re.compile(r"^ \+( +)where (\w+) = (?:<|namespace\().*\.\2$(?:\n \+\1 .*)*", re.MULTILINE)


class _Client(str):
    def __repr__(self) -> str:
        return f"<{self}>"


class RewritingLoader(SourceFileLoader):
    """Loads a module with rewritten assertions. It ignores cached bytecode, which has the plain ones."""

    def get_code(self, fullname: str) -> CodeType:
        tree = rewritten(self.get_source(fullname) or "", self.path)
        return compile(tree, self.path, "exec", dont_inherit=True)


def rewritten(source: str, filename: str) -> ast.Module:
    """Parse `source`, and make ``assert`` and ``raise AssertionError(...)`` raise `FailedAssertion`, in place."""
    tree = ast.parse(source, filename)
    headlines = {
        (node.lineno, node.col_offset): f"the test `assert {ast.unparse(node.test)}` failed"
        for node in ast.walk(tree)
        if isinstance(node, ast.Assert)
    }
    if headlines:
        with own_work():
            from _pytest.assertion.rewrite import rewrite_asserts  # This import is slow.

            rewrite_asserts(tree, source.encode(), filename)
    for node in ast.walk(tree):
        match node:
            case ast.Call(func=ast.Attribute(value=ast.Name("@pytest_ar"), attr="_call_reprcompare")):
                node.func = _reference(_explain_comparison, node)
            case ast.Call(func=ast.Attribute(value=ast.Name("@pytest_ar"), attr="_saferepr"), args=[value]):
                node.args = [ast.copy_location(ast.Call(_reference(_briefly, node), [value], []), node)]
            case ast.Raise(exc=ast.Call(func=ast.Name("AssertionError")) as call):
                headline = headlines.get((node.lineno, node.col_offset), "a test failed")
                call.func = _reference(_failure, node)
                call.args.insert(0, ast.copy_location(ast.Constant(headline), node))
    return tree


def _reference(function: Callable[..., object], place: ast.AST) -> ast.expr:
    """Return an expression with which rewritten code finds a function of this module."""
    at = {name: getattr(place, name) for name in ("lineno", "col_offset", "end_lineno", "end_col_offset")}
    arguments: list[ast.expr] = [ast.Constant(one, **at) for one in (__name__, None, None, "*")]
    module = ast.Call(ast.Name("__import__", ast.Load(), **at), arguments, [], **at)
    return ast.Attribute(module, function.__name__, ast.Load(), **at)


def _failure(headline: str, *messages: object) -> FailedAssertion:
    explanation = METHOD_LOOKUP.sub("", ADDRESS.sub(r"\1\2", " ".join(map(str, messages))))
    lines = [headline, *filter(str.strip, explanation.splitlines())][:MAX_LINES]
    shown = [line if len(line) <= MAX_LINE_LENGTH else f"{line[:MAX_LINE_LENGTH]}..." for line in lines]
    return FailedAssertion("\n".join(shown))


def _briefly(value: object) -> object:
    """Return a stand-in with the class's name for a server's client, whose description lists all its settings."""
    kind = type(value)
    module = str(getattr(kind, "__module__", ""))
    return _Client(kind.__name__) if module.startswith(CLIENT_MODULES) else value


def _explain_comparison(
    operators: Sequence[str], results: Sequence[object], texts: Sequence[str], operands: Sequence[object]
) -> str:
    """Describe a comparison with pytest's details, such as the first index at which two long lists differ.

    pytest itself adds them only during one of its sessions, whose default settings `config` stands in for.
    """
    config: Any = SimpleNamespace(
        get_verbosity=lambda *_: 0,
        getini={"assertion_text_diff_style": "ndiff"}.get,
        get_terminal_writer=lambda: SimpleNamespace(_highlight=lambda text, *_, **__: text),
        pluginmanager=SimpleNamespace(has_plugin=lambda name: False),
    )
    index = 0
    with contextlib.suppress(Exception):  # An odd value or another version of pytest may cost the details only.
        index = next((number for number, holds in enumerate(results) if not holds), len(results) - 1)
        from _pytest.assertion import pytest_assertrepr_compare

        if lines := pytest_assertrepr_compare(config, operators[index], operands[index], operands[index + 1]):
            shown = [VERBOSITY_ADVICE.sub("", line).replace("\n", "\\n") for line in lines]
            return "\n~".join(shown).replace("%", "%%")  # The result becomes a part of pytest's format string.
    return texts[index]
