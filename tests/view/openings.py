"""Judge the step at which the viewer opens by comparing it with the verdict's first line, as a learner would.

The viewer uses only a failure's fields, and this judge uses only its English, so a check that names a wrong event can
fail here. The judge cannot tell two steps of one node apart unless the sentence gives a time.
"""

from __future__ import annotations

import enum
import pathlib
import random
import re

from labsupport.lessons import catalogue
from labsupport.node.verdict import Verdict
from labsupport.notebook.debugger import view_failure
from labsupport.view.run.recording import Recording
from labsupport.view.run.viewer import RunViewer
from tests.support.exercise_folders import folder_name
from tests.support.judging import TESTS, Judge, stored_answer

WORD = re.compile(r"[\w-]+")
TIME = re.compile(r"\b(?:at|until) (\d+(?:\.\d+)?) s\b")
TOLERANCE_S = 0.25  # A sentence rounds its times, and a request takes time to arrive.
ABSENCE = re.compile(r"\b(no|not|none|never|neither|only|still|took)\b")


class Opening(enum.Enum):
    EVENT = "opens at an event that fits the verdict"
    DEADLINE = "opens at the deadline of something missing"
    UNMARKED = "marks no step"
    NO_VIEWER = "has no viewer"
    UNRELATED = "marks a step that does not fit the verdict"


def sample(prefix: str, count: int, seed: int) -> list[pathlib.Path]:
    """Return up to `count` stored wrong answers to each simulated exercise whose ID starts with `prefix`."""
    chosen = []
    for lesson in catalogue.lessons():
        for exercise in lesson.exercises:
            if exercise.id.startswith(prefix) and exercise.replay:
                paths = sorted((TESTS / "exercises" / exercise.id / "wrong").glob("*.py"))
                random.Random(f"{seed}/{exercise.id}").shuffle(paths)
                chosen += paths[:count]
    return chosen


def check_and_record(judge: Judge, path: pathlib.Path) -> tuple[Verdict, Recording | None]:
    """Return a stored answer's verdict, and the recording that a notebook would show."""
    exercise = catalogue.find(folder_name(path))
    verdict = judge.verdict(exercise, stored_answer(exercise, path), seed=1)
    view = view_failure(exercise, verdict, stored_answer(exercise, path))
    return verdict, view.run if isinstance(view, RunViewer) else None


def classify(run: Recording | None) -> Opening:
    if run is None:
        return Opening.NO_VIEWER
    if run.is_fallback:
        return Opening.UNMARKED
    step = run.steps[run.opening]
    times = [float(time) for time in TIME.findall(run.sentence)]
    if times and all(abs(step.at_s - time) > TOLERANCE_S for time in times):
        return Opening.UNRELATED
    if step.kind == "violation":
        return Opening.DEADLINE if ABSENCE.search(run.sentence) else Opening.UNRELATED
    named = set(WORD.findall(run.sentence)) & set(run.lanes)
    involved = set(WORD.findall(" ".join(words for words, _ in step.events)))
    return Opening.EVENT if not named or named & involved else Opening.UNRELATED
