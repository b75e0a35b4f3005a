"""The website shows the cells that run, watch and crash a program as recordings."""

import ast

import pytest
from bs4 import BeautifulSoup
from nbformat.v4 import new_notebook

from labsupport import locations
from labsupport.browser.cell_filter import CellFilter, Handling
from labsupport.instructor.site import redaction
from labsupport.instructor.site.book import lesson_page
from labsupport.instructor.site.book.scripts import SharedScripts
from labsupport.lessons import catalogue
from labsupport.view.run.recording import unpack
from tests.publish.site.test_recordings import EXERCISE, Course

IMPORTS = "from labsupport import Redis, crash_at_every_message, spawn, watch_messages"
SETUP = """import time, redis, labsupport
server = Redis.shared().start(external=False)
store = redis.Redis.from_url(server.url)

def worker(url):
    print("received", redis.Redis.from_url(url).blpop("jobs")[1].decode())

def count(url, path):
    redis.Redis.from_url(url).incrby("total", 5)"""
CELLS = {
    "setup": f"{IMPORTS}\n{SETUP}",
    "exercise": EXERCISE,
    "spawn": 'print("one", flush=True)\nprint("two", flush=True)\nprocess = spawn(worker, server.url)',
    "watch": 'watch_messages()\nclient = redis.Redis.from_url(server.url)\nclient.rpush("jobs", "j1")\nprocess.wait()',
    "crash": (
        "crashes = crash_at_every_message(count, server.url, labsupport.__file__, "
        'setup=lambda: store.delete("total"), result=lambda: int(store.get("total")))'
    ),
    "solution": "watch_messages()\nspawn(lambda: (sum_of_squares([1]), count(server.url, ''))).wait()",
    # This process ends during a later cell, so nbclient drops the update that its background thread sends.
    "earlier": 'late = spawn(worker, server.url, name="late")',
    "later": 'store.rpush("jobs", "j2")\nwhile "finished" not in late._shown.text():\n    time.sleep(0.05)',
    "cleanup": "from labsupport import clean_up, progress\n\nclean_up()\nprogress()",
}


def filtered(source):
    cells = CellFilter({}, course_imports=())
    cells.filter(ast.parse(IMPORTS).body)
    result = cells.filter(ast.parse(source).body)
    return result.handling, list(map(ast.unparse, result.statements))


@pytest.mark.parametrize(
    "source", ["spawn(print)", "watch_messages()\nprint(1)", "crash_at_every_message(print)", "Redis.shared().start()"]
)
def test_the_browser_edition_replaces_a_cell_that_needs_processes(source):
    assert filtered(source) == (Handling.SHOW_RECORDING, [])


def test_the_browser_edition_has_nothing_to_clean_up_and_shows_the_progress():
    assert filtered(CELLS["cleanup"]) == (Handling.RUN, ["from labsupport import progress", "progress()"])


def test_the_book_shows_late_output_diagrams_and_tables_without_private_details(tmp_path):
    course = Course(tmp_path / "solved.ipynb", tmp_path / "cache")
    course.write(CELLS)
    recording = new_notebook(cells=list(course.record().values()))
    page = lesson_page.adapt(catalogue.lesson("07"), recording, SharedScripts(tmp_path / "js"), browser_edition=False)
    outputs = {cell.id: cell.get("outputs") for cell in page.cells}

    def shown(cell_id):
        parts = [output.get("text") or output.data.get("text/html", "") for output in outputs[cell_id]]
        return BeautifulSoup("".join(parts), "html.parser")

    assert outputs["spawn"][0].text == "one\ntwo\n"
    assert "finished" in shown("earlier").text and "received j2" in shown("earlier").text
    assert "received j1" in shown("spawn").text
    assert "client → Redis: RPUSH jobs j1" in shown("watch").text
    assert "✗ differs" in shown("crash").text
    run = str(unpack(shown("crash").select_one("[data-run]")["data-run"]))
    assert "labsupport/__init__.py" in run and str(locations.COURSE) not in run
    assert redaction.WITHHELD in shown("solution").text
    assert outputs["cleanup"] == []
