"""Render code with colors and line numbers."""

from __future__ import annotations

import functools
import re

import pygments
from markupsafe import Markup, escape
from pygments.formatters.html import HtmlFormatter
from pygments.lexers.python import PythonLexer

MAX_HIGHLIGHTED = 30_000  # Longer code is shown plain, because the lexer is slow.
MAX_HANGING_INDENT = 24


@functools.lru_cache(maxsize=64)
def numbered(code: str) -> Markup:
    """Return highlighted code with one element per line. The rest of a wrapped line is indented below its start."""
    code = re.sub(r"\r\n?", "\n", code).rstrip("\n")
    if len(code) > MAX_HIGHLIGHTED:
        markup = str(escape(code))
    else:
        markup = pygments.highlight(code, PythonLexer(stripnl=False), HtmlFormatter(nowrap=True, classprefix="py-"))
    indents = [min(len(line) - len(line.lstrip(" ")), MAX_HANGING_INDENT) for line in code.split("\n")]
    lines = zip(indents, markup.split("\n"), strict=False)
    body = "".join(f'<span class="line" style="--indent:{indent}">{line}\n</span>' for indent, line in lines)
    return Markup(f'<pre class="code">{body}</pre>')
