"""Test that a lesson exported to HTML shows its views without a kernel or a network, and is accessible."""

from __future__ import annotations

import os
import pathlib
import re
import shutil
import subprocess
import sys

import nbformat
import pytest
from axe_playwright_python.sync_playwright import Axe
from nbclient import NotebookClient
from nbconvert import HTMLExporter
from playwright.sync_api import expect

from labsupport.processes.widget_callbacks import WIDGET_MIME
from tests.view.in_jupyterlab.conftest import write_notebook

ROOT = pathlib.Path(__file__).resolve().parents[3]
LESSON = "00_start_here"
THEMES = ("light", "dark")
CELL_S = 180  # The timeout for one cell allows for a busy machine.
SETUP = """
import ipywidgets as widgets
from labsupport import ByHand, Node, Panel, Sliders, World, message, predict
from labsupport.view.cards import Table

@message
class Ping:
    number: int

class Pinger(Node):
    def on_start(self, ctx):
        ctx.send("n2", Ping(1))

    def on_ping(self, message, sender, ctx):
        pass

def simulate(luck):
    world = World(Pinger, nodes=2, seed=luck)
    world.run(until_s=1.0)
    return world

def panel_with(goal):
    panel = Panel(simulate(1))
    panel.challenge(goal, lambda seen: False)
    return panel

greet = widgets.Button(description="Greet")
greet.on_click(lambda button: print("Hello <reader>"))
"""
# Each cell displays one kind of live view, which must show the text beside it.
VIEWS = {
    'predict("99-export", "Will it be exported?", ["yes", "no"])': "Will it be exported?",
    "Sliders(simulate, luck=(1, 5))": "luck",
    "ByHand(Pinger, nodes=2)": "ping(number=1)",
    'panel_with("A bare panel")': "A bare panel",
    'widgets.VBox([widgets.IntSlider(), panel_with("In a layout").widget])': "In a layout",
    'widgets.VBox([Table("A card", ("name",), [("row",)]).widget])': "A card",
    'panel_with("Ended by the next cell").play(widgets.IntSlider())': "Ended by the next cell",
    'panel_with("Still running").play(greet, keep_running=True)': "Still running",
}


@pytest.fixture(scope="module")
def exported(tmp_path_factory):
    """Run the solved lesson, export it to HTML in each theme, and return the paths by theme."""
    folder = tmp_path_factory.mktemp("exported")
    notebook = nbformat.read(ROOT / "solutions" / f"{LESSON}.ipynb", 4)
    client = NotebookClient(
        notebook,
        timeout=CELL_S,
        kernel_name="python3",
        shutdown_kernel="immediate",
        resources={"metadata": {"path": str(folder)}},
    )
    client.execute(env={**os.environ, "PYTHONPATH": str(ROOT)})
    shutil.copytree(ROOT / "lessons" / "images", folder.parent / "lessons" / "images", dirs_exist_ok=True)
    pages = {theme: folder / f"{theme}.html" for theme in THEMES}
    for theme, page in pages.items():
        body, _ = HTMLExporter(theme=theme).from_notebook_node(notebook, {"metadata": {"name": LESSON}})
        page.write_text(body, "utf-8")
    return pages


@pytest.fixture
def page(new_context, exported, theme):
    """Open the exported page offline. Remote scripts of the exporter's template get an empty response."""
    context = new_context(viewport={"width": 1200, "height": 900})
    context.route(
        re.compile("^https?:"), lambda route: route.fulfill(status=200, body="", content_type="text/javascript")
    )
    page, errors = context.new_page(), []
    page.on("pageerror", lambda error: errors.append(str(error)))
    page.on("console", lambda line: errors.append(line.text) if line.type == "error" else None)
    page.goto(exported[theme].as_uri())
    yield page
    context.close()
    assert errors == []


@pytest.mark.long  # It runs a whole lesson again.
@pytest.mark.parametrize("theme", THEMES)
def test_diagrams_panel_tables_and_verdicts_render_without_a_kernel(page, theme, screenshot):
    diagrams = page.locator("figure.lab-st")
    assert diagrams.count() >= 4
    for number in range(diagrams.count()):
        expect(diagrams.nth(number).locator("svg").first).to_be_visible()
    live = page.get_by_role("application").first  # The embedded script makes the diagram interactive.
    live.scroll_into_view_if_needed()
    live.press("Home")
    expect(page.locator(".lab-st-told").first).to_contain_text("1 of ")
    expect(page.locator(".lab-hand")).to_have_count(2)  # One run has sliders, and the other uses ByHand.
    by_hand = page.get_by_text("Step 1 of 1: ponger sends pong")
    expect(by_hand).to_be_visible()
    cluster = page.get_by_role("group", name="The cluster")
    expect(cluster.get_by_role("button", name=re.compile(r"etcd-\d: running, leader"))).to_be_visible()
    expect(page.locator(".lab-result", has_text="PASS 00.1")).to_be_visible()
    expect(page.get_by_text("Your progress: ")).to_be_visible()
    screenshot(page, f"exported_lesson_{theme}")
    by_hand.scroll_into_view_if_needed()
    screenshot(page, f"exported_by_hand_{theme}")


@pytest.mark.long  # It runs a whole lesson again.
@pytest.mark.parametrize("theme", THEMES)
def test_axe_finds_no_serious_accessibility_violation_in_cell_outputs(page):
    found = Axe().run(page, context={"include": [[".jp-OutputArea-output"]]}).response
    assert found["passes"], "axe has looked at nothing"
    serious = [
        f"{each['id']}: {each['help']}: {node['target']} {node['html'][:200]}"
        for each in found["violations"]
        if each["impact"] in ("serious", "critical")
        for node in each["nodes"]
    ]
    assert serious == [], "\n".join(serious)


def export(file, *options):
    """Export a notebook as a user does, and return the page's file."""
    command = [sys.executable, "-m", "nbconvert", *options, "--to", "html", file.name]
    subprocess.run(command, cwd=file.parent, env={**os.environ, "PYTHONPATH": str(ROOT)}, check=True)
    return file.with_suffix(".html")


def open_offline(context, file):
    """Open an exported page without a network, and assert that each cell shows its view once."""
    context.route(re.compile("^https?:"), lambda route: route.abort())
    page = context.new_page()
    page.goto(file.as_uri())
    outputs = page.locator(".jp-Cell ~ .jp-Cell .jp-OutputArea")  # This leaves out the setup.
    expect(outputs).to_have_count(len(VIEWS))
    for output, text in zip(outputs.all(), VIEWS.values(), strict=True):
        assert text in output.inner_text() and "no longer live" not in output.inner_text()
        expect(output.locator(".jp-OutputArea-child:visible")).to_have_count(1)
    return page


def test_nbconvert_with_its_defaults_runs_a_notebook_and_shows_every_live_view_offline(new_context, tmp_path):
    write_notebook(tmp_path / "views.ipynb", [SETUP, *VIEWS])
    file = export(tmp_path / "views.ipynb", "--execute")
    # Voila and testbook use the same client as nbconvert, and need the widgets.
    assert file.read_text().count(f'<script type="{WIDGET_MIME}">') == len(VIEWS)
    assert file.read_text().count("function htmlOfOutput") == len(VIEWS)  # Each cell gets the script once.
    with new_context() as context:
        open_offline(context, file)


OWN_VIEWS = """
import io
import matplotlib.pyplot as plt
from IPython.display import SVG, Image, Markdown, display

def picture(format):
    file = io.BytesIO()
    plt.Figure(figsize=(1, 0.5), facecolor="teal").savefig(file, format=format)
    return file.getvalue()

MARKUP = "<img src=x onerror='window.ran = 1'> & </script>"
shown = widgets.Output()
with shown:
    plt.figure(figsize=(3, 1.5)).gca().plot([1, 4, 2])
    plt.show()
    display(Image(picture("png"), width=40, alt=MARKUP), Image(picture("jpeg")))
    display(SVG('<svg width="60" height="30" onload="window.ran = 1"><circle cx="15" cy="15" r="14"/></svg>'))
    display(Markdown(f"Markdown: {MARKUP}"))
widgets.VBox([
    widgets.Label(f"Label: {MARKUP}"),
    widgets.FloatSlider(0.1 * 6, description="Lease (s)"),
    widgets.ToggleButtons(options=["first", "last"], value="last", description="Acknowledge"),
    widgets.Label("Hidden", layout={"display": "none"}),
    panel_with("Beside my own").widget,
    widgets.Accordion([shown], titles=[f"Title: {MARKUP}"]),
    widgets.Image(value=picture("png")),
])
"""


def test_an_export_keeps_the_learners_pictures_and_labels_and_their_text_stays_text(new_context, tmp_path, screenshot):
    write_notebook(tmp_path / "own.ipynb", [SETUP, OWN_VIEWS])
    file = export(tmp_path / "own.ipynb", "--execute")
    with new_context() as context:
        context.route(re.compile("^https?:"), lambda route: route.abort())
        page = context.new_page()
        page.goto(file.as_uri())
        screenshot(page, "exported_own_views", full_page=True)
        output = page.locator(".jp-OutputArea").last
        assert output.locator("img").evaluate_all("all => all.map(image => image.naturalWidth > 0)") == 5 * [True]
        assert output.get_by_alt_text("onerror").bounding_box()["width"] == 40
        text = output.inner_text()
        for kind in ("Label", "Title", "Markdown"):
            assert f"{kind}: <img src=x onerror='window.ran = 1'> & </script>" in text
        assert "Beside my own" in text and not re.search("Hidden|IPython|Figure", text)
        assert "Lease (s): 0.6\n" in text and "Acknowledge: last" in text
        assert output.locator(".lab-live svg").first.evaluate("svg => getComputedStyle(svg).filter") == "none"
        assert not page.evaluate("window.ran")


OWN_WIDGETS = """
svg = widgets.Image(value=b'<svg xmlns="http://www.w3.org/2000/svg" width="7" height="7"/>', format="svg+xml")
widgets.VBox([widgets.Label("My label"), widgets.HTML("My HTML"), svg, panel_with("Beside my own").widget])
"""


def test_a_notebook_that_jupyterlab_saved_is_exported_with_the_last_state_of_its_views(
    open_notebook, lab, new_context, screenshot
):
    notebook = open_notebook(SETUP + OWN_WIDGETS, *VIEWS)
    assert notebook.run_all()
    expect(notebook.page.locator(".lab-live")).to_have_count(1 + len(VIEWS) - 2)  # One is a card, and one has ended.
    notebook.page.get_by_label("no", exact=True).check()
    notebook.page.get_by_role("button", name="Next", exact=True).click()
    expect(notebook.page.get_by_text("Step 1 of 1")).to_be_visible()
    notebook.page.get_by_role("button", name="Greet").click()
    expect(notebook.page.locator(".jp-OutputArea").get_by_text("Hello <reader>")).to_be_visible()
    notebook.saved()
    with new_context() as context:
        page = open_offline(context, export(lab["course"] / "lessons" / f"{notebook.name}.ipynb"))
        expect(page.get_by_label("no", exact=True)).to_be_checked()
        expect(page.get_by_text("Step 1 of 1")).to_be_visible()
        expect(page.locator(".jp-OutputArea").get_by_text("Hello <reader>")).to_be_visible()
        expect(page.locator(".lab-live button:visible")).to_have_count(0)
        own = page.locator(".jp-OutputArea", has_text="Beside my own")
        assert "My label" in own.inner_text() and "My HTML" in own.inner_text()
        assert own.locator("img").evaluate("image => image.naturalWidth") == 7
        screenshot(page, "exported_saved_notebook", full_page=True)
