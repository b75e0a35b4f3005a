"""Render a written answer as the learner's notebook showed it.

The learner's text never becomes a tag or an attribute: HTML stays text, a link shows its address and leads nowhere, and
the only pictures are the copies that `submissions.written_cells` has made. Formulas stay as their source.
"""

from __future__ import annotations

import functools
import re
import secrets
import urllib.parse
from collections.abc import Iterable, Sequence
from typing import Any

from markdown_it import MarkdownIt
from markdown_it.token import Token
from markupsafe import Markup, escape

from labsupport.instructor.grading.reports.highlighting import numbered
from labsupport.submissions.written_cells import ATTACHMENT, WrittenCell

IN_PARAGRAPH = r"(?:(?!\n[ \t]*\n).){1,2000}?"
# Code and escaped characters are matched too, so that a dollar sign in them starts no formula.
FORMULA = re.compile(
    rf"""(?P<formula>
        \$\${IN_PARAGRAPH}\$\$
      | \$(?:\\.|(?!\n[ \t]*\n)[^$\\`])+\$(?!\d)
      | \\\\\({IN_PARAGRAPH}\\\\\) | \\\\\[{IN_PARAGRAPH}\\\\\]
      | \\begin\{{(?P<name>[a-z]+\*?)\}}{IN_PARAGRAPH}\\end\{{(?P=name)\}}
    ) | (?<!`)(?P<ticks>`+)(?!`).*?(?<!`)(?P=ticks)(?!`) | \\.""",
    re.DOTALL | re.VERBOSE,
)
PICTURE = Markup('<img src="data:image/webp;base64,{}" alt="A picture in the answer">')
NO_PICTURE = Markup('<i class="quiet">[The picture {} cannot be shown here. Look for it in the submitted file.]</i>')
SOURCE = Markup('<details class="quiet"><summary>Source</summary><pre>{}</pre></details>')


def answer(cells: Sequence[WrittenCell]) -> Markup:
    """Return an answer's cells as HTML. Markdown can hide text, so its source follows unless it is plain prose."""
    shown = [_cell(cell) for cell in cells]
    is_plain = all(
        cell.kind != "markdown" or html.striptags().split() == cell.text.split()
        for cell, html in zip(cells, shown, strict=True)
    )
    source = "" if is_plain else SOURCE.format("\n\n".join(cell.text for cell in cells))
    return Markup('<div class="prose">{}{}</div>').format(Markup().join(shown), source)


def _cell(cell: WrittenCell) -> Markup:
    if cell.kind == "code":
        return numbered(cell.text)
    if cell.kind != "markdown":
        return Markup("<pre>{}</pre>").format(cell.text)
    attached = {urllib.parse.unquote(name): data for name, data in cell.pictures}
    placed: set[str] = set()
    html = markdown(cell.text, pictures=attached, placed=placed)
    # An <img> tag stays text, so its picture follows the cell.
    return html + pictures((name, data) for name, data in attached.items() if name not in placed)


def pictures(named: Iterable[tuple[str, str]]) -> Markup:
    """Return a paragraph for each pair of a picture's name and its data."""
    return Markup().join(Markup("<p>{}</p>").format(_picture(name, data)) for name, data in named)


def markdown(text: str, **env: object) -> Markup:
    """Return Markdown as HTML. As in Jupyter, the formulas are taken out first, so that no rule can change them."""
    formulas: list[str] = []
    marker = f"x{secrets.token_hex(8)}x"

    def take_out(match: re.Match[str]) -> str:
        if not match["formula"]:
            return match[0]
        formulas.append(match[0])
        return f"{marker}{len(formulas) - 1}x"

    def put_back(match: re.Match[str]) -> str:
        return str(Markup('<span class="formula">{}</span>').format(formulas[int(match[1])]))

    html = _renderer().render(FORMULA.sub(take_out, text), {"links": [], "pictures": {}, "placed": set(), **env})
    return Markup(re.sub(rf"{marker}(\d+)x", put_back, html))


def _picture(name: str, data: str) -> Markup:
    return PICTURE.format(data) if data else NO_PICTURE.format(name)


def _image(_: object, tokens: Sequence[Token], index: int, options: object, env: dict[str, Any]) -> str:
    address = urllib.parse.unquote(str(tokens[index].attrs["src"]))
    name = address.removeprefix(ATTACHMENT if address.startswith(ATTACHMENT) else "./")
    env["placed"].add(name)
    return str(_picture(name, env["pictures"].get(name, "")))


def _link_open(_: object, tokens: Sequence[Token], index: int, options: object, env: dict[str, Any]) -> str:
    env["links"].append(tokens[index].attrs["href"])
    return ""


def _link_close(_: object, tokens: Sequence[Token], index: int, options: object, env: dict[str, Any]) -> str:
    return f" ({escape(urllib.parse.unquote(env['links'].pop()))})"


def _fence(_: object, tokens: Sequence[Token], index: int, *rest: object) -> str:
    return f"<pre><code>{escape(tokens[index].content)}</code></pre>"


@functools.cache
def _renderer() -> MarkdownIt:
    """Return a renderer that leaves HTML, link definitions and addresses in angle brackets as text."""
    renderer = MarkdownIt("commonmark", {"html": False}).enable(["table", "strikethrough"])
    renderer.disable(["reference", "autolink"])
    rules: dict[str, Any] = {
        "image": _image,
        "link_open": _link_open,
        "link_close": _link_close,
        "fence": _fence,
        # The page's own headings stay above those of an answer.
        "heading_open": lambda *_: "<h3>",
        "heading_close": lambda *_: "</h3>\n",
    }
    for name, rule in rules.items():
        renderer.add_render_rule(name, rule)
    return renderer
