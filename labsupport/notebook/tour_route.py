"""Work out from the progress file where the reader is on the tour.

The route follows the notebooks' own links: the end of one stop leads to the next, whether or not its task was done.
A stop is identified by the ID of its task, such as "T.3".
"""

from __future__ import annotations

import re
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from labsupport import locations
from labsupport.lessons import catalogue, route
from labsupport.notebook import record, sittings
from labsupport.processes.notebook_kernel import cells_run, ipython_shell

END = "end of stop"  # The kind of the entry that a stop's last cell records.
STOPS = catalogue.STOP_OF_TASK
TASK_OF = {f"{stop.notebook}.ipynb": task for task, stop in STOPS.items()}
LESSON_NUMBER = re.compile(r"\d\d\b")


def standing(file: Path | None = None) -> dict[str, Any]:
    """Return ``{"done", "of", "continue_at", "in_lessons", "stops": [{"id", "title", "notebook", "state"}]}``.

    "continue_at" is the ID of a stop, or "" after the tour. "in_lessons" is whether the reader has begun the lessons.
    A further key, "is_assigned", is whether the edition assigns the tour.
    """
    entries = record.entries("check", "stage", "hint", "prediction", "activity", END, file=file)
    visits = [entry for entry in entries if _stop_of(entry)]
    checks = [entry for entry in visits if entry["kind"] == "check" and entry.get("outcome") != "not started"]
    tried = set(map(_stop_of, checks))
    passed = {_stop_of(entry) for entry in checks if entry.get("outcome") == "pass"}
    return {
        "done": len(passed),
        "of": len(STOPS),
        "continue_at": _continue_at(visits, passed),
        "in_lessons": _has_begun_lessons(entries),
        "is_assigned": _is_assigned(route.current() or ()),
        "stops": [
            {
                "id": task,
                "title": STOPS[task].title,
                "notebook": notebook,
                "state": "done" if task in passed else "tried" if task in tried else "to do",
            }
            for notebook, task in TASK_OF.items()
        ],
    }


def running_notebook() -> Path | None:
    """Return the notebook of the tour that this kernel runs, or None if it runs another."""
    paths = sittings.notebook_paths(vars(sys.modules["__main__"]))
    if found := next(filter(task_in, paths), None):
        return found
    # A copy has another name, and testbook and nbconvert give none. The kernel's latest check then tells the stop.
    tasks = [task for entry in record.own_entries() if (task := _stop_of(entry))]
    # So it does in a hosted notebook, which runs outside the course's folders, under its own name or none.
    is_hosted = all(task_in(Path(locations.TOUR_FOLDER, path.name)) for path in paths)
    if tasks and (Path.cwd().name == locations.TOUR_FOLDER or (is_hosted and not locations.enclosing_course())):
        return Path.cwd().parent / f"{STOPS[tasks[-1]].notebook}.ipynb"
    return None


def is_at_end() -> bool:
    """Return whether the running cell closes its stop. The reader may also look at their progress from any other."""
    return not hasattr(ipython_shell(), "kernel") or "clean_up()" in "".join(cells_run()[-1:])


def task_in(notebook: Path) -> str:
    """Return the ID of the task in a notebook of the tour, or "" for any other notebook."""
    return TASK_OF.get(f"{notebook.parent.name}/{notebook.name}", "")


def _stop_of(entry: record.Entry) -> str:
    task = str(entry.get("exercise"))
    return task if task in STOPS else ""


def _continue_at(visits: Sequence[record.Entry], passed: set[str]) -> str:
    order = [*STOPS, ""]
    if not visits:
        return order[0]
    if len(passed) == len(STOPS):
        return ""
    latest = _stop_of(visits[-1])
    ended = {_stop_of(entry) for entry in visits if entry["kind"] == END}
    if visits[-1]["kind"] == END:
        return order[order.index(latest) + 1]
    # After Run All, a reader solves the task without running the last cell again.
    return next(stop for stop in order[order.index(latest) :] if stop not in passed & ended)


def _is_assigned(term: Sequence[route.Assignment]) -> bool:
    return route.leads_with_tour() or any(one.exercises_in(stop) for one in term for stop in catalogue.TOUR)


def _has_begun_lessons(entries: Sequence[record.Entry]) -> bool:
    """Return whether the reader has worked in a lesson. Following one of the tour's links for a look does not count.

    A class begins in the lessons, unless its first assignment includes the tour.
    """
    if catalogue.is_workshop() and not catalogue.given_lessons():
        return False
    term = route.current()
    has_toured = False
    is_reading_lesson = term is not None and not _is_assigned(term[:1])
    for entry in entries:
        if _stop_of(entry):
            has_toured = True
            is_reading_lesson = False
        elif LESSON_NUMBER.match(str(entry.get("exercise") or entry.get("lesson") or entry.get("name"))):
            if entry["kind"] == "prediction":
                is_reading_lesson = True
            elif entry.get("outcome") == "not started":
                is_reading_lesson |= not has_toured
            else:
                return True
    return is_reading_lesson
