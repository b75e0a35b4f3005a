"""Run the browser edition's Python in Chromium without JupyterLab, whose start takes much longer than most checks."""

from __future__ import annotations

import contextlib
import functools
import http.server
import json
import pathlib
import threading

import nbformat

from labsupport.instructor.site.lite import course_wheel, runtime
from labsupport.lessons import catalogue
from tests.support import given
from tests.support.exercise_folders import FOLDERS
from tests.support.judging import TESTS

PROGRAM = pathlib.Path(__file__).with_name("inside_pyodide.py")
START = """async program => {
    const { loadPyodide } = await import("./pyodide.mjs");
    window.python = await loadPyodide({ packages: ["labsupport"], env: { PYTHONHASHSEED: "0" } });
    window.python.FS.writeFile("inside_pyodide.py", program);
}"""
CALL = "([name, values]) => window.python.pyimport('inside_pyodide').call(name, values)"


class _QuietHandler(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *args):
        pass


@contextlib.contextmanager
def bare_pyodide(browser, folder, cache):
    """Yield a function that calls a function of inside_pyodide.py in the browser, with JSON arguments and result.

    The package there knows all lessons, but their recordings are empty.
    """
    runtime.write(folder, cache)
    notebooks = [
        (lesson, nbformat.read(given.path(f"lessons/{lesson.notebook}.ipynb"), 4))
        for lesson in (*catalogue.TOUR, *catalogue.lessons())
    ]
    course_wheel.write(folder, notebooks)
    runtime.write_lock(folder)
    handler = functools.partial(_QuietHandler, directory=folder)
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler) as server, browser.new_context() as context:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            page = context.new_page()
            page.goto(f"http://127.0.0.1:{server.server_port}/", timeout=0)
            page.evaluate(START, PROGRAM.read_text("utf-8"))

            def call(name, *values):
                return json.loads(page.evaluate(CALL, [name, json.dumps(values)]))

            call("write_files", _importable_answers() | _interface_files())
            yield call
        finally:
            server.shutdown()


def _interface_files():
    """Return the files in lessons/idl, which some cells read."""
    folder = given.lessons()
    paths = [path for path in (folder / "idl").iterdir() if path.is_file()]
    return {str(path.relative_to(folder)): path.read_text("utf-8") for path in paths}


def _importable_answers():
    """Return the files that stored answers import from the tests, by path."""
    paths = [TESTS / "lessons" / name for name in ("raft_reference.py", "patched_raft.py", "replication_reference.py")]
    for lesson in catalogue.lessons():
        if lesson.project_file:
            paths += [catalogue.solved_notebook(lesson), *FOLDERS.glob(f"{lesson.number}*/right/*.py")]
    return {str(path.relative_to(TESTS.parent)): path.read_text("utf-8") for path in paths}
