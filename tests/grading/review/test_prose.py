"""The review renders a written answer, loses none of it, and lets none of it act. The answers are model-written."""

import base64
import html.parser
import io
import json
import random

import pytest
from markupsafe import Markup
from nbformat.v4 import new_code_cell, new_markdown_cell, new_raw_cell
from PIL import Image

from labsupport.documents.conversion import TEXT_STUB, WRITTEN_ANSWER
from labsupport.instructor.grading.reports import prose
from labsupport.submissions import notebooks, written, written_cells

QUESTION = {"id": "why", "metadata": {"tags": [WRITTEN_ANSWER]}}
TAGS = set("div p h3 ul ol li em strong s code pre span br hr blockquote i img details summary".split())  # noqa: SIM905
TAGS |= {"table", "thead", "tbody", "tr", "th", "td"}


def picture(color="red", size=(40, 20), kind="PNG", **options):
    data = io.BytesIO()
    Image.new("RGB", size, color).save(data, kind, **options)
    return base64.b64encode(data.getvalue()).decode()


def pasted(data, text="![image.png](attachment:image.png)", name="image.png"):
    return new_markdown_cell(text) | {"attachments": {name: {"image/png": data}}}


class Shown(html.parser.HTMLParser):
    """The review's display of an answer. Its first cell is the question's own, and a string is a Markdown cell."""

    def __init__(self, *cells):
        super().__init__()
        cells = [new_markdown_cell(cell) if isinstance(cell, str) else cell for cell in cells]
        both = ([new_markdown_cell(TEXT_STUB) | QUESTION], [cells[0] | QUESTION, *cells[1:]])
        parsed = (notebooks.parse(json.dumps({"nbformat": 4, "cells": one}).encode()).prose for one in both)
        [answer] = written.written_answers(*parsed)
        self.html = prose.answer(written_cells.Shrinker().shrink(answer.cells))
        self.rendered = Markup(self.html.partition("<details")[0]).striptags()
        self.tags, self.attributes, self.pictures = [], [], []
        self.feed(self.html)

    def handle_starttag(self, tag, attrs):
        self.tags.append(tag)
        self.attributes += attrs
        if tag == "img":
            data = dict(attrs)["src"].removeprefix("data:image/webp;base64,")
            self.pictures.append(Image.open(io.BytesIO(base64.b64decode(data, validate=True))))


def test_lists_tables_and_code_are_rendered_and_plain_prose_needs_no_source():
    shown = Shown("# Why\n\n- **one**\n\n| a | b |\n|---|---|\n| 1 | 2 |\n\n```python\nx = a*b*c\n```")
    assert {"h3", "li", "strong", "td", "code", "details"} <= {*shown.tags}
    assert shown.rendered == "Why one a b 1 2 x = a*b*c"
    assert Shown("Quorums overlap,\nas 3 > 2.\n\nThat is all.").tags == ["div", "p", "p"]


@pytest.mark.parametrize(
    "text",
    [
        "$a*b*c$ and $x_{1} + y_{2}$ and $ \\{n\\} $",
        "$$\na * b\n- c \\\\\n= d_*\n$$",
        "\\begin{align*}\na &= b*c*d \\\\\n+ e\n\\end{align*}",
        "\\\\(a*b*c\\\\)",
        "<!-- a thought --> List<Node> <b>bold</b>",
        "[1]: Lamport\n\nSee [1].",
        "[click](javascript:alert(1))",
    ],
)
def test_formulas_html_and_link_definitions_stay_as_they_were_typed(text):
    assert Shown(text).rendered == " ".join(text.split())


def test_a_price_or_a_shell_variable_starts_no_formula():
    assert Shown("$5 is **less** than $6").tags.count("strong") == 1
    assert Shown("`$A` is **not** `$B`").tags.count("strong") == 1
    assert Shown("| a | b |\n|-|-|\n| $|Q| > n$ | 2 |").rendered == "a b $|Q| > n$ 2"


def test_each_cell_is_shown_as_its_own_type():
    assert Shown(new_code_cell("# Why\nx = a*b*c")).rendered == "# Why x = a*b*c"
    shown = Shown("```\nnever closed", new_raw_cell("*raw*"), "*emphasis*")
    assert shown.rendered.replace(" ", "") == "neverclosed*raw*emphasis"


def test_no_generated_answer_loses_a_word_or_becomes_a_tag_or_an_attribute():
    pieces = [
        *"\n\n\n *_`$|[]()<>\"'\\#&",
        "\n\n",
        "```",
        "$$",
        "\n- ",
        "\n1. ",
        "\n> ",
        "\n|-|-|\n",
        "![",
        "](",
        "]: ",
    ]
    pieces += ["<script>", "<!--", "-->", "<img src=", "attachment:", "javascript:", "//", "&lt;", "    ", "~~"]
    for seed in range(500):
        rng = random.Random(seed)
        text = "".join(rng.choice(pieces) if rng.random() < 0.7 else f"word{index}z" for index in range(40))
        shown = Shown(text)
        assert {*shown.tags} <= TAGS, seed
        assert all(name in ("class", "style", "start") and "word" not in value for name, value in shown.attributes), (
            seed
        )
        assert all(f"word{index}z" in shown.html for index in range(40) if f"word{index}z" in text), seed


def test_two_cells_keep_their_own_pictures_of_one_name():
    shown = Shown(pasted(picture(size=(10, 10))), pasted(picture(size=(20, 20))))
    assert [one.size for one in shown.pictures] == [(10, 10), (20, 20)]


@pytest.mark.parametrize(
    "cell",
    [
        pasted(picture(), "![](attachment:my%20drawing.png)", "my drawing.png"),
        pasted(picture(), "![](attachment:my%20drawing.png)", "my%20drawing.png"),
        pasted(picture(), '<img src="attachment:image.png" width="300">'),
        pasted(picture(), "![][1]\n\n[1]: attachment:image.png"),
        pasted(picture(kind="JPEG").partition("A")),
        new_markdown_cell(f"![image.png](data:image/png;base64,{picture(size=(200, 200), kind='BMP')})"),
    ],
    ids=["space", "quoted name", "tag", "reference", "in lines", "Colab"],
)
def test_a_picture_is_shown_once_however_the_editor_has_stored_it(cell):
    shown = Shown(cell, "The end")
    assert len(shown.pictures) == 1 and shown.rendered.endswith("The end") and "cannot" not in shown.rendered


def test_a_picture_that_the_learner_has_removed_from_the_text_is_not_shown():
    assert not Shown(pasted(picture(), "Words alone")).pictures


def test_a_photograph_is_upright_and_small():
    turned = Image.Exif()
    turned[0x0112] = 6
    [shown] = Shown(pasted(picture(size=(4000, 3200), kind="JPEG", exif=turned))).pictures
    assert shown.size == (1600, 2000)


@pytest.mark.parametrize(
    "attachments",
    [
        {"image.png": {"image/svg+xml": base64.b64encode(b"<svg><script>alert(1)</script></svg>").decode()}},
        {"image.png": {"image/png": picture()[:60]}},
        {"image.png": {"image/png": '"><b>é'}},
        {"image.png": {"image/png": None}},
        {"image.png": []},
        [7],
    ],
    ids=["SVG", "truncated", "not Base64", "null", "no types", "no names"],
)
def test_a_picture_that_cannot_be_shown_is_named(attachments):
    shown = Shown(pasted("") | {"attachments": attachments})
    assert not shown.pictures and "The picture image.png cannot be shown" in shown.rendered


@pytest.mark.parametrize(
    ("limit", "value", "left"), [("PICTURES", 2, 2), ("CHARACTERS", 1, 0), ("PIXELS", 799, 0), ("TOTAL_PIXELS", 800, 1)]
)
def test_a_picture_beyond_a_limit_is_named(limit, value, left, monkeypatch):
    monkeypatch.setattr(written_cells, f"MAX_{limit}", value)
    shown = Shown(*(pasted(picture(color)) for color in ("red", "green", "blue")))
    assert (len(shown.pictures), shown.rendered.count("cannot be shown")) == (left, 3 - left)


def test_a_long_answer_says_where_its_rest_is():
    shown = Shown("```\n" + "x" * written.MAX_LENGTH, "More")
    assert shown.rendered.endswith(written.CUT.strip()) and "More" not in shown.html
