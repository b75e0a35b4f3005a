"""Open the failing run of a simulated check in a view that the learner can rewind."""

from __future__ import annotations

import ast
import contextlib
from typing import Any

from labsupport.checks.answer import Answer
from labsupport.checks.child import ChildEnded, Tell
from labsupport.checks.child.nodes import side_effects_forbidden
from labsupport.checks.exercise import Exercise
from labsupport.checks.in_process import InProcessAnswer
from labsupport.lessons import catalogue
from labsupport.node.verdict import Outcome, Verdict
from labsupport.processes.notebook_kernel import ipython_shell, running_cell_id
from labsupport.processes.pyodide import IN_BROWSER
from labsupport.view import recorded_run
from labsupport.view.recorded_run import RecordedRun
from labsupport.view.rewind import RewindView

RECORDING_TIMEOUT_S = 60.0


def open_after_cell(exercise: Exercise, verdict: Verdict, answer: Answer) -> None:
    """Display the failing run below the result of the current cell, if the verdict has one and a person is watching.

    Programs that execute a notebook, such as testbook and nbgrader, therefore still find the verdict as the cell's last
    output, and spend no time on the recording.
    """
    # Only an editor such as JupyterLab sends the ID of the cell.
    if verdict.outcome is not Outcome.FAIL or not verdict.again or not running_cell_id():
        return
    shell = ipython_shell()

    def show(result: Any) -> None:
        from IPython.display import display

        shell.events.unregister("post_run_cell", show)
        # Show nothing for a check whose verdict is not the cell's value, such as one of many in a loop.
        if getattr(getattr(result, "result", None), "verdict", None) is not verdict:
            return
        with contextlib.suppress(KeyboardInterrupt):
            if run := record_failure(exercise, verdict, answer):
                display(RewindView(run))

    shell.events.register("post_run_cell", show)


def record_failure(exercise: Exercise, verdict: Verdict, answer: Answer) -> RecordedRun | None:
    """Repeat a verdict's failing run in a child process, and return its recording.

    Return None if the run cannot be repeated, for example because the answer ends its process. The verdict is complete
    without a recording.
    """
    if not verdict.trace or not verdict.trace["events"]:
        return None
    call = next(node for node in ast.walk(ast.parse(verdict.again)) if isinstance(node, ast.Call))
    case, seed = (ast.literal_eval(keyword.value) for keyword in call.keywords)
    last_event_s = verdict.trace["events"][-1][0]
    answer = InProcessAnswer.like(answer) if IN_BROWSER else answer
    try:
        with answer.start(replay_and_record, exercise=exercise.id, case=case, seed=seed, until_s=last_event_s) as child:
            run = RecordedRun.from_json(child.result(RECORDING_TIMEOUT_S))
    except (ChildEnded, TimeoutError):
        return None
    return run if run.steps else None


def replay_and_record(given: Any, tell: Tell, exercise: str, case: str, seed: int, until_s: float) -> dict[str, Any]:
    """In the child process, repeat one test case, and return its recording as JSON."""
    found = catalogue.find(exercise)
    kinds = {name: getattr(given, name) for name in found.takes}
    replay = found.replay
    assert replay is not None
    classes = [kind for kind in kinds.values() if isinstance(kind, type)]
    with side_effects_forbidden():
        return recorded_run.record(lambda: replay(kinds, case, seed), until_s, classes).as_json()
