"""A learner fails, takes a hint, passes, predicts, saves, stops and returns, with the settings that learners have."""

from __future__ import annotations

import importlib.metadata
import os
import shutil
import subprocess
import sys

import nbformat
import pytest
from jupyterlab.commands import get_app_dir
from nbformat.v4 import new_code_cell, new_markdown_cell, new_notebook, new_output
from playwright.sync_api import expect

from labsupport import SpaceTime
from labsupport.environment import lab
from tests.view.in_jupyterlab import resuming
from tests.view.in_jupyterlab.computer import Computer, address_of
from tests.view.in_jupyterlab.conftest import PATIENT
from tests.view.walk import AT_REST, PANEL, WINDOW, Learner

THEMES = {
    "light": {},
    "dark": {"@jupyterlab/apputils-extension/themes.jupyterlab-settings": {"theme": "JupyterLab Dark"}},
}
# Whatever reaches the disk was then saved by the course's extension, however long the test takes.
NO_TIMED_SAVES = {"@jupyterlab/docmanager-extension/plugin.jupyterlab-settings": {"autosaveInterval": 86_400}}
NEVER_IDLE = "window.requestIdleCallback = () => 1"


@pytest.fixture
def page(new_context):
    with new_context(viewport=WINDOW) as context:
        context.add_init_script(PATIENT)
        yield context.new_page()


@pytest.mark.parametrize("theme", ["light", pytest.param("dark", marks=pytest.mark.long)])
def test_the_walk_through_lesson_00_and_the_course_map_in_a_plain_jupyter_lab(page, newcomer, theme):
    newcomer.start_afresh(THEMES[theme])
    learner = Learner(page, f"jupyterlab-{theme}")
    with newcomer.jupyter_lab() as jupyter:
        page.goto(jupyter.address_of(lab.FIRST_LESSON))
        learner.work_and_save()
        page.goto("about:blank")
    page.add_init_script(NEVER_IDLE)  # The learner returns on a busy computer.
    with newcomer.jupyter_lab() as jupyter:
        page.goto(jupyter.address_of(lab.FIRST_LESSON) + "#cell-id=x-00-1")
        learner.wait_for_kernel()
        learner.sees("return", page.get_by_role("heading", name="Exercise 00.1"))
        learner.find_earlier_work()
        page.get_by_role("button", name="Course map").click()
        page.get_by_role("dialog").get_by_role("link", name="01.2").click()
        learner.sees("exercise", page.get_by_role("heading", name="Exercise 01.2"))
        statement = learner.cell(learner.active_id()).locator(".jp-MarkdownOutput")
        expect(statement).to_have_css("border-left-width", "4px")
        expect(learner.cell("title").locator(".jp-MarkdownOutput")).not_to_have_css("border-left-width", "4px")


def add_notebook_7(computer: Computer) -> None:
    """Install the release of Jupyter Notebook that belongs to this JupyterLab, outside the shared environment."""
    target = computer.folder / "notebook"
    minor = importlib.metadata.version("jupyterlab").split(".")[1]
    install = ["pip", "install", "--quiet", "--no-deps", "--target", target, f"notebook==7.{minor}.*"]
    subprocess.run([sys.executable, "-m", *install], check=True)
    application = target / "share" / "jupyter" / "lab"
    shutil.copytree(get_app_dir(), application, dirs_exist_ok=True)
    lab.prepare(computer.environment)
    computer.environment["PYTHONPATH"] = os.pathsep.join(map(str, [computer.course, target]))
    computer.environment["JUPYTERLAB_DIR"] = str(application)


@pytest.mark.long
@pytest.mark.parametrize("theme", THEMES)
def test_the_walk_through_lesson_00_in_notebook_7(page, tmp_path, theme):
    computer = Computer(tmp_path, THEMES[theme])
    add_notebook_7(computer)
    learner = Learner(page, f"notebook7-{theme}")
    options = ["lessons", "--ip=127.0.0.1", "--allow-root", "-y", "--expose-app-in-browser"]
    for visit in (learner.work_and_save, learner.find_earlier_work):
        with computer.serve("notebook", *options) as address:
            page.goto(address.replace("/tree", f"/notebooks/{lab.FIRST_LESSON}"))
            visit()
            page.goto("about:blank")


@pytest.mark.long
def test_each_click_on_a_hints_link_reaches_a_distant_heading_with_punctuation(page, tmp_path):
    headings = ["What makes a good request ID?", 'etcd: a node\'s `create`, and "before"']
    source = f"""from labsupport.notebook.hints import Hints
for heading in {headings}: display(Hints("00.1", 1, ["Why?"], passage=heading))"""
    filler = ["The lesson goes on.\n\n" * 10] * 15
    texts = [text for heading in headings for text in (f"{filler[0] * 4}## {heading}\n\n{filler[0] * 4}", *filler)]
    cells = [*map(new_markdown_cell, texts), new_code_cell(source, id="hints"), new_markdown_cell("The end.")]
    computer = Computer(tmp_path, {})
    metadata = {"kernelspec": {"name": "python3", "display_name": "Python 3"}}
    nbformat.write(new_notebook(cells=cells, metadata=metadata), computer.course / "lessons" / lab.FIRST_LESSON)
    learner = Learner(page, "link")
    with computer.serve("labsupport", "lab") as address:
        page.goto(address_of(lab.FIRST_LESSON, address))
        learner.wait_for_kernel()
        learner.scroll_to("hints").locator(".cm-content").click()
        learner.run()
        for heading in (*headings, headings[-1]):
            name = heading.replace("`", "")
            learner.scroll_to("hints").get_by_role("link", name=name).click()
            learner.sees("passage", page.get_by_role("heading", name=name))
        page.goto("about:blank")


SETUP = """import os, time
from labsupport import Node, Panel, World, check
class Echoer(Node):
    def on_echo(self, message, sender, ctx):
        raise ValueError("$5 or $6")"""
HELD_CHECK = """while not os.path.exists("go"): time.sleep(0.05)
os.remove("go")
check("00.1", Echoer)"""


@pytest.mark.long
def test_a_result_moves_the_page_only_for_a_waiting_learner_and_stale_views_explain_themselves(page, tmp_path, trace):
    computer = Computer(tmp_path, {})
    lessons = computer.course / "lessons"
    foreign = new_output("display_data", SpaceTime(trace)._repr_mimebundle_())
    cells = [
        new_code_cell("pass", id="untrusted", outputs=[foreign]),
        new_markdown_cell("**Sitting 2 of 2** starts here."),
        new_code_cell(SETUP, metadata={"tags": ["sitting"]}),
        new_code_cell("world = World(Node, nodes=3)\nworld.run()\nPanel(world)", id="panel"),
        new_code_cell(HELD_CHECK, id="check"),
        new_markdown_cell("The lesson goes on.\n\n" * 80, id="text"),
    ]
    kernel = {"name": "python3", "display_name": "Python 3"}
    nbformat.write(new_notebook(cells=cells, metadata={"kernelspec": kernel}), lessons / lab.FIRST_LESSON)
    learner = Learner(page, "views")
    card = page.locator(".lab-result")

    def start_check():
        learner.scroll_to("check").locator(".cm-content").click()
        page.keyboard.press("Shift+Enter")
        expect(card).to_have_count(0)
        learner.cell("text").evaluate(AT_REST)

    def finish_check():
        (lessons / "go").touch()
        expect(card.locator(".lab-run")).to_be_attached()
        card.evaluate(AT_REST)

    with computer.serve("labsupport", "lab") as address:
        page.goto(address_of(lab.FIRST_LESSON, address))
        learner.wait_for_kernel()
        diagram = learner.cell("untrusted")
        learner.sees("untrusted", diagram)
        expect(diagram).to_contain_text("Run this cell again to show it")
        diagram.locator(".cm-content").click()
        learner.run_down_to("check")

        # The click disables the button that has the focus.
        panel = learner.scroll_to("panel")
        panel.get_by_role("button", name="n2").click()
        panel.get_by_role("button", name="Kill").click()
        expect(panel.get_by_role("button", name="Kill")).to_be_disabled()
        learner.run()

        start_check()
        finish_check()
        learner.sees("above-a-tall-cell", card)
        expect(card.locator(".lab-summary")).to_contain_text("$5 or $6")

        start_check()
        learner.scroll_to("text")
        finish_check()
        expect(card).not_to_be_in_viewport()

        start_check()
        editor = learner.scroll_to("panel").locator(".cm-content")
        editor.click()
        page.keyboard.type("  # typing")
        editor.evaluate(AT_REST)
        expect(learner.cell("check")).to_be_in_viewport()
        before = editor.bounding_box()
        finish_check()
        assert editor.bounding_box() == before

        # Opening a notebook renders its saved outputs in the same way.
        page.keyboard.press("Escape")
        page.evaluate(
            f"() => {{ const {{ outputs }} = {PANEL}.model.cells.get(4); outputs.fromJSON(outputs.toJSON()) }}"
        )
        card.evaluate(AT_REST)
        assert editor.bounding_box() == before

        page.evaluate(f"{PANEL}.sessionContext.restartKernel()")
        learner.sees("dead-panel", panel.get_by_text("the first code cell under “Sitting 2 of 2”"))


def test_a_newcomer_starts_on_the_tour_follows_its_map_and_returns_to_the_next_stop_and_to_an_exercise(page, tmp_path):
    def arrives_at(notebook):
        learner.wait(f"{PANEL}?.context?.path.startsWith('{notebook}')")
        learner.wait_for_kernel()

    def ends_stop(step):
        learner.scroll_to("cleanup").locator(".cm-content").click()
        learner.run()
        card = page.locator(".lab-card:visible", has_text="you are here")
        learner.sees(step, card)
        learner.scroll_to("next").locator("p", has_text="Next:").get_by_role("link").first.click()

    computer = Computer(tmp_path, NO_TIMED_SAVES)
    learner = Learner(page, "tour")
    with computer.serve("labsupport", "lab") as address:
        page.goto(address)
        arrives_at("tour/1_")
        ends_stop("first-stop")
        arrives_at("tour/2_")
        page.goto("about:blank")
    with computer.serve("labsupport", "lab") as address:
        assert "/tour/2_" in address
        page.goto(address)
        arrives_at("tour/2_")
        page.get_by_role("button", name="Course map").click()
        learner.sees("map", page.get_by_role("dialog").get_by_text("you are here"))
        page.get_by_role("dialog").get_by_role("link", name="7 · ").click()
        arrives_at("tour/7_")
        ends_stop("last-stop")
        arrives_at(lab.FIRST_LESSON)
        page.get_by_role("button", name="Course map").click()
        learner.sees("course-map", page.get_by_role("dialog").get_by_role("link", name="T.7"))
        resuming.resume_and_edit_during_updates(learner, computer.course / "lessons")
