"""Open the failing run of a simulated check in a view that the learner can rewind."""

from __future__ import annotations

import ast
import contextlib
import sys
from typing import Any

from labsupport.checks.answer import Answer
from labsupport.checks.exercise import Exercise
from labsupport.checks.in_process import InProcessAnswer
from labsupport.errors import LabError
from labsupport.kernel import hooks
from labsupport.lessons import catalogue
from labsupport.node.trace import Trace
from labsupport.node.verdict import Outcome, Verdict
from labsupport.notebook.slips.code import Code, name_of
from labsupport.observe.child import ChildEnded, Tell
from labsupport.observe.child.nodes import side_effects_forbidden
from labsupport.processes.notebook_kernel import ipython_shell, running_cell_id
from labsupport.processes.pyodide import IN_BROWSER
from labsupport.sim import evidence
from labsupport.sim.stepping import Diverged, Repeatable
from labsupport.view.run import recorder
from labsupport.view.run.recording import Recording
from labsupport.view.run.viewer import NoRecording, RunViewer

RECORDING_TIMEOUT_S = 120.0
MAX_PACKED_BYTES = 3_000_000  # A larger recording is repeated with fewer steps. A child cannot report much more.
NOT_DETERMINISTIC = "your code behaved differently when the run was repeated"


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

        hooks.remove(shell, hooks.AfterCell.FAILING_RUN, show)
        # Show nothing for a check whose verdict is not the cell's value, such as one of many in a loop.
        card = getattr(result, "result", None)
        if all(getattr(one, "verdict", None) is not verdict for one in (card, getattr(card, "production", None))):
            return
        with contextlib.suppress(KeyboardInterrupt):
            if view := view_failure(exercise, verdict, answer):
                display(view)

    hooks.add(shell, hooks.AfterCell.FAILING_RUN, show)


def view_failure(exercise: Exercise, verdict: Verdict, answer: Answer) -> RunViewer | NoRecording | None:
    """Repeat a verdict's failing run in a child process, and return its viewer or the reason why there is none.

    Return None if the verdict is not about a simulated run.
    """
    if verdict.outcome is not Outcome.FAIL or not verdict.again or exercise.replay is None:
        return None
    call = next(node for node in ast.walk(ast.parse(verdict.again)) if isinstance(node, ast.Call))
    run: dict[str, Any] = {str(keyword.arg): ast.literal_eval(keyword.value) for keyword in call.keywords}
    answer = InProcessAnswer.like(answer) if IN_BROWSER else answer
    try:
        with answer.start(replay_and_record, exercise=exercise.id, **run) as child:
            result = child.result(RECORDING_TIMEOUT_S)
    except ChildEnded:
        return NoRecording("the process that repeated it ended early")
    except TimeoutError:
        return NoRecording(f"recording it took more than {RECORDING_TIMEOUT_S:g} seconds")
    if "reason" in result:
        return NoRecording(result["reason"])
    return RunViewer(Recording.unpack(result["run"]), ", ".join(map(ast.unparse, [*call.args, *call.keywords])))


def replay_and_record(
    given: Any, tell: Tell, exercise: str, case: str, seed: int, fingerprint: str = ""
) -> dict[str, str]:
    """In the child process, repeat one test case. Return its packed "run", or the "reason" why there is none."""
    found = catalogue.find(exercise)
    kinds = {name: getattr(given, name) for name in found.takes}
    replay = found.replay
    assert replay is not None
    with side_effects_forbidden():
        simulation = Repeatable(lambda: replay(kinds, case, seed))
        world = simulation.world
        if not any(kind == "start" for _, kind, *_ in world.records):
            return {"reason": "this test case does not keep its events"}
        if world.violation is None or fingerprint not in ("", evidence.fingerprint(world.trace)):
            return {"reason": NOT_DETERMINISTIC + _identity_clue(Code.of_objects(kinds.values()))}
        max_steps = recorder.MAX_STEPS
        while max_steps:
            try:
                run = recorder.record(simulation, max_steps)
            except Diverged:
                return {"reason": NOT_DETERMINISTIC}
            if len(packed := run.pack()) <= MAX_PACKED_BYTES:
                return {"run": packed}
            max_steps = min(max_steps, run.failure) * MAX_PACKED_BYTES // len(packed) // 2
    return {"reason": "the variables of its nodes are too large"}


def _identity_clue(code: Code) -> str:
    """Name a comparison with `is`, if there is one. A check copies the strings in a message, and a replay does not."""
    for test in code.all(ast.Compare):
        right = test.comparators[0]
        is_variable = isinstance(right, ast.Name | ast.Attribute | ast.Subscript) and not name_of(right).isupper()
        if isinstance(test.ops[0], ast.Is | ast.IsNot) and is_variable:
            return f"; if `{ast.unparse(test)}` compares strings or numbers, use `==` or `!=`"
    return ""


def warn_if_another_run(trace: Trace, fingerprint: str) -> None:
    """Tell the learner if a replay is not the run that has this fingerprint."""
    if fingerprint == evidence.fingerprint(trace):
        return
    cause = "your code or the course has changed since that check"
    do = "run the check again, and copy its new call"
    if sys.flags.hash_randomization:
        cause += ", or your code loops over a set, whose order differs in this process"
        do = f"loop over sorted(...) or start Python with PYTHONHASHSEED=0. Then {do}"
    print(LabError("This is not the run that the check reported.", cause=cause, do=do), file=sys.stderr)
