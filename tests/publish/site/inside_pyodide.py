"""The functions that bare_pyodide.py calls in the browser."""

import contextlib
import io
import json
import pathlib
import re
import sys
import time
import traceback

from IPython.core.interactiveshell import InteractiveShell

from labsupport.browser.kernel import BrowserCells
from labsupport.browser.recordings import Recordings
from labsupport.checks.in_process import InProcessAnswer
from labsupport.checks.run import run_check
from labsupport.lessons import catalogue
from labsupport.node.messages import KNOWN


def call(name, values):
    return json.dumps(globals()[name](*json.loads(values)))


def write_files(files):
    for name, text in files.items():
        path = pathlib.Path(name)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, "utf-8")
    sys.path.append(str(pathlib.Path.cwd()))


def judge(exercise_id, source, seed):
    """Check an answer as `check` does in the browser edition. Return the verdict and the seconds that it took."""
    exercise = catalogue.find(exercise_id)
    answer = InProcessAnswer(exercise.takes, "source", source.encode(), files=_modules_with_messages(source))
    began = time.perf_counter()
    verdict = run_check(exercise, InProcessAnswer.like(answer), seed=seed, interactive=True)
    return verdict.as_json() | {"trace": None, "seconds": time.perf_counter() - began}


def _modules_with_messages(source):
    """Return the stored answers that `source` imports and that define messages, to pass as the learner's own files.

    Each copy of the answer must import such a module again, because it has its own registry of message classes.
    """
    paths = [f"{name.replace('.', '/')}.py" for name in re.findall(r"tests\.exercises\.\d+\.right\.\w+", source)]
    if "replication_reference" in source:
        paths.append("tests/lessons/replication_reference.py")
    texts = {path: pathlib.Path(path).read_text("utf-8") for path in paths}
    return {path: text for path, text in texts.items() if "@message" in text}


def _run_cell(shell, source):
    """Run a cell without an event loop. That suffices, because only cells that need servers use `await`."""
    try:
        shell.run_cell_async(source, transformed_cell=shell.transform_cell(source)).send(None)
    except StopIteration as finished:
        return finished.value
    raise RuntimeError(f"this cell awaits something in the browser:\n{source}")


def run_cells(sources):
    """Run cells in an empty namespace. Return the text that each one displays, and the exceptions that they raise."""
    shell = InteractiveShell.instance(colors="nocolor")
    shell.reset()
    KNOWN.clear()
    cells = BrowserCells(shell, Recordings())
    shell.ast_transformers = [cells]
    shell.events.register("pre_run_cell", cells.before_cell)
    texts, errors = [], []
    for source in sources:
        output = io.StringIO()
        with contextlib.redirect_stdout(output), contextlib.redirect_stderr(output):
            result = _run_cell(shell, source)
        texts.append(output.getvalue())
        if error := result.error_before_exec or result.error_in_exec:
            errors.append(f"{source}\n{''.join(traceback.format_exception(error)[-3:])}")
        if not shell.ast_transformers:  # IPython removes a transformer that has raised an exception.
            raise RuntimeError(texts[-1])
    shell.events.unregister("pre_run_cell", cells.before_cell)
    return {"texts": texts, "errors": errors}
