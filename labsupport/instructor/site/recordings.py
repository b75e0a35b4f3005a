"""Record a real run of a lesson, and put its outputs under the cells of the learners' notebook.

The solved notebook runs in a scratch folder, without its check cells. `twins` replaces each widget with HTML that needs
no kernel. Only the outputs are cached, keyed by the lesson's code cells, `labsupport` and `lessons/idl`, so an edit to
the prose reruns nothing. A recording that leaves a challenge unmet is never cached.

A `Lesson` is not hashable, so functions that take several recordings take a sequence of (lesson, notebook) pairs.
"""

from __future__ import annotations

import hashlib
import itertools
import json
import os
import re
import shutil
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import nbformat
from jupyter_client.kernelspec import KernelSpecManager
from jupyter_client.manager import AsyncKernelManager
from nbclient.exceptions import CellExecutionError, CellTimeoutError, DeadKernelError

from labsupport import build, locations
from labsupport.checks.exercise import Lesson
from labsupport.documents import conversion
from labsupport.errors import LabError, SetupError, disk_errors_explained
from labsupport.files import INCIDENT_FOLDER, is_visible, locked, write_atomically
from labsupport.instructor.site import predictions, redaction, scene_cells, twins
from labsupport.lessons import catalogue
from labsupport.processes import orphans
from labsupport.processes.notebook_kernel import HIDDEN
from labsupport.processes.widget_callbacks import WIDGET_MIME
from labsupport.services.network import kernel_ports

# These folders only present finished recordings, so a change to them reruns no lesson.
PRESENTATION = ("labsupport/instructor/site/book/", "labsupport/instructor/site/lite/")
KEPT_RECORDINGS = 3  # The cache has this many for each notebook, because several clones may share it.
CELL_TIMEOUT_S = 900
TWINS_SETUP = (
    "__import__('importlib').import_module('labsupport.instructor.site.twins').install({number!r}, {source!r})"
)
# The check cells are left out, but the cells that wait for a passed check must run.
SOLUTIONS_HAVE_PASSED = "__import__('labsupport').has_passed = lambda exercise_id, stage=None: True"
# These variables would make the run use the builder's own progress file, or behave as it does under nbgrader.
UNWANTED_VARIABLES = ("LAB_PROGRESS_FILE", "NBGRADER_EXECUTION")
OVERWRITTEN_TEXT = re.compile(r"^.*\r(?=[^\n])", re.MULTILINE)
INCIDENT_LINK = re.compile(rf'<a href="{INCIDENT_FOLDER}/[^"]*">([^<]*)</a>')  # The website has no such files.

Outputs = dict[str, list[nbformat.NotebookNode]]  # The outputs of each code cell, by the cell's ID.


def record(lesson: Lesson, cache: Path) -> nbformat.NotebookNode:
    """Return the learners' notebook of a lesson, with the outputs of a real run of the solved notebook.

    Exercise cells and check cells have no outputs. No output contains a widget, a line of a solution or a path of this
    machine. If the recording leaves a challenge unmet, a line on stderr says so.

    Args:
        lesson: The lesson to record.
        cache: The folder that keeps recordings between builds. It is created if necessary.

    Raises:
        LabError: The solved notebook is missing, one of its cells failed, or a scene of the tour failed.
    """
    solved_text = _solved_text(lesson)
    solved = nbformat.reads(solved_text, 4)
    notebook = nbformat.reads(conversion.learners_text(solved_text), 4)
    path = _cache_file(lesson, solved, cache)
    outputs = _load(path)
    if outputs is None:
        outputs = _run(lesson, solved)
        if _unmet(outputs):
            _report_unmet(lesson, solved, outputs)
        else:
            _store(path, outputs)

    secret_lines = redaction.solution_lines(solved, notebook)
    for cell in solved.cells:
        if conversion.BEGIN in cell.source:  # Its output may be the answer.
            outputs.pop(cell.id, None)
    for cell in notebook.cells:
        if cell.cell_type == "code" and not {"exercise", "check"} & set(cell.metadata.get("tags", [])):
            cell.outputs = [redaction.without_solution(output, secret_lines) for output in outputs.get(cell.id, [])]
    return notebook


def is_recorded(lesson: Lesson, cache: Path) -> bool:
    """Return whether the cache has a recording of the lesson's current code, so that `record` will run nothing."""
    solved = nbformat.reads(_solved_text(lesson), 4)
    return _load(_cache_file(lesson, solved, cache)) is not None


def _unmet(outputs: Outputs) -> list[str]:
    """Return what the recordings of the live experiments have failed to show."""
    unmet = []
    for cell_id, cell_outputs in outputs.items():
        for output in cell_outputs:
            unmet += [f"in cell {cell_id!r}, {each}" for each in output.get("metadata", {}).get(twins.UNMET, [])]
    return unmet


def _report_unmet(lesson: Lesson, solved: nbformat.NotebookNode, outputs: Outputs) -> None:
    unmet = "; ".join(_unmet(outputs))
    sentence = f"{catalogue.label(lesson)}: the recording does not show what the text describes: {unmet}."
    played = scene_cells.played(lesson.number, solved)
    if lesson in catalogue.TOUR and played and _unmet({played.id: outputs.get(played.id, [])}):
        raise LabError(
            sentence,
            cause="the machine is overloaded, or you have changed code that the experiment uses",
            do=f"build again on an idle machine, or add a comment to cell {played.id!r} to record it as your own",
        )
    print(sentence, file=sys.stderr, flush=True)


def _solved_text(lesson: Lesson) -> str:
    path = catalogue.solved_notebook(lesson)
    if not path.is_file():
        raise SetupError(
            f"{catalogue.label(lesson)} cannot be recorded, because {path} does not exist.",
            do="build the site in a clone of the course that has the solved notebooks",
        )
    return path.read_text("utf-8")


def _cells_to_run(solved: nbformat.NotebookNode) -> list[nbformat.NotebookNode]:
    # The viewer of a replay would contain the reference solution.
    code = [cell for cell in solved.cells if cell.cell_type == "code"]
    return [cell for cell in code if not {"check", "replay"} & set(cell.metadata.get("tags", []))]


def _cache_file(lesson: Lesson, solved: nbformat.NotebookNode, cache: Path) -> Path:
    code = [(cell.id, cell.source) for cell in _cells_to_run(solved)]
    digest = hashlib.sha256(json.dumps([code, build.digest(_supporting_files())]).encode()).hexdigest()
    return cache / "recordings" / f"{lesson.notebook}-{digest[:16]}.json"


def _supporting_files() -> dict[str, Path]:
    """Return the files that shape a run's outputs, by name. Outputs also embed the package's styles and scripts."""
    files = {}
    for folder in (locations.PACKAGE, locations.COURSE / "lessons" / "idl"):
        for path in folder.rglob("*"):
            name = path.relative_to(folder.parent)
            if is_visible(name) and path.is_file() and not name.as_posix().startswith(PRESENTATION):
                files[name.as_posix()] = path
    return files


def _load(path: Path) -> Outputs | None:
    """Return the outputs in a cache file, or None if the file is missing or damaged."""
    try:
        stored = json.loads(path.read_text("utf-8"))
    except (OSError, ValueError):
        return None
    return nbformat.from_dict(stored) if isinstance(stored, dict) else None


def _store(path: Path, outputs: Outputs) -> None:
    """Write a cache file atomically, because several builds may share one cache. Delete the notebook's oldest."""
    with disk_errors_explained("saving a recording", path):
        path.parent.mkdir(parents=True, exist_ok=True)
        with locked(path.parent):
            write_atomically(path, json.dumps(outputs))
            notebook = path.stem.rpartition("-")[0]
            oldest_first = sorted(path.parent.glob(f"{notebook}-*.json"), key=lambda one: one.stat().st_mtime_ns)
            for outdated in oldest_first[:-KEPT_RECORDINGS]:
                outdated.unlink()


def _run(lesson: Lesson, solved: nbformat.NotebookNode) -> Outputs:
    """Run a solved notebook in a scratch folder, and return its outputs."""
    cells = _cells_to_run(solved)
    played = scene_cells.played(lesson.number, solved)
    setup = nbformat.v4.new_code_cell(TWINS_SETUP.format(number=lesson.number, source=played.source if played else ""))
    notebook = nbformat.v4.new_notebook(cells=[setup, nbformat.v4.new_code_cell(SOLUTIONS_HAVE_PASSED), *cells])
    scratch = orphans.private_directory("recording")
    try:
        folder = scratch / "lessons"
        ignored = shutil.ignore_patterns("*.ipynb", ".*", INCIDENT_FOLDER)
        shutil.copytree(catalogue.notebook_folder(lesson), folder, ignore=ignored)
        directory = (folder / lesson.notebook).parent
        directory.mkdir(exist_ok=True)
        _execute(lesson, notebook, directory)
    finally:
        orphans.discard(scratch)
    return {cell.id: _tidy(cell.outputs, folder) for cell in cells if "exercise" not in cell.metadata.get("tags", [])}


def _execute(lesson: Lesson, notebook: nbformat.NotebookNode, folder: Path) -> None:
    environment = {name: value for name, value in os.environ.items() if name not in UNWANTED_VARIABLES}
    environment["PYTHONPATH"] = os.pathsep.join(filter(None, [str(locations.PACKAGE.parent), os.getenv("PYTHONPATH")]))
    kernel_ports.reserve_from_now_on()
    # With no kernel directories, "python3" means the running Python instead of a kernel that the user has installed.
    manager = AsyncKernelManager(kernel_name="python3", kernel_spec_manager=KernelSpecManager(kernel_dirs=[]))
    started: list[nbformat.NotebookNode] = []
    interrupted = threading.Event()

    def before_cell(cell: nbformat.NotebookNode, cell_index: int) -> None:
        if interrupted.is_set():
            raise DeadKernelError("The build was interrupted.")
        started.append(cell)

    client = predictions.PredictionClient(
        notebook,
        km=manager,
        timeout=CELL_TIMEOUT_S,
        startup_timeout=CELL_TIMEOUT_S,
        shutdown_kernel="immediate",
        store_widget_state=False,
        resources={"metadata": {"path": str(folder)}},
        extra_arguments=["--log-level=ERROR", "--InteractiveShell.colors=nocolor"],
        on_cell_execute=before_cell,
    )
    # In the main thread, nbclient would replace the handler of Ctrl-C with one that ends in an AssertionError.
    with ThreadPoolExecutor(max_workers=1) as executor:
        try:
            executor.submit(client.execute, env=environment, cleanup_kc=True).result()
        except KeyboardInterrupt:
            interrupted.set()
            if process := getattr(manager.provisioner, "process", None):
                process.kill()
            raise
        except (CellExecutionError, CellTimeoutError, DeadKernelError) as error:
            raise _failure(lesson, started[-1], error) from error


def _failure(lesson: Lesson, cell: nbformat.NotebookNode, error: Exception) -> LabError:
    """Return the error that explains why `cell` stopped a recording."""
    tracebacks = [output.traceback for output in cell.outputs if output.output_type == "error"]
    if isinstance(error, CellTimeoutError):
        cause = f"the cell did not finish within {CELL_TIMEOUT_S} seconds"
    elif isinstance(error, DeadKernelError):
        cause = "the kernel crashed, possibly because the machine ran out of memory"
    else:
        cause = tracebacks[-1][-1] if tracebacks else str(error)
    return LabError(
        f"{catalogue.label(lesson)} cannot be recorded, because its cell {cell.id!r} failed.",
        cause=cause,
        do=(
            "run `python3 -m labsupport doctor` to test the servers, then build again; the lessons that were already "
            "recorded are kept"
        ),
    )


def _tidy(outputs: list[nbformat.NotebookNode], folder: Path) -> list[nbformat.NotebookNode]:
    """Return a cell's outputs without widgets, hidden outputs and the names of this machine."""
    for output in outputs:
        data = output.get("data", {})
        data.pop(WIDGET_MIME, None)
        if "text/html" in data:
            data["text/html"] = INCIDENT_LINK.sub(r"\1", data["text/html"])
    kept = _with_joined_streams([output for output in outputs if not _is_blank(output)])
    return [redaction.without_machine_names(output, folder) for output in kept]


def _is_blank(output: nbformat.NotebookNode) -> bool:
    return "data" in output and (not output.data or output.data.get("text/html", "").startswith(HIDDEN["text/html"]))


def _with_joined_streams(outputs: list[nbformat.NotebookNode]) -> list[nbformat.NotebookNode]:
    """Join the consecutive pieces of each stream, as Jupyter does.

    nbclient's own option joins them when the cell ends. A process that prints later then updates the wrong output.
    """
    joined = []
    for stream, group in itertools.groupby(outputs, key=lambda output: output.get("name")):
        if stream:
            text = OVERWRITTEN_TEXT.sub("", "".join(output.text for output in group))
            joined.append(nbformat.v4.new_output("stream", name=stream, text=text))
        else:
            joined += group
    return joined
