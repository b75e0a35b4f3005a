"""Convert the ledger of a results folder in format 4 to 7. After an interruption, it runs again on its own result.

Those formats kept the work that each decision was made for in the ledger, under keys that include the decision's value:

    [learner, scope, points or award]      the work that the instructor had seen
    [learner, scope, late, submitted]      the versions that a time or a ruling is about
    [learner, scope, "version", mark]      the versions that a mark or a comment is about
    [version, exercise, "same answer"]     the versions that have one answer

`term.answers` completes the migration in the first run, which has the marks to compare.
"""

from __future__ import annotations

import dataclasses
import json
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from labsupport.files import write_atomically
from labsupport.instructor.grading import bases, record_paths
from labsupport.instructor.grading.bases import SUBJECT, UNKNOWN, Basis, Standing, Topic
from labsupport.instructor.grading.intake.instructor import is_exercise, split_scope
from labsupport.lessons.catalogue import lesson_of
from labsupport.submissions import records

WAITING = " (waiting)"

OldRow = dict[str, Any]


@dataclasses.dataclass(frozen=True)
class _Ledger:
    """The part of the ledger whose damage must be reported before anything is converted."""

    decisions: dict[str, tuple[str, ...]] = dataclasses.field(default_factory=dict)


def convert(folder: Path) -> None:
    """Move the bindings into their own file, and flag the marks that the first run has to compare."""
    path = folder / record_paths.LEDGER
    if not path.exists():
        return
    bound = records.read(_Ledger, path).decisions
    ledger = json.loads(path.read_bytes())
    if "decisions" not in ledger:
        return
    if (folder / record_paths.REVIEWED).exists():  # It has the bindings of the decisions since the last run.
        for line in json.loads((folder / record_paths.REVIEWED).read_bytes())["lines"]:
            bound = {key: work for key, work in bound.items() if key not in line["bound"]} | line["bound"]
    rows = [row for own in ledger["rows"].values() for row in own.values()]
    labelled = [pair for own in ledger.get("versions", {}).values() for pair in own.items()]
    lessons = {work: lesson for lesson, versions in labelled for work in versions}
    bases.save(folder, dict(_bases(bound, rows, lessons)))
    for row in rows:
        row["shown"] = row["shown"].removesuffix(WAITING)
        row["is_unchecked"] = " of " in row["shown"] and not (row.get("is_stacked") or row.get("outgrown"))
        row["causes"] = [row["waiting"]] if row.get("waiting") else []
        row["is_unchosen"] = bool(row.get("waiting"))
        row["reported"] = row["exported"][-1][0] if row["exported"] else 0
    del ledger["decisions"]
    write_atomically(path, json.dumps(ledger))


def _bases(
    bound: Mapping[str, Sequence[str]], rows: Sequence[OldRow], lessons: Mapping[str, str]
) -> Iterator[tuple[Topic, Basis]]:
    """Yield each decision's basis. A later entry for a topic replaces an earlier one.

    Args:
        lessons: The lesson of each version, which only format 7 recorded.
    """
    keys = [(json.loads(key), tuple(work)) for key, work in bound.items()]
    same = {(key[0], key[1]): work for key, work in keys if key[2] == "same answer"}
    counted = {work for row in rows for work in row.get("counted", ())}

    def subject(learner: str, scope: str, versions: Sequence[str]) -> tuple[Topic, Basis]:
        if is_exercise(scope):  # A mark for a lesson that was not submitted was stored with the other lessons' work.
            versions = [one for one in versions if lessons.get(one) in (None, lesson_of(scope))]
        heirs = {heir for one in versions for heir in same.get((one, split_scope(scope)[0]), ())}
        return Topic(learner, scope, SUBJECT), Basis(tuple(versions), tuple(sorted(heirs.difference(versions))))

    for (learner, scope, decision, *rest), seen in keys:
        if rest or decision == "same answer":
            continue
        own = [row for row in rows if not set(seen).isdisjoint(row["work"])]
        if isinstance(decision, str):
            is_outgrown = any(split_scope(scope)[0] in row.get("outgrown", ()) for row in own)
            value = decision.removeprefix("the mark ")
            yield Topic(learner, scope, "mark", value), Basis(seen, standing=UNKNOWN if is_outgrown else None)
            if is_exercise(scope):  # The earliest formats did not record the version.
                yield subject(learner, scope, sorted(counted.intersection(seen)) or seen)
        elif isinstance(decision, list):
            if decision[0]:
                yield Topic(learner, scope, "points", "0"), Basis(seen)
            if is_exercise(scope):  # The line has a comment, whose version format 6 did not record.
                yield subject(learner, scope, sorted(counted.intersection(seen)) or seen)
        else:
            yield Topic(learner, scope, "points", f"{decision:g}"), Basis(seen, standing=_standing(seen, own))
    # A mark's own version counts before that of the comment beside it.
    for (learner, scope, kind, *rest), work in sorted(keys, key=lambda pair: pair[0][-1] is not None):
        is_about_answer = kind == "version" and is_exercise(scope)
        if is_about_answer or (rest and not isinstance(kind, str)):
            yield subject(learner, scope, work)


def _standing(seen: Sequence[str], rows: Sequence[OldRow]) -> Standing | None:
    """Return what the work earned when points were added, or None if that is what it earned in the last run."""
    if not seen:
        return Standing(points=0.0)
    was_asked = any(row["shown"] == "undecided" and not set(row["work"]) <= set(seen) for row in rows)
    return UNKNOWN if was_asked or any(row.get("is_stacked") for row in rows) else None
