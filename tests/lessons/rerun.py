"""Run a lesson's cells repeatedly in a real kernel, with the stop button in between, and list what goes wrong."""

from __future__ import annotations

import collections
import contextlib
import dataclasses
import itertools
import json
import math
import os
import queue
import time
from collections.abc import Iterator, Sequence
from pathlib import Path

import nbformat
import psutil

from labsupport.instructor.site.recordings import SOLUTIONS_HAVE_PASSED
from tests.lessons.kernel import CELL_S
from tests.lessons.shown import complaints, contradictions, text_of
from tests.support import given
from tests.support.kernels import Kernel, lab_variables, started_kernel
from tests.support.waiting import LIMIT_S

WAITING_S = 0.8  # A cell that takes longer than this is one that a learner can stop.
# The part of its usual duration after which a cell is stopped.
STOP_AT = float(os.environ.get("LAB_RERUN_STOP_AT", "0.5"))
# The text says that the results of these predictions vary from run to run.
VARYING_RESULTS = {"03-fastest", "04-race"}

PRINT_STATE = """
def _print_state():
    import json
    from labsupport import running_services
    from labsupport.notebook import predictions

    results = {name: seen["actual"] for name, seen in predictions._seen.items() if "actual" in seen}
    servers = {id(service): f"{service.title} with {service.size} nodes" for service in running_services()}
    print("state:", json.dumps([results, servers]))

_print_state()
"""


class KernelStuck(Exception):
    """The stop button did not end a cell, so no further cell can run."""


@dataclasses.dataclass
class Run:
    cell: dict  # The cell's `id`, and the `outputs` of this run.
    seconds: float
    stopped: bool

    @property
    def text(self) -> str:
        return text_of(self.cell)

    @property
    def errors(self) -> list[str]:
        return complaints([self.cell])


@dataclasses.dataclass
class State:
    results: dict[str, str]  # What `saw` has reported for each prediction.
    servers: dict[str, str]  # The kind of each running service, by its identity.
    programs: collections.Counter  # The number of the kernel's child processes with each command line.


class OpenLesson:
    """A lesson in a kernel, whose cells are sent with their IDs as JupyterLab sends them."""

    def __init__(self, name: str, cells: Sequence[nbformat.NotebookNode], kernel: Kernel) -> None:
        self.name = name
        self.cells = {cell.id: cell for cell in cells if cell.cell_type == "code"}
        self.kernel = kernel

    def run(self, cell_id: str, source: str = "", *, stop_after_s: float = CELL_S, stop_on: str = "") -> Run:
        """Run a cell, or an edited `source` in its place. Press stop after a time, or when it has shown `stop_on`."""
        client = self.kernel.client
        content = {"code": source or self.cells[cell_id].source, "silent": False, "stop_on_error": False}
        request = client.session.msg("execute_request", content, metadata={"cellId": cell_id})
        client.shell_channel.send(request)
        began = time.monotonic()
        stopped_at = math.inf
        due_after_s = CELL_S  # A kernel ignores the stop button until it has begun to execute the cell.
        cell = {"id": cell_id, "outputs": []}
        while time.monotonic() - stopped_at < LIMIT_S:
            is_due = time.monotonic() - began > due_after_s or (stop_on and stop_on in text_of(cell))
            if is_due and stopped_at == math.inf:
                stopped_at = time.monotonic()
                self.kernel.manager.interrupt_kernel()
            try:
                message = client.get_iopub_msg(timeout=0.05)
            except queue.Empty:
                continue
            # A background thread or task may write to an earlier cell. The learner sees that, too, if it is red.
            is_own = message["parent_header"].get("msg_id") == request["header"]["msg_id"]
            is_output = message["msg_type"] in ("stream", "display_data", "execute_result", "error")
            if is_output and (is_own or message["content"].get("name") == "stderr"):
                cell["outputs"].append({"output_type": message["msg_type"], **message["content"]})
            elif message["msg_type"] == "update_display_data":
                for output in cell["outputs"]:
                    if output.get("transient") == message["content"]["transient"]:
                        output.update(message["content"])
            elif is_own and message["msg_type"] == "execute_input":
                due_after_s = stop_after_s
            elif is_own and message["content"].get("execution_state") == "idle":
                return Run(cell, time.monotonic() - began, stopped=stopped_at != math.inf)
        raise KernelStuck(f"{cell_id}: the stop button does not end the cell")

    def faults_of(self, run: Run) -> list[str]:
        """Return how a run that should have succeeded differs from the lesson's text."""
        if run.stopped:
            return [f"{run.cell['id']} hangs after showing {run.text!r}"]
        return run.errors or contradictions([run.cell], self.name, solved=True)

    def run_cleanly(self, *cell_ids: str) -> str:
        """Run cells, assert that each shows what the text describes, and return the output of the last one."""
        for cell_id in cell_ids:
            run = self.run(cell_id)
            faults = self.faults_of(run)
            assert faults == [], f"{cell_id}: {faults}"
        return run.text

    def state(self) -> State:
        printed = self.run("state", PRINT_STATE).text
        results, servers = json.loads(printed.rpartition("state:")[2].splitlines()[0])
        programs = collections.Counter()
        for child in psutil.Process(self.kernel.manager.provisioner.pid).children():
            with contextlib.suppress(psutil.Error):
                programs[" ".join(child.cmdline())] += 1
        del programs[""]  # A process without a command line has exited.
        return State(results, servers, programs)


@contextlib.contextmanager
def opened_lesson(notebook: Path, folder: Path) -> Iterator[OpenLesson]:
    """Start a kernel for a notebook as `lab` does, with IPython's own files in `folder`."""
    with started_kernel(given.lessons(), lab_variables(folder)) as kernel:
        kernel.run(SOLUTIONS_HAVE_PASSED)
        yield OpenLesson(notebook.stem, nbformat.read(notebook, 4).cells, kernel)


def rerun(lesson: OpenLesson, repeated: Sequence[str], *, after: Sequence[str] = ()) -> list[str]:
    """Run the cells `after` once, then each of `repeated` several times. Print the outputs, and return all faults."""
    faults = []
    try:
        for cell_id in after:
            faults += lesson.faults_of(lesson.run(cell_id))
        for cell_id in itertools.filterfalse(_reports_result, repeated):
            for fault in _repeat(lesson, cell_id):
                print("FAULT", fault, flush=True)
                faults.append(fault)
    except KernelStuck as error:
        faults.append(str(error))
    return faults


def _reports_result(cell_id: str) -> bool:
    """Return whether a cell only calls `saw` for the cell before it. The two are repeated together."""
    return cell_id.endswith("-saw") and cell_id != "what-you-saw"


def _repeat(lesson: OpenLesson, cell_id: str) -> Iterator[str]:
    """Run a cell twice. If it waits, also stop it halfway and run it once more. Yield the faults."""
    first, expected, faults = _observe(lesson, cell_id, "first run", CELL_S)
    yield from faults
    if faults:
        return
    limit_s = LIMIT_S + 2 * first.seconds
    second, state, faults = _observe(lesson, cell_id, "second run", limit_s)
    faults += [f"second run: {cell_id} {change}" for change in _changes(lesson, cell_id, expected, state)]
    yield from faults
    usual_s = min(first.seconds, second.seconds)
    if faults or usual_s < WAITING_S:
        return
    lesson.run(cell_id, stop_after_s=STOP_AT * usual_s)
    _, state, faults = _observe(lesson, cell_id, "after a stop", limit_s)
    yield from faults
    yield from (f"after a stop: {cell_id} {change}" for change in _changes(lesson, cell_id, expected, state))


def _observe(lesson: OpenLesson, cell_id: str, occasion: str, limit_s: float) -> tuple[Run, State, list[str]]:
    """Run a cell, and the next one if that reports its result with `saw`."""
    order = list(lesson.cells)
    following = order[order.index(cell_id) + 1 :][:1]
    runs = [lesson.run(cell_id, stop_after_s=limit_s)]
    runs += [lesson.run(name) for name in following if _reports_result(name)]
    if shown := "\n".join(run.text.rstrip() for run in runs).strip():
        print(f"--- {cell_id}, {occasion}, {runs[0].seconds:.1f} s\n{shown}", flush=True)
    return runs[0], lesson.state(), [f"{occasion}: {fault}" for run in runs for fault in lesson.faults_of(run)]


def _changes(lesson: OpenLesson, cell_id: str, first: State, later: State) -> Iterator[str]:
    """Describe how a later run of a cell has left the kernel in another state than its first run."""
    for name, result in first.results.items():
        if later.results[name] != result and name not in VARYING_RESULTS:
            yield f"changes the result of {name} from {result!r} to {later.results[name]!r}"
    kinds = collections.Counter(first.servers.values())
    for kind, count in collections.Counter(later.servers.values()).items():
        if count > max(1, kinds[kind]):
            yield f"leaves another {kind} running"
    if {"setup", "sitting"} & set(lesson.cells[cell_id].metadata.get("tags", ())):
        for identity in first.servers.keys() - later.servers.keys():
            yield f"does not reuse its {first.servers[identity]}"
    for program, count in first.programs.items():
        if later.programs[program] > count:
            yield f"leaves another process running: {program[:200]}"
