"""Reduce what a learner's nodes printed to the output of the failing run, with the time and the node of each line.

A check runs many simulations in one child process, and shrinks a failure by running more. Their output cannot be told
apart afterward, so the failing case is replayed, and each write is filed under the simulation that is running.
"""

from __future__ import annotations

import contextlib
import dataclasses
import io
import pkgutil
import sys
import traceback
import weakref
from typing import Any

from labsupport.checks.answer import Answer
from labsupport.checks.exercise import Exercise
from labsupport.node.runner import SECOND, Host
from labsupport.node.verdict import Verdict
from labsupport.notebook.attempt import failing_run
from labsupport.observe.child import ChildEnded, Tell
from labsupport.observe.child.failures import MAX_OUTPUT_BYTES
from labsupport.observe.child.nodes import side_effects_forbidden
from labsupport.sim.core import Core

REPLAY_TIMEOUT_S = 60.0
ALL_RUNS = "[The failing run could not be repeated, so this is the output of all runs.]\n"
OMITTED = "[Earlier output of this run is not shown.]\n"


def with_output_of_failing_run(exercise: Exercise, verdict: Verdict, answer: Answer) -> Verdict:
    """Return `verdict` with only the output of its simulated run. Nothing is replayed if nothing was printed."""
    run = failing_run(verdict)
    if run is None or not verdict.printed:
        return verdict
    printed = None
    with (
        contextlib.suppress(ChildEnded, OSError),
        answer.start(replay_and_capture, check=exercise.checked_by, names=exercise.takes, run=run) as child,
    ):
        printed = child.result(REPLAY_TIMEOUT_S)
    return dataclasses.replace(verdict, printed=printed if isinstance(printed, str) else ALL_RUNS + verdict.printed)


def replay_and_capture(given: Any, tell: Tell, check: str, names: list[str], run: tuple[str, int]) -> str | None:
    """In the child process, repeat one run. Return its output, or None if it does not fail again."""
    replay = pkgutil.resolve_name(check).replay
    output = _OutputByWorld()
    with side_effects_forbidden(), contextlib.redirect_stdout(output), contextlib.redirect_stderr(output):
        world = replay({name: getattr(given, name) for name in names}, *run)
    if world.violation is None:
        return None
    text = output.texts.get(world, "")
    if len(text) < MAX_OUTPUT_BYTES:
        return text
    return OMITTED + (text.partition("\n")[2] or text)


class _OutputByWorld(io.StringIO):
    """A stream that keeps the end of each simulation's output."""

    def __init__(self) -> None:
        super().__init__()
        self.texts: weakref.WeakKeyDictionary[Core, str] = weakref.WeakKeyDictionary()

    def write(self, text: str) -> int:
        # The simulator does not track the running node, but its innermost call has that node's host in a variable.
        scopes = (frame.f_locals for frame, _ in traceback.walk_stack(sys._getframe()))
        calls = [scope for scope in scopes if isinstance(scope.get("self"), Core)]
        if calls:
            world = calls[0]["self"]
            node = next((call["host"].name for call in calls if isinstance(call.get("host"), Host)), "?")
            kept = self.texts.get(world, "")
            for part in text.splitlines(keepends=True):
                if not kept or kept.endswith("\n"):
                    kept += f"[{world.now_us / SECOND:.4f} s {node}] "
                kept += part
            self.texts[world] = kept[-MAX_OUTPUT_BYTES:]
        return len(text)
