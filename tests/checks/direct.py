"""Run the cases of a simulated check in this process, which is several times cheaper than judging an answer."""

from __future__ import annotations

import contextlib
import itertools
import sys
import threading
import types
from collections.abc import Iterator

from labsupport.checks.run import Decided, Run
from labsupport.checks.trial import RUNS_FACTOR, Trial
from labsupport.lessons import catalogue
from labsupport.lessons.l17_raft_project.checks.variants import variants_of
from tests.lessons.edited_solution import run_source

_numbers = itertools.count()


def trials(name: str, source: str, seed: int, *, factor: int = RUNS_FACTOR) -> Iterator[Trial]:
    """Yield the runs that an exercise's check makes of the answer `source`, case by case, without playing them.

    With a `factor` of 1, there are only as many as in the first round.
    """
    exercise = catalogue.find(name)
    module = types.ModuleType(f"direct_answer_{next(_numbers)}")
    module.__file__ = f"{module.__name__}.py"
    sys.modules[module.__name__] = module
    run_source(source, module.__file__, vars(module))
    kinds = {taken: getattr(module, taken) for taken in exercise.takes}
    if "RaftNode" in kinds:
        kinds = variants_of(kinds["RaftNode"])
    check = exercise._checker
    run = Run(exercise, seed, threading.Event(), lend=contextlib.nullcontext)
    for title, seeds in check._seeds(run, check.runs * factor, run.random).items():
        for run_seed in seeds:
            trial = check(kinds, title, run_seed, run)
            trial.explains = False
            yield trial


def failure_of(trial: Trial) -> Decided | None:
    """Play one run, and return its rejection, if any."""
    try:
        trial.play_case()
    except Decided as rejection:
        return rejection
    return None
