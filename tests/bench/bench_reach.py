"""Measure which directed cases reach their goals in each stored right design.

Only the cases that state a goal count (see `ScriptedWorld.reach`). ``bench reach/11.1,17`` takes some exercises and
lessons. Each case that a design misses gets a row of its own. These designs avoid a situation:

- 15.1: a `Decision` is never the first message to a participant that has not voted, or the coordinator collects the
  votes again after a restart instead of presuming an abort.
- 17.5: compaction always keeps some entries, or a follower that does not respond gets no snapshot.
- 17.6: a server is added only after it has caught up.
- 18.4: the routers recover transactions, and not the groups.
- 20.3: nothing is sent to a predecessor.
"""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

from labsupport.errors import LabBug
from tests.checks.direct import failure_of, trials
from tests.lessons.edited_solution import full_source
from tests.support.judging import answer_files, misconception

EXERCISES = [
    "11.1",
    "11.2",
    "15.1",
    *(f"17.{number}" for number in range(1, 7)),
    "18.3",
    "18.4",
    "20.2",
    "20.3",
    "20.4",
]
GOAL = 95
SEED = 1


def rows(quick: bool = False, part: str = "") -> Iterator[dict]:
    """Yield the missed cases and the share of reached ones for each exercise, and then the overall share."""
    total = []
    for exercise in EXERCISES:
        if not exercise.startswith(tuple(part.split(","))):
            continue
        designs = [path for path in answer_files(exercise) if misconception(path) is None]
        without_goals: set[str] = set()
        reached = []
        for path in designs[: 1 if quick else None]:
            for title, goals in missed_goals(exercise, path, without_goals).items():
                reached.append(not goals)
                if goals:
                    yield {"case": f"{exercise} {path.stem}: {title} ({'; '.join(goals)})", "value": 0, "unit": "%"}
        yield share(f"{exercise} (without {len(without_goals)} cases that state no goal)", reached)
        total += reached
    row = share("total", total)
    yield row | {"goal": f"≥ {GOAL}%", "holds": row["value"] >= GOAL}


def missed_goals(exercise: str, path: Path, without_goals: set[str]) -> dict[str, list[str]]:
    """Return the goals that a design misses in each directed case. Skip and extend the titles `without_goals`."""
    missed: dict[str, list[str]] = {}
    for trial in trials(exercise, full_source(path), SEED):
        title = trial.title
        if not trial.is_directed(title) or title in without_goals or missed.get(title) == []:
            continue
        if failure := failure_of(trial):
            raise LabBug(f"{path.name} failed the case {title!r} of {exercise}: {failure.summary}.")
        if trial.goals:
            missed[title] = [goal for goal, is_reached in trial.goals.items() if not is_reached]
        else:
            without_goals.add(title)
    return missed


def share(case: str, reached: list[bool]) -> dict:
    return {
        "case": f"{case}: {sum(reached)} of {len(reached)}",
        "value": 100 * sum(reached) / len(reached),
        "unit": "%",
    }
