"""A sanitized HTML export keeps what a reader needs and no script from a cell. Other exports stay as they are."""

from __future__ import annotations

import random
import re
import subprocess
import sys
from types import SimpleNamespace

import pytest
from bs4 import BeautifulSoup
from nbconvert import HTMLExporter
from nbformat.v4 import new_code_cell, new_markdown_cell, new_notebook, new_output, new_raw_cell
from traitlets.config import Config

from labsupport.environment import lab, packages
from labsupport.environment.sanitized_export import STATE_MIME, clean_html
from labsupport.errors import SetupError
from labsupport.processes.widget_callbacks import WIDGET_MIME

RUN = "top.ran=1"
PIXEL = "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNkYPhfDwAChwGA60e6kgAAAABJRU5ErkJggg=="
HANDLER = f'<img src="missing" onerror="{RUN}">'
SCRIPTS = [
    f"<script>{RUN}</script>",
    HANDLER,
    f'<details open ontoggle="{RUN}"></details>',
    f'<a href="javascript:{RUN}">Click</a><a href=" Java&#9;Script:{RUN}">Click</a>',
    f'<a href=" da&#9;ta:text/html,<script>{RUN}</script>">Click</a>',
    f'<iframe srcdoc="<script>{RUN}</script>"></iframe><iframe src="javascript:{RUN}"></iframe>',
    f'<object data="data:text/html,<script>{RUN}</script>"></object>',
    f'<form action="javascript:{RUN}"><button>Click</button></form>',
    f'<svg onload="{RUN}"><script>{RUN}</script><foreignObject>{HANDLER}</foreignObject></svg>',
    f'<svg><a xlink:href="javascript:{RUN}"><text>Click</text></a></svg>',
    f'<svg><a><set attributeName="href" to="javascript:{RUN}"/><text>Click</text></a></svg>',
    f"<noscript>{HANDLER}</noscript>",
    f"<style></ style>{HANDLER}</style>",
]


def shown(data, **metadata):
    return new_output("display_data", data, metadata=metadata)


def model(name, **state):
    return {
        "model_name": name,
        "model_module": "@jupyter-widgets/controls",
        "model_module_version": "2",
        "state": state,
    }


def notebook_with_scripts():
    outputs = [shown({kind: html}) for html in SCRIPTS for kind in ("text/html", "text/markdown")]
    outputs += [
        shown({"application/javascript": RUN, "text/html": "Its still"}),
        shown({"image/png": PIXEL}, width=f"1 onload={RUN}"),
        shown({"image/png": PIXEL}, **{"image/png": {"height": f"1 onload={RUN}", "width": 40}}),
    ]
    cells = [new_code_cell(outputs=outputs), *map(new_markdown_cell, SCRIPTS)]
    cells.append(new_raw_cell(HANDLER, metadata={"raw_mimetype": "text/html"}))
    return new_notebook(cells=cells, metadata={"kernelspec": {"name": "python3", "display_name": "Python 3"}})


def configured(config=None):
    config = Config(config or {})
    lab._configure_export(SimpleNamespace(web_app=SimpleNamespace(settings={"config": config})))
    return config


def export(notebook, config, is_sanitized=True):
    return HTMLExporter(config=config, sanitize_html=is_sanitized).from_notebook_node(notebook)[0]


def body_of(*cells, **metadata):
    return BeautifulSoup(export(new_notebook(cells=list(cells), metadata=metadata), configured()), "html.parser").body


def assert_inert(soup):
    assert not soup.select("script, iframe, object, form, button, input, set, foreignobject")
    for element in soup.find_all():
        for name, value in element.attrs.items():
            assert not name.startswith("on")
            assert not (name.endswith("href") and re.match(r"javascript:|data:", "".join(value.split()).lower()))


def test_no_script_of_a_cell_remains_as_code_or_as_text():
    body = body_of(*notebook_with_scripts().cells, new_code_cell(outputs=[shown({"text/vnd.mermaid": HANDLER})]))
    assert_inert(body)
    assert body.select_one("pre.mermaid").extract().text.strip() == HANDLER
    assert RUN not in "".join(output.text for output in body.select(".jp-RenderedHTML"))
    assert "Its still" in body.text and body.select("img[width='40']")


@pytest.mark.parametrize("seed", range(3))
def test_broken_markup_stays_inert_when_nbconvert_parses_it_again(seed):
    generator = random.Random(seed)
    names = ("svg", "math", "style", "title", "table", "noscript", "textarea", "xmp", "a", "p", "div", "desc")
    pieces = [*SCRIPTS, "<!--", "-->", '<p title="', '">', *(f"<{end}{name}>" for name in names for end in ("", "/"))]
    for _ in range(200):
        assert_inert(BeautifulSoup(clean_html("".join(generator.choices(pieces, k=6))), "html.parser"))


def test_a_widget_becomes_its_last_state_or_else_its_still():
    models = {
        "box": model("TabModel", children=[f"IPY_MODEL_{name}" for name in ("box", "html", "label", "any", "out")]),
        "html": model("HTMLModel", value=f"<b>Bold</b>{HANDLER}"),
        "label": model("LabelModel", value="<i>A label</i>"),
        "any": model("AnyModel", _esm=RUN),
        "out": model("OutputModel", outputs=[shown({"text/html": f"Inner{HANDLER}"})]),
    }
    outputs = [shown({WIDGET_MIME: {"model_id": name}, "text/html": f"Still of {name}"}) for name in ("box", "lost")]
    body = body_of(new_code_cell(outputs=outputs), widgets={STATE_MIME: {"state": models}})
    assert_inert(body)
    assert RUN not in str(body.parent) and "html-manager" not in str(body.parent)
    texts = [output.text.strip() for output in body.select(".jp-RenderedHTML")]
    assert texts == ["Bold", "<i>A label</i>", "Inner", "Still of lost"]


def test_text_stays_text():
    text = f"List<String> & </pre>{HANDLER} &lt;"
    outputs = [new_output("stream", text=text), shown({"text/plain": text})]
    body = body_of(new_code_cell(text, outputs=outputs), new_markdown_cell(f"`{text}`"), new_raw_cell(text))
    assert body.text.count(text) == 5 and not body.select("img")


def test_a_diagram_keeps_its_shapes_and_its_style_sheet():
    svg = '<svg viewBox="0 0 9 9"><path d="M0 0L9 9" stroke="red"></path><text x="1" class="lane">n1</text></svg>'
    cleaned = BeautifulSoup(clean_html(f"<style>svg>.lane{{fill:red}}</style>{svg}"), "html.parser")
    assert cleaned.svg == BeautifulSoup(svg, "html.parser").svg
    assert cleaned.style.string.strip() == "svg>.lane{fill:red}"


@pytest.mark.parametrize(
    ("source", "is_embedded"),
    [("my%20own.png", True), ("../images/a.svg", True), ("../a.png", False), ("a.txt", False), ("missing.png", False)],
)
def test_only_pictures_of_the_notebook_and_of_the_lessons_are_embedded(source, is_embedded, tmp_path):
    for name in ("tour/my own.png", "tour/a.txt", "images/a.svg", "a.png"):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text("x")
    assert ("data:image/" in clean_html(f'<img src="{source}">', tmp_path.resolve() / "tour")) == is_embedded


def test_a_link_with_the_name_of_a_picture_embeds_no_other_file(tmp_path):
    (tmp_path / "notes.txt").write_text("x")
    (tmp_path / "a.png").symlink_to("notes.txt")
    assert "data:" not in clean_html('<img src="a.png">', tmp_path.resolve())


def test_an_unticked_export_without_figures_is_the_same_as_without_the_course():
    notebook = notebook_with_scripts()
    notebook.cells.append(new_raw_cell("<p>Raw</p>"))  # nbconvert cleans this cell in every export.
    ours, stock = (export(notebook, config, is_sanitized=False) for config in (configured(), Config()))
    random_id = re.compile(r"[0-9a-f]{8}-[0-9a-f-]{27}")
    assert random_id.sub("", ours) == random_id.sub("", stock)


def test_an_unticked_export_contains_its_figures_and_leaves_other_links_alone(tmp_path):
    (tmp_path / "images").mkdir()
    (tmp_path / "images" / "a.svg").write_text("x")
    tag = '<img width="9" src="../images/a.svg">'
    prose = f"![A](../images/a.svg) <b>{tag}</b> ![B](missing.png) `{tag}`"
    page, _ = HTMLExporter(config=configured()).from_notebook_node(
        new_notebook(cells=[new_markdown_cell(prose)]), resources={"metadata": {"name": "a", "path": tmp_path / "tour"}}
    )
    body = BeautifulSoup(page, "html.parser").body
    assert [image["src"] for image in body.select("img")] == [*["data:image/svg+xml;base64,eA=="] * 2, "missing.png"]
    assert body.code.text == tag and body.b.img


@pytest.mark.parametrize("section", ["HTMLExporter", "Exporter"])
def test_the_users_own_preprocessors_still_run(section):
    config = configured({section: {"preprocessors": ["nbconvert.preprocessors.ClearOutputPreprocessor"]}})
    notebook = new_notebook(cells=[new_markdown_cell("Prose"), new_code_cell(outputs=[shown({"text/plain": "Gone"})])])
    page = export(notebook, config)
    assert "<p>Prose</p>" in page and "Gone" not in page


def test_without_the_sanitizer_only_a_sanitized_export_stops_and_says_what_to_install(monkeypatch):
    monkeypatch.setitem(sys.modules, "nh3", None)
    monkeypatch.setattr(packages, "missing_dependencies", lambda: ["nh3"])
    packages._require_dependencies(remedy="")
    notebook = new_notebook(cells=[new_markdown_cell("Prose")])
    assert "<p>Prose</p>" in export(notebook, configured(), is_sanitized=False)
    with pytest.raises(SetupError, match="install nh3"):
        export(notebook, configured())


def test_the_server_starts_without_importing_the_exporter():
    code = "import sys, labsupport.cli.lab; assert not {'nbconvert', 'nh3'} & set(sys.modules)"
    subprocess.run([sys.executable, "-c", code], check=True)
