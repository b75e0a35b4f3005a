"""Find the shortest sequence of clicks from the viewer's opening step to the faulty lines of a stored wrong Raft."""

from __future__ import annotations

import collections
import difflib
import json
import linecache
import runpy

from labsupport.checks.run import all_cases
from labsupport.lessons import catalogue
from labsupport.sim.stepping import Repeatable
from tests.lessons.edited_solution import RELEASE, TESTS
from tests.lessons.patched_raft import RIGHT_ANSWERS
from tests.releases.stored import notebook_of
from tests.support.exercise_folders import folder_name

SEEDS = range(1, 6)


def failing_simulation(path):
    """Return the first failing run of a stored answer, simulated in this process, or None."""
    exercise = catalogue.find(folder_name(path))
    names = runpy.run_path(str(path))
    kinds = {name: names[name] for name in exercise.takes}
    for seed in SEEDS:
        for title in all_cases(exercise._checker):
            simulation = Repeatable(lambda title=title, seed=seed: exercise.replay(kinds, title, seed))
            if simulation.world.violation is not None:
                return simulation
    return None


def faulty_lines(path, run):
    """Return the file and number of each line in which the answer that was loaded last differs from a right one.

    These are the methods that it overrides, or the lines that it patches. A deleted line counts as its two neighbors.
    """
    faulty = {(path.name, number) for number in range(1, len(path.read_text().splitlines()) + 1)}
    for file in {function.file for function in run.functions}:
        if right := unedited_source(file).splitlines(keepends=True):
            for tag, _, _, start, end in difflib.SequenceMatcher(None, right, linecache.getlines(file)).get_opcodes():
                if tag != "equal":
                    faulty |= {(file, number) for number in range(start + 1, end + 1) or (start, start + 1)}
    return faulty


def unedited_source(file):
    """Return the source from which `patched` or `edited` derived a file, or "" for any other file."""
    if file == "edited_solution_cell.py":
        cells = json.loads(notebook_of(RELEASE, "17"))["cells"]
        return next("".join(cell["source"]) for cell in cells if cell["id"] == "x-17")
    return next((path.read_text() for path in (RIGHT_ANSWERS / file, TESTS / file) if path.is_file()), "")


def executed(run, index):
    return {(run.functions[call.function].file, line) for call in run.steps[index].calls for line in call.lines}


def route(run, faulty):
    """Return the fewest clicks that reach a step which executes a faulty line, or None.

    Each click is the key of a button and the index of the step that it leads to. Only three kinds count: a variable of
    the acting node, "Previous change" and "Sent in step".
    """
    writes = collections.defaultdict(list)
    for index, step in enumerate(run.steps):
        for path, _ in step.changes:
            writes[tuple(path[:2])].append(index)

    def moves(index, selected):
        step = run.steps[index]
        yield "sender", step.sender, None
        for variable, indexes in writes.items():
            if variable == selected:
                yield "Previous change", max((one for one in indexes if one < index), default=None), variable
            elif variable[0] == step.node and variable[1] != "(status)":
                yield (
                    f"value {''.join(variable)}",
                    max((one for one in indexes if one <= index), default=None),
                    variable,
                )

    queue = collections.deque([(run.opening, None, [])])
    seen = set()
    while queue:
        index, selected, clicks = queue.popleft()
        if executed(run, index) & faulty:
            return clicks
        for key, target, variable in moves(index, selected):
            if target is not None and (target, variable) not in seen:
                seen.add((target, variable))
                queue.append((target, variable, [*clicks, (key, target)]))
    return None
