"""A learner works in the browser edition of the built site, with every other host blocked."""

import gzip
import json
import re
import subprocess
import sys
import threading
import zipfile

import nbformat
import pytest
from playwright.sync_api import expect

from labsupport.documents import conversion
from labsupport.environment import ROOT
from labsupport.instructor.site import redaction
from labsupport.instructor.site.lite import wording
from labsupport.lessons import catalogue
from tests.lessons.edited_solution import full_source
from tests.publish.site.lite_notebook import NOTEBOOK, POLL_INTERVAL_MS, LiteNotebook, text_of, verdict_in
from tests.support.judging import answer_files, misconception
from tests.support.waiting import until
from tests.view.walk import WINDOW, Learner

MAX_FIRST_LESSON_BYTES = 20_000_000
START_TIMEOUT_MS = 600_000  # The kernel compiles IPython when it starts, which takes minutes on a very busy machine.
NOT_LOADED = "Python could not be loaded"
LESSON_00 = "lab/lab/index.html?path=00_start_here.ipynb"
ITEMS_OUTSIDE_TOOLBAR = """toolbar => [...toolbar.children]
    .filter(item => item.getBoundingClientRect().bottom > toolbar.getBoundingClientRect().bottom + 1)
    .map(item => item.dataset.jpItemName)"""


def open_lesson(open_page, number):
    """Follow the link from a lesson's page in the book to its notebook."""
    name = catalogue.lesson(number).notebook
    page = open_page(f"lessons/{name}.html")
    page.context.set_default_timeout(START_TIMEOUT_MS)
    page.goto(page.locator(f'a[href*="path={name}.ipynb"]').first.evaluate("link => link.href"))
    return LiteNotebook(page)


def solution(exercise_id):
    return catalogue.solution_of(catalogue.find(exercise_id))


def wrong_answer(exercise_id, mistake):
    return full_source(next(path for path in answer_files(exercise_id) if misconception(path) == mistake))


def solve(notebook, exercise_id, source):
    cell = exercise_id.replace(".", "-")
    notebook.write(f"x-{cell}", source)
    notebook.run(f"x-{cell}")
    verdict = verdict_in(notebook.run(f"check-{cell}"))
    return verdict["outcome"], verdict["misconception"]


def reload_and_download(notebook, path):
    """Wait for the automatic save, reload the page, and download the notebook."""
    page = notebook.page
    page.wait_for_function(f"!{NOTEBOOK}.model.dirty", polling=POLL_INTERVAL_MS)
    page.on("dialog", lambda dialog: dialog.accept())
    page.reload()
    notebook.wait_until_open()
    with page.expect_download() as download:
        notebook.command("docmanager:download")
    download.value.save_as(path)
    page.close()


def grade(folder, exercises):
    command = [
        sys.executable,
        "-m",
        "labsupport",
        "grade",
        folder,
        "--seed=7",
        "--out",
        folder.with_name("results"),
        "--json",
    ]
    graded = subprocess.run([*command, "--only", exercises], cwd=ROOT, capture_output=True, text=True)
    assert graded.returncode == 0, graded.stdout + graded.stderr
    [learner] = json.loads(graded.stdout)["learners"]
    return {mark["id"]: mark["points"] for lesson in learner["lessons"] for mark in lesson["exercises"]}


def test_every_page_names_its_icon_before_any_script_runs(site):
    pages = list(site.folder.rglob("*.html"))
    assert site.folder / "lab" / "lab" / "index.html" in pages
    for page in pages:
        icon = re.search(r'<link rel="(?:shortcut )?icon" href="([^"]+)"', page.read_text("utf-8"))
        assert icon, page
        assert (page.parent / icon[1]).is_file(), page


def test_lesson_00_runs_is_solved_survives_a_reload_and_is_graded(site, open_page, tmp_path):
    site.served.clear()
    notebook = open_lesson(open_page, "00")
    notebook.run_all()
    assert notebook.errors() == []
    files = {path for path in site.served if path.is_file() and path.is_relative_to(site.folder / "lab")}
    assert any(path.name.startswith("labsupport-") for path in files)
    assert sum(len(gzip.compress(path.read_bytes(), 6)) for path in files) < MAX_FIRST_LESSON_BYTES

    cells = [cell for cell in notebook.cells() if cell["cell_type"] == "code"]
    assert all(cell["execution_count"] for cell in cells)
    started = text_of(next(cell for cell in cells if "Etcd.shared(" in "".join(cell["source"]))["outputs"])
    assert started.startswith("Recording.")
    assert "python3 -m labsupport lab" in started
    assert "etcd-0" in started

    # The table of a recorded experiment shows this learner's prediction.
    question = next(cell for cell in cells if "\npredict(" in "".join(cell["source"]))
    result = next(cell for cell in cells if "\nsaw(" in "".join(cell["source"]))
    notebook.select(question["id"])
    option = notebook.page.locator(".jp-mod-active .lab-live label").last
    option.click()
    notebook.wait_until_ready()
    chosen = option.inner_text().strip()
    assert text_of(notebook.run(result["id"])).splitlines()[-1].startswith(chosen)

    mistake = next(filter(None, map(misconception, answer_files("00.2"))))
    assert solve(notebook, "00.2", wrong_answer("00.2", mistake)) == ("fail", mistake)
    view = notebook.page.locator(".lab-result", has_text='replay("00.2"').locator(".lab-steps:has(.lab-run)")
    view.get_by_text("Step through the run").click()
    view.get_by_role("button", name="First").click()
    expect(view.get_by_role("status")).to_contain_text("Step 1 of")
    assert solve(notebook, "00.2", solution("00.2")) == ("pass", "")
    progress = text_of(notebook.run("cleanup"))
    assert re.findall(r"Your progress: (\d+)", progress) == ["1"]
    on_site = [one.id for number in ("00", "10") for one in catalogue.lesson(number).exercises]
    assert re.findall(r"Your progress: 1 of (\d+)", progress) == [str(len(on_site))]
    assert "12.1" not in progress
    assert "10.2" in progress

    reload_and_download(notebook, tmp_path / "class" / "ada" / "00_start_here.ipynb")
    assert grade(tmp_path / "class", "00.2") == {"00.2": catalogue.find("00.2").points}


@pytest.mark.long
@pytest.mark.parametrize("theme", ["light", "dark"])
def test_the_walk_through_lesson_00_in_the_browser_edition(open_page, theme):
    page = open_page("lab/lab/index.html?path=00_start_here.ipynb", viewport=WINDOW, color_scheme=theme)
    page.context.set_default_timeout(START_TIMEOUT_MS)
    learner = Learner(page, f"browser-{theme}")
    learner.work_and_save()
    page.reload()
    learner.find_earlier_work()


@pytest.mark.long
def test_a_visitor_is_guided_from_the_book_and_finds_the_views_after_a_reload(site, open_page):
    page = open_page("lessons/00_start_here.html")
    page.context.set_default_timeout(START_TIMEOUT_MS)
    page.locator('a[href*="&cell="]').first.click()
    notebook = LiteNotebook(page)
    active = page.locator(".jp-Cell.jp-mod-active")
    expect(active).to_contain_text("Goal.")
    expect(active).to_be_in_viewport()

    for source, notice in [("%pip install sortedcontainers", "cannot install"), ("%load a.py", "cannot change")]:
        notebook.write("cleanup", source)
        assert notice in text_of(notebook.run("cleanup"))
    notebook.command("kernelmenu:interrupt")
    expect(page.get_by_text("cannot interrupt a running cell")).to_be_visible()

    def show(words):
        index, cell = next(pair for pair in enumerate(notebook.cells()) if words in "".join(pair[1]["source"]))
        notebook.select(cell["id"])
        page.evaluate(f"() => {{ {NOTEBOOK}.content.scrollToItem({index}); }}")

    show("This is the browser edition")
    with page.context.expect_page() as opened:
        page.get_by_role("link", name="Back to the book").click()
    expect(opened.value).to_have_url(f"{site.url}lessons/00_start_here.html")
    opened.value.close()

    show('predict("')
    notebook.command("notebook:run-all-above")
    show('predict("')
    notebook.command("notebook:run-cell")
    expect(active.locator(".lab-live")).to_be_visible()
    notebook.command("docmanager:save")
    page.on("dialog", lambda dialog: dialog.accept())
    page.goto(f"{site.url}lab/lab/index.html?path=00_start_here.ipynb")
    notebook.wait_until_open()
    show('predict("')
    expect(active).to_contain_text(re.compile("What do you expect.*no longer live"))

    show("CONCEPTS.md")
    active.get_by_role("link", name="glossary").first.click()
    expect(page.locator(".jp-MarkdownViewer td", has_text="ABD algorithm").first).to_be_visible()


@pytest.mark.parametrize(("width", "has_file_browser"), [(390, False), (1440, True)])
def test_a_lesson_opens_readable_and_finds_its_figures(open_page, width, has_file_browser):
    page = open_page("lab/lab/index.html?path=00_start_here.ipynb", viewport={"width": width, "height": 844})
    missing = []
    page.on("response", lambda response: response.status == 404 and missing.append(response.url))
    notebook = LiteNotebook(page, needs_kernel=False)
    notebook.show(next(cell["id"] for cell in notebook.cells() if "images/etcd.svg" in "".join(cell["source"])))
    page.wait_for_function("document.querySelector('img[src*=\"etcd.svg\"]')?.naturalWidth", polling=POLL_INTERVAL_MS)
    expect(page.locator("#filebrowser")).to_be_visible(visible=has_file_browser)
    assert page.locator(".jp-NotebookPanel").bounding_box()["width"] > 0.7 * width
    expect(page.locator('.jp-NotebookPanel-toolbar [data-jp-item-name="run"]')).to_be_visible()
    assert [url for url in missing if "/images/" in url] == []

    code = page.locator(".jp-CodeCell .cm-content").first
    expect(code).to_have_css("white-space", "pre" if has_file_browser else "break-spaces")
    toolbar = page.locator(".jp-NotebookPanel-toolbar")
    expect(toolbar.locator('[data-jp-item-name="executionProgress"] > *')).to_be_in_viewport(ratio=1)
    expect(page.get_by_role("menuitem", name="Help")).to_be_in_viewport(ratio=1)
    assert toolbar.evaluate(ITEMS_OUTSIDE_TOOLBAR) == []


def test_a_finger_that_does_not_move_downloads_the_notebook_and_opens_a_dialog_and_a_submenu(open_page):
    page = open_page(f"{LESSON_00}&cell=x-00-1", viewport={"width": 390, "height": 844}, is_mobile=True, has_touch=True)
    expect(page.locator(".labsupport-returning")).to_be_visible()
    expect(page.locator(".jp-Cell.jp-mod-active", has_text="NotImplementedError")).to_be_in_viewport()
    expect(page.locator(".labsupport-returning")).to_have_count(0)

    page.get_by_role("menuitem", name="File", exact=True).tap()
    with page.expect_download() as download:
        page.locator('.lm-Menu [data-command="docmanager:download"]').tap()
    assert download.value.suggested_filename == "00_start_here.ipynb"

    page.get_by_role("menuitem", name="File", exact=True).tap()
    page.locator('.lm-Menu [data-command="docmanager:save-as"]').tap()
    page.locator(".jp-Dialog").get_by_role("button", name="Cancel").tap()

    page.get_by_role("menuitem", name="File", exact=True).tap()
    page.locator(".lm-Menu").get_by_text("New", exact=True).tap()
    page.locator(".lm-Menu").get_by_text("Text File", exact=True).tap()
    expect(page.locator(".jp-FileEditor")).to_be_visible()


@pytest.mark.long
def test_a_reload_returns_to_where_the_learner_was_and_not_to_the_link(open_page):
    page = open_page(f"{LESSON_00}&cell=x-00-1")
    notebook = LiteNotebook(page, needs_kernel=False)
    active = page.locator(".jp-Cell.jp-mod-active")
    expect(active).to_contain_text("NotImplementedError")
    expect(active).to_be_in_viewport()
    active.locator(".cm-content").click()
    # The learner reads on, and leaves the selected cell behind.
    later = page.get_by_role("heading", name="Summary").first
    later.evaluate("heading => heading.scrollIntoView({ block: 'center' })")
    expect(later).to_be_in_viewport()
    expect(active).not_to_be_in_viewport()

    page.reload()
    notebook.wait_until_open()
    expect(later).to_be_in_viewport()
    assert page.evaluate(f"{NOTEBOOK}.content.activeCell.model.id") == "x-00-1"


@pytest.mark.parametrize(
    "file",
    [
        "pyodide.asm.wasm",
        *(
            pytest.param(file, marks=pytest.mark.long)
            for file in ("/labsupport-\\d", "/anywidget-", "python_stdlib", "pyodide-lock", "/pyodide.mjs", "/piplite-")
        ),
        pytest.param("comlink.worker", marks=pytest.mark.long),
    ],
)
def test_a_failed_download_of_python_is_reported(site, open_page, monkeypatch, file):
    monkeypatch.setattr(site, "is_refused", lambda path: bool(re.search(file, path)))
    expect(open_page(LESSON_00).get_by_text(NOT_LOADED)).to_be_visible(timeout=START_TIMEOUT_MS)


@pytest.mark.long
def test_a_slow_download_and_a_restart_during_it_are_no_failure(site, open_page, monkeypatch):
    waiting, may_continue = [], threading.Event()

    def is_refused(path):
        if path.endswith(".wasm"):
            waiting.append(path)
            may_continue.wait()
        return False

    monkeypatch.setattr(site, "is_refused", is_refused)
    try:
        page = open_page(LESSON_00)
        page.context.set_default_timeout(START_TIMEOUT_MS)
        notebook = LiteNotebook(page, needs_kernel=False)
        until(lambda: waiting, "the download to begin")
        page.evaluate(f"() => {{ {NOTEBOOK}.sessionContext.restartKernel(); }}")
        until(lambda: len(waiting) > 1 or not page.workers or page.wait_for_timeout(100), "the first kernel to end")
    finally:
        may_continue.set()
    notebook.wait_until_ready()
    expect(page.get_by_text(NOT_LOADED)).to_have_count(0)


def test_a_site_of_some_lessons_leads_only_to_those(site):
    files = site.folder / "lab" / "files"
    pages = [*files.rglob("*.ipynb"), *files.rglob("*.md")]
    linked = {name for page in pages for name in re.findall(r"\]\([./]*(\d\d_\w+)\.ipynb", page.read_text("utf-8"))}
    assert linked == {"00_start_here", "10_raft"}
    page = (site.folder / "lessons" / "00_start_here.html").read_text("utf-8")
    assert re.search(r'Next: <a [^>]*href="10_raft.html"', page)
    assert 'href="examples/README.html"' in page
    with zipfile.ZipFile(site.folder / "distributed-systems-course.zip") as archive:
        [readme] = [name for name in archive.namelist() if re.fullmatch(r"[^/]+/README.md", name)]
        assert "in an edition with the lessons listed below" in archive.read(readme).decode()


@pytest.mark.parametrize("number", sorted(wording.REWORDED))
def test_the_reworded_passages_are_in_the_published_notebook(site, number):
    [lesson] = [one for one in (*catalogue.TOUR, *catalogue.lessons()) if one.number == number]
    cells = nbformat.read(site.folder / "lab" / "files" / f"{lesson.notebook}.ipynb", 4).cells
    assert "saved only in this browser" in cells[0].source
    prose = "".join(cell.source for cell in cells)
    assert [passage for passage in wording.REWORDED[number].values() if passage not in prose] == []


@pytest.mark.long
def test_the_raft_experiment_is_recorded_in_the_book_and_played_without_threads(open_page):
    recording = open_page("lessons/10_raft.html").locator('[data-kind="world"]')
    recording.get_by_role("button", name="Last").click()
    expect(recording.locator(".lab-met:visible")).to_have_count(3)
    notebook = open_lesson(open_page, "10")
    notebook.run("live")
    view = notebook.page.locator(".lab-experiment")
    for label in ("n1: running", "Cut off", "Write to n1", "Heal", "Run 1 s"):
        view.get_by_role("button", name=label).click()
    expect(view.locator(".lab-met")).to_have_text("✓ Commit a timed-out write")
    notebook.run("leader")
    assert "B: timed out, committed" in text_of(notebook.cell("live")["outputs"])
    assert notebook.errors() == []


@pytest.mark.long
def test_exercise_10_2_is_solved_survives_a_reload_and_is_graded(open_page, tmp_path):
    notebook = open_lesson(open_page, "10")
    notebook.select("x-10-2")
    notebook.command("notebook:run-all-above")
    assert notebook.errors() == []
    mistake = next(filter(None, map(misconception, answer_files("10.2"))))
    assert solve(notebook, "10.2", wrong_answer("10.2", mistake)) == ("fail", mistake)
    assert solve(notebook, "10.2", solution("10.2")) == ("pass", "")

    reload_and_download(notebook, tmp_path / "class" / "ada" / "10_raft.ipynb")
    assert grade(tmp_path / "class", "10.2") == {"10.2": catalogue.find("10.2").points}


@pytest.mark.parametrize("number", ["00", "10"])
def test_the_notebooks_and_their_recordings_contain_no_solution(site, number):
    lesson = catalogue.lesson(number)
    solved = catalogue.solved_notebook(lesson).read_text("utf-8")
    secret = redaction.solution_lines(nbformat.reads(solved, 4), nbformat.reads(conversion.learners_text(solved), 4))
    [wheel] = (site.folder / "lab").rglob("labsupport-*.whl")
    with zipfile.ZipFile(wheel) as archive:
        assert all(name.startswith("labsupport") for name in archive.namelist())
        texts = [archive.read(name).decode() for name in archive.namelist() if "/recorded/" in name]
        modules = {name: archive.read(name).decode() for name in archive.namelist() if name.endswith(".py")}
    # The manual must name every module that gives away a large part of a lesson's answers.
    revealing = [name for name, code in modules.items() if sum(line in code for line in secret) > len(secret) / 2]
    manual = (ROOT / "docs" / "teaching.md").read_text("utf-8")
    assert [name for name in revealing if name.removeprefix("labsupport/") not in manual] == []
    texts.append((site.folder / "lab" / "files" / f"{lesson.notebook}.ipynb").read_text("utf-8"))
    assert secret
    assert [line for line in secret if any(json.dumps(line)[1:-1] in text for text in texts)] == []


def test_the_browser_edition_names_no_path_of_the_build_machine(site):
    files = [path for path in (site.folder / "lab").rglob("*") if path.suffix in (".json", ".html", ".ipynb")]
    assert files
    places = (str(ROOT), sys.prefix, str(site.cache))
    assert [path for path in files if any(place in path.read_text("utf-8") for place in places)] == []


@pytest.mark.long
def test_a_reader_follows_a_practice_problem_from_the_book_and_answers_it(open_page):
    cell = "practice-raft-logs"
    page = open_page("lessons/10_raft.html")
    page.context.set_default_timeout(START_TIMEOUT_MS)
    card = page.locator(".lab-card", has_text="Practice · Raft logs")
    expect(card.locator("svg")).to_be_visible()
    expect(card.locator("table")).to_be_hidden()
    page.goto(page.locator(f'a[href$="cell={cell}"]').evaluate("link => link.href"))
    notebook = LiteNotebook(page)
    assert text_of(notebook.run(cell)).count("Not answered yet") == 3
    notebook.write(cell, "".join(notebook.cell(cell)["source"]).replace('""', '"2"'))
    notebook.run(cell)
    expect(card).to_contain_text("✓ Correct.")
    expect(card).to_contain_text("Your answer omits n3")
    expect(card.locator("svg")).to_be_visible()


@pytest.mark.long
def test_the_tour_shows_its_recordings_without_an_error(open_page):
    page = open_page("lab/lab/index.html?path=tour/2_remote_procedure_calls.ipynb")
    page.context.set_default_timeout(START_TIMEOUT_MS)
    notebook = LiteNotebook(page)
    notebook.run_all()
    assert notebook.errors() == []
    shown = text_of(output for cell in notebook.cells() for output in cell.get("outputs", ()))
    assert "Recording." in shown
    assert "Not run." not in shown
